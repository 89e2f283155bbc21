/* Tiered storage in a simulated cluster: a store that fails, nodes that crash just as a PUT or DELETE takes effect or
 * while its record is written to __remote_log_metadata, and K18. The other files read every record through both
 * tiers. */
#include "tests/sim/cluster/cluster_tiered.h"

#include "core/partition/remote_log.h"
#include "io/sim/sim_store.h"
#include "replication/tier/segments/tiering.h"
#include "tests/sim/cluster/cluster_stored.h"
#include "tests/sim/cluster/cluster_switch.h"
#include "tests/sim/cluster/cluster_walk.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TIERED_CLEAN_UP_MS = 60000, TIERED_CRASH_DELAY_MS = 12, TIERED_CHECK_EVERY_MS = 5, TIERED_FULL_EVERY = 16 };

struct cluster_tiered {
    struct cluster *cluster;
    struct sim_store_watch watch;
    bool expires;              /* from now on the brokers choose the log start */
    bool has_delayed_requests; /* they may take effect long after the broker has given up on them */
    int late_puts;             /* each can leave an orphan, which only `ringmain tier verify` deletes */
    int crash_one_in;
    int victim; /* -1: no crash is planned */
    int64_t crash_ns;
    struct cluster_stored stored;
    int64_t next_check_ns;
    uint64_t checked_deletes;
    int64_t checked_starts[PARTITIONS]; /* the store was seen to have everything below */
};

static void tiered_before_request(struct sim_store_watch *watch, struct sim_node *node, enum io_http_method method,
                                  const char *key)
{
    struct cluster_tiered *tiered = CONTAINER_OF(watch, struct cluster_tiered, watch);
    struct cluster *cluster = tiered->cluster;
    if (method == IO_HTTP_GET)
        return;
    cluster_say(cluster, "%s %s", method == IO_HTTP_PUT ? "PUT" : "DELETE", key);
    if (cluster_stored_note_change(&tiered->stored, key, method == IO_HTTP_PUT) && tiered->has_delayed_requests)
        tiered->late_puts++;
    cluster_walk_store_step(cluster, node);
    if (!cluster->is_stormy || tiered->victim >= 0 || !cluster_one_in(cluster, tiered->crash_one_in))
        return;
    for (int i = 0; i < cluster->count; i++)
        if (cluster->hosts[i].node == node)
            tiered->victim = i;
    tiered->crash_ns = sim_now_ns(cluster->sim);
    if (cluster_one_in(cluster, 2))
        tiered->crash_ns += cluster_between(cluster, 1, TIERED_CRASH_DELAY_MS) * MS;
    else
        sim_halt(cluster->sim);
}

void cluster_tiered_open(struct cluster *cluster)
{
    struct cluster_tiered *tiered = cluster->tiered = malloc(sizeof *tiered);
    *tiered = (struct cluster_tiered){.cluster = cluster,
                                      .watch.before = tiered_before_request,
                                      .crash_one_in = cluster_between(cluster, 5, 100),
                                      .victim = -1};
    sim_store_set_watch(cluster->sim, &tiered->watch);
    cluster->txns.is_tiered = true;
    cluster->deletes = !cluster->may_lose && !cluster_one_in(cluster, 4);
    if (cluster->think_ms > 300) /* so that there are many segments */
        cluster->think_ms /= 4;
    cluster->is_short = cluster->seed % TIERED_FULL_EVERY != 0;
    if (!cluster->is_short)
        return;
    cluster->count = cluster->moves ? NODES_MIN + 1 : NODES_MIN;
    cluster->voters = NODES_MIN;
    cluster->sick = cluster->sick % cluster->count;
    cluster->rotting = -1;
    cluster->trouble_every_ms /= 2;
    cluster->think_ms = cluster->think_ms < 60 ? 60 + cluster->think_ms : cluster->think_ms;
    cluster->has_share = cluster->has_members = cluster->makes_topics = false;
}

void cluster_tiered_close(struct cluster *cluster)
{
    if (cluster->tiered != NULL)
        cluster_stored_close(&cluster->tiered->stored);
    free(cluster->tiered);
    free(cluster->tier_switch);
}

/* ---- faults ---- */

void cluster_tiered_disturb(struct cluster *cluster)
{
    if (cluster->tiered == NULL || !cluster_one_in(cluster, 3))
        return;
    int kind = cluster_between(cluster, 0, 9);
    cluster_say(cluster, "the store has faults of kind %d", kind);
    *sim_store_faults(cluster->sim) = (struct sim_store_faults){
        .is_down = kind == 0,
        .delay_min_ns = kind == 1 ? MS : 0,
        .delay_max_ns = kind == 1 ? 300 * MS : 0,
        .error_ppm = kind == 2 ? (uint32_t)cluster_between(cluster, 0, 300000) : 0,
        .lost_response_ppm = kind == 3 ? (uint32_t)cluster_between(cluster, 0, 300000) : 0,
        .ignored_range_ppm = kind == 4 ? 200000 : 0,
        .is_stalled = kind == 5,
        .stall_ppm = kind == 6 ? (uint32_t)cluster_between(cluster, 0, 100000) : 0,
    };
    cluster->tiered->has_delayed_requests |= kind == 6;
}

void cluster_tiered_repair(struct cluster *cluster)
{
    if (cluster->tiered == NULL)
        return;
    *sim_store_faults(cluster->sim) = (struct sim_store_faults){0};
    cluster->tiered->victim = -1;
}

static void tiered_crash(struct cluster *cluster, int victim)
{
    bool takes_all = cluster_one_in(cluster, 6);
    for (int i = 0; i < cluster->count; i++)
        if ((i == victim || takes_all) && cluster->hosts[i].state != HOST_OFF)
            cluster_crash_node(cluster, i, cluster->cuts);
}

/* ---- K18 ---- */

const struct partition *cluster_tiered_replica(const struct cluster *cluster, int i, int32_t index)
{
    const struct broker *broker = cluster->hosts[i].broker;
    if (cluster->hosts[i].state != HOST_READY)
        return NULL;
    struct shard_data *data = broker->shards[shard_map_find(broker->shard_map, cluster->topic_id, index)].data;
    const struct partition *partition = shard_data_find(data, cluster->topic_id, index);
    return partition != NULL && partition->state == PARTITION_ONLINE ? partition : NULL;
}

static void tiered_check_partition(struct cluster *cluster, int32_t index, bool has_lost_objects)
{
    int64_t start = cluster->parts[index].start_most, *checked = &cluster->tiered->checked_starts[index];
    int64_t local_start = *checked;
    for (int i = 0; i < cluster->count; i++) {
        const struct partition *partition = cluster_tiered_replica(cluster, i, index);
        if (partition == NULL)
            continue;
        if (partition_log_start(partition) > start)
            cluster_broke(cluster, "K18: node %d starts partition %d at %" PRId64 ", but nobody has deleted %" PRId64,
                          i + 1, index, partition_log_start(partition), start);
        if (log_local_start_offset(partition->log) > local_start)
            local_start = log_local_start_offset(partition->log);
    }
    if (local_start == *checked && !has_lost_objects)
        return;
    int64_t end_offset = cluster_stored_end(&cluster->tiered->stored, cluster->sim, index, start);
    if (end_offset < local_start)
        cluster_broke(cluster, "K18: partition %d offset %" PRId64 " was deleted locally and is not in the store",
                      index, end_offset);
    *checked = local_start;
}

void cluster_tiered_pass(struct cluster *cluster)
{
    struct cluster_tiered *tiered = cluster->tiered;
    if (tiered == NULL || tiered->expires)
        return;
    cluster_switch_pass(cluster);
    if (tiered->victim >= 0 && sim_now_ns(cluster->sim) >= tiered->crash_ns) {
        tiered_crash(cluster, tiered->victim);
        tiered->victim = -1;
    }
    uint64_t deletes = sim_store_stats(cluster->sim)->deletes;
    if (deletes == tiered->checked_deletes && sim_now_ns(cluster->sim) < tiered->next_check_ns)
        return;
    tiered->next_check_ns = sim_now_ns(cluster->sim) + TIERED_CHECK_EVERY_MS * MS;
    for (int32_t index = 0; index < PARTITIONS && !cluster->may_lose; index++)
        tiered_check_partition(cluster, index, deletes != tiered->checked_deletes);
    tiered->checked_deletes = deletes;
}

/* ---- the end ---- */

static const struct partition *tiered_leader(const struct cluster *cluster, int32_t index,
                                             struct tiering_status *status)
{
    for (int i = 0; i < cluster->count; i++) {
        const struct partition *partition = cluster_tiered_replica(cluster, i, index);
        if (partition != NULL && partition->leads &&
            tiering_status_of(cluster->hosts[i].broker->tiering, partition, status))
            return partition;
    }
    return NULL;
}

/* NULL: every leader has uploaded its sealed segments, and deleted the expired ones and the abandoned uploads. */
static const char *tiered_backlog(const struct cluster *cluster)
{
    for (int32_t index = 0; index < PARTITIONS; index++) {
        struct tiering_status status;
        const struct partition *leader = tiered_leader(cluster, index, &status);
        if (leader == NULL)
            return "there is no leader";
        if (status.copy_lag_segments > 0)
            return status.copy_state;
        if (status.delete_lag_segments > 0)
            return "expired segments are not deleted";
        /* The age of an upload is taken from the wall clocks, and a lost branch stays until the start passes it. */
        const struct catalog_log *log = remote_log_of(leader);
        for (int32_t i = 0; log != NULL && i < log->count && !cluster->clocks && !cluster->may_lose; i++)
            if (log->segments[i]->state != CATALOG_COPY_FINISHED &&
                log->segments[i]->end_offset < status.pending_upload_offset)
                return "an abandoned upload is not deleted";
    }
    return NULL;
}

void cluster_tiered_catch_up(struct cluster *cluster)
{
    cluster->right_by_ns = sim_now_ns(cluster->sim) + TIERED_CLEAN_UP_MS * MS;
    for (const char *backlog; (backlog = tiered_backlog(cluster)) != NULL; cluster_wait_ms(cluster, 200))
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K19: tiering does not catch up: %s", backlog);
}

bool cluster_tiered_try_alter(struct cluster *cluster, int32_t node,
                              struct incremental_alter_configs_request_alterable_config *configs, int32_t count)
{
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = SLICE_LITERAL(TOPIC), .configs = {configs, count}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    return cluster_ask(cluster, node, API_INCREMENTAL_ALTER_CONFIGS, &request, &response) &&
           response.responses.count == 1 && response.responses.items[0].error_code == KAFKA_ERROR_NONE;
}

static void tiered_alter(struct cluster *cluster, int32_t node, const char *name, int64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRId64, value);
    struct incremental_alter_configs_request_alterable_config config = {.name = slice_from_string(name),
                                                                        .value = slice_from_string(text)};
    cluster_say(cluster, "%s=%s", name, text);
    cluster->right_by_ns = sim_now_ns(cluster->sim) + CALM_MS * MS;
    while (!cluster_tiered_try_alter(cluster, node, &config, 1)) {
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K10: %s cannot be set", name);
        cluster_wait_ms(cluster, 100);
    }
}

/* A broker that reaches the others and the store, but no controller, misses that the retention has been raised. */
static void tiered_try_outdated_retention(struct cluster *cluster, int i)
{
    enum { DAY_MS = 86400000, CONTROLLER_PORT = 9093 };
    int32_t other = (i + 1) % cluster->count + 1;
    for (int32_t index = 0; index < PARTITIONS; index++) { /* local records expire on each replica, as in Kafka */
        const struct partition *partition = cluster_tiered_replica(cluster, i, index);
        if (partition != NULL && partition_log_start(partition) == log_local_start_offset(partition->log) &&
            partition_log_start(partition) < partition_log_end(partition))
            return;
    }
    tiered_alter(cluster, i + 1, "retention.ms", DAY_MS);
    cluster_wait_ms(cluster, 1000);
    for (int k = 0; k < cluster->count; k++)
        if (k != i) {
            sim_block_port(cluster->sim, cluster->hosts[i].node, cluster->hosts[k].node, CONTROLLER_PORT);
            sim_block_port(cluster->sim, cluster->hosts[k].node, cluster->hosts[i].node, CONTROLLER_PORT);
        }
    tiered_alter(cluster, other, "retention.ms", -1);
    sim_node_jump_clock(cluster->hosts[i].node, (int64_t)2 * DAY_MS);
    cluster_wait_ms(cluster, 4000);
    sim_node_jump_clock(cluster->hosts[i].node, (int64_t)-2 * DAY_MS);
    for (int k = 0; k < cluster->count; k++)
        if (k != i) {
            sim_block_port(cluster->sim, cluster->hosts[i].node, cluster->hosts[k].node, SIM_NO_PORT);
            sim_block_port(cluster->sim, cluster->hosts[k].node, cluster->hosts[i].node, SIM_NO_PORT);
        }
    cluster_wait_ms(cluster, 3000);
}

/* The bytes of the log from its start on, as a consumer gets them; -1: not now. */
static int64_t tiered_count_bytes(struct cluster *cluster, int32_t index)
{
    struct tiering_status status;
    const struct partition *leader = tiered_leader(cluster, index, &status);
    if (leader == NULL)
        return -1;
    int32_t node = leader->image->leader;
    int64_t bytes = 0, end_offset = leader->high_watermark;
    for (int64_t offset = partition_log_start(leader); offset < end_offset;) {
        struct fetching fetching;
        struct fetch_response response;
        struct batch_header header;
        fetching_init(&fetching, cluster, index, offset);
        if (cluster_is_late(cluster) || !cluster_ask(cluster, node, API_FETCH, &fetching.request, &response) ||
            response.responses.items[0].partitions.items[0].error_code != KAFKA_ERROR_NONE)
            return -1;
        struct slice rest = response.responses.items[0].partitions.items[0].records.data;
        for (; batch_read_header(rest.data, rest.length, &header) == ERR_OK && header.size <= rest.length;
             rest = slice_of(rest.data + header.size, rest.length - header.size)) {
            if (header.base_offset > offset && !cluster->may_lose)
                cluster_broke(cluster, "K18: partition %d has no offset %" PRId64, index, offset);
            bytes += (int64_t)header.size;
            offset = batch_last_offset(&header) + 1;
        }
    }
    return bytes;
}

/* Where segments overlap, the brokers estimate the bytes from the offsets. */
static void tiered_try_retention_bytes(struct cluster *cluster)
{
    enum { SEGMENT_BYTES_MAX = 3000 };
    int64_t limit = cluster_between(cluster, 2000, 10000), before[PARTITIONS];
    for (int32_t index = 0; index < PARTITIONS; index++)
        before[index] = tiered_count_bytes(cluster, index);
    tiered_alter(cluster, 1, "retention.bytes", limit);
    cluster_wait_ms(cluster, 4000);
    cluster_tiered_catch_up(cluster);
    for (int32_t index = 0; index < PARTITIONS; index++) {
        int64_t bytes = tiered_count_bytes(cluster, index), least = before[index] < limit ? before[index] : limit;
        if (bytes >= 0 && (bytes < least - least / 4 || bytes > limit + limit / 4 + SEGMENT_BYTES_MAX))
            cluster_broke(cluster, "K19: partition %d keeps %" PRId64 " of %" PRId64 " bytes; the limit is %" PRId64,
                          index, bytes, before[index], limit);
    }
}

/* NULL: the topic has no more objects than late PUTs explain. */
static const char *tiered_any_object(struct cluster *cluster)
{
    for (int i = 0, excused = cluster->tiered->late_puts; i < sim_store_count(cluster->sim); i++)
        if (strncmp(sim_store_key(cluster->sim, i), TOPIC "-", strlen(TOPIC "-")) == 0 && excused-- == 0)
            return sim_store_key(cluster->sim, i);
    return NULL;
}

void cluster_tiered_delete_topic(struct cluster *cluster)
{
    struct delete_topics_request_delete_topic_state topic = {.topic_id = cluster->topic_id};
    struct delete_topics_request request = {.topics = {&topic, 1}, .timeout_ms = CALL_MS};
    struct delete_topics_response response;
    cluster_say(cluster, "the topic is deleted");
    cluster->tiered->expires = true;
    cluster->right_by_ns = sim_now_ns(cluster->sim) + TIERED_CLEAN_UP_MS * MS;
    while (!cluster_ask(cluster, 1, API_DELETE_TOPICS, &request, &response) || response.responses.count != 1 ||
           (response.responses.items[0].error_code != KAFKA_ERROR_NONE &&
            response.responses.items[0].error_code != KAFKA_ERROR_UNKNOWN_TOPIC_ID)) {
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K10: the topic cannot be deleted");
        cluster_wait_ms(cluster, 100);
    }
}

void cluster_tiered_await_empty_store(struct cluster *cluster)
{
    for (const char *key; (key = tiered_any_object(cluster)) != NULL; cluster_wait_ms(cluster, 200))
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K19: %s outlives its topic", key);
}

/* The audit begins where DeleteRecords was asked to move the start. A request that failed may have left it lower. */
void cluster_tiered_audit(struct cluster *cluster)
{
    cluster->right_by_ns = sim_now_ns(cluster->sim) + TIERED_CLEAN_UP_MS * MS;
    for (int32_t index = 0; index < PARTITIONS; index++) {
        cluster_audit(cluster, index);
        while (tiered_count_bytes(cluster, index) < 0) {
            if (cluster_is_late(cluster))
                cluster_broke(cluster, "K18: partition %d cannot be read from its log start on", index);
            cluster_wait_ms(cluster, 200);
        }
    }
}

void cluster_tiered_finish(struct cluster *cluster)
{
    if (cluster->tiered == NULL)
        return;
    int one_in = cluster->is_short ? 8 : 2;
    cluster_tiered_catch_up(cluster);
    cluster_tiered_audit(cluster);
    if (cluster_one_in(cluster, one_in))
        tiered_try_outdated_retention(cluster, cluster_between(cluster, 0, cluster->count - 1));
    cluster->tiered->expires = true;
    if (cluster_one_in(cluster, one_in))
        tiered_try_retention_bytes(cluster);
    if (cluster->is_short && !cluster_one_in(cluster, 4))
        return;
    sim_store_faults(cluster->sim)->is_down = cluster_one_in(cluster, 2);
    cluster_tiered_delete_topic(cluster);
    cluster_wait_ms(cluster, cluster_between(cluster, 0, 5000));
    if (cluster_one_in(cluster, 2))
        cluster_crash_node(cluster, cluster_between(cluster, 0, cluster->count - 1), cluster->cuts);
    cluster_tiered_repair(cluster);
    cluster_tiered_await_empty_store(cluster);
}
