/* net/broker/authorizer.h -- Kafka's StandardAuthorizer, as the pipeline's authorize hook (net/conn/request_hooks.h).
 *
 * In this order: a super user is allowed; a matching DENY ACL denies; a matching ALLOW ACL allows; and a resource that
 * no ACL covers is open if allow.everyone.if.no.acl.found is true. Denials are counted and logged.
 *
 * Broker listeners open when the node has caught up with the metadata log. Controller listeners must open earlier,
 * because that log is replicated through them. Until the ACLs are loaded they serve only super users (KIP-801).
 *
 * Threads: the hook runs on every shard and reads that shard's image.
 */
#ifndef RINGMAIN_NET_BROKER_AUTHORIZER_H
#define RINGMAIN_NET_BROKER_AUTHORIZER_H

#include "net/conn/request.h"

bool authorizer_allows(const struct request *request, const struct acl_action *action);
/* The request came through a controller listener, and the ACLs are not loaded yet (acl_loader.h). */
bool authorizer_is_loading(const struct request *request);

#endif
