/* ringmain tune report: measures the drives, and then a private broker from one shard up to all. */
#include "io/base/duration.h"
#include "io/base/utc.h"
#include "net/tools/cli/bench/load.h"
#include "net/tools/cli/tune/report.h"

enum {
    REPORT_TOTAL_SECONDS = 600,
    REPORT_RUN_SECONDS_MAX = 30,
    REPORT_ROUNDS_MAX = 9,
    REPORT_BROKER_RUNS = 3, /* for each row */
    REPORT_CONNECTIONS_PER_SHARD = 8,
    REPORT_IN_FLIGHT = 5, /* the Java producer's default */
    REPORT_FILE_BYTES_MAX = 1 << 30,
    REPORT_FREE_BYTES_MIN = 1 << 30,
};

#define REPORT_WARM_UP_SHARE 0.25

struct report_run {
    struct tune_call *call;
    struct trial trial;
    struct hardware_report report;
    int64_t free_bytes; /* in the directory that has the least */
    int step, step_count;
    int64_t began_ns;
};

/* ---- progress and medians ---------------------------------------------------------------------------------------- */

static void report_announce(struct report_run *run, const char *what)
{
    const struct hardware_report *report = &run->report;
    double spent = (double)(io_now_ns(run->call->cli.client.io) - run->began_ns) / NS_PER_SECOND;
    double each = run->step < 2 ? report->seconds * (1 + REPORT_WARM_UP_SHARE) : spent / run->step;
    int left = (int)(each * (run->step_count - run->step));
    fprintf(stderr, "[%d/%d, about %d:%02d left] %s\n", ++run->step, run->step_count, left / 60, left % 60, what);
}

static int report_compare(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

/* `first` is a field of the first of `count` structs of this size. */
static double report_median(const double *first, size_t size, int count)
{
    double values[REPORT_ROUNDS_MAX];
    for (int i = 0; i < count; i++)
        values[i] = *(const double *)((const char *)first + (size_t)i * size);
    qsort(values, (size_t)count, sizeof *values, report_compare);
    return (values[(count - 1) / 2] + values[count / 2]) / 2;
}

#define REPORT_MEDIAN(rounds, field, count) report_median(&(rounds)[0].field, sizeof(rounds)[0], count)

/* ---- the drives -------------------------------------------------------------------------------------------------- */

static bool report_drive_rounds(struct report_run *run, const struct drive_load *load, const char *what,
                                struct drive_limits *limits)
{
    struct drive_limits rounds[REPORT_ROUNDS_MAX] = {0};
    int count = run->report.rounds;
    for (int i = 0; i < count; i++) {
        report_announce(run, what);
        if (!drive_limits_measure(&run->call->cli.client, load, &rounds[i], run->call->why))
            return false;
    }
    *limits = (struct drive_limits){.bytes_per_s = REPORT_MEDIAN(rounds, bytes_per_s, count),
                                    .p50_us = REPORT_MEDIAN(rounds, p50_us, count),
                                    .p99_us = REPORT_MEDIAN(rounds, p99_us, count),
                                    .is_direct = rounds[0].is_direct};
    return true;
}

static bool report_measure_drives(struct report_run *run)
{
    struct hardware_report *report = &run->report;
    const struct names *scratch = &run->trial.scratch;
    struct drive_limits together;
    int64_t file_bytes = MIN(run->free_bytes / 4 / scratch->count, REPORT_FILE_BYTES_MAX);
    struct drive_load all = {.directories = scratch->items,
                             .directory_count = scratch->count,
                             .file_bytes = file_bytes / REPORT_STREAM_BYTES * REPORT_STREAM_BYTES,
                             .write_bytes = REPORT_STREAM_BYTES,
                             .depth = REPORT_STREAM_DEPTH};
    fputs("Writing the files for the drives' measurements\n", stderr);
    if (!drive_limits_measure(&run->call->cli.client, &all, &together, run->call->why))
        return false;
    all.seconds = report->seconds;
    run->began_ns = io_now_ns(run->call->cli.client.io);
    for (int i = 0; i < scratch->count; i++) {
        const char *path = report->host->directories[i].path;
        struct drive_load stream = all;
        stream.directories = &scratch->items[i];
        stream.directory_count = 1;
        struct drive_load single = stream;
        single.write_bytes = REPORT_SMALL_BYTES;
        single.depth = 1;
        if (!report_drive_rounds(run, &single, sysfs_format(&run->trial.files, "Latency of %s", path),
                                 &report->drives[i].single) ||
            !report_drive_rounds(run, &stream, sysfs_format(&run->trial.files, "Bandwidth of %s", path),
                                 &report->drives[i].stream))
            return false;
    }
    together = report->drives[0].stream;
    if (scratch->count > 1 && !report_drive_rounds(run, &all, "Bandwidth of all drives together", &together))
        return false;
    report->total_bytes_per_s = together.bytes_per_s;
    return true;
}

/* ---- the broker -------------------------------------------------------------------------------------------------- */

static bool report_broker_rounds(struct report_run *run, const struct trial_load *load, struct trial_result *result)
{
    struct trial_result rounds[REPORT_ROUNDS_MAX] = {0};
    int count = run->report.rounds;
    bool is_pinned = true;
    for (int i = 0; i < count; i++) {
        report_announce(run, sysfs_format(&run->trial.files, "%d shard%s, batches of %d KiB, %s load",
                                          load->data_shards, load->data_shards == 1 ? "" : "s", load->batch_bytes >> 10,
                                          load->requests_per_s > 0 ? "half" : "full"));
        if (!trial_run(&run->trial, load, &rounds[i]))
            return false;
        is_pinned &= rounds[i].is_pinned;
    }
    *result = (struct trial_result){.bytes_per_s = REPORT_MEDIAN(rounds, bytes_per_s, count),
                                    .requests_per_s = REPORT_MEDIAN(rounds, requests_per_s, count),
                                    .p50_us = REPORT_MEDIAN(rounds, p50_us, count),
                                    .p99_us = REPORT_MEDIAN(rounds, p99_us, count),
                                    .broker_cpus = REPORT_MEDIAN(rounds, broker_cpus, count),
                                    .load_cpus = REPORT_MEDIAN(rounds, load_cpus, count),
                                    .is_pinned = is_pinned};
    return true;
}

static bool report_measure_row(struct report_run *run, struct report_row *row)
{
    struct cpus cpus = trial_load_cpus(&run->trial, row->data_shards);
    int width = MAX(REPORT_CONNECTIONS_PER_SHARD * row->data_shards, run->trial.scratch.count);
    struct trial_load load = {.data_shards = row->data_shards,
                              .partitions = width,
                              .connections = width,
                              .in_flight = REPORT_IN_FLIGHT,
                              .threads = MAX(1, MIN(MIN(row->data_shards, cpus_count(&cpus)), LOAD_THREADS_MAX)),
                              .batch_bytes = REPORT_LARGE_BYTES,
                              .seconds = run->report.broker_seconds,
                              .warm_up_seconds = run->report.broker_seconds * REPORT_WARM_UP_SHARE};
    if (!report_broker_rounds(run, &load, &row->large))
        return false;
    load.batch_bytes = REPORT_SMALL_BYTES;
    if (!report_broker_rounds(run, &load, &row->small))
        return false;
    row->is_load_bound = MAX(row->small.load_cpus, row->large.load_cpus) >= 0.9 * load.threads;
    row->lacks_spare_cpu = cpus_count(&cpus) <= load.threads;
    load.requests_per_s = MAX(1, (int64_t)(row->small.requests_per_s / 2));
    return report_broker_rounds(run, &load, &row->paced);
}

/* Records are acknowledged only once they are on a drive, so the bandwidth bounds what a run can store. */
static bool report_fit_into_free_space(struct report_run *run)
{
    struct hardware_report *report = &run->report;
    double bytes_per_s = report->total_bytes_per_s * (1 + REPORT_WARM_UP_SHARE);
    report->broker_seconds = MIN(report->seconds, (double)run->free_bytes / 2 / bytes_per_s);
    return report->broker_seconds >= 1 ||
           tune_fail(run->call->why,
                     "The drives write %.0f MB/s, so each directory needs at least %.0f MB of free space.",
                     report->total_bytes_per_s / 1e6, 2 * bytes_per_s / 1e6);
}

static bool report_measure(struct report_run *run)
{
    if (!trial_create_scratch(&run->trial) || !trial_remove_scratch(&run->trial, report_measure_drives(run)) ||
        !report_fit_into_free_space(run))
        return false;
    for (int i = 0; i < run->report.row_count; i++)
        if (!report_measure_row(run, &run->report.rows[i]))
            return false;
    return true;
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

static bool report_find_free_space(struct report_run *run)
{
    struct tune_host *host = run->call->host;
    run->free_bytes = INT64_MAX;
    for (int i = 0; i < host->directory_count; i++) {
        int64_t total_bytes, free_bytes;
        const char *path = sysfs_format(&host->sysfs, "%s%s", host->sysfs.root, host->directories[i].path);
        enum err err = fs_space(sysfs_files(), path, &total_bytes, &free_bytes);
        if (err != ERR_OK)
            return tune_fail(run->call->why, "Cannot use %s: %s.", path, err_text(err));
        if (free_bytes < REPORT_FREE_BYTES_MIN)
            return tune_fail(run->call->why, "%s needs at least 1 GiB of free space.", path);
        run->free_bytes = MIN(run->free_bytes, free_bytes);
    }
    return true;
}

/* `seconds` is 0 for the length that makes all runs together take about ten minutes. */
static void report_schedule(struct report_run *run, int64_t seconds)
{
    struct hardware_report *report = &run->report;
    int all = report->host->placements[0].layout.data_shards, directories = run->trial.scratch.count;
    for (int shards = 1; shards < all; shards *= 2)
        report->rows[report->row_count++].data_shards = shards;
    report->rows[report->row_count++].data_shards = all;
    run->step_count = report->rounds * (2 * directories + (directories > 1) + REPORT_BROKER_RUNS * report->row_count);
    if (seconds == 0)
        seconds = (int64_t)(REPORT_TOTAL_SECONDS / (1 + REPORT_WARM_UP_SHARE) / run->step_count);
    report->seconds = (double)MAX(1, run->call->seconds != NULL ? seconds : MIN(seconds, REPORT_RUN_SECONDS_MAX));
}

static bool report_save(struct report_run *run, const char *suffix, const char *text)
{
    struct tune_host *host = run->call->host;
    char stamp[sizeof(struct utc)] = "";
    for (size_t from = 0, to = 0; run->report.time[from] != '\0'; from++)
        if (strchr("-:", run->report.time[from]) == NULL)
            stamp[to++] = run->report.time[from];
    const char *path = sysfs_format(&host->sysfs, "%s%s/ringmain-report-%s.%s", host->sysfs.root,
                                    host->directories[0].path, stamp, suffix);
    enum err err = text == NULL || host->sysfs.arena->failed ? ERR_NO_MEMORY
                                                             : fs_write_file(sysfs_files(), path, text, strlen(text));
    if (err != ERR_OK)
        return cli_error("Cannot write %s: %s.", path, err_text(err));
    fprintf(stderr, "The report is in %s\n", path);
    return true;
}

static int report_finish(struct report_run *run)
{
    const char *text = report_format_text(&run->report);
    struct json *document = report_format_json(&run->report);
    if (run->call->is_json)
        cli_print_json(document);
    else
        printf("\n%s\n", text);
    fflush(stdout);
    bool is_saved = report_save(run, "txt", text);
    return report_save(run, "json", json_print(cli_json_arena(), document, 2)) && is_saved ? CLI_OK : CLI_FAILED;
}

int tune_report_action(struct tune_call *call)
{
    struct report_run run = {.call = call};
    struct tune_report check;
    int64_t rounds = 3, seconds = 0;
    if (!cli_number_in("--rounds", call->rounds, 1, REPORT_ROUNDS_MAX, &rounds) ||
        !cli_number_in("--seconds", call->seconds, 1, 3600, &seconds))
        return CLI_USAGE;
    if (!call->has_directories)
        return cli_exit_with(CLI_USAGE, "report needs --data with a scratch directory on each drive to measure.");
    int code = tune_call_plan(call);
    if (code >= 0)
        return code;
    if (!trial_init(&run.trial, call, call->host->directory_count) || !report_find_free_space(&run) ||
        !tune_call_check(call, &check))
        return tune_call_failed(call, CLI_USAGE);
    if (!cli_connect(&call->cli)) /* it connects to nothing; its event loop receives the signals */
        return CLI_FAILED;
    struct utc now = utc_format(io_wall_ms(call->cli.client.io) / 1000, 0, 0, "Z");
    run.report = (struct hardware_report){.host = call->host,
                                          .check = &check,
                                          .time = now.text,
                                          .backend = call->options.ring == TUNE_RING_FAILS ? "epoll" : "io_uring",
                                          .rounds = (int)rounds};
    report_schedule(&run, seconds);
    bool is_measured = report_measure(&run);
    cli_disconnect(&call->cli);
    return is_measured ? report_finish(&run) : tune_call_failed(call, CLI_FAILED);
}
