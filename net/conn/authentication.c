#include "net/conn/authentication.h"

#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/hash.h"
#include "io/reactor/diag.h"
#include "net/conn/conn.h"
#include "io/base/duration.h"

#include <stdio.h>

enum { AUTHENTICATION_RENEW_MIN_MS = 1000, AUTHENTICATION_SHOWN_BYTES = 300 };

static void authentication_fire(struct io_timer *timer);

static struct io *authentication_io(const struct authentication *authentication)
{
    return authentication->_conn->server->io;
}

static bool authentication_start_timer(struct authentication *authentication, int64_t delay_ms)
{
    struct io *io = authentication_io(authentication);
    return io_timer_start(io, &authentication->_timer, io_now_ns(io) + delay_ms * NS_PER_MS) == ERR_OK;
}

static bool authentication_create(struct conn *conn)
{
    struct conn_server *server = conn->server;
    struct authentication *authentication = MEM_NEW(io_mem(server->io), struct authentication);
    if (authentication == NULL)
        return false;
    authentication->listener = &server->authenticator->listeners[conn->session.listener];
    authentication->caller =
        (struct verifier_caller){.queue = &server->_logins, .stream = &conn->stream, .peer_class = conn->peer_class};
    authentication->_conn = conn;
    authentication->_timer.fire = authentication_fire;
    conn->authentication = authentication;
    return true;
}

bool authentication_open(struct conn *conn)
{
    conn->awaits_login = true;
    return authentication_create(conn) && authentication_start_timer(conn->authentication, AUTHENTICATION_TIMEOUT_MS);
}

bool authentication_copy(struct conn *conn, const struct conn *old)
{
    const struct authentication *from = old->authentication;
    if (from == NULL)
        return true;
    ASSERT(from->state == AUTHENTICATION_DONE);
    if (!authentication_create(conn))
        return false;
    struct authentication *authentication = conn->authentication;
    authentication->_user = mem_copy_string(io_mem(conn->server->io), from->_user, strlen(from->_user));
    if (authentication->_user == NULL)
        return false;
    authentication->state = AUTHENTICATION_DONE;
    authentication->has_session = true;
    authentication->mechanism = from->mechanism;
    authentication->_expires_ns = from->_expires_ns;
    authentication->_reauthenticated_ns = from->_reauthenticated_ns;
    conn->session.principal.name = slice_from_string(authentication->_user);
    return true;
}

void authentication_close(struct conn *conn)
{
    struct authentication *authentication = conn->authentication;
    struct io *io = conn->server->io;
    if (authentication == NULL)
        return;
    io_timer_stop(io, &authentication->_timer);
    sasl_exchange_free(authentication->exchange);
    if (authentication->_user != NULL)
        mem_free_string(io_mem(io), authentication->_user);
    MEM_DELETE(io_mem(io), authentication);
}

struct authentication *authentication_of(const struct request *request)
{
    return request->_conn != NULL ? request->_conn->authentication : NULL;
}

/* ---- failures ---------------------------------------------------------------------------------------------------- */

static void authentication_report(const struct authentication *authentication, const char *reason)
{
    static const struct diag_site site = {.message = "a SASL authentication failed", .level = DIAG_WARN};
    const struct conn *conn = authentication->_conn;
    const struct sasl_exchange *exchange = authentication->exchange;
    const struct io_address *address = &conn->session.peer;
    struct diag_subject subject = {.kind = exchange != NULL ? 1 + exchange->mechanism : 0,
                                   .thing = (uint32_t)hash_bytes(address->bytes, 16, address->port)};
    char peer[IO_ADDRESS_TEXT_SIZE], user[AUTHENTICATION_SHOWN_BYTES], why[AUTHENTICATION_SHOWN_BYTES];
    metrics_add(conn->server->metrics,
                authentication->has_session ? METRIC_REAUTHENTICATION_FAILURES : METRIC_AUTHENTICATION_FAILURES, 1);
    bool is_named = exchange != NULL && !sasl_exchange_is_in_step(exchange) && exchange->result.is_user_known;
    const struct login_failure failure = {&conn->session,
                                          exchange != NULL ? sasl_mechanism_name(exchange->mechanism) : "none",
                                          is_named ? slice_from_string(exchange->result.user) : SLICE_NULL, reason};
    if (conn->server->hooks->login_failed != NULL)
        conn->server->hooks->login_failed(conn->server->shard, &failure);
    io_address_format(address, peer);
    diag_say_of(conn->server->io, &site, subject, "peer=%s port=%u listener=%s mechanism=%s user=\"%s\" reason=\"%s\"",
                peer, (unsigned)address->port, conn->server->config->listeners_parsed[conn->session.listener].name,
                failure.mechanism, text_quotable(is_named ? failure.user : SLICE_LITERAL(""), user, sizeof user),
                text_quotable(slice_from_string(reason), why, sizeof why));
}

static void authentication_close_with(struct request *request)
{
    request->_told = true;
    request_close(request);
}

static void authentication_finish_failure(struct authentication *authentication)
{
    if (authentication->_error == KAFKA_ERROR_NONE)
        authentication_close_with(authentication->_failed);
    else
        request_answer_written(authentication->_failed, authentication->_error);
}

void authentication_fail(struct authentication *authentication, struct request *request, int16_t error,
                         const char *reason)
{
    int32_t delay_ms = authentication->_conn->server->config->connection_failed_authentication_delay_ms;
    authentication->state = AUTHENTICATION_FAILED;
    authentication->_failed = request;
    authentication->_error = error;
    authentication_report(authentication, reason);
    request->waits_ns = io_recent_ns(request->io);
    if (!authentication_start_timer(authentication, delay_ms))
        authentication_close_with(request);
}

static void authentication_fire(struct io_timer *timer)
{
    struct authentication *authentication = CONTAINER_OF(timer, struct authentication, _timer);
    if (authentication->state == AUTHENTICATION_FAILED) {
        authentication_finish_failure(authentication);
        return;
    }
    if (authentication->state == AUTHENTICATION_EXCHANGE && !authentication->_conn->closing)
        authentication_report(authentication, "the exchange was not completed within 30 s");
    conn_close(authentication->_conn);
}

/* ---- sessions ---------------------------------------------------------------------------------------------------- */

bool authentication_may_renew(const struct authentication *authentication)
{
    int64_t since_ns = io_now_ns(authentication_io(authentication)) - authentication->_reauthenticated_ns;
    return authentication->_expires_ns != 0 &&
           (authentication->_reauthenticated_ns == 0 || since_ns >= AUTHENTICATION_RENEW_MIN_MS * NS_PER_MS);
}

bool authentication_begin(struct authentication *authentication, enum sasl_mechanism mechanism)
{
    struct conn *conn = authentication->_conn;
    struct io *io = conn->server->io;
    ASSERT(authentication->exchange == NULL);
    authentication->state = AUTHENTICATION_EXCHANGE;
    authentication->exchange = sasl_exchange_new(io, conn->server->authenticator, conn->session.listener, mechanism);
    if (!authentication->has_session)
        return authentication->exchange != NULL;
    authentication->_reauthenticated_ns = io_now_ns(io);
    return authentication->exchange != NULL && authentication_start_timer(authentication, AUTHENTICATION_TIMEOUT_MS);
}

/* The shorter of connections.max.reauth.ms and what is left of the credential. -1: neither limits it. */
static int64_t authentication_lifetime_ms(const struct authentication *authentication)
{
    const struct sasl_exchange *exchange = authentication->exchange;
    int64_t max_ms = authentication->listener->session_max_ms[exchange->mechanism];
    if (exchange->result.expires_ms == 0)
        return max_ms > 0 ? max_ms : -1;
    int64_t left_ms = exchange->result.expires_ms - io_wall_ms(authentication_io(authentication));
    max_ms = max_ms > 0 ? max_ms : SASL_SESSION_MAX_MS;
    return MIN(MAX(left_ms, 0), max_ms);
}

bool authentication_succeed(struct authentication *authentication, struct request *request, int64_t *lifetime_ms)
{
    struct conn *conn = authentication->_conn;
    struct metrics *metrics = conn->server->metrics;
    const struct sasl_result *result = &authentication->exchange->result;
    int64_t now_ns = io_now_ns(request->io), left_ms = authentication_lifetime_ms(authentication);
    if (authentication->_user == NULL)
        authentication->_user = mem_copy_string(io_mem(request->io), result->user, strlen(result->user));
    if (authentication->_user == NULL)
        return false;
    metrics_add(metrics, authentication->has_session ? METRIC_REAUTHENTICATIONS : METRIC_AUTHENTICATIONS, 1);
    metrics_add(metrics, METRIC_AUTHENTICATIONS_WITHOUT_RENEWAL,
                !authentication->has_session && request->header.version == 0);
    conn->session.principal.name = slice_from_string(authentication->_user);
    conn->session.principal.token_authenticated = result->is_token;
    conn->awaits_login = false;
    pending_remove(conn);
    *lifetime_ms = MAX(left_ms, 0);
    authentication->_expires_ns = left_ms < 0 ? 0 : now_ns + left_ms * NS_PER_MS;
    authentication->state = AUTHENTICATION_DONE;
    authentication->mechanism = authentication->exchange->mechanism;
    authentication->has_session = true;
    authentication->is_bare = false;
    io_timer_stop(request->io, &authentication->_timer);
    sasl_exchange_free(authentication->exchange);
    authentication->exchange = NULL;
    request->_told = !conn_server_admit_user(conn);
    return !request->_told;
}

/* ---- which requests may start ------------------------------------------------------------------------------------ */

bool authentication_accepts_size(struct conn *conn, int32_t size, const char *hint)
{
    int32_t most = conn->authentication->listener->request_max_bytes;
    char reason[AUTHENTICATION_SHOWN_BYTES];
    if (size >= 0 && size <= most)
        return true;
    snprintf(reason, sizeof reason, "a request of %d bytes exceeds the %d that are allowed before authentication%s",
             size, most, hint[0] != '\0' ? hint : "; see sasl.server.max.receive.size");
    authentication_report(conn->authentication, reason);
    return false;
}

/* Writes the request's own response with an error, if the response has one error code for the whole request. */
static int16_t authentication_write_error(struct request *request, int16_t error)
{
    const struct wire_struct *root = request->api->response->root;
    int16_t version = request->header.version;
    char *response = arena_alloc(&request->arena, root->size);
    if (response == NULL || version < request->api->lowest || version > request->api->highest)
        return KAFKA_ERROR_NONE;
    wire_set_defaults(root, response);
    for (const struct wire_field *field = root->fields; field < root->fields + root->field_count; field++) {
        if (strcmp(field->name, "error_code") != 0 || version < field->since || version > field->until)
            continue;
        memcpy(response + field->offset, &error, sizeof error);
        if (wire_encode(request->api->response, version, response, &request->out) == ERR_OK)
            return error;
    }
    return KAFKA_ERROR_NONE;
}

static void authentication_refuse(struct authentication *authentication, struct request *request)
{
    char reason[AUTHENTICATION_SHOWN_BYTES];
    if (authentication->state == AUTHENTICATION_EXCHANGE) {
        snprintf(reason, sizeof reason, "the client sent %s instead of SaslAuthenticate", request->api->name);
        authentication_fail(authentication, request,
                            authentication_write_error(request, KAFKA_ERROR_ILLEGAL_SASL_STATE), reason);
        return;
    }
    snprintf(reason, sizeof reason, "the client sent %s instead of SaslHandshake; check its security.protocol",
             request->api->name);
    authentication_fail(authentication, request, KAFKA_ERROR_NONE, reason);
}

static void authentication_expire(struct authentication *authentication, struct request *request)
{
    const struct conn *conn = authentication->_conn;
    char peer[IO_ADDRESS_TEXT_SIZE], user[AUTHENTICATION_SHOWN_BYTES];
    io_address_format(&conn->session.peer, peer);
    metrics_add(conn->server->metrics, METRIC_SESSIONS_EXPIRED, 1);
    DIAG(request->io, DIAG_INFO, "closing a connection whose SASL session has expired", "peer=%s port=%u user=\"%s\"",
         peer, (unsigned)conn->session.peer.port, text_quotable(conn->session.principal.name, user, sizeof user));
    authentication_close_with(request);
}

static bool authentication_expects(const struct authentication *authentication, int16_t api_key)
{
    if (authentication->state == AUTHENTICATION_EXCHANGE)
        return api_key == API_SASL_AUTHENTICATE;
    return api_key == API_SASL_HANDSHAKE || (api_key == API_VERSIONS && authentication->state == AUTHENTICATION_NEW);
}

bool authentication_admits(struct authentication *authentication, struct request *request)
{
    static const struct request_hooks no_hooks;
    int16_t api_key = request->header.api_key;
    bool is_done = authentication->state == AUTHENTICATION_DONE;
    if (LIKELY(is_done && api_key != API_SASL_HANDSHAKE &&
               (authentication->_expires_ns == 0 || request->received_ns < authentication->_expires_ns)))
        return true;
    request->hooks = &no_hooks;
    if (authentication->state == AUTHENTICATION_FAILED)
        request_drop(request); /* it was sent behind the failed one, whose response closes the connection */
    else if (authentication_expects(authentication, api_key))
        return true;
    else if (is_done)
        authentication_expire(authentication, request);
    else
        authentication_refuse(authentication, request);
    return false;
}

bool authentication_sent(struct authentication *authentication, const struct request *request)
{
    if (authentication->state == AUTHENTICATION_NEW && request->_error == KAFKA_ERROR_NONE)
        authentication->state = AUTHENTICATION_VERSIONS_SENT;
    return request == authentication->_failed;
}
