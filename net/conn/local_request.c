#include "net/conn/local_request.h"

#include "core/wire/codes.h"
#include "core/wire/error.h"
#include "net/conn/request_internal.h"

static void local_request_completed(struct request *request)
{
    struct local_request *local = CONTAINER_OF(request, struct local_request, request);
    local->has_failed = request->_outcome == OUTCOME_CLOSE;
    local->response = request->_outcome == OUTCOME_RESPOND ? request_response(request) : NULL;
    local->body_pos = request_response_header_bytes(request);
    local->done(local);
}

static void local_request_inspect(struct request *request, const void *response)
{
    CONTAINER_OF(request, struct local_request, request)->not_controller =
        wire_has_code(request->api->response->root, response, KAFKA_ERROR_NOT_CONTROLLER);
}

enum err local_request_open(struct local_request *local, struct io *io, struct shard *shard,
                            const struct request_hooks *hooks, struct slice frame)
{
    struct request *request = &local->request;
    size_t consumed = 0;
    *request = (struct request){.io = io,
                                .shard = shard,
                                .session = &local->session,
                                .hooks = hooks,
                                .received_ns = io_now_ns(io),
                                .begun_ns = io_now_ns(io),
                                ._completed = local_request_completed,
                                ._answers = local_request_inspect};
    enum err err = wire_decode_header(frame, &request->header, &consumed);
    if (err != ERR_OK)
        return err;
    request->api = wire_api_find(request->header.api_key);
    request->body = slice_of(frame.data + consumed, frame.length - consumed);
    if (request->header.version < request->api->lowest || request->header.version > request->api->highest)
        return ERR_UNSUPPORTED;
    arena_init(&request->arena, io_mem(io), REQUEST_ARENA_LIMIT);
    wire_writer_init(&request->out, io_mem(io));
    request_begin_response(request);
    return ERR_OK;
}

void local_request_abandon(struct local_request *local)
{
    request_abandon(&local->request);
}

void local_request_close(struct local_request *local)
{
    struct request *request = &local->request;
    if (request->arena.mem == NULL)
        return;
    request_release(request);
    wire_writer_fini(&request->out);
    arena_fini(&request->arena);
    request->arena.mem = NULL;
}
