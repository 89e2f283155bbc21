/* The quota that the console offers for a client. */
#include "core/clients/client_quota.h"
#include "tests/support/test.h"

#include <stdio.h>

static void expect(struct client_load load, const char *expected)
{
    const struct client_quota quota = client_quota_for(&load);
    char text[128] = "";
    for (int i = 0; i < quota.count; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s=%g", i > 0 ? " " : "", quota.items[i].key,
                 quota.items[i].value);
    assert_string_equal(text, expected);
}

static void the_quota_cuts_the_largest_part_of_the_score(void **state)
{
    expect((struct client_load){.rates = {[CLIENT_BYTES_IN] = 3.2e6, [CLIENT_REQUESTS] = 50, [CLIENT_ERRORS] = 900},
                                .produces = true},
           "producer_byte_rate=300000");
    expect((struct client_load){.rates = {[CLIENT_BYTES_OUT] = 8e6}, .sent_bytes = 1e6, .fetched_bytes = 9e5},
           "consumer_byte_rate=800000");
    expect((struct client_load){.rates = {[CLIENT_BYTES_IN] = 1e6, [CLIENT_REQUESTS] = 25000}, .produces = true},
           "request_percentage=0.2 producer_byte_rate=100000");
    expect((struct client_load){.rates = {[CLIENT_NEW_CONNECTIONS] = 250, [CLIENT_REQUESTS] = 750}},
           "connection_creation_rate=20");
    expect((struct client_load){.rates = {[CLIENT_CREATED] = 35, [CLIENT_REQUESTS] = 35}},
           "request_percentage=0.0003 controller_mutation_rate=3");
}

static void byte_rates_are_not_offered_for_metadata_or_commits(void **state)
{
    expect((struct client_load){.rates = {[CLIENT_BYTES_OUT] = 9e7, [CLIENT_REQUESTS] = 150}, .sent_bytes = 9e7},
           "request_percentage=0.001");
    expect((struct client_load){.rates = {[CLIENT_BYTES_IN] = 9e7, [CLIENT_REQUESTS] = 150}},
           "request_percentage=0.001");
}

static void no_quota_is_offered_for_what_a_client_holds(void **state)
{
    expect((struct client_load){0}, "");
    expect((struct client_load){.rates = {[CLIENT_CONNECTIONS] = 5000, [CLIENT_REQUESTS] = 10}}, "");
    expect((struct client_load){.rates = {[CLIENT_UNSENT] = 6e7, [CLIENT_MEMORY] = 6e7}}, "");
}

static void a_flood_gets_its_quota_whatever_memory_it_holds(void **state)
{
    for (int shift = 0; shift < 32; shift++) {
        double held = 1U << shift;
        expect((struct client_load){.rates = {[CLIENT_BYTES_IN] = 2e7, [CLIENT_MEMORY] = held}, .produces = true},
               "producer_byte_rate=2e+06");
        expect(
            (struct client_load){.rates = {[CLIENT_BYTES_OUT] = 2e7, [CLIENT_MEMORY] = held, [CLIENT_UNSENT] = held}},
            "consumer_byte_rate=2e+06");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_quota_cuts_the_largest_part_of_the_score),
        cmocka_unit_test(byte_rates_are_not_offered_for_metadata_or_commits),
        cmocka_unit_test(no_quota_is_offered_for_what_a_client_holds),
        cmocka_unit_test(a_flood_gets_its_quota_whatever_memory_it_holds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
