#include "tests/support/handler_test.h"

#include "net/broker/control.h"

enum { ANSWER_MS = 60000, ARENA_LIMIT = 64 << 20 };

struct handler_test handler;

static void handler_turn(struct client *client)
{
    sim_broker_turn(&handler.host);
}

void handler_connect(void)
{
    struct io *io = sim_broker_other_io(&handler.host);
    assert_int_equal(client_open_on(&handler.client, io, handler_turn, SIM_BROKER_ADDRESS, ANSWER_MS), ERR_OK);
}

int handler_open(void **state)
{
    sim_broker_open(&handler.host, 1, NULL, 0);
    handler_connect();
    arena_init(&handler.arena, test_mem(), ARENA_LIMIT);
    return 0;
}

int handler_close(void **state)
{
    client_drop_responses(&handler.client);
    client_close(&handler.client);
    arena_fini(&handler.arena);
    sim_broker_close(&handler.host);
    return 0;
}

enum err handler_try(int16_t api_key, const void *request, void *response)
{
    return client_call(&handler.client, CLIENT_ANY_BROKER, api_key, request, response, &handler.arena);
}

void handler_ask(int16_t api_key, const void *request, void *response)
{
    if (handler_try(api_key, request, response) != ERR_OK)
        fail_msg("no answer: %s", handler.client.why);
}

static struct {
    struct io_msg message;
    struct metadata_change change;
    struct meta_record record;
    bool is_done;
} commit;

static void commit_done(struct metadata_change *change)
{
    assert_int_equal(change->err, ERR_OK);
    commit.is_done = true;
}

static void commit_here(struct io_msg *message, struct io *io)
{
    commit.change = (struct metadata_change){.done = commit_done, .records = &commit.record, .count = 1};
    struct control *control = broker_control(handler.host.broker)->control;
    assert_int_equal(metadata_change(control->metadata, &commit.change), ERR_OK);
}

void handler_commit(const struct meta_record *record)
{
    struct io *io = broker_control(handler.host.broker)->io;
    commit.record = *record;
    commit.is_done = false;
    commit.message.run = commit_here;
    io_post(io, io_shard(io), &commit.message);
    sim_node_wake(handler.host.node);
    while (!commit.is_done)
        sim_broker_turn(&handler.host);
}

struct topic handler_topic(const char *name, int partitions, const char *setting)
{
    struct create_topics_request request;
    struct create_topics_request_creatable_topic topic;
    struct create_topics_request_creatable_topic_config config;
    struct create_topics_response response;
    WIRE_DEFAULTS(create_topics_request_schema, &request);
    wire_set_defaults(&create_topics_request_creatable_topic_struct, &topic);
    topic.name = slice_from_string(name);
    topic.num_partitions = partitions;
    topic.replication_factor = 1;
    if (setting != NULL) {
        const char *equals = strchr(setting, '=');
        assert_non_null(equals);
        config.name = slice_of(setting, (size_t)(equals - setting));
        config.value = slice_from_string(equals + 1);
        topic.configs.items = &config;
        topic.configs.count = 1;
    }
    request.topics.items = &topic;
    request.topics.count = 1;
    handler_ask(API_CREATE_TOPICS, &request, &response);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_NONE);
    return (struct topic){.name = topic.name, .id = response.topics.items[0].topic_id};
}

void handler_configure(const struct topic *topic, const char *key, const char *value)
{
    handler_commit(&(struct meta_record){.type = META_CONFIG,
                                         .config = {.resource_type = CONFIG_RESOURCE_TOPIC,
                                                    .resource_name = topic->name,
                                                    .name = slice_from_string(key),
                                                    .value = slice_from_string(value)}});
}

struct slice handler_batch(struct slice key, struct slice value, const struct batch_header *header)
{
    struct batch_builder builder;
    size_t most = BATCH_HEADER_BYTES + BATCH_RECORD_OVERHEAD + key.length + value.length;
    void *bytes = arena_alloc(&handler.arena, most);
    assert_non_null(bytes);
    batch_builder_init(&builder, bytes, most);
    int64_t now_ms = io_wall_ms(sim_broker_other_io(&handler.host));
    assert_true(batch_builder_add(&builder, now_ms, key, value, SLICE_NULL, 0));
    return batch_builder_finish(&builder, header);
}

struct slice handler_text(const char *value)
{
    return handler_batch(SLICE_LITERAL("key"), slice_from_string(value), NULL);
}

produced *handler_produce(const struct topic *topic, int32_t index, struct slice batch, int16_t acks)
{
    struct produce_request_partition_produce_data partition = {.index = index, .records.data = batch};
    struct produce_request_topic_produce_data data = {
        .name = topic->name, .topic_id = topic->id, .partition_data = {&partition, 1}};
    struct produce_request request = {
        .acks = acks, .timeout_ms = 1000, .transactional_id = SLICE_NULL, .topic_data = {&data, 1}};
    struct produce_response response;
    handler_ask(API_PRODUCE, &request, &response);
    assert_int_equal(response.responses.count, 1);
    assert_int_equal(response.responses.items[0].partition_responses.count, 1);
    assert_int_equal(response.responses.items[0].partition_responses.items[0].index, index);
    return &response.responses.items[0].partition_responses.items[0];
}

void handler_fetch_request(const struct topic *topic, int32_t index, int64_t offset, int32_t max_wait_ms,
                           struct fetch_request *request)
{
    struct fetch_request_fetch_topic *of = ARENA_NEW(&handler.arena, struct fetch_request_fetch_topic);
    struct fetch_request_fetch_partition *partition = ARENA_NEW(&handler.arena, struct fetch_request_fetch_partition);
    assert_true(of != NULL && partition != NULL);
    WIRE_DEFAULTS(fetch_request_schema, request);
    wire_set_defaults(&fetch_request_fetch_topic_struct, of);
    wire_set_defaults(&fetch_request_fetch_partition_struct, partition);
    partition->partition = index;
    partition->fetch_offset = offset;
    partition->partition_max_bytes = 1 << 20;
    of->topic = topic->name;
    of->topic_id = topic->id;
    of->partitions.items = partition;
    of->partitions.count = 1;
    request->topics.items = of;
    request->topics.count = 1;
    request->min_bytes = 1;
    request->max_wait_ms = max_wait_ms;
}

fetched *handler_fetch(const struct topic *topic, int32_t index, int64_t offset, int32_t max_wait_ms)
{
    struct fetch_request request;
    struct fetch_response response;
    handler_fetch_request(topic, index, offset, max_wait_ms, &request);
    handler_ask(API_FETCH, &request, &response);
    assert_int_equal(response.error_code, KAFKA_ERROR_NONE);
    assert_int_equal(response.responses.count, 1);
    assert_int_equal(response.responses.items[0].partitions.count, 1);
    return &response.responses.items[0].partitions.items[0];
}
