/*   end of the iteration: producer_advance -> for each partition: recover or expire, then send what is ready
 *   a response:           producer_request_done -> complete its batches, or keep their errors for the recovery
 */
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/client/produce/producer_internal.h"
#include "net/client/produce/transaction.h"

enum {
    PRODUCER_IN_FLIGHT_MAX = 5, /* a broker remembers the last five batches of a producer */
    PRODUCER_REQUEST_BYTES = 1 << 20,
    PRODUCER_REQUEST_ARENA_BYTES = 16 << 20,
    PRODUCER_NAMES_VERSION = 12, /* later versions of Produce have topic ids instead */
};

/* A broker without state of a producer accepts any sequence, so batches could overtake one that failed. They are sent
 * ahead only while the last acknowledgment is so recent that the state cannot have expired. */
static const int64_t producer_state_trusted_ns = 10 * NS_PER_SECOND;

/* With acks=0 no response says that the leader has changed, and the old one drops all records until Metadata does. */
static const int64_t producer_unconfirmed_leader_ns = NS_PER_SECOND;

struct producer_request {
    struct list link;
    struct producer *producer;
    int32_t node;
    bool is_sent;
    size_t bytes;
    int32_t batch_count;
    struct list batches; /* those of one topic are adjacent */
    struct produce_request message;
    struct arena arena;
    struct network_call call;
};

static void producer_request_done(struct network_call *call);

static struct producer_batch *producer_batch_in_request(struct list *link)
{
    return CONTAINER_OF(link, struct producer_batch, request_link);
}

bool producer_error_is_about_records(int16_t code)
{
    return code == KAFKA_ERROR_MESSAGE_TOO_LARGE || code == KAFKA_ERROR_RECORD_LIST_TOO_LARGE ||
           code == KAFKA_ERROR_INVALID_RECORD || code == KAFKA_ERROR_INVALID_TIMESTAMP;
}

static bool producer_error_is_about_sequence(int16_t code)
{
    return code == KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER || code == KAFKA_ERROR_UNKNOWN_PRODUCER_ID;
}

/* ---- recovery ---- */

static void producer_partition_pause(struct producer_partition *partition)
{
    int64_t now_ns = io_now_ns(partition->topic->producer->io);
    partition->retry_ns = now_ns + PRODUCER_RETRY_NS;
    if (partition->failing_since_ns == 0)
        partition->failing_since_ns = now_ns;
}

/* None of the queued batches is in the log, so they may get other sequences. */
static void producer_partition_forget_sequences(struct producer_partition *partition)
{
    LIST_EACH (it, &partition->batches) {
        producer_batch_of(it)->encoded = SLICE_NULL;
        producer_batch_of(it)->may_be_stored = false;
    }
}

/* Gives up the oldest batch. If it may be in the log, so may those that were sent after it: they fail too, since they
 * would be duplicates under another sequence. */
static void producer_partition_drop_oldest(struct producer_partition *partition, const struct producer_failure *failure)
{
    struct producer_batch *oldest = producer_batch_of(partition->batches.next);
    if (oldest->may_be_stored) {
        partition->needs_new_id = true;
        while (oldest->link.next != &partition->batches &&
               !slice_is_null(producer_batch_of(oldest->link.next)->encoded) &&
               !partition->topic->producer->options.stops_at_failure)
            producer_batch_fail(producer_batch_of(oldest->link.next), failure);
    } else if (!slice_is_null(oldest->encoded)) {
        partition->next_sequence = oldest->sequence;
    }
    producer_batch_fail(oldest, failure);
    if (!partition->is_stopped)
        producer_partition_forget_sequences(partition);
}

static void producer_partition_split_oldest(struct producer_partition *partition)
{
    struct producer_batch *oldest = producer_batch_of(partition->batches.next);
    struct producer_topic *topic = partition->topic;
    int16_t code = oldest->failure.code;
    if (code == KAFKA_ERROR_MESSAGE_TOO_LARGE || code == KAFKA_ERROR_RECORD_LIST_TOO_LARGE)
        topic->batch_max_bytes = MIN(topic->batch_max_bytes, oldest->builder.length / 2);
    partition->next_sequence = oldest->sequence;
    producer_partition_forget_sequences(partition);
    producer_batch_split(oldest);
}

/* All requests of the partition have returned, and one of them with an error. */
static void producer_partition_recover(struct producer_partition *partition)
{
    struct producer *producer = partition->topic->producer;
    struct producer_batch *oldest = producer_batch_of(partition->batches.next);
    int16_t code = oldest->failure.code;
    partition->is_recovering = false;
    if (producer_error_is_about_records(code) && oldest->builder.count > 1 && !oldest->may_be_stored) {
        producer_partition_split_oldest(partition);
    } else if (producer_error_is_about_sequence(code) && producer->options.transaction == NULL) {
        partition->needs_new_id = true; /* the log has lost records, or the topic is a new one of the same name */
        producer_partition_forget_sequences(partition);
        producer_partition_pause(partition);
    } else if (kafka_error_retriable(code)) {
        producer_report_retry(producer, &oldest->failure);
        producer_topic_refresh(partition->topic);
        producer_partition_pause(partition);
    } else if (code != KAFKA_ERROR_NONE) {
        producer_partition_drop_oldest(partition, &oldest->failure);
    }
}

/* Whether the partition has a producer id, or needs none. It takes a new one only while no batch has a sequence. */
static bool producer_partition_has_id(struct producer_partition *partition)
{
    struct producer *producer = partition->topic->producer;
    const struct transaction *transaction = producer->options.transaction;
    int64_t id = transaction == NULL ? producer->producer_id : transaction->producer_id;
    int16_t epoch = transaction == NULL ? producer->producer_epoch : transaction->producer_epoch;
    bool is_current = partition->producer_id == id && partition->producer_epoch == epoch;
    if (transaction == NULL && !producer->options.is_idempotent) {
        id = BATCH_NO_PRODUCER_ID;
        epoch = -1;
    } else if (transaction == NULL && partition->producer_id != BATCH_NO_PRODUCER_ID && !partition->needs_new_id) {
        return true;
    } else if (is_current) {
        return transaction != NULL;
    }
    partition->producer_id = id;
    partition->producer_epoch = epoch;
    partition->next_sequence = 0;
    partition->acknowledged_ns = 0;
    partition->needs_new_id = false;
    return true;
}

/* Why nothing of the partition can be sent now. NULL: something can. */
static const struct producer_failure *producer_partition_obstacle(struct producer_partition *partition)
{
    static const struct producer_failure no_leader = {.code = KAFKA_ERROR_LEADER_NOT_AVAILABLE};
    static const struct producer_failure no_id = {.code = KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS};
    static const struct producer_failure stopped = {.code = KAFKA_ERROR_OPERATION_NOT_ATTEMPTED};
    struct producer_topic *topic = partition->topic;
    struct producer *producer = topic->producer;
    if (partition->is_stopped)
        return &stopped;
    if (partition->leader < 0) {
        producer_topic_refresh(topic);
        return topic->failure.code != KAFKA_ERROR_NONE ? &topic->failure : &no_leader;
    }
    if (producer_partition_has_id(partition))
        return NULL;
    producer_request_id(producer);
    return producer->id_failure.code != KAFKA_ERROR_NONE ? &producer->id_failure : &no_id;
}

static bool producer_partition_is_overdue(const struct producer_partition *partition)
{
    const struct producer *producer = partition->topic->producer;
    int64_t since_ns = partition->failing_since_ns != 0 ? partition->failing_since_ns : partition->blocked_since_ns;
    int64_t due_ns = io_now_ns(producer->io) - producer->network->timeout_ms * NS_PER_MS;
    return since_ns != 0 && since_ns <= due_ns && producer_batch_of(partition->batches.next)->queued_ns <= due_ns;
}

/* With nothing in flight: fails what cannot be delivered. True: the oldest batch that is left can be sent now. */
static bool producer_partition_prepare(struct producer_partition *partition)
{
    static const struct producer_failure timed_out = {.code = KAFKA_ERROR_REQUEST_TIMED_OUT};
    int64_t now_ns = io_now_ns(partition->topic->producer->io);
    if (partition->is_recovering && !list_empty(&partition->batches))
        producer_partition_recover(partition);
    while (!list_empty(&partition->batches)) {
        const struct producer_batch *oldest = producer_batch_of(partition->batches.next);
        if (partition->topic->producer->options.lingers && !oldest->is_closed)
            return false;
        const struct producer_failure *last = &oldest->failure;
        const struct producer_failure *obstacle = producer_partition_obstacle(partition);
        if (obstacle == NULL || partition->blocked_since_ns == 0)
            partition->blocked_since_ns = obstacle == NULL ? 0 : now_ns;
        bool is_final = obstacle != NULL && !kafka_error_retriable(obstacle->code);
        /* Connecting to a leader that has vanished takes seconds, so the retry waits for the new metadata. */
        bool awaits_leader = last->err != ERR_OK && network_is_in_flight(&partition->topic->metadata);
        if (!is_final && !producer_partition_is_overdue(partition))
            return obstacle == NULL && now_ns >= partition->retry_ns && !awaits_leader;
        if (obstacle == NULL)
            obstacle = last->code != KAFKA_ERROR_NONE ? last : &timed_out;
        producer_partition_drop_oldest(partition, obstacle);
    }
    return false;
}

/* ---- sending ---- */

/* The oldest batch that is not in flight, if it is due. */
static struct producer_batch *producer_partition_next(struct producer_partition *partition)
{
    const struct producer *producer = partition->topic->producer;
    struct list *it = partition->batches.next;
    if (partition->in_flight_count == 0)
        return producer_batch_of(it);
    bool is_trusted = partition->producer_id == BATCH_NO_PRODUCER_ID ||
                      (partition->acknowledged_ns != 0 &&
                       io_now_ns(producer->io) - partition->acknowledged_ns < producer_state_trusted_ns);
    if (!is_trusted || partition->is_recovering || partition->sent_to != partition->leader ||
        partition->in_flight_count == PRODUCER_IN_FLIGHT_MAX)
        return NULL;
    while (it != &partition->batches && producer_batch_of(it)->request != NULL)
        it = it->next;
    return it != &partition->batches && producer_batch_of(it)->is_closed ? producer_batch_of(it) : NULL;
}

/* The request that is being built for the broker. NULL: it has to wait. */
static struct producer_request *producer_request_for(struct producer *producer, int32_t node, size_t bytes)
{
    int count = 0;
    LIST_EACH_ENTRY (struct producer_request, request, &producer->requests, link) {
        if (request->node == node && !request->is_sent)
            return request->batch_count == 0 || request->bytes + bytes <= PRODUCER_REQUEST_BYTES ? request : NULL;
        count += request->node == node;
    }
    struct producer_request *request =
        count >= PRODUCER_IN_FLIGHT_MAX ? NULL : MEM_NEW(producer->mem, struct producer_request);
    if (request == NULL)
        return NULL;
    request->producer = producer;
    request->node = node;
    request->call.done = producer_request_done;
    request->call.version_max = PRODUCER_NAMES_VERSION;
    list_init(&request->batches);
    arena_init(&request->arena, producer->mem, PRODUCER_REQUEST_ARENA_BYTES);
    list_push_back(&producer->requests, &request->link);
    return request;
}

/* Takes the batch out of its request. It stays queued. */
static void producer_batch_return(struct producer_batch *batch)
{
    list_remove(&batch->request_link);
    batch->request = NULL;
    batch->partition->in_flight_count--;
}

static void producer_request_free(struct producer_request *request)
{
    list_remove(&request->link);
    network_release(&request->call);
    arena_fini(&request->arena);
    MEM_DELETE(request->producer->mem, request);
}

/* False: the batch cannot be sent, and the recovery of its partition deals with it. */
static bool producer_batch_prepare(struct producer_batch *batch)
{
    struct producer_partition *partition = batch->partition;
    struct producer_topic *topic = partition->topic;
    struct producer *producer = topic->producer;
    if (!batch->is_closed && topic->sticky == partition->index)
        producer_topic_rotate(topic);
    producer_failure_clear(producer, &batch->failure);
    enum err err = slice_is_null(batch->encoded) ? producer_batch_encode(batch) : ERR_OK;
    if (err != ERR_OK)
        batch->failure = (struct producer_failure){.code = KAFKA_ERROR_UNKNOWN_SERVER_ERROR, .err = err};
    else if (producer->options.acks == 0 && topic->limit_bytes > 0 && batch->encoded.length > topic->limit_bytes)
        batch->failure.code = KAFKA_ERROR_MESSAGE_TOO_LARGE; /* no response would say it */
    else
        return true;
    partition->is_recovering = true;
    io_at_turn_end(producer->io, &producer->hook);
    return false;
}

/* Adds at most one batch to its leader's request. */
static bool producer_partition_offer(struct producer_partition *partition)
{
    if (partition->in_flight_count == 0 && !producer_partition_prepare(partition))
        return false;
    struct producer_batch *batch = producer_partition_next(partition);
    struct producer_request *request =
        batch == NULL ? NULL
                      : producer_request_for(partition->topic->producer, partition->leader, batch->builder.length);
    if (request == NULL || !producer_batch_prepare(batch))
        return false;
    batch->request = request;
    list_push_back(&request->batches, &batch->request_link);
    request->batch_count++;
    request->bytes += batch->encoded.length;
    partition->in_flight_count++;
    partition->sent_to = partition->leader;
    return true;
}

/* Partitions that have sent move to the back, so that the others get the next request. */
static bool producer_topic_offer(struct producer_topic *topic)
{
    struct list served;
    list_init(&served);
    LIST_EACH_ENTRY (struct producer_partition, partition, &topic->active_partitions, active_link) {
        bool has_sent = producer_partition_offer(partition);
        if (has_sent || list_empty(&partition->batches))
            list_remove(&partition->active_link);
        if (has_sent)
            list_push_back(&served, &partition->active_link);
    }
    bool has_sent = !list_empty(&served);
    list_splice(&topic->active_partitions, &served);
    return has_sent;
}

static enum err producer_request_send(struct producer_request *request)
{
    struct producer *producer = request->producer;
    struct produce_request *message = &request->message;
    size_t count = (size_t)request->batch_count;
    struct produce_request_topic_produce_data *topics =
        ARENA_ARRAY(&request->arena, struct produce_request_topic_produce_data, count);
    struct produce_request_partition_produce_data *partitions =
        ARENA_ARRAY(&request->arena, struct produce_request_partition_produce_data, count);
    if (topics == NULL || partitions == NULL)
        return ERR_NO_MEMORY;
    *message = (struct produce_request){
        .transactional_id = producer->options.transaction == NULL ? SLICE_NULL : producer->options.transaction->id,
        .acks = producer->options.acks,
        .timeout_ms = producer->network->timeout_ms,
        .topic_data.items = topics};
    const struct producer_topic *current = NULL;
    LIST_EACH (it, &request->batches) {
        const struct producer_batch *batch = producer_batch_in_request(it);
        if (batch->partition->topic != current) {
            current = batch->partition->topic;
            topics[message->topic_data.count].name = current->name;
            topics[message->topic_data.count++].partition_data.items = partitions;
        }
        topics[message->topic_data.count - 1].partition_data.count++;
        partitions->index = batch->partition->index;
        partitions++->records.data = batch->encoded;
    }
    request->is_sent = true;
    return network_send(&producer->channel, &request->call, request->node, API_PRODUCE, message);
}

static void producer_send_requests(struct producer *producer)
{
    LIST_EACH_ENTRY (struct producer_request, request, &producer->requests, link) {
        if (request->is_sent)
            continue;
        if (request->batch_count == 0) {
            producer_request_free(request);
        } else if (producer_request_send(request) != ERR_OK) {
            request->call.err = ERR_NO_MEMORY;
            producer_request_done(&request->call);
        }
    }
}

void producer_advance(struct io_hook *hook)
{
    struct producer *producer = CONTAINER_OF(hook, struct producer, hook);
    for (bool has_sent = true; has_sent;) {
        struct list served;
        list_init(&served);
        LIST_EACH_ENTRY (struct producer_topic, topic, &producer->active_topics, active_link) {
            bool is_served = producer_topic_offer(topic);
            if (is_served || list_empty(&topic->active_partitions))
                list_remove(&topic->active_link);
            if (is_served)
                list_push_back(&served, &topic->active_link);
        }
        has_sent = !list_empty(&served);
        list_splice(&producer->active_topics, &served);
        producer_send_requests(producer);
    }
    bool needs_timer = !list_empty(&producer->active_topics) && !io_timer_running(&producer->retry);
    if (needs_timer &&
        io_timer_start(producer->io, &producer->retry, io_now_ns(producer->io) + PRODUCER_RETRY_NS) != ERR_OK)
        io_at_turn_end(producer->io, hook);
}

/* ---- responses ---- */

static void producer_batch_acknowledge(struct producer_batch *batch, int64_t base_offset, int64_t append_time_ms)
{
    struct producer_partition *partition = batch->partition;
    producer_batch_return(batch);
    partition->acknowledged_ns = io_now_ns(partition->topic->producer->io);
    partition->failing_since_ns = 0;
    producer_batch_succeed(batch, base_offset, append_time_ms);
}

static void producer_batch_note_rejections(struct producer_batch *batch,
                                           const struct produce_response_partition_produce_response *result)
{
    struct producer *producer = batch->partition->topic->producer;
    if (!producer_error_is_about_records(result->error_code))
        return;
    for (int32_t i = 0; i < result->record_errors.count; i++) {
        const struct produce_response_batch_index_and_error_message *error = &result->record_errors.items[i];
        if (error->batch_index < 0 || error->batch_index >= batch->builder.count)
            continue;
        if (!batch->has_rejected_entries && error->batch_index_error_message.length > 0)
            producer_failure_set(producer, &batch->failure, result->error_code, error->batch_index_error_message);
        if (producer->options.stops_at_failure) /* it needs only the reason, and sends no later record */
            return;
        batch->entries[error->batch_index].is_rejected = true;
        batch->has_rejected_entries = true;
    }
}

static void producer_batch_handle_response(struct producer_batch *batch,
                                           const struct produce_response_partition_produce_response *result)
{
    int16_t code = result->error_code;
    if (code == KAFKA_ERROR_NONE || code == KAFKA_ERROR_DUPLICATE_SEQUENCE_NUMBER) {
        producer_batch_acknowledge(batch, code == KAFKA_ERROR_NONE ? result->base_offset : -1,
                                   result->log_append_time_ms);
        return;
    }
    producer_batch_return(batch);
    batch->partition->is_recovering = true;
    /* A leader that is replaced while it waits for its followers also says NOT_LEADER_OR_FOLLOWER. Records that fail
     * validation have failed it in every attempt. */
    batch->may_be_stored |= code == KAFKA_ERROR_REQUEST_TIMED_OUT || code == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER ||
                            code == KAFKA_ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
                            code == KAFKA_ERROR_KAFKA_STORAGE_ERROR || code == KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    batch->may_be_stored &= !producer_error_is_about_records(code);
    producer_failure_set(batch->partition->topic->producer, &batch->failure, code, result->error_message);
    producer_batch_note_rejections(batch, result);
}

static void producer_request_take_topic(struct producer_request *request,
                                        const struct produce_response_topic_produce_response *results)
{
    const struct producer_topic *topic = producer_topic_named(request->producer, results->name);
    for (int32_t i = 0; topic != NULL && i < results->partition_responses.count; i++) {
        const struct produce_response_partition_produce_response *result = &results->partition_responses.items[i];
        if (result->index < 0 || result->index >= topic->partition_count)
            continue;
        struct list *batches = &topic->partitions[result->index]->batches, *it = batches->next;
        while (it != batches && producer_batch_of(it)->request != request)
            it = it->next;
        if (it != batches)
            producer_batch_handle_response(producer_batch_of(it), result);
    }
}

static void producer_request_done(struct network_call *call)
{
    struct producer_request *request = CONTAINER_OF(call, struct producer_request, call);
    struct producer *producer = request->producer;
    const struct produce_response *response = call->response;
    for (int32_t i = 0; response != NULL && i < response->responses.count; i++)
        producer_request_take_topic(request, &response->responses.items[i]);
    while (!list_empty(&request->batches)) {
        struct producer_batch *batch = producer_batch_in_request(request->batches.next);
        if (call->err == ERR_OK && response == NULL) { /* acks=0 */
            if (io_now_ns(producer->io) - batch->partition->topic->refreshed_ns > producer_unconfirmed_leader_ns)
                producer_topic_refresh(batch->partition->topic);
            producer_batch_acknowledge(batch, -1, -1);
            continue;
        }
        producer_batch_return(batch);
        batch->partition->is_recovering = true;
        batch->may_be_stored |= call->was_sent;
        if (call->err == ERR_OK)
            producer_failure_set(producer, &batch->failure, KAFKA_ERROR_UNKNOWN_SERVER_ERROR,
                                 SLICE_LITERAL("The response does not mention the partition."));
        else
            producer_failure_of_call(producer, &batch->failure, call);
    }
    producer_request_free(request);
    io_at_turn_end(producer->io, &producer->hook);
}

void producer_drop_requests(struct producer *producer)
{
    while (!list_empty(&producer->requests)) {
        struct producer_request *request = CONTAINER_OF(producer->requests.next, struct producer_request, link);
        while (!list_empty(&request->batches))
            producer_batch_return(producer_batch_in_request(request->batches.next));
        producer_request_free(request);
    }
}
