/* Goal: a change of a group's offsets that is refused in one topic says what it has changed in the others, and a
 * deletion of records by time keeps those whose time is unknown. */
#include "net/tools/cli/cli.h"
#include "net/tools/cli/security/access.h"
#include "tests/support/handler_test.h"

static char printed[4096];

static ssize_t write_out(int fd, const void *bytes, size_t size)
{
    strncat(printed, bytes, MIN(size, sizeof printed - strlen(printed) - 1));
    return (ssize_t)size;
}

static void turn(struct client *client)
{
    sim_broker_turn(&handler.host);
}

/* Leaves standard output and then standard error in `printed`. */
static int run(int (*command)(int argc, char **argv), const char *line)
{
    static const struct console_calls calls = {.write = write_out, .alloc = malloc, .buffer_bytes = 300};
    const struct cli_ground ground = {.io = sim_broker_other_io(&handler.host), .turn = turn};
    char words[256], *argv[32], *rest = words, *errors = NULL;
    size_t length = 0;
    int argc = 0;
    FILE *real = stderr;
    snprintf(words, sizeof words, "%s --bootstrap " SIM_BROKER_ADDRESS, line);
    for (char *word; (word = strsep(&rest, " ")) != NULL;)
        argv[argc++] = word;
    printed[0] = '\0';
    stderr = open_memstream(&errors, &length);
    cli_begin(&calls, &ground);
    int code = command(argc, argv);
    console_end();
    fclose(stderr);
    stderr = real;
    write_out(0, errors, length);
    free(errors);
    return code;
}

static int open_broker(void **state)
{
    static const char *const settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true", "offsets.topic.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1"};
    sim_broker_open(&handler.host, 1, settings, (int)COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    handler_topic("closed", 1, NULL);
    handler_topic("open", 2, NULL);
    return 0;
}

static void a_partial_reset_or_deletion_says_what_it_has_changed(void **state)
{
    static const char *const lines[] = {"group reset-offsets g --topic closed --topic open --to-latest",
                                        "group reset-offsets s --type share --topic closed --topic open --to-latest",
                                        "group delete-offsets g --topic closed --topic open"};
    assert_int_equal(run(acl_command, "acl add --allow-principal User:ANONYMOUS --operation Describe --topic closed"),
                     CLI_OK);
    client_pause(&handler.client, 100);
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        assert_int_equal(run(group_command, lines[i]), CLI_FAILED);
        if (strstr(printed, "TOPIC_AUTHORIZATION_FAILED") == NULL || strstr(printed, "2 of 3 partitions") == NULL)
            fail_msg("%s: %s", lines[i], printed);
        assert_int_equal(strstr(printed, "old offset") != NULL, strstr(lines[i], "reset") != NULL);
    }
    assert_int_equal(run(group_command, "group reset-offsets g --topic closed --to-latest"), CLI_FAILED);
    assert_null(strstr(printed, "nevertheless"));
}

static void a_deletion_by_time_keeps_a_partition_without_timestamps(void **state)
{
    struct topic topic = handler_topic("mixed", 2, "retention.ms=-1");
    uint8_t bytes[BATCH_HEADER_BYTES + BATCH_RECORD_OVERHEAD + 1];
    struct batch_builder builder;
    for (int32_t partition = 0; partition < 2; partition++) {
        batch_builder_init(&builder, bytes, sizeof bytes);
        assert_true(
            batch_builder_add(&builder, partition == 0 ? -1 : 1000, SLICE_NULL, SLICE_LITERAL("x"), SLICE_NULL, 0));
        assert_int_equal(handler_produce(&topic, partition, batch_builder_finish(&builder, NULL), -1)->error_code,
                         KAFKA_ERROR_NONE);
    }
    assert_int_equal(run(topic_command, "topic delete-records mixed --before-timestamp 2000"), CLI_OK);
    assert_int_equal(handler_fetch(&topic, 0, 0, 0)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(handler_fetch(&topic, 1, 0, 0)->error_code, KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
    assert_non_null(strstr(printed, "mixed-0 has no record with a timestamp"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_partial_reset_or_deletion_says_what_it_has_changed, open_broker,
                                        handler_close),
        cmocka_unit_test_setup_teardown(a_deletion_by_time_keeps_a_partition_without_timestamps, open_broker,
                                        handler_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
