/* Goal: the permits of a log follow the table, no waiter starves, and the manual has the same table. */
#include "core/partition/permits.h"
#include "io/base/prng.h"
#include "tests/support/page_table.h"
#include "tests/support/test.h"

#include <stdio.h>

#define ONE(name) PERMIT_BIT(PERMIT_##name)
static const struct row {
    const char *name, *what;
    uint32_t excludes, waits_for, delays;
} rows[PERMIT_COUNT] = {
#define ACTIVITY(id, text, ...) {.name = #id, .what = text, __VA_ARGS__},
#include "core/partition/permits.def"
};

static struct permits permits;
static struct permit_waiter waiters[PERMIT_COUNT];
static int grant_counts[PERMIT_COUNT];

static void count_grant(struct permit_waiter *waiter)
{
    grant_counts[waiter - waiters]++;
}

static void begin(void (*granted)(struct permit_waiter *waiter))
{
    permits_init(&permits);
    for (enum permit permit = 0; permit < PERMIT_COUNT; permit++) {
        waiters[permit].granted = granted;
        grant_counts[permit] = 0;
    }
}

static bool acquire(enum permit permit)
{
    return permit_acquire(&permits, permit, &waiters[permit]);
}

static void each_pair_is_named_once_and_in_the_later_row(void **state)
{
    for (enum permit permit = 0; permit < PERMIT_COUNT; permit++) {
        const struct row *row = &rows[permit];
        assert_true((row->excludes | row->waits_for | row->delays) < PERMIT_BIT(permit));
        assert_int_equal(row->excludes + row->waits_for + row->delays, row->excludes | row->waits_for | row->delays);
    }
}

static void each_column_has_its_direction(void **state)
{
    assert_true(permit_waits_for(PERMIT_TRUNCATION, PERMIT_COMPACTION));
    assert_true(permit_waits_for(PERMIT_COMPACTION, PERMIT_TRUNCATION));
    assert_true(permit_waits_for(PERMIT_SNAPSHOT, PERMIT_APPEND));
    assert_false(permit_waits_for(PERMIT_APPEND, PERMIT_SNAPSHOT));
    assert_true(permit_waits_for(PERMIT_COMPACTION, PERMIT_MOVE));
    assert_false(permit_waits_for(PERMIT_MOVE, PERMIT_COMPACTION));
    assert_true(permit_waits_for(PERMIT_MOVE, PERMIT_MOVE));
}

static void a_waiter_is_granted_when_its_last_obstacle_is_released(void **state)
{
    begin(count_grant);
    permit_take(&permits, PERMIT_SNAPSHOT);
    permit_take(&permits, PERMIT_COMPACTION);
    assert_int_equal(permit_obstacles(&permits, PERMIT_TRUNCATION), ONE(SNAPSHOT) | ONE(COMPACTION));
    assert_false(acquire(PERMIT_TRUNCATION));
    permit_release(&permits, PERMIT_SNAPSHOT);
    assert_int_equal(grant_counts[PERMIT_TRUNCATION], 0);
    permit_release(&permits, PERMIT_COMPACTION);
    assert_int_equal(grant_counts[PERMIT_TRUNCATION], 1);
    assert_true(permit_is_held(&permits, PERMIT_TRUNCATION));
}

static void appends_queue_behind_a_move_and_continue_when_it_gives_up(void **state)
{
    begin(count_grant);
    permit_take(&permits, PERMIT_SNAPSHOT);
    assert_false(acquire(PERMIT_MOVE_SWITCH));
    assert_false(acquire(PERMIT_APPEND));
    assert_true(permit_is_available(&permits, PERMIT_UPLOAD));
    permit_release(&permits, PERMIT_MOVE_SWITCH);
    assert_int_equal(grant_counts[PERMIT_MOVE_SWITCH], 0);
    assert_int_equal(grant_counts[PERMIT_APPEND], 1);
}

static void an_operation_that_has_begun_continues_ahead_of_the_waiters(void **state)
{
    begin(count_grant);
    permit_take(&permits, PERMIT_SNAPSHOT);
    assert_true(acquire(PERMIT_FOLLOWER_APPEND));
    assert_false(acquire(PERMIT_MOVE_SWITCH));
    assert_false(permit_exchange(&permits, PERMIT_FOLLOWER_APPEND, PERMIT_TRUNCATION, &waiters[PERMIT_TRUNCATION]));
    permit_release(&permits, PERMIT_SNAPSHOT);
    assert_int_equal(grant_counts[PERMIT_TRUNCATION], 1);
    permit_convert(&permits, PERMIT_TRUNCATION, PERMIT_FOLLOWER_APPEND);
    assert_int_equal(grant_counts[PERMIT_MOVE_SWITCH], 0);
    permit_release(&permits, PERMIT_FOLLOWER_APPEND);
    assert_int_equal(grant_counts[PERMIT_MOVE_SWITCH], 1);
}

/* ---- random requests against a model ----------------------------------------------------------------------------- */

static struct {
    struct prng prng;
    bool is_held[PERMIT_COUNT];
    int tickets[PERMIT_COUNT]; /* of the waiters, in the order of their requests; 0: it does not wait */
    int ticket_count, wait_count;
} model;

static bool model_allows(enum permit permit, int ticket)
{
    for (enum permit other = 0; other < PERMIT_COUNT; other++) {
        bool is_ahead = model.tickets[other] != 0 && model.tickets[other] < ticket;
        if ((model.is_held[other] || is_ahead) && permit_waits_for(permit, other))
            return false;
        if (is_ahead && permit_waits_for(other, permit))
            return false;
    }
    return true;
}

static void model_release(enum permit permit)
{
    model.is_held[permit] = false;
    model.tickets[permit] = 0;
    permit_release(&permits, permit);
}

/* Some release their permit inside the callback, as a snapshot does that has nothing to write. */
static void model_granted(struct permit_waiter *waiter)
{
    enum permit permit = (enum permit)(waiter - waiters);
    assert_true(model.tickets[permit] != 0 && model_allows(permit, model.tickets[permit]));
    model.tickets[permit] = 0;
    model.is_held[permit] = true;
    model.wait_count++;
    if (prng_below(&model.prng, 4) == 0)
        model_release(permit);
}

static void model_acquire(enum permit permit)
{
    bool is_allowed = model_allows(permit, ++model.ticket_count);
    assert_int_equal(permit_is_available(&permits, permit), is_allowed);
    assert_int_equal(acquire(permit), is_allowed);
    model.is_held[permit] = is_allowed;
    model.tickets[permit] = is_allowed ? 0 : model.ticket_count;
}

static void model_step(void)
{
    enum permit permit = (enum permit)prng_below(&model.prng, PERMIT_COUNT);
    if (!model.is_held[permit] && model.tickets[permit] == 0)
        model_acquire(permit);
    else if (model.is_held[permit] || prng_below(&model.prng, 8) == 0)
        model_release(permit);
    permits_check(&permits);
    for (permit = 0; permit < PERMIT_COUNT; permit++) {
        assert_int_equal(permit_is_held(&permits, permit), model.is_held[permit]);
        assert_false(model.tickets[permit] != 0 && model_allows(permit, model.tickets[permit]));
    }
}

/* Every holder ends and at once requests its permit again, which would starve a waiter without the queue. */
static void model_expect_grant(enum permit waiting)
{
    for (int round = 0; model.tickets[waiting] != 0; round++) {
        assert_true(round < PERMIT_COUNT);
        for (enum permit permit = 0; permit < PERMIT_COUNT; permit++) {
            if (permit == waiting || !model.is_held[permit])
                continue;
            model_release(permit);
            model_acquire(permit);
        }
    }
}

static void random_requests_follow_the_table_and_none_starves(void **state)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        memset(&model, 0, sizeof(model));
        prng_seed(&model.prng, seed);
        begin(model_granted);
        for (int step = 0; step < 500; step++) {
            model_step();
            if (step % 50 == 49)
                model_expect_grant((enum permit)prng_below(&model.prng, PERMIT_COUNT));
        }
        assert_true(model.wait_count > 0);
    }
}

/* ---- the manual -------------------------------------------------------------------------------------------------- */

static void print_table(FILE *out)
{
    fputs("| activity | what it is | does not begin during |\n|---|---|---|\n", out);
    for (enum permit permit = 0; permit < PERMIT_COUNT; permit++) {
        const char *separator = " ";
        fprintf(out, "| %s | %s |", rows[permit].name, rows[permit].what);
        for (enum permit other = 0; other < PERMIT_COUNT; other++) {
            if (other == permit || !permit_waits_for(permit, other))
                continue;
            fprintf(out, "%s%s", separator, rows[other].name);
            separator = ", ";
        }
        fputs(" |\n", out);
    }
}

static void the_table_in_the_manual_is_that_of_the_code(void **state)
{
    assert_table_in_page("docs/ARCHITECTURE.md", "| activity |", print_table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_pair_is_named_once_and_in_the_later_row),
        cmocka_unit_test(each_column_has_its_direction),
        cmocka_unit_test(a_waiter_is_granted_when_its_last_obstacle_is_released),
        cmocka_unit_test(appends_queue_behind_a_move_and_continue_when_it_gives_up),
        cmocka_unit_test(an_operation_that_has_begun_continues_ahead_of_the_waiters),
        cmocka_unit_test(random_requests_follow_the_table_and_none_starves),
        cmocka_unit_test(the_table_in_the_manual_is_that_of_the_code),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
