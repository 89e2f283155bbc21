/* Each scenario starts with a healthy cluster whose balancer is off. The usual producers, consumer and group run
 * throughout, except under the long loads, and their records are audited at the end. K23 to K27 always apply. */
#include "tests/sim/balancer/scenarios.h"

#include "core/controller/controller.h"
#include "core/dirs/log_dirs.h"
#include "io/sim/sim_disk.h"
#include "io/sim/sim_drive.h"
#include "net/broker/control.h"
#include "tests/sim/balancer/balancing.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#define EXPECT(condition) scenarios_expect(cluster, condition, #condition)
#define AWAIT(condition)  BALANCING_AWAIT(cluster, condition)
#define THROTTLE          BALANCING_KEY("throttle.bytes.per.second")

enum {
    INTERVAL_MS = 300,
    THRESHOLD_MS = 6000,
    PATIENCE_MS = 25 * INTERVAL_MS,
    MINUTE_MS = 60000,
    FOURTH = 3,
    FIFTH = 4
};

/* ---- measurements ---- */

static void scenarios_expect(const struct cluster *cluster, bool holds, const char *what)
{
    if (holds)
        return;
    balancing_print_state(cluster);
    cluster_broke(cluster, "this does not hold: %s", what);
}

static const struct image_topic *scenarios_topic(const struct cluster *cluster, const char *name)
{
    return image_topic_by_name(cluster->balancing->history.image, slice_from_string(name));
}

/* By node. The bytes are those of the brokers' own logs, and the leaders are the actual ones. */
struct shares {
    double bytes[NODES_MAX], replicas[NODES_MAX], leaders[NODES_MAX];
};

static double scenarios_log_bytes(const struct host *host, struct uuid topic_id, int32_t index)
{
    if (host->state != HOST_READY)
        return 0;
    struct shard_data *data = host->broker->shards[shard_map_find(host->broker->shard_map, topic_id, index)].data;
    const struct partition *partition = shard_data_find(data, topic_id, index);
    return partition != NULL && partition->state == PARTITION_ONLINE ? (double)log_size_bytes(partition->log) : 0;
}

/* Of the topics whose names have the prefix. */
static struct shares scenarios_shares(const struct cluster *cluster, const char *prefix)
{
    const struct image *image = cluster->balancing->history.image;
    struct shares shares = {0};
    for (int t = 0; t < image->topic_count; t++) {
        const struct image_topic *topic = image->topics[t];
        for (int32_t p = 0; strncmp(topic->name, prefix, strlen(prefix)) == 0 && p < topic->partition_count; p++)
            for (int k = 0; k < topic->partitions[p].replica_count; k++) {
                int i = topic->partitions[p].replicas[k] - 1;
                shares.bytes[i] += scenarios_log_bytes(&cluster->hosts[i], topic->id, p);
                shares.replicas[i]++;
                shares.leaders[i] += topic->partitions[p].leader == i + 1;
            }
    }
    return shares;
}

static double scenarios_mean(const struct cluster *cluster, const double *values)
{
    double sum = 0;
    for (int i = 0; i < cluster->count; i++)
        sum += values[i];
    return sum / cluster->count;
}

/* The largest distance from the mean, as a fraction of it. */
static double scenarios_deviation(const struct cluster *cluster, const double *values)
{
    double largest = 0;
    for (int i = 0; i < cluster->count; i++)
        largest = fmax(largest, fabs(values[i] / scenarios_mean(cluster, values) - 1));
    return largest;
}

static double scenarios_metric(const struct cluster *cluster, enum metric metric)
{
    uint64_t sum = 0;
    for (int i = 0; i < cluster->count; i++)
        for (int k = 0; cluster->hosts[i].state == HOST_READY && k <= cluster->hosts[i].broker->data_shards; k++)
            sum += cluster->hosts[i].broker->shards[k].metrics.values[metric];
    return (double)sum;
}

/* Over all partitions, the least number of online in-sync replicas, or of their racks. */
static int scenarios_least_in_sync(const struct cluster *cluster, const char *racks)
{
    const struct image *image = cluster->balancing->history.image;
    int least = NODES_MAX;
    for (int t = 0; t < image->topic_count; t++)
        for (int32_t p = 0; p < image->topics[t]->partition_count; p++) {
            const struct image_partition *partition = &image->topics[t]->partitions[p];
            unsigned seen = 0;
            for (int k = 0; k < partition->isr_count; k++)
                if (controller_replica_is_online(image_broker_by_id(image, partition->isr[k]), partition))
                    seen |= 1U << (racks == NULL ? partition->isr[k] : racks[partition->isr[k] - 1] - 'a');
            least = __builtin_popcount(seen) < least ? __builtin_popcount(seen) : least;
        }
    return least;
}

/* A partition of the topic that is being copied to the node; -1: none. */
static int32_t scenarios_moving_to(const struct cluster *cluster, const char *name, int i)
{
    const struct image_topic *topic = scenarios_topic(cluster, name);
    for (int32_t p = 0; p < topic->partition_count; p++)
        if (topic->partitions[p].adding_count > 0 && topic->partitions[p].adding[0] == i + 1)
            return p;
    return -1;
}

/* ---- steps ---- */

static void scenarios_set(struct cluster *cluster, const char *key, const char *value)
{
    balancing_alter(cluster, CONFIG_RESOURCE_BROKER, "", key, value);
}

/* The sizes are between a half and one and a half of `bytes`. */
static void scenarios_fill(struct cluster *cluster, const char *name, int partitions, int bytes)
{
    balancing_create(cluster, name, partitions, REPLICAS);
    for (int32_t p = 0; p < partitions; p++)
        balancing_produce(cluster, name, p, cluster_between(cluster, bytes / 2, bytes * 3 / 2));
}

static void scenarios_start(struct cluster *cluster, int i)
{
    cluster->down_until_ns[i] = 0;
    AWAIT(cluster->hosts[i].state == HOST_READY);
}

/* The counts of moves start again at 0. */
static void scenarios_settle(struct cluster *cluster, struct history *history)
{
    balancing_await_rest(cluster);
    history->started = history->completed = history->canceled = history->reordered = history->batch_count = 0;
}

/* The moves to the fourth broker take several seconds. */
static void scenarios_join_slowly(struct cluster *cluster, struct history *history)
{
    scenarios_set(cluster, THROTTLE, "20000");
    scenarios_settle(cluster, history);
    scenarios_start(cluster, FOURTH);
    AWAIT(scenarios_moving_to(cluster, "data", FOURTH) >= 0);
}

static void scenarios_fail_over(struct cluster *cluster)
{
    int32_t epoch = cluster->inside.epoch;
    int i = balancing_controller(cluster);
    EXPECT(i >= 0);
    balancing_keep_down(cluster, i);
    AWAIT(cluster->inside.epoch > epoch && balancing_controller(cluster) >= 0);
    scenarios_start(cluster, i);
}

/* ---- a long load, with the default interval and threshold ---- */

enum { LOAD_PARTITIONS = 12, LOAD_BYTES = 1000, LOAD_WARM_UP_MINUTES = 90 };

/* A minute in which each partition gets `weights` times LOAD_BYTES, give or take a fifth. */
static void scenarios_load_minute(struct cluster *cluster, const int weights[LOAD_PARTITIONS])
{
    int64_t end_ns = sim_now_ns(cluster->sim) + MINUTE_MS * MS;
    for (int32_t p = 0; p < LOAD_PARTITIONS; p++)
        balancing_produce(cluster, "data", p,
                          weights[p] * cluster_between(cluster, LOAD_BYTES * 4 / 5, LOAD_BYTES * 6 / 5));
    EXPECT(sim_now_ns(cluster->sim) < end_ns);
    sim_run_for(cluster->sim, end_ns - sim_now_ns(cluster->sim));
    cluster_pass(cluster);
}

/* Retention keeps an hour. About once an hour, one partition gets `burst` times the usual bytes for a minute. */
static void scenarios_long_load(struct cluster *cluster, struct history *history, int hot_weight, int burst)
{
    balancing_create(cluster, "data", LOAD_PARTITIONS, REPLICAS);
    balancing_alter(cluster, CONFIG_RESOURCE_TOPIC, "data", "retention.ms", "3600000");
    balancing_alter(cluster, CONFIG_RESOURCE_TOPIC, "data", "internal.segment.bytes", "12000");
    balancing_switch(cluster, true);
    for (int minute = -LOAD_WARM_UP_MINUTES; minute < cluster->balancing->hours * 60; minute++) {
        int weights[LOAD_PARTITIONS] = {hot_weight, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1};
        if (minute == 0)
            history->batch_count = 0;
        if (minute >= 0 && minute % 47 == 0)
            weights[cluster_between(cluster, 1, LOAD_PARTITIONS - 1)] = burst;
        scenarios_load_minute(cluster, weights);
        EXPECT(minute < 0 || history->batch_count == 0);
    }
    EXPECT(scenarios_metric(cluster, METRIC_BALANCER_ROUNDS) >= LOAD_WARM_UP_MINUTES + cluster->balancing->hours * 120);
    EXPECT(balancing_status(cluster).state == BALANCER_READY || balancing_reports(cluster, "confirming_imbalance"));
    EXPECT(scenarios_shares(cluster, "data").bytes[0] < 90 * LOAD_BYTES * (LOAD_PARTITIONS + hot_weight));
}

static void a_steady_load_moves_nothing(struct cluster *cluster, struct history *history)
{
    scenarios_long_load(cluster, history, 1, 1);
}

static void bursts_move_nothing(struct cluster *cluster, struct history *history)
{
    scenarios_long_load(cluster, history, 1, 20);
}

static void a_partition_above_a_brokers_share_stays(struct cluster *cluster, struct history *history)
{
    scenarios_long_load(cluster, history, 6, 1);
}

/* ---- balance ---- */

/* The clients pause, so that all replicated bytes are those of moves. The least possible is the new broker's share. */
static void a_new_broker_gets_its_share(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 24, 16000);
    scenarios_fill(cluster, "small", 18, 4000);
    cluster->is_quiet = true;
    scenarios_settle(cluster, history);
    double before = scenarios_metric(cluster, METRIC_REPLICATION_BYTES_IN);
    scenarios_start(cluster, FOURTH);
    AWAIT(history->started > 0);
    balancing_await_rest(cluster);
    struct shares shares = scenarios_shares(cluster, "");
    double bytes = scenarios_deviation(cluster, shares.bytes), leaders = scenarios_deviation(cluster, shares.leaders);
    double copied =
        (scenarios_metric(cluster, METRIC_REPLICATION_BYTES_IN) - before) / scenarios_mean(cluster, shares.bytes);
    printf("A broker joined: bytes are within %.1f %% of the mean and leaders within %.1f %%; %.2f times its share was "
           "copied.\n",
           100 * bytes, 100 * leaders, copied);
    fflush(stdout);
    EXPECT(bytes <= 0.1 && leaders <= 0.1 && copied >= 0.9 && copied <= 1.2);
}

/* The totals are even from the start, but each topic is on two of the four brokers. */
static void each_topic_is_spread(struct cluster *cluster, struct history *history)
{
    static const char *const names[] = {"busy", "idle"}, *const targets[] = {"12", "21", "34", "43"};
    for (int t = 0; t < 2; t++) {
        balancing_create(cluster, names[t], 8, 2);
        for (int32_t p = 0; p < 8; p++) {
            balancing_reassign(cluster, names[t], p, targets[2 * t + p % 2]);
            balancing_produce(cluster, names[t], p, 40000);
        }
    }
    cluster->is_quiet = true;
    balancing_switch(cluster, true);
    for (int round = 0; round < 50; round++, cluster_wait_ms(cluster, INTERVAL_MS))
        for (int32_t p = 0; p < 8; p++)
            balancing_produce(cluster, "busy", p, 100);
    balancing_await_rest(cluster);
    for (int t = 0; t < 2; t++) {
        struct shares shares = scenarios_shares(cluster, names[t]);
        EXPECT(scenarios_deviation(cluster, shares.replicas) <= 0.25); /* the planner tolerates one more or less */
        EXPECT(scenarios_deviation(cluster, shares.leaders) <= (t == 0 ? 0 : 0.5));
    }
}

/* The four partitions that the first broker leads are five times as busy as the others. The producer writes only in
 * every third interval. */
static void leaders_even_out_skewed_traffic(struct cluster *cluster, struct history *history)
{
    enum { COUNT = 16, BUSY_BYTES = 1000 };
    int bytes[COUNT];
    double traffic[NODES_MAX] = {0};
    balancing_create(cluster, "data", COUNT, REPLICAS);
    for (int32_t p = 0; p < COUNT; p++)
        balancing_produce(cluster, "data", p, 240000);
    cluster->is_quiet = true;
    scenarios_settle(cluster, history);
    for (int32_t p = 0; p < COUNT; p++)
        bytes[p] = scenarios_topic(cluster, "data")->partitions[p].leader == 1 ? BUSY_BYTES : BUSY_BYTES / 5;
    for (int round = 0; round < 40; round++, cluster_wait_ms(cluster, 3 * INTERVAL_MS))
        for (int32_t p = 0; p < COUNT; p++)
            balancing_produce(cluster, "data", p, bytes[p] - BATCH_HEADER_BYTES);
    for (int32_t p = 0; p < COUNT; p++)
        traffic[scenarios_topic(cluster, "data")->partitions[p].leader - 1] += bytes[p];
    EXPECT(history->started == 0 && history->reordered > 0);
    unsigned hosts = 0; /* of the busy partitions; if they are only three, one has to lead two */
    for (int32_t p = 0; p < COUNT; p++)
        for (int k = 0; k < REPLICAS && bytes[p] == BUSY_BYTES; k++)
            hosts |= 1U << scenarios_topic(cluster, "data")->partitions[p].replicas[k];
    double limit = __builtin_popcount(hosts) < cluster->count ? 2 * BUSY_BYTES : 1.2 * scenarios_mean(cluster, traffic);
    for (int i = 0; i < cluster->count; i++)
        EXPECT(traffic[i] <= limit);
}

/* An error that a producer may not retry violates K4. */
static void clients_get_no_error(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 8, 16000);
    scenarios_set(cluster, THROTTLE, "60000");
    scenarios_set(cluster, BALANCING_KEY("max.concurrent.moves"), "2");
    scenarios_settle(cluster, history);
    int acked = cluster->acked;
    cluster->down_until_ns[FOURTH] = 0;
    for (int count = 0; history->completed == 0 || balancing_status(cluster).state != BALANCER_READY; count++) {
        int committed = cluster->txns.committed;
        cluster_txns_step(&cluster->txns, true);
        EXPECT(cluster->txns.committed == committed + 1 && count < 2000);
        cluster_wait_ms(cluster, 20);
    }
    EXPECT(cluster->acked > acked && scenarios_shares(cluster, TOPIC).replicas[FOURTH] > 0);
    EXPECT(scenarios_shares(cluster, "x").replicas[FOURTH] > 0 && scenarios_shares(cluster, "__").replicas[FOURTH] > 0);
}

static void excluded_topics_only_leave_a_lost_broker(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 4, 8000);
    scenarios_fill(cluster, "kept", 4, 8000);
    scenarios_fill(cluster, "kept-too", 4, 8000);
    scenarios_set(cluster, BALANCING_KEY("exclude.topic.names"), "kept");
    scenarios_set(cluster, BALANCING_KEY("exclude.topic.prefixes"), "other,kept-");
    scenarios_join_slowly(cluster, history);
    balancing_await_rest(cluster);
    EXPECT(scenarios_shares(cluster, "kept").replicas[FOURTH] == 0);
    balancing_keep_down(cluster, 0);
    AWAIT(scenarios_shares(cluster, "").replicas[0] == 0);
}

/* ---- brokers that are down ---- */

static void a_lost_broker_is_replaced(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 8, 8000);
    scenarios_settle(cluster, history);
    int i = cluster_between(cluster, 0, FOURTH);
    double replicas = scenarios_shares(cluster, "").replicas[i];
    EXPECT(scenarios_shares(cluster, "__consumer_offsets").replicas[i] > 0);
    EXPECT(scenarios_shares(cluster, "__transaction_state").replicas[i] > 0);
    balancing_keep_down(cluster, i);
    cluster_wait_ms(cluster, THRESHOLD_MS);
    EXPECT(history->batch_count == 0 && balancing_reports(cluster, "broker_down"));
    cluster_wait_ms(cluster, THRESHOLD_MS);
    EXPECT(scenarios_shares(cluster, "").replicas[i] == 0 && scenarios_least_in_sync(cluster, NULL) == REPLICAS);
    EXPECT(history->started == replicas);
    balancing_await_rest(cluster);
}

static void restarts_move_nothing(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 12, 16000);
    cluster->is_quiet = true;
    scenarios_settle(cluster, history);
    for (int round = 0; round < 2; round++) { /* together they exceed the threshold */
        balancing_keep_down(cluster, FOURTH);
        cluster_wait_ms(cluster, THRESHOLD_MS * 3 / 4);
        scenarios_start(cluster, FOURTH);
    }
    for (int i = 0; i < cluster->count; i++) {
        AWAIT(cluster_is_in_sync(cluster));
        cluster_stop_node(cluster, i);
    }
    AWAIT(cluster_is_in_sync(cluster));
    cluster_wait_ms(cluster, PATIENCE_MS);
    balancing_await_rest(cluster);
    EXPECT(history->batch_count == 0);
}

static void a_broker_returns_during_its_replacement(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 20, 16000);
    scenarios_settle(cluster, history);
    scenarios_set(cluster, THROTTLE, "20000");
    balancing_keep_down(cluster, FOURTH);
    AWAIT(scenarios_shares(cluster, "data").replicas[FOURTH] < 12);
    scenarios_start(cluster, FOURTH);
    EXPECT(history->started > history->completed);
    balancing_await_rest(cluster);
    struct shares shares = scenarios_shares(cluster, "");
    EXPECT(scenarios_deviation(cluster, shares.bytes) <= 0.1);
}

/* When one of the two has returned, the other's replicas are replaced as far as the disks allow. */
static void losing_half_of_the_brokers_fills_no_disk(struct cluster *cluster, struct history *history)
{
    enum { HEADROOM_BYTES = 200000, MARGIN_BYTES = 40000 };
    int64_t limit_bytes[NODES_MAX] = {0};
    scenarios_fill(cluster, "data", 16, 100000);
    balancing_create(cluster, "pairs", 8, 2);
    scenarios_set(cluster, BALANCING_KEY("disk.max.load"), "0.5");
    cluster->is_quiet = true;
    scenarios_settle(cluster, history);
    for (int i = 0; i < cluster->count; i++) {
        struct sim_disk *disk = sim_node_disk(cluster->hosts[i].node);
        sim_disk_set_free(disk, 0); /* `used` no longer includes deleted files */
        limit_bytes[i] = disk->used + HEADROOM_BYTES;
        sim_disk_set_free(disk, 2 * limit_bytes[i] - disk->used);
    }
    scenarios_set(cluster, THROTTLE, "20000");
    balancing_keep_down(cluster, FOURTH - 1);
    balancing_keep_down(cluster, FOURTH);
    cluster_wait_ms(cluster, THRESHOLD_MS + PATIENCE_MS);
    EXPECT(history->started == 0 && balancing_reports(cluster, "many_brokers_down"));
    scenarios_start(cluster, FOURTH - 1);
    cluster_wait_ms(cluster, 2 * PATIENCE_MS);
    AWAIT(balancing_status(cluster).running_count == 0);
    EXPECT(history->completed > 0 && balancing_reports(cluster, "no_space"));
    /* The metadata log grows too, and a broker's free space lags small writes by up to a second. */
    for (int i = 0; i < FOURTH; i++)
        EXPECT(sim_node_disk(cluster->hosts[i].node)->used <= limit_bytes[i] + MARGIN_BYTES);
    for (int i = 0; i < cluster->count; i++)
        sim_disk_set_free(sim_node_disk(cluster->hosts[i].node), 1 << 30);
}

static void a_lost_rack_is_replaced_and_restored(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 8, 8000);
    scenarios_settle(cluster, history);
    balancing_keep_down(cluster, FOURTH);
    balancing_keep_down(cluster, FIFTH);
    AWAIT(scenarios_shares(cluster, "").replicas[FOURTH] + scenarios_shares(cluster, "").replicas[FIFTH] == 0);
    EXPECT(scenarios_least_in_sync(cluster, NULL) == REPLICAS);
    scenarios_start(cluster, FOURTH);
    scenarios_start(cluster, FIFTH);
    AWAIT(scenarios_least_in_sync(cluster, cluster->balancing->racks) == 3);
    balancing_await_rest(cluster);
    EXPECT(scenarios_least_in_sync(cluster, cluster->balancing->racks) == 3);
}

static void a_failed_directory_is_replaced(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 8, 8000);
    scenarios_settle(cluster, history);
    log_dirs_fail(cluster->hosts[FOURTH].broker->dirs, 1); /* as a shard does after an I/O error */
    AWAIT(scenarios_least_in_sync(cluster, NULL) < REPLICAS);
    AWAIT(scenarios_least_in_sync(cluster, NULL) == REPLICAS);
    balancing_await_rest(cluster);
    EXPECT(history->completed > 0 && history->fenced == 0 && cluster_has_full_isrs(cluster));
}

/* ---- interruptions ---- */

static void only_an_operators_throttles_remain(struct cluster *cluster, struct history *history)
{
    const char *list = "follower.replication.throttled.replicas", *rate = "leader.replication.throttled.rate";
    scenarios_fill(cluster, "data", 12, 24000);
    balancing_alter(cluster, CONFIG_RESOURCE_TOPIC, "data", list, "0:4,1:4,2:1");
    balancing_alter(cluster, CONFIG_RESOURCE_BROKER, "2", rate, "30001");
    scenarios_join_slowly(cluster, history);
    EXPECT(strcmp(history_config(history->image, CONFIG_RESOURCE_TOPIC, "data", list), "0:4,1:4,2:1") != 0);
    balancing_reassign(cluster, "data", scenarios_moving_to(cluster, "data", FOURTH), "");
    scenarios_fail_over(cluster);
    EXPECT(history_leftover(history) != NULL);
    balancing_switch(cluster, false);
    cluster_wait_ms(cluster, 2 * INTERVAL_MS);
    EXPECT(history_leftover(history) == NULL && history->canceled > 0 &&
           scenarios_moving_to(cluster, "data", FOURTH) < 0);
    balancing_switch(cluster, true);
    AWAIT(scenarios_moving_to(cluster, "data", FOURTH) >= 0);
    scenarios_set(cluster, rate, "90001");
    balancing_await_rest(cluster);
    EXPECT(strcmp(history_config(history->image, CONFIG_RESOURCE_TOPIC, "data", list), "0:4,1:4,2:1") == 0);
    EXPECT(strcmp(history_config(history->image, CONFIG_RESOURCE_BROKER, "2", rate), "30001") == 0);
    EXPECT(strcmp(history_config(history->image, CONFIG_RESOURCE_BROKER, "", rate), "90001") == 0);
}

/* The new target needs the dead receiver too, so the reassignment makes no progress. */
static void an_operator_takes_over_a_move(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 8, 24000);
    scenarios_join_slowly(cluster, history);
    balancing_keep_down(cluster, FOURTH);
    int32_t p = scenarios_moving_to(cluster, "data", FOURTH);
    balancing_reassign(cluster, "data", p,
                       scenarios_topic(cluster, "data")->partitions[p].removing[0] == 1 ? "412" : "423");
    cluster_wait_ms(cluster, THRESHOLD_MS + PATIENCE_MS);
    balancing_switch(cluster, false);
    AWAIT(history_leftover(history) == NULL);
    EXPECT(history_is_operators(history, scenarios_topic(cluster, "data"), p));
}

static void a_failover_repeats_no_move_and_shortens_no_wait(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 12, 24000);
    cluster->is_quiet = true;
    scenarios_join_slowly(cluster, history);
    scenarios_fail_over(cluster);
    EXPECT(history->started > history->completed);
    balancing_await_rest(cluster);
    EXPECT(history->canceled == 0 && history->returned == 0);
    EXPECT(history->started == scenarios_shares(cluster, "").replicas[FOURTH]);
    balancing_keep_down(cluster, FOURTH);
    cluster_wait_ms(cluster, THRESHOLD_MS / 4);
    for (int i = 0; i < cluster->voters; i++)
        sim_node_jump_clock(cluster->hosts[i].node, (int64_t)60 * MINUTE_MS);
    scenarios_fail_over(cluster);
    AWAIT(scenarios_shares(cluster, "").replicas[FOURTH] == 0); /* K25 checks the time */
}

static void a_move_without_a_leader_is_reported(struct cluster *cluster, struct history *history)
{
    balancing_create(cluster, "data", 1, 2);
    balancing_reassign(cluster, "data", 0, "45");
    balancing_produce(cluster, "data", 0, 100000);
    scenarios_set(cluster, BALANCING_KEY("exclude.topic.names"), "data");
    scenarios_settle(cluster, history);
    scenarios_set(cluster, THROTTLE, "20000");
    balancing_keep_down(cluster, FOURTH);
    AWAIT(scenarios_topic(cluster, "data")->partitions[0].adding_count > 0);
    balancing_keep_down(cluster, FIFTH);
    AWAIT(balancing_status(cluster).state == BALANCER_STALLED && balancing_reports(cluster, "no_leader"));
}

/* The controller changes the operator's target here, which K23 and K24 must not take for the balancer's doing. */
static void an_unclean_election_keeps_a_removing_replica(struct cluster *cluster, struct history *history)
{
    balancing_create(cluster, "data", 1, 2);
    balancing_alter(cluster, CONFIG_RESOURCE_TOPIC, "data", "min.insync.replicas", "1");
    balancing_alter(cluster, CONFIG_RESOURCE_TOPIC, "data", "unclean.leader.election.enable", "true");
    balancing_reassign(cluster, "data", 0, "45");
    AWAIT(scenarios_shares(cluster, "data").replicas[FIFTH] == 1 &&
          scenarios_topic(cluster, "data")->partitions[0].replica_count == 2);
    balancing_keep_down(cluster, FOURTH);
    AWAIT(scenarios_topic(cluster, "data")->partitions[0].isr_count == 1);
    balancing_keep_down(cluster, FIFTH);
    AWAIT(scenarios_topic(cluster, "data")->partitions[0].leader < 0);
    balancing_reassign(cluster, "data", 0, "12");
    scenarios_start(cluster, FOURTH);
    AWAIT(scenarios_shares(cluster, "data").replicas[FOURTH] == 0);
    EXPECT(scenarios_shares(cluster, "data").replicas[FIFTH] == 1 && history->started == 0);
}

/* The first broker is lost, and its replicas move to the fourth and the fifth. */
static void scenarios_replace_slowly(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 20, 24000);
    scenarios_settle(cluster, history);
    scenarios_set(cluster, THROTTLE, "20000");
    balancing_keep_down(cluster, 0);
    AWAIT(scenarios_moving_to(cluster, "data", FIFTH) >= 0);
}

static void a_move_to_a_dead_broker_is_planned_again(struct cluster *cluster, struct history *history)
{
    scenarios_replace_slowly(cluster, history);
    balancing_keep_down(cluster, FIFTH);
    AWAIT(scenarios_shares(cluster, "").replicas[0] == 0 && scenarios_least_in_sync(cluster, NULL) == REPLICAS);
    EXPECT(history->canceled > 0);
}

static void moves_to_a_broker_whose_settings_change_are_canceled(struct cluster *cluster, struct history *history)
{
    scenarios_fill(cluster, "data", 8, 24000);
    scenarios_join_slowly(cluster, history);
    balancing_alter(cluster, CONFIG_RESOURCE_BROKER, "4", "log.retention.bytes", "1000000000");
    AWAIT(balancing_reports(cluster, "settings_differ") && scenarios_moving_to(cluster, "data", FOURTH) < 0);
    int started = history->started;
    cluster_wait_ms(cluster, PATIENCE_MS);
    EXPECT(history->canceled > 0 && history->started == started);
    balancing_alter(cluster, CONFIG_RESOURCE_BROKER, "4", "log.retention.bytes", NULL);
    AWAIT(history->started > started);
}

/* The receiver stays registered and is measured, but it cannot fetch. */
static void a_move_without_progress_is_planned_again(struct cluster *cluster, struct history *history)
{
    scenarios_replace_slowly(cluster, history);
    int32_t p = scenarios_moving_to(cluster, "data", FIFTH);
    struct sim_node *leader = cluster->hosts[scenarios_topic(cluster, "data")->partitions[p].leader - 1].node;
    sim_block_port(cluster->sim, cluster->hosts[FIFTH].node, leader, HOST_PORT);
    AWAIT(!image_partition_has_replica(&scenarios_topic(cluster, "data")->partitions[p], 1));
    EXPECT(history->canceled > 0 && history->completed > 1);
    sim_block_port(cluster->sim, cluster->hosts[FIFTH].node, leader, SIM_NO_PORT);
}

static bool scenarios_see_file(void *context, const char *name, bool is_directory)
{
    *(bool *)context |= strncmp(name, "data-", strlen("data-")) == 0;
    return true;
}

static bool scenarios_has_data_logs(const struct cluster *cluster)
{
    bool is_found = false;
    for (int i = 0; i < cluster->count; i++)
        EXPECT(fs_list(sim_disk_fs(sim_node_disk(cluster->hosts[i].node)), "/data0", scenarios_see_file, &is_found) ==
               ERR_OK);
    return is_found;
}

static void a_topic_deleted_during_its_move_leaves_nothing(struct cluster *cluster, struct history *history)
{
    struct delete_topics_request_delete_topic_state topic = {.name = SLICE_LITERAL("data")};
    struct delete_topics_request request = {.topics = {&topic, 1}, .timeout_ms = CALL_MS};
    struct delete_topics_response response;
    scenarios_fill(cluster, "data", 8, 24000);
    scenarios_join_slowly(cluster, history);
    cluster_wait_ms(cluster, INTERVAL_MS);
    EXPECT(scenarios_moving_to(cluster, "data", FOURTH) >= 0 && scenarios_has_data_logs(cluster));
    EXPECT(cluster_ask(cluster, 1, API_DELETE_TOPICS, &request, &response));
    AWAIT(!scenarios_has_data_logs(cluster));
    balancing_await_rest(cluster);
}

/* Computing takes no virtual time. Instead, a job of the controller blocks on a hung drive when it allocates memory. */
static bool scenarios_block_job(struct sim_memory_watch *watch, struct sim_node *node)
{
    if (sim_node_disk(node)->thread != NULL)
        sim_drive_enter_path(sim_node_disk(node), "allocate", "/planner");
    return false;
}

static void a_slow_plan_fences_no_broker(struct cluster *cluster, struct history *history)
{
    struct sim_memory_watch watch = {scenarios_block_job};
    struct sim_hang hang = {.path = "/planner"};
    scenarios_fill(cluster, "data", 8, 8000);
    scenarios_settle(cluster, history);
    struct sim_node *node = cluster->hosts[balancing_controller(cluster)].node;
    int32_t epoch = cluster->inside.epoch;
    sim_drive_hang(sim_node_disk(node), &hang);
    sim_node_set_memory_watch(node, &watch);
    cluster_wait_ms(cluster, 2 * INTERVAL_MS);
    double rounds = scenarios_metric(cluster, METRIC_BALANCER_ROUNDS);
    scenarios_start(cluster, FOURTH);
    cluster_wait_ms(cluster, 5 * SESSION_MS);
    balancing_produce(cluster, "data", 0, 100);
    EXPECT(scenarios_metric(cluster, METRIC_BALANCER_ROUNDS) == rounds && history->started == 0);
    EXPECT(history->fenced == 0 && cluster->inside.epoch == epoch);
    sim_node_set_memory_watch(node, NULL);
    sim_drive_hang(sim_node_disk(node), NULL);
    AWAIT(history->completed > 0);
}

/* ---- the list ---- */

#define SCENARIO(function, ...)                                                                                        \
    {                                                                                                                  \
        .name = #function, .run = function, __VA_ARGS__                                                                \
    }

static const struct scenario {
    const char *name, *racks;
    void (*run)(struct cluster *cluster, struct history *history);
    int nodes;
    bool joins; /* the last node does not start by itself */
    bool is_long, has_txns, has_one_voter, has_two_dirs;
} scenarios[] = {
    SCENARIO(a_steady_load_moves_nothing, .nodes = 4, .is_long = true, .has_one_voter = true),
    SCENARIO(bursts_move_nothing, .nodes = 4, .is_long = true, .has_one_voter = true),
    SCENARIO(a_partition_above_a_brokers_share_stays, .nodes = 4, .is_long = true, .has_one_voter = true),
    SCENARIO(a_new_broker_gets_its_share, .nodes = 4, .joins = true),
    SCENARIO(each_topic_is_spread, .nodes = 4),
    SCENARIO(leaders_even_out_skewed_traffic, .nodes = 4),
    SCENARIO(clients_get_no_error, .nodes = 4, .joins = true, .has_txns = true),
    SCENARIO(excluded_topics_only_leave_a_lost_broker, .nodes = 4, .joins = true),
    SCENARIO(a_lost_broker_is_replaced, .nodes = 4, .has_txns = true),
    SCENARIO(restarts_move_nothing, .nodes = 4),
    SCENARIO(a_broker_returns_during_its_replacement, .nodes = 4),
    SCENARIO(losing_half_of_the_brokers_fills_no_disk, .nodes = 4, .has_one_voter = true),
    SCENARIO(a_lost_rack_is_replaced_and_restored, .nodes = 5, .racks = "aabcc"),
    SCENARIO(a_failed_directory_is_replaced, .nodes = 4, .has_two_dirs = true),
    SCENARIO(only_an_operators_throttles_remain, .nodes = 4, .joins = true),
    SCENARIO(an_operator_takes_over_a_move, .nodes = 4, .joins = true),
    SCENARIO(a_failover_repeats_no_move_and_shortens_no_wait, .nodes = 4, .joins = true),
    SCENARIO(a_move_without_a_leader_is_reported, .nodes = 5),
    SCENARIO(an_unclean_election_keeps_a_removing_replica, .nodes = 5),
    SCENARIO(a_move_to_a_dead_broker_is_planned_again, .nodes = 5),
    SCENARIO(moves_to_a_broker_whose_settings_change_are_canceled, .nodes = 4, .joins = true),
    SCENARIO(a_move_without_progress_is_planned_again, .nodes = 5),
    SCENARIO(a_topic_deleted_during_its_move_leaves_nothing, .nodes = 4, .joins = true),
    SCENARIO(a_slow_plan_fences_no_broker, .nodes = 4, .joins = true),
};

int scenarios_count(void)
{
    return COUNT_OF(scenarios);
}

const char *scenarios_name(int number)
{
    return scenarios[number].name;
}

static const struct scenario *scenarios_find(const struct cluster *cluster, const char *name)
{
    for (int i = 0; i < scenarios_count(); i++)
        if (strcmp(scenarios[i].name, name) == 0)
            return &scenarios[i];
    cluster_broke(cluster, "%s has no scenario '%s'", __FILE__, name);
}

/* Heartbeats and empty fetches would be most of the cost of a virtual day. */
static void scenarios_lengthen_timers(struct cluster *cluster)
{
    static const char *const settings[] = {"ringmain.session.timeout.ms=600000",
                                           "broker.session.timeout.ms=600000",
                                           "broker.heartbeat.interval.ms=60000",
                                           "controller.quorum.fetch.timeout.ms=600000",
                                           "controller.quorum.request.timeout.ms=600000",
                                           "metadata.max.idle.interval.ms=0",
                                           "replica.fetch.wait.max.ms=100000",
                                           "replica.socket.timeout.ms=600000",
                                           "replica.lag.time.max.ms=600000",
                                           "ringmain.replica.stall.time.max.ms=0",
                                           "ringmain.flush.interval.ms=60000",
                                           "replica.high.watermark.checkpoint.interval.ms=600000",
                                           "log.flush.offset.checkpoint.interval.ms=600000"};
    for (size_t i = 0; i < COUNT_OF(settings); i++)
        balancing_add_setting(cluster, "%s", settings[i]);
}

void scenarios_open(struct cluster *cluster, const struct cluster_plan *plan)
{
    const struct scenario *scenario = scenarios_find(cluster, plan->scenario);
    cluster->count = scenario->nodes;
    cluster->voters = scenario->has_one_voter ? 1 : NODES_MIN;
    cluster->shards = 1;
    cluster->dirs = scenario->has_two_dirs ? 2 : 1;
    cluster->sick = cluster->rotting = -1;
    cluster->think_ms = scenario->has_txns ? 200 : 1000;
    cluster->has_txns = scenario->has_txns;
    cluster->is_quiet = scenario->is_long;
    cluster->down_until_ns[cluster->count - 1] = scenario->joins ? INT64_MAX : 0;
    balancing_open(cluster, scenario->is_long ? MINUTE_MS / 2 : INTERVAL_MS,
                   scenario->is_long ? 15 * MINUTE_MS : THRESHOLD_MS);
    cluster->balancing->racks = scenario->racks;
    cluster->balancing->hours = plan->hours;
    balancing_add_setting(cluster, "ringmain.journal.bytes=0");
    balancing_add_setting(cluster, "ringmain.disk.reserve.bytes=0");
    balancing_add_setting(cluster, "log.segment.delete.delay.ms=100");
    balancing_add_setting(cluster,
                          "replica.fetch.max.bytes=4000"); /* or one response would complete a throttled move */
    balancing_add_setting(cluster, "replica.fetch.backoff.ms=100");
    if (scenario->is_long)
        scenarios_lengthen_timers(cluster);
    else /* ten intervals, as by default */
        balancing_add_setting(cluster, "leader.imbalance.check.interval.seconds=3");
}

void scenarios_run(struct cluster *cluster, const struct cluster_plan *plan)
{
    const struct scenario *scenario = scenarios_find(cluster, plan->scenario);
    for (int i = 0; i < cluster->count - scenario->joins; i++)
        scenarios_start(cluster, i);
    AWAIT(scenario->is_long || cluster_group_is_stable(cluster));
    scenario->run(cluster, &cluster->balancing->history);
    if (scenario->is_long)
        return;
    memset(cluster->down_until_ns, 0, sizeof cluster->down_until_ns);
    scenarios_set(cluster, THROTTLE, NULL);
    cluster_await_recovery(cluster);
    balancing_await_rest(cluster);
}
