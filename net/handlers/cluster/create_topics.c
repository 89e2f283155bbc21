/* CreateTopics (KIP-4, KIP-464, KIP-525, KIP-516). The rules are in core/controller. */
#include "net/broker/control_change.h"
#include "net/handlers/api.h"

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

const struct controller_api create_topics_api = {.decide = create_topics_decide, .refuse = create_topics_refuse};

void handle_create_topics(struct request *request)
{
    control_change_handle(request, &create_topics_api);
}

void create_topics_redact(void *result)
{
    struct create_topics_response_creatable_topic_result *topic = result;
    if (topic->error_code != KAFKA_ERROR_NONE)
        return;
    topic->topic_config_error_code = KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED;
    topic->num_partitions = -1;
    topic->replication_factor = -1;
    topic->configs.count = 0;
}
