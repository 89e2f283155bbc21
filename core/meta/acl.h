/* core/meta/acl.h -- the vocabulary of ACLs. The values of the enums are Kafka's wire codes (ResourceType,
 * AclOperation, PatternType, AclPermissionType). ANY and MATCH occur only in filters. Pure.
 */
#ifndef RINGMAIN_CORE_META_ACL_H
#define RINGMAIN_CORE_META_ACL_H

#include "io/base/bytes.h"

enum acl_resource {
    ACL_ANY_RESOURCE = 1,
    ACL_TOPIC = 2,
    ACL_GROUP = 3,
    ACL_CLUSTER = 4,
    ACL_TRANSACTIONAL_ID = 5,
    ACL_DELEGATION_TOKEN = 6,
    ACL_USER = 7,
};

enum acl_operation {
    ACL_NO_OPERATION = 0,
    ACL_ANY_OPERATION = 1,
    ACL_ALL = 2,
    ACL_READ = 3,
    ACL_WRITE = 4,
    ACL_CREATE = 5,
    ACL_DELETE = 6,
    ACL_ALTER = 7,
    ACL_DESCRIBE = 8,
    ACL_CLUSTER_ACTION = 9,
    ACL_DESCRIBE_CONFIGS = 10,
    ACL_ALTER_CONFIGS = 11,
    ACL_IDEMPOTENT_WRITE = 12,
    ACL_CREATE_TOKENS = 13,
    ACL_DESCRIBE_TOKENS = 14,
    ACL_TWO_PHASE_COMMIT = 15,
};

enum acl_pattern { ACL_ANY_PATTERN = 1, ACL_MATCH = 2, ACL_LITERAL = 3, ACL_PREFIXED = 4 };
enum acl_permission { ACL_ANY_PERMISSION = 1, ACL_DENY = 2, ACL_ALLOW = 3 };

#define ACL_CLUSTER_NAME "kafka-cluster"

/* What a client wants to do. */
struct acl_action {
    enum acl_resource resource;
    enum acl_operation operation;
    struct slice name; /* null: at least one resource of this type */
    bool is_filter;    /* the result only selects what a response lists, so a denial is not audited */
};

/* An ACL, or a filter for ACLs. In a filter a null string matches every value. */
struct acl_binding {
    struct slice name, principal, host;
    int8_t resource, pattern, operation, permission;
};

/* Kafka's names, such as "TRANSACTIONAL_ID" and "DESCRIBE_CONFIGS". NULL: the code is unknown. */
const char *acl_resource_name(int code);
const char *acl_operation_name(int code);
const char *acl_pattern_name(int code);
const char *acl_permission_name(int code);

/* Bit n is set if operation n applies to this type of resource. ALL is not included. */
unsigned acl_supported_operations(enum acl_resource resource);

/* Splits "User:alice" at its first colon. False: it has none. */
bool acl_split_principal(struct slice principal, struct slice *type, struct slice *name);
int acl_binding_compare(const struct acl_binding *a, const struct acl_binding *b); /* 0: all fields are equal */
size_t acl_bindings_sort_unique(struct acl_binding *acls, size_t count);           /* returns how many are left */
/* The rules of Kafka's AclBindingFilter. */
bool acl_filter_matches(const struct acl_binding *filter, const struct acl_binding *acl);

#endif
