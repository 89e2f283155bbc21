/* core/peer/node_link.h -- requests to one other node of the cluster: it is connected to when there is something to
 * ask.
 *
 *   node_link_ask -> [looks the name up] -> [connects] -> sent in order -> done(), with the answer or why there is none
 *
 * A connection that broke is made anew by the next request, and each request that was on its way is told so: it may
 * have been carried out. Nothing is asked twice by itself.
 *
 * Core: the shard that owns the io. Memory: struct node_link must stay until node_link_close has told. Errors:
 * ERR_NOT_FOUND: the name has no address; ERR_UNSUPPORTED: that node does not serve the API; else those of core/peer.
 */
#ifndef RINGMAIN_CORE_PEER_NODE_LINK_H
#define RINGMAIN_CORE_PEER_NODE_LINK_H

#include "core/peer/peer.h"

enum { NODE_LINK_HOST_SIZE = 256 };

/* A request and its answer, embedded by its user; zero-initialise. Until done() it belongs to the link. */
struct node_call {
    void (*done)(struct node_call *call); /* never inside node_link_ask */
    int16_t api_key;
    int16_t version_min;  /* below it the request would mean something else: ERR_UNSUPPORTED */
    int16_t version_max;  /* 0: the highest that both nodes know */
    int32_t timeout_ms;   /* without a byte of an answer the connection ends; 0: waits for ever */
    const void *request;  /* the API's struct; stays as it is until done() */
    struct arena *arena;  /* takes the answer */
    enum err err;         /* in done() */
    struct peer_call got; /* in done(), without an error: for peer_decode */
    struct list _link;
};

struct node_link {
    struct slice client_id;
    int32_t connect_timeout_ms;
    bool drops_unsent; /* as a peer's */

    struct io *_io;
    struct peer _peer;
    char _host[NODE_LINK_HOST_SIZE]; /* empty: nobody to ask */
    uint16_t _port;
    int64_t _life;
    struct list _waiting; /* not sent yet */
    struct list _failed;  /* their done() is due at the end of the turn */
    struct io_hook _hook;
    struct io_job _lookup;
    struct io_address _address;
    enum err _lookup_err;
    uint16_t _lookup_port;
    char _lookup_host[NODE_LINK_HOST_SIZE];
    bool _is_looking_up, _is_closing, _was_moved;
    void (*_closed)(struct node_link *link);
};

void node_link_init(struct node_link *link, struct io *io);
/* Who is asked from now on; at another address the connection to the old one ends, and with it what was on its way. */
void node_link_aim(struct node_link *link, struct slice host, uint16_t port);
/* Which life of that node is meant: a broker's epoch, a leader's. A connection to an earlier one ends as at another
 * address, since a machine that has lost power closes none. */
void node_link_mean(struct node_link *link, int64_t life);
void node_link_ask(struct node_link *link, struct node_call *call);
bool node_link_is_up(const struct node_link *link);
/* What that node has said of an API when it was connected to; highest -1: it does not serve it. */
void node_link_range(const struct node_link *link, int16_t api_key, int16_t *lowest, int16_t *highest);
/* Ends the connection; everything is told, then closed(), never inside. Afterwards it may be freed. */
void node_link_close(struct node_link *link, void (*closed)(struct node_link *link));
/* When its loop will not turn any more. */
void node_link_fini(struct node_link *link);

#endif
