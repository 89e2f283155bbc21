#include "net/conn/unacknowledged.h"

#include "core/producers/producer_state.h"
#include "core/wire/error.h"
#include "io/base/prefix.h"
#include "net/conn/conn.h"

enum { UNACKNOWLEDGED_FEW_SLOTS = 2048 }; /* every connection may keep so many */

/* The map holds two numbers in place of a pointer, and the keyed hash is the whole key. */
static void *unacknowledged_value(int32_t last_sequence, int32_t deferred_epoch)
{
    uint64_t bits = (uint64_t)deferred_epoch << 32 | ((uint32_t)last_sequence + 1);
    return (void *)bits; /* NOLINT(performance-no-int-to-ptr) */
}

static int32_t unacknowledged_last_sequence(const void *value)
{
    return (int32_t)((uint32_t)(uintptr_t)value - 1);
}

static bool unacknowledged_matches(const void *value, const void *last_sequence)
{
    return last_sequence == NULL || unacknowledged_last_sequence(value) == *(const int32_t *)last_sequence;
}

static bool unacknowledged_is_full(const struct map *map)
{
    return UNLIKELY(map->capacity > UNACKNOWLEDGED_FEW_SLOTS) &&
           (map->count > UNACKNOWLEDGED_MAX || mem_available(map->mem) < map->mem->limit / 2);
}

static bool unacknowledged_mentions_rdkafka(struct slice text)
{
    return text.length > 0 && memmem(text.data, text.length, "rdkafka", strlen("rdkafka")) != NULL;
}

/* A wrapper of librdkafka has a name of its own, and may add the library to its version. */
bool unacknowledged_may_overtake(struct slice software_name, struct slice software_version)
{
    return slice_equal(software_name, SLICE_LITERAL("apache-kafka-java")) ||
           slice_starts_with(software_name, SLICE_LITERAL("confluent-kafka-")) ||
           unacknowledged_mentions_rdkafka(software_name) || unacknowledged_mentions_rdkafka(software_version);
}

bool unacknowledged_is_retried(int16_t error)
{
    return kafka_error_retriable(error) || error == KAFKA_ERROR_MESSAGE_TOO_LARGE;
}

bool unacknowledged_add(struct request *request, struct unacknowledged_batch *batch, uint64_t partition_hash,
                        const struct batch_header *header)
{
    struct conn *conn = request->_conn;
    batch->previous_sequence = -1;
    if (conn == NULL || header->producer_id < 0 || header->base_sequence < 0)
        return true;
    const uint64_t key[] = {partition_hash, (uint64_t)header->producer_id, (uint64_t)header->producer_epoch};
    batch->_key = hash_bytes(key, sizeof key, (uint64_t)conn->session.connected_ns) | UINT64_C(1) << 63;
    batch->_last_sequence = batch_last_sequence(header);
    void *previous = map_remove(&conn->unacknowledged, batch->_key, unacknowledged_matches, NULL);
    int32_t sequence = unacknowledged_last_sequence(previous);
    if (previous != NULL && producer_sequence_precedes(sequence, header->base_sequence))
        batch->previous_sequence = sequence;
    batch->deferred_epoch = (int32_t)((uintptr_t)previous >> 32);
    if (!map_put(&conn->unacknowledged, batch->_key,
                 unacknowledged_value(batch->_last_sequence, batch->deferred_epoch)))
        return false;
    batch->may_be_deferred = conn->client.may_overtake && !unacknowledged_is_full(&conn->unacknowledged);
    return true;
}

void unacknowledged_defer(struct request *request, const struct unacknowledged_batch *batch, int32_t leader_epoch)
{
    struct map *map = &request->_conn->unacknowledged;
    void *latest = map_remove(map, batch->_key, unacknowledged_matches, NULL); /* a later batch may have arrived */
    int32_t last_sequence = latest != NULL ? unacknowledged_last_sequence(latest) : batch->_last_sequence;
    if (!map_put(map, batch->_key, unacknowledged_value(last_sequence, leader_epoch)))
        request->is_last = true;
}

void unacknowledged_finish(struct request *request, const struct unacknowledged_batch *batch, int16_t error)
{
    if (batch->_key == 0)
        return;
    struct map *map = &request->_conn->unacknowledged;
    if (LIKELY(error == KAFKA_ERROR_NONE) || !unacknowledged_is_retried(error))
        map_remove(map, batch->_key, unacknowledged_matches, &batch->_last_sequence);
    if (LIKELY(map->capacity <= UNACKNOWLEDGED_FEW_SLOTS))
        return;
    if (map->count == 0)
        map_fini(map);
    else if (error != KAFKA_ERROR_NONE && unacknowledged_is_full(map))
        request->is_last = true;
}
