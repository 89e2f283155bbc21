#include "net/http/status/history.h"

#include "core/dirs/log_dirs_watch.h"
#include "core/metrics/space_trend.h"
#include "core/partition/context.h"
#include "io/base/duration.h"
#include "net/http/status/drives.h"

struct history_totals {
    uint64_t counts[HISTORY_RATES], refused_count;
    struct histogram latencies[HISTORY_LATENCIES];
    int64_t appended_bytes[LOG_DIRS_MAX];
};

/* The message to one data shard. */
struct history_visit {
    struct io_call call;
    struct shard *shard;
    bool is_in_flight;
    struct history_shard shown;
    /* Written by that shard. */
    struct history_totals totals;
    struct history_shard measured;
    struct histogram turn_times;
    uint64_t busy_ns;
    int64_t visited_ns;
};

struct history {
    struct control *control;
    struct io *io;
    struct io_timer timer;
    struct io_scatter scatter;
    bool is_sampling;
    int64_t sampling_ns, totals_ns, trends_due_ns; /* totals_ns 0: there is no sample yet */
    struct history_totals totals;
    int64_t refusing_until_ns;
    int64_t point_count; /* since the start */
    struct history_point points[HISTORY_POINTS];
    struct space_trend *trends; /* by log directory */
    struct drive_load *loads;   /* likewise */
    struct history_visit *visits;
    int directory_count, shard_count;
};

static void history_tick(struct io_timer *timer);
static void history_sample_done(struct io_scatter *scatter);

enum err history_open(struct control *control, struct history **opened)
{
    struct io *io = control->shard->io;
    struct broker *broker = control->shard->broker;
    struct history *history = MEM_NEW(io_mem(io), struct history);
    if (history == NULL)
        return ERR_NO_MEMORY;
    history->control = control;
    history->io = io;
    history->directory_count = log_dirs_count(broker->dirs);
    history->shard_count = broker->data_shards;
    history->trends = mem_alloc_zero(io_mem(io), (size_t)history->directory_count * sizeof *history->trends);
    history->loads = mem_alloc_zero(io_mem(io), (size_t)history->directory_count * sizeof *history->loads);
    history->visits = mem_alloc_zero(io_mem(io), (size_t)history->shard_count * sizeof *history->visits);
    history->timer.fire = history_tick;
    if (history->trends == NULL || history->loads == NULL || history->visits == NULL ||
        io_timer_start(io, &history->timer, io_now_ns(io)) != ERR_OK) {
        history_close(history);
        return ERR_NO_MEMORY;
    }
    for (int i = 0; i < history->shard_count; i++)
        history->visits[i].shard = &broker->shards[i];
    *opened = history;
    return ERR_OK;
}

void history_close(struct history *history)
{
    if (history == NULL)
        return;
    struct mem *mem = io_mem(history->io);
    io_timer_stop(history->io, &history->timer);
    mem_free(mem, history->trends, (size_t)history->directory_count * sizeof *history->trends);
    mem_free(mem, history->loads, (size_t)history->directory_count * sizeof *history->loads);
    mem_free(mem, history->visits, (size_t)history->shard_count * sizeof *history->visits);
    MEM_DELETE(mem, history);
}

/* ---- on a data shard --------------------------------------------------------------------------------------------- */

static void history_read_totals(const struct metrics *metrics, struct history_totals *totals)
{
    const struct metrics_api *produce = metrics->apis[API_PRODUCE], *fetch = metrics->apis[API_FETCH];
    totals->counts[HISTORY_BYTES_IN] = metrics->values[METRIC_BYTES_IN];
    totals->counts[HISTORY_BYTES_OUT] = metrics->values[METRIC_BYTES_OUT];
    totals->counts[HISTORY_RECORDS_IN] = metrics->values[METRIC_RECORDS_IN];
    totals->latencies[HISTORY_FLUSH] = metrics->times[METRIC_TIME_FLUSH];
    if (produce != NULL)
        totals->latencies[HISTORY_PRODUCE] = produce->stages[METRIC_STAGE_TOTAL];
    if (fetch == NULL)
        return;
    struct histogram *local = &totals->latencies[HISTORY_FETCH];
    *local = fetch->stages[METRIC_STAGE_LOCAL];
    local->buckets[0] += fetch->stages[METRIC_STAGE_TOTAL].count - local->count; /* zeros are not recorded */
    local->count = fetch->stages[METRIC_STAGE_TOTAL].count;
}

static void history_visit_run(struct io_call *call)
{
    struct history_visit *visit = CONTAINER_OF(call, struct history_visit, call);
    const struct io_stats *stats = io_stats(call->io);
    int64_t now_ns = io_now_ns(call->io);
    struct histogram recent;
    history_read_totals(&visit->shard->metrics, &visit->totals);
    visit->totals.counts[HISTORY_REQUESTS] = visit->shard->server.request_count;
    visit->totals.refused_count = visit->shard->server.refused_count;
    if (visit->shard->data != NULL)
        memcpy(visit->totals.appended_bytes, shard_data_context(visit->shard->data)->appended_bytes,
               sizeof visit->totals.appended_bytes);
    if (visit->visited_ns != 0 && now_ns > visit->visited_ns) {
        histogram_between(&visit->turn_times, &stats->turn_times, &recent);
        visit->measured.turn_p99_ns = histogram_quantile_ns(&recent, 0.99);
        visit->measured.busy_fraction =
            (double)(stats->busy_ns - visit->busy_ns) / (double)(now_ns - visit->visited_ns);
    }
    visit->turn_times = stats->turn_times;
    visit->busy_ns = stats->busy_ns;
    visit->visited_ns = now_ns;
    io_call_release(call);
}

/* ---- on the control shard ---------------------------------------------------------------------------------------- */

static void history_visit_back(struct io_call *call)
{
    struct history_visit *visit = CONTAINER_OF(call, struct history_visit, call);
    visit->is_in_flight = false;
    visit->shown = visit->measured;
}

static void history_sample(struct history *history)
{
    history->is_sampling = true;
    history->sampling_ns = io_now_ns(history->io);
    io_scatter_begin(&history->scatter, history_sample_done);
    for (int i = 0; i < history->shard_count; i++) {
        history->visits[i].call = (struct io_call){.run = history_visit_run, .back = history_visit_back};
        history->visits[i].is_in_flight = true;
        io_scatter_call(&history->scatter, history->io, i, &history->visits[i].call);
    }
    io_scatter_end(&history->scatter, history->io);
}

static void history_add_point(struct history *history, const struct history_totals *totals, double seconds)
{
    struct history_point *point = &history->points[history->point_count++ % HISTORY_POINTS];
    struct histogram recent;
    point->wall_ms = (io_wall_ms(history->io) + HISTORY_INTERVAL_MS / 2) / HISTORY_INTERVAL_MS * HISTORY_INTERVAL_MS;
    for (int i = 0; i < HISTORY_RATES; i++)
        point->rates[i] = (float)((double)(totals->counts[i] - history->totals.counts[i]) / seconds);
    for (int i = 0; i < HISTORY_LATENCIES; i++) {
        histogram_between(&history->totals.latencies[i], &totals->latencies[i], &recent);
        point->p50_ns[i] = recent.count == 0 ? -1 : histogram_quantile_ns(&recent, 0.5);
        point->p99_ns[i] = recent.count == 0 ? -1 : histogram_quantile_ns(&recent, 0.99);
    }
}

static void history_sample_done(struct io_scatter *scatter)
{
    struct history *history = CONTAINER_OF(scatter, struct history, scatter);
    struct history_totals totals = {0};
    int64_t now_ns = io_now_ns(history->io);
    for (int shard = 0; shard < history->shard_count; shard++) {
        totals.refused_count += history->visits[shard].totals.refused_count;
        for (int i = 0; i < HISTORY_RATES; i++)
            totals.counts[i] += history->visits[shard].totals.counts[i];
        for (int i = 0; i < HISTORY_LATENCIES; i++)
            histogram_merge(&totals.latencies[i], &history->visits[shard].totals.latencies[i]);
        for (int i = 0; i < history->directory_count; i++)
            totals.appended_bytes[i] += history->visits[shard].totals.appended_bytes[i];
    }
    drives_sample(history->io, history->control->shard->broker->dirs, totals.appended_bytes, history->loads);
    if (history->totals_ns != 0 && now_ns > history->totals_ns)
        history_add_point(history, &totals, (double)(now_ns - history->totals_ns) / 1e9);
    if (totals.refused_count > history->totals.refused_count)
        history->refusing_until_ns = now_ns + HISTORY_REFUSING_MS * NS_PER_MS;
    history->totals = totals;
    history->totals_ns = now_ns;
    history->is_sampling = false;
}

/* A copy ends when its replica has caught up, so its rate says nothing about the next hours. */
static void history_note_space(struct history *history)
{
    const struct log_dirs *dirs = history->control->shard->broker->dirs;
    int64_t total_bytes, free_bytes;
    for (int i = 0; i < history->directory_count; i++) {
        log_dirs_space(dirs, i, &total_bytes, &free_bytes);
        if (total_bytes >= 0)
            space_trend_add(&history->trends[i], free_bytes + log_dirs_copied_bytes(dirs, i));
    }
}

static void history_tick(struct io_timer *timer)
{
    struct history *history = CONTAINER_OF(timer, struct history, timer);
    int64_t now_ns = io_now_ns(history->io);
    int64_t wait_ms = HISTORY_INTERVAL_MS - io_wall_ms(history->io) % HISTORY_INTERVAL_MS;
    if (wait_ms < HISTORY_INTERVAL_MS / 2)
        wait_ms += HISTORY_INTERVAL_MS;
    enum err err = io_timer_start(history->io, timer, now_ns + wait_ms * NS_PER_MS);
    MAYBE(err == ERR_OK); /* it has just left the heap, which never shrinks */
    if (now_ns >= history->trends_due_ns) {
        history->trends_due_ns =
            now_ns + (int64_t)(SPACE_TREND_INTERVAL_S * 1000 - HISTORY_INTERVAL_MS / 2) * NS_PER_MS;
        history_note_space(history);
    }
    if (!history->is_sampling)
        history_sample(history);
}

/* ---- reading ----------------------------------------------------------------------------------------------------- */

bool history_is_sampling(const struct history *history)
{
    return history->is_sampling;
}

int history_count(const struct history *history)
{
    return history->point_count < HISTORY_POINTS ? (int)history->point_count : HISTORY_POINTS;
}

const struct history_point *history_point(const struct history *history, int index)
{
    return &history->points[(history->point_count - history_count(history) + index) % HISTORY_POINTS];
}

struct history_shard history_shard(const struct history *history, int shard)
{
    return history->visits[shard].shown;
}

bool history_has_refused_connections(const struct history *history)
{
    return io_now_ns(history->io) < history->refusing_until_ns;
}

int history_stuck_shard(const struct history *history)
{
    if (io_now_ns(history->io) - history->sampling_ns < HISTORY_STUCK_MS * NS_PER_MS)
        return -1;
    for (int i = 0; i < history->shard_count; i++)
        if (history->visits[i].is_in_flight)
            return i;
    return -1;
}

bool history_directory(const struct history *history, int dir, struct metrics_directory *directory)
{
    const struct shard *shard = history->control->shard;
    const struct log_dirs *dirs = shard->broker->dirs;
    *directory = (struct metrics_directory){.path = log_dirs_path(dirs, dir),
                                            .reserve_bytes = log_dirs_reserve_bytes(dirs, dir),
                                            .drive = drive_load_figures(&history->loads[dir])};
    log_dirs_space(dirs, dir, &directory->total_bytes, &directory->free_bytes);
    if (directory->free_bytes < 0)
        directory->free_bytes = 0;
    /* Without inodes or quota a directory is full although bytes are free. */
    int64_t usable_bytes = log_dirs_is_full(dirs, dir) ? 0 : directory->free_bytes - directory->reserve_bytes;
    directory->full_seconds = space_trend_full_seconds(&history->trends[dir], usable_bytes);
    return directory->total_bytes >= 0 && !log_dirs_is_offline(dirs, dir);
}
