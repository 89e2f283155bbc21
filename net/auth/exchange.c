#include "net/auth/exchange.h"

#include "core/auth/sasl/kerberos_rules.h"
#include "core/auth/sasl/oauthbearer.h"
#include "core/auth/sasl/plain.h"

struct sasl_exchange *sasl_exchange_new(struct io *io, struct authenticator *authenticator, int listener,
                                        enum sasl_mechanism mechanism)
{
    const struct sasl_listener *settings = &authenticator->listeners[listener];
    if (!sasl_listener_enables(settings, mechanism)) /* since authenticator_catch_up */
        return NULL;
    struct sasl_exchange *exchange = MEM_NEW(io_mem(io), struct sasl_exchange);
    if (exchange == NULL)
        return NULL;
    exchange->mechanism = mechanism;
    exchange->_io = io;
    exchange->_authenticator = authenticator;
    exchange->_listener = settings;
    return exchange;
}

void sasl_exchange_free(struct sasl_exchange *exchange)
{
    if (exchange == NULL)
        return;
    ASSERT(exchange->_step == NULL);
    struct mem *mem = io_mem(exchange->_io);
    if (exchange->mechanism == SASL_GSSAPI)
        kerberos_end(&exchange->_kerberos);
    explicit_bzero(exchange, sizeof *exchange);
    MEM_DELETE(mem, exchange);
}

static void exchange_finish_step(struct sasl_exchange *exchange, enum sasl_status status)
{
    struct sasl_step *step = exchange->_step;
    if (status == SASL_DONE)
        sasl_assert_accepted(&exchange->result);
    exchange->_step = NULL;
    step->status = status;
    step->done(step);
}

/* The work leaves its status in the step. */
static void exchange_work_done(struct verifier_task *task)
{
    struct sasl_exchange *exchange = CONTAINER_OF(task, struct sasl_exchange, _task);
    exchange_finish_step(exchange, task->is_canceled
                                       ? sasl_fail_for_now(&exchange->result, "the broker is shutting down")
                                       : exchange->_step->status);
}

static enum sasl_status exchange_work(struct sasl_exchange *exchange,
                                      void (*work)(struct verifier_task *task, struct fs *fs, struct mem *mem))
{
    exchange->_task = (struct verifier_task){.work = work,
                                             .done = exchange_work_done,
                                             .caller = exchange->_step->caller,
                                             .reads_files = exchange->mechanism == SASL_GSSAPI};
    verifier_run(&exchange->_authenticator->verifier, exchange->_io, &exchange->_task);
    return SASL_WORK;
}

/* ---- SCRAM ------------------------------------------------------------------------------------------------------- */

static bool exchange_find_scram_user(struct sasl_exchange *exchange, const struct image *image)
{
    const struct authenticator *authenticator = exchange->_authenticator;
    enum scram_mechanism mechanism = (enum scram_mechanism)exchange->mechanism;
    struct sasl_result *result = &exchange->result;
    if (!result->is_token)
        return scram_user_find(&exchange->_scram.user, authenticator, image, mechanism, result);
    return (authenticator->token_secret == NULL ||
            token_password(authenticator->token_secret, slice_from_string(result->user),
                           exchange->_scram.token_password)) &&
           scram_user_find_token(&exchange->_scram.user, authenticator, image, mechanism, exchange->_io, result);
}

static enum sasl_status exchange_scram_first(struct sasl_exchange *exchange, struct sasl_step *step)
{
    const struct scram_user *user = &exchange->_scram.user;
    uint64_t random[SASL_RANDOM_BYTES / sizeof(uint64_t)];
    char nonce[SCRAM_NONCE_SIZE];
    if (scram_server_read_first(&exchange->_scram.server, (enum scram_mechanism)exchange->mechanism, step->message,
                                &exchange->result) == SASL_FAILED)
        return SASL_FAILED;
    if (!exchange_find_scram_user(exchange, step->image))
        return sasl_fail_for_now(&exchange->result, err_text(ERR_NO_MEMORY));
    for (size_t i = 0; i < COUNT_OF(random); i++)
        random[i] = io_random(exchange->_io);
    scram_make_nonce((const uint8_t *)random, nonce);
    return scram_server_challenge(&exchange->_scram.server, slice_of(user->salt, user->salt_length), user->iterations,
                                  nonce, &step->challenge, &exchange->result);
}

static enum sasl_status exchange_scram_finish(struct sasl_exchange *exchange, struct sasl_step *step)
{
    const struct scram_user *user = &exchange->_scram.user;
    enum sasl_status status =
        scram_server_finish(&exchange->_scram.server, &user->keys, step->message, &step->challenge, &exchange->result);
    return user->absence != NULL ? sasl_fail(&exchange->result, user->absence) : status;
}

static void exchange_scram_hash_token(struct verifier_task *task, struct fs *fs, struct mem *mem)
{
    struct sasl_exchange *exchange = CONTAINER_OF(task, struct sasl_exchange, _task);
    struct scram_user *user = &exchange->_scram.user;
    bool has_keys = verifier_derive_keys(task->verifier, (enum scram_mechanism)exchange->mechanism,
                                         slice_from_string(exchange->_scram.token_password),
                                         slice_of(user->salt, user->salt_length), user->iterations, &user->keys);
    exchange->_step->status = has_keys ? exchange_scram_finish(exchange, exchange->_step)
                                       : sasl_fail_for_now(&exchange->result, err_text(ERR_NO_MEMORY));
}

/* Only a token that exists costs a job. Its id is random, so the time tells nothing that could be guessed. */
static enum sasl_status exchange_scram(struct sasl_exchange *exchange, struct sasl_step *step)
{
    if (exchange->_step_count == 1)
        return exchange_scram_first(exchange, step);
    if (exchange->result.is_token && exchange->_scram.user.absence == NULL)
        return exchange_work(exchange, exchange_scram_hash_token);
    return exchange_scram_finish(exchange, step);
}

/* ---- OAUTHBEARER ------------------------------------------------------------------------------------------------- */

static enum sasl_status exchange_bearer_status(struct sasl_exchange *exchange)
{
    struct sasl_result *result = &exchange->result;
    const char *authzid = exchange->_bearer.authzid;
    if (result->is_temporary)
        return SASL_FAILED;
    if (exchange->_bearer.check.verdict != JWT_VALID) {
        page_add(&exchange->_step->challenge, OAUTHBEARER_INVALID_TOKEN);
        return SASL_CONTINUE;
    }
    if (authzid[0] == '\0' || strcmp(authzid, result->user) == 0)
        return SASL_DONE;
    result->message = "Authentication failed: Client requested an authorization id that is different from the token's "
                      "principal name";
    return sasl_fail(result, "the authorization id is not the token's subject");
}

static void exchange_bearer_done(struct token_check *check)
{
    struct sasl_exchange *exchange = CONTAINER_OF(check, struct sasl_exchange, _bearer.check);
    exchange_finish_step(exchange, exchange_bearer_status(exchange));
}

/* A second message can only be the acknowledgment of an error, whose reason the result still has. */
static enum sasl_status exchange_bearer(struct sasl_exchange *exchange, struct sasl_step *step)
{
    struct token_check *check = &exchange->_bearer.check;
    if (exchange->_step_count > 1) {
        exchange->result.message = OAUTHBEARER_INVALID_TOKEN;
        return SASL_FAILED;
    }
    *check = (struct token_check){.done = exchange_bearer_done,
                                  .io = exchange->_io,
                                  .caller = step->caller,
                                  .listener = exchange->_listener,
                                  .result = &exchange->result};
    if (!oauthbearer_read(step->message, exchange->_bearer.authzid, &check->token))
        return sasl_fail(&exchange->result, "the OAUTHBEARER message is malformed");
    token_check_start(check, &exchange->_authenticator->verifier);
    return SASL_WORK;
}

/* ---- GSSAPI ------------------------------------------------------------------------------------------------------ */

static enum sasl_status exchange_kerberos_status(struct sasl_exchange *exchange, struct sasl_step *step)
{
    const struct sasl_listener *listener = exchange->_listener;
    struct kerberos *kerberos = &exchange->_kerberos;
    struct sasl_result *result = &exchange->result;
    enum kerberos_status status = kerberos_server_step(kerberos, &listener->kerberos, step->message, &step->challenge);
    if (status != KERBEROS_DONE)
        return status == KERBEROS_CONTINUE ? SASL_CONTINUE : sasl_fail(result, kerberos->why);
    result->is_user_known = sasl_set_user(result, slice_from_string(kerberos->client));
    if (!kerberos_rules_apply(listener->kerberos_rules, listener->kerberos_realm, kerberos->client, result))
        return sasl_fail(result, "no rule of sasl.kerberos.principal.to.local.rules maps the principal to a user");
    return SASL_DONE;
}

static void exchange_kerberos(struct verifier_task *task, struct fs *fs, struct mem *mem)
{
    struct sasl_exchange *exchange = CONTAINER_OF(task, struct sasl_exchange, _task);
    exchange->_step->status = exchange_kerberos_status(exchange, exchange->_step);
}

/* ---- any mechanism ----------------------------------------------------------------------------------------------- */

static enum sasl_status exchange_dispatch(struct sasl_exchange *exchange, struct sasl_step *step)
{
    switch (exchange->mechanism) {
    case SASL_PLAIN:
        return plain_server_step(exchange->_listener->plain_users, step->message, &exchange->result);
    case SASL_OAUTHBEARER:
        return exchange_bearer(exchange, step);
    case SASL_GSSAPI:
        return exchange_work(exchange, exchange_kerberos);
    default:
        return exchange_scram(exchange, step);
    }
}

void sasl_exchange_step(struct sasl_exchange *exchange, struct sasl_step *step)
{
    ASSERT(exchange->_step == NULL);
    exchange->_step = step;
    exchange->_step_count++;
    enum sasl_status status = exchange_dispatch(exchange, step);
    if (status != SASL_WORK)
        exchange_finish_step(exchange, status);
}
