/* Who the client of a server is. Usually OpenSSL has verified its certificate in the handshake. With
 * admits_any_certificate the handshake only proves that the client has the key, and the chain is verified here. */
#include "io/certs/subject_name.h"
#include "io/stream/tls_stores.h"
#include "io/stream/tls_stream.h"

#include <openssl/err.h>
#include <time.h>

static int tls_peer_accept(int is_accepted, X509_STORE_CTX *check)
{
    return 1;
}

static int tls_peer_is_not_resumable(SSL *ssl, int is_forward_secure)
{
    return 1;
}

/* The Kafka listener has the same profile and does not verify a resumed session, so it must get none from here. One
 * from there would lack the chain. Without the authorities' names, Java and Go send their certificate in any case. */
bool tls_peer_admit_any(SSL *ssl)
{
    static const unsigned char session_context[] = "unverified";
    int mode = SSL_get_verify_mode(ssl);
    if (mode == SSL_VERIFY_NONE)
        return true;
    SSL_set_verify(ssl, mode, tls_peer_accept);
    SSL_set_options(ssl, SSL_OP_NO_TICKET);
    SSL_set_not_resumable_session_callback(ssl, tls_peer_is_not_resumable);
    SSL_set_client_CA_list(ssl, sk_X509_NAME_new_null());
    return SSL_set_num_tickets(ssl, 0) == 1 &&
           SSL_set_session_id_context(ssl, session_context, sizeof session_context - 1) == 1;
}

/* With the parameters that OpenSSL uses in a server's handshake. */
static bool tls_peer_verify(struct tls_stream *tls, SSL_CTX *ssl_ctx)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool is_trusted = check != NULL &&
                      X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(ssl_ctx), SSL_get0_peer_certificate(tls->ssl),
                                          SSL_get_peer_cert_chain(tls->ssl)) == 1 &&
                      X509_STORE_CTX_set_default(check, "ssl_client") == 1 &&
                      X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(check), SSL_CTX_get0_param(ssl_ctx)) == 1;
    if (is_trusted) {
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check), SSL_CTX_get_security_level(ssl_ctx));
        X509_STORE_CTX_set_verify_cb(check, SSL_CTX_get_verify_callback(ssl_ctx));
        is_trusted = tls_trust_verify_path(check, NULL) == 1;
    }
    if (is_trusted)
        tls->peer_end_ms = tls_dates_next_end_ms(X509_STORE_CTX_get0_chain(check));
    X509_STORE_CTX_free(check);
    return is_trusted;
}

/* False: tls->failure has the reason. */
static bool tls_peer_is_admitted(struct tls_stream *tls, struct tls_profile *profile, bool has_certificate)
{
    ERR_clear_error();
    if (atomic_load(&profile->is_closed))
        tls_explain(tls->failure, sizeof tls->failure, TLS_CLOSED_REASON);
    else if (!has_certificate && (SSL_CTX_get_verify_mode(profile->ssl_ctx) & SSL_VERIFY_FAIL_IF_NO_PEER_CERT) != 0)
        tls_explain(tls->failure, sizeof tls->failure, "the listener now requires a client certificate");
    else if (has_certificate && !tls_peer_verify(tls, profile->ssl_ctx))
        tls_take_error(tls->failure, sizeof tls->failure);
    else
        return true;
    return false;
}

bool tls_peer_identify(struct tls_stream *tls, struct tls_profile *profile)
{
    const X509 *certificate = SSL_get0_peer_certificate(tls->ssl);
    bool has_certificate = certificate != NULL && SSL_CTX_get_verify_mode(profile->ssl_ctx) != SSL_VERIFY_NONE;
    OPENSSL_free(tls->peer_name);
    tls->peer_name = NULL;
    tls->peer = STREAM_PEER_REJECTED;
    if (tls->admits_any_certificate && !tls_peer_is_admitted(tls, profile, has_certificate))
        return true;
    if (!has_certificate) {
        tls->peer = STREAM_PEER_ANONYMOUS;
        return true;
    }
    char *subject = subject_name_text(X509_get_subject_name(certificate));
    if (subject == NULL)
        return false;
    char *mapped = principal_rules_apply(profile->rules, subject);
    tls->peer = mapped != NULL ? STREAM_PEER_NAMED : STREAM_PEER_UNMAPPED;
    tls->peer_name = mapped != NULL ? mapped : subject;
    if (mapped != NULL)
        OPENSSL_free(subject);
    return true;
}

enum stream_peer stream_peer_name(const struct stream *stream, struct slice *name)
{
    const struct tls_stream *tls = stream->_tls;
    *name = SLICE_NULL;
    if (tls == NULL)
        return STREAM_PEER_ANONYMOUS;
    *name = slice_from_string(tls->peer == STREAM_PEER_REJECTED ? tls->failure : tls->peer_name);
    return tls->peer;
}

bool stream_review_peer(struct stream *stream, struct tls_context *context)
{
    struct tls_stream *tls = stream->_tls;
    ASSERT(tls->is_established && tls->admits_any_certificate);
    struct tls_profile *current = tls_context_acquire(context);
    bool has_expired = tls->peer_end_ms != 0 && tls->peer_end_ms / 1000 <= time(NULL);
    bool is_outdated = current != tls->profile || atomic_load(&current->is_closed) || has_expired;
    if (is_outdated && !tls_peer_identify(tls, current))
        tls_explain(tls->failure, sizeof tls->failure, "out of memory");
    tls_profile_release(current);
    return !is_outdated && tls->peer != STREAM_PEER_REJECTED;
}
