/* Goal:   super.users, ACLs and allow.everyone.if.no.acl.found combine as in Kafka's StandardAuthorizer.
 * Method: the authorizer is called with the image of a simulated broker, to which the test commits ACLs. */
#include "core/meta/acl_index.h"
#include "net/broker/authorizer.h"
#include "tests/support/handler_test.h"

static int open_broker(void **state)
{
    static const char *const settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
        "allow.everyone.if.no.acl.found=true"};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 1 << 20);
    return 0;
}

static void add_topic_acl(const char *name, int8_t operation, const char *principal, int8_t permission)
{
    static uint8_t count;
    handler_commit(&(struct meta_record){.type = META_ACL,
                                         .acl = {.id = {{++count}},
                                                 .resource_type = ACL_TOPIC,
                                                 .resource_name = slice_from_string(name),
                                                 .pattern_type = ACL_LITERAL,
                                                 .principal = slice_from_string(principal),
                                                 .host = SLICE_LITERAL("*"),
                                                 .operation = operation,
                                                 .permission_type = permission}});
}

static void add_acl(const char *principal, int8_t permission)
{
    add_topic_acl("orders", ACL_READ, principal, permission);
}

static bool may_read(const char *type, const char *name)
{
    struct request_session session = {.principal = {.type = slice_from_string(type), .name = slice_from_string(name)}};
    struct shard *shard = &handler.host.broker->shards[0];
    const struct request request = {.io = shard->io, .shard = shard, .session = &session};
    return authorizer_allows(&request, &(struct acl_action){ACL_TOPIC, ACL_READ, SLICE_LITERAL("orders"), false});
}

static void the_first_acl_of_a_topic_ends_the_access_for_everyone(void **state)
{
    assert_true(may_read("User", "bob"));
    add_acl("User:alice", ACL_ALLOW);
    assert_true(may_read("User", "alice"));
    assert_false(may_read("User", "bob"));
}

static void only_a_super_user_of_the_same_type_overrides_a_denial(void **state)
{
    add_acl("User:alice", ACL_ALLOW);
    add_acl("User:*", ACL_DENY);
    assert_false(may_read("User", "alice"));
    assert_true(may_read("User", "admin"));
    assert_false(may_read("Group", "admin"));
}

/* As User:ANONYMOUS, through the Kafka port. */
static int registry_status(const char *method, const char *target)
{
    struct describe_cluster_request request;
    struct describe_cluster_response response;
    WIRE_DEFAULTS(describe_cluster_request_schema, &request);
    request.ringmain_registry_method = slice_from_string(method);
    request.ringmain_registry_target = slice_from_string(target);
    request.ringmain_registry_body = SLICE_LITERAL("{\"schema\":\"\\\"int\\\"\"}");
    handler_ask(API_DESCRIBE_CLUSTER, &request, &response);
    return response.ringmain_registry_status;
}

static void without_the_listener_the_registry_needs_the_rights_on_its_topic(void **state)
{
    assert_int_equal(registry_status("POST", "/subjects/pay/versions"), 200);
    add_topic_acl("_schemas", ACL_READ, "User:*", ACL_ALLOW);
    assert_int_equal(registry_status("GET", "/schemas/ids/1"), 200);
    assert_int_equal(registry_status("POST", "/subjects/other/versions"), 403);
    assert_int_equal(registry_status("DELETE", "/subjects/pay"), 403);
    assert_int_equal(registry_status("DELETE", "/config"), 403);
    add_topic_acl("_schemas", ACL_READ, "User:ANONYMOUS", ACL_DENY);
    assert_int_equal(registry_status("GET", "/schemas/ids/1"), 403);
    assert_int_equal(registry_status("GET", "/subjects"), 403);
    assert_int_equal(registry_status("GET", "/subjects/pay/versions/1"), 403);
    assert_int_equal(registry_status("GET", "/ringmain/listener"), 200);
}

static void without_the_listener_the_registry_creates_its_topic_only_for_who_may(void **state)
{
    add_topic_acl("_schemas", ACL_READ, "User:*", ACL_ALLOW);
    add_topic_acl("_schemas", ACL_WRITE, "User:*", ACL_ALLOW);
    assert_int_equal(registry_status("POST", "/subjects/pay/versions"), 403);
    add_topic_acl("_schemas", ACL_CREATE, "User:*", ACL_ALLOW);
    assert_int_equal(registry_status("POST", "/subjects/pay/versions"), 200);
}

static void a_validated_topic_opens_the_registry_only_with_an_acl_for_a_subject(void **state)
{
    assert_int_equal(registry_status("POST", "/subjects/pay/versions"), 200);
    handler_topic("mine", 1, "confluent.value.schema.validation=true");
    add_topic_acl("_schemas", ACL_READ, "User:registry", ACL_ALLOW);
    assert_int_equal(registry_status("GET", "/schemas/ids/1"), 403);
    add_topic_acl("_schemas:other", ACL_READ, "User:other", ACL_DENY);
    assert_int_equal(registry_status("GET", "/schemas/ids/1"), 403);
    add_topic_acl("_schemas:pay", ACL_READ, "User:*", ACL_ALLOW);
    assert_int_equal(registry_status("GET", "/schemas/ids/1"), 200);
}

#define AUTHORIZER_TEST(test) cmocka_unit_test_setup_teardown(test, open_broker, handler_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        AUTHORIZER_TEST(the_first_acl_of_a_topic_ends_the_access_for_everyone),
        AUTHORIZER_TEST(only_a_super_user_of_the_same_type_overrides_a_denial),
        AUTHORIZER_TEST(without_the_listener_the_registry_needs_the_rights_on_its_topic),
        AUTHORIZER_TEST(without_the_listener_the_registry_creates_its_topic_only_for_who_may),
        AUTHORIZER_TEST(a_validated_topic_opens_the_registry_only_with_an_acl_for_a_subject),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
