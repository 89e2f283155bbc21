/* net/http/viewer.h -- who is looking at the web console, and what the ACLs let them see.
 *
 * Every part of the console asks viewer_may, also on the other nodes, which are told the viewer's principal.
 *
 * Threads: control shard. Memory: the principal's strings belong to whoever set them, and outlive the HTTP request.
 */
#ifndef RINGMAIN_NET_HTTP_VIEWER_H
#define RINGMAIN_NET_HTTP_VIEWER_H

#include "net/broker/shard.h"

struct viewer {
    struct request_session session;
    bool has_logged_in;
    bool is_local; /* it is connected over loopback, names a loopback host, and has not passed a proxy */
};

/* True when there is no authorizer. */
bool viewer_may(struct shard *shard, const struct viewer *viewer, enum acl_resource resource,
                enum acl_operation operation, struct slice name);
bool viewer_may_describe_cluster(struct shard *shard, const struct viewer *viewer);
/* viewer_may for the resource that a request names. The decision is audited. */
bool viewer_authorize(struct shard *shard, const struct viewer *viewer, enum acl_resource resource,
                      enum acl_operation operation, struct slice name);
/* Records in the audit log that a list is read which viewer_may filters. */
void viewer_audit_overview(struct shard *shard, const struct viewer *viewer, const char *name);
bool viewer_is_loopback(const struct io_address *address);
/* host: the value of a Host header, or NULL. A web page can make its own name resolve to 127.0.0.1, but its requests
 * then still carry that name (DNS rebinding). */
bool viewer_names_loopback(const char *host);
/* The first listener for clients; on a node that is only a controller, its first listener. */
int viewer_listener(const struct broker_config *config);

#endif
