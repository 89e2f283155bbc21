/* net/auth/scram_user.h -- what a SCRAM login is checked against: a user's stored credential, or a delegation token.
 *
 * For a name that does not exist there is a salt all the same, and keys that no password gives. The exchange then fails
 * at the same step and with the same message as for a wrong password.
 *
 * Threads: any shard, with its own image. Memory: the struct holds copies. Kafka: ScramServerCallbackHandler.
 */
#ifndef RINGMAIN_NET_AUTH_SCRAM_USER_H
#define RINGMAIN_NET_AUTH_SCRAM_USER_H

#include "core/meta/image.h"
#include "core/auth/sasl/scram.h"
#include "net/auth/authenticator.h"

struct scram_user {
    const char *absence;    /* why nobody can log in with this name; NULL: somebody can */
    struct scram_keys keys; /* of a token: still to be derived from its password */
    int32_t iterations;
    size_t salt_length;
    uint8_t salt[SCRAM_SALT_MAX];
};

/* These look up the name in result->user. False: out of memory. */
bool scram_user_find(struct scram_user *user, const struct authenticator *authenticator, const struct image *image,
                     enum scram_mechanism mechanism, struct sasl_result *result) MUST_CHECK;
/* For a valid token, the result gets its owner and its expiry. */
bool scram_user_find_token(struct scram_user *user, const struct authenticator *authenticator,
                           const struct image *image, enum scram_mechanism mechanism, struct io *io,
                           struct sasl_result *result) MUST_CHECK;

#endif
