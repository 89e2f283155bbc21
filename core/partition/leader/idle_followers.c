#include "core/partition/leader/idle_followers.h"

#include "core/partition/leader/replicas.h"
#include "core/partition/internal.h"
#include "core/wire/error.h"
#include "io/base/duration.h"

struct idle_set {
    struct partition_context *context;
    struct idle_owner owner;
    struct list link; /* in the shard's list, by fetched_ns */
    int64_t fetched_ns;
    struct list idle, woken; /* of struct idle_replica */
    int32_t woken_count;
    struct wait_queue waits;
};

struct idle_replica {
    struct list link;
    struct idle_set *set;
    struct partition *partition; /* valid until it is woken */
    struct topic_partition key;
    int64_t start_offset; /* the log start offset in the follower's last response */
};

#define IDLE_OF(it) CONTAINER_OF(it, struct idle_replica, link)

static bool idle_set_has_owner(const void *value, const void *key)
{
    const struct idle_owner *one = &((const struct idle_set *)value)->owner, *other = key;
    return one->session == other->session && one->replica_id == other->replica_id &&
           one->replica_epoch == other->replica_epoch;
}

struct idle_set *idle_set_find(struct partition_context *context, const struct idle_owner *owner)
{
    struct idle_set *set = map_find(&context->idle.by_id, hash_u64(owner->session, 0), idle_set_has_owner, owner);
    if (set == NULL)
        return NULL;
    set->fetched_ns = io_now_ns(context->io);
    list_remove(&set->link);
    list_push_back(&context->idle.by_use, &set->link);
    return set;
}

static struct idle_set *idle_set_new(struct partition_context *context, const struct idle_owner *owner)
{
    struct idle_set *set = MEM_NEW(context->mem, struct idle_set);
    if (set == NULL)
        return NULL;
    *set = (struct idle_set){.context = context, .owner = *owner, .fetched_ns = io_now_ns(context->io)};
    if (!map_put(&context->idle.by_id, hash_u64(owner->session, 0), set)) {
        MEM_DELETE(context->mem, set);
        return NULL;
    }
    list_init(&set->idle);
    list_init(&set->woken);
    wait_queue_init(&set->waits, &context->waker);
    list_push_back(&context->idle.by_use, &set->link);
    return set;
}

/* While the replica was idle, each fetch of its session counted as a fetch at the log end offset. */
static void idle_wake(struct replica *replica)
{
    struct idle_replica *idle = replica->idle;
    struct idle_set *set = idle->set;
    replica->idle = NULL;
    replicas_note_idle(replica, set->fetched_ns);
    list_remove(&idle->link);
    list_push_back(&set->woken, &idle->link);
    set->woken_count++;
    wait_queue_move(&set->waits);
}

void idle_followers_wake(struct partition *partition)
{
    struct replicas *replicas = partition->replicas;
    for (int32_t i = 0; replicas != NULL && i < replicas->count; i++)
        if (replicas->items[i].idle != NULL)
            idle_wake(&replicas->items[i]);
}

static void idle_set_free(struct idle_set *set)
{
    struct partition_context *context = set->context;
    while (!list_empty(&set->idle)) {
        const struct partition *partition = IDLE_OF(set->idle.next)->partition;
        idle_wake(replicas_find(partition->replicas, set->owner.replica_id));
    }
    for (struct list *it; (it = list_pop_front(&set->woken)) != NULL;)
        MEM_DELETE(context->mem, IDLE_OF(it));
    wait_queue_move(&set->waits);
    if (map_remove(&context->idle.by_id, hash_u64(set->owner.session, 0), idle_set_has_owner, &set->owner) == NULL)
        UNREACHABLE();
    list_remove(&set->link);
    MEM_DELETE(context->mem, set);
}

static bool idle_is_caught_up(const struct partition *partition, const struct replica *replica)
{
    int64_t end = partition_log_end(partition);
    return replica->in_isr && replica->end_offset == end && partition->high_watermark == end &&
           replica->check_confirmed == partition->replicas->last_check;
}

bool idle_set_add(struct partition *partition, const struct idle_owner *owner, const struct partition_read *read)
{
    if (read->error != KAFKA_ERROR_NONE || read->diverging_epoch >= 0)
        return false;
    struct partition_context *context = partition->_context;
    struct replica *replica = replicas_find(partition->replicas, owner->replica_id);
    if (!idle_is_caught_up(partition, replica))
        return false;
    if (replica->idle != NULL && idle_set_has_owner(replica->idle->set, owner))
        return true;
    if (replica->idle != NULL)
        idle_set_free(replica->idle->set);
    struct idle_set *set = idle_set_find(context, owner);
    if (set == NULL)
        set = idle_set_new(context, owner);
    replica->idle = set == NULL ? NULL : MEM_NEW(context->mem, struct idle_replica);
    if (replica->idle == NULL)
        return false;
    *replica->idle = (struct idle_replica){.set = set,
                                           .partition = partition,
                                           .key = {partition->topic_id, partition->index},
                                           .start_offset = read->log_start_offset};
    list_push_back(&set->idle, &replica->idle->link);
    return true;
}

int32_t idle_set_take(struct idle_set *set, struct topic_partition *keys, int32_t capacity)
{
    int32_t count = 0;
    for (struct list *it; count < capacity && (it = list_pop_front(&set->woken)) != NULL;) {
        keys[count++] = IDLE_OF(it)->key;
        MEM_DELETE(set->context->mem, IDLE_OF(it));
    }
    set->woken_count -= count;
    return count;
}

int32_t idle_set_woken_count(const struct idle_set *set)
{
    return set->woken_count;
}

void idle_set_wait(struct idle_set *set, struct wait_group *group, int32_t index)
{
    if (set->woken_count > 0)
        wait_group_wake(group, set->waits.waker);
    else
        wait_start(&set->waits, group, index, wait_queue_seen(&set->waits));
}

/* ---- for the shard ----------------------------------------------------------------------------------------------- */

void idle_followers_expire(struct partition_context *context)
{
    const int64_t unused_ns = 120 * NS_PER_SECOND;
    LIST_EACH(it, &context->idle.by_use)
    {
        struct idle_set *set = CONTAINER_OF(it, struct idle_set, link);
        if (io_now_ns(context->io) - set->fetched_ns < unused_ns)
            return;
        if (list_empty(&set->waits.waiters))
            idle_set_free(set);
    }
}

void idle_followers_close(struct partition_context *context)
{
    LIST_EACH(it, &context->idle.by_use)
    idle_set_free(CONTAINER_OF(it, struct idle_set, link));
    map_fini(&context->idle.by_id);
}

void idle_followers_check(const struct partition *partition)
{
    const struct replicas *replicas = partition->replicas;
    for (int32_t i = 0; replicas != NULL && i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        if (replica->idle == NULL)
            continue;
        ASSERT(partition->state == PARTITION_ONLINE && partition->leads);
        ASSERT(replica->idle->start_offset == partition_log_start(partition));
        /* A write wakes it when it ends. */
        ASSERT(partition->_appends.write != NULL || idle_is_caught_up(partition, replica));
    }
}
