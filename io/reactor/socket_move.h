/* io/reactor/socket_move.h -- moves an accepted socket to another shard of the same node.
 *
 * The shard that has accepted it starts no operation on it, and sends it in a message. Until the receiver adopts it,
 * a cutoff (cutoff.h) treats it as the sender's. Core: the receiving shard. */
#ifndef RINGMAIN_IO_REACTOR_SOCKET_MOVE_H
#define RINGMAIN_IO_REACTOR_SOCKET_MOVE_H

#include "io/reactor/io.h"

/* The socket is this shard's afterwards. False: it must be closed, because of a cutoff or for lack of memory. */
bool io_socket_adopt(struct io *io, int from_shard, io_socket socket) MUST_CHECK;

#endif
