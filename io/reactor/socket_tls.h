/* io/reactor/socket_tls.h -- lets the kernel encrypt what a connected socket sends (kTLS). Receiving is not affected.
 *
 * Core: the shard that owns the socket, while no send is in flight on it. All calls but io_socket_tls_send are inline
 * system calls. Source: Linux's Documentation/networking/tls.rst.
 */
#ifndef RINGMAIN_IO_REACTOR_SOCKET_TLS_H
#define RINGMAIN_IO_REACTOR_SOCKET_TLS_H

#include "io/reactor/io.h"

enum io_tls_support {
    IO_TLS_NONE,        /* the tls module is not loaded, or this is the simulator; no other call is allowed */
    IO_TLS_ONE_KEY,     /* a socket keeps its first key */
    IO_TLS_KEY_UPDATES, /* a TLS 1.3 key can be replaced */
};

enum io_tls_cipher { IO_TLS_AES_128_GCM, IO_TLS_AES_256_GCM, IO_TLS_CHACHA20_POLY1305 };

struct io_tls_key {
    uint16_t version; /* as in a hello */
    enum io_tls_cipher cipher;
    uint8_t key[32];
    uint8_t iv[12];    /* for AES-GCM in TLS 1.2: the salt, followed by the next explicit nonce */
    uint64_t sequence; /* of the next record */
};

enum io_tls_support io_socket_tls_support(struct io *io);
/* Sets the first key, which cannot be undone, or replaces it. After an error the socket sends as it did before. */
enum err io_socket_tls_set_key(struct io *io, io_socket socket, const struct io_tls_key *key) MUST_CHECK;
/* Takes the place of io_send once there is a key. It completes only when the socket is writable, also without pieces:
 * the kernel keeps a record that does not fit into the send buffer outside of TCP's queue, where a close drops it. */
void io_socket_tls_send(struct io *io, struct io_send *send, io_socket socket);
/* Sends a short record of another type than application data. ERR_AGAIN: the socket is full. */
enum err io_socket_tls_send_control(struct io *io, io_socket socket, uint8_t type, struct slice content) MUST_CHECK;

#endif
