/* A follower's log: what its leader has sent goes in, what the leader has not goes out.
 *
 *   append     begin -> take_batches -> admit (producers) -> log_append, or log_write by a thread -> ...
 *              -> at level `flushed` until the device has it (follow_log_moved) -> done()
 *   truncate,  begin -> REPORT: the checkpoints forget what will be cut (promise 1 of log_follow.h)
 *   restart    -> TRIM: producer snapshots above go, by a job -> CUT -> REPLAY: producers are made anew -> done()
 *
 * Each step looks first whether the partition is still there. What is under way when another broker, or this one,
 * becomes leader goes on to its end; partition_take_role is called then. */
#include "core/partition/follower/follow.h"

#include "core/partition/internal.h"
#include "core/partition/remote_log.h"
#include "core/wire/error.h"
#include "io/reactor/diag.h"

enum { FOLLOW_APPEND, FOLLOW_QUEUED, FOLLOW_FLUSH, FOLLOW_TRUNCATE, FOLLOW_REPORT, FOLLOW_CUT };
enum { SOON_NS = 1000000, LATER_NS = 100000000 };

struct follow_room {
    struct log_batches batches;
    struct producer_entry before[LOG_TAKE_MAX]; /* of producers; id -1: none */
};

size_t follow_room_bytes(void)
{
    return sizeof(struct follow_room);
}

static void run_again(struct partition_follow *follow, int64_t delay_ns);
static void append_step(struct partition_follow *follow);
static void truncate_step(struct partition_follow *follow);

/* ---- beginning and end ------------------------------------------------------------------------------------------- */

bool partition_follow_is_busy(const struct partition *partition)
{
    return partition->_follow != NULL;
}

bool partition_follow_position(const struct partition *partition, struct partition_position *position)
{
    if (partition->state != PARTITION_ONLINE || partition->leads || partition->_is_leaderless ||
        partition->_follow != NULL || partition->_write != NULL ||
        partition_counted_end(partition) < log_end_offset(partition->log))
        return false;
    *position = (struct partition_position){.leader_epoch = partition->leader_epoch,
                                            .fetch_offset = log_end_offset(partition->log),
                                            .last_fetched_epoch = log_last_epoch(partition->log),
                                            .log_start_offset = log_start_offset(partition->log)};
    return true;
}

int64_t partition_follow_mend_offset(struct partition *partition)
{
    int64_t offset = log_mend_offset(partition->log);
    if (offset >= 0 && !partition->_has_fetched &&
        (!partition_may_be_elected(partition) || log_mends_without_loss(partition->log)))
        return offset;
    partition->_has_fetched = true;
    return -1;
}

bool partition_follow_is_throttled(const struct partition *partition)
{
    return partition->_is_follower_throttled;
}

int64_t partition_follow_wait_ns(const struct partition *partition)
{
    struct partition_context *context = partition->_context;
    if (!partition->_is_follower_throttled)
        return 0;
    /* Asked also by one without a lag: a new replica has none before its first fetch, which counts at this rate. */
    int64_t wait_ns = throttle_wait_ns(&context->follower_throttle,
                                       context->config->follower_replication_throttled_rate, io_now_ns(context->io));
    return partition->lag > 0 ? wait_ns : 0;
}

int64_t partition_follow_common(const struct partition *partition, int32_t epoch, int64_t end_offset)
{
    int32_t own_epoch;
    int64_t own_end;
    log_epoch_end(partition->log, epoch, &own_epoch, &own_end);
    return own_end >= 0 && own_end < end_offset ? own_end : end_offset;
}

static void run(struct partition_follow *follow)
{
    follow->_is_parked = follow->_is_parked && follow->_partition->_is_held;
    if (follow->_is_parked) {
        run_again(follow, SOON_NS);
        return;
    }
    if (follow->_stage == FOLLOW_APPEND)
        append_step(follow);
    else
        truncate_step(follow);
}

static void run_hook(struct io_hook *hook)
{
    run(CONTAINER_OF(hook, struct partition_follow, _hook));
}

static void run_timer(struct io_timer *timer)
{
    run(CONTAINER_OF(timer, struct partition_follow, _timer));
}

/* Without memory for the timer: in the next turn. */
static void run_again(struct partition_follow *follow, int64_t delay_ns)
{
    struct io *io = follow->_partition->_context->io;
    if (delay_ns == 0 || io_timer_start(io, &follow->_timer, io_now_ns(io) + delay_ns) != ERR_OK)
        io_at_turn_end(io, &follow->_hook);
}

static void begin(struct partition *partition, struct partition_follow *follow, uint8_t stage, bool restarts)
{
    ASSERT(partition->_follow == NULL);
    partition->_follow = follow;
    partition->_context->follows.count++;
    follow->_partition = partition;
    follow->_room = NULL;
    follow->_stage = stage;
    follow->_restarts = restarts;
    follow->_appends_then = follow->_refetches = false;
    follow->_is_parked = true;
    follow->_timer = (struct io_timer){.fire = run_timer};
    follow->_hook = (struct io_hook){.run = run_hook};
    follow->error = KAFKA_ERROR_NONE;
    list_init(&follow->_link);
    run_again(follow, 0);
}

void partition_follow_append(struct partition *partition, struct partition_follow *follow)
{
    begin(partition, follow, FOLLOW_APPEND, false);
}

void partition_follow_truncate(struct partition *partition, struct partition_follow *follow)
{
    begin(partition, follow, FOLLOW_TRUNCATE, false);
}

void partition_follow_restart(struct partition *partition, struct partition_follow *follow)
{
    begin(partition, follow, FOLLOW_TRUNCATE, true);
}

enum err partition_load_history(struct partition *partition, int64_t offset, int32_t leader_epoch,
                                struct log_history **history)
{
    struct partition_remote_reader *reader = partition->_context->reader;
    return reader == NULL ? ERR_UNSUPPORTED : reader->load_history(reader, partition, offset, leader_epoch, history);
}

/* Its log directory is offline, perhaps by another partition's write: nothing that the checkpoints say can be changed.
 * */
static bool has_failed(const struct partition *partition)
{
    return log_is_sealed(partition->log) || log_dirs_is_offline(partition->_context->dirs, partition->_dir);
}

static void finish(struct partition_follow *follow, int16_t error)
{
    struct partition *partition = follow->_partition;
    struct partition_context *context = partition->_context;
    if (follow->_room != NULL && context->follows.room == NULL)
        context->follows.room = follow->_room;
    else if (follow->_room != NULL)
        mem_free(context->mem, follow->_room, sizeof(struct follow_room));
    follow->_room = NULL;
    partition->_follow = NULL;
    context->follows.count--;
    follow->error = error;
    list_remove(&follow->_link);
    io_timer_stop(context->io, &follow->_timer);
    io_hook_stop(&follow->_hook);
    if (partition->state == PARTITION_ONLINE && has_failed(partition))
        partition_offline(partition);
    if (partition->state == PARTITION_ONLINE && partition->leads)
        partition_take_role(partition);
    if (!list_empty(&partition->_appends.queued))
        partition_run_later(partition);
    context->listener->follow_ended(partition);
    follow->done(follow);
}

/* The answer is to a question of this leader epoch, and the log is there. */
static int16_t look(const struct partition_follow *follow)
{
    enum { NEAR_THE_END = 0x7fffffff }; /* of all offsets there is no room for a segment */
    const struct partition *partition = follow->_partition;
    if (follow->offset < 0 || follow->offset > INT64_MAX - NEAR_THE_END - 1)
        return KAFKA_ERROR_OFFSET_OUT_OF_RANGE;
    if (partition->state == PARTITION_DELETING)
        return KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (partition->state != PARTITION_ONLINE || partition->_context->is_stopping || has_failed(partition))
        return KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    return partition->leads || partition->leader_epoch != follow->leader_epoch ? KAFKA_ERROR_FENCED_LEADER_EPOCH
                                                                               : KAFKA_ERROR_NONE;
}

bool follow_is_calm(const struct partition *partition)
{
    return !partition->_is_held && (partition->_follow == NULL || partition->_follow->_stage == FOLLOW_FLUSH);
}

bool follow_restarts(const struct partition *partition)
{
    return partition->_follow != NULL && partition->_follow->_restarts;
}

/* ---- append ------------------------------------------------------------------------------------------------------ */

/* What the leader says holds here as far as the log goes. */
static void take_watermarks(struct partition_follow *follow)
{
    struct partition *partition = follow->_partition;
    int64_t end = log_end_offset(partition->log), start = follow->log_start_offset;
    start = start < end ? start : end;
    partition->lag = follow->high_watermark > end ? follow->high_watermark - end : 0;
    if (start > log_start_offset(partition->log)) {
        enum err err = log_advance_start(partition->log, start);
        MAYBE(err != ERR_OK); /* it has moved; files go later */
        partition_moved(partition);
    }
    partition_set_watermark(partition, follow->high_watermark < end ? follow->high_watermark : end);
}

void partition_set_watermark(struct partition *partition, int64_t offset)
{
    int64_t start = log_local_start_offset(partition->log);
    offset = offset > start ? offset : start;
    if (offset > partition->high_watermark) {
        partition_advance_high_watermark(partition, offset);
    } else if (offset < partition->high_watermark) {
        partition->high_watermark = offset;
        wait_queue_move(&partition->waits);
    }
    partition->_context->listener->high_watermark_moved(partition);
}

static void append_end(struct partition_follow *follow)
{
    struct partition *partition = follow->_partition;
    int16_t error = log_is_sealed(partition->log) ? KAFKA_ERROR_KAFKA_STORAGE_ERROR : look(follow);
    if (error != KAFKA_ERROR_NONE) {
        finish(follow, error);
        return;
    }
    take_watermarks(follow);
    /* What the leader may count is on the device first. */
    if (partition->config->durability == CONFIG_DURABILITY_FLUSHED &&
        log_durable_offset(partition->log) < log_end_offset(partition->log)) {
        follow->_stage = FOLLOW_FLUSH;
        partition_flush(partition);
        return;
    }
    finish(follow, follow->error);
}

void follow_log_moved(struct partition *partition)
{
    struct partition_follow *follow = partition->_follow;
    if (follow == NULL || follow->_stage != FOLLOW_FLUSH)
        return;
    if (partition->state != PARTITION_ONLINE)
        finish(follow, look(follow));
    else if (log_durable_offset(partition->log) == log_end_offset(partition->log))
        finish(follow, follow->error);
}

static bool has_room(struct partition_follow *follow)
{
    struct partition_context *context = follow->_partition->_context;
    if (follow->_room == NULL) {
        follow->_room = context->follows.room;
        context->follows.room = NULL;
    }
    if (follow->_room == NULL)
        follow->_room = mem_alloc(context->mem, sizeof(struct follow_room));
    return follow->_room != NULL;
}

/* What the leader's log has is right, whatever is thought of its producers here; one thing excepted, with which nobody
 * could say any more what is stable. How many of the batches may go in; follow->error says why not all. */
static int admit(struct partition_follow *follow)
{
    struct producer_state *producers = &follow->_partition->producers;
    struct log_batches *batches = &follow->_room->batches;
    int64_t now_ms = io_wall_ms(follow->_partition->_context->io);
    bool is_flushed = follow->_partition->config->durability == CONFIG_DURABILITY_FLUSHED;
    for (int i = 0; i < batches->count; i++) {
        const struct batch_header *header = &batches->headers[i];
        struct log_piece *piece = &batches->pieces[i];
        piece->awaits_durability = is_flushed;
        follow->_room->before[i].id = BATCH_NO_PRODUCER_ID;
        if (header->producer_id == BATCH_NO_PRODUCER_ID)
            continue;
        struct producer_entry *entry = producer_txn_prepare(producers, header);
        bool is_plain = !(header->attributes & (BATCH_TRANSACTIONAL | BATCH_CONTROL));
        if (entry == NULL || (is_plain && entry->transaction_offset >= 0)) {
            follow->error = entry == NULL ? KAFKA_ERROR_KAFKA_STORAGE_ERROR : KAFKA_ERROR_INVALID_TXN_STATE;
            return i;
        }
        follow->_room->before[i] = *entry;
        enum err err = producer_txn_replay(producers, header, slice_of(piece->data, header->size), now_ms,
                                           &piece->ends_aborted, &piece->aborted);
        ASSERT(err == ERR_OK); /* prepared */
    }
    return batches->count;
}

/* So many are in the log. True: more can follow. */
static bool written(struct partition_follow *follow, int count, int appended, enum err err)
{
    struct partition *partition = follow->_partition;
    const struct follow_room *room = follow->_room;
    partition_undo_producers(partition, room->before, count, appended);
    uint64_t bytes = partition_written(partition, room->batches.pieces, appended, err);
    if (!partition->_is_copy)
        metrics_add(partition->_context->metrics, METRIC_REPLICATION_BYTES_IN, bytes);
    if (partition->_is_follower_throttled)
        throttle_count(
            &partition->_context->follower_throttle, partition->_context->config->follower_replication_throttled_rate,
            io_now_ns(partition->_context->io), bytes, follow->high_watermark > log_end_offset(partition->log));
    if (err != ERR_OK)
        follow->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    return follow->error == KAFKA_ERROR_NONE;
}

static void thread_write_done(struct log_write *write)
{
    struct partition_follow *follow = CONTAINER_OF(write, struct partition_follow, _write);
    (void)write_queue_end(follow->_partition->_context, follow->_partition->_dir);
    if (written(follow, write->count, write->appended, write->err))
        append_step(follow);
    else
        append_end(follow);
}

/* An empty log that was told to begin in the middle of a batch begins with it (KAFKA-6975). */
static bool begins_below(const struct partition_follow *follow)
{
    const struct log *log = follow->_partition->log;
    const struct batch_header *first = &follow->_room->batches.headers[0];
    return log_start_offset(log) == log_end_offset(log) && follow->_room->batches.count == 0 &&
           first->base_offset < log_end_offset(log) && batch_last_offset(first) >= log_end_offset(log);
}

static void index_ready(struct log_index_waiter *waiter, enum err err)
{
    struct partition_follow *follow = CONTAINER_OF(waiter, struct partition_follow, _index);
    if (err == ERR_OK)
        run_again(follow, 0);
    else
        finish(follow, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
}

/* False: the answer is there, or comes later. */
static bool may_append(struct partition_follow *follow)
{
    struct partition *partition = follow->_partition;
    int16_t error = look(follow);
    const struct log_dirs *dirs = partition->_context->dirs;
    bool is_full =
        partition->internal ? log_dirs_is_exhausted(dirs, partition->_dir) : log_dirs_is_full(dirs, partition->_dir);
    if (error == KAFKA_ERROR_NONE && is_full && !remote_log_is_catalog(partition)) {
        error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        /* Space is freed below the log start offset and the high watermark, so these must still advance. In a
         * compacted topic that has to wait for refetch_is_needed. */
        if (partition->_write == NULL && follow->offset == log_end_offset(partition->log) &&
            !(partition->config->cleanup_policy & CONFIG_CLEANUP_COMPACT))
            take_watermarks(follow);
    }
    if (error == KAFKA_ERROR_NONE && partition->_write != NULL) { /* of when it was led here */
        run_again(follow, SOON_NS);
        return false;
    }
    if (error == KAFKA_ERROR_NONE && !log_can_append(partition->log)) {
        follow->_index.ready = index_ready;
        if (log_prepare_append(partition->log, &follow->_index) == ERR_OK)
            return false;
        error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    }
    if (error == KAFKA_ERROR_NONE && follow->_room == NULL && follow->offset != log_end_offset(partition->log))
        error = KAFKA_ERROR_OFFSET_OUT_OF_RANGE;
    if (error == KAFKA_ERROR_NONE && (refetch_must_wait(partition, follow) || !has_room(follow)))
        error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    if (error != KAFKA_ERROR_NONE)
        finish(follow, error);
    return error == KAFKA_ERROR_NONE;
}

static void restart_below(struct partition_follow *follow)
{
    follow->offset = follow->_room->batches.headers[0].base_offset;
    follow->_appends_then = follow->_restarts = true;
    follow->_stage = FOLLOW_TRUNCATE;
    run_again(follow, 0);
}

/* The response is dropped; the next fetch begins at the leader's log start offset. */
static void follow_refetch(struct partition_follow *follow)
{
    follow->offset = follow->log_start_offset;
    follow->_refetches = follow->_restarts = true;
    follow->_appends_then = false;
    follow->_stage = FOLLOW_TRUNCATE;
    run_again(follow, 0);
}

static void append_step(struct partition_follow *follow)
{
    struct partition *partition = follow->_partition;
    if (!may_append(follow))
        return;
    if (refetch_is_needed(partition, follow)) {
        follow_refetch(follow);
        return;
    }
    struct log_batches *batches = &follow->_room->batches;
    for (;;) {
        int appended = 0;
        enum write_path path = follow->records.length > 0 ? write_queue_choose(partition) : WRITE_INLINE;
        if (path == WRITE_LATER) {
            follow->_stage = FOLLOW_QUEUED;
            return;
        }
        if (path == WRITE_REJECTED) {
            follow->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
            break;
        }
        enum err err =
            log_take_batches(&follow->records, log_end_offset(partition->log), follow->leader_epoch, batches);
        if (err == ERR_INVALID && begins_below(follow)) {
            restart_below(follow);
            return;
        }
        if (err != ERR_OK)
            follow->error = err == ERR_INVALID ? KAFKA_ERROR_OFFSET_OUT_OF_RANGE : KAFKA_ERROR_CORRUPT_MESSAGE;
        int count = admit(follow);
        if (count == 0)
            break;
        if (path == WRITE_BY_THREAD && !log_can_buffer(partition->log, batches->pieces, count)) {
            follow->_write = (struct log_write){.done = thread_write_done, .pieces = batches->pieces, .count = count};
            write_queue_begin(partition);
            log_write(partition->log, &follow->_write);
            return;
        }
        err = partition_write_inline(partition, batches->pieces, count, -1, &appended);
        if (!written(follow, count, appended, err))
            break;
    }
    append_end(follow);
}

bool follow_resume_append(struct partition *partition)
{
    struct partition_follow *follow = partition->_follow;
    if (follow == NULL || follow->_stage != FOLLOW_QUEUED)
        return false;
    follow->_stage = FOLLOW_APPEND;
    append_step(follow);
    return true;
}

/* ---- truncate, restart ------------------------------------------------------------------------------------------- */

static void replayed(struct log_replay *replay)
{
    struct partition_follow *follow = CONTAINER_OF(replay, struct partition_follow, _replay);
    struct partition *partition = follow->_partition;
    int64_t end = log_end_offset(partition->log), start = log_start_offset(partition->log);
    if (start > follow->_from)
        (void)producer_state_forget_below(&partition->producers, start);
    partition->_checkpoint.cut_floor = INT64_MAX;
    if (partition->_cleaned_offset > end)
        partition->_cleaned_offset = end;
    partition->_hidden_bytes = 0;
    if (partition->state == PARTITION_ONLINE && !log_is_sealed(partition->log))
        partition_set_watermark(partition, partition->high_watermark < end ? partition->high_watermark : end);
    partition_moved(partition);
    if (replay->err != ERR_OK || follow->_memory_failed) { /* nobody knows its producers: as after a failed open */
        DIAG(partition->_context->io, DIAG_ERROR,
             "a replica is offline because its producer state cannot be rebuilt after a truncation",
             "topic=%s partition=%d error=\"%s\"", partition->topic, partition->index, err_text(replay->err));
        partition_offline(partition);
        finish(follow, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
        return;
    }
    if (follow->_appends_then && follow->error == KAFKA_ERROR_NONE) {
        follow->_stage = FOLLOW_APPEND;
        append_step(follow);
        return;
    }
    finish(follow, follow->error);
}

static bool replay_batch(struct log_observer *observer, const struct batch_header *header, struct slice bytes,
                         struct log_aborted *aborted)
{
    struct partition_follow *follow = CONTAINER_OF(observer, struct partition_follow, _observer);
    struct partition *partition = follow->_partition;
    int64_t now_ms = io_wall_ms(partition->_context->io);
    bool is_aborted;
    producer_state_limit_replay(&partition->producers, &follow->_replay_limit, header->base_offset, now_ms,
                                partition->_context->config->producer_id_expiration_ms);
    if (producer_txn_replay(&partition->producers, header, bytes, now_ms, &is_aborted, aborted) != ERR_OK)
        follow->_memory_failed = true;
    return is_aborted;
}

/* Also when nothing was cut: the snapshots are not those of before. */
static void replay_producers(struct partition_follow *follow)
{
    struct partition *partition = follow->_partition;
    int64_t start = log_local_start_offset(partition->log);
    follow->_memory_failed = snapshot_take_trimmed(&follow->_trim, &follow->_from) != ERR_OK;
    follow->_observer.batch = replay_batch;
    follow->_replay_limit = (struct producer_replay_limit){0};
    follow->_replay = (struct log_replay){
        .done = replayed, .observer = &follow->_observer, .from = follow->_from > start ? follow->_from : start};
    log_replay(partition->log, &follow->_replay);
}

static void follow_report_truncation(struct partition_follow *follow)
{
    struct partition *partition = follow->_partition;
    partition->_context->listener->truncated(partition, follow->_restarts ? -1 : follow->offset);
}

static void cut(struct log_cut *cut)
{
    struct partition_follow *follow = CONTAINER_OF(cut, struct partition_follow, _cut);
    if (cut->err != ERR_OK)
        follow->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    else if (cut->history != NULL)
        follow->_trim.best = cut->history->end_offset;
    follow_report_truncation(follow); /* a copy may have read on meanwhile */
    replay_producers(follow);
}

static void trimmed(struct snapshot_trim *trim)
{
    struct partition_follow *follow = CONTAINER_OF(trim, struct partition_follow, _trim);
    struct log *log = follow->_partition->log;
    if (trim->err != ERR_OK) {
        follow->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        replay_producers(follow);
        return;
    }
    follow->_cut = (struct log_cut){
        .done = cut, .offset = follow->offset, .sets_aside = follow->_sets_aside, .history = follow->history};
    if (follow->_restarts)
        log_restart_at(log, &follow->_cut);
    else
        log_truncate(log, &follow->_cut);
}

/* The checkpoints on disk say nothing above what stays. */
static void begin_cut(struct partition_follow *follow)
{
    io_timer_stop(follow->_partition->_context->io, &follow->_timer);
    io_hook_stop(&follow->_hook);
    follow->_stage = FOLLOW_CUT;
    follow->_trim.done = trimmed;
    follow_report_truncation(follow);
    snapshot_trim(follow->_partition, follow->_restarts ? -1 : follow->offset, &follow->_trim);
}

void follow_reported(struct partition_context *context, enum err err)
{
    struct list reported;
    list_init(&reported);
    list_splice(&reported, &context->follows.reported);
    for (struct list *link; (link = list_pop_front(&reported)) != NULL;) {
        struct partition_follow *follow = CONTAINER_OF(link, struct partition_follow, _link);
        if (err == ERR_OK && !has_failed(follow->_partition)) {
            follow->_partition->_checkpoint.recovery_point = follow->_partition->_checkpoint.cut_floor;
            begin_cut(follow);
        } else {
            follow->_stage = FOLLOW_TRUNCATE;
            run_again(follow, LATER_NS);
        }
    }
}

static void epochs_cut(struct log_cut *cut)
{
    struct partition_follow *follow = CONTAINER_OF(cut, struct partition_follow, _cut);
    finish(follow, cut->err == ERR_OK ? KAFKA_ERROR_NONE : KAFKA_ERROR_KAFKA_STORAGE_ERROR);
}

/* Records below the high watermark were acknowledged. The watermark may be out of date after a crash, so whatever an
 * unclean election removes is kept as well. A corrupt or stale log that is fetched again loses nothing. */
static void judge_truncation(struct partition_follow *follow)
{
    const struct partition *partition = follow->_partition;
    const struct log *log = partition->log;
    bool is_unclean = partition->image != NULL && partition->image->leader_recovery_state != 0;
    follow->_sets_aside = !follow->_refetches && follow->history == NULL && follow->offset != log_mend_offset(log) &&
                          log_local_start_offset(log) < log_end_offset(log) && follow->offset < log_end_offset(log) &&
                          (follow->offset < partition->high_watermark || is_unclean);
    if (!follow->_sets_aside)
        return;
    static const struct diag_site sites[] = {
        {"truncating after an unclean election; the removed records are kept in *.truncated files", DIAG_WARN},
        {"truncating below the high watermark: the leader lacks acknowledged records, which are kept in *.truncated "
         "files",
         DIAG_ERROR}};
    diag_say(partition->_context->io, &sites[follow->offset < partition->high_watermark],
             "topic=%s partition=%d high_watermark=%lld offset=%lld end_offset=%lld directory=%s", partition->topic,
             partition->index, (long long)partition->high_watermark, (long long)follow->offset,
             (long long)log_end_offset(log), log_directory(log));
}

static void truncate_step(struct partition_follow *follow)
{
    struct partition *partition = follow->_partition;
    struct partition_context *context = partition->_context;
    int16_t error = look(follow);
    if (error != KAFKA_ERROR_NONE) {
        partition->_checkpoint.cut_floor = INT64_MAX;
        finish(follow, error);
        return;
    }
    context->listener->stop_compaction(partition);
    if (partition->_write != NULL || partition->_snapshot_running || log_is_cleaning(partition->log)) {
        run_again(follow, SOON_NS);
        return;
    }
    if (follow->_stage == FOLLOW_REPORT) { /* there was no memory for the report */
        context->listener->checkpoint_needed(partition);
        run_again(follow, LATER_NS);
        return;
    }
    if (!follow->_restarts && follow->offset >= log_end_offset(partition->log)) { /* only epochs are forgotten */
        follow->_stage = FOLLOW_CUT;
        follow->_cut = (struct log_cut){.done = epochs_cut, .offset = follow->offset};
        log_truncate(partition->log, &follow->_cut);
        return;
    }
    judge_truncation(follow);
    /* No snapshot describes the producers in the middle of the remote records: the replica is rebuilt instead. */
    if (!follow->_restarts && follow->offset > log_start_offset(partition->log) &&
        follow->offset < log_local_start_offset(partition->log)) {
        follow->_restarts = true;
        follow->offset = log_start_offset(partition->log);
    }
    partition->_checkpoint.cut_floor = log_cut_floor(partition->log, follow->offset, follow->_restarts);
    if (!follow->_restarts && follow->offset > log_local_start_offset(partition->log) &&
        partition->_checkpoint.recovery_point <= partition->_checkpoint.cut_floor) {
        begin_cut(follow);
        return;
    }
    follow->_stage = FOLLOW_REPORT;
    list_push_back(&context->follows.unreported, &follow->_link);
    context->listener->checkpoint_needed(partition);
    run_again(follow, LATER_NS);
}
