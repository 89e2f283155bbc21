/* io/real/resolver.h -- io/reactor/lookup.h with getaddrinfo(3): one detached thread per running look-up.
 *
 * The entries belong to the process, as the state of the C library's resolver does. Nothing waits for a thread, so a
 * silent name server does not delay the end of a machine.
 */
#ifndef RINGMAIN_IO_REAL_RESOLVER_H
#define RINGMAIN_IO_REAL_RESOLVER_H

#include "io/reactor/lookup.h"

void resolver_lookup(struct io *io, const char *host, bool refreshes, struct io_lookup *lookup);

#endif
