/* tests/unit/replication/tier/segments/fixture.h -- one simulated broker with tiered storage, and its topic "t".
 * Every record gets a segment of its own, so offsets and segments are counted alike. */
#ifndef RINGMAIN_TESTS_UNIT_REPLICATION_TIER_SEGMENTS_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_REPLICATION_TIER_SEGMENTS_FIXTURE_H

#include "core/partition/context.h"
#include "core/partition/remote_log.h"
#include "io/sim/sim_store.h"
#include "replication/tier/segments/tiering.h"
#include "tests/support/handler_test.h"

#include <stdio.h>

enum { OF_TOPIC = 2, OF_BROKER = 4, SETTLE_MS = 8000, SETTINGS_MAX = 8 };
enum { WATCH_MS = 25000 }; /* after a crash, for which deletions wait */

#define SETTINGS(...)      ((const char *const[]){__VA_ARGS__, NULL})
#define TIERED             "remote.storage.enable=true"
#define SMALL              "internal.segment.bytes=100"
#define TIERING_TEST(test) cmocka_unit_test_setup_teardown(test, fixture_open, handler_close)

static struct topic topic;
static void (*fixture_listener)(const struct sim *sim, int node, const char *line, size_t length); /* optional */

static inline void fixture_print(const struct sim *sim, int node, const char *line, size_t length)
{
    printf("%8lld %.*s\n", (long long)(sim_now_ns(sim) / 1000000), (int)length, line);
}

static inline int fixture_open(void **state)
{
    static const char *const settings[] = {"ringmain.tier.url=s3://" SIM_STORE_BUCKET,
                                           "ringmain.tier.endpoint=" SIM_STORE_ENDPOINT,
                                           "rsm.config.storage.aws.access.key.id=" SIM_STORE_ACCESS_KEY,
                                           "rsm.config.storage.aws.secret.access.key=secret",
                                           "rlmm.config.remote.log.metadata.topic.num.partitions=1",
                                           "remote.log.manager.task.interval.ms=500",
                                           "log.retention.check.interval.ms=1000",
                                           "transaction.state.log.num.partitions=1",
                                           "ringmain.journal.bytes=0",
                                           "ringmain.tier.abandoned.upload.ms=1200000"};
    sim_broker_print = fixture_listener == NULL && getenv("RINGMAIN_TEST") != NULL ? fixture_print : fixture_listener;
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    return 0;
}

static inline void pass(int ms)
{
    client_pause(&handler.client, ms);
}

static inline struct slice name_of(const char *setting)
{
    return slice_of(setting, (size_t)(strchr(setting, '=') - setting));
}

static inline struct slice value_of(const char *setting)
{
    return slice_from_string(strchr(setting, '=') + 1);
}

static inline struct create_topics_response_creatable_topic_result *try_create(const char *const *settings)
{
    struct create_topics_request_creatable_topic_config configs[SETTINGS_MAX];
    struct create_topics_request_creatable_topic wanted = {
        .name = SLICE_LITERAL("t"), .num_partitions = 1, .replication_factor = 1, .configs.items = configs};
    for (; *settings != NULL; settings++)
        configs[wanted.configs.count++] = (struct create_topics_request_creatable_topic_config){
            .name = name_of(*settings), .value = value_of(*settings)};
    struct create_topics_request request = {.topics = {&wanted, 1}, .timeout_ms = 1000};
    struct create_topics_response response;
    handler_ask(API_CREATE_TOPICS, &request, &response);
    return response.topics.items;
}

static inline void create(const char *const *settings)
{
    const struct create_topics_response_creatable_topic_result *result = try_create(settings);
    assert_int_equal(result->error_code, KAFKA_ERROR_NONE);
    topic = (struct topic){SLICE_LITERAL("t"), result->topic_id};
}

static inline void delete_topic(void)
{
    struct delete_topics_request_delete_topic_state deleted = {.topic_id = topic.id};
    struct delete_topics_request request = {.topics = {&deleted, 1}, .timeout_ms = 1000};
    struct delete_topics_response response;
    handler_ask(API_DELETE_TOPICS, &request, &response);
    assert_int_equal(response.responses.items[0].error_code, KAFKA_ERROR_NONE);
}

static inline struct alter_configs_result *try_alter_named(int8_t type, struct slice name, const char *const *settings)
{
    struct incremental_alter_configs_request_alterable_config configs[SETTINGS_MAX];
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = type, .resource_name = name, .configs.items = configs};
    for (; *settings != NULL; settings++)
        configs[resource.configs.count++] = (struct incremental_alter_configs_request_alterable_config){
            .name = name_of(*settings), .value = value_of(*settings)};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    handler_ask(API_INCREMENTAL_ALTER_CONFIGS, &request, &response);
    return response.responses.items;
}

static inline struct alter_configs_result *try_alter(int8_t type, const char *const *settings)
{
    return try_alter_named(type, type == OF_TOPIC ? topic.name : SLICE_LITERAL(""), settings);
}

static inline void alter_catalog(const char *const *settings)
{
    assert_int_equal(try_alter_named(OF_TOPIC, SLICE_LITERAL(CATALOG_TOPIC), settings)->error_code, KAFKA_ERROR_NONE);
}

static inline void alter(const char *const *settings)
{
    assert_int_equal(try_alter(OF_TOPIC, settings)->error_code, KAFKA_ERROR_NONE);
}

static inline void produce(int count)
{
    for (int i = 0; i < count; i++)
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
}

static inline struct partition *replica_of(struct uuid id)
{
    struct broker *broker = handler.host.broker;
    return shard_data_find(broker->shards[shard_map_find(broker->shard_map, id, 0)].data, id, 0);
}

static inline struct topic catalog_topic(void)
{
    struct slice name = SLICE_LITERAL(CATALOG_TOPIC);
    return (struct topic){name, image_topic_by_name(handler.host.broker->shards[0].image, name)->id};
}

static inline int64_t catalog_records(void)
{
    return partition_log_end(replica_of(catalog_topic().id));
}

static inline int64_t log_start(void)
{
    return partition_log_start(replica_of(topic.id));
}

static inline struct tiering_status status(void)
{
    struct tiering_status result;
    assert_true(tiering_status_of(handler.host.broker->tiering, replica_of(topic.id), &result));
    return result;
}

/* Of segments; the bucket also holds the description of the cluster. */
static inline int object_count(void)
{
    int count = 0;
    for (int i = 0; i < sim_store_count(handler.host.sim); i++)
        count += strncmp(sim_store_key(handler.host.sim, i), "t-", 2) == 0;
    return count;
}

static inline struct slice object_of(int64_t offset, enum object_kind kind)
{
    const struct partition *partition = replica_of(topic.id);
    const struct catalog_segment *segment = remote_log_span_from(partition, offset).segment;
    char key[OBJECT_KEY_SIZE];
    assert_non_null(segment);
    struct object_name name = catalog_segment_name(remote_log_of(partition), segment);
    assert_true(object_key_format("", &name, kind, key));
    return sim_store_get(handler.host.sim, key);
}

static inline void expect_readable(int64_t offset, int64_t end_offset)
{
    for (int attempts = 0; offset < end_offset; attempts++) {
        const fetched *answer = handler_fetch(&topic, 0, offset, 500);
        struct slice rest = answer->records.data;
        struct batch_header header;
        if (answer->error_code != KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER) /* else the download takes longer */
            assert_true(answer->error_code == KAFKA_ERROR_NONE && rest.length > 0);
        assert_in_range(attempts, 0, 100);
        for (; batch_read_header(rest.data, rest.length, &header) == ERR_OK && header.size <= rest.length;
             rest = slice_of(rest.data + header.size, rest.length - header.size)) {
            assert_true(batch_crc_matches(rest.data, &header));
            assert_int_equal(header.base_offset, offset++);
        }
    }
}

static inline void start_again(void)
{
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
}

static inline void restart(void)
{
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    start_again();
}

static inline void restart_with(const char *setting)
{
    struct sim_broker *host = &handler.host;
    struct config_problems problems = {0};
    client_close(&handler.client);
    sim_broker_stop(host);
    assert_int_equal(config_add_override(setting, &host->arena, &host->settings, &problems), ERR_OK);
    assert_int_equal(
        config_load(&(struct config_layers){.node = &host->settings}, &host->arena, &problems, &host->config), ERR_OK);
    start_again();
}

static inline void cut_power(void)
{
    client_close(&handler.client);
    sim_node_crash(handler.host.node, SIM_POWER_CUT);
    start_again();
}

static inline void delete_records(const struct topic *of, int64_t offset)
{
    struct delete_records_request_delete_records_partition part = {.offset = offset};
    struct delete_records_request_delete_records_topic asked = {.name = of->name, .partitions = {&part, 1}};
    struct delete_records_request request = {.topics = {&asked, 1}, .timeout_ms = 10000};
    struct delete_records_response response;
    handler_ask(API_DELETE_RECORDS, &request, &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, KAFKA_ERROR_NONE);
}

static inline struct batch_header begin_transaction(void)
{
    struct slice id = SLICE_LITERAL("id");
    struct find_coordinator_request find = {.key_type = 1, .coordinator_keys = {&id, 1}};
    struct find_coordinator_response found;
    struct init_producer_id_request init = {
        .transactional_id = id, .transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};
    struct init_producer_id_response producer;
    handler_ask(API_FIND_COORDINATOR, &find, &found);
    pass(1000);
    handler_ask(API_INIT_PRODUCER_ID, &init, &producer);
    assert_int_equal(producer.error_code, KAFKA_ERROR_NONE);
    struct batch_header header = {.producer_id = producer.producer_id,
                                  .producer_epoch = producer.producer_epoch,
                                  .attributes = BATCH_TRANSACTIONAL};
    struct produce_request_partition_produce_data part = {.records.data = handler_batch(SLICE_NULL, id, &header)};
    struct produce_request_topic_produce_data data = {.topic_id = topic.id, .partition_data = {&part, 1}};
    struct produce_request request = {.acks = -1, .timeout_ms = 1000, .transactional_id = id, .topic_data = {&data, 1}};
    struct produce_response response;
    handler_ask(API_PRODUCE, &request, &response);
    assert_int_equal(response.responses.items[0].partition_responses.items[0].error_code, KAFKA_ERROR_NONE);
    return header;
}

static inline void abort_transaction(struct batch_header header)
{
    struct end_txn_request end = {.transactional_id = SLICE_LITERAL("id"),
                                  .producer_id = header.producer_id,
                                  .producer_epoch = header.producer_epoch};
    struct end_txn_response ended;
    handler_ask(API_END_TXN, &end, &ended);
    pass(100);
}

static inline void restart_without_catalog(void)
{
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    struct fs *fs = sim_disk_fs(sim_node_disk(handler.host.node));
    assert_int_equal(fs_rename(fs, "/data/" CATALOG_TOPIC "-0", "/data/elsewhere"), ERR_OK);
    start_again();
}

static inline void set_store_down(bool is_down)
{
    sim_store_faults(handler.host.sim)->is_down = is_down;
}

#endif
