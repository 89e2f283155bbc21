/* Which certificates of peers are accepted. Where OpenSSL's defaults differ from Java's, a cluster that comes from
 * Kafka would stop working, so Java's rules apply: any certificate in the trust store is an anchor, whatever its dates.
 * */
#include "io/certs/subject_name.h"
#include "io/stream/tls_profile.h"
#include "io/stream/tls_stores.h"

#include <openssl/err.h>

enum {
    TLS_AUTHORITY_NAMES_MAX_BYTES = 16384, /* of a CertificateRequest; a client may choose any without the list */
    TLS_WEAK_SECURITY_BITS = 80,           /* RSA-1024 */
    TLS_ERROR_CERTIFICATE = 1,             /* our reason in OpenSSL's error queue */
};

/* SHA-1 needs OpenSSL's security level 0, which checks nothing. Java's lower limits are applied in its place. */
static int tls_trust_check_strength(X509 *certificate, bool is_anchor)
{
    int digest = NID_undef;
    EVP_PKEY *key = X509_get0_pubkey(certificate);
    if (key == NULL || EVP_PKEY_get_security_bits(key) < TLS_WEAK_SECURITY_BITS)
        return X509_V_ERR_EE_KEY_TOO_SMALL;
    if (!is_anchor && X509_get_signature_info(certificate, &digest, NULL, NULL, NULL) == 1 &&
        (digest == NID_md5 || digest == NID_md4 || digest == NID_md2))
        return X509_V_ERR_CA_MD_TOO_WEAK;
    return X509_V_OK;
}

static int tls_trust_verify(int is_accepted, X509_STORE_CTX *check)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(check);
    bool is_anchor = X509_STORE_CTX_get_error_depth(check) >= X509_STORE_CTX_get_num_untrusted(check);
    int error = is_accepted ? tls_trust_check_strength(certificate, is_anchor) : X509_STORE_CTX_get_error(check);
    if (is_anchor && (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID))
        error = X509_V_OK;
    X509_STORE_CTX_set_error(check, error);
    if (error == X509_V_OK)
        return 1;
    char *subject = certificate == NULL ? NULL : subject_name_text(X509_get_subject_name(certificate));
    ERR_raise_data(ERR_LIB_USER, TLS_ERROR_CERTIFICATE, "certificate verify failed: %s (%.120s)",
                   X509_verify_cert_error_string(error), subject != NULL ? subject : "");
    OPENSSL_free(subject);
    return 0;
}

/* Each resumption yields a new ticket, which would let a client stay logged in after its certificate has expired. */
static SSL_TICKET_RETURN tls_trust_check_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *key_name,
                                                size_t key_name_length, SSL_TICKET_STATUS status, void *unused)
{
    if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW)
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    const X509 *peer = SSL_SESSION_get0_peer(session);
    if (peer != NULL && X509_cmp_current_time(X509_get0_notAfter(peer)) <= 0)
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

/* A Java client chooses its certificate by these names, and sends none if it has no match. */
static bool tls_trust_name_authorities(SSL_CTX *ssl_ctx, STACK_OF(X509) * trusted)
{
    int bytes = 0;
    for (int i = 0; i < sk_X509_num(trusted); i++)
        bytes += i2d_X509_NAME(X509_get_subject_name(sk_X509_value(trusted, i)), NULL);
    for (int i = 0; bytes <= TLS_AUTHORITY_NAMES_MAX_BYTES && i < sk_X509_num(trusted); i++)
        if (SSL_CTX_add_client_CA(ssl_ctx, sk_X509_value(trusted, i)) != 1)
            return false;
    return true;
}

static int tls_trust_mode(enum tls_role role, const char *client_auth)
{
    if (role == TLS_CLIENT || strcmp(client_auth, "requested") == 0)
        return SSL_VERIFY_PEER;
    return strcmp(client_auth, "none") == 0 ? SSL_VERIFY_NONE : SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
}

enum err tls_trust_set(SSL_CTX *ssl_ctx, enum tls_role role, const struct tls_settings *settings,
                       const struct key_store *store, char why[TLS_WHY_SIZE])
{
    int mode = tls_trust_mode(role, settings->client_auth.value);
    SSL_CTX_set_verify(ssl_ctx, mode, tls_trust_verify);
    if (mode == SSL_VERIFY_NONE)
        return ERR_OK;
    bool is_set = X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ssl_ctx), X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
                  (store->trusted != NULL || SSL_CTX_set_default_verify_paths(ssl_ctx) == 1);
    for (int i = 0; is_set && i < sk_X509_num(store->trusted); i++)
        is_set = X509_STORE_add_cert(SSL_CTX_get_cert_store(ssl_ctx), sk_X509_value(store->trusted, i)) == 1;
    if (is_set && role == TLS_SERVER)
        is_set = tls_trust_name_authorities(ssl_ctx, store->trusted) &&
                 SSL_CTX_set_session_ticket_cb(ssl_ctx, NULL, tls_trust_check_ticket, NULL) == 1;
    return is_set ? ERR_OK : tls_explain(why, TLS_WHY_SIZE, "%s: out of memory", settings->truststore_location.key);
}

void tls_take_error(char *text, size_t size)
{
    const char *data = "";
    unsigned long first = ERR_peek_error_data(&data, NULL), last = ERR_peek_last_error();
    const char *reason = ERR_reason_error_string(last);
    if (ERR_GET_LIB(first) == ERR_LIB_USER)
        tls_explain(text, size, "%s", data);
    else if (ERR_GET_LIB(last) == ERR_LIB_SSL && ERR_GET_REASON(last) > SSL_AD_REASON_OFFSET &&
             ERR_GET_REASON(last) <= SSL_AD_REASON_OFFSET + UINT8_MAX)
        tls_explain(text, size, "the peer refused the connection: %s", reason != NULL ? reason : "unknown alert");
    else
        tls_explain(text, size, "%s", reason != NULL ? reason : "the peer ended the handshake");
    ERR_clear_error();
}
