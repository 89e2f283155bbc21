#include "core/sasl/plain.h"

#include "core/credential/scram_keys.h"

#include <openssl/crypto.h>

static enum sasl_status plain_fail(struct sasl_result *result, const char *reason, const char *message)
{
    result->message = message;
    return sasl_fail(result, reason);
}

/* Looks at all options, wherever the user is among them. */
static const char *plain_password_of(const struct jaas_module *users, struct slice user)
{
    const char *password = NULL;
    for (const struct jaas_option *option = users->options; option != NULL; option = option->next) {
        struct slice name = slice_from_string(option->name);
        if (sasl_skip(&name, "user_") && slice_equal(name, user) && password == NULL)
            password = option->value;
    }
    return password;
}

enum sasl_status plain_server_step(const struct jaas_module *users, struct slice message, struct sasl_result *result)
{
    static const char *const wrong_counts[] = {"Invalid SASL/PLAIN response: expected 3 tokens, got 1",
                                               "Invalid SASL/PLAIN response: expected 3 tokens, got 2", NULL,
                                               "Invalid SASL/PLAIN response: expected 3 tokens, got 4"};
    struct slice tokens[4];
    size_t count = 0;
    do
        tokens[count++] = sasl_cut(&message, '\0');
    while (!slice_is_null(message) && count < COUNT_OF(tokens));
    if (count != 3)
        return plain_fail(result, "the message is malformed", wrong_counts[count - 1]);
    struct slice authzid = tokens[0], user = tokens[1], password = tokens[2];
    if (user.length == 0)
        return plain_fail(result, "the user name is empty", "Authentication failed: username not specified");
    result->is_user_known = sasl_set_user(result, user) && plain_password_of(users, user) != NULL;
    if (password.length == 0)
        return plain_fail(result, "the password is empty", "Authentication failed: password not specified");
    if (!plain_password_matches(users, user, password) || !result->is_user_known)
        return plain_fail(result, result->is_user_known ? "wrong password" : "unknown user",
                          "Authentication failed: Invalid username or password");
    if (authzid.length > 0 && !slice_equal(authzid, user))
        return plain_fail(result, "the authorization id is not the user name",
                          "Authentication failed: Client requested an authorization id that is different from "
                          "username");
    return SASL_DONE;
}

/* Hashes are compared, so that the length of the password does not show either. */
bool plain_password_matches(const struct jaas_module *users, struct slice user, struct slice password)
{
    const char *expected = plain_password_of(users, user);
    uint8_t given[SCRAM_DIGEST_MAX], wanted[SCRAM_DIGEST_MAX];
    return scram_hash(SCRAM_SHA_256, password, given) &&
           scram_hash(SCRAM_SHA_256, slice_from_string(expected != NULL ? expected : ""), wanted) &&
           CRYPTO_memcmp(given, wanted, scram_digest_bytes(SCRAM_SHA_256)) == 0 && password.length > 0 &&
           expected != NULL;
}

bool plain_has_users(const struct jaas_module *users)
{
    for (const struct jaas_option *option = users == NULL ? NULL : users->options; option != NULL;
         option = option->next)
        if (strncmp(option->name, "user_", strlen("user_")) == 0)
            return true;
    return false;
}

void plain_client_message(const char *user, const char *password, struct page *out)
{
    page_add(out, "%c%s%c%s", '\0', user, '\0', password);
}
