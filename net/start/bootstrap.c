#include "net/start/bootstrap.h"

#include "core/wire/error.h"
#include "io/base/hash.h"
#include "io/reactor/fs.h"
#include "io/real/own_name.h"
#include "net/client/client.h"
#include "net/start/format_dirs.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { PORT = 9092, HOSTS_MAX = 16, TIMEOUT_MS = 10000, FILE_LIMIT = 1 << 20 };

static const char joined_name[] = "joined.properties";

/* ---- settings ---------------------------------------------------------------------------------------------------- */

static enum err choose(struct arena *arena, struct config_settings *settings, struct config_problems *problems,
                       const char *name, const char *value)
{
    if (value == NULL)
        return ERR_NO_MEMORY;
    if (config_setting(settings, name) != NULL)
        return ERR_OK;
    const char *text = arena_printf(arena, "%s=%s", name, value);
    return text == NULL ? ERR_NO_MEMORY : config_add_override(text, arena, settings, problems);
}

/* Where the node's first data directory is, or will be. */
static const char *first_directory(const struct config_settings *settings, struct arena *arena)
{
    static const char *const keys[] = {"log.dirs", "log.dir"};
    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        const char *text = config_setting(settings, keys[i]);
        if (text != NULL) {
            text += strspn(text, " \t");
            return arena_string(arena, text, strcspn(text, ", \t"));
        }
    }
    return "./ringmain-data";
}

static bool read_identity(struct io *io, const char *directory, struct checkpoint_meta *meta)
{
    char path[FS_PATH_MAX];
    void *data;
    size_t length;
    snprintf(path, sizeof path, "%.900s/meta.properties", directory);
    if (fs_read_file(io_fs(io), io_mem(io), path, FILE_LIMIT, &data, &length) != ERR_OK)
        return false;
    enum err err = checkpoint_read_meta(slice_of(data, length), meta);
    mem_free(io_mem(io), data, length + 1);
    return err == ERR_OK;
}

/* ---- --cluster --------------------------------------------------------------------------------------------------- */

struct host {
    char name[OWN_NAME_SIZE];
    bool is_address; /* no name */
    uint16_t port;   /* of clients; controllers use the next one */
};

static bool read_host(const char *text, size_t length, struct host *host)
{
    char item[OWN_NAME_SIZE], *end;
    struct io_address address;
    if (length == 0 || length >= sizeof item)
        return false;
    memcpy(item, text, length);
    item[length] = '\0';
    char *name = item, *colon = strrchr(item, ':');
    char *bracket = item[0] == '[' ? strchr(item, ']') : NULL;
    if (bracket != NULL) {
        colon = bracket[1] == ':' ? bracket + 1 : NULL;
        *bracket = '\0';
        name++;
    } else if (colon != NULL && strchr(item, ':') != colon) {
        colon = NULL; /* an IPv6 address without a port */
    }
    long port = PORT;
    if (colon != NULL) {
        *colon = '\0';
        port = strtol(colon + 1, &end, 10);
        if (colon[1] < '0' || colon[1] > '9' || *end != '\0' || port < 1 || port > 65534)
            return false;
    }
    host->port = (uint16_t)port;
    snprintf(host->name, sizeof host->name, "%s", name);
    host->is_address = io_address_parse(name, 0, &address);
    return name[0] != '\0';
}

static bool is_this_machine(struct io *io, const struct host *host)
{
    char own[OWN_NAME_SIZE];
    struct io_address address;
    if (io_resolve(io, host->name, 0, &address) == ERR_OK && own_address(&address))
        return true;
    if (host->is_address)
        return false;
    own_name(own);
    size_t label = strcspn(own, ".");
    return strncasecmp(host->name, own, label) == 0 && (host->name[label] == '\0' || host->name[label] == '.');
}

/* node.id, by the place of this machine in the list. */
static int find_self(struct io *io, const struct config_settings *settings, const struct host *hosts, int count,
                     char why[512])
{
    const char *id = config_setting(settings, "node.id");
    char own[OWN_NAME_SIZE];
    int found = 0, matches = 0;
    if (id != NULL) {
        long number = strtol(id, NULL, 10);
        if (number >= 1 && number <= count)
            return (int)number;
        snprintf(why, 512, "node.id is the place in the list: from 1 to %d", count);
        return 0;
    }
    for (int i = 0; i < count; i++)
        if (is_this_machine(io, &hosts[i])) {
            found = i + 1;
            matches++;
        }
    if (matches == 1)
        return found;
    own_name(own);
    if (matches == 0)
        snprintf(why, 512,
                 "none of them is this machine (%.200s): say which with --override node.id=1 for the first, ...", own);
    else
        snprintf(why, 512, "%d of them are this machine: say which with --override node.id=1 for the first, ...",
                 matches);
    return 0;
}

static const char *address_of(struct arena *arena, const struct host *host, int port)
{
    bool is_ipv6 = strchr(host->name, ':') != NULL;
    return arena_printf(arena, "%s%s%s:%d", is_ipv6 ? "[" : "", host->name, is_ipv6 ? "]" : "", port);
}

static enum err choose_all(struct bootstrap *bootstrap, const struct host *hosts, int count, int self,
                           struct arena *arena, struct config_settings *settings, struct config_problems *problems)
{
    const struct host *own = &hosts[self - 1];
    const char *voters = "", *all = "ringmain";
    for (int i = 0; i < count && voters != NULL && all != NULL; i++) {
        const char *address = address_of(arena, &hosts[i], hosts[i].port + 1);
        voters = address == NULL ? NULL : arena_printf(arena, "%s%s%d@%s", voters, i == 0 ? "" : ",", i + 1, address);
        all = address == NULL ? NULL : arena_printf(arena, "%s %s", all, address);
    }
    /* A name may mean loopback on the machine itself: there all interfaces are opened. */
    const char *client = own->is_address ? address_of(arena, own, own->port) : arena_printf(arena, ":%u", own->port);
    const char *controller =
        own->is_address ? address_of(arena, own, own->port + 1) : arena_printf(arena, ":%u", own->port + 1u);
    const char *told = address_of(arena, own, own->port), *told_voters = address_of(arena, own, own->port + 1);
    char *id = arena_alloc(arena, UUID_TEXT_SIZE);
    if (voters == NULL || all == NULL || client == NULL || controller == NULL || told == NULL || told_voters == NULL ||
        id == NULL)
        return ERR_NO_MEMORY;
    uuid_format(uuid_from_random(hash_bytes(all, strlen(all), 1), hash_bytes(all, strlen(all), 2)), id);
    bootstrap->cluster_id = id;
    const struct {
        const char *name, *value;
    } chosen[] = {
        {"process.roles", "broker,controller"},
        {"node.id", arena_printf(arena, "%d", self)},
        {"controller.quorum.voters", voters},
        {"controller.quorum.auto.join.enable", "true"}, /* counts once the voters are dynamic */
        {"controller.listener.names", "CONTROLLER"},
        {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"},
        {"listeners", arena_printf(arena, "PLAINTEXT://%s,CONTROLLER://%s", client, controller)},
        {"advertised.listeners", arena_printf(arena, "PLAINTEXT://%s,CONTROLLER://%s", told, told_voters)},
        {"default.replication.factor", count >= 3   ? "3"
                                       : count == 2 ? "2"
                                                    : "1"},
        {"min.insync.replicas", count >= 3 ? "2" : "1"},
    };
    enum err err = ERR_OK;
    for (size_t i = 0; i < COUNT_OF(chosen) && err == ERR_OK; i++)
        err = choose(arena, settings, problems, chosen[i].name, chosen[i].value);
    return err;
}

static enum err settle_cluster(struct bootstrap *bootstrap, struct io *io, struct arena *arena,
                               struct config_settings *settings, struct config_problems *problems)
{
    struct host hosts[HOSTS_MAX];
    char why[512] = "";
    int count = 0;
    for (const char *at = bootstrap->cluster; at != NULL;) {
        size_t length = strcspn(at, ",");
        if (count == HOSTS_MAX || !read_host(at, length, &hosts[count++]))
            return config_problem_add(problems, arena, true, 0,
                                      "--cluster %s: write the hosts of the cluster, at most %d, as HOST or HOST:PORT, "
                                      "with commas between them",
                                      bootstrap->cluster, HOSTS_MAX);
        at = at[length] == ',' ? at + length + 1 : NULL;
    }
    int self = find_self(io, settings, hosts, count, why);
    if (self == 0)
        return config_problem_add(problems, arena, true, 0, "--cluster %s: %s", bootstrap->cluster, why);
    return choose_all(bootstrap, hosts, count, self, arena, settings, problems);
}

/* ---- --join ------------------------------------------------------------------------------------------------------ */

static bool complain(struct bootstrap *bootstrap, const char *what, int16_t error)
{
    snprintf(bootstrap->why, sizeof bootstrap->why, "%s: %s", what, kafka_error_text(error));
    return false;
}

static bool ask_cluster(struct bootstrap *bootstrap, struct client *client, struct arena *arena)
{
    enum { FIRST_WITH_FENCED = 2 };
    struct describe_cluster_request request;
    struct describe_cluster_response response;
    WIRE_DEFAULTS(describe_cluster_request_schema, &request);
    request.include_fenced_brokers =
        client_version(client, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER) >= FIRST_WITH_FENCED;
    if (client_call(client, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER, &request, &response, arena) != ERR_OK) {
        snprintf(bootstrap->why, sizeof bootstrap->why, "%s", client->why);
        return false;
    }
    if (response.error_code != KAFKA_ERROR_NONE)
        return complain(bootstrap, "it does not describe its cluster", response.error_code);
    bootstrap->cluster_id = arena_string(arena, response.cluster_id.data, response.cluster_id.length);
    for (int32_t i = 0; i < response.brokers.count; i++)
        if (response.brokers.items[i].broker_id >= bootstrap->free_id)
            bootstrap->free_id = response.brokers.items[i].broker_id + 1;
    return true;
}

/* Kafka's brokers find the controllers of a static quorum by their ids, those of a dynamic one by their addresses. */
static bool take_voters(struct bootstrap *bootstrap, const struct describe_quorum_response *response,
                        struct arena *arena)
{
    const struct describe_quorum_response_partition_data *quorum = &response->topics.items[0].partitions.items[0];
    bool is_static = true;
    const char *voters = "", *servers = "";
    for (int32_t i = 0; i < quorum->current_voters.count; i++)
        is_static = is_static && uuid_is_zero(quorum->current_voters.items[i].replica_directory_id);
    for (int32_t i = 0; i < response->nodes.count; i++) {
        const struct describe_quorum_response_node *node = &response->nodes.items[i];
        if (node->node_id >= bootstrap->free_id)
            bootstrap->free_id = node->node_id + 1;
        if (node->listeners.count == 0)
            continue;
        const struct describe_quorum_response_listener *at = &node->listeners.items[0];
        bool is_ipv6 = memchr(at->host.data, ':', at->host.length) != NULL;
        const char *address = arena_printf(arena, "%s%.*s%s:%u", is_ipv6 ? "[" : "", SLICE_ARG(at->host),
                                           is_ipv6 ? "]" : "", (unsigned)at->port);
        const char *comma = servers != NULL && servers[0] != '\0' ? "," : "";
        voters = arena_printf(arena, "%s%s%d@%s", voters, comma, node->node_id, address);
        servers = arena_printf(arena, "%s%s%s", servers, comma, address);
        bootstrap->listener = arena_string(arena, at->name.data, at->name.length);
        if (address == NULL || voters == NULL || servers == NULL || bootstrap->listener == NULL)
            return complain(bootstrap, "out of memory", KAFKA_ERROR_NONE);
    }
    if (servers[0] == '\0') {
        snprintf(bootstrap->why, sizeof bootstrap->why,
                 "it does not say where its controllers are; a single node that is "
                 "to become a cluster needs a listener for them");
        return false;
    }
    bootstrap->voters = is_static ? voters : NULL;
    bootstrap->servers = is_static ? NULL : servers;
    return true;
}

static bool ask_quorum(struct bootstrap *bootstrap, struct client *client, struct arena *arena)
{
    struct describe_quorum_request_partition_data partition = {0};
    struct describe_quorum_request_topic_data topic = {.topic_name = SLICE_LITERAL("__cluster_metadata")};
    struct describe_quorum_request request;
    struct describe_quorum_response response;
    WIRE_DEFAULTS(describe_quorum_request_schema, &request);
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    if (client_call(client, CLIENT_ANY_BROKER, API_DESCRIBE_QUORUM, &request, &response, arena) != ERR_OK) {
        snprintf(bootstrap->why, sizeof bootstrap->why, "%s", client->why);
        return false;
    }
    if (response.error_code != KAFKA_ERROR_NONE || response.topics.count != 1 ||
        response.topics.items[0].partitions.count != 1)
        return complain(bootstrap, "it does not describe its controllers", response.error_code);
    int16_t error = response.topics.items[0].partitions.items[0].error_code;
    return error == KAFKA_ERROR_NONE ? take_voters(bootstrap, &response, arena)
                                     : complain(bootstrap, "it does not describe its controllers", error);
}

void bootstrap_ask(struct bootstrap *bootstrap, struct arena *arena)
{
    struct client client;
    bootstrap->free_id = 1;
    if (client_open(&client, bootstrap->join, TIMEOUT_MS) != ERR_OK)
        snprintf(bootstrap->why, sizeof bootstrap->why, "%s", client.why);
    else if (!ask_cluster(bootstrap, &client, arena) || !ask_quorum(bootstrap, &client, arena))
        bootstrap->cluster_id = NULL;
    client_close(&client);
}

/* What the broker told at an earlier start, when it is silent today. */
static enum err recall(struct bootstrap *bootstrap, struct io *io, const char *path, struct arena *arena,
                       struct config_settings *settings, struct config_problems *problems)
{
    void *data;
    size_t length;
    struct config_settings kept = {0};
    enum err err = fs_read_file(io_fs(io), io_mem(io), path, FILE_LIMIT, &data, &length);
    if (err != ERR_OK)
        return config_problem_add(problems, arena, true, 0, "--join %s: %s", bootstrap->join, bootstrap->why);
    err = config_parse_properties(slice_of(data, length), arena, &kept, problems);
    mem_free(io_mem(io), data, length + 1);
    for (int i = 0; i < kept.count && err == ERR_OK; i++)
        err = choose(arena, settings, problems, kept.items[i].name, kept.items[i].value);
    return err;
}

static enum err keep(struct io *io, const char *directory, const char *path, const char *text)
{
    enum err err = text == NULL ? ERR_NO_MEMORY : fs_make_directories(io_fs(io), directory);
    return err == ERR_OK ? fs_write_file(io_fs(io), path, text, strlen(text)) : err;
}

static enum err settle_join(struct bootstrap *bootstrap, struct io *io, struct arena *arena,
                            struct config_settings *settings, struct config_problems *problems)
{
    char path[FS_PATH_MAX];
    const char *directory = first_directory(settings, arena);
    struct checkpoint_meta meta;
    if (directory == NULL)
        return ERR_NO_MEMORY;
    snprintf(path, sizeof path, "%.900s/%s", directory, joined_name);
    if (bootstrap->cluster_id == NULL)
        return recall(bootstrap, io, path, arena, settings, problems);
    bool is_old = read_identity(io, directory, &meta);
    if (is_old && strcmp(meta.cluster_id, bootstrap->cluster_id) != 0)
        return config_problem_add(problems, arena, true, 0, "--join %s: that is cluster %s, and %s has data of %s",
                                  bootstrap->join, bootstrap->cluster_id, directory, meta.cluster_id);
    const char *key = bootstrap->voters != NULL ? "controller.quorum.voters" : "controller.quorum.bootstrap.servers";
    const char *id = config_setting(settings, "node.id");
    id = id != NULL ? id : arena_printf(arena, "%d", is_old ? meta.node_id : bootstrap->free_id);
    const char *text =
        arena_printf(arena, "process.roles=broker\nnode.id=%s\n%s=%s\ncontroller.listener.names=%s\n", id, key,
                     bootstrap->voters != NULL ? bootstrap->voters : bootstrap->servers, bootstrap->listener);
    enum err err = keep(io, directory, path, text);
    if (err != ERR_OK)
        return config_problem_add(problems, arena, true, 0, "%s cannot be written: %s", path, err_text(err));
    err = recall(bootstrap, io, path, arena, settings, problems);
    return err == ERR_OK ? choose(arena, settings, problems, "listeners", "PLAINTEXT://:9092") : err;
}

enum err bootstrap_settle(struct bootstrap *bootstrap, struct io *io, struct arena *arena,
                          struct config_settings *settings, struct config_problems *problems)
{
    if (bootstrap->cluster != NULL)
        return settle_cluster(bootstrap, io, arena, settings, problems);
    return bootstrap->join == NULL ? ERR_OK : settle_join(bootstrap, io, arena, settings, problems);
}

/* ---- the directories of a new node ------------------------------------------------------------------------------- */

struct traces {
    bool has_data;
};

static bool see(void *context, const char *name, bool is_directory)
{
    struct traces *traces = context;
    struct slice topic;
    int32_t partition;
    traces->has_data = is_directory && checkpoint_split_name(name, &topic, &partition);
    return !traces->has_data;
}

/* Where there is something already, log_dirs_open says what is wrong with it, or finds it in order. */
static bool are_empty(const struct format_dirs *format)
{
    struct traces traces = {false};
    for (int i = 0; i < format->count; i++) {
        enum err err = fs_list(io_fs(format->io), format->paths[i], see, &traces);
        if (format->is_formatted[i] || traces.has_data || (err != ERR_OK && err != ERR_NOT_FOUND))
            return false;
    }
    return true;
}

/* A cluster id of its own would keep it out of its cluster, now and after every restart. */
static bool is_lost(const struct bootstrap *bootstrap, struct io *io, const struct broker_config *config)
{
    struct checkpoint_meta meta;
    bool is_formatted = read_identity(io, config->metadata_dir, &meta);
    for (int i = 0; i < config->log_dir_count && !is_formatted; i++)
        is_formatted = read_identity(io, config->log_dirs_parsed[i], &meta);
    if (is_formatted || !config->names_others || bootstrap->cluster_id != NULL)
        return false;
    fprintf(stderr,
            "level=error msg=\"%s is not formatted, and this is one node of several: `ringmain format --cluster-id ID "
            "--config FILE` gives it the cluster's id\"\n",
            config->log_dirs_parsed[0]);
    return true;
}

bool bootstrap_format(const struct bootstrap *bootstrap, struct io *io, struct arena *arena,
                      const struct broker_config *config)
{
    char why[512];
    struct meta_records levels = {0};
    struct format_dirs format = {.io = io, .arena = arena, .config = config, .cluster_id = bootstrap->cluster_id};
    struct checkpoint_meta meta;
    if (is_lost(bootstrap, io, config))
        return false;
    if (bootstrap->cluster_id == NULL || read_identity(io, config->log_dirs_parsed[0], &meta))
        return true;
    if (format_dirs_look(&format, why) != ERR_OK) {
        fprintf(stderr, "level=error msg=\"%s\"\n", why);
        return false;
    }
    if (!are_empty(&format))
        return true;
    if (format_levels(0, NULL, 0, arena, &levels, why)) {
        format.levels = levels.items;
        format.level_count = levels.count;
        if (format_dirs_write(&format, why) == ERR_OK) {
            fprintf(stderr, "level=info msg=\"a new node of the cluster\" node=%d cluster=%s directory=\"%s\"\n",
                    config->node, bootstrap->cluster_id, format.paths[0]);
            return true;
        }
    }
    fprintf(stderr, "level=error msg=\"%s\"\n", why);
    return false;
}
