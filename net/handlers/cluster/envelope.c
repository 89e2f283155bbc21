/* Envelope (KIP-590): a broker forwards a client's request. That request passes the pipeline with the client's
 * principal and address, and its response goes back in an envelope. Rules: Kafka's EnvelopeUtils and ControllerApis. */
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "net/broker/control.h"
#include "net/conn/local_request.h"
#include "net/handlers/api.h"
#include "net/handlers/pipeline.h"

struct envelope {
    struct local_request inner;
    struct request *outer;
};

static void envelope_respond(struct request *request, int16_t error, struct slice data)
{
    struct envelope_response response = {.response_data = data, .error_code = error};
    request_answer(request, &response);
}

static void envelope_inner_done(struct local_request *inner)
{
    enum { SIZE_BYTES = 4 };
    struct request *outer = CONTAINER_OF(inner, struct envelope, inner)->outer;
    if (inner->not_controller)
        envelope_respond(outer, KAFKA_ERROR_NOT_CONTROLLER, SLICE_NULL);
    else if (inner->response == NULL)
        envelope_respond(outer, KAFKA_ERROR_UNSUPPORTED_VERSION, SLICE_NULL);
    else
        envelope_respond(outer, KAFKA_ERROR_NONE,
                         slice_of(inner->response->data + SIZE_BYTES, inner->response->length - SIZE_BYTES));
}

static void envelope_released(struct request *outer)
{
    local_request_close(&((struct envelope *)outer->handler_state)->inner);
}

static void envelope_abandoned(struct request *outer)
{
    local_request_abandon(&((struct envelope *)outer->handler_state)->inner);
}

static bool envelope_read_principal(struct envelope *envelope, struct slice bytes)
{
    enum { VERSION_BYTES = 2 };
    size_t consumed;
    if (bytes.length < VERSION_BYTES || get_i16(bytes.data) != 0)
        return false;
    return wire_decode(&default_principal_data_schema, 0,
                       slice_of(bytes.data + VERSION_BYTES, bytes.length - VERSION_BYTES), &envelope->outer->arena,
                       &envelope->inner.session.principal, &consumed) == ERR_OK;
}

static bool envelope_read_address(struct envelope *envelope, struct slice address)
{
    enum { IPV4 = 4, IPV6 = 16 };
    struct io_address *peer = &envelope->inner.session.peer;
    if (address.length != IPV4 && address.length != IPV6)
        return false;
    *peer = (struct io_address){.is_ipv6 = address.length == IPV6};
    memcpy(peer->bytes, address.data, address.length);
    return true;
}

void handle_envelope(struct request *request)
{
    struct envelope_request message;
    if (!request_decode(request, &message))
        return;
    struct envelope *envelope = ARENA_NEW(&request->arena, struct envelope);
    if (envelope == NULL) {
        request_close(request);
        return;
    }
    struct local_request *inner = &envelope->inner;
    envelope->outer = request;
    inner->done = envelope_inner_done;
    inner->session = (struct request_session){.listener = request->session->listener, .origin = SESSION_FORWARDED};
    if (control_is_elsewhere(request->shard->control)) {
        envelope_respond(request, KAFKA_ERROR_NOT_CONTROLLER, SLICE_NULL);
        return;
    }
    if (!envelope_read_principal(envelope, message.request_principal)) {
        envelope_respond(request, KAFKA_ERROR_PRINCIPAL_DESERIALIZATION_FAILURE, SLICE_NULL);
        return;
    }
    if (local_request_open(inner, request->io, request->shard, request->hooks, message.request_data) != ERR_OK) {
        envelope_respond(request, KAFKA_ERROR_UNSUPPORTED_VERSION, SLICE_NULL);
        return;
    }
    request->handler_state = envelope;
    request->released = envelope_released;
    request->abandoned = envelope_abandoned;
    const struct handler *handler = handler_find(inner->request.header.api_key, AT_CONTROLLERS);
    if (!envelope_read_address(envelope, message.client_host_address) || handler == NULL ||
        (handler->flags & FORWARDABLE) == 0)
        envelope_respond(request, KAFKA_ERROR_INVALID_REQUEST, SLICE_NULL);
    else
        pipeline_dispatch(&inner->request);
}
