#include "net/http/status/partition_query.h"

#include "core/wire/error.h"

enum { FETCH_VERSION = 12 }; /* the last one with topic names */

enum err partition_ask_offset(struct node_asker *asker, struct partition_ask *ask, int64_t which)
{
    ask->_offsets_partition =
        (offsets_partition){.partition_index = ask->index, .current_leader_epoch = -1, .timestamp = which};
    ask->_offsets_topic = (offsets_topic){.name = ask->topic, .partitions = {&ask->_offsets_partition, 1}};
    ask->_offsets = (struct list_offsets_request){.replica_id = -1, .topics = {&ask->_offsets_topic, 1}};
    ask->ask.api_key = API_LIST_OFFSETS;
    ask->ask.version = LIST_OFFSETS_VERSION;
    ask->ask.request = &ask->_offsets;
    return node_ask_start(asker, &ask->ask);
}

enum err partition_ask_fetch(struct node_asker *asker, struct partition_ask *ask, int64_t offset, int32_t max_bytes)
{
    wire_set_defaults(&fetch_request_fetch_partition_struct, &ask->_fetch_partition);
    ask->_fetch_partition.partition = ask->index;
    ask->_fetch_partition.fetch_offset = offset;
    ask->_fetch_partition.partition_max_bytes = max_bytes;
    ask->_fetch_topic =
        (struct fetch_request_fetch_topic){.topic = ask->topic, .partitions = {&ask->_fetch_partition, 1}};
    WIRE_DEFAULTS(fetch_request_schema, &ask->_fetch);
    ask->_fetch.max_bytes = max_bytes;
    ask->_fetch.topics.items = &ask->_fetch_topic;
    ask->_fetch.topics.count = 1;
    ask->ask.api_key = API_FETCH;
    ask->ask.version = FETCH_VERSION;
    ask->ask.request = &ask->_fetch;
    return node_ask_start(asker, &ask->ask);
}

int16_t partition_ask_offset_result(const struct partition_ask *ask, int64_t *offset)
{
    const struct list_offsets_response *response = ask->ask.response;
    if (ask->ask.err != ERR_OK)
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    if (response->topics.count != 1 || response->topics.items[0].partitions.count != 1)
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    *offset = response->topics.items[0].partitions.items[0].offset;
    return response->topics.items[0].partitions.items[0].error_code;
}

int16_t partition_ask_fetch_result(const struct partition_ask *ask, const struct fetch_response_partition_data **data)
{
    const struct fetch_response *response = ask->ask.response;
    if (ask->ask.err != ERR_OK)
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    if (response->error_code != KAFKA_ERROR_NONE)
        return response->error_code;
    if (response->responses.count != 1 || response->responses.items[0].partitions.count != 1)
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    *data = &response->responses.items[0].partitions.items[0];
    return (*data)->error_code;
}
