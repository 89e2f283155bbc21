#include "core/partition/leader/idle_followers.h"

#include "core/partition/leader/replicas.h"
#include "core/partition/internal.h"
#include "core/wire/error.h"

struct rest {
    struct partition_context *context;
    struct rest_owner owner;
    struct list link; /* in the shard's list, by fetched_ns */
    int64_t fetched_ns;
    struct list resting, stirred; /* of struct resting */
    int32_t stirred_count;
    struct wait_queue waits;
};

struct resting {
    struct list link;
    struct rest *rest;
    struct partition *partition; /* valid until it is woken */
    struct rest_key key;
    int64_t start_offset; /* of the log, as the follower was told */
};

#define RESTING_OF(it) CONTAINER_OF(it, struct resting, link)

static bool rest_is_of(const void *value, const void *key)
{
    const struct rest_owner *one = &((const struct rest *)value)->owner, *other = key;
    return one->session == other->session && one->replica_id == other->replica_id &&
           one->replica_epoch == other->replica_epoch;
}

struct rest *rest_find(struct partition_context *context, const struct rest_owner *owner)
{
    struct rest *rest = map_find(&context->idle.by_id, hash_u64(owner->session, 0), rest_is_of, owner);
    if (rest == NULL)
        return NULL;
    rest->fetched_ns = io_now_ns(context->io);
    list_remove(&rest->link);
    list_push_back(&context->idle.by_use, &rest->link);
    return rest;
}

static struct rest *rest_new(struct partition_context *context, const struct rest_owner *owner)
{
    struct rest *rest = MEM_NEW(context->mem, struct rest);
    if (rest == NULL)
        return NULL;
    *rest = (struct rest){.context = context, .owner = *owner, .fetched_ns = io_now_ns(context->io)};
    if (!map_put(&context->idle.by_id, hash_u64(owner->session, 0), rest)) {
        MEM_DELETE(context->mem, rest);
        return NULL;
    }
    list_init(&rest->resting);
    list_init(&rest->stirred);
    wait_queue_init(&rest->waits, &context->waker);
    list_push_back(&context->idle.by_use, &rest->link);
    return rest;
}

/* Each fetch of the session has said that it is at the end. */
static void resting_stir(struct replica *replica)
{
    struct resting *resting = replica->resting;
    struct rest *rest = resting->rest;
    replica->resting = NULL;
    replicas_stayed(replica, rest->fetched_ns);
    list_remove(&resting->link);
    list_push_back(&rest->stirred, &resting->link);
    rest->stirred_count++;
    wait_queue_move(&rest->waits);
}

void idle_followers_wake(struct partition *partition)
{
    struct replicas *replicas = partition->replicas;
    for (int32_t i = 0; replicas != NULL && i < replicas->count; i++)
        if (replicas->items[i].resting != NULL)
            resting_stir(&replicas->items[i]);
}

static void rest_free(struct rest *rest)
{
    struct partition_context *context = rest->context;
    while (!list_empty(&rest->resting)) {
        const struct partition *partition = RESTING_OF(rest->resting.next)->partition;
        resting_stir(replicas_find(partition->replicas, rest->owner.replica_id));
    }
    for (struct list *it; (it = list_pop_front(&rest->stirred)) != NULL;)
        MEM_DELETE(context->mem, RESTING_OF(it));
    wait_queue_move(&rest->waits);
    if (map_remove(&context->idle.by_id, hash_u64(rest->owner.session, 0), rest_is_of, &rest->owner) == NULL)
        UNREACHABLE();
    list_remove(&rest->link);
    MEM_DELETE(context->mem, rest);
}

static bool may_rest(const struct partition *partition, const struct replica *replica)
{
    int64_t end = partition_log_end(partition);
    return replica->in_isr && replica->end_offset == end && partition->high_watermark == end &&
           replica->call_answered == partition->replicas->call;
}

bool rest_lay(struct partition *partition, const struct rest_owner *owner, const struct partition_read *read)
{
    if (read->error != KAFKA_ERROR_NONE || read->diverging_epoch >= 0)
        return false;
    struct partition_context *context = partition->_context;
    struct replica *replica = replicas_find(partition->replicas, owner->replica_id);
    if (!may_rest(partition, replica))
        return false;
    if (replica->resting != NULL && rest_is_of(replica->resting->rest, owner))
        return true;
    if (replica->resting != NULL)
        rest_free(replica->resting->rest);
    struct rest *rest = rest_find(context, owner);
    if (rest == NULL)
        rest = rest_new(context, owner);
    replica->resting = rest == NULL ? NULL : MEM_NEW(context->mem, struct resting);
    if (replica->resting == NULL)
        return false;
    *replica->resting = (struct resting){.rest = rest,
                                         .partition = partition,
                                         .key = {partition->topic_id, partition->index},
                                         .start_offset = read->log_start_offset};
    list_push_back(&rest->resting, &replica->resting->link);
    return true;
}

int32_t rest_take(struct rest *rest, struct rest_key *keys, int32_t room)
{
    int32_t count = 0;
    for (struct list *it; count < room && (it = list_pop_front(&rest->stirred)) != NULL;) {
        keys[count++] = RESTING_OF(it)->key;
        MEM_DELETE(rest->context->mem, RESTING_OF(it));
    }
    rest->stirred_count -= count;
    return count;
}

int32_t rest_stirred_count(const struct rest *rest)
{
    return rest->stirred_count;
}

void rest_wait(struct rest *rest, struct wait_group *group, int32_t index)
{
    if (rest->stirred_count > 0)
        wait_group_wake(group, rest->waits.waker);
    else
        wait_start(&rest->waits, group, index, wait_queue_seen(&rest->waits));
}

/* ---- for the shard ----------------------------------------------------------------------------------------------- */

void idle_followers_expire(struct partition_context *context)
{
    const int64_t unused_ns = 120 * (int64_t)1000000000;
    LIST_EACH(it, &context->idle.by_use)
    {
        struct rest *rest = CONTAINER_OF(it, struct rest, link);
        if (io_now_ns(context->io) - rest->fetched_ns < unused_ns)
            return;
        if (list_empty(&rest->waits.waiters))
            rest_free(rest);
    }
}

void idle_followers_close(struct partition_context *context)
{
    LIST_EACH(it, &context->idle.by_use)
    rest_free(CONTAINER_OF(it, struct rest, link));
    map_fini(&context->idle.by_id);
}

void idle_followers_check(const struct partition *partition)
{
    const struct replicas *replicas = partition->replicas;
    for (int32_t i = 0; replicas != NULL && i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        if (replica->resting == NULL)
            continue;
        ASSERT(partition->state == PARTITION_ONLINE && partition->leads);
        ASSERT(replica->resting->start_offset == partition_log_start(partition));
        ASSERT(partition->_write != NULL || may_rest(partition, replica)); /* a write stirs when it is over */
    }
}
