/* Produce: one batch a partition, checked here, appended on the shards that own the partitions.
 *
 *   handle_produce -> produce_admit: what can be said without the partition
 *     -> produce_convert: records looked at or packed anew by a job   \ where a topic or a transaction asks for it;
 *     -> produce_schemas: the schema registry is asked                |
 *     -> produce_verify: the transaction's coordinator is asked       / requests behind this one wait
 *     -> produce_send -> a slice for each owning shard --message--> produce_slice_run -> partition_append
 *                                                                   ~~~ end of that shard's turn: one write for all
 *                                                                       that came for the partition; with acks=all
 *                                                                       a flush too (core/partition/append.c) ~~~
 *        produce_finish: all slices are back <-----------message--- produce_appended
 *     -> produce_answer
 *   ~~~ end of the turn: one send for all answers of the connection (net/conn/requests.c) ~~~
 *
 * Frame, arena and everything in it stay this shard's memory; a slice belongs to the owner's shard from its message
 * until it comes back. Rules: Kafka's KafkaApis.handleProduceRequest; KIP-98, KIP-467, KIP-516, KIP-951.
 */
#include "core/clients/out_of_memory.h"
#include "core/partition/leader/lead.h"
#include "core/partition/leader/mirror_append.h"
#include "core/partition/producer_budget.h"
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "core/wire/produce_codec.h"
#include "io/base/coverage_mark.h"
#include "io/base/duration.h"
#include "io/base/hash.h"
#include "io/reactor/scatter.h"
#include "net/conn/conn_clients.h"
#include "net/conn/refusals.h"
#include "net/conn/request_client.h"
#include "net/conn/slow_requests.h"
#include "net/conn/unacknowledged.h"
#include "net/conn/request_hooks.h"
#include "net/handlers/api.h"
#include "net/handlers/authorize.h"
#include "net/handlers/data/produce_mirror.h"
#include "net/handlers/data/produce_registry.h"
#include "net/broker/endpoints.h"
#include "net/handlers/data/produce_schemas.h"
#include "net/handlers/data/produce_verify.h"
#include "net/broker/shard.h"
#include "net/broker/traffic.h"

typedef struct produce_response_partition_produce_response partition_answer;
typedef struct produce_response_topic_produce_response topic_answer;

enum { VERSION_TOPIC_ID = 13, VERSION_ZSTD = 7, CODEC_ZSTD = 4 };
enum { FLOOD_THROTTLE_MS = 100 }; /* after a new producer id of a client that creates too many */

struct produce_part {
    struct partition_append append;
    struct produce_slice *slice;
    struct produce_part *next; /* in the slice */
    struct unacknowledged_batch unacknowledged;
    uint64_t topic_hash; /* of its name or its id, whichever the request has */
    struct uuid topic_id;
    struct slice topic; /* in the request's memory, because the request may outlive the image */
    int32_t index;
    bool admitted, answered;
    bool unverified; /* turned away before its partition has seen it */
};

struct produce_slice {
    struct io_call call;
    struct io_timer timer; /* on the owner's shard: the client's timeout, and looks whether it waits in vain */
    int64_t until_ns;
    struct produce *produce;
    struct produce_part *parts, **last;
};

struct produce {
    struct request *request;
    struct produce_request message;
    struct produce_part *parts;   /* in request order */
    struct produce_slice *slices; /* by shard */
    struct partition_append *for_registry; /* a batch for _schemas that has not been checked yet, or NULL */
    struct io_scatter scatter;
    struct io_timer throttle;
    struct produce_convert convert;
    struct produce_verify verify; /* of the transactional parts */
    struct produce_schemas *schemas; /* NULL: no batch waits for schema validation */
    int32_t part_count;
};

static int16_t produce_check_transaction(const struct request *request, const struct produce_request *message);
static bool produce_admit_topic(struct produce *produce, const struct produce_request_topic_produce_data *data,
                                int16_t error, struct produce_part **next);
static bool produce_start_checks(struct produce *produce);
static void produce_converted(struct produce_convert *convert);
static bool produce_must_verify(const struct produce *produce);
static bool produce_ask_coordinator(struct produce *produce);
static void produce_send(struct produce *produce);
static void produce_slice_run(struct io_call *call);
static void produce_slice_timeout(struct io_timer *timer);
static struct client_name produce_name_client(const struct partition_append *append);
static void produce_appended(struct partition_append *append);
static void produce_finish(struct io_scatter *scatter);
static void produce_answer(struct produce *produce);

void handle_produce(struct request *request)
{
    struct produce *produce = ARENA_NEW(&request->arena, struct produce);
    if (produce == NULL) {
        request_close(request);
        return;
    }
    produce->request = request;
    request->handler_state = produce;
    list_init(&produce->convert.appends);
    size_t consumed;
    if (!produce_codec_decode(request->header.version, request->body, &request->arena, &produce->message, &consumed) &&
        !request_decode(request, &produce->message))
        return;
    for (int32_t i = 0; i < produce->message.topic_data.count; i++)
        produce->part_count += produce->message.topic_data.items[i].partition_data.count;
    produce->parts = ARENA_ARRAY(&request->arena, struct produce_part, (size_t)produce->part_count + 1);
    produce->slices = ARENA_ARRAY(&request->arena, struct produce_slice, (size_t)request->shard->broker->data_shards);
    if (produce->parts == NULL || produce->slices == NULL) {
        request_close(request);
        return;
    }
    int16_t error = produce_check_transaction(request, &produce->message);
    struct produce_part *next = produce->parts;
    for (int32_t i = 0; i < produce->message.topic_data.count; i++)
        if (!produce_admit_topic(produce, &produce->message.topic_data.items[i], error, &next)) {
            request_close(request);
            return;
        }
    if (list_empty(&produce->convert.appends) && produce->schemas == NULL) {
        if (!produce_must_verify(produce))
            produce_send(produce);
        else if (produce_ask_coordinator(produce))
            request_hold_back(request);
        else
            request_close(request);
        return;
    }
    produce->convert.done = produce_converted;
    produce->convert.arena = &request->arena;
    request_hold_back(request);
    bool has_started = produce_start_checks(produce);
    ASSERT(has_started);
}

/* ---- what can be said without the partition ---------------------------------------------------------------------- */

/* Transactional batches need a transactional id, and have one producer id and epoch. Kafka looks for the first of them
 * before it looks at anything else, and fails the whole request where it cannot read on. */
static int16_t produce_check_transaction(const struct request *request, const struct produce_request *message)
{
    int64_t producer_id = BATCH_NO_PRODUCER_ID;
    int16_t producer_epoch = -1;
    bool found = false;
    for (int32_t i = 0; i < message->topic_data.count; i++)
        for (int32_t k = 0; k < message->topic_data.items[i].partition_data.count; k++) {
            struct slice records = message->topic_data.items[i].partition_data.items[k].records.data;
            struct batch_header header;
            if (!found && batch_is_garbage(records))
                return KAFKA_ERROR_CORRUPT_MESSAGE;
            if (batch_read_header(records.data, records.length, &header) != ERR_OK || header.magic != BATCH_MAGIC ||
                header.size > records.length || !(header.attributes & BATCH_TRANSACTIONAL))
                continue;
            if (slice_is_null(message->transactional_id) ||
                (!found && authorize_denies(request, ACL_TRANSACTIONAL_ID, ACL_WRITE, message->transactional_id)))
                return KAFKA_ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
            if (found && (producer_id != header.producer_id || producer_epoch != header.producer_epoch))
                return KAFKA_ERROR_INVALID_PRODUCER_ID_MAPPING;
            producer_id = header.producer_id;
            producer_epoch = header.producer_epoch;
            found = true;
        }
    return KAFKA_ERROR_NONE;
}

static void produce_refuse(struct produce_part *part, int16_t error, const char *message)
{
    part->append.error = error;
    part->append.error_message = message;
    part->append.record_error_count = 0;
    part->append.base_offset = part->append.log_append_time_ms = part->append.log_start_offset = -1;
}

/* One batch, right or wrong. */
static bool produce_is_whole(const struct produce_part *part)
{
    return part->append.length > 0 && part->append.header.size == part->append.length;
}

/* kafka-go's Conn sends the last record's timestamp as the largest, which the header of a compressed batch reveals only
 * for up to two records. librdkafka, sarama and kafkajs use its versions too, but send the leader epoch 0. */
static bool produce_may_be_of_kafka_go(const struct produce *produce, const struct partition_append *append)
{
    int16_t version = produce->request->header.version;
    struct batch_header header;
    return (version == 3 || version == 7) && produce->part_count == 1 &&
           batch_read_header(append->records, append->length, &header) == ERR_OK && header.leader_epoch == -1 &&
           (header.attributes & BATCH_CODEC_MASK) != 0 && header.producer_id == BATCH_NO_PRODUCER_ID &&
           header.record_count > 2;
}

static bool produce_validate(struct produce *produce, const struct topic_config *config, struct produce_part *part)
{
    struct request *request = produce->request;
    if (LIKELY(!produce_may_be_of_kafka_go(produce, &part->append)))
        return partition_validate(config, io_wall_ms(request->io), &request->arena, &part->append);
    struct topic_config strict = *config;
    strict.produce_validation = CONFIG_VALIDATION_RECORDS;
    return partition_validate(&strict, io_wall_ms(request->io), &request->arena, &part->append);
}

/* Whether this broker takes batches for the partition. False: the part is refused. */
static bool produce_locate(struct produce *produce, const struct image_topic *topic, struct produce_part *part,
                           bool by_id)
{
    struct request *request = produce->request;
    const struct image_partition *partition = topic == NULL ? NULL : image_partition_at(topic, part->index);
    if (partition == NULL) {
        produce_refuse(
            part, by_id && topic == NULL ? KAFKA_ERROR_UNKNOWN_TOPIC_ID : KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION, NULL);
        return false;
    }
    part->topic_id = topic->id;
    if (produce->message.acks < -1 || produce->message.acks > 1) {
        if (partition_validate(&topic->config, io_wall_ms(request->io), &request->arena, &part->append) ||
            produce_is_whole(part))
            produce_refuse(part, KAFKA_ERROR_INVALID_REQUIRED_ACKS, "acks must be -1, 0 or 1");
        return false;
    }
    if (topic->is_internal && !slice_equal_string(request->header.client_id, "__admin_client")) {
        produce_refuse(part, KAFKA_ERROR_INVALID_TOPIC_EXCEPTION, NULL);
        return false;
    }
    if (partition->leader != request->shard->broker->node_id) {
        produce_refuse(part, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER, NULL);
        return false;
    }
    return true;
}

/* What can be said of a producer's batch without the partition. False: the part is refused. */
static bool produce_admit(struct produce *produce, const struct image_topic *topic, struct produce_part *part)
{
    struct request *request = produce->request;
    if (!produce_validate(produce, &topic->config, part))
        return false;
    if ((part->append.header.attributes & BATCH_CODEC_MASK) == CODEC_ZSTD && request->header.version < VERSION_ZSTD) {
        produce_refuse(part, KAFKA_ERROR_UNSUPPORTED_COMPRESSION_TYPE, NULL);
        return false;
    }
    if (UNLIKELY(part->append.header.base_sequence == 0) && part->append.header.producer_id >= 0)
        conn_clients_note_first_batch(request, part->append.header.producer_id);
    if (UNLIKELY(verdicts_are_needed(&topic->config)))
        produce_schemas_add(&produce->schemas, request, topic, &part->append);
    return true;
}

/* No batch of the request is appended before its jobs have ended, so one that needs none cannot overtake another. */
static void produce_convert_or_queue(struct produce *produce, struct partition_append *append)
{
    struct request *request = produce->request;
    metrics_add(&request->shard->metrics, METRIC_CONVERSIONS, 1);
    if (!produce_convert_now(&request->shard->convert_lane, request->io, append))
        list_push_back(&produce->convert.appends, &append->link);
}

/* False: no memory. */
static bool produce_admit_topic(struct produce *produce, const struct produce_request_topic_produce_data *data,
                                int16_t error, struct produce_part **next)
{
    const struct image *image = produce->request->shard->image;
    bool by_id = produce->request->header.version >= VERSION_TOPIC_ID;
    const struct image_topic *topic =
        by_id ? image_topic_by_id(image, data->topic_id) : image_topic_by_name(image, data->name);
    bool is_of_mirror = !slice_is_null(data->ringmain_mirror);
    const char *message = NULL;
    struct slice name = data->name;
    if (by_id && topic != NULL) {
        name = slice_of(arena_copy(&produce->request->arena, topic->name, topic->name_length), topic->name_length);
        if (name.data == NULL)
            return false;
    }
    if (authorize_is_on(produce->request) && error == KAFKA_ERROR_NONE && (topic != NULL || !by_id)) {
        if (authorize_denies(produce->request, ACL_TOPIC, ACL_WRITE, name) ||
            (is_of_mirror && authorize_denies(produce->request, ACL_TOPIC, ACL_ALTER_CONFIGS, name))) {
            error = KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED;
            message = is_of_mirror ? "A mirror needs Write and AlterConfigs on the topic." : NULL;
        }
    }
    struct slice named = by_id ? slice_of(data->topic_id.bytes, sizeof data->topic_id.bytes) : data->name;
    uint64_t topic_hash = hash_bytes(named.data, named.length, 0);
    for (int32_t i = 0; i < data->partition_data.count; i++) {
        const struct produce_request_partition_produce_data *wanted = &data->partition_data.items[i];
        struct produce_part *part = (*next)++;
        part->index = wanted->index;
        part->topic_hash = topic_hash;
        part->topic = name;
        part->topic_id = data->topic_id;
        part->append.done = produce_appended;
        part->append.name_client = produce_name_client;
        part->append.records = (uint8_t *)(uintptr_t)wanted->records.data.data; /* the frame is ours to write */
        part->append.length = wanted->records.data.length;
        part->append.acks = produce->message.acks;
        if (error != KAFKA_ERROR_NONE)
            produce_refuse(part, error, message);
        if (error != KAFKA_ERROR_NONE || !produce_locate(produce, topic, part, by_id))
            continue;
        if (UNLIKELY(is_of_mirror)) {
            part->admitted = produce_mirror_admit(produce->request, data->ringmain_mirror, wanted, &part->append);
            continue;
        }
        part->admitted = produce_admit(produce, topic, part);
        if (part->admitted && UNLIKELY(produce_registry_applies(produce->request, part->topic))) {
            part->admitted = produce->for_registry == NULL && !(part->append.header.attributes & BATCH_TRANSACTIONAL);
            if (part->admitted)
                produce->for_registry = &part->append;
            else
                produce_refuse(part, KAFKA_ERROR_INVALID_RECORD,
                               "The schema registry accepts no transactions, and one batch in a request.");
        }
        if (part->admitted && part->append.convert != NULL)
            produce_convert_or_queue(produce, &part->append);
    }
    return true;
}

/* ---- before it may be appended: converted, verified -------------------------------------------------------------- */

/* What comes behind a batch that was not taken for want of memory must not be taken either: a partition that does not
 * know its producer yet would let it begin in the middle. So the connection ends, and the client sends all of it again.
 */
static void produce_go_on(struct request *request)
{
    struct produce *produce = request->handler_state;
    for (int32_t i = 0; i < produce->part_count; i++)
        if (produce->parts[i].append.error == KAFKA_ERROR_KAFKA_STORAGE_ERROR) {
            request_close(request);
            return;
        }
    produce_send(produce);
}

/* False: the records need nothing more. Otherwise produce_converted runs later. */
static bool produce_start_checks(struct produce *produce)
{
    if (list_empty(&produce->convert.appends))
        return produce->schemas != NULL &&
               produce_schemas_look_up(produce->schemas, &produce->convert, produce->message.timeout_ms);
    produce_convert_start(&produce->request->shard->convert_lane, produce->request->io, &produce->convert);
    return true;
}

static void produce_converted(struct produce_convert *convert)
{
    struct produce *produce = CONTAINER_OF(convert, struct produce, convert);
    if (produce_start_checks(produce))
        return;
    if (!produce_must_verify(produce))
        request_go_on(produce->request, produce_go_on);
    else if (!produce_ask_coordinator(produce))
        request_go_on(produce->request, request_close);
}

static bool produce_is_transactional(const struct produce_part *part)
{
    return part->admitted && part->append.error == KAFKA_ERROR_NONE &&
           (part->append.header.attributes & BATCH_TRANSACTIONAL) != 0;
}

static bool produce_must_verify(const struct produce *produce)
{
    if (produce->for_registry != NULL)
        return true;
    if (!produce_verify_is_on(produce->request))
        return false;
    for (int32_t i = 0; i < produce->part_count; i++)
        if (produce_is_transactional(&produce->parts[i]))
            return true;
    return false;
}

static void produce_verified(struct produce_verify *verify)
{
    for (int32_t i = 0; i < verify->count; i++)
        if (verify->parts[i].append->error != KAFKA_ERROR_NONE)
            CONTAINER_OF(verify->parts[i].append, struct produce_part, append)->unverified = true;
    request_go_on(CONTAINER_OF(verify, struct produce, verify)->request, produce_go_on);
}

static void produce_passed_registry(struct request *request)
{
    struct produce *produce = request->handler_state;
    produce->for_registry = NULL;
    produce_converted(&produce->convert);
}

static bool produce_ask_coordinator(struct produce *produce)
{
    struct request *request = produce->request;
    struct produce_verify *verify = &produce->verify;
    if (produce->for_registry != NULL)
        return produce_registry_start(request, produce->for_registry, produce_passed_registry);
    verify->parts = ARENA_ARRAY(&request->arena, struct produce_verify_part, (size_t)produce->part_count);
    if (verify->parts == NULL)
        return false;
    for (int32_t i = 0; i < produce->part_count; i++) {
        struct produce_part *part = &produce->parts[i];
        if (!produce_is_transactional(part))
            continue;
        struct produce_verify_part *to = &verify->parts[verify->count++];
        to->on.topic_id = part->topic_id;
        to->on.index = part->index;
        to->append = &part->append;
        to->topic = part->topic;
    }
    verify->done = produce_verified;
    verify->request = request;
    verify->transactional_id = produce->message.transactional_id;
    return produce_verify_start(verify);
}

/* ---- to the owners' shards --------------------------------------------------------------------------------------- */

/* As Kafka's, the answer to a batch whose records are wrong says where the log begins; that to anything else, or to one
 * that is too large, does not. */
static bool produce_asks_partition(const struct produce_part *part)
{
    const struct partition_append *append = &part->append;
    if (append->error == KAFKA_ERROR_NONE)
        return part->admitted;
    if (part->unverified)
        return false;
    return (append->error == KAFKA_ERROR_INVALID_RECORD || append->error == KAFKA_ERROR_INVALID_TIMESTAMP ||
            append->error == KAFKA_ERROR_INVALID_PRODUCER_EPOCH || append->error == KAFKA_ERROR_UNKNOWN_SERVER_ERROR) &&
           produce_is_whole(part);
}

/* Also a batch that has been refused here, if its client will retry it. That one may not have been validated, and the
 * header of a corrupt one says nothing. False: no memory. */
static bool produce_remember(struct request *request, struct produce_part *part)
{
    struct partition_append *append = &part->append;
    if (UNLIKELY(append->error != KAFKA_ERROR_NONE) &&
        (!unacknowledged_is_retried(append->error) || append->error == KAFKA_ERROR_CORRUPT_MESSAGE ||
         batch_read_header(append->records, append->length, &append->header) != ERR_OK ||
         append->header.magic != BATCH_MAGIC))
        return true;
    struct unacknowledged_batch *batch = &part->unacknowledged;
    if (!unacknowledged_add(request, batch, part->topic_hash + (uint64_t)part->index, &append->header))
        return false;
    append->has_previous = batch->previous_sequence >= 0;
    append->previous_sequence = batch->previous_sequence;
    append->may_be_deferred = batch->may_be_deferred && append->acks == -1 && request->shard->image->broker_count > 1;
    append->deferred_epoch = batch->deferred_epoch;
    return true;
}

static void produce_add_to_slice(struct produce *produce, struct produce_part *part)
{
    int shard = shard_map_find(produce->request->shard->broker->shard_map, part->topic_id, part->index);
    struct produce_slice *slice = &produce->slices[shard];
    if (slice->last == NULL)
        slice->last = &slice->parts;
    part->slice = slice;
    *slice->last = part;
    slice->last = &part->next;
}

static void produce_send(struct produce *produce)
{
    struct request *request = produce->request;
    for (int32_t i = 0; i < produce->part_count; i++) {
        if (UNLIKELY(!produce_remember(request, &produce->parts[i]))) {
            request_close(request);
            return;
        }
        if (produce_asks_partition(&produce->parts[i]))
            produce_add_to_slice(produce, &produce->parts[i]);
    }
    io_scatter_begin(&produce->scatter, produce_finish);
    for (int i = 0; i < request->shard->broker->data_shards; i++) {
        struct produce_slice *slice = &produce->slices[i];
        if (slice->parts == NULL)
            continue;
        slice->produce = produce;
        slice->timer.fire = produce_slice_timeout;
        slice->call.run = produce_slice_run;
        io_scatter_call(&produce->scatter, request->io, i, &slice->call);
    }
    io_scatter_end(&produce->scatter, request->io);
}

/* ---- on the owner's shard ---------------------------------------------------------------------------------------- */

static void produce_slice_release(struct produce_slice *slice)
{
    if (slice->call.held == 1) /* it goes home now */
        io_timer_stop(slice->call.io, &slice->timer);
    io_call_release(&slice->call);
}

static void produce_part_done(struct produce_part *part)
{
    part->answered = true;
    produce_slice_release(part->slice);
}

/* Without memory for the timer the client waits for the flush. Each look can find the leader fenced (lead.h). */
static void produce_slice_wait(struct produce_slice *slice, const struct shard *shard)
{
    enum { LOOK_MS = 300 };
    (void)!io_timer_start(shard->io, &slice->timer, MIN(io_now_ns(shard->io) + LOOK_MS * NS_PER_MS, slice->until_ns));
}

static void produce_slice_run(struct io_call *call)
{
    struct produce_slice *slice = CONTAINER_OF(call, struct produce_slice, call);
    const struct produce_request *message = &slice->produce->message;
    struct shard *shard = broker_shard(slice->produce->request->shard->broker, call->io);
    for (struct produce_part *part = slice->parts; part != NULL; part = part->next) {
        struct partition *partition = shard_data_find(shard->data, part->topic_id, part->index);
        io_call_hold(call);
        if (partition != NULL) {
            partition_append(partition, &part->append);
            continue;
        }
        part->append.error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER; /* not yet, or not any more */
        produce_part_done(part);
    }
    int64_t timeout_ms = message->timeout_ms;
    slice->until_ns = timeout_ms < 0 ? INT64_MAX : io_now_ns(shard->io) + timeout_ms * 1000000;
    if (message->acks == -1 && call->held > 1)
        produce_slice_wait(slice, shard);
    produce_slice_release(slice);
}

static struct client_name produce_name_client(const struct partition_append *append)
{
    return request_client_name(CONTAINER_OF(append, const struct produce_part, append)->slice->produce->request);
}

static void produce_appended(struct partition_append *append)
{
    produce_part_done(CONTAINER_OF(append, struct produce_part, append));
}

static void produce_slice_timeout(struct io_timer *timer)
{
    enum { CANCEL_AGAIN_NS = 50000000 };
    struct produce_slice *slice = CONTAINER_OF(timer, struct produce_slice, timer);
    struct shard *shard = broker_shard(slice->produce->request->shard->broker, slice->call.io);
    bool is_over = io_now_ns(shard->io) >= slice->until_ns;
    io_call_hold(&slice->call); /* while its parts are walked */
    for (struct produce_part *part = slice->parts; part != NULL; part = part->next)
        if (!part->answered &&
            (is_over ? partition_cancel_append(&part->append)
                     : partition_fail_if_isolated(shard_data_find(shard->data, part->topic_id, part->index),
                                                  &part->append)))
            produce_part_done(part);
    if (is_over) /* an append that is still being written can be canceled only afterwards */
        slice->until_ns = io_now_ns(shard->io) + CANCEL_AGAIN_NS;
    produce_slice_wait(slice, shard);
    produce_slice_release(slice);
}

/* ---- home again -------------------------------------------------------------------------------------------------- */

/* Bytes and batches that were turned away, by what was wrong with them. */
static void produce_count_refused(struct metrics *metrics, const struct partition_append *append)
{
    switch (append->error) {
    case KAFKA_ERROR_MESSAGE_TOO_LARGE:
    case KAFKA_ERROR_RECORD_LIST_TOO_LARGE:
        metrics_add(metrics, METRIC_BYTES_REJECTED, append->length);
        break;
    case KAFKA_ERROR_CORRUPT_MESSAGE:
        metrics_add(metrics, METRIC_BAD_BATCHES, 1);
        break;
    case KAFKA_ERROR_INVALID_RECORD:
        metrics_add(metrics, METRIC_BAD_RECORDS, 1);
        break;
    default:
        break;
    }
    metrics_add(metrics, METRIC_PRODUCE_FAILURES, append->error != KAFKA_ERROR_NONE);
}

static void produce_note_refusal(struct produce *produce, struct refusals *refusals, const struct produce_part *part)
{
    struct refusal *refusal = refusals_add(refusals, part->append.error);
    if (refusal == NULL)
        return;
    const char *why = part->append.error_message;
    if (part->append.record_error_count > 0) /* says more than that some records are wrong */
        why = part->append.record_errors[0].message;
    refusal->reason = slice_from_string(why);
    refusal->what = refusal_topic(produce->request, produce->request->shard->image, part->topic_id, part->topic);
    refusal->partition = part->index;
    if (part->append.lacks_memory)
        refusal->setting = OUT_OF_MEMORY_SETTING;
    else if (part->append.is_of_flood && refusal->error == KAFKA_ERROR_NOT_ENOUGH_REPLICAS)
        refusal->setting = PRODUCER_BUDGET_SETTING;
    /* That error also tells a producer that the transaction coordinator has moved or is loading. */
    refusal->is_transient =
        part->append.follows_refusal || (part->unverified && refusal->error == KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    /* That is how a running mirror learns of a failover. */
    refusal->is_transient |= part->append.run != NULL && refusal->error == KAFKA_ERROR_POLICY_VIOLATION;
}

/* For the log of slow requests. A slow follower is the likelier cause, so its partition is preferred. */
static void produce_explain_wait(struct produce *produce)
{
    struct request *request = produce->request;
    const struct produce_part *blamed = NULL;
    for (int32_t i = 0; i < produce->part_count; i++)
        if (produce->parts[i].append.waits_ns > 0 && (blamed == NULL || !blamed->append.waited_for_replicas))
            blamed = &produce->parts[i];
    const struct image_topic *topic =
        blamed == NULL ? NULL : image_topic_by_id(request->shard->image, blamed->topic_id);
    if (topic != NULL)
        request->waited_for = arena_printf(&request->arena, "%s of %s-%d",
                                           blamed->append.waited_for_replicas ? "the followers" : "the fsync",
                                           topic->name, (int)blamed->index);
}

static void produce_count_traffic(struct request *request, const struct produce_part *part)
{
    const struct partition_append *append = &part->append;
    struct traffic_counts counts = {.bytes = append->length, .records = (uint32_t)append->header.record_count};
    if (UNLIKELY(append->run != NULL))
        counts = (struct traffic_counts){.bytes = append->run->total_bytes, .records = append->run->record_count};
    if (UNLIKELY(append->error != KAFKA_ERROR_NONE))
        traffic_count_error(request, part->topic_id, part->topic);
    else
        request_traffic_add(&request->traffic, &request->arena, part->topic_id, counts);
}

static void produce_count(struct produce *produce)
{
    struct request *request = produce->request;
    struct refusals refusals = {.count = 0};
    struct metrics *metrics = &request->shard->metrics;
    metrics_add(metrics, METRIC_PRODUCE_PARTS, (uint64_t)produce->part_count);
    for (int32_t i = 0; i < produce->part_count; i++) {
        const struct partition_append *append = &produce->parts[i].append;
        if (UNLIKELY(append->lacks_memory)) /* Kafka has no code for this, and every client retries that one */
            produce_refuse(&produce->parts[i], KAFKA_ERROR_REQUEST_TIMED_OUT, OUT_OF_MEMORY_MESSAGE);
        if (UNLIKELY(append->error == KAFKA_ERROR_POLICY_VIOLATION))
            produce_mirror_explain(request, produce->parts[i].topic_id, &produce->parts[i].append);
        metrics_error(metrics, API_PRODUCE, append->error, 1);
        produce_count_refused(metrics, append);
        produce_count_traffic(request, &produce->parts[i]);
        if (append->error != KAFKA_ERROR_NONE)
            produce_note_refusal(produce, &refusals, &produce->parts[i]);
        if (append->waits_ns > request->waits_ns)
            request->waits_ns = append->waits_ns;
    }
    if (request->waits_ns > 0 &&
        slow_requests_exceeds(request->shard->image->config, io_now_ns(request->io) - request->received_ns))
        produce_explain_wait(produce);
    refusals_log(request, &refusals);
}

static void produce_throttle_done(struct io_timer *timer)
{
    produce_finish(&CONTAINER_OF(timer, struct produce, throttle)->scatter);
}

/* True: the response waits. Muting alone would not slow down a client that opens a connection for each producer. */
static bool produce_throttle(struct produce *produce)
{
    struct request *request = produce->request;
    bool is_flood = false;
    for (int32_t i = 0; i < produce->part_count; i++)
        is_flood |= produce->parts[i].append.is_of_flood;
    if (LIKELY(!is_flood) || produce->throttle.fire != NULL)
        return false;
    request_mute(request, FLOOD_THROTTLE_MS);
    produce->throttle.fire = produce_throttle_done;
    int64_t until_ns = io_now_ns(request->io) + FLOOD_THROTTLE_MS * NS_PER_MS;
    return io_timer_start(request->io, &produce->throttle, until_ns) == ERR_OK;
}

static void produce_finish(struct io_scatter *scatter)
{
    struct produce *produce = CONTAINER_OF(scatter, struct produce, scatter);
    bool failed = false;
    for (int32_t i = 0; i < produce->part_count; i++)
        if (produce->parts[i].append.is_stranded) { /* after an answer it would ask this node who leads */
            request_refuse(produce->request, KAFKA_ERROR_NETWORK_EXCEPTION,
                           "this broker may no longer lead the partition; closing the connection so that the client "
                           "asks another broker");
            return;
        }
    if (UNLIKELY(produce_throttle(produce)))
        return;
    produce_count(produce);
    for (struct produce_part *part = produce->parts; part < produce->parts + produce->part_count; part++) {
        if (UNLIKELY(part->append.is_deferred))
            unacknowledged_defer(produce->request, &part->unacknowledged, part->append.leader_epoch);
        else
            unacknowledged_finish(produce->request, &part->unacknowledged, part->append.error);
    }
    if (produce->message.acks != 0) {
        produce_answer(produce);
        return;
    }
    for (int32_t i = 0; i < produce->part_count; i++)
        failed = failed || produce->parts[i].append.error != KAFKA_ERROR_NONE;
    /* Without an answer a closed connection is the only way to make the client look for the right broker. */
    if (failed)
        request_close(produce->request);
    else
        request_drop(produce->request);
}

static bool produce_fill_record_errors(struct request *request, const struct partition_append *append,
                                       partition_answer *out)
{
    int32_t count = append->record_error_count;
    if (count == 0)
        return true;
    out->record_errors.items =
        ARENA_ARRAY(&request->arena, struct produce_response_batch_index_and_error_message, (size_t)count);
    if (out->record_errors.items == NULL)
        return false;
    out->record_errors.count = count;
    for (int32_t i = 0; i < count; i++) {
        out->record_errors.items[i].batch_index = append->record_errors[i].index;
        out->record_errors.items[i].batch_index_error_message = slice_from_string(append->record_errors[i].message);
    }
    return true;
}

/* A broker with outdated metadata may know only a deleted topic of the same name. A producer would keep that topic's
 * higher leader epoch, and ignore the new topic's leader. A broker that is stopping leads no newer topic than it knows,
 * so it can always tell its producers where to go (docs/decisions/metadata-changes.md). */
static bool produce_may_name_leader(const struct request *request)
{
    if (request->header.version >= VERSION_TOPIC_ID)
        return true;
    const struct image_broker *self = image_broker_by_id(request->shard->image, request->shard->broker->node_id);
    if (self != NULL && self->in_controlled_shutdown)
        return true;
    COVERAGE_MARK(leader_hint_is_left_out);
    return false;
}

static bool produce_fill_part(struct produce *produce, const struct produce_part *part, partition_answer *out,
                              struct leader_hints *hints)
{
    const struct partition_append *append = &part->append;
    *out = (partition_answer){.index = part->index,
                              .error_code = append->error,
                              .base_offset = append->base_offset,
                              .log_append_time_ms = append->log_append_time_ms,
                              .log_start_offset = append->log_start_offset,
                              .error_message = slice_from_string(append->error_message),
                              .current_leader = {.leader_id = -1, .leader_epoch = -1}};
    if (append->error == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER && produce_may_name_leader(produce->request) &&
        !leader_hint(produce->request, part->topic_id, part->index, hints, &out->current_leader.leader_id,
                     &out->current_leader.leader_epoch))
        return false;
    return produce_fill_record_errors(produce->request, append, out);
}

static void produce_answer(struct produce *produce)
{
    struct request *request = produce->request;
    const struct produce_request *message = &produce->message;
    struct produce_response response = {0};
    struct leader_hints hints = {0};
    response.responses.items = ARENA_ARRAY(&request->arena, topic_answer, (size_t)message->topic_data.count + 1);
    bool filled = response.responses.items != NULL;
    const struct produce_part *part = produce->parts;
    for (int32_t i = 0; filled && i < message->topic_data.count; i++) {
        const struct produce_request_topic_produce_data *topic = &message->topic_data.items[i];
        int32_t count = topic->partition_data.count;
        if (count == 0) /* Kafka's answer leaves it out */
            continue;
        topic_answer *out = &response.responses.items[response.responses.count++];
        *out = (topic_answer){.name = topic->name, .topic_id = topic->topic_id};
        out->partition_responses.items = ARENA_ARRAY(&request->arena, partition_answer, (size_t)count + 1);
        out->partition_responses.count = count;
        filled = out->partition_responses.items != NULL;
        for (int32_t k = 0; filled && k < count; k++, part++)
            filled = produce_fill_part(produce, part, &out->partition_responses.items[k], &hints);
    }
    if (hints.count > 0)
        LEADER_HINTS_INTO(request, &hints, struct produce_response_node_endpoint, &response.node_endpoints);
    if (!filled)
        request_close(request);
    else if (produce_codec_encode(request->header.version, &response, &request->out))
        request_done(request);
    else
        request_answer(request, &response);
}
