/* replication/cluster/controller_channel.h -- carries this broker's requests to the active controller.
 *
 *   controller_channel_send -> this node is the active controller -> executed here (controller_call.h)
 *                           -> another node is                    -> sent to its controller listener
 *                           -> no controller, the connection fails, or NOT_CONTROLLER -> retried, in order
 *                        -> done()
 *
 * Each queue has its own connection with one request in flight, so that a heartbeat never waits behind the creation of
 * a topic. A retried request may have been executed before; the requests of brokers are idempotent.
 *
 * Core: control shard; a data shard posts an io_call there first. Memory: a call belongs to the channel until done(),
 * and its request must not change until then. Errors: ERR_TIMEOUT; ERR_CANCELED: this node is stopping;
 * ERR_UNSUPPORTED: the controller does not serve the API; ERR_NO_MEMORY; ERR_EXISTS: the request is an Envelope, and
 * this node has become the active controller. Kafka's error codes are in the response.
 * Rules: Kafka's NodeToControllerRequestThread.
 */
#ifndef RINGMAIN_NET_BROKER_CHANNEL_H
#define RINGMAIN_NET_BROKER_CHANNEL_H

#include "core/peer/node_link.h"
#include "replication/cluster/controller_call.h"

/* Embedded by its user; zero-initialise. */
struct channel_call {
    void (*done)(struct channel_call *call); /* never inside controller_channel_send */
    int16_t api_key;
    int32_t timeout_ms;  /* of all attempts together; 0: no limit */
    const void *request; /* the API's struct */
    struct arena *arena; /* takes the response */
    enum err err;        /* in done() */

    void *_response;
    int64_t _until_ns; /* INT64_MAX: no limit */
    struct channel_queue *_queue;
    struct list _link;
};

enum { CHANNEL_LIFECYCLE, CHANNEL_PARTITIONS, CHANNEL_DIRECTORIES, CHANNEL_CLIENTS, CHANNEL_OTHERS, CHANNEL_QUEUES };

struct channel_queue {
    struct controller_channel *channel;
    struct node_link link;
    struct list waiting;         /* the first is sent next */
    struct channel_call *open;   /* NULL: none is in flight */
    struct node_call remote;     /* executes `open` on another node */
    struct controller_call here; /* executes it on this node */
    struct arena arena;          /* for one attempt */
    int64_t pause_until_ns;
    bool was_used, is_remote, is_closed; /* is_remote: `open` was sent to another node */
};

struct controller_channel {
    const struct cluster_node *node;
    struct active_controller *active;
    /* How this node executes an API while it is the active controller; NULL: it cannot. Set before the first call. */
    const struct controller_api *(*find_api)(int16_t api_key);
    /* Optional: the active controller has responded over `link`, which is NULL if it is this node. */
    void (*responded)(struct controller_channel *channel, const struct node_link *link);
    struct channel_queue queues[CHANNEL_QUEUES];
    struct io_timer timer; /* runs while a call waits for a controller */
    struct io_hook hook;
    struct metadata_watcher watcher;
    bool is_stopping;
};

void controller_channel_init(struct controller_channel *channel, const struct cluster_node *node,
                             struct active_controller *active);
void controller_channel_send(struct controller_channel *channel, struct channel_call *call);
/* Between controller_channel_send and done(): its time is over now, so it is neither sent nor retried any more. done()
 * follows, never inside this call; the controller may have executed the request already. */
void channel_call_cancel(struct channel_call *call);
/* In done() or later, without an error: the API's response struct, which points into the call's arena. */
void channel_call_decode(const struct channel_call *call, void *response);
void controller_channel_stop(struct controller_channel *channel); /* cancels every call, later ones too */
bool controller_channel_is_stopped(const struct controller_channel *channel);
void controller_channel_fini(struct controller_channel *channel); /* when its event loop will not run again */

#endif
