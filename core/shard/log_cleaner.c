/* Chooses the next partition to compact and throttles the work, like Kafka's LogCleanerManager. Each shard has one
 * cleaner and waits for its turn with log.cleaner.dedupe.buffer.size (node_limits.h). The cleaners that are running
 * share log.cleaner.io.max.bytes.per.second equally.
 *
 * A compaction whose log directory stalls gives up its turn and the buffer, and finishes when the drive responds. */
#include "core/shard/internal.h"
#include "io/base/interval.h"
#include "io/reactor/diag.h"

#include <stdlib.h>

_Static_assert((int)LOG_CLEAN_PRODUCER_BATCHES == (int)PRODUCER_BATCHES_NEEDED, "what is needed is what stays");

enum { MAP_BYTES_MIN = 1 << 20, STEP_BYTES_MIN = 64 << 10, STEP_BYTES_MAX = 8 << 20, MS = 1000000 };
enum { QUEUE_POLL_NS = 50 * MS, WATCH_NS = 500 * MS, OVERDUE_NS = 2000 * MS };

static void arm(struct shard_data *data, int64_t delay_ns)
{
    if (data->stop == NULL && data->cleaner.current == NULL)
        (void)!io_timer_start(data->io, &data->cleaner.timer, io_now_ns(data->io) + delay_ns);
}

static int64_t backoff_ns(const struct shard_data *data)
{
    return interval_bound_ms(data->context.config->log_cleaner_backoff_ms) * MS;
}

void cleaner_configured(struct shard_data *data)
{
    struct cleaner *cleaner = &data->cleaner;
    const struct io_timer *timer = &cleaner->timer;
    double rate = data->context.config->log_cleaner_io_max_bytes_per_second;
    if (!io_timer_running(timer) || timer->deadline_ns > io_now_ns(data->io) + backoff_ns(data))
        arm(data, backoff_ns(data));
    if (cleaner->current != NULL && cleaner->bytes_per_second != rate)
        log_clean_change_pace(&cleaner->current->clean);
    cleaner->bytes_per_second = rate;
}

/* ---- choosing ---------------------------------------------------------------------------------------------------- */

static bool is_candidate(const struct partition *partition)
{
    return partition->state == PARTITION_ONLINE && (partition->config->cleanup_policy & CONFIG_CLEANUP_COMPACT) &&
           !partition->_cleaner.is_uncleanable && permit_is_available(&partition->permits, PERMIT_COMPACTION);
}

static bool cleaner_find_dirt(struct partition *partition, int64_t offset, int64_t now_ms, struct log_dirt *dirt)
{
    return log_find_dirt(partition->log, offset, partition_last_stable(partition), now_ms, dirt) &&
           dirt->dirty_bytes > 0 && dirt->first_dirty_offset < dirt->below_offset;
}

/* The share of dirty bytes; negative: not to be cleaned now. */
static double dirtiness(struct partition *partition, int64_t now_ms, struct log_dirt *dirt)
{
    const struct partition_cleaner *state = &partition->_cleaner;
    if (!is_candidate(partition))
        return -1;
    bool repeats = state->is_repeating && state->repeated_offset < state->offset &&
                   cleaner_find_dirt(partition, state->repeated_offset, now_ms, dirt);
    if (!repeats && !cleaner_find_dirt(partition, state->offset, now_ms, dirt))
        return -1;
    double ratio = (double)dirt->dirty_bytes / (double)(dirt->clean_bytes + dirt->dirty_bytes);
    return repeats || dirt->is_overdue || ratio > partition->config->min_cleanable_dirty_ratio ? ratio : -1;
}

/* A partition whose compaction fails stays the dirtiest, so each failure lets more of the others go first. */
static double cleaner_priority(const struct partition *partition, double ratio)
{
    double attempts = (double)partition->_cleaner.failure_count + 1;
    return ratio < 0 ? ratio : ratio / (attempts * attempts * attempts);
}

static struct partition *find_dirtiest(struct shard_data *data, int64_t now_ms, struct log_dirt *best_dirt)
{
    struct partition *best = NULL;
    double best_ratio = -1;
    uint64_t excluded_dirs = log_dirs_stalled(data->context.dirs);
    LIST_EACH(link, &data->cleaner.compactions)
    excluded_dirs |= log_dirs_bit(CONTAINER_OF(link, struct compaction, link)->partition->_dir);
    LIST_EACH(link, &data->in_order)
    {
        struct log_dirt dirt = {0};
        if (PARTITION_OF(link)->_dir < 0 || (excluded_dirs & log_dirs_bit(PARTITION_OF(link)->_dir)) != 0)
            continue;
        double ratio = cleaner_priority(PARTITION_OF(link), dirtiness(PARTITION_OF(link), now_ms, &dirt));
        data->cleaner.awaits_flush |= dirt.is_being_flushed;
        if (ratio <= best_ratio)
            continue;
        best = PARTITION_OF(link);
        best_ratio = ratio;
        *best_dirt = dirt;
    }
    return best;
}

/* ---- running ----------------------------------------------------------------------------------------------------- */

static int by_id(const void *one, const void *other)
{
    const struct log_clean_producer *a = one, *b = other;
    return (a->id > b->id) - (a->id < b->id);
}

static bool collect_producers(struct compaction *compaction, const struct partition *partition, struct mem *mem)
{
    const struct map *entries = &partition->producers.entries;
    compaction->producers = NULL;
    compaction->producer_capacity = entries->count;
    compaction->clean.producer_count = 0;
    if (entries->count == 0)
        return true;
    compaction->producers = mem_alloc(mem, entries->count * sizeof(*compaction->producers));
    if (compaction->producers == NULL)
        return false;
    MAP_EACH(i, entries)
    {
        const struct producer_entry *entry = entries->entries[i].value;
        struct log_clean_producer *producer = &compaction->producers[compaction->clean.producer_count++];
        *producer = (struct log_clean_producer){.id = entry->id, .epoch = entry->epoch};
        producer->count = (uint8_t)producer_needed_offsets(entry, producer->offsets);
    }
    qsort(compaction->producers, (size_t)compaction->clean.producer_count, sizeof(*compaction->producers), by_id);
    return true;
}

static void compaction_free(struct compaction *compaction, struct mem *mem)
{
    mem_free(mem, compaction->producers, compaction->producer_capacity * sizeof(*compaction->producers));
    MEM_DELETE(mem, compaction);
}

static int64_t pause_ns(struct log_clean *clean, int64_t bytes)
{
    struct compaction *compaction = CONTAINER_OF(clean, struct compaction, clean);
    const struct shard_data *data = shard_of(compaction->partition);
    struct cleaner_queue *queue = &data->context.limits->cleaners;
    int64_t now_ns = io_now_ns(data->io);
    bool is_current = compaction == data->cleaner.current;
    if (is_current)
        cleaner_queue_renew(queue, io_shard(data->io), now_ns);
    int running_count = cleaner_queue_running_count(queue, now_ns);
    double rate = data->context.config->log_cleaner_io_max_bytes_per_second / running_count;
    double pause = rate > 0 ? (double)bytes / rate * 1e9 : 0;
    int64_t bounded_ns = pause < 1e12 ? (int64_t)pause : (int64_t)1e12;
    compaction->due_ns = now_ns + bounded_ns;
    if (is_current)
        cleaner_queue_renew(queue, io_shard(data->io), compaction->due_ns);
    return bounded_ns;
}

static int64_t cleaner_buffer_bytes(const struct shard_data *data)
{
    int64_t bytes = data->context.config->log_cleaner_dedupe_buffer_size;
    return MAX(bytes, MAP_BYTES_MIN);
}

/* Each dirty offset may have a key of its own. */
static int64_t cleaner_map_bytes(const struct shard_data *data, const struct log_dirt *dirt, double load)
{
    double bytes = ((double)(dirt->below_offset - dirt->first_dirty_offset) / load + 2) * sizeof(struct clean_slot);
    return bytes < (double)cleaner_buffer_bytes(data) ? (int64_t)bytes : cleaner_buffer_bytes(data);
}

static void cleaner_release_buffer(struct shard_data *data)
{
    cleaner_queue_leave(&data->context.limits->cleaners, io_shard(data->io));
}

static void tell_left_alone(struct partition *partition, const struct log_clean *clean)
{
    struct io *io = partition->_context->io;
    if (clean->err == ERR_CORRUPT || clean->err == ERR_LIMIT)
        DIAG(io, DIAG_WARN, "marking a partition as uncleanable; it is not compacted until the next restart",
             "topic=%s partition=%d reason=\"%s\"", partition->topic, partition->index, err_text(clean->err));
    if (clean->err != ERR_OK || clean->old_messages == 0 || partition->_cleaner.has_met_old_format)
        return;
    partition->_cleaner.has_met_old_format = true;
    DIAG(io, DIAG_INFO, "compaction keeps the tombstones of a log that has messages of format versions 0 and 1",
         "topic=%s partition=%d messages=%lld", partition->topic, partition->index, (long long)clean->old_messages);
}

/* Warns at the second failure in a row, then at the fourth, the eighth and so on. */
static void cleaner_note_failure(struct partition *partition, enum err err)
{
    if (err == ERR_CLOSED || partition->_cleaner.failure_count == INT32_MAX)
        return;
    int32_t count = ++partition->_cleaner.failure_count;
    if (count > 1 && (count & (count - 1)) == 0)
        DIAG(partition->_context->io, DIAG_WARN, "the compaction of a partition keeps failing and will be retried",
             "topic=%s partition=%d failures=%d reason=\"%s\"", partition->topic, partition->index, (int)count,
             err_text(err));
}

/* Releases up to 0.4 advanced the checkpoint past tombstones without removing their keys' messages of the formats 0 and
 * 1. No file shows which release has compacted a log, so one with such messages is compacted from its start once in
 * each run. The checkpoint does not move back, because it also tells recovery where gaps are expected. */
static void cleaner_advance(struct partition *partition, const struct log_clean *clean)
{
    struct partition_cleaner *state = &partition->_cleaner;
    if (state->is_repeating && clean->end_offset < state->offset) {
        state->repeated_offset = clean->end_offset;
        return;
    }
    state->offset = clean->end_offset;
    state->is_repeating = clean->old_messages > 0 && (state->is_repeating || !state->has_met_old_format) &&
                          clean->first_dirty_offset > MAX(state->repeated_offset, partition_log_start(partition));
}

static void cleaner_end_turn(struct shard_data *data)
{
    data->cleaner.current = NULL;
    data->cleaner.looked_ns = io_now_ns(data->io);
    cleaner_release_buffer(data);
}

static void cleaned(struct log_clean *clean)
{
    struct compaction *compaction = CONTAINER_OF(clean, struct compaction, clean);
    struct partition *partition = compaction->partition;
    struct shard_data *data = shard_of(partition);
    bool has_succeeded = clean->err == ERR_OK;
    list_remove(&compaction->link);
    if (compaction == data->cleaner.current)
        cleaner_end_turn(data);
    if (has_succeeded) {
        cleaner_advance(partition, clean);
        partition->_cleaner.failure_count = 0;
        metrics_add(data->context.metrics, METRIC_COMPACTIONS, 1);
    } else {
        cleaner_note_failure(partition, clean->err);
    }
    tell_left_alone(partition, clean);
    partition->_cleaner.is_uncleanable |= clean->err == ERR_CORRUPT || clean->err == ERR_LIMIT;
    compaction_free(compaction, data->mem);
    permit_release(&partition->permits, PERMIT_COMPACTION);
    if (data->stop != NULL)
        return;
    if (has_succeeded)
        shard_data_checkpoint(data);
    arm(data, has_succeeded ? 0 : backoff_ns(data));
}

/* A long step may be a large fsync or a hung drive; a checkpoint in that directory shows which. */
static void cleaner_watch(struct shard_data *data)
{
    struct compaction *compaction = data->cleaner.current;
    int64_t now_ns = io_now_ns(data->io);
    if (log_dirs_is_stalled(data->context.dirs, compaction->partition->_dir)) {
        cleaner_end_turn(data);
        arm(data, 0);
        return;
    }
    if (now_ns - compaction->due_ns > OVERDUE_NS) {
        compaction->due_ns = now_ns;
        shard_data_probe_dir(data, compaction->partition->_dir);
    }
    if (log_dirs_count(data->context.dirs) > 1)
        (void)!io_timer_start(data->io, &data->cleaner.timer, now_ns + WATCH_NS);
}

/* True: a partition is being compacted, or the shard waits for the buffer. */
static bool clean_next(struct shard_data *data)
{
    const struct broker_config *config = data->context.config;
    struct cleaner *cleaner = &data->cleaner;
    struct log_dirt dirt = {0};
    int64_t now_ms = io_wall_ms(data->io);
    struct partition *partition = find_dirtiest(data, now_ms, &dirt);
    double load = config->log_cleaner_io_buffer_load_factor;
    int32_t step_bytes = config->log_cleaner_io_buffer_size;
    if (partition == NULL)
        return false;
    load = load > 0.01 && load <= 1 ? load : 0.9;
    int64_t map_bytes = cleaner_map_bytes(data, &dirt, load);
    if (!cleaner_queue_enter(&data->context.limits->cleaners, io_shard(data->io), map_bytes, cleaner_buffer_bytes(data),
                             io_now_ns(data->io))) {
        arm(data, QUEUE_POLL_NS);
        return true;
    }
    struct compaction *compaction = MEM_NEW(data->mem, struct compaction);
    if (compaction == NULL)
        return false;
    compaction->partition = partition;
    compaction->due_ns = io_now_ns(data->io);
    compaction->clean = (struct log_clean){
        .done = cleaned,
        .pause_ns = pause_ns,
        .first_dirty_offset = dirt.first_dirty_offset,
        .below_offset = dirt.below_offset,
        .markers_offset = snapshot_oldest(partition),
        .keeps_deletions = partition->isr_count < partition->replica_count, /* docs/decisions/tombstones.md */
        .now_ms = now_ms,
        .delete_retention_ms = partition->config->delete_retention_ms,
        .map_bytes = map_bytes,
        .map_load = load,
        .step_bytes =
            step_bytes < STEP_BYTES_MIN ? STEP_BYTES_MIN : (MIN(step_bytes, STEP_BYTES_MAX)),
    };
    bool ready = collect_producers(compaction, partition, data->mem);
    compaction->clean.producers = compaction->producers;
    enum err err = ready ? log_clean(partition->log, &compaction->clean) : ERR_NO_MEMORY;
    if (err != ERR_OK) {
        cleaner_note_failure(partition, err);
        compaction_free(compaction, data->mem);
        return false; /* memory is short, or a file cannot be read: tried again later */
    }
    permit_take(&partition->permits, PERMIT_COMPACTION);
    list_push_back(&cleaner->compactions, &compaction->link);
    cleaner->current = compaction;
    cleaner_watch(data);
    return true;
}

/* What was not on the device yet need not wait for another whole round: a few looks, for a device may be slow. */
static int64_t next_look_ns(struct shard_data *data)
{
    enum { EARLY_MS = 1000, EARLY_LOOKS = 5 };
    struct cleaner *cleaner = &data->cleaner;
    bool is_early = cleaner->awaits_flush && cleaner->early_looks < EARLY_LOOKS;
    cleaner->early_looks = is_early ? cleaner->early_looks + 1 : 0;
    int64_t usual_ns = backoff_ns(data);
    return is_early && usual_ns > EARLY_MS * MS ? EARLY_MS * MS : usual_ns;
}

void cleaner_fire(struct io_timer *timer)
{
    struct shard_data *data = CONTAINER_OF(timer, struct shard_data, cleaner.timer);
    if (data->cleaner.current != NULL) {
        cleaner_watch(data);
        return;
    }
    data->cleaner.looked_ns = io_now_ns(data->io);
    data->cleaner.awaits_flush = false;
    if (cleaner_queue_must_wait(&data->context.limits->cleaners, io_shard(data->io), cleaner_buffer_bytes(data),
                                io_now_ns(data->io))) {
        arm(data, QUEUE_POLL_NS);
    } else if (!data->context.config->log_cleaner_enable || !clean_next(data)) {
        cleaner_release_buffer(data);
        arm(data, next_look_ns(data));
    }
}

int64_t shard_data_cleaner_idle_ms(const struct shard_data *data)
{
    return data->cleaner.current != NULL ? 0 : (io_now_ns(data->io) - data->cleaner.looked_ns) / MS;
}

void cleaner_forget(struct shard_data *data, const struct partition *partition)
{
    LIST_EACH(link, &data->cleaner.compactions)
    if (CONTAINER_OF(link, struct compaction, link)->partition == partition)
        log_clean_stop(&CONTAINER_OF(link, struct compaction, link)->clean);
}

void cleaner_stop(struct shard_data *data)
{
    io_timer_stop(data->io, &data->cleaner.timer);
    LIST_EACH(link, &data->cleaner.compactions)
    log_clean_stop(&CONTAINER_OF(link, struct compaction, link)->clean);
    if (data->cleaner.current == NULL)
        cleaner_release_buffer(data);
}
