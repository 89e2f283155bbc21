/* net/tools/cli/security/acl.h -- ACLs in requests, responses and JSON documents. The results point into the arguments.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_SECURITY_ACL_H
#define RINGMAIN_NET_TOOLS_CLI_SECURITY_ACL_H

#include "net/tools/cli/security/acl_selection.h"

struct json *acl_json(const struct acl_binding *acl);
/* False: the error has been printed. */
bool acl_bindings_of(const struct describe_acls_response *response, struct arena *arena, struct acl_bindings *found);
struct create_acls_request_acl_creation acl_creation_of(const struct acl_binding *acl);
struct delete_acls_request_delete_acls_filter acl_deletion_of(const struct acl_binding *filter);

#endif
