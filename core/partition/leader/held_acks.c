#include "core/partition/leader/held_acks.h"

#include "core/partition/internal.h"
#include "core/partition/leader/replicas.h"
#include "core/wire/error.h"
#include "io/base/duration.h"

enum {
    HELD_ACKS_POLL_MS = 50,       /* the control shard does not announce that heartbeats succeed again */
    HELD_ACKS_PROGRESS_MS = 2000, /* after that, the leader's disk is taken to be unable to deliver the records */
};

static bool held_acks_follower_lacks(const struct replicas *replicas, const struct replica *replica, int64_t end_offset)
{
    return replica->id != replicas->own_id && replica_is_in_maximal_isr(replica) && replica->end_offset < end_offset;
}

static bool held_acks_is_at_risk(const struct partition *partition, const struct partition_append *append)
{
    const struct replicas *replicas = partition->replicas;
    if (replicas == NULL || !(replicas->is_resigning || partition->_context->listener->may_be_fenced_early(partition)))
        return false;
    for (int32_t i = 0; i < replicas->count; i++)
        if (held_acks_follower_lacks(replicas, &replicas->items[i], append->last_offset + 1))
            return true;
    return false;
}

static void held_acks_note_acknowledged(struct partition *partition, const struct partition_append *append)
{
    if (partition->replicas != NULL)
        partition->replicas->acknowledged_end = MAX(partition->replicas->acknowledged_end, append->last_offset + 1);
}

static struct partition_append *held_acks_oldest(const struct partition *partition)
{
    const struct list *held = &partition->_waiting.held_acks;
    return list_empty(held) ? NULL : CONTAINER_OF(held->next, struct partition_append, link);
}

static void held_acks_complete(struct partition *partition, struct partition_append *append, int16_t error)
{
    list_remove(&append->link);
    if (list_empty(&partition->_waiting.held_acks))
        io_timer_stop(partition_io(partition), &partition->_waiting.held_acks_timer);
    metrics_subtract(partition->_context->metrics, METRIC_PRODUCE_WAITING, 1);
    append->error = error;
    if (error == KAFKA_ERROR_NONE)
        held_acks_note_acknowledged(partition, append);
    else
        append->base_offset = append->log_append_time_ms = append->log_start_offset = -1;
    append->done(append);
}

void held_acks_release(struct partition *partition)
{
    for (struct partition_append *append; (append = held_acks_oldest(partition)) != NULL;) {
        int64_t waited_ms = (io_now_ns(partition_io(partition)) - append->waits_ns) / NS_PER_MS;
        bool is_overdue = waited_ms >= partition->_context->config->broker_session_timeout_ms;
        if (!is_overdue && held_acks_is_at_risk(partition, append))
            return;
        held_acks_complete(partition, append, KAFKA_ERROR_NONE);
    }
}

void held_acks_fail(struct partition *partition, int16_t error)
{
    for (struct partition_append *append; (append = held_acks_oldest(partition)) != NULL;)
        held_acks_complete(partition, append, error);
}

static bool held_acks_poll_later(struct partition *partition)
{
    struct io *io = partition_io(partition);
    struct io_timer *timer = &partition->_waiting.held_acks_timer;
    return io_timer_running(timer) ||
           io_timer_start(io, timer, io_now_ns(io) + HELD_ACKS_POLL_MS * NS_PER_MS) == ERR_OK;
}

static void held_acks_poll(struct io_timer *timer)
{
    struct partition *partition = CONTAINER_OF(timer, struct partition, _waiting.held_acks_timer);
    if (held_acks_poll_later(partition))
        held_acks_release(partition);
    else
        held_acks_fail(partition, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static bool held_acks_begin_wait(struct partition *partition, struct partition_append *append)
{
    partition->_waiting.held_acks_timer.fire = held_acks_poll;
    if (!held_acks_poll_later(partition))
        return false;
    append->waits_ns = io_recent_ns(partition_io(partition));
    append->waited_for_replicas = true;
    list_push_back(&partition->_waiting.held_acks, &append->link);
    metrics_add(partition->_context->metrics, METRIC_PRODUCE_WAITING, 1);
    return true;
}

bool held_acks_hold(struct partition *partition, struct partition_append *append)
{
    if (UNLIKELY(held_acks_is_at_risk(partition, append)) && !partition->_context->resigned &&
        held_acks_begin_wait(partition, append))
        return true;
    held_acks_note_acknowledged(partition, append);
    return false;
}

bool held_acks_delay_handover(const struct partition *partition)
{
    const struct replicas *replicas = partition->replicas;
    int64_t since_ns = io_now_ns(partition_io(partition)) - HELD_ACKS_PROGRESS_MS * NS_PER_MS;
    for (int32_t i = 0; i < replicas->count; i++)
        if (held_acks_follower_lacks(replicas, &replicas->items[i], replicas->acknowledged_end) &&
            replicas->items[i].progress_ns > since_ns)
            return true;
    return false;
}
