/* The hot path: what a turn brought for a partition goes into its log with one write.
 *
 *   partition_append, for each batch that came in this turn: into the partition's queue, no more
 *   ~~~ end of the turn: the shard's hook, run_appends in shard_data.c ~~~
 *   partition_append_queue -> add_to_group: the producer's sequence -> write_group -> log_append, one pwritev2
 *     or log_write by a thread (write_queue.h); what comes meanwhile waits in the queue
 *   -> finish_group: high watermark, readers wake -> acknowledge -> done()
 *     acks=all on a topic that is flushed: into _append_waiters, until the log says that it is durable
 *     ~~~ one flush at a time, those of a turn joined: flush.c ~~~ partition_log_moved ->
 *     partition_complete_appends -> done()
 */
#include "core/partition/partition.h"

#include "core/log/follower/log_follow.h"
#include "core/partition/leader/first_gap.h"
#include "core/partition/leader/held_acks.h"
#include "core/partition/leader/lead.h"
#include "core/partition/leader/mirror_append.h"
#include "core/partition/leader/stalled_disk.h"
#include "core/partition/internal.h"
#include "core/partition/repair.h"
#include "core/partition/remote_log.h"
#include "core/partition/leader/stalled_followers.h"
#include "core/partition/write_copy.h"
#include "core/wire/error.h"
#include "io/reactor/diag.h"

enum { GROUP_MAX = 64 }; /* batches in one write */

void partition_run_later(struct partition *partition)
{
    struct partition_context *context = partition->_context;
    if (list_empty(&partition->_appends.link))
        list_push_back(&context->appends.queued, &partition->_appends.link);
    io_at_turn_end(context->io, &context->appends.hook);
}

void partition_append(struct partition *partition, struct partition_append *append)
{
    if (UNLIKELY(partition->_context->handover.idle_poll != NULL))
        stalled_disk_resume_polls(partition->_context);
    list_push_back(&partition->_appends.queued, &append->link);
    partition_run_later(partition);
}

/* ---- answers
 * ----------------------------------------------------------------------------------------------------------- */

static void end_wait(struct partition_append *append)
{
    if (append->_waits)
        metrics_subtract(append->_metrics, METRIC_PRODUCE_WAITING, 1);
    append->_waits = false;
}

static void answer(struct partition_append *append, int16_t error)
{
    append->error = error;
    if (error != KAFKA_ERROR_NONE)
        append->base_offset = append->log_append_time_ms = append->log_start_offset = -1;
    end_wait(append);
    append->done(append);
}

/* Wrong is the batch, its producer, or the number of those in sync; the log is well, and says where it begins. */
static void refuse(struct partition *partition, struct partition_append *append, int16_t error)
{
    append->error = error;
    append->base_offset = append->log_append_time_ms = -1;
    append->log_start_offset = partition_log_start(partition);
    append->done(append);
}

static void count_wait(struct partition *partition, struct partition_append *append)
{
    append->_waits = true;
    append->_metrics = partition->_context->metrics;
    metrics_add(append->_metrics, METRIC_PRODUCE_WAITING, 1);
}

static void gap_confirmed(struct partition_roll_call *call)
{
    struct partition_append *append = CONTAINER_OF(call, struct partition_append, _roll_call);
    append->error = call->error != KAFKA_ERROR_NONE ? call->error : append->error;
    end_wait(append);
    append->done(append);
}

/* Producers give up at a gap in their sequence. A leader that was replaced, and does not know, sees one where its
 * successor has taken batches: so the followers are asked first. */
static void refuse_producer(struct partition *partition, struct partition_append *append, int16_t error)
{
    if (error != KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER || append->acks != -1 || partition->replicas == NULL) {
        refuse(partition, append, error);
        return;
    }
    append->error = error;
    append->base_offset = append->log_append_time_ms = -1;
    append->log_start_offset = partition_log_start(partition);
    append->_roll_call.done = gap_confirmed;
    count_wait(partition, append);
    partition_check_leadership(partition, &append->_roll_call);
}

static void answer_all(struct list *appends, int16_t error)
{
    for (struct list *link; (link = list_pop_front(appends)) != NULL;)
        answer(CONTAINER_OF(link, struct partition_append, link), error);
}

bool partition_cancel_append(struct partition_append *append)
{
    if (!append->_waits)
        return false;
    list_remove(append->error == KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER ? &append->_roll_call._link : &append->link);
    end_wait(append);
    append->error = KAFKA_ERROR_REQUEST_TIMED_OUT;
    append->base_offset = append->log_append_time_ms = append->log_start_offset = -1;
    return true;
}

/* Below it acks=all is true: on the device where the topic asks for it, and with everybody in the ISR. */
static int64_t confirmed_end(const struct partition *partition)
{
    bool flushed = partition_needs_flush(partition);
    flushed = flushed || log_has_buffered_bytes(partition->log); /* from before a change of the durability */
    int64_t durable = flushed ? log_durable_offset(partition->log) : log_end_offset(partition->log);
    bool is_replicated = partition->replicas != NULL || partition->replica_count > 1; /* also without memory to lead */
    return is_replicated && partition->high_watermark < durable ? partition->high_watermark : durable;
}

static int16_t confirmed_error(const struct partition *partition)
{
    bool is_enough =
        partition->replicas == NULL || replicas_may_confirm(partition->replicas, partition_min_isr(partition));
    return is_enough ? KAFKA_ERROR_NONE : KAFKA_ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
}

void partition_complete_appends(struct partition *partition)
{
    int64_t end = confirmed_end(partition);
    while (!list_empty(&partition->_waiting.appends)) {
        struct partition_append *append = CONTAINER_OF(partition->_waiting.appends.next, struct partition_append, link);
        if (append->last_offset >= end)
            break;
        list_remove(&append->link);
        ASSERT(partition->replica_count <= 1 || append->last_offset < partition->high_watermark);
        ASSERT(partition->config->durability != CONFIG_DURABILITY_FLUSHED ||
               append->last_offset < log_durable_offset(partition->log));
        metrics_time(append->_metrics, METRIC_TIME_WAIT, io_now_ns(partition->_context->io) - append->waits_ns);
        answer(append, confirmed_error(partition));
    }
}

void partition_resign(struct partition *partition)
{
    answer_all(&partition->_waiting.appends, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    held_acks_fail(partition, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    partition_fail_deletions(partition, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    partition_fail_leadership_checks(partition, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

/* Appends that are durable here and still wait do so for a follower. Those that were noted before come first. */
static void partition_note_durable_appends(struct partition *partition)
{
    struct list *waiting = &partition->_waiting.appends;
    for (struct list *it = waiting->prev; it != waiting; it = it->prev) {
        struct partition_append *append = CONTAINER_OF(it, struct partition_append, link);
        if (append->waited_for_replicas)
            return;
        append->waited_for_replicas = append->last_offset < log_durable_offset(partition->log);
    }
}

void partition_log_moved(struct log_listener *listener)
{
    struct partition *partition = CONTAINER_OF(listener, struct partition, _listener);
    partition_flushed(partition);
    if (partition->replicas != NULL && log_report_delay_ns(partition->log) > 0) /* the followers came later */
        partition_note_durable_appends(partition);
    partition_update_high_watermark(partition);
    partition_complete_appends(partition);
    if (partition->replicas != NULL)
        partition_note_durable_appends(partition);
    if (log_is_sealed(partition->log))
        partition_offline(partition);
    follow_log_moved(partition);
    partition->_context->listener->persisted(partition);
}

void partition_log_corrupt(struct log_listener *listener, const struct log_damage *damage)
{
    struct partition *partition = CONTAINER_OF(listener, struct partition, _listener);
    partition->_context->listener->corruption_found(partition, damage);
    /* A replica that cannot withdraw is repaired at the next start: only then is it sure that no leader counts on what
     * it has fetched. A hole may be of a compaction in earlier days, and the leader's too. */
    if (repair_is_supported(partition))
        repair_note_corruption(partition, damage);
    else if (partition->replica_count > 1 && !damage->is_hole && log_mark_for_repair(partition->log, damage->offset))
        partition->_follower.has_fetched = true;
}

void partition_offline(struct partition *partition)
{
    if (partition->state != PARTITION_DELETING)
        partition->state = PARTITION_OFFLINE;
    int16_t error = partition_check_access(partition, -1);
    /* A failed write or flush seals the whole directory; its other partitions hear of it at their next tick. */
    if (partition->log != NULL && log_is_sealed(partition->log)) {
        DIAG(partition->_context->io, DIAG_ERROR, "taking a log directory offline because a write or fsync failed",
             "topic=%s partition=%d directory=%s", partition->topic, partition->index, log_directory(partition->log));
        log_dirs_fail(partition->_context->dirs, partition->_dir);
    }
    partition_flush_forget(partition);
    answer_all(&partition->_waiting.appends, error);
    held_acks_fail(partition, error);
    partition_fail_deletions(partition, error);
    partition_fail_leadership_checks(partition, error);
    partition_moved(partition);
    follow_log_moved(partition); /* nothing is flushed any more */
}

/* ---- one group
 * ------------------------------------------------------------------------------------------------------------ */

struct append_group {
    struct partition_append *appends[GROUP_MAX];
    struct log_piece pieces[GROUP_MAX];
    struct producer_entry before[GROUP_MAX]; /* of producers; id -1: none */
    int count;
    enum write_path path;
    uint64_t bytes;
    int64_t next_offset, now_ms;
    struct list queued; /* appends of this turn that are not in the group yet */
};

/* A group that a thread is writing; the partition's other appends wait behind it. */
struct partition_write {
    struct log_write write;
    struct partition *partition;
    struct append_group group;
    struct write_copy copy;
};

static bool admit_first_batch(struct partition *partition, struct partition_append *append,
                              struct producer_entry *entry)
{
    int16_t error = producer_order_check_first(partition, append, entry);
    if (error == KAFKA_ERROR_NONE && producer_is_new(entry))
        error = producer_budget_admit(partition, append, entry);
    if (error != KAFKA_ERROR_NONE)
        refuse_producer(partition, append, error);
    return error == KAFKA_ERROR_NONE;
}

/* Producer checks, in the order of the batches; what is accepted is remembered at once, so that the next batch of the
 * same producer in this group is judged by it. False: the append is answered. */
static bool admit_producer(struct partition *partition, struct append_group *group, struct partition_append *append)
{
    const struct batch_header *header = &append->header;
    const struct producer_batch *duplicate;
    struct log_piece *piece = &group->pieces[group->count];
    group->before[group->count].id = BATCH_NO_PRODUCER_ID;
    *piece = (struct log_piece){.data = append->records, .header = header};
    piece->awaits_durability = append->acks == -1 && partition->config->durability == CONFIG_DURABILITY_FLUSHED;
    if (header->producer_id == BATCH_NO_PRODUCER_ID)
        return true;
    struct producer_terms terms = {.by_client = !append->by_coordinator,
                                   .needs_guard =
                                       !append->by_coordinator &&
                                       partition->_context->config->transaction_partition_verification_enable,
                                   .guard = append->guard,
                                   .version = append->transaction_version,
                                   .ends_interrupted = append->ends_interrupted};
    if (header->attributes & BATCH_CONTROL)
        terms.is_marker = marker_read(slice_of(append->records, append->length), header, &terms.marker) == ERR_OK;
    int16_t error = producer_txn_check(&partition->producers, header, &terms, &duplicate);
    if (UNLIKELY(error == KAFKA_ERROR_NOT_ENOUGH_REPLICAS))
        append->error_message = "The producer's transaction has changed its state, so the batch must be sent again.";
    if (error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER)
        error = producer_order_check(partition, append, error);
    if (error != KAFKA_ERROR_NONE) {
        refuse_producer(partition, append, error);
        return false;
    }
    if (duplicate != NULL) {
        append->base_offset = duplicate->last_offset - duplicate->offset_delta;
        append->last_offset = duplicate->last_offset;
        append->log_append_time_ms =
            partition->config->message_timestamp_type == CONFIG_TIMESTAMP_APPEND ? duplicate->timestamp : -1;
        append->log_start_offset = partition_log_start(partition);
        group->appends[group->count] = append;
        return true;
    }
    struct producer_entry *entry = producer_txn_prepare(&partition->producers, header);
    if (entry == NULL) {
        append->lacks_memory = true;
        answer(append, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
        return false;
    }
    if (UNLIKELY(entry->count == 0) && !admit_first_batch(partition, append, entry))
        return false;
    group->before[group->count] = *entry;
    piece->ends_aborted = producer_txn_update(&partition->producers, entry, header, &terms, group->next_offset,
                                              group->now_ms, &piece->aborted);
    return true;
}

/* By offset: a repetition of an older batch goes in front of what has come since. */
static void wait_for_flush(struct partition *partition, struct partition_append *append)
{
    struct list *behind = partition->_waiting.appends.prev;
    while (behind != &partition->_waiting.appends &&
           CONTAINER_OF(behind, struct partition_append, link)->last_offset > append->last_offset)
        behind = behind->prev;
    list_insert(behind, &append->link);
}

static void begin_wait(struct partition *partition, struct partition_append *append)
{
    count_wait(partition, append);
    append->waits_ns = io_recent_ns(partition->_context->io);
    append->waited_for_replicas = partition->replicas != NULL && !partition_needs_flush(partition);
    wait_for_flush(partition, append);
    if (partition->replicas != NULL)
        stalled_followers_watch(partition);
}

bool partition_await_shown(struct partition *partition, struct partition_append *wait)
{
    int64_t end = partition_appended_end(partition);
    if (partition->replicas != NULL || partition->high_watermark >= end || confirmed_end(partition) >= end)
        return false;
    wait->last_offset = end - 1;
    begin_wait(partition, wait);
    partition_flush(partition);
    return true;
}

/* In the log (or a repetition of what is): answered now, or when it is durable. */
static void acknowledge(struct partition *partition, struct partition_append *append)
{
    if (append->acks == -1 && append->last_offset >= confirmed_end(partition)) {
        if (partition->replicas != NULL && partition->_context->resigned) {
            answer(append, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
            return;
        }
        begin_wait(partition, append);
        if (partition_needs_flush(partition))
            partition_flush(partition);
        return;
    }
    if (append->acks == 1 && partition->replicas != NULL && held_acks_hold(partition, append))
        return;
    if (partition->replica_count <= 1 && append->last_offset >= partition_reported_end(partition)) {
        partition->_uncommitted.acknowledged_offset = append->last_offset + 1;
        wait_queue_touch(&partition->waits);
    }
    answer(append, append->acks == -1 ? confirmed_error(partition) : KAFKA_ERROR_NONE);
}

static void write_group(struct partition *partition, struct append_group *group);
static void add_to_group(struct partition *partition, struct append_group *group, struct partition_append *append);

/* A repetition of a batch that this very group holds is judged again when that one is in the log, or is not. */
static void repeat(struct partition *partition, struct append_group *group, struct partition_append *append)
{
    if (append->last_offset < log_end_offset(partition->log)) {
        if (append->header.attributes & BATCH_TRANSACTIONAL) /* a killed process may have written it */
            partition_require_flush(partition, append->last_offset + 1);
        acknowledge(partition, append);
        return;
    }
    write_group(partition, group);
    if (partition->_appends.write != NULL) {
        list_push_front(&group->queued, &append->link);
        return;
    }
    int16_t error = partition_check_access(partition, -1);
    if (error != KAFKA_ERROR_NONE) {
        answer(append, error);
        return;
    }
    group->next_offset = log_end_offset(partition->log);
    add_to_group(partition, group, append);
}

static void add_to_group(struct partition *partition, struct append_group *group, struct partition_append *append)
{
    append->leader_epoch = partition->leader_epoch;
    append->base_offset = -1;
    if (partition->config->message_timestamp_type == CONFIG_TIMESTAMP_APPEND) {
        batch_set_append_time(append->records, append->length, group->now_ms);
        append->header.max_timestamp = group->now_ms;
    }
    if (!admit_producer(partition, group, append))
        return;
    if (append->base_offset >= 0) {
        repeat(partition, group, append);
        return;
    }
    append->base_offset = group->next_offset;
    append->last_offset = group->next_offset + append->header.last_offset_delta;
    append->log_append_time_ms =
        partition->config->message_timestamp_type == CONFIG_TIMESTAMP_APPEND ? group->now_ms : -1;
    group->next_offset = append->last_offset + 1;
    group->appends[group->count] = append;
    group->bytes += append->length;
    group->count++;
}

static void count_appended(struct partition *partition, uint64_t bytes, uint64_t records, uint64_t batches)
{
    struct metrics *metrics = partition->_context->metrics;
    partition->counts.bytes_in += bytes;
    partition_counts_add_recent(&partition->counts, bytes, io_now_ns(partition_io(partition)));
    partition->counts.records_in += records;
    partition->counts.produce_count += batches;
    metrics_add(metrics, METRIC_BYTES_IN, bytes);
    metrics_add(metrics, METRIC_RECORDS_IN, records);
    metrics_add(metrics, METRIC_BATCHES_IN, batches);
    metrics_add(metrics, METRIC_APPENDS, 1);
}

/* The rest of a run goes before all other appends. The group's own queue is in use only during an inline write. */
static void continue_run(struct partition *partition, struct append_group *group, struct partition_append *append)
{
    bool is_inline = group == partition->_context->appends.group;
    append->base_offset = append->run->base_offset;
    if (append->acks == 0)
        append->done(append);
    else if (append->run->length > 0)
        list_push_front(is_inline ? &group->queued : &partition->_appends.queued, &append->link);
    else
        acknowledge(partition, append);
}

/* `appended` of the group are in the log; err says why the others are not. */
static void finish_group(struct partition *partition, struct append_group *group, int appended, enum err err)
{
    uint64_t records = 0;
    partition_undo_producers(partition, group->before, group->count, appended);
    uint64_t bytes = partition_written(partition, group->pieces, appended, err);
    for (int i = 0; i < appended; i++) {
        ASSERT(group->pieces[i].base_offset == group->appends[i]->base_offset);
        records += (uint64_t)group->appends[i]->header.record_count;
    }
    count_appended(partition, bytes, records, (uint64_t)appended);
    partition_appended(partition, bytes);
    for (int i = 0; i < group->count; i++) {
        group->appends[i]->log_start_offset = log_start_offset(partition->log);
        if (i < appended) {
            if (UNLIKELY(group->appends[i]->run != NULL))
                continue_run(partition, group, group->appends[i]);
            else
                acknowledge(partition, group->appends[i]);
            continue;
        }
        group->appends[i]->lacks_memory = err == ERR_NO_MEMORY;
        answer(group->appends[i], KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    }
    group->count = 0;
    if (UNLIKELY(err != ERR_OK))
        stalled_disk_note_append(partition);
    if (log_is_sealed(partition->log))
        partition_offline(partition);
}

bool partition_writes_earlier_epoch(const struct partition *partition)
{
    return partition->_appends.write != NULL &&
           partition->_appends.write->write.leader_epoch != partition->leader_epoch;
}

int64_t partition_appended_end(const struct partition *partition)
{
    return partition->_appends.write != NULL ? partition->_appends.write->group.appends[0]->base_offset
                                             : log_end_offset(partition->log);
}

int64_t partition_unwritten_offset(const struct partition *partition)
{
    if (partition->log == NULL)
        return INT64_MAX;
    int64_t as_leader = partition_appended_end(partition), as_follower = follow_appended_end(partition);
    return MIN(as_leader, as_follower);
}

/* A write that fails is undone in the entries of its producers, so those must stay. */
void partition_expire_producers(struct partition *partition, int64_t now_ms)
{
    bool is_writing = partition->_appends.write != NULL || (partition->log != NULL && log_is_writing(partition->log));
    producer_state_expire_below(&partition->producers, is_writing ? partition_unwritten_offset(partition) : INT64_MAX,
                                now_ms, partition->_context->config->producer_id_expiration_ms);
}

static void thread_write_done(struct log_write *log_write)
{
    struct partition_write *write = CONTAINER_OF(log_write, struct partition_write, write);
    struct partition *partition = write->partition;
    struct partition_context *context = partition->_context;
    metrics_time(context->metrics, METRIC_TIME_APPEND, write_queue_end(context, partition->_dir));
    bool has_new_epoch = partition_writes_earlier_epoch(partition);
    partition->_appends.write = NULL;
    if (has_new_epoch || !partition->leads)
        partition_take_role(partition);
    /* Gone or lost meanwhile: what is in the log is not said to be, and comes again if its client wants it to. */
    int16_t error = partition_check_access(partition, -1);
    if (error == KAFKA_ERROR_NONE) {
        finish_group(partition, &write->group, log_write->appended, log_write->err);
    } else {
        partition_undo_producers(partition, write->group.before, write->group.count, log_write->appended);
        for (int i = 0; i < write->group.count; i++)
            answer(write->group.appends[i], error);
        if (error == KAFKA_ERROR_KAFKA_STORAGE_ERROR && partition->state == PARTITION_ONLINE)
            partition_offline(partition); /* its log directory has failed, and nothing will flush these records */
    }
    write_copy_fini(&write->copy, context->mem);
    partition_free_spare_write(context);
    context->writes.spare = write;
    permit_release(&partition->permits, PERMIT_APPEND);
    if (!list_empty(&partition->_appends.queued))
        partition_run_later(partition);
}

/* An inline write that becomes overdue has to continue as a write by a thread, so the memory for that is kept ready. */
static bool has_spare_write(struct partition_context *context)
{
    if (context->writes.spare == NULL)
        context->writes.spare = mem_alloc(context->mem, sizeof(*context->writes.spare));
    return context->writes.spare != NULL;
}

void partition_free_spare_write(struct partition_context *context)
{
    if (context->writes.spare != NULL)
        MEM_DELETE(context->mem, context->writes.spare);
}

/* is_overdue: the kernel may still read the requests, so a copy would not allow an early response. */
static void write_by_thread(struct partition *partition, struct append_group *group, bool is_overdue, int appended)
{
    struct partition_write *write = partition->_context->writes.spare;
    partition->_context->writes.spare = NULL;
    write->partition = partition;
    write->group = *group;
    write->write = (struct log_write){.done = thread_write_done,
                                      .pieces = write->group.pieces,
                                      .count = group->count,
                                      .leader_epoch = partition->leader_epoch};
    write->copy = (struct write_copy){0};
    if (log_dirs_count(partition->_context->dirs) > 1 && !is_overdue)
        write_copy_init(&write->copy, partition->_context->mem, group->appends, write->group.pieces, group->count);
    group->count = 0;
    partition->_appends.write = write;
    write_queue_begin(partition);
    log_resume_write(partition->log, &write->write, appended);
}

/* The error says that the batch may still reach the log. A coordinator keeps waiting until the broker shuts down: after
 * an error it would load the log again, and miss the batch. */
void partition_time_out_write(struct partition *partition)
{
    struct partition_write *write = partition->_appends.write;
    for (int i = 0; write != NULL && i < write->copy.count; i++) {
        struct partition_append *append = write->group.appends[i];
        if ((append->by_coordinator && !partition->_context->resigned) || append == &write->copy.appends[i])
            continue;
        write->group.appends[i] = &write->copy.appends[i];
        answer(append, KAFKA_ERROR_REQUEST_TIMED_OUT);
    }
}

static void write_group(struct partition *partition, struct append_group *group)
{
    int appended = 0;
    if (group->count == 0)
        return;
    ASSERT(permit_is_held(&partition->permits, PERMIT_APPEND));
    if (write_queue_drive(partition) != NULL && !has_spare_write(partition->_context)) {
        finish_group(partition, group, 0, ERR_NO_MEMORY);
        return;
    }
    if (group->path == WRITE_BY_THREAD && !log_can_buffer(partition->log, group->pieces, group->count) &&
        has_spare_write(partition->_context)) {
        write_by_thread(partition, group, false, 0);
        return;
    }
    struct io *io = partition->_context->io;
    int64_t begin_ns = io_recent_ns(io);
    enum err err = partition_write_inline(partition, group->pieces, group->count, partition->leader_epoch, &appended);
    metrics_time(partition->_context->metrics, METRIC_TIME_APPEND, io_measure_ns(io) - begin_ns);
    if (err == ERR_AGAIN && log_has_overdue_call(partition->log))
        write_by_thread(partition, group, true, appended);
    else
        finish_group(partition, group, appended, err);
}

static void index_ready(struct log_index_waiter *waiter, enum err err)
{
    struct partition *partition = CONTAINER_OF(waiter, struct partition, _appends.index);
    MAYBE(err == ERR_OK); /* the append tries it again, and fails if it must */
    partition->_appends.index_failed = err != ERR_OK;
    permit_release(&partition->permits, PERMIT_INDEX_LOAD);
    partition_run_later(partition);
}

/* The first append since the start, and the index is not in memory: it is read by a job. */
static bool wait_for_index(struct partition *partition)
{
    if (partition->state != PARTITION_ONLINE || partition->_appends.index_failed || log_can_append(partition->log))
        return false;
    partition->_appends.index.ready = index_ready;
    if (log_prepare_append(partition->log, &partition->_appends.index) != ERR_OK)
        return false;
    permit_convert(&partition->permits, PERMIT_APPEND, PERMIT_INDEX_LOAD);
    return true;
}

static void append_granted(struct permit_waiter *waiter)
{
    partition_run_later(CONTAINER_OF(waiter, struct partition, _appends.waiter));
}

/* Appends join the queue only after the running write, so that others get the log between two writes. */
static bool append_acquire(struct partition *partition)
{
    struct permits *permits = &partition->permits;
    struct permit_waiter *waiter = &partition->_appends.waiter;
    if (partition->_appends.write != NULL || permit_is_awaited(permits, PERMIT_APPEND))
        return false;
    waiter->granted = append_granted;
    return permit_is_held(permits, PERMIT_APPEND) || permit_acquire(permits, PERMIT_APPEND, waiter);
}

/* The reserve is there for groups and transactions, which have to go on while an owner makes room. */
static bool has_room_for(const struct partition *partition, const struct partition_append *append)
{
    const struct log_dirs *dirs = partition->_context->dirs;
    bool is_full =
        append->by_coordinator ? log_dirs_is_exhausted(dirs, partition->_dir) : log_dirs_is_full(dirs, partition->_dir);
    return !is_full || remote_log_is_catalog(partition);
}

static int16_t check_replicas(const struct partition *partition, struct partition_append *append)
{
    if (partition->replica_count <= 1)
        return KAFKA_ERROR_NONE;
    if (partition->replicas == NULL) /* no memory yet to lead them */
        return KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    append->is_stranded = append->acks == -1 && !append->by_coordinator && partition_is_isolated(partition);
    if (append->is_stranded)
        return KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    bool is_enough = append->acks != -1 || replicas_may_append(partition->replicas, partition_min_isr(partition));
    return is_enough ? KAFKA_ERROR_NONE : KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
}

/* False: the queued appends wait, and whatever they wait for runs them again. */
static bool choose_path(struct partition *partition, enum write_path *path)
{
    bool is_online = partition->state == PARTITION_ONLINE;
    *path = WRITE_REJECTED;
    if (list_empty(&partition->_appends.queued))
        return false;
    if (partition->_dir >= 0 && partition->_context->writes.dirs[partition->_dir].is_blocked)
        return true;
    if (is_online && !partition->leads && partition->_appends.write == NULL) /* a refusal needs no drive */
        return true;
    if (!append_acquire(partition) || wait_for_index(partition)) {
        if (permit_is_held(&partition->permits, PERMIT_INDEX_LOAD))
            stalled_disk_note_append(partition);
        return false;
    }
    if (is_online)
        *path = write_queue_choose(partition);
    return *path != WRITE_LATER;
}

/* In a mirrored topic each append is written by itself, so that the next one is checked against the log. */
static void append_mirrored(struct partition *partition, struct append_group *group, struct partition_append *append)
{
    ASSERT(group->count == 0 || partition->config->mirror == 0);
    switch (mirror_append_admit(partition, append)) {
    case MIRROR_REFUSE:
        refuse(partition, append, append->error);
        return;
    case MIRROR_REPORT_END:
        append->base_offset = group->next_offset;
        append->last_offset = group->next_offset - 1;
        append->log_start_offset = partition_log_start(partition);
        acknowledge(partition, append);
        return;
    case MIRROR_SKIP_MARKER:
        mirror_append_skip_marker(partition, append, acknowledge);
        return;
    case MIRROR_WRITE_RUN:
        group->count = mirror_append_take(partition, append, group->appends, group->pieces, GROUP_MAX);
        for (int i = 0; i < group->count; i++)
            group->before[i].id = BATCH_NO_PRODUCER_ID;
        break;
    case MIRROR_AS_USUAL:
        add_to_group(partition, group, append);
        break;
    }
    write_group(partition, group);
}

/* Writes one batch of the gap, and puts the append back into the queue. */
static void append_gap_before(struct partition *partition, struct append_group *group, struct partition_append *append)
{
    int64_t offset = group->next_offset;
    struct partition_append *gap = first_gap_make(partition, offset, append->header.max_timestamp);
    append->lacks_memory = gap == NULL;
    if (gap != NULL) {
        add_to_group(partition, group, gap);
        write_group(partition, group);
    }
    if (partition->_appends.write != NULL || log_end_offset(partition->log) > offset)
        list_push_front(&group->queued, &append->link);
    else
        answer(append, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
}

static void append_queued(struct partition *partition, struct append_group *group)
{
    group->count = 0;
    group->now_ms = io_wall_ms(partition->_context->io);
    list_init(&group->queued);
    list_splice(&group->queued, &partition->_appends.queued);
    bool is_rejected = group->path == WRITE_REJECTED;
    while (!list_empty(&group->queued) && (partition->_appends.write == NULL || is_rejected)) {
        struct partition_append *append = CONTAINER_OF(list_pop_front(&group->queued), struct partition_append, link);
        int16_t error = partition_check_access(partition, -1);
        if (error == KAFKA_ERROR_NONE && partition->_context->is_stopping)
            error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER; /* what the stop has written says where the log ends */
        if (error == KAFKA_ERROR_NONE && (is_rejected || !has_room_for(partition, append)))
            error = KAFKA_ERROR_KAFKA_STORAGE_ERROR; /* until the drive responds, or has space again */
        if (error == KAFKA_ERROR_NONE)
            error = check_replicas(partition, append);
        if (UNLIKELY(append->is_conditional) && error == KAFKA_ERROR_NONE &&
            (group->count > 0 || append->required_offset != log_end_offset(partition->log)))
            error = KAFKA_ERROR_NOT_ENOUGH_REPLICAS; /* clients retry it without looking for another leader */
        if (error != KAFKA_ERROR_NONE) {
            append->is_stranded |= !append->by_coordinator && partition_metadata_is_outdated(partition);
            if (error == KAFKA_ERROR_NOT_ENOUGH_REPLICAS)
                refuse(partition, append, error);
            else
                answer(append, error);
            continue;
        }
        if (append->error != KAFKA_ERROR_NONE) {
            refuse(partition, append, append->error);
            continue;
        }
        if (group->count == 0)
            group->next_offset = log_end_offset(partition->log);
        if (UNLIKELY(append->run != NULL || partition->config->mirror != 0))
            append_mirrored(partition, group, append);
        else if (UNLIKELY(group->count == 0 && first_gap_is_due(partition, group->next_offset)))
            append_gap_before(partition, group, append);
        else
            add_to_group(partition, group, append);
        if (group->count == GROUP_MAX)
            write_group(partition, group);
    }
    write_group(partition, group);
    list_splice(&group->queued, &partition->_appends.queued); /* what an answer has brought meanwhile comes behind */
    list_splice(&partition->_appends.queued, &group->queued);
}

/* The shard's turn-end hook calls it for every partition that got appends in this turn. */
void partition_append_queue(struct partition *partition)
{
    struct append_group *group = partition->_context->appends.group;
    if (choose_path(partition, &group->path))
        append_queued(partition, group);
    if (partition->_appends.write == NULL && permit_is_held(&partition->permits, PERMIT_APPEND))
        permit_release(&partition->permits, PERMIT_APPEND);
}

size_t partition_group_bytes(void)
{
    return sizeof(struct append_group);
}
