/* net/tools/cli/security/acl_selection.h -- the options of `ringmain acl`, and the ACLs or filters that they stand for.
 *
 * The options are those of kafka-acls. Each resource is combined with each principal, host and operation. What is not
 * given is null or ANY, so the result is a list of filters; for `add` the checks make sure that they are ACLs.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_SECURITY_ACL_SELECTION_H
#define RINGMAIN_NET_TOOLS_CLI_SECURITY_ACL_SELECTION_H

#include "core/meta/acl.h"
#include "net/tools/cli/cli.h"

enum acl_subcommand { ACL_SUBCOMMAND_LIST, ACL_SUBCOMMAND_ADD, ACL_SUBCOMMAND_REMOVE };

struct acl_values {
    const char *items[CLI_REPEAT_MAX];
    int count;
};

struct acl_selection {
    enum acl_subcommand subcommand;
    struct acl_values names[ACL_USER + 1];       /* by enum acl_resource */
    struct acl_values principals[ACL_ALLOW + 1]; /* by enum acl_permission */
    struct acl_values hosts[ACL_ALLOW + 1];
    struct acl_values subjects; /* of the schema registry, which are topic resources with a prefix */
    struct acl_values operations;
    const char *pattern;
    bool has_cluster, has_registry, is_producer, is_consumer, is_idempotent;
};

struct acl_bindings {
    struct acl_binding *items;
    int32_t count;
};

/* The code of a name, ignoring case and separators: DescribeConfigs, describe-configs. 0: there is none. */
int acl_selection_code(const char *text, const char *(*name_of)(int code));
void acl_selection_warn_of_principal(const char *principal); /* which has a colon */
/* Apache Kafka compares hosts as text, so an IPv6 address is written as Java writes it, without :: or leading zeros. */
struct slice acl_selection_host(struct arena *arena, const char *text);
/* False: the error has been printed. */
bool acl_selection_check(struct acl_selection *selection);
/* After the check. The result has no repeats. False: the error has been printed. */
bool acl_selection_expand(const struct acl_selection *selection, struct arena *arena, struct acl_bindings *bindings);

#endif
