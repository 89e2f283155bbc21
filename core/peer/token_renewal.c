#include "core/peer/token_renewal.h"

#include "core/auth/login/login.h"
#include "io/base/coverage_mark.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"

enum { TOKEN_RENEWAL_POLL_MS = 1000, TOKEN_RENEWAL_DELAY_MAX_MS = 30000 };

/* Without a timer, the logins renew the token themselves. */
static void token_renewal_wait(struct token_renewal *renewal)
{
    int64_t due_ns = io_now_ns(renewal->_io) + renewal->_delay_ms * NS_PER_MS;
    if (!renewal->_is_stopped)
        login_set_renewer(renewal->_login, io_timer_start(renewal->_io, &renewal->_timer, due_ns) == ERR_OK
                                               ? LOGIN_RENEWER_RUNNING
                                               : LOGIN_RENEWER_NONE);
}

static void token_renewal_work(struct io_job *job, struct fs *fs)
{
    struct token_renewal *renewal = CONTAINER_OF(job, struct token_renewal, _job);
    renewal->_has_renewed = login_request_token(renewal->_login, renewal->_now_ms, io_job_mem(job), renewal->_why);
}

static void token_renewal_work_done(struct io_job *job)
{
    struct token_renewal *renewal = CONTAINER_OF(job, struct token_renewal, _job);
    renewal->_is_working = false;
    if (!renewal->_has_renewed && !renewal->_is_stopped)
        DIAG(renewal->_io, DIAG_WARN, "this node cannot renew its OAuth token", "reason=\"%s\"", renewal->_why);
    renewal->_delay_ms = MIN(2 * renewal->_delay_ms, TOKEN_RENEWAL_DELAY_MAX_MS); /* until a poll finds a fresh token */
    token_renewal_wait(renewal);
}

static void token_renewal_poll(struct io_timer *timer)
{
    struct token_renewal *renewal = CONTAINER_OF(timer, struct token_renewal, _timer);
    renewal->_now_ms = io_wall_ms(renewal->_io);
    if (!login_token_is_due(renewal->_login, renewal->_now_ms)) {
        renewal->_delay_ms = TOKEN_RENEWAL_POLL_MS;
        token_renewal_wait(renewal);
        return;
    }
    COVERAGE_MARK(token_is_renewed_ahead);
    renewal->_is_working = true;
    renewal->_job = (struct io_job){.work = token_renewal_work, .done = token_renewal_work_done};
    io_job_start(renewal->_io, &renewal->_job);
}

void token_renewal_start(struct token_renewal *renewal, struct io *io, const struct login_options *login)
{
    if (login == NULL || !login_has_token_endpoint(login))
        return;
    *renewal = (struct token_renewal){
        ._io = io, ._login = login, ._timer.fire = token_renewal_poll, ._delay_ms = TOKEN_RENEWAL_POLL_MS};
    token_renewal_wait(renewal);
}

void token_renewal_stop(struct token_renewal *renewal)
{
    if (renewal->_io == NULL)
        return;
    renewal->_is_stopped = true;
    io_timer_stop(renewal->_io, &renewal->_timer);
    login_set_renewer(renewal->_login, LOGIN_RENEWER_STOPPED);
}

bool token_renewal_is_idle(const struct token_renewal *renewal)
{
    return !renewal->_is_working;
}
