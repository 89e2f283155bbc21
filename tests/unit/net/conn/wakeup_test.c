/* Goal: a librdkafka producer that is idle after AddOffsetsToTxn is disconnected if the live brokers have changed, and
 * nobody else is. Method: the test plays the handlers and the metadata of a simulated shard. */
#include "net/conn/conn_clients.h"
#include "tests/unit/net/conn/fixture.h"

enum { LONG_MS = 5 * WAKEUP_IDLE_MS };

static struct image_broker brokers[3];

static void publish(int32_t broker_count)
{
    struct image image = {.brokers = brokers, .broker_count = broker_count};
    run_ms(1); /* an idle shard has not read the clock */
    wakeup_note_brokers(&server.wakeup, &image, io_now_ns(server.io));
}

static void open_stable_cluster(int32_t broker_count)
{
    open_server(1, NULL, 0);
    for (int32_t i = 0; i < broker_count; i++)
        brokers[i] = (struct image_broker){.id = i + 1, .epoch = 10 + i};
    publish(broker_count);
    run_ms(WAKEUP_RECONNECT_MS);
}

static void fence_a_broker(void)
{
    brokers[2].fenced = true;
    publish(3);
}

static void send_request(struct client *client, int16_t api_key, int16_t version)
{
    uint8_t frame[14];
    size_t length = make_frame(frame, api_key, 1, 0);
    put_i16(frame + 6, version);
    send_bytes(client, frame, length);
    run_ms(20);
    assert_int_equal(taken_count, 1);
}

static void call(struct client *client, int16_t api_key, int16_t version)
{
    send_request(client, api_key, version);
    answer(0);
    run_ms(20);
}

static struct client *connect_producer(int index, const char *software)
{
    struct client *client = connect_client(index);
    send_request(client, API_VERSIONS, 0);
    conn_clients_note_software(taken[0], slice_from_string(software), SLICE_LITERAL("1"));
    answer(0);
    run_ms(20);
    return client;
}

static void a_producer_that_is_idle_after_a_fencing_is_disconnected(void **state)
{
    open_stable_cluster(3);
    struct client *producer = connect_producer(0, "librdkafka");
    fence_a_broker();
    run_ms(10 * WAKEUP_RECONNECT_MS);
    call(producer, API_ADD_OFFSETS_TO_TXN, 0);
    run_ms(WAKEUP_IDLE_MS - 100);
    assert_false(producer->closed);
    run_ms(200);
    assert_true(producer->closed);
    close_server();
}

static void a_producer_that_is_idle_before_the_fencing_is_disconnected_after_it(void **state)
{
    open_stable_cluster(3);
    struct client *producer = connect_producer(0, "karafka");
    call(producer, API_ADD_OFFSETS_TO_TXN, 0);
    run_ms(LONG_MS);
    publish(3);
    run_ms(LONG_MS);
    assert_false(producer->closed);
    fence_a_broker();
    run_ms(WAKEUP_IDLE_MS + 100);
    assert_true(producer->closed);
    close_server();
}

static void only_connections_from_soon_after_the_fencing_are_closed(void **state)
{
    open_stable_cluster(3);
    fence_a_broker();
    run_ms(WAKEUP_RECONNECT_MS - 1000);
    struct client *early = connect_producer(0, "librdkafka");
    run_ms(2000);
    struct client *late = connect_producer(1, "librdkafka");
    call(early, API_ADD_OFFSETS_TO_TXN, 0);
    call(late, API_ADD_OFFSETS_TO_TXN, 0);
    run_ms(LONG_MS);
    assert_true(early->closed);
    assert_false(late->closed);
    close_server();
}

static void a_producer_that_continues_stays_connected(void **state)
{
    open_stable_cluster(3);
    struct client *producer = connect_producer(0, "librdkafka");
    fence_a_broker();
    call(producer, API_ADD_OFFSETS_TO_TXN, 0);
    send_request(producer, API_END_TXN, 0);
    run_ms(LONG_MS);
    answer(0);
    run_ms(LONG_MS);
    assert_false(producer->closed);
    close_server();
}

static void other_clients_stay_connected(void **state)
{
    open_stable_cluster(3);
    struct client *java = connect_producer(0, "apache-kafka-java"), *aiokafka = connect_producer(1, "");
    fence_a_broker();
    call(java, API_ADD_OFFSETS_TO_TXN, 2);
    call(aiokafka, API_ADD_OFFSETS_TO_TXN, 0);
    run_ms(LONG_MS);
    assert_false(java->closed);
    assert_false(aiokafka->closed);
    close_server();
}

static void an_only_broker_disconnects_nobody(void **state)
{
    open_stable_cluster(1);
    struct client *producer = connect_producer(0, "librdkafka");
    brokers[0].epoch++;
    publish(1);
    call(producer, API_ADD_OFFSETS_TO_TXN, 0);
    run_ms(LONG_MS);
    assert_false(producer->closed);
    close_server(); /* while the timer runs */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_producer_that_is_idle_after_a_fencing_is_disconnected),
        cmocka_unit_test(a_producer_that_is_idle_before_the_fencing_is_disconnected_after_it),
        cmocka_unit_test(only_connections_from_soon_after_the_fencing_are_closed),
        cmocka_unit_test(a_producer_that_continues_stays_connected),
        cmocka_unit_test(other_clients_stay_connected),
        cmocka_unit_test(an_only_broker_disconnects_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
