/* Which records a share fetch gets: those that came back first, then new ones, as far as the window has room. */
#include "core/share/window_internal.h"

/* Acquired of one batch at a time. With the largest lock limit, a state for each offset still fits into 1 MiB. */
enum { BATCH_RECORDS_MAX = 20000 };

/* One call of share_window_acquire. */
struct acquire {
    struct share_window *window;
    struct share_acquisition *acquisition;
    const struct share_log_batch *batch, *last_batch; /* `batch` follows the offset that is being acquired */
    int64_t lock_until_ms;
    int64_t count;
    bool is_over;
};

/* How many offsets behind the window may be acquired. A whole batch may exceed that. */
static int64_t window_free_count(const struct share_window *window)
{
    return window->rules.lock_limit - (window->end_offset - window->start_offset);
}

bool share_window_plan(const struct share_window *window, const struct share_acquisition *acquisition, int64_t *first,
                       int64_t *last)
{
    int64_t wanted = acquisition->max_records;
    *first = *last = -1;
    for (int32_t i = 0; i < window->_count && wanted > 0; i++) {
        const struct share_run *run = &window->_runs[i];
        if (!run_is_available(run))
            continue;
        bool is_whole = run->count > 0 && !acquisition->is_record_limit;
        *first = *first < 0 ? run->first : *first;
        *last = is_whole ? run->batch_last : run->first + offset_min(wanted, run_length(run)) - 1;
        wanted -= run_length(run);
    }
    wanted = offset_min(wanted, window_free_count(window));
    if (wanted > 0 && window->end_offset <= INT64_MAX - wanted) {
        *first = *first < 0 ? window->end_offset : *first;
        *last = window->end_offset + wanted - 1;
    }
    return *first >= 0;
}

/* Offsets that no consumer is to see. False: no memory. */
static bool acquire_archive(struct share_window *window, int64_t first, int64_t last)
{
    if (last < first || last < window->start_offset)
        return true;
    if (!window_reserve(window, 3))
        return false;
    window_extend(window, last);
    int32_t from = window_split(window, first), to = window_split(window, last + 1);
    for (struct share_run *run = &window->_runs[from]; run != &window->_runs[to]; run++) {
        if (!run_is_available(run))
            continue;
        run->next_state = SHARE_ARCHIVED;
        run->change = SHARE_QUEUED;
    }
    return true;
}

static int64_t batch_record_count(const struct share_log_batch *batch)
{
    return batch->last - batch->first + 1 - batch->removed_count;
}

/* A client spends memory or a fetch on each acquired offset, so it gets none that are known to have no record for
 * it. A marker that follows records comes with them, and is acknowledged as a gap. librdkafka does not acknowledge one
 * that comes alone, which would hold up the partition until it becomes a dead letter. False: no memory. */
static bool acquire_archive_unreadable(struct share_window *window, int64_t read_offset,
                                       const struct share_log_batch *batches, int32_t count)
{
    int64_t first = read_offset;
    for (const struct share_log_batch *batch = batches; batch != batches + count; batch++) {
        bool follows_records = batch != batches && first == batch->first;
        if (batch->is_aborted || batch_record_count(batch) == 0 || (batch->is_control && !follows_records))
            continue;
        if (!acquire_archive(window, first, batch->first - 1))
            return false;
        first = batch->last + 1;
    }
    return acquire_archive(window, first, batches[count - 1].last);
}

/* Locks offsets of one run, or behind the window, and returns their run. NULL ends the acquisition. */
static struct share_run *acquire_lock(struct acquire *acquire, int64_t first, int64_t last)
{
    struct share_window *window = acquire->window;
    struct share_acquisition *acquisition = acquire->acquisition;
    if (acquisition->range_count == acquisition->range_capacity || !window_reserve(window, 3)) {
        acquire->is_over = true;
        return NULL;
    }
    window_extend(window, last);
    struct share_run *run = &window->_runs[window_split(window, first)];
    window_split(window, last + 1);
    ASSERT(run_is_available(run) && run->last == last);
    run->state = SHARE_ACQUIRED;
    run->count = (int16_t)offset_min(run->count + 1, INT16_MAX);
    run->member = acquisition->member;
    run->lock_until_ms = acquire->lock_until_ms;
    acquisition->ranges[acquisition->range_count++] =
        (struct share_acquired_records){.first_offset = first, .last_offset = last, .delivery_count = run->count};
    acquire->count += last - first + 1;
    acquisition->max_records = (int32_t)offset_max(acquisition->max_records - (last - first + 1), -1);
    return run;
}

/* Acquires one range of records that were never delivered, from `first` to at most `limit`, and returns the offset
 * behind it. */
static int64_t acquire_new(struct acquire *acquire, int64_t first, int64_t limit, int64_t wanted)
{
    const struct share_acquisition *acquisition = acquire->acquisition;
    int64_t last = first + offset_min(wanted - 1, limit - first);
    if (!acquisition->is_record_limit && acquisition->batch_size > 0)
        last = offset_min(last, first + acquisition->batch_size - 1);
    while (acquire->batch != acquire->last_batch && acquire->batch->last < last)
        acquire->batch++;
    /* The rest of a compacted batch also fits a record limit if the whole batch has few enough records. */
    int64_t offsets_before = offset_max(acquire->batch->first - first, 0);
    if (!acquisition->is_record_limit || offsets_before + batch_record_count(acquire->batch) <= wanted)
        last = offset_min(acquire->batch->last, limit);
    if (batch_record_count(acquire->batch) > BATCH_RECORDS_MAX)
        last = first + offset_min(last - first, BATCH_RECORDS_MAX - 1);
    struct share_run *run = acquire_lock(acquire, first, last);
    if (run != NULL) {
        run->batch_first = first;
        run->batch_last = last;
    }
    return last + 1;
}

/* From this count on, records come in ever smaller parts: one that kills its consumer takes few others along. */
static int acquire_suspect_count(const struct share_window *window)
{
    return (int)offset_max(2, (window->rules.delivery_limit + 1) / 2);
}

static bool acquire_has_suspects(const struct share_window *window, int64_t first, int64_t last)
{
    for (int32_t i = window_find(window, first); i < window->_count && window->_runs[i].first <= last; i++)
        if (run_is_available(&window->_runs[i]) && window->_runs[i].count >= acquire_suspect_count(window))
            return true;
    return false;
}

/* Acquires what is available of a range that was delivered together before, and returns the offset behind it. */
static int64_t acquire_again(struct acquire *acquire, int64_t at, int64_t last)
{
    struct share_window *window = acquire->window;
    int suspect_count = acquire_suspect_count(window), limit = window->rules.delivery_limit;
    int64_t taken = 0, most = acquire->acquisition->is_record_limit ? acquire->acquisition->max_records : INT64_MAX;
    bool has_suspects = acquire_has_suspects(window, at, last), is_halved = false;
    acquire->is_over = has_suspects && acquire->count > 0;
    while (at <= last && !acquire->is_over) {
        struct share_run run = window->_runs[window_find(window, at)];
        int64_t length = offset_min(run.last, last) - at + 1;
        if (run_is_available(&run)) {
            if (run.count >= suspect_count && !is_halved) {
                int64_t part = (run.batch_last - run.batch_first + 1) >> offset_min(run.count - suspect_count + 1, 62);
                most = offset_min(most, offset_max(part, 1));
                is_halved = true;
            }
            if (limit > 2 && run.count >= limit - 1) /* the last attempt of a record comes alone */
                most = 1;
            length = offset_min(length, most - taken);
            if (length <= 0 || acquire_lock(acquire, at, at + length - 1) == NULL)
                break;
            taken += length;
        }
        at += length;
    }
    acquire->is_over |= has_suspects;
    return last + 1;
}

static int64_t acquire_at(struct acquire *acquire, int64_t at)
{
    const struct share_window *window = acquire->window;
    int64_t limit = acquire->last_batch->last, wanted = acquire->acquisition->max_records;
    if (at >= window->end_offset) {
        wanted = offset_min(wanted, window_free_count(window));
        return wanted <= 0 ? limit + 1 : acquire_new(acquire, at, limit, wanted);
    }
    const struct share_run *run = &window->_runs[window_find(window, at)];
    if (!run_is_available(run))
        return run->last + 1;
    if (run->count == 0)
        return acquire_new(acquire, at, offset_min(limit, run->last), wanted);
    return acquire_again(acquire, at, offset_min(limit, run->batch_last));
}

int64_t share_window_acquire(struct share_window *window, struct share_acquisition *acquisition, int64_t read_offset,
                             const struct share_log_batch *batches, int32_t count, int64_t now_ms)
{
    struct acquire acquire = {.window = window,
                              .acquisition = acquisition,
                              .batch = batches,
                              .last_batch = &batches[count - 1],
                              .lock_until_ms = now_ms + window->rules.lock_ms};
    ASSERT(count > 0 && read_offset <= window->end_offset);
    bool has_memory = acquire_archive_unreadable(window, read_offset, batches, count);
    int64_t at = offset_max(batches[0].first, window->start_offset);
    while (has_memory && !acquire.is_over && acquisition->max_records > 0 && at <= acquire.last_batch->last)
        at = acquire_at(&acquire, at);
    window_tidy(window);
    return acquire.count == 0 && (!has_memory || acquire.is_over) ? -1 : acquire.count;
}
