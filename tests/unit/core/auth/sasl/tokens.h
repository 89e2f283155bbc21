/* tests/unit/core/auth/sasl/tokens.h -- an identity provider for tests: Ed25519 keys, each made from its one-letter id.
 * */
#ifndef RINGMAIN_TESTS_UNIT_CORE_AUTH_SASL_TOKENS_H
#define RINGMAIN_TESTS_UNIT_CORE_AUTH_SASL_TOKENS_H

#include "io/base/base64.h"
#include "tests/support/test.h"

#include <openssl/evp.h>
#include <stdio.h>

static inline EVP_PKEY *tokens_key(char id)
{
    uint8_t seed[32];
    memset(seed, id, sizeof seed);
    return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof seed);
}

/* The results of these functions are valid until their next call. */
static inline const char *tokens_jwks(char id)
{
    static char text[256];
    struct page page = {text, 0, sizeof text};
    uint8_t public[32];
    size_t length = sizeof public;
    EVP_PKEY *key = tokens_key(id);
    assert_int_equal(EVP_PKEY_get_raw_public_key(key, public, &length), 1);
    EVP_PKEY_free(key);
    page_add(&page, "{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"kid\":\"%c\",\"x\":\"", id);
    base64_encode(BASE64_URL, slice_of(public, length), &page);
    page_add(&page, "\"}]}");
    return text;
}

/* JSON may be written with single quotes. */
static inline void tokens_add_json(struct page *page, const char *json)
{
    char text[1024];
    snprintf(text, sizeof text, "%s", json);
    for (char *quote; (quote = strchr(text, '\'')) != NULL;)
        *quote = '"';
    base64_encode(BASE64_URL, slice_from_string(text), page);
}

static inline const char *tokens_sign(char id, const char *header, const char *claims)
{
    static char text[2048];
    struct page page = {text, 0, sizeof text};
    uint8_t signature[64];
    size_t length = sizeof signature;
    tokens_add_json(&page, header);
    page_add(&page, ".");
    tokens_add_json(&page, claims);
    EVP_PKEY *key = tokens_key(id);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    assert_int_equal(EVP_DigestSignInit(context, NULL, NULL, NULL, key), 1);
    assert_int_equal(EVP_DigestSign(context, signature, &length, (const uint8_t *)text, page.length), 1);
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    page_add(&page, ".");
    base64_encode(BASE64_URL, slice_of(signature, length), &page);
    return text;
}

#endif
