/* Goal: `consume --group` and `--share` make progress, however slowly their output is read, and no member of a
 * group takes back another's progress. */
#include "io/base/duration.h"
#include "net/client/consume/member.h"
#include "net/tools/cli/cli.h"
#include "tests/support/handler_test.h"

enum { RECORDS = 200, RECORD_BYTES = 100, BUFFER_BYTES = 3 * RECORD_BYTES, PAUSE_MS = 50000 };

static struct {
    int64_t write_ms;  /* how long each write blocks */
    size_t paused_pos; /* the write of this byte blocks for longer than a session; 0: none */
    size_t length;
} output;

static ssize_t write_out(int fd, const void *bytes, size_t size)
{
    bool is_paused = output.length < output.paused_pos && output.paused_pos <= output.length + size;
    int64_t blocked_ns = (is_paused ? PAUSE_MS : output.write_ms) * NS_PER_MS;
    sim_node_stall(handler.host.other, blocked_ns + 1); /* or it would get a turn within the write */
    sim_run_for(handler.host.sim, blocked_ns);
    output.length += size;
    assert_in_range(output.length, 0, 2 * RECORDS * RECORD_BYTES);
    return (ssize_t)size;
}

static struct {
    struct member member;
    int64_t joined_ns;  /* 0: there is no other member */
    int64_t end_offset; /* up to which it commits a record each second */
} owner;

static void turn(struct client *client)
{
    if (owner.joined_ns > 0) {
        int64_t seconds = (sim_now_ns(handler.host.sim) - owner.joined_ns) / NS_PER_SECOND;
        assert_in_range(seconds, 0, 2 * RECORDS);
        owner.member.partitions[0].offset = MIN(seconds, owner.end_offset);
    }
    sim_broker_turn(&handler.host);
}

static int run_consume(const char *options, int64_t write_ms, size_t paused_pos)
{
    static const struct console_calls calls = {.write = write_out, .alloc = malloc, .buffer_bytes = BUFFER_BYTES};
    const struct cli_ground ground = {.io = sim_broker_other_io(&handler.host), .turn = turn};
    char words[128], *argv[10], *rest = words;
    int argc = 0;
    snprintf(words, sizeof words, "consume t %s --bootstrap " SIM_BROKER_ADDRESS, options);
    for (char *word; (word = strsep(&rest, " ")) != NULL;)
        argv[argc++] = word;
    output = (__typeof__(output)){write_ms, paused_pos, 0};
    cli_begin(&calls, &ground);
    int code = consume_command(argc, argv);
    console_end();
    return code;
}

/* Returns the number of records that were printed. */
static size_t consume_slowly(const char *options, int64_t write_ms, size_t paused_pos)
{
    assert_int_equal(run_consume(options, write_ms, paused_pos), CLI_OK);
    return output.length / RECORD_BYTES;
}

static int64_t committed_offset(const char *group)
{
    struct offset_fetch_request_offset_fetch_request_group wanted = {
        .group_id = slice_from_string(group), .member_epoch = -1, .topics.count = -1};
    struct offset_fetch_response response;
    handler_ask(API_OFFSET_FETCH, &(struct offset_fetch_request){.groups = {&wanted, 1}}, &response);
    assert_int_equal(response.groups.items[0].topics.count, 1);
    return response.groups.items[0].topics.items[0].partitions.items[0].committed_offset;
}

static int expired_session_count;

static void count_expired_sessions(const struct sim *sim, int node, const char *line, size_t length)
{
    static const char message[] = "group member removed";
    expired_session_count += memmem(line, length, message, strlen(message)) != NULL;
}

static int open_broker(void **state)
{
    static const char *const settings[] = {"offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0",
                                           "share.coordinator.state.topic.num.partitions=1"};
    char value[RECORD_BYTES - 1];
    sim_broker_print = count_expired_sessions;
    sim_broker_open(&handler.host, 1, settings, (int)COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    struct topic topic = handler_topic("t", 1, NULL);
    memset(value, 'x', sizeof value);
    for (int i = 0; i < RECORDS; i++)
        handler_produce(&topic, 0, handler_batch(SLICE_NULL, slice_of(value, sizeof value), NULL), -1);
    return 0;
}

static void a_slow_reader_keeps_its_session(void **state)
{
    expired_session_count = 0;
    assert_int_equal(consume_slowly("--group slow --exit", 1000, 0), RECORDS);
    assert_int_equal(committed_offset("slow"), RECORDS);
    assert_int_equal(expired_session_count, 0);
}

static void a_reader_that_outlasts_the_session_gets_no_record_again(void **state)
{
    expired_session_count = 0;
    assert_int_equal(consume_slowly("--group paused --exit", 0, RECORDS * RECORD_BYTES / 2), RECORDS);
    assert_int_equal(committed_offset("paused"), RECORDS);
    assert_int_equal(expired_session_count, 1);
}

static void the_last_records_are_committed_after_a_lost_session(void **state)
{
    assert_int_equal(consume_slowly("--group counted --count 200", 0, RECORDS * RECORD_BYTES), RECORDS);
    assert_int_equal(committed_offset("counted"), RECORDS);
}

/* The locks of the first poll expire. */
static void a_share_consumer_acquires_no_more_than_its_reader_takes(void **state)
{
    struct incremental_alter_configs_request_alterable_config setting = {
        .name = SLICE_LITERAL("share.auto.offset.reset"), .value = SLICE_LITERAL("earliest")};
    struct incremental_alter_configs_request_alter_configs_resource group = {
        .resource_type = CONFIG_RESOURCE_GROUP, .resource_name = SLICE_LITERAL("workers"), .configs = {&setting, 1}};
    struct incremental_alter_configs_response response;
    handler_ask(API_INCREMENTAL_ALTER_CONFIGS, &(struct incremental_alter_configs_request){.resources = {&group, 1}},
                &response);
    assert_int_equal(response.responses.items[0].error_code, KAFKA_ERROR_NONE);
    assert_int_equal(consume_slowly("--share workers --exit", 1000, 0), 2 * RECORDS);
    assert_int_equal(consume_slowly("--share workers --exit", 0, 0), 0);
}

static void owner_changed(struct member *member)
{
    assert_int_equal(member->partition_count, 1);
}

/* Returns the exit code of a member that gets no partition. */
static int consume_beside_owner(const char *group, int64_t end_offset)
{
    char words[64];
    const struct member_options options = {.on_change = owner_changed,
                                           .group = slice_from_string(group),
                                           .rebalance_timeout_ms = 10000,
                                           .commit_interval_ms = 1000};
    member_init(&owner.member, client_network(&handler.client), &options);
    assert_int_equal(member_subscribe(&owner.member, &SLICE_LITERAL("t"), 1), ERR_OK);
    while (owner.member.state != MEMBER_STABLE)
        client_pause(&handler.client, 10);
    owner.joined_ns = sim_now_ns(handler.host.sim);
    owner.end_offset = end_offset;
    snprintf(words, sizeof words, "--group %s --exit", group);
    int code = run_consume(words, 0, 0);
    owner.joined_ns = 0;
    member_close(&owner.member);
    assert_int_equal(output.length, 0);
    assert_int_equal(committed_offset(group), end_offset);
    return code;
}

static void a_member_without_a_partition_ends_when_the_others_have_read_everything(void **state)
{
    assert_int_equal(consume_beside_owner("busy", RECORDS), CLI_OK);
}

static void a_member_without_a_partition_fails_if_the_others_are_stuck(void **state)
{
    assert_int_equal(consume_beside_owner("stuck", 5), CLI_FAILED);
}

static void a_member_without_a_partition_outlasts_the_session_of_a_static_one(void **state)
{
    assert_int_equal(consume_slowly("--group static --instance a --count 5", 0, 0), 5);
    assert_int_equal(consume_slowly("--group static --exit", 0, 0), RECORDS - 5);
}

static void ignore_change(struct member *member)
{
}

static void subscribe(struct member *member, const char *topic)
{
    struct slice name = slice_from_string(topic);
    assert_int_equal(member_subscribe(member, &name, 1), ERR_OK);
    sim_node_wake(handler.host.other);
}

static void await_state(const struct member *member, enum member_state state)
{
    for (int i = 0; member->state != state; i++) {
        assert_in_range(i, 0, 1000);
        client_pause(&handler.client, 10);
    }
}

static void join(struct member *member, const char *topic, int32_t commit_interval_ms)
{
    const struct member_options options = {.on_change = ignore_change,
                                           .group = SLICE_LITERAL("swapping"),
                                           .prefers_range = true,
                                           .rebalance_timeout_ms = 10000,
                                           .commit_interval_ms = commit_interval_ms};
    member_init(member, client_network(&handler.client), &options);
    subscribe(member, topic);
    await_state(member, MEMBER_STABLE);
}

/* Two members swap their topics. An invalid subscription stops the former owner between JoinGroup and its assignment,
 * so that it has the new generation and still the old partition. */
static void a_repeated_join_does_not_overwrite_the_offset_of_the_next_owner(void **state)
{
    static struct member former, next;
    handler_topic("other", 1, NULL);
    join(&next, "other", 100); /* it leads the group */
    join(&former, "t", INT32_MAX);
    await_state(&next, MEMBER_STABLE);
    former.partitions[0].offset = 5;
    subscribe(&former, "other");
    subscribe(&next, "t");
    for (int32_t generation = former.generation; former.generation == generation;)
        assert_true(sim_step(handler.host.sim));
    subscribe(&former, "not a topic");
    await_state(&former, MEMBER_FAILED);

    await_state(&next, MEMBER_STABLE);
    assert_int_equal(next.partitions[0].offset, 5);
    next.partitions[0].offset = 9;
    client_pause(&handler.client, 500);
    assert_int_equal(committed_offset("swapping"), 9);

    subscribe(&former, "other");
    await_state(&former, MEMBER_STABLE);
    int64_t offset = committed_offset("swapping");
    member_close(&former);
    member_close(&next);
    assert_int_equal(offset, 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_reader_keeps_its_session),
        cmocka_unit_test(a_reader_that_outlasts_the_session_gets_no_record_again),
        cmocka_unit_test(the_last_records_are_committed_after_a_lost_session),
        cmocka_unit_test(a_share_consumer_acquires_no_more_than_its_reader_takes),
        cmocka_unit_test(a_member_without_a_partition_outlasts_the_session_of_a_static_one),
        cmocka_unit_test(a_member_without_a_partition_ends_when_the_others_have_read_everything),
        cmocka_unit_test(a_member_without_a_partition_fails_if_the_others_are_stuck),
        cmocka_unit_test(a_repeated_join_does_not_overwrite_the_offset_of_the_next_owner),
    };
    return cmocka_run_group_tests(tests, open_broker, handler_close);
}
