/* net/broker/authorizer.h -- Kafka's StandardAuthorizer, as the pipeline's authorize hook (net/conn/request_hooks.h).
 *
 * In this order: a super user is allowed; a matching DENY ACL denies; a matching ALLOW ACL allows; and a resource that
 * no ACL covers is open if allow.everyone.if.no.acl.found is true. Denials are counted and logged.
 * Every decision but a filter's goes to the audit log. A node with an audit log and without an authorizer has this hook
 * too, and it allows everything.
 *
 * Broker listeners open when the node has caught up with the metadata log. Controller listeners must open earlier,
 * because that log is replicated through them. Until the ACLs are loaded they serve only super users (KIP-801).
 *
 * Threads: the hook runs on every shard and reads that shard's image.
 */
#ifndef RINGMAIN_NET_BROKER_AUTHORIZER_H
#define RINGMAIN_NET_BROKER_AUTHORIZER_H

#include "io/base/why.h"
#include "net/conn/request.h"

struct broker;
struct broker_config;
struct image;

/* Opens broker->audit and sets the hook, as far as they are configured. ios: of all shards. */
enum err authorizer_open(struct broker *broker, const struct broker_config *config, struct io *const *ios,
                         char why[WHY_SIZE]) MUST_CHECK;
bool authorizer_is_super_user(const struct broker_config *config, const struct default_principal_data *principal);
bool authorizer_allows(const struct request *request, const struct acl_action *action);
/* The same for one of Ringmain's commands, which the API does not tell apart. The audit log records its text. */
bool authorizer_allows_command(const struct request *request, const struct acl_action *action, const char *command);
/* The same decision for a named resource, from an image alone. Nothing is logged, so a job may call it. */
bool authorizer_image_allows(const struct image *image, const struct request_session *session,
                             const struct acl_action *action);
/* Records an action in the audit log, which must be on, after the filter `grant` has allowed it. False: the action
 * is denied after all, because its request is too large for the log; that never happens to a filter. */
bool authorizer_audit_grant(const struct request *request, const struct acl_action *action,
                            const struct acl_action *grant);
/* Records a decision that no ACL has made, if the audit log is on. */
void authorizer_audit_rule(const struct request *request, const struct acl_action *action, const char *rule,
                           bool is_allowed);
/* The same for an overview or for metrics that need no right. what: a constant that names them. */
void authorizer_audit_open_read(struct shard *shard, const struct request_session *session, const char *what);
/* The request came through a controller listener, and the ACLs are not loaded yet (acl_loader.h). */
bool authorizer_is_loading(const struct request *request);

#endif
