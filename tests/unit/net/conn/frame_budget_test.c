/* Requests that hold the memory for received requests do not keep out those that would free it, or other clients. */
#include "tests/unit/net/conn/fixture.h"

enum { LARGE_BYTES = 69000, THROTTLE_MS = 20000 };

static uint8_t bytes[1 << 20];

static void open_small_server(void)
{
    const char *const settings[] = {"queued.max.request.bytes=200000", "socket.request.max.bytes=150000"};
    open_server(1, settings, 2);
    sim_network(sim)->window_bytes = sizeof bytes;
}

static void send_frames(struct client *client, int16_t api_key, int count, size_t body_bytes)
{
    size_t length = 0;
    for (int i = 0; i < count; i++)
        length += make_frame(bytes + length, api_key, i, body_bytes);
    send_bytes(client, bytes, length);
    assert_false(client->sending);
    run_ms(50);
}

/* They stay unanswered, as with acks=all before the followers have fetched. One has the overdraft. */
static void fill_with_produce_requests(void)
{
    send_frames(connect_client(0), API_PRODUCE, 20, 16000);
    send_frames(connect_client(1), API_PRODUCE, 30, 500);
    assert_in_range(taken_count, 10, 49);
}

static void assert_is_read(struct client *client, int16_t api_key, size_t body_bytes)
{
    int before = taken_count;
    send_frames(client, api_key, 1, body_bytes);
    assert_int_equal(taken_count, before + 1);
    assert_true(taken[before]->header.api_key == api_key && body_is_right(taken[before], body_bytes));
}

static void answer_all(void)
{
    for (; taken_count > 0; run_ms(20))
        answer(0);
}

static void other_requests_are_read_while_small_produce_requests_fill_the_budget(void **state)
{
    open_small_server();
    fill_with_produce_requests();
    struct client *client = connect_client(2);
    int produce_count = taken_count;
    for (int i = 0; i < 30; i++) {
        assert_is_read(client, i % 3 == 0 ? API_HEARTBEAT : API_FETCH, i % 3 == 1 ? LARGE_BYTES : 100);
        if (i == 1)
            request_note_follower(taken[produce_count]);
        answer(produce_count);
    }
    answer_all();
    assert_int_equal(answers_of(&clients[0]) + answers_of(&clients[1]), 50);
    close_server();
}

static void waiting_fetches_of_consumers_leave_room_for_a_follower(void **state)
{
    open_small_server();
    struct client *follower = connect_client(2);
    assert_is_read(follower, API_FETCH, 100);
    request_note_follower(taken[0]);
    answer(0);
    fill_with_produce_requests();
    int produce_count = taken_count;
    for (int i = 3; i < CLIENTS_MAX; i++)
        send_frames(connect_client(i), API_FETCH, 1, 2 * LARGE_BYTES);
    assert_in_range(taken_count - produce_count, 1, CLIENTS_MAX - 4);
    assert_is_read(follower, API_FETCH, 2 * LARGE_BYTES);
    answer_all();
    close_server();
}

static void throttled_connections_keep_no_memory_that_others_wait_for(void **state)
{
    enum { THROTTLED_COUNT = 4, REQUEST_COUNT = 6 };
    open_small_server();
    for (int i = 0; i < THROTTLED_COUNT; i++) {
        assert_is_read(connect_client(i), API_PRODUCE, 100);
        request_mute(taken[0], THROTTLE_MS);
        answer(0);
    }
    for (int i = 0; i < THROTTLED_COUNT; i++)
        send_frames(&clients[i], API_PRODUCE, REQUEST_COUNT, LARGE_BYTES);
    struct client *other_client = connect_client(THROTTLED_COUNT);
    send_frames(other_client, API_PRODUCE, REQUEST_COUNT, LARGE_BYTES);
    for (int i = 0; i < 20; i++, run_ms(100))
        answer_all();
    assert_int_equal(answers_of(other_client), REQUEST_COUNT);
    for (int i = 0; i < THROTTLED_COUNT; i++)
        assert_in_range(answers_of(&clients[i]), 1, 3);
    run_ms(THROTTLE_MS);
    answer_all();
    for (int i = 0; i < THROTTLED_COUNT; i++)
        assert_int_equal(answers_of(&clients[i]), 1 + REQUEST_COUNT);
    close_server();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_requests_are_read_while_small_produce_requests_fill_the_budget),
        cmocka_unit_test(waiting_fetches_of_consumers_leave_room_for_a_follower),
        cmocka_unit_test(throttled_connections_keep_no_memory_that_others_wait_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
