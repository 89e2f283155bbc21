/* The rules for Fetch responses. */
#include "core/log/log_tiered.h"
#include "core/wire/batch.h"
#include "net/broker/shard.h"
#include "tests/sim/responses/exchange.h"

#include <stdio.h>
#include <stdlib.h>

enum { NAME_SIZE = 250, VERSION_LOG_START = 5 };

typedef struct fetch_response_partition_data fetched;

struct fetch_place {
    char name[NAME_SIZE];
    struct uuid topic_id;
    struct fetch_request_fetch_partition wanted;
    int64_t high_watermark, last_stable_offset; /* as last reported */
    const fetched *data;                        /* in this response; NULL: it is left out */
};

/* ---- the session ------------------------------------------------------------------------------------------------- */

static struct fetch_place *places_find(struct fetch_places *places, struct slice name, struct uuid id, int32_t index)
{
    for (int i = 0; i < places->count; i++) {
        struct fetch_place *place = &places->items[i];
        if (place->wanted.partition == index && uuid_equal(place->topic_id, id) &&
            (name.length == 0 || slice_equal_string(name, place->name)))
            return place;
    }
    return NULL;
}

static void places_put(struct fetch_places *places, const struct fetch_request_fetch_topic *topic,
                       const struct fetch_request_fetch_partition *wanted)
{
    struct fetch_place *place = places_find(places, topic->topic, topic->topic_id, wanted->partition);
    if (place == NULL) {
        struct fetch_place *grown = realloc(places->items, (size_t)(places->count + 1) * sizeof *grown);
        ASSERT(grown != NULL && topic->topic.length < NAME_SIZE);
        places->items = grown;
        place = &grown[places->count++];
        *place = (struct fetch_place){.topic_id = topic->topic_id};
        if (topic->topic.length > 0)
            memcpy(place->name, topic->topic.data, topic->topic.length);
    }
    place->wanted = *wanted;
}

static void places_update(struct fetch_places *places, const struct fetch_request *request)
{
    if (request->session_epoch <= 0)
        places->count = 0;
    EACH (topic, request->topics)
        EACH (wanted, topic->partitions)
            places_put(places, topic, wanted);
    EACH (topic, request->forgotten_topics_data)
        EACH (index, topic->partitions) {
            struct fetch_place *place = places_find(places, topic->topic, topic->topic_id, *index);
            if (place != NULL)
                *place = places->items[--places->count];
        }
    for (int i = 0; i < places->count; i++)
        places->items[i].data = NULL;
}

static int64_t place_end_offset(const struct exchange *exchange, const struct fetch_place *place)
{
    const struct fetch_request *request = exchange->request;
    return request->isolation_level == PARTITION_READ_COMMITTED ? place->last_stable_offset : place->high_watermark;
}

/* ---- records ----------------------------------------------------------------------------------------------------- */

/* False: no whole batch begins there. */
static bool batch_at(struct slice records, size_t pos, struct batch_header *header)
{
    return pos < records.length && batch_read_stored(records.data + pos, records.length - pos, header) == ERR_OK &&
           header->size <= records.length - pos;
}

/* A consumer drops a batch if the list has a transaction of its producer that has begun, and whose marker it has not
 * passed yet. */
static void check_marker(const struct exchange *exchange, const fetched *data, size_t marker_pos,
                         const struct batch_header *marker)
{
    struct slice records = data->records.data;
    struct batch_records list;
    struct batch_record record;
    struct batch_header header;
    int64_t previous_marker_offset = -1, first_offset = -1;
    batch_records_init(&list,
                       slice_of(records.data + marker_pos + BATCH_HEADER_BYTES, marker->size - BATCH_HEADER_BYTES),
                       marker->record_count);
    if (batch_records_next(&list, &record) != ERR_OK) /* compaction has emptied it */
        return;
    for (size_t pos = 0; pos < marker_pos && batch_at(records, pos, &header); pos += header.size) {
        if (header.producer_id != marker->producer_id || !(header.attributes & BATCH_TRANSACTIONAL))
            continue;
        if (header.attributes & BATCH_CONTROL) {
            previous_marker_offset = header.base_offset;
            first_offset = -1;
        } else if (first_offset < 0 && header.record_count > 0) {
            first_offset = header.base_offset;
        }
    }
    bool is_abort = get_i16(record.key.data + sizeof(int16_t)) == 0, is_listed = false;
    EACH (aborted, data->aborted_transactions)
        is_listed |= aborted->producer_id == marker->producer_id && aborted->first_offset > previous_marker_offset &&
                     aborted->first_offset <= first_offset;
    RULE(exchange, "fetch-aborted", first_offset < 0 || is_listed == is_abort);
}

static void check_records(const struct exchange *exchange, const struct fetch_place *place, size_t earlier_bytes)
{
    const struct fetch_request *request = exchange->request;
    struct slice records = place->data->records.data;
    struct batch_header header;
    RULE(exchange, "fetch-batches", batch_at(records, 0, &header));
    RULE(exchange, "fetch-batches", batch_last_offset(&header) >= place->wanted.fetch_offset);
    int64_t limit_bytes = MIN(place->wanted.partition_max_bytes, request->max_bytes - (int64_t)earlier_bytes);
    RULE(exchange, "fetch-limits",
         (int64_t)records.length <= limit_bytes || (earlier_bytes == 0 && records.length == header.size));
    int64_t previous_offset = -1;
    for (size_t pos = 0; batch_at(records, pos, &header); pos += header.size) {
        RULE(exchange, "fetch-batches", header.base_offset > previous_offset);
        RULE(exchange, "fetch-below-end", header.base_offset < place_end_offset(exchange, place));
        previous_offset = batch_last_offset(&header);
        if ((header.attributes & BATCH_CONTROL) && request->isolation_level == PARTITION_READ_COMMITTED)
            check_marker(exchange, place->data, pos, &header);
    }
}

/* ---- partitions -------------------------------------------------------------------------------------------------- */

static bool is_redirected(const fetched *data)
{
    return data->preferred_read_replica >= 0 || data->diverging_epoch.epoch >= 0;
}

static void check_fields(const struct exchange *exchange, const struct fetch_place *place)
{
    const struct fetch_request *request = exchange->request;
    const fetched *data = place->data;
    bool may_hint =
        data->error_code == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER || data->error_code == KAFKA_ERROR_FENCED_LEADER_EPOCH;
    RULE(exchange, "leader-hint",
         data->current_leader.leader_id < 0 || (may_hint && data->current_leader.leader_epoch >= 0));
    if (data->error_code != KAFKA_ERROR_NONE) {
        RULE(exchange, "fetch-error", data->records.data.length == 0 && data->aborted_transactions.count <= 0);
        RULE(exchange, "fetch-error", !is_redirected(data));
        RULE(exchange, "fetch-error",
             data->high_watermark == -1 && data->last_stable_offset == -1 && data->log_start_offset == -1);
        return;
    }
    int64_t start_offset = exchange->version >= VERSION_LOG_START ? data->log_start_offset : 0;
    RULE(exchange, "fetch-offsets", start_offset >= 0 && start_offset <= data->last_stable_offset);
    RULE(exchange, "fetch-offsets", data->last_stable_offset <= data->high_watermark);
    RULE(exchange, "fetch-in-range", data->preferred_read_replica >= 0 || place->wanted.fetch_offset >= start_offset);
    RULE(exchange, "fetch-redirect", !is_redirected(data) || data->records.data.length == 0);
    RULE(exchange, "fetch-redirect", data->diverging_epoch.epoch <= MAX(place->wanted.last_fetched_epoch, -1));
    RULE(exchange, "fetch-aborted",
         request->isolation_level == PARTITION_READ_COMMITTED || data->aborted_transactions.count <= 0);
}

/* The response does not show this exception, so the broker's log is consulted. */
static bool is_compacted(const struct exchange *exchange, const struct fetch_place *place)
{
    const struct broker *broker = exchange->host->broker;
    for (int shard = 0; shard < broker->data_shards; shard++)
        LIST_EACH (link, shard_data_partitions(broker->shards[shard].data)) {
            const struct partition *partition = PARTITION_OF(link);
            if (partition->index != place->wanted.partition || partition->log == NULL ||
                !(uuid_equal(partition->topic_id, place->topic_id) || strcmp(partition->topic, place->name) == 0))
                continue;
            return (partition->config->cleanup_policy & CONFIG_CLEANUP_COMPACT) &&
                   place_end_offset(exchange, place) <= partition->high_watermark;
        }
    return true; /* it was deleted after the read */
}

static void check_progress(const struct exchange *exchange)
{
    EACH (place, *exchange->places)
        if (place->data == NULL || !is_redirected(place->data))
            RULE(exchange, "fetch-progress",
                 place->wanted.fetch_offset >= place_end_offset(exchange, place) || is_compacted(exchange, place));
}

static void check_endpoints(const struct exchange *exchange)
{
    const struct fetch_response *response = exchange->response;
    EACH (endpoint, response->node_endpoints) {
        bool is_hinted = false;
        EACH (place, *exchange->places)
            is_hinted |= place->data != NULL && place->data->current_leader.leader_id == endpoint->node_id;
        EACH (other, response->node_endpoints)
            RULE(exchange, "leader-hint", is_hinted && (other == endpoint || other->node_id != endpoint->node_id));
    }
}

void fetch_rules_check(const struct exchange *exchange)
{
    const struct fetch_request *request = exchange->request;
    const struct fetch_response *response = exchange->response;
    size_t total_bytes = 0;
    int count = 0;
    if (response->error_code != KAFKA_ERROR_NONE) {
        RULE(exchange, "fetch-entries", response->responses.count == 0);
        return;
    }
    /* No simulated client continues a session on another connection. */
    ASSERT(request->session_epoch <= 0 || request->session_id == exchange->places->session_id);
    exchange->places->session_id = response->session_id;
    places_update(exchange->places, request);
    if (response->throttle_time_ms > 0 && response->responses.count == 0)
        return;
    EACH (topic, response->responses)
        EACH (data, topic->partitions) {
            struct fetch_place *place =
                places_find(exchange->places, topic->topic, topic->topic_id, data->partition_index);
            RULE(exchange, "fetch-entries", place != NULL && place->data == NULL);
            place->data = data;
            place->high_watermark = data->high_watermark;
            place->last_stable_offset = data->last_stable_offset;
            check_fields(exchange, place);
            if (data->records.data.length > 0)
                check_records(exchange, place, total_bytes);
            total_bytes += data->records.data.length;
            count++;
        }
    RULE(exchange, "fetch-entries", request->session_epoch > 0 || count == exchange->places->count);
    check_endpoints(exchange);
    if (total_bytes == 0)
        check_progress(exchange);
}
