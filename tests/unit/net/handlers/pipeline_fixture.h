/* A simulated broker with both kinds of listener and the topics "open" and "secret"; requests of any API and version,
 * generated from their schemas and submitted inside the broker's process. */
#ifndef RINGMAIN_TESTS_UNIT_NET_HANDLERS_PIPELINE_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_NET_HANDLERS_PIPELINE_FIXTURE_H

#include "net/broker/control.h"
#include "net/handlers/api.h"
#include "net/handlers/internal_request.h"
#include "net/handlers/message_fields.h"
#include "tests/support/handler_test.h"

enum { BROKER_LISTENER, CONTROLLER_LISTENER, CONFIG_OF_TOPIC = 2 };

static struct topic topics[2]; /* open, secret */

static inline int fixture_open(void **state)
{
    const char *const settings[] = {"listeners=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093",
                                    "controller.listener.names=CONTROLLER", "offsets.topic.num.partitions=1",
                                    "transaction.state.log.num.partitions=1"};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 256 << 20);
    topics[0] = handler_topic("open", 1, NULL);
    topics[1] = handler_topic("secret", 1, NULL);
    return 0;
}

#define PIPELINE_TEST(test) cmocka_unit_test_setup_teardown(test, fixture_open, handler_close)

static inline const struct image *fixture_image(void)
{
    return metadata_latest(broker_control(handler.host.broker)->control->metadata);
}

static inline void fixture_wait_ms(int64_t ms)
{
    sim_node_wake(handler.host.node);
    sim_run_for(handler.host.sim, ms * 1000000);
}

/* ---- generated requests ------------------------------------------------------------------------------------------ */

/* Every list of named elements gets two, "open" and "secret"; other lists get one. Every other string is "open". */
static inline void fixture_fill(struct message_node node, int which) // NOLINT(misc-no-recursion)
{
    if (node.of == NULL) {
        if (node.type == WIRE_TYPE_str)
            *(struct slice *)node.at = topics[which].name;
        return;
    }
    wire_set_defaults(node.of, node.at);
    for (int i = 0; i < node.of->field_count; i++) {
        const struct wire_field *field = message_field(node, node.of->fields[i].name);
        void *value = field == NULL ? NULL : message_value(node, field);
        if (field == NULL || field->shape == WIRE_SHAPE_PART)
            continue;
        if (strcmp(field->name, "ringmain_mirror") == 0) /* these topics are not mirrored */
            continue;
        if (strcmp(field->name, "ringmain_registry_method") == 0) /* it would not be Kafka's DescribeCluster */
            continue;
        if (field->shape == WIRE_SHAPE_ONE && field->type == WIRE_TYPE_str)
            *(struct slice *)value = topics[which].name;
        else if (strcmp(field->name, "topic_id") == 0 && slice_is_null(message_name(node)) &&
                 message_field(node, "name") == NULL)
            *(struct uuid *)value = topics[which].id;
        else if (strcmp(field->name, "resource_type") == 0)
            *(int8_t *)value = CONFIG_OF_TOPIC;
        else if (strcmp(field->name, "acks") == 0)
            *(int16_t *)value = 1;
        else if (field->type == WIRE_TYPE_records)
            ((struct wire_records *)value)->data = handler_text("value");
        if (field->shape == WIRE_SHAPE_ONE ||
            (field->of == NULL && field->type != WIRE_TYPE_str && field->type != WIRE_TYPE_i32))
            continue;
        struct wire_array *list = value;
        *list = (struct wire_array){arena_alloc_array(&handler.arena, 2, message_element_size(field)), 2};
        assert_non_null(list->items);
        fixture_fill(message_element(node, field, 0), 0);
        fixture_fill(message_element(node, field, 1), 1);
        struct message_node first = message_element(node, field, 0);
        list->count -= slice_is_null(message_name(first)) && uuid_is_zero(message_topic_id(first));
    }
}

static inline void *fixture_request(int16_t api_key, int16_t version)
{
    const struct wire_schema *schema = wire_api_find(api_key)->request;
    void *message = arena_alloc(&handler.arena, schema->root->size);
    assert_non_null(message);
    fixture_fill(message_root(schema, version, message), 0);
    return message;
}

/* ---- submitting them --------------------------------------------------------------------------------------------- */

static struct {
    struct internal_request internal;
    struct io_msg start;
    struct shard *shard;
    void *response; /* in handler.arena */
    bool is_done;
} submission;

static inline void fixture_keep_response(struct internal_request *internal)
{
    const struct wire_schema *schema = wire_api_find(internal->header.api_key)->response;
    struct wire_writer writer;
    size_t consumed;
    wire_writer_init(&writer, test_mem());
    assert_int_equal(wire_encode(schema, internal->header.version, internal->response, &writer), ERR_OK);
    struct slice bytes = {arena_copy(&handler.arena, writer.data, writer.length), writer.length};
    submission.response = arena_alloc(&handler.arena, schema->root->size);
    assert_int_equal(
        wire_decode(schema, internal->header.version, bytes, &handler.arena, submission.response, &consumed), ERR_OK);
    wire_writer_fini(&writer);
}

static inline void fixture_done(struct internal_request *internal)
{
    if (internal->response != NULL)
        fixture_keep_response(internal);
    internal_request_close(internal);
    submission.is_done = true;
}

static inline void fixture_start_here(struct io_msg *msg, struct io *io)
{
    assert_int_equal(internal_request_submit(&submission.internal, submission.shard), ERR_OK);
    assert_false(submission.is_done);
}

/* As User:alice. */
static inline void fixture_start(int shard, int listener, int16_t api_key, int16_t version, const void *message)
{
    memset(&submission, 0, sizeof submission);
    submission.shard = &handler.host.broker->shards[shard];
    submission.internal = (struct internal_request){
        .done = fixture_done,
        .session = {.principal = {.type = SLICE_LITERAL("User"), .name = SLICE_LITERAL("alice")}, .listener = listener},
        .header = {.api_key = api_key, .version = version, .client_id = SLICE_LITERAL("test")},
        .message = message};
    submission.start.run = fixture_start_here;
    io_post(submission.shard->io, shard, &submission.start);
    sim_node_wake(handler.host.node);
}

/* The response; NULL: there is none. */
static inline void *fixture_finish(void)
{
    while (!submission.is_done)
        sim_broker_turn(&handler.host);
    return submission.response;
}

static inline void *fixture_call(int16_t api_key, int16_t version, const void *message)
{
    fixture_start(0, BROKER_LISTENER, api_key, version, message);
    return fixture_finish();
}

/* One row of the table, in one version. */
struct walk_step {
    const struct handler *row;
    const struct wire_api *api;
    int16_t version;
    int listener;
};

static inline struct message_node walk_call(const struct walk_step *step)
{
    fixture_start(0, step->listener, step->api->key, step->version, fixture_request(step->api->key, step->version));
    return message_root(step->api->response, step->version, fixture_finish());
}

/* Visits every version of every row. is_fresh: each row gets a new broker. */
static inline void walk_all_apis(void (*visit)(const struct walk_step *step), bool is_fresh)
{
    int count;
    const struct handler *rows = handlers(&count);
    for (int i = 0; i < count; i++) {
        struct walk_step step = {.row = &rows[i],
                                 .api = wire_api_find(rows[i].api_key),
                                 .listener = rows[i].at == AT_CONTROLLERS ? CONTROLLER_LISTENER : BROKER_LISTENER};
        for (step.version = step.api->lowest; step.version <= step.api->highest; step.version++)
            visit(&step);
        if (is_fresh) {
            handler_close(NULL);
            fixture_open(NULL);
        }
    }
}

#define WALK_ASSERT(step, condition)                                                                                   \
    do {                                                                                                               \
        if (!(condition))                                                                                              \
            fail_msg("%s v%d: %s", (step)->api->name, (step)->version, #condition);                                    \
    } while (0)

#endif
