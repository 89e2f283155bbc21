/* Goal: on the real kernel, names resolve without blocking, the dialer finds the address that listens, and a peer that
 * does not read is not taken for a broken network. Method: loopback connections of a machine in the test's thread. */
#include "io/stream/dialer.h"
#include "tests/unit/io/reactor/turning.h"

#define MS ((int64_t)1000000)

static struct machine *machine;
static struct io *io;
static struct io_listener listener;
static io_socket accepted_socket;
static struct stream stream;
static struct dialer dialer;
static enum err dial_err;
static bool is_accepted, is_dialed, is_stopped, is_sent;

static void accepted(struct io_listener *self, io_socket socket, const struct io_address *peer)
{
    if (is_accepted) /* a second attempt, on a very slow machine */
        io_close_socket(io, socket);
    else
        accepted_socket = socket;
    is_accepted = true;
}

static void stopped(struct io_listener *self)
{
    is_stopped = true;
}

static void dialed(struct dialer *self, enum err err)
{
    dial_err = err;
    is_dialed = true;
}

static void sent(struct io_send *send)
{
    is_sent = true;
}

static void pass_ms(int ms)
{
    usleep((useconds_t)ms * 1000);
    machine_turn(machine, false);
}

static void turn_until(const bool *flag)
{
    int64_t until_ns = io_now_ns(io) + turning_limit_ns();
    while (!*flag && io_now_ns(io) < until_ns)
        pass_ms(1);
    assert_true(*flag);
}

static enum err dial(const char *host, uint16_t port)
{
    static struct stream_endpoint endpoint;
    assert_true(stream_endpoint_set(&endpoint, slice_from_string(host), port));
    is_dialed = false;
    dialer_start(&dialer, &endpoint, &stream);
    assert_false(is_dialed);
    turn_until(&is_dialed);
    return dial_err;
}

static int open_all(void **state)
{
    struct io_address address;
    machine = turning_open();
    io = machine_io(machine, 0);
    accepted_socket = IO_NONE;
    is_accepted = is_stopped = is_sent = false;
    listener = (struct io_listener){.accepted = accepted, .stopped = stopped};
    assert_true(io_address_parse("127.0.0.1", 0, &address));
    assert_int_equal(io_listen(io, &listener, &address, &(struct io_listen_options){.backlog = 8}), ERR_OK);
    dialer_init(&dialer, io, dialed);
    machine_turn(machine, false);
    return 0;
}

static int close_all(void **state)
{
    stream_close(&stream);
    io_close_socket(io, accepted_socket);
    io_listen_stop(io, &listener);
    turn_until(&is_stopped);
    dialer_fini(&dialer);
    machine_close(machine);
    return 0;
}

static void a_name_is_resolved_and_connected_to(void **state)
{
    assert_int_equal(dial("localhost", listener.port), ERR_OK);
    assert_false(dialer.address.is_ipv6);
    turn_until(&is_accepted);
    assert_false(stream_peer_has_closed(&stream));
    io_shutdown(io, accepted_socket);
    for (int i = 0; i < 1000 && !stream_peer_has_closed(&stream); i++)
        pass_ms(1);
    assert_true(stream_peer_has_closed(&stream));
}

static void a_name_that_is_not_valid_does_not_resolve(void **state)
{
    assert_int_equal(dial("two..dots", listener.port), ERR_UNKNOWN_HOST); /* no name server is asked for it */
    assert_false(stream_is_open(&stream));
}

static void a_peer_that_does_not_read_does_not_stall_the_stream(void **state)
{
    enum { CHECKS = 16, CHECK_MS = 250 };
    static uint8_t bytes[32 << 20];
    struct io_piece piece = {.data = bytes, .length = sizeof bytes};
    struct io_send send = {.done = sent, .pieces = &piece, .count = 1};
    assert_int_equal(dial("127.0.0.1", listener.port), ERR_OK);
    stream_watch(&stream);
    stream_send(&stream, &send);
    for (int i = 0; i < CHECKS; i++) {
        pass_ms(CHECK_MS);
        assert_false(stream_is_stalled(&stream));
    }
    assert_false(is_sent);
    stream_shutdown(&stream);
    turn_until(&is_sent);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, open_all, close_all)
    const struct CMUnitTest tests[] = {
        TEST(a_name_is_resolved_and_connected_to),
        TEST(a_name_that_is_not_valid_does_not_resolve),
        TEST(a_peer_that_does_not_read_does_not_stall_the_stream),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
