/* core/auth/sasl/kerberos_rules.h -- sasl.kerberos.principal.to.local.rules: from a Kerberos principal to a user name.
 *
 *   DEFAULT                                the first component of a principal in the default realm
 *   RULE:[n:format](match)s/from/to/g/L    for principals of n components: $0 in the format is the realm, $1 and $2 are
 *                                          the components. The parts behind the format are optional.
 *
 * Pure; any thread. Patterns are compiled for each use, with bounded matching, so a call belongs in a job.
 * Memory: PCRE2's, during a call. Kafka: KerberosShortNamer, KerberosRule.
 */
#ifndef RINGMAIN_CORE_AUTH_SASL_KERBEROS_RULES_H
#define RINGMAIN_CORE_AUTH_SASL_KERBEROS_RULES_H

#include "core/auth/sasl/sasl.h"

/* The first rule of the comma-separated list that is not valid; null if all are. */
struct slice kerberos_rules_find_invalid(const char *rules);
/* False: no rule applies, or the one that does gives a name that is empty or contains / or @. */
bool kerberos_rules_apply(const char *rules, const char *default_realm, const char *principal,
                          struct sasl_result *result) MUST_CHECK;

#endif
