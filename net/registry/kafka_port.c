/* What reaches the registry through a Kafka listener: a call in a DescribeCluster, and a Produce to _schemas. */
#include "core/wire/text.h"
#include "net/registry/internal.h"

struct kafka_port_call {
    struct registry_call call;
    struct request_session session;
    struct request *request;
};

/* The call is passed by value, because the original goes with the request. */
static void kafka_port_respond(struct request *request, int16_t error, struct registry_call call)
{
    struct describe_cluster_response response;
    WIRE_DEFAULTS(describe_cluster_response_schema, &response);
    response.error_code = error;
    response.cluster_id = slice_from_string(request->shard->broker->cluster_id);
    response.ringmain_registry_status = (int16_t)call.status;
    response.ringmain_report = call.response;
    request_answer(request, &response);
    registry_call_close(&call);
}

static void kafka_port_serve_done(struct registry_call *call)
{
    kafka_port_respond(CONTAINER_OF(call, struct kafka_port_call, call)->request, KAFKA_ERROR_NONE, *call);
}

void kafka_port_serve(struct registry *registry, struct request *request)
{
    struct describe_cluster_request decoded;
    if (!request_decode(request, &decoded))
        return;
    struct kafka_port_call *served = ARENA_NEW(&request->arena, struct kafka_port_call);
    if (served == NULL) {
        request_close(request);
        return;
    }
    served->request = request;
    served->call = (struct registry_call){.done = kafka_port_serve_done,
                                          .session = &served->session,
                                          .method = decoded.ringmain_registry_method,
                                          .target = decoded.ringmain_registry_target,
                                          .body = decoded.ringmain_registry_body};
    int16_t error = node_query_session(request, &decoded, &served->session);
    if (error != KAFKA_ERROR_NONE || registry_call_start(registry, &served->call))
        kafka_port_respond(request, error, served->call);
}

/* ---- Produce: after KAFKA_STORAGE_ERROR the handler closes the connection, and the client retries --- */

struct kafka_port_batch {
    struct registry_call call;
    struct registry_produce *produce;
    struct service *service;
};

static void kafka_port_check_done(struct registry_call *call)
{
    struct kafka_port_batch *batch = CONTAINER_OF(call, struct kafka_port_batch, call);
    struct registry_produce *produce = batch->produce;
    struct service *service = batch->service;
    char reason[320];
    if (call->status >= 500) {
        produce->append->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
    } else if (call->status != 200) {
        produce->append->error = KAFKA_ERROR_INVALID_RECORD;
        produce->append->error_message = call->status == REGISTRY_INCOMPATIBLE
                                             ? "A record could give a used id or version another schema. The broker's "
                                               "log has the reason."
                                             : "The batch is corrupt, or too large for the schema registry.";
        metrics_add(&service->control->shard->metrics, METRIC_REGISTRY_REJECTED, 1);
        DIAG(service->io, DIAG_WARN, "the schema registry has rejected a client's batch for _schemas", "reason=\"%s\"",
             text_quotable(call->response, reason, sizeof reason));
    }
    registry_call_close(call);
    MEM_DELETE(io_mem(service->io), batch);
    produce->done(produce);
}

void kafka_port_check_produce(struct registry *registry, struct registry_produce *produce)
{
    struct service *service = SERVICE_OF(registry, base);
    struct kafka_port_batch *batch = MEM_NEW(io_mem(service->io), struct kafka_port_batch);
    if (batch == NULL) {
        produce->append->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        produce->done(produce);
        return;
    }
    *batch = (struct kafka_port_batch){.call.done = kafka_port_check_done, .produce = produce, .service = service};
    if (task_start(service, &batch->call, produce))
        kafka_port_check_done(&batch->call);
}
