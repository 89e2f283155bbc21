/* Goal: a change of a group's offsets that is refused in one topic says what it has changed in the others. */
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_partial_reset_or_deletion_says_what_it_has_changed, open_broker,
                                        handler_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
