/* ringmain tune measure KEY: a private broker and `ringmain bench`, with and without one setting.
 *
 * Every run has a new broker and an empty log directory. The order of the two runs alternates from round to round, so
 * that a trend of the machine favors neither. The setting is changed through the record, so `ringmain tune undo`
 * restores it even if this process is killed. */
#include "io/base/prefix.h"
#include "net/tools/cli/tune/trial.h"
#include "net/tune/measurements.h"

struct measure {
    struct tune_call *call;
    struct sysfs files; /* this machine's */
    const struct tune_step *steps;
    int step_count;
    int64_t rounds, seconds;
    struct trial trial;
    struct tune_record record;
    struct tune_measurement result;
};

/* ---- rounds ------------------------------------------------------------------------------------------------------ */

static bool measure_run(struct measure *measure, struct tune_sample *sample)
{
    const struct tune_placement *placement = &measure->call->host->placements[0];
    int data_shards = placement->layout.data_shards;
    const struct trial_load load = {.data_shards = placement->broker->data_shards,
                                    .partitions = 2 * data_shards,
                                    .connections = 2 * data_shards,
                                    .in_flight = 4,
                                    .threads = 1 + data_shards / 32,
                                    .batch_bytes = 64 << 10,
                                    .seconds = (double)measure->seconds,
                                    .warm_up_seconds = (double)measure->seconds / 5};
    struct trial_result result = {0};
    bool is_measured = trial_run(&measure->trial, &load, &result);
    *sample = (struct tune_sample){.bytes_per_s = result.bytes_per_s, .p99_us = result.p99_us};
    return is_measured;
}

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
    if (!measure_find_steps(&measure, call->cli.words[1]) || !trial_init(&measure.trial, call, 1))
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
