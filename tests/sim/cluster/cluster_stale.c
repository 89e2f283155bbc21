/* A client gives up on creating a topic while its broker cannot reach the active controller, or while one of the two is
 * paused. K13: the topic is not created afterwards, when the client may have deleted one of that name. */
#include "tests/sim/cluster/cluster_stale.h"

#include "net/broker/control.h"
#include "tests/sim/cluster/cluster_world.h"

#define STALE_TOPIC "abandoned"

enum {
    STALE_PATIENCE_MS = 300,
    STALE_SETTLE_MS = 300, /* until the end of the client's connection has been seen */
    STALE_WATCH_MS = 2000,
    STALE_CONTROLLER_PORT = 9093,
};

enum stale_fault { STALE_LINK_CUT, STALE_CONTROLLER_PAUSED, STALE_BROKER_PAUSED };

static struct metadata *stale_metadata(const struct cluster *cluster, int i)
{
    return broker_control(cluster->hosts[i].broker)->control->metadata;
}

static bool stale_topic_exists(const struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++)
        if (cluster->hosts[i].state == HOST_READY &&
            image_topic_by_name(metadata_latest(stale_metadata(cluster, i)), SLICE_LITERAL(STALE_TOPIC)) != NULL)
            return true;
    return false;
}

/* -1: there is none at the moment. */
static int stale_active_controller(const struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++)
        if (cluster->hosts[i].state == HOST_READY && metadata_is_active(stale_metadata(cluster, i)))
            return i;
    return -1;
}

/* With CreateTopics, or with a Metadata request that creates it automatically. False: the client has given up. */
static bool stale_ask(struct cluster *cluster, int broker, const char *name, bool is_automatic)
{
    struct create_topics_request_creatable_topic topic = {
        .name = slice_from_string(name), .num_partitions = 1, .replication_factor = 1};
    struct create_topics_request create = {.topics = {&topic, 1}, .timeout_ms = 60000};
    struct create_topics_response created;
    struct metadata_request_metadata_request_topic wanted = {.name = topic.name};
    struct metadata_request metadata = {.topics = {&wanted, 1}, .allow_auto_topic_creation = true};
    struct metadata_response described;
    return is_automatic ? cluster_ask(cluster, broker + 1, API_METADATA, &metadata, &described)
                        : cluster_ask(cluster, broker + 1, API_CREATE_TOPICS, &create, &created);
}

void cluster_abandon_request(struct cluster *cluster)
{
    int controller = stale_active_controller(cluster);
    if (controller < 0)
        cluster_broke(cluster, "K10: a cluster that has come right has no active controller");
    int broker = (controller + cluster_between(cluster, 1, cluster->count - 1)) % cluster->count;
    struct sim_node *from = cluster->hosts[broker].node, *to = cluster->hosts[controller].node;
    enum stale_fault fault = (enum stale_fault)cluster_between(cluster, STALE_LINK_CUT, STALE_BROKER_PAUSED);
    bool is_automatic = fault != STALE_CONTROLLER_PAUSED && cluster_one_in(cluster, 2);
    int32_t epoch = cluster->inside.epoch;
    cluster_say(cluster, "a client of node %d gives up, fault %d", broker + 1, (int)fault);
    stale_ask(cluster, broker, TOPIC, false); /* opens the connections; this topic exists */
    if (fault == STALE_LINK_CUT)
        sim_block_port(cluster->sim, from, to, STALE_CONTROLLER_PORT);
    else
        sim_node_stall(fault == STALE_BROKER_PAUSED ? from : to, (STALE_PATIENCE_MS + 2 * STALE_SETTLE_MS) * MS);
    cluster->own.patience_ms = STALE_PATIENCE_MS;
    bool is_answered = stale_ask(cluster, broker, STALE_TOPIC, is_automatic);
    cluster->own.patience_ms = CALL_MS;
    cluster_wait_ms(cluster, STALE_SETTLE_MS);
    /* A controller that was elected while the client still waited may rightly have got the request. */
    bool may_exist = is_answered || cluster->inside.epoch != epoch;
    sim_block_port(cluster->sim, from, to, SIM_NO_PORT);
    cluster_wait_ms(cluster, STALE_WATCH_MS);
    if (!may_exist && stale_topic_exists(cluster))
        cluster_broke(cluster, "K13: a topic was created after its client had given up");
}
