/* Goal: during a cutoff a listener's port refuses connections, and afterwards the same port serves them again. */
#include "io/reactor/cutoff.h"
#include "tests/unit/io/reactor/turning.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

static int open_count; /* of the accepted connections, those that could be read from */

static void count_and_close(struct io_listener *listener, io_socket socket, const struct io_address *peer)
{
    struct pollfd hangup = {.fd = socket, .events = POLLRDHUP};
    open_count += poll(&hangup, 1, 0) == 0;
    io_close_socket(listener->_io, socket);
}

/* -1: it is refused. */
static int connect_to(uint16_t port)
{
    struct sockaddr_in name = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    if (connect(fd, (struct sockaddr *)&name, sizeof name) == 0 || errno != ECONNREFUSED)
        return fd;
    close(fd);
    return -1;
}

static bool is_refused(uint16_t port)
{
    int fd = connect_to(port);
    if (fd >= 0)
        close(fd);
    return fd < 0;
}

static void expect_usable_connection(struct machine *machine, uint16_t port)
{
    enum { PAUSE_US = 10000 };
    int fd = connect_to(port), before = open_count;
    assert_true(fd >= 0);
    for (int64_t waited_ns = 0; open_count == before; waited_ns += PAUSE_US * INT64_C(1000)) {
        assert_true(waited_ns < turning_limit_ns());
        usleep(PAUSE_US);
        machine_turn(machine, false);
    }
    close(fd);
}

static void turn_until_refusal_is(struct machine *machine, uint16_t port, bool wanted)
{
    enum { PAUSE_US = 10000 };
    for (int64_t waited_ns = 0; is_refused(port) != wanted; waited_ns += PAUSE_US * INT64_C(1000)) {
        assert_true(waited_ns < turning_limit_ns());
        usleep(PAUSE_US);
        machine_turn(machine, false);
    }
}

/* Linux releases a port that it has chosen itself, so this is the harder case. */
static void a_cutoff_refuses_connections_until_it_ends(void **state)
{
    enum { SEVERAL_TICKS_US = 350000 };
    struct machine *machine = turning_open();
    struct io *io = machine_io(machine, 0);
    struct turning_pair pair = {.listener = {.accepted = count_and_close, .stopped = turning_stopped}};
    struct io_address address;
    assert_true(io_address_parse("127.0.0.1", 0, &address));
    assert_int_equal(io_listen(io, &pair.listener, &address, &(struct io_listen_options){.backlog = 128}), ERR_OK);
    assert_int_equal(io_cutoff_add_listener(io, &pair.listener, false), ERR_OK);
    for (int round = 0; round < 2; round++) {
        io_cutoff_set_policy(io, (struct io_cutoff_policy){.is_forced = true});
        turn_until_refusal_is(machine, pair.listener.port, true);
        usleep(SEVERAL_TICKS_US);
        io_cutoff_set_policy(io, (struct io_cutoff_policy){0});
        turn_until_refusal_is(machine, pair.listener.port, false);
        expect_usable_connection(machine, pair.listener.port);
    }
    io_listen_stop(io, &pair.listener);
    turning_until(machine, &pair.stopped);
    machine_close(machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_cutoff_refuses_connections_until_it_ends)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
