/* Goal: after the handover of a clean stop, a broker responds to its clients for as long as Kafka does, but only while
 * one is connected and has another broker to move to.
 * Method: three simulated nodes; see join_fixture.h. The client is connected to node 2, which is stopped. */
#include "io/base/duration.h"
#include "tests/support/marks.h"
#include "tests/unit/net/start/join_fixture.h"

enum { STOPPING = 2, LINGER_MS = 2000, HANDOVER_MS = 100, QUICK_MS = 500 };

static struct node *const stopping = &nodes[STOPPING - 1];

static int64_t now_ms(void)
{
    return sim_now_ns(sim) / NS_PER_MS;
}

/* Returns the time at which the stop has begun. */
static int64_t begin_stop_of_a_leader(void)
{
    assert_int_equal(create("t", 3), KAFKA_ERROR_NONE);
    assert_int_equal(create("u", 3), KAFKA_ERROR_NONE);
    wait_ms(SECOND_MS);
    begin_stop(stopping);
    return now_ms();
}

/* The client knows no other address. */
static void expect_other_leaders_in_metadata(void)
{
    struct metadata_request request = {.topics.count = -1};
    struct metadata_response response;
    assert_int_equal(client_call(&client, CLIENT_ANY_BROKER, API_METADATA, &request, &response, &arena), ERR_OK);
    assert_int_equal(response.brokers.count, NODES_MAX); /* a retry at this broker still finds its address */
    assert_int_equal(response.topics.count, 2);
    for (int32_t t = 0; t < response.topics.count; t++)
        for (int32_t p = 0; p < response.topics.items[t].partitions.count; p++) {
            int32_t leader_id = response.topics.items[t].partitions.items[p].leader_id;
            assert_true(leader_id >= 0 && leader_id != STOPPING);
        }
}

static void a_client_gets_responses_for_two_seconds_after_the_handover(void **state)
{
    marks_reset();
    int64_t begun_ms = begin_stop_of_a_leader();
    while (now_ms() < begun_ms + LINGER_MS - 2 * HANDOVER_MS) {
        wait_ms(HANDOVER_MS);
        expect_other_leaders_in_metadata();
    }
    wait_until_stopped(stopping);
    assert_in_range(now_ms() - begun_ms, LINGER_MS, LINGER_MS + QUICK_MS);
    assert_mark_reached(stop_has_lingered_for_clients);
}

static void the_stop_continues_when_the_last_client_has_left(void **state)
{
    int64_t begun_ms = begin_stop_of_a_leader();
    wait_ms(QUICK_MS);
    assert_false(sim_node_ended(stopping->sim));
    client_close(&client);
    wait_until_stopped(stopping);
    assert_in_range(now_ms() - begun_ms, QUICK_MS, 2 * QUICK_MS);
}

static void the_stop_continues_when_no_other_broker_is_serving(void **state)
{
    int64_t begun_ms = begin_stop_of_a_leader();
    wait_ms(HANDOVER_MS);
    stop(&nodes[2]);
    assert_false(sim_node_ended(stopping->sim));
    begin_stop(&nodes[0]);
    wait_until_stopped(stopping);
    assert_in_range(now_ms() - begun_ms, HANDOVER_MS, LINGER_MS - QUICK_MS);
    wait_until_stopped(&nodes[0]);
}

int main(void)
{
    static uint64_t seed = 1;
#define TEST(test, open) cmocka_unit_test_prestate_setup_teardown(test, open, close_all, &seed)
    const struct CMUnitTest tests[] = {
        TEST(a_client_gets_responses_for_two_seconds_after_the_handover, open_three_brokers),
        TEST(a_client_gets_responses_for_two_seconds_after_the_handover, open_three_voters),
        TEST(the_stop_continues_when_the_last_client_has_left, open_three_voters),
        TEST(the_stop_continues_when_no_other_broker_is_serving, open_three_brokers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
