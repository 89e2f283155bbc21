/* An idempotent producer with acks=all and linger.ms=0. As in Kafka's Java client, a broker has at most five requests
 * in flight, and a request has one batch for each partition with waiting records.
 *
 * A value begins with the time at which it was due. The rest is zeros, which the model of a drive does not store. */
#include "bench/tail/tail.h"
#include "core/wire/api.h"
#include "core/wire/batch.h"
#include "core/wire/error.h"

#include <poll.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { PRODUCE_VERSION = 7, INIT_VERSION = 1, IN_FLIGHT_MAX = 5, REQUEST_MAX_BYTES = 1 << 20, TIMEOUT_MS = 120000 };
enum { FILL_RECORDS_MIN = 64, FILL_BATCHES_MIN = 8, RETRY_US = 20000 };

struct tail_record {
    struct tail_record *next;
    int64_t due_ns;
};

struct tail_queue {
    struct tail_record *first, *last;
    int32_t sequence;
};

struct tail_sender {
    struct tail_link link;
    struct tail_record *in_flight[IN_FLIGHT_MAX]; /* the records of request i are at i % IN_FLIGHT_MAX */
    int64_t waiting_count, request_count, response_count;
    int last_partition;
};

struct tail_producer {
    const struct tail_topic *topic;
    struct tail_load load;
    struct prng prng;
    int64_t id, key_count, queued_count, acknowledged_count, next_ns;
    bool is_ending;
    struct tail_queue *queues; /* by partition */
    struct tail_sender senders[TAIL_BROKERS_MAX];
    struct produce_request_partition_produce_data *batches;
    uint8_t *value, data[2 * REQUEST_MAX_BYTES];
};

int64_t tail_producer_id(const struct tail_broker *broker)
{
    struct init_producer_id_request request;
    struct init_producer_id_response response;
    struct tail_link link;
    tail_link_open(&link, broker);
    WIRE_DEFAULTS(init_producer_id_request_schema, &request);
    request.transactional_id = SLICE_NULL;
    for (;;) {
        tail_link_send(&link, API_INIT_PRODUCER_ID, &init_producer_id_request_schema, INIT_VERSION, &request);
        tail_link_receive(&link, &init_producer_id_response_schema, INIT_VERSION, &response);
        if (response.error_code != KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS)
            break;
        usleep(RETRY_US);
    }
    tail_require_success("InitProducerId", response.error_code);
    return response.producer_id;
}

static struct tail_sender *tail_producer_sender(struct tail_producer *producer, int64_t partition)
{
    return &producer->senders[producer->topic->partitions[partition].leader - producer->topic->brokers];
}

static void tail_producer_queue(struct tail_producer *producer, int64_t partition)
{
    struct tail_queue *queue = &producer->queues[partition];
    struct tail_record *record = load_alloc(sizeof *record);
    record->due_ns = producer->next_ns;
    if (queue->first == NULL)
        queue->first = record;
    else
        queue->last->next = record;
    queue->last = record;
    tail_producer_sender(producer, partition)->waiting_count++;
    producer->queued_count++;
}

static void tail_producer_queue_due(struct tail_producer *producer)
{
    while (!producer->is_ending && producer->next_ns <= load_now_ns()) {
        tail_producer_queue(producer, prng_between(&producer->prng, 0, producer->topic->partition_count - 1));
        producer->next_ns += tail_interval_ns(&producer->prng, producer->load.rate);
    }
}

static void tail_producer_queue_fill(struct tail_producer *producer)
{
    int batch_records = producer->load.batch_records;
    int window = MAX(FILL_RECORDS_MIN, FILL_BATCHES_MIN * batch_records);
    while (!producer->is_ending && producer->queued_count - producer->acknowledged_count < window) {
        tail_producer_queue(producer, producer->queued_count / batch_records % producer->topic->partition_count);
        producer->is_ending = producer->queued_count == producer->load.record_count;
    }
}

/* Moves the records of one batch from the queue to the sender's next request. */
static struct slice tail_producer_batch(struct tail_producer *producer, struct tail_sender *sender,
                                        struct tail_queue *queue, uint8_t *to)
{
    struct tail_record **in_flight = &sender->in_flight[sender->request_count % IN_FLIGHT_MAX];
    const struct batch_header header = {.producer_id = producer->id, .base_sequence = queue->sequence};
    struct batch_builder builder;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    batch_builder_init(&builder, to, REQUEST_MAX_BYTES);
    while (queue->first != NULL && builder.count < producer->load.batch_records) {
        struct tail_record *record = queue->first;
        uint8_t key[sizeof(int32_t)];
        put_i32(key, (int32_t)prng_between(&producer->prng, 0, producer->key_count));
        put_i64(producer->value, record->due_ns);
        if (!batch_builder_add(&builder, now.tv_sec * 1000 + now.tv_nsec / NS_PER_MS, slice_of(key, sizeof key),
                               slice_of(producer->value, (size_t)producer->load.record_bytes), SLICE_NULL, 0))
            load_fail("A batch is larger than a request");
        queue->first = record->next;
        record->next = *in_flight;
        *in_flight = record;
    }
    queue->sequence += builder.count;
    sender->waiting_count -= builder.count;
    return batch_builder_finish(&builder, &header);
}

static void tail_producer_send(struct tail_producer *producer, struct tail_sender *sender)
{
    struct produce_request_topic_produce_data data = {.name = producer->topic->name,
                                                      .partition_data = {producer->batches, 0}};
    const struct produce_request request = {.acks = -1, .timeout_ms = TIMEOUT_MS, .topic_data = {&data, 1}};
    size_t length = 0;
    for (int i = 0; i < producer->topic->partition_count && length < REQUEST_MAX_BYTES; i++) {
        int partition = sender->last_partition = (sender->last_partition + 1) % producer->topic->partition_count;
        if (producer->queues[partition].first == NULL || tail_producer_sender(producer, partition) != sender)
            continue;
        struct slice batch =
            tail_producer_batch(producer, sender, &producer->queues[partition], producer->data + length);
        producer->batches[data.partition_data.count++] =
            (struct produce_request_partition_produce_data){.index = partition, .records.data = batch};
        length += batch.length;
    }
    tail_link_send(&sender->link, API_PRODUCE, &produce_request_schema, PRODUCE_VERSION, &request);
    sender->request_count++;
}

static void tail_producer_receive(struct tail_producer *producer, struct tail_sender *sender)
{
    struct tail_record **in_flight = &sender->in_flight[sender->response_count++ % IN_FLIGHT_MAX];
    struct produce_response response;
    tail_link_receive(&sender->link, &produce_response_schema, PRODUCE_VERSION, &response);
    for (int32_t i = 0; i < response.responses.count; i++)
        for (int32_t j = 0; j < response.responses.items[i].partition_responses.count; j++)
            tail_require_success("Produce", response.responses.items[i].partition_responses.items[j].error_code);
    while (*in_flight != NULL) {
        struct tail_record *record = *in_flight;
        *in_flight = record->next;
        tail_sample(TAIL_ACK, record->due_ns);
        producer->acknowledged_count++;
        free(record);
    }
}

/* Waits for a response, for the next record that is due, or for the end of the standard input. */
static void tail_producer_wait(struct tail_producer *producer)
{
    bool is_pacing = producer->load.rate > 0 && !producer->is_ending;
    struct pollfd polled[1 + TAIL_BROKERS_MAX] = {{.fd = is_pacing ? STDIN_FILENO : -1, .events = POLLIN}};
    for (int i = 0; i < producer->topic->broker_count; i++)
        polled[1 + i] = (struct pollfd){.fd = producer->senders[i].link.fd, .events = POLLIN};
    int64_t now_ns = load_now_ns(), wait_ns = MAX(producer->next_ns - now_ns, 0);
    const struct timespec wait = {wait_ns / NS_PER_SECOND, wait_ns % NS_PER_SECOND};
    ppoll(polled, 1 + (nfds_t)producer->topic->broker_count, is_pacing ? &wait : NULL, NULL);
    for (int i = 0; i < producer->topic->broker_count; i++)
        if (polled[1 + i].revents != 0)
            tail_producer_receive(producer, &producer->senders[i]);
    if (polled[0].revents != 0) {
        tail_producer_queue_due(producer); /* A send may have blocked, and the records of that time count too. */
        producer->is_ending = true;
    }
}

int64_t tail_produce(const struct tail_topic *topic, const struct tail_load *load, int64_t producer_id)
{
    static struct tail_producer producer;
    producer.topic = topic;
    producer.load = *load;
    producer.id = producer_id;
    producer.key_count = load->record_count / topic->partition_count * 3 / 2; /* Compaction keeps 73 % of a fill. */
    producer.queues = load_alloc(sizeof *producer.queues * (size_t)topic->partition_count);
    producer.batches = load_alloc(sizeof *producer.batches * (size_t)topic->partition_count);
    producer.value = load_alloc((size_t)load->record_bytes);
    for (int i = 0; i < topic->broker_count; i++)
        tail_link_open(&producer.senders[i].link, &topic->brokers[i]);
    producer.next_ns = load_now_ns();
    prng_seed(&producer.prng, (uint64_t)producer.next_ns);
    while (!producer.is_ending || producer.acknowledged_count < producer.queued_count) {
        if (load->rate > 0)
            tail_producer_queue_due(&producer);
        else
            tail_producer_queue_fill(&producer);
        for (struct tail_sender *sender = producer.senders; sender < producer.senders + topic->broker_count; sender++)
            while (sender->waiting_count > 0 && sender->request_count - sender->response_count < IN_FLIGHT_MAX)
                tail_producer_send(&producer, sender);
        tail_producer_wait(&producer);
    }
    return producer.acknowledged_count;
}
