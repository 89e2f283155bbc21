/* The one binary: `ringmain COMMAND`. */
#include "core/config/suggestion.h"
#include "io/real/build_info.h"
#include "io/real/private_files.h"
#include "io/real/terminal.h"
#include "net/tools/cli/security/access.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/apply/command.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/mirror/command.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/top/clients.h"
#include "net/tools/cli/top/slow.h"
#include "net/tools/cli/rest.h"
#include "net/tools/cli/schema/command.h"
#include "net/tools/cli/setup/setup.h"
#include "net/tools/cli/sql.h"
#include "net/tools/cli/tier/tier.h"
#include "net/tools/cli/tune/tune.h"
#include "net/start/start.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#ifndef RINGMAIN_REVISION /* the Makefile defines it for this file alone */
#define RINGMAIN_REVISION "unknown"
#endif

static const char usage[] =
    "usage: ringmain COMMAND [ARGUMENT]...\n"
    "\n"
    "  start           Run a broker, a controller or both.\n"
    "  setup           Configure the drives and the address of the systemd service.\n"
    "  demo            Run a three-node demo cluster on this machine.\n"
    "  secure          Create the certificates, the admin user and the settings of a secured cluster.\n"
    "  format          Format the log directories of a cluster node.\n"
    "  topic           Create, list, describe, alter and delete topics, and delete records.\n"
    "  config          Describe and alter the configuration of topics, brokers and groups.\n"
    "  apply           Make topics, users, ACLs and quotas match a YAML file.\n"
    "  export          Print the topics, users, ACLs and quotas as such a file.\n"
    "  produce         Write lines of text to a topic, one record per line.\n"
    "  consume         Print the records of a topic.\n"
    "  sql             Query topics with SQL, follow them, and copy records between them.\n"
    "  rest            Serve an HTTP API for producing and consuming.\n"
    "  schema          List, show, register, test, delete and import the schemas of the registry.\n"
    "  group           List, describe and delete consumer groups, watch their lag, reset their offsets.\n"
    "  txn             List and describe transactions, and abort hanging ones.\n"
    "  user            List, set and delete the passwords of SCRAM users.\n"
    "  acl             List, add and remove ACLs.\n"
    "  token           List, create, renew and expire delegation tokens.\n"
    "  cluster         Check the cluster, manage brokers and voters, and reassign partitions.\n"
    "  log-dirs        Show the log directories, and move replicas between them.\n"
    "  scrub           Verify the stored records, and repair corrupt replicas.\n"
    "  tier            Test, show and verify tiered storage, and restore a cluster from its bucket.\n"
    "  mirror          Copy topics from another cluster with the same offsets, and switch over.\n"
    "  features        Show, upgrade and downgrade the feature levels of the cluster.\n"
    "  client          List the clients by their load, and disconnect them.\n"
    "  quota           Describe, alter and delete client quotas.\n"
    "  top             Show the live activity of a broker.\n"
    "  tune            Check and tune the kernel settings of this machine.\n"
    "  slow            Show the slowest recent requests and what they waited for.\n"
    "  bench           Generate load and measure throughput and latency.\n"
    "  dump            Print and verify the files of a log directory.\n"
    "  bundle          Collect logs, metrics and the state of this machine for a bug report.\n"
    "  recover         Replay the journal into the log segments after a crash.\n"
    "  recover-quorum  Restore the metadata quorum after a majority of the controllers was lost.\n"
    "  version         Print the version, the source revision and the build id.\n"
    "\n"
    "Run `ringmain COMMAND --help` for the options of a command.\n";

/* The broker's own parser knows no units. */
static int main_start(int argc, char **argv)
{
    static const struct cli_option override = {.name = "--override", .value = "KEY=VALUE"};
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i - 1], override.name) == 0)
            argv[i] = (char *)cli_value_convert(&override, argv[i]);
        if (argv[i] == NULL)
            return cli_exit_with(CLI_FAILED, "Out of memory.");
    }
    return start_command(argc, argv);
}

static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
} commands[] = {
    {"rest", rest_command},       {"schema", schema_command},
    {"slow", slow_command},       {"sql", sql_command},         {"client", clients_command},
    {"quota", quota_command},     {"bundle", bundle_command},   {"features", features_command},
    {"log-dirs", log_dirs_command}, {"tier", tier_command},
    {"apply", apply_command},     {"export", export_command},   {"mirror", mirror_command},
    {"setup", setup_command},     {"secure", secure_command},
    {"top", top_command},         {"start", main_start},        {"topic", topic_command},
    {"config", config_command},   {"cluster", cluster_command}, {"produce", produce_command},
    {"consume", consume_command}, {"group", group_command},     {"dump", dump_command},
    {"tune", tune_command},       {"scrub", scrub_command},
    {"bench", bench_command},     {"txn", txn_command},         {"recover", recover_command},
    {"user", user_command},       {"acl", acl_command},         {"token", token_command},
    {"format", format_command},   {"demo", demo_command},       {"recover-quorum", recover_quorum_command},
};

/* Plurals, and the names of Kafka's scripts. */
static char *main_command_name(char *typed)
{
    static struct {
        char typed[20], name[12];
    } names[] = {{"topics", "topic"},   {"configs", "config"}, {"groups", "group"}, {"consumer-groups", "group"},
                 {"acls", "acl"},       {"users", "user"},     {"quotas", "quota"}, {"console-producer", "produce"},
                 {"schemas", "schema"}, {"clients", "client"}, {"tokens", "token"}, {"console-consumer", "consume"},
                 {"transactions", "txn"}};
    for (size_t i = 0; i < COUNT_OF(names); i++)
        if (strcmp(typed, names[i].typed) == 0)
            return names[i].name;
    return typed;
}

static void main_report_unknown(const char *typed)
{
    struct suggestion suggestion = {.typed = typed};
    for (size_t i = 0; i < COUNT_OF(commands); i++)
        suggestion_consider(&suggestion, commands[i].name);
    if (typed[0] == '-')
        cli_error("The command comes first, and its options follow.");
    else if (suggestion.best != NULL)
        cli_error("'%s' is an unknown command. Did you mean %s?", typed, suggestion.best);
}

static int version_command(int argc, char **argv)
{
    bool as_json = false;
    const struct cli_option options[] = {{"--json", NULL, "Print the result as one JSON document.", .flag = &as_json}};
    struct cli cli = {
        .usage = "ringmain version [OPTION]...", .options = options, .option_count = COUNT_OF(options), .local = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    printf(as_json ? "{\"version\": \"%s\", \"revision\": \"%s\", \"build_id\": \"%s\"}\n"
                   : "ringmain %s (revision %s, build id %s)\n",
           RINGMAIN_VERSION, build_info_revision(), build_info_id());
    return CLI_OK;
}

/* What a full disk has not taken is no success. */
static int end(int code)
{
    return code != CLI_OK || cli_flush() ? code : CLI_FAILED;
}

int main(int argc, char **argv)
{
    build_info_init(RINGMAIN_REVISION);
    cli_begin(NULL, NULL);
    terminal_accept_stop_signals();
    if (argc >= 2)
        argv[1] = main_command_name(argv[1]);
    /* The metadata log, its snapshots and a bundle can hold credentials. These three write files for other users. */
    if (argc >= 2 && strcmp(argv[1], "tune") != 0 && strcmp(argv[1], "setup") != 0 && strcmp(argv[1], "format") != 0)
        private_files_hide_from_others();
    for (size_t i = 0; argc >= 2 && i < COUNT_OF(commands); i++)
        if (strcmp(argv[1], commands[i].name) == 0)
            return end(commands[i].run(argc - 1, argv + 1));
    if (argc >= 2 && (strcmp(argv[1], "version") == 0 || strcmp(argv[1], "--version") == 0))
        return end(version_command(argc - 1, argv + 1));
    bool help = argc >= 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "help") == 0);
    fputs(usage, help ? stdout : stderr);
    if (argc >= 2 && !help)
        main_report_unknown(argv[1]);
    return help ? end(CLI_OK) : CLI_USAGE;
}
