/* net/handlers/authorize.h -- the one place that asks the authorizer (net/conn/request_hooks.h). What to ask for each
 * API is in net/handlers/table.c (acl_rule.h); this module turns the decisions into Kafka's error codes.
 *
 * Without an authorizer and an audit log everything is allowed, and each of these functions is one branch.
 *
 * Threads: the shard that handles the request. Memory: the request's arena. Kafka: AuthHelper.
 */
#ifndef RINGMAIN_NET_HANDLERS_AUTHORIZE_H
#define RINGMAIN_NET_HANDLERS_AUTHORIZE_H

#include "net/conn/request.h"

static inline bool authorize_is_on(const struct request *request)
{
    return UNLIKELY(request->hooks->authorize != NULL);
}

/* The pipeline's stage before the handler. False: the request has been finished. Otherwise the denied resources have
 * been removed from request->body, and request->filter adds them to the response. */
bool authorize_request(struct request *request) MUST_CHECK;

bool authorize_at_lookup(const struct request *request, const struct acl_action *action); /* see below */
/* For a handler whose row has an ACL_AT_LOOKUP rule with this resource type and operation. */
static inline bool authorize_denies(const struct request *request, enum acl_resource resource,
                                    enum acl_operation operation, struct slice name)
{
    return authorize_is_on(request) &&
           !authorize_at_lookup(request, &(struct acl_action){resource, operation, name, .is_filter = false});
}

/* The same for what is only left out of a listing. A denial is not audited. */
static inline bool authorize_hides(const struct request *request, enum acl_resource resource,
                                   enum acl_operation operation, struct slice name)
{
    return authorize_is_on(request) &&
           !authorize_at_lookup(request, &(struct acl_action){resource, operation, name, .is_filter = true});
}

/* The code for a denial. While the ACLs are loading it is UNKNOWN_SERVER_ERROR, as in Kafka, whose nodes retry that
 * code but stop on an authorization error. */
int16_t authorize_error(const struct request *request, int16_t error);

/* For code without a request, such as the console. A filter is not audited. */
bool authorize_session_allows(struct shard *shard, const struct request_session *session,
                              const struct acl_action *action);

/* The value of an authorized_operations field (KIP-430): bit n is set when operation n is allowed. */
int32_t authorize_operations(const struct request *request, enum acl_resource resource, struct slice name);

#endif
