/* Goal: a librdkafka producer whose offsets are still missing after AddOffsetsToTxn is disconnected, and nobody else
 * is. Method: the test plays the handlers and the transaction coordinator of a simulated shard. */
#include "core/wire/error.h"
#include "net/conn/conn.h"
#include "tests/unit/net/conn/fixture.h"

enum { LONG_MS = 5 * WAKEUP_WAIT_MS };

static enum wakeup_need need;
static bool closes_meanwhile;
static int question_count;

static enum wakeup_need find_need(struct shard *shard, struct slice transactional_id)
{
    assert_true(slice_equal_string(transactional_id, "id"));
    question_count++;
    if (closes_meanwhile)
        conn_close(CONTAINER_OF(server._conns.next, struct conn, link));
    return need;
}

static void open_coordinator(void)
{
    open_server(1, NULL, 0);
    server.find_wakeup_need = find_need;
    need = WAKEUP_NOW;
    closes_meanwhile = false;
    question_count = 0;
}

static void send_request(struct client *client, int16_t api_key, int16_t version)
{
    uint8_t frame[18];
    size_t length = make_frame(frame, api_key, 1, 4);
    put_i16(frame + 6, version);
    put_i16(frame + 14, 2);
    frame[16] = 'i';
    frame[17] = 'd';
    send_bytes(client, frame, length);
    run_ms(20);
    assert_int_equal(taken_count, 1);
}

static void respond(int16_t error)
{
    taken[0]->_error = error;
    answer(0);
    run_ms(20);
}

static void call(struct client *client, int16_t api_key, int16_t version)
{
    send_request(client, api_key, version);
    respond(KAFKA_ERROR_NONE);
}

static struct client *connect_producer(int index, const char *software)
{
    struct client *client = connect_client(index);
    send_request(client, API_VERSIONS, 0);
    conn_clients_note_software(taken[0], slice_from_string(software), SLICE_LITERAL("1"));
    respond(KAFKA_ERROR_NONE);
    return client;
}

static void a_producer_whose_offsets_are_missing_is_disconnected(void **state)
{
    open_coordinator();
    struct client *producer = connect_producer(0, "karafka");
    call(producer, API_ADD_OFFSETS_TO_TXN, 0);
    call(producer, API_ADD_PARTITIONS_TO_TXN, 0);
    run_ms(WAKEUP_WAIT_MS - 200);
    assert_false(producer->closed);
    run_ms(400);
    assert_true(producer->closed);
    close_server();
}

static void a_producer_is_disconnected_only_when_its_group_has_a_coordinator(void **state)
{
    open_coordinator();
    struct client *producer = connect_producer(0, "librdkafka");
    need = WAKEUP_LATER;
    call(producer, API_ADD_OFFSETS_TO_TXN, 0);
    run_ms(LONG_MS);
    assert_false(producer->closed);
    need = WAKEUP_NOW;
    run_ms(WAKEUP_WAIT_MS + 100);
    assert_true(producer->closed);
    close_server();
}

static void a_producer_that_commits_late_stays_connected(void **state)
{
    open_coordinator();
    struct client *producer = connect_producer(0, "librdkafka");
    need = WAKEUP_NONE;
    for (int i = 0; i < 3; i++)
        call(producer, API_ADD_OFFSETS_TO_TXN, 0);
    run_ms(LONG_MS);
    assert_false(producer->closed);
    assert_int_equal(question_count, 1);
    close_server();
}

static void a_request_in_progress_gets_its_response(void **state)
{
    open_coordinator();
    struct client *producer = connect_producer(0, "librdkafka");
    call(producer, API_ADD_OFFSETS_TO_TXN, 0);
    send_request(producer, API_ADD_PARTITIONS_TO_TXN, 0);
    run_ms(LONG_MS + WAKEUP_WAIT_MS / 2);
    respond(KAFKA_ERROR_NONE);
    assert_int_equal(answers_of(producer), 3);
    run_ms(LONG_MS);
    assert_true(producer->closed);
    close_server();
}

static void other_clients_and_refused_requests_are_not_watched(void **state)
{
    open_coordinator();
    call(connect_producer(0, "apache-kafka-java"), API_ADD_OFFSETS_TO_TXN, 2);
    call(connect_producer(1, ""), API_ADD_OFFSETS_TO_TXN, 0);
    send_request(connect_producer(2, "librdkafka"), API_ADD_OFFSETS_TO_TXN, 0);
    respond(KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED);
    run_ms(LONG_MS);
    assert_int_equal(server.conn_count, 3);
    assert_int_equal(question_count, 0);
    close_server();
}

static void a_connection_may_end_at_any_time(void **state)
{
    open_coordinator();
    call(connect_producer(0, "librdkafka"), API_ADD_OFFSETS_TO_TXN, 0);
    closes_meanwhile = true;
    run_ms(LONG_MS);
    assert_int_equal(server.conn_count, 0);
    call(connect_producer(1, "librdkafka"), API_ADD_OFFSETS_TO_TXN, 0);
    close_server();
    assert_int_equal(question_count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_producer_whose_offsets_are_missing_is_disconnected),
        cmocka_unit_test(a_producer_is_disconnected_only_when_its_group_has_a_coordinator),
        cmocka_unit_test(a_producer_that_commits_late_stays_connected),
        cmocka_unit_test(a_request_in_progress_gets_its_response),
        cmocka_unit_test(other_clients_and_refused_requests_are_not_watched),
        cmocka_unit_test(a_connection_may_end_at_any_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
