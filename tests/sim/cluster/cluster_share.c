#include "tests/sim/cluster/cluster_share.h"

#include "core/meta/image.h"
#include "core/wire/error.h"
#include "net/client/consume/fetched.h"
#include "net/client/coordinator.h"

#include <stdarg.h>
#include <stdio.h>

enum { WAIT_MS = 60, PAUSE_MS = 50, POLL_MAX = 8, RELEASE_PPM = 150000, REJECT_PPM = 200000, ABANDON_PPM = 30000 };
enum progress { PROGRESS_NONE, PROGRESS_DELIVERED, PROGRESS_ACCEPTED, PROGRESS_REJECTED, PROGRESS_IN_QUEUE };

#define QUEUE SLICE_LITERAL("dlq.x")

static bool share_fail(struct cluster_share *share, const char *format, ...) PRINTF_LIKE(2, 3);

static bool share_fail(struct cluster_share *share, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    why_vset(share->why, format, arguments);
    va_end(arguments);
    return false;
}

static bool share_is_late(const struct cluster_share *share, int64_t until_ns)
{
    return io_now_ns(share->consumer.client->io) > until_ns;
}

static bool share_create_queue(struct cluster_share *share)
{
    struct create_topics_request_creatable_topic_config settings[] = {
        {.name = SLICE_LITERAL("min.insync.replicas"), .value = SLICE_LITERAL("2")},
        {.name = SLICE_LITERAL("errors.deadletterqueue.group.enable"), .value = SLICE_LITERAL("true")}};
    struct create_topics_request_creatable_topic topic = {.name = QUEUE,
                                                          .num_partitions = CLUSTER_TXNS_PARTITIONS,
                                                          .replication_factor = 3,
                                                          .configs = {settings, COUNT_OF(settings)}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 3000};
    struct create_topics_response response;
    arena_reset(&share->txns->arena);
    if (client_call(share->consumer.client, CLIENT_ANY_BROKER, API_CREATE_TOPICS, &request, &response,
                    &share->txns->arena) != ERR_OK)
        return false;
    int16_t error = response.topics.items[0].error_code;
    return error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_TOPIC_ALREADY_EXISTS;
}

static bool share_configure(struct cluster_share *share)
{
    struct incremental_alter_configs_request_alterable_config settings[] = {
        {.name = SLICE_LITERAL("errors.deadletterqueue.topic.name"), .value = QUEUE},
        {.name = SLICE_LITERAL("errors.deadletterqueue.copy.record.enable"), .value = SLICE_LITERAL("true")},
        {.name = SLICE_LITERAL("share.isolation.level"), .value = SLICE_LITERAL("read_committed")},
        {.name = SLICE_LITERAL("share.auto.offset.reset"), .value = SLICE_LITERAL("earliest")},
        {.name = SLICE_LITERAL("share.delivery.count.limit"), .value = SLICE_LITERAL("10")}};
    struct incremental_alter_configs_request_alter_configs_resource group = {.resource_type = CONFIG_RESOURCE_GROUP,
                                                                             .resource_name = share->consumer.group_id,
                                                                             .configs = {settings, COUNT_OF(settings)}};
    struct incremental_alter_configs_request request = {.resources = {&group, 1}};
    struct incremental_alter_configs_response response;
    arena_reset(&share->txns->arena);
    return client_call(share->consumer.client, CLIENT_ANY_BROKER, API_INCREMENTAL_ALTER_CONFIGS, &request, &response,
                       &share->txns->arena) == ERR_OK &&
           response.responses.items[0].error_code == KAFKA_ERROR_NONE;
}

bool cluster_share_open(struct cluster_share *share, struct cluster_txns *txns, uint64_t seed, int64_t until_ns)
{
    share->txns = txns;
    static const struct slice topic = SLICE_LITERAL("x");
    share->consumer = (struct share_consumer){.client = txns->client,
                                              .group_id = SLICE_LITERAL("xs"),
                                              .topics = &topic,
                                              .topic_count = 1,
                                              .max_wait_ms = WAIT_MS};
    prng_seed(&share->prng, seed);
    share_consumer_open(&share->consumer);
    while (!share_create_queue(share) || !share_configure(share)) {
        if (share_is_late(share, until_ns))
            return share_fail(share, "K16: a new cluster does not configure a share group");
        client_pause(txns->client, PAUSE_MS);
    }
    while (share->accepted_count < CLUSTER_TXNS_PARTITIONS) {
        if (share_is_late(share, until_ns))
            return share_fail(share, "K16: a new cluster delivers nothing to a share group");
        if (!cluster_share_step(share))
            return false;
    }
    return true;
}

bool cluster_share_step(struct cluster_share *share)
{
    struct {
        int32_t number, partition;
        int8_t type;
    } got[POLL_MAX];
    int count = 0;
    struct share_record record;
    if (share_consumer_poll(&share->consumer, 1 + (int64_t)prng_below(&share->prng, POLL_MAX)) != KAFKA_ERROR_NONE)
        client_pause(share->consumer.client, PAUSE_MS);
    for (; share_consumer_next(&share->consumer, &record) == ERR_OK; count++) {
        int32_t number = get_i32(record.data.value.data);
        if (count == POLL_MAX)
            return share_fail(share, "K16: a fetch in record_limit mode acquired too many records");
        uint8_t *progress = &share->progress[number][record.partition];
        *progress = *progress == PROGRESS_NONE ? PROGRESS_DELIVERED : *progress;
        *record.type = prng_chance(&share->prng, RELEASE_PPM) ? SHARE_RELEASE : SHARE_ACCEPT;
        if (share->accepted_count >= CLUSTER_TXNS_PARTITIONS && prng_chance(&share->prng, REJECT_PPM))
            *record.type = SHARE_REJECT;
        got[count].number = number;
        got[count].partition = record.partition;
        got[count].type = *record.type;
    }
    /* Without a commit the locks expire. */
    if (prng_chance(&share->prng, ABANDON_PPM) || share_consumer_commit(&share->consumer) != KAFKA_ERROR_NONE)
        return true;
    for (int i = 0; i < count; i++) {
        uint8_t *progress = &share->progress[got[i].number][got[i].partition];
        if (*progress >= PROGRESS_ACCEPTED)
            return share_fail(share, "K16: x-%d delivered record %d after its acceptance or rejection",
                              got[i].partition, got[i].number);
        if (got[i].type != SHARE_RELEASE)
            *progress = got[i].type == SHARE_ACCEPT ? PROGRESS_ACCEPTED : PROGRESS_REJECTED;
        share->accepted_count += got[i].type == SHARE_ACCEPT;
    }
    return true;
}

static bool share_has_no_lag(struct cluster_share *share)
{
    struct client *client = share->consumer.client;
    struct arena *arena = &share->txns->arena;
    struct describe_share_group_offsets_request_group group = {.group_id = share->consumer.group_id,
                                                               .topics.count = -1};
    struct describe_share_group_offsets_request request = {.groups = {&group, 1}};
    struct describe_share_group_offsets_response response;
    int32_t node, finished = 0;
    int16_t error;
    arena_reset(arena);
    if (client_find_coordinator(client, CLIENT_COORDINATOR_GROUP, group.group_id, arena, &node, &error) != ERR_OK ||
        client_call(client, node, API_DESCRIBE_SHARE_GROUP_OFFSETS, &request, &response, arena) != ERR_OK ||
        response.groups.items[0].topics.count != 1)
        return false;
    const struct describe_share_group_offsets_response_topic *topic = response.groups.items[0].topics.items;
    for (int32_t i = 0; i < topic->partitions.count; i++)
        finished += topic->partitions.items[i].lag == 0;
    return finished == CLUSTER_TXNS_PARTITIONS;
}

/* One fetch from *offset, which it advances. */
static void share_read_queue(struct cluster_share *share, int32_t index, int64_t *offset)
{
    struct client *client = share->consumer.client;
    struct arena *arena = &share->txns->arena;
    struct metadata_response metadata;
    struct fetch_request request;
    struct fetch_request_fetch_partition partition;
    struct fetch_request_fetch_topic topic = {.topic = QUEUE, .partitions = {&partition, 1}};
    struct fetch_response response;
    int32_t leader = -1;
    arena_reset(arena);
    if (client_metadata(client, &topic.topic, 1, false, &metadata, arena) != ERR_OK)
        return;
    for (int32_t i = 0; i < metadata.topics.items[0].partitions.count; i++)
        if (metadata.topics.items[0].partitions.items[i].partition_index == index)
            leader = metadata.topics.items[0].partitions.items[i].leader_id;
    WIRE_DEFAULTS(fetch_request_schema, &request);
    wire_set_defaults(&fetch_request_fetch_partition_struct, &partition);
    partition.partition = index;
    partition.fetch_offset = *offset;
    partition.partition_max_bytes = 1 << 20;
    topic.topic_id = metadata.topics.items[0].topic_id;
    request.topics.items = &topic;
    request.topics.count = 1;
    if (leader < 0 || client_call(client, leader, API_FETCH, &request, &response, arena) != ERR_OK ||
        response.responses.count != 1)
        return;
    struct fetched letters;
    struct fetched_record letter;
    fetched_init(&letters, arena->mem, 1 << 20);
    fetched_begin(&letters, response.responses.items[0].partitions.items, *offset, INT64_MAX);
    while (fetched_next(&letters, &letter) == ERR_OK)
        if (letter.value.length > 0 && share->progress[get_i32(letter.value.data)][index] == PROGRESS_REJECTED)
            share->progress[get_i32(letter.value.data)][index] = PROGRESS_IN_QUEUE;
    *offset = letters.next_offset;
    fetched_fini(&letters);
}

static bool share_check_queue(struct cluster_share *share, int64_t until_ns)
{
    for (int32_t i = 0; i < CLUSTER_TXNS_PARTITIONS; i++) {
        int64_t offset = 0;
        for (int number = 0; number < share->txns->count; number++) {
            while (share->progress[number][i] == PROGRESS_REJECTED) {
                int64_t before = offset;
                share_read_queue(share, i, &offset);
                if (offset == before && share_is_late(share, until_ns))
                    return share_fail(share, "K16: the rejected record %d of x-%d has no dead letter", number, i);
                client_pause(share->consumer.client, PAUSE_MS);
            }
        }
    }
    return true;
}

bool cluster_share_check(struct cluster_share *share, int64_t until_ns)
{
    while (!share_has_no_lag(share)) {
        if (share_is_late(share, until_ns))
            return share_fail(share, "K16: the share group's lag does not fall to 0");
        if (!cluster_share_step(share))
            return false;
    }
    for (int number = 0; number < share->txns->count; number++) {
        for (int i = 0; i < CLUSTER_TXNS_PARTITIONS; i++) {
            bool is_committed = share->txns->seen[number][i] > 0;
            if (is_committed != (share->progress[number][i] != PROGRESS_NONE))
                return share_fail(share, "K16: x-%d %s record %d", i,
                                  is_committed ? "skipped the committed" : "delivered the uncommitted", number);
        }
    }
    return share_check_queue(share, until_ns);
}

void cluster_share_close(struct cluster_share *share)
{
    share_consumer_close(&share->consumer);
}
