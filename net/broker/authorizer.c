#include "net/broker/authorizer.h"

#include "core/meta/acl_index.h"
#include "core/wire/text.h"
#include "io/reactor/diag.h"
#include "net/audit/audit_log.h"
#include "net/broker/control.h"

#include <stdio.h>

enum { DENIAL_TEXT_BYTES = 200, DENIAL_SHORT_TEXT_BYTES = 64, DENIAL_KINDS = 8 };

struct authorizer_result {
    bool is_allowed;
    const char *rule;              /* as Kafka's audit log names it */
    const struct acl_binding *acl; /* of MatchingAcl */
};

static void authorizer_audit_login(struct shard *shard, const struct login_failure *failure)
{
    audit_log_record_login(shard->broker->audit, shard->io, shard->image->config, failure);
}

enum err authorizer_open(struct broker *broker, const struct broker_config *config, struct io *const *ios,
                         char why[WHY_SIZE])
{
    struct shard *control = broker_control(broker);
    const struct audit_log_options options = {.ios = ios,
                                              .shard_count = broker->data_shards + 1,
                                              .config = config,
                                              .image = &control->image,
                                              .metrics = &control->metrics};
    enum err err = audit_log_open(&options, &broker->audit, why);
    broker->hooks.authorize = config->has_authorizer || broker->audit != NULL ? authorizer_allows : NULL;
    broker->hooks.login_failed = broker->audit != NULL ? authorizer_audit_login : NULL;
    return err;
}

/* ---- the decision ------------------------------------------------------------------------------------------------ */

bool authorizer_is_super_user(const struct broker_config *config, const struct default_principal_data *principal)
{
    for (int i = 0; i < config->super_user_count; i++)
        if (slice_equal(config->super_users_parsed[i].name, principal->name) &&
            slice_equal(config->super_users_parsed[i].type, principal->type))
            return true;
    return false;
}

bool authorizer_is_loading(const struct request *request)
{
    return request_is_for_controller(request) && request->shard->image->config->has_authorizer &&
           !broker_control(request->shard->broker)->control->member.acl_loader.is_loaded;
}

static struct acl_caller authorizer_caller(const struct request_session *session)
{
    struct acl_caller caller = {session->principal.type, session->principal.name, {[10] = 0xff, [11] = 0xff}};
    if (session->peer.is_ipv6)
        memcpy(caller.address, session->peer.bytes, sizeof caller.address);
    else
        memcpy(caller.address + 12, session->peer.bytes, 4);
    return caller;
}

static struct authorizer_result authorizer_decide_named(const struct image *image, const struct acl_caller *caller,
                                                        const struct acl_action *action)
{
    struct acl_decision decision = image_acls_decide(image, caller, action);
    if (decision.acl != NULL)
        return (struct authorizer_result){decision.verdict == ACL_VERDICT_ALLOWED, "MatchingAcl", decision.acl};
    if (decision.verdict == ACL_VERDICT_NO_ACL && image->config->allow_everyone_if_no_acl_found)
        return (struct authorizer_result){true, "DefaultAllow", NULL};
    return (struct authorizer_result){false, "DefaultDeny", NULL};
}

/* Kafka first asks for a resource with this arbitrary name, which lets allow.everyone.if.no.acl.found apply. */
static struct authorizer_result authorizer_decide_any(const struct image *image, const struct acl_caller *caller,
                                                      const struct acl_action *action)
{
    struct acl_action probe = {action->resource, action->operation, SLICE_LITERAL("hardcode"), action->is_filter};
    struct authorizer_result result = authorizer_decide_named(image, caller, &probe);
    const struct acl_binding *acl = result.is_allowed ? NULL : image_acls_allow_any(image, caller, action);
    return acl == NULL ? result : (struct authorizer_result){true, "MatchingAcl", acl};
}

static struct authorizer_result authorizer_decide(const struct request *request, const struct acl_action *action)
{
    const struct image *image = request->shard->image;
    if (!image->config->has_authorizer)
        return (struct authorizer_result){true, "NoAuthorizer", NULL};
    bool is_loading = authorizer_is_loading(request);
    if (authorizer_is_super_user(image->config, &request->session->principal) &&
        (!is_loading || config_listener_starts_early(image->config, request->session->listener)))
        return (struct authorizer_result){true, "SuperUser", NULL};
    if (is_loading)
        return (struct authorizer_result){false, "AclsNotLoaded", NULL};
    struct acl_caller caller = authorizer_caller(request->session);
    return slice_is_null(action->name) ? authorizer_decide_any(image, &caller, action)
                                       : authorizer_decide_named(image, &caller, action);
}

bool authorizer_image_allows(const struct image *image, const struct request_session *session,
                             const struct acl_action *action)
{
    struct acl_caller caller = authorizer_caller(session);
    return !image->config->has_authorizer || authorizer_is_super_user(image->config, &session->principal) ||
           authorizer_decide_named(image, &caller, action).is_allowed;
}

/* ---- the node's log ---------------------------------------------------------------------------------------------- */

static const struct diag_site authorizer_denied = {.message = "access was denied", .level = DIAG_INFO};

static void authorizer_format_acl(const struct acl_binding *acl, char *out, size_t size)
{
    char principal[DENIAL_SHORT_TEXT_BYTES], host[DENIAL_SHORT_TEXT_BYTES], name[DENIAL_SHORT_TEXT_BYTES];
    out[0] = '\0';
    if (acl != NULL)
        snprintf(out, size, " acl=\"DENY %s %s from %s on %s:%s\"",
                 text_quotable(acl->principal, principal, sizeof principal), acl_operation_name(acl->operation),
                 text_quotable(acl->host, host, sizeof host), acl_pattern_name(acl->pattern),
                 text_quotable(acl->name, name, sizeof name));
}

static void authorizer_log_denial(const struct request *request, const struct acl_action *action,
                                  const struct authorizer_result *result, struct diag_subject subject)
{
    const struct default_principal_data *principal = &request->session->principal;
    char type[DENIAL_SHORT_TEXT_BYTES], user[DENIAL_TEXT_BYTES], name[DENIAL_TEXT_BYTES],
        client[DENIAL_SHORT_TEXT_BYTES];
    char peer[IO_ADDRESS_TEXT_SIZE], acl[4 * DENIAL_SHORT_TEXT_BYTES];
    io_address_format(&request->session->peer, peer);
    authorizer_format_acl(result->acl, acl, sizeof acl);
    diag_say_of(request->io, &authorizer_denied, subject,
                "principal=\"%s:%s\" operation=%s resource=%s name=\"%s\" api=%s peer=%s client=\"%s\" rule=%s%s",
                text_quotable(principal->type, type, sizeof type), text_quotable(principal->name, user, sizeof user),
                acl_operation_name(action->operation), acl_resource_name(action->resource),
                slice_is_null(action->name) ? "*" : text_quotable(action->name, name, sizeof name),
                request->api == NULL ? "none" : request->api->name, peer,
                text_quotable(request->header.client_id, client, sizeof client), result->rule, acl);
}

/* The principals are spread over several rate limits, so that one that is denied constantly does not hide the rest. */
static struct diag_subject authorizer_subject(const struct request *request, const struct acl_action *action)
{
    struct slice user = request->session->principal.name;
    uint64_t who = hash_bytes(user.data, user.length, 0);
    uint64_t what = hash_bytes(action->name.data, action->name.length,
                               who + ((uint64_t)action->resource << 8 | (uint64_t)action->operation));
    return (struct diag_subject){.kind = (uint32_t)(who % DENIAL_KINDS), .thing = (uint32_t)what};
}

/* ---- the hook and the audit log ---------------------------------------------------------------------------------- */

static const struct authorizer_result authorizer_too_large = {false, "RequestTooLarge", NULL};

/* False: see audit_log_record. */
static bool authorizer_audit(const struct request *request, const struct acl_action *action,
                             struct authorizer_result result, const char *command)
{
    const struct audit_entry entry = {.request = request,
                                      .config = request->shard->image->config,
                                      .action = action,
                                      .is_allowed = result.is_allowed,
                                      .rule = result.rule,
                                      .acl = result.acl,
                                      .command = command};
    return audit_log_record(request->shard->broker->audit, &entry);
}

void authorizer_audit_rule(const struct request *request, const struct acl_action *action, const char *rule,
                           bool is_allowed)
{
    struct acl_action recorded = *action;
    recorded.is_filter = true; /* it cannot be denied any more */
    const struct audit_entry entry = {.request = request,
                                      .config = request->shard->image->config,
                                      .action = &recorded,
                                      .is_allowed = is_allowed,
                                      .rule = rule,
                                      .needs_no_right = action->operation == ACL_DESCRIBE};
    if (request->shard->broker->audit != NULL)
        audit_log_record(request->shard->broker->audit, &entry);
}

void authorizer_audit_open_read(struct shard *shard, const struct request_session *session, const char *what)
{
    static const struct acl_action action = {.resource = ACL_TOPIC, .operation = ACL_DESCRIBE};
    if (shard->broker->audit == NULL)
        return;
    const struct request request = {.io = shard->io, .shard = shard, .session = session};
    audit_log_record(shard->broker->audit, &(struct audit_entry){.request = &request,
                                                                 .config = shard->image->config,
                                                                 .action = &action,
                                                                 .is_allowed = true,
                                                                 .rule = "Open",
                                                                 .command = what,
                                                                 .needs_no_right = true});
}

bool authorizer_audit_grant(const struct request *request, const struct acl_action *action,
                            const struct acl_action *grant)
{
    if (authorizer_audit(request, action, authorizer_decide(request, grant), NULL))
        return true;
    authorizer_audit(request, action, authorizer_too_large, NULL);
    return false;
}

bool authorizer_allows(const struct request *request, const struct acl_action *action)
{
    return authorizer_allows_command(request, action, NULL);
}

bool authorizer_allows_command(const struct request *request, const struct acl_action *action, const char *command)
{
    struct authorizer_result result = authorizer_decide(request, action);
    ASSERT(!result.is_allowed || result.acl == NULL ||
           (result.acl->permission == ACL_ALLOW && result.acl->resource == (int8_t)action->resource));
    if (UNLIKELY(request->shard->broker->audit != NULL) && !action->is_filter &&
        !authorizer_audit(request, action, result, command)) {
        result = authorizer_too_large;
        authorizer_audit(request, action, result, command);
    }
    if (result.is_allowed || action->is_filter)
        return result.is_allowed;
    struct diag_subject subject = authorizer_subject(request, action);
    metrics_add(&request->shard->metrics, METRIC_ACL_DENIALS, 1);
    if (diag_hears(request->io, &authorizer_denied, subject))
        authorizer_log_denial(request, action, &result, subject);
    return false;
}
