/* Reading a partition's log, piece by piece, and replaying it. The owner's shard reads into a buffer of ours by its own
 * ring; here it is taken apart, one piece a turn, so that neither shard is busy for long.
 *
 * A machine is loaded when it knows all that the log had when the load began. What is not committed may still vanish
 * with this leader, and a decision that was acted on must not: so a load waits at the high watermark.
 *
 * A replay needs memory for whatever was deleted later, until the log is compacted. So after a load has run out of
 * memory, the next one first scans the log for tombstones, and then skips the records that compaction would remove. */
#include "core/coordinator/internal.h"

#include "core/log/clean/clean_map.h"
#include "core/log/log_versions.h"
#include "core/log/recovery/log_verify.h"
#include "core/machine/batch_limit.h"
#include "core/partition/follower/follow.h"
#include "core/partition/repair.h"
#include "core/wire/batch.h"
#include "core/wire/compress.h"
#include "core/wire/old_messages.h"
#include "core/wire/marker.h"
#include "io/reactor/diag.h"

enum { UNPACKED_MAX = BATCH_LIMIT_UNPACKED_BYTES, PAUSE_MS = 5, PAUSE_MAX_MS = 640 };

static const char NO_MEMORY[] = "not enough memory; raise ringmain.memory.bytes";
static const char CORRUPT[] = "a batch is corrupt; if no other replica has it, accept the loss with "
                              "unclean.leader.election.enable=true on the topic";

struct coordinator_load {
    struct io_msg msg;
    struct coordinator_partition *partition;
    struct coordinator *coordinator;
    struct uuid topic_id;
    int32_t index;
    uint8_t *buffer;
    size_t capacity, needed; /* needed: of the next batch, when it is more than capacity */
    size_t got;
    int64_t next_offset, end_offset; /* end -1: not known yet */
    int64_t committed_offset;        /* what can be read now ends here, at most at end_offset */
    int32_t pause_ms;                /* the next one; grows while nothing comes */
    struct io_timer pause;
    bool is_paused;
    bool has_met_corruption; /* at next_offset; one more read has the log verify that batch */
    bool may_skip;           /* corrupt offsets: no other replica is in sync, and their loss is accepted */
    bool has_skipped;
    bool is_scanning;            /* the first of two passes */
    struct clean_map tombstones; /* without slots if there is only one pass */
    int16_t error;
    struct partition_read read;
    struct io_op op;
    struct io *owner_io; /* of the shard that it has arrived on */
};

static void load_is_back(struct io_msg *msg, struct io *io);

/* ---- on the owner's shard -----------------------------------------------------------------------------------------
 */

static void go_home(struct coordinator_load *load)
{
    struct coordinator *coordinator = load->coordinator;
    load->msg.run = load_is_back;
    io_post(load->owner_io, coordinator->options.data_shards, &load->msg);
}

static void bytes_read(struct io_op *op)
{
    struct coordinator_load *load = CONTAINER_OF(op, struct coordinator_load, op);
    partition_release_read(&load->read);
    if (op->err != ERR_OK)
        load->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    else
        load->got = (size_t)op->result;
    go_home(load);
}

static void place_found(struct partition_read *read)
{
    struct coordinator_load *load = CONTAINER_OF(read, struct coordinator_load, read);
    load->error = read->error;
    if (read->error == KAFKA_ERROR_NONE && read->ref == NULL)
        load->next_offset = load->committed_offset; /* nothing up to there: it was compacted away */
    if (read->error == KAFKA_ERROR_NONE && read->ref != NULL && read->first_batch_bytes > load->capacity)
        load->needed = read->first_batch_bytes;
    if (read->error != KAFKA_ERROR_NONE || read->ref == NULL || load->needed > load->capacity) {
        if (read->ref != NULL)
            partition_release_read(read);
        go_home(load);
        return;
    }
    if (load->has_met_corruption)
        (void)log_verify_read(&read->_log_read); /* the next load tries again */
    load->op.done = bytes_read;
    io_read(load->owner_io, &load->op, read->file, load->buffer, MIN(read->length, load->capacity), read->pos);
}

static void load_skip_known_corruption(struct coordinator_load *load, const struct log *log)
{
    for (int i = 0; load->may_skip && i < log_damage_count(log); i++) {
        const struct log_damage *corruption = log_damage_at(log, i);
        if (!corruption->is_hole && corruption->offset <= load->next_offset &&
            load->next_offset < corruption->end_offset) {
            load->next_offset = corruption->end_offset;
            load->has_met_corruption = false;
            load->has_skipped = true;
        }
    }
}

static void load_arrives(struct io_msg *msg, struct io *io)
{
    struct coordinator_load *load = CONTAINER_OF(msg, struct coordinator_load, msg);
    struct partition *partition = shard_data_find(coordinator_data(load->coordinator, io), load->topic_id, load->index);
    load->owner_io = io;
    load->got = load->needed = 0;
    load->error = partition_check_access(partition, -1);
    if (load->error == KAFKA_ERROR_NONE && partition_follow_is_busy(partition))
        load->error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER; /* the last it got as a follower is on its way into the log */
    if (load->error == KAFKA_ERROR_NONE) {
        load->may_skip = partition->isr_count <= 1 && repair_allows_unclean(partition);
        if (load->end_offset < 0)
            load->end_offset = partition_log_end(partition);
        if (load->next_offset < partition_log_start(partition))
            load->next_offset = partition_log_start(partition);
        load_skip_known_corruption(load, partition->log);
        load->committed_offset =
            MIN(partition->high_watermark, load->end_offset);
        if (load->coordinator->options.kind->replay == NULL)
            load->next_offset = load->committed_offset;
    }
    if (load->error != KAFKA_ERROR_NONE || load->next_offset >= load->committed_offset || load->buffer == NULL) {
        go_home(load);
        return;
    }
    load->read = (struct partition_read){.done = place_found,
                                         .fetch_offset = load->next_offset,
                                         .max_bytes = (int32_t)load->capacity,
                                         .current_leader_epoch = -1,
                                         .last_fetched_epoch = -1,
                                         .replica_id = -1,
                                         .isolation = PARTITION_READ_UNCOMMITTED};
    if (partition_read(partition, &load->read))
        place_found(&load->read);
}

/* ---- back on the control shard: replay ----------------------------------------------------------------------------
 */

static enum err replay_marker(struct coordinator_load *load, const struct batch_header *header, struct slice batch)
{
    struct marker stored;
    if (load->is_scanning)
        return ERR_OK;
    log_versions_report_control(load->coordinator->io, load->coordinator->options.kind->topic, load->index, header,
                                batch);
    enum err err = marker_read(batch, header, &stored);
    if (err != ERR_OK) /* ERR_NOT_FOUND: compacted away, or a control record that ends no transaction */
        return err == ERR_NOT_FOUND ? ERR_OK : err;
    if (load->coordinator->options.kind->replay_marker == NULL)
        return ERR_CORRUPT;
    struct machine_marker marker = {.offset = header->base_offset,
                                    .producer_id = header->producer_id,
                                    .producer_epoch = header->producer_epoch,
                                    .commit = stored.commit};
    return load->coordinator->options.kind->replay_marker(load->partition->machine, &marker);
}

/* True: the record is not to be replayed. A tombstone in a transaction may still be aborted, so it does not count. */
static bool load_skips_record(struct coordinator_load *load, const struct machine_replay *record)
{
    if (load->tombstones.slots == NULL || record->key.length == 0)
        return load->is_scanning;
    if (!load->is_scanning)
        return clean_map_get(&load->tombstones, record->key) > record->offset;
    if (slice_is_null(record->value) && record->producer_id == BATCH_NO_PRODUCER_ID) {
        bool has_room = clean_map_put(&load->tombstones, record->key, record->offset);
        MAYBE(!has_room); /* the records of that key are then replayed */
    }
    return true;
}

/* A value of an unknown version fails the load: without it, the machine would serve and then overwrite older state. */
static enum err load_replay_record(struct coordinator_load *load, const struct machine_replay *record)
{
    static const struct diag_site
        malformed = {"skipping a coordinator record that cannot be decoded", DIAG_WARN},
        new_type = {"skipping a coordinator record of an unknown type; it stays in the log", DIAG_WARN},
        new_version = {"a coordinator record has an unknown version; its partition needs a newer broker", DIAG_ERROR};
    struct coordinator *coordinator = load->coordinator;
    if (load_skips_record(load, record))
        return ERR_OK;
    enum err err = coordinator->options.kind->replay(load->partition->machine, record);
    if (err != ERR_CORRUPT && err != ERR_NOT_FOUND && err != ERR_UNSUPPORTED)
        return err;
    diag_say(coordinator->io, err == ERR_CORRUPT ? &malformed : err == ERR_NOT_FOUND ? &new_type : &new_version,
             "topic=%s partition=%d offset=%lld type=%d version=%d", coordinator->options.kind->topic, load->index,
             (long long)record->offset, record->key.length < 2 ? -1 : get_i16(record->key.data),
             record->value.length < 2 ? -1 : get_i16(record->value.data));
    if (err == ERR_UNSUPPORTED)
        return err;
    coordinator->skipped_count++;
    return ERR_OK;
}

static enum err replay_records(struct coordinator_load *load, const struct batch_header *header, struct slice body)
{
    struct batch_records records;
    struct batch_record record;
    enum err err;
    bool transactional = (header->attributes & BATCH_TRANSACTIONAL) != 0;
    batch_records_init(&records, body, header->record_count);
    while ((err = batch_records_next(&records, &record)) == ERR_OK) {
        struct machine_replay replay = {.key = record.key,
                                        .value = record.value,
                                        .offset = header->base_offset + record.offset_delta,
                                        .timestamp_ms = header->base_timestamp + record.timestamp_delta,
                                        .producer_id = transactional ? header->producer_id : BATCH_NO_PRODUCER_ID,
                                        .producer_epoch = header->producer_epoch};
        if (replay.offset < load->next_offset)
            continue;
        err = load_replay_record(load, &replay);
        if (err != ERR_OK)
            return err;
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err replay_batch(struct coordinator_load *load, const uint8_t *data, const struct batch_header *header)
{
    struct slice body = slice_of(data + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES);
    enum compress_codec codec = (enum compress_codec)(header->attributes & BATCH_CODEC_MASK);
    if (header->attributes & BATCH_CONTROL)
        return replay_marker(load, header, slice_of(data, header->size));
    if (codec == COMPRESS_NONE)
        return replay_records(load, header, body);
    struct compress_buffer unpacked;
    compress_buffer_init(&unpacked, io_mem(load->coordinator->io));
    enum err err = codec > COMPRESS_ZSTD ? ERR_CORRUPT : compress_unpack(codec, body, UNPACKED_MAX, &unpacked);
    if (err == ERR_OK)
        err = replay_records(load, header, slice_of(unpacked.data, unpacked.length));
    compress_buffer_fini(&unpacked);
    return err;
}

/* Commits that a cluster has kept since before 0.11. */
static enum err replay_old_messages(struct coordinator_load *load, const struct batch_header *header,
                                    const uint8_t *data)
{
    struct coordinator *coordinator = load->coordinator;
    struct old_messages messages;
    struct old_message message;
    enum err err = old_messages_begin(&messages, io_mem(coordinator->io), data, header, UNPACKED_MAX);
    while (err == ERR_OK && (err = old_messages_next(&messages, &message)) == ERR_OK) {
        const struct machine_replay replay = {.key = message.key,
                                              .value = message.value,
                                              .offset = message.offset,
                                              .timestamp_ms = message.timestamp,
                                              .producer_id = BATCH_NO_PRODUCER_ID,
                                              .producer_epoch = -1};
        if (message.offset < load->next_offset)
            continue;
        err = load_replay_record(load, &replay);
    }
    old_messages_end(&messages);
    if (err != ERR_CORRUPT)
        return err == ERR_NOT_FOUND ? ERR_OK : err;
    coordinator->skipped_count += !load->is_scanning; /* a codec as only old clients wrote it */
    return ERR_OK;
}

/* Every whole batch of the piece. ERR_CORRUPT: the log itself is damaged; nothing is guessed. */
static enum err replay_piece(struct coordinator_load *load)
{
    size_t at = 0;
    struct batch_header header;
    while (load->next_offset < load->end_offset) {
        enum err err = batch_read_stored(load->buffer + at, load->got - at, &header);
        if (err == ERR_AGAIN || (err == ERR_OK && header.size > load->got - at))
            return at > 0 ? ERR_OK : ERR_CORRUPT; /* a piece holds one batch at least */
        if (err != ERR_OK)
            return err;
        bool is_old = header.magic == 0 || header.magic == 1;
        if (is_old ? !old_message_crc_matches(load->buffer + at, &header)
                   : header.magic != BATCH_MAGIC || !batch_crc_matches(load->buffer + at, &header)) {
            if (header.base_offset < load->committed_offset) /* compaction may have left a long gap before it */
                load->next_offset = MAX(header.base_offset, load->next_offset);
            return ERR_CORRUPT;
        }
        err = is_old ? replay_old_messages(load, &header, load->buffer + at)
                     : replay_batch(load, load->buffer + at, &header);
        if (err != ERR_OK)
            return err;
        at += header.size;
        load->next_offset = batch_last_offset(&header) + 1;
    }
    return ERR_OK;
}

static void free_load(struct coordinator_load *load)
{
    struct mem *mem = io_mem(load->coordinator->io);
    load->partition->load = NULL;
    if (load->tombstones.slots != NULL)
        clean_map_fini(&load->tombstones);
    mem_free(mem, load->buffer, load->capacity);
    MEM_DELETE(mem, load);
}

static void finish(struct coordinator_load *load, const char *why_not)
{
    struct coordinator_partition *partition = load->partition;
    if (why_not == NULL && load->has_skipped)
        DIAG(load->coordinator->io, DIAG_WARN, "a coordinator partition was loaded without its corrupt records",
             "topic=%s partition=%d", load->coordinator->options.kind->topic, load->index);
    /* The two ways take turns, because the tombstones need memory too. */
    partition->scans_first = why_not == NO_MEMORY && !partition->scans_first;
    free_load(load);
    coordinator_loaded(partition, why_not);
}

/* ---- waiting for others ------------------------------------------------------------------------------------------ */

static void pause_is_over(struct io_timer *timer)
{
    coordinator_load_again(CONTAINER_OF(timer, struct coordinator_load, pause)->partition);
}

/* Until the followers have what is there, or until the shard has taken the partition over. It holds nobody up. */
static void pause_load(struct coordinator_load *load)
{
    struct io *io = load->coordinator->io;
    load->pause.fire = pause_is_over;
    if (io_timer_start(io, &load->pause, io_now_ns(io) + load->pause_ms * (int64_t)1000000) != ERR_OK) {
        finish(load, NO_MEMORY);
        return;
    }
    load->pause_ms = load->pause_ms < PAUSE_MAX_MS ? load->pause_ms * 2 : PAUSE_MAX_MS;
    load->is_paused = true;
    mem_free(io_mem(io), load->buffer, load->capacity);
    load->buffer = NULL;
    load->capacity = 0;
    coordinator_load_pauses(load->partition);
}

void coordinator_load_forget(struct coordinator_partition *partition)
{
    struct coordinator_load *load = partition->load;
    if (load == NULL || !load->is_paused)
        return;
    io_timer_stop(load->coordinator->io, &load->pause);
    free_load(load);
}

/* ---- one piece after the other ----------------------------------------------------------------------------------- */

static bool make_room(struct coordinator_load *load)
{
    size_t wanted = MAX(load->needed, COORDINATOR_LOAD_BYTES);
    if (wanted <= load->capacity)
        return true;
    struct mem *mem = io_mem(load->coordinator->io);
    uint8_t *buffer = mem_alloc(mem, wanted);
    if (buffer == NULL)
        return false;
    mem_free(mem, load->buffer, load->capacity);
    load->buffer = buffer;
    load->capacity = wanted;
    return true;
}

static void send_out(struct coordinator_load *load)
{
    load->msg.run = load_arrives;
    io_post(load->coordinator->io, coordinator_shard_of(load->coordinator, load->topic_id, load->index), &load->msg);
}

/* A broker that takes over from others may get more than it would have accepted. Heartbeats, metadata and the
 * partitions that are loaded need memory too. */
static bool load_leaves_memory(const struct mem *mem)
{
    return mem->used <= mem->limit - mem->limit / 8;
}

/* The header of a corrupt batch may be wrong too, so offsets are skipped one by one until the log knows its end. */
static void load_skip_or_fail(struct coordinator_load *load)
{
    if (!load->may_skip) {
        finish(load, CORRUPT);
        return;
    }
    load->has_met_corruption = false;
    load->next_offset++;
    load->has_skipped = true;
    send_out(load);
}

static enum err load_make_tombstone_map(struct coordinator_load *load)
{
    struct io *io = load->coordinator->io;
    const uint64_t seeds[2] = {io_random(io), io_random(io)};
    return clean_map_init(&load->tombstones, io_mem(io), load->end_offset - load->next_offset,
                          (int64_t)(io_mem(io)->limit / 8), 0.9, seeds);
}

static enum err load_process_piece(struct coordinator_load *load)
{
    if (!load_leaves_memory(io_mem(load->coordinator->io)))
        return ERR_NO_MEMORY;
    enum err err = load->is_scanning && load->tombstones.slots == NULL ? load_make_tombstone_map(load) : ERR_OK;
    return err == ERR_OK ? replay_piece(load) : err;
}

static void load_is_back(struct io_msg *msg, struct io *io)
{
    struct coordinator_load *load = CONTAINER_OF(msg, struct coordinator_load, msg);
    enum err err = ERR_OK;
    if (load->partition->phase != PHASE_LOADING) {
        finish(load, err_text(ERR_CANCELED));
        return;
    }
    /* The owner's shard has another image than the coordinator. In it the replica may have moved to another broker. */
    if (load->error == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER || load->error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        pause_load(load);
        return;
    }
    if (load->error != KAFKA_ERROR_NONE && load->error != KAFKA_ERROR_CORRUPT_MESSAGE) {
        finish(load, kafka_error_text(load->error));
        return;
    }
    if (load->has_met_corruption || load->error == KAFKA_ERROR_CORRUPT_MESSAGE) {
        load_skip_or_fail(load);
        return;
    }
    if (load->got > 0) {
        load->pause_ms = PAUSE_MS;
        err = load_process_piece(load);
    }
    load->has_met_corruption = err == ERR_CORRUPT;
    if (load->has_met_corruption) {
        send_out(load);
        return;
    }
    if (err == ERR_OK && load->is_scanning && load->next_offset >= load->end_offset) {
        load->is_scanning = false;
        load->next_offset = 0;
    }
    bool is_whole = err == ERR_OK && load->next_offset >= load->end_offset;
    bool must_wait = err == ERR_OK && !is_whole && load->next_offset >= load->committed_offset;
    if (err == ERR_OK && !is_whole && !must_wait && !make_room(load))
        err = ERR_NO_MEMORY;
    if (err != ERR_OK)
        finish(load, err == ERR_NO_MEMORY ? NO_MEMORY : err_text(err));
    else if (is_whole)
        finish(load, NULL);
    else if (must_wait)
        pause_load(load);
    else
        send_out(load);
}

/* The first message only asks how much there is: an empty partition costs no buffer. */
void coordinator_load_start(struct coordinator_partition *partition)
{
    struct coordinator *coordinator = partition->coordinator;
    if (partition->load != NULL) {
        partition->load->is_paused = false;
        send_out(partition->load);
        return;
    }
    struct coordinator_load *load = MEM_NEW(io_mem(coordinator->io), struct coordinator_load);
    if (load == NULL) {
        coordinator_loaded(partition, NO_MEMORY);
        return;
    }
    *load = (struct coordinator_load){.partition = partition,
                                      .coordinator = coordinator,
                                      .topic_id = partition->topic_id,
                                      .index = partition->index,
                                      .end_offset = -1,
                                      .is_scanning = partition->scans_first,
                                      .pause_ms = PAUSE_MS};
    partition->load = load;
    partition->load_ns = io_now_ns(coordinator->io);
    send_out(load);
}
