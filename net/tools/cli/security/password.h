/* net/tools/cli/security/password.h -- reads the password of a SCRAM user, and hashes it for a request.
 *
 * Thread: the command line's. Memory: the arena's. Errors: a phrase that never quotes the password; NULL: none.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_SECURITY_PASSWORD_H
#define RINGMAIN_NET_TOOLS_CLI_SECURITY_PASSWORD_H

#include "net/tools/cli/cli.h"

/* The password is the first line. The text must be followed by a NUL. *password is kept after an error. */
const char *password_parse(struct slice text, struct slice *password) MUST_CHECK;
/* On a terminal, it asks for the password by this name, and hides what is typed. */
const char *password_read(FILE *file, const char *name, struct arena *arena, struct slice *password) MUST_CHECK;
/* Adds a new salt and the salted password to an upsertion that has its other fields. False: out of memory. */
bool password_salt(struct io *io, struct arena *arena, struct slice password,
                   struct alter_user_scram_credentials_request_upsertion *upsertion) MUST_CHECK;

#endif
