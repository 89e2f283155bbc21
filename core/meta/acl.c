#include "core/meta/acl.h"

#include "io/base/check.h"

#define NAME_OF(names, code) ((code) > 0 && (size_t)(code) < COUNT_OF(names) ? (names)[code] : NULL)

const char *acl_resource_name(int code)
{
    static const char *const names[] = {
        NULL, "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"};
    return NAME_OF(names, code);
}

const char *acl_operation_name(int code)
{
    // clang-format off
    static const char *const names[] = {NULL, "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE",
                                        "CLUSTER_ACTION", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE",
                                        "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT"};
    // clang-format on
    return NAME_OF(names, code);
}

const char *acl_pattern_name(int code)
{
    static const char *const names[] = {NULL, "ANY", "MATCH", "LITERAL", "PREFIXED"};
    return NAME_OF(names, code);
}

const char *acl_permission_name(int code)
{
    static const char *const names[] = {NULL, "ANY", "DENY", "ALLOW"};
    return NAME_OF(names, code);
}

bool acl_split_principal(struct slice principal, struct slice *type, struct slice *name)
{
    const uint8_t *colon = principal.length == 0 ? NULL : memchr(principal.data, ':', principal.length);
    if (colon == NULL)
        return false;
    *type = slice_of(principal.data, (size_t)(colon - principal.data));
    *name = slice_of(colon + 1, principal.length - type->length - 1);
    return true;
}

static bool acl_pattern_matches(const struct acl_binding *filter, const struct acl_binding *acl)
{
    if (filter->pattern != ACL_ANY_PATTERN && filter->pattern != ACL_MATCH && filter->pattern != acl->pattern)
        return false;
    if (slice_is_null(filter->name) || slice_equal(filter->name, acl->name))
        return true;
    if (filter->pattern != ACL_MATCH)
        return false;
    if (acl->pattern == ACL_LITERAL)
        return slice_equal_string(acl->name, "*");
    return acl->name.length <= filter->name.length && memcmp(filter->name.data, acl->name.data, acl->name.length) == 0;
}

bool acl_filter_matches(const struct acl_binding *filter, const struct acl_binding *acl)
{
    return (filter->resource == ACL_ANY_RESOURCE || filter->resource == acl->resource) &&
           (filter->operation == ACL_ANY_OPERATION || filter->operation == acl->operation) &&
           (filter->permission == ACL_ANY_PERMISSION || filter->permission == acl->permission) &&
           (slice_is_null(filter->principal) || slice_equal(filter->principal, acl->principal)) &&
           (slice_is_null(filter->host) || slice_equal(filter->host, acl->host)) && acl_pattern_matches(filter, acl);
}
