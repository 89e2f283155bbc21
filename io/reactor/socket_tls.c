#include "io/reactor/socket_tls.h"

#include "io/reactor/backend.h"

enum io_tls_support io_socket_tls_support(struct io *io)
{
    return io->backend->tls_support != NULL ? io->backend->tls_support(io) : IO_TLS_NONE;
}

enum err io_socket_tls_set_key(struct io *io, io_socket socket, const struct io_tls_key *key)
{
    return io->backend->tls_set_key(io, socket, key);
}

void io_socket_tls_send(struct io *io, struct io_send *send, io_socket socket)
{
    ASSERT(send->done != NULL && send->count >= 0);
    *send = (struct io_send){
        .done = send->done, .pieces = send->pieces, .count = send->count, ._socket = socket, ._io = io};
    io->backend->tls_send(io, send);
}

enum err io_socket_tls_send_control(struct io *io, io_socket socket, uint8_t type, struct slice content)
{
    return io->backend->tls_send_control(io, socket, type, content);
}
