/* net/broker/share/dead_letter_produce.h -- sends a batch of dead letters to the leader of its queue.
 *
 * It is a Produce with acks=all on the inter-broker listener, also when this broker is that leader, so it is validated
 * and authorized in the same way everywhere. A single node with a secured listener need not be able to log in to it,
 * so it handles the request without a connection. Nothing is retried here.
 *
 * Threads: started and completed on a data shard; the connections are the control shard's. Memory: the struct and its
 * slices are the caller's until done(). Errors: Kafka's codes. Kafka: ShareGroupDLQStateManager.
 */
#ifndef RINGMAIN_NET_BROKER_SHARE_DEAD_LETTER_PRODUCE_H
#define RINGMAIN_NET_BROKER_SHARE_DEAD_LETTER_PRODUCE_H

#include "io/reactor/scatter.h"
#include "net/broker/share/service.h"
#include "net/conn/local_request.h"

struct dead_letter_produce {
    void (*done)(struct dead_letter_produce *produce); /* never inside a call of this header */
    struct slice topic, records;
    struct uuid topic_id;
    int32_t partition, leader;
    int16_t error; /* in done() */

    struct share_service *_service;
    struct io_call _call;
    struct list _link;
    struct local_request _local;
    struct wire_writer _frame;
    struct io_msg _handled;
};

void dead_letter_produce_init(struct share_service *service);
void dead_letter_produce_start(struct share_shard *shard, struct dead_letter_produce *produce);
/* Asks for `topic` to be created. done() does not wait for that. */
void dead_letter_produce_create_topic(struct share_shard *shard, struct dead_letter_produce *produce);

#endif
