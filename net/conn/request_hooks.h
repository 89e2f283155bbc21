/* net/conn/request_hooks.h -- the two places where a policy attaches to every request: an authorizer before the handler
 * and a quota after it. A third hook is told of the logins that fail.
 *
 * A broker has one struct request_hooks. A hook that is NULL costs a request one branch.
 *
 * Threads: the hooks are called on all shards at once; they reach their state through request->shard.
 * Kafka: Authorizer, ClientQuotaManager.
 */
#ifndef RINGMAIN_NET_CONN_REQUEST_HOOKS_H
#define RINGMAIN_NET_CONN_REQUEST_HOOKS_H

#include "core/meta/acl.h"

struct request;
struct request_session;
struct shard;

struct login_failure {
    const struct request_session *session;
    const char *mechanism;
    struct slice user; /* null unless such a user exists, because people type passwords into that field */
    const char *reason;
};

struct request_usage {
    size_t request_bytes;  /* the request's body */
    size_t response_bytes; /* the whole response, record batches included; 0: there is none */
};

struct request_hooks {
    /* Whether request->session may perform the action. net/handlers/authorize.c is the only caller. */
    bool (*authorize)(const struct request *request, const struct acl_action *action);
    /* For the audit log. It runs on the shard of the connection. */
    void (*login_failed)(struct shard *shard, const struct login_failure *failure);
    /* The completion hook: called exactly once for every request, on the shard where it arrived, when its handler has
     * finished. Returns the throttle time in ms, or 0. The pipeline writes that time into the response and mutes the
     * connection for as long. An Envelope and the request inside it are two requests. The control shard sets the
     * hook while the cluster has quotas (net/broker/quotas.h). */
    int32_t (*_Atomic throttle)(const struct request *request, const struct request_usage *usage);
};

/* Mutes the connection of a running request now, so that the requests behind it do not start. */
void request_mute(struct request *request, int32_t throttle_ms);

#endif
