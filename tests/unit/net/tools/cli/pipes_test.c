/* Goal: `produce` and `consume` hold back no record when they run for long in a pipe. */
#include "io/base/duration.h"
#include "net/tools/cli/cli.h"
#include "tests/support/handler_test.h"

enum { LINE_INTERVAL_MS = 10, LINES_PER_SECOND = 1000 / LINE_INTERVAL_MS, LINES = 5 * LINES_PER_SECOND };

static struct topic topic;
static int read_count, write_count;

static bool has_input(int fd, int wait_ms)
{
    sim_run_for(handler.host.sim, MIN(wait_ms, LINE_INTERVAL_MS) * NS_PER_MS);
    return wait_ms >= LINE_INTERVAL_MS;
}

static ssize_t read_line(int fd, void *buffer, size_t size)
{
    assert_in_range(read_count - handler_fetch(&topic, 0, 0, 0)->high_watermark, 0, LINES_PER_SECOND);
    *(char *)buffer = '\n';
    return read_count++ < LINES;
}

static ssize_t write_and_add_partition(int fd, const void *bytes, size_t size)
{
    struct create_partitions_request_create_partitions_topic grown = {
        .name = topic.name, .count = 2, .assignments.count = -1};
    const struct create_partitions_request request = {.topics = {&grown, 1}, .timeout_ms = 10000};
    struct create_partitions_response response;
    assert_memory_equal(bytes, write_count == 0 ? "old\n" : "new\n", size);
    if (write_count++ == 0) {
        handler_ask(API_CREATE_PARTITIONS, &request, &response);
        assert_int_equal(handler_produce(&topic, 1, handler_text("new"), -1)->error_code, KAFKA_ERROR_NONE);
    }
    return (ssize_t)size;
}

static int64_t deadline_ns;

static void turn(struct client *client)
{
    assert_true(sim_now_ns(handler.host.sim) < deadline_ns);
    sim_broker_turn(&handler.host);
}

static void run(int (*command)(int argc, char **argv), const char *line)
{
    static const struct console_calls calls = {read_line, write_and_add_partition, has_input, malloc, 4096};
    const struct cli_ground ground = {.io = sim_broker_other_io(&handler.host), .turn = turn};
    char words[128], *argv[10], *rest = words;
    int argc = 0;
    snprintf(words, sizeof words, "%s --bootstrap " SIM_BROKER_ADDRESS, line);
    for (char *word; (word = strsep(&rest, " ")) != NULL;)
        argv[argc++] = word;
    deadline_ns = sim_now_ns(handler.host.sim) + 60 * NS_PER_SECOND;
    cli_begin(&calls, &ground);
    int code = command(argc, argv);
    console_end();
    assert_int_equal(code, CLI_OK);
}

static void lines_that_arrive_steadily_are_written_within_a_second(void **state)
{
    topic = handler_topic("t", 1, NULL);
    run(produce_command, "produce t");
    assert_int_equal(handler_fetch(&topic, 0, 0, 0)->high_watermark, LINES);
}

static void a_consumer_reads_a_partition_that_is_added_later(void **state)
{
    topic = handler_topic("t", 1, NULL);
    handler_produce(&topic, 0, handler_text("old"), -1);
    run(consume_command, "consume t --count 2");
    assert_int_equal(write_count, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(lines_that_arrive_steadily_are_written_within_a_second),
        HANDLER_TEST(a_consumer_reads_a_partition_that_is_added_later),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
