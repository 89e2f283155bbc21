/* The rules of a move between log directories, by hand: what comes next, whatever has happened. */
#include "core/shard/log_dir_move_rules.h"
#include "tests/support/test.h"

static void the_last_wish_counts(void **state)
{
    assert_int_equal(move_decide(0, -1, 0), MOVE_STAY);
    assert_int_equal(move_decide(0, -1, 1), MOVE_START);
    assert_int_equal(move_decide(0, 1, 1), MOVE_CONTINUE);
    assert_int_equal(move_decide(0, 1, 2), MOVE_REPLACE);
    assert_int_equal(move_decide(0, 1, 0), MOVE_CANCEL);
}

/* A log from 10 to 100, its copy whole and on the device. */
static struct move_view whole(void)
{
    return (struct move_view){.start = 10,
                              .end = 100,
                              .copy_start = 10,
                              .copy_end = 100,
                              .copy_durable = 100,
                              .truncated_offset = INT64_MAX,
                              .is_begun = true};
}

static void a_copy_takes_its_steps_in_order(void **state)
{
    struct move_view view = whole();
    view.is_begun = false;
    assert_int_equal(move_next(&view), MOVE_BEGIN);
    view.is_begun = true;
    view.copy_end = view.copy_durable = 50;
    assert_int_equal(move_next(&view), MOVE_COPY);
    view.copy_end = 90;
    view.is_caught_up = true; /* what came since is little */
    assert_int_equal(move_next(&view), MOVE_FLUSH);
    view.copy_durable = 90;
    assert_int_equal(move_next(&view), MOVE_CHECKPOINT);
    view.is_checkpointed = true;
    view.is_caught_up = false;
    assert_int_equal(move_next(&view), MOVE_COPY);
    view.is_caught_up = true;
    assert_int_equal(move_next(&view), MOVE_PAUSE);
    view.is_paused = true;
    assert_int_equal(move_next(&view), MOVE_COPY);
    view.copy_end = 100;
    assert_int_equal(move_next(&view), MOVE_WAIT);
    view.is_idle = true;
    assert_int_equal(move_next(&view), MOVE_FLUSH);
    view.copy_durable = 100;
    assert_int_equal(move_next(&view), MOVE_RENAME);
}

static void nothing_gets_its_name_that_is_not_whole(void **state)
{
    struct move_view ready = whole();
    ready.is_checkpointed = ready.is_paused = ready.is_idle = true;
    assert_int_equal(move_next(&ready), MOVE_RENAME);
    struct move_view view = ready;
    view.end = 101;
    assert_int_equal(move_next(&view), MOVE_COPY);
    view = ready;
    view.copy_durable = 99;
    assert_int_equal(move_next(&view), MOVE_FLUSH);
    view = ready;
    view.is_checkpointed = false;
    assert_int_equal(move_next(&view), MOVE_CHECKPOINT);
    view = ready;
    view.is_idle = false;
    assert_int_equal(move_next(&view), MOVE_WAIT);
    view = ready;
    view.truncated_offset = 99;
    assert_int_equal(move_next(&view), MOVE_TRUNCATE);
}

static void a_copy_follows_a_log_that_is_cut_or_loses_its_beginning(void **state)
{
    struct move_view view = whole();
    view.truncated_offset = 40;
    view.end = 60; /* written anew behind the cut */
    assert_int_equal(move_next(&view), MOVE_TRUNCATE);
    view.truncated_offset = 10;
    assert_int_equal(move_next(&view), MOVE_BEGIN);
    view = whole();
    view.truncated_offset = 100; /* above all that was copied */
    assert_int_equal(move_next(&view), MOVE_CHECKPOINT);
    view = whole();
    view.start = 100;
    assert_int_equal(move_next(&view), MOVE_CHECKPOINT);
    view.start = 101;
    view.end = 200;
    assert_int_equal(move_next(&view), MOVE_BEGIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_wish_counts),
        cmocka_unit_test(a_copy_takes_its_steps_in_order),
        cmocka_unit_test(nothing_gets_its_name_that_is_not_whole),
        cmocka_unit_test(a_copy_follows_a_log_that_is_cut_or_loses_its_beginning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
