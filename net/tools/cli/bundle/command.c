/* `ringmain bundle`: its options, and what a running broker and the system's tools contribute. */
#include "io/real/capture.h"
#include "io/real/terminal.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/bundle/bundle.h"
#include "net/tools/cli/local_node.h"
#include "net/tools/cli/profile/store.h"
#include "net/client/http.h"

#include <sys/stat.h>
#include <time.h>

#define BUNDLE_DEFAULT_CONFIG "/etc/ringmain/ringmain.properties"
#define BUNDLE_WORDS(...)     ((const char *const[]){__VA_ARGS__, NULL})

enum { BUNDLE_RUN_TIMEOUT_MS = 60000 };

struct bundle_options {
    const char *file; /* NULL: none, or that of the container's node */
    const char *output, *metrics, *log, *unit, *interval;
    const char *dirs[CLI_REPEAT_MAX];
    int dir_count;
    int64_t interval_ms;
    bool reads_variables;
    char output_text[64];
};

static void bundle_add_output(struct bundle *bundle, const char *name, const char *const *words)
{
    bundle_run(bundle, words, BUNDLE_RUN_TIMEOUT_MS);
    bundle_finish_entry(bundle, name);
}

/* For a command that exits with 1 when its JSON document has findings, which is no failure here. */
static void bundle_add_findings(struct bundle *bundle, const char *name, const char *const *words)
{
    bundle_run(bundle, words, BUNDLE_RUN_TIMEOUT_MS);
    struct json_span root;
    struct json_fault fault;
    if (json_scan(slice_of(bundle->data, bundle->length), &root, &fault))
        bundle->note[0] = '\0';
    bundle_finish_entry(bundle, name);
}

static bool bundle_add_page(struct bundle *bundle, const char *name, const char *address, const char *path)
{
    struct arena arena;
    struct slice body;
    arena_init(&arena, bundle->cli->arena.mem, bundle->cli->arena.limit);
    enum err err = http_get(&bundle->cli->client, address, path, &arena, &body);
    if (err == ERR_OK) {
        bundle->length = MIN(body.length, bundle->capacity);
        memcpy(bundle->data, body.data, bundle->length);
        if (bundle->length < body.length)
            bundle_note(bundle, "It was truncated at %d MiB.", (int)(bundle->capacity >> 20));
    } else {
        bundle_note(bundle, "%s", bundle->cli->client.why);
    }
    arena_fini(&arena);
    bundle_finish_entry(bundle, name);
    return err == ERR_OK;
}

static void bundle_add_monitoring(struct bundle *bundle, const struct bundle_options *options)
{
    if (!bundle_add_page(bundle, "broker/metrics-1.txt", options->metrics, "/metrics"))
        return;
    client_pause(&bundle->cli->client, (int)options->interval_ms);
    bundle_add_page(bundle, "broker/metrics-2.txt", options->metrics, "/metrics");
    bundle_add_page(bundle, "broker/slow.json", options->metrics, "/slow");
    bundle_add_page(bundle, "broker/node.json", options->metrics, "/api/node");
}

/* Each command is a process of its own, so that it is exactly what an operator would run. The first one needs
 * nothing but a response of the broker; without that the others are left out. */
static void bundle_add_cluster(struct bundle *bundle)
{
    static const char *const commands[][3] = {
        {"cluster/features.json", "features", "describe"},
        {"cluster/describe.json", "cluster", "describe"},
        {"cluster/voters.json", "cluster", "voters"},
        {"cluster/topics.json", "topic", "describe"},
        {"cluster/log-dirs.json", "log-dirs", "describe"},
        {"cluster/groups.json", "group", "list"},
        {"cluster/lag.json", "group", "lag"},
        {"cluster/quotas.json", "quota", "describe"},
    };
    struct cli *cli = bundle->cli;
    char timeout[16];
    snprintf(timeout, sizeof timeout, "%d", cli->client.timeout_ms);
    for (size_t i = 0; i < COUNT_OF(commands); i++) {
        bundle_run(bundle,
                   BUNDLE_WORDS(CAPTURE_THIS_PROGRAM, commands[i][1], commands[i][2], "--json", "--timeout", timeout,
                                "--profile", PROFILE_NONE, "--bootstrap", cli->bootstrap,
                                "--command-config", /* /dev/null keeps $RINGMAIN_COMMAND_CONFIG from applying */
                                cli->command_config == NULL ? "/dev/null" : cli->command_config),
                   BUNDLE_RUN_TIMEOUT_MS);
        bool is_unreachable = i == 0 && bundle->note[0] != '\0';
        if (is_unreachable)
            snprintf(bundle->note, sizeof bundle->note,
                     "The broker at %.300s does not respond, so cluster/ has nothing else.", cli->bootstrap);
        bundle_finish_entry(bundle, commands[i][0]);
        if (is_unreachable)
            return;
    }
}

static void bundle_add_logs(struct bundle *bundle, const struct bundle_options *options)
{
    if (options->log != NULL)
        bundle_append_tail(bundle, options->log);
    else /* the newest lines first, so that the limit on an entry's size drops the oldest */
        bundle_run(bundle,
                   BUNDLE_WORDS("journalctl", "--no-pager", "--reverse", "--output=short-iso-precise", "--since=-24h",
                                "--unit", options->unit),
                   BUNDLE_RUN_TIMEOUT_MS);
    bundle_finish_entry(bundle, "broker/log.txt");
}

static void bundle_add_storage(struct bundle *bundle, const struct bundle_options *options)
{
    const struct broker_config *config = bundle->config;
    if (options->dir_count > 0) {
        bundle_add_log_dirs(bundle, options->dirs, options->dir_count);
        bundle_add_metadata(bundle, options->dirs[0]);
    } else if (config != NULL) {
        bundle_add_log_dirs(bundle, config->log_dirs_parsed, config->log_dir_count);
        bundle_add_metadata(bundle, config->metadata_dir);
    } else {
        bundle_note(bundle, "The log directories are unknown. Give a valid configuration file, or --log-dir.");
        bundle_finish_entry(bundle, "storage/");
    }
}

static void bundle_add_machine(struct bundle *bundle, const struct bundle_options *options)
{
    const char *check[8] = {CAPTURE_THIS_PROGRAM, "tune", "check", "--json"}, **next = &check[4];
    if (options->reads_variables)
        *next++ = "--env";
    if (options->file != NULL) {
        *next++ = "--config";
        *next = options->file;
    }
    bundle_add_findings(bundle, "system/tune-check.json", check);
    bundle_add_findings(bundle, "system/tune-drift.json",
                        BUNDLE_WORDS(CAPTURE_THIS_PROGRAM, "tune", "drift", "--json"));
    bundle_add_output(
        bundle, "system/drives.txt",
        BUNDLE_WORDS("lsblk", "--output", "NAME,TYPE,SIZE,ROTA,SCHED,RQ-SIZE,MODEL,REV,FSTYPE,MOUNTPOINT"));
    bundle_add_output(bundle, "system/free-space.txt", BUNDLE_WORDS("df", "--local", "--output"));
    bundle_add_output(bundle, "system/sockets.txt", BUNDLE_WORDS("ss", "--tcp", "--all", "--numeric", "--info"));
    bundle_add_output(bundle, "system/kernel-log.txt", BUNDLE_WORDS("dmesg"));
    bundle_add_system(bundle);
}

/* The addresses that the command line leaves open are those of the configuration. */
static bool bundle_fill_in(struct bundle *bundle, struct bundle_options *options)
{
    struct cli *cli = bundle->cli;
    const struct broker_config *config = bundle->config;
    time_t now = io_wall_ms(bundle->cli->client.io) / 1000;
    struct tm utc;
    strftime(options->output_text, sizeof options->output_text, "ringmain-bundle-%Y%m%dT%H%M%SZ.tar.gz",
             gmtime_r(&now, &utc));
    options->output = options->output != NULL ? options->output : options->output_text;
    if (options->metrics == NULL)
        options->metrics = config == NULL ? "http://127.0.0.1:9404" : local_node_metrics(config, &cli->arena);
    if (!cli->has_bootstrap && config != NULL && config->inter_broker_listener >= 0) {
        const struct config_listener *listener = &config->listeners_parsed[config->inter_broker_listener];
        enum config_security security = (enum config_security)cli->client.security.protocol;
        const char *other = listener->security == security ? NULL : local_node_bootstrap(config, security, &cli->arena);
        cli->bootstrap = other != NULL ? other : local_node_address(listener->host, listener->port, &cli->arena);
    }
    return !cli->arena.failed || cli_out_of_memory();
}

static void bundle_report(const struct bundle *bundle, const char *path)
{
    FILE *out = bundle->is_printed ? stderr : stdout;
    if (bundle->cli->json) {
        cli_print_json(CLI_JSON_OBJECT({"file", cli_json_word(path)}, {"bytes", cli_json_int(bundle->file_bytes)},
                                       {"entries", bundle->summary}));
        return;
    }
    for (size_t i = 0; i < json_length(bundle->summary); i++) {
        const struct json *entry = json_at(bundle->summary, i);
        if (json_is(json_get(entry, "note"), JSON_KIND_STRING))
            fprintf(out, "%s: %s\n", json_get_text(entry, "name"), json_get_text(entry, "note"));
    }
    fprintf(out,
            "Wrote %s (%.1f MB). It has no records and no passwords, but names of hosts, topics, groups and users.\n",
            bundle->is_printed ? "the bundle" : path, (double)bundle->file_bytes / 1e6);
}

static bool bundle_write(struct bundle *bundle, struct bundle_options *options)
{
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    if (!bundle_read_config(bundle, &settings, &problems) || !bundle_fill_in(bundle, options))
        return false;
    umask(077); /* the journal and the kernel log are not for every user of the machine */
    enum err err = bundle_open(bundle, options->output);
    if (err != ERR_OK)
        return cli_error("Cannot create %s: %s. Name another file with --output, or standard output with --output -.",
                         options->output, err_text(err));
    bundle_add_output(bundle, "version.json", BUNDLE_WORDS(CAPTURE_THIS_PROGRAM, "version", "--json"));
    bundle_add_config(bundle, &settings, &problems);
    bundle_add_monitoring(bundle, options);
    bundle_add_cluster(bundle);
    bundle_add_logs(bundle, options);
    bundle_add_storage(bundle, options);
    bundle_add_machine(bundle, options);
    err = bundle_close(bundle);
    if (bundle->is_printed && !cli_flush())
        return false;
    if (err == ERR_OK)
        bundle_report(bundle, options->output);
    if (err == ERR_OK)
        return true;
    bool is_removed = !bundle->is_printed && fs_unlink(bundle->fs, options->output) == ERR_OK;
    return cli_error("Cannot write %s: %s.%s", options->output, err_text(err),
                     is_removed ? "" : " The file is incomplete.");
}

static void bundle_choose_source(struct bundle *bundle, struct bundle_options *options)
{
    struct fs_info info;
    bundle->source = (struct settings_source){.file = options->file, .is_for_files = true};
    bundle->has_source = local_node_choose(&bundle->cli->arena, options->reads_variables, &bundle->source);
    if (bundle->has_source || fs_info(bundle->fs, BUNDLE_DEFAULT_CONFIG, &info) != ERR_OK)
        return;
    bundle->source.file = options->file = BUNDLE_DEFAULT_CONFIG;
    bundle->has_source = true;
}

/* The bundle is about this machine's node, which need not belong to the cluster of the selected profile. */
static bool bundle_ignores_profile(const struct cli *cli)
{
    return cli->profile == NULL;
}

int bundle_command(int argc, char **argv)
{
    struct bundle_options options = {.unit = "ringmain*", .interval = "10000"};
    const struct cli_option list[] = {
        {"-o, --output", "FILE", "Write to FILE, or with - to standard output (default: ringmain-bundle-TIME.tar.gz).",
         .texts = &options.output},
        LOCAL_NODE_ENV_OPTION(&options.reads_variables),
        {"--log-dir", "DIRECTORY",
         "Read this log directory instead of those in CONFIG. May be repeated;\nthe first one has the metadata log.",
         .texts = options.dirs, .count = &options.dir_count},
        {"--log", "FILE", "Take the broker's log from FILE instead of the systemd journal.", .texts = &options.log},
        {"--unit", "NAME", "Take the last 24 hours of this systemd unit (default: ringmain*).", .texts = &options.unit},
        {"--metrics", "HOST:PORT", "Read the metrics at this address instead of the one in CONFIG.",
         .texts = &options.metrics},
        {"--interval", "MS", "Wait MS milliseconds between the two scrapes (default 10000).",
         .texts = &options.interval},
    };
    struct cli cli = {.usage = "ringmain bundle [CONFIG] [OPTION]...\n\n"
                               "Collects the configuration, metrics, logs and the state of this machine into one file\n"
                               "for a bug report, without secrets or records. The broker need not be running.\n"
                               "CONFIG is its configuration file (default: " BUNDLE_DEFAULT_CONFIG "). In the\n"
                               "container image, the default is the configuration of the container's broker.\n"
                               "It uses a profile only if --profile names one.",
                      .examples = "  sudo ringmain bundle\n"
                                  "  ringmain bundle server.properties --log broker.log --output report.tar.gz\n"
                                  "  kubectl exec ringmain-0 -- ringmain bundle --output - > report.tar.gz\n",
                      .timeout_help = "Wait at most MS milliseconds for each response (default 2500).",
                      .ignores_profile = bundle_ignores_profile,
                      CLI_OPTIONS(list)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!cli_number_in("--interval", options.interval, 0, 3600000, &options.interval_ms))
        return CLI_USAGE;
    bool is_printed = options.output != NULL && strcmp(options.output, "-") == 0;
    if (is_printed && cli.json)
        return cli_exit_with(CLI_USAGE, "--json and --output - cannot both use standard output.");
    if (is_printed && terminal_is_output())
        return cli_exit_with(CLI_USAGE, "Standard output is a terminal. Redirect it, and run `exec` without -t.");
    if (!cli_connect(&cli))
        return CLI_FAILED;
    struct bundle bundle = {.cli = &cli, .fs = io_fs(cli.client.io), .is_printed = is_printed};
    options.file = cli.words[0];
    bundle_choose_source(&bundle, &options);
    cli.client.timeout_ms = cli_status_timeout_ms(&cli);
    cli.client.on_slow = NULL;
    return cli_finish(&cli, bundle_write(&bundle, &options));
}
