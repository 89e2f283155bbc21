/* replication/cluster/controller_registration.h -- registers this controller's endpoints and supported features with
 * the active controller (KIP-919), and repeats that until the metadata contains the registration.
 *
 * Core: control shard. Memory: a few KiB while a request is in flight. Rules: Kafka's ControllerRegistrationManager.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_CONTROLLER_REGISTRATION_H
#define RINGMAIN_REPLICATION_CLUSTER_CONTROLLER_REGISTRATION_H

#include "core/wire/messages.h"
#include "replication/cluster/controller_channel.h"

struct controller_registrar {
    struct controller_channel *channel;
    const struct controller_registration_request *request; /* NULL: this node has no controller listener */
    struct channel_call _call;
    struct arena _arena;
    struct io_timer _retry;
    bool _is_in_flight;
};

/* There is a new image, or `request` was set. */
void controller_registrar_apply(struct controller_registrar *registrar, const struct image *image);
void controller_registrar_stop(struct controller_registrar *registrar); /* together with the channel */

#endif
