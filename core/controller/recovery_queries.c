/* The table of offline partitions, and the Fetch requests that find the last epoch and end offset of their replicas. */
#include "core/controller/internal.h"
#include "core/controller/partition_change.h"
#include "core/controller/recovery.h"
#include "core/controller/recovery_offset.h"
#include "io/base/topic_partition.h"

enum {
    QUERY_RETRY_MS = 50,
    QUERY_PARTITIONS_MAX = 5000, /* per request; the others follow in the next one */
};

/* ---- the table --------------------------------------------------------------------------------------------------- */

static bool recovery_key_equal(const void *value, const void *key)
{
    const struct recovery_partition *partition = value;
    const struct topic_partition *wanted = key;
    return partition->index == wanted->partition && uuid_equal(partition->topic_id, wanted->topic_id);
}

struct recovery_partition *recovery_find(const struct recovery *recovery, struct uuid topic_id, int32_t index)
{
    struct topic_partition key = {topic_id, index};
    return map_find(&recovery->_by_partition, topic_partition_hash(key, 0), recovery_key_equal, &key);
}

static size_t recovery_partition_bytes(int32_t replica_count)
{
    size_t count = (size_t)replica_count;
    return sizeof(struct recovery_partition) + count * sizeof(struct recovery_replica) +
           count * count * sizeof(struct recovery_overlap);
}

struct recovery_overlap *recovery_overlap_of(const struct recovery_partition *partition,
                                             const struct recovery_replica *newer, const struct recovery_replica *older)
{
    ptrdiff_t row = newer - partition->replicas, column = older - partition->replicas;
    return &partition->_overlaps[row * partition->replica_count + column];
}

static void recovery_remove(struct recovery *recovery, struct recovery_partition *partition)
{
    struct topic_partition key = {partition->topic_id, partition->index};
    map_remove(&recovery->_by_partition, topic_partition_hash(key, 0), recovery_key_equal, &key);
    list_remove(&partition->link);
    mem_free(recovery->_mem, partition, recovery_partition_bytes(partition->replica_count));
}

static struct recovery_partition *recovery_add(struct recovery *recovery, const struct image_topic *topic,
                                               int32_t index, int64_t now_ms)
{
    const struct image_partition *state = &topic->partitions[index];
    size_t bytes = recovery_partition_bytes(state->replica_count);
    struct recovery_partition *partition = mem_alloc_zero(recovery->_mem, bytes);
    if (partition == NULL)
        return NULL;
    if (!map_put(&recovery->_by_partition, topic_partition_hash((struct topic_partition){topic->id, index}, 0),
                 partition)) {
        mem_free(recovery->_mem, partition, bytes);
        return NULL;
    }
    partition->topic_id = topic->id;
    partition->index = index;
    partition->leader_epoch = state->leader_epoch;
    partition->offline_ms = partition->_changed_ms = now_ms;
    partition->_waiting_ms = -1;
    partition->replica_count = state->replica_count;
    partition->_overlaps = (struct recovery_overlap *)&partition->replicas[state->replica_count];
    for (int32_t i = 0; i < state->replica_count; i++)
        partition->replicas[i] = (struct recovery_replica){.broker_id = state->replicas[i], .broker_epoch = -1};
    list_push_back(&recovery->partitions, &partition->link);
    return partition;
}

void recovery_init(struct recovery *recovery, struct mem *mem)
{
    *recovery = (struct recovery){._mem = mem, ._image_offset = -1};
    list_init(&recovery->partitions);
    map_init(&recovery->_by_partition, mem);
}

void recovery_clear(struct recovery *recovery)
{
    while (!list_empty(&recovery->partitions))
        recovery_remove(recovery, RECOVERY_PARTITION_OF(recovery->partitions.next));
    map_fini(&recovery->_by_partition);
    recovery_init(recovery, recovery->_mem);
}

bool recovery_is_current(const struct recovery_partition *partition, const struct image *image)
{
    const struct image_topic *topic = image_topic_by_id(image, partition->topic_id);
    const struct image_partition *state = topic == NULL ? NULL : image_partition_at(topic, partition->index);
    if (state == NULL || state->leader >= 0 || state->leader_epoch != partition->leader_epoch ||
        state->replica_count != partition->replica_count)
        return false;
    for (int32_t i = 0; i < state->replica_count; i++)
        if (state->replicas[i] != partition->replicas[i].broker_id)
            return false;
    return true;
}

int64_t recovery_broker_epoch(const struct image *image, const struct image_partition *state, int32_t broker_id)
{
    return controller_is_acceptable(image, state, broker_id) ? image_broker_by_id(image, broker_id)->epoch : -1;
}

/* A replica that went offline or was restarted may have another log now, so its search starts again. */
static void recovery_update_replicas(struct recovery_partition *partition, const struct image *image,
                                     const struct image_partition *state, int64_t now_ms)
{
    for (int32_t i = 0; i < partition->replica_count; i++) {
        struct recovery_replica *replica = &partition->replicas[i];
        int64_t broker_epoch = recovery_broker_epoch(image, state, replica->broker_id);
        if (broker_epoch == replica->broker_epoch)
            continue;
        *replica = (struct recovery_replica){.broker_id = replica->broker_id,
                                             .broker_epoch = broker_epoch,
                                             .last_epoch = -1,
                                             ._query_epoch = partition->leader_epoch};
        for (int32_t k = 0; k < partition->replica_count; k++) {
            *recovery_overlap_of(partition, replica, &partition->replicas[k]) = (struct recovery_overlap){0};
            *recovery_overlap_of(partition, &partition->replicas[k], replica) = (struct recovery_overlap){0};
        }
        partition->_changed_ms = now_ms;
    }
}

enum err recovery_update(struct recovery *recovery, const struct image *image, int64_t now_ms)
{
    if (image->offset == recovery->_image_offset)
        return ERR_OK;
    LIST_EACH (link, &recovery->partitions) {
        if (!recovery_is_current(RECOVERY_PARTITION_OF(link), image))
            recovery_remove(recovery, RECOVERY_PARTITION_OF(link));
    }
    for (int32_t t = 0; t < image->topic_count; t++) {
        const struct image_topic *topic = image->topics[t];
        for (int32_t index = 0; index < topic->partition_count; index++) {
            if (topic->partitions[index].leader >= 0)
                continue;
            struct recovery_partition *partition = recovery_find(recovery, topic->id, index);
            if (partition == NULL)
                partition = recovery_add(recovery, topic, index, now_ms);
            if (partition == NULL)
                return ERR_NO_MEMORY;
            recovery_update_replicas(partition, image, &topic->partitions[index], now_ms);
        }
    }
    recovery->_image_offset = image->offset;
    return ERR_OK;
}

/* ---- requests ---------------------------------------------------------------------------------------------------- */

static struct recovery_replica *query_replica(struct recovery_partition *partition, int32_t broker_id)
{
    for (int32_t i = 0; partition != NULL && i < partition->replica_count; i++)
        if (partition->replicas[i].broker_id == broker_id)
            return &partition->replicas[i];
    return NULL;
}

/* NULL: no search for a divergence waits for this replica. */
static struct recovery_overlap *query_next_overlap(const struct recovery_partition *partition,
                                                   const struct recovery_replica *replica)
{
    for (int32_t i = 0; i < partition->replica_count * partition->replica_count; i++)
        if (partition->_overlaps[i].queried == replica)
            return &partition->_overlaps[i];
    return NULL;
}

static bool query_is_open(const struct recovery_partition *partition, const struct recovery_replica *replica)
{
    return replica->broker_epoch >= 0 && (!replica->has_reported || query_next_overlap(partition, replica) != NULL);
}

static bool query_is_due(struct recovery_partition *partition, int32_t broker_id, int64_t now_ms)
{
    const struct recovery_replica *replica = query_replica(partition, broker_id);
    return replica != NULL && !replica->_is_in_flight && now_ms >= replica->_retry_ms &&
           query_is_open(partition, replica);
}

static int32_t query_count_due(const struct recovery *recovery, int32_t broker_id, int64_t now_ms, int32_t limit)
{
    int32_t count = 0;
    for (struct list *link = recovery->partitions.next; link != &recovery->partitions && count < limit;
         link = link->next)
        count += query_is_due(RECOVERY_PARTITION_OF(link), broker_id, now_ms);
    return count;
}

bool recovery_is_querying(const struct recovery *recovery)
{
    for (struct list *link = recovery->partitions.next; link != &recovery->partitions; link = link->next) {
        const struct recovery_partition *partition = RECOVERY_PARTITION_OF(link);
        for (int32_t i = 0; i < partition->replica_count; i++)
            if (query_is_open(partition, &partition->replicas[i]))
                return true;
    }
    return false;
}

bool recovery_has_queries(const struct recovery *recovery, int32_t broker_id, int64_t now_ms)
{
    return query_count_due(recovery, broker_id, now_ms, 1) > 0;
}

const struct fetch_request *recovery_build_request(struct recovery *recovery, int32_t broker_id, int64_t now_ms,
                                                   struct arena *arena)
{
    int32_t count = query_count_due(recovery, broker_id, now_ms, QUERY_PARTITIONS_MAX), used = 0;
    struct fetch_request *request = ARENA_NEW(arena, struct fetch_request);
    struct fetch_request_fetch_topic *topics = ARENA_ARRAY(arena, struct fetch_request_fetch_topic, (size_t)count + 1);
    struct fetch_request_fetch_partition *queries =
        ARENA_ARRAY(arena, struct fetch_request_fetch_partition, (size_t)count + 1);
    if (request == NULL || topics == NULL || queries == NULL)
        return NULL;
    WIRE_DEFAULTS(fetch_request_schema, request);
    request->topics.items = topics;
    struct fetch_request_fetch_topic *topic = NULL;
    struct list queried;
    list_init(&queried);
    for (struct list *link = recovery->partitions.next, *next; used < count; link = next) {
        struct recovery_partition *partition = RECOVERY_PARTITION_OF(link);
        struct recovery_replica *replica = query_replica(partition, broker_id);
        next = link->next;
        if (!query_is_due(partition, broker_id, now_ms))
            continue;
        if (replica->has_reported)
            replica->_query_epoch = query_next_overlap(partition, replica)->epoch;
        if (topic == NULL || !uuid_equal(topic->topic_id, partition->topic_id)) {
            topic = &topics[request->topics.count++];
            *topic =
                (struct fetch_request_fetch_topic){.topic_id = partition->topic_id, .partitions.items = &queries[used]};
        }
        topic->partitions.count++;
        queries[used++] = (struct fetch_request_fetch_partition){.partition = partition->index,
                                                                 .current_leader_epoch = partition->leader_epoch,
                                                                 .fetch_offset = RECOVERY_FETCH_OFFSET,
                                                                 .last_fetched_epoch = replica->_query_epoch,
                                                                 .log_start_offset = -1,
                                                                 .high_watermark = INT64_MAX};
        replica->_is_in_flight = true;
        list_remove(link);
        list_push_back(&queried, link);
    }
    list_splice(&recovery->partitions, &queried); /* partitions that keep failing must not starve the others */
    return request;
}

/* ---- responses --------------------------------------------------------------------------------------------------- */

/* The first query names the current leader epoch, in which nothing was written. Ringmain responds with its end offset
 * and Apache Kafka with OFFSET_OUT_OF_RANGE, which tells the two apart. The second query names the previous epoch,
 * which is the last one of most logs. Only the first response counts the offsets that a log has lost at its end. */
static void query_advance(struct recovery_replica *replica, int32_t leader_epoch,
                          const struct fetch_response_epoch_end_offset *found)
{
    bool is_first = replica->_query_epoch == leader_epoch;
    if (found != NULL)
        replica->end_offset = found->end_offset;
    if (is_first) {
        replica->is_ringmain = found != NULL;
        replica->written_offset = replica->end_offset;
    }
    if (is_first || found == NULL)
        replica->_highest_epoch = replica->_query_epoch - 1;
    else
        replica->last_epoch = replica->_query_epoch;
    replica->has_reported = replica->last_epoch >= replica->_highest_epoch;
    int64_t middle = ((int64_t)replica->last_epoch + replica->_highest_epoch + 1) / 2;
    replica->_query_epoch = is_first ? replica->_highest_epoch : (int32_t)middle;
}

static void query_advance_overlap(struct recovery_overlap *overlap, const struct fetch_response_epoch_end_offset *found)
{
    if (found->epoch < overlap->epoch) {
        *overlap = (struct recovery_overlap){.queried = overlap->other,
                                             .other = overlap->queried,
                                             .epoch = found->epoch,
                                             .end_offset = found->end_offset};
        return;
    }
    int64_t end_offset = MIN(found->end_offset, overlap->end_offset);
    *overlap = (struct recovery_overlap){.end_offset = end_offset, .is_known = true};
}

static void query_take_result(struct recovery_partition *partition, int32_t broker_id,
                              const struct fetch_response_partition_data *result)
{
    struct recovery_replica *replica = query_replica(partition, broker_id);
    if (replica == NULL || !replica->_is_in_flight)
        return;
    replica->has_responded = true;
    bool is_found = result->error_code == KAFKA_ERROR_NONE && result->diverging_epoch.epoch >= 0 &&
                    result->diverging_epoch.end_offset >= 0;
    if (!is_found && (replica->has_reported || result->error_code != KAFKA_ERROR_OFFSET_OUT_OF_RANGE))
        return;
    replica->_is_in_flight = false;
    if (is_found) {
        replica->high_watermark = result->high_watermark;
        replica->start_offset = result->log_start_offset;
    }
    struct recovery_overlap *overlap = query_next_overlap(partition, replica);
    if (!replica->has_reported)
        query_advance(replica, partition->leader_epoch, is_found ? &result->diverging_epoch : NULL);
    else if (overlap != NULL && overlap->epoch == replica->_query_epoch)
        query_advance_overlap(overlap, &result->diverging_epoch);
}

void recovery_take_response(struct recovery *recovery, int32_t broker_id, const struct fetch_response *response,
                            int64_t now_ms)
{
    for (int32_t t = 0; response != NULL && t < response->responses.count; t++) {
        const struct fetch_response_fetchable_topic_response *topic = &response->responses.items[t];
        for (int32_t i = 0; i < topic->partitions.count; i++) {
            const struct fetch_response_partition_data *result = &topic->partitions.items[i];
            query_take_result(recovery_find(recovery, topic->topic_id, result->partition_index), broker_id, result);
        }
    }
    LIST_EACH_ENTRY (struct recovery_partition, partition, &recovery->partitions, link) {
        struct recovery_replica *replica = query_replica(partition, broker_id);
        if (replica == NULL || !replica->_is_in_flight)
            continue;
        /* Usually the broker has not applied the metadata yet. The longer it fails, the more rarely it is queried. */
        int64_t backoff_ms = (now_ms - partition->_changed_ms) / 4;
        replica->_is_in_flight = false;
        replica->_retry_ms = now_ms + QUERY_RETRY_MS + (MIN(backoff_ms, 1000));
    }
}
