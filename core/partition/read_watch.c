#include "core/partition/read_watch.h"

#include "core/log/follower/log_follow.h"
#include "core/partition/internal.h"
#include "core/partition/leader/replicas.h"
#include "core/wire/error.h"

/* ---- positions --------------------------------------------------------------------------------------------------- */

static struct read_position read_position_of(const struct partition_read *read)
{
    bool is_follower = read->replica_id >= 0; /* these members share their memory with a consumer's */
    return (struct read_position){.fetch_offset = read->fetch_offset,
                                  .replica_start_offset = is_follower ? read->replica_start_offset : -1,
                                  .replica_epoch = is_follower ? read->replica_epoch : -1,
                                  .max_bytes = read->max_bytes,
                                  .current_leader_epoch = read->current_leader_epoch,
                                  .last_fetched_epoch = read->last_fetched_epoch,
                                  .replica_id = read->replica_id,
                                  .isolation = read->isolation,
                                  .may_follow = read->may_follow};
}

void read_set_position(struct partition_read *read, const struct read_position *position)
{
    read->fetch_offset = position->fetch_offset;
    read->max_bytes = position->max_bytes;
    read->current_leader_epoch = position->current_leader_epoch;
    read->last_fetched_epoch = position->last_fetched_epoch;
    read->replica_id = position->replica_id;
    read->isolation = position->isolation;
    read->may_follow = position->may_follow;
    if (position->replica_id < 0)
        return;
    read->replica_start_offset = position->replica_start_offset;
    read->replica_epoch = position->replica_epoch;
}

static bool read_position_has_reader(const struct read_position *one, const struct read_position *other)
{
    if (one->replica_id != other->replica_id || one->replica_epoch != other->replica_epoch)
        return false;
    return one->isolation == other->isolation && one->may_follow == other->may_follow;
}

static bool read_position_equal(const struct read_position *one, const struct read_position *other)
{
    if (one->fetch_offset != other->fetch_offset || !read_position_has_reader(one, other))
        return false;
    if (one->current_leader_epoch != other->current_leader_epoch ||
        one->last_fetched_epoch != other->last_fetched_epoch)
        return false;
    return one->max_bytes == other->max_bytes && one->replica_start_offset == other->replica_start_offset;
}

bool read_has_same_position(const struct partition_read *one, const struct partition_read *other)
{
    const struct read_position first = read_position_of(one), second = read_position_of(other);
    return read_position_equal(&first, &second);
}

static bool read_watch_is_at(const struct read_watch *watch, const struct partition_read *read)
{
    const struct read_position wanted = read_position_of(read);
    return !watch_is_stale(&watch->base) && watch->has_position && read_position_equal(&watch->position, &wanted);
}

bool read_watch_is_current(const struct read_watch *watch, const struct partition_read *read)
{
    return !watch->awaits_ack && read_watch_is_at(watch, read);
}

bool read_watch_needs_ack(const struct read_watch *watch, const struct partition_read *read, struct read_position *ack)
{
    if (!watch->awaits_ack || !read_watch_is_at(watch, read))
        return false;
    *ack = watch->position;
    ack->current_leader_epoch = watch->_leader_epoch;
    return true;
}

static bool read_is_below_reported_end(const struct partition_read *read)
{
    bool is_committed = read->isolation == PARTITION_READ_COMMITTED;
    return read->fetch_offset < (is_committed ? read->last_stable_offset : read->high_watermark);
}

bool read_watch_predict(const struct read_watch *watch, struct partition_read *read)
{
    ASSERT(read->ref == NULL);
    if (!read_watch_is_current(watch, read))
        return false;
    read->error = KAFKA_ERROR_NONE;
    read->length = read->first_batch_bytes = 0;
    read->aborted_count = 0;
    read->is_called = read->awaits_remote = read->is_unverified = false;
    read->diverging_epoch = -1;
    read->diverging_end_offset = -1;
    read->leader_epoch = watch->_leader_epoch;
    read->log_start_offset = watch->_log_start_offset;
    /* In the opposite order of their stores, so that the first is never above the second. */
    read->last_stable_offset = atomic_load_explicit(&watch->_last_stable_offset, memory_order_acquire);
    read->high_watermark = atomic_load_explicit(&watch->_high_watermark, memory_order_acquire);
    read->is_pending = read->replica_id < 0 && read_is_below_reported_end(read);
    return true;
}

/* ---- reading ----------------------------------------------------------------------------------------------------- */

static void read_watch_set_watermarks(struct read_watch *watch, int64_t high_watermark, int64_t last_stable_offset)
{
    atomic_store_explicit(&watch->_high_watermark, high_watermark, memory_order_release);
    atomic_store_explicit(&watch->_last_stable_offset, last_stable_offset, memory_order_release);
}

static bool read_watch_follower_is_in_sync(const struct partition *partition, int32_t replica_id)
{
    const struct replica *replica = replicas_find(partition->replicas, replica_id);
    return replica_is_in_isr(replica) && replica->check_confirmed == partition->replicas->last_check;
}

/* The reader will come back at `end`. If it names the epoch of its last record, that has to be the log's last epoch, in
 * which no offset up to the log's end diverges. */
static void read_watch_skip_records(struct read_watch *watch, int64_t end)
{
    struct read_position *position = &watch->position;
    if (position->fetch_offset >= end)
        return;
    position->fetch_offset = end;
    if (position->last_fetched_epoch >= 0 || position->replica_id >= 0)
        position->last_fetched_epoch = log_last_epoch(watch->_partition->log);
    watch->awaits_ack = position->replica_id >= 0;
}

static void read_watch_keep_result(struct read_watch *watch, const struct partition_read *read)
{
    const struct partition *partition = watch->_partition;
    watch->position = read_position_of(read);
    watch->_leader_epoch = read->leader_epoch;
    watch->_log_start_offset = read->log_start_offset;
    read_watch_set_watermarks(watch, read->high_watermark, read->last_stable_offset);
    if (read->replica_id >= 0)
        read_watch_skip_records(watch, partition_log_end(partition));
    else if (read->isolation == PARTITION_READ_COMMITTED)
        read_watch_skip_records(watch, partition_last_stable(partition));
    else
        read_watch_skip_records(watch, partition->high_watermark);
    /* What a log under repair gives a reader changes without a signal, so every fetch reads it. */
    watch->has_position = partition->_repair == NULL &&
                          (read->replica_id < 0 || read_watch_follower_is_in_sync(partition, read->replica_id));
}

static bool read_watch_read_partition(struct partition *partition, struct partition_read *read)
{
    bool is_complete = partition_read(partition, read);
    if (read->replica_id < 0 && read->high_watermark >= 0 && partition_reported_end(partition) > read->high_watermark) {
        read->high_watermark = partition_reported_end(partition);
        read->last_stable_offset = partition_reported_stable(partition);
        bool has_grown =
            read->isolation != PARTITION_READ_COMMITTED || read->last_stable_offset > partition->high_watermark;
        read->is_pending |= has_grown && !read->awaits_remote && read_is_below_reported_end(read);
    }
    return is_complete;
}

bool read_watch_read(struct read_watch *watch, struct partition *partition, struct partition_read *read)
{
    if (watch == NULL || partition == NULL)
        return read_watch_read_partition(partition, read);
    /* First, because a follower's read completes other requests, and those may signal the queue. */
    watch->has_position = watch->awaits_ack = false;
    watch->_partition = partition;
    watch_start(&watch->base, read->replica_id >= 0 ? &partition->replica_waits : &partition->waits);
    bool is_complete = read_watch_read_partition(partition, read);
    if (read->error != KAFKA_ERROR_NONE || read->diverging_epoch >= 0)
        watch_stop(&watch->base);
    else if (!watch_is_stale(&watch->base))
        read_watch_keep_result(watch, read);
    return is_complete;
}

/* ---- followers at the end of the log ----------------------------------------------------------------------------- */

/* The follower's fetch may have got its response by now, so this takes no part in a leadership check. */
void read_watch_acknowledge(struct partition *partition, const struct read_position *position)
{
    struct partition_read read = {0};
    read_set_position(&read, position);
    if (partition_check_access(partition, read.current_leader_epoch) != KAFKA_ERROR_NONE ||
        lead_check_follower(partition, &read) != KAFKA_ERROR_NONE)
        return;
    ASSERT(read.fetch_offset <= partition_log_end(partition));
    if (read.fetch_offset > replicas_find(partition->replicas, read.replica_id)->end_offset)
        lead_note_position(partition, &read);
}

/* NULL: the follower's next fetch reads the partition anyway. */
static struct read_watch *read_watch_if_idle(struct list *link)
{
    struct read_watch *watch = READ_WATCH_OF(WATCH_OF(link));
    return watch->has_position && !watch_is_stale(&watch->base) ? watch : NULL;
}

/* Before a watch leaves its queue, which takes these fetches with it. */
static void read_watch_count_idle_fetches(struct watch *base)
{
    const struct read_watch *watch = READ_WATCH_OF(base);
    if (watch_is_stale(base) || !watch->has_position || watch->position.replica_id < 0)
        return;
    struct replica *replica = replicas_find(watch->_partition->replicas, watch->position.replica_id);
    if (replica == NULL || replica->end_offset != watch->position.fetch_offset)
        return;
    int64_t used_ns = atomic_load_explicit(&base->set->used_ns, memory_order_relaxed);
    int64_t now_ns = io_now_ns(partition_io(watch->_partition));
    replicas_note_idle(replica, MIN(used_ns, now_ns));
}

static void read_watches_count_idle_fetches(struct partition *partition)
{
    LIST_EACH (link, &partition->replica_waits.watches)
        read_watch_count_idle_fetches(WATCH_OF(link));
}

void partition_followers_add(struct partition *partition, uint64_t bytes)
{
    read_watches_count_idle_fetches(partition);
    wait_queue_add(&partition->replica_waits, bytes);
}

void partition_followers_move(struct partition *partition)
{
    read_watches_count_idle_fetches(partition);
    wait_queue_move(&partition->replica_waits);
}

void partition_follower_moved(struct partition *partition, int32_t replica_id, int64_t offset)
{
    LIST_EACH (link, &partition->replica_waits.watches) {
        struct read_watch *watch = read_watch_if_idle(link);
        if (watch != NULL && watch->position.replica_id == replica_id && watch->position.fetch_offset != offset)
            watch_signal(&watch->base);
    }
}

void partition_followers_publish(struct partition *partition)
{
    LIST_EACH (link, &partition->replica_waits.watches) {
        struct read_watch *watch = read_watch_if_idle(link);
        if (watch == NULL)
            continue;
        read_watch_set_watermarks(watch, partition->high_watermark, partition_last_stable(partition));
        watch_publish(&watch->base);
    }
}

/* ---- sets -------------------------------------------------------------------------------------------------------- */

/* A change that no queue signals would stay hidden from the reader for good. */
static void read_watch_check(const struct watch *base)
{
    const struct read_watch *watch = CONTAINER_OF(base, const struct read_watch, base);
    const struct partition *partition = watch->_partition;
    ASSERT(partition->state == PARTITION_ONLINE);
    if (!watch->has_position || partition->_follower.operation != NULL) /* a truncation signals when it ends */
        return;
    ASSERT(watch->_leader_epoch == partition->leader_epoch);
    ASSERT(watch->_log_start_offset == partition_log_start(partition));
    if (watch->position.replica_id < 0) {
        ASSERT(watch->_high_watermark == partition_reported_end(partition));
        ASSERT(watch->_last_stable_offset == partition_reported_stable(partition));
        ASSERT(partition->leads || watch->position.may_follow);
        return;
    }
    ASSERT(watch->_high_watermark == partition->high_watermark);
    ASSERT(partition->leads && read_watch_follower_is_in_sync(partition, watch->position.replica_id));
    /* A write signals when it ends. */
    ASSERT(watch->position.fetch_offset == partition_log_end(partition) || partition->_appends.write != NULL);
}

struct watch_set *read_watch_set_open(struct watch_sets *sets)
{
    struct watch_set *set = watch_set_open(sets, sizeof(struct read_watch));
    if (set == NULL)
        return NULL;
    set->check = read_watch_check;
    set->closing = read_watch_count_idle_fetches;
    return set;
}
