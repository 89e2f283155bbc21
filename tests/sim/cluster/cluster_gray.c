/* K12: a single bad disk in an otherwise healthy cluster costs acks=all at most 3 s, and so does a failed link with
 * short timers. The ISR is complete again within 2 s of the repair. Slow disks on all nodes at once change no ISR. */
#include "tests/sim/cluster/cluster_gray.h"

#include <stdlib.h>

#define GRAY_TOPIC "gray"

enum {
    GRAY_WAIT_MAX_MS = 3000,
    GRAY_ISOLATION_MS = 1500,
    GRAY_REPAIR_MAX_MS = 2000,
    GRAY_TIMEOUT_MS = 30000,
    GRAY_BACKOFF_MS = 100,
    GRAY_PACE_MS = 300,
};

const struct image_topic *gray_topic(const struct cluster *cluster, int node)
{
    const struct image *image = cluster_image_of(cluster, node);
    return image == NULL ? NULL : image_topic_by_name(image, SLICE_LITERAL(GRAY_TOPIC));
}

/* ---- producers --------------------------------------------------------------------------------------------------- */

static void gray_produce(struct asker *asker)
{
    struct gray_producer *producer = CONTAINER_OF(asker, struct gray_producer, asker);
    struct cluster *cluster = asker->cluster;
    struct batch_builder builder;
    if (producer->since_ns == 0 && !cluster->gray->is_producing)
        return;
    if (producer->since_ns == 0)
        producer->since_ns = sim_now_ns(cluster->sim);
    if (producer->leader < 1) {
        producer->metadata_node = (producer->metadata_node + 1) % cluster->count;
        const struct image_topic *topic = gray_topic(cluster, producer->metadata_node);
        producer->leader = topic == NULL ? -1 : topic->partitions[producer->partition].leader;
    }
    if (producer->leader < 1) {
        asker->next_ns = sim_now_ns(cluster->sim) + GRAY_BACKOFF_MS * MS;
        return;
    }
    batch_builder_init(&builder, producer->bytes, sizeof producer->bytes);
    bool added = batch_builder_add(&builder, io_wall_ms(sim_node_io(cluster->client_node, 0)), SLICE_NULL,
                                   SLICE_LITERAL("value"), SLICE_NULL, 0);
    ASSERT(added);
    producer->data.records.data = batch_builder_finish(&builder, NULL);
    asker_ask(asker, producer->leader, API_PRODUCE, &producer->request);
}

static void gray_produce_done(struct asker *asker)
{
    struct gray_producer *producer = CONTAINER_OF(asker, struct gray_producer, asker);
    struct cluster *cluster = asker->cluster;
    struct produce_response response;
    bool is_acknowledged = asker_read(asker, &response) &&
                           response.responses.items[0].partition_responses.items[0].error_code == KAFKA_ERROR_NONE;
    int pause_ms = is_acknowledged ? cluster_between(cluster, 0, cluster->gray->pace_ms) : GRAY_BACKOFF_MS;
    asker->next_ns = sim_now_ns(cluster->sim) + pause_ms * MS;
    producer->acknowledged_count += is_acknowledged;
    producer->failure_count += !is_acknowledged;
    if (is_acknowledged)
        producer->since_ns = 0;
    else
        producer->leader = -1;
}

void gray_wait_ms(struct cluster *cluster, int ms, int limit_ms)
{
    for (int64_t until_ns = sim_now_ns(cluster->sim) + ms * MS; sim_now_ns(cluster->sim) < until_ns;) {
        cluster_pass(cluster);
        for (int i = 0; i < cluster->count; i++) {
            struct gray_producer *producer = &cluster->gray->producers[i];
            asker_turn(&producer->asker);
            if (limit_ms > 0 && producer->since_ns > 0 && sim_now_ns(cluster->sim) - producer->since_ns > limit_ms * MS)
                cluster_broke(cluster, "K12: acks=all waits more than %d ms for partition %d at broker %d", limit_ms,
                              producer->partition, producer->leader);
        }
    }
}

void gray_create_topic(struct cluster *cluster, const char *durability, const char *segment_ms)
{
    struct create_topics_request_creatable_topic_config configs[] = {
        {.name = SLICE_LITERAL("min.insync.replicas"), .value = SLICE_LITERAL("2")},
        {.name = SLICE_LITERAL("ringmain.durability"), .value = slice_from_string(durability)},
        {.name = SLICE_LITERAL("segment.ms"), .value = slice_from_string(segment_ms)}};
    int32_t config_count = (int32_t)COUNT_OF(configs) - (*segment_ms == '\0');
    struct create_topics_request_creatable_topic topic = {.name = SLICE_LITERAL(GRAY_TOPIC),
                                                          .num_partitions = cluster->count,
                                                          .replication_factor = REPLICAS,
                                                          .configs = {configs, config_count}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = CALL_MS};
    struct create_topics_response response;
    cluster->right_by_ns = sim_now_ns(cluster->sim) + CALM_MS * MS;
    while (gray_topic(cluster, 0) == NULL || !cluster_is_in_sync(cluster)) {
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K10: a healthy cluster does not create a topic");
        if (gray_topic(cluster, 0) == NULL)
            cluster_ask(cluster, 1, API_CREATE_TOPICS, &request, &response);
        cluster_wait_ms(cluster, GRAY_BACKOFF_MS);
    }
}

static void gray_open_producers(struct cluster *cluster)
{
    cluster->gray = calloc(1, sizeof *cluster->gray);
    cluster->gray->is_producing = true;
    cluster->gray->pace_ms = GRAY_PACE_MS;
    for (int i = 0; i < cluster->count; i++) {
        struct gray_producer *producer = &cluster->gray->producers[i];
        producer->data.index = producer->partition = i;
        producer->metadata_node = cluster_between(cluster, 0, cluster->count - 1);
        producer->topic = (struct produce_request_topic_produce_data){.name = SLICE_LITERAL(GRAY_TOPIC),
                                                                      .topic_id = gray_topic(cluster, 0)->id,
                                                                      .partition_data = {&producer->data, 1}};
        producer->request = (struct produce_request){.acks = -1,
                                                     .timeout_ms = GRAY_TIMEOUT_MS,
                                                     .transactional_id = SLICE_NULL,
                                                     .topic_data = {&producer->topic, 1}};
        asker_open(&producer->asker, cluster, gray_produce, gray_produce_done);
        producer->asker.patience_ms = GRAY_TIMEOUT_MS;
    }
}

void gray_begin(struct cluster *cluster, const char *durability)
{
    enum { WARM_UP_MS = 700 };
    gray_create_topic(cluster, durability, "");
    gray_open_producers(cluster);
    gray_wait_ms(cluster, WARM_UP_MS + cluster_between(cluster, 0, WARM_UP_MS), GRAY_WAIT_MAX_MS);
}

void gray_end(struct cluster *cluster, int limit_ms)
{
    cluster->gray->is_producing = false;
    for (int i = 0; i < cluster->count; i++)
        while (cluster->gray->producers[i].since_ns > 0)
            gray_wait_ms(cluster, GRAY_STEP_MS, limit_ms);
}

/* ---- faults ------------------------------------------------------------------------------------------------------ */

struct sim_disk_faults *gray_disk(struct cluster *cluster, int node)
{
    return sim_disk_faults(sim_node_disk(cluster->hosts[node].node));
}

static void gray_cut_link(struct cluster *cluster, int node, int ms, int limit_ms)
{
    static const int ports[] = {SIM_EVERY_PORT, SIM_EVERY_PORT, HOST_PORT, GRAY_CONTROLLER_PORT};
    int other = (node + cluster_between(cluster, 1, cluster->count - 1)) % cluster->count;
    int port = ports[cluster_between(cluster, 0, COUNT_OF(ports) - 1)];
    bool is_both_ways = cluster_one_in(cluster, 2);
    struct sim_node *from = cluster->hosts[node].node, *to = cluster->hosts[other].node;
    cluster_say(cluster, "gray: the link from node %d to %d drops packets for %d ms, port %d%s", node + 1, other + 1,
                ms, port, is_both_ways ? ", both ways" : "");
    sim_block_port(cluster->sim, from, to, port);
    sim_block_port(cluster->sim, to, from, is_both_ways ? port : SIM_NO_PORT);
    gray_wait_ms(cluster, ms, limit_ms);
    sim_block_port(cluster->sim, from, to, SIM_NO_PORT);
    sim_block_port(cluster->sim, to, from, SIM_NO_PORT);
}

static void gray_hang_disk(struct cluster *cluster, int node, int ms)
{
    bool is_frozen = ms % 2 == 0; /* buffered writes hang too */
    cluster_say(cluster, "gray: the disk of node %d %s for %d ms", node + 1, is_frozen ? "is frozen" : "hangs", ms);
    gray_disk(cluster, node)->spares_buffered_writes = !is_frozen;
    gray_disk(cluster, node)->hangs_until_ns = sim_now_ns(cluster->sim) + ms * MS;
    gray_wait_ms(cluster, ms, GRAY_WAIT_MAX_MS);
}

static void gray_slow_disk(struct cluster *cluster, int node, int ms)
{
    struct sim_disk_faults *disk = gray_disk(cluster, node);
    int slow_ms = cluster_between(cluster, 200, 4000);
    cluster_say(cluster, "gray: the disk of node %d takes %d ms for each operation, for %d ms", node + 1, slow_ms, ms);
    disk->slow_ppm = GRAY_ALWAYS_PPM;
    disk->slow_ns = slow_ms * MS;
    disk->spares_buffered_writes = true;
    gray_wait_ms(cluster, ms, GRAY_WAIT_MAX_MS);
    disk->slow_ppm = 0;
    gray_wait_ms(cluster, slow_ms, GRAY_WAIT_MAX_MS); /* operations that have begun stay slow */
}

int64_t gray_sum_partition_epochs(const struct cluster *cluster)
{
    const struct image_topic *topic = gray_topic(cluster, 0);
    int64_t sum = 0;
    for (int32_t i = 0; i < topic->partition_count; i++)
        sum += topic->partitions[i].partition_epoch;
    return sum;
}

bool gray_has_default_lag_time(const struct cluster *cluster)
{
    enum { DEFAULT_MS = 30000 };
    for (int i = 0; i < cluster->count; i++)
        if (cluster->hosts[i].config->replica_lag_time_max_ms != DEFAULT_MS)
            return false;
    return true;
}

/* As when all nodes share one drive that stalls. */
static void gray_hang_all_disks(struct cluster *cluster, int ms)
{
    int64_t epochs = gray_sum_partition_epochs(cluster);
    cluster_say(cluster, "gray: all disks hang for %d ms", ms);
    for (int i = 0; i < cluster->count; i++) {
        gray_disk(cluster, i)->hangs_until_ns = sim_now_ns(cluster->sim) + (ms + cluster_between(cluster, 0, 100)) * MS;
        gray_disk(cluster, i)->spares_buffered_writes = true;
    }
    gray_wait_ms(cluster, ms + GRAY_REPAIR_MAX_MS, 0);
    if (gray_has_default_lag_time(cluster) && gray_sum_partition_epochs(cluster) != epochs)
        cluster_broke(cluster, "K12: a stall of all disks has changed a leader or an ISR");
}

/* Below the default reserve. Free space is measured once a second, so the repair begins that much later. */
enum { GRAY_FULL_BYTES = 100 << 20, GRAY_MEASURE_MS = 1000 };

static void gray_set_full(struct cluster *cluster, int node, bool is_full)
{
    sim_disk_set_free(sim_node_disk(cluster->hosts[node].node), is_full ? GRAY_FULL_BYTES : (int64_t)1 << 40);
}

static void gray_fill_disk(struct cluster *cluster, int node, int ms)
{
    cluster_say(cluster, "gray: the disk of node %d is full for %d ms", node + 1, ms);
    gray_set_full(cluster, node, true);
    gray_wait_ms(cluster, ms, GRAY_WAIT_MAX_MS);
    gray_set_full(cluster, node, false);
    gray_wait_ms(cluster, GRAY_MEASURE_MS, GRAY_WAIT_MAX_MS);
}

/* No leader is better than another, so leadership must stop moving. Each broker tries at most four times in this time.
 */
static void gray_fill_all_disks(struct cluster *cluster, int ms)
{
    enum { ATTEMPTS = 4, RECOVERY_MS = 3000 };
    int32_t epoch = gray_topic(cluster, 0)->partitions[0].leader_epoch;
    cluster_say(cluster, "gray: all disks are full for %d ms", ms);
    for (int i = 0; i < cluster->count; i++)
        gray_set_full(cluster, i, true);
    gray_wait_ms(cluster, ms, 0);
    if (gray_topic(cluster, 0)->partitions[0].leader_epoch > epoch + ATTEMPTS * REPLICAS)
        cluster_broke(cluster, "K12: leadership keeps moving between full disks");
    for (int i = 0; i < cluster->count; i++)
        gray_set_full(cluster, i, false);
    gray_wait_ms(cluster, RECOVERY_MS, 0);
}

/* ---- the episode ------------------------------------------------------------------------------------------------- */

void cluster_fail_gray(struct cluster *cluster)
{
    int node = cluster_between(cluster, 0, cluster->count - 1), ms = cluster_between(cluster, 3000, 19000);
    int kind = cluster_between(cluster, 0, 7);
    /* By default a failed link is waited out, as in Kafka. */
    int wait_ms = GRAY_WAIT_MAX_MS + (kind > 4 && cluster->short_timers_ms == 0 ? ms : 0);
    if (kind > 4) /* a fenced leader needs two queries of the other brokers, and one poll, to disconnect its clients */
        wait_ms = MAX(wait_ms, cluster->short_timers_ms + GRAY_ISOLATION_MS);
    gray_begin(cluster, "flushed");
    if (kind == 0)
        gray_hang_all_disks(cluster, ms / 4);
    else if (kind == 1)
        gray_hang_disk(cluster, node, ms);
    else if (kind == 2)
        gray_slow_disk(cluster, node, ms);
    else if (kind == 3)
        gray_fill_disk(cluster, node, ms);
    else if (kind == 4)
        gray_fill_all_disks(cluster, ms);
    else
        gray_cut_link(cluster, node, ms, wait_ms);
    cluster_say(cluster, "gray: repaired");
    /* A tiered replica that has fallen behind the leader's local start backs off between its downloads. */
    int limit_ms = cluster->tiered != NULL ? 3 * GRAY_REPAIR_MAX_MS : GRAY_REPAIR_MAX_MS;
    for (int waited_ms = 0; !cluster_is_in_sync(cluster); waited_ms += GRAY_STEP_MS) {
        if (waited_ms >= limit_ms)
            cluster_broke(cluster, "K12: partitions are under-replicated %d ms after the repair", waited_ms);
        gray_wait_ms(cluster, GRAY_STEP_MS, wait_ms);
    }
    gray_end(cluster, wait_ms);
}

void cluster_close_gray(struct cluster *cluster)
{
    for (int i = 0; cluster->gray != NULL && i < cluster->count; i++)
        asker_close(&cluster->gray->producers[i].asker);
}
