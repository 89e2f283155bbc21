/* tests/sim/clients/habits.h -- how the producers of real clients differ, as their sources say.
 *
 *   librdkafka  rdkafka_request.c, rdkafka_broker.c, rdkafka_partition.c, rdkafka_txnmgr.c
 *   Java 4.3    TransactionManager, RecordAccumulator
 *   franz-go    pkg/kgo/sink.go, broker.go
 *   aiokafka    producer/sender.py
 */
#ifndef RINGMAIN_TESTS_SIM_CLIENTS_HABITS_H
#define RINGMAIN_TESTS_SIM_CLIENTS_HABITS_H

#include "io/base/prng.h"

/* What it does with the response to a batch while an earlier one of the partition is not acknowledged. */
enum later_response {
    LATER_COUNTS_ALONE,    /* OUT_OF_ORDER_SEQUENCE_NUMBER is retried */
    LATER_IMPLIES_EARLIER, /* a success acknowledges the earlier batches, and that error bumps the epoch */
    LATER_IS_IGNORED,      /* the batch is sent again */
};

struct habits {
    const char *name;
    const char *software; /* its name in ApiVersions; NULL: it sends none */
    int16_t produce_version;
    int transaction_version; /* with 1 it adds partitions itself, and keeps its epoch across transactions */
    int max_in_flight;       /* batches of one partition */
    enum later_response later_response;
    bool merges_partitions;     /* into one request */
    bool drains;                /* after an error or a change of the leader, it waits for all batches in flight */
    bool races_with_old_leader; /* the next batch can go to the new leader before the one that has failed at the old */
    bool pipelines_after_ack;   /* only once this leader has acknowledged a batch */
    bool repeats_on_connection; /* an EndTxn that has timed out, before it reconnects (socket.max.fails=2) */
    bool expires_batches;       /* also those that it has sent; then it bumps its epoch */
    bool purges_retries;        /* an abort drops batches that wait for a retry, and their sequences are used again */
};

const struct habits *habits_draw(struct prng *prng);

#endif
