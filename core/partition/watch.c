/* Every atomic operation here is sequentially consistent. A signal lists a watch and then loads _missing_bytes; a
 * request stores _missing_bytes and then loads the list. So at least one of them sees the other. */
#include "core/partition/watch.h"

/* ---- the end of a wait ------------------------------------------------------------------------------------------- */

static void watch_wait_returned(struct io_msg *msg, struct io *io)
{
    struct watch_wait *wait = CONTAINER_OF(msg, struct watch_wait, _msg);
    wait->done(wait);
}

void watch_wait_return(struct watch_wait *wait)
{
    if (io_shard(wait->_io) == wait->_home) {
        wait->done(wait);
        return;
    }
    wait->_msg.run = watch_wait_returned;
    io_post(wait->_io, wait->_home, &wait->_msg);
}

static void watch_wait_run(struct io_hook *hook)
{
    struct watch_wait *wait = CONTAINER_OF(hook, struct watch_wait, _hook);
    if (wait->triggered != NULL && wait->_watch != NULL)
        wait->triggered(wait, wait->_watch, wait->_io);
    else
        watch_wait_return(wait);
}

/* By the shard that has made _missing_bytes 0. A signal comes in the middle of an append, so the rest is deferred. */
static void watch_wait_end(struct watch_wait *wait, struct watch *watch, struct io *io)
{
    wait->_watch = watch;
    wait->_io = io;
    wait->_hook.run = watch_wait_run;
    io_at_turn_end(io, &wait->_hook);
}

/* ---- the queue's shard ------------------------------------------------------------------------------------------- */

void wait_queue_init(struct wait_queue *queue, struct io *io)
{
    list_init(&queue->watches);
    queue->io = io;
}

void watch_start(struct watch *watch, struct wait_queue *queue)
{
    ASSERT(watch->shard == io_shard(queue->io));
    list_remove(&watch->_link);
    list_push_back(&queue->watches, &watch->_link);
    watch->_queue_io = queue->io;
    atomic_store(&watch->_is_stale, false);
}

void watch_stop(struct watch *watch)
{
    list_remove(&watch->_link);
    atomic_store(&watch->_is_stale, true);
}

void watch_publish(struct watch *watch)
{
    if (atomic_exchange(&watch->_is_listed, true))
        return;
    struct watch *first = atomic_load(&watch->set->_changed);
    do
        watch->_next_changed = first;
    while (!atomic_compare_exchange_weak(&watch->set->_changed, &first, watch));
}

static void watch_add_bytes(struct watch *watch, int64_t bytes)
{
    struct watch_set *set = watch->set;
    atomic_store(&watch->_is_stale, true);
    watch_publish(watch);
    int64_t missing = atomic_load(&set->_missing_bytes), left = 0;
    while (missing > 0) {
        left = missing > bytes ? missing - bytes : 0;
        if (atomic_compare_exchange_weak(&set->_missing_bytes, &missing, left))
            break;
    }
    if (missing > 0 && left > 0)
        return;
    list_remove(&watch->_link);
    if (missing > 0)
        watch_wait_end(set->_wait, watch, watch->_queue_io);
}

void watch_signal(struct watch *watch)
{
    watch_add_bytes(watch, INT64_MAX);
}

void wait_queue_add(struct wait_queue *queue, uint64_t bytes)
{
    /* A high watermark can advance over records whose size is not known, for example after a start. */
    int64_t counted = bytes > 0 ? (int64_t)bytes : 1;
    LIST_EACH (link, &queue->watches) {
        if (!WATCH_OF(link)->ignores_bytes)
            watch_add_bytes(WATCH_OF(link), counted);
    }
}

void wait_queue_move(struct wait_queue *queue)
{
    while (!list_empty(&queue->watches))
        watch_signal(WATCH_OF(queue->watches.next));
}

void wait_queue_touch(struct wait_queue *queue)
{
    LIST_EACH_ENTRY (struct watch, watch, &queue->watches, _link) {
        if (watch->ignores_bytes || watch_is_stale(watch))
            continue;
        atomic_store(&watch->_is_stale, true);
        watch_publish(watch);
    }
}

void wait_queue_check(const struct wait_queue *queue)
{
    LIST_EACH_ENTRY (const struct watch, watch, &queue->watches, _link)
        if (watch->set->check != NULL && !watch_is_stale(watch))
            watch->set->check(watch);
}

/* ---- the set's shard --------------------------------------------------------------------------------------------- */

static uint64_t watch_hash(struct watch_key key)
{
    return topic_partition_hash(key.partition, 0) + (uint32_t)key.queue;
}

static bool watch_has_key(const void *value, const void *wanted)
{
    const struct watch_key *own = &((const struct watch *)value)->key, *key = wanted;
    return own->queue == key->queue && topic_partition_equal(own->partition, key->partition);
}

static struct watch *watch_set_add(struct watch_set *set, struct watch_key key)
{
    struct mem *mem = io_mem(set->_sets->io);
    struct watch *watch = mem_alloc_zero(mem, set->_watch_bytes);
    if (watch == NULL)
        return NULL;
    watch->set = set;
    watch->key = key;
    atomic_init(&watch->_is_stale, true);
    list_init(&watch->_link);
    if (!map_put(&set->_by_key, watch_hash(key), watch)) {
        mem_free(mem, watch, set->_watch_bytes);
        return NULL;
    }
    watch->_next_in_set = set->_all;
    set->_all = watch;
    return watch;
}

struct watch *watch_set_get(struct watch_set *set, struct watch_key key, int shard)
{
    struct watch *watch = map_find(&set->_by_key, watch_hash(key), watch_has_key, &key);
    if (watch == NULL)
        watch = watch_set_add(set, key);
    /* A partition changes its shard only before this broker has a replica of it, and so a queue. */
    if (watch != NULL && watch->shard != shard)
        watch->shard = shard;
    return watch;
}

bool watch_set_is_oversized(const struct watch_set *set, size_t needed_count)
{
    enum { SPARE_COUNT = 64 };
    return set->_by_key.count > 2 * needed_count + SPARE_COUNT;
}

size_t watch_set_bytes(const struct watch_set *set)
{
    return sizeof *set + set->_by_key.count * set->_watch_bytes + set->_by_key.capacity * sizeof *set->_by_key.entries;
}

void watch_set_collect(struct watch_set *set)
{
    if (set->_collected == NULL && atomic_load(&set->_changed) != NULL)
        set->_collected = atomic_exchange(&set->_changed, NULL);
}

struct watch *watch_set_next_changed(struct watch_set *set)
{
    struct watch *watch = set->_collected;
    if (watch == NULL)
        return NULL;
    set->_collected = watch->_next_changed;
    atomic_store(&watch->_is_listed, false);
    return watch;
}

void watch_set_wait(struct watch_set *set, struct watch_wait *wait, int64_t missing_bytes)
{
    ASSERT(missing_bytes > 0 && atomic_load(&set->_missing_bytes) == 0);
    wait->_home = set->_home;
    set->_wait = wait;
    atomic_store(&set->_missing_bytes, missing_bytes);
    bool has_changed = set->_collected != NULL || atomic_load(&set->_changed) != NULL;
    if (has_changed && watch_set_cancel_wait(set))
        watch_wait_end(wait, NULL, set->_sets->io);
}

bool watch_set_cancel_wait(struct watch_set *set)
{
    return atomic_exchange(&set->_missing_bytes, 0) > 0;
}

/* ---- opening and closing ----------------------------------------------------------------------------------------- */

void watch_sets_init(struct watch_sets *sets, struct io *io)
{
    *sets = (struct watch_sets){.io = io};
    list_init(&sets->_open);
    list_init(&sets->_closing);
}

struct watch_set *watch_set_open(struct watch_sets *sets, size_t watch_bytes)
{
    ASSERT(watch_bytes >= sizeof(struct watch));
    struct watch_set *set = mem_alloc_zero(io_mem(sets->io), sizeof *set);
    if (set == NULL)
        return NULL;
    set->_sets = sets;
    set->_watch_bytes = watch_bytes;
    set->_home = io_shard(sets->io);
    map_init(&set->_by_key, io_mem(sets->io));
    list_push_back(&sets->_open, &set->_link);
    return set;
}

static void watch_set_free(struct watch_set *set)
{
    struct mem *mem = io_mem(set->_sets->io);
    ASSERT(set->_all == NULL);
    MAP_EACH (i, &set->_by_key) {
        mem_free(mem, set->_by_key.entries[i].value, set->_watch_bytes);
    }
    map_fini(&set->_by_key);
    list_remove(&set->_link);
    MEM_DELETE(mem, set);
}

/* Runs on each shard that has watches of the set, one after the other, and last on the set's own. */
static void watch_set_close_here(struct io_msg *msg, struct io *io)
{
    struct watch_set *set = CONTAINER_OF(msg, struct watch_set, _close);
    for (struct watch **at = &set->_all; *at != NULL;) {
        struct watch *watch = *at;
        if (watch->shard == io_shard(io)) {
            if (set->closing != NULL && !watch_is_stale(watch))
                set->closing(watch);
            watch_stop(watch);
            *at = watch->_next_in_set;
        } else {
            at = &watch->_next_in_set;
        }
    }
    if (set->_all != NULL)
        io_post(io, set->_all->shard, msg);
    else if (io_shard(io) != set->_home)
        io_post(io, set->_home, msg);
    else
        watch_set_free(set);
}

void watch_set_close(struct watch_set *set)
{
    if (set == NULL)
        return;
    ASSERT(atomic_load(&set->_missing_bytes) == 0);
    list_remove(&set->_link);
    list_push_back(&set->_sets->_closing, &set->_link);
    set->_close.run = watch_set_close_here;
    watch_set_close_here(&set->_close, set->_sets->io);
}

static void watch_set_stop_all(struct watch_set *set)
{
    for (; set->_all != NULL; set->_all = set->_all->_next_in_set)
        watch_stop(set->_all);
}

void watch_sets_end(struct watch_sets *sets)
{
    LIST_EACH (link, &sets->_open) {
        watch_set_stop_all(CONTAINER_OF(link, struct watch_set, _link));
    }
    LIST_EACH (link, &sets->_closing) {
        watch_set_stop_all(CONTAINER_OF(link, struct watch_set, _link));
        watch_set_free(CONTAINER_OF(link, struct watch_set, _link));
    }
}
