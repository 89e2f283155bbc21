/* SaslHandshake and SaslAuthenticate. net/conn/authentication.h decides when they may come, and net/auth/exchange.h
 * runs the mechanism. The error messages are Kafka's, because users search for them. */
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "net/broker/shard.h"
#include "net/conn/authentication.h"
#include "net/conn/request_internal.h"
#include "net/handlers/api.h"

/* The request is not passed on to the log of refusals; authentication_fail writes the line. */
static void sasl_fail_with(struct request *request, const void *response, int16_t error, const char *reason)
{
    bool is_written = wire_encode(request->api->response, request->header.version, response, &request->out) == ERR_OK;
    authentication_fail(authentication_of(request), request, is_written ? error : KAFKA_ERROR_NONE, reason);
}

/* ---- SaslHandshake ----------------------------------------------------------------------------------------------- */

static bool sasl_is_handshake_due(const struct authentication *authentication, const struct request *request)
{
    return authentication != NULL &&
           (!authentication->has_session || (request->header.version > 0 && authentication_may_renew(authentication)));
}

void handle_sasl_handshake(struct request *request)
{
    struct authentication *authentication = authentication_of(request);
    struct sasl_handshake_request decoded;
    struct sasl_handshake_response response = {.error_code = KAFKA_ERROR_ILLEGAL_SASL_STATE};
    struct slice names[SASL_MECHANISM_COUNT];
    enum sasl_mechanism mechanism;
    if (!request_decode(request, &decoded))
        return;
    if (!sasl_is_handshake_due(authentication, request)) {
        request_answer(request, &response);
        return;
    }
    response.mechanisms.items = names;
    for (int i = 0; i < authentication->listener->mechanism_count; i++)
        names[response.mechanisms.count++] =
            slice_from_string(sasl_mechanism_name(authentication->listener->mechanisms[i]));
    if (!sasl_mechanism_parse(decoded.mechanism, &mechanism) ||
        !sasl_listener_enables(authentication->listener, mechanism)) {
        response.error_code = KAFKA_ERROR_UNSUPPORTED_SASL_MECHANISM;
        sasl_fail_with(request, &response, response.error_code,
                       "the client's mechanism is not in sasl.enabled.mechanisms");
    } else if (authentication_begin(authentication, mechanism)) {
        authentication->is_bare = request->header.version == 0;
        response.error_code = KAFKA_ERROR_NONE;
        request_answer(request, &response);
    } else {
        request_close(request);
    }
}

/* ---- SaslAuthenticate -------------------------------------------------------------------------------------------- */

struct sasl_call {
    struct sasl_step step;
    struct request *request;
    char challenge[SASL_CHALLENGE_SIZE];
};

/* message NULL: there was no memory for it. */
static void sasl_refuse(struct request *request, const char *message, const char *reason)
{
    struct sasl_authenticate_response response = {.error_code = KAFKA_ERROR_SASL_AUTHENTICATION_FAILED,
                                                  .error_message = slice_from_string(message),
                                                  .auth_bytes = SLICE_LITERAL("")};
    if (authentication_of(request)->is_bare)
        authentication_fail(authentication_of(request), request, KAFKA_ERROR_NONE, reason);
    else
        sasl_fail_with(request, &response, response.error_code, reason);
}

static void sasl_exchange_failed(struct request *request)
{
    struct authentication *authentication = authentication_of(request);
    const struct sasl_result *result = &authentication->exchange->result;
    if (result->is_temporary && request_client_has_gone(request)) { /* its step may not have been run */
        request->is_abandoned = true;
        request_close(request);
        return;
    }
    if (result->is_temporary) { /* a client retries after a close, but not after an error */
        authentication_fail(authentication, request, KAFKA_ERROR_NONE, result->reason);
        return;
    }
    const char *message = result->message;
    if (message == NULL)
        message = arena_printf(&request->arena,
                               "Authentication failed during %s due to invalid credentials with SASL mechanism %s",
                               authentication->has_session ? "re-authentication" : "authentication",
                               sasl_mechanism_name(authentication->exchange->mechanism));
    sasl_refuse(request, message, result->reason);
}

static void sasl_send_bare(struct request *request, struct slice challenge)
{
    request->out.length = REQUEST_SIZE_BYTES;
    request_answer_encoded(request, challenge, KAFKA_ERROR_NONE);
}

static void sasl_step_done(struct sasl_step *step)
{
    struct request *request = CONTAINER_OF(step, struct sasl_call, step)->request;
    struct authentication *authentication = authentication_of(request);
    const char *user = authentication->exchange->result.user;
    struct sasl_authenticate_response response = {.error_message = SLICE_LITERAL(""),
                                                  .auth_bytes = slice_of(step->challenge.text, step->challenge.length)};
    bool is_bare = authentication->is_bare, is_done = step->status == SASL_DONE;
    if (step->status == SASL_FAILED)
        sasl_exchange_failed(request);
    else if (is_done && authentication->has_session && !slice_equal_string(request->session->principal.name, user))
        sasl_refuse(request,
                    arena_printf(&request->arena,
                                 "Cannot change principals during re-authentication from User.%.*s: User.%s",
                                 SLICE_ARG(request->session->principal.name), user),
                    "the re-authentication is for another user");
    else if (is_done && !authentication_succeed(authentication, request, &response.session_lifetime_ms))
        request_close(request);
    else if (!is_bare)
        request_answer(request, &response);
    else if (is_done && authentication->mechanism == SASL_GSSAPI) /* its last message has no bare response */
        request_drop(request);
    else
        sasl_send_bare(request, response.auth_bytes);
}

static void sasl_run_step(struct request *request, struct sasl_exchange *exchange, struct slice message)
{
    struct sasl_call *call = ARENA_NEW(&request->arena, struct sasl_call);
    if (call == NULL) {
        request_close(request);
        return;
    }
    call->request = request;
    call->step = (struct sasl_step){.done = sasl_step_done,
                                    .image = request->shard->image,
                                    .caller = &authentication_of(request)->caller,
                                    .message = message,
                                    .challenge = {call->challenge, 0, sizeof call->challenge}};
    sasl_exchange_step(exchange, &call->step);
}

void handle_sasl_authenticate(struct request *request)
{
    struct authentication *authentication = authentication_of(request);
    struct sasl_authenticate_request decoded;
    if (!request_decode(request, &decoded))
        return;
    if (authentication == NULL || authentication->state != AUTHENTICATION_EXCHANGE) {
        request_answer(request, &(struct sasl_authenticate_response){
                                    .error_code = KAFKA_ERROR_ILLEGAL_SASL_STATE,
                                    .error_message = SLICE_LITERAL(
                                        "SaslAuthenticate request received after successful authentication"),
                                    .auth_bytes = SLICE_LITERAL("")});
        return;
    }
    enum sasl_mechanism mechanism = authentication->exchange->mechanism;
    if (authentication->has_session && mechanism != authentication->mechanism)
        sasl_refuse(request,
                    arena_printf(&request->arena,
                                 "SASL mechanism '%s' requested by client is not supported for re-authentication of "
                                 "mechanism '%s'",
                                 sasl_mechanism_name(mechanism), sasl_mechanism_name(authentication->mechanism)),
                    "the re-authentication uses another mechanism");
    else
        sasl_run_step(request, authentication->exchange, decoded.auth_bytes);
}
