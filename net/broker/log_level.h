/* net/broker/log_level.h -- the node's log level, which has three sources.
 *
 * The dynamic setting ringmain.log.level goes before the one in the file. The root logger of KIP-412 replaces both
 * until the dynamic setting changes, the file is reloaded or the node restarts.
 *
 * Core: control shard. Memory: none.
 */
#ifndef RINGMAIN_NET_BROKER_LOG_LEVEL_H
#define RINGMAIN_NET_BROKER_LOG_LEVEL_H

#include "io/reactor/diag.h"

struct broker;
struct image;

struct log_level {
    struct broker *broker;
    enum diag_level in_file, dynamic;
    bool has_dynamic;
};

void log_level_init(struct log_level *level, struct broker *broker); /* the shards have the level of the file */
void log_level_apply(struct log_level *level, const struct image *image);
void log_level_reload(struct log_level *level, enum diag_level in_file);
/* `client`: a formatted client_name. */
void log_level_set_root_logger(struct log_level *level, enum diag_level wanted, const char *client);

#endif
