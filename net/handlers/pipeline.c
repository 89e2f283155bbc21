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

/* Its client may have aborted, or committed a later offset, on another connection. */
static bool pipeline_must_be_timely(const struct request *request)
{
    enum { PRODUCE_FLEXIBLE_VERSION = 9 };
    int16_t key = request->header.api_key;
    if (key == API_PRODUCE) /* it begins with the transactional id */
        return request->body.length > 0 &&
               request->body.data[0] != (request->header.version >= PRODUCE_FLEXIBLE_VERSION ? 0 : 0xff);
    return key == API_OFFSET_COMMIT || key == API_TXN_OFFSET_COMMIT || key == API_INIT_PRODUCER_ID ||
           key == API_ADD_PARTITIONS_TO_TXN || key == API_ADD_OFFSETS_TO_TXN || key == API_END_TXN;
}

/* A node that was paused finds requests in its sockets whose senders gave up long ago. Administration is rare enough
 * for a system call, and harmful when it is late. */
static bool pipeline_is_stale(const struct request *request)
{
    enum { QUEUED_MAX_NS = 50000000 }; /* below the clients' back-off before they connect again */
    if (UNLIKELY(request->is_abandoned) && request->begun_ns - request->received_ns > QUEUED_MAX_NS &&
        pipeline_must_be_timely(request))
        return true;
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
