#include "net/tools/sql/window.h"

#include "net/tools/sql/scan/live.h"
#include "net/tools/sql/rows.h"
#include "net/tools/sql/scan/scan.h"

/* The stream time counts only if two ticks in a row have reached it, so that the other partitions' share of a burst can
 * arrive. It stands still while the leader of any partition does not respond. */
enum { SQL_WINDOW_TICK_MS = 250 };

#define SQL_TIME_LIMIT_MS ((int64_t)1 << 61) /* far from overflow, whatever timestamp a record has */

struct sql_windows {
    struct sql_query *query;
    struct sql_store store; /* k0 is the start of the record's window */
    sqlite3_stmt *first, *select, *pending;
    int64_t ticked_ms, ticked_time_ms, record_ms;
};

static int64_t sql_time_within_limits(int64_t time_ms)
{
    return MIN(MAX(time_ms, -SQL_TIME_LIMIT_MS), SQL_TIME_LIMIT_MS);
}

int64_t sql_window_start(const struct sql_query *query, int64_t time_ms)
{
    int64_t size_ms = query->statement.window_ms;
    time_ms = sql_time_within_limits(time_ms);
    return time_ms - (time_ms % size_ms + size_ms) % size_ms;
}

/* The start of the first window that is open at that stream time. */
static int64_t sql_window_first_open(const struct sql_query *query, int64_t stream_time_ms)
{
    if (stream_time_ms == INT64_MIN)
        return INT64_MIN;
    return sql_window_start(query, sql_time_within_limits(stream_time_ms) - query->statement.grace_ms);
}

enum sql_step sql_windows_next(struct sql_windows *windows, struct sql_record *record)
{
    return sql_store_next(&windows->store, windows->select, record);
}

static bool sql_windows_add(struct sql_windows *windows, const struct sql_record *record)
{
    struct sql_value start = sql_integer(sql_window_start(windows->query, record->data.timestamp));
    return sql_store_set_key(&windows->store, 0, &start) && sql_store_add(&windows->store, record);
}

static bool sql_windows_emit(struct sql_windows *windows, int64_t start_ms)
{
    struct sql_query *query = windows->query;
    int64_t end_ms = start_ms + query->statement.window_ms;
    sqlite.bind_int64(windows->select, 1, start_ms);
    sqlite.bind_int64(query->prepared, 1, start_ms); /* these fail if the query does not have the parameter */
    sqlite.bind_int64(query->prepared, 2, end_ms);
    if (query->live != NULL)
        query->live->closed_until_ms = end_ms;
    bool is_emitted = sql_rows_emit(query);
    sqlite.reset(windows->select);
    return is_emitted && sql_store_execute(&windows->store, "DELETE FROM records WHERE k0 = %lld", (long long)start_ms);
}

/* The start of the first window that has records. SQL_STEP_END: there is none before until_ms. */
static enum sql_step sql_windows_find_due(struct sql_windows *windows, int64_t until_ms, int64_t *start_ms)
{
    enum sql_step step = sql_store_step(&windows->store, windows->first);
    if (step != SQL_STEP_ROW)
        return step;
    *start_ms = sqlite.column_int64(windows->first, 0);
    sqlite.reset(windows->first);
    return *start_ms < until_ms ? SQL_STEP_ROW : SQL_STEP_END;
}

/* Emits the windows that start before until_ms. Returns how many, or -1. */
static int64_t sql_windows_close(struct sql_windows *windows, int64_t until_ms)
{
    int64_t count = 0, start_ms;
    for (; !sql_rows_are_enough(windows->query); count++) {
        enum sql_step step = sql_windows_find_due(windows, until_ms, &start_ms);
        if (step != SQL_STEP_ROW)
            return step == SQL_STEP_END ? count : -1;
        if (!sql_windows_emit(windows, start_ms))
            return -1;
    }
    return count;
}

static bool sql_windows_run_bounded(struct sql_windows *windows, struct sql_scan *scan)
{
    struct sql_ranges ranges;
    struct sql_record record;
    enum sql_step step;
    if (!sql_bounds_find_ranges(windows->query, scan->topic, &scan->bounds, &scan->arena, &ranges))
        return false;
    sql_source_begin(&scan->source, scan->topic, ranges);
    while ((step = sql_source_next(&scan->source, &record)) == SQL_STEP_ROW)
        if (record.batch_error == NULL && sql_bounds_admit(&scan->bounds, &record) &&
            !sql_windows_add(windows, &record))
            return false;
    return step == SQL_STEP_END && sql_windows_close(windows, INT64_MAX) >= 0;
}

/* ---- EMIT CHANGES ------------------------------------------------------------------------------------------------ */

static bool sql_windows_take(struct sql_windows *windows, const struct sql_record *record)
{
    struct sql_query *query = windows->query;
    struct sql_live *live = query->live;
    struct sql_position *position = &live->positions[record->partition];
    int64_t start_ms = sql_window_start(query, record->data.timestamp);
    bool is_late = start_ms < live->closed_until_ms || start_ms < sql_window_first_open(query, position->newest_ms);
    if (record->batch_error != NULL)
        return true;
    if (record->data.timestamp > position->newest_ms) {
        position->newest_ms = record->data.timestamp;
        windows->record_ms = sql_now_ms(query);
    }
    if (!sql_bounds_admit(live->bounds, record))
        return true;
    if (is_late && record->data.offset >= position->seen_offset)
        query->session->totals.late_count++;
    return is_late || sql_windows_add(windows, record);
}

/* A partition may have records that the query does not know of, unless its leader has responded since the last tick. */
static bool sql_windows_know_all_ends(const struct sql_live *live)
{
    for (int i = 0; i < live->position_count; i++) {
        const struct reader_range *range = live->positions[i].range;
        if (range != NULL && !range->is_paused && !sql_position_has_unread(&live->positions[i]) &&
            range->response_count == live->positions[i].response_count)
            return false;
    }
    return true;
}

static int64_t sql_windows_stream_time(struct sql_windows *windows)
{
    struct sql_live *live = windows->query->live;
    int64_t now_ms = sql_now_ms(windows->query), slowest_ms = INT64_MAX, newest_ms = INT64_MIN;
    bool has_unread = false;
    for (int i = 0; i < live->position_count; i++) {
        struct sql_position *position = &live->positions[i];
        if (position->range == NULL)
            continue;
        newest_ms = MAX(position->newest_ms, newest_ms);
        position->response_count = position->range->response_count;
        if (!sql_position_has_unread(position))
            continue;
        has_unread = true;
        slowest_ms = MIN(position->newest_ms, slowest_ms);
    }
    if (newest_ms == INT64_MIN)
        return INT64_MIN;
    return has_unread ? slowest_ms : sql_time_within_limits(newest_ms) + (now_ms - windows->record_ms);
}

static bool sql_windows_commit(struct sql_windows *windows)
{
    struct sql_live *live = windows->query->live;
    enum sql_step step = SQL_STEP_END;
    for (int i = 0; i < live->position_count; i++)
        live->positions[i].pending_offset = -1;
    while (windows->query->insert != NULL && (step = sql_store_step(&windows->store, windows->pending)) == SQL_STEP_ROW)
        live->positions[sqlite.column_int64(windows->pending, 0)].pending_offset =
            sqlite.column_int64(windows->pending, 1);
    return step == SQL_STEP_END && sql_live_commit(live);
}

static bool sql_windows_tick(struct sql_windows *windows)
{
    struct sql_query *query = windows->query;
    if (sql_now_ms(query) - windows->ticked_ms < SQL_WINDOW_TICK_MS)
        return true;
    if (!sql_windows_know_all_ends(query->live))
        return !sql_live_commit_is_old(query->live) || sql_windows_commit(windows);
    int64_t time_ms = sql_windows_stream_time(windows);
    int64_t until_ms = sql_window_first_open(query, MIN(time_ms, windows->ticked_time_ms)), start_ms;
    bool may_close =
        sql_windows_find_due(windows, until_ms, &start_ms) == SQL_STEP_ROW && sql_live_confirm_leaders(query->live);
    int64_t closed_count = may_close ? sql_windows_close(windows, until_ms) : 0;
    bool is_committed = closed_count >= 0 && query->outcome == SQL_DONE &&
                        ((closed_count == 0 && !sql_live_commit_is_old(query->live)) || sql_windows_commit(windows));
    windows->ticked_ms = sql_now_ms(query);
    windows->ticked_time_ms = time_ms;
    return is_committed;
}

static bool sql_windows_run_live(struct sql_windows *windows, struct sql_scan *scan)
{
    struct sql_query *query = windows->query;
    struct sql_record record;
    if (!sql_live_open(query, &scan->source, scan->topic, &scan->bounds))
        return false;
    while (!sql_rows_are_enough(query)) {
        enum sql_step step = sql_live_step(query->live, &record);
        if (step == SQL_STEP_END)
            return sql_windows_close(windows, INT64_MAX) >= 0 && sql_windows_commit(windows);
        if (step == SQL_STEP_FAILED ||
            !(step == SQL_STEP_ROW ? sql_windows_take(windows, &record) : sql_windows_tick(windows)))
            return false;
    }
    return true;
}

static bool sql_windows_open(struct sql_windows *windows)
{
    struct sql_store *store = &windows->store;
    if (!sql_store_open(store, windows->query) || !sql_store_execute(store, "CREATE INDEX windows ON records (k0)"))
        return false;
    windows->first = sql_store_prepare(store, "SELECT k0 FROM records ORDER BY k0 LIMIT 1");
    windows->select = sql_store_prepare(store, SQL_STORE_SELECT " WHERE k0 = ?1");
    windows->pending = sql_store_prepare(store, "SELECT partition, min(offset) FROM records GROUP BY partition");
    return windows->query->outcome == SQL_DONE;
}

bool sql_windows_run(struct sql_query *query)
{
    struct sql_windows windows = {.query = query, .ticked_time_ms = INT64_MIN};
    if (!sql_rows_dry_run(query))
        return false;
    if (list_empty(&query->scans)) /* the WHERE clause is never true */
        return true;
    struct sql_scan *scan = CONTAINER_OF(query->scans.next, struct sql_scan, link);
    query->windows = &windows;
    bool is_done =
        sql_windows_open(&windows) && (query->statement.is_continuous ? sql_windows_run_live(&windows, scan)
                                                                      : sql_windows_run_bounded(&windows, scan));
    query->windows = NULL;
    sql_store_close(&windows.store);
    return is_done;
}
