/* ringmain tune measure KEY: a private broker and `ringmain bench`, with and without one setting.
 *
 * Every run has a new broker and an empty log directory. The order of the two runs alternates from round to round, so
 * that a trend of the machine favors neither. The setting is changed through the record, so `ringmain tune undo`
 * restores it even if this process is killed. */
#include "io/base/prefix.h"
#include "net/tools/cli/tune/tune.h"

#include "io/real/children.h"
#include "net/tune/measurements.h"

#include <errno.h>

enum { MEASURE_POLL_MS = 20, MEASURE_START_MS = 60000, MEASURE_STOP_MS = 30000, MEASURE_OUTPUT_BYTES = 1 << 20 };

struct measure {
    struct tune_call *call;
    struct sysfs files; /* this machine's */
    const struct tune_step *steps;
    int step_count;
    int64_t rounds, seconds;
    const char *scratch;
    struct tune_record record;
    struct tune_measurement result;
};

/* ---- one run ----------------------------------------------------------------------------------------------------- */

struct measure_listing {
    struct sysfs *files;
    const char *directory;
    struct names directories;
};

static bool measure_remove_entry(void *context, const char *name, bool is_directory)
{
    struct measure_listing *listing = context;
    const char *path = sysfs_format(listing->files, "%s/%s", listing->directory, name);
    if (fs_unlink(sysfs_files(), path) != ERR_OK && is_directory) /* a link is removed, not followed */
        names_add(&listing->directories, listing->files->arena, path);
    return true;
}

static enum err measure_remove_tree(struct sysfs *files, const char *directory)
{
    struct measure_listing listing = {.files = files, .directory = directory};
    enum err err = fs_list(sysfs_files(), directory, measure_remove_entry, &listing);
    for (int i = 0; err == ERR_OK && i < listing.directories.count; i++)
        err = measure_remove_tree(files, listing.directories.items[i]);
    return err == ERR_OK ? fs_remove_directory(sysfs_files(), directory) : err;
}

/* False: SIGINT or SIGTERM has arrived. */
static bool measure_pause(struct measure *measure)
{
    struct client *client = &measure->call->cli.client;
    client_pause(client, MEASURE_POLL_MS);
    return client->interrupts == 0 || tune_fail(measure->call->why, "The measurement was interrupted.");
}

static bool measure_child_failed(struct measure *measure, const char *what, const char *log)
{
    const char *text = (const char *)sysfs_read(&measure->files, log, MEASURE_OUTPUT_BYTES).data;
    struct names lines = names_split(measure->files.arena, text, "\n");
    return tune_fail(measure->call->why, "The %s failed: %s", what,
                     lines.count == 0 ? "it has printed nothing." : lines.items[lines.count - 1]);
}

/* The broker's address, or NULL. *broker becomes -1 if it has exited. */
static const char *measure_wait_for_broker(struct measure *measure, int *broker, const char *log)
{
    static const char marker[] = "Ringmain is ready on ";
    for (int waited_ms = 0; waited_ms < MEASURE_START_MS && *broker >= 0; waited_ms += MEASURE_POLL_MS) {
        const char *rest = sysfs_field(&measure->files, log, marker);
        if (rest != NULL && strstr(rest, ". ") != NULL)
            return sysfs_format(&measure->files, "%.*s", (int)(strstr(rest, ". ") - rest), rest);
        if (!measure_pause(measure))
            return NULL;
        *broker = child_is_running(*broker) ? *broker : -1;
    }
    measure_child_failed(measure, "start of the broker", log);
    return NULL;
}

static bool measure_parse(struct measure *measure, const char *log, struct tune_sample *sample)
{
    const char *text = (const char *)sysfs_read(&measure->files, log, MEASURE_OUTPUT_BYTES).data;
    const char *first = text == NULL ? NULL : strchr(text, '{'), *last = first == NULL ? NULL : strstr(first, "\n}");
    const struct json *report = last == NULL ? NULL : cli_json_parse(slice_of(first, (size_t)(last + 2 - first)));
    const struct json *group = json_at(json_get(report, "groups"), 0);
    const struct json *rate = json_get(group, "bytes_per_s"), *p99 = json_get(json_get(group, "latency"), "p99_us");
    *sample = (struct tune_sample){.bytes_per_s = json_as_double(rate), .p99_us = json_as_double(p99)};
    return (json_is_numeric(rate) && json_is_numeric(p99)) || measure_child_failed(measure, "benchmark", log);
}

static bool measure_bench(struct measure *measure, const char *address, struct tune_sample *sample)
{
    struct sysfs *files = &measure->files;
    const char *log = sysfs_format(files, "%s/bench.log", measure->scratch);
    const char *width = sysfs_format(files, "%d", 2 * measure->call->host->placements[0].layout.data_shards);
    const char *threads = sysfs_format(files, "%d", 1 + measure->call->host->placements[0].layout.data_shards / 32);
    const char *load =
        sysfs_format(files,
                     "bench produce --json --acks all --batch-bytes 65536 --in-flight 4 --bootstrap %s "
                     "--command-config /dev/null " /* the private broker needs none from the environment */
                     "--partitions %s --connections %s --threads %s --seconds %lld --warm-up %.1f",
                     address, width, width, threads, (long long)measure->seconds, (double)measure->seconds / 5);
    const char *words[32] = {0};
    struct names parts = names_split(files->arena, load, " ");
    if (files->arena->failed || parts.count == 0 || parts.count >= (int)COUNT_OF(words))
        return tune_fail(measure->call->why, "Out of memory.");
    memcpy(words, parts.items, (size_t)parts.count * sizeof *words);
    int bench = child_start(words, log);
    if (bench < 0)
        return tune_fail(measure->call->why, "Cannot start the benchmark: %s.", strerror(errno));
    while (child_is_running(bench)) {
        if (!measure_pause(measure)) {
            child_end(bench, 0);
            return false;
        }
    }
    return measure_parse(measure, log, sample);
}

static bool measure_run(struct measure *measure, struct tune_sample *sample)
{
    struct sysfs *files = &measure->files;
    char *why = measure->call->why;
    const char *log = sysfs_format(files, "%s/broker.log", measure->scratch);
    const char *words[] = {"start",
                           "--override",
                           "listeners=PLAINTEXT://127.0.0.1:0",
                           "--override",
                           "ringmain.metrics.enable=false",
                           "--override",
                           sysfs_format(files, "ringmain.shards=%d", measure->call->options.brokers[0].data_shards),
                           "--override",
                           sysfs_format(files, "log.dirs=%s/data", measure->scratch),
                           NULL};
    enum err err = fs_make_directory(sysfs_files(), measure->scratch);
    if (err != ERR_OK)
        return tune_fail(why, "Cannot create %s: %s.%s", measure->scratch, err_text(err),
                         err == ERR_EXISTS ? " It is left from a measurement that was killed; remove it." : "");
    int broker = child_start(words, log);
    if (broker < 0)
        tune_fail(why, "Cannot start the broker: %s.", strerror(errno));
    const char *address = broker < 0 ? NULL : measure_wait_for_broker(measure, &broker, log);
    bool is_measured = address != NULL && measure_bench(measure, address, sample);
    if (broker >= 0) {
        child_stop(broker);
        child_end(broker, MEASURE_STOP_MS);
    }
    err = measure_remove_tree(files, measure->scratch);
    return is_measured && (err == ERR_OK || tune_fail(why, "Cannot remove %s: %s.", measure->scratch, err_text(err)));
}

/* ---- rounds ------------------------------------------------------------------------------------------------------ */

static bool measure_has_no_refusal(const struct tune_results *results, char why[WHY_SIZE])
{
    for (int i = 0; i < results->count; i++)
        if (results->items[i].outcome == TUNE_REFUSED)
            return tune_fail(why, "The kernel refused to set %s to %s: %s.", results->items[i].path,
                             results->items[i].to, strerror(results->items[i].error));
    return true;
}

static bool measure_differs(const struct tune_step *step)
{
    return step->state == TUNE_STEP_CHANGE || step->state == TUNE_STEP_HELD;
}

static bool measure_run_with_setting(struct measure *measure, struct tune_sample *sample)
{
    struct tune_record *record = &measure->record;
    struct tune_results applied = {0}, undone = {0};
    char *why = measure->call->why;
    const char *profile = record->profile;
    bool was_complete = record->is_complete;
    int first = record->entry_count;
    record->profile = profile == NULL ? measure->call->profile.name : profile;
    record->is_complete = false;
    bool is_measured = tune_record_save(record, why);
    for (int i = 0; is_measured && i < measure->step_count; i++)
        is_measured =
            !measure_differs(&measure->steps[i]) || tune_apply_step(record, &measure->steps[i], &applied, why);
    is_measured = is_measured && measure_has_no_refusal(&applied, why) && measure_run(measure, sample);
    record->profile = profile;
    record->is_complete = was_complete;
    return tune_undo(record, first, &undone, why) && measure_has_no_refusal(&undone, why) && is_measured;
}

static bool measure_rounds(struct measure *measure)
{
    struct tune_measurement *result = &measure->result;
    for (int i = 0; i < measure->step_count; i++)
        if (tune_record_find(&measure->record, measure->steps[i].path) != NULL)
            return tune_fail(measure->call->why, "%s has been applied. Run `ringmain tune undo` first.",
                             measure->steps[i].path);
    if (!measure->call->is_json)
        printf("ROUND  MB/S WITHOUT  MB/S WITH  P99 US WITHOUT  P99 US WITH\n");
    for (int i = 0; i < measure->rounds; i++, result->rounds++) {
        struct tune_sample *without = &result->without[i], *with = &result->with[i];
        if (i % 2 == 0 ? !measure_run(measure, without) || !measure_run_with_setting(measure, with)
                       : !measure_run_with_setting(measure, with) || !measure_run(measure, without))
            return false;
        if (!measure->call->is_json)
            printf("%5d  %12.1f  %9.1f  %14.0f  %11.0f\n", i + 1, without->bytes_per_s / 1e6, with->bytes_per_s / 1e6,
                   without->p99_us, with->p99_us);
        fflush(stdout);
    }
    return true;
}

/* ---- preparation ------------------------------------------------------------------------------------------------- */

static bool measure_is_named(struct measure *measure, const struct tune_rule *rule, const char *key)
{
    return strcmp(rule->key, key) == 0 || strcmp(sysfs_basename(rule->path), key) == 0 ||
           strcmp(tune_path_name(measure->files.arena, rule->path), key) == 0;
}

static bool measure_find_steps(struct measure *measure, const char *key)
{
    const struct tune_plan *plan = &measure->call->plan;
    char *why = measure->call->why;
    for (int i = 0, length; i < plan->step_count; i += length) {
        length = tune_plan_rule_length(plan, i);
        if (!measure_is_named(measure, plan->steps[i].rule, key))
            continue;
        if (measure->steps != NULL)
            return tune_fail(why, "'%s' may mean %s or %s. Give one of these.", key, measure->steps->rule->key,
                             plan->steps[i].rule->key);
        measure->steps = &plan->steps[i];
        measure->step_count = length;
    }
    if (measure->steps == NULL)
        return tune_fail(why,
                         "The profile has no setting '%s' for this machine. See `ringmain tune list --profile %s`.",
                         key, measure->call->profile.name);
    const char *path = measure->steps->path;
    if (string_starts_with(path, "/proc/irq/") || string_starts_with(path, "/sys/class/net/"))
        return tune_fail(why, "The benchmark runs over loopback, so it cannot measure a setting of a NIC. Run "
                              "`ringmain bench` on another machine.");
    for (int i = 0; i < measure->step_count; i++)
        if (measure_differs(&measure->steps[i]))
            return true;
    return tune_fail(why, "%s: %s", key,
                     measure->steps->state == TUNE_STEP_IN_EFFECT
                         ? "It is already in effect. If a profile has set it, run `ringmain tune undo` first."
                         : measure->steps->why);
}

/* A broker would take a directory inside its log directory for a partition. */
static bool measure_find_scratch(struct measure *measure)
{
    struct tune_host *host = measure->call->host;
    const char *directory = host->directories[0].path;
    if (sysfs_exists(&host->sysfs, "%s/meta.properties", directory))
        return tune_fail(measure->call->why,
                         "%s is a broker's log directory. Give another directory on the same drive with --data.",
                         directory);
    measure->scratch = sysfs_format(&host->sysfs, "%s%s/ringmain-measure", host->sysfs.root, directory);
    return strchr(measure->scratch, ',') == NULL || /* log.dirs is a list */
           tune_fail(measure->call->why, "The name of the directory must not contain a comma.");
}

static void measure_print_verdict(struct measure *measure)
{
    const struct tune_rule *rule = measure->steps->rule;
    enum tune_verdict verdict = tune_measurement_judge(&measure->result);
    bool is_used = verdict == TUNE_VERDICT_BETTER || (verdict == TUNE_VERDICT_SAME && !rule->needs_gain);
    if (measure->call->is_json) {
        cli_print_json(tune_measurement_json(cli_json_arena(), rule, &measure->result));
        return;
    }
    printf("%s = %s %s, so `ringmain tune apply` %s it.\nThe result is kept in %s.\n", rule->key, rule->text,
           verdict == TUNE_VERDICT_BETTER  ? "was better in every round"
           : verdict == TUNE_VERDICT_WORSE ? "was worse in every round"
                                           : "made no consistent difference",
           is_used ? "sets" : "skips", tune_measurement_path(&measure->files, rule));
}

int tune_measure_action(struct tune_call *call)
{
    struct measure measure = {.call = call, .files = {.root = "", .arena = &call->arena}, .rounds = 6, .seconds = 3};
    if (!cli_number_in("--rounds", call->rounds, TUNE_ROUNDS_MIN, TUNE_ROUNDS_MAX, &measure.rounds) ||
        !cli_number_in("--seconds", call->seconds, 1, 3600, &measure.seconds))
        return CLI_USAGE;
    int code = tune_call_plan(call);
    if (code >= 0)
        return code;
    if (!measure_find_steps(&measure, call->cli.words[1]) || !measure_find_scratch(&measure))
        return tune_call_failed(call, CLI_USAGE);
    if (!cli_connect(&call->cli)) /* it connects to nothing; its event loop receives the signals */
        return CLI_FAILED;
    struct sysfs *sysfs = &call->host->sysfs;
    bool is_done = tune_record_open(sysfs, &measure.record, call->why) && measure_rounds(&measure) &&
                   tune_measurement_store(sysfs, measure.steps->rule, &measure.result, call->why);
    tune_record_close(&measure.record);
    cli_disconnect(&call->cli);
    if (!is_done)
        return tune_call_failed(call, CLI_FAILED);
    measure_print_verdict(&measure);
    return CLI_OK;
}
