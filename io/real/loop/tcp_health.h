/* io/real/loop/tcp_health.h -- io/reactor/socket_health.h on Linux. */
#ifndef RINGMAIN_IO_REAL_LOOP_TCP_HEALTH_H
#define RINGMAIN_IO_REAL_LOOP_TCP_HEALTH_H

#include "io/reactor/socket_health.h"

void tcp_health_keep_alive(struct io *io, io_socket socket);
struct io_socket_health tcp_health_read(struct io *io, io_socket socket);
bool tcp_health_peer_has_closed(struct io *io, io_socket socket);

#endif
