#include "tests/sim/clients/habits.h"

#include "io/base/bytes.h"

static const struct habits librdkafka = {
    .name = "librdkafka",
    .software = "librdkafka",
    .produce_version = 10,
    .transaction_version = 1,
    .max_in_flight = 5,
    .later_response = LATER_IMPLIES_EARLIER,
    .drains = true,
    .races_with_old_leader = true,
    .expires_batches = true,
    .purges_retries = true,
    .repeats_on_connection = true,
};

static const struct habits others[] = {
    {.name = "Java",
     .software = "apache-kafka-java",
     .produce_version = 13,
     .transaction_version = 2,
     .max_in_flight = 5,
     .merges_partitions = true,
     .expires_batches = true},
    {.name = "Java with transaction.version 1",
     .software = "apache-kafka-java",
     .produce_version = 11,
     .transaction_version = 1,
     .max_in_flight = 5,
     .merges_partitions = true,
     .expires_batches = true},
    {.name = "franz-go",
     .software = "kgo",
     .produce_version = 13,
     .transaction_version = 2,
     .max_in_flight = 5,
     .later_response = LATER_IS_IGNORED,
     .merges_partitions = true,
     .drains = true,
     .pipelines_after_ack = true},
    {.name = "aiokafka", .produce_version = 7, .transaction_version = 1, .max_in_flight = 1, .merges_partitions = true},
};

/* librdkafka depends on the broker the most, so half of the producers are its. */
const struct habits *habits_draw(struct prng *prng)
{
    return prng_below(prng, 2) == 0 ? &librdkafka : &others[prng_below(prng, COUNT_OF(others))];
}
