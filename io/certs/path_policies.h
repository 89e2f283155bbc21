/* io/certs/path_policies.h -- whether a certification path meets its issuers' policy constraints (RFC 5280, 6.1).
 *
 * As in Java, any policy is acceptable, so policies matter only on a path with requireExplicitPolicy.
 *
 * Core: pure; any thread. Memory: OpenSSL's.
 */
#ifndef RINGMAIN_IO_CERTS_PATH_POLICIES_H
#define RINGMAIN_IO_CERTS_PATH_POLICIES_H

#include <openssl/x509.h>
#include <stdbool.h>

/* `path` begins with the peer's certificate, and its first `count` are those below the trust anchor. Verify their
 * signatures first. Also false if memory runs out. */
bool path_policies_are_valid(STACK_OF(X509) * path, int count);

#endif
