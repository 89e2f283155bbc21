/* Hands the sending direction of a server's connection to the kernel, so that file pieces are spliced.
 *
 *   handshake: note the secret, count the records --> tls_kernel_start --> the key is not set: tls_send.c
 *                                                           v
 *                                     tls_kernel_send: [KeyUpdate, next key], the user's pieces
 *
 * OpenSSL goes on receiving. Its own sending state is out of date from then on, so what it still writes must never
 * reach the socket. docs/decisions/tls.md has the reasons. */
#include "io/reactor/diag.h"
#include "io/reactor/socket_tls.h"
#include "io/stream/tls_stream.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/kdf.h>

/* ---- what OpenSSL tells only to callbacks ------------------------------------------------------------------------ */

static struct tls_kernel *tls_kernel_of(const SSL *ssl)
{
    return SSL_get_app_data(ssl); /* NULL: it does not belong to a stream */
}

static void tls_kernel_note_secret(const SSL *ssl, const char *line)
{
    static const char label[] = "SERVER_TRAFFIC_SECRET_0 ";
    struct tls_kernel *kernel = tls_kernel_of(ssl);
    if (kernel == NULL || strncmp(line, label, sizeof label - 1) != 0)
        return;
    if (OPENSSL_hexstr2buf_ex(kernel->secret, sizeof kernel->secret, &kernel->secret_bytes, strrchr(line, ' ') + 1,
                              '\0') != 1)
        kernel->secret_bytes = 0;
}

/* A message is reported after its records. In TLS 1.2, Finished is the first record with the key. In TLS 1.3 it is the
 * last one before the key, and session tickets follow. */
static void tls_kernel_note_message(int is_sent, int version, int type, const void *data, size_t length, SSL *ssl,
                                    void *unused)
{
    struct tls_kernel *kernel = tls_kernel_of(ssl);
    const uint8_t *message = data;
    if (kernel == NULL)
        return;
    if (is_sent && type == SSL3_RT_HEADER)
        kernel->first_sequence++;
    if (type != SSL3_RT_HANDSHAKE || length <= SSL3_HM_HEADER_LENGTH)
        return;
    if (is_sent && message[0] == SSL3_MT_FINISHED)
        kernel->first_sequence = version == TLS1_3_VERSION ? 0 : 1;
    if (!is_sent && message[0] == SSL3_MT_KEY_UPDATE && message[SSL3_HM_HEADER_LENGTH] == SSL_KEY_UPDATE_REQUESTED)
        kernel->is_update_requested = true;
}

void tls_kernel_enable(struct tls_profile *profile)
{
    profile->tries_kernel = true;
    SSL_CTX_set_keylog_callback(profile->ssl_ctx, tls_kernel_note_secret);
    SSL_CTX_set_msg_callback(profile->ssl_ctx, tls_kernel_note_message);
}

/* ---- keys -------------------------------------------------------------------------------------------------------- */

/* Runs a key derivation function with the hash of the cipher suite, for which parameters[0] is reserved. */
static bool tls_kernel_derive(const SSL *ssl, const char *function, OSSL_PARAM *parameters, uint8_t *to, size_t length)
{
    const char *hash = EVP_MD_get0_name(SSL_CIPHER_get_handshake_digest(SSL_get_current_cipher(ssl)));
    parameters[0] = OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, (char *)(uintptr_t)hash, 0);
    EVP_KDF *kdf = EVP_KDF_fetch(NULL, function, NULL);
    EVP_KDF_CTX *context = EVP_KDF_CTX_new(kdf);
    bool is_done = context != NULL && EVP_KDF_derive(context, to, length, parameters) == 1;
    EVP_KDF_CTX_free(context);
    EVP_KDF_free(kdf);
    ERR_clear_error();
    return is_done;
}

/* HKDF-Expand-Label of the traffic secret (RFC 8446, section 7.1). OpenSSL copies the secret, so `to` may be it. */
static bool tls_kernel_expand(struct tls_stream *tls, const char *label, uint8_t *to, size_t length)
{
    char prefix[] = "tls13 ";
    int mode = EVP_KDF_HKDF_MODE_EXPAND_ONLY;
    OSSL_PARAM parameters[] = {
        [1] = OSSL_PARAM_int(OSSL_KDF_PARAM_MODE, &mode),
        OSSL_PARAM_octet_string(OSSL_KDF_PARAM_KEY, tls->kernel.secret, tls->kernel.secret_bytes),
        OSSL_PARAM_octet_string(OSSL_KDF_PARAM_PREFIX, prefix, strlen(prefix)),
        OSSL_PARAM_octet_string(OSSL_KDF_PARAM_LABEL, (char *)(uintptr_t)label, strlen(label)),
        OSSL_PARAM_END,
    };
    return tls->kernel.secret_bytes > 0 &&
           tls_kernel_derive(tls->ssl, OSSL_KDF_NAME_TLS1_3_KDF, parameters, to, length);
}

/* The key block has the client's key, the server's key, the client's IV and the server's IV (RFC 5246, section 6.3). */
static bool tls_kernel_derive_1_2(const SSL *ssl, struct io_tls_key *key, size_t key_bytes)
{
    char label[] = "key expansion";
    uint8_t master[SSL_MAX_MASTER_KEY_LENGTH], server[SSL3_RANDOM_SIZE], client[SSL3_RANDOM_SIZE];
    uint8_t block[2 * (sizeof key->key + sizeof key->iv)] = {0};
    size_t iv_bytes = key->cipher == IO_TLS_CHACHA20_POLY1305 ? sizeof key->iv : EVP_GCM_TLS_FIXED_IV_LEN;
    size_t master_bytes = SSL_SESSION_get_master_key(SSL_get0_session(ssl), master, sizeof master);
    OSSL_PARAM parameters[] = {
        [1] = OSSL_PARAM_octet_string(OSSL_KDF_PARAM_SECRET, master, master_bytes),
        OSSL_PARAM_octet_string(OSSL_KDF_PARAM_SEED, label, strlen(label)),
        OSSL_PARAM_octet_string(OSSL_KDF_PARAM_SEED, server, SSL_get_server_random(ssl, server, sizeof server)),
        OSSL_PARAM_octet_string(OSSL_KDF_PARAM_SEED, client, SSL_get_client_random(ssl, client, sizeof client)),
        OSSL_PARAM_END,
    };
    bool is_done = tls_kernel_derive(ssl, OSSL_KDF_NAME_TLS1_PRF, parameters, block, sizeof block);
    memcpy(key->key, block + key_bytes, key_bytes);
    memcpy(key->iv, block + 2 * key_bytes + iv_bytes, iv_bytes);
    if (iv_bytes < sizeof key->iv)
        put_u64(key->iv + iv_bytes, key->sequence);
    OPENSSL_cleanse(master, sizeof master);
    OPENSSL_cleanse(block, sizeof block);
    return is_done;
}

static const struct tls_kernel_cipher {
    int nid;
    enum io_tls_cipher cipher;
    size_t key_bytes;
} tls_kernel_ciphers[] = {
    {NID_aes_128_gcm, IO_TLS_AES_128_GCM, 16},
    {NID_aes_256_gcm, IO_TLS_AES_256_GCM, 32},
    {NID_chacha20_poly1305, IO_TLS_CHACHA20_POLY1305, 32},
};

static const struct tls_kernel_cipher *tls_kernel_find_cipher(const SSL *ssl)
{
    for (size_t i = 0; i < COUNT_OF(tls_kernel_ciphers); i++)
        if (tls_kernel_ciphers[i].nid == SSL_CIPHER_get_cipher_nid(SSL_get_current_cipher(ssl)))
            return &tls_kernel_ciphers[i];
    return NULL;
}

static enum err tls_kernel_set_key(struct tls_stream *tls, uint64_t sequence)
{
    const struct tls_kernel_cipher *cipher = tls_kernel_find_cipher(tls->ssl);
    ASSERT(cipher != NULL);
    struct io_tls_key key = {
        .version = (uint16_t)SSL_version(tls->ssl), .cipher = cipher->cipher, .sequence = sequence};
    bool has_key = key.version == TLS1_2_VERSION ? tls_kernel_derive_1_2(tls->ssl, &key, cipher->key_bytes)
                                                 : tls_kernel_expand(tls, "key", key.key, cipher->key_bytes) &&
                                                       tls_kernel_expand(tls, "iv", key.iv, sizeof key.iv);
    enum err err = has_key ? io_socket_tls_set_key(tls->io, tls->socket, &key) : ERR_TLS;
    OPENSSL_cleanse(&key, sizeof key);
    return err;
}

/* ---- the start --------------------------------------------------------------------------------------------------- */

/* Returns a problem that an operator can solve, or NULL. */
static const char *tls_kernel_try(struct tls_stream *tls)
{
    if (tls_kernel_find_cipher(tls->ssl) == NULL || tls_send_record_bytes(tls) < SSL3_RT_MAX_PLAIN_LENGTH)
        return NULL;
    enum io_tls_support support = io_socket_tls_support(tls->io);
    if (support == IO_TLS_NONE)
        return "the kernel's tls module is not loaded (modprobe tls)";
    if (support == IO_TLS_ONE_KEY && SSL_version(tls->ssl) == TLS1_3_VERSION)
        return "TLS 1.3 needs the key updates of Linux 6.14 or later";
    enum err err = tls_kernel_set_key(tls, tls->kernel.first_sequence);
    tls->kernel.is_active = err == ERR_OK;
    if (err == ERR_NOT_FOUND)
        return "the kernel lacks this cipher";
    return err == ERR_OK || err == ERR_CLOSED ? NULL : err_text(err);
}

void tls_kernel_start(struct tls_stream *tls)
{
    const char *problem = tls_kernel_try(tls);
    if (problem != NULL && !atomic_exchange(&tls->profile->has_kernel_warning, true))
        DIAG(tls->io, DIAG_WARN, "cannot use kernel TLS; OpenSSL encrypts instead", "cipher=%s reason=\"%s\"",
             SSL_CIPHER_standard_name(SSL_get_current_cipher(tls->ssl)), problem);
    if (!tls->kernel.is_active) {
        SSL_set_msg_callback(tls->ssl, NULL);
        OPENSSL_cleanse(tls->kernel.secret, sizeof tls->kernel.secret);
    }
}

/* ---- sending ----------------------------------------------------------------------------------------------------- */

static bool tls_kernel_needs_update(const struct tls_stream *tls)
{
    return (tls->kernel.is_update_requested || tls->send.record_count >= TLS_RECORDS_PER_KEY) &&
           SSL_version(tls->ssl) == TLS1_3_VERSION;
}

/* ERR_AGAIN: the socket is full, and nothing has changed. */
static enum err tls_kernel_update_key(struct tls_stream *tls)
{
    static const uint8_t update[] = {SSL3_MT_KEY_UPDATE, 0, 0, 1, SSL_KEY_UPDATE_NOT_REQUESTED};
    struct tls_kernel *kernel = &tls->kernel;
    enum err err = io_socket_tls_send_control(tls->io, tls->socket, SSL3_RT_HANDSHAKE, slice_of(update, sizeof update));
    if (err != ERR_OK)
        return err;
    kernel->is_update_requested = false;
    tls->send.record_count = 0;
    err = tls_kernel_expand(tls, "traffic upd", kernel->secret, kernel->secret_bytes) ? tls_kernel_set_key(tls, 0)
                                                                                      : ERR_TLS;
    if (err == ERR_OK)
        return ERR_OK;
    DIAG(tls->io, DIAG_WARN, "cannot update a key of kernel TLS; closing the connection", "reason=\"%s\"",
         err_text(err));
    return ERR_CLOSED;
}

static void tls_kernel_send_done(struct io_send *socket_send);

void tls_kernel_send(struct tls_stream *tls)
{
    struct tls_send *send = &tls->send;
    tls_buffer_free(tls, &tls->replies);
    enum err err = tls_kernel_needs_update(tls) ? tls_kernel_update_key(tls) : ERR_OK;
    if (err != ERR_OK && err != ERR_AGAIN) {
        tls_send_end(tls, err);
        return;
    }
    send->socket_send = (struct io_send){.done = tls_kernel_send_done, .pieces = send->user->pieces};
    if (err == ERR_OK) { /* otherwise the send has no pieces, and only waits for the socket */
        send->socket_send.count = send->user->count;
        /* The kernel may make more and shorter records, but the limit of a key counts records of full size. */
        send->record_count += (int64_t)(send->left_bytes / SSL3_RT_MAX_PLAIN_LENGTH) + 1;
        send->left_bytes = 0;
    }
    io_socket_tls_send(tls->io, &send->socket_send, tls->socket);
}

static void tls_kernel_send_done(struct io_send *socket_send)
{
    struct tls_stream *tls = CONTAINER_OF(socket_send, struct tls_stream, send.socket_send);
    tls->send.err = socket_send->err;
    if (tls->send.err == ERR_OK && tls->send.left_bytes > 0)
        tls_kernel_send(tls);
    else
        tls_send_complete(tls);
}

/* This also moves a record that the kernel still holds into TCP's queue. */
void tls_kernel_notify(struct tls_stream *tls)
{
    static const uint8_t alert[] = {SSL3_AL_WARNING, SSL_AD_CLOSE_NOTIFY};
    enum err err = io_socket_tls_send_control(tls->io, tls->socket, SSL3_RT_ALERT, slice_of(alert, sizeof alert));
    MAYBE(err != ERR_OK); /* the peer has gone, or it does not read */
}
