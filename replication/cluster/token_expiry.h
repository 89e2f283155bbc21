/* replication/cluster/token_expiry.h -- the active controller removes expired delegation tokens, every
 * delegation.token.expiry.check.interval.ms. A token cannot log in after its expiry, whether or not it was removed.
 *
 * No timer runs while there are no tokens. Threads: control shard. Memory: io_mem of that shard; without it the removal
 * waits for the next interval. Kafka: DelegationTokenControlManager.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_TOKEN_EXPIRY_H
#define RINGMAIN_REPLICATION_CLUSTER_TOKEN_EXPIRY_H

#include "replication/cluster/node.h"

struct token_expiry {
    const struct cluster_node *node;
    struct io_timer _timer;
    struct metadata_change _change;
    bool _is_changing, _is_stopping;
};

void token_expiry_schedule(struct token_expiry *expiry); /* after each image */
void token_expiry_stop(struct token_expiry *expiry);

static inline bool token_expiry_is_idle(const struct token_expiry *expiry)
{
    return !expiry->_is_changing;
}

#endif
