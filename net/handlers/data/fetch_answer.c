/* What a fetch answers: each partition with its bytes as a range of a file; in a session only what is new. */
#include "core/controller/recovery_offset.h"
#include "core/wire/error.h"
#include "core/wire/fetch_codec.h"
#include "net/conn/refusals.h"
#include "net/conn/request_client.h"
#include "net/broker/endpoints.h"
#include "net/broker/quotas.h"
#include "net/broker/traffic.h"
#include "net/handlers/authorize.h"
#include "net/handlers/data/fetch.h"

typedef struct fetch_response_partition_data partition_answer;
typedef struct fetch_response_fetchable_topic_response topic_answer;

enum { VERSION_STORAGE_ERROR = 6, VERSION_TOPIC_ID = 13, VERSION_LEADERS = 16 };

static bool same_topic(const struct fetch_part *a, const struct fetch_part *b)
{
    return uuid_equal(a->position.topic_id, b->position.topic_id) && slice_equal(a->position.topic, b->position.topic);
}

/* What a reader of committed records has to leave out of the bytes it gets. */
static bool fill_aborted(struct fetch *fetch, const struct fetch_part *part, partition_answer *out)
{
    int count = part->read.aborted_count;
    if (part->take == 0 || count == 0)
        return true;
    out->aborted_transactions.items =
        ARENA_ARRAY(&fetch->request->arena, struct fetch_response_aborted_transaction, (size_t)count);
    if (out->aborted_transactions.items == NULL)
        return false;
    out->aborted_transactions.count = count;
    for (int i = 0; i < count; i++)
        out->aborted_transactions.items[i] = (struct fetch_response_aborted_transaction){
            .producer_id = part->read.aborted[i].producer_id, .first_offset = part->read.aborted[i].first_offset};
    return true;
}

/* A range of the segment file, followed by what is in memory: the log's write buffer, or remote records. */
static bool fill_records(struct fetch *fetch, struct fetch_part *part, struct wire_records *out)
{
    const struct partition_read *read = &part->read;
    struct slice memory =
        read->file == IO_NONE ? slice_of(read->data, part->take) : log_ref_buffered(read->ref, read->pos, part->take);
    size_t file_bytes = part->take - memory.length;
    int count = (file_bytes > 0) + (memory.length > 0);
    struct wire_file_range *ranges =
        count == 1 ? &part->range : ARENA_ARRAY(&fetch->request->arena, struct wire_file_range, 2);
    if (ranges == NULL)
        return false;
    if (file_bytes > 0)
        ranges[0] = (struct wire_file_range){read->file, read->hot, .pos = read->pos, .length = file_bytes};
    if (memory.length > 0)
        ranges[count - 1] = (struct wire_file_range){.file = IO_NONE, .data = memory.data, .length = memory.length};
    *out = (struct wire_records){.data = SLICE_NULL, .ranges = ranges, .range_count = count};
    return true;
}

/* Kafka has no code for a lack of memory. Consumers and followers retry this one as they do a storage error. */
static void fetch_map_memory_error(struct partition_read *read)
{
    if (UNLIKELY(read->error == KAFKA_ERROR_KAFKA_STORAGE_ERROR) && read->lacks_memory)
        read->error = KAFKA_ERROR_REPLICA_NOT_AVAILABLE;
}

static bool fill_part(struct fetch *fetch, struct fetch_part *part, partition_answer *out)
{
    const struct partition_read *read = &part->read;
    fetch_map_memory_error(&part->read);
    *out = (partition_answer){
        .partition_index = part->position.partition,
        .error_code = read->error,
        .high_watermark = read->high_watermark,
        .last_stable_offset = read->last_stable_offset,
        .log_start_offset = read->log_start_offset,
        .diverging_epoch = {.epoch = read->diverging_epoch, .end_offset = read->diverging_end_offset},
        .current_leader = {.leader_id = -1, .leader_epoch = -1},
        .snapshot_id = {.end_offset = -1, .epoch = -1},
        .ringmain_lacks_nothing = part->take > 0 && read->lacks_nothing,
        .preferred_read_replica = read->error == KAFKA_ERROR_NONE ? part->preferred : -1,
        .records.data = SLICE_LITERAL("")};
    if (read->error == KAFKA_ERROR_KAFKA_STORAGE_ERROR && fetch->request->header.version < VERSION_STORAGE_ERROR)
        out->error_code = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    bool unknown = read->error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
                   read->error == KAFKA_ERROR_UNKNOWN_TOPIC_ID || read->error == KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED;
    bool listed = fetch->message.isolation_level == PARTITION_READ_COMMITTED && read->error == KAFKA_ERROR_NONE;
    if (!listed && !unknown)
        out->aborted_transactions.count = -1; /* for what is not there the list is empty, as Kafka's */
    else if (!fill_aborted(fetch, part, out))
        return false;
    return part->take == 0 || fill_records(fetch, part, &out->records);
}

/* In an incremental answer only what is new; everything is noted in the session. */
static bool is_shown(struct fetch *fetch, struct fetch_part *part)
{
    if (fetch->session == NULL || part->cached == NULL)
        return true;
    struct fetch_session_answer answer = {.error = part->read.error,
                                          .has_bytes = part->take > 0,
                                          .is_diverging = part->read.diverging_epoch >= 0,
                                          .is_idle = fetch_part_is_idle(fetch, part),
                                          .preferred_read_replica = part->preferred,
                                          .high_watermark = part->read.high_watermark,
                                          .log_start_offset = part->read.log_start_offset};
    bool is_new = fetch_session_answer(fetch->session, part->cached, &answer);
    return !fetch->incremental || is_new;
}

/* Its reader is told where to go, whether there is a replica here or not (KIP-951). */
static bool is_led_elsewhere(const struct fetch *fetch, const struct fetch_part *part)
{
    return fetch->request->header.version >= VERSION_LEADERS &&
           (part->read.error == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER ||
            part->read.error == KAFKA_ERROR_FENCED_LEADER_EPOCH);
}

static bool fill_topics(struct fetch *fetch, struct fetch_response *response)
{
    struct arena *arena = &fetch->request->arena;
    topic_answer *topics = ARENA_ARRAY(arena, topic_answer, (size_t)fetch->count + 1);
    partition_answer *parts = ARENA_ARRAY(arena, partition_answer, (size_t)fetch->count + 1);
    if (topics == NULL || parts == NULL)
        return false;
    response->responses.items = topics;
    const struct fetch_part *before = NULL;
    struct leader_hints hints = {0};
    for (int32_t i = 0; i < fetch->count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        if (!is_shown(fetch, part))
            continue;
        if (before == NULL || !same_topic(before, part)) {
            topic_answer *topic = &topics[response->responses.count++];
            *topic = (topic_answer){.topic = part->position.topic, .topic_id = part->position.topic_id};
            topic->partitions.items = parts;
        }
        before = part;
        topics[response->responses.count - 1].partitions.count++;
        if (!fill_part(fetch, part, parts))
            return false;
        if (is_led_elsewhere(fetch, part) &&
            !leader_hint(fetch->request, part->position.topic_id, part->position.partition, &hints,
                         &parts->current_leader.leader_id, &parts->current_leader.leader_epoch))
            return false;
        parts++;
    }
    if (hints.count > 0)
        LEADER_HINTS_INTO(fetch->request, &hints, struct fetch_response_node_endpoint, &response->node_endpoints);
    return true;
}

/* A full request that asked for a session gets one if there is room; its partitions are kept in it. */
static void create_session(struct fetch *fetch)
{
    struct shard *shard = fetch->request->shard;
    bool is_follower = fetch->replica_id >= 0 && fetch->count > 0 &&
                       fetch->parts[0].read.error != KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED;
    fetch->session = fetch_session_create(&shard->fetch_sessions, is_follower,
                                          fetch->request->header.version >= VERSION_TOPIC_ID, fetch->count,
                                          io_now_ns(shard->io) / 1000000, io_random(shard->io));
    fetch_schedule_session_expiry(shard);
    if (fetch->session != NULL)
        fetch->session->last_fetch = fetch->number;
    for (int32_t i = 0; fetch->session != NULL && i < fetch->count; i++) {
        fetch->parts[i].cached = fetch_session_put(fetch->session, &fetch->parts[i].position);
        if (fetch->parts[i].cached == NULL) {
            fetch_session_drop(fetch->session);
            fetch_session_release(fetch->session);
            fetch->session = NULL;
        }
    }
}

/* A session may name any number of partitions, also ones that do not exist. All sessions get an eighth of the node's
 * memory. Beyond that a consumer's is dropped, unless it is small or below the average. */
static bool keep_session(struct fetch *fetch)
{
    enum { SMALL_COUNT = 64, MEMORY_PER_PARTITION = 8 * 256 };
    struct shard *shard = fetch->request->shard;
    const struct fetch_session_cache *cache = &shard->fetch_sessions;
    size_t count = fetch->session->partitions.count;
    if (fetch->session->privileged || count <= SMALL_COUNT ||
        (int64_t)(count * cache->sessions.count) < cache->partition_count)
        return true;
    int64_t most = (int64_t)mem_node_bytes(cache->mem) / MEMORY_PER_PARTITION / shard->broker->data_shards;
    if (cache->partition_count <= most)
        return true;
    struct client_limit limit = {"partitions in the fetch sessions of one shard", "ringmain.memory.bytes", most,
                                 "ended the session"};
    client_limit_log(shard->io, &limit, request_client_name(fetch->request));
    fetch_session_drop(fetch->session);
    return false;
}

static void fetch_sent(struct request *request)
{
    fetch_release_all(request->handler_state);
}

/* While the session is there: it has the names. */
static void tell_refusals(const struct fetch *fetch)
{
    struct request *request = fetch->request;
    struct refusals refusals = {.count = 0};
    if (fetch->error != KAFKA_ERROR_NONE)
        refusals_add(&refusals, fetch->error);
    for (int32_t i = 0; i < fetch->count; i++) {
        const struct fetch_part *part = &fetch->parts[i];
        struct refusal *refusal =
            part->read.error == KAFKA_ERROR_NONE ? NULL : refusals_add(&refusals, part->read.error);
        if (refusal == NULL)
            continue;
        struct uuid id = uuid_is_zero(part->topic_id) ? part->position.topic_id : part->topic_id;
        refusal->what = refusal_topic(request, request->shard->image, id, part->position.topic);
        refusal->partition = part->position.partition;
        if (part->read.lacks_memory && refusal->error == KAFKA_ERROR_REPLICA_NOT_AVAILABLE) {
            refusal->reason = SLICE_LITERAL("the broker has no memory left to read the records");
            refusal->setting = "ringmain.memory.bytes";
        } else if (part->read.is_remote_failure && refusal->error == KAFKA_ERROR_KAFKA_STORAGE_ERROR) {
            refusal->reason = SLICE_LITERAL("the records cannot be read from remote storage");
        }
        /* A follower may learn of a topic before its leader does, and resets its offset by itself. */
        refusal->is_transient = fetch->replica_id >= 0 && (refusal->error == KAFKA_ERROR_UNKNOWN_TOPIC_ID ||
                                                           refusal->error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
                                                           refusal->error == KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
        refusal->is_transient |= refusal->error == KAFKA_ERROR_OFFSET_MOVED_TO_TIERED_STORAGE;
    }
    refusals_log(request, &refusals);
}

static void count_parts(const struct fetch *fetch)
{
    struct metrics *metrics = &fetch->request->shard->metrics;
    metrics_add(metrics, METRIC_FETCH_PARTS, (uint64_t)fetch->count);
    metrics_add(metrics, fetch->replica_id >= 0 ? METRIC_REPLICATION_BYTES_OUT : METRIC_BYTES_OUT,
                fetch->error == KAFKA_ERROR_NONE ? fetch->total_bytes : 0);
    for (int32_t i = 0; i < fetch->count; i++) {
        int16_t error = fetch->parts[i].read.error;
        metrics_error(metrics, API_FETCH, error, 1);
        metrics_add(metrics, METRIC_FETCH_FAILURES, error != KAFKA_ERROR_NONE);
    }
    io_measure_ns(fetch->request->io);
}

/* While the session is there, because it has the names. */
static void fetch_count_traffic(const struct fetch *fetch)
{
    struct request *request = fetch->request;
    for (const struct fetch_part *part = fetch->parts; part != fetch->parts + fetch->count; part++) {
        struct traffic_counts counts = {.bytes = part->take};
        if (UNLIKELY(part->read.error != KAFKA_ERROR_NONE)) {
            traffic_count_error(request, part->position.topic_id, part->position.topic);
            continue;
        }
        if (part->take > 0)
            counts.records = (uint64_t)log_scale_offsets(part->read.offset_count, (int64_t)part->take,
                                                         (int64_t)part->read.length);
        request_traffic_add(&request->traffic, &request->arena, part->topic_id, counts);
    }
}

static bool fetch_is_stranded(const struct fetch *fetch)
{
    for (int32_t i = 0; i < fetch->count; i++)
        if (fetch->parts[i].read.error == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER && fetch->parts[i].read.is_stranded)
            return true;
    return false;
}

/* The controller may share its user, and so its quota, with clients. An offline partition must not wait for them. */
static bool fetch_is_recovery_query(const struct fetch *fetch)
{
    const struct acl_action action = {.resource = ACL_CLUSTER, .operation = ACL_CLUSTER_ACTION, .is_filter = true};
    for (int32_t i = 0; i < fetch->count; i++)
        if (fetch->parts[i].position.fetch_offset != RECOVERY_FETCH_OFFSET)
            return false;
    return fetch->count > 0 && authorize_session_allows(fetch->request->shard, fetch->request->session, &action);
}

/* A throttled consumer gets no partitions, and its session notes nothing as sent. The session must not change
 * before that is decided, so the size of the headers is an estimate. */
static bool fetch_is_throttled(struct fetch *fetch, int32_t *throttle_ms)
{
    enum { RESPONSE_BYTES = 20, PARTITION_BYTES = 56 };
    uint64_t bytes = RESPONSE_BYTES;
    if (fetch_is_recovery_query(fetch))
        return false;
    for (int32_t i = 0; i < fetch->count && fetch->error == KAFKA_ERROR_NONE; i++)
        if (!fetch->incremental || fetch->parts[i].take > 0)
            bytes += PARTITION_BYTES + fetch->parts[i].take;
    if (quotas_admit_fetch(fetch->request, bytes, throttle_ms))
        return false;
    for (int32_t i = 0; i < fetch->count; i++)
        fetch->parts[i].take = 0;
    fetch->total_bytes = 0;
    return true;
}

void fetch_answer(struct fetch *fetch)
{
    struct request *request = fetch->request;
    struct fetch_response response = {.error_code = fetch->error};
    bool is_throttled =
        quotas_are_set(request) && fetch->replica_id < 0 && fetch_is_throttled(fetch, &response.throttle_time_ms);
    if (UNLIKELY(fetch->is_throttled)) {
        is_throttled = true;
        response.throttle_time_ms = MAX(response.throttle_time_ms, 1);
    }
    if (fetch->error == KAFKA_ERROR_NONE && fetch->creates_session && !is_throttled)
        create_session(fetch);
    /* Somebody used the session while this request waited: its picture of what was sent is not ours any more. */
    if (fetch->incremental && fetch->session != NULL && fetch->session->epoch != fetch->session_epoch)
        response.error_code = fetch->error = KAFKA_ERROR_INVALID_FETCH_SESSION_EPOCH;
    bool filled = fetch->error != KAFKA_ERROR_NONE || is_throttled || fill_topics(fetch, &response);
    tell_refusals(fetch);
    if (RINGMAIN_CLIENTS && fetch->replica_id < 0 && fetch->error == KAFKA_ERROR_NONE)
        fetch_count_traffic(fetch);
    bool moves = fetch_affinity_moves(fetch);
    if (fetch->session != NULL) {
        bool is_kept = keep_session(fetch);
        response.session_id = is_kept || fetch->incremental ? fetch->session->id : FETCH_SESSION_NONE;
        if (UNLIKELY(moves)) { /* a session belongs to its shard; the follower opens another one */
            fetch_session_drop(fetch->session);
            response.session_id = FETCH_SESSION_NONE;
        }
        fetch_session_release(fetch->session);
        fetch->session = NULL;
    }
    count_parts(fetch);
    fetch_watches_close(fetch);
    request->handler_state = fetch;
    request->abandoned = NULL;
    request->released = fetch_sent;
    if (!filled || fetch_is_stranded(fetch))
        request_close(request);
    else if (fetch_codec_encode(request->header.version, &response, &request->out))
        request_answer_written(request, response.error_code);
    else
        request_answer(request, &response);
}
