#include "replication/cluster/broker_apis.h"

#include "core/controller/sessions.h"
#include "replication/cluster/active_controller.h"

static int64_t broker_apis_now_ms(const struct controller_call *call)
{
    return io_now_ns(call->active->node->io) / 1000000;
}

static enum err register_decide(struct controller_call *call, struct controller *controller, const void *body,
                                void *out)
{
    struct sessions *sessions = active_controller_sessions(call->active);
    if (sessions == NULL)
        return ERR_NO_MEMORY;
    if (call->is_own) /* the previous process with this id has ended: its directories were not locked */
        sessions_forget(sessions, controller->image->node_id);
    return controller_register(controller, sessions, body, broker_apis_now_ms(call), out);
}

static enum err heartbeat_decide(struct controller_call *call, struct controller *controller, const void *body,
                                 void *out)
{
    struct sessions *sessions = active_controller_sessions(call->active);
    return sessions == NULL ? ERR_NO_MEMORY
                            : controller_heartbeat(controller, sessions, body, broker_apis_now_ms(call), out);
}

static enum err unregister_decide(struct controller_call *call, struct controller *controller, const void *body,
                                  void *out)
{
    const struct unregister_broker_request *request = body;
    struct unregister_broker_response *response = out;
    struct sessions *sessions = active_controller_sessions(call->active);
    WIRE_DEFAULTS(unregister_broker_response_schema, response);
    if (sessions == NULL)
        return ERR_NO_MEMORY;
    enum err err = controller_unregister(controller, sessions, request->broker_id, &response->error_code);
    if (response->error_code == KAFKA_ERROR_BROKER_ID_NOT_REGISTERED)
        response->error_message = slice_from_string(
            arena_printf(call->arena, "Broker ID %d is not currently registered", (int)request->broker_id));
    return err;
}

static enum err alter_partition_decide(struct controller_call *call, struct controller *controller, const void *body,
                                       void *out)
{
    return controller_alter_partition(controller, body, out);
}

static enum err producer_ids_decide(struct controller_call *call, struct controller *controller, const void *body,
                                    void *out)
{
    return controller_producer_ids(controller, body, out);
}

static enum err assign_directories_decide(struct controller_call *call, struct controller *controller, const void *body,
                                          void *out)
{
    return controller_assign_directories(controller, body, out);
}

static enum err register_controller_decide(struct controller_call *call, struct controller *controller,
                                           const void *body, void *out)
{
    return controller_register_controller(controller, body, out);
}

static enum err create_topics_decide(struct controller_call *call, struct controller *controller, const void *body,
                                     void *out)
{
    return controller_create_topics(controller, body, out);
}

/* A topic that was not created reports no id, partitions or configuration. */
static void create_topics_refuse(void *out, int16_t code, struct slice message)
{
    struct create_topics_response *response = out;
    for (int32_t i = 0; i < response->topics.count; i++) {
        struct create_topics_response_creatable_topic_result *topic = &response->topics.items[i];
        if (topic->error_code == KAFKA_ERROR_NONE)
            *topic = (struct create_topics_response_creatable_topic_result){.name = topic->name,
                                                                            .error_code = code,
                                                                            .error_message = message,
                                                                            .num_partitions = -1,
                                                                            .replication_factor = -1};
    }
}

static const struct {
    int16_t api_key;
    struct controller_api api;
} broker_apis[] = {
    {API_CREATE_TOPICS, {create_topics_decide, create_topics_refuse, RESPOND_WHEN_APPLIED, NULL}},
    {API_ALTER_PARTITION, {alter_partition_decide, NULL, RESPOND_WHEN_COMMITTED, NULL}},
    {API_BROKER_REGISTRATION, {register_decide, NULL, RESPOND_WHEN_COMMITTED, NULL}},
    {API_BROKER_HEARTBEAT, {heartbeat_decide, NULL, RESPOND_AT_ONCE, NULL}},
    {API_UNREGISTER_BROKER, {unregister_decide, NULL, RESPOND_WHEN_APPLIED, NULL}},
    {API_ALLOCATE_PRODUCER_IDS, {producer_ids_decide, NULL, RESPOND_WHEN_COMMITTED, NULL}},
    {API_CONTROLLER_REGISTRATION, {register_controller_decide, NULL, RESPOND_WHEN_COMMITTED, NULL}},
    {API_ASSIGN_REPLICAS_TO_DIRS, {assign_directories_decide, NULL, RESPOND_WHEN_COMMITTED, NULL}},
};

const struct controller_api *broker_api(int16_t api_key)
{
    for (size_t i = 0; i < COUNT_OF(broker_apis); i++)
        if (broker_apis[i].api_key == api_key)
            return &broker_apis[i].api;
    return NULL;
}
