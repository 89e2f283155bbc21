#include "core/shard/shard_data.h"
#include "core/partition/throttle.h"
#include "tests/support/test.h"

#define SECOND ((int64_t)1000000000)

static void bytes_pass_at_the_rate(void **state)
{
    struct throttle throttle = {0};
    int64_t now_ns = 5 * SECOND, passed = 0;
    while (now_ns < 25 * SECOND) {
        int64_t wait_ns = throttle_wait_ns(&throttle, 1000, now_ns);
        if (wait_ns == 0) {
            throttle_count(&throttle, 700, true);
            passed += 700;
        }
        now_ns += wait_ns;
    }
    assert_in_range(passed, 20000, 22000);
}

static void one_that_was_idle_has_no_more_than_a_second(void **state)
{
    struct throttle throttle = {0};
    assert_int_equal(throttle_wait_ns(&throttle, 1000, SECOND), 0);
    assert_int_equal(throttle_wait_ns(&throttle, 1000, 1000 * SECOND), 0);
    throttle_count(&throttle, 1500, true);
    assert_in_range(throttle_wait_ns(&throttle, 1000, 1000 * SECOND), SECOND / 2, SECOND / 2 + 10);
    assert_int_equal(throttle_wait_ns(&throttle, 1000000, 1000 * SECOND), 0); /* another rate */
}

/* An hour above the rate, all in sync; then one falls behind. */
static void what_replicas_in_sync_take_is_not_owed_by_others(void **state)
{
    struct throttle throttle = {0};
    int64_t now_ns = SECOND;
    for (int i = 0; i < 3600; i++, now_ns += SECOND) {
        assert_in_range(throttle_wait_ns(&throttle, 1000, now_ns), 0, SECOND);
        throttle_count(&throttle, 50000, false);
    }
    assert_int_equal(throttle_wait_ns(&throttle, 1000, now_ns + 2 * SECOND), 0);
    throttle_count(&throttle, 50000, true);
    throttle_count(&throttle, 50000, false); /* nor is what others owe forgotten */
    assert_int_equal(throttle_wait_ns(&throttle, 1000, now_ns + 42 * SECOND), SECOND);
}

static bool is_named(const char *list, int32_t partition, int32_t broker)
{
    const struct config_setting setting = {.name = "leader.replication.throttled.replicas", .value = list};
    const struct image_topic topic = {.overrides = &setting, .override_count = 1};
    assert_false(throttle_names(&topic, "follower.replication.throttled.replicas", partition, broker));
    return throttle_names(&topic, setting.name, partition, broker);
}

static void a_topic_names_replicas_by_partition_and_broker(void **state)
{
    assert_true(is_named("*", 3, 1));
    assert_true(is_named("0:1, 3:1,3:2", 3, 2));
    assert_true(is_named("0:1, 3:1,3:2", 3, 1));
    assert_false(is_named("0:1, 3:1,3:2", 0, 2));
    assert_false(is_named("13:1", 3, 1));
    assert_false(is_named("3:11", 3, 1));
    assert_false(is_named("", 0, 0));
}

/* Two partitions of four are behind here: the shard that has both gets nearly all, one with none a little. */
static void a_shard_has_the_part_of_its_replicas_that_are_behind(void **state)
{
    enum { SHARDS = 4, US = 1, RATE = 1000000 };
    int32_t replicas[] = {2, US}, behind[] = {2};
    struct image_partition partitions[4];
    struct config_setting setting = {.name = throttle_keys[THROTTLE_TAKES], .value = "*"};
    struct image_topic topic = {.id = {{7}}, .overrides = &setting, .override_count = 1, .partition_count = 4};
    struct image_topic *topics[] = {&topic};
    struct image image = {.node_id = US, .topic_count = 1, .offset = 5};
    double sum = 0;
    for (int i = 0; i < 4; i++)
        partitions[i] = (struct image_partition){.leader = 2,
                                                 .replicas = replicas,
                                                 .replica_count = 2,
                                                 .isr = i < 2 ? behind : replicas,
                                                 .isr_count = i < 2 ? 1 : 2};
    topic.partitions = partitions;
    image.topics = topics;
    for (int shard = 0; shard < SHARDS; shard++) {
        struct throttle throttle = {0}, gives = {0};
        throttle_read_part(&throttle, THROTTLE_TAKES, &image, shard, SHARDS);
        throttle_read_part(&gives, THROTTLE_GIVES, &image, shard, SHARDS);
        int own = (partition_shard(topic.id, 0, SHARDS) == shard) + (partition_shard(topic.id, 1, SHARDS) == shard);
        assert_in_range((int64_t)(throttle.part * 100), own * 44, own * 44 + 5);
        assert_int_equal((int64_t)(gives.part * 100), 25);
        assert_int_equal(throttle_wait_ns(&throttle, RATE, SECOND), 0);
        throttle_count(&throttle, (uint64_t)(throttle.part * RATE * 2), true);
        assert_in_range(throttle_wait_ns(&throttle, RATE, SECOND), SECOND * 99 / 100, SECOND);
        sum += throttle.part;
    }
    assert_in_range((int64_t)(sum * 1000 + 0.5), 1000, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_pass_at_the_rate),
        cmocka_unit_test(one_that_was_idle_has_no_more_than_a_second),
        cmocka_unit_test(what_replicas_in_sync_take_is_not_owed_by_others),
        cmocka_unit_test(a_shard_has_the_part_of_its_replicas_that_are_behind),
        cmocka_unit_test(a_topic_names_replicas_by_partition_and_broker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
