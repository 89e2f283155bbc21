/* io/reactor/socket_health.h -- what the kernel knows about the network path of a connected socket.
 *
 * The other host's kernel acknowledges packets even while its process is slow, paused or not reading. Missing
 * acknowledgments therefore tell a broken network from a busy peer, which a request timeout cannot.
 *
 * Core: the shard that owns the socket. The calls are inline system calls. Source: tcp(7), TCP_INFO.
 */
#ifndef RINGMAIN_IO_REACTOR_SOCKET_HEALTH_H
#define RINGMAIN_IO_REACTOR_SOCKET_HEALTH_H

#include "io/reactor/io.h"

enum { IO_KEEPALIVE_MS = 1000 };

struct io_socket_health {
    bool is_unacknowledged; /* a retransmission or a keepalive probe has not been acknowledged */
    int64_t last_ack_ms;    /* how long ago any acknowledgment arrived */
    int64_t round_trip_ms;  /* smoothed, plus four times its variation */
};

/* Sends a keepalive probe after each IO_KEEPALIVE_MS of silence, so that a socket that only waits has something to be
 * acknowledged, too. */
void io_socket_keep_alive(struct io *io, io_socket socket);
struct io_socket_health io_socket_health(struct io *io, io_socket socket); /* all zero if the kernel does not say */
/* A FIN or a reset has arrived, even if bytes before it have not been read yet. */
bool io_socket_peer_has_closed(struct io *io, io_socket socket);

#endif
