/* io/reactor/lookup.h -- host name look-ups that block neither the event loop, nor file work, nor each other.
 *
 * A node keeps one entry per name, shared by all its shards. At most one look-up per name runs at a time, on a thread
 * of its own. A failed look-up leaves the addresses of the last successful one in place.
 *
 * There is no completion callback: getaddrinfo(3) cannot be canceled, so a caller that owned a look-up could neither
 * time out nor shut down before the name server's own timeout. Callers read the entry again after a short timer.
 *
 * Core: any shard. Memory: the backend's; the entry that was used least recently is dropped at IO_LOOKUP_NAMES_MAX.
 */
#ifndef RINGMAIN_IO_REACTOR_LOOKUP_H
#define RINGMAIN_IO_REACTOR_LOOKUP_H

#include "io/reactor/io.h"

enum {
    IO_HOST_SIZE = 256,           /* a DNS name has at most 253 characters */
    IO_LOOKUP_ADDRESSES_MAX = 32, /* of one name; a name with more has the first 32 that the resolver returns */
    IO_LOOKUP_NAMES_MAX = 1024,
};

/* Without ports or duplicates. IPv4 comes first, and the order does not follow the name server's rotation. */
struct io_addresses {
    int count;
    struct io_address items[IO_LOOKUP_ADDRESSES_MAX];
};

struct io_lookup {
    bool is_running;
    int64_t started_ns; /* of the newest look-up; 0: there was none */
    enum err err;       /* of the newest finished one: ERR_UNKNOWN_HOST, ERR_DNS_FAILED, or a shortage */
    struct io_addresses addresses;
};

/* Reads the entry. A numeric host is its own only address. */
void io_lookup_read(struct io *io, const char *host, struct io_lookup *lookup);
/* The same after starting a look-up, unless one is running or was started within the last 100 ms. */
void io_lookup_refresh(struct io *io, const char *host, struct io_lookup *lookup);

int io_address_compare(const struct io_address *a, const struct io_address *b);                /* ignores the ports */
int io_addresses_find(const struct io_addresses *addresses, const struct io_address *address); /* -1: not there */

/* ---- for backends ------------------------------------------------------------------------------------------------ */

void io_addresses_add(struct io_addresses *addresses, const struct io_address *address);
/* Marks the entry as running if a look-up is due. False: none is. */
bool io_lookup_begin(struct io_lookup *lookup, int64_t now_ns);
void io_lookup_finish(struct io_lookup *lookup, enum err err, const struct io_addresses *found);

#endif
