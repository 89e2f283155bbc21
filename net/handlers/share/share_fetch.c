/* ShareFetch and ShareAcknowledge (KIP-932, KIP-1206, KIP-1222): the checks in Kafka's order, and the session. */
#include "core/wire/error.h"
#include "core/wire/schema/share/share_acknowledge.h"
#include "net/conn/request_client.h"
#include "net/broker/quotas.h"
#include "net/handlers/api.h"
#include "net/handlers/authorize.h"
#include "net/handlers/share/share_call.h"
#include "io/base/duration.h"

#include <stdlib.h>

enum { MEMBER_ID_MAX = 36, MODE_RECORD_LIMIT = 1 };

static void share_begin(struct share_call *call);

static bool share_is_fetch(const struct share_call *call)
{
    return call->request->header.api_key == API_SHARE_FETCH;
}

/* NULL: the request has been closed. */
static struct share_call *share_decode(struct request *request)
{
    struct share_acknowledge_request acknowledge;
    struct share_call *call = ARENA_NEW(&request->arena, struct share_call);
    if (call == NULL) {
        request_close(request);
        return NULL;
    }
    call->request = request;
    if (!request_decode(request, share_is_fetch(call) ? (void *)&call->message : (void *)&acknowledge))
        return NULL;
    if (!share_is_fetch(call))
        call->message = (struct share_fetch_request){.group_id = acknowledge.group_id,
                                                     .member_id = acknowledge.member_id,
                                                     .share_session_epoch = acknowledge.share_session_epoch,
                                                     .is_renew_ack = acknowledge.is_renew_ack,
                                                     .topics = {acknowledge.topics.items, acknowledge.topics.count}};
    call->key = (struct share_session_key){call->message.group_id, call->message.member_id};
    call->deadline_ns = io_now_ns(request->io) + call->message.max_wait_ms * NS_PER_MS;
    return call;
}

static bool share_member_id_is_valid(struct slice id)
{
    size_t characters = 0;
    for (size_t i = 0; i < id.length; i++)
        characters += (id.data[i] & 0xc0) != 0x80;
    return characters > 0 && characters <= MEMBER_ID_MAX && id.length <= (size_t)4 * MEMBER_ID_MAX;
}

static int16_t share_check(const struct share_call *call, const char **message)
{
    const struct share_fetch_request *decoded = &call->message;
    if (!share_groups_are_enabled(call->request->shard->image))
        return KAFKA_ERROR_UNSUPPORTED_VERSION;
    if (slice_is_null(decoded->group_id))
        *message = "Invalid group id in the request.";
    else if (authorize_denies(call->request, ACL_GROUP, ACL_READ, decoded->group_id))
        return authorize_error(call->request, KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED);
    else if (!share_member_id_is_valid(decoded->member_id))
        *message = "Invalid member id in the request.";
    else if (decoded->is_renew_ack &&
             (decoded->max_bytes | decoded->min_bytes | decoded->max_records | decoded->max_wait_ms) != 0)
        *message = "With IsRenewAck, MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0.";
    else if (decoded->share_acquire_mode < 0 || decoded->share_acquire_mode > MODE_RECORD_LIMIT)
        *message = "The ShareAcquireMode is not known.";
    return *message == NULL ? KAFKA_ERROR_NONE : KAFKA_ERROR_INVALID_REQUEST;
}

static void share_arrived(struct request *request)
{
    request->streaks = &request->shard->refusal_streaks;
    struct share_call *call = share_decode(request);
    if (call != NULL)
        share_begin(call);
}

void handle_share_fetch(struct request *request)
{
    const char *message = NULL;
    struct share_call *call = share_decode(request);
    if (call == NULL)
        return;
    int16_t error = share_check(call, &message);
    if (error != KAFKA_ERROR_NONE) {
        share_respond(call, error, message);
        return;
    }
    struct broker *broker = request->shard->broker;
    int home = share_session_shard(share_service_of(broker), &call->key);
    if (call->message.share_session_epoch == SHARE_EPOCH_OPEN && !share_session_watch_connection(request))
        request_close(request);
    else if (home != request->shard->index)
        request_move(request, &broker->shards[home], home, share_arrived);
    else
        share_begin(call);
}

/* ---- the session ------------------------------------------------------------------------------------------------- */

static bool share_has_acknowledgements(const struct share_fetch_request *decoded)
{
    for (int32_t t = 0; t < decoded->topics.count; t++)
        for (int32_t p = 0; p < decoded->topics.items[t].partitions.count; p++)
            if (decoded->topics.items[t].partitions.items[p].acknowledgement_batches.count > 0)
                return true;
    return false;
}

static int16_t share_enter_session(struct share_call *call, struct share_session **out)
{
    int32_t epoch = call->message.share_session_epoch;
    if (epoch == SHARE_EPOCH_OPEN && !share_is_fetch(call))
        return KAFKA_ERROR_INVALID_SHARE_SESSION_EPOCH;
    if (epoch == SHARE_EPOCH_OPEN && share_has_acknowledgements(&call->message))
        return KAFKA_ERROR_INVALID_REQUEST;
    struct share_session *session = epoch == SHARE_EPOCH_OPEN
                                        ? share_session_open(call->request, &call->key)
                                        : share_session_find(share_shard_of(call->request->shard), &call->key);
    if (session == NULL)
        return epoch == SHARE_EPOCH_OPEN ? KAFKA_ERROR_SHARE_SESSION_LIMIT_REACHED
                                         : KAFKA_ERROR_SHARE_SESSION_NOT_FOUND;
    if (epoch != SHARE_EPOCH_OPEN && epoch != SHARE_EPOCH_CLOSE) {
        if (epoch != session->epoch)
            return KAFKA_ERROR_INVALID_SHARE_SESSION_EPOCH;
        session->epoch = epoch == INT32_MAX ? 1 : epoch + 1;
    }
    if (share_is_fetch(call) && epoch != SHARE_EPOCH_CLOSE && !share_session_update(session, &call->message)) {
        share_session_close(session);
        return KAFKA_ERROR_SHARE_SESSION_LIMIT_REACHED;
    }
    *out = session;
    return KAFKA_ERROR_NONE;
}

static void share_refuse_session(struct io_timer *timer)
{
    share_respond(CONTAINER_OF(timer, struct share_call, timer), KAFKA_ERROR_SHARE_SESSION_LIMIT_REACHED, NULL);
}

static void share_refuse_session_now(struct request *request)
{
    struct share_call *call = request->handler_state;
    enum err err = io_timer_start(request->io, &call->timer, io_now_ns(request->io));
    ASSERT(err == ERR_OK); /* it was running */
}

/* Clients retry at once, so the response takes as long as an empty fetch would. */
static void share_refuse_session_later(struct share_call *call)
{
    struct request *request = call->request;
    call->wait_ns = io_now_ns(request->io);
    call->timer.fire = share_refuse_session;
    request->handler_state = call;
    request->abandoned = share_refuse_session_now;
    if (request->is_abandoned || io_timer_start(request->io, &call->timer, call->deadline_ns) != ERR_OK)
        share_refuse_session(&call->timer);
}

/* ---- the parts --------------------------------------------------------------------------------------------------- */

/* What the parts are sorted as; a part is much larger. */
struct share_mention {
    struct topic_partition id;
    const struct share_request_partition *listed; /* NULL: the session fetches it */
};

static struct share_mention *share_collect(struct share_call *call, const struct share_session *fetched, size_t *count)
{
    const struct share_fetch_request *decoded = &call->message;
    size_t most = fetched == NULL ? 0 : (size_t)fetched->partition_count;
    for (int32_t t = 0; t < decoded->topics.count; t++)
        most += (size_t)decoded->topics.items[t].partitions.count;
    struct share_mention *all = ARENA_ARRAY(&call->request->arena, struct share_mention, most + 1);
    if (all == NULL)
        return NULL;
    *count = 0;
    for (int32_t i = 0; fetched != NULL && i < fetched->partition_count; i++)
        if (!fetched->partitions[i].is_forgotten)
            all[(*count)++].id = fetched->partitions[i].id;
    for (int32_t t = 0; t < decoded->topics.count; t++) {
        const struct share_request_topic *topic = &decoded->topics.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++)
            all[(*count)++] = (struct share_mention){{topic->topic_id, topic->partitions.items[p].partition_index},
                                                     &topic->partitions.items[p]};
    }
    qsort(all, *count, sizeof *all, topic_partition_compare);
    return all;
}

static void share_take_listed(const struct share_call *call, struct share_part *part,
                              const struct share_request_partition *listed)
{
    struct share_acknowledgements *what = &part->acknowledge.what;
    part->listed = listed;
    if (listed->acknowledgement_batches.count <= 0)
        return;
    bool is_repeated = share_part_acknowledges(part);
    what->batches = listed->acknowledgement_batches.items;
    what->count = listed->acknowledgement_batches.count;
    if (is_repeated || !share_acknowledgements_are_valid(what->batches, what->count, call->message.is_renew_ack))
        part->acknowledge.error = KAFKA_ERROR_INVALID_REQUEST;
}

/* Refuses the parts of topics that are unknown or that the client may not read. */
static void share_admit_parts(struct share_call *call)
{
    const struct request *request = call->request;
    const struct image_topic *topic = NULL;
    int16_t topic_error = KAFKA_ERROR_NONE;
    for (struct share_part *part = call->parts; part != call->parts + call->count; part++) {
        if (part == call->parts || !uuid_equal(part->id.topic_id, part[-1].id.topic_id)) {
            topic = image_topic_by_id(request->shard->image, part->id.topic_id);
            topic_error = topic == NULL ? KAFKA_ERROR_UNKNOWN_TOPIC_ID : KAFKA_ERROR_NONE;
            if (topic != NULL &&
                authorize_denies(request, ACL_TOPIC, ACL_READ, slice_of(topic->name, topic->name_length)))
                topic_error = authorize_error(request, KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED);
        }
        int16_t error = topic_error;
        if (error == KAFKA_ERROR_NONE && image_partition_at(topic, part->id.partition) == NULL)
            error = KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        if (error == KAFKA_ERROR_NONE)
            continue;
        if (part->is_fetched)
            part->acquired.error = error;
        if (share_part_acknowledges(part) || !share_is_fetch(call))
            part->acknowledge.error = error;
        part->is_fetched = false;
    }
}

/* fetched: the session if the request fetches its partitions, otherwise NULL. False: no memory. */
static bool share_make_parts(struct share_call *call, const struct share_session *fetched)
{
    size_t count, distinct = 0;
    const struct share_mention *all = share_collect(call, fetched, &count);
    for (size_t i = 0; all != NULL && i < count; i++)
        distinct += i == 0 || topic_partition_compare(&all[i], &all[i - 1]) != 0;
    call->parts = ARENA_ARRAY(&call->request->arena, struct share_part, distinct + 1);
    if (all == NULL || call->parts == NULL)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || topic_partition_compare(&all[i], &all[i - 1]) != 0)
            call->parts[call->count++].id = all[i].id;
        struct share_part *part = &call->parts[call->count - 1];
        if (all[i].listed == NULL)
            part->is_fetched = true;
        else
            share_take_listed(call, part, all[i].listed);
    }
    share_admit_parts(call);
    return true;
}

/* A consumer above its quota acquires nothing. Kafka would lock records for it and then withhold them. */
static bool share_may_fetch(struct share_call *call)
{
    struct share_fetch_request *decoded = &call->message;
    if (decoded->max_records <= 0 || decoded->share_session_epoch == SHARE_EPOCH_CLOSE)
        return false;
    if (!quotas_are_set(call->request))
        return true;
    decoded->max_bytes = quotas_fetch_max_bytes(call->request, decoded->max_bytes);
    return quotas_admit_fetch(call->request, 0, &call->throttle_ms);
}

static void share_log_session_limit(const struct request *request)
{
    const struct mem *mem = io_mem(request->shard->io);
    struct client_limit limit = {"share sessions", "group.share.max.share.sessions",
                                 request->shard->image->config->group_share_max_share_sessions, "refused the session"};
    if (!machine_may_grow(mem))
        limit = (struct client_limit){"memory for share sessions", "ringmain.memory.bytes", (int64_t)mem->limit / 2,
                                      limit.action};
    client_limit_log(request->shard->io, &limit, request_client_name(request));
}

static void share_begin(struct share_call *call)
{
    struct share_session *session = NULL;
    int16_t error = share_enter_session(call, &session);
    if (error == KAFKA_ERROR_SHARE_SESSION_LIMIT_REACHED) {
        share_log_session_limit(call->request);
        share_refuse_session_later(call);
        return;
    }
    if (error != KAFKA_ERROR_NONE) {
        share_respond(call, error, NULL);
        return;
    }
    bool fetches = share_may_fetch(call);
    call->session_serial = session->serial;
    call->rotation = session->fetch_count;
    session->fetch_count += fetches;
    call->acquire.acquisition = (struct share_acquisition){
        .member = share_member_hash(share_service_of(call->request->shard->broker), call->key.member_id),
        .max_records = call->message.max_records,
        .batch_size = call->message.batch_size,
        .is_record_limit = call->message.share_acquire_mode == MODE_RECORD_LIMIT};
    if (share_make_parts(call, fetches ? session : NULL))
        share_rounds_begin(call);
    else
        request_close(call->request);
}
