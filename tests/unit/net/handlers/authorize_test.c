/* Goal: one authorizer function decides for every API, and each denial is answered with Kafka's error code.
 * Method: authorizers are plugged into a simulated broker; generated requests walk over every row and version of the
 * table, and the special cases have their own tests. The expected codes are written down here, apart from the table. */
#include "core/controller/recovery_offset.h"
#include "tests/support/wire_random.h"
#include "tests/unit/net/handlers/pipeline_fixture.h"

#include <stdio.h>

enum {
    NONE = KAFKA_ERROR_NONE,
    TOPIC_DENIED = KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED,
    GROUP_DENIED = KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED,
    CLUSTER_DENIED = KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED,
    TXN_DENIED = KAFKA_ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
};

static int denied_operations; /* a bit for each */
static char last_principal[32];

static bool deny_all(const struct request *request, const struct acl_action *action)
{
    return false;
}

/* Denies the cluster and every name that begins with "secret", for denied_operations. */
static bool deny_secret(const struct request *request, const struct acl_action *action)
{
    snprintf(last_principal, sizeof last_principal, "%.*s", SLICE_ARG(request->session->principal.name));
    bool is_secret = action->name.length >= 6 && memcmp(action->name.data, "secret", 6) == 0;
    return !(is_secret || action->resource == ACL_CLUSTER) || (denied_operations & 1 << action->operation) == 0;
}

static bool allow_all(const struct request *request, const struct acl_action *action)
{
    return true;
}

static void plug(bool (*authorize)(const struct request *request, const struct acl_action *action), int operations)
{
    handler.host.broker->hooks.authorize = authorize;
    denied_operations = operations;
}

/* The authorization errors of a response, by whether they stand under the name or id of "secret". */
struct denials {
    int16_t of_secret, of_others;
    bool names_secret, names_open;
};

static void collect(struct message_node node, bool is_secret, struct denials *denials) // NOLINT(misc-no-recursion)
{
    bool is[2];
    for (int i = 0; i < 2; i++)
        is[i] = slice_equal(message_name(node), topics[i].name) || uuid_equal(message_topic_id(node), topics[i].id);
    denials->names_open |= is[0];
    denials->names_secret |= is[1];
    is_secret |= is[1];
    int16_t error = message_error(node);
    if (error == TOPIC_DENIED || error == GROUP_DENIED || error == CLUSTER_DENIED || error == TXN_DENIED)
        *(is_secret ? &denials->of_secret : &denials->of_others) = error;
    for (int i = 0; i < node.of->field_count; i++) {
        const struct wire_field *field = message_field(node, node.of->fields[i].name);
        if (field == NULL || field->shape != WIRE_SHAPE_MANY)
            continue;
        for (int32_t k = 0; k < ((struct wire_array *)message_value(node, field))->count; k++)
            collect(message_element(node, field, k), is_secret, denials);
    }
}

static struct denials denials_of(struct message_node response)
{
    struct denials denials = {0};
    if (response.at != NULL)
        collect(response, false, &denials);
    return denials;
}

/* ---- walks ------------------------------------------------------------------------------------------------------- */

/* What Kafka answers to a caller without any rights, and for one denied element of a list. */
static const struct expected {
    int16_t api_key, without_rights, of_element;
} expectations[] = {
    {API_PRODUCE, TOPIC_DENIED, TOPIC_DENIED},
    {API_FETCH, TOPIC_DENIED, TOPIC_DENIED},
    {API_LIST_OFFSETS, TOPIC_DENIED, TOPIC_DENIED},
    {API_METADATA, TOPIC_DENIED, TOPIC_DENIED},
    {API_OFFSET_COMMIT, GROUP_DENIED, TOPIC_DENIED},
    {API_OFFSET_FETCH, GROUP_DENIED, TOPIC_DENIED},
    {API_FIND_COORDINATOR, GROUP_DENIED, GROUP_DENIED},
    {API_JOIN_GROUP, GROUP_DENIED, NONE},
    {API_HEARTBEAT, GROUP_DENIED, NONE},
    {API_LEAVE_GROUP, GROUP_DENIED, NONE},
    {API_SYNC_GROUP, GROUP_DENIED, NONE},
    {API_DESCRIBE_GROUPS, GROUP_DENIED, GROUP_DENIED},
    {API_LIST_GROUPS, NONE, NONE},
    {API_SASL_HANDSHAKE, NONE, NONE},
    {API_SASL_AUTHENTICATE, NONE, NONE},
    {API_VERSIONS, NONE, NONE},
    {API_CREATE_TOPICS, TOPIC_DENIED, TOPIC_DENIED},
    {API_DELETE_TOPICS, TOPIC_DENIED, TOPIC_DENIED},
    {API_DELETE_RECORDS, TOPIC_DENIED, TOPIC_DENIED},
    {API_INIT_PRODUCER_ID, TXN_DENIED, NONE},
    {API_OFFSET_FOR_LEADER_EPOCH, TOPIC_DENIED, TOPIC_DENIED},
    {API_ADD_PARTITIONS_TO_TXN, TXN_DENIED, TOPIC_DENIED},
    {API_ADD_OFFSETS_TO_TXN, TXN_DENIED, NONE},
    {API_END_TXN, TXN_DENIED, NONE},
    {API_TXN_OFFSET_COMMIT, TXN_DENIED, TOPIC_DENIED},
    {API_DESCRIBE_CONFIGS, TOPIC_DENIED, TOPIC_DENIED},
    {API_ALTER_CONFIGS, TOPIC_DENIED, TOPIC_DENIED},
    {API_CREATE_PARTITIONS, TOPIC_DENIED, TOPIC_DENIED},
    {API_CREATE_DELEGATION_TOKEN, NONE, NONE}, /* these four are not allowed on a PLAINTEXT listener */
    {API_RENEW_DELEGATION_TOKEN, NONE, NONE},
    {API_EXPIRE_DELEGATION_TOKEN, NONE, NONE},
    {API_DESCRIBE_DELEGATION_TOKEN, NONE, NONE},
    {API_DELETE_GROUPS, GROUP_DENIED, GROUP_DENIED},
    {API_INCREMENTAL_ALTER_CONFIGS, TOPIC_DENIED, TOPIC_DENIED},
    {API_OFFSET_DELETE, GROUP_DENIED, TOPIC_DENIED},
    {API_DESCRIBE_CLUSTER, NONE, NONE},
    {API_DESCRIBE_PRODUCERS, TOPIC_DENIED, TOPIC_DENIED},
    {API_DESCRIBE_TRANSACTIONS, TXN_DENIED, TXN_DENIED},
    {API_LIST_TRANSACTIONS, NONE, NONE},
    {API_CONSUMER_GROUP_HEARTBEAT, GROUP_DENIED, NONE},
    {API_CONSUMER_GROUP_DESCRIBE, GROUP_DENIED, GROUP_DENIED},
    {API_DESCRIBE_TOPIC_PARTITIONS, TOPIC_DENIED, TOPIC_DENIED},
    {API_SHARE_GROUP_HEARTBEAT, GROUP_DENIED, NONE},
    {API_SHARE_GROUP_DESCRIBE, GROUP_DENIED, GROUP_DENIED},
    {API_SHARE_FETCH, GROUP_DENIED, NONE},
    {API_SHARE_ACKNOWLEDGE, GROUP_DENIED, NONE},
    {API_STREAMS_GROUP_HEARTBEAT, GROUP_DENIED, NONE},
    {API_STREAMS_GROUP_DESCRIBE, GROUP_DENIED, GROUP_DENIED},
    {API_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, GROUP_DENIED, NONE},
    {API_DESCRIBE_SHARE_GROUP_OFFSETS, GROUP_DENIED, GROUP_DENIED},
    {API_ALTER_SHARE_GROUP_OFFSETS, GROUP_DENIED, NONE}, /* "open" is a classic group; see share_offsets_test.c */
    {API_DELETE_SHARE_GROUP_OFFSETS, GROUP_DENIED, NONE},
};

/* Everything else, and everything that only controllers serve, is an operation on the cluster. */
static struct expected expected_of(const struct walk_step *step)
{
    struct expected expected = {step->api->key, CLUSTER_DENIED, NONE};
    if (step->listener == CONTROLLER_LISTENER || (step->api->key == API_ADD_PARTITIONS_TO_TXN && step->version >= 4))
        return expected;
    for (size_t i = 0; i < COUNT_OF(expectations); i++)
        if (expectations[i].api_key == step->api->key)
            expected = expectations[i];
    if (step->api->key == API_DESCRIBE_LOG_DIRS && step->version < 3) /* an empty list */
        expected.without_rights = NONE;
    if (step->api->key == API_FIND_COORDINATOR && step->version < 4) /* one key */
        expected.of_element = NONE;
    if (step->api->key == API_OFFSET_FETCH && step->version >= 8) /* the last of them is the group "secret" */
        expected.of_element = GROUP_DENIED;
    return expected;
}

static void visit_without_rights(const struct walk_step *step)
{
    struct message_node response = walk_call(step);
    struct denials denials = denials_of(response);
    int16_t expected = expected_of(step).without_rights;
    WALK_ASSERT(step, response.at != NULL);
    WALK_ASSERT(step, denials.of_others == expected);
    WALK_ASSERT(step, denials.of_secret == (denials.names_secret ? expected : NONE));
}

static void without_rights_every_api_is_denied_and_changes_nothing(void **state)
{
    int64_t offset = fixture_image()->offset;
    plug(deny_all, 0);
    walk_all_apis(visit_without_rights, false);
    plug(NULL, 0);
    assert_int_equal(fixture_image()->offset, offset);
    assert_int_equal(handler_fetch(&topics[0], 0, 0, 0)->high_watermark, 0);
}

/* The groups "open" and "secret", each with offsets for both topics. */
static void create_groups(void)
{
    plug(NULL, 0);
    fixture_call(API_FIND_COORDINATOR, 3, fixture_request(API_FIND_COORDINATOR, 3));
    fixture_wait_ms(500);
    struct offset_commit_request *commit = fixture_request(API_OFFSET_COMMIT, 8);
    commit->member_id = SLICE_LITERAL("");
    commit->group_instance_id = SLICE_NULL;
    for (int i = 0; i < 2; i++) {
        commit->group_id = topics[i].name;
        fixture_call(API_OFFSET_COMMIT, 8, commit);
    }
}

static void visit_one_element_denied(const struct walk_step *step)
{
    int16_t expected = expected_of(step).of_element;
    if (expected == NONE)
        return;
    create_groups();
    plug(deny_secret, ~0);
    struct denials denials = denials_of(walk_call(step));
    WALK_ASSERT(step, denials.of_secret == expected);
    WALK_ASSERT(step, denials.names_open && denials.of_others == NONE);
    WALK_ASSERT(step, image_topic_by_name(fixture_image(), topics[1].name)->partition_count == 1);
    WALK_ASSERT(step, strcmp(last_principal, "alice") == 0);
}

static void a_denied_element_fails_alone(void **state)
{
    walk_all_apis(visit_one_element_denied, true);
}

static void visit_with_all_rights(const struct walk_step *step)
{
    plug(allow_all, 0);
    struct denials denials = denials_of(walk_call(step));
    WALK_ASSERT(step, denials.of_secret == NONE && denials.of_others == NONE);
}

static void with_all_rights_no_api_is_denied(void **state)
{
    walk_all_apis(visit_with_all_rights, true);
}

static struct prng chance;

static bool deny_by_chance(const struct request *request, const struct acl_action *action)
{
    return action->resource != ACL_CLUSTER && prng_chance(&chance, 600000);
}

/* Null and empty lists, null names and unknown ids, with any mixture of decisions. */
static void visit_random_requests(const struct walk_step *step)
{
    enum { ROUNDS = 6 };
    plug(deny_by_chance, 0);
    for (int round = 0; round < ROUNDS; round++) {
        void *request = arena_alloc(&handler.arena, step->api->request->root->size);
        wire_random_fill(step->api->request, step->version, &chance, &handler.arena, request);
        fixture_start(0, step->listener, step->api->key, step->version, request);
        fixture_finish();
        WALK_ASSERT(step, submission.internal.err == ERR_OK || submission.internal.err == ERR_CLOSED);
    }
}

static void random_requests_and_decisions_give_valid_responses(void **state)
{
    prng_seed(&chance, 7);
    walk_all_apis(visit_random_requests, true);
}

/* ---- special cases ----------------------------------------------------------------------------------------------- */

static void listings_leave_out_what_the_caller_may_not_describe(void **state)
{
    create_groups();
    struct offset_fetch_request_offset_fetch_request_group group = {
        .group_id = topics[0].name, .member_epoch = -1, .topics.count = -1};
    const struct {
        int16_t api_key, version;
        const void *request;
    } listings[] = {
        {API_METADATA, 12, &(struct metadata_request){.topics.count = -1}},
        {API_DESCRIBE_TOPIC_PARTITIONS, 0, &(struct describe_topic_partitions_request){.cursor = NULL}},
        {API_LIST_GROUPS, 4, &(struct list_groups_request){.states_filter.count = 0}},
        {API_OFFSET_FETCH, 7, &(struct offset_fetch_request){.group_id = topics[0].name, .topics.count = -1}},
        {API_OFFSET_FETCH, 10, &(struct offset_fetch_request){.groups = {&group, 1}}},
    };
    for (size_t i = 0; i < 2 * COUNT_OF(listings); i++) {
        bool is_denied = i % 2 == 1;
        int16_t key = listings[i / 2].api_key, version = listings[i / 2].version;
        plug(is_denied ? deny_secret : allow_all, ~0);
        struct denials denials = denials_of(
            message_root(wire_api_find(key)->response, version, fixture_call(key, version, listings[i / 2].request)));
        assert_true(denials.names_open);
        assert_int_equal(denials.names_secret, !is_denied);
    }
}

static void metadata_hides_whether_a_topic_exists_and_creates_none(void **state)
{
    struct metadata_request *request = fixture_request(API_METADATA, 12);
    request->topics.items[0].name = SLICE_LITERAL("secret-missing");
    plug(deny_secret, ~0);
    struct metadata_response *response = fixture_call(API_METADATA, 12, request);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(response->topics.items[i].error_code, TOPIC_DENIED);
        assert_true(uuid_is_zero(response->topics.items[i].topic_id));
    }
    plug(deny_secret, 1 << ACL_CREATE);
    request->include_topic_authorized_operations = true;
    response = fixture_call(API_METADATA, 12, request);
    assert_int_equal(response->topics.items[0].error_code, TOPIC_DENIED);
    assert_int_equal(response->topics.items[1].topic_authorized_operations, 0xdf8 & ~(1 << ACL_CREATE));
    assert_null(image_topic_by_name(fixture_image(), SLICE_LITERAL("secret-missing")));
}

static void delete_topics_reveals_a_topic_only_to_who_may_describe_it(void **state)
{
    struct delete_topics_request_delete_topic_state asked[] = {{.topic_id = topics[1].id},
                                                               {.name = SLICE_LITERAL("secret-missing")}};
    struct delete_topics_request request = {.topics = {asked, 2}, .timeout_ms = 1000};
    plug(deny_secret, ~0);
    struct delete_topics_response *response = fixture_call(API_DELETE_TOPICS, 6, &request);
    assert_true(slice_is_null(response->responses.items[0].name));
    assert_int_equal(response->responses.items[0].error_code, TOPIC_DENIED);
    assert_int_equal(response->responses.items[1].error_code, TOPIC_DENIED);
    plug(deny_secret, 1 << ACL_DELETE);
    response = fixture_call(API_DELETE_TOPICS, 6, &request);
    assert_true(slice_equal(response->responses.items[0].name, topics[1].name));
    assert_int_equal(response->responses.items[0].error_code, TOPIC_DENIED);
    assert_int_equal(response->responses.items[1].error_code, KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

static void a_created_topic_shows_its_settings_only_to_who_may_describe_them(void **state)
{
    struct create_topics_request_creatable_topic asked[] = {
        {.name = SLICE_LITERAL("new"), .num_partitions = 1, .replication_factor = 1},
        {.name = SLICE_LITERAL("secret-new"), .num_partitions = 1, .replication_factor = 1}};
    plug(deny_secret, 1 << ACL_DESCRIBE_CONFIGS);
    struct create_topics_response *response =
        fixture_call(API_CREATE_TOPICS, 7, &(struct create_topics_request){.topics = {asked, 2}, .timeout_ms = 1000});
    assert_true(response->topics.items[0].configs.count > 0);
    assert_int_equal(response->topics.items[1].error_code, NONE);
    assert_int_equal(response->topics.items[1].topic_config_error_code, TOPIC_DENIED);
    assert_int_equal(response->topics.items[1].configs.count, 0);
}

static int16_t error_of_secret_fetch(int64_t offset)
{
    struct fetch_request request;
    struct fetch_response response;
    handler_fetch_request(&topics[1], 0, offset, 0, &request);
    handler_ask(API_FETCH, &request, &response);
    return response.responses.items[0].partitions.items[0].error_code;
}

/* Apache Kafka's nodes need no right to read topics. */
static void cluster_action_is_enough_for_the_query_of_a_leader_recovery(void **state)
{
    plug(deny_secret, 1 << ACL_READ);
    assert_int_equal(error_of_secret_fetch(RECOVERY_FETCH_OFFSET), KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(error_of_secret_fetch(0), TOPIC_DENIED);
    plug(deny_secret, 1 << ACL_READ | 1 << ACL_CLUSTER_ACTION);
    assert_int_equal(error_of_secret_fetch(RECOVERY_FETCH_OFFSET), TOPIC_DENIED);
}

static void a_fetch_session_loses_a_topic_when_the_right_is_withdrawn(void **state)
{
    struct fetch_request request;
    struct fetch_response response;
    handler_fetch_request(&topics[1], 0, 0, 0, &request);
    request.session_epoch = 0;
    handler_ask(API_FETCH, &request, &response);
    assert_int_not_equal(response.session_id, 0);
    handler_produce(&topics[1], 0, handler_text("value"), -1);
    plug(deny_secret, ~0);
    request.session_id = response.session_id;
    request.session_epoch = 1;
    request.topics.count = 0;
    handler_ask(API_FETCH, &request, &response);
    assert_int_equal(response.responses.items[0].partitions.items[0].error_code, TOPIC_DENIED);
    assert_int_equal(response.responses.items[0].partitions.items[0].records.data.length, 0);
    assert_string_equal(last_principal, "ANONYMOUS");
}

static void followers_and_producers_need_their_own_rights(void **state)
{
    struct fetch_request *fetch = fixture_request(API_FETCH, 12);
    fetch->replica_id = 2;
    plug(deny_secret, 1 << ACL_CLUSTER_ACTION);
    struct fetch_response *records = fixture_call(API_FETCH, 12, fetch);
    assert_int_equal(records->responses.items[0].partitions.items[0].error_code, TOPIC_DENIED);

    struct produce_request *produce = fixture_request(API_PRODUCE, 9);
    produce->transactional_id = topics[1].name;
    produce->topic_data.items[0].partition_data.items[0].records.data =
        handler_batch(SLICE_NULL, SLICE_LITERAL("value"),
                      &(struct batch_header){.attributes = BATCH_TRANSACTIONAL, .producer_id = 1});
    plug(deny_secret, ~0);
    struct produce_response *appended = fixture_call(API_PRODUCE, 9, produce);
    assert_int_equal(appended->responses.items[0].partition_responses.items[0].error_code, TXN_DENIED);

    struct init_producer_id_request init = {.producer_id = -1, .producer_epoch = -1};
    struct init_producer_id_response *id = fixture_call(API_INIT_PRODUCER_ID, 4, &init);
    assert_int_equal(id->error_code, NONE); /* it may write to some topic */
    plug(deny_all, 0);
    id = fixture_call(API_INIT_PRODUCER_ID, 4, &init);
    assert_int_equal(id->error_code, CLUSTER_DENIED);
}

static void settings_are_authorized_by_their_resource_type(void **state)
{
    struct describe_configs_request_describe_configs_resource asked[] = {
        {.resource_type = CONFIG_RESOURCE_BROKER, .resource_name = SLICE_LITERAL("1")},
        {.resource_type = 32, .resource_name = topics[1].name}};
    plug(deny_secret, ~0);
    struct describe_configs_response *response =
        fixture_call(API_DESCRIBE_CONFIGS, 4, &(struct describe_configs_request){.resources = {asked, 2}});
    assert_int_equal(response->results.count, 2);
    for (int i = 0; i < 2; i++)
        assert_int_equal(response->results.items[i].error_code,
                         response->results.items[i].resource_type == 32 ? GROUP_DENIED : CLUSTER_DENIED);
}

#define VALIDATION_KEY SLICE_LITERAL("confluent.value.schema.validation")

static bool deny_schemas(const struct request *request, const struct acl_action *action)
{
    return action->operation != ACL_READ || !slice_equal_string(action->name, "_schemas");
}

/* Both APIs must give the same error. */
static int16_t set_validation(const char *value)
{
    struct alter_configs_request_alterable_config config = {.name = VALIDATION_KEY, .value = slice_from_string(value)};
    struct alter_configs_request_alter_configs_resource whole = {
        .resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = topics[0].name, .configs = {&config, 1}};
    struct alter_configs_response *first =
        fixture_call(API_ALTER_CONFIGS, 2, &(struct alter_configs_request){.resources = {&whole, 1}});
    int16_t error = first->responses.items[0].error_code;
    struct incremental_alter_configs_request_alterable_config change = {.name = config.name, .value = config.value};
    struct incremental_alter_configs_request_alter_configs_resource part = {
        .resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = topics[0].name, .configs = {&change, 1}};
    struct incremental_alter_configs_response *second = fixture_call(
        API_INCREMENTAL_ALTER_CONFIGS, 1, &(struct incremental_alter_configs_request){.resources = {&part, 1}});
    assert_int_equal(second->responses.items[0].error_code, error);
    return error;
}

static void turning_on_schema_validation_needs_read_on_the_schemas(void **state)
{
    struct create_topics_request_creatable_topic_config config = {.name = VALIDATION_KEY,
                                                                  .value = SLICE_LITERAL("true")};
    struct create_topics_request_creatable_topic asked[] = {
        {.name = SLICE_LITERAL("plain"), .num_partitions = 1, .replication_factor = 1},
        {.name = SLICE_LITERAL("validated"), .num_partitions = 1, .replication_factor = 1, .configs = {&config, 1}}};
    plug(deny_schemas, 0);
    struct create_topics_response *response =
        fixture_call(API_CREATE_TOPICS, 7, &(struct create_topics_request){.topics = {asked, 2}, .timeout_ms = 1000});
    struct slice message = response->topics.items[1].error_message;
    assert_int_equal(response->topics.items[0].error_code, NONE);
    assert_int_equal(response->topics.items[1].error_code, TOPIC_DENIED);
    assert_non_null(memmem(message.data, message.length, "_schemas", 8));
    assert_null(image_topic_by_name(fixture_image(), asked[1].name));
    assert_int_equal(set_validation(" TRUE"), TOPIC_DENIED);
    plug(allow_all, 0);
    assert_int_equal(set_validation("true"), NONE);
    plug(deny_schemas, 0);
    assert_int_equal(set_validation("true"), NONE);
    assert_int_equal(set_validation("false"), NONE);
    assert_int_equal(set_validation("true"), TOPIC_DENIED);
}

static void a_forwarded_request_is_authorized_as_its_client(void **state)
{
    struct wire_writer inner;
    struct delete_topics_response response;
    size_t consumed;
    wire_writer_init(&inner, test_mem());
    wire_put_request_header(&inner, &(struct wire_request_header){.api_key = API_DELETE_TOPICS, .version = 3});
    struct delete_topics_request *request = fixture_request(API_DELETE_TOPICS, 3);
    request->timeout_ms = 1000;
    assert_int_equal(wire_encode(&delete_topics_request_schema, 3, request, &inner), ERR_OK);
    struct envelope_request envelope = {.request_data = slice_of(inner.data, inner.length),
                                        .request_principal = SLICE_LITERAL("\0\0\5User\4"
                                                                           "bob\0\0"),
                                        .client_host_address = SLICE_LITERAL("\12\0\0\7")};
    plug(deny_secret, ~(1 << ACL_CLUSTER_ACTION));
    fixture_start(0, CONTROLLER_LISTENER, API_ENVELOPE, 0, &envelope);
    struct slice bytes = ((struct envelope_response *)fixture_finish())->response_data;
    assert_int_equal(wire_decode(&delete_topics_response_schema, 3, slice_of(bytes.data + 4, bytes.length - 4),
                                 &handler.arena, &response, &consumed),
                     ERR_OK);
    assert_string_equal(last_principal, "bob");
    assert_int_equal(denials_of(message_root(&delete_topics_response_schema, 3, &response)).of_secret, TOPIC_DENIED);
    assert_null(image_topic_by_name(fixture_image(), topics[0].name));
    assert_non_null(image_topic_by_name(fixture_image(), topics[1].name));
    wire_writer_fini(&inner);
}

static int16_t error_of_controllers_view(const char *view)
{
    struct describe_cluster_request request;
    WIRE_DEFAULTS(describe_cluster_request_schema, &request);
    request.ringmain_view = slice_from_string(view);
    fixture_start(0, CONTROLLER_LISTENER, API_DESCRIBE_CLUSTER, 0, &request);
    return ((struct describe_cluster_response *)fixture_finish())->error_code;
}

static void cluster_action_passes_the_controllers_rule_only_with_a_view(void **state)
{
    plug(deny_secret, ~(1 << ACL_CLUSTER_ACTION));
    assert_int_equal(error_of_controllers_view("reachable"), NONE);
    assert_int_equal(error_of_controllers_view(NULL), CLUSTER_DENIED);
    plug(deny_secret, 1 << ACL_ALTER | 1 << ACL_CLUSTER_ACTION);
    assert_int_equal(error_of_controllers_view("reachable"), CLUSTER_DENIED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PIPELINE_TEST(without_rights_every_api_is_denied_and_changes_nothing),
        PIPELINE_TEST(a_denied_element_fails_alone),
        PIPELINE_TEST(with_all_rights_no_api_is_denied),
        PIPELINE_TEST(random_requests_and_decisions_give_valid_responses),
        PIPELINE_TEST(listings_leave_out_what_the_caller_may_not_describe),
        PIPELINE_TEST(metadata_hides_whether_a_topic_exists_and_creates_none),
        PIPELINE_TEST(delete_topics_reveals_a_topic_only_to_who_may_describe_it),
        PIPELINE_TEST(a_created_topic_shows_its_settings_only_to_who_may_describe_them),
        PIPELINE_TEST(cluster_action_is_enough_for_the_query_of_a_leader_recovery),
        PIPELINE_TEST(cluster_action_passes_the_controllers_rule_only_with_a_view),
        PIPELINE_TEST(a_fetch_session_loses_a_topic_when_the_right_is_withdrawn),
        PIPELINE_TEST(followers_and_producers_need_their_own_rights),
        PIPELINE_TEST(settings_are_authorized_by_their_resource_type),
        PIPELINE_TEST(turning_on_schema_validation_needs_read_on_the_schemas),
        PIPELINE_TEST(a_forwarded_request_is_authorized_as_its_client),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
