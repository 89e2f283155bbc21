#include "net/handlers/pipeline.h"

#include "core/wire/error.h"
#include "net/broker/quotas.h"
#include "net/handlers/api.h"
#include "net/handlers/authorize.h"

static void pipeline_execute(struct request *request)
{
    request->streaks = &request->shard->refusal_streaks;
    if (!authorize_is_on(request) || authorize_request(request))
        request->handler->handle(request);
}

static void pipeline_handle(struct request *request)
{
    if (quotas_are_set(request))
        quotas_run(request, pipeline_execute);
    else
        pipeline_execute(request);
}

/* Kafka closes the connection too; the log tells the owner of an old client what is wrong. */
static void pipeline_reject(struct request *request)
{
    const char *why = "this API is not supported on this listener; closing the connection";
    if (request->handler != NULL)
        why = arena_printf(&request->arena, "versions %d to %d are supported; closing the connection",
                           request->api->lowest, request->api->highest);
    request_refuse(request, KAFKA_ERROR_UNSUPPORTED_VERSION, why);
}

/* ApiVersions answers even a version that it does not know, so that the client learns which ones exist. */
static bool pipeline_supports_version(const struct request *request)
{
    int16_t version = request->header.version;
    return (version >= request->api->lowest && version <= request->api->highest) ||
           request->header.api_key == API_VERSIONS;
}

/* A node that was paused finds requests in its sockets whose senders gave up long ago. Administration is rare enough
 * for a system call, and harmful when it is late. */
static bool pipeline_is_stale(const struct request *request)
{
    return ((request->handler->flags & FORWARDABLE) != 0 || request->header.api_key == API_ENVELOPE) &&
           request_client_has_gone(request);
}

void pipeline_dispatch(struct request *request)
{
    enum served_at at = request_is_for_controller(request) ? AT_CONTROLLERS : AT_BROKERS;
    request->handler = handler_find(request->header.api_key, at);
    if (request->handler == NULL || !pipeline_supports_version(request))
        pipeline_reject(request);
    else if (pipeline_is_stale(request))
        request_discard(request);
    else if ((request->handler->flags & ON_CONTROL) != 0 && request->shard->control == NULL)
        request_move(request, broker_control(request->shard->broker), io_control_shard(request->io), pipeline_handle);
    else
        pipeline_handle(request);
}
