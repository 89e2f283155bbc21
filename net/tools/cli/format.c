/* ringmain format: gives the data directories of a node of a cluster their identity, with the options of
 * kafka-storage.sh, and makes the same files. */
#include "io/base/decimal.h"
#include "io/base/host_port.h"
#include "io/real/host/own_name.h"
#include "io/real/private_files.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/local_node.h"
#include "net/start/format_dirs.h"
#include "net/start/scram_argument.h"
#include "net/start/settings.h"

#include <stdlib.h>

#include <unistd.h>

struct storage {
    struct cli cli;
    struct format_dirs format;
    struct config_settings settings;
    const char *config_file, *cluster_id, *initial, *release, *node_id, *directory;
    const char *features[CLI_REPEAT_MAX], *scram_users[CLI_REPEAT_MAX];
    int feature_count, scram_user_count;
    bool standalone, no_initial, ignore_formatted, reads_variables;
};

/* id@host:port:directory */
static bool read_voter(struct slice item, struct arena *arena, struct formatted_voter *voter)
{
    voter->id = (int32_t)decimal_take(&item, INT32_MAX);
    const char *at = arena_string(arena, item.data, item.length);
    const char *last = at == NULL ? NULL : strrchr(at, ':');
    if (voter->id < 0 || last == NULL || *at != '@' || !uuid_parse(last + 1, &voter->directory))
        return false;
    struct slice address = slice_of(at + 1, (size_t)(last - at - 1));
    return host_port_parse(address, &voter->host, &voter->port) == NULL && voter->host.length > 0 && voter->port > 0;
}

static bool read_voters(struct storage *storage)
{
    int capacity = 1, count = 0;
    for (const char *c = storage->initial; *c != '\0'; c++)
        capacity += *c == ',';
    struct formatted_voter *voters = ARENA_ARRAY(&storage->cli.arena, struct formatted_voter, (size_t)capacity);
    if (voters == NULL)
        return cli_out_of_memory();
    for (const char *at = storage->initial; at != NULL;) {
        size_t length = strcspn(at, ",");
        if (!read_voter(slice_of(at, length), &storage->cli.arena, &voters[count++]))
            return cli_error("The entry '%.*s' of --initial-controllers is not of the form id@host:port:directory.",
                             (int)length, at);
        for (int i = 0; i < count - 1; i++)
            if (voters[i].id == voters[count - 1].id || uuid_equal(voters[i].directory, voters[count - 1].directory))
                return cli_error("--initial-controllers lists a node id or a directory id twice.");
        at = at[length] == ',' ? at + length + 1 : NULL;
    }
    storage->format.voters = voters;
    storage->format.voter_count = count;
    return true;
}

/* This node is the only voter, with the advertised address of its controller listener. */
static bool stand_alone(struct storage *storage)
{
    const struct broker_config *config = storage->format.config;
    struct formatted_voter *voter = ARENA_NEW(&storage->cli.arena, struct formatted_voter);
    char *own = arena_alloc(&storage->cli.arena, OWN_NAME_SIZE);
    if (voter == NULL || own == NULL)
        return cli_out_of_memory();
    if (!config->is_controller || config->controller_listener < 0)
        return cli_error("--standalone needs a controller: check process.roles and controller.listener.names.");
    const struct config_listener *listener = &config->listeners_parsed[config->controller_listener];
    if (listener->advertised_host[0] == '\0')
        own_name(own);
    uint64_t high = io_random(storage->format.io);
    *voter = (struct formatted_voter){
        .id = config->node,
        .directory = uuid_from_random(high, io_random(storage->format.io)),
        .host = slice_from_string(listener->advertised_host[0] == '\0' ? own : listener->advertised_host),
        .port = listener->advertised_port};
    if (voter->port == 0)
        return cli_error("--standalone needs a controller listener with a fixed port.");
    storage->format.voters = voter;
    storage->format.voter_count = 1;
    return true;
}

static bool choose_voters(struct storage *storage)
{
    const struct broker_config *config = storage->format.config;
    int ways = storage->standalone + storage->no_initial + (storage->initial != NULL);
    if (ways > 1)
        return cli_error("--standalone, --initial-controllers and --no-initial-controllers exclude each other.");
    if (config->voter_count > 0 && (storage->standalone || storage->initial != NULL))
        return cli_error("controller.quorum.voters defines a static quorum. --standalone and --initial-controllers are "
                         "for a dynamic quorum, which uses controller.quorum.bootstrap.servers instead.");
    if (storage->standalone)
        return stand_alone(storage);
    if (storage->initial != NULL)
        return read_voters(storage);
    if (config->voter_count == 0 && config->is_controller && !storage->no_initial)
        return cli_error("controller.quorum.voters is not set on this controller, so give one of --standalone, "
                         "--initial-controllers and --no-initial-controllers.");
    return true;
}

/* The first active controller writes them into the metadata log, after the feature levels. */
static bool add_scram_users(struct storage *storage, struct meta_records *records)
{
    char why[WHY_SIZE];
    if (storage->scram_user_count > 0 && records->items[0].feature_level.feature_level < METADATA_VERSION_SCRAM)
        return cli_error("--add-scram needs metadata.version 3.5-IV2 or later.");
    for (int i = 0; i < storage->scram_user_count; i++)
        if (!scram_argument_parse(storage->format.io, slice_from_string(storage->scram_users[i]), &storage->cli.arena,
                                  records, why))
            return cli_error("--add-scram number %d is not valid: %s.", i + 1, why);
    return true;
}

static bool choose_levels(struct storage *storage)
{
    struct meta_records levels = {0};
    char why[WHY_SIZE];
    int16_t version = storage->release == NULL ? 0 : format_release(storage->release);
    if (storage->release != NULL && version == 0)
        return cli_error("--release-version '%s' is not a Kafka release that this build supports.", storage->release);
    int count = 0;
    bool is_dynamic = storage->format.voter_count > 0 || storage->no_initial;
    const char *wanted[CLI_REPEAT_MAX];
    for (int i = 0; i < storage->feature_count; i++) {
        if (strncmp(storage->features[i], "kraft.version=", 14) != 0)
            wanted[count++] = storage->features[i];
        else if (strcmp(storage->features[i] + 14, is_dynamic ? "1" : "0") != 0)
            return cli_error("--feature kraft.version must be 0 with controller.quorum.voters, and 1 otherwise.");
    }
    if (!format_levels(version, wanted, count, &storage->cli.arena, &levels, why))
        return cli_error("%s", why);
    if (!add_scram_users(storage, &levels))
        return false;
    storage->format.levels = levels.items;
    storage->format.level_count = levels.count;
    return true;
}

static bool format(struct storage *storage)
{
    struct format_dirs *format = &storage->format;
    const struct settings_source source = {
        .file = storage->config_file, .environment = storage->reads_variables ? environ : NULL, .is_for_files = true};
    char why[WHY_SIZE];
    format->io = storage->cli.client.io;
    format->arena = &storage->cli.arena;
    format->cluster_id = storage->cluster_id;
    if (settings_load(format->io, &source, format->arena, &storage->settings, &format->config) > 0 ||
        !choose_voters(storage) || !choose_levels(storage))
        return false;
    if (format_dirs_scan(format, why) != ERR_OK)
        return cli_error("%s", why);
    int left = 0;
    for (int i = 0; i < format->count; i++) {
        left += !format->is_formatted[i];
        if (!format->is_formatted[i] || storage->ignore_formatted)
            continue;
        return cli_error("%s is already formatted. Use --ignore-formatted to skip it and format the others.",
                         format->paths[i]);
    }
    if (storage->scram_user_count > 0)
        private_files_hide_from_others();
    if (format_dirs_write(format, why) != ERR_OK)
        return cli_error("%s", why);
    for (int i = 0; i < format->count; i++)
        if (!format->is_formatted[i])
            printf("Formatted %s for node %d of cluster %s with metadata.version %s.\n", format->paths[i],
                   format->config->node, format->cluster_id,
                   format_release_name(format->levels[0].feature_level.feature_level));
    if (left == 0)
        printf("All log directories are already formatted.\n");
    return true;
}

/* It needs no configuration file, which a node with --cluster, --join or --env may not have. */
static bool format_new_drive(struct storage *storage, int32_t node_id)
{
    char why[WHY_SIZE];
    const struct broker_config config = {.node = node_id, .metadata_dir = storage->directory};
    struct format_dirs format = {.io = storage->cli.client.io, .config = &config, .cluster_id = storage->cluster_id};
    if (format_dirs_scan(&format, why) != ERR_OK || format_dirs_write(&format, why) != ERR_OK)
        return cli_error("%s", why);
    printf("%s is formatted for node %d of cluster %s.\n", storage->directory, node_id, storage->cluster_id);
    return true;
}

static int random_uuid(struct cli *cli)
{
    char text[UUID_TEXT_SIZE];
    uint64_t high = io_random(cli->client.io);
    uuid_format(uuid_from_random(high, io_random(cli->client.io)), text);
    puts(text);
    return CLI_OK;
}

static bool format_check_options(const struct storage *storage, bool is_drive)
{
    if (is_drive != (storage->node_id != NULL) ||
        is_drive != (storage->config_file == NULL && !storage->reads_variables))
        return cli_error("Give either --config or --env, or both --directory and --node-id.");
    if (storage->cluster_id == NULL || storage->cluster_id[0] == '\0')
        return cli_error("format needs --cluster-id. `ringmain format random-uuid` prints a new one.");
    return strlen(storage->cluster_id) < CHECKPOINT_CLUSTER_ID_SIZE || cli_error("The cluster id is too long.");
}

int format_command(int argc, char **argv)
{
    struct storage storage = {0};
    const struct cli_option options[] = {
        {"-c, --config", "FILE", "Read the node's configuration from FILE.", .texts = &storage.config_file},
        LOCAL_NODE_ENV_OPTION(&storage.reads_variables),
        {"-t, --cluster-id", "ID", "Use this cluster id, which is the same on every node.",
         .texts = &storage.cluster_id},
        {"-s, --standalone", NULL, "Make this controller the only voter of a new dynamic quorum.",
         .flag = &storage.standalone},
        {"-I, --initial-controllers", "LIST", "Start a dynamic quorum with these voters: id@host:port:directory,...",
         .texts = &storage.initial},
        {"-N, --no-initial-controllers", NULL, "Format a controller that is added to an existing quorum later.",
         .flag = &storage.no_initial},
        {"-g, --ignore-formatted", NULL, "Skip directories that are already formatted.",
         .flag = &storage.ignore_formatted},
        {"-f, --feature", "NAME=LEVEL", "Set the initial level of a feature. May be repeated.",
         .texts = storage.features, .count = &storage.feature_count},
        {"-S, --add-scram", "USER",
         "Create a SCRAM user: SCRAM-SHA-512=[name=NAME,password=PASSWORD]. May be repeated.",
         .texts = storage.scram_users, .count = &storage.scram_user_count},
        {"-r, --release-version", "NAME", "Use the feature levels of this Kafka release, such as 4.1.",
         .texts = &storage.release},
        {"--directory", "DIR", "Format only this replaced drive of an existing node.", .texts = &storage.directory},
        {"--node-id", "N", "Use this node id with --directory.", .texts = &storage.node_id},
    };
    storage.cli = (struct cli){.usage = "ringmain format [random-uuid] [OPTION]...\n"
                                        "       ringmain format --cluster-id ID --config FILE|--env [OPTION]...\n"
                                        "       ringmain format --cluster-id ID --node-id N --directory DIR\n\n"
                                        "Writes the cluster id and the node id into the log directories, as Kafka's\n"
                                        "kafka-storage.sh does. A single node does not need to be formatted.",
                               .examples = "  ringmain format random-uuid\n"
                                           "  ringmain format -t vZ0kXXP2SAuK0O5qMYFJLw -c node1.properties\n",
                               CLI_OPTIONS(options),
                               .local = true};
    int code = cli_parse(&storage.cli, argc, argv);
    if (code >= 0)
        return code;
    bool is_uuid = storage.cli.word_count == 1;
    int64_t node_id = -1;
    if (!cli_number_in("--node-id", storage.node_id, 0, INT32_MAX, &node_id))
        return CLI_USAGE;
    bool is_drive = storage.directory != NULL && storage.directory[0] != '\0';
    if (!is_uuid && !format_check_options(&storage, is_drive))
        return cli_misused(&storage.cli);
    if (!cli_connect(&storage.cli)) /* connects to nothing */
        return CLI_FAILED;
    if (is_uuid)
        return cli_finish_with(&storage.cli, random_uuid(&storage.cli));
    return cli_finish(&storage.cli, is_drive ? format_new_drive(&storage, (int32_t)node_id) : format(&storage));
}
