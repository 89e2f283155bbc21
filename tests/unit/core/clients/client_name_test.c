/* How a log line names a client and a limit. */
#include "core/clients/client_name.h"
#include "io/reactor/backend.h"
#include "tests/support/test.h"

static char printed[DIAG_LINE_MAX + 1];
static int printed_count;

static int64_t clock_zero(struct io *io)
{
    return 0;
}

static void print(struct io *io, const char *line, size_t length)
{
    memcpy(printed, line, length);
    printed[length] = '\0';
    printed_count++;
}

static const struct io_address address = {.bytes = {10, 1, 2, 3}, .port = 51312};

static void a_name_has_the_known_parts_in_quotes(void **state)
{
    char text[CLIENT_NAME_SIZE];
    struct client_name name = {SLICE_LITERAL("alice"), SLICE_LITERAL("a\" b\n"), &address};
    assert_string_equal(client_name_format(name, text), "peer=10.1.2.3 port=51312 client=\"a' b?\" user=\"alice\"");
    name = (struct client_name){.user = SLICE_LITERAL("ANONYMOUS"), .client_id = SLICE_LITERAL("app")};
    assert_string_equal(client_name_format(name, text), "client=\"app\"");
}

static void a_client_that_changes_its_id_is_logged_once_a_second(void **state)
{
    static const struct io_backend backend = {.clock_ns = clock_zero, .wall_ms = clock_zero, .print = print};
    static struct io io;
    const struct client_limit limit = {"topics", "most.topics", 5, "refused the topic"};
    io_init(&io, &backend, test_mem(), NULL, 0, 2);
    client_limit_log(&io, &limit, (struct client_name){.client_id = SLICE_LITERAL("app-1"), .address = &address});
    client_limit_log(&io, &limit, (struct client_name){.client_id = SLICE_LITERAL("app-2"), .address = &address});
    assert_int_equal(printed_count, 1);
    assert_string_equal(strstr(printed, "msg="),
                        "msg=\"a limit was reached\" limit=\"topics\" setting=most.topics value=5 "
                        "action=\"refused the topic\" peer=10.1.2.3 port=51312 client=\"app-1\"\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_has_the_known_parts_in_quotes),
        cmocka_unit_test(a_client_that_changes_its_id_is_logged_once_a_second),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
