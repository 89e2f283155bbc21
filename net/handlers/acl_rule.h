/* net/handlers/acl_rule.h -- what an API requires of its caller, as data: the ACL column of net/handlers/table.c.
 *
 * A rule names an operation on a type of resource, where the request names that resource, and where the response
 * reports a denial. Fields are named as in core/wire/schema; "groups.topics" is the list `topics` in each element of
 * `groups`. A rule applies to the versions that have its fields. authorize.c evaluates an API's rules in their order,
 * which is Kafka's (KafkaApis, ControllerApis) and decides whether a caller learns that a topic exists.
 */
#ifndef RINGMAIN_NET_HANDLERS_ACL_RULE_H
#define RINGMAIN_NET_HANDLERS_ACL_RULE_H

#include "core/wire/api.h"
#include "net/conn/request_hooks.h"
#include "net/handlers/message_fields.h"

enum acl_scope {
    ACL_END, /* terminates an API's rules */
    /* One check for the whole request, of the resource in the field `name`. When it is denied the handler does not run;
     * the error is the response's top-level code or, in versions without one, set in `out` for each element of `in`. */
    ACL_REQUEST,
    /* One check for each element of the request's list `in`. The handler sees only the allowed ones; the others are
     * added to the response's list `out` with the error. */
    ACL_EACH,
    /* One check for each element of the response's list `out`; the denied ones are left out, or redacted. */
    ACL_LISTED,
    /* The handler calls authorize_denies when it looks up a name: Produce and Fetch, which are decoded only once, and
     * the APIs that take their resources from a fetch session or from the metadata, or build their own denial. */
    ACL_AT_LOOKUP,
};

/* Limits a rule to some values of a field: the element's own, or else the request's. */
struct acl_condition {
    const char *text; /* for docs/protocol.md */
    const char *field;
    uint64_t values; /* bit n: the value n. A string counts as 0 when it is null, otherwise as 1 */
    bool (*holds)(const struct request *request, struct message_node element); /* instead of `field`; may be NULL */
};

struct acl_rule {
    enum acl_scope scope;
    enum acl_resource resource;
    enum acl_operation operation;
    enum acl_operation or_cluster; /* this operation on the cluster allows it too */
    const char *name, *in, *out;
    const char *fixed_name;           /* ACL_EACH: the resource, in place of the element's own */
    const char *message;              /* ACL_EACH: of a denial, in place of the error's own text */
    const struct acl_condition *when; /* NULL: always */
    int16_t error;                    /* 0: the resource type's *_AUTHORIZATION_FAILED */
    bool is_atomic;                   /* ACL_EACH: after one denial the other elements are not attempted */
    bool is_described;                /* ACL_EACH: the caller may describe the topic, so it learns whether it exists */
    bool is_listing;                  /* ACL_AT_LOOKUP: what is denied is left out of the response */
    void (*redact)(void *element);    /* ACL_LISTED: instead of leaving the element out */
};

int16_t acl_rule_error(const struct acl_rule *rule);
/* The versions of the API that have the rule's fields. */
void acl_rule_versions(const struct acl_rule *rule, const struct wire_api *api, int16_t *lowest, int16_t *highest);

#endif
