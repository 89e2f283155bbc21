/* net/broker/txn_verifier.h -- verifies with a transaction's coordinator that the transaction includes some partitions,
 * or adds them to it (KIP-890).
 *
 *   txn_verifier_start -> this broker is the coordinator -> its state machine ----------+-> done()
 *                      -> another one is -> AddPartitionsToTxn, batched with others ----+
 *
 * Core: control shard. Memory: the caller's, until done(). Errors: Kafka's codes; after NETWORK_EXCEPTION the
 * partitions may have been added. It succeeds if the coordinator is too old to support the request.
 * Rules: Kafka's AddPartitionsToTxnManager.
 */
#ifndef RINGMAIN_NET_BROKER_TXN_VERIFIER_H
#define RINGMAIN_NET_BROKER_TXN_VERIFIER_H

#include "core/sender/broker_sender.h"
#include "core/txn/txn.h"

struct control;

struct txn_verification {
    void (*done)(struct txn_verification *entry); /* may run inside txn_verifier_start when the coordinator is here */
    /* Before done(): one of the partitions is refused while others may not be. NULL: there is only one. */
    void (*refused)(struct txn_verification *entry, int32_t index, int16_t error);
    struct txn_producer producer;
    const txn_asked_topic *topics; /* one partition each */
    int32_t count;
    bool adds;     /* false: it only verifies */
    int16_t error; /* in done(): of all partitions */

    int16_t _refusal; /* the error of the last refused partition */
    int32_t _refused; /* how many were refused; -1: their errors differ */
    struct txn_call _call;
    struct list _link;
};

struct txn_verifier {
    struct control *control;
    struct broker_sender sender;
};

void txn_verifier_init(struct txn_verifier *verifier, struct control *control);
/* True: the request goes to another broker, and done() runs later. */
bool txn_verifier_start(struct txn_verifier *verifier, struct txn_verification *entry);

#endif
