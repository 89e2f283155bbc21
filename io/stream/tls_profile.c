#include "io/stream/tls_profile.h"

#include "io/stream/tls_stores.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <strings.h>

enum {
    TLS_SECURITY_LEVEL = 2,         /* 112 bits: RSA-2048, no SHA-1 */
    TLS_SESSION_CACHE_COUNT = 4096, /* only for TLS 1.2 clients without session tickets */
};

struct tls_builder {
    struct tls_profile *profile;
    const struct tls_settings *settings;
    struct key_store keys, trusted;
    char *why;
};

/* ---- its own certificates ---------------------------------------------------------------------------------------- */

static enum err tls_profile_use_chain(struct tls_builder *builder, EVP_PKEY *key, STACK_OF(X509) * chain)
{
    struct tls_profile *profile = builder->profile;
    char cause[WHY_SIZE / 2], text[WHY_SIZE];
    int needed_count = tls_trust_count_needed(&builder->trusted, chain) - 1; /* of the issuers */
    tls_dates_note_chain(profile, chain, 1 + needed_count, &builder->trusted);
    X509 *own = sk_X509_shift(chain);
    for (int i = sk_X509_num(chain) - 1; i >= needed_count && SSL_CTX_get_security_level(profile->ssl_ctx) > 0; i--)
        if (tls_trust_is_weak(sk_X509_value(chain, i))) /* OpenSSL would refuse the whole chain */
            (void)sk_X509_delete(chain, i);
    if (SSL_CTX_use_cert_and_key(profile->ssl_ctx, own, key, chain, 1) != 1 || X509_up_ref(own) != 1) {
        tls_take_error(cause, sizeof cause);
        bool is_weak = strstr(cause, "too small") != NULL || strstr(cause, "too weak") != NULL;
        snprintf(text, sizeof text, "the certificate cannot be used: %s%s", cause,
                 is_weak ? "; replace it, or set ringmain.ssl.allow.weak.certificates=true" : "");
        return tls_stores_blame_keys(builder->settings, text, builder->why);
    }
    profile->certificates[profile->certificate_count++] = own;
    return ERR_OK;
}

static bool tls_profile_has_key_type(const struct tls_profile *profile, const EVP_PKEY *key)
{
    for (int i = 0; i < profile->certificate_count; i++)
        if (EVP_PKEY_get_base_id(X509_get0_pubkey(profile->certificates[i])) == EVP_PKEY_get_base_id(key))
            return true;
    return false;
}

/* OpenSSL holds one certificate for each type of key; the first in the store is taken. */
static enum err tls_profile_use_keys(struct tls_builder *builder)
{
    const struct tls_settings *settings = builder->settings;
    enum err err = ERR_OK;
    if (builder->keys.key_count == 0 && builder->profile->role == TLS_SERVER)
        return tls_explain(builder->why, WHY_SIZE, "TLS needs a certificate: set %s, or %s and %s",
                           settings->keystore_location.key, settings->keystore_key.key, settings->keystore_chain.key);
    for (int i = 0; err == ERR_OK && i < builder->keys.key_count; i++) {
        EVP_PKEY *key = builder->keys.keys[i];
        if (tls_profile_has_key_type(builder->profile, key))
            continue;
        STACK_OF(X509) *chain = key_store_chain(&builder->keys, key);
        if (chain == NULL)
            return tls_stores_blame_keys(settings, "it has no certificate that matches the private key", builder->why);
        err = tls_profile_use_chain(builder, key, chain);
        sk_X509_free(chain);
    }
    return err;
}

/* ---- the rest ---------------------------------------------------------------------------------------------------- */

static bool tls_profile_digest_store(EVP_MD_CTX *digest, const struct key_store *store)
{
    uint8_t fingerprint[EVP_MAX_MD_SIZE];
    unsigned length = 0;
    for (int i = 0; i < sk_X509_num(store->certificates); i++)
        if (X509_digest(sk_X509_value(store->certificates, i), EVP_sha256(), fingerprint, &length) != 1 ||
            EVP_DigestUpdate(digest, fingerprint, length) != 1)
            return false;
    return EVP_DigestUpdate(digest, "", 1) == 1;
}

static enum err tls_profile_digest(struct tls_builder *builder)
{
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    bool is_done = digest != NULL && EVP_DigestInit(digest, EVP_sha256()) == 1 &&
                   tls_stores_digest(digest, builder->settings) && tls_profile_digest_store(digest, &builder->keys) &&
                   tls_profile_digest_store(digest, &builder->trusted) &&
                   EVP_DigestFinal(digest, builder->profile->digest, NULL) == 1;
    EVP_MD_CTX_free(digest);
    return is_done ? ERR_OK : tls_explain(builder->why, WHY_SIZE, "out of memory");
}

static enum err tls_profile_set_server(struct tls_builder *builder)
{
    static const unsigned char session_context[] = "ringmain"; /* without one, OpenSSL fails resumptions with mTLS */
    const struct tls_setting *rules = &builder->settings->mapping_rules;
    SSL_CTX *ssl_ctx = builder->profile->ssl_ctx;
    char cause[WHY_SIZE];
    SSL_CTX_set_options(ssl_ctx, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    SSL_CTX_set_session_id_context(ssl_ctx, session_context, sizeof session_context - 1);
    SSL_CTX_sess_set_cache_size(ssl_ctx, TLS_SESSION_CACHE_COUNT);
    SSL_CTX_set_num_tickets(ssl_ctx, 1);
    if (tls_setting_is_true(&builder->settings->kernel_send))
        tls_kernel_enable(builder->profile);
    builder->profile->rules = principal_rules_parse(rules->value, cause);
    return builder->profile->rules != NULL ? ERR_OK : tls_explain(builder->why, WHY_SIZE, "%s: %s", rules->key, cause);
}

static enum err tls_profile_set_client(struct tls_builder *builder)
{
    const struct tls_setting *algorithm = &builder->settings->endpoint_identification;
    builder->profile->checks_host = tls_setting_is_set(algorithm);
    if (tls_setting_is_set(algorithm) && strcasecmp(algorithm->value, "https") != 0)
        return tls_explain(builder->why, WHY_SIZE, "%s=%.40s: the value must be https or empty", algorithm->key,
                           algorithm->value);
    return ERR_OK;
}

static enum err tls_profile_build(struct tls_builder *builder)
{
    struct tls_profile *profile = builder->profile;
    const struct tls_settings *settings = builder->settings;
    SSL_CTX *ssl_ctx = profile->ssl_ctx =
        SSL_CTX_new(profile->role == TLS_SERVER ? TLS_server_method() : TLS_client_method());
    if (ssl_ctx == NULL)
        return tls_explain(builder->why, WHY_SIZE, "OpenSSL cannot be initialized");
    SSL_CTX_set_security_level(ssl_ctx,
                               tls_setting_is_true(&settings->allow_weak_certificates) ? 0 : TLS_SECURITY_LEVEL);
    SSL_CTX_set_options(ssl_ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_mode(ssl_ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_max_cert_list(ssl_ctx, TLS_HANDSHAKE_MESSAGE_MAX);
    enum err err = tls_algorithms_set(ssl_ctx, settings, builder->why);
    if (err == ERR_OK)
        err = profile->role == TLS_SERVER ? tls_profile_set_server(builder) : tls_profile_set_client(builder);
    if (err == ERR_OK)
        err = tls_profile_use_keys(builder);
    if (err == ERR_OK)
        err = tls_trust_set(ssl_ctx, profile->role, settings, &builder->trusted, builder->why);
    if (SSL_CTX_get_verify_mode(ssl_ctx) != SSL_VERIFY_NONE)
        tls_dates_note_trusted(profile, &builder->trusted);
    profile->has_trust_store = builder->trusted.trusted != NULL;
    tls_stores_blame_keys(settings, "", profile->key_store);
    return err == ERR_OK ? tls_profile_digest(builder) : err;
}

enum err tls_profile_open(enum tls_role role, const struct tls_settings *settings, struct fs *fs, struct mem *mem,
                          struct tls_profile **profile, char why[WHY_SIZE])
{
    struct tls_builder builder = {.profile = OPENSSL_zalloc(sizeof **profile), .settings = settings, .why = why};
    *profile = NULL;
    if (builder.profile == NULL)
        return tls_explain(why, WHY_SIZE, "out of memory");
    atomic_init(&builder.profile->references, 1);
    builder.profile->role = role;
    enum err err = tls_stores_load_keys(settings, fs, mem, &builder.keys, why);
    if (err == ERR_OK)
        err = tls_stores_load_trusted(settings, fs, mem, &builder.trusted, why);
    if (err == ERR_OK)
        err = tls_profile_build(&builder);
    key_store_fini(&builder.keys);
    key_store_fini(&builder.trusted);
    ERR_clear_error();
    if (err == ERR_OK)
        *profile = builder.profile;
    else
        tls_profile_release(builder.profile);
    return err;
}

void tls_profile_release(struct tls_profile *profile)
{
    if (profile == NULL || atomic_fetch_sub(&profile->references, 1) > 1)
        return;
    for (int i = 0; i < profile->certificate_count; i++)
        X509_free(profile->certificates[i]);
    principal_rules_free(profile->rules);
    SSL_CTX_free(profile->ssl_ctx);
    OPENSSL_free(profile);
}

/* An address must be among the certificate's IP addresses, and is not sent as a server name (RFC 6066). */
static bool tls_profile_name_host(const struct tls_profile *profile, SSL *ssl, const char *host)
{
    struct io_address address;
    X509_VERIFY_PARAM *check = SSL_get0_param(ssl);
    if (io_address_parse(host, 0, &address))
        return !profile->checks_host || X509_VERIFY_PARAM_set1_ip(check, address.bytes, address.is_ipv6 ? 16 : 4) == 1;
    char name[TLSEXT_MAXLEN_host_name + 1];
    size_t length = strlen(host) - (host[strlen(host) - 1] == '.');
    if (length == 0 || length >= sizeof name)
        return false;
    snprintf(name, sizeof name, "%.*s", (int)length, host);
    return SSL_set_tlsext_host_name(ssl, name) == 1 &&
           (!profile->checks_host || X509_VERIFY_PARAM_set1_host(check, name, length) == 1);
}

SSL *tls_profile_new_ssl(const struct tls_profile *profile, const char *host)
{
    SSL *ssl = SSL_new(profile->ssl_ctx);
    if (ssl == NULL)
        return NULL;
    if (profile->role == TLS_SERVER) {
        SSL_set_accept_state(ssl);
        return ssl;
    }
    SSL_set_connect_state(ssl);
    if (host == NULL || tls_profile_name_host(profile, ssl, host))
        return ssl;
    SSL_free(ssl);
    return NULL;
}
