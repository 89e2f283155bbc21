/* replication/cluster/change_log.h -- the log lines for changed settings and quotas, and for deleted topics.
 *
 *   msg="a setting was changed" resource=topic name=orders key=retention.ms old=default new="168"
 *       peer=10.1.2.3 port=51312 client="adminclient-1" user="alice"
 *
 * They are derived from the difference between two images. The active controller logs each request's difference with
 * its client. The metadata log does not name the client, so the other nodes log what they apply without it.
 *
 * Core: control shard. Memory: none.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_CHANGE_LOG_H
#define RINGMAIN_REPLICATION_CLUSTER_CHANGE_LOG_H

#include "core/meta/image.h"
#include "core/meta/record.h"
#include "core/wire/log_value.h"
#include "io/reactor/io.h"

/* `cause` is the end of each line: a formatted client_name, or a field cause=... */
void change_log_write(struct io *io, const struct image *before, const struct image *after, const char *cause);
/* On the other nodes. It omits the balancer's own settings, which the active controller logs only for a client. */
void change_log_write_fetched(struct io *io, const struct image *before, const struct image *after);
bool change_log_covers(const struct meta_record *records, int count); /* false: they give no line */

/* A value as those lines show it: `default` for NULL, and `hidden` if it may be a secret. `type`: enum config_resource.
 */
const char *change_log_value(int8_t type, const char *key, const char *value, char text[LOG_VALUE_SIZE]);
/* For a change of the log level that is not in the metadata. */
void change_log_level(struct io *io, const char *resource, const char *old, const char *new, const char *cause);

#endif
