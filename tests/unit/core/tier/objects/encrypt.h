/* Encrypts chunks and wraps their key as Aiven's plugin does. The key pair's id is "one". */
#ifndef RINGMAIN_TESTS_UNIT_CORE_TIER_OBJECTS_ENCRYPT_H
#define RINGMAIN_TESTS_UNIT_CORE_TIER_OBJECTS_ENCRYPT_H

#include "core/tier/objects/chunks.h"
#include "io/base/base64.h"
#include "tests/support/test.h"

#include <openssl/pem.h>
#include <openssl/rsa.h>

static const uint8_t data_key[MANIFEST_DATA_KEY_BYTES] = {1, 2, 3};

static inline size_t encrypt_chunk(const uint8_t *plain, size_t length, uint8_t *out)
{
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int written;
    memset(out, (int)length, 12);
    assert_true(EVP_EncryptInit_ex(context, EVP_aes_256_gcm(), NULL, data_key, out) &&
                EVP_EncryptUpdate(context, NULL, &written, (const uint8_t *)"aad", 3) &&
                EVP_EncryptUpdate(context, out + 12, &written, plain, (int)length) &&
                EVP_EncryptFinal_ex(context, out + 12 + length, &written) &&
                EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, 16, out + 12 + length));
    EVP_CIPHER_CTX_free(context);
    return length + 28;
}

static inline void add_encryption(EVP_PKEY *pair, struct page *json)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(pair, NULL);
    uint8_t wrapped[512];
    size_t length = sizeof wrapped;
    assert_true(EVP_PKEY_encrypt_init(context) > 0 &&
                EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) > 0 &&
                EVP_PKEY_CTX_set_rsa_oaep_md(context, EVP_sha3_512()) > 0 &&
                EVP_PKEY_encrypt(context, wrapped, &length, data_key, sizeof data_key) > 0);
    EVP_PKEY_CTX_free(context);
    page_add(json, ",\"encryption\":{\"aad\":\"YWFk\",\"dataKey\":\"one:");
    base64_encode(BASE64_STANDARD, slice_of(wrapped, length), json);
    page_add(json, "\"}");
}

#endif
