#include "io/stream/tls_watch.h"

#include "io/stream/tls_stores.h"

#include <openssl/evp.h>

static bool tls_watch_digest_file(EVP_MD_CTX *digest, const struct tls_setting *location, struct fs *fs,
                                  struct mem *mem)
{
    void *bytes;
    size_t length;
    if (!tls_setting_is_set(location))
        return true;
    enum err err = fs_read_file(fs, mem, location->value, TLS_STORE_MAX_BYTES, &bytes, &length);
    if (err != ERR_OK)
        return EVP_DigestUpdate(digest, &err, sizeof err) == 1;
    bool is_done = EVP_DigestUpdate(digest, bytes, length + 1) == 1;
    OPENSSL_cleanse(bytes, length);
    mem_free(mem, bytes, length + 1);
    return is_done;
}

uint64_t tls_watch_fingerprint(const struct tls_settings *settings, struct fs *fs, struct mem *mem)
{
    uint8_t sum[EVP_MAX_MD_SIZE];
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    bool is_done = digest != NULL && EVP_DigestInit(digest, EVP_sha256()) == 1 && tls_stores_digest(digest, settings) &&
                   tls_watch_digest_file(digest, &settings->keystore_location, fs, mem) &&
                   tls_watch_digest_file(digest, &settings->truststore_location, fs, mem) &&
                   EVP_DigestFinal(digest, sum, NULL) == 1;
    EVP_MD_CTX_free(digest);
    return is_done ? (uint64_t)get_i64(sum) : 0;
}

enum tls_watch_action tls_watch_check(struct tls_watch *watch, uint64_t fingerprint)
{
    bool has_settled = fingerprint == watch->_seen;
    watch->_seen = fingerprint;
    if (fingerprint == watch->_tried)
        return watch->_is_refused ? TLS_WATCH_RETRY : TLS_WATCH_WAIT;
    return has_settled ? TLS_WATCH_LOAD : TLS_WATCH_WAIT;
}

void tls_watch_note_load(struct tls_watch *watch, uint64_t fingerprint, bool is_refused)
{
    *watch = (struct tls_watch){._seen = fingerprint, ._tried = fingerprint, ._is_refused = is_refused};
}
