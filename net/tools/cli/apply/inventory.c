#include "net/tools/cli/apply/inventory.h"

#include "core/partition/throttle.h"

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
