/* core/auth/login/internal.h -- the options of a login; only for the files of this folder. */
#ifndef RINGMAIN_CORE_AUTH_LOGIN_INTERNAL_H
#define RINGMAIN_CORE_AUTH_LOGIN_INTERNAL_H

#include "core/auth/login/login.h"
#include "core/auth/login/settings.h"
#include "io/base/why.h"

#include <stdatomic.h>

enum { ACCESS_TOKEN_SIZE = 24 * 1024 };

/* The newest token of the identity provider. It is in use only while it is copied, so others spin. */
struct access_token_cache {
    atomic_flag is_in_use;
    atomic_flag is_renewing; /* in access_token_renew */
    _Atomic(enum login_renewer) renewer;
    int64_t fresh_until_ms, expires_ms;
    char token[ACCESS_TOKEN_SIZE];
};

struct login_options {
    enum sasl_mechanism mechanism;
    const struct jaas_module *module;
    /* PLAIN and SCRAM */
    const char *user, *password;
    bool is_token;
    struct scram_cache *scram_cache; /* NULL: there was no memory for it */
    /* OAUTHBEARER */
    struct sasl_endpoint token_endpoint; /* no URL: the token is unsecured */
    struct access_token_cache *cache;
    const char *given_token; /* used as it is; NULL: none */
    /* GSSAPI */
    struct kerberos_identity kerberos;
    const char *service_name;
};

/* access_token.c */
bool access_token_configure(struct sasl_settings *settings, struct login_options *options) MUST_CHECK;
bool access_token_get(const struct login_options *options, int64_t now_ms, struct fs *fs, struct mem *mem,
                      char token[ACCESS_TOKEN_SIZE], char why[WHY_SIZE]) MUST_CHECK;
/* Copies the cached token if it lasts for another session. Returns until when it needs no renewal; 0: there is none. */
int64_t access_token_reuse(const struct login_options *options, int64_t now_ms, char token[ACCESS_TOKEN_SIZE]);
void access_token_renew(const struct login_options *options, int64_t now_ms, struct fs *fs, struct mem *mem);

#endif
