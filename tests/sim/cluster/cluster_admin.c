/* Who leads what in the simulated cluster, as its brokers say, and an administrator who is always busy. */
#include "tests/sim/cluster/cluster_world.h"

#include "core/meta/image.h"
#include "tests/sim/balancer/balancing.h"

#include <inttypes.h>
#include <stdio.h>

enum { CONFIGS_MAX = 12, CONFIG_SIZE = 40, START_MS = 60000 /* until a new cluster serves */ };

static int32_t any_node(struct cluster *cluster)
{
    return cluster_between(cluster, 1, cluster->count);
}

/* ---- who leads what --------------------------------------------------------------------------------------------- */

/* A broker may be behind: what is older than known does not count. */
static void note_part(struct cluster *cluster, const struct metadata_response_metadata_response_partition *told)
{
    struct part *part = &cluster->parts[told->partition_index];
    if (told->leader_epoch < part->leader_epoch || told->replica_nodes.count > (int32_t)COUNT_OF(part->replicas))
        return;
    part->leader = told->leader_id;
    part->leader_epoch = told->leader_epoch;
    part->replica_count = told->replica_nodes.count;
    part->isr_count = told->isr_nodes.count;
    for (int32_t i = 0; i < part->replica_count; i++)
        part->replicas[i] = told->replica_nodes.items[i];
}

static bool note_topic(struct cluster *cluster, const struct metadata_response *response)
{
    if (response->topics.count != 1 || response->topics.items[0].error_code != KAFKA_ERROR_NONE ||
        response->topics.items[0].partitions.count != PARTITIONS)
        return false;
    cluster->topic_id = response->topics.items[0].topic_id;
    for (int32_t i = 0; i < PARTITIONS; i++)
        note_part(cluster, &response->topics.items[0].partitions.items[i]);
    return true;
}

static void ask_for_topic(struct watcher *watcher)
{
    WIRE_DEFAULTS(metadata_request_schema, &watcher->request);
    wire_set_defaults(&metadata_request_metadata_request_topic_struct, &watcher->topic);
    watcher->topic.name = SLICE_LITERAL(TOPIC);
    watcher->request.topics.items = &watcher->topic;
    watcher->request.topics.count = 1;
    watcher->request.allow_auto_topic_creation = false;
}

static void watch_step(struct asker *asker)
{
    struct watcher *watcher = CONTAINER_OF(asker, struct watcher, asker);
    ask_for_topic(watcher);
    asker_ask(asker, any_node(asker->cluster), API_METADATA, &watcher->request);
}

static void watched(struct asker *asker)
{
    struct metadata_response response;
    bool is_told = asker_read(asker, &response) && note_topic(asker->cluster, &response);
    asker->next_ns = sim_now_ns(asker->cluster->sim) + (is_told ? 50 + asker->cluster->think_ms / 4 : 50) * MS;
}

bool cluster_look(struct cluster *cluster, int32_t node)
{
    struct watcher question = {0};
    struct metadata_response response;
    ask_for_topic(&question);
    return cluster_ask(cluster, node, API_METADATA, &question.request, &response) && note_topic(cluster, &response);
}

/* ---- the topic -------------------------------------------------------------------------------------------------- */

typedef struct create_topics_request_creatable_topic_config drawn_config;

static int draw_configs(struct cluster *cluster, drawn_config *configs, char values[][CONFIG_SIZE])
{
    int count = 0;
    configs[count].name = SLICE_LITERAL("min.insync.replicas");
    snprintf(values[count++], CONFIG_SIZE, "%d", cluster_between(cluster, 0, 3) == 0 ? 1 : 2);
    configs[count].name = SLICE_LITERAL("unclean.leader.election.enable");
    snprintf(values[count++], CONFIG_SIZE, "%s", cluster->may_lose ? "true" : "false");
    if (!cluster->cuts && cluster->sick < 0 && cluster_between(cluster, 0, 1) == 0) {
        configs[count].name = SLICE_LITERAL("ringmain.durability");
        snprintf(values[count++], CONFIG_SIZE, "os");
    }
    if (cluster_between(cluster, 0, 1) == 0) { /* a full index ends a segment */
        configs[count].name = SLICE_LITERAL("index.interval.bytes");
        snprintf(values[count++], CONFIG_SIZE, "%d", cluster_between(cluster, 0, 1000));
        configs[count].name = SLICE_LITERAL("segment.index.bytes");
        snprintf(values[count++], CONFIG_SIZE, "%d", cluster_between(cluster, 100, 4000));
    }
    if (cluster_between(cluster, 0, 3) == 0) {
        configs[count].name = SLICE_LITERAL("leader.replication.throttled.replicas");
        snprintf(values[count++], CONFIG_SIZE, "*");
        configs[count].name = SLICE_LITERAL("follower.replication.throttled.replicas");
        snprintf(values[count++], CONFIG_SIZE, "0:1,1:1,2:2,3:4");
    }
    if (cluster->tiered != NULL) {
        configs[count].name = SLICE_LITERAL("remote.storage.enable");
        snprintf(values[count++], CONFIG_SIZE, "true");
        configs[count].name = SLICE_LITERAL("internal.segment.bytes");
        snprintf(values[count++], CONFIG_SIZE, "%d", cluster_between(cluster, BATCH_BYTES, 3000));
        configs[count].name =
            slice_from_string(cluster_one_in(cluster, 2) ? "local.retention.ms" : "local.retention.bytes");
        snprintf(values[count++], CONFIG_SIZE, "%d", cluster_between(cluster, 0, 2000));
    }
    for (int i = 0; i < count; i++)
        configs[i].value = slice_from_string(values[i]);
    return count;
}

bool cluster_try_create_topic(struct cluster *cluster, struct create_topics_request_creatable_topic *topic)
{
    struct create_topics_request request;
    struct create_topics_response response;
    WIRE_DEFAULTS(create_topics_request_schema, &request);
    request.topics.items = topic;
    request.topics.count = 1;
    request.timeout_ms = CALL_MS;
    if (!cluster_ask(cluster, any_node(cluster), API_CREATE_TOPICS, &request, &response) || response.topics.count != 1)
        return false;
    int16_t error = response.topics.items[0].error_code;
    if (error != KAFKA_ERROR_NONE)
        cluster_say(cluster, "create: %s", kafka_error_name(error));
    return error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_TOPIC_ALREADY_EXISTS;
}

void cluster_create_topic(struct cluster *cluster)
{
    struct create_topics_request_creatable_topic topic;
    drawn_config configs[CONFIGS_MAX];
    char values[CONFIGS_MAX][CONFIG_SIZE];
    wire_set_defaults(&create_topics_request_creatable_topic_struct, &topic);
    topic.name = SLICE_LITERAL(TOPIC);
    topic.num_partitions = PARTITIONS;
    topic.replication_factor = cluster->count < REPLICAS ? 1 : REPLICAS;
    topic.configs.items = configs;
    topic.configs.count = draw_configs(cluster, configs, values);
    int64_t until_ns = sim_now_ns(cluster->sim) + START_MS * MS;
    while (!cluster_try_create_topic(cluster, &topic) || !cluster_look(cluster, any_node(cluster))) {
        if (sim_now_ns(cluster->sim) > until_ns)
            cluster_broke(cluster, "K10: a new cluster does not create a topic");
        cluster_wait_ms(cluster, 100);
    }
    cluster_say(cluster, "the topic is there");
}

/* ---- the administrator ------------------------------------------------------------------------------------------ */

/* To any two or three nodes, the same in another order perhaps; or back, when it is on its way. */
static void move_partition(struct admin *admin)
{
    struct cluster *cluster = admin->asker.cluster;
    int nodes = differing_count_others(cluster);
    int count = cluster_between(cluster, 1, REPLICAS), first = cluster_between(cluster, 0, nodes - 1);
    int step = cluster_between(cluster, 0, 1) == 0 ? 1 : nodes - 1;
    count = count < 2 ? 0 : count;
    for (int i = 0; i < count; i++)
        admin->replicas[i] = (first + i * step) % nodes + 1;
    WIRE_DEFAULTS(alter_partition_reassignments_request_schema, &admin->move.request);
    admin->move.part.partition_index = admin->partition;
    admin->move.part.replicas.items = count == 0 ? NULL : admin->replicas;
    admin->move.part.replicas.count = count == 0 ? -1 : count;
    admin->move.topic.name = SLICE_LITERAL(TOPIC);
    admin->move.topic.partitions.items = &admin->move.part;
    admin->move.topic.partitions.count = 1;
    admin->move.request.topics.items = &admin->move.topic;
    admin->move.request.topics.count = 1;
    admin->move.request.timeout_ms = CALL_MS;
    cluster_say(cluster, "partition %d: %s %d %d %d", admin->partition, count == 0 ? "stay" : "move to",
                count > 0 ? admin->replicas[0] : 0, count > 1 ? admin->replicas[1] : 0,
                count > 2 ? admin->replicas[2] : 0);
    if (cluster->balancing != NULL)
        history_expect_target(&cluster->balancing->history, TOPIC, admin->partition, admin->replicas, count);
    asker_ask(&admin->asker, any_node(cluster), API_ALTER_PARTITION_REASSIGNMENTS, &admin->move.request);
}

static void fill_deletion(struct admin *admin, int64_t offset)
{
    struct part *part = &admin->asker.cluster->parts[admin->partition];
    WIRE_DEFAULTS(delete_records_request_schema, &admin->deletion.request);
    admin->deletion.part.partition_index = admin->partition;
    admin->deletion.part.offset = offset;
    admin->deletion.topic.name = SLICE_LITERAL(TOPIC);
    admin->deletion.topic.partitions.items = &admin->deletion.part;
    admin->deletion.topic.partitions.count = 1;
    admin->deletion.request.topics.items = &admin->deletion.topic;
    admin->deletion.request.topics.count = 1;
    admin->deletion.request.timeout_ms = CALL_MS / 2;
    cluster_begin_deletion(admin->asker.cluster, admin->partition, offset);
    if (offset > part->start_most)
        part->start_most = offset;
}

static void delete_records(struct admin *admin)
{
    struct cluster *cluster = admin->asker.cluster;
    const struct part *part = &cluster->parts[admin->partition];
    if (part->leader < 1 || part->end <= part->start_most)
        return;
    fill_deletion(admin, prng_between(&cluster->prng, part->start_most, part->end));
    cluster_say(cluster, "partition %d: delete below %" PRId64, admin->partition, admin->deletion.part.offset);
    asker_ask(&admin->asker, part->leader, API_DELETE_RECORDS, &admin->deletion.request);
}

static void elect_preferred(struct admin *admin)
{
    struct cluster *cluster = admin->asker.cluster;
    WIRE_DEFAULTS(elect_leaders_request_schema, &admin->election);
    admin->election.topic_partitions.items = NULL;
    admin->election.topic_partitions.count = -1;
    admin->election.timeout_ms = CALL_MS;
    asker_ask(&admin->asker, any_node(cluster), API_ELECT_LEADERS, &admin->election);
}

/* On any node, whether it has the partition or not. */
static void change_disk(struct admin *admin)
{
    struct cluster *cluster = admin->asker.cluster;
    int32_t node = any_node(cluster);
    admin->disk.topic = (struct alter_replica_log_dirs_request_alter_replica_log_dir_topic){
        .name = SLICE_LITERAL(TOPIC), .partitions = {.items = &admin->partition, .count = 1}};
    admin->disk.dir = (struct alter_replica_log_dirs_request_alter_replica_log_dir){
        .path = shape_dir_path(cluster_between(cluster, 0, cluster->dirs - 1)),
        .topics = {.items = &admin->disk.topic, .count = 1}};
    admin->disk.request = (struct alter_replica_log_dirs_request){.dirs = {.items = &admin->disk.dir, .count = 1}};
    cluster_say(cluster, "partition %d on node %d: to %.*s", admin->partition, node, SLICE_ARG(admin->disk.dir.path));
    asker_ask(&admin->asker, node, API_ALTER_REPLICA_LOG_DIRS, &admin->disk.request);
}

static struct slice spare_name(char name[16], int spare)
{
    snprintf(name, 16, "s%d", spare);
    return slice_from_string(name);
}

/* Each is asked to be made once, and to be deleted once. */
static void change_spare(struct admin *admin)
{
    struct cluster *cluster = admin->asker.cluster;
    admin->spare = admin->spare_count - 1;
    if (admin->spare >= 0 && admin->spares[admin->spare] == SPARE_MADE) {
        admin->spares[admin->spare] = SPARE_UNKNOWN;
        admin->removal.topic =
            (struct delete_topics_request_delete_topic_state){.name = spare_name(admin->spare_name, admin->spare)};
        admin->removal.request =
            (struct delete_topics_request){.topics = {&admin->removal.topic, 1}, .timeout_ms = CALL_MS};
        asker_ask(&admin->asker, any_node(cluster), API_DELETE_TOPICS, &admin->removal.request);
    } else if (admin->spare_count < SPARE_TOPICS) {
        admin->spare = admin->spare_count++;
        admin->making.topic = (struct create_topics_request_creatable_topic){
            .name = spare_name(admin->spare_name, admin->spare),
            .num_partitions = 1,
            .replication_factor = (int16_t)cluster_between(cluster, cluster->replaces_disk ? 2 : 1, 2)};
        admin->making.request =
            (struct create_topics_request){.topics = {&admin->making.topic, 1}, .timeout_ms = CALL_MS};
        asker_ask(&admin->asker, any_node(cluster), API_CREATE_TOPICS, &admin->making.request);
    }
}

/* A broker asks the next controller once more: that one may find it done. */
static void spare_answered(struct admin *admin)
{
    struct create_topics_response made;
    struct delete_topics_response deleted;
    bool makes = admin->asker.call.api_key == API_CREATE_TOPICS;
    if (!asker_read(&admin->asker, makes ? (void *)&made : &deleted))
        return;
    int16_t error = makes ? made.topics.items[0].error_code : deleted.responses.items[0].error_code;
    if (error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_TOPIC_ALREADY_EXISTS)
        admin->spares[admin->spare] = makes ? SPARE_MADE : SPARE_DELETED;
    else if (!kafka_error_retriable(error) && error != KAFKA_ERROR_INVALID_REPLICATION_FACTOR)
        cluster_broke(admin->asker.cluster, "K9: topic %s: %s", admin->spare_name, kafka_error_name(error));
}

bool cluster_topics_are_as_told(struct cluster *cluster)
{
    const struct admin *admin = &cluster->admin;
    char name[sizeof admin->spare_name];
    for (int i = 0; i < cluster->count; i++)
        for (int k = 0; k < admin->spare_count; k++) {
            bool is_there = image_topic_by_name(cluster_image_of(cluster, i), spare_name(name, k)) != NULL;
            if (admin->spares[k] == (is_there ? SPARE_DELETED : SPARE_MADE))
                return false;
        }
    return true;
}

static void admin_pause(struct asker *asker)
{
    asker_pause(asker, asker->cluster->dirs > 1 ? 800 : 2000);
    asker->next_ns += MS;
}

static void admin_step(struct asker *asker)
{
    struct admin *admin = CONTAINER_OF(asker, struct admin, asker);
    struct cluster *cluster = asker->cluster;
    admin_pause(asker);
    if (!cluster->is_stormy)
        return;
    admin->partition = cluster_between(cluster, 0, PARTITIONS - 1);
    int what = cluster_between(cluster, 0, cluster->dirs > 1 ? 8 : 3);
    if (cluster->makes_topics && cluster_one_in(cluster, 3))
        change_spare(admin);
    else if (what <= 1 && cluster->moves)
        move_partition(admin);
    else if (what == 2 && cluster->deletes)
        delete_records(admin);
    else if (what == 3)
        elect_preferred(admin);
    else if (what > 3)
        change_disk(admin);
}

static int16_t deletion_error(const struct delete_records_response *response, int64_t *low_watermark)
{
    if (response->topics.count != 1 || response->topics.items[0].partitions.count != 1)
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    *low_watermark = response->topics.items[0].partitions.items[0].low_watermark;
    return response->topics.items[0].partitions.items[0].error_code;
}

static int16_t note_deletion(struct cluster *cluster, const struct delete_records_response *response)
{
    const struct delete_records_request_delete_records_partition *asked = &cluster->admin.deletion.part;
    int64_t low_watermark = -1;
    int16_t error = deletion_error(response, &low_watermark);
    if (error != KAFKA_ERROR_NONE)
        return error;
    if (low_watermark < asked->offset)
        cluster_broke(cluster, "partition %d begins at %" PRId64 " after DeleteRecords to %" PRId64,
                      asked->partition_index, low_watermark, asked->offset);
    cluster_confirm_deletion(cluster, asked->partition_index);
    return error;
}

static void administered(struct asker *asker)
{
    struct cluster *cluster = asker->cluster;
    struct alter_partition_reassignments_response moved;
    struct delete_records_response deleted;
    if (asker->call.api_key == API_DELETE_RECORDS && asker_read(asker, &deleted))
        cluster->deleted += note_deletion(cluster, &deleted) == KAFKA_ERROR_NONE;
    if (asker->call.api_key == API_ALTER_PARTITION_REASSIGNMENTS && asker_read(asker, &moved))
        cluster->moved += moved.responses.count == 1 && moved.responses.items[0].partitions.items[0].error_code == 0;
    if (asker->call.api_key == API_CREATE_TOPICS || asker->call.api_key == API_DELETE_TOPICS)
        spare_answered(&cluster->admin);
    admin_pause(asker);
}

void cluster_delete_records(struct cluster *cluster, int32_t partition, int64_t offset)
{
    struct admin *admin = &cluster->admin;
    while (admin->asker.is_busy)
        cluster_pass(cluster);
    for (;;) {
        struct delete_records_response response;
        admin->partition = partition;
        fill_deletion(admin, offset);
        bool is_answer = cluster_ask(cluster, cluster->parts[partition].leader, API_DELETE_RECORDS,
                                     &admin->deletion.request, &response);
        int16_t error = is_answer ? note_deletion(cluster, &response) : KAFKA_ERROR_NETWORK_EXCEPTION;
        if (error == KAFKA_ERROR_NONE)
            break;
        if (cluster_is_late(cluster))
            cluster_broke(cluster, "K10: DeleteRecords of partition %d: %s", partition, kafka_error_name(error));
        cluster_wait_ms(cluster, 50);
        while (!cluster_look(cluster, any_node(cluster)))
            cluster_wait_ms(cluster, 50);
    }
    cluster->parts[partition].start_told = offset;
}

void cluster_try_delete_records(struct cluster *cluster, int32_t partition, int64_t offset)
{
    struct admin *admin = &cluster->admin;
    struct delete_records_response response;
    ASSERT(!admin->asker.is_busy);
    if (cluster->parts[partition].leader < 1)
        return;
    admin->partition = partition;
    fill_deletion(admin, offset);
    if (cluster_ask(cluster, cluster->parts[partition].leader, API_DELETE_RECORDS, &admin->deletion.request, &response))
        note_deletion(cluster, &response);
}

void cluster_open_admin(struct cluster *cluster)
{
    asker_open(&cluster->watcher.asker, cluster, watch_step, watched);
    asker_open(&cluster->admin.asker, cluster, admin_step, administered);
}
