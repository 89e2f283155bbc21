/* Creates and frees a shard's partition context and the partitions in it. */
#include "core/partition/context.h"

#include "core/partition/internal.h"
#include "core/partition/repair.h"
#include "core/partition/leader/stalled_followers.h"

enum err partition_context_init(struct partition_context *context)
{
    list_init(&context->appends.queued);
    list_init(&context->producer_budget.partitions);
    list_init(&context->flush.unflushed);
    list_init(&context->flush.short_interval);
    list_init(&context->flush.flushing);
    context->flush.timer.fire = flush_fire;
    list_init(&context->follows.running);
    list_init(&context->follows.next_checkpoint);
    list_init(&context->follows.running_checkpoint);
    stalled_followers_init(context);
    context->appends.group = mem_alloc(context->mem, partition_group_bytes());
    return context->appends.group == NULL ? ERR_NO_MEMORY : write_queues_init(context);
}

void partition_context_fini(struct partition_context *context)
{
    io_timer_stop(context->io, &context->flush.timer);
    io_timer_stop(context->io, &context->stalls.timer);
    write_queues_fini(context);
    partition_free_spare_write(context);
    io_hook_stop(&context->appends.hook);
    if (context->follows.scratch != NULL)
        mem_free(context->mem, context->follows.scratch, follow_scratch_bytes());
    if (context->appends.group != NULL)
        mem_free(context->mem, context->appends.group, partition_group_bytes());
}

struct partition *partition_new(struct partition_context *context, struct slice topic, struct uuid topic_id,
                                int32_t index)
{
    struct partition *partition = MEM_NEW(context->mem, struct partition);
    if (partition == NULL)
        return NULL;
    *partition = (struct partition){.topic_id = topic_id, .index = index, ._context = context, ._dir = -1};
    partition->topic = mem_copy_string(context->mem, (const char *)topic.data, topic.length);
    if (partition->topic == NULL) {
        MEM_DELETE(context->mem, partition);
        return NULL;
    }
    wait_queue_init(&partition->waits, context->io);
    wait_queue_init(&partition->replica_waits, context->io);
    partition->_checkpoint.truncation_floor = INT64_MAX;
    partition->_role.epoch = -1;
    producer_state_init(&partition->producers, context->mem);
    list_push_back(&context->producer_budget.partitions, &partition->_producer_budget.link);
    permits_init(&partition->permits);
    list_init(&partition->_appends.queued);
    list_init(&partition->_appends.link);
    list_init(&partition->_appends.write_link);
    list_init(&partition->_waiting.appends);
    list_init(&partition->_waiting.deletions);
    list_init(&partition->_waiting.leadership_checks);
    list_init(&partition->_waiting.held_acks);
    list_init(&partition->_flush.link);
    list_init(&partition->_shard.holes_link);
    list_init(&partition->_shard.link);
    return partition;
}

void partition_free(struct partition *partition)
{
    struct mem *mem = partition->_context->mem;
    ASSERT(partition->log == NULL && partition->_shard.task == NULL);
    ASSERT(!wait_queue_is_watched(&partition->waits) && !wait_queue_is_watched(&partition->replica_waits));
    list_remove(&partition->_shard.link);
    list_remove(&partition->_appends.link);
    list_remove(&partition->_appends.write_link);
    io_timer_stop(partition_io(partition), &partition->_waiting.held_acks_timer);
    partition_flush_forget(partition);
    partition_forget_role(partition);
    repair_free(partition);
    list_remove(&partition->_shard.holes_link);
    list_remove(&partition->_producer_budget.link);
    producer_state_fini(&partition->producers);
    if (partition->tiered.counts != NULL)
        MEM_DELETE(mem, partition->tiered.counts);
    mem_free_string(mem, (char *)(uintptr_t)partition->topic);
    MEM_DELETE(mem, partition);
}
