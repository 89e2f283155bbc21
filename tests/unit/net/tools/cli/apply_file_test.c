/* Goal: the file of `ringmain apply` means what it says, and an error names its line and column. */
#include "net/tools/cli/apply/doubts.h"
#include "net/tools/cli/apply/inventory.h"
#include "tests/support/test.h"

static struct arena arena;
static struct inventory inventory;
static struct document_problem problem;

static int open_arena(void **state)
{
    arena_init(&arena, test_mem(), 64 << 20);
    return 0;
}

static int close_arena(void **state)
{
    arena_fini(&arena);
    return 0;
}

static void parse(const char *text)
{
    if (!inventory_parse(slice_from_string(text), &arena, &inventory, &problem))
        fail_msg("%d:%d: %s", problem.place.line, problem.place.column, problem.why);
}

static void assert_refused(const char *text, const char *expected)
{
    if (inventory_parse(slice_from_string(text), &arena, &inventory, &problem))
        fail_msg("accepted: %s", text);
    const char *found = arena_printf(&arena, "%d:%d: %s", problem.place.line, problem.place.column, problem.why);
    if (strstr(found, expected) == NULL || strstr(found, "hunter2") != NULL)
        fail_msg("%s gives %s", text, found);
}

static const char *settings_of(const struct inventory_topic *topic)
{
    const char *text = "";
    for (int i = 0; i < topic->setting_count; i++)
        text = arena_printf(&arena, "%s%.*s=%s;", text, SLICE_ARG(topic->settings[i].key), topic->settings[i].value);
    return text;
}

static void empty_files_and_sections_declare_nothing(void **state)
{
    static const char *const texts[] = {
        "", "\xef\xbb\xbf", "# none\n", "---\n...\n---\n", "{}", "null", "topics:\nusers: []\nacls: {}\nquotas: ~\n"};
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        parse(texts[i]);
        assert_int_equal(inventory.topic_count + inventory.user_count + inventory.acl_count + inventory.quota_count, 0);
    }
}

static void yaml_json_and_windows_files_give_the_same_topic(void **state)
{
    static const char *const texts[] = {
        "topics:\n- name: 007\n  partitions: 3\n  replicationFactor: 2\n  config:\n    retention.ms: 7d\n"
        "    cleanup.policy: [compact, delete]\n    preallocate: true\n",
        "\xef\xbb\xbftopics:\r\n- name: '007'\r\n  partitions: \"3\"\r\n  replicas: 2\r\n  configs:\r\n"
        "    retention.ms: 6.048e+08\r\n    cleanup.policy: compact,delete\r\n    preallocate: 'true'\r\n",
        "{\n\t\"topics\":[{\"name\":\"007\",\"partitions\":3.0,\"replicationFactor\":2,\"config\":{\"retention.ms\":"
        "604800000,\"cleanup.policy\":[\"compact\",\"delete\"],\"preallocate\":true}}]}"};
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        parse(texts[i]);
        assert_int_equal(inventory.topic_count, 1);
        assert_true(slice_equal_string(inventory.topics[0].name, "007"));
        assert_int_equal(inventory.topics[0].partitions, 3);
        assert_int_equal(inventory.topics[0].factor, 2);
        assert_string_equal(settings_of(inventory.topics),
                            "cleanup.policy=compact,delete;preallocate=true;retention.ms=604800000;");
    }
}

static void numbers_that_a_double_would_change_stay_as_written(void **state)
{
    parse("topics: [{name: a, config: {retention.ms: 9223372036854775807, segment.ms: 60.000}}]");
    assert_string_equal(settings_of(inventory.topics), "retention.ms=9223372036854775807;segment.ms=60.000;");
    parse("topics: [{name: a, config: {flush.ms: 9007199254740993.0, retention.ms: 1e-400, segment.ms: "
          "1.00000000000000001e3, segment.jitter.ms: 0.0e0, retention.bytes: -0.0120e4}}]");
    assert_string_equal(settings_of(inventory.topics),
                        "flush.ms=9007199254740993.0;retention.bytes=-120;retention.ms=1e-400;segment.jitter.ms=0;"
                        "segment.ms=1.00000000000000001e3;");
}

static void json_strings_arrive_as_json_defines_them(void **state)
{
    parse("{\"users\": [{\"name\": \"\\ud83d\\ude00 \xc2\x85 \xe2\x80\xa8\x7f\\\\ud83d\\\"'#\\u0000\"}]}");
    assert_true(
        slice_equal(inventory.users[0].name, SLICE_LITERAL("\xf0\x9f\x98\x80 \xc2\x85 \xe2\x80\xa8\x7f\\ud83d\"'#\0")));
    parse("{users: [{name: '\"\\ud83d\\ude00'}]}");
    assert_true(slice_equal_string(inventory.users[0].name, "\"\\ud83d\\ude00"));
}

static void ignored_and_rounded_values_are_warned_of(void **state)
{
    parse("quotas:\n- {user: null, clientId: a, producerByteRate: 1}\n- {user: a, producerByteRate: 9007199254740993}\n"
          "acls: [{principal: User:a, topic: a, patternType: , operations: All}]");
    assert_int_equal(inventory.warning_count, 3);
    for (int i = 0; i < 3; i++)
        assert_int_equal(inventory.warnings[i].place.line, i == 0 ? 4 : i + 1);
}

static enum doubt doubt_of(const char *entry, const char *permission)
{
    char why[WHY_SIZE];
    parse(arena_printf(&arena, "acls: [{%s, operations: All, permission: %s}]", entry, permission));
    return doubts_of_acl(&inventory.acls[0].binding, why);
}

static void a_denial_that_cannot_match_is_refused_and_a_grant_is_warned_of(void **state)
{
    static const char *const doubtful[] = {
        "principal: \"User:a\\n\", topic: t",     "principal: 'User: a', topic: t",
        "principal: 'User:a ', topic: t",         "principal: 'User:', topic: t",
        "principal: 'user:a', topic: t",          "principal: ' User:a', topic: t",
        "principal: 'User:a, User:b', topic: t",  "principal: 'User:a,b', topic: t",
        "principal: 'User:app-*', topic: t",      "principal: 'User:CN=a, O=b', topic: t",
        "principal: \"User:a\\u200b\", topic: t", "principal: User:a, topic: 'a, b'",
        "principal: User:a, topic: 'a b'",        "principal: User:a, topic: 'a/b'",
        "principal: User:a, topic: 'a*'",         "principal: User:a, topic: '*', patternType: prefixed",
        "principal: User:a, group: 'a,b'",        "principal: User:a, transactionalId: \"a\\t\"",
        "principal: User:a, userPrincipal: b"};
    static const char *const sound[] = {"principal: 'User:*', topic: '*'",
                                        "principal: 'User:CN=*.example.com,O=A B\\, Inc.', cluster: true",
                                        "principal: 'User:svc/host@REALM', topic: '_schemas:a b/c'",
                                        "principal: User:a, group: 'a b/\xc3\xa4'",
                                        "principal: User:a, userPrincipal: User:b",
                                        "principal: User:a, topic: ., patternType: prefixed, host: '::1'"};
    for (size_t i = 0; i < COUNT_OF(doubtful); i++)
        if (doubt_of(doubtful[i], "deny") != DOUBT_REFUSAL || doubt_of(doubtful[i], "allow") != DOUBT_WARNING)
            fail_msg("%s", doubtful[i]);
    for (size_t i = 0; i < COUNT_OF(sound); i++)
        if (doubt_of(sound[i], "deny") != DOUBT_NONE)
            fail_msg("%s", sound[i]);
    assert_int_equal(doubt_of("principal: User:a, topic: t, host: example.com", "allow"), DOUBT_REFUSAL);
    assert_int_equal(doubt_of("principal: Group:a, topic: t", "deny"), DOUBT_WARNING);
}

static void empty_managed_prefixes_manage_nothing(void **state)
{
    static const char *const texts[] = {"managedPrefixes:", "managedPrefixes: {}", "managedPrefixes: {topics: []}",
                                        "managedPrefixes: {topics: , users: a}", "managedPrefixes: {topics: ab}"};
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        parse(texts[i]);
        assert_false(inventory_manages(&inventory, INVENTORY_TOPIC_PREFIXES, SLICE_LITERAL("a")));
    }
    parse("topics: []");
    assert_true(inventory_manages(&inventory, INVENTORY_TOPIC_PREFIXES, SLICE_LITERAL("a")));
}

static void own_keys_override_merged_ones_and_earlier_sources_later_ones(void **state)
{
    parse("x-a: &a {k1: a, k2: a}\nx-b: &b {k2: b, k3: b}\n"
          "topics:\n- &t {name: one, partitions: 4, config: {k1: own, <<: [*a, *b]}}\n- {<<: *t, name: two}\n");
    assert_int_equal(inventory.topic_count, 2);
    assert_int_equal(inventory.topics[1].partitions, 4);
    assert_string_equal(settings_of(&inventory.topics[1]), "k1=own;k2=a;k3=b;");
}

static void entries_expand_to_acls_and_may_overlap(void **state)
{
    parse("acls:\n- {principal: User:app, topic: [a, b], operations: [Read, Describe]}\n"
          "- {principal: User:app, topic: a, operations: [write, DESCRIBE]}\n"
          "- {principal: User:x, group: g, patternType: prefix, operation: All, host: 10.0.0.1, permission: deny}\n"
          "- {principal: User:x, cluster: true, operations: DescribeConfigs}\n");
    assert_int_equal(inventory.acl_count, 7);
    const struct acl_binding denial = {.resource = ACL_GROUP,
                                       .name = SLICE_LITERAL("g"),
                                       .pattern = ACL_PREFIXED,
                                       .principal = SLICE_LITERAL("User:x"),
                                       .host = SLICE_LITERAL("10.0.0.1"),
                                       .operation = ACL_ALL,
                                       .permission = ACL_DENY};
    assert_int_equal(acl_binding_compare(&inventory.acls[5].binding, &denial), 0);
    assert_true(slice_equal_string(inventory.acls[6].binding.name, ACL_CLUSTER_NAME));
}

static void errors_name_their_place_and_no_password(void **state)
{
    static const char *const cases[][2] = {
        {"topic: []", "1:1: 'topic' is not a key of the file. Did you mean topics?"},
        {"topics:\n- name: a\n  partitons: 3", "3:3: 'partitons' is not a key of a topic. Did you mean partitions?"},
        {"topics:\n- name: a\n  name: b", "3:3: The key 'name' is already in line 2."},
        {"topics:\n- name: a\n- name: a", "3:3: This topic is already in line 2."},
        {"topics:\n- name: a.b\n- name: a_b", "3:3: This name, with . and _ exchanged,"},
        {"topics:\n- {name: a, replicas: 1, replicationFactor: 2}", "means the same as"},
        {"topics:\n- {name: a, partitions: 0}", "2:25: 'partitions' needs a whole number"},
        {"topics:\n- {name: a, partitions: 1.000}", "2:25: 'partitions' needs a whole number"},
        {"topics:\n- {name: a b}", "2:10: Topic name is invalid"},
        {"topics:\n- {name: \"a\\0b\"}", "2:10: A value must not contain NUL."},
        {"topics:\n- partitions: 1", "2:3: This entry needs 'name'."},
        {"topics:\n- name: a\n  config:\n    retention.ms:\n", "4:5: 'retention.ms' needs text"},
        {"topics:\n  a: {}", "2:3: 'topics' needs a list"},
        {"topics:\n\t- name: a", "2:1: Invalid YAML"},
        {"topics:\n- name: \xe4\n", "2:9: This is not UTF-8 text"},
        {"topics:\n- name: {{ name }}", "not rendered"},
        {"topics: []\n---\nusers: []", "3:1: A second document"},
        {"topics: &a [*a]", "1:13: This alias has no anchor"},
        {"\xff\xfet", "UTF-16"},
        {"users:\n- {name: a, password: hunter2}",
         "2:13: 'password' is not a key of a user. Did you mean passwordFile?"},
        {"users:\n- {name: a, password:hunter2}", "2:13: 'password' needs a colon and a space"},
        {"users:\n- {name: a, passwordEnv: !vault hunter2}", "2:26: Tags are not supported"},
        {"users:\n- {name: a, passwordEnv: A, passwordFile: b}", "either 'passwordFile' or 'passwordEnv'"},
        {"users:\n- {name: a, mechanism: PLAIN}", "2:24: 'mechanism' takes SCRAM"},
        {"users:\n- name: a\n- name: a", "3:3: This user is already in line 2."},
        {"acls:\n- {principal: a, topic: t, operations: Read}", "2:15: A principal needs its type"},
        {"acls:\n- {principal: User:a, topic: t, operations: Any}", "2:45: 'operations' takes ALL, READ"},
        {"acls:\n- {principal: User:a, cluster: false, operations: All}", "2:3: This entry needs a resource"},
        {"acls:\n- {principal: User:a, topic: t}", "2:3: This entry needs 'operations'"},
        {"acls:\n- {principal: User:a, topic: t, operations: All, permission: }", "'permission' needs a value"},
        {"acls:\n- {principal: User:a, topic: t, operations: All, host: }", "'host' needs a value"},
        {"acls:\n- topic: *\n", "Write a wildcard as \"*\"."},
        {"acls:\n- {principal: U:a, topic: t, operations: All}\n- {principal: U:a, topic: t, operations: [all]}",
         "3:3: This ACL is already in line 2."},
        {"managedPrefixes: [a]", "1:18: Expected 'managedPrefixes'"},
        {"managedPrefix: {}", "Did you mean managedPrefixes?"},
        {"managedPrefixes: {topics: ['']}", "1:28: 'topics' needs one value that is not empty"},
        {"managedPrefixes: {topics: [a*]}", "1:28: A prefix has no wildcard"},
        {"managedPrefixes:\n  topics: a, b", "2:11: The prefix 'a, b' is taken as one name"},
        {"managedPrefixes: {users: User:a}", "includes 'User:'"},
        {"managedPrefixes: {principals: a}", "needs its type"},
        {"quotas:\n- {producerByteRate: 1}", "2:3: A quota needs 'user'"},
        {"quotas:\n- {user: a}", "2:3: This entry needs a limit"},
        {"quotas:\n- {user: a, producerByteRate: fast}", "2:31: 'producerByteRate' needs a number"},
        {"quotas:\n- {ip: 10.0.0.1, producerByteRate: 1}", "'ip' takes only"},
        {"quotas:\n- {user: a, producerByteRate: 1}\n- {user: a, consumerByteRate: 1}", "3:3: This quota is already"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        assert_refused(cases[i][0], cases[i][1]);
}

static void aliases_and_nesting_are_bounded(void **state)
{
    const char *text = "x-0: &a0 [x, x, x, x, x, x, x, x]\n";
    for (int i = 0; i < 20; i++)
        text = arena_printf(&arena, "%sx-%d: &a%d [*a%d, *a%d, *a%d, *a%d]\n", text, i + 1, i + 1, i, i, i, i);
    assert_refused(text, "with its aliases expanded");
    char *deep = arena_alloc(&arena, 100001);
    memset(deep, '[', 100000);
    assert_refused(deep, "nested more than 32 deep");
    assert_true(arena.total < 1 << 20);
}

static void a_lack_of_memory_is_an_error(void **state)
{
    const char *text = "topics:\n";
    for (int i = 0; i < 100; i++)
        text = arena_printf(&arena, "%s- &t%d {name: t%d, config: {retention.ms: 1d}}\n", text, i, i);
    bool is_read = false;
    for (size_t limit = 0; !is_read; limit += 1024) {
        struct arena small;
        arena_init(&small, test_mem(), limit);
        is_read = inventory_parse(slice_from_string(text), &small, &inventory, &problem);
        assert_string_equal(is_read ? settings_of(&inventory.topics[99]) : problem.why,
                            is_read ? "retention.ms=86400000;" : "Out of memory.");
        arena_fini(&small);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_arena, close_arena)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(empty_files_and_sections_declare_nothing),
        TEST(yaml_json_and_windows_files_give_the_same_topic),
        TEST(numbers_that_a_double_would_change_stay_as_written),
        TEST(json_strings_arrive_as_json_defines_them),
        TEST(ignored_and_rounded_values_are_warned_of),
        TEST(a_denial_that_cannot_match_is_refused_and_a_grant_is_warned_of),
        TEST(empty_managed_prefixes_manage_nothing),
        TEST(own_keys_override_merged_ones_and_earlier_sources_later_ones),
        TEST(entries_expand_to_acls_and_may_overlap),
        TEST(errors_name_their_place_and_no_password),
        TEST(aliases_and_nesting_are_bounded),
        TEST(a_lack_of_memory_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
