#include "core/tier/objects/chunks.h"

#include "core/wire/compress.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

enum { CHUNKS_IV_BYTES = 12, CHUNKS_TAG_BYTES = 16, CHUNKS_RSA_MAX_BYTES = 2048 };

static int64_t chunks_original_pos(const struct manifest *manifest, int64_t chunk)
{
    return chunk == manifest->chunk_count ? manifest->segment_bytes : chunk * manifest->chunk_bytes;
}

static int64_t chunks_stored_pos(const struct manifest *manifest, int64_t chunk)
{
    if (manifest->_chunk_positions != NULL)
        return manifest->_chunk_positions[chunk];
    return chunk == manifest->chunk_count ? manifest->object_bytes : chunk * manifest->_stored_chunk_bytes;
}

static struct chunks_span chunks_between(const struct manifest *manifest, int64_t first, int64_t end)
{
    int64_t original_pos = chunks_original_pos(manifest, first), stored_pos = chunks_stored_pos(manifest, first);
    return (struct chunks_span){{original_pos, chunks_original_pos(manifest, end) - original_pos},
                                {stored_pos, chunks_stored_pos(manifest, end) - stored_pos}};
}

struct chunks_span chunks_locate(const struct manifest *manifest, struct object_range range)
{
    ASSERT(range.pos >= 0 && range.pos < manifest->segment_bytes && range.length > 0);
    if (range.length > manifest->segment_bytes - range.pos)
        range.length = manifest->segment_bytes - range.pos;
    if (manifest_is_plain(manifest))
        return (struct chunks_span){range, range};
    return chunks_between(manifest, range.pos / manifest->chunk_bytes,
                          (range.pos + range.length - 1) / manifest->chunk_bytes + 1);
}

static bool chunks_unwrap(struct manifest *manifest, struct slice pem)
{
    BIO *file = BIO_new_mem_buf(pem.data, (int)pem.length);
    EVP_PKEY *key = file == NULL ? NULL : PEM_read_bio_PrivateKey(file, NULL, NULL, (char[]){""});
    EVP_PKEY_CTX *context = key == NULL ? NULL : EVP_PKEY_CTX_new(key, NULL);
    uint8_t plain[CHUNKS_RSA_MAX_BYTES];
    size_t length = sizeof plain;
    bool is_unwrapped =
        context != NULL && EVP_PKEY_decrypt_init(context) > 0 &&
        EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) > 0 &&
        EVP_PKEY_CTX_set_rsa_oaep_md(context, EVP_sha3_512()) > 0 &&
        EVP_PKEY_CTX_set_rsa_mgf1_md(context, EVP_sha3_512()) > 0 &&
        EVP_PKEY_decrypt(context, plain, &length, manifest->_wrapped_key.data, manifest->_wrapped_key.length) > 0 &&
        length == sizeof manifest->_data_key;
    if (is_unwrapped)
        memcpy(manifest->_data_key, plain, length);
    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(key);
    BIO_free(file);
    ERR_clear_error();
    return is_unwrapped;
}

enum err chunks_unlock(struct manifest *manifest, const struct chunks_private_key *keys, int key_count)
{
    for (int i = 0; i < key_count && manifest->is_encrypted && !manifest->_is_unlocked; i++)
        if (slice_equal_string(manifest->_key_id, keys[i].id))
            manifest->_is_unlocked = chunks_unwrap(manifest, keys[i].pem);
    return manifest->is_encrypted && !manifest->_is_unlocked ? ERR_ACCESS : ERR_OK;
}

enum err chunks_decode_index(const struct manifest *manifest, uint8_t *stored, size_t length, struct slice *index)
{
    *index = slice_of(stored, length);
    if (!manifest->is_encrypted || length == 0)
        return ERR_OK;
    ASSERT(manifest->_is_unlocked);
    if (length < CHUNKS_IV_BYTES + CHUNKS_TAG_BYTES || length > INT32_MAX)
        return ERR_CORRUPT;
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    if (context == NULL)
        return ERR_NO_MEMORY;
    uint8_t *text = stored + CHUNKS_IV_BYTES;
    int text_bytes = (int)length - CHUNKS_IV_BYTES - CHUNKS_TAG_BYTES, written;
    bool is_authentic =
        EVP_DecryptInit_ex(context, EVP_aes_256_gcm(), NULL, manifest->_data_key, stored) == 1 &&
        EVP_DecryptUpdate(context, NULL, &written, manifest->_aad.data, (int)manifest->_aad.length) == 1 &&
        EVP_DecryptUpdate(context, text, &written, text, text_bytes) == 1 &&
        EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, CHUNKS_TAG_BYTES, text + text_bytes) == 1 &&
        EVP_DecryptFinal_ex(context, text + text_bytes, &written) == 1;
    EVP_CIPHER_CTX_free(context);
    ERR_clear_error();
    *index = slice_of(text, (size_t)text_bytes);
    return is_authentic ? ERR_OK : ERR_CORRUPT;
}

static enum err chunks_decode_one(const struct manifest *manifest, const struct chunks_span *chunk, uint8_t *stored,
                                  uint8_t *original, struct compress_buffer *unpacked)
{
    struct slice bytes;
    enum err err = chunks_decode_index(manifest, stored, (size_t)chunk->stored.length, &bytes);
    if (err == ERR_OK && manifest->is_compressed) {
        unpacked->length = 0;
        err = compress_unpack(COMPRESS_ZSTD, bytes, (size_t)chunk->original.length, unpacked);
        bytes = slice_of(unpacked->data, unpacked->length);
    }
    if (err != ERR_OK || bytes.length != (size_t)chunk->original.length)
        return err == ERR_NO_MEMORY ? err : ERR_CORRUPT;
    memcpy(original, bytes.data, bytes.length);
    return ERR_OK;
}

enum err chunks_decode(const struct manifest *manifest, const struct chunks_span *span, uint8_t *stored,
                       uint8_t *original, struct mem *scratch)
{
    if (manifest_is_plain(manifest)) {
        memmove(original, stored, (size_t)span->original.length);
        return ERR_OK;
    }
    struct compress_buffer unpacked;
    compress_buffer_init(&unpacked, scratch);
    enum err err = ERR_OK;
    for (int64_t i = span->original.pos / manifest->chunk_bytes;
         err == ERR_OK && chunks_original_pos(manifest, i) < span->original.pos + span->original.length; i++) {
        struct chunks_span chunk = chunks_between(manifest, i, i + 1);
        err = chunks_decode_one(manifest, &chunk, stored + (chunk.stored.pos - span->stored.pos),
                                original + (chunk.original.pos - span->original.pos), &unpacked);
    }
    compress_buffer_fini(&unpacked);
    return err;
}
