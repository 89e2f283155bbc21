#include "net/tools/cli/cluster/cluster_settings.h"

#include "core/wire/error.h"
#include "io/base/duration.h"

typedef struct incremental_alter_configs_request_alter_configs_resource settings_resource;
typedef struct incremental_alter_configs_request_alterable_config settings_change;

enum { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4, OPERATION_SET = 0, OPERATION_DELETE = 1 };

/* The controller accepts values of 32,767 characters and 10,000 records per request. */
enum { SETTINGS_VALUE_MAX = 32767, SETTINGS_TOPICS_MAX = 500, SETTINGS_ENTRY_MAX = 24 };

/* Topics whose throttled replicas go into one request. */
struct settings_batch {
    settings_resource topics[SETTINGS_TOPICS_MAX];
    settings_change changes[SETTINGS_TOPICS_MAX][2];
    int32_t count;
};

/* A null value deletes the setting. */
static settings_change settings_change_of(const char *key, struct slice value)
{
    return (settings_change){.name = slice_from_string(key),
                             .config_operation = slice_is_null(value) ? OPERATION_DELETE : OPERATION_SET,
                             .value = value};
}

static bool settings_are_accepted(const char *failure, struct incremental_alter_configs_response response)
{
    bool ok = true;
    for (int32_t i = 0; i < response.responses.count; i++) {
        int16_t error = response.responses.items[i].error_code;
        if (error != KAFKA_ERROR_NONE && error != KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION) /* deleted meanwhile */
            ok = cli_refused(failure, response.responses.items[i].resource_name, error,
                             response.responses.items[i].error_message);
    }
    return ok;
}

static bool settings_send(struct cli *cli, int32_t node, const char *failure, settings_resource *resource)
{
    const struct incremental_alter_configs_request request = {.resources = {resource, 1}};
    struct incremental_alter_configs_response response;
    return cli_call(cli, node, API_INCREMENTAL_ALTER_CONFIGS, &request, &response) &&
           settings_are_accepted(failure, response);
}

static bool settings_change_broker(struct cli *cli, int32_t node, int32_t id, const char *failure,
                                   settings_change *changes, int32_t count)
{
    char name[12];
    snprintf(name, sizeof name, "%d", id);
    settings_resource broker = {
        .resource_type = RESOURCE_BROKER, .resource_name = slice_from_string(name), .configs = {changes, count}};
    return settings_send(cli, node, failure, &broker);
}

/* A broker validates changes of its own settings, so the request has to go to it. */
static bool settings_send_to_broker(struct cli *cli, int32_t id, const char *failure, settings_change *changes,
                                    int32_t count)
{
    return settings_change_broker(cli, id, id, failure, changes, count);
}

bool cluster_set_default(struct cli *cli, const char *key, const char *value)
{
    settings_change change = settings_change_of(key, slice_from_string(value));
    settings_resource all = {
        .resource_type = RESOURCE_BROKER, .resource_name = SLICE_LITERAL(""), .configs = {&change, 1}};
    return settings_send(cli, CLIENT_ANY_BROKER, "Cannot change the default of all brokers", &all);
}

/* ---- throttles --------------------------------------------------------------------------------------------------- */

/* A broker may have stopped since the view was read, and the connection to one that hangs stays open. One that
 * rejects the login is running, and one that was listed as up but did not respond even then may be, so those stay
 * errors. */
static bool settings_has_stopped(struct cli *cli, const struct cluster_broker *broker)
{
    const struct describe_log_dirs_request request = {0};
    struct describe_log_dirs_response response;
    return broker->failure == NULL &&
           client_call(&cli->client, broker->id, API_DESCRIBE_LOG_DIRS, &request, &response, &cli->arena) != ERR_OK &&
           !cli->client.is_rejected;
}

bool cluster_throttle_brokers(const struct cluster_view *view, int64_t bytes_per_second)
{
    char rate[24];
    snprintf(rate, sizeof rate, "%lld", (long long)bytes_per_second);
    struct slice value = bytes_per_second > 0 ? slice_from_string(rate) : SLICE_NULL;
    settings_change changes[] = {settings_change_of("leader.replication.throttled.rate", value),
                                 settings_change_of("follower.replication.throttled.rate", value)};
    bool ok = true;
    for (int32_t i = 0; i < view->broker_count; i++)
        if (view->brokers[i].state == CLUSTER_UP &&
            (bytes_per_second > 0 || !settings_has_stopped(view->cli, &view->brokers[i])))
            ok &= settings_send_to_broker(view->cli, view->brokers[i].id, "Cannot change the throttle of broker",
                                          changes, COUNT_OF(changes));
        else if (view->cli->client.interrupts > 0)
            return false;
        else if (view->brokers[i].state != CLUSTER_GONE && bytes_per_second == 0)
            cli_error(
                "Warning: Broker %d is down and keeps any throttle. Run `ringmain cluster cancel` when it is back.%s%s",
                view->brokers[i].id, view->brokers[i].state == CLUSTER_UP ? " " : "",
                view->brokers[i].state == CLUSTER_UP ? view->cli->client.why : "");
    return ok;
}

static bool settings_flush(struct cli *cli, struct settings_batch *batch)
{
    const struct incremental_alter_configs_request request = {.resources = {batch->topics, batch->count}};
    struct incremental_alter_configs_response response;
    batch->count = 0;
    return request.resources.count == 0 ||
           (cluster_call(cli, API_INCREMENTAL_ALTER_CONFIGS, &request, &response, NULL) &&
            settings_are_accepted("Cannot change the throttle of topic", response));
}

static bool settings_add_topic(struct cli *cli, struct settings_batch *batch, struct slice topic, struct slice leaders,
                               struct slice followers)
{
    settings_change *changes = batch->changes[batch->count];
    changes[0] = settings_change_of("leader.replication.throttled.replicas", leaders);
    changes[1] = settings_change_of("follower.replication.throttled.replicas", followers);
    batch->topics[batch->count++] =
        (settings_resource){.resource_type = RESOURCE_TOPIC, .resource_name = topic, .configs = {changes, 2}};
    return batch->count < SETTINGS_TOPICS_MAX || settings_flush(cli, batch);
}

/* "partition:broker,..." of the topic's running moves: their sources, or their new replicas. If that does not fit into
 * a setting it is "*", which throttles every replica of the topic that is out of sync. Null: out of memory. */
static struct slice settings_throttled_replicas(const struct cluster_moves *moves, const struct cluster_move *one,
                                                bool are_sources)
{
    char text[SETTINGS_VALUE_MAX + SETTINGS_ENTRY_MAX + 1];
    size_t length = 0;
    struct slice topic = one->partition->topic;
    while (one > moves->items && slice_equal(one[-1].partition->topic, topic))
        one--;
    for (; one < moves->items + moves->count && slice_equal(one->partition->topic, topic); one++) {
        const struct cluster_partition *partition = one->partition;
        struct cluster_ids ids = are_sources ? partition->replicas : one->wanted;
        bool is_throttled = one->state == MOVE_RUNNING && !(are_sources && one->is_recovering);
        for (int32_t k = 0; is_throttled && k < ids.count; k++) {
            int32_t id = ids.items[k];
            if (are_sources != (cluster_has(partition->replicas, id) && !cluster_has(partition->adding, id)))
                continue;
            length += (size_t)snprintf(text + length, sizeof text - length, "%s%d:%d", length == 0 ? "" : ",",
                                       partition->index, id);
            if (length > SETTINGS_VALUE_MAX)
                return SLICE_LITERAL("*");
        }
    }
    const char *copy = arena_string(&moves->view->cli->arena, text, length);
    return copy == NULL ? SLICE_NULL : slice_of(copy, length);
}

bool cluster_throttle_topics(const struct cluster_moves *moves, struct cluster_move *const *started, int32_t count)
{
    struct cli *cli = moves->view->cli;
    struct settings_batch batch;
    batch.count = 0;
    for (int32_t i = 0; i < count; i++) {
        struct slice topic = started[i]->partition->topic;
        if (i > 0 && slice_equal(started[i - 1]->partition->topic, topic))
            continue;
        struct slice leaders = settings_throttled_replicas(moves, started[i], true);
        struct slice followers = settings_throttled_replicas(moves, started[i], false);
        if (slice_is_null(leaders) || slice_is_null(followers))
            return cli_out_of_memory();
        if (!settings_add_topic(cli, &batch, topic, leaders, followers))
            return false;
    }
    return settings_flush(cli, &batch);
}

bool cluster_unthrottle_topics(const struct cluster_moves *moves)
{
    struct cli *cli = moves->view->cli;
    struct settings_batch batch;
    batch.count = 0;
    for (int32_t i = 0; i < moves->count; i++) {
        struct slice topic = moves->items[i].partition->topic;
        if ((i == 0 || !slice_equal(moves->items[i - 1].partition->topic, topic)) &&
            !settings_add_topic(cli, &batch, topic, SLICE_NULL, SLICE_NULL))
            return false;
    }
    return settings_flush(cli, &batch);
}

/* ---- cordons ----------------------------------------------------------------------------------------------------- */

/* Older brokers store the setting without acting on it, so the result is read back. */
static bool settings_await_cordon(struct cli *cli, int32_t id, bool is_wanted)
{
    enum { WAIT_MS = 3000, PAUSE_MS = 50 };
    const struct describe_log_dirs_request request = {0}; /* no topics: only the directories */
    struct describe_log_dirs_response response;
    int64_t until_ns = io_now_ns(cli->client.io) + WAIT_MS * NS_PER_MS;
    while (cli_call(cli, id, API_DESCRIBE_LOG_DIRS, &request, &response)) {
        bool is_cordoned = response.results.count > 0;
        for (int32_t i = 0; i < response.results.count; i++)
            is_cordoned &=
                response.results.items[i].is_cordoned || response.results.items[i].error_code != KAFKA_ERROR_NONE;
        if (is_cordoned == is_wanted)
            return true;
        if (client_gives_up(&cli->client, until_ns))
            return cli_error(is_wanted ? "Broker %d does not report its log directories as cordoned. Its version may "
                                         "not support cordoned.log.dirs."
                                       : "Broker %d is still cordoned: remove cordoned.log.dirs from its file.",
                             id);
        client_pause(&cli->client, PAUSE_MS);
    }
    return false;
}

bool cluster_cordon_broker(struct cli *cli, int32_t id)
{
    settings_change change = settings_change_of("cordoned.log.dirs", SLICE_LITERAL("*"));
    return settings_send_to_broker(cli, id, "Cannot cordon broker", &change, 1) && settings_await_cordon(cli, id, true);
}

bool cluster_cordon_stopped_broker(struct cli *cli, int32_t id)
{
    settings_change change = settings_change_of("cordoned.log.dirs", SLICE_LITERAL("*"));
    return settings_change_broker(cli, CLIENT_ANY_BROKER, id, "Cannot cordon broker", &change, 1);
}

bool cluster_uncordon_broker(struct cli *cli, int32_t id)
{
    settings_change change = settings_change_of("cordoned.log.dirs", SLICE_NULL);
    return settings_send_to_broker(cli, id, "Cannot uncordon broker", &change, 1) &&
           settings_await_cordon(cli, id, false);
}
