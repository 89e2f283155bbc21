/* A consumer of one broker's partitions, with a fetch session and the limits of Kafka's Java client. */
#include "bench/tail/tail.h"
#include "core/wire/api.h"
#include "core/wire/batch.h"

#include <stdlib.h>

enum { FETCH_VERSION = 11, WAIT_MAX_MS = 500, RESPONSE_MAX_BYTES = 50 << 20, PARTITION_MAX_BYTES = 1 << 20 };

/* Within a session, a request names only the partitions whose offset has changed. */
static void tail_consumer_list(const struct tail_broker *broker, const struct fetch_request *request,
                               struct fetch_request_fetch_topic *listed)
{
    listed->partitions.count = 0;
    for (int i = 0; i < broker->topic->partition_count; i++) {
        struct tail_partition *partition = &broker->topic->partitions[i];
        if (partition->leader != broker ||
            (request->session_id != 0 && partition->session_offset == partition->next_offset))
            continue;
        struct fetch_request_fetch_partition *item = &listed->partitions.items[listed->partitions.count++];
        wire_set_defaults(&fetch_request_fetch_partition_struct, item);
        item->partition = i;
        item->fetch_offset = partition->session_offset = partition->next_offset;
        item->partition_max_bytes = PARTITION_MAX_BYTES;
    }
}

static void tail_consumer_sample(const uint8_t *batch, const struct batch_header *header)
{
    struct batch_records records;
    struct batch_record record;
    batch_records_init(&records, slice_of(batch + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES),
                       header->record_count);
    for (int32_t i = 0; i < header->record_count; i++) {
        if (batch_records_next(&records, &record) != ERR_OK || record.value.length < sizeof(int64_t))
            load_fail("The batch at offset %lld is corrupt", (long long)header->base_offset);
        tail_sample(TAIL_END_TO_END, get_i64(record.value.data));
    }
}

static void tail_consumer_take(struct tail_topic *topic, const struct fetch_response_partition_data *fetched)
{
    struct slice rest = fetched->records.data;
    struct batch_header header;
    tail_require_success("Fetch", fetched->error_code);
    if (fetched->partition_index < 0 || fetched->partition_index >= topic->partition_count)
        load_fail("A Fetch response has the unknown partition %d", fetched->partition_index);
    struct tail_partition *partition = &topic->partitions[fetched->partition_index];
    while (batch_read_header(rest.data, rest.length, &header) == ERR_OK && header.size <= rest.length) {
        if (header.base_offset != partition->next_offset)
            load_fail("The broker returned offset %lld, but %lld comes next", (long long)header.base_offset,
                      (long long)partition->next_offset);
        tail_consumer_sample(rest.data, &header);
        partition->next_offset += header.record_count;
        topic->consumed_count += header.record_count;
        rest = slice_of(rest.data + header.size, rest.length - header.size);
    }
}

void tail_consume(const struct tail_broker *broker, int64_t until_count)
{
    struct tail_topic *topic = broker->topic;
    struct fetch_request_fetch_topic listed = {.topic = topic->name};
    struct fetch_request request;
    struct fetch_response response;
    struct tail_link link;
    tail_link_open(&link, broker);
    listed.partitions.items = load_alloc(sizeof *listed.partitions.items * (size_t)topic->partition_count);
    WIRE_DEFAULTS(fetch_request_schema, &request);
    request.max_wait_ms = WAIT_MAX_MS;
    request.min_bytes = 1;
    request.max_bytes = RESPONSE_MAX_BYTES;
    request.session_epoch = 0;
    request.topics.items = &listed;
    while (topic->consumed_count < until_count) {
        tail_consumer_list(broker, &request, &listed);
        request.topics.count = listed.partitions.count > 0;
        tail_link_send(&link, API_FETCH, &fetch_request_schema, FETCH_VERSION, &request);
        tail_link_receive(&link, &fetch_response_schema, FETCH_VERSION, &response);
        tail_require_success("The fetch session", response.error_code);
        request.session_id = response.session_id;
        request.session_epoch = response.session_id == 0 ? 0 : request.session_epoch + 1;
        for (int32_t i = 0; i < response.responses.count; i++)
            for (int32_t j = 0; j < response.responses.items[i].partitions.count; j++)
                tail_consumer_take(topic, &response.responses.items[i].partitions.items[j]);
    }
    free(listed.partitions.items);
}
