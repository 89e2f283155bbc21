/* Goal: what Apache Kafka has stored of consumer, share and streams groups survives this coordinator, and what the
 * coordinator writes over it leaves a log that Kafka can load. Method: such records are put into the log by hand. */
#include "tests/unit/core/group/world.h"

#include <stdio.h>

static const int64_t DAY_MS = 24LL * 3600 * 1000;

/* A record of group "g"; `member` NULL: the key has no second string. */
static void modern_log(struct world *world, int16_t kind, const char *member, bool is_tombstone)
{
    uint8_t key[8] = {0, (uint8_t)kind, 0, 1, 'g', 0, 1, member == NULL ? 0 : (uint8_t)member[0]};
    write_down(world, &(struct logged){.key = keep(slice_of(key, member == NULL ? 5 : 8)),
                                       .value = is_tombstone ? SLICE_NULL : keep(SLICE_LITERAL("\0\0opaque")),
                                       .producer_id = -1});
}

static void modern_log_consumer_group(struct world *world)
{
    modern_log(world, 3, NULL, false);
    modern_log(world, 5, "a", false);
    modern_log(world, 7, "a", false);
    modern_log(world, 8, "a", false);
    modern_log(world, 5, "b", false);
    modern_log(world, 5, "b", true);
}

/* The kinds of the records from `from` on, with a minus for tombstones. */
static void modern_assert_written(const struct world *world, size_t from, const char *expected)
{
    char text[256] = "";
    for (size_t i = from, length = 0; i < world->log_count; i++)
        length += (size_t)snprintf(text + length, sizeof text - length, "%s%s%d", i == from ? "" : " ",
                                   slice_is_null(world->log[i].value) ? "-" : "", get_i16(world->log[i].key.data));
    assert_string_equal(text, expected);
}

static void modern_settle(struct world *world, struct consumer *who)
{
    begin_join(world, who);
    pass(world, 3000);
    assert_int_equal(end_join(who), KAFKA_ERROR_NONE);
    begin_sync(world, who, &who, 1);
}

static int16_t modern_delete(struct world *world)
{
    struct asked *asked = ask(world, 2);
    group_delete(&world->machine, SLICE_LITERAL("g"), &asked->call);
    pump(world);
    int16_t error = asked->call.error;
    forget(asked);
    return error;
}

static void offsets_outlive_the_tombstone_of_a_group_that_changed_its_type(void **state)
{
    struct world *world = *state;
    struct consumer a = consumer("g");
    modern_settle(world, &a);
    assert_int_equal(end_sync(&a), KAFKA_ERROR_NONE);
    assert_int_equal(commit(world, &a, 0, 20), KAFKA_ERROR_NONE);
    assert_int_equal(error_of(send_commit(world, &a, 1, 30, 77)), KAFKA_ERROR_NONE);
    modern_log(world, 2, NULL, true);
    modern_log_consumer_group(world);
    write_down(world, &(struct logged){.producer_id = 77, .is_marker = true, .commit = true});
    restart(world);
    assert_int_equal(committed(world, "g", 0), 20);
    assert_int_equal(committed(world, "g", 1), 30);
    ASSERT_STATE(world, "g", "Empty");
    assert_int_equal(heartbeat(world, &a), KAFKA_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(group_count_modern(&world->machine).counts[GROUP_TYPE_CONSUMER], 1);
}

static void a_classic_member_replaces_the_group_with_kafkas_tombstones_until_they_are_written(void **state)
{
    struct world *world = *state;
    struct consumer a = consumer("g");
    assert_int_equal(commit(world, &a, 0, 20), KAFKA_ERROR_NONE);
    modern_log_consumer_group(world);
    restart(world);
    size_t from = world->log_count;
    world->refuse = KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
    modern_settle(world, &a);
    assert_int_not_equal(end_sync(&a), KAFKA_ERROR_NONE);
    world->refuse = KAFKA_ERROR_NONE;
    assert_int_equal(leave(world, &a), KAFKA_ERROR_NONE);
    struct consumer b = consumer("g");
    modern_settle(world, &b);
    assert_int_equal(end_sync(&b), KAFKA_ERROR_NONE);
    modern_assert_written(world, from, "-2 -8 -7 -6 -5 -4 -3 2 2");
    check_replay(world);
    restart(world);
    assert_int_equal(committed(world, "g", 0), 20);
    assert_int_equal(world->machine.modern.count, 0);
}

static void deleting_a_streams_group_deletes_its_records(void **state)
{
    struct world *world = *state;
    modern_log(world, 17, NULL, false);
    modern_log(world, 23, NULL, false);
    restart(world);
    assert_int_equal(modern_delete(world), KAFKA_ERROR_NONE);
    modern_assert_written(world, 2, "-2 -20 -17 -23 -2");
    assert_int_equal(modern_delete(world), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
}

static void retention_counts_from_the_load_for_a_group_with_members_and_leaves_its_records(void **state)
{
    struct world *world = *state;
    struct consumer a = consumer("g");
    assert_int_equal(commit(world, &a, 0, 20), KAFKA_ERROR_NONE);
    pass(world, 6 * DAY_MS);
    modern_log_consumer_group(world);
    restart(world);
    size_t from = world->log_count;
    pass(world, 6 * DAY_MS);
    assert_int_equal(committed(world, "g", 0), 20);
    pass(world, 2 * DAY_MS);
    modern_assert_written(world, from, "-1");
    assert_int_equal(world->machine.groups.count, 0);
}

static void the_id_of_a_share_group_is_refused_and_unknown_records_are_ignored(void **state)
{
    struct world *world = *state;
    struct consumer a = consumer("g");
    modern_log(world, 11, NULL, false);
    modern_log(world, 99, "x", false);
    restart(world);
    a.join = send_join(world, &a);
    assert_int_equal(a.join->call.error, KAFKA_ERROR_INCONSISTENT_GROUP_PROTOCOL);
    forget(a.join);
    assert_int_equal(commit(world, &a, 0, 20), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(modern_delete(world), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(world->log_count, 2);
    modern_log(world, 11, NULL, true);
    restart(world);
    assert_int_equal(commit(world, &a, 0, 20), KAFKA_ERROR_NONE);
}

static void a_rebalance_is_reported_with_its_reason_and_duration(void **state)
{
    struct world *world = *state;
    struct consumer a = consumer("g");
    const struct group_news *news = &world->machine.news[1];
    modern_settle(world, &a);
    assert_int_equal(end_sync(&a), KAFKA_ERROR_NONE);
    assert_string_equal(news->reason, "a member joined");
    assert_int_equal(news->duration_ms, 3000);
    world->machine.news_count = 0;
    assert_int_equal(leave(world, &a), KAFKA_ERROR_NONE);
    assert_string_equal(news->reason, "a member left");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_up, world_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(offsets_outlive_the_tombstone_of_a_group_that_changed_its_type),
        CASE(a_classic_member_replaces_the_group_with_kafkas_tombstones_until_they_are_written),
        CASE(deleting_a_streams_group_deletes_its_records),
        CASE(retention_counts_from_the_load_for_a_group_with_members_and_leaves_its_records),
        CASE(the_id_of_a_share_group_is_refused_and_unknown_records_are_ignored),
        CASE(a_rebalance_is_reported_with_its_reason_and_duration),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
