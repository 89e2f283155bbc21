/* Error codes of any answer become lines of the log. */
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "io/reactor/backend.h"
#include "net/conn/refusals.h"
#include "tests/support/test.h"

#include <stdio.h>

static char printed[16][DIAG_LINE_MAX + 1];
static int printed_count;
static struct io io;
static struct request_session session;
static struct request request;

static int64_t wall_ms(struct io *unused)
{
    return 0;
}

static int64_t clock_ns(struct io *unused)
{
    return 1;
}

static void print(struct io *unused, const char *line, size_t length)
{
    assert_true(printed_count < 16 && length <= DIAG_LINE_MAX);
    memcpy(printed[printed_count], line, length);
    printed[printed_count++][length] = '\0';
}

static const struct io_backend backend = {.clock_ns = clock_ns, .wall_ms = wall_ms, .print = print};

static void ask(int16_t api_key, int16_t version, struct slice body)
{
    io_init(&io, &backend, test_mem(), NULL, 0, 1);
    printed_count = 0;
    session = (struct request_session){.principal = PRINCIPAL_ANONYMOUS};
    request = (struct request){.io = &io, .session = &session, .api = wire_api_find(api_key), .body = body};
    request.header = (struct wire_request_header){
        .api_key = api_key, .version = version, .client_id = SLICE_LITERAL("a \"client\"")};
    arena_init(&request.arena, test_mem(), 1 << 20);
}

static bool says(int line, const char *text)
{
    return line < printed_count && strstr(printed[line], text) != NULL;
}

static void an_answer_without_errors_says_nothing(void **state)
{
    struct heartbeat_response response = {0};
    ask(API_HEARTBEAT, 4, SLICE_NULL);
    refusals_note(&request, &response);
    assert_int_equal(printed_count, 0);
    arena_fini(&request.arena);
}

/* Two partitions of one topic, another of a second one: one line a code, with the first that has it. */
static void each_code_of_an_answer_is_one_line(void **state)
{
    struct offset_commit_response_offset_commit_response_partition a[] = {
        {.partition_index = 3, .error_code = KAFKA_ERROR_OFFSET_METADATA_TOO_LARGE},
        {.partition_index = 4, .error_code = KAFKA_ERROR_OFFSET_METADATA_TOO_LARGE},
        {.partition_index = 5}};
    struct offset_commit_response_offset_commit_response_partition b[] = {
        {.partition_index = 0, .error_code = KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION}};
    struct offset_commit_response_offset_commit_response_topic topics[] = {
        {.name = SLICE_LITERAL("orders"), .partitions = {a, 3}}, {.name = SLICE_LITERAL("gone"), .partitions = {b, 1}}};
    struct offset_commit_response response = {.topics = {topics, 2}};
    struct default_principal_data alice = {.type = SLICE_LITERAL("User"), .name = SLICE_LITERAL("alice")};
    ask(API_OFFSET_COMMIT, 2, SLICE_LITERAL("\0\1g\0\0\0\1\0\1m\0\0\0\0\0\0\0\0\0\0\0\0"));
    session.principal = alice;
    refusals_note(&request, &response);
    assert_int_equal(printed_count, 2);
    assert_true(says(0, "level=warn"));
    assert_true(says(0, "api=OffsetCommit version=2 error=OFFSET_METADATA_TOO_LARGE"));
    assert_true(says(0, "setting=offset.metadata.max.bytes what=\"orders\" partition=3 more=1"));
    assert_true(says(0, "group_id=\"g\" member_id=\"m\" client=\"a 'client'\" user=\"alice\""));
    assert_true(says(1, "level=info") && says(1, "what=\"gone\" partition=0"));
    arena_fini(&request.arena);
}

/* Every joining consumer meets some of them. */
static void the_usual_course_of_the_protocol_is_for_debugging(void **state)
{
    struct join_group_response response = {.error_code = KAFKA_ERROR_MEMBER_ID_REQUIRED};
    ask(API_JOIN_GROUP, 5, SLICE_NULL);
    refusals_note(&request, &response);
    assert_int_equal(printed_count, 0);
    request._told = false;
    diag_set_level(&io, DIAG_DEBUG);
    refusals_note(&request, &response);
    assert_true(says(0, "level=debug") && says(0, "error=MEMBER_ID_REQUIRED"));
    arena_fini(&request.arena);
}

/* One response a second to a client that looks for its coordinator; how many lines they leave. */
static int lines_of_not_coordinator(int seconds)
{
    struct heartbeat_response response = {.error_code = KAFKA_ERROR_NOT_COORDINATOR};
    printed_count = 0;
    for (int i = 0; i < seconds; i++, io.now_ns += 1000000000) {
        request._told = false;
        refusals_note(&request, &response);
    }
    return printed_count;
}

static void a_transient_error_is_a_warning_only_when_it_persists(void **state)
{
    struct refusal_streaks streaks = {0};
    ask(API_HEARTBEAT, 4, SLICE_NULL);
    request.streaks = &streaks;
    assert_int_equal(lines_of_not_coordinator(20), 0);
    io.now_ns += 10 * (int64_t)1000000000; /* the next leader change */
    assert_int_equal(lines_of_not_coordinator(20), 0);
    assert_int_equal(lines_of_not_coordinator(20), 1);
    assert_true(says(0, "level=warn") && says(0, "error=NOT_COORDINATOR"));
    arena_fini(&request.arena);
}

/* A code that nobody has thought of still has its line, with its name and a reason. */
static void every_code_has_a_name_and_a_reason(void **state)
{
    for (int16_t code = -1; kafka_error_name(code) != NULL; code++) {
        struct heartbeat_response response = {.error_code = code};
        char name[128];
        ask(API_HEARTBEAT, 4, SLICE_NULL);
        diag_set_level(&io, DIAG_DEBUG);
        refusals_note(&request, &response);
        snprintf(name, sizeof name, " error=%s reason=\"%s\"", kafka_error_name(code), kafka_error_text(code));
        assert_int_equal(printed_count, code != KAFKA_ERROR_NONE);
        assert_true(code == KAFKA_ERROR_NONE || says(0, name));
        arena_fini(&request.arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_answer_without_errors_says_nothing),
        cmocka_unit_test(each_code_of_an_answer_is_one_line),
        cmocka_unit_test(the_usual_course_of_the_protocol_is_for_debugging),
        cmocka_unit_test(a_transient_error_is_a_warning_only_when_it_persists),
        cmocka_unit_test(every_code_has_a_name_and_a_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
