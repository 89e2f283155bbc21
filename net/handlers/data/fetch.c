/* Fetch: the partitions that a request and its session ask for (KIP-227, KIP-320, KIP-516, KIP-595). */
#include "net/handlers/data/fetch.h"

#include "core/controller/recovery_offset.h"
#include "core/partition/leader/stalled_followers.h"
#include "core/wire/error.h"
#include "core/wire/fetch_codec.h"
#include "net/broker/endpoints.h"
#include "net/broker/quotas.h"
#include "net/handlers/api.h"
#include "net/handlers/authorize.h"

enum { VERSION_TOPIC_ID = 13, VERSION_OF_FOLLOWERS = 11, VERSION_REPLICA_STATE = 15 };
enum { VERSION_OF_KAFKA_GO = 10 }; /* its Reader panics at two batches in a row that have no records */

/* ---- what is asked for
 * ------------------------------------------------------------------------------------------------------ */

/* Java clients of that version use sessions. They need an empty batch at the end of a log to reach that end. */
bool fetch_is_of_old_consumer(const struct fetch *fetch)
{
    return fetch->replica_id < 0 && fetch->request->header.version == VERSION_OF_KAFKA_GO &&
           fetch->message.session_epoch == FETCH_SESSION_EPOCH_FINAL;
}

static void set_read(struct fetch *fetch, struct fetch_part *part)
{
    struct partition_read *read = &part->read;
    int32_t most = fetch->message.max_bytes;
    part->fetch = fetch;
    part->preferred = -1;
    read->fetch_offset = part->position.fetch_offset;
    read->max_bytes = MIN(part->position.max_bytes, most);
    read->max_bytes = MAX(read->max_bytes, 0);
    read->current_leader_epoch = part->position.current_leader_epoch;
    read->last_fetched_epoch = part->position.last_fetched_epoch;
    read->replica_id = fetch->replica_id;
    read->accepts_buffered = true;
    read->may_follow = fetch->request->header.version >= VERSION_OF_FOLLOWERS;
    read->is_old_consumer = fetch_is_of_old_consumer(fetch);
    if (read->replica_id >= 0) {
        read->replica_epoch = fetch->message.replica_state.replica_epoch;
        read->replica_start_offset = part->position.log_start_offset;
    }
    read->isolation = fetch->message.isolation_level == PARTITION_READ_COMMITTED ? PARTITION_READ_COMMITTED
                                                                                 : PARTITION_READ_UNCOMMITTED;
    read->high_watermark = read->last_stable_offset = read->log_start_offset = -1;
    read->diverging_epoch = -1;
    read->diverging_end_offset = -1;
}

static bool has_replica(const struct image_partition *partition, int32_t node_id)
{
    return partition->leader == node_id || image_partition_has_replica(partition, node_id);
}

/* A follower's fetch moves the high watermark. Brokers come to another listener than theirs only while
 * inter.broker.listener.name is being changed, and name their epoch, which clients are not told. */
static bool poses_as_follower(const struct fetch *fetch)
{
    const struct image *image = fetch->request->shard->image;
    if (fetch->replica_id < 0 || fetch->request->session->listener == image->config->inter_broker_listener)
        return false;
    const struct image_broker *broker = image_broker_by_id(image, fetch->replica_id);
    return broker != NULL && broker->epoch != fetch->message.replica_state.replica_epoch;
}

/* Also for the partitions that an incremental request takes from its session. topic: NULL if it does not exist. */
static bool is_denied(struct fetch *fetch, const struct fetch_part *part, const struct image_topic *topic)
{
    struct slice name = topic != NULL ? slice_of(topic->name, topic->name_length) : part->position.topic;
    int64_t image_offset = fetch->request->shard->image->offset;
    bool is_same_resource = fetch->replica_id >= 0 || topic == fetch->allowed_topic; /* a follower's is the cluster */
    if (fetch->allowed_topic != NULL && is_same_resource && image_offset == fetch->allowed_image_offset)
        return false;
    /* A controller that compares the logs needs only the right of a follower, like the nodes of Apache Kafka. */
    if (part->position.fetch_offset == RECOVERY_FETCH_OFFSET &&
        !authorize_hides(fetch->request, ACL_CLUSTER, ACL_CLUSTER_ACTION, SLICE_NULL))
        return false;
    if (fetch->replica_id >= 0 ? authorize_denies(fetch->request, ACL_CLUSTER, ACL_CLUSTER_ACTION, SLICE_NULL)
                               : !slice_is_null(name) && authorize_denies(fetch->request, ACL_TOPIC, ACL_READ, name))
        return true;
    fetch->allowed_topic = topic;
    fetch->allowed_image_offset = image_offset;
    return false;
}

/* False: no memory. */
static bool resolve(struct fetch *fetch, struct fetch_part *part)
{
    const struct image *image = fetch->request->shard->image;
    bool by_id = slice_is_null(part->position.topic);
    const struct image_topic *topic =
        by_id ? image_topic_by_id(image, part->position.topic_id) : image_topic_by_name(image, part->position.topic);
    set_read(fetch, part);
    if (authorize_is_on(fetch->request) && is_denied(fetch, part, topic))
        part->read.error = KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED;
    else if (topic == NULL)
        part->read.error = by_id ? KAFKA_ERROR_UNKNOWN_TOPIC_ID : KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    else if (image_partition_at(topic, part->position.partition) == NULL)
        part->read.error = KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    else if (poses_as_follower(fetch) ||
             !has_replica(image_partition_at(topic, part->position.partition), fetch->request->shard->broker->node_id))
        part->read.error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    if (part->read.error != KAFKA_ERROR_NONE)
        return true;
    if (fetch->replica_id >= 0)
        request_note_follower(fetch->request);
    part->topic_id = topic->id;
    part->shard = shard_map_find(fetch->request->shard->broker->shard_map, topic->id, part->position.partition);
    return fetch_watches_attach(fetch, part);
}

static struct fetch_position position_of(const struct fetch *fetch, const struct fetch_request_fetch_topic *topic,
                                         const struct fetch_request_fetch_partition *partition)
{
    bool by_id = fetch->request->header.version >= VERSION_TOPIC_ID;
    return (struct fetch_position){.topic_id = by_id ? topic->topic_id : UUID_ZERO,
                                   .topic = by_id ? SLICE_NULL : topic->topic,
                                   .partition = partition->partition,
                                   /* Any negative one is none, here and not in ListOffsets: as in Kafka. */
                                   .current_leader_epoch =
                                       partition->current_leader_epoch < 0 ? -1 : partition->current_leader_epoch,
                                   .last_fetched_epoch = partition->last_fetched_epoch,
                                   .max_bytes = partition->partition_max_bytes,
                                   .fetch_offset = partition->fetch_offset,
                                   .log_start_offset = partition->log_start_offset};
}

/* ---- sessions
 * ----------------------------------------------------------------------------------------------------------------- */

static void fetch_expire_sessions(struct io_timer *timer)
{
    struct shard *shard = CONTAINER_OF(timer, struct shard, fetch_session_timer);
    fetch_session_cache_expire(&shard->fetch_sessions, io_now_ns(shard->io) / 1000000);
    if (shard->fetch_sessions.sessions.count > 0)
        fetch_schedule_session_expiry(shard);
}

void fetch_schedule_session_expiry(struct shard *shard)
{
    const int64_t interval_ns = INT64_C(10000000000);
    if (io_timer_running(&shard->fetch_session_timer))
        return;
    shard->fetch_session_timer.fire = fetch_expire_sessions;
    enum err err = io_timer_start(shard->io, &shard->fetch_session_timer, io_now_ns(shard->io) + interval_ns);
    MAYBE(err != ERR_OK); /* the next new session tries again */
}

/* The broker has room for as many followers as it has slots, even if each has the largest number of shards. */
static struct fetch_session_cache *sessions_of(struct shard *shard)
{
    enum { MIN_EVICT_MS = 120000 };
    struct fetch_session_cache *cache = &shard->fetch_sessions;
    if (cache->mem == NULL) {
        struct budget *slots = &shard->broker->limits.fetch_sessions;
        fetch_session_cache_init(cache, io_mem(shard->io), slots,
                                 budget_total(slots) * NODE_SHARDS_MAX / shard->broker->data_shards, MIN_EVICT_MS);
    }
    return cache;
}

static bool update_session(struct fetch *fetch)
{
    const struct fetch_request *message = &fetch->message;
    bool by_id = fetch->request->header.version >= VERSION_TOPIC_ID;
    for (int32_t i = 0; i < message->topics.count; i++)
        for (int32_t k = 0; k < message->topics.items[i].partitions.count; k++) {
            struct fetch_position position =
                position_of(fetch, &message->topics.items[i], &message->topics.items[i].partitions.items[k]);
            if (fetch_session_put(fetch->session, &position) == NULL)
                return false;
        }
    for (int32_t i = 0; i < message->forgotten_topics_data.count; i++) {
        const struct fetch_request_forgotten_topic *topic = &message->forgotten_topics_data.items[i];
        for (int32_t k = 0; k < topic->partitions.count; k++) {
            struct fetch_position position = {.topic_id = by_id ? topic->topic_id : UUID_ZERO,
                                              .topic = by_id ? SLICE_NULL : topic->topic,
                                              .partition = topic->partitions.items[k]};
            fetch_session_forget(fetch->session, &position);
        }
    }
    return true;
}

static bool grow_parts(struct fetch *fetch, int32_t capacity)
{
    struct fetch_part *parts = arena_reserve(&fetch->request->arena, (size_t)capacity * sizeof(*parts));
    if (parts == NULL)
        return false;
    if (fetch->count > 0)
        memcpy(parts, fetch->parts, (size_t)fetch->count * sizeof(*parts));
    fetch->parts = parts;
    fetch->capacity = capacity;
    return true;
}

bool fetch_add_part(struct fetch *fetch, struct fetch_session_partition *cached)
{
    enum { GROWTH_MIN = 24 }; /* keyed records change many partitions at once */
    if (fetch->count == fetch->capacity &&
        !grow_parts(fetch, MAX(fetch->capacity * 2, (int32_t)MIN(fetch->session->partitions.count, GROWTH_MIN))))
        return false;
    struct fetch_part *part = &fetch->parts[fetch->count];
    *part = (struct fetch_part){.position = cached->position, .cached = cached, .turn = cached->turn};
    /* The session may change while this request waits: the name must not go with it. */
    if (part->position.topic.length > 0) {
        part->position.topic.data =
            arena_copy(&fetch->request->arena, part->position.topic.data, part->position.topic.length);
        if (part->position.topic.data == NULL)
            return false;
    }
    fetch->count++;
    return resolve(fetch, part);
}

/* An incremental request: the session's partitions, as changed by this request. False: no memory. */
static bool parts_of_session(struct fetch *fetch)
{
    struct shard *shard = fetch->request->shard;
    fetch->error = fetch_session_find(sessions_of(shard), fetch->message.session_id, fetch->message.session_epoch,
                                      fetch->request->header.version >= VERSION_TOPIC_ID,
                                      io_now_ns(shard->io) / 1000000, &fetch->session);
    if (fetch->error != KAFKA_ERROR_NONE)
        return true;
    fetch->incremental = true;
    fetch->session_epoch = fetch->session->epoch;
    if (!update_session(fetch)) { /* half changed: the client begins anew */
        fetch_session_drop(fetch->session);
        fetch->error = KAFKA_ERROR_FETCH_SESSION_ID_NOT_FOUND;
        return true;
    }
    if (!fetch_watches_open(fetch, fetch->session->partitions.count) ||
        !grow_parts(fetch, fetch->session->order_count + 1))
        return false;
    LIST_EACH(link, &fetch->session->order)
    if (!fetch_add_part(fetch, FETCH_SESSION_PARTITION(link)))
        return false;
    if (fetch->session->partitions.count == 0) { /* Kafka: an empty session is closed, and the answer has none */
        fetch_session_drop(fetch->session);
        fetch_session_release(fetch->session);
        fetch->session = NULL;
        fetch->incremental = false;
    }
    return true;
}

static bool parts_of_request(struct fetch *fetch)
{
    const struct fetch_request *message = &fetch->message;
    int32_t count = 0; /* each takes bytes of a frame, which has less than 2 GiB */
    for (int32_t i = 0; i < message->topics.count; i++)
        count += message->topics.items[i].partitions.count;
    if (!fetch_watches_open(fetch, (size_t)count) || !grow_parts(fetch, count + 1))
        return false;
    for (int32_t i = 0; i < message->topics.count; i++)
        for (int32_t k = 0; k < message->topics.items[i].partitions.count; k++) {
            struct fetch_part *part = &fetch->parts[fetch->count++];
            const struct fetch_request_fetch_topic *topic = &message->topics.items[i];
            *part = (struct fetch_part){.position = position_of(fetch, topic, &topic->partitions.items[k])};
            if (!resolve(fetch, part))
                return false;
        }
    return true;
}

static bool make_parts(struct fetch *fetch)
{
    const struct fetch_request *message = &fetch->message;
    if (message->session_epoch != FETCH_SESSION_EPOCH_INITIAL && message->session_epoch != FETCH_SESSION_EPOCH_FINAL)
        return parts_of_session(fetch);
    if (message->session_id != FETCH_SESSION_NONE)
        fetch_session_remove(sessions_of(fetch->request->shard), message->session_id);
    fetch->creates_session = message->session_epoch == FETCH_SESSION_EPOCH_INITIAL;
    if (fetch->creates_session)
        (void)sessions_of(fetch->request->shard);
    return parts_of_request(fetch);
}

void fetch_give_up(struct fetch *fetch)
{
    if (fetch->session != NULL) {
        fetch_session_drop(fetch->session);
        fetch_session_release(fetch->session);
    }
    fetch_release_all(fetch);
    fetch_holds_return(&fetch->request->shard->fetch_holds);
    fetch_watches_close(fetch);
    request_close(fetch->request);
}

/* It needs the rights of a follower, because it shortens that follower's time in the ISR. */
static void fetch_take_disk_report(const struct fetch *fetch)
{
    const struct request *request = fetch->request;
    const struct image_broker *broker = image_broker_by_id(request->shard->image, fetch->replica_id);
    if (broker != NULL && broker->epoch == fetch->message.replica_state.replica_epoch &&
        !authorize_denies(request, ACL_CLUSTER, ACL_CLUSTER_ACTION, SLICE_NULL))
        stalled_followers_note_report(&request->shard->broker->limits, broker->id, io_now_ns(request->io));
}

void handle_fetch(struct request *request)
{
    struct fetch *fetch = ARENA_NEW(&request->arena, struct fetch);
    if (fetch == NULL) {
        request_close(request);
        return;
    }
    fetch->request = request;
    size_t consumed;
    if (!fetch_codec_decode(request->header.version, request->body, &request->arena, &fetch->message, &consumed) &&
        !request_decode(request, &fetch->message))
        return;
    struct fetch_request *message = &fetch->message;
    int32_t most = request->shard->image->config->fetch_max_bytes;
    fetch->replica_id =
        request->header.version >= VERSION_REPLICA_STATE ? message->replica_state.replica_id : message->replica_id;
    if (UNLIKELY(message->ringmain_has_bad_disk))
        fetch_take_disk_report(fetch);
    if (quotas_are_set(request) && fetch->replica_id >= 0)
        quotas_exempt_follower(request);
    else if (quotas_are_set(request))
        most = quotas_fetch_max_bytes(request, most);
    message->max_bytes = MIN(message->max_bytes, most);
    message->min_bytes = MIN(message->min_bytes, message->max_bytes);
    int64_t wait_ms = MAX(message->max_wait_ms, 0);
    fetch->begun_ns = io_now_ns(request->io);
    fetch->deadline_ns = fetch->begun_ns + wait_ms * 1000000;
    if (!make_parts(fetch))
        fetch_give_up(fetch);
    else if (fetch->error != KAFKA_ERROR_NONE)
        fetch_answer(fetch);
    else
        fetch_round_begin(fetch);
}
