/* core/meta/acl_index.h -- the ACLs of an image, indexed for the decisions of Kafka's StandardAuthorizer.
 *
 * The ACLs are sorted by resource pattern and, within a pattern, by principal. A hash table finds the pattern of the
 * literal name, or else the longest prefix; a bit filter rules out most lengths without a lookup. Each pattern points
 * to the longest prefix that covers it, so a decision reads only the ACLs that apply to its resource and its principal.
 * The wildcard * is the empty prefix.
 *
 * The index is part of the image's table of ACLs. A change merges the new ACLs into the previous order, in linear time.
 *
 * Threads: any shard that holds the image. Memory: results point into the image.
 * Kafka: StandardAuthorizerData, Authorizer.authorizeByResourceType.
 */
#ifndef RINGMAIN_CORE_META_ACL_INDEX_H
#define RINGMAIN_CORE_META_ACL_INDEX_H

#include "core/meta/acl.h"
#include "core/meta/acl_host.h"
#include "core/meta/image.h"

struct image_acl {
    uint64_t _principal_hash; /* 0: User:* */
    uint32_t _pattern;        /* its place among the patterns */
    uint32_t _next_of_principal;
    uint16_t _operations; /* bit n: it applies to operation n, including the implied ones */
    bool _is_for_any_host;
    struct acl_network _network;
    struct acl_binding binding;
    struct uuid id;
};

struct acl_caller {
    struct slice type, name;            /* of the principal */
    uint8_t address[ACL_ADDRESS_BYTES]; /* an IPv4 address in its IPv4-mapped form */
};

enum acl_verdict {
    ACL_VERDICT_ALLOWED,
    ACL_VERDICT_DENIED,
    ACL_VERDICT_NO_MATCH, /* the resource has ACLs, but none for this caller and operation */
    ACL_VERDICT_NO_ACL,   /* no ACL of anybody covers the resource */
};

struct acl_decision {
    enum acl_verdict verdict;
    const struct acl_binding *acl; /* the one that allowed or denied */
};

/* The action must have a name. */
struct acl_decision image_acls_decide(const struct image *image, const struct acl_caller *caller,
                                      const struct acl_action *action);
/* An ACL that allows the operation on some resource of the type and that no denying ACL covers, or NULL. */
const struct acl_binding *image_acls_allow_any(const struct image *image, const struct acl_caller *caller,
                                               const struct acl_action *action);

struct acl_range {
    const struct image_acl *items; /* those with the same resource pattern are adjacent */
    size_t count;
};
/* Includes every ACL that matches the filter, and possibly others. A NULL filter gives all. */
struct acl_range image_acls(const struct image *image, const struct acl_binding *filter);
bool image_has_acl(const struct image *image, const struct acl_binding *acl);

#endif
