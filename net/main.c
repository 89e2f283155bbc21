/* The one binary: `ringmain COMMAND`. */
#include "core/config/suggestion.h"
#include "io/real/build_info.h"
#include "io/real/private_files.h"
#include "io/real/terminal.h"
#include "net/tools/cli/security/access.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/apply/command.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/completion_names.h"
#include "net/tools/cli/mirror/command.h"
#include "net/tools/cli/options/parser.h"
#include "net/tools/cli/options/spellings.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/profile/command.h"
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

/* The broker's own parser knows no units. */
static int main_start(int argc, char **argv)
{
    static const struct cli_option override = {.name = "--override", .value = "KEY=VALUE"};
    for (int i = 1; i < argc; i++) {
        if (dashes_option_name(argv[i]).length > 0 && !dashes_refuse(argv[i]))
            return CLI_USAGE;
        if (strcmp(argv[i - 1], override.name) == 0)
            argv[i] = (char *)cli_value_convert(&override, argv[i]);
        if (argv[i] == NULL)
            return cli_exit_with(CLI_FAILED, "Out of memory.");
    }
    return start_command(argc, argv);
}

static int version_command(int argc, char **argv)
{
    bool as_json = false;
    const struct cli_option options[] = {{"--json", NULL, "Print the result as one JSON document.", .flag = &as_json}};
    struct cli cli = {
        .usage = "ringmain version [--json]", CLI_OPTIONS(options), .local = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    printf(as_json ? "{\"version\": \"%s\", \"revision\": \"%s\", \"build_id\": \"%s\"}\n"
                   : "ringmain %s (revision %s, build id %s)\n",
           RINGMAIN_VERSION, build_info_revision(), build_info_id());
    return CLI_OK;
}

static const struct command {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *summary;
} commands[] = {
    {"start", main_start, "Run a broker, a controller or both."},
    {"setup", setup_command, "Configure the drives and the address of the systemd service."},
    {"demo", demo_command, "Run a three-node demo cluster on this machine."},
    {"secure", secure_command, "Create the certificates, the admin user and the settings of a secured cluster."},
    {"format", format_command, "Format the log directories of a cluster node."},
    {"profile", profile_command, "Save the address, login and registry of each cluster, and switch between them."},
    {"topic", topic_command, "Create, list, describe, alter and delete topics, and delete records."},
    {"config", config_command, "Describe and alter the configuration of topics, brokers and groups."},
    {"apply", apply_command, "Make topics, users, ACLs and quotas match a YAML file."},
    {"export", export_command, "Print the topics, users, ACLs and quotas as such a file."},
    {"produce", produce_command, "Write lines of text to a topic, one record per line."},
    {"consume", consume_command, "Print the records of a topic."},
    {"sql", sql_command, "Query topics with SQL, follow them, and copy records between them."},
    {"rest", rest_command, "Serve an HTTP API for producing and consuming."},
    {"schema", schema_command, "List, show, register, test, delete and import the schemas of the registry."},
    {"group", group_command, "List, describe and delete consumer groups, watch their lag, reset their offsets."},
    {"txn", txn_command, "List and describe transactions, and abort hanging ones."},
    {"user", user_command, "List, set and delete the passwords of SCRAM users."},
    {"acl", acl_command, "List, add and remove ACLs."},
    {"token", token_command, "List, create, renew and expire delegation tokens."},
    {"cluster", cluster_command, "Check the cluster, manage brokers and voters, and reassign partitions."},
    {"log-dirs", log_dirs_command, "Show the log directories, and move replicas between them."},
    {"scrub", scrub_command, "Verify the stored records, and repair corrupt replicas."},
    {"tier", tier_command, "Test, show and verify tiered storage, and restore a cluster from its bucket."},
    {"mirror", mirror_command, "Copy topics from another cluster with the same offsets, and switch over."},
    {"features", features_command, "Show, upgrade and downgrade the feature levels of the cluster."},
    {"client", clients_command, "List the clients by their load, and disconnect them."},
    {"quota", quota_command, "Describe, alter and delete client quotas."},
    {"top", top_command, "Show the live activity of a broker."},
    {"tune", tune_command, "Check and tune the kernel settings of this machine."},
    {"slow", slow_command, "Show the slowest recent requests and what they waited for."},
    {"bench", bench_command, "Generate load and measure throughput and latency."},
    {"dump", dump_command, "Print and verify the files of a log directory."},
    {"bundle", bundle_command, "Collect logs, metrics and the state of this machine for a bug report."},
    {"recover", recover_command, "Replay the journal into the log segments after a crash."},
    {"recover-quorum", recover_quorum_command,
     "Restore the metadata quorum after a majority of the controllers was lost."},
    {"version", version_command, "Print the version, the source revision and the build id."},
};

#define MAIN_USAGE "usage: ringmain COMMAND [ARGUMENT]...\n"

static int main_print_help(FILE *file, int code)
{
    fputs(MAIN_USAGE "\n", file);
    for (size_t i = 0; i < COUNT_OF(commands); i++)
        fprintf(file, "  %-15s %s\n", commands[i].name, commands[i].summary);
    fputs("\nAdd --help after a command to see its subcommands and options.\n", file);
    return code;
}

static const struct command *main_find(const char *name)
{
    for (size_t i = 0; i < COUNT_OF(commands); i++)
        if (strcmp(name, commands[i].name) == 0)
            return &commands[i];
    return NULL;
}

static int main_report_unknown(const char *typed)
{
    struct suggestion suggestion = {.typed = typed};
    for (size_t i = 0; i < COUNT_OF(commands); i++)
        suggestion_consider(&suggestion, commands[i].name);
    if (dashes_option_name(typed).length > 0)
        dashes_refuse(typed);
    else if (typed[0] == '-')
        cli_error("The command comes first, and its options follow.");
    else if (suggestion.best != NULL)
        cli_error("'%s' is an unknown command. Did you mean %s?", typed, suggestion.best);
    else
        cli_error("'%s' is an unknown command. `ringmain --help` lists the commands.", typed);
    fputs(MAIN_USAGE, stderr);
    return CLI_USAGE;
}

/* `help topic create` becomes `topic --help create`. It succeeds also without the name of a command. */
static int main_help(int argc, char **argv)
{
    int at = spellings_find_command(argc, argv);
    const struct command *command = at == argc ? NULL : main_find(argv[at]);
    if (command == NULL)
        return main_print_help(stdout, CLI_OK);
    argv[at - 1] = argv[at];
    argv[at] = (char *)"--help";
    return command->run(argc - at + 1, argv + at - 1);
}

static int main_run(int argc, char **argv)
{
    int at = spellings_find_command(argc, argv);
    if (at == argc) {
        cli_error("The command is missing.");
        return main_print_help(stderr, CLI_USAGE);
    }
    const char *name = argv[at];
    if (strcmp(name, "help") == 0 || strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0)
        return main_help(argc - at, argv + at);
    if (strcmp(name, "__complete") == 0) /* only for completion.bash, so the help does not list it */
        return completion_names_command(argc - at, argv + at);
    const struct command *command = main_find(name);
    if (command == NULL)
        return main_report_unknown(name);
    /* The metadata log, its snapshots and a bundle can hold credentials. These three write files for other users. */
    if (command->run != tune_command && command->run != setup_command && command->run != format_command)
        private_files_hide_from_others();
    return command->run(argc - at, argv + at);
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
    return end(main_run(argc, argv));
}
