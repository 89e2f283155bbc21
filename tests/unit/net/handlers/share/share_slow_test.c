/* Goal: the time for which a share consumer has asked to wait does not make its request slow. */
#include "core/metrics/slow_log.h"
#include "tests/support/share_test.h"

static int slow_fetch_count(void)
{
    int count = 0;
    for (int shard = 0; shard < handler.host.broker->data_shards; shard++) {
        const struct slow_log *log = handler.host.broker->shards[shard].metrics.slow;
        for (int i = 0; log != NULL && i < log->count; i++)
            count += log->requests[i].api_key == API_SHARE_FETCH;
    }
    return count;
}

static void an_idle_share_consumer_has_no_slow_requests(void **state)
{
    const char *settings[] = {"share.coordinator.state.topic.num.partitions=2", "ringmain.slow.request.ms=1000"};
    static struct share_test_member member;
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    struct topic topic = handler_topic("t", 1, NULL);
    share_test_initialize(&topic, 0, 1, 0);
    share_test_join(&member, "a", &topic, 1);
    member.request.max_wait_ms = 5000;
    int64_t begun_ns = io_now_ns(handler.client.io);
    for (int i = 0; i < 3; i++)
        assert_string_equal(share_test_fetch(&member), "");
    assert_true(io_now_ns(handler.client.io) - begun_ns >= 15000 * (int64_t)1000000);
    client_pause(&handler.client, 100);
    assert_int_equal(slow_fetch_count(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_idle_share_consumer_has_no_slow_requests, handler_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
