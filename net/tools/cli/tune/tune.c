/* ringmain tune: its arguments, and the actions that only print profiles. */
#include "net/tools/cli/tune/tune.h"

#include "io/real/mem_real.h"
#include "net/tools/cli/local_node.h"
#include "net/tools/cli/table.h"
#include "net/tune/export.h"
#include "net/tune/value.h"

enum { TUNE_MEMORY_BYTES = 256 << 20 };
enum { TUNE_EXIT_CHECK_USAGE = 64 }; /* for `check`, 2 means that the broker cannot run */

static const char tune_examples[] = "  ringmain tune check --data /nvme0 --data /nvme1\n"
                                    "  sudo ringmain tune apply --profile latency\n"
                                    "  sudo ringmain tune measure wbt_lat_usec --data /nvme0/scratch\n"
                                    "  ringmain tune report --data /nvme0/scratch --data /nvme1/scratch\n"
                                    "  ringmain tune print --as sysctl\n"
                                    "  sudo ringmain tune undo\n";

int tune_call_failed(const struct tune_call *call, int code)
{
    cli_error("%s", call->why);
    return code;
}

static int tune_out_of_memory(void)
{
    cli_out_of_memory();
    return CLI_FAILED;
}

/* Without --profile, a profile that has been applied stays in use. */
int tune_call_plan(struct tune_call *call)
{
    struct tune_record record;
    const char *name = call->options.profile;
    if ((call->host = tune_host_read(&call->arena, &call->options)) == NULL)
        return tune_out_of_memory();
    if (name == NULL && tune_record_read(&call->host->sysfs, &record, call->why))
        name = record.profile;
    if (!tune_profile_load(&call->arena, name == NULL ? "auto" : name, call->host->fitting_profile, &call->profile,
                           call->why) ||
        !tune_plan_create(call->host, &call->profile, &call->plan, call->why))
        return tune_call_failed(call, CLI_USAGE);
    return -1;
}

/* ---- list and print ---------------------------------------------------------------------------------------------- */

static int tune_list_settings(struct tune_call *call)
{
    struct json *settings = cli_json_array();
    for (int i = 0; i < call->profile.rule_count; i++) {
        const struct tune_rule *rule = &call->profile.rules[i];
        if (!call->is_json)
            printf("%s%s = %s\n", rule->needs_gain ? "?" : rule->is_optional ? "-" : "", rule->key, rule->text);
        json_push(settings, CLI_JSON_OBJECT({"setting", cli_json_word(rule->key)}, {"value", cli_json_word(rule->text)},
                                            {"optional", json_new_bool(rule->is_optional)},
                                            {"needs_measurement", json_new_bool(rule->needs_gain)},
                                            {"reason", cli_json_word(rule->reason)}));
    }
    if (call->is_json)
        cli_print_json(CLI_JSON_OBJECT({"profile", cli_json_word(call->profile.name)},
                                       {"description", cli_json_word(call->profile.description)},
                                       {"settings", settings}));
    return CLI_OK;
}

static int tune_list_profiles(struct tune_call *call)
{
    const char *fitting = call->host->fitting_profile;
    struct tune_record record;
    struct tune_profile profile;
    if (!tune_record_read(&call->host->sysfs, &record, call->why))
        return tune_call_failed(call, CLI_FAILED);
    struct json *profiles = cli_json_array();
    const struct cli_table table = {.widths = {-9}};
    if (!call->is_json)
        CLI_ROW(&table, "PROFILE", "DESCRIPTION");
    for (int i = 0; i < tune_builtin_count; i++) {
        if (!tune_profile_load(&call->arena, tune_builtins[i].name, fitting, &profile, call->why))
            return tune_call_failed(call, CLI_FAILED);
        if (!call->is_json)
            CLI_ROW(&table, profile.name, profile.description);
        json_push(profiles, CLI_JSON_OBJECT({"name", cli_json_word(profile.name)},
                                            {"description", cli_json_word(profile.description)}));
    }
    if (call->is_json)
        cli_print_json(CLI_JSON_OBJECT({"profiles", profiles}, {"auto", cli_json_word(fitting)},
                                       {"applied", cli_json_word(record.profile)}));
    else
        printf("\nOn this machine, auto means %s. The applied profile is %s.\n", fitting,
               record.profile == NULL ? "none" : tune_printable(&call->arena, record.profile));
    return CLI_OK;
}

static int tune_list_action(struct tune_call *call)
{
    if (call->options.profile == NULL) {
        call->host = tune_host_read(&call->arena, &call->options);
        return call->host == NULL ? tune_out_of_memory() : tune_list_profiles(call);
    }
    int code = tune_call_plan(call);
    return code >= 0 ? code : tune_list_settings(call);
}

static int tune_print_action(struct tune_call *call)
{
    int code = tune_call_plan(call);
    if (code >= 0)
        return code;
    const char *text = tune_export(call->host, &call->profile, &call->plan, call->format == NULL ? "" : call->format);
    if (call->arena.failed)
        return tune_out_of_memory();
    if (text == NULL)
        return cli_exit_with(CLI_USAGE, "print needs --as sysctl, --as udev, --as tuned or --as sh.");
    if (call->is_json)
        cli_print_json(CLI_JSON_OBJECT({"profile", cli_json_word(call->profile.name)},
                                       {"format", cli_json_word(call->format)}, {"text", cli_json_word(text)}));
    else
        fputs(text, stdout);
    return CLI_OK;
}

/* ---- arguments --------------------------------------------------------------------------------------------------- */

static bool tune_is_limit(const char *option, const char *text)
{
    int64_t number;
    return text == NULL || strcmp(text, "unlimited") == 0 || cli_number_in(option, text, 0, INT64_MAX, &number);
}

static bool tune_check_arguments(struct tune_call *call, const struct tune_arguments *arguments, int64_t *shards)
{
    struct tune_options *options = &call->options;
    struct fs_info info;
    /* An empty --root, as from a shell variable that is not set, must not mean this machine. */
    if (options->root != NULL && (fs_info(sysfs_files(), options->root, &info) != ERR_OK || !info.is_directory))
        return cli_error("--root needs a directory, not '%s'.", options->root);
    options->root = options->root == NULL ? "" : options->root;
    return cli_number_in("--shards", arguments->shards, 0, LAYOUT_SHARDS_MAX, shards) &&
           tune_is_limit("--open-files", options->open_files) && tune_is_limit("--locked-memory", options->locked_kib);
}

#define TUNE_BROKERS " --config --env --data --shards "
#define TUNE_LIMITS  " --open-files --locked-memory "
#define TUNE_RUNS    " --rounds --seconds "

static const struct tune_subcommand {
    struct cli_subcommand row;
    int (*run)(struct tune_call *call);
    enum { NO_BROKERS, PRIVATE_BROKER, ANY_BROKERS } needs;
} tune_subcommands[] = {
    {{"list", "", "List the profiles, or the settings of the one given with --profile.", "--profile --root",
      .ignored = "--quiet --as" TUNE_BROKERS TUNE_LIMITS TUNE_RUNS},
     tune_list_action,
     NO_BROKERS},
    {{"layout", "", "Show the role of each CPU, and the NUMA nodes of the drives and NICs.", "--root" TUNE_BROKERS,
      .ignored = "--profile --quiet --as" TUNE_LIMITS TUNE_RUNS},
     tune_layout_action,
     ANY_BROKERS},
    {{"check", "", "Report what should be changed, and whether threads and interrupts follow the layout.",
      "--profile --root --quiet" TUNE_BROKERS TUNE_LIMITS, .ignored = "--as" TUNE_RUNS,
      .description = "It exits with 0 if nothing needs to change, 1 if performance suffers or something could not\n"
                     "be checked, 2 if the broker cannot run safely, and 64 for wrong usage."},
     tune_check_action,
     ANY_BROKERS},
    {{"apply", "", "Apply a profile until the next boot, and record the old values.",
      "--profile --root --dry-run" TUNE_BROKERS, .ignored = "--quiet --as" TUNE_LIMITS TUNE_RUNS,
      .description = "It exits with 3 if the kernel refused some settings."},
     tune_apply_action,
     ANY_BROKERS},
    {{"drift", "", "List the applied settings that have changed since, and exit with 1 if there are any.", "--root",
      .ignored = "--profile --quiet --as" TUNE_BROKERS TUNE_LIMITS TUNE_RUNS},
     tune_drift_action,
     NO_BROKERS},
    {{"undo", "", "Restore the recorded values, except those that drift lists.", "--root",
      .ignored = "--profile --quiet --as" TUNE_BROKERS TUNE_LIMITS TUNE_RUNS},
     tune_undo_action,
     NO_BROKERS},
    {{"print", "", "Print a profile for sysctl.d, udev, TuneD or the shell.", "--profile --root --as" TUNE_BROKERS,
      .ignored = "--quiet" TUNE_LIMITS TUNE_RUNS},
     tune_print_action,
     ANY_BROKERS},
    {{"measure", "KEY", "Run a benchmark with and without the setting KEY, and keep the result.",
      "--profile --root" TUNE_BROKERS TUNE_RUNS, .ignored = "--quiet --as" TUNE_LIMITS},
     tune_measure_action,
     PRIVATE_BROKER},
    {{"report", "", "Measure the drives, and a broker from one shard up to all. It takes about ten minutes.",
      "--profile --root" TUNE_BROKERS TUNE_LIMITS TUNE_RUNS, .ignored = "--quiet --as"},
     tune_report_action,
     PRIVATE_BROKER},
};

static int tune_run(struct tune_call *call, struct tune_arguments *arguments)
{
    const struct tune_subcommand *subcommand = &tune_subcommands[call->cli.subcommand];
    int64_t shards = 0;
    call->has_directories = arguments->directory_count > 0;
    arguments->starts_private_broker = subcommand->needs == PRIVATE_BROKER;
    if (!tune_check_arguments(call, arguments, &shards) ||
        (subcommand->needs != NO_BROKERS && !tune_find_brokers(call, arguments, (int)shards)))
        return CLI_USAGE;
    return subcommand->run(call);
}

int tune_command(int argc, char **argv)
{
    struct tune_arguments arguments = {0};
    struct tune_call call = {.options = {.brokers = &(struct tune_broker){0}, .broker_count = 1}};
    const struct cli_option options[] = {
        {"--profile", "NAME|FILE", "Use this profile (default: the applied one, or auto, which picks by hardware).",
         .texts = &call.options.profile},
        {"--config", "FILE", "Plan for the broker with this file (default: those in /etc/ringmain).",
         .texts = &arguments.config},
        LOCAL_NODE_ENV_OPTION(&arguments.reads_variables),
        {"--data", "DIRECTORY", "Use the drives of this directory instead of those of log.dirs. May be repeated.",
         .texts = arguments.directories, .count = &arguments.directory_count},
        {"--shards", "N", "Assume N data shards.", .texts = &arguments.shards},
        {"--open-files", "N", "Assume this limit of open files instead of this process's.",
         .texts = &call.options.open_files},
        {"--locked-memory", "KIB", "Assume this limit of locked memory, a number or unlimited.",
         .texts = &call.options.locked_kib},
        {"--quiet", NULL, "check: print only what should be changed.", .flag = &call.is_quiet},
        {"--dry-run", NULL, "apply: print the plan and change nothing.", .flag = &call.is_dry_run},
        {"--as", "FORMAT", "print: use the format sysctl, udev, tuned or sh.", .texts = &call.format},
        {"--rounds", "N", "measure, report: repeat each run N times (default 6 and 3).", .texts = &call.rounds},
        {"--seconds", "S", "measure, report: let each run take S seconds (default 3 for measure).",
         .texts = &call.seconds},
        {"--root", "DIRECTORY", "Work on a copy of a machine's /proc and /sys in this directory.",
         .texts = &call.options.root},
        {"--json", NULL, "Print the result as one JSON document.", .flag = &call.is_json},
    };
    call.cli = (struct cli){.usage = "ringmain tune SUBCOMMAND [OPTION]...\n\n"
                                     "Tunes the kernel of this machine for a broker, by profile.",
                            .examples = tune_examples,
                            CLI_OPTIONS(options),
                            CLI_SUBCOMMANDS(tune_subcommands),
                            .local = true,
                            .catch_signals = true};
    int code = cli_parse(&call.cli, argc, argv);
    struct mem *mem = code >= 0 ? NULL : mem_real_open(TUNE_MEMORY_BYTES);
    if (mem != NULL) {
        arena_init(&call.arena, mem, TUNE_MEMORY_BYTES);
        code = tune_run(&call, &arguments);
        arena_fini(&call.arena);
        mem_real_close(mem);
    } else if (code < 0) {
        code = tune_out_of_memory();
    }
    bool is_check = call.cli.word_count > 0 && strcmp(call.cli.words[0], "check") == 0;
    return is_check && code == CLI_USAGE && !call.has_checked ? TUNE_EXIT_CHECK_USAGE : code;
}
