/* Reads Java's JKS format (sun.security.provider.JavaKeyStore and KeyProtector), which OpenSSL does not know.
 *
 *   file         magic, version, number of entries, entries, SHA-1 of (password, "Mighty Aphrodite", all before it)
 *   entry        tag, alias, time; then a protected key and its chain, or one certificate
 *   certificate  in version 2 the name of its type; then its DER
 *
 * Numbers are big-endian, and passwords are UTF-16BE. */
#include "io/certs/key_store_internal.h"

#include <openssl/pkcs12.h>
#include <openssl/sha.h>

enum { JKS_KEY_ENTRY = 1, JKS_CERTIFICATE_ENTRY = 2, JKS_HEADER_BYTES = 12, JKS_TIME_BYTES = 8 };

#define JKS_KEY_PROTECTOR_OID "1.3.6.1.4.1.42.2.17.1.1"

struct jks_cursor {
    struct slice rest;
    uint32_t version;
    bool is_truncated; /* something reached beyond the end; all later reads are empty */
};

static struct slice jks_take(struct jks_cursor *cursor, size_t length)
{
    cursor->is_truncated = cursor->is_truncated || length > cursor->rest.length;
    if (cursor->is_truncated)
        return SLICE_NULL;
    struct slice taken = slice_of(cursor->rest.data, length);
    cursor->rest = slice_of(cursor->rest.data + length, cursor->rest.length - length);
    return taken;
}

static uint32_t jks_take_u32(struct jks_cursor *cursor)
{
    struct slice bytes = jks_take(cursor, 4);
    return cursor->is_truncated ? 0 : get_u32(bytes.data);
}

static void jks_skip_string(struct jks_cursor *cursor)
{
    struct slice length = jks_take(cursor, 2);
    if (!cursor->is_truncated)
        jks_take(cursor, get_u16(length.data));
}

static bool jks_fail_truncated(struct key_store_reader *reader)
{
    return key_store_fail(reader, "the JKS store is damaged: it ends within an entry");
}

/* SHA-1 of the password and two further parts. */
static bool jks_digest(const char *password, struct slice first, struct slice second, uint8_t digest[SHA_DIGEST_LENGTH])
{
    enum { TERMINATOR_BYTES = 2 };
    int length = 0;
    unsigned char *utf16 = OPENSSL_utf82uni(password, -1, NULL, &length);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_done = utf16 != NULL && context != NULL && EVP_DigestInit(context, EVP_sha1()) == 1 &&
                   EVP_DigestUpdate(context, utf16, (size_t)length - TERMINATOR_BYTES) == 1 &&
                   EVP_DigestUpdate(context, first.data, first.length) == 1 &&
                   EVP_DigestUpdate(context, second.data, second.length) == 1 &&
                   EVP_DigestFinal(context, digest, NULL) == 1;
    EVP_MD_CTX_free(context);
    OPENSSL_clear_free(utf16, (size_t)length);
    return is_done;
}

/* `sealed` is a salt, the key XORed with a chain of digests that begins with the salt, and a digest of the key. */
static bool jks_unseal(const char *password, struct slice sealed, uint8_t *key, size_t length)
{
    uint8_t block[SHA_DIGEST_LENGTH];
    memcpy(block, sealed.data, sizeof block);
    for (size_t i = 0; i < length; i++) {
        if (i % sizeof block == 0 && !jks_digest(password, slice_of(block, sizeof block), SLICE_NULL, block))
            return false;
        key[i] = sealed.data[sizeof block + i] ^ block[i % sizeof block];
    }
    return jks_digest(password, slice_of(key, length), SLICE_NULL, block) &&
           CRYPTO_memcmp(block, sealed.data + sizeof block + length, sizeof block) == 0;
}

static bool jks_add_key(struct key_store_reader *reader, const X509_SIG *protected_key)
{
    const struct tls_setting *password = &reader->passwords->key;
    const X509_ALGOR *algorithm;
    const ASN1_OCTET_STRING *data;
    char oid[64] = "";
    X509_SIG_get0(protected_key, &algorithm, &data);
    struct slice sealed = slice_of(ASN1_STRING_get0_data(data), (size_t)ASN1_STRING_length(data));
    if (OBJ_obj2txt(oid, sizeof oid, algorithm->algorithm, 1) <= 0 || strcmp(oid, JKS_KEY_PROTECTOR_OID) != 0 ||
        sealed.length <= (size_t)2 * SHA_DIGEST_LENGTH)
        return key_store_add_key(reader, NULL);
    size_t length = sealed.length - (size_t)2 * SHA_DIGEST_LENGTH;
    uint8_t *key = OPENSSL_malloc(length);
    if (key == NULL)
        return key_store_fail(reader, "out of memory");
    bool is_added = jks_unseal(password->value != NULL ? password->value : "", sealed, key, length)
                        ? key_store_add_key(reader, key_store_decode_key(slice_of(key, length)))
                        : key_store_fail_password(reader, password, "the private key");
    OPENSSL_clear_free(key, length);
    return is_added;
}

static bool jks_read_key(struct key_store_reader *reader, struct slice der)
{
    X509_SIG *protected_key = d2i_X509_SIG(NULL, &der.data, (long)der.length);
    bool is_added = protected_key != NULL ? jks_add_key(reader, protected_key) : key_store_add_key(reader, NULL);
    X509_SIG_free(protected_key);
    return is_added;
}

static struct slice jks_take_certificate(struct jks_cursor *cursor)
{
    if (cursor->version == 2)
        jks_skip_string(cursor);
    return jks_take(cursor, jks_take_u32(cursor));
}

/* Reads the next entry if it has the wanted tag, and skips it otherwise. */
static bool jks_read_entry(struct key_store_reader *reader, struct jks_cursor *cursor, uint32_t wanted)
{
    uint32_t tag = jks_take_u32(cursor), count = 1;
    jks_skip_string(cursor);
    jks_take(cursor, JKS_TIME_BYTES);
    struct slice key = SLICE_NULL;
    if (tag == JKS_KEY_ENTRY) {
        key = jks_take(cursor, jks_take_u32(cursor));
        count = jks_take_u32(cursor);
    }
    if (cursor->is_truncated)
        return jks_fail_truncated(reader);
    if (tag != JKS_KEY_ENTRY && tag != JKS_CERTIFICATE_ENTRY)
        return key_store_fail(reader, "the JKS store is damaged: an entry has the unknown type %u", tag);
    if (tag == wanted && tag == JKS_KEY_ENTRY && key_store_wants_keys(reader) && !jks_read_key(reader, key))
        return false;
    for (uint32_t i = 0; i < count; i++) {
        struct slice der = jks_take_certificate(cursor);
        if (cursor->is_truncated)
            return jks_fail_truncated(reader);
        enum key_store_role role = i == 0 ? KEY_STORE_TRUSTED : KEY_STORE_ISSUER;
        if (tag == wanted && !key_store_add_certificate(reader, d2i_X509(NULL, &der.data, (long)der.length), role))
            return false;
    }
    return true;
}

static bool jks_read_entries(struct key_store_reader *reader, struct slice content, uint32_t wanted)
{
    struct jks_cursor cursor = {.rest = content};
    jks_take_u32(&cursor); /* the magic number */
    cursor.version = jks_take_u32(&cursor);
    if (cursor.version != 1 && cursor.version != 2)
        return key_store_fail(reader, "the JKS store is damaged: it has the unknown version %u", cursor.version);
    for (uint32_t left = jks_take_u32(&cursor); left > 0; left--)
        if (!jks_read_entry(reader, &cursor, wanted))
            return false;
    return true;
}

bool jks_read(struct key_store_reader *reader, struct slice bytes)
{
    const struct tls_setting *password = &reader->passwords->store;
    uint8_t digest[SHA_DIGEST_LENGTH];
    if (bytes.length < JKS_HEADER_BYTES + sizeof digest)
        return jks_fail_truncated(reader);
    struct slice content = slice_of(bytes.data, bytes.length - sizeof digest);
    if (!jks_read_entries(reader, content, 0)) /* a damaged structure is not blamed on the password */
        return false;
    if (password->value != NULL && (!jks_digest(password->value, SLICE_LITERAL("Mighty Aphrodite"), content, digest) ||
                                    CRYPTO_memcmp(digest, content.data + content.length, sizeof digest) != 0))
        return key_store_fail_password(reader, password, "the store");
    return jks_read_entries(reader, content, JKS_KEY_ENTRY) && jks_read_entries(reader, content, JKS_CERTIFICATE_ENTRY);
}
