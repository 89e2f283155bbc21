/*   authorize_request: decode -> each rule of the API's row
 *        ACL_REQUEST denied   -> the error response; the handler does not run
 *        ACL_EACH denied      -> the element moves from the request to the list of denials
 *     -> the handler, on what is left
 *     -> authorize_filter_response: ACL_LISTED rules hide elements; the denials are added
 */
#include "net/handlers/authorize.h"

#include "core/wire/error.h"
#include "net/broker/authorizer.h"
#include "net/broker/shard.h"
#include "net/conn/refusals.h"
#include "net/handlers/api.h"
#include "net/handlers/message_fields.h"

/* An element of the request that gets an error in place of its result. */
struct denial {
    struct denial *next;
    const struct acl_rule *rule;
    int32_t parent; /* which of the lists under the rule's path it was in */
    struct message_node element;
    struct slice name; /* to show in place of the element's; null: none */
    int16_t error;
};

struct authorization {
    struct response_filter filter;
    struct request *request;
    struct message_node message;
    struct denial *denials, **last; /* ordered by rule, then by parent */
    bool is_out_of_memory;
};

/* ---- single decisions -------------------------------------------------------------------------------------------- */

static bool authorize_allows(const struct request *request, struct acl_action action)
{
    if (action.resource == ACL_CLUSTER)
        action.name = SLICE_LITERAL(ACL_CLUSTER_NAME);
    return request->hooks->authorize(request, &action);
}

static bool authorize_is_audited(const struct request *request)
{
    return UNLIKELY(request->shard->broker->audit != NULL);
}

static bool authorize_cluster_allows(const struct request *request, const struct acl_rule *rule)
{
    return rule->or_cluster != ACL_NO_OPERATION &&
           authorize_allows(request, (struct acl_action){ACL_CLUSTER, rule->or_cluster, SLICE_NULL, .is_filter = true});
}

/* The audit log names the resource even if a right on the cluster has allowed the action, and has what a listing shows.
 * */
static bool authorize_action(const struct request *request, const struct acl_rule *rule, struct acl_action action)
{
    const struct acl_action on_cluster = {ACL_CLUSTER, rule->or_cluster, SLICE_LITERAL(ACL_CLUSTER_NAME),
                                          .is_filter = true};
    if (action.resource == ACL_CLUSTER)
        action.name = on_cluster.name;
    bool is_by_cluster = authorize_cluster_allows(request, rule);
    if (!is_by_cluster && !authorize_allows(request, action))
        return false;
    if ((is_by_cluster || action.is_filter) && authorize_is_audited(request))
        return authorizer_audit_grant(request, &action, is_by_cluster ? &on_cluster : &action);
    return true;
}

static bool authorize_rule_allows(const struct request *request, const struct acl_rule *rule, struct slice name)
{
    return authorize_action(
        request, rule,
        (struct acl_action){rule->resource, rule->operation, name, .is_filter = rule->scope == ACL_LISTED});
}

static bool authorize_may_skip_elements(const struct request *request, const struct acl_rule *rule)
{
    return !authorize_is_audited(request) && authorize_cluster_allows(request, rule);
}

bool authorize_at_lookup(const struct request *request, const struct acl_action *action)
{
    const struct acl_rule *rule = request->handler->acls;
    while (rule->scope != ACL_END && (rule->resource != action->resource || rule->operation != action->operation))
        rule++;
    ASSERT(rule->scope == ACL_AT_LOOKUP);
    return authorize_action(request, rule, *action);
}

int16_t authorize_error(const struct request *request, int16_t error)
{
    if (authorizer_is_loading(request))
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    return error;
}

bool authorize_session_allows(struct shard *shard, const struct request_session *session,
                              const struct acl_action *action)
{
    struct request request = {.io = shard->io, .shard = shard, .session = session, .hooks = &shard->broker->hooks};
    return !authorize_is_on(&request) || authorize_allows(&request, *action);
}

int32_t authorize_operations(const struct request *request, enum acl_resource resource, struct slice name)
{
    int32_t supported = (int32_t)acl_supported_operations(resource), allowed = 0;
    if (!authorize_is_on(request))
        return supported;
    for (enum acl_operation operation = ACL_READ; operation <= ACL_TWO_PHASE_COMMIT; operation++)
        if ((supported & 1 << operation) != 0 &&
            authorize_allows(request, (struct acl_action){resource, operation, name, .is_filter = true}))
            allowed |= 1 << operation;
    return resource == ACL_CLUSTER && (allowed & 1 << ACL_DESCRIBE) == 0 ? 0 : allowed;
}

static bool authorize_applies(const struct request *request, const struct acl_rule *rule)
{
    int16_t lowest, highest;
    acl_rule_versions(rule, request->api, &lowest, &highest);
    return request->header.version >= lowest && request->header.version <= highest;
}

/* A field that this version lacks has its default, 0. */
static bool authorize_holds(const struct request *request, const struct acl_condition *when,
                            struct message_node element, struct message_node message)
{
    if (when == NULL)
        return true;
    if (when->holds != NULL)
        return when->holds(request, element);
    struct message_node node = message_field(element, when->field) != NULL ? element : message;
    const struct wire_field *field = message_field(node, when->field);
    uint8_t value = 0;
    if (field != NULL && field->type == WIRE_TYPE_str)
        value = !slice_is_null(*(const struct slice *)message_value(node, field));
    else if (field != NULL)
        value = *(const uint8_t *)message_value(node, field);
    return value < 64 && (when->values >> value & 1) != 0;
}

/* The error for one element of a list, or NONE. A topic id that this broker does not know is never passed on, because
 * the handler might resolve it in newer metadata. *shown: a name that the caller may learn. */
static int16_t authorize_element(struct request *request, const struct acl_rule *rule, struct message_node element,
                                 struct slice *shown)
{
    const struct image *image = request->shard->image;
    struct slice name = rule->fixed_name != NULL ? slice_from_string(rule->fixed_name) : message_name(element);
    if (slice_is_null(name) && rule->resource == ACL_TOPIC) {
        const struct image_topic *topic = image_topic_by_id(image, message_topic_id(element));
        if (topic == NULL)
            return KAFKA_ERROR_UNKNOWN_TOPIC_ID;
        name = slice_of(topic->name, topic->name_length);
    }
    ASSERT(!slice_is_null(name)); /* the authorizer would take that for any resource */
    if (authorize_rule_allows(request, rule, name))
        return KAFKA_ERROR_NONE;
    if (!rule->is_described)
        return authorize_error(request, acl_rule_error(rule));
    *shown = slice_of(arena_copy(&request->arena, name.data, name.length), name.length);
    if (image_topic_by_name(image, name) == NULL)
        return KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    return authorize_error(request, acl_rule_error(rule));
}

/* ---- the request ------------------------------------------------------------------------------------------------- */

static void authorize_deny(struct authorization *authorization, struct denial denial)
{
    struct denial *kept = arena_copy(&authorization->request->arena, &denial, sizeof denial);
    if (kept == NULL) {
        authorization->is_out_of_memory = true;
        return;
    }
    *authorization->last = kept;
    authorization->last = &kept->next;
}

static void authorize_deny_all(struct authorization *authorization, const struct acl_rule *rule, int16_t error)
{
    struct message_path path = message_path_of(authorization->message.of, rule->in);
    for (int32_t i = 0; i < message_parent_count(authorization->message, path); i++) {
        struct message_node parent = message_parent(authorization->message, path, i);
        const struct wire_array *list = message_value(parent, path.field);
        for (int32_t k = 0; k < list->count; k++)
            authorize_deny(
                authorization,
                (struct denial){.rule = rule, .element = message_element(parent, path.field, k), .error = error});
    }
}

/* Leaves the allowed elements in the list. The denials point into its old array. */
static void authorize_list(struct authorization *authorization, const struct acl_rule *rule, struct message_path path,
                           int32_t index)
{
    struct request *request = authorization->request;
    struct message_node parent = message_parent(authorization->message, path, index);
    struct wire_array *list = message_value(parent, path.field);
    size_t size = message_element_size(path.field);
    if (list->count <= 0)
        return;
    struct wire_array allowed = {.items = arena_alloc_array(&request->arena, (size_t)list->count, size)};
    if (allowed.items == NULL) {
        authorization->is_out_of_memory = true;
        return;
    }
    for (int32_t i = 0; i < list->count; i++) {
        struct denial denial = {.rule = rule, .parent = index, .element = message_element(parent, path.field, i)};
        if (authorize_holds(request, rule->when, denial.element, authorization->message))
            denial.error = authorize_element(request, rule, denial.element, &denial.name);
        if (denial.error != KAFKA_ERROR_NONE)
            authorize_deny(authorization, denial);
        else
            memcpy((char *)allowed.items + (size_t)allowed.count++ * size, denial.element.at, size);
    }
    *list = allowed;
}

/* The error of the whole request, or NONE when the handler is to run. */
static int16_t authorize_rule(struct authorization *authorization, const struct acl_rule *rule)
{
    const struct request *request = authorization->request;
    struct message_node message = authorization->message;
    if (rule->scope == ACL_REQUEST) {
        const struct slice *name =
            rule->name == NULL ? &SLICE_NULL : message_value(message, message_field(message, rule->name));
        if (!authorize_holds(request, rule->when, message, message) || authorize_rule_allows(request, rule, *name))
            return KAFKA_ERROR_NONE;
        return authorize_error(request, acl_rule_error(rule));
    }
    if (rule->scope != ACL_EACH || authorize_may_skip_elements(request, rule))
        return KAFKA_ERROR_NONE;
    struct message_path path = message_path_of(message.of, rule->in);
    for (int32_t i = 0; i < message_parent_count(message, path); i++)
        authorize_list(authorization, rule, path, i);
    return rule->is_atomic && authorization->denials != NULL ? KAFKA_ERROR_OPERATION_NOT_ATTEMPTED : KAFKA_ERROR_NONE;
}

static bool authorize_add_denials(struct authorization *authorization, struct message_node response);
static bool authorize_filter_response(struct response_filter *filter, void *response);

static void authorize_reject(struct authorization *authorization, const struct acl_rule *rule, int16_t error)
{
    struct request *request = authorization->request;
    const struct wire_schema *schema = request->api->response;
    struct message_node response =
        message_root(schema, request->header.version, arena_alloc(&request->arena, schema->root->size));
    if (response.at == NULL) {
        request_close(request);
        return;
    }
    wire_set_defaults(response.of, response.at);
    if (!message_set_error(response, error) && rule->in != NULL)
        authorize_deny_all(authorization, rule, error);
    if (authorization->is_out_of_memory || !authorize_add_denials(authorization, response))
        request_close(request);
    else
        request_answer(request, response.at);
}

static bool authorize_has_scope(const struct request *request, enum acl_scope scope)
{
    for (const struct acl_rule *rule = request->handler->acls; rule->scope != ACL_END; rule++)
        if (rule->scope == scope)
            return true;
    return false;
}

bool authorize_request(struct request *request)
{
    bool has_listed = authorize_has_scope(request, ACL_LISTED);
    if (!has_listed && !authorize_has_scope(request, ACL_REQUEST) && !authorize_has_scope(request, ACL_EACH))
        return true;
    struct authorization *authorization = ARENA_NEW(&request->arena, struct authorization);
    void *message = arena_alloc(&request->arena, request->api->request->root->size);
    if (authorization == NULL || message == NULL) {
        request_close(request);
        return false;
    }
    if (!request_decode(request, message))
        return false;
    *authorization =
        (struct authorization){.filter.apply = authorize_filter_response,
                               .request = request,
                               .message = message_root(request->api->request, request->header.version, message),
                               .last = &authorization->denials};
    for (const struct acl_rule *rule = request->handler->acls; rule->scope != ACL_END; rule++) {
        int16_t error = KAFKA_ERROR_NONE;
        if (authorize_applies(request, rule))
            error = authorize_rule(authorization, rule);
        if (error != KAFKA_ERROR_NONE) {
            authorize_reject(authorization, rule, error);
            return false;
        }
    }
    if (authorization->is_out_of_memory ||
        (authorization->denials != NULL && !request_rewrite_body(request, authorization->message.at))) {
        request_close(request);
        return false;
    }
    if (authorization->denials != NULL || has_listed)
        request->filter = &authorization->filter;
    return true;
}

/* ---- the response ------------------------------------------------------------------------------------------------ */

static void authorize_hide(struct request *request, const struct acl_rule *rule, struct message_node parent,
                           const struct wire_field *field)
{
    struct wire_array *list = message_value(parent, field);
    int32_t kept = 0;
    for (int32_t i = 0; i < list->count; i++) {
        struct message_node element = message_element(parent, field, i);
        struct slice unused;
        int16_t error = authorize_element(request, rule, element, &unused);
        /* An id that no topic has leaves no name to check or to reveal. */
        bool is_denied = error != KAFKA_ERROR_NONE && error != KAFKA_ERROR_UNKNOWN_TOPIC_ID;
        if (is_denied && rule->redact != NULL)
            rule->redact(element.at);
        if (!is_denied || rule->redact != NULL)
            memmove(message_element(parent, field, kept++).at, element.at, message_element_size(field));
    }
    if (list->count > 0)
        list->count = kept;
}

/* Adds the denials from `first` up to `end`, which all belong in one list. A parent that has failed as a whole has no
 * results. */
static bool authorize_append(struct arena *arena, struct message_node response, const struct denial *first,
                             const struct denial *end, int32_t count)
{
    struct message_path path = message_path_of(response.of, first->rule->out);
    if (first->parent >= message_parent_count(response, path))
        return true;
    struct message_node parent = message_parent(response, path, first->parent);
    if (message_error(parent) != KAFKA_ERROR_NONE)
        return true;
    struct wire_array *list = message_value(parent, path.field);
    size_t size = message_element_size(path.field), before = list->count < 0 ? 0 : (size_t)list->count;
    void *items = arena_alloc_array(arena, before + (size_t)count, size);
    if (items == NULL)
        return false;
    if (before > 0)
        memcpy(items, list->items, before * size);
    *list = (struct wire_array){.items = items, .count = (int32_t)before};
    for (const struct denial *denial = first; denial != end; denial = denial->next) {
        struct message_node result = message_element(parent, path.field, list->count++);
        if (!message_mirror_error(arena, denial->element, result, denial->name, denial->error))
            return false;
        const struct acl_rule *rule = denial->rule;
        const struct wire_field *text = rule->message == NULL ? NULL : message_field(result, "error_message");
        if (text != NULL && denial->error == acl_rule_error(rule))
            *(struct slice *)message_value(result, text) = slice_from_string(rule->message);
    }
    return true;
}

static bool authorize_add_denials(struct authorization *authorization, struct message_node response)
{
    for (const struct denial *first = authorization->denials, *end; first != NULL; first = end) {
        int32_t count = 0;
        for (end = first; end != NULL && end->rule == first->rule && end->parent == first->parent; end = end->next)
            count++;
        if (!authorize_append(&authorization->request->arena, response, first, end, count))
            return false;
    }
    return true;
}

/* The handler has logged the errors of its own response; these it has never seen. */
static void authorize_log_denials(const struct authorization *authorization)
{
    struct request *request = authorization->request;
    struct refusals refusals = {.count = 0};
    for (const struct denial *denial = authorization->denials; denial != NULL; denial = denial->next) {
        struct refusal *refusal = refusals_add(&refusals, denial->error);
        if (refusal != NULL)
            refusal->what = refusal_topic(request, request->shard->image, message_topic_id(denial->element),
                                          message_name(denial->element));
    }
    refusals_log(request, &refusals);
}

static bool authorize_filter_response(struct response_filter *filter, void *response)
{
    struct authorization *authorization = CONTAINER_OF(filter, struct authorization, filter);
    struct request *request = authorization->request;
    struct message_node root = message_root(request->api->response, request->header.version, response);
    for (const struct acl_rule *rule = request->handler->acls; rule->scope != ACL_END; rule++) {
        if (rule->scope != ACL_LISTED || !authorize_applies(request, rule) ||
            authorize_may_skip_elements(request, rule))
            continue;
        struct message_path path = message_path_of(root.of, rule->out);
        for (int32_t i = 0; i < message_parent_count(root, path); i++)
            authorize_hide(request, rule, message_parent(root, path, i), path.field);
    }
    authorize_log_denials(authorization);
    return authorize_add_denials(authorization, root);
}
