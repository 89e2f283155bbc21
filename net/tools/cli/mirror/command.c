#include "net/tools/cli/mirror/command.h"

#include "net/tools/cli/mirror/mirror.h"

enum { MIRROR_COMMAND_TIMEOUT_MS = 10000, MIRROR_WAIT_SECONDS = 60 };

struct mirror_arguments {
    bool reverses;
    const char *wait;
    int64_t wait_seconds;
};

static bool mirror_command_is(const struct cli *cli, const char *action)
{
    return strcmp(cli->words[0], action) == 0;
}

static bool mirror_command_is_valid(const struct cli *cli, struct mirror_arguments *arguments)
{
    if (cli->word_count < 2)
        return false;
    if (!mirror_command_is(cli, "promote") && (arguments->reverses || arguments->wait != NULL))
        return cli_error("Only promote takes --reverse and --wait.");
    if (mirror_command_is(cli, "failover"))
        return mirror_name_is_valid(slice_from_string(cli->words[1])) ||
               cli_error("failover takes the name of the mirror, not its file.");
    if (mirror_command_is(cli, "run") || mirror_command_is(cli, "check"))
        return cli->word_count == 2;
    if (mirror_command_is(cli, "promote"))
        return cli_number_in("--wait", arguments->wait, 0, INT32_MAX, &arguments->wait_seconds);
    return mirror_command_is(cli, "describe") || mirror_command_is(cli, "verify");
}

static bool mirror_command_connect(struct mirror *mirror)
{
    struct cli *cli = mirror->cli;
    struct client *clients[] = {[MIRROR_SOURCE] = &mirror->source, [MIRROR_DESTINATION] = &cli->client};
    mirror->group = arena_printf(&cli->arena, MIRROR_GROUP_PREFIX "%s", mirror->name);
    for (int i = 2; i < cli->word_count; i++)
        names_add_once(&mirror->named_topics, &cli->arena, cli->words[i]);
    for (int side = 0; side < MIRROR_SIDES; side++) {
        if (clients[side]->io == NULL)
            continue;
        struct network *network = client_network(clients[side]);
        if (network == NULL || cli->arena.failed)
            return cli_out_of_memory();
        network->client_id = slice_from_string(mirror->group);
        network_channel_init(&mirror->channels[side], network);
    }
    return true;
}

static int mirror_command_run(struct mirror *mirror, const struct mirror_arguments *arguments)
{
    struct cli *cli = mirror->cli;
    struct mirror_round round;
    if (mirror_command_is(cli, "failover"))
        mirror->name = cli->words[1];
    else if (!mirror_file_read(mirror, cli->words[1]))
        return CLI_USAGE;
    if (!mirror_command_connect(mirror))
        return CLI_FAILED;
    if (mirror_command_is(cli, "run"))
        return mirror_run(mirror);
    mirror_round_init(&round, mirror);
    int code = mirror_command_is(cli, "check")      ? mirror_check(&round)
               : mirror_command_is(cli, "describe") ? mirror_describe(&round)
               : mirror_command_is(cli, "verify")   ? mirror_verify(&round)
               : mirror_command_is(cli, "failover")
                   ? mirror_failover(&round)
                   : mirror_promote(&round, arguments->reverses, arguments->wait_seconds * 1000);
    mirror_round_fini(&round);
    return code;
}

static void mirror_command_close(struct mirror *mirror)
{
    for (int side = 0; side < MIRROR_SIDES; side++)
        if (mirror->channels[side].network != NULL)
            network_channel_close(&mirror->channels[side]);
    client_close(&mirror->source);
    mirror_filter_free(&mirror->topics);
    mirror_filter_free(&mirror->groups);
}

int mirror_command(int argc, char **argv)
{
    struct mirror_arguments arguments = {.wait_seconds = MIRROR_WAIT_SECONDS};
    const struct cli_option options[] = {
        {"--reverse", NULL, "promote: make the topics of a Ringmain source read-only copies of the new ones.",
         .flag = &arguments.reverses},
        {"--wait", "SECONDS", "promote: wait that long for the clients to stop and the lag to end (default 60).",
         .texts = &arguments.wait},
    };
    struct cli cli = {
        .usage = "ringmain mirror check FILE\n"
                 "       ringmain mirror run FILE\n"
                 "       ringmain mirror describe FILE [TOPIC]...\n"
                 "       ringmain mirror verify FILE [TOPIC]...\n"
                 "       ringmain mirror promote FILE [TOPIC]... [--reverse]\n"
                 "       ringmain mirror failover NAME [TOPIC]...\n\n"
                 "Copies topics and committed offsets from any Kafka cluster into Ringmain, with the same offsets.\n"
                 "promote makes the copies writable once nothing is missing, and failover does so at once.\n"
                 "FILE has the keys name, source.bootstrap.servers, destination.bootstrap.servers and\n"
                 "mirror.topics.include. Only failover uses --bootstrap and --command-config, for the destination.",
        .examples = "  ringmain mirror run site-a.properties\n"
                    "  ringmain mirror promote site-a.properties orders payments\n"
                    "  ringmain mirror failover site-a --bootstrap standby1:9092\n",
        .timeout_help = "Wait MS milliseconds for a response (default 30000 for run, otherwise 10000).",
        .catch_signals = true,
        CLI_OPTIONS(options)};
    struct mirror mirror = {.cli = &cli};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!mirror_command_is_valid(&cli, &arguments))
        return cli_misused(&cli);
    if (!mirror_command_is(&cli, "failover")) {
        cli.command_config = NULL;
        cli.has_bootstrap = true;
    }
    if (!cli_connect(&cli))
        return CLI_FAILED;
    if (cli.timeout == NULL && !mirror_command_is(&cli, "run"))
        cli.client.timeout_ms = MIRROR_COMMAND_TIMEOUT_MS;
    code = mirror_command_run(&mirror, &arguments);
    mirror_command_close(&mirror);
    return cli_finish_with(&cli, code);
}
