/* When a response may leave. A coordinator that was paused or cut off may have been replaced without knowing it. Its
 * writes fail, but its memory says that a member, a generation or a group does not exist, or is in the way. Clients
 * give up their partitions or stop at such errors, so these wait for a leadership check.
 *
 *   group_answer --> other codes --------------------------------> group_answer_now
 *                --> APPEND_CHECK --> group_appended, or time-out --^
 */
#include "core/group/internal.h"

static bool group_error_needs_check(int16_t error)
{
    switch (error) {
    case KAFKA_ERROR_GROUP_ID_NOT_FOUND:
    case KAFKA_ERROR_UNKNOWN_MEMBER_ID:
    case KAFKA_ERROR_ILLEGAL_GENERATION:
    case KAFKA_ERROR_STALE_MEMBER_EPOCH:
    case KAFKA_ERROR_FENCED_MEMBER_EPOCH:
    case KAFKA_ERROR_FENCED_INSTANCE_ID:
    case KAFKA_ERROR_UNRELEASED_INSTANCE_ID:
    case KAFKA_ERROR_INCONSISTENT_GROUP_PROTOCOL:
    case KAFKA_ERROR_GROUP_MAX_SIZE_REACHED:
    case KAFKA_ERROR_NON_EMPTY_GROUP:
    case KAFKA_ERROR_STREAMS_INVALID_TOPOLOGY:
    case KAFKA_ERROR_INVALID_REQUEST: /* a streams member's topology or tasks do not match the stored topology */
        return true;
    default:
        return false;
    }
}

void group_answer(struct group_machine *machine, struct group_call *call, int16_t error)
{
    if (!machine->settings.has_rivals || !group_error_needs_check(error)) {
        group_answer_now(machine, call, error);
        return;
    }
    struct group_append *check = group_append_new(machine, APPEND_CHECK, NULL);
    if (check == NULL) {
        group_answer_now(machine, call, KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    call->error = error;
    check->call = call;
    check->base.asks_replicas = true;
    group_limit_wait(check);
    group_append_send(check);
}

void group_answer_now(struct group_machine *machine, struct group_call *call, int16_t error)
{
    call->error = error;
    list_push_back(&machine->answers, &call->link);
}

void group_limit_wait(struct group_append *append)
{
    struct group_machine *machine = append->machine;
    if (machine->settings.commit_timeout_ms > 0) {
        append->answer_at_ms = machine->now_ms + machine->settings.commit_timeout_ms;
        list_push_back(&machine->commits, &append->waits);
    }
}

/* The log has not responded, as with too few replicas. What was sent stays sent, and may count later. */
void group_answer_late_commits(struct group_machine *machine)
{
    while (!list_empty(&machine->commits)) {
        struct group_append *append = CONTAINER_OF(machine->commits.next, struct group_append, waits);
        if (append->answer_at_ms > machine->now_ms)
            break;
        list_remove(&append->waits);
        group_answer_now(machine, append->call,
                         append->kind == APPEND_FETCH ? GROUP_HANG_UP : KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
        append->call = NULL;
    }
}
