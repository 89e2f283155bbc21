#include "tests/support/test_certificates.h"

#include "core/config/listener_keys.h"
#include "io/certs/key_store.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

enum { DAY_SECONDS = 24 * 60 * 60 };

static void test_identity_extend(X509 *certificate, int nid, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
    ASSERT(extension != NULL && X509_add_ext(certificate, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

static void test_identity_sign(X509 *certificate, const char *issuer_pem)
{
    char why[WHY_SIZE];
    struct key_store issuer = {0};
    ASSERT(key_store_parse(&issuer, slice_from_string(issuer_pem), &(struct key_store_passwords){.key.key = ""}, why));
    X509_set_issuer_name(certificate, X509_get_subject_name(sk_X509_value(issuer.certificates, 0)));
    ASSERT(X509_sign(certificate, issuer.keys[0], NULL) > 0);
    key_store_fini(&issuer);
}

static EVP_PKEY *test_identity_key(const char *pem)
{
    if (pem == NULL)
        return EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    BIO *text = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(text, NULL, NULL, NULL);
    BIO_free(text);
    return key;
}

struct test_identity test_identity_new(struct arena *arena, struct test_identity_options options)
{
    EVP_PKEY *key = test_identity_key(options.key);
    X509 *certificate = X509_new();
    STACK_OF(X509) *chain = sk_X509_new_null();
    ASSERT(key != NULL && certificate != NULL && sk_X509_push(chain, certificate) > 0);
    X509_set_version(certificate, options.is_version_1 ? X509_VERSION_1 : X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1);
    X509_gmtime_adj(X509_getm_notBefore(certificate), -2 * DAY_SECONDS);
    int seconds = options.seconds != 0 ? options.seconds : DAY_SECONDS;
    X509_gmtime_adj(X509_getm_notAfter(certificate), options.has_expired ? -DAY_SECONDS : seconds);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
                               (const unsigned char *)options.name, -1, -1, 0);
    X509_set_pubkey(certificate, key);
    if (options.alternative_names != NULL)
        test_identity_extend(certificate, NID_subject_alt_name, options.alternative_names);
    else if (!options.is_version_1)
        test_identity_extend(certificate, NID_basic_constraints, "CA:TRUE");
    if (options.usage != NULL)
        test_identity_extend(certificate, NID_ext_key_usage, options.usage);
    if (options.key_usage != NULL)
        test_identity_extend(certificate, NID_key_usage, options.key_usage);
    if (options.policies != NULL)
        test_identity_extend(certificate, NID_certificate_policies, options.policies);
    if (options.policy_constraints != NULL)
        test_identity_extend(certificate, NID_policy_constraints, options.policy_constraints);
    if (options.issuer != NULL) {
        test_identity_sign(certificate, arena_printf(arena, "%s%s", options.issuer->key, options.issuer->certificate));
    } else {
        X509_set_issuer_name(certificate, X509_get_subject_name(certificate));
        ASSERT(X509_sign(certificate, key, NULL) > 0);
    }
    struct test_identity identity = {key_store_key_pem(key, arena), key_store_certificates_pem(chain, arena)};
    ASSERT(!arena->failed);
    sk_X509_pop_free(chain, X509_free);
    EVP_PKEY_free(key);
    return identity;
}

static const char *test_tls_property(struct arena *arena, const char *key, const char *pem)
{
    char *line = arena_printf(arena, "%s=%s\n", key, pem);
    ASSERT(line != NULL);
    for (char *c = line; c[1] != '\0'; c++)
        *c = *c == '\n' ? ' ' : *c;
    return line;
}

const char *test_tls_properties(struct arena *arena, const struct test_identity *own,
                                const struct test_identity *trusted)
{
    return arena_printf(
        arena, "%s%s%s", own == NULL ? "" : test_tls_property(arena, "ssl.keystore.key", own->key),
        own == NULL ? "" : test_tls_property(arena, "ssl.keystore.certificate.chain", own->certificate),
        trusted == NULL ? "" : test_tls_property(arena, "ssl.truststore.certificates", trusted->certificate));
}

struct tls_settings test_tls_settings(struct arena *arena, const char *properties)
{
    struct config_settings parsed = {0};
    struct config_problems problems = {0};
    struct tls_settings settings;
    ASSERT(config_parse_properties(slice_from_string(properties), arena, &parsed, &problems) == ERR_OK);
    ASSERT(config_tls_settings(&(struct config_layers){.node = &parsed}, NULL, arena, &settings) == ERR_OK);
    return settings;
}

struct tls_context *test_tls_context(struct arena *arena, enum tls_role role, const char *properties, struct fs *fs,
                                     char why[WHY_SIZE])
{
    struct tls_settings settings = test_tls_settings(arena, properties);
    struct tls_context *context;
    return tls_context_open(role, &settings, fs, arena->mem, &context, why) == ERR_OK ? context : NULL;
}
