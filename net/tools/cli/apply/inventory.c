#include "net/tools/cli/apply/inventory.h"

#include "core/partition/throttle.h"
#include "io/base/prefix.h"

const char *const inventory_kind_names[] = {"topics", "users", "acls", "quotas", "configs"};
const char *const inventory_resource_keys[] = {[ACL_TOPIC] = "topic",
                                               [ACL_GROUP] = "group",
                                               [ACL_CLUSTER] = "cluster",
                                               [ACL_TRANSACTIONAL_ID] = "transactionalId",
                                               [ACL_DELEGATION_TOKEN] = "delegationToken",
                                               [ACL_USER] = "userPrincipal"};
const char *const inventory_entity_keys[] = {"user", "clientId", "ip"};
const char *const inventory_default_keys[] = {"userDefaults", "clientIdDefaults", "ipDefaults"};
const char *const inventory_quota_keys[] = {"producerByteRate", "consumerByteRate", "requestPercentage",
                                            "controllerMutationRate", "connectionCreationRate"};

int inventory_kind_named(struct slice name)
{
    for (int kind = 0; kind < INVENTORY_KIND_COUNT; kind++)
        if (slice_equal_string(name, inventory_kind_names[kind]))
            return kind;
    return -1;
}

int inventory_compare_acls(const void *a, const void *b)
{
    return acl_binding_compare(a, b);
}

int inventory_compare_quotas(const void *a, const void *b)
{
    return quota_entity_compare(a, b);
}

bool inventory_is_throttle(struct slice key)
{
    return slice_equal_string(key, throttle_keys[THROTTLE_LEADER]) ||
           slice_equal_string(key, throttle_keys[THROTTLE_FOLLOWER]);
}

const char *inventory_topic_value(const struct inventory_topic *topic, struct slice key)
{
    const struct inventory_setting *setting =
        topic == NULL ? NULL : INVENTORY_FIND(&key, topic->settings, topic->setting_count, array_compare_slices);
    return setting == NULL ? NULL : setting->value;
}

/* ---- managedPrefixes --------------------------------------------------------------------------------------------- */

bool inventory_manages(const struct inventory *file, enum inventory_prefix_kind kind, struct slice name)
{
    for (int i = 0; i < file->prefixes[kind].count; i++)
        if (slice_starts_with(name, slice_from_string(file->prefixes[kind].items[i])))
            return true;
    return !file->has_prefixes;
}

bool inventory_manages_principal(const struct inventory *file, struct slice principal)
{
    struct slice type, name;
    return inventory_manages(file, INVENTORY_PRINCIPAL_PREFIXES, principal) ||
           (acl_split_principal(principal, &type, &name) && slice_equal_string(type, "User") &&
            inventory_manages(file, INVENTORY_USER_PREFIXES, name));
}

/* No prefix has a *, so the wildcard is outside, as is a pattern that is shorter than the prefix. */
bool inventory_manages_resource(const struct inventory *file, const struct acl_binding *acl)
{
    switch (acl->resource) {
    case ACL_TOPIC:
        return inventory_manages(file, INVENTORY_TOPIC_PREFIXES, acl->name);
    case ACL_GROUP:
        return inventory_manages(file, INVENTORY_GROUP_PREFIXES, acl->name);
    case ACL_TRANSACTIONAL_ID:
        return inventory_manages(file, INVENTORY_TRANSACTION_PREFIXES, acl->name);
    case ACL_USER:
        return !file->has_prefixes ||
               (slice_starts_with(acl->name, SLICE_LITERAL("User:")) &&
                inventory_manages(file, INVENTORY_USER_PREFIXES,
                                  slice_of(acl->name.data + strlen("User:"), acl->name.length - strlen("User:"))));
    default:
        return !file->has_prefixes;
    }
}

/* Each name must be within the prefixes, and there must be one. */
bool inventory_manages_quota(const struct inventory *file, const struct quota_entity *entity)
{
    struct slice user = entity->names[QUOTA_USER], client = entity->names[QUOTA_CLIENT_ID];
    if (slice_is_null(user) && slice_is_null(client))
        return !file->has_prefixes;
    return (slice_is_null(user) || inventory_manages(file, INVENTORY_USER_PREFIXES, user)) &&
           (slice_is_null(client) || inventory_manages(file, INVENTORY_CLIENT_PREFIXES, client));
}
