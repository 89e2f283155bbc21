/* Goal: a group is idle only since its last member has left and its last offset was committed. */
#include "core/group/idle.h"
#include "core/group/internal.h"
#include "tests/unit/core/group/consumer_world.h"

enum { MINUTE_MS = 60000 };

static int64_t idle_ms(struct world *world, const char *id)
{
    return group_idle_ms(group_find(&world->machine, slice_from_string(id)));
}

static void a_classic_group_is_idle_since_its_last_member_left(void **state)
{
    struct world *world = *state;
    struct consumer a = consumer("g"), *members[] = {&a};
    begin_join(world, &a);
    pass(world, 3001);
    assert_int_equal(end_join(&a), KAFKA_ERROR_NONE);
    begin_sync(world, &a, members, 1);
    assert_int_equal(end_sync(&a), KAFKA_ERROR_NONE);
    assert_int_equal(commit(world, &a, 0, 17), KAFKA_ERROR_NONE);
    pass(world, 2000);
    assert_int_equal(idle_ms(world, "g"), 0);
    assert_int_equal(leave(world, &a), KAFKA_ERROR_NONE);
    pass(world, MINUTE_MS);
    restart(world);
    assert_int_equal(idle_ms(world, "g"), MINUTE_MS);
    struct consumer tool = consumer("g");
    assert_int_equal(commit(world, &tool, 1, 5), KAFKA_ERROR_NONE);
    pass(world, 1000);
    assert_int_equal(idle_ms(world, "g"), 1000);
    group_find(&world->machine, SLICE_LITERAL("g"))->state_timestamp_ms = -1; /* a record of Kafka before 2.1 */
    assert_int_equal(idle_ms(world, "g"), 0);
}

static void a_group_without_members_is_idle_since_its_last_commit(void **state)
{
    struct world *world = *state;
    struct consumer simple = consumer("s");
    assert_int_equal(commit(world, &simple, 0, 1), KAFKA_ERROR_NONE);
    pass(world, MINUTE_MS);
    assert_int_equal(commit(world, &simple, 1, 1), KAFKA_ERROR_NONE);
    pass(world, MINUTE_MS);
    restart(world);
    assert_int_equal(idle_ms(world, "s"), MINUTE_MS);
    assert_int_equal(error_of(send_commit(world, &simple, 0, 2, 77)), KAFKA_ERROR_NONE); /* in a transaction */
    pass(world, 1000);
    assert_int_equal(idle_ms(world, "s"), 0);
}

static void a_consumer_group_is_idle_since_its_last_member_left(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0"};
    topic_set(world, 0, 2);
    assert_int_equal(beat_once(world, &a), KAFKA_ERROR_NONE);
    pass(world, 2000);
    assert_int_equal(idle_ms(world, "g"), 0);
    a.epoch = -1;
    assert_int_equal(beat_once(world, &a), KAFKA_ERROR_NONE);
    pass(world, MINUTE_MS);
    assert_int_equal(idle_ms(world, "g"), MINUTE_MS);
    restart(world); /* this log has no timestamps */
    assert_int_equal(idle_ms(world, "g"), 0);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, world_up, world_down)
    const struct CMUnitTest tests[] = {
        CASE(a_classic_group_is_idle_since_its_last_member_left),
        CASE(a_group_without_members_is_idle_since_its_last_commit),
        CASE(a_consumer_group_is_idle_since_its_last_member_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
