/* net/start/initial_users.h -- ringmain.initial.scram.users: the SCRAM users that a new cluster begins with, like those
 * of `ringmain format --add-scram`, for nodes that format themselves.
 *
 * Blocks while it hashes passwords. Memory: the arena. Errors: `why` names the key, and never contains a secret.
 */
#ifndef RINGMAIN_NET_START_INITIAL_USERS_H
#define RINGMAIN_NET_START_INITIAL_USERS_H

#include "core/config/config.h"
#include "core/meta/record.h"
#include "io/reactor/io.h"

/* Appends a record for each user. The records point into the configuration. */
enum err initial_users_read(struct io *io, const struct broker_config *config, struct arena *arena,
                            struct meta_records *records, char why[512]) MUST_CHECK;

#endif
