/* core/peer/node_link.h -- requests to one other node of the cluster, over a connection opened on demand.
 *
 *   node_link_request -> [resolves] -> [connects] -> sent in order -> done(), with the response or an error
 *
 * A broken connection is opened again by the next request, and each request that was in flight fails: it may have been
 * carried out. Nothing is retried here. A link
 *   - tries all addresses of a name, and the last known ones while the name does not resolve (io/stream/dialer.h);
 *   - closes a connection that has reached another node or cluster, and resolves the name again (core/peer/peer.h);
 *   - fails its requests with ERR_STALLED about two seconds after the network stops delivering (io/stream/stream.h),
 *     and connects again within 300 ms of its repair, provided that a request is waiting;
 *   - discards unsent bytes when a connection ends, so that a request that has failed is not delivered later;
 *   - logs its failures (core/peer/link_log.h): its users need not.
 *
 * Core: the shard that owns the io. Memory: struct node_link must stay until node_link_close has completed. Errors:
 * ERR_NOT_FOUND: the link has no target; ERR_UNSUPPORTED: that node does not serve the API; else those of core/peer.
 */
#ifndef RINGMAIN_CORE_PEER_NODE_LINK_H
#define RINGMAIN_CORE_PEER_NODE_LINK_H

#include "core/peer/link_log.h"
#include "core/peer/peer.h"

enum { NODE_LINK_HOST_SIZE = IO_HOST_SIZE };

/* A request and its response, embedded by its user; zero-initialise. Until done() it belongs to the link. */
struct node_call {
    void (*done)(struct node_call *call); /* never inside node_link_request */
    int16_t api_key;
    int16_t version_min;   /* below it the request would mean something else: ERR_UNSUPPORTED */
    int16_t version_max;   /* 0: the highest that both nodes know */
    int32_t timeout_ms;    /* without a byte of a response the connection ends; 0: waits for ever */
    int32_t extra_wait_ms; /* as a peer_call's */
    const void *request;   /* the API's struct; stays as it is until done() */
    struct arena *arena;   /* takes the response */
    enum err err;          /* in done() */
    struct peer_call got;  /* in done(), without an error: for peer_decode */
    struct list _link;
    struct node_link *_owner;
};

struct node_target {
    int32_t node_id;        /* negative: any node, as at a bootstrap server */
    const char *cluster_id; /* outlives the link; NULL: not known yet */
    struct slice host;      /* copied; empty: there is no target */
    uint16_t port;
    enum stream_security security; /* as that node has registered it */
};

struct node_link {
    struct slice client_id;
    int32_t connect_timeout_ms, secure_timeout_ms; /* as a peer's */
    const char *purpose;                           /* for the log, such as "replica-fetcher" */
    const struct peer_security *security;          /* as a peer's */
    bool drops_unsent, detects_stalls;             /* as a peer's; both are on after node_link_init */
    bool is_searching;                             /* the target is a guess, so its failures are not logged */

    struct io *_io;
    struct peer _peer;
    struct stream_endpoint _endpoint;
    int32_t _node_id;
    const char *_cluster_id;
    int64_t _epoch;
    struct list _waiting; /* not sent yet */
    struct list _failed;  /* their done() is due at the end of the turn */
    struct io_hook _hook;
    struct link_log _log;
    struct io_timer _recheck; /* after a warning: connects without a request, to log the recovery */
    int64_t _name_checked_ns;
    bool _has_lost_call; /* with the connection that is ending */
    bool _is_closing, _was_moved;
    void (*_closed)(struct node_link *link);
};

void node_link_init(struct node_link *link, struct io *io);
/* If the address changes, the connection is closed and the requests in flight fail. */
void node_link_set_target(struct node_link *link, const struct node_target *target);
/* The same for any node. */
void node_link_aim(struct node_link *link, struct slice host, uint16_t port);
/* A response has shown that the connection leads to another node or cluster: it is closed, and the next one prefers
 * another address of the name. */
void node_link_reject(struct node_link *link);
/* The node is of no help now. If its name has other addresses, the connection is closed and the next one is tried. */
void node_link_rotate(struct node_link *link);
/* The broker epoch or leader epoch of the node. A connection from an earlier epoch is closed, because a machine that
 * has lost power does not close its connections. */
void node_link_set_epoch(struct node_link *link, int64_t epoch);
void node_link_request(struct node_link *link, struct node_call *call);
/* All requests fail, and none is delivered later. A TLS handshake or a login continues, for the next request,
 * before which the target has to be set again. */
void node_link_cancel(struct node_link *link);
bool node_link_is_securing(const struct node_link *link); /* as peer_is_securing */
bool node_link_is_up(const struct node_link *link);
bool node_link_is_verified(const struct node_link *link);         /* it is up, and the node has confirmed its id */
bool node_link_serves_idle_fetches(const struct node_link *link); /* it is up, and the node has said so */
bool node_link_is_off(const struct node_link *link); /* it has no connection, and is not opening or closing one */
/* What that node has said of an API when it was connected to; highest -1: it does not serve it. */
void node_link_range(const struct node_link *link, int16_t api_key, int16_t *lowest, int16_t *highest);
/* Closes the connection. Later all calls complete, and then closed() runs, which may free the link. */
void node_link_close(struct node_link *link, void (*closed)(struct node_link *link));
/* When its loop will not turn any more. */
void node_link_fini(struct node_link *link);

#endif
