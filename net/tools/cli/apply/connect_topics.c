#include "net/tools/cli/apply/connect_topics.h"

#include "core/wire/batch_convert.h"
#include "core/wire/error.h"
#include "io/base/prefix.h"

#include <fnmatch.h>

enum { CONNECT_ARENA_BYTES = 64 << 20, CONNECT_FETCH_BYTES = 64 << 10, CONNECT_KEY_SIZE = 1024 };
enum { CONNECT_EARLIEST = -2 };

/* A worker writes session-key first. Keys such as task-1 are common elsewhere, so the value counts too. */
static bool connect_is_state(const struct batch_record *record)
{
    static const char *const forms[][2] = {{"session-key", "{*\"algorithm\"*"},
                                           {"connector-*", "{\"properties\":*"},
                                           {"task-*", "{\"properties\":*"},
                                           {"commit-*", "{\"tasks\":*"},
                                           {"target-state-*", "{\"state*"},
                                           {"tasks-fencing-*", "{\"task-count\":*"},
                                           {"restart-connector-*", "*"},
                                           {"logger-cluster-*", "*"},
                                           {"status-connector-*", "*"},
                                           {"status-task-*", "*"},
                                           {"status-topic-*:connector-*", "*"},
                                           {"\\[\"*\",{*", "*"},
                                           {"{\"schema\":null,\"payload\":\\[\"*\",{*", "*"}};
    char key[CONNECT_KEY_SIZE], value[CONNECT_KEY_SIZE];
    snprintf(key, sizeof key, "%.*s", SLICE_ARG(record->key));
    snprintf(value, sizeof value, "%.*s", SLICE_ARG(record->value));
    for (size_t i = 0; i < COUNT_OF(forms); i++)
        if (fnmatch(forms[i][0], key, 0) == 0 && (slice_is_null(record->value) || fnmatch(forms[i][1], value, 0) == 0))
            return true;
    return false;
}

static enum connect_evidence connect_inspect_batch(struct mem *mem, const uint8_t *batch,
                                                   const struct batch_header *header)
{
    enum compress_codec codec = (enum compress_codec)(header->attributes & BATCH_CODEC_MASK);
    struct slice stored = slice_of(batch + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES);
    enum connect_evidence evidence = CONNECT_UNAVAILABLE;
    struct compress_buffer body;
    struct batch_records records;
    struct batch_record record;
    compress_buffer_init(&body, mem);
    if (codec <= COMPRESS_ZSTD && compress_unpack(codec, stored, BATCH_UNPACKED_MAX_BYTES, &body) == ERR_OK) {
        batch_records_init(&records, slice_of(body.data, body.length), header->record_count);
        if (batch_records_next(&records, &record) == ERR_OK)
            evidence = !slice_is_null(record.key) && connect_is_state(&record) ? CONNECT_STATE : CONNECT_OTHER;
    }
    compress_buffer_fini(&body);
    return evidence;
}

/* Compaction leaves empty batches, and transactions leave markers. */
static enum connect_evidence connect_inspect_batches(struct mem *mem, struct slice rest)
{
    struct batch_header header;
    while (rest.length > 0 && batch_read_header(rest.data, rest.length, &header) == ERR_OK &&
           header.size <= rest.length) {
        if (header.record_count > 0 && (header.attributes & BATCH_CONTROL) == 0)
            return connect_inspect_batch(mem, rest.data, &header);
        rest = slice_of(rest.data + header.size, rest.length - header.size);
    }
    return CONNECT_EMPTY;
}

/* -1: unknown. */
static int64_t connect_start_offset(struct cli *cli, struct arena *arena, struct slice name, int32_t partition,
                                    int32_t leader)
{
    struct list_offsets_request_list_offsets_partition item = {
        .partition_index = partition, .current_leader_epoch = -1, .timestamp = CONNECT_EARLIEST};
    struct list_offsets_request_list_offsets_topic topic = {.name = name, .partitions = {&item, 1}};
    const struct list_offsets_request request = {
        .replica_id = -1, .topics = {&topic, 1}, .timeout_ms = cli->client.timeout_ms};
    struct list_offsets_response response;
    if (leader < 0 || client_call(&cli->client, leader, API_LIST_OFFSETS, &request, &response, arena) != ERR_OK ||
        response.topics.count != 1 || response.topics.items->partitions.count != 1)
        return -1;
    return response.topics.items->partitions.items->offset;
}

static enum connect_evidence connect_inspect_partition(struct cli *cli, struct arena *arena,
                                                       const struct metadata_response_metadata_response_topic *of,
                                                       int32_t position)
{
    int32_t partition = of->partitions.items[position].partition_index;
    int32_t leader = of->partitions.items[position].leader_id;
    struct fetch_request_fetch_partition item = {.partition = partition,
                                                 .current_leader_epoch = -1,
                                                 .fetch_offset =
                                                     connect_start_offset(cli, arena, of->name, partition, leader),
                                                 .last_fetched_epoch = -1,
                                                 .log_start_offset = -1,
                                                 .partition_max_bytes = CONNECT_FETCH_BYTES,
                                                 .high_watermark = INT64_MAX};
    struct fetch_request_fetch_topic topic = {.topic = of->name, .topic_id = of->topic_id, .partitions = {&item, 1}};
    struct fetch_request request;
    struct fetch_response response;
    WIRE_DEFAULTS(fetch_request_schema, &request);
    request.topics.items = &topic;
    request.topics.count = 1;
    if (item.fetch_offset < 0 || client_call(&cli->client, leader, API_FETCH, &request, &response, arena) != ERR_OK ||
        response.responses.count != 1 || response.responses.items->partitions.count != 1)
        return CONNECT_UNAVAILABLE;
    const struct fetch_response_partition_data *data = response.responses.items->partitions.items;
    if (data->error_code != KAFKA_ERROR_NONE)
        return CONNECT_UNAVAILABLE;
    return connect_inspect_batches(cli->client.mem, data->records.data);
}

enum connect_evidence connect_topics_inspect(struct cli *cli, struct slice topic)
{
    struct arena arena;
    struct metadata_response metadata;
    arena_init(&arena, cli->client.mem, CONNECT_ARENA_BYTES);
    bool is_known = client_metadata(&cli->client, &topic, 1, false, &metadata, &arena) == ERR_OK &&
                    metadata.topics.count == 1 && metadata.topics.items->error_code == KAFKA_ERROR_NONE;
    enum connect_evidence evidence = is_known ? CONNECT_EMPTY : CONNECT_UNAVAILABLE;
    for (int32_t i = 0; evidence == CONNECT_EMPTY && i < metadata.topics.items->partitions.count; i++)
        evidence = connect_inspect_partition(cli, &arena, metadata.topics.items, i);
    arena_fini(&arena);
    return evidence;
}
