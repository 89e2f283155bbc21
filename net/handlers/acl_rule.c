#include "net/handlers/acl_rule.h"

#include "core/wire/error.h"
#include "net/handlers/message_fields.h"

int16_t acl_rule_error(const struct acl_rule *rule)
{
    if (rule->error != KAFKA_ERROR_NONE)
        return rule->error;
    switch (rule->resource) {
    case ACL_TOPIC:
        return KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED;
    case ACL_GROUP:
        return KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED;
    case ACL_TRANSACTIONAL_ID:
        return KAFKA_ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    case ACL_CLUSTER:
        return KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED;
    default:
        return KAFKA_ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    }
}

static void acl_rule_narrow(const struct wire_schema *schema, const char *path, int16_t *lowest, int16_t *highest)
{
    if (path == NULL)
        return;
    const struct wire_field *field = message_path_of(schema->root, path).field;
    if (field->since > *lowest)
        *lowest = field->since;
    if (field->until < *highest)
        *highest = field->until;
}

void acl_rule_versions(const struct acl_rule *rule, const struct wire_api *api, int16_t *lowest, int16_t *highest)
{
    *lowest = api->lowest;
    *highest = api->highest;
    acl_rule_narrow(api->request, rule->name, lowest, highest);
    acl_rule_narrow(api->request, rule->in, lowest, highest);
    acl_rule_narrow(api->response, rule->out, lowest, highest);
}
