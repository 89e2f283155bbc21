/* Reads the inventory that one broker knows, with Kafka's own requests. */
#include "core/registry/store/store.h"
#include "core/wire/error.h"
#include "io/base/prefix.h"
#include "net/client/configs.h"
#include "net/tools/cli/apply/inventory.h"
#include "net/tools/cli/security/acl.h"
#include "net/tools/cli/security/quota.h"

#include <math.h>

enum { INVENTORY_TOPICS_AT_ONCE = 500, INVENTORY_RESPONSE_BYTES = 256 << 20 };

bool inventory_call(struct cli *cli, struct arena *arena, int32_t node, int16_t api_key, const void *request,
                    void *response)
{
    return client_call(&cli->client, node, api_key, request, response, arena) == ERR_OK ||
           cli_error("%s", cli->client.why);
}

static bool inventory_request(const struct inventory_query *query, int16_t api_key, const void *request, void *response)
{
    return inventory_call(query->cli, query->arena, query->node, api_key, request, response);
}

/* ---- topics ------------------------------------------------------------------------------------------------------ */

static bool inventory_take_settings(struct arena *arena, const cli_configs *described, struct inventory *inventory)
{
    struct inventory_topic *topic =
        INVENTORY_FIND(&described->resource_name, inventory->topics, inventory->topic_count, array_compare_slices);
    if (topic == NULL || topic->setting_count > 0)
        return cli_unfit("DescribeConfigs");
    if (described->error_code == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION) { /* it has just been deleted */
        topic->partitions = 0;
        return true;
    }
    if (!cli_accepted("Cannot describe the configuration of topic", topic->name, described->error_code,
                      described->error_message))
        return false;
    for (int32_t i = 0; i < described->configs.count; i++) {
        const struct describe_configs_response_describe_configs_resource_result *entry = &described->configs.items[i];
        if (entry->config_source != CONFIG_SOURCE_TOPIC || slice_is_null(entry->value))
            continue;
        struct inventory_setting setting = {
            .key = slice_from_string(arena_string(arena, entry->name.data, entry->name.length)),
            .value = arena_string(arena, entry->value.data, entry->value.length)};
        ARRAY_APPEND(arena, topic->settings, topic->setting_count, &setting);
    }
    CLI_SORT_BY_FIRST(topic->settings, topic->setting_count, key);
    return !arena->failed || cli_out_of_memory();
}

static bool inventory_needs_settings(const struct inventory_query *query, const struct inventory_topic *topic)
{
    const struct inventory *selection = query->selection;
    bool is_managed = selection == NULL || inventory_manages(selection, INVENTORY_TOPIC_PREFIXES, topic->name);
    return (query->reads_all_settings && is_managed && !topic->is_internal) ||
           (selection != NULL &&
            INVENTORY_FIND(&topic->name, selection->topics, selection->topic_count, array_compare_slices) != NULL);
}

/* A response has every key of every topic, so it is not kept. */
static bool inventory_read_settings(const struct inventory_query *query, struct inventory *inventory)
{
    struct describe_configs_request_describe_configs_resource resources[INVENTORY_TOPICS_AT_ONCE];
    struct arena scratch;
    bool ok = true;
    arena_init(&scratch, query->cli->client.mem, INVENTORY_RESPONSE_BYTES);
    for (int next = 0; ok && next < inventory->topic_count; arena_reset(&scratch)) {
        struct describe_configs_request request = {.resources = {resources, 0}};
        struct describe_configs_response response;
        for (; next < inventory->topic_count && request.resources.count < INVENTORY_TOPICS_AT_ONCE; next++)
            if (inventory_needs_settings(query, &inventory->topics[next]))
                resources[request.resources.count++] = (struct describe_configs_request_describe_configs_resource){
                    .resource_type = CONFIG_RESOURCE_TOPIC,
                    .resource_name = inventory->topics[next].name,
                    .configuration_keys.count = -1};
        if (request.resources.count == 0)
            break;
        ok = inventory_call(query->cli, &scratch, query->node, API_DESCRIBE_CONFIGS, &request, &response) &&
             (response.results.count == request.resources.count || cli_unfit("DescribeConfigs"));
        for (int32_t i = 0; ok && i < response.results.count; i++)
            ok = inventory_take_settings(query->arena, &response.results.items[i], inventory);
    }
    arena_fini(&scratch);
    return ok;
}

static bool inventory_read_topics(const struct inventory_query *query, struct inventory *inventory)
{
    struct metadata_response response;
    if (!inventory_request(query, API_METADATA, network_metadata_request(query->arena, NULL, -1, false), &response))
        return false;
    for (int32_t i = 0; i < response.topics.count; i++) {
        const struct metadata_response_metadata_response_topic *found = &response.topics.items[i];
        struct inventory_topic topic = {.name = found->name,
                                        .partitions = found->partitions.count,
                                        .factor = INT16_MAX,
                                        .is_internal = found->is_internal ||
                                                       slice_starts_with(found->name, SLICE_LITERAL("__")) ||
                                                       slice_equal_string(found->name, REGISTRY_TOPIC)};
        if (!cli_accepted("Cannot describe topic", found->name, found->error_code, SLICE_NULL))
            return false;
        for (int32_t p = 0; p < found->partitions.count; p++)
            topic.factor = (int32_t)MIN((size_t)topic.factor, (size_t)found->partitions.items[p].replica_nodes.count);
        ARRAY_APPEND(query->arena, inventory->topics, inventory->topic_count, &topic);
    }
    CLI_SORT_BY_FIRST(inventory->topics, inventory->topic_count, name);
    if (!inventory_read_settings(query, inventory))
        return false;
    int kept = 0;
    for (int i = 0; i < inventory->topic_count; i++)
        if (inventory->topics[i].partitions > 0)
            inventory->topics[kept++] = inventory->topics[i];
    inventory->topic_count = kept;
    return true;
}

void inventory_discount_reassignments(struct cli *cli, struct arena *arena, struct inventory *inventory)
{
    const struct list_partition_reassignments_request request = {.timeout_ms = cli_status_timeout_ms(cli),
                                                                 .topics.count = -1};
    struct list_partition_reassignments_response response;
    if (client_call(&cli->client, CLIENT_ANY_BROKER, API_LIST_PARTITION_REASSIGNMENTS, &request, &response, arena) !=
        ERR_OK)
        return;
    for (int32_t i = 0; i < response.topics.count; i++) {
        const struct list_partition_reassignments_response_ongoing_topic_reassignment *moving =
            &response.topics.items[i];
        struct inventory_topic *topic =
            INVENTORY_FIND(&moving->name, inventory->topics, inventory->topic_count, array_compare_slices);
        for (int32_t p = 0; topic != NULL && p < moving->partitions.count; p++) {
            int32_t factor =
                moving->partitions.items[p].replicas.count - moving->partitions.items[p].removing_replicas.count;
            topic->factor = factor > 0 && factor < topic->factor ? factor : topic->factor;
        }
    }
}

/* ---- users, ACLs and quotas -------------------------------------------------------------------------------------- */

static bool inventory_read_users(const struct inventory_query *query, struct inventory *inventory)
{
    const struct describe_user_scram_credentials_request request = {.users.count = -1};
    struct describe_user_scram_credentials_response response;
    if (!inventory_request(query, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &request, &response) ||
        !cli_accepted("Cannot list the users", SLICE_NULL, response.error_code, response.error_message))
        return false;
    for (int32_t i = 0; i < response.results.count; i++) {
        const struct describe_user_scram_credentials_response_result *found = &response.results.items[i];
        struct inventory_user user = {.name = found->user};
        if (found->error_code != KAFKA_ERROR_RESOURCE_NOT_FOUND &&
            !cli_accepted("Cannot describe user", found->user, found->error_code, found->error_message))
            return false;
        for (int32_t k = 0; k < found->credential_infos.count; k++) {
            enum scram_mechanism mechanism = (enum scram_mechanism)found->credential_infos.items[k].mechanism;
            if (mechanism != SCRAM_SHA_256 && mechanism != SCRAM_SHA_512)
                return cli_error("User %.*s has a mechanism that this release does not know.", SLICE_ARG(user.name));
            user.mechanisms |= 1U << mechanism;
            user.iterations[mechanism] = found->credential_infos.items[k].iterations;
        }
        if (user.mechanisms != 0)
            ARRAY_APPEND(query->arena, inventory->users, inventory->user_count, &user);
    }
    CLI_SORT_BY_FIRST(inventory->users, inventory->user_count, name);
    return true;
}

static bool inventory_knows_acl(const struct acl_binding *acl)
{
    return acl->resource >= ACL_TOPIC && acl->resource <= ACL_USER && acl->operation >= ACL_ALL &&
           acl->operation <= ACL_TWO_PHASE_COMMIT && (acl->pattern == ACL_LITERAL || acl->pattern == ACL_PREFIXED) &&
           (acl->permission == ACL_ALLOW || acl->permission == ACL_DENY);
}

static bool inventory_read_acls(const struct inventory_query *query, struct inventory *inventory)
{
    const struct describe_acls_request request = {.resource_type_filter = ACL_ANY_RESOURCE,
                                                  .pattern_type_filter = ACL_ANY_PATTERN,
                                                  .operation = ACL_ANY_OPERATION,
                                                  .permission_type = ACL_ANY_PERMISSION};
    struct describe_acls_response response;
    struct acl_bindings found;
    if (!inventory_request(query, API_DESCRIBE_ACLS, &request, &response))
        return false;
    inventory->lacks_authorizer = response.error_code == KAFKA_ERROR_SECURITY_DISABLED;
    if (inventory->lacks_authorizer ||
        (response.error_code == KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED && !query->kinds[INVENTORY_ACLS]))
        return true;
    if (!cli_accepted("Cannot list the ACLs", SLICE_NULL, response.error_code, response.error_message) ||
        !acl_bindings_of(&response, query->arena, &found))
        return false;
    size_t count = acl_bindings_sort_unique(found.items, (size_t)found.count);
    for (size_t i = 0; i < count; i++)
        if (inventory_knows_acl(&found.items[i]))
            ARRAY_APPEND(query->arena, inventory->acls, inventory->acl_count,
                         &(struct inventory_acl){.binding = found.items[i]});
        else
            cli_error("Warning: An ACL of %.*s is ignored, because this release does not know its kind.",
                      SLICE_ARG(found.items[i].principal));
    return true;
}

static void inventory_take_quota(struct arena *arena, const struct describe_client_quotas_response_entry *entry,
                                 struct inventory *inventory)
{
    struct inventory_quota quota = {.rule.entity = quota_entity_of(entry->entity.items, entry->entity.count)};
    bool is_known = true, has_limit = false;
    for (int32_t i = 0; i < entry->entity.count; i++)
        is_known &= quota_part_named(entry->entity.items[i].entity_type) >= 0;
    for (int32_t i = 0; i < entry->values.count; i++) {
        int kind = is_known ? quota_kind_named(entry->values.items[i].key) : -1;
        if (kind < 0) {
            cli_error("Warning: A quota %.*s is ignored, because this release does not know its key or entity.",
                      SLICE_ARG(entry->values.items[i].key));
            continue;
        }
        if (!isfinite(entry->values.items[i].value)) { /* Apache Kafka stores Infinity and NaN */
            cli_error("Warning: A quota %s is ignored, because it is not a finite number.", quota_keys[kind]);
            continue;
        }
        has_limit = quota.rule.is_set[kind] = true;
        quota.rule.limits[kind] = entry->values.items[i].value;
    }
    if (has_limit)
        ARRAY_APPEND(arena, inventory->quotas, inventory->quota_count, &quota);
}

static bool inventory_read_quotas(const struct inventory_query *query, struct inventory *inventory)
{
    const struct describe_client_quotas_request request = {0};
    struct describe_client_quotas_response response;
    if (!inventory_request(query, API_DESCRIBE_CLIENT_QUOTAS, &request, &response) ||
        !cli_accepted("Cannot describe the quotas", SLICE_NULL, response.error_code, response.error_message))
        return false;
    for (int32_t i = 0; i < response.entries.count; i++)
        inventory_take_quota(query->arena, &response.entries.items[i], inventory);
    ARRAY_SORT(inventory->quotas, inventory->quota_count, inventory_compare_quotas);
    return true;
}

bool inventory_read(const struct inventory_query *query, struct inventory *inventory)
{
    *inventory = (struct inventory){0};
    return (!query->kinds[INVENTORY_TOPICS] || inventory_read_topics(query, inventory)) &&
           (!query->kinds[INVENTORY_USERS] || inventory_read_users(query, inventory)) &&
           (!(query->kinds[INVENTORY_ACLS] || query->tries_acls) || inventory_read_acls(query, inventory)) &&
           (!query->kinds[INVENTORY_QUOTAS] || inventory_read_quotas(query, inventory)) &&
           (!query->arena->failed || cli_out_of_memory());
}
