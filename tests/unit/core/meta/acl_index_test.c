/* Goal: the index decides as StandardAuthorizer's rules say, after any history of changes.
 * Method: random ACLs over a small alphabet, so that names are prefixes of each other, are added and removed. Every
 * decision is compared with a plain scan of the ACLs. */
#include "core/meta/acl_index.h"
#include "tests/unit/core/controller/cluster.h"

enum { MODEL_MAX = 400 };

static const char *const names[] = {"a", "b", "aa", "ab", "ba", "aab", "aba", "abb", "abab", "*", "*a", "hardcode"};
static const char *const principals[] = {"User:alice", "User:bob", "User:*", "Group:alice", "Group:*", "User:al:ice"};
static const char *const hosts[] = {"*", "*", "*", "10.0.0.1", "0:0:0:0:0:0:0:1", "example.org", "10.0.0.0/31", "::/0"};
static const int8_t operations[] = {ACL_ALL,   ACL_READ,          ACL_WRITE,           ACL_DESCRIBE,
                                    ACL_ALTER, ACL_ALTER_CONFIGS, ACL_DESCRIBE_CONFIGS};

static struct {
    struct access_control_entry_record acls[MODEL_MAX];
    int count;
} model;

#define PICK(cluster, array) (array)[prng_next(&(cluster)->prng) % COUNT_OF(array)]

static bool model_covers(const struct access_control_entry_record *acl, int resource, struct slice name)
{
    struct slice own = acl->resource_name;
    if (acl->resource_type != resource)
        return false;
    if (acl->pattern_type == ACL_LITERAL)
        return slice_equal(own, name) || slice_equal_string(own, "*");
    return own.length <= name.length && memcmp(own.data, name.data, own.length) == 0;
}

static bool model_fits(const struct access_control_entry_record *acl, const char *principal, const char *host,
                       int wanted)
{
    int own = (uint8_t)acl->operation;
    bool implies = (wanted == ACL_DESCRIBE && (own == ACL_READ || own == ACL_WRITE || own == ACL_ALTER)) ||
                   (wanted == ACL_DESCRIBE_CONFIGS && own == ACL_ALTER_CONFIGS);
    bool is_in_range = (slice_equal_string(acl->host, "10.0.0.0/31") && strcmp(host, "10.0.0.1") == 0) ||
                       (slice_equal_string(acl->host, "::/0") && strchr(host, ':') != NULL);
    return (slice_equal_string(acl->principal, principal) || slice_equal_string(acl->principal, "User:*")) &&
           (slice_equal_string(acl->host, host) || slice_equal_string(acl->host, "*") || is_in_range) &&
           (own == wanted || own == ACL_ALL || (implies && acl->permission_type == ACL_ALLOW));
}

static enum acl_verdict model_decide(const char *principal, const char *host, const struct acl_action *action)
{
    enum acl_verdict verdict = ACL_VERDICT_NO_ACL;
    for (const struct access_control_entry_record *acl = model.acls; acl < model.acls + model.count; acl++) {
        if (!model_covers(acl, action->resource, action->name))
            continue;
        if (model_fits(acl, principal, host, action->operation) && acl->permission_type == ACL_DENY)
            return ACL_VERDICT_DENIED;
        if (model_fits(acl, principal, host, action->operation))
            verdict = ACL_VERDICT_ALLOWED;
        else if (verdict == ACL_VERDICT_NO_ACL)
            verdict = ACL_VERDICT_NO_MATCH;
    }
    return verdict;
}

/* Some name is allowed if an ACL's own name is, or one that continues it with a letter that no ACL has. */
static bool model_allows_any(struct arena *arena, const char *principal, const char *host, struct acl_action action)
{
    for (int i = 0; i < 2 * model.count; i++) {
        action.name = slice_from_string(
            arena_printf(arena, "%.*s%s", SLICE_ARG(model.acls[i / 2].resource_name), i % 2 == 0 ? "" : "z"));
        if (model_decide(principal, host, &action) == ACL_VERDICT_ALLOWED)
            return true;
    }
    return model_decide(principal, host,
                        &(struct acl_action){action.resource, action.operation, SLICE_LITERAL("z"),
                                             .is_filter = false}) == ACL_VERDICT_ALLOWED;
}

static struct meta_records random_changes(struct cluster *cluster, int size)
{
    struct meta_records records = {0};
    for (uint64_t left = 1 + prng_next(&cluster->prng) % 8; left > 0; left--) {
        bool removes = (int)(prng_next(&cluster->prng) % (uint64_t)(2 * size)) < model.count;
        struct meta_record *record = meta_records_add(&records, &cluster->arena, removes ? META_REMOVE_ACL : META_ACL);
        if (removes) {
            struct access_control_entry_record *acl = &model.acls[prng_next(&cluster->prng) % (uint64_t)model.count];
            record->remove_acl.id = acl->id;
            *acl = model.acls[--model.count];
            continue;
        }
        record->acl.id = cluster_next_id(&cluster->ids);
        record->acl.resource_type = prng_chance(&cluster->prng, 700000) ? ACL_TOPIC : ACL_GROUP;
        record->acl.resource_name = slice_from_string(PICK(cluster, names));
        record->acl.pattern_type = prng_chance(&cluster->prng, 500000) ? ACL_LITERAL : ACL_PREFIXED;
        record->acl.principal = slice_from_string(PICK(cluster, principals));
        record->acl.host = slice_from_string(PICK(cluster, hosts));
        record->acl.operation = PICK(cluster, operations);
        record->acl.permission_type = prng_chance(&cluster->prng, 750000) ? ACL_ALLOW : ACL_DENY;
        model.acls[model.count++] = record->acl;
    }
    return records;
}

static enum acl_verdict check_one_decision(struct cluster *cluster)
{
    static const char *const callers[] = {"User:alice", "User:bob", "Group:alice", "User:al:ice", "User:carol"};
    static const char *const addresses[] = {"10.0.0.1", "10.0.0.2", "0:0:0:0:0:0:0:1"};
    static const char *const asked[] = {"", "a", "ab", "abc", "abab", "ababa", "aac", "b", "bb", "c", "*", "*ab"};
    static const int8_t wanted[] = {ACL_READ, ACL_WRITE, ACL_DESCRIBE, ACL_DESCRIBE_CONFIGS, ACL_DELETE};
    const char *principal = PICK(cluster, callers), *host = PICK(cluster, addresses);
    struct acl_action action = {.resource = prng_chance(&cluster->prng, 700000) ? ACL_TOPIC : ACL_GROUP};
    struct acl_caller caller;
    action.operation = PICK(cluster, wanted);
    action.name = slice_from_string(PICK(cluster, asked));
    assert_true(acl_split_principal(slice_from_string(principal), &caller.type, &caller.name));
    assert_true(acl_parse_host(slice_from_string(host), caller.address));
    enum acl_verdict verdict = model_decide(principal, host, &action);
    assert_int_equal(image_acls_decide(cluster->image, &caller, &action).verdict, verdict);
    if (action.operation == ACL_WRITE)
        assert_int_equal(image_acls_allow_any(cluster->image, &caller, &action) != NULL,
                         model_allows_any(&cluster->arena, principal, host, action));
    return verdict;
}

static void check_one_filter(struct cluster *cluster)
{
    static const int8_t patterns[] = {ACL_ANY_PATTERN, ACL_MATCH, ACL_LITERAL, ACL_PREFIXED};
    struct acl_binding filter = {.resource = ACL_TOPIC,
                                 .name = slice_from_string(PICK(cluster, names)),
                                 .operation = ACL_ANY_OPERATION,
                                 .permission = ACL_ANY_PERMISSION};
    int expected = 0, found = 0;
    filter.pattern = PICK(cluster, patterns);
    for (const struct access_control_entry_record *acl = model.acls; acl < model.acls + model.count; acl++) {
        bool is_named = acl->resource_type == ACL_TOPIC && slice_equal(acl->resource_name, filter.name);
        expected += filter.pattern == ACL_MATCH
                        ? model_covers(acl, ACL_TOPIC, filter.name)
                        : is_named && (filter.pattern == ACL_ANY_PATTERN || filter.pattern == acl->pattern_type);
    }
    struct acl_range range = image_acls(cluster->image, &filter);
    for (size_t i = 0; i < range.count; i++) {
        found += acl_filter_matches(&filter, &range.items[i].binding);
        assert_true(image_has_acl(cluster->image, &range.items[i].binding));
    }
    assert_int_equal(found, expected);
}

static void the_index_agrees_with_a_scan_of_all_acls(void **state)
{
    static const int sizes[] = {1, 6, 20, 150, 3};
    struct cluster *cluster = *state;
    int verdicts[ACL_VERDICT_NO_ACL + 1] = {0};
    model.count = 0;
    for (int round = 0; round < 500; round++) {
        struct meta_records records = random_changes(cluster, sizes[round / 100]);
        cluster_commit(cluster, &records);
        assert_int_equal(image_acls(cluster->image, NULL).count, model.count);
        for (int i = 0; i < 30; i++)
            verdicts[check_one_decision(cluster)]++;
        check_one_filter(cluster);
    }
    for (size_t i = 0; i < COUNT_OF(verdicts); i++)
        assert_true(verdicts[i] > 100);
}

static void a_change_without_memory_leaves_the_image_as_it_was(void **state)
{
    struct cluster *cluster = *state;
    model.count = 0;
    struct meta_records records = random_changes(cluster, 100);
    cluster_commit(cluster, &records);
    size_t count = image_acls(cluster->image, NULL).count, used;
    records = random_changes(cluster, 100);
    used = cluster->mem->used;
    enum err err = ERR_NO_MEMORY;
    for (long failing = 1; err == ERR_NO_MEMORY; failing++) {
        struct image_builder builder;
        struct image *next = NULL;
        image_builder_init(&builder, cluster->mem, cluster->image);
        test_mem_fail_at(cluster->mem, failing);
        err = ERR_OK;
        for (int i = 0; i < records.count && err == ERR_OK; i++)
            err = image_builder_apply(&builder, &records.items[i]);
        if (err == ERR_OK)
            err = image_builder_finish(&builder, builder.offset, 1, &next);
        test_mem_fail_at(cluster->mem, 0);
        image_builder_fini(&builder);
        image_release(cluster->mem, next);
        assert_int_equal(cluster->mem->used, used);
        assert_int_equal(image_acls(cluster->image, NULL).count, count);
    }
    assert_int_equal(err, ERR_OK);
}

static void hosts_are_compared_as_addresses(void **state)
{
    static const char *const same[][2] = {
        {"::1", "0:0:0:0:0:0:0:1"}, {"10.1.2.3", "::ffff:10.1.2.3"}, {"fe80::1", "fe80:0:0:0:0:0:0:1%2"}};
    uint8_t first[ACL_ADDRESS_BYTES], second[ACL_ADDRESS_BYTES];
    for (size_t i = 0; i < COUNT_OF(same); i++) {
        assert_true(acl_parse_host(slice_from_string(same[i][0]), first));
        assert_true(acl_parse_host(slice_from_string(same[i][1]), second));
        assert_memory_equal(first, second, sizeof first);
    }
    assert_false(acl_parse_host(SLICE_LITERAL("10.0.0.0/8"), first));
    assert_false(acl_parse_host(SLICE_LITERAL("10.0.0.1\0"), first));
    assert_false(acl_parse_host(SLICE_LITERAL(""), first));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_index_agrees_with_a_scan_of_all_acls, cluster_set_up, cluster_tear_down),
        cmocka_unit_test_setup_teardown(a_change_without_memory_leaves_the_image_as_it_was, cluster_set_up,
                                        cluster_tear_down),
        cmocka_unit_test(hosts_are_compared_as_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
