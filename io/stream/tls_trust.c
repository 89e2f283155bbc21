/* Which certificates of peers are accepted. Where OpenSSL's defaults differ from Java's, a cluster that comes from
 * Kafka would stop working, so Java's rules apply: any certificate in the trust store is an anchor, whatever its dates,
 * and an issuer is found by its signature. Java: PKIXValidator, EndEntityChecker, HostnameChecker. */
#include "io/certs/path_policies.h"
#include "io/certs/subject_name.h"
#include "io/stream/tls_profile.h"
#include "io/stream/tls_stores.h"

#include <ctype.h>
#include <fnmatch.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

enum {
    TLS_AUTHORITY_NAMES_MAX_BYTES = 16384, /* of a CertificateRequest; a client may choose any without the list */
    TLS_SECURITY_BITS = 112,               /* RSA-2048 */
    TLS_WEAK_SECURITY_BITS = 80,           /* RSA-1024 */
    TLS_SEARCHED_CHAIN_MAX = 10,           /* certificates of a peer */
    TLS_ERROR_CERTIFICATE = 1,             /* our reason in OpenSSL's error queue */
};

static bool tls_trust_has_weak_key(const X509 *certificate)
{
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    return key == NULL || EVP_PKEY_get_security_bits(key) < TLS_SECURITY_BITS;
}

bool tls_trust_is_weak(X509 *certificate)
{
    int bits = 0;
    return tls_trust_has_weak_key(certificate) || X509_get_signature_info(certificate, NULL, NULL, &bits, NULL) != 1 ||
           bits < TLS_SECURITY_BITS;
}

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

/* OpenSSL also lets a trusted certificate issue others if only its key usage or its Netscape type allows that. */
static bool tls_trust_is_authority(X509 *certificate)
{
    enum { BY_BASIC_CONSTRAINTS = 1, SELF_SIGNED_VERSION_1 = 3 };
    int kind = X509_check_ca(certificate);
    return kind == BY_BASIC_CONSTRAINTS || kind == SELF_SIGNED_VERSION_1;
}

/* OpenSSL takes the first certificate with the issuer's name, and does not try another if the signature fails. In a
 * longer chain only names are compared, so that a peer cannot demand thousands of verifications. */
static int tls_trust_has_issued(X509_STORE_CTX *check, X509 *certificate, X509 *issuer)
{
    if (sk_X509_num(X509_STORE_CTX_get0_untrusted(check)) > TLS_SEARCHED_CHAIN_MAX)
        return X509_check_issued(issuer, certificate) == X509_V_OK;
    return key_store_has_issued(issuer, certificate);
}

/* OpenSSL takes a certificate that has the subject of its issuer and no key identifiers for a self-signed one, and
 * checks neither its signature nor the strength of that. It would also let one of version 1 act as an authority. */
static bool tls_trust_has_namesake_issuer(X509_STORE_CTX *check, X509 *certificate)
{
    X509 *issuer = NULL;
    if (X509_STORE_CTX_get_error_depth(check) > 0 && X509_check_ca(certificate) != 1)
        return false;
    bool allows_weak = X509_VERIFY_PARAM_get_auth_level(X509_STORE_CTX_get0_param(check)) == 0;
    bool is_issued = X509_STORE_CTX_get1_issuer(&issuer, check, certificate) == 1 && tls_trust_is_authority(issuer) &&
                     key_store_has_issued(issuer, certificate) && tls_trust_check_strength(issuer, true) == X509_V_OK &&
                     (allows_weak || (!tls_trust_is_weak(certificate) && !tls_trust_has_weak_key(issuer)));
    X509_free(issuer);
    return is_issued;
}

/* Java checks the usages of the peer's own certificate only, and accepts anyExtendedKeyUsage. */
static bool tls_trust_accepts_usage(X509_STORE_CTX *check, X509 *certificate, bool is_anchor)
{
    if (X509_STORE_CTX_get_error_depth(check) > 0)
        return tls_trust_is_authority(certificate);
    return is_anchor || ((X509_get_extension_flags(certificate) & (EXFLAG_XKUSAGE | EXFLAG_NSCERT)) == EXFLAG_XKUSAGE &&
                         (X509_get_extended_key_usage(certificate) & XKU_ANYEKU) != 0 &&
                         (X509_get_key_usage(certificate) & KU_DIGITAL_SIGNATURE) != 0);
}

/* False: the text is too long, or has a character that is not in `allowed`. */
static bool tls_trust_lower_name(struct slice text, const char *allowed, char name[TLSEXT_MAXLEN_host_name + 1])
{
    if (text.length > TLSEXT_MAXLEN_host_name)
        return false;
    for (size_t i = 0; i < text.length; i++) {
        if (!isalnum(text.data[i]) && (text.data[i] == '\0' || strchr(allowed, text.data[i]) == NULL))
            return false;
        name[i] = (char)tolower(text.data[i]);
    }
    name[text.length] = '\0';
    return true;
}

/* Java allows wildcards anywhere in the first label, and before a single further label, as in *.internal. */
static bool tls_trust_matches_wildcard(const ASN1_STRING *text, const char *host)
{
    char pattern[TLSEXT_MAXLEN_host_name + 1], name[TLSEXT_MAXLEN_host_name + 1];
    if (!tls_trust_lower_name(slice_of(ASN1_STRING_get0_data(text), (size_t)ASN1_STRING_length(text)), "*.-",
                              pattern) ||
        !tls_trust_lower_name(slice_from_string(host), ".-_", name))
        return false;
    const char *pattern_domain = strchr(pattern, '.'), *domain = strchr(name, '.');
    return pattern_domain != NULL && domain != NULL && strcmp(pattern_domain, domain) == 0 &&
           fnmatch(pattern, name, 0) == 0;
}

/* The last common name counts only if there is no alternative DNS name. */
static bool tls_trust_accepts_host(X509_STORE_CTX *check, const X509 *certificate)
{
    const char *host = X509_VERIFY_PARAM_get0_host(X509_STORE_CTX_get0_param(check), 0);
    int found = -1; /* -1: the extension is absent */
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, &found, NULL);
    bool uses_subject = names != NULL || found == -1, is_match = false;
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        uses_subject = uses_subject && name->type != GEN_DNS;
        is_match = is_match || (name->type == GEN_DNS && tls_trust_matches_wildcard(name->d.dNSName, host));
    }
    GENERAL_NAMES_free(names);
    const X509_NAME *subject = X509_get_subject_name(certificate);
    for (int at = -1; uses_subject && (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;)
        is_match = tls_trust_matches_wildcard(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), host);
    return is_match;
}

static bool tls_trust_java_accepts(X509_STORE_CTX *check, int error, bool is_anchor)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(check);
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return is_anchor;
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        return tls_trust_has_namesake_issuer(check, certificate);
    case X509_V_ERR_INVALID_PURPOSE:
        return tls_trust_accepts_usage(check, certificate, is_anchor);
    case X509_V_ERR_HOSTNAME_MISMATCH:
        return tls_trust_accepts_host(check, certificate);
    default:
        return false;
    }
}

/* Java validates no path of a certificate that is itself in the trust store. */
static bool tls_trust_accepts_policies(X509_STORE_CTX *check, const X509 *peer)
{
    if (path_policies_are_valid(X509_STORE_CTX_get0_chain(check), X509_STORE_CTX_get_num_untrusted(check)))
        return true;
    STACK_OF(X509) *trusted = X509_STORE_CTX_get1_certs(check, X509_get_subject_name(peer));
    bool is_trusted = false;
    for (int i = 0; i < sk_X509_num(trusted); i++)
        is_trusted |= X509_cmp(sk_X509_value(trusted, i), peer) == 0;
    sk_X509_pop_free(trusted, X509_free);
    return is_trusted;
}

static int tls_trust_verify(int is_accepted, X509_STORE_CTX *check)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(check);
    bool is_anchor = X509_STORE_CTX_get_error_depth(check) >= X509_STORE_CTX_get_num_untrusted(check);
    int error = is_accepted ? tls_trust_check_strength(certificate, is_anchor) : X509_STORE_CTX_get_error(check);
    if (tls_trust_java_accepts(check, error, is_anchor))
        error = X509_V_OK;
    if (error == X509_V_OK && X509_STORE_CTX_get_error_depth(check) > 0 && !tls_trust_is_authority(certificate))
        error = X509_V_ERR_INVALID_CA;
    bool is_path_signed = is_accepted && X509_STORE_CTX_get_error_depth(check) == 0; /* OpenSSL begins at the anchor */
    if (error == X509_V_OK && is_path_signed && !tls_trust_accepts_policies(check, certificate))
        error = X509_V_ERR_NO_EXPLICIT_POLICY;
    X509_STORE_CTX_set_error(check, error);
    if (error == X509_V_OK)
        return 1;
    char *subject = certificate == NULL ? NULL : subject_name_text(X509_get_subject_name(certificate));
    ERR_raise_data(ERR_LIB_USER, TLS_ERROR_CERTIFICATE, "certificate verify failed: %s (%.120s)",
                   X509_verify_cert_error_string(error), subject != NULL ? subject : "");
    OPENSSL_free(subject);
    return 0;
}

/* Repeats a check that has failed, with the peer's certificates in reverse order. */
static bool tls_trust_verify_reversed(X509_STORE_CTX *check)
{
    STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(check), *reversed = sk_X509_dup(sent), *path = NULL;
    X509_STORE_CTX *again = reversed != NULL ? X509_STORE_CTX_new() : NULL;
    for (int i = 0; i < sk_X509_num(reversed); i++)
        sk_X509_set(reversed, i, sk_X509_value(sent, sk_X509_num(sent) - 1 - i));
    if (again != NULL &&
        X509_STORE_CTX_init(again, X509_STORE_CTX_get0_store(check), X509_STORE_CTX_get0_cert(check), reversed) == 1 &&
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(again), X509_STORE_CTX_get0_param(check)) == 1) {
        X509_STORE_CTX_set_verify_cb(again, tls_trust_verify);
        path = X509_verify_cert(again) == 1 ? X509_STORE_CTX_get1_chain(again) : NULL;
    }
    X509_STORE_CTX_free(again);
    sk_X509_free(reversed);
    if (path == NULL)
        return false;
    X509_STORE_CTX_set0_verified_chain(check, path);
    X509_STORE_CTX_set_error(check, X509_V_OK);
    ERR_clear_error();
    return true;
}

/* A cross-signed issuer has a certificate from each of two roots. OpenSSL follows only the first, and Java both. */
int tls_trust_verify_path(X509_STORE_CTX *check, void *unused)
{
    if (X509_verify_cert(check) == 1)
        return 1;
    int count = sk_X509_num(X509_STORE_CTX_get0_untrusted(check)), error = X509_STORE_CTX_get_error(check);
    bool depends_on_path = error == X509_V_ERR_NO_EXPLICIT_POLICY ||
                           error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
                           error == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN;
    return depends_on_path && count > 1 && count <= TLS_SEARCHED_CHAIN_MAX && tls_trust_verify_reversed(check);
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

static bool tls_trust_fill(X509_STORE *anchors, const struct key_store *store)
{
    bool is_set = store->trusted != NULL || X509_STORE_set_default_paths(anchors) == 1;
    for (int i = 0; is_set && i < sk_X509_num(store->trusted); i++)
        is_set = X509_STORE_add_cert(anchors, sk_X509_value(store->trusted, i)) == 1;
    X509_STORE_set_check_issued(anchors, tls_trust_has_issued);
    return is_set;
}

static bool tls_trust_has_root_of(X509_STORE_CTX *check, X509 *certificate)
{
    X509 *issuer = NULL;
    bool has_root = X509_STORE_CTX_get1_issuer(&issuer, check, certificate) == 1 && X509_self_signed(issuer, 0) == 1;
    X509_free(issuer);
    return has_root;
}

int tls_trust_count_needed(const struct key_store *store, STACK_OF(X509) * chain)
{
    int count = sk_X509_num(chain);
    X509_STORE *anchors = count > 1 ? X509_STORE_new() : NULL;
    X509_STORE_CTX *check = anchors != NULL ? X509_STORE_CTX_new() : NULL;
    if (check != NULL && tls_trust_fill(anchors, store) && X509_STORE_CTX_init(check, anchors, NULL, NULL) == 1)
        for (int i = 0; i < count; i++)
            if (tls_trust_has_root_of(check, sk_X509_value(chain, i)))
                count = i + 1;
    X509_STORE_CTX_free(check);
    X509_STORE_free(anchors);
    ERR_clear_error();
    return count;
}

/* Without a store, the system's authorities are trusted. Kafka does not start if a store was meant to be set. */
static enum err tls_trust_check_absence(const struct tls_settings *settings, char why[WHY_SIZE])
{
    const struct tls_setting *location = &settings->truststore_location, *pem = &settings->truststore_certificates;
    if (location->value != NULL || pem->value != NULL)
        return tls_explain(why, WHY_SIZE, "%s: the value is empty, and no other trust store is set",
                           location->value != NULL ? location->key : pem->key);
    if (tls_setting_is_set(&settings->truststore_password))
        return tls_explain(why, WHY_SIZE, "%s is set, but %s is not", settings->truststore_password.key, location->key);
    return ERR_OK;
}

enum err tls_trust_set(SSL_CTX *ssl_ctx, enum tls_role role, const struct tls_settings *settings,
                       const struct key_store *store, char why[WHY_SIZE])
{
    int mode = tls_trust_mode(role, settings->client_auth.value);
    SSL_CTX_set_verify(ssl_ctx, mode, tls_trust_verify);
    SSL_CTX_set_cert_verify_callback(ssl_ctx, tls_trust_verify_path, NULL);
    if (mode == SSL_VERIFY_NONE)
        return ERR_OK;
    if (role == TLS_SERVER && store->trusted == NULL && tls_trust_check_absence(settings, why) != ERR_OK)
        return ERR_TLS;
    bool is_set = X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ssl_ctx), X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
                  tls_trust_fill(SSL_CTX_get_cert_store(ssl_ctx), store);
    if (is_set && role == TLS_SERVER)
        is_set = tls_trust_name_authorities(ssl_ctx, store->trusted) &&
                 SSL_CTX_set_session_ticket_cb(ssl_ctx, NULL, tls_trust_check_ticket, NULL) == 1;
    return is_set ? ERR_OK : tls_explain(why, WHY_SIZE, "%s: out of memory", settings->truststore_location.key);
}

void tls_take_error(char *text, size_t size)
{
    const char *data = "";
    unsigned long first = ERR_peek_error_data(&data, NULL), last = ERR_peek_last_error();
#ifdef SSL_R_RECORD_LAYER_FAILURE /* newer versions of OpenSSL add it after the cause */
    for (unsigned long next; ERR_GET_LIB(first) != ERR_LIB_USER && (next = ERR_get_error()) != 0;)
        if (ERR_GET_LIB(next) != ERR_LIB_SSL || ERR_GET_REASON(next) != SSL_R_RECORD_LAYER_FAILURE)
            last = next;
#endif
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
