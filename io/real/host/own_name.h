/* io/real/host/own_name.h -- under which name and addresses other machines know this one.
 *
 * Blocking: asks the resolver (files, DNS). Any thread; before the shards run.
 */
#ifndef RINGMAIN_IO_REAL_HOST_OWN_NAME_H
#define RINGMAIN_IO_REAL_HOST_OWN_NAME_H

#include "io/reactor/io.h"

enum { OWN_NAME_SIZE = 256 };

/* The canonical name, as Java's getCanonicalHostName. Where the machine's name does not resolve or is localhost: its
 * first address that is not loopback; a machine without any is "localhost". */
void own_name(char name[OWN_NAME_SIZE]);
/* Whether a socket may be bound to it: an address of this machine. */
bool own_address(const struct io_address *address);

#endif
