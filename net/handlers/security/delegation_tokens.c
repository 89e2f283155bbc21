/* The delegation token APIs (KIP-48). Describe reads this shard's image; the others go to the active controller. */
#include "core/controller/security.h"
#include "core/meta/credentials.h"
#include "net/broker/authorizer.h"
#include "net/broker/control.h"
#include "net/broker/control_change.h"
#include "net/handlers/api.h"
#include "net/handlers/authorize.h"

enum { TOKEN_NO_TIMESTAMP = -1 };

/* Only a client that has authenticated, and not with a token, may use these APIs. The broker that forwards a request
 * has checked the client's listener. */
static bool tokens_allows_client(const struct request *request)
{
    const struct request_session *session = request->session;
    enum config_security security = request->shard->image->config->listeners_parsed[session->listener].security;
    if (session->principal.token_authenticated)
        return false;
    return session->origin == SESSION_FORWARDED ||
           (security != CONFIG_PLAINTEXT && (security != CONFIG_SSL || !session_is_anonymous(session)));
}

/* For what the rules of tokens decide instead of an ACL. */
static void tokens_audit(const struct request *request, struct acl_action action, bool is_allowed)
{
    authorizer_audit_rule(request, &action, "DelegationToken", is_allowed);
}

static struct token_caller tokens_caller(const struct controller_call *call)
{
    return (struct token_caller){.principal = call->principal, .now_ms = io_wall_ms(call->active->node->io)};
}

/* ---- create ------------------------------------------------------------------------------------------------------ */

static enum err create_token_decide(struct controller_call *call, struct controller *controller, const void *request,
                                    void *response)
{
    struct token_caller caller = tokens_caller(call);
    return controller_create_token(controller, &caller, request, response);
}

static void create_token_refuse(const struct wire_struct *of, void *out, int16_t code, struct slice message)
{
    struct create_delegation_token_response *response = out;
    response->error_code = code;
    response->issue_timestamp_ms = response->expiry_timestamp_ms = response->max_timestamp_ms = TOKEN_NO_TIMESTAMP;
    response->token_id = response->hmac = SLICE_LITERAL("");
}

static int16_t create_token_check(struct request *request, const struct create_delegation_token_response *response)
{
    const struct default_principal_data *caller = &request->session->principal;
    struct slice owner = controller_principal_text(&request->arena, response->principal_type, response->principal_name);
    if (slice_is_null(owner))
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    const struct acl_action action = {.resource = ACL_USER, .operation = ACL_CREATE_TOKENS, .name = owner};
    if (!tokens_allows_client(request)) {
        tokens_audit(request, action, false);
        return KAFKA_ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    }
    if (slice_equal(response->principal_type, caller->type) && slice_equal(response->principal_name, caller->name)) {
        tokens_audit(request, action, image_enables_delegation_tokens(request->shard->image));
        return KAFKA_ERROR_NONE;
    }
    if (authorize_denies(request, ACL_USER, ACL_CREATE_TOKENS, owner))
        return authorize_error(request, KAFKA_ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED);
    return KAFKA_ERROR_NONE;
}

void handle_create_delegation_token(struct request *request)
{
    static const struct controller_api api = {.decide = create_token_decide, .refuse = create_token_refuse};
    struct create_delegation_token_request decoded;
    struct create_delegation_token_response response;
    if (!request_decode(request, &decoded))
        return;
    controller_begin_token_response(&request->session->principal, &decoded, &response);
    int16_t error = create_token_check(request, &response);
    if (error == KAFKA_ERROR_NONE) {
        control_change_handle(request, &api);
        return;
    }
    create_token_refuse(create_delegation_token_response_schema.root, &response, error, SLICE_NULL);
    request_answer(request, &response);
}

/* ---- renew and expire -------------------------------------------------------------------------------------------- */

/* The controller decides, and records it too. A token that this node does not know yet has no name here. */
static void tokens_audit_change(struct request *request, enum acl_operation operation, struct slice hmac,
                                int64_t period_ms)
{
    const struct image *image = request->shard->image;
    const struct default_principal_data *principal = &request->session->principal;
    const struct token_caller caller = {.principal = principal,
                                        .is_super_user = authorizer_is_super_user(image->config, principal)};
    struct delegation_token_record token;
    size_t index;
    if (request->shard->broker->audit == NULL)
        return;
    bool is_known = image_enables_delegation_tokens(image) && image_delegation_token_by_hmac(image, hmac, &index) &&
                    image_delegation_token_at(image, index, &request->arena, &token) == ERR_OK;
    bool is_allowed = is_known && tokens_allows_client(request) &&
                      (operation == ACL_DELETE ? controller_may_expire_token(&token, &caller, period_ms)
                                               : controller_may_renew_token(&token, principal));
    tokens_audit(request,
                 (struct acl_action){.resource = ACL_DELEGATION_TOKEN,
                                     .operation = operation,
                                     .name = is_known ? token.token_id : SLICE_NULL},
                 is_allowed);
}

static enum err renew_token_decide(struct controller_call *call, struct controller *controller, const void *request,
                                   void *response)
{
    struct token_caller caller = tokens_caller(call);
    return controller_renew_token(controller, &caller, request, response);
}

void handle_renew_delegation_token(struct request *request)
{
    static const struct controller_api api = {.decide = renew_token_decide};
    static const struct renew_delegation_token_response not_allowed = {
        .error_code = KAFKA_ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, .expiry_timestamp_ms = TOKEN_NO_TIMESTAMP};
    struct renew_delegation_token_request decoded;
    if (!request_decode(request, &decoded))
        return;
    tokens_audit_change(request, ACL_ALTER, decoded.hmac, decoded.renew_period_ms);
    if (tokens_allows_client(request))
        control_change_handle(request, &api);
    else
        request_answer(request, &not_allowed);
}

static enum err expire_token_decide(struct controller_call *call, struct controller *controller, const void *request,
                                    void *response)
{
    struct token_caller caller = tokens_caller(call);
    caller.is_super_user = authorizer_is_super_user(controller->image->config, caller.principal);
    return controller_expire_token(controller, &caller, request, response);
}

void handle_expire_delegation_token(struct request *request)
{
    static const struct controller_api api = {.decide = expire_token_decide};
    static const struct expire_delegation_token_response not_allowed = {
        .error_code = KAFKA_ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, .expiry_timestamp_ms = TOKEN_NO_TIMESTAMP};
    struct expire_delegation_token_request decoded;
    if (!request_decode(request, &decoded))
        return;
    tokens_audit_change(request, ACL_DELETE, decoded.hmac, decoded.expiry_time_period_ms);
    if (tokens_allows_client(request))
        control_change_handle(request, &api);
    else
        request_answer(request, &not_allowed);
}

/* ---- describe ---------------------------------------------------------------------------------------------------- */

struct describe_tokens {
    struct token_viewer viewer;
    const struct request *request;
};

static bool describe_tokens_may_describe(const struct token_viewer *viewer, const struct delegation_token_record *token)
{
    const struct request *request = CONTAINER_OF(viewer, struct describe_tokens, viewer)->request;
    return !authorize_hides(request, ACL_DELEGATION_TOKEN, ACL_DESCRIBE, token->token_id) ||
           !authorize_hides(request, ACL_USER, ACL_DESCRIBE_TOKENS, token->owner);
}

void handle_describe_delegation_token(struct request *request)
{
    struct describe_tokens describe = {{&request->session->principal, describe_tokens_may_describe}, request};
    struct describe_delegation_token_request decoded;
    struct describe_delegation_token_response response = {.error_code =
                                                              KAFKA_ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED};
    if (!request_decode(request, &decoded))
        return;
    struct acl_action action = {.resource = ACL_DELEGATION_TOKEN, .operation = ACL_DESCRIBE, .name = SLICE_NULL};
    if (!tokens_allows_client(request)) {
        tokens_audit(request, action, false);
    } else if (controller_describe_tokens(request->shard->image, &request->arena, &describe.viewer, &decoded,
                                          &response) != ERR_OK) {
        request_close(request);
        return;
    }
    for (int32_t i = 0; i < response.tokens.count; i++) { /* the response has their secrets */
        action.name = response.tokens.items[i].token_id;
        tokens_audit(request, action, true);
    }
    request_answer(request, &response);
}
