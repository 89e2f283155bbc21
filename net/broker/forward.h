/* net/broker/forward.h -- a client's request goes on to the active controller, in an Envelope with who the client is
 * (KIP-590), and the answer comes back as it is.
 *
 * Core: control shard. Memory: struct forward lies in the request's arena. Errors: see failed(). Rules: Kafka's
 * ForwardingManager and EnvelopeUtils.
 */
#ifndef RINGMAIN_NET_BROKER_FORWARD_H
#define RINGMAIN_NET_BROKER_FORWARD_H

#include "core/wire/messages.h"
#include "replication/cluster/controller_channel.h"
#include "net/conn/request.h"

struct forward {
    struct request *request;
    /* Where there is no answer to pass on: the client's code. NONE: this node has become the active controller, the
     * request is to be carried out here. Never inside forward_request. */
    void (*failed)(struct forward *forward, int16_t code);
    struct envelope_request envelope;
    struct channel_call call;
};

/* The request is finished, or failed() comes. */
void forward_request(struct forward *forward, struct request *request,
                     void (*failed)(struct forward *forward, int16_t code));

/* The same for an API whose answer has an error code of its own and that has nothing to do here: handle() is called
 * where this node is the active controller, or on a listener for controllers. */
void forward_or_handle(struct request *request, void (*handle)(struct request *request));

#endif
