/* K28: a broker joins with a file that differs from the others in one setting. The balancer gives it no replica, no
 * record is deleted early, and the status names the key. Then the operator corrects the setting. */
#include "core/log/log.h"
#include "io/base/array.h"
#include "net/broker/control.h"
#include "tests/sim/balancer/balancing.h"

#include <inttypes.h>
#include <stdio.h>

struct differing_case {
    const char *key, *own, *usual;
    bool is_dynamic; /* it can be corrected without a restart */
};

static const struct differing_case differing_cases[] = {
    {"log.retention.ms", "1", "-1", true},
    {"log.retention.bytes", "1", "-1", true},
    {"log.cleanup.policy", "compact", "delete", true},
    {"message.max.bytes", "100", "1048588", true},
    {"offsets.retention.minutes", "1", "10080", false},
    {"listeners", NULL, NULL, false},
    {"broker.rack", "", "a", false}, /* the last, because it needs racks */
};

void differing_open(struct cluster *cluster)
{
    struct balancing *balancing = cluster->balancing;
    int count = COUNT_OF(differing_cases) - (balancing->racks == NULL);
    balancing->differing = &differing_cases[cluster_between(cluster, 0, count - 1)];
    balancing->switches = false;
    if (cluster->count - 2 < REPLICAS || balancing->victim == balancing->joiner)
        balancing->victim = -1;
    balancing_add_setting(cluster, "log.retention.check.interval.ms=300");
    cluster_say(cluster, "the new broker differs in %s", balancing->differing->key);
}

int differing_count_others(const struct cluster *cluster)
{
    return cluster->count - (cluster->balancing != NULL && cluster->balancing->differing != NULL);
}

/* ---- the files of nodes that are off ---- */

static void differing_set(struct host *host, const char *key, const char *value)
{
    struct config_problems problems = {0};
    enum err err =
        config_add_override(arena_printf(&host->arena, "%s=%s", key, value), &host->arena, &host->settings, &problems);
    ASSERT(err == ERR_OK);
}

static void differing_append(struct host *host, const char *key, const char *item)
{
    differing_set(host, key, arena_printf(&host->arena, "%s,%s", config_setting(&host->settings, key), item));
}

static void differing_add_listener(struct cluster *cluster, int i)
{
    struct host *host = &cluster->hosts[i];
    differing_append(host, "listeners", "CLIENT://0.0.0.0:9094");
    differing_append(host, "advertised.listeners",
                     arena_printf(&host->arena, "CLIENT://%s:9094", cluster_host(cluster, i)));
    differing_append(host, "listener.security.protocol.map", "CLIENT:PLAINTEXT");
}

static void differing_load(struct host *host)
{
    struct config_problems problems = {0};
    enum err err =
        config_load(&(struct config_layers){.node = &host->settings}, &host->arena, &problems, &host->config);
    ASSERT(err == ERR_OK && host->state == HOST_OFF);
}

void differing_configure(struct cluster *cluster, int i)
{
    const struct balancing *balancing = cluster->balancing;
    if (balancing == NULL || balancing->differing == NULL)
        return;
    if (balancing->differing->own == NULL && i != balancing->joiner)
        differing_add_listener(cluster, i);
    else if (balancing->differing->own != NULL && i == balancing->joiner)
        differing_set(&cluster->hosts[i], balancing->differing->key, balancing->differing->own);
    differing_load(&cluster->hosts[i]);
}

/* ---- the checks ---- */

static bool differing_has_replica(const struct image *image, int32_t id)
{
    for (int t = 0; t < image->topic_count; t++)
        for (int32_t p = 0; p < image->topics[t]->partition_count; p++) {
            const struct image_partition *partition = &image->topics[t]->partitions[p];
            if (ids_contain(partition->replicas, partition->replica_count, id))
                return true;
        }
    return false;
}

/* A missing rack only keeps an empty broker from being filled, and the controller places new topics on it. */
static bool differing_has_ceased_to_matter(const struct balancing *balancing, const struct image *image)
{
    return strcmp(balancing->differing->key, "broker.rack") == 0 && differing_has_replica(image, balancing->joiner + 1);
}

void differing_check_receiver(const struct cluster *cluster, const struct image *before, const char *name, int32_t id)
{
    const struct balancing *balancing = cluster->balancing;
    if (balancing->differing != NULL && id == balancing->joiner + 1 &&
        !differing_has_ceased_to_matter(balancing, before))
        cluster_broke(cluster, "K28: %s is given to broker %d, which differs in %s", name, id,
                      balancing->differing->key);
}

/* Nobody deletes records of that topic. The audit covers those of the clients' topic. */
static void differing_check_records(const struct cluster *cluster, const struct image_topic *topic, int32_t index)
{
    for (int i = 0; i < cluster->count; i++) {
        const struct broker *broker = cluster->hosts[i].broker;
        if (cluster->hosts[i].state != HOST_READY)
            continue;
        const struct partition *partition =
            shard_data_find(broker->shards[shard_map_find(broker->shard_map, topic->id, index)].data, topic->id, index);
        if (partition != NULL && partition->state == PARTITION_ONLINE && log_start_offset(partition->log) > 0)
            cluster_broke(cluster, "K28: broker %d has deleted the records of %s-%d below offset %" PRId64, i + 1,
                          topic->name, index, log_start_offset(partition->log));
    }
}

static void differing_check(const struct cluster *cluster)
{
    const struct image *image = cluster->balancing->history.image;
    for (int t = 0; t < image->topic_count; t++)
        for (int32_t p = 0; p < image->topics[t]->partition_count; p++) {
            const struct image_topic *topic = image->topics[t];
            if (strcmp(topic->name, SEEDS_TOPIC) == 0)
                differing_check_records(cluster, topic, p);
        }
}

static bool differing_is_reported(const struct cluster *cluster)
{
    struct balancer_status status = balancing_status(cluster);
    char broker[32];
    snprintf(broker, sizeof broker, "Broker %d ", cluster->balancing->joiner + 1);
    for (int i = 0; i < status.problem_count && status.state == BALANCER_STALLED; i++)
        if (strcmp(status.problems[i].code, "settings_differ") == 0 &&
            strstr(status.problems[i].text, broker) != NULL &&
            strstr(status.problems[i].text, cluster->balancing->differing->key) != NULL)
            return true;
    return false;
}

static void differing_correct(struct cluster *cluster, const struct differing_case *differing)
{
    int i = cluster->balancing->joiner;
    if (differing->is_dynamic && cluster_one_in(cluster, 2)) {
        balancing_alter(cluster, CONFIG_RESOURCE_BROKER, "", differing->key, differing->usual);
        return;
    }
    balancing_keep_down(cluster, i);
    if (differing->own == NULL)
        differing_add_listener(cluster, i);
    else
        differing_set(&cluster->hosts[i], differing->key, differing->usual);
    differing_load(&cluster->hosts[i]);
    cluster->down_until_ns[i] = 0;
}

/* A new topic gives the broker most of its share, so it no longer counts as new. A mere limit would then allow moves to
 * it, and so would the repair of racks. */
static void differing_create_topic(struct cluster *cluster)
{
    enum { FRESH_PARTITIONS = 20 };
    const struct balancing *balancing = cluster->balancing;
    if (balancing->racks == NULL && strcmp(balancing->differing->key, "message.max.bytes") != 0)
        balancing_create(cluster, "fresh", FRESH_PARTITIONS, REPLICAS);
}

void differing_finish(struct cluster *cluster)
{
    enum { WATCHED_INTERVALS = 15 }; /* more than a new controller waits before it balances */
    struct balancing *balancing = cluster->balancing;
    const struct differing_case *differing = balancing->differing;
    if (differing == NULL)
        return;
    cluster_await_recovery(cluster);
    BALANCING_AWAIT(cluster, differing_is_reported(cluster) ||
                                 differing_has_ceased_to_matter(balancing, balancing->history.image));
    differing_create_topic(cluster);
    cluster_wait_ms(cluster, WATCHED_INTERVALS * balancing->interval_ms);
    BALANCING_AWAIT(cluster, differing_is_reported(cluster) ||
                                 differing_has_ceased_to_matter(balancing, balancing->history.image));
    differing_check(cluster);
    balancing->differing = NULL;
    differing_correct(cluster, differing);
}
