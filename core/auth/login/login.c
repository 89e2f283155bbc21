#include "core/auth/login/internal.h"

#include "core/auth/sasl/oauthbearer.h"
#include "core/auth/sasl/plain.h"
#include "core/auth/sasl/scram.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>

struct login_kerberos {
    struct kerberos exchange;
    size_t challenge_length; /* the challenge waits in the login's message buffer */
    bool is_finished;
};

union login_state {
    struct scram_client scram;
    struct login_kerberos kerberos;
};
static_assert(sizeof(union login_state) <= LOGIN_STATE_SIZE, "the state of every mechanism fits");

static union login_state *login_state(struct login *login)
{
    return (union login_state *)(void *)login->_state;
}

void login_begin(struct login *login, const struct login_options *options, const char *host,
                 const uint8_t random[SASL_RANDOM_BYTES], int64_t now_ms)
{
    memset(login, 0, offsetof(struct login, _message));
    login->_options = options;
    login->_now_ms = now_ms;
    snprintf(login->_host, sizeof login->_host, "%s", host);
    for (char *c = login->_host; *c != '\0'; c++) /* as in service principals */
        *c = (char)tolower((unsigned char)*c);
    memcpy(login->_random, random, SASL_RANDOM_BYTES);
}

void login_end(struct login *login)
{
    if (login->_options->mechanism == SASL_GSSAPI)
        kerberos_end(&login_state(login)->kerberos.exchange);
    explicit_bzero((char *)login + offsetof(struct login, _state), sizeof *login - offsetof(struct login, _state));
}

static enum sasl_status login_fail(struct login *login, const char *why)
{
    why_set(login->why, "%s", why);
    return SASL_FAILED;
}

static enum sasl_status login_send(struct login *login, const struct page *out)
{
    if (out->length >= out->capacity)
        return login_fail(login, "the SASL message is too long");
    login->response = slice_of(out->text, out->length);
    return SASL_CONTINUE;
}

static enum sasl_status login_step_plain(struct login *login, struct page *out)
{
    if (login->_step > 1)
        return SASL_DONE;
    plain_client_message(login->_options->user, login->_options->password, out);
    return login_send(login, out);
}

static enum sasl_status login_step_scram(struct login *login, struct slice challenge, struct page *out)
{
    const struct login_options *options = login->_options;
    struct scram_client *scram = &login_state(login)->scram;
    char nonce[SCRAM_NONCE_SIZE];
    const char *problem;
    if (login->_step == 1) {
        scram_make_nonce(login->_random, nonce);
        problem = scram_client_first(scram, (enum scram_mechanism)options->mechanism, options->user, nonce,
                                     options->is_token ? ",tokenauth=true" : "", out);
        return problem == NULL ? login_send(login, out) : login_fail(login, problem);
    }
    problem = login->_step == 2 ? scram_client_read(scram, challenge) : scram_client_verify(scram, challenge);
    if (problem != NULL)
        return login_fail(login, problem);
    return login->_step == 2 ? SASL_WORK : SASL_DONE;
}

static enum sasl_status login_reuse_token(struct login *login, struct page *out)
{
    char token[ACCESS_TOKEN_SIZE];
    int64_t fresh_until_ms = access_token_reuse(login->_options, login->_now_ms, token);
    if (fresh_until_ms == 0)
        return SASL_WORK;
    login->must_renew = login->_now_ms >= fresh_until_ms && login->_options->cache->renewer == LOGIN_RENEWER_NONE;
    oauthbearer_client_message(slice_from_string(token), login->_options->module, out);
    explicit_bzero(token, sizeof token);
    return login_send(login, out);
}

/* A challenge is the server's error. It has to be acknowledged, and the server then fails the exchange. */
static enum sasl_status login_step_oauthbearer(struct login *login, struct slice challenge, struct page *out)
{
    if (login->_step == 1)
        return login->may_renew_later ? login_reuse_token(login, out) : SASL_WORK;
    if (login->_step > 2)
        return login_fail(login, "the server has refused the token");
    if (challenge.length == 0)
        return SASL_DONE;
    page_add(out, "\1");
    return login_send(login, out);
}

static enum sasl_status login_step_kerberos(struct login *login, struct slice challenge)
{
    struct login_kerberos *kerberos = &login_state(login)->kerberos;
    if (kerberos->is_finished)
        return SASL_DONE;
    if (challenge.length > sizeof login->_message)
        return login_fail(login, "the server's Kerberos message is too long");
    if (challenge.length > 0)
        memcpy(login->_message, challenge.data, challenge.length);
    kerberos->challenge_length = challenge.length;
    return SASL_WORK;
}

enum sasl_status login_step(struct login *login, struct slice challenge)
{
    struct page out = {login->_message, 0, sizeof login->_message};
    login->_step++;
    switch (login->_options->mechanism) {
    case SASL_PLAIN:
        return login_step_plain(login, &out);
    case SASL_OAUTHBEARER:
        return login_step_oauthbearer(login, challenge, &out);
    case SASL_GSSAPI:
        return login_step_kerberos(login, challenge);
    default:
        return login_step_scram(login, challenge, &out);
    }
}

static enum sasl_status login_work_oauthbearer(struct login *login, struct fs *fs, struct mem *mem, struct page *out)
{
    char token[ACCESS_TOKEN_SIZE];
    if (!access_token_get(login->_options, login->_now_ms, fs, mem, token, login->why))
        return SASL_FAILED;
    oauthbearer_client_message(slice_from_string(token), login->_options->module, out);
    explicit_bzero(token, sizeof token);
    return login_send(login, out);
}

static enum sasl_status login_work_kerberos(struct login *login, struct page *out)
{
    struct login_kerberos *kerberos = &login_state(login)->kerberos;
    char service[KERBEROS_NAME_SIZE];
    snprintf(service, sizeof service, "%s/%s", login->_options->service_name, login->_host);
    enum kerberos_status status = kerberos_client_step(&kerberos->exchange, &login->_options->kerberos, service,
                                                       slice_of(login->_message, kerberos->challenge_length), out);
    kerberos->is_finished = status == KERBEROS_DONE;
    return status == KERBEROS_FAILED ? login_fail(login, kerberos->exchange.why) : login_send(login, out);
}

enum sasl_status login_work(struct login *login, struct fs *fs, struct mem *mem)
{
    struct page out = {login->_message, 0, sizeof login->_message};
    if (login->_options->mechanism == SASL_OAUTHBEARER)
        return login_work_oauthbearer(login, fs, mem, &out);
    if (login->_options->mechanism == SASL_GSSAPI)
        return login_work_kerberos(login, &out);
    login_state(login)->scram.cache = login->_options->scram_cache;
    const char *problem = scram_client_final(&login_state(login)->scram, login->_options->password, &out);
    return problem == NULL ? login_send(login, &out) : login_fail(login, problem);
}

void login_renew(const struct login *login, struct fs *fs, struct mem *mem)
{
    access_token_renew(login->_options, login->_now_ms, fs, mem);
}
