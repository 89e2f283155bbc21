#include "net/auth/token_check.h"

static void token_check_work(struct verifier_task *task, struct fs *fs, struct mem *mem)
{
    struct token_check *check = CONTAINER_OF(task, struct token_check, _task);
    const struct key_source *source = check->listener->key_source;
    const struct jwks *keys = source != NULL ? source->keys : NULL;
    check->result->is_temporary = false;
    if (source != NULL && keys == NULL) {
        sasl_fail_for_now(check->result, "the JWKS has not been fetched yet");
        check->verdict = JWT_UNKNOWN_KEY;
        return;
    }
    check->verdict = jwt_verify(&check->listener->token_policy, keys, check->token, check->_now_ms, mem, check->result);
}

static void token_check_refresh_done(struct key_source_wait *wait)
{
    struct token_check *check = CONTAINER_OF(wait, struct token_check, _wait);
    check->_has_refreshed = true;
    verifier_run(check->_task.verifier, check->io, &check->_task);
}

static void token_check_work_done(struct verifier_task *task)
{
    struct token_check *check = CONTAINER_OF(task, struct token_check, _task);
    if (task->is_canceled) {
        sasl_fail_for_now(check->result, "the broker is shutting down");
        check->verdict = JWT_INVALID;
    }
    if (check->verdict != JWT_UNKNOWN_KEY || check->_has_refreshed) {
        check->done(check);
        return;
    }
    check->_wait.done = token_check_refresh_done;
    key_source_refresh(check->listener->key_source, check->io, &check->_wait);
}

void token_check_start(struct token_check *check, struct verifier *verifier)
{
    check->_now_ms = io_wall_ms(check->io);
    check->_has_refreshed = false;
    check->_task =
        (struct verifier_task){.work = token_check_work, .done = token_check_work_done, .caller = check->caller};
    verifier_run(verifier, check->io, &check->_task);
}
