/* io/real/ktls.h -- io/reactor/socket_tls.h on Linux, for both event loop backends. */
#ifndef RINGMAIN_IO_REAL_KTLS_H
#define RINGMAIN_IO_REAL_KTLS_H

#include "io/reactor/socket_tls.h"

enum io_tls_support ktls_support(struct io *io);
enum err ktls_set_key(struct io *io, io_socket socket, const struct io_tls_key *key);
void ktls_send(struct io *io, struct io_send *send);
enum err ktls_send_control(struct io *io, io_socket socket, uint8_t type, struct slice content);

#endif
