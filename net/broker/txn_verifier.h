/* net/broker/txn_verifier.h -- has a transaction these partitions? Or: it shall have them. Asked of its coordinator,
 * wherever that is (KIP-890).
 *
 *   txn_ask_start -> the id's partition is led here -> its machine -----------------------------+-> done()
 *                 -> by another broker -> AddPartitionsToTxn, together with others' questions --+
 *
 * Core: control shard; the question may lie in the memory of a request that waits for it. Errors: Kafka's codes;
 * NETWORK_EXCEPTION: the coordinator may have done it. A coordinator that is too old to be asked agrees.
 * Rules: Kafka's AddPartitionsToTxnManager.
 */
#ifndef RINGMAIN_NET_BROKER_TXN_VERIFIER_H
#define RINGMAIN_NET_BROKER_TXN_VERIFIER_H

#include "core/sender/broker_sender.h"
#include "core/txn/txn.h"

struct control;

struct txn_ask {
    void (*done)(struct txn_ask *ask); /* may run inside txn_ask_start when the coordinator is here */
    /* Before done(): one of the partitions is refused while others may not be. NULL: there is only one. */
    void (*refused)(struct txn_ask *ask, int32_t index, int16_t error);
    struct txn_producer producer;
    const txn_asked_topic *topics; /* one partition each */
    int32_t count;
    bool adds;     /* else it is only looked at */
    int16_t error; /* in done(): of all partitions */

    int16_t _refusal; /* the same for all that are refused ... */
    int32_t _refused; /* ... so many; -1: they differ */
    struct txn_call _call;
    struct list _link;
};

struct txn_asks {
    struct control *control;
    struct broker_sender away;
};

void txn_asks_init(struct txn_asks *asks, struct control *control);
/* True: another broker is asked, done() comes later. */
bool txn_ask_start(struct txn_asks *asks, struct txn_ask *ask);

#endif
