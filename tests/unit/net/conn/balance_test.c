/* The spreading of connections over the two data shards of a simulated broker, whose kernel picks a shard at random. */
#include "net/conn/balance.h"
#include "tests/support/sim_broker.h"
#include "tests/support/test.h"

enum { CONNECTIONS = 12, SECOND = 1000000000 };

static struct sim_broker host;
static struct io_op connects[CONNECTIONS];

static void on_connected(struct io_op *op)
{
}

static void start_connecting(int first, int count)
{
    struct io_address address;
    sim_node_address(host.node, 9092, &address);
    for (int i = first; i < first + count; i++) {
        connects[i] = (struct io_op){.done = on_connected};
        io_connect(sim_broker_other_io(&host), &connects[i], &address);
    }
    sim_node_wake(host.other);
}

static void expect_connections(int total)
{
    sim_run_for(host.sim, SECOND / 10);
    int first = host.broker->shards[0].server.conn_count, second = host.broker->shards[1].server.conn_count;
    assert_int_equal(first + second, total);
    assert_true(abs(first - second) <= 1);
}

static void no_shard_gets_two_connections_more_than_another(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        sim_broker_open(&host, seed, NULL, 0);
        for (int i = 0; i < CONNECTIONS / 2; i++) {
            start_connecting(i, 1);
            expect_connections(i + 1);
        }
        start_connecting(CONNECTIONS / 2, CONNECTIONS / 2);
        expect_connections(CONNECTIONS);
        for (int i = 0; i < CONNECTIONS; i++) {
            if (i != 2 && i != 3) /* the second pair, one on each shard */
                io_close_socket(sim_broker_other_io(&host), (io_socket)connects[i].result);
        }
        expect_connections(2);
        start_connecting(4, 4);
        expect_connections(6);
        sim_broker_close(&host);
    }
}

/* sim_broker_close asserts that no socket and no memory is left. */
static void a_stop_waits_for_connections_that_are_between_two_shards(void **state)
{
    for (int steps = 0; steps < 60; steps += 2) {
        sim_broker_open(&host, (uint64_t)steps, NULL, 0);
        start_connecting(0, CONNECTIONS);
        for (int i = 0; i < steps; i++)
            sim_broker_turn(&host);
        sim_broker_close(&host);
    }
}

static void on_timer(struct io_timer *timer)
{
}

static void a_shard_that_does_not_take_its_connections_gets_no_more(void **state)
{
    struct conn_balance balance;
    struct io_timer timer = {.fire = on_timer};
    sim_broker_open(&host, 1, NULL, 0);
    struct io *own = sim_node_io(host.node, 0), *blocked = sim_node_io(host.node, 1);
    struct conn_server *server = &host.broker->shards[1].server;
    assert_int_equal(conn_balance_init(&balance, own), ERR_OK);
    for (int i = 0; i < 5; i++)
        assert_null(conn_balance_assign(&balance, own)); /* the other one does not listen yet */
    conn_balance_offer(&balance, blocked, server);
    assert_ptr_equal(conn_balance_assign(&balance, own), server);
    assert_int_equal(io_timer_start(own, &timer, io_now_ns(own) + 2 * CONN_BALANCE_STALL_NS), ERR_OK);
    sim_node_wake(host.node);
    sim_run_for(host.sim, SECOND);
    assert_null(conn_balance_assign(&balance, own));
    conn_balance_arrived(&balance, blocked);
    assert_ptr_equal(conn_balance_assign(&balance, own), server);
    conn_balance_fini(&balance, own);
    sim_broker_close(&host);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_shard_gets_two_connections_more_than_another),
        cmocka_unit_test(a_stop_waits_for_connections_that_are_between_two_shards),
        cmocka_unit_test(a_shard_that_does_not_take_its_connections_gets_no_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
