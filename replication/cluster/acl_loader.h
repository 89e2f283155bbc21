/* replication/cluster/acl_loader.h -- tells when this node's ACLs are recent enough to be enforced (KIP-801): every
 * shard has applied what was committed when the node first reached a leader of the quorum.
 *
 * It does nothing without an authorizer. Threads: control shard; is_loaded may be read on any.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_ACL_LOADER_H
#define RINGMAIN_REPLICATION_CLUSTER_ACL_LOADER_H

#include "replication/cluster/node.h"

#include <stdatomic.h>

struct acl_loader {
    const struct cluster_node *node;
    _Atomic(bool) is_loaded;
    struct io_timer _timer;
    int64_t _end_offset; /* 0 or less: not known yet */
    bool _is_stopping;
};

void acl_loader_apply(struct acl_loader *loader); /* after each image */
void acl_loader_stop(struct acl_loader *loader);

#endif
