/* Reads, watermarks and what may be asked of a partition. */
#include "core/partition/partition.h"

#include "core/partition/remote_log.h"
#include "core/partition/leader/lead.h"
#include "core/partition/leader/replicas.h"
#include "core/partition/internal.h"
#include "core/partition/leader/stalled_disk.h"
#include "core/partition/repair.h"
#include "core/wire/error.h"
#include "io/base/array.h"

bool partition_may_be_elected(const struct partition *partition)
{
    const struct image_partition *image = partition->image;
    int32_t id = partition->_context->broker_id;
    return image == NULL || partition->replica_count <= 1 || ids_contain(image->isr, image->isr_count, id) ||
           ids_contain(image->elr, image->elr_count, id) ||
           ids_contain(image->last_known_elr, image->last_known_elr_count, id);
}

bool partition_may_be_needed(const struct partition *partition)
{
    const struct image_partition *image = partition->image;
    return partition_may_be_elected(partition) ||
           image->isr_count + image->elr_count + image->last_known_elr_count == 0;
}

int64_t partition_log_start(const struct partition *partition)
{
    return log_start_offset(partition->log);
}

int64_t partition_log_end(const struct partition *partition)
{
    return log_end_offset(partition->log);
}

struct io *partition_io(const struct partition *partition)
{
    return partition->_context->io;
}

static int64_t partition_stable_below(const struct partition *partition, int64_t end)
{
    int64_t unstable = producer_first_unstable(&partition->producers), start = log_start_offset(partition->log);
    if (unstable < start) /* its beginning was deleted */
        unstable = start;
    return MIN(unstable, end);
}

int64_t partition_last_stable(const struct partition *partition)
{
    return partition_stable_below(partition, partition->high_watermark);
}

int64_t partition_reported_end(const struct partition *partition)
{
    return MAX(partition->high_watermark, partition->_uncommitted.acknowledged_offset);
}

int64_t partition_reported_stable(const struct partition *partition)
{
    return partition_stable_below(partition, partition_reported_end(partition));
}

struct log_verification partition_verification(const struct partition *partition)
{
    const struct image_partition *image = partition->image;
    return (struct log_verification){
        .is_on = true, .has_replicas = image != NULL && image->isr_count > 1, .leader_epoch = partition->leader_epoch};
}

void partition_moved(struct partition *partition)
{
    wait_queue_move(&partition->waits);
    partition_followers_move(partition);
}

int16_t partition_check_access(const struct partition *partition, int32_t current_leader_epoch)
{
    if (partition == NULL)
        return KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (partition->state == PARTITION_DELETING)
        return partition->leads ? KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    /* The state follows that of the log directory only at the shard's next tick. */
    if (partition->state == PARTITION_OFFLINE ||
        (partition->state == PARTITION_ONLINE && log_dirs_is_offline(partition->_context->dirs, partition->_dir)))
        return KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    if (current_leader_epoch != -1 && current_leader_epoch < partition->leader_epoch)
        return KAFKA_ERROR_FENCED_LEADER_EPOCH;
    if (current_leader_epoch > partition->leader_epoch)
        return KAFKA_ERROR_UNKNOWN_LEADER_EPOCH;
    if (partition->state == PARTITION_CREATING || !partition->leads)
        return KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    return KAFKA_ERROR_NONE;
}

int16_t partition_check_append(const struct partition *partition)
{
    int16_t error = partition_check_access(partition, -1);
    if (error != KAFKA_ERROR_NONE)
        return error;
    return partition->isr_count >= partition_min_isr(partition) ? KAFKA_ERROR_NONE : KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
}

int16_t partition_begin_verification(struct partition *partition, const struct batch_header *header, bool bumps_epoch,
                                     uint64_t *guard)
{
    *guard = 0;
    int16_t error = partition_check_access(partition, -1);
    if (error != KAFKA_ERROR_NONE)
        return error;
    size_t known = partition->producers.verifications.count;
    error = producer_txn_guard(&partition->producers, header, bumps_epoch, io_wall_ms(partition->_context->io), guard);
    if (partition->producers.verifications.count > known &&
        producer_find(&partition->producers, header->producer_id) == NULL)
        producer_budget_add(partition, 1);
    return error;
}

void partition_taken(struct partition *partition, uint64_t bytes, int32_t replica_id, bool is_remote)
{
    if (is_remote)
        remote_log_count(partition->_context, partition, METRIC_REMOTE_FETCH_BYTES, bytes);
    if (replica_id >= 0 && partition->_role.is_leader_throttled) {
        struct partition_context *context = partition->_context;
        struct replica *replica = partition->replicas == NULL ? NULL : replicas_find(partition->replicas, replica_id);
        throttle_count(&context->leader_throttle, context->config->leader_replication_throttled_rate,
                       io_now_ns(context->io), bytes, replica == NULL || !replica_is_in_isr(replica));
    }
    if (replica_id < 0)
        partition->counts.bytes_out += bytes;
}

/* ---- read
 * -------------------------------------------------------------------------------------------------------------- */

/* The current epoch has begun, also where nothing was written in it. Apache Kafka's followers do not report it, which
 * is how a controller tells the two apart (core/controller/recovery_queries.c). */
static void epoch_end(const struct partition *partition, int32_t asked, int32_t *epoch, int64_t *end_offset)
{
    log_epoch_end(partition->log, asked, epoch, end_offset);
    if (asked != partition->leader_epoch)
        return;
    *epoch = asked;
    *end_offset = partition_log_end(partition);
}

/* A controller that compares logs reads beyond their ends. The end of an earlier epoch is then that of the intact
 * records, so that the offsets which a log has lost do not get it elected (core/controller/recovery_queries.c). */
static void partition_limit_to_intact(const struct partition *partition, int32_t requested, int32_t *epoch,
                                      int64_t *end_offset)
{
    int64_t intact_offset = log_intact_end_offset(partition->log);
    if (intact_offset == partition_log_end(partition) || requested == partition->leader_epoch)
        return;
    if (requested > 0 && requested > log_epoch_of(partition->log, intact_offset - 1)) {
        *epoch = -1;
    } else if (*epoch < 0 || *end_offset > intact_offset) {
        *epoch = MAX(*epoch, 0); /* a log without any record */
        *end_offset = intact_offset;
    }
}

/* A log that does not know how far it was written claims to have lost all that the controller asks for, and so vouches
 * for no other log. An earlier epoch must then be found, or the claim would be taken for its real end. */
static void partition_report_unknown_end(const struct partition_read *read, int32_t *epoch, int64_t *end_offset)
{
    if (read->last_fetched_epoch == read->partition->leader_epoch) {
        *end_offset = read->fetch_offset - 1;
    } else if (read->last_fetched_epoch == 0 && *epoch < 0) {
        *epoch = 0;
        *end_offset = partition_log_end(read->partition);
    }
}

/* The reader's last record is of an epoch that ended earlier here (KIP-595): it must truncate, and gets no bytes. */
static bool diverges(const struct partition *partition, struct partition_read *read)
{
    if (read->last_fetched_epoch < 0)
        return false;
    int32_t epoch;
    int64_t end_offset;
    epoch_end(partition, read->last_fetched_epoch, &epoch, &end_offset);
    bool is_compared = partition->_role.is_leaderless && read->fetch_offset > partition_log_end(partition);
    if (is_compared && repair_has_unknown_end(partition))
        partition_report_unknown_end(read, &epoch, &end_offset);
    else if (is_compared)
        partition_limit_to_intact(partition, read->last_fetched_epoch, &epoch, &end_offset);
    if (epoch < 0) {
        read->error = KAFKA_ERROR_OFFSET_OUT_OF_RANGE;
        return true;
    }
    if (epoch >= read->last_fetched_epoch && end_offset >= read->fetch_offset)
        return false;
    read->diverging_epoch = epoch;
    read->diverging_end_offset = end_offset;
    return true;
}

void partition_refuse_read(struct partition_read *read, int16_t error)
{
    read->error = error;
    read->length = read->first_batch_bytes = 0;
    read->high_watermark = read->last_stable_offset = read->log_start_offset = -1;
}

static bool wants_aborted(const struct partition_read *read)
{
    return read->isolation == PARTITION_READ_COMMITTED && read->replica_id < 0;
}

/* True: this log lacks the records at the fetch offset, and another replica may have them. */
static bool partition_refuse_missing(struct partition_read *read)
{
    int16_t error = read->partition->_repair == NULL ? KAFKA_ERROR_NONE : repair_check_read(read->partition, read);
    if (error == KAFKA_ERROR_NONE)
        return false;
    partition_release_read(read);
    partition_refuse_read(read, error);
    return true;
}

/* The records left the local log during the read. The next read finds them in remote storage, or that they are gone. */
static void partition_repeat_read(struct partition_read *read)
{
    read->is_pending = true;
    wait_queue_move(&read->partition->waits);
}

static void take_over(struct partition_read *read)
{
    const struct log_read *found = &read->_log_read;
    if (found->err == ERR_NO_DESCRIPTOR) /* that hook also closes idle files, so that the client's retry succeeds */
        io_at_turn_end(read->partition->_context->io, &read->partition->_context->appends.hook);
    if (found->err != ERR_OK) {
        int16_t error = found->err == ERR_CORRUPT ? KAFKA_ERROR_CORRUPT_MESSAGE : KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        read->lacks_memory = found->err == ERR_NO_MEMORY;
        if (!partition_refuse_missing(read))
            partition_refuse_read(read, error);
        return;
    }
    read->ref = found->ref;
    read->file = found->file;
    read->pos = found->pos;
    read->length = found->length;
    read->offset_count = found->offset_count;
    read->first_batch_bytes = found->first_batch_bytes;
    read->hot = found->hot;
    read->is_in_older_segment = found->is_in_older_segment;
    if (UNLIKELY(read->verifies))
        read->lacks_nothing = repair_vouches_for_gaps(read->partition, read);
    if (partition_refuse_missing(read) || !wants_aborted(read))
        return;
    enum err err = read->_aborted_load.err;
    read->aborted_count = read->_aborted_load.count;
    if (err == ERR_OK)
        return;
    partition_release_read(read); /* without that list no record may be returned */
    read->length = read->first_batch_bytes = 0;
    read->lacks_memory = err == ERR_NO_MEMORY;
    if (err == ERR_AGAIN)
        partition_repeat_read(read);
    else
        partition_refuse_read(read, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
}

static void aborted_ready(struct log_aborted_load *load)
{
    struct partition_read *read = CONTAINER_OF(load, struct partition_read, _aborted_load);
    take_over(read);
    read->done(read);
}

/* The place is found. False: the aborted index is read before the answer is whole. */
static bool answer_read(struct partition_read *read)
{
    read->_aborted_load.ready = aborted_ready;
    read->_aborted_load.to = read->aborted;
    read->_aborted_load.capacity = read->aborted_capacity;
    if (read->_log_read.err == ERR_OK && wants_aborted(read) &&
        !log_prepare_aborted(read->_log_read._log, &read->_log_read, &read->_aborted_load))
        return false;
    take_over(read);
    return true;
}

static void read_done(struct log_read *found)
{
    struct partition_read *read = CONTAINER_OF(found, struct partition_read, _log_read);
    const struct log *log = read->partition->log;
    if (found->err == ERR_OK && found->ref == NULL && log != NULL &&
        (found->offset < log_local_start_offset(log) || found->offset > log_end_offset(log)))
        partition_repeat_read(read);
    if (answer_read(read))
        read->done(read);
}

/* A follower's log is served as far as it knows that it is committed. */
static int16_t check_read(const struct partition *partition, const struct partition_read *read)
{
    int16_t error = partition_check_access(partition, read->current_leader_epoch);
    bool follows = error == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER && partition->state == PARTITION_ONLINE;
    return follows && read->may_follow && read->replica_id < 0 && !partition_has_stepped_down(partition)
               ? KAFKA_ERROR_NONE
               : error;
}

/* False: the read continues at the local start. */
static bool partition_read_remote(struct partition *partition, struct partition_read *read, int64_t below)
{
    struct partition_remote_reader *reader = partition->_context->reader;
    if (reader == NULL)
        read->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    else if (!reader->read(reader, partition, read, below))
        return false;
    read->is_remote_failure =
        read->error != KAFKA_ERROR_NONE && read->error != KAFKA_ERROR_OFFSET_MOVED_TO_TIERED_STORAGE;
    if (read->is_remote_failure)
        partition_refuse_read(read, read->error);
    return true;
}

bool partition_read(struct partition *partition, struct partition_read *read)
{
    read->ref = NULL;
    read->partition = partition;
    read->aborted_count = 0;
    read->is_pending = false;
    read->awaits_remote = read->is_remote_failure = read->is_unverified = read->lacks_nothing = false;
    read->length = read->first_batch_bytes = 0;
    read->high_watermark = read->last_stable_offset = read->log_start_offset = -1;
    read->diverging_epoch = -1;
    read->diverging_end_offset = -1;
    read->leader_epoch = partition == NULL ? -1 : partition->leader_epoch;
    read->error = check_read(partition, read);
    read->is_stranded = read->error == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER && read->replica_id < 0 &&
                        partition_metadata_is_outdated(partition);
    if (read->error != KAFKA_ERROR_NONE)
        return true;
    partition->counts.fetch_count++;
    int64_t start = partition_log_start(partition), end = partition_log_end(partition);
    if (read->replica_id >= 0)
        read->error = lead_check_follower(partition, read);
    if (read->error != KAFKA_ERROR_NONE)
        return true;
    if (read->fetch_offset < start && partition_refuse_missing(read))
        return true;
    /* Below the start there is nothing to compare (KAFKA-12996). */
    if (read->fetch_offset < start || (!diverges(partition, read) && read->fetch_offset > end))
        read->error = KAFKA_ERROR_OFFSET_OUT_OF_RANGE;
    if (read->error != KAFKA_ERROR_NONE)
        return true;
    int64_t local_start = log_local_start_offset(partition->log);
    bool is_remote = read->fetch_offset < local_start;
    if (read->replica_id >= 0 && read->diverging_epoch < 0 && !is_remote)
        lead_note_fetch(partition, read);
    if (read->replica_id < 0)
        partition_flush_for_reader(partition);
    read->high_watermark = partition->high_watermark;
    read->last_stable_offset = partition_last_stable(partition);
    read->log_start_offset = partition->_repair != NULL && read->replica_id >= 0 ? repair_log_start(partition) : start;
    if (read->diverging_epoch >= 0 || (read->replica_id >= 0 && lead_is_throttled(partition, read)))
        return true;
    int64_t below = read->replica_id >= 0                         ? end
                    : read->isolation == PARTITION_READ_COMMITTED ? read->last_stable_offset
                                                                  : read->high_watermark;
    if (partition_refuse_missing(read))
        return true;
    if (is_remote && partition_read_remote(partition, read, below))
        return true;
    int64_t offset = partition->_repair == NULL ? read->fetch_offset : repair_read_offset(partition, read);
    read->_log_read = (struct log_read){.done = read_done,
                                        .offset = is_remote ? local_start : offset,
                                        .below = below,
                                        .max_bytes = read->max_bytes,
                                        .accepts_buffered = read->accepts_buffered,
                                        .skips_empty = read->replica_id < 0 && partition->_repair == NULL,
                                        .ends_with_empty = read->is_old_consumer};
    if (UNLIKELY(read->verifies))
        read->_log_read.verification = partition_verification(partition);
    else if (read->replica_id >= 0)
        read->is_unverified = lead_wants_verification(partition, read);
    return log_read(partition->log, &read->_log_read) && answer_read(read);
}

void partition_release_read(struct partition_read *read)
{
    if (read->ref == NULL)
        return;
    partition_release_ref(read->partition, read->ref);
    read->ref = NULL;
}

void partition_release_ref(struct partition *partition, struct log_ref *ref)
{
    struct partition_remote_reader *reader = partition->_context->reader;
    if (reader == NULL || !reader->release(reader, ref))
        log_ref_release(ref);
}

/* ---- admin
 * --------------------------------------------------------------------------------------------------------------- */

int16_t partition_delete_records(struct partition *partition, int64_t offset, int64_t *low_watermark)
{
    *low_watermark = -1;
    int16_t error = partition_check_access(partition, -1);
    if (error != KAFKA_ERROR_NONE)
        return error;
    if (!(partition->config->cleanup_policy & CONFIG_CLEANUP_DELETE) && partition->config->cleanup_policy != 0)
        return KAFKA_ERROR_POLICY_VIOLATION;
    if (offset == -1)
        offset = partition->high_watermark;
    if (offset < 0 || offset > partition->high_watermark)
        return KAFKA_ERROR_OFFSET_OUT_OF_RANGE;
    if (partition->_context->is_stopping) /* its manifest may have been written */
        return KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    if (log_advance_start(partition->log, offset) != ERR_OK)
        return KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    *low_watermark = partition_log_start(partition);
    partition_moved(partition);
    return KAFKA_ERROR_NONE;
}

int16_t partition_epoch_end(struct partition *partition, int32_t current_leader_epoch, int32_t leader_epoch,
                            int32_t *epoch, int64_t *end_offset)
{
    *epoch = -1;
    *end_offset = -1;
    int16_t error = partition_check_access(partition, current_leader_epoch);
    if (error != KAFKA_ERROR_NONE)
        return error;
    epoch_end(partition, leader_epoch, epoch, end_offset);
    /* A leader without followers enters its epoch only with its first append. Until then the log ends all others. */
    int32_t last_epoch = log_last_epoch(partition->log);
    if (leader_epoch > last_epoch && leader_epoch < partition->leader_epoch) {
        *epoch = last_epoch < 0 ? leader_epoch : last_epoch;
        *end_offset = partition_log_end(partition);
    }
    return KAFKA_ERROR_NONE;
}
