/* What the two parts of the simulated network share: connections (sim_net.c) and listeners (sim_listen.c). */
#ifndef RINGMAIN_IO_SIM_SIM_NET_H
#define RINGMAIN_IO_SIM_SIM_NET_H

#include "io/sim/sim_inner.h"

enum { BLOCKED_RETRY_NS = 5000000 };

struct sim_socket {
    struct sim *sim;
    io_socket handle;
    struct sim_node *node;
    struct sim_shard *shard; /* NULL: closed, or its node is gone */
    struct sim_socket *peer; /* NULL: it has no way back any more */
    struct io_address name;
    struct io_address dialed; /* by the side that connected */
    uint16_t port;            /* to which the connection was made */
    struct sim_event pump;    /* the first of `coming` arrives; not planned while its way is blocked */
    uint8_t *in;
    size_t in_start, in_end, in_capacity;
    struct list coming; /* struct segment */
    size_t coming_bytes;
    int64_t coming_ns; /* of the last one: they stay in order */
    bool ended;        /* the peer has finished */
    bool broken, no_linger, keeps_alive;
    int64_t backoff_ns; /* before the next retransmission to it; 0: nothing was dropped */
    int64_t heard_ns;   /* when a segment last arrived, or the path was last seen to work */
    int64_t sent_ns;    /* when it last sent a segment */
    bool shut;          /* by this side */
    struct list link;   /* of shard->readable */
    bool is_readable;
    struct io_receiver *receiver;
    struct io_op *into;
    void *into_buffer;
    size_t into_length;
    struct io_send *send;
};

struct sim_socket *sim_socket_new(struct sim *sim, struct sim_shard *shard);

/* Nobody is left to close it: its peer gets a reset. */
void sim_socket_abandon(struct sim_socket *socket);

void sim_socket_reset(struct sim_socket *socket); /* this side of the connection, at once */

bool sim_is_blocked(const struct sim_node *from, const struct sim_node *to, uint16_t port);

/* sim_links.c */
struct sim_link *sim_link_to(const struct sim_socket *receiver); /* NULL: the bandwidth is unlimited */
size_t sim_link_segment_bytes(const struct sim_link *link);      /* what a connection may send in one turn */
int64_t sim_link_transmit(struct sim_link *link, size_t bytes, int64_t now_ns); /* returns when they have crossed */

void sim_listeners_turn(struct sim_shard *shard);
void sim_listeners_gone(struct sim_node *node);
int sim_listeners_count(const struct sim_node *node);

#endif
