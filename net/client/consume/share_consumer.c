#include "net/client/consume/share_consumer.h"

#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/client/coordinator.h"

enum {
    ARENA_BYTES = 256 << 20,
    FETCH_BYTES = 8 << 20,
    POLL_RECORDS = 500,
    UNASSIGNED_MS = 100, /* between heartbeats, while the group's state is being initialized */
    /* How long it waits like that for a topic of several. The group may have given all of its partitions to others. */
    AWAIT_TOPICS_MS = 3000,
    EPOCH_LEAVE = -1,
    MODE_RECORD_LIMIT = 1,
};

struct share_assigned {
    struct uuid topic_id;
    struct slice topic; /* known together with the leader */
    int32_t partition;
    int32_t leader; /* -1: none */
};

struct share_acquired {
    struct uuid topic_id;
    struct slice topic;
    const struct share_fetch_response_partition *got;
    struct share_request_partition acknowledged; /* the same ranges */
};

/* The topics of a request, while their partitions are added. */
struct share_topics {
    struct share_request_topic *items;
    int32_t count;
    struct share_request_partition *unused;
};

static bool share_topics_init(struct share_topics *topics, struct arena *arena, int32_t partition_count)
{
    *topics = (struct share_topics){
        .items = ARENA_ARRAY(arena, struct share_request_topic, (size_t)partition_count + 1),
        .unused = ARENA_ARRAY(arena, struct share_request_partition, (size_t)partition_count + 1)};
    return topics->items != NULL && topics->unused != NULL;
}

static void share_topics_add(struct share_topics *topics, struct uuid id, struct share_request_partition partition)
{
    if (topics->count == 0 || !uuid_equal(topics->items[topics->count - 1].topic_id, id))
        topics->items[topics->count++] =
            (struct share_request_topic){.topic_id = id, .partitions = {topics->unused, 0}};
    *topics->unused++ = partition;
    topics->items[topics->count - 1].partitions.count++;
}

void share_consumer_open(struct share_consumer *consumer)
{
    struct client *client = consumer->client;
    uint64_t high = io_random(client->io);
    uuid_format(uuid_from_random(high, io_random(client->io)), consumer->_member_id);
    consumer->_coordinator = -1;
    arena_init(&consumer->_assignment, client->mem, ARENA_BYTES);
    arena_init(&consumer->_arena, client->mem, ARENA_BYTES);
    fetched_init(&consumer->_fetched, client->mem, ARENA_BYTES);
}

void share_consumer_close(struct share_consumer *consumer)
{
    fetched_fini(&consumer->_fetched);
    arena_fini(&consumer->_arena);
    arena_fini(&consumer->_assignment);
}

static int16_t share_call(struct share_consumer *consumer, int32_t node, int16_t api_key, const void *request,
                          void *response)
{
    enum err err = client_call(consumer->client, node, api_key, request, response, &consumer->_arena);
    if (err == ERR_OK)
        return KAFKA_ERROR_NONE;
    return err == ERR_UNSUPPORTED ? KAFKA_ERROR_UNSUPPORTED_VERSION : KAFKA_ERROR_NETWORK_EXCEPTION;
}

/* ---- membership -------------------------------------------------------------------------------------------------- */

static int16_t share_take_assignment(struct share_consumer *consumer, const struct group_assignment *assignment)
{
    arena_reset(&consumer->_assignment);
    consumer->assigned_count = consumer->_assigned_topic_count = 0;
    consumer->_knows_leaders = false;
    const struct group_topic_partitions *topics = assignment->topic_partitions.items;
    size_t count = 0;
    for (int32_t t = 0; t < assignment->topic_partitions.count; t++)
        count += (size_t)MAX(topics[t].partitions.count, 0);
    consumer->_assigned = ARENA_ARRAY(&consumer->_assignment, struct share_assigned, count + 1);
    if (consumer->_assigned == NULL)
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    for (int32_t t = 0; t < assignment->topic_partitions.count; t++) {
        consumer->_assigned_topic_count += topics[t].partitions.count > 0;
        for (int32_t p = 0; p < topics[t].partitions.count; p++)
            consumer->_assigned[consumer->assigned_count++] =
                (struct share_assigned){.topic_id = topics[t].topic_id, .partition = topics[t].partitions.items[p]};
    }
    return KAFKA_ERROR_NONE;
}

static int16_t share_send_heartbeat(struct share_consumer *consumer, int32_t epoch,
                                    struct share_group_heartbeat_response *response)
{
    struct share_group_heartbeat_request request = {
        .group_id = consumer->group_id,
        .member_id = slice_from_string(consumer->_member_id),
        .member_epoch = epoch,
        .subscribed_topic_names = {(struct slice *)consumer->topics, epoch == 0 ? consumer->topic_count : -1}};
    int16_t error = share_call(consumer, consumer->_coordinator, API_SHARE_GROUP_HEARTBEAT, &request, response);
    if (error != KAFKA_ERROR_NONE)
        return error;
    return response->error_code;
}

/* After any error it joins again, because a response with a new assignment may have been lost. */
static int16_t share_heartbeat(struct share_consumer *consumer)
{
    struct share_group_heartbeat_response response;
    int16_t error = KAFKA_ERROR_NONE;
    if (consumer->_coordinator < 0 &&
        client_find_coordinator(consumer->client, CLIENT_COORDINATOR_GROUP, consumer->group_id, &consumer->_arena,
                                &consumer->_coordinator, &error) != ERR_OK &&
        error == KAFKA_ERROR_NONE)
        error = KAFKA_ERROR_NETWORK_EXCEPTION;
    if (error == KAFKA_ERROR_NONE)
        error = share_send_heartbeat(consumer, consumer->_member_epoch, &response);
    if (error != KAFKA_ERROR_NONE) {
        consumer->_coordinator = -1;
        consumer->_member_epoch = 0;
        bool is_fenced = error == KAFKA_ERROR_FENCED_MEMBER_EPOCH || error == KAFKA_ERROR_UNKNOWN_MEMBER_ID;
        return is_fenced ? (int16_t)KAFKA_ERROR_NOT_COORDINATOR : error;
    }
    int64_t now_ns = io_now_ns(consumer->client->io);
    if (consumer->_member_epoch == 0)
        consumer->_joined_ns = now_ns;
    consumer->_member_epoch = response.member_epoch;
    if (response.assignment != NULL)
        error = share_take_assignment(consumer, response.assignment);
    consumer->awaits_topics = consumer->_assigned_topic_count < consumer->topic_count &&
                              now_ns - consumer->_joined_ns < AWAIT_TOPICS_MS * NS_PER_MS;
    bool is_waiting = consumer->assigned_count == 0 || consumer->awaits_topics;
    consumer->_heartbeat_due_ns = now_ns + (is_waiting ? UNASSIGNED_MS : response.heartbeat_interval_ms) * NS_PER_MS;
    return error;
}

/* ---- leaders and sessions ---------------------------------------------------------------------------------------- */

static void share_note_leader(struct share_consumer *consumer, int32_t node)
{
    struct share_consumer_session *session = consumer->_sessions;
    while (session != &consumer->_sessions[consumer->_session_count] && session->node != node)
        session++;
    if (session == &consumer->_sessions[CLIENT_LINKS_MAX]) /* the client cannot connect to so many either */
        return;
    if (session == &consumer->_sessions[consumer->_session_count])
        consumer->_session_count++;
    consumer->leader_count += !session->is_leader;
    *session = (struct share_consumer_session){.node = node, .is_leader = true};
}

static void share_find_leader(const struct share_consumer *consumer, const struct metadata_response *metadata,
                              struct share_assigned *assigned)
{
    assigned->leader = -1;
    for (int32_t t = 0; t < metadata->topics.count; t++) {
        const struct metadata_response_metadata_response_topic *topic = &metadata->topics.items[t];
        if (!uuid_equal(topic->topic_id, assigned->topic_id))
            continue;
        for (int32_t i = 0; i < consumer->topic_count; i++)
            if (slice_equal(consumer->topics[i], topic->name))
                assigned->topic = consumer->topics[i];
        for (int32_t p = 0; p < topic->partitions.count; p++)
            if (topic->partitions.items[p].partition_index == assigned->partition)
                assigned->leader = topic->partitions.items[p].leader_id;
    }
}

/* The sessions are opened again, which replaces their partitions. */
static int16_t share_find_leaders(struct share_consumer *consumer)
{
    struct metadata_response metadata;
    enum err err =
        client_metadata(consumer->client, consumer->topics, consumer->topic_count, false, &metadata, &consumer->_arena);
    if (err != ERR_OK || metadata.topics.count != consumer->topic_count)
        return KAFKA_ERROR_NETWORK_EXCEPTION;
    consumer->leader_count = consumer->offline_count = 0;
    for (int i = 0; i < consumer->_session_count; i++)
        consumer->_sessions[i].is_leader = false;
    for (int32_t i = 0; i < consumer->assigned_count; i++) {
        share_find_leader(consumer, &metadata, &consumer->_assigned[i]);
        if (consumer->_assigned[i].leader >= 0)
            share_note_leader(consumer, consumer->_assigned[i].leader);
        else
            consumer->offline_count++;
    }
    int16_t error = KAFKA_ERROR_NONE;
    for (int32_t t = 0; error == KAFKA_ERROR_NONE && t < metadata.topics.count; t++)
        error = metadata.topics.items[t].error_code;
    consumer->_knows_leaders = error == KAFKA_ERROR_NONE && consumer->offline_count == 0;
    return error;
}

static void share_choose_leader(struct share_consumer *consumer)
{
    int at = consumer->_session == NULL ? 0 : (int)(consumer->_session - consumer->_sessions);
    do
        at = (at + 1) % consumer->_session_count;
    while (!consumer->_sessions[at].is_leader);
    consumer->_session = &consumer->_sessions[at];
}

/* Takes the result of a request in the current session. Any error opens a new one. */
static int16_t share_after_request(struct share_consumer *consumer, int16_t error)
{
    struct share_consumer_session *session = consumer->_session;
    session->epoch = error != KAFKA_ERROR_NONE ? 0 : session->epoch == INT32_MAX ? 1 : session->epoch + 1;
    consumer->_knows_leaders &= error == KAFKA_ERROR_NONE;
    return error;
}

/* ---- fetching ---------------------------------------------------------------------------------------------------- */

/* One batch for each acquired range, which releases its records. False: no memory, or a range that cannot be. */
static bool share_prepare_acknowledgements(struct arena *arena, const struct share_fetch_response_partition *got,
                                           struct share_request_partition *to)
{
    int32_t count = got->acquired_records.count;
    struct share_acknowledgement_batch *batches =
        ARENA_ARRAY(arena, struct share_acknowledgement_batch, (size_t)count + 1);
    *to = (struct share_request_partition){.partition_index = got->partition_index,
                                           .acknowledgement_batches = {batches, count}};
    for (int32_t i = 0; batches != NULL && i < count; i++) {
        int64_t first = got->acquired_records.items[i].first_offset, last = got->acquired_records.items[i].last_offset;
        if (first < 0 || last < first || last - first >= ARENA_BYTES || last == INT64_MAX)
            return false;
        size_t length = (size_t)(last - first + 1);
        int8_t *types = arena_reserve(arena, length);
        if (types == NULL)
            return false;
        memset(types, SHARE_RELEASE, length);
        batches[i] = (struct share_acknowledgement_batch){
            .first_offset = first, .last_offset = last, .acknowledge_types = {types, (int32_t)length}};
    }
    return batches != NULL;
}

/* Null: no partition of that topic is assigned. */
static struct slice share_topic_name(const struct share_consumer *consumer, struct uuid id)
{
    for (int32_t i = 0; i < consumer->assigned_count; i++)
        if (uuid_equal(consumer->_assigned[i].topic_id, id))
            return consumer->_assigned[i].topic;
    return SLICE_NULL;
}

static int16_t share_take_records(struct share_consumer *consumer, const struct share_fetch_response *response)
{
    const struct share_fetch_response_topic *topics = response->responses.items;
    int16_t error = KAFKA_ERROR_NONE;
    size_t count = 0;
    for (int32_t t = 0; t < response->responses.count; t++)
        count += (size_t)MAX(topics[t].partitions.count, 0);
    struct share_acquired *next = consumer->_acquired =
        ARENA_ARRAY(&consumer->_arena, struct share_acquired, count + 1);
    if (next == NULL)
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    for (int32_t t = 0; t < response->responses.count; t++) {
        struct slice name = share_topic_name(consumer, topics[t].topic_id);
        for (int32_t p = 0; p < topics[t].partitions.count; p++, next++) {
            *next = (struct share_acquired){topics[t].topic_id, name, .got = &topics[t].partitions.items[p]};
            if (slice_is_null(name) ||
                !share_prepare_acknowledgements(&consumer->_arena, next->got, &next->acknowledged))
                return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
            if (error == KAFKA_ERROR_NONE)
                error = next->got->error_code;
        }
    }
    consumer->_acquired_count = (int32_t)count;
    consumer->_knows_leaders &= error == KAFKA_ERROR_NONE;
    return error;
}

static int16_t share_fetch(struct share_consumer *consumer, int64_t max_records)
{
    struct share_topics topics;
    if (!share_topics_init(&topics, &consumer->_arena, consumer->assigned_count))
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    share_choose_leader(consumer);
    for (int32_t i = 0; consumer->_session->epoch == 0 && i < consumer->assigned_count; i++) {
        const struct share_assigned *assigned = &consumer->_assigned[i];
        if (assigned->leader == consumer->_session->node)
            share_topics_add(&topics, assigned->topic_id,
                             (struct share_request_partition){.partition_index = assigned->partition});
    }
    struct share_fetch_request request = {
        .group_id = consumer->group_id,
        .member_id = slice_from_string(consumer->_member_id),
        .share_session_epoch = consumer->_session->epoch,
        .max_wait_ms = consumer->max_wait_ms / consumer->leader_count,
        .min_bytes = 1,
        .max_bytes = FETCH_BYTES,
        .max_records = (int32_t)(max_records < 0 || max_records > POLL_RECORDS ? POLL_RECORDS : max_records),
        .batch_size = POLL_RECORDS,
        .share_acquire_mode = (int8_t)(max_records < 0 ? 0 : MODE_RECORD_LIMIT),
        .topics = {topics.items, topics.count}};
    struct share_fetch_response response;
    int16_t error = share_call(consumer, consumer->_session->node, API_SHARE_FETCH, &request, &response);
    if (error == KAFKA_ERROR_NONE)
        error = response.error_code;
    if (share_after_request(consumer, error) != KAFKA_ERROR_NONE || response.responses.count <= 0)
        return error;
    return share_take_records(consumer, &response);
}

static void share_forget_records(struct share_consumer *consumer)
{
    consumer->_acquired_count = consumer->_partition_at = 0;
    consumer->_next_offset = -1;
    fetched_fini(&consumer->_fetched);
    arena_reset(&consumer->_arena);
}

int16_t share_consumer_poll(struct share_consumer *consumer, int64_t max_records)
{
    int16_t error = KAFKA_ERROR_NONE;
    share_forget_records(consumer);
    if (consumer->_member_epoch == 0 || io_now_ns(consumer->client->io) >= consumer->_heartbeat_due_ns)
        error = share_heartbeat(consumer);
    if (error == KAFKA_ERROR_NONE && !consumer->_knows_leaders)
        error = share_find_leaders(consumer);
    if (error != KAFKA_ERROR_NONE)
        return error;
    if (consumer->leader_count > 0)
        return share_fetch(consumer, max_records);
    client_pause(consumer->client, UNASSIGNED_MS);
    return KAFKA_ERROR_NONE;
}

/* ---- the records of a poll --------------------------------------------------------------------------------------- */

/* Acquired offsets below this one that had no record are gaps: transaction markers, or removed by compaction. Returns
 * the batch that contains the offset, or NULL if it was not acquired. */
static struct share_acknowledgement_batch *share_advance(struct share_consumer *consumer, int64_t offset)
{
    const struct share_request_partition *partition = &consumer->_acquired[consumer->_partition_at].acknowledged;
    for (; consumer->_range_at < partition->acknowledgement_batches.count; consumer->_range_at++) {
        struct share_acknowledgement_batch *batch = &partition->acknowledgement_batches.items[consumer->_range_at];
        int64_t at = MAX(consumer->_next_offset, batch->first_offset);
        for (; at < offset && at <= batch->last_offset; at++)
            batch->acknowledge_types.items[at - batch->first_offset] = SHARE_GAP;
        if (offset <= batch->last_offset)
            return offset >= batch->first_offset ? batch : NULL;
    }
    return NULL;
}

enum err share_consumer_next(struct share_consumer *consumer, struct share_record *record)
{
    while (consumer->_partition_at < consumer->_acquired_count) {
        const struct share_fetch_response_partition *got = consumer->_acquired[consumer->_partition_at].got;
        if (consumer->_next_offset < 0) {
            consumer->_next_offset = consumer->_range_at = 0;
            fetched_begin(&consumer->_fetched, &(struct fetch_response_partition_data){.records = got->records}, 0,
                          INT64_MAX);
        }
        record->topic = consumer->_acquired[consumer->_partition_at].topic;
        record->partition = got->partition_index;
        enum err err = fetched_next(&consumer->_fetched, &record->data);
        if (err == ERR_NOT_FOUND) {
            share_advance(consumer, INT64_MAX);
            consumer->_partition_at++;
            consumer->_next_offset = -1;
            continue;
        }
        if (err != ERR_OK)
            return err;
        struct share_acknowledgement_batch *batch = share_advance(consumer, record->data.offset);
        if (batch == NULL)
            continue;
        consumer->_next_offset = record->data.offset + 1;
        record->delivery_count = got->acquired_records.items[consumer->_range_at].delivery_count;
        record->type = &batch->acknowledge_types.items[record->data.offset - batch->first_offset];
        return ERR_OK;
    }
    return ERR_NOT_FOUND;
}

/* ---- acknowledging and leaving ----------------------------------------------------------------------------------- */

static int16_t share_send_acknowledgements(struct share_consumer *consumer, int32_t epoch, struct share_topics topics,
                                           struct share_acknowledge_response *response)
{
    struct share_acknowledge_request request = {.group_id = consumer->group_id,
                                                .member_id = slice_from_string(consumer->_member_id),
                                                .share_session_epoch = epoch,
                                                .topics = {topics.items, topics.count}};
    int16_t error = share_call(consumer, consumer->_session->node, API_SHARE_ACKNOWLEDGE, &request, response);
    if (error != KAFKA_ERROR_NONE)
        return error;
    return response->error_code;
}

int16_t share_consumer_commit(struct share_consumer *consumer)
{
    struct share_topics topics;
    struct share_acknowledge_response response;
    int16_t error = KAFKA_ERROR_NONE;
    if (!share_topics_init(&topics, &consumer->_arena, consumer->_acquired_count))
        error = KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    for (int32_t i = 0; error == KAFKA_ERROR_NONE && i < consumer->_acquired_count; i++)
        if (consumer->_acquired[i].acknowledged.acknowledgement_batches.count > 0)
            share_topics_add(&topics, consumer->_acquired[i].topic_id, consumer->_acquired[i].acknowledged);
    if (topics.count > 0)
        error = share_after_request(
            consumer, share_send_acknowledgements(consumer, consumer->_session->epoch, topics, &response));
    for (int32_t t = 0; topics.count > 0 && error == KAFKA_ERROR_NONE && t < response.responses.count; t++)
        for (int32_t p = 0; error == KAFKA_ERROR_NONE && p < response.responses.items[t].partitions.count; p++)
            error = response.responses.items[t].partitions.items[p].error_code;
    share_forget_records(consumer);
    return error;
}

/* Errors are of no consequence: a session ends with its connection, and a member with its timeout. */
void share_consumer_leave(struct share_consumer *consumer)
{
    struct share_acknowledge_response closed;
    struct share_group_heartbeat_response left;
    share_forget_records(consumer);
    for (int i = 0; i < consumer->_session_count; i++) {
        consumer->_session = &consumer->_sessions[i];
        if (consumer->_session->epoch > 0)
            share_send_acknowledgements(consumer, EPOCH_LEAVE, (struct share_topics){0}, &closed);
        consumer->_session->epoch = 0;
    }
    int16_t error;
    if (consumer->_coordinator >= 0 ||
        (consumer->_heartbeat_due_ns > 0 &&
         client_find_coordinator(consumer->client, CLIENT_COORDINATOR_GROUP, consumer->group_id, &consumer->_arena,
                                 &consumer->_coordinator, &error) == ERR_OK))
        share_send_heartbeat(consumer, EPOCH_LEAVE, &left);
    consumer->_member_epoch = 0;
}
