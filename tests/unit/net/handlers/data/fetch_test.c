/* Fetch, from its frame to its answer: bytes as they were stored, waits that end in time, and what is refused. */
#include "tests/support/handler_test.h"

enum { WAIT_MS = 5000 };

static int64_t now_ms(void)
{
    return sim_now_ns(handler.host.sim) / 1000000;
}

static void what_was_produced_is_read_back_byte_by_byte(void **state)
{
    struct topic topic = handler_topic("t", 2, NULL);
    for (int32_t index = 0; index < 2; index++) {
        struct slice batch = handler_text("some text");
        assert_int_equal(handler_produce(&topic, index, batch, -1)->error_code, KAFKA_ERROR_NONE);
        const fetched *answer = handler_fetch(&topic, index, 0, WAIT_MS);
        struct slice got = answer->records.data;
        assert_int_equal(answer->error_code, KAFKA_ERROR_NONE);
        assert_int_equal(answer->high_watermark, 1);
        assert_int_equal(got.length, batch.length);
        assert_memory_equal(got.data + 16, batch.data + 16, batch.length - 16); /* behind offset, length and epoch */
    }
}

static void at_the_end_it_waits_as_long_as_it_was_told(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    int64_t begun_ms = now_ms();
    const fetched *answer = handler_fetch(&topic, 0, 0, WAIT_MS);
    assert_int_equal(answer->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(answer->records.data.length, 0);
    assert_in_range(now_ms() - begun_ms, WAIT_MS, WAIT_MS + 100);
}

static void second_turn(struct client *client)
{
    sim_broker_turn(&handler.host);
}

static void a_batch_ends_the_wait_of_a_fetch_on_any_shard(void **state)
{
    struct topic topic = handler_topic("t", 2, NULL);
    struct client reader;
    assert_int_equal(
        client_open_on(&reader, sim_broker_other_io(&handler.host), second_turn, SIM_BROKER_ADDRESS, 60000), ERR_OK);
    for (int32_t index = 0; index < 2; index++) {
        struct fetch_request request;
        struct fetch_response response;
        int64_t begun_ms = now_ms();
        handler_fetch_request(&topic, index, 0, WAIT_MS, &request);
        assert_int_equal(client_send(&reader, CLIENT_ANY_BROKER, API_FETCH, &request), ERR_OK);
        client_pause(&reader, 100);
        assert_int_equal(handler_produce(&topic, index, handler_text("news"), 1)->error_code, KAFKA_ERROR_NONE);
        assert_int_equal(client_receive(&reader, CLIENT_ANY_BROKER, &response, &handler.arena), ERR_OK);
        assert_true(response.responses.items[0].partitions.items[0].records.data.length > 0);
        assert_in_range(now_ms() - begun_ms, 100, 1000);
    }
    client_close(&reader);
}

static void an_offset_that_the_log_does_not_have_is_refused(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    assert_int_equal(handler_fetch(&topic, 0, 1, WAIT_MS)->error_code, KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
}

static void what_is_not_there_is_refused_at_once(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL), nowhere = {.id = uuid_from_random(1, 2)};
    int64_t begun_ms = now_ms();
    assert_int_equal(handler_fetch(&topic, 1, 0, WAIT_MS)->error_code, KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(handler_fetch(&nowhere, 0, 0, WAIT_MS)->error_code, KAFKA_ERROR_UNKNOWN_TOPIC_ID);
    assert_in_range(now_ms() - begun_ms, 0, 1000);
}

static void a_session_tells_only_what_is_new(void **state)
{
    struct topic topic = handler_topic("t", 1, NULL);
    struct fetch_request request, more;
    struct fetch_response response;
    handler_fetch_request(&topic, 0, 0, 0, &request);
    request.session_epoch = 0; /* a new one */
    handler_ask(API_FETCH, &request, &response);
    assert_true(response.session_id != 0);
    assert_int_equal(response.responses.count, 1);
    WIRE_DEFAULTS(fetch_request_schema, &more);
    more.session_id = response.session_id;
    more.session_epoch = 1;
    handler_ask(API_FETCH, &more, &response);
    assert_int_equal(response.error_code, KAFKA_ERROR_NONE);
    assert_int_equal(response.responses.count, 0);
    assert_int_equal(handler_produce(&topic, 0, handler_text("news"), 1)->error_code, KAFKA_ERROR_NONE);
    more.session_epoch = 2;
    more.max_wait_ms = WAIT_MS; /* with acks=1 it is shown when it is on the device */
    more.min_bytes = 1;
    handler_ask(API_FETCH, &more, &response);
    assert_int_equal(response.responses.count, 1);
    more.session_id++;
    handler_ask(API_FETCH, &more, &response);
    assert_int_equal(response.error_code, KAFKA_ERROR_FETCH_SESSION_ID_NOT_FOUND);
}

/* With acks=1 a record is answered before it is on the device, and read when it is. */
static void what_somebody_has_read_survives_a_power_cut(void **state)
{
    enum { CUTS = 6, RECORDS = 10 };
    struct topic topic = handler_topic("t", 1, NULL);
    for (int cut = 0; cut < CUTS; cut++) {
        sim_run_for(handler.host.sim, 300000000); /* the journal is there */
        for (int i = 0; i < RECORDS; i++)
            assert_int_equal(handler_produce(&topic, 0, handler_text("some text"), 1)->error_code, KAFKA_ERROR_NONE);
        size_t read_bytes = handler_fetch(&topic, 0, 0, cut % 2 * WAIT_MS)->records.data.length;
        int64_t seen = (int64_t)(read_bytes / handler_text("some text").length);
        assert_true(seen > 0 || cut == 0);
        client_close(&handler.client);
        sim_node_crash(handler.host.node, SIM_POWER_CUT);
        sim_broker_boot(&handler.host);
        while (!handler.host.ready)
            sim_broker_turn(&handler.host);
        handler_connect();
        const fetched *after = handler_fetch(&topic, 0, 0, 0);
        if (after->error_code != KAFKA_ERROR_NONE || after->high_watermark < seen)
            fail_msg("%lld records had been read, %lld are there", (long long)seen, (long long)after->high_watermark);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(what_was_produced_is_read_back_byte_by_byte),
        HANDLER_TEST(at_the_end_it_waits_as_long_as_it_was_told),
        HANDLER_TEST(a_batch_ends_the_wait_of_a_fetch_on_any_shard),
        HANDLER_TEST(an_offset_that_the_log_does_not_have_is_refused),
        HANDLER_TEST(what_is_not_there_is_refused_at_once),
        HANDLER_TEST(a_session_tells_only_what_is_new),
        HANDLER_TEST(what_somebody_has_read_survives_a_power_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
