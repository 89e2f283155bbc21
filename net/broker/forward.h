/* net/broker/forward.h -- forwards a client's request to the active controller in an Envelope with the client's
 * principal (KIP-590), and returns the response unchanged.
 *
 * The request is retried until a controller responds, but only while its client is connected and its own timeout has
 * not expired. Otherwise it could undo what the client has done since, such as re-create a topic that was deleted.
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
    /* Called with the client's error code if there is no response to pass on, and never inside forward_request.
     * NONE: this node has become the active controller and must handle the request itself. */
    void (*failed)(struct forward *forward, int16_t code);
    struct envelope_request envelope;
    struct channel_call call;
};

/* Either completes the request or calls failed(). */
void forward_request(struct forward *forward, struct request *request,
                     void (*failed)(struct forward *forward, int16_t code));

/* The same for an API whose response has a top-level error code. Instead of forwarding, it calls handle()
 * if this node is the active controller, or on a listener for controllers. */
void forward_or_handle(struct request *request, void (*handle)(struct request *request));

#endif
