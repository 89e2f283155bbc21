/* net/broker/forwardable.h -- the API versions that the active controller supports.
 *
 *   a response from the active controller -> the versions of that connection -> [changed] -> each data shard in turn
 *
 * A forwarded request travels unchanged, so for the FORWARDABLE rows of net/handlers/table.c a broker advertises only
 * the versions that both support. Before the first response, and while this node is the controller, its own versions
 * count.
 *
 * Core: control shard; forwardable_ranges of a data shard there. Rules: Kafka's
 * ForwardingManager.controllerApiVersions.
 */
#ifndef RINGMAIN_NET_BROKER_FORWARDABLE_H
#define RINGMAIN_NET_BROKER_FORWARDABLE_H

#include "core/peer/node_link.h"
#include "io/reactor/scatter.h"

struct control;

struct forwardable_ranges {
    bool is_known;
    struct {
        int16_t lowest, highest; /* highest -1: it does not serve this one */
    } of[PEER_APIS];             /* by API key */
};

struct forwardable {
    struct control *control;
    struct forwardable_ranges _latest, _published;
    struct io_call _call; /* goes from shard to shard */
    int _at;
    bool _is_in_flight;
};

/* The active controller has responded over this connection; NULL: it is this node. */
void forwardable_learn(struct forwardable *forwardable, const struct node_link *link);
bool forwardable_is_idle(const struct forwardable *forwardable);

#endif
