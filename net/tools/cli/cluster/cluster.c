/* `ringmain cluster`: the table of subcommands, their shared options and the help text. */
#include "net/tools/cli/cluster/cluster.h"

struct cluster_subcommand {
    const char *name;
    const char *arguments; /* as the help shows them */
    const char *summary;
    /* Either this one, with exactly argument_count arguments of which the first is a node id, ... */
    int (*run)(struct cli *cli, const struct cluster_options *options);
    int argument_count;
    /* ... or this one, which parses options of its own. */
    int (*command)(int argc, char **argv);
};

static const struct cluster_subcommand cluster_subcommands[] = {
    {"describe", "", "Show the brokers, the controller quorum and all problems.", .run = cluster_describe},
    {"wait", "", "Wait until all nodes are up, reachable and in sync.", .command = cluster_wait_command},
    {"ok-to-stop", "NODE", "Check that the cluster works without this node, or with --rack a rack.",
     .command = cluster_ok_to_stop_command},
    {"add", "BROKER", "Uncordon a broker and reassign its share of the replicas to it.", .run = cluster_add,
     .argument_count = 1},
    {"drain", "BROKER", "Cordon a broker and reassign its replicas to the others.", .run = cluster_drain,
     .argument_count = 1},
    {"rebalance", "", "Even out replicas, bytes and leaders across the brokers.", .run = cluster_rebalance},
    {"balancer", "", "Show the automatic balancer, or switch it on or off.", .command = cluster_balancer_command},
    {"cancel", "", "Cancel all reassignments in progress.", .run = cluster_cancel},
    {"elect", "[TOPIC]", "Elect the preferred leaders, or force leaders for offline partitions.",
     .command = cluster_elect_command},
    {"cordon", "BROKER", "Stop placing new partitions on a broker.", .run = cluster_cordon, .argument_count = 1},
    {"uncordon", "BROKER", "Place new partitions on a broker again.", .run = cluster_uncordon, .argument_count = 1},
    {"remove", "BROKER", "Unregister a broker that is drained and stopped.", .run = cluster_remove,
     .argument_count = 1},
    {"voters", "", "Show the voters and observers of the controller quorum.", .run = cluster_show_voters},
    {"upgrade-voters", "", "Turn a static quorum into a dynamic one. This cannot be undone.",
     .run = cluster_upgrade_voters},
    {"add-voter", "NODE HOST:PORT", "Add a running controller to the voters.", .run = cluster_add_voter,
     .argument_count = 2},
    {"remove-voter", "NODE", "Remove a controller from the voters.", .run = cluster_remove_voter, .argument_count = 1},
    {"unregister-controller", "NODE", "Unregister a controller that is stopped and no longer a voter.",
     .run = cluster_unregister_controller, .argument_count = 1},
    {"preflight", "", "List what an Apache Kafka cluster uses that this build lacks.", .run = cluster_preflight},
};

/* Options may come before the subcommand, so it is the first argument that names one. NULL if there is none. */
static const struct cluster_subcommand *cluster_find_subcommand(int argc, char **argv)
{
    for (int i = 1; i < argc; i++)
        for (size_t k = 0; k < COUNT_OF(cluster_subcommands); k++)
            if (strcmp(argv[i], cluster_subcommands[k].name) == 0)
                return &cluster_subcommands[k];
    return NULL;
}

static void cluster_write_usage(char *usage, size_t size)
{
    size_t length = (size_t)snprintf(usage, size, "ringmain cluster SUBCOMMAND [OPTION]...\n");
    for (size_t i = 0; i < COUNT_OF(cluster_subcommands); i++) {
        const struct cluster_subcommand *one = &cluster_subcommands[i];
        char left[64];
        snprintf(left, sizeof left, "%s %s", one->name, one->arguments);
        length += (size_t)snprintf(usage + length, size - length, "\n  %-28s %s", left, one->summary);
        ASSERT(length < size);
    }
}

int cluster_command(int argc, char **argv)
{
    const struct cluster_subcommand *subcommand = cluster_find_subcommand(argc, argv);
    if (subcommand != NULL && subcommand->command != NULL)
        return subcommand->command(argc, argv);
    char usage[4096];
    cluster_write_usage(usage, sizeof usage);
    struct cluster_options chosen = {0};
    const struct cli_option options[] = {
        {"--execute", NULL, "Execute the plan of add, drain or rebalance instead of only showing it.",
         .flag = &chosen.execute},
        {"--throttle", "MB", "Limit the reassignment traffic of each broker to MB megabytes per second.",
         .texts = &chosen.throttle},
        {"--at-once", "N", "Reassign at most N partitions at a time (default 10).", .texts = &chosen.at_once},
        {"--force", NULL, "Plan without the disk limit; remove a broker that may have hidden topics.",
         .flag = &chosen.force},
    };
    struct cli cli = {.usage = usage,
                      .examples = "  ringmain cluster describe --bootstrap broker1:9092 --json\n"
                                  "  ringmain cluster drain 3\n"
                                  "  ringmain cluster drain 3 --execute\n"
                                  "  ringmain cluster rebalance --execute --throttle 50\n"
                                  "  ringmain cluster voters\n",
                      CLI_OPTIONS(options),
                      .timeout_help = "Wait at most MS milliseconds for each response (default 2500; changes 30000).",
                      .catch_signals = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (subcommand == NULL || cli.word_count != 1 + subcommand->argument_count ||
        strcmp(cli.words[0], subcommand->name) != 0)
        return cli_misused(&cli);
    int64_t node = -1;
    if (cli.word_count > 1 && !cli_number_in(cli.words[0], cli.words[1], 0, INT32_MAX, &node))
        return CLI_USAGE;
    chosen.node = (int32_t)node;
    if (!cli_connect(&cli))
        return CLI_FAILED;
    return cli_finish_with(&cli, subcommand->run(&cli, &chosen));
}
