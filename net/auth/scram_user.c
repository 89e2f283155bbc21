#include "net/auth/scram_user.h"

#include "core/meta/credentials.h"

enum { SCRAM_USER_TOKEN_BYTES_MAX = 16 << 20 }; /* its list of renewers */

/* The keys are all zero, and no client key is known that hashes to that. */
static bool scram_user_derive(struct scram_user *user, const struct authenticator *authenticator,
                              enum scram_mechanism mechanism, const char *name)
{
    char salt[SCRAM_DERIVED_SALT_SIZE];
    if (!scram_derive_salt(mechanism, slice_of(authenticator->salt_secret, sizeof authenticator->salt_secret), name,
                           salt))
        return false;
    *user = (struct scram_user){.iterations = SCRAM_ITERATIONS_MIN, .salt_length = strlen(salt)};
    memcpy(user->salt, salt, user->salt_length);
    return true;
}

bool scram_user_find(struct scram_user *user, const struct authenticator *authenticator, const struct image *image,
                     enum scram_mechanism mechanism, struct sasl_result *result)
{
    struct user_scram_credential_record record;
    size_t size = scram_digest_bytes(mechanism);
    if (!scram_user_derive(user, authenticator, mechanism, result->user))
        return false;
    result->is_user_known = image_scram_credential(image, slice_from_string(result->user), (int8_t)mechanism, &record);
    if (!result->is_user_known) {
        user->absence = "unknown user, or none with this mechanism";
    } else if (record.stored_key.length != size || record.server_key.length != size || record.salt.length == 0 ||
               record.salt.length > SCRAM_SALT_MAX || record.iterations < SCRAM_ITERATIONS_MIN) {
        user->absence = "the user's stored credential is not valid; set the password again";
    } else {
        memcpy(user->keys.stored_key, record.stored_key.data, size);
        memcpy(user->keys.server_key, record.server_key.data, size);
        memcpy(user->salt, record.salt.data, record.salt.length);
        user->salt_length = record.salt.length;
        user->iterations = record.iterations;
    }
    return true;
}

bool scram_user_find_token(struct scram_user *user, const struct authenticator *authenticator,
                           const struct image *image, enum scram_mechanism mechanism, struct io *io,
                           struct sasl_result *result)
{
    struct delegation_token_record token;
    struct arena arena;
    if (!scram_user_derive(user, authenticator, mechanism, result->user))
        return false;
    arena_init(&arena, io_mem(io), SCRAM_USER_TOKEN_BYTES_MAX);
    enum err err = image_delegation_token(image, slice_from_string(result->user), &arena, &token);
    if (authenticator->token_secret == NULL)
        user->absence = "delegation.token.secret.key is not set";
    else if (err != ERR_OK)
        user->absence = "unknown delegation token";
    else if (token.expiration_timestamp <= io_wall_ms(io))
        user->absence = "the delegation token has expired";
    else if (!sasl_skip(&token.owner, "User:") || !sasl_set_user(result, token.owner))
        user->absence = "the owner of the delegation token is not a user";
    else
        result->expires_ms = token.expiration_timestamp;
    result->is_user_known = user->absence == NULL;
    arena_fini(&arena);
    return err != ERR_NO_MEMORY;
}
