/* Goal: a user that has reached a limit of the broker leaves the other users a small reserve.
 * Method: a simulated broker with little memory and two users. Alice adds until she is refused. */
#include "net/broker/control.h"
#include "tests/support/marks.h"
#include "tests/unit/net/auth/fixture.h"

#define BOB with_password("PLAIN", "bob", "bob-s3cret")

enum { MEMORY_BYTES = 32 << 20, REPLICAS_MAX = MEMORY_BYTES / 16384, ADDITIONS_MAX = 5000 };

static int set_up(void **state)
{
    sim_broker_machine = (struct sim_node_options){.data_shards = 2, .memory_bytes = MEMORY_BYTES};
    marks_reset();
    return fixture_open(state);
}

static void start_with(const char *setting)
{
    static const char users[] = PLAIN_USERS;
    restart(LIST("sasl.enabled.mechanisms=PLAIN", users, "ringmain.journal.bytes=0", "offsets.topic.num.partitions=1",
                 "transaction.state.log.num.partitions=1", setting));
    assert_int_equal(log_in(ALICE), 0);
}

static void change_user(const char *const *properties)
{
    disconnect();
    assert_int_equal(log_in(properties), 0);
}

static void ask(int16_t api_key, int16_t version, const void *request, void *response)
{
    send_request(api_key, version, request);
    assert_true(receive_response(api_key, version, response));
}

static struct slice new_name(void)
{
    static int number;
    return slice_from_string(arena_printf(&handler.arena, "name%05d", number++));
}

/* ---- partitions -------------------------------------------------------------------------------------------------- */

static bool create_topic(struct slice name, int partitions, bool validate_only)
{
    struct create_topics_request_creatable_topic topic = {
        .name = name, .num_partitions = partitions, .replication_factor = 1};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 60000, .validate_only = validate_only};
    struct create_topics_response response;
    ask(API_CREATE_TOPICS, 4, &request, &response);
    int16_t error = response.topics.items[0].error_code;
    assert_true(error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_POLICY_VIOLATION);
    return error == KAFKA_ERROR_NONE;
}

/* Returns how many partitions were accepted. */
static int fill_with_partitions(void)
{
    int count = 0;
    for (int step = 100; step > 0; step /= 10)
        while (create_topic(new_name(), step, false))
            count += step;
    return count;
}

static void one_user_gets_all_replicas_and_another_still_gets_its_share(void **state)
{
    start_with(NULL);
    assert_int_equal(fill_with_partitions(), REPLICAS_MAX);
    change_user(BOB);
    for (int i = 0; i < 5; i++)
        assert_true(create_topic(new_name(), 10, true)); /* a validation does not count */
    assert_int_equal(fill_with_partitions(), REPLICAS_MAX / 128);
    assert_mark_reached(user_gets_its_share_of_partitions);
    change_user(ALICE);
    assert_int_equal(fill_with_partitions(), 0);
}

static void another_user_gets_its_share_of_the_metadata(void **state)
{
    start_with("ringmain.metadata.max.bytes=100000");
    int count = fill_with_partitions();
    assert_in_range(count, 256, REPLICAS_MAX / 2);
    change_user(BOB);
    assert_in_range(fill_with_partitions(), 1, count / 100);
}

static void a_configured_limit_of_replicas_is_never_exceeded(void **state)
{
    start_with("ringmain.broker.max.replicas=300");
    assert_int_equal(fill_with_partitions(), 300);
    change_user(BOB);
    assert_int_equal(fill_with_partitions(), 0);
}

/* ---- groups and transactional ids -------------------------------------------------------------------------------- */

static bool add_group(void)
{
    struct offset_commit_request_offset_commit_request_partition partition = {.committed_leader_epoch = -1};
    struct offset_commit_request_offset_commit_request_topic topic = {.name = SLICE_LITERAL("orders"),
                                                                      .partitions = {&partition, 1}};
    struct offset_commit_request request;
    struct offset_commit_response response;
    WIRE_DEFAULTS(offset_commit_request_schema, &request);
    request.group_id = new_name();
    request.topics.items = &topic;
    request.topics.count = 1;
    ask(API_OFFSET_COMMIT, 7, &request, &response);
    return response.topics.items[0].partitions.items[0].error_code == KAFKA_ERROR_NONE;
}

static bool add_transactional_id(void)
{
    struct init_producer_id_request request = {
        .transactional_id = new_name(), .transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};
    struct init_producer_id_response response;
    ask(API_INIT_PRODUCER_ID, 1, &request, &response);
    return response.error_code == KAFKA_ERROR_NONE;
}

/* So slowly that it never counts as a flood. */
static int fill_slowly(bool (*add)(void))
{
    int count = 0;
    for (; add(); count++) {
        assert_in_range(count, 0, ADDITIONS_MAX);
        pause_ms(5000);
    }
    return count;
}

/* The ballast stands for the ids that were added long before the limit. */
static void assert_bob_gets_a_share(bool (*add)(void))
{
    start_with(NULL);
    assert_true(create_topic(SLICE_LITERAL("orders"), 1, false));
    for (int8_t type = 0; type < 2; type++)
        ask(API_FIND_COORDINATOR, 2, &(struct find_coordinator_request){.key = new_name(), .key_type = type},
            &(struct find_coordinator_response){0});
    pause_ms(1000);
    struct mem *mem = io_mem(broker_control(handler.host.broker)->io);
    size_t limit_bytes = mem->limit / 32 * 15, ballast_bytes = limit_bytes - mem->limit / 64 - mem->used;
    void *ballast = mem_alloc(mem, ballast_bytes);
    assert_non_null(ballast);
    assert_true(fill_slowly(add) > 100);
    assert_in_range(mem->used, limit_bytes - mem->limit / 256, limit_bytes + mem->limit / 256);
    void *more = mem_alloc(mem, mem->limit / 256); /* beyond the limit, whatever a request holds meanwhile */
    assert_non_null(more);
    change_user(BOB);
    assert_in_range(fill_slowly(add), 30, 64); /* a 256th of the control shard's memory, at one KiB or two for each */
    change_user(ALICE);
    assert_false(add());
    mem_free(mem, more, mem->limit / 256);
    mem_free(mem, ballast, ballast_bytes);
}

static void a_slow_flood_of_groups_leaves_another_user_its_share(void **state)
{
    assert_bob_gets_a_share(add_group);
}

static void a_slow_flood_of_transactional_ids_leaves_another_user_its_share(void **state)
{
    assert_bob_gets_a_share(add_transactional_id);
}

/* ---- connections ------------------------------------------------------------------------------------------------- */

/* All come from one address, which would be refused earlier. So the descriptors become scarce only when the last
 * connections are open, as if other addresses had taken the rest. */
static void a_user_with_most_connections_leaves_the_last_descriptors_to_others(void **state)
{
    enum { HELD_COUNT = 70, WAITING_COUNT = 4, DESCRIPTOR_COUNT = 100 };
    io_socket held[HELD_COUNT], waiting[WAITING_COUNT];
    start_with(NULL);
    disconnect();
    for (int i = 0; i < HELD_COUNT; i++) {
        assert_int_equal(log_in(ALICE), 0);
        held[i] = wire.socket;
    }
    for (int i = 0; i < WAITING_COUNT; i++) {
        connect_to(SECURE_PORT);
        waiting[i] = wire.socket;
    }
    pause_ms(100);
    conn_gate_share_descriptors(&broker_control(handler.host.broker)->control->gate, DESCRIPTOR_COUNT);
    wire.socket = waiting[0];
    assert_int_equal(log_in_with(1, BOB), 0);
    wire.socket = waiting[1];
    assert_int_equal(log_in_with(1, ALICE), CLOSED);
    assert_mark_reached(user_has_its_share_of_connections);
    assert_non_null(strstr(log_text, "connections of one user\" setting=LimitNOFILE value=100"));
    assert_null(strstr(log_text, "out of memory"));

    for (int i = 0; i < HELD_COUNT; i++)
        io_close_socket(client_io(), held[i]);
    pause_ms(100);
    conn_gate_share_descriptors(&broker_control(handler.host.broker)->control->gate, 2); /* all are in use */
    wire.socket = waiting[2];
    assert_int_equal(log_in_with(1, ALICE), 0); /* closed connections no longer count */
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, fixture_close)
    const struct CMUnitTest tests[] = {
        TEST(one_user_gets_all_replicas_and_another_still_gets_its_share),
        TEST(another_user_gets_its_share_of_the_metadata),
        TEST(a_configured_limit_of_replicas_is_never_exceeded),
        TEST(a_slow_flood_of_groups_leaves_another_user_its_share),
        TEST(a_slow_flood_of_transactional_ids_leaves_another_user_its_share),
        TEST(a_user_with_most_connections_leaves_the_last_descriptors_to_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
