/* Goal: one completion hook sees and throttles every request; requests that originate in the process are served like a
 * client's. Method: a throttling hook is plugged into a simulated broker; requests come from a socket and from inside.
 * */
#include "tests/unit/net/handlers/pipeline_fixture.h"

static int32_t throttle_ms;
static int completions;
static struct request_usage last_usage;

static int32_t throttle(const struct request *request, const struct request_usage *usage)
{
    completions++;
    last_usage = *usage;
    return throttle_ms;
}

static void plug(int32_t ms)
{
    handler.host.broker->hooks.throttle = throttle;
    throttle_ms = ms;
    completions = 0;
}

static int64_t now_ms(void)
{
    return sim_now_ns(handler.host.sim) / 1000000;
}

static void visit_throttled(const struct walk_step *step)
{
    plug(1234);
    struct message_node response = walk_call(step);
    const struct wire_field *field = message_field(response, "throttle_time_ms");
    WALK_ASSERT(step, completions == 1);
    WALK_ASSERT(step, response.at != NULL && last_usage.response_bytes > 0);
    WALK_ASSERT(step, field == NULL || *(int32_t *)message_value(response, field) == 1234);
}

static void every_api_passes_the_hook_once_and_reports_its_throttle_time(void **state)
{
    walk_all_apis(visit_throttled, true);
}

static void a_throttled_connection_is_answered_at_once_and_then_muted(void **state)
{
    int64_t begun_ms = now_ms();
    plug(5000);
    assert_int_equal(handler_produce(&topics[0], 0, handler_text("first"), 1)->error_code, KAFKA_ERROR_NONE);
    assert_in_range(now_ms() - begun_ms, 0, 500);
    plug(0);
    assert_non_null(fixture_call(API_METADATA, 12, fixture_request(API_METADATA, 12))); /* others are not */
    assert_in_range(now_ms() - begun_ms, 0, 500);
    fetched *records = handler_fetch(&topics[0], 0, 0, 1000);
    assert_in_range(now_ms() - begun_ms, 5000, 5500);
    assert_true(records->records.data.length > 0 && last_usage.response_bytes > records->records.data.length);
    handler_fetch(&topics[0], 0, 0, 0);
    assert_in_range(now_ms() - begun_ms, 5000, 5500);
}

static void a_muted_connection_does_not_delay_a_stop(void **state)
{
    struct produce_request *request = fixture_request(API_PRODUCE, 12);
    request->acks = 0;
    plug(3600000);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_PRODUCE, fixture_request(API_PRODUCE, 13)),
                         ERR_OK);
        sim_node_wake(handler.host.other);
        fixture_wait_ms(500);
    }
    assert_int_equal(completions, 1);
    assert_null(fixture_call(API_PRODUCE, 12, request));
    assert_int_equal(submission.internal.err, ERR_OK);
    assert_true(completions == 2 && last_usage.request_bytes > 0 && last_usage.response_bytes == 0);
    int64_t begun_ms = now_ms();
    sim_broker_stop(&handler.host);
    assert_in_range(now_ms() - begun_ms, 0, 10000);
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
}

/* Also from the control shard, where the HTTP server runs. The second topic recompresses, which defers the append. */
static void internal_requests_produce_and_fetch_from_every_shard(void **state)
{
    topics[1] = handler_topic("compressed", 1, "compression.type=gzip");
    for (int shard = 0; shard <= handler.host.broker->data_shards; shard++) {
        struct produce_request *produce = fixture_request(API_PRODUCE, 13);
        produce->acks = -1;
        produce->timeout_ms = 1000;
        fixture_start(shard, BROKER_LISTENER, API_PRODUCE, 13, produce);
        struct produce_response *appended = fixture_finish();
        struct fetch_request *fetch = fixture_request(API_FETCH, 13);
        fetch->forgotten_topics_data.count = 0;
        for (int i = 0; i < 2; i++)
            fetch->topics.items[i].partitions.items[0].partition_max_bytes = 1 << 20;
        fixture_start(shard, BROKER_LISTENER, API_FETCH, 13, fetch);
        struct fetch_response *read = fixture_finish();
        for (int i = 0; i < 2; i++) {
            assert_int_equal(appended->responses.items[i].partition_responses.items[0].base_offset, shard);
            assert_true(slice_equal(read->responses.items[i].partitions.items[0].records.data,
                                    handler_fetch(&topics[i], 0, 0, 0)->records.data));
        }
        fixture_start(shard, BROKER_LISTENER, API_LIST_GROUPS, 4,
                      &(struct list_groups_request){.states_filter.count = 0});
        assert_int_equal(((struct list_groups_response *)fixture_finish())->error_code, KAFKA_ERROR_NONE);
    }
}

static void abandon_here(struct io_msg *msg, struct io *io)
{
    internal_request_abandon(&submission.internal);
}

static void an_abandoned_request_stops_waiting_on_another_shard(void **state)
{
    struct fetch_request fetch;
    struct io_msg abandon = {.run = abandon_here};
    int control = handler.host.broker->data_shards;
    int64_t begun_ms = now_ms();
    handler_fetch_request(&topics[0], 0, 0, 50000, &fetch);
    fixture_start(control, BROKER_LISTENER, API_FETCH, 13, &fetch);
    fixture_wait_ms(1000);
    assert_false(submission.is_done);
    io_post(submission.shard->io, control, &abandon);
    sim_node_wake(handler.host.node);
    fixture_finish();
    assert_in_range(now_ms() - begun_ms, 1000, 1500);
}

static void an_internal_request_for_another_listener_fails(void **state)
{
    assert_null(fixture_call(API_VOTE, 0, fixture_request(API_VOTE, 0)));
    assert_int_equal(submission.internal.err, ERR_CLOSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PIPELINE_TEST(every_api_passes_the_hook_once_and_reports_its_throttle_time),
        PIPELINE_TEST(a_throttled_connection_is_answered_at_once_and_then_muted),
        PIPELINE_TEST(a_muted_connection_does_not_delay_a_stop),
        PIPELINE_TEST(internal_requests_produce_and_fetch_from_every_shard),
        PIPELINE_TEST(an_abandoned_request_stops_waiting_on_another_shard),
        PIPELINE_TEST(an_internal_request_for_another_listener_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
