/* net/tools/cli/apply/logins.h -- learns whether a SCRAM user has a password, by logging in as that user.
 *
 * Kafka describes neither salts nor hashes, so this is the only way. Each call uses a connection of its own, to the
 * address and with the TLS settings of the command's connection to `node`. Only a wrong password is a failed login in
 * the broker's log and metrics.
 *
 * Thread: the command line's. Memory: none is kept. Errors: false means that the error has been printed.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_APPLY_LOGINS_H
#define RINGMAIN_NET_TOOLS_CLI_APPLY_LOGINS_H

#include "core/auth/credential/scram_keys.h"
#include "net/tools/cli/cli.h"

/* Bit n of *mechanisms: the listener offers enum scram_mechanism n. */
bool logins_list_mechanisms(struct cli *cli, int32_t node, unsigned *mechanisms) MUST_CHECK;
bool logins_try(struct cli *cli, int32_t node, enum scram_mechanism mechanism, struct slice user, struct slice password,
                bool *is_accepted) MUST_CHECK;

#endif
