/* Produce, from its frame to its answer: what a producer is told of a batch that is taken, and of each that is not. */
#include "core/producers/producer_trim.h"
#include "core/wire/batch_convert.h"
#include "net/broker/control.h"
#include "net/conn/unacknowledged.h"
#include "tests/support/handler_test.h"

static void each_batch_is_told_where_it_lies(void **state)
{
    struct topic topic = handler_topic("t", 2, NULL);
    for (int16_t acks = -1; acks <= 1; acks += 2)
        for (int32_t index = 0; index < 2; index++) { /* one of them lives on another shard than the connection */
            const produced *answer = handler_produce(&topic, index, handler_text("some text"), acks);
            assert_int_equal(answer->error_code, KAFKA_ERROR_NONE);
            assert_int_equal(answer->base_offset, acks == -1 ? 0 : 1);
            assert_int_equal(answer->log_start_offset, 0);
        }
}

static void partitions_of_one_request_are_answered_one_by_one(void **state)
{
    struct topic topic = handler_topic("t", 8, NULL);
    struct produce_request_partition_produce_data partitions[9];
    struct produce_request_topic_produce_data data = {.topic_id = topic.id, .partition_data = {partitions, 9}};
    struct produce_request request = {
        .acks = -1, .timeout_ms = 1000, .transactional_id = SLICE_NULL, .topic_data = {&data, 1}};
    struct produce_response response;
    for (int32_t i = 0; i < 9; i++)
        partitions[i] =
            (struct produce_request_partition_produce_data){.index = 8 - i, .records.data = handler_text("some text")};
    handler_ask(API_PRODUCE, &request, &response);
    assert_int_equal(response.responses.items[0].partition_responses.count, 9);
    for (int32_t i = 0; i < 9; i++) {
        const produced *answer = &response.responses.items[0].partition_responses.items[i];
        assert_int_equal(answer->index, 8 - i);
        assert_int_equal(answer->error_code, i == 0 ? KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_ERROR_NONE);
    }
}

static void a_topic_that_is_not_there_takes_nothing(void **state)
{
    struct topic nowhere = {.name = SLICE_LITERAL("nowhere"), .id = uuid_from_random(1, 2)};
    const produced *answer = handler_produce(&nowhere, 0, handler_text("some text"), 1);
    assert_int_equal(answer->error_code, KAFKA_ERROR_UNKNOWN_TOPIC_ID);
    assert_int_equal(answer->base_offset, -1);
}

static void a_damaged_batch_is_refused(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    struct slice batch = handler_text("some text");
    ((uint8_t *)(uintptr_t)batch.data)[batch.length - 3] ^= 1;
    assert_int_equal(handler_produce(&topic, 0, batch, 1)->error_code, KAFKA_ERROR_CORRUPT_MESSAGE);
    assert_int_equal(handler_produce(&topic, 0, handler_text("whole"), 1)->base_offset, 0);
}

static void a_batch_above_the_topics_limit_is_refused(void **state)
{
    struct topic topic = handler_topic("t", 1, "max.message.bytes=100");
    const char *text = "a text that is longer than what the topic's limit leaves for it beside the header";
    assert_int_equal(handler_produce(&topic, 0, handler_text(text), 1)->error_code, KAFKA_ERROR_MESSAGE_TOO_LARGE);
}

static void a_compacted_topic_names_the_record_without_a_key(void **state)
{
    struct topic topic = handler_topic("t", 1, "cleanup.policy=compact");
    struct slice batch = handler_batch(SLICE_NULL, SLICE_LITERAL("some text"), NULL);
    const produced *answer = handler_produce(&topic, 0, batch, -1);
    assert_int_equal(answer->error_code, KAFKA_ERROR_INVALID_RECORD);
    assert_int_equal(answer->record_errors.count, 1);
    assert_int_equal(answer->record_errors.items[0].batch_index, 0);
    assert_int_equal(answer->log_start_offset, 0); /* asked of the partition: the batch itself was whole */
}

static void acks_are_none_one_or_all(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    assert_int_equal(handler_produce(&topic, 0, handler_text("t"), 2)->error_code, KAFKA_ERROR_INVALID_REQUIRED_ACKS);
}

static int16_t produce_sequence(const struct topic *topic, int64_t producer_id, int32_t sequence)
{
    const struct batch_header producer = {.producer_id = producer_id, .base_sequence = sequence};
    const produced *result = handler_produce(topic, 0, handler_batch(SLICE_NULL, SLICE_LITERAL("v"), &producer), -1);
    assert_int_equal(result->current_leader.leader_id, -1);
    return result->error_code;
}

/* Partition 0 is led by nobody while the batch arrives. */
static void produce_without_leader(const struct topic *topic, int64_t producer_id, int32_t sequence)
{
    struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic->id;
    record.partition_change.partition_id = 0;
    record.partition_change.leader = -1;
    handler_commit(&record);
    assert_int_equal(produce_sequence(topic, producer_id, sequence), KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    record.partition_change.leader = 1;
    handler_commit(&record);
}

static void a_batch_does_not_pass_one_that_came_before_the_leadership(void **state)
{
    static const int32_t cases[][2] = {{5, 0}, {6, 41}, {5, 3}}; /* a new producer, an expired one and a known one */
    struct topic topic = handler_topic("t", 1, NULL);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        int32_t id = cases[i][0], first = cases[i][1];
        produce_without_leader(&topic, id, first);
        for (int32_t k = 1; k < 3; k++)
            assert_int_equal(produce_sequence(&topic, id, first + k), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
        for (int32_t k = 0; k < 3; k++)
            assert_int_equal(produce_sequence(&topic, id, first + k), KAFKA_ERROR_NONE);
        assert_int_equal(produce_sequence(&topic, id, first + 9), KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    }
}

static void a_refusal_holds_back_one_producer_in_one_partition_until_its_retry(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL), other = handler_topic("u", 1, NULL);
    produce_without_leader(&topic, 5, 41);
    assert_int_equal(produce_sequence(&topic, 6, 42), KAFKA_ERROR_NONE);
    assert_int_equal(produce_sequence(&other, 5, 42), KAFKA_ERROR_NONE);
    client_pause(&handler.client, 60000);
    assert_int_equal(produce_sequence(&topic, 5, 42), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(produce_sequence(&topic, 5, 42), KAFKA_ERROR_NONE);
}

static void a_refusal_ends_with_its_connection(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    produce_without_leader(&topic, 5, 41);
    client_close(&handler.client);
    handler_connect();
    assert_int_equal(produce_sequence(&topic, 5, 42), KAFKA_ERROR_NONE);
}

static void a_refusal_holds_where_the_sequence_wraps(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    produce_without_leader(&topic, 5, INT32_MAX);
    assert_int_equal(produce_sequence(&topic, 5, 0), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(produce_sequence(&topic, 5, INT32_MAX), KAFKA_ERROR_NONE);
    assert_int_equal(produce_sequence(&topic, 5, 0), KAFKA_ERROR_NONE);
}

static void a_batch_does_not_pass_one_that_its_client_has_to_split(void **state)
{
    static const uint8_t value[100];
    struct topic topic = handler_topic("t", 1, "max.message.bytes=100");
    const struct batch_header producer = {.producer_id = 5};
    struct slice large = handler_batch(SLICE_NULL, slice_of(value, sizeof value), &producer);
    assert_int_equal(handler_produce(&topic, 0, large, -1)->error_code, KAFKA_ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(produce_sequence(&topic, 5, 1), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(produce_sequence(&topic, 5, 0), KAFKA_ERROR_NONE);
}

/* To partitions that the topic does not have. */
static void produce_refusals(const struct topic *topic, int32_t count)
{
    static struct produce_request_partition_produce_data partitions[UNACKNOWLEDGED_MAX];
    struct slice batch = handler_batch(SLICE_NULL, SLICE_LITERAL("v"), &(struct batch_header){.producer_id = 6});
    for (int32_t i = 0; i < count; i++)
        partitions[i] = (struct produce_request_partition_produce_data){.index = i + 1, .records.data = batch};
    struct produce_request_topic_produce_data data = {.topic_id = topic->id, .partition_data = {partitions, count}};
    struct produce_request request = {.acks = -1, .transactional_id = SLICE_NULL, .topic_data = {&data, 1}};
    struct produce_response response;
    handler_ask(API_PRODUCE, &request, &response);
    assert_int_equal(response.responses.items[0].partition_responses.count, count);
}

static void a_flood_of_refusals_displaces_none_and_ends_its_connection(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    produce_without_leader(&topic, 5, 0);
    produce_refusals(&topic, UNACKNOWLEDGED_MAX - 1);
    assert_int_equal(produce_sequence(&topic, 5, 1), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    int socket_count = sim_node_open_sockets(handler.host.node);
    produce_refusals(&topic, UNACKNOWLEDGED_MAX);
    client_pause(&handler.client, 100);
    assert_int_equal(sim_node_open_sockets(handler.host.node), socket_count - 1);
}

static void name_software(const char *name, const char *version)
{
    struct api_versions_request request;
    struct api_versions_response response;
    WIRE_DEFAULTS(api_versions_request_schema, &request);
    request.client_software_name = slice_from_string(name);
    request.client_software_version = slice_from_string(version);
    handler_ask(API_VERSIONS, &request, &response);
    assert_int_equal(response.error_code, KAFKA_ERROR_NONE);
}

/* A deferral needs another broker, and a client that may overtake. */
static void allow_deferrals(void)
{
    name_software("librdkafka", "2.0.2");
    struct meta_record record;
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = 2;
    record.register_broker.broker_epoch =
        metadata_latest(broker_control(handler.host.broker)->control->metadata)->offset + 1;
    handler_commit(&record);
}

static void a_new_leader_defers_an_unknown_producer_once_in_each_epoch(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    allow_deferrals();
    assert_int_equal(produce_sequence(&topic, 4, 41), KAFKA_ERROR_NONE); /* no other broker has led */
    for (int i = 0; i < 2; i++) {
        produce_without_leader(&topic, 5, 1); /* this refusal is no deferral */
        assert_int_equal(produce_sequence(&topic, 5, 1), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    }
    for (int32_t sequence = 0; sequence < 2; sequence++) {
        assert_int_equal(produce_sequence(&topic, 5, sequence), KAFKA_ERROR_NONE);
        assert_int_equal(produce_sequence(&topic, 6, sequence), KAFKA_ERROR_NONE);
    }
    assert_int_equal(produce_sequence(&topic, 4, 42), KAFKA_ERROR_NONE);
}

static void an_expired_producer_continues_at_a_new_leader_with_one_retry(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    allow_deferrals();
    produce_without_leader(&topic, 4, 0);
    for (int32_t sequence = 41; sequence < 44; sequence++)
        assert_int_equal(produce_sequence(&topic, 5, sequence), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    for (int32_t sequence = 41; sequence < 44; sequence++)
        assert_int_equal(produce_sequence(&topic, 5, sequence), KAFKA_ERROR_NONE);
    const struct batch_header unretried = {.producer_id = 6, .base_sequence = 41};
    struct slice batch = handler_batch(SLICE_NULL, SLICE_LITERAL("v"), &unretried);
    assert_int_equal(handler_produce(&topic, 0, batch, 1)->base_offset, 3);
}

static void only_java_and_librdkafka_are_deferred(void **state)
{
    static const struct {
        const char *name, *version;
        bool is_deferred;
    } clients[] = {{"apache-kafka-java", "4.4.0", true},
                   {"confluent-kafka-go", "2.16.0", true},
                   {"karafka", "v2.5.0-rdkafka-ruby-v0.22.0-librdkafka-v2.11.0", true},
                   {"platformatic-kafka", "2.20.0", false},
                   {"sarama", "1.63.0", false}};
    struct topic topic = handler_topic("t", 1, NULL);
    allow_deferrals();
    produce_without_leader(&topic, 99, 0);
    for (int i = 0; i < (int)COUNT_OF(clients); i++) {
        name_software(clients[i].name, clients[i].version);
        assert_int_equal(produce_sequence(&topic, i, 41),
                         clients[i].is_deferred ? KAFKA_ERROR_NOT_ENOUGH_REPLICAS : KAFKA_ERROR_NONE);
    }
}

static void a_leader_defers_no_producer_once_the_retries_are_over(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    allow_deferrals();
    produce_without_leader(&topic, 4, 0);
    for (int minute = 0; minute < PRODUCER_RETRY_MINUTES; minute++) {
        assert_int_equal(produce_sequence(&topic, 10 + minute, 41), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
        client_pause(&handler.client, 60000);
    }
    assert_int_equal(produce_sequence(&topic, 5, 41), KAFKA_ERROR_NONE);
}

/* Deferrals end no connection, so nothing else limits their number. */
static void a_connection_that_is_full_of_refusals_gets_no_deferral(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    allow_deferrals();
    produce_without_leader(&topic, 4, 0);
    produce_refusals(&topic, UNACKNOWLEDGED_MAX - 1);
    assert_int_equal(produce_sequence(&topic, 5, 41), KAFKA_ERROR_NONE);
}

static void a_producer_that_leaves_out_a_sequence_is_refused(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    struct batch_header producer = {.producer_id = 5, .producer_epoch = 0, .base_sequence = 0};
    struct slice key = SLICE_LITERAL("k"), value = SLICE_LITERAL("v");
    assert_int_equal(handler_produce(&topic, 0, handler_batch(key, value, &producer), -1)->base_offset, 0);
    assert_int_equal(handler_produce(&topic, 0, handler_batch(key, value, &producer), -1)->base_offset, 0); /* again */
    producer.base_sequence = 2;
    assert_int_equal(handler_produce(&topic, 0, handler_batch(key, value, &producer), -1)->error_code,
                     KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

/* One record of zeros. */
static struct slice zstd_batch(size_t value_bytes)
{
    void *zeros = calloc(1, value_bytes), *bytes = malloc(value_bytes + 1000);
    struct batch_builder builder;
    struct compress_buffer out;
    batch_builder_init(&builder, bytes, value_bytes + 1000);
    assert_true(batch_builder_add(&builder, 1000, SLICE_LITERAL("k"), slice_of(zeros, value_bytes), SLICE_NULL, 0));
    struct slice plain = batch_builder_finish(&builder, NULL);
    compress_buffer_init(&out, handler.arena.mem);
    assert_int_equal(compress_pack(COMPRESS_NONE, 0, slice_of(plain.data, BATCH_HEADER_BYTES), &out), ERR_OK);
    struct slice body = slice_of(plain.data + BATCH_HEADER_BYTES, plain.length - BATCH_HEADER_BYTES);
    assert_int_equal(compress_pack(COMPRESS_ZSTD, INT32_MIN, body, &out), ERR_OK);
    batch_set_codec(out.data, out.length, COMPRESS_ZSTD);
    batch_set_max_timestamp(out.data, out.length, 1000);
    struct slice batch = slice_of(arena_copy(&handler.arena, out.data, out.length), out.length);
    compress_buffer_fini(&out);
    free(zeros);
    free(bytes);
    return batch;
}

static int64_t offset_for_time(const struct topic *topic, int64_t timestamp)
{
    struct list_offsets_request_list_offsets_partition partition = {.current_leader_epoch = -1, .timestamp = timestamp};
    struct list_offsets_request_list_offsets_topic data = {.name = topic->name, .partitions = {&partition, 1}};
    struct list_offsets_request request = {.replica_id = -1, .topics = {&data, 1}};
    struct list_offsets_response response;
    handler_ask(API_LIST_OFFSETS, &request, &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, KAFKA_ERROR_NONE);
    return response.topics.items[0].partitions.items[0].offset;
}

static void a_batch_is_accepted_found_and_compacted_whatever_its_compression_ratio(void **state)
{
    struct slice batch = zstd_batch(900000);
    assert_true(batch.length < 900000 / 5000);
    struct topic plain = handler_topic("plain", 1, "compression.type=uncompressed");
    assert_int_equal(handler_produce(&plain, 0, batch, -1)->error_code, KAFKA_ERROR_NONE);
    assert_true(handler_fetch(&plain, 0, 0, 0)->records.data.length > 900000);
    struct topic compacted = handler_topic("compacted", 1, "cleanup.policy=compact");
    handler_configure(&compacted, "segment.ms", "1000");
    for (int i = 0; i < 2; i++)
        assert_int_equal(handler_produce(&compacted, 0, batch, -1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(offset_for_time(&compacted, 1), 0);
    assert_int_equal(handler_produce(&compacted, 0, handler_text("in the next segment"), 1)->error_code, 0);
    client_pause(&handler.client, 40000);
    assert_int_equal(offset_for_time(&compacted, 1), 1);
}

static void a_batch_that_is_too_large_to_decompress_is_found_by_its_first_offset(void **state)
{
    struct slice batch = zstd_batch(BATCH_UNPACKED_MAX_BYTES + 1);
    struct topic topic = handler_topic("t", 1, NULL), compacted = handler_topic("c", 1, "cleanup.policy=compact");
    assert_int_equal(handler_produce(&compacted, 0, batch, 1)->error_code, KAFKA_ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(handler_produce(&topic, 0, batch, -1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(offset_for_time(&topic, 1), 0);
}

static uint64_t data_shard_jobs(void)
{
    const struct broker *broker = handler.host.broker;
    uint64_t count = 0;
    for (int i = 0; i < broker->data_shards; i++)
        count += io_stats(sim_node_io(handler.host.node, i))->jobs;
    return count;
}

/* The request has `count` batches for one partition, which must keep their order. Returns the number of jobs. */
static uint64_t produce_in_order(const struct topic *topic, int32_t count)
{
    struct slice small = zstd_batch(10);
    struct produce_request_partition_produce_data *partitions =
        ARENA_ARRAY(&handler.arena, struct produce_request_partition_produce_data, (size_t)count);
    struct produce_request_topic_produce_data data = {.topic_id = topic->id, .partition_data = {partitions, count}};
    struct produce_request request = {
        .acks = 1, .timeout_ms = 1000, .transactional_id = SLICE_NULL, .topic_data = {&data, 1}};
    struct produce_response response;
    for (int32_t i = 0; i < count; i++)
        partitions[i].records.data = small;
    uint64_t jobs_before = data_shard_jobs();
    handler_ask(API_PRODUCE, &request, &response);
    const produced *answers = response.responses.items[0].partition_responses.items;
    for (int32_t i = 0; i < count; i++) {
        assert_int_equal(answers[i].error_code, KAFKA_ERROR_NONE);
        assert_int_equal(answers[i].base_offset, answers[0].base_offset + i);
    }
    return data_shard_jobs() - jobs_before;
}

static void small_compressed_batches_need_jobs_only_beyond_an_iterations_budget(void **state)
{
    struct topic topic = handler_topic("t", 1, "cleanup.policy=compact");
    assert_int_equal(handler_produce(&topic, 0, handler_text("opens the log"), -1)->error_code, KAFKA_ERROR_NONE);
    assert_true(produce_in_order(&topic, 200) >= 100);
    for (int i = 0; i < 3; i++) /* each iteration has a new budget */
        assert_true(produce_in_order(&topic, 30) < 5);
}

static void a_batch_that_the_shard_validates_does_not_pass_one_that_needs_a_job(void **state)
{
    struct topic topic = handler_topic("t", 1, "cleanup.policy=compact");
    struct produce_request_partition_produce_data partition = {0};
    struct produce_request_topic_produce_data data = {.topic_id = topic.id, .partition_data = {&partition, 1}};
    struct produce_request request = {
        .acks = 1, .timeout_ms = 1000, .transactional_id = SLICE_NULL, .topic_data = {&data, 1}};
    struct produce_response response;
    assert_int_equal(handler_produce(&topic, 0, zstd_batch(10), -1)->base_offset, 0);
    for (int i = 0; i < 4; i++) {
        partition.records.data = zstd_batch(i % 2 == 0 ? 2 * PARTITION_SMALL_BATCH_BYTES : 10);
        assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_PRODUCE, &request), ERR_OK);
    }
    for (int i = 0; i < 4; i++) {
        assert_int_equal(client_receive(&handler.client, CLIENT_ANY_BROKER, &response, &handler.arena), ERR_OK);
        assert_int_equal(response.responses.items[0].partition_responses.items[0].base_offset, 1 + i);
    }
}

static void a_transactional_batch_needs_a_transactional_id(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    struct batch_header producer = {.producer_id = 5, .attributes = BATCH_TRANSACTIONAL};
    struct slice batch = handler_batch(SLICE_LITERAL("k"), SLICE_LITERAL("v"), &producer);
    assert_int_equal(handler_produce(&topic, 0, batch, -1)->error_code,
                     KAFKA_ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
}

static int open_with_thread_writes(void **state)
{
    const char *const settings[] = {"ringmain.dirty.bytes=0"};
    sim_broker_open(&handler.host, 1, settings, 1);
    handler_connect();
    arena_init(&handler.arena, test_mem(), 1 << 20);
    return 0;
}

static void a_request_times_out_although_its_timeout_passed_during_the_write(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    struct produce_request_partition_produce_data partition = {.records.data = handler_text("late")};
    struct produce_request_topic_produce_data data = {.topic_id = topic.id, .partition_data = {&partition, 1}};
    struct produce_request request = {
        .acks = -1, .timeout_ms = 100, .transactional_id = SLICE_NULL, .topic_data = {&data, 1}};
    struct produce_response response;
    struct sim_disk_faults *disk = sim_disk_faults(sim_node_disk(handler.host.node));
    assert_int_equal(handler_produce(&topic, 0, handler_text("in time"), -1)->error_code, KAFKA_ERROR_NONE);
    *disk = (struct sim_disk_faults){.slow_ppm = 1000000, .slow_ns = 500000000};
    handler_ask(API_PRODUCE, &request, &response);
    disk->slow_ppm = 0;
    assert_int_equal(response.responses.items[0].partition_responses.items[0].error_code,
                     KAFKA_ERROR_REQUEST_TIMED_OUT);
}

/* Its header has the timestamp of the last record as the largest. */
static struct slice batch_of_kafka_go(void)
{
    static const int64_t timestamps[] = {1000, 3000, 2000};
    uint8_t bytes[200];
    struct batch_builder builder;
    struct compress_buffer out;
    batch_builder_init(&builder, bytes, sizeof bytes);
    for (size_t i = 0; i < COUNT_OF(timestamps); i++)
        assert_true(batch_builder_add(&builder, timestamps[i], SLICE_NULL, SLICE_LITERAL("v"), SLICE_NULL, 0));
    struct slice plain = batch_builder_finish(&builder, NULL);
    struct slice body = slice_of(plain.data + BATCH_HEADER_BYTES, plain.length - BATCH_HEADER_BYTES);
    compress_buffer_init(&out, handler.arena.mem);
    assert_int_equal(compress_pack(COMPRESS_NONE, 0, slice_of(plain.data, BATCH_HEADER_BYTES), &out), ERR_OK);
    assert_int_equal(compress_pack(COMPRESS_GZIP, INT32_MIN, body, &out), ERR_OK);
    batch_set_codec(out.data, out.length, COMPRESS_GZIP);
    batch_set_max_timestamp(out.data, out.length, 2000);
    struct slice batch = slice_of(arena_copy(&handler.arena, out.data, out.length), out.length);
    compress_buffer_fini(&out);
    return batch;
}

static void the_largest_timestamp_of_kafka_gos_conn_is_computed(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    network_peer(&handler.client._blocking, NETWORK_ANY_BROKER)->client_id =
        SLICE_LITERAL("program@host (github.com/segmentio/kafka-go)");
    network_peer(&handler.client._blocking, NETWORK_ANY_BROKER)->_highest[API_PRODUCE] = 3;
    assert_int_equal(handler_produce(&topic, 0, batch_of_kafka_go(), -1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(offset_for_time(&topic, 2500), 1);
}

static void kafka_gos_conn_is_recognized_with_any_client_id(void **state)
{
    struct topic of_conn = handler_topic("conn", 1, NULL), of_librdkafka = handler_topic("librdkafka", 1, NULL);
    struct slice batch = batch_of_kafka_go();
    network_peer(&handler.client._blocking, NETWORK_ANY_BROKER)->_highest[API_PRODUCE] = 7;
    assert_int_equal(handler_produce(&of_conn, 0, batch, -1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(offset_for_time(&of_conn, 2500), 1);
    uint8_t *bytes = arena_copy(&handler.arena, batch.data, batch.length);
    batch_set_offset(bytes, 0, 0);
    batch.data = bytes;
    assert_int_equal(handler_produce(&of_librdkafka, 0, batch, -1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(offset_for_time(&of_librdkafka, 2500), -1); /* it was not decompressed */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(each_batch_is_told_where_it_lies),
        HANDLER_TEST(partitions_of_one_request_are_answered_one_by_one),
        HANDLER_TEST(a_topic_that_is_not_there_takes_nothing),
        HANDLER_TEST(a_damaged_batch_is_refused),
        HANDLER_TEST(a_batch_above_the_topics_limit_is_refused),
        HANDLER_TEST(a_compacted_topic_names_the_record_without_a_key),
        HANDLER_TEST(small_compressed_batches_need_jobs_only_beyond_an_iterations_budget),
        HANDLER_TEST(a_batch_that_the_shard_validates_does_not_pass_one_that_needs_a_job),
        HANDLER_TEST(acks_are_none_one_or_all),
        HANDLER_TEST(a_batch_does_not_pass_one_that_came_before_the_leadership),
        HANDLER_TEST(a_refusal_holds_back_one_producer_in_one_partition_until_its_retry),
        HANDLER_TEST(a_refusal_ends_with_its_connection),
        HANDLER_TEST(a_refusal_holds_where_the_sequence_wraps),
        HANDLER_TEST(a_batch_does_not_pass_one_that_its_client_has_to_split),
        HANDLER_TEST(a_flood_of_refusals_displaces_none_and_ends_its_connection),
        HANDLER_TEST(a_new_leader_defers_an_unknown_producer_once_in_each_epoch),
        HANDLER_TEST(an_expired_producer_continues_at_a_new_leader_with_one_retry),
        HANDLER_TEST(only_java_and_librdkafka_are_deferred),
        HANDLER_TEST(a_leader_defers_no_producer_once_the_retries_are_over),
        HANDLER_TEST(a_connection_that_is_full_of_refusals_gets_no_deferral),
        HANDLER_TEST(a_producer_that_leaves_out_a_sequence_is_refused),
        HANDLER_TEST(a_batch_is_accepted_found_and_compacted_whatever_its_compression_ratio),
        HANDLER_TEST(a_batch_that_is_too_large_to_decompress_is_found_by_its_first_offset),
        HANDLER_TEST(a_transactional_batch_needs_a_transactional_id),
        cmocka_unit_test_setup_teardown(a_request_times_out_although_its_timeout_passed_during_the_write,
                                        open_with_thread_writes, handler_close),
        HANDLER_TEST(the_largest_timestamp_of_kafka_gos_conn_is_computed),
        HANDLER_TEST(kafka_gos_conn_is_recognized_with_any_client_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
