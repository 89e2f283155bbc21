/* The rules for Produce responses. */
#include "core/wire/batch.h"
#include "tests/sim/responses/exchange.h"

enum { VERSION_LOG_START = 5 };

static bool may_follow_append(int16_t error)
{
    return error == KAFKA_ERROR_REQUEST_TIMED_OUT || error == KAFKA_ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
           error == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER || error == KAFKA_ERROR_KAFKA_STORAGE_ERROR ||
           error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
}

static void check_result(const struct exchange *exchange, struct slice records,
                         const struct produce_response_partition_produce_response *result)
{
    const struct produce_request *request = exchange->request;
    struct batch_header header;
    RULE(exchange, "leader-hint",
         result->current_leader.leader_id < 0 ||
             (result->error_code == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER && result->current_leader.leader_epoch >= 0));
    if (result->error_code != KAFKA_ERROR_NONE) {
        RULE(exchange, "produce-error",
             (result->base_offset == -1 && result->log_append_time_ms == -1) ||
                 (request->acks == -1 && may_follow_append(result->error_code)));
        return;
    }
    bool is_idempotent = batch_read_header(records.data, records.length, &header) == ERR_OK && header.producer_id >= 0;
    RULE(exchange, "produce-success", result->base_offset >= 0);
    RULE(exchange, "produce-success", exchange->version < VERSION_LOG_START || result->log_start_offset >= 0);
    RULE(exchange, "produce-success", result->error_message.length == 0 && result->record_errors.count == 0);
    RULE(exchange, "produce-success", is_idempotent || result->base_offset >= result->log_start_offset);
}

/* The offsets of a mirror's request have a meaning that Kafka does not know. */
static void check_produced(const struct exchange *exchange, const struct produce_request_topic_produce_data *sent,
                           const struct produce_request_partition_produce_data *data)
{
    const struct produce_response *response = exchange->response;
    int count = 0;
    EACH (topic, response->responses)
        EACH (result, topic->partition_responses) {
            if (result->index != data->index || !uuid_equal(topic->topic_id, sent->topic_id) ||
                !slice_equal(topic->name, sent->name))
                continue;
            count++;
            if (sent->ringmain_mirror.length == 0)
                check_result(exchange, data->records.data, result);
        }
    RULE(exchange, "produce-entries", count == 1);
}

static bool is_hinted(const struct produce_response *response, int32_t node_id)
{
    EACH (topic, response->responses)
        EACH (result, topic->partition_responses)
            if (result->current_leader.leader_id == node_id)
                return true;
    return false;
}

void produce_rules_check(const struct exchange *exchange)
{
    const struct produce_request *request = exchange->request;
    const struct produce_response *response = exchange->response;
    int surplus = 0;
    EACH (topic, response->responses)
        surplus += topic->partition_responses.count;
    EACH (topic, request->topic_data) {
        surplus -= topic->partition_data.count;
        EACH (data, topic->partition_data)
            check_produced(exchange, topic, data);
    }
    RULE(exchange, "produce-entries", surplus == 0);
    EACH (endpoint, response->node_endpoints) {
        RULE(exchange, "leader-hint", is_hinted(response, endpoint->node_id));
        EACH (other, response->node_endpoints)
            RULE(exchange, "leader-hint", other == endpoint || other->node_id != endpoint->node_id);
    }
}
