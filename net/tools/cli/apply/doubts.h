/* net/tools/cli/apply/doubts.h -- finds the ACLs and names that a broker stores, but that cannot match what was meant.
 *
 * `apply` reports them, and `export` marks the ACLs that `apply` would refuse or rewrite. Pure.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_APPLY_DOUBTS_H
#define RINGMAIN_NET_TOOLS_CLI_APPLY_DOUBTS_H

#include "core/meta/acl.h"
#include "io/base/why.h"

enum doubt {
    DOUBT_NONE,
    DOUBT_WARNING,
    DOUBT_REFUSAL /* of a new ACL: it is invalid, or it is a denial that would exclude nobody */
};

/* `why` gets one or more sentences. */
enum doubt doubts_of_acl(const struct acl_binding *acl, char why[WHY_SIZE]);
/* For the value of `key`, which names one user, client, group or the like. False: there is no doubt. */
bool doubts_of_name(const char *key, struct slice name, char why[WHY_SIZE]);

#endif
