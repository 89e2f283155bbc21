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

static void add_acl(const char *principal, int8_t permission)
{
    static uint8_t count;
    handler_commit(&(struct meta_record){.type = META_ACL,
                                         .acl = {.id = {{++count}},
                                                 .resource_type = ACL_TOPIC,
                                                 .resource_name = SLICE_LITERAL("orders"),
                                                 .pattern_type = ACL_LITERAL,
                                                 .principal = slice_from_string(principal),
                                                 .host = SLICE_LITERAL("*"),
                                                 .operation = ACL_READ,
                                                 .permission_type = permission}});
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

#define AUTHORIZER_TEST(test) cmocka_unit_test_setup_teardown(test, open_broker, handler_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        AUTHORIZER_TEST(the_first_acl_of_a_topic_ends_the_access_for_everyone),
        AUTHORIZER_TEST(only_a_super_user_of_the_same_type_overrides_a_denial),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
