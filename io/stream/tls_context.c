#include "io/stream/tls_context.h"

#include "io/certs/subject_name.h"
#include "io/stream/tls_profile.h"
#include "io/stream/tls_stores.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdio.h>

struct tls_context {
    pthread_mutex_t mutex; /* held only to read or exchange the pointer, once for each new connection */
    struct tls_profile *profile;
};

struct tls_context *tls_context_new(void)
{
    struct tls_context *context = OPENSSL_zalloc(sizeof *context);
    if (context != NULL)
        pthread_mutex_init(&context->mutex, NULL);
    return context;
}

enum err tls_context_open(enum tls_role role, const struct tls_settings *settings, struct fs *fs, struct mem *mem,
                          struct tls_context **context, char why[WHY_SIZE])
{
    *context = tls_context_new();
    if (*context == NULL)
        return tls_explain(why, WHY_SIZE, "out of memory");
    enum err err = tls_profile_open(role, settings, fs, mem, &(*context)->profile, why);
    if (err != ERR_OK) {
        tls_context_close(*context);
        *context = NULL;
    }
    return err;
}

void tls_context_close(struct tls_context *context)
{
    if (context == NULL)
        return;
    tls_profile_release(context->profile);
    pthread_mutex_destroy(&context->mutex);
    OPENSSL_free(context);
}

struct tls_profile *tls_context_acquire(struct tls_context *context)
{
    pthread_mutex_lock(&context->mutex);
    struct tls_profile *profile = context->profile;
    ASSERT(profile != NULL);
    atomic_fetch_add(&profile->references, 1);
    pthread_mutex_unlock(&context->mutex);
    return profile;
}

void tls_context_replace(struct tls_context *context, struct tls_context *next)
{
    struct tls_profile *profile = tls_context_acquire(next);
    pthread_mutex_lock(&context->mutex);
    struct tls_profile *previous = context->profile;
    context->profile = profile;
    pthread_mutex_unlock(&context->mutex);
    tls_profile_release(previous);
}

void tls_context_refuse_clients(struct tls_context *context)
{
    struct tls_profile *profile = tls_context_acquire(context);
    ASSERT(profile->role == TLS_SERVER);
    atomic_store(&profile->is_closed, true);
    tls_profile_release(profile);
}

SSL *tls_context_new_ssl(struct tls_context *context, const char *host)
{
    struct tls_profile *profile = tls_context_acquire(context);
    SSL *ssl = tls_profile_new_ssl(profile, host);
    tls_profile_release(profile);
    return ssl;
}

bool tls_context_equals(struct tls_context *one, struct tls_context *other)
{
    struct tls_profile *a = tls_context_acquire(one), *b = tls_context_acquire(other);
    bool is_equal = memcmp(a->digest, b->digest, sizeof a->digest) == 0;
    tls_profile_release(a);
    tls_profile_release(b);
    return is_equal;
}

/* ---- checks ------------------------------------------------------------------------------------------------------ */

static bool tls_context_shake_hands(SSL *server, SSL *client)
{
    enum { STEPS_MAX = 64 };
    SSL *sides[] = {client, server};
    for (int step = 0; step < STEPS_MAX; step++) {
        SSL *ssl = sides[step % 2];
        int error = SSL_get_error(ssl, SSL_do_handshake(ssl));
        if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
            return false;
        if (SSL_is_init_finished(server) && SSL_is_init_finished(client))
            return true;
    }
    return false;
}

enum err tls_context_check_handshake(struct tls_context *server, struct tls_context *client, char why[WHY_SIZE])
{
    BIO *near = NULL, *far = NULL;
    ERR_clear_error();
    SSL *accepting = tls_context_new_ssl(server, NULL), *connecting = tls_context_new_ssl(client, NULL);
    bool is_done = accepting != NULL && connecting != NULL && BIO_new_bio_pair(&near, 0, &far, 0) == 1;
    if (is_done) {
        SSL_set_bio(accepting, near, near);
        SSL_set_bio(connecting, far, far);
        is_done = tls_context_shake_hands(accepting, connecting);
    }
    if (!is_done)
        tls_take_error(why, WHY_SIZE);
    SSL_free(accepting);
    SSL_free(connecting);
    return is_done ? ERR_OK : ERR_TLS;
}

static bool tls_context_keeps_names(const X509 *current, const X509 *next)
{
    GENERAL_NAMES *had = X509_get_ext_d2i(current, NID_subject_alt_name, NULL, NULL);
    GENERAL_NAMES *has = X509_get_ext_d2i(next, NID_subject_alt_name, NULL, NULL);
    bool is_kept = true;
    for (int i = 0; is_kept && i < sk_GENERAL_NAME_num(had); i++) {
        is_kept = false;
        for (int k = 0; !is_kept && k < sk_GENERAL_NAME_num(has); k++)
            is_kept = GENERAL_NAME_cmp(sk_GENERAL_NAME_value(had, i), sk_GENERAL_NAME_value(has, k)) == 0;
    }
    GENERAL_NAMES_free(had);
    GENERAL_NAMES_free(has);
    return is_kept;
}

static enum err tls_context_check_certificate(const X509 *current, const struct tls_profile *next,
                                              const struct tls_settings *settings, char why[WHY_SIZE])
{
    char text[WHY_SIZE];
    bool has_subject = false;
    if (next->certificate_count == 0)
        return tls_stores_blame_keys(settings, "a key store cannot be removed without a restart", why);
    for (int i = 0; i < next->certificate_count; i++) {
        const X509 *candidate = next->certificates[i];
        if (!tls_setting_is_true(&settings->allow_dn_changes) && X509_subject_name_cmp(current, candidate) != 0)
            continue;
        has_subject = true;
        if (tls_setting_is_true(&settings->allow_san_changes) || tls_context_keeps_names(current, candidate))
            return ERR_OK;
    }
    char *subject = subject_name_text(X509_get_subject_name(current));
    snprintf(text, sizeof text, "the new certificate %s of the current one, %.120s; that needs a restart or %s=true",
             has_subject ? "lacks subject alternative names" : "does not have the subject",
             subject != NULL ? subject : "",
             has_subject ? settings->allow_san_changes.key : settings->allow_dn_changes.key);
    OPENSSL_free(subject);
    return tls_stores_blame_keys(settings, text, why);
}

enum err tls_context_check_successor(struct tls_context *current, struct tls_context *next,
                                     const struct tls_settings *settings, char why[WHY_SIZE])
{
    struct tls_profile *before = tls_context_acquire(current), *after = tls_context_acquire(next);
    bool checks_clients = after->role == TLS_SERVER && SSL_CTX_get_verify_mode(after->ssl_ctx) != SSL_VERIFY_NONE;
    enum err err = ERR_OK;
    if (checks_clients && before->has_trust_store && !after->has_trust_store) /* the system's would take its place */
        err = tls_explain(why, WHY_SIZE, "the trust store cannot be removed while %s asks for client certificates",
                          settings->client_auth.key);
    for (int i = 0; err == ERR_OK && i < before->certificate_count; i++)
        err = tls_context_check_certificate(before->certificates[i], after, settings, why);
    tls_profile_release(before);
    tls_profile_release(after);
    return err;
}
