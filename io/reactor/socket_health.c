#include "io/reactor/socket_health.h"

#include "io/reactor/backend.h"

void io_socket_keep_alive(struct io *io, io_socket socket)
{
    io->backend->keep_alive(io, socket);
}

struct io_socket_health io_socket_health(struct io *io, io_socket socket)
{
    return io->backend->socket_health(io, socket);
}

bool io_socket_peer_has_closed(struct io *io, io_socket socket)
{
    return io->backend->peer_has_closed(io, socket);
}
