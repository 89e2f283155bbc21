/* Confirms that this broker is still the leader without writing to the log, like Raft's ReadIndex: every in-sync
 * follower must send a fetch after the check began (rule 6 of replicas.h).
 *
 *   partition_check_leadership -> the followers' waiting fetches are completed -> each fetches again -> done()
 *
 * A silent follower stays in the ISR for many seconds, during which Kafka responds from memory. So after 0.5 s, half
 * of the ISR is enough, provided that the heartbeats show that this broker is not fenced.
 */
#include "core/partition/leader/leadership_check.h"

#include "core/partition/leader/lead.h"
#include "core/partition/internal.h"
#include "core/partition/leader/stalled_followers.h"
#include "core/wire/error.h"
#include "io/base/duration.h"

enum { LEADERSHIP_CHECK_ALL_MS = 500, LEADERSHIP_CHECK_LIMIT_MS = 2 * LEADERSHIP_CHECK_ALL_MS };

#define WAITER_OF(link) CONTAINER_OF(link, struct partition_roll_call, _link)

int64_t leadership_check_begin(struct partition *partition)
{
    partition_followers_move(partition);
    stalled_followers_watch(partition);
    return ++partition->replicas->last_check;
}

void partition_check_leadership(struct partition *partition, struct partition_roll_call *waiter)
{
    list_push_back(&partition->_waiting.leadership_checks, &waiter->_link);
    waiter->_due_ns = io_now_ns(partition_io(partition)) + LEADERSHIP_CHECK_ALL_MS * NS_PER_MS;
    if (partition->replicas != NULL)
        waiter->_number = leadership_check_begin(partition);
    partition_complete_leadership_checks(partition);
}

static void leadership_check_complete(struct partition_roll_call *waiter, int16_t error)
{
    list_remove(&waiter->_link);
    waiter->error = error;
    waiter->done(waiter);
}

/* An ISR below min.insync.replicas proves nothing, because an eligible replica outside it may have been elected. */
static int16_t leadership_check_error(const struct partition *partition)
{
    bool has_role = partition->replica_count == 1 || (partition->replicas != NULL && !partition->_context->resigned);
    return has_role ? partition_check_append(partition) : KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
}

static bool leadership_check_has_passed(const struct partition *partition, const struct partition_roll_call *waiter)
{
    const struct replicas *replicas = partition->replicas;
    if (replicas == NULL || replicas_all_confirmed(replicas, waiter->_number))
        return true;
    return io_now_ns(partition_io(partition)) >= waiter->_due_ns && !replicas->is_resigning &&
           replicas_confirmed_count(replicas, waiter->_number) * 2 >= replicas_committed_count(replicas) &&
           !partition->_context->listener->may_be_replaced(partition);
}

void partition_complete_leadership_checks(struct partition *partition)
{
    while (!list_empty(&partition->_waiting.leadership_checks)) {
        struct partition_roll_call *waiter = WAITER_OF(partition->_waiting.leadership_checks.next);
        int16_t error = leadership_check_error(partition);
        if (error == KAFKA_ERROR_NONE && !leadership_check_has_passed(partition, waiter))
            return;
        leadership_check_complete(waiter, error);
    }
}

void partition_fail_leadership_checks(struct partition *partition, int16_t error)
{
    while (!list_empty(&partition->_waiting.leadership_checks))
        leadership_check_complete(WAITER_OF(partition->_waiting.leadership_checks.next), error);
}

/* ---- with a time limit ------------------------------------------------------------------------------------------- */

static void leadership_check_finish(struct io_timer *timer)
{
    struct leadership_check *check = CONTAINER_OF(timer, struct leadership_check, _timer);
    list_remove(&check->_waiter._link);
    check->done(check);
}

/* Called in the middle of a follower's fetch or a change of role, where the caller's continuation must not run. */
static void leadership_check_ended(struct partition_roll_call *waiter)
{
    struct leadership_check *check = CONTAINER_OF(waiter, struct leadership_check, _waiter);
    check->error = waiter->error == KAFKA_ERROR_NOT_ENOUGH_REPLICAS ? KAFKA_ERROR_NONE : waiter->error;
    enum err err = io_timer_start(check->io, &check->_timer, io_now_ns(check->io));
    ASSERT(err == ERR_OK); /* it is running, so moving it takes no memory */
}

bool leadership_check_start(struct partition *partition, struct leadership_check *check)
{
    struct io *io = partition_io(partition);
    int64_t until_ns = io_now_ns(io) + LEADERSHIP_CHECK_LIMIT_MS * NS_PER_MS;
    *check = (struct leadership_check){.done = check->done,
                                       .error = KAFKA_ERROR_REQUEST_TIMED_OUT,
                                       .io = io,
                                       ._waiter.done = leadership_check_ended,
                                       ._timer.fire = leadership_check_finish};
    if (partition->replicas == NULL || io_timer_start(io, &check->_timer, until_ns) != ERR_OK)
        return false;
    partition_check_leadership(partition, &check->_waiter);
    return true;
}
