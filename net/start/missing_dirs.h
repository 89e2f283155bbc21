/* net/start/missing_dirs.h -- whether a log directory that this broker once registered is still missing.
 *
 * A start compares log.dirs with the local metadata image, which after a crash may be older than the last registration.
 * While a directory counts as missing, the broker creates no replica that it may have held. So a broker of a cluster
 * reviews that finding when it has caught up with the controller, before it opens its logs.
 *
 * Core: control shard. Memory: none. Errors: none.
 */
#ifndef RINGMAIN_NET_START_MISSING_DIRS_H
#define RINGMAIN_NET_START_MISSING_DIRS_H

#include "core/dirs/log_dirs.h"
#include "core/meta/image.h"

/* Whether the missing directory is not expected back: the broker has one that its last registration lacks, or that
 * registration was already without the missing one. */
bool missing_dirs_were_replaced(const struct log_dirs *dirs, const struct image *local);
/* No directory counts as missing any more, unless `current` has a replica that may be in one that was not replaced. */
void missing_dirs_review(struct log_dirs *dirs, const struct image *current, bool were_replaced);
/* If one is missing that may have a replica. */
void missing_dirs_warn(const struct log_dirs *dirs, const struct image *current, struct io *io);

#endif
