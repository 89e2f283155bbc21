/* Goal:   the broker's log names what retention deletes from either tier, and why.
 * Method: a simulated broker and store; see fixture.h. */
#include "tests/unit/replication/tier/segments/fixture.h"

static char lines[1 << 16];

static void hear(const struct sim *sim, int node, const char *line, size_t length)
{
    size_t used = strlen(lines);
    assert_true(used + length + 2 < sizeof lines);
    snprintf(lines + used, length + 2, "%.*s\n", (int)length, line);
}

static int open_listening(void **state)
{
    lines[0] = '\0';
    fixture_listener = hear;
    return fixture_open(state);
}

static void assert_logged(const char *text)
{
    if (strstr(lines, text) == NULL)
        fail_msg("no line has '%s':\n%s", text, lines);
}

static void deletions_by_size_are_logged(void **state)
{
    create(SETTINGS(TIERED, SMALL, "local.retention.bytes=300"));
    produce(10);
    pass(SETTLE_MS);
    assert_logged("to=6 cause=local.retention.bytes");
    long long each = (long long)object_of(0, OBJECT_LOG).length;
    alter(SETTINGS(arena_printf(&handler.arena, "retention.bytes=%lld", each * 7)));
    pass(SETTLE_MS);
    assert_logged(arena_printf(&handler.arena, "from=0 to=3 segments=3 bytes=%lld storage=remote cause=retention.bytes",
                               each * 3));
}

static void deletions_by_time_are_logged(void **state)
{
    create(SETTINGS(TIERED, SMALL, "local.retention.ms=1", "retention.ms=20000"));
    produce(3);
    pass(SETTLE_MS + 30000);
    assert_logged("to=3 cause=local.retention.ms local.retention.ms=1");
    assert_logged("storage=remote cause=retention.ms retention.ms=20000");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(deletions_by_size_are_logged, open_listening, handler_close),
        cmocka_unit_test_setup_teardown(deletions_by_time_are_logged, open_listening, handler_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
