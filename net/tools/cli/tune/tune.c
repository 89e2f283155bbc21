/* ringmain tune: its arguments, and the actions that only print profiles. */
#include "net/tools/cli/tune/tune.h"

#include "core/config/config.h"
#include "io/real/mem_real.h"
#include "net/tools/cli/local_node.h"
#include "net/tools/cli/table.h"
#include "net/tune/export.h"
#include "net/tune/value.h"

#define TUNE_DEFAULT_CONFIG    "/etc/ringmain/ringmain.properties"
#define TUNE_DEFAULT_DIRECTORY "/var/lib/ringmain"

enum { TUNE_MEMORY_BYTES = 256 << 20, TUNE_CONFIG_BYTES = 1 << 20 };
enum { TUNE_EXIT_CHECK_USAGE = 64 }; /* for `check`, 2 means that the broker cannot run */

static const char tune_usage[] =
    "ringmain tune list|check|apply|drift|undo|print|measure [OPTION]...\n"
    "\n"
    "Tunes the kernel of this machine for a broker, by profile.\n"
    "\n"
    "  list     List the profiles, or the settings of the one given with --profile.\n"
    "  check    Report what should be changed, and the broker's layout. It changes nothing.\n"
    "  apply    Apply a profile until the next boot, and record the old values.\n"
    "  drift    List the applied settings that have changed since.\n"
    "  undo     Restore the recorded values, except those that have changed since.\n"
    "  print    Print a profile for sysctl.d, udev, TuneD or the shell.\n"
    "  measure  Run a benchmark with and without the setting KEY, and keep the result.\n"
    "\n"
    "check exits with 0 if nothing needs to change, 1 if performance suffers or something could not be\n"
    "checked, 2 if the broker cannot run safely, and 64 for wrong usage. drift exits with 1 if it finds any.\n"
    "apply exits with 3 if the kernel refused some settings.";

static const char tune_examples[] = "  ringmain tune check --data /nvme0 --data /nvme1\n"
                                    "  sudo ringmain tune apply --profile latency\n"
                                    "  sudo ringmain tune measure wbt_lat_usec --data /nvme0/scratch\n"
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

struct tune_arguments {
    const char *directories[CLI_REPEAT_MAX];
    const char *config, *shards;
    bool reads_variables;
};

/* Other keys may be valid only with what a start adds, such as --join and the values of config providers. */
static void tune_keep_used_settings(struct config_settings *settings)
{
    static const char *const keys[] = {"log.dirs",
                                       "log.dir",
                                       "metadata.log.dir",
                                       "ringmain.shards",
                                       "ringmain.slow.lane.threads",
                                       "ringmain.memory.bytes",
                                       "ringmain.pin.threads"};
    int kept = 0;
    for (int i = 0; i < settings->count; i++)
        for (size_t k = 0; k < COUNT_OF(keys); k++)
            if (strcmp(settings->items[i].name, keys[k]) == 0)
                settings->items[kept++] = settings->items[i];
    settings->count = kept;
}

/* Takes from the broker's configuration what the command line has not given. False: it is not valid. */
static bool tune_use_settings(struct tune_call *call, struct config_settings *settings)
{
    struct config_problems problems = {0};
    const struct broker_config *config = NULL;
    tune_keep_used_settings(settings);
    if (config_load(&(struct config_layers){.node = settings}, &call->arena, &problems, &config) != ERR_OK)
        return false;
    struct tune_options *options = &call->options;
    if (options->directory_count == 0) {
        options->directories = config->log_dirs_parsed;
        options->directory_count = config->log_dir_count;
        options->metadata_directory = config->metadata_dir;
    }
    if (options->data_shards <= 0)
        options->data_shards = (int)MIN((size_t)config->ringmain_shards, LAYOUT_SHARDS_MAX);
    options->job_threads = config->ringmain_slow_lane_threads;
    options->memory_bytes = config->ringmain_memory_bytes;
    options->is_unpinned = !config->ringmain_pin_threads;
    return true;
}

static bool tune_read_config(struct tune_call *call, struct sysfs *sysfs, const char *path)
{
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    struct slice text = sysfs_read(sysfs, path, TUNE_CONFIG_BYTES);
    if (slice_is_null(text))
        return tune_fail(call->why, "Cannot read %s: %s.", path, strerror(sysfs->error));
    if (config_parse_properties(text, &call->arena, &settings, &problems) != ERR_OK ||
        !tune_use_settings(call, &settings))
        return tune_fail(call->why, "%s is not valid. `ringmain start --check %s` shows why.", path, path);
    return true;
}

static bool tune_read_source(struct tune_call *call, const struct settings_source *source)
{
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    return (settings_read(sysfs_files(), source, &call->arena, &settings, &problems) == ERR_OK &&
            tune_use_settings(call, &settings)) ||
           tune_fail(call->why, "The node's configuration is not valid. `ringmain start --env --check` shows why.");
}

/* The packaged configuration may be readable only by root and the broker, which must not prevent a check. */
static bool tune_find_broker(struct tune_call *call, struct tune_arguments *arguments)
{
    struct sysfs here = {.root = "", .arena = &call->arena},
                 tuned = {.root = call->options.root, .arena = &call->arena};
    struct settings_source source = {.file = arguments->config};
    bool is_read;
    if (arguments->config != NULL && !arguments->reads_variables)
        is_read = tune_read_config(call, &here, arguments->config);
    else if (local_node_choose(&call->arena, arguments->reads_variables, &source))
        is_read = tune_read_source(call, &source);
    else
        is_read = !sysfs_exists(&tuned, TUNE_DEFAULT_CONFIG) || tune_read_config(call, &tuned, TUNE_DEFAULT_CONFIG);
    if (!is_read && (arguments->config != NULL || arguments->reads_variables))
        return cli_error("%s", call->why);
    if (!is_read) {
        cli_error("%s It is not used.", call->why);
        if (call->options.directory_count == 0)
            call->options.config_error = sysfs_format(&here, "%s", call->why);
    }
    if (call->options.directory_count == 0)
        arguments->directories[call->options.directory_count++] =
            sysfs_exists(&tuned, TUNE_DEFAULT_DIRECTORY) ? TUNE_DEFAULT_DIRECTORY : sysfs_resolve(&here, ".");
    return true;
}

static bool tune_is_limit(const char *option, const char *text)
{
    int64_t number;
    return text == NULL || strcmp(text, "unlimited") == 0 || cli_number_in(option, text, 0, INT64_MAX, &number);
}

static bool tune_check_arguments(struct tune_call *call, const struct tune_arguments *arguments)
{
    struct tune_options *options = &call->options;
    struct fs_info info;
    int64_t shards = 0;
    /* An empty --root, as from a shell variable that is not set, must not mean this machine. */
    if (options->root != NULL && (fs_info(sysfs_files(), options->root, &info) != ERR_OK || !info.is_directory))
        return cli_error("--root needs a directory, not '%s'.", options->root);
    options->root = options->root == NULL ? "" : options->root;
    if (!cli_number_in("--shards", arguments->shards, 0, LAYOUT_SHARDS_MAX, &shards))
        return false;
    options->data_shards = (int)shards;
    return tune_is_limit("--open-files", options->open_files) && tune_is_limit("--locked-memory", options->locked_kib);
}

static int tune_run(struct tune_call *call, struct tune_arguments *arguments)
{
    static const struct {
        const char *name;
        int (*run)(struct tune_call *call);
        int words;
        bool needs_broker;
    } actions[] = {{"list", tune_list_action, 1, false},     {"check", tune_check_action, 1, true},
                   {"apply", tune_apply_action, 1, true},    {"drift", tune_drift_action, 1, false},
                   {"undo", tune_undo_action, 1, false},     {"print", tune_print_action, 1, true},
                   {"measure", tune_measure_action, 2, true}};
    for (size_t i = 0; i < COUNT_OF(actions); i++) {
        if (call->cli.word_count != actions[i].words || strcmp(call->cli.words[0], actions[i].name) != 0)
            continue;
        if (call->is_dry_run && actions[i].run != tune_apply_action)
            return cli_exit_with(CLI_USAGE,
                                 "Only apply has --dry-run. `ringmain tune drift` shows what undo would leave alone.");
        if (!tune_check_arguments(call, arguments) || (actions[i].needs_broker && !tune_find_broker(call, arguments)))
            return CLI_USAGE;
        return actions[i].run(call);
    }
    return cli_misused(&call->cli);
}

int tune_command(int argc, char **argv)
{
    struct tune_arguments arguments = {0};
    struct tune_call call = {.options.directories = arguments.directories};
    const struct cli_option options[] = {
        {"--profile", "NAME|FILE", "Use this profile (default: the applied one, or auto, which picks by hardware).",
         .texts = &call.options.profile},
        {"--config", "FILE", "Read log.dirs and the shards from this file (default " TUNE_DEFAULT_CONFIG ").",
         .texts = &arguments.config},
        LOCAL_NODE_ENV_OPTION(&arguments.reads_variables),
        {"--data", "DIRECTORY", "Tune the drives of this log directory instead. May be repeated.",
         .texts = arguments.directories, .count = &call.options.directory_count},
        {"--shards", "N", "Assume N data shards.", .texts = &arguments.shards},
        {"--open-files", "N", "check: assume this limit instead of this process's.", .texts = &call.options.open_files},
        {"--locked-memory", "KIB", "check: likewise, a number or unlimited.", .texts = &call.options.locked_kib},
        {"--quiet", NULL, "check: print only what should be changed.", .flag = &call.is_quiet},
        {"--dry-run", NULL, "apply: print the plan and change nothing.", .flag = &call.is_dry_run},
        {"--as", "FORMAT", "print: sysctl, udev, tuned or sh.", .texts = &call.format},
        {"--rounds", "N", "measure: run N times with and without the setting (default 6).", .texts = &call.rounds},
        {"--seconds", "S", "measure: let each run take S seconds (default 3).", .texts = &call.seconds},
        {"--root", "DIRECTORY", "Work on a copy of a machine's /proc and /sys in this directory.",
         .texts = &call.options.root},
        {"--json", NULL, "Print the result as one JSON document.", .flag = &call.is_json},
    };
    call.cli = (struct cli){
        .usage = tune_usage, .examples = tune_examples, CLI_OPTIONS(options), .local = true, .catch_signals = true};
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
