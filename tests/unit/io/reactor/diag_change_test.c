/* Lines that record changes: all of a burst are printed, a flood is bounded, and a warning counts what is left out. */
#include "io/reactor/backend.h"
#include "io/reactor/diag_change.h"
#include "tests/support/test.h"

#include <stdio.h>

static struct io io;
static char last[DIAG_LINE_MAX + 1];
static size_t printed_count, printed_bytes;
static int64_t now_ns;

static int64_t wall_ms(struct io *unused)
{
    return 0;
}

static int64_t clock_ns(struct io *unused)
{
    return now_ns;
}

static void print(struct io *unused, const char *line, size_t length)
{
    snprintf(last, sizeof last, "%.*s", (int)length, line);
    printed_count++;
    printed_bytes += length;
}

static void flood(size_t count)
{
    printed_count = printed_bytes = 0;
    for (size_t i = 0; i < count; i++)
        DIAG_CHANGE(&io, DIAG_INFO, "changed", "key=%0200zu", i);
}

static void assert_left_out(size_t count)
{
    char expected[64];
    snprintf(expected, sizeof expected, "line=\"changed\" count=%zu\n", count);
    assert_non_null(strstr(last, "level=warn"));
    assert_non_null(strstr(last, expected));
}

static void a_flood_is_bounded_and_counted(void **state)
{
    static const struct io_backend backend = {.clock_ns = clock_ns, .wall_ms = wall_ms, .print = print};
    io_init(&io, &backend, test_mem(), NULL, 0, 1);
    flood(100000);
    size_t left_out = 100000 - printed_count;
    assert_in_range(printed_bytes, DIAG_CHANGE_BURST_BYTES, DIAG_CHANGE_BURST_BYTES + DIAG_LINE_MAX);
    DIAG_CHANGE(&io, DIAG_INFO, "another site", "key=%d", 1);
    assert_non_null(strstr(last, "another site"));
    now_ns += DIAG_WINDOW_NS;
    io_turn_begin(&io);
    io_run_timers(&io);
    assert_left_out(left_out);
    flood(1000);
    left_out = 1000 - printed_count;
    assert_in_range(printed_bytes, 9 * DIAG_CHANGE_BYTES_PER_SECOND, 11 * DIAG_CHANGE_BYTES_PER_SECOND);
    io_fini(&io);
    assert_left_out(left_out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_flood_is_bounded_and_counted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
