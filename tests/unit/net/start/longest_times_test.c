/* Goal: Long.MAX_VALUE, which operators write for "never", overflows no deadline.
 * Method: a whole simulated broker for each time setting of type long. An overflowed timer fires all the time. */
#include "tests/support/handler_test.h"

#include <stdio.h>

enum { TURNS_MAX = 100000 };

static void turn_within_limit(struct client *client)
{
    assert_true(handler.host.turns < TURNS_MAX);
    sim_broker_turn(&handler.host);
}

static bool is_long_time(const struct config_key *key)
{
    const char *unit = strrchr(key->name, '.');
    return key->type == CONFIG_LONG && key->doc != NULL &&
           (strcmp(unit, ".ms") == 0 || strcmp(unit, ".seconds") == 0) &&
           (key->check != CONFIG_RANGE || key->max >= (double)INT64_MAX);
}

static void produce_and_wait(const char *setting)
{
    const char *const settings[] = {"log.segment.bytes=1048576", "log.roll.ms=1", "log.retention.bytes=1",
                                    "log.retention.check.interval.ms=500", setting};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    struct io *io = sim_broker_other_io(&handler.host);
    assert_int_equal(client_open_on(&handler.client, io, turn_within_limit, SIM_BROKER_ADDRESS, 60000), ERR_OK);
    arena_init(&handler.arena, test_mem(), 1 << 20);
    bool is_policy = strstr(setting, "ringmain.policy.") == setting; /* it allows only an unlimited retention */
    struct topic topic = handler_topic("t", 1, is_policy ? "retention.ms=-1" : NULL);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
        client_pause(&handler.client, 1000);
    }
    handler_close(NULL);
}

static void every_time_setting_takes_the_largest_value(void **state)
{
    int count = 0;
    for (int i = 0; i < config_broker_key_count; i++) {
        char setting[200];
        if (!is_long_time(&config_broker_keys[i]))
            continue;
        snprintf(setting, sizeof setting, "%s=%lld", config_broker_keys[i].name, (long long)INT64_MAX);
        produce_and_wait(setting);
        count++;
    }
    assert_true(count >= 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_time_setting_takes_the_largest_value)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
