/* The rules for ListOffsets responses. */
#include "tests/sim/responses/exchange.h"

enum { AT_LATEST = -1, AT_EARLIEST = -2, VERSION_LEADER_EPOCH = 4 };

static void check_offset(const struct exchange *exchange,
                         const struct list_offsets_request_list_offsets_partition *wanted,
                         const struct list_offsets_response_list_offsets_partition_response *found)
{
    bool is_unknown = found->offset == -1 && found->timestamp == -1 && found->leader_epoch == -1;
    if (found->error_code != KAFKA_ERROR_NONE) {
        RULE(exchange, "list-error", is_unknown);
        return;
    }
    if (wanted->timestamp >= 0)
        RULE(exchange, "list-time", is_unknown || (found->offset >= 0 && found->timestamp >= wanted->timestamp));
    if (wanted->timestamp == AT_LATEST || wanted->timestamp == AT_EARLIEST)
        RULE(exchange, "list-ends", found->offset >= 0 && found->timestamp == -1);
    if (wanted->timestamp == AT_LATEST && exchange->version >= VERSION_LEADER_EPOCH)
        RULE(exchange, "list-ends",
             wanted->current_leader_epoch < 0 ? found->leader_epoch >= 0
                                              : found->leader_epoch == wanted->current_leader_epoch);
}

static void check_listed(const struct exchange *exchange, struct slice name,
                         const struct list_offsets_request_list_offsets_partition *wanted)
{
    const struct list_offsets_response *response = exchange->response;
    int count = 0;
    EACH (topic, response->topics)
        EACH (found, topic->partitions)
            if (found->partition_index == wanted->partition_index && slice_equal(topic->name, name)) {
                check_offset(exchange, wanted, found);
                count++;
            }
    RULE(exchange, "list-entries", count == 1);
}

void list_offsets_rules_check(const struct exchange *exchange)
{
    const struct list_offsets_request *request = exchange->request;
    const struct list_offsets_response *response = exchange->response;
    int surplus = 0;
    EACH (topic, response->topics)
        surplus += topic->partitions.count;
    EACH (topic, request->topics) {
        surplus -= topic->partitions.count;
        EACH (wanted, topic->partitions)
            check_listed(exchange, topic->name, wanted);
    }
    RULE(exchange, "list-entries", surplus == 0);
}
