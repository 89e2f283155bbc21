#include "net/broker/share/dead_letter_produce.h"

#include "core/wire/error.h"
#include "core/wire/schema/data/produce.h"

enum { ACKS_ALL = -1, TIMEOUT_MS = 25000 /* below the sender's own */, IN_FLIGHT_MAX = 16 };

static void dead_letter_produce_back(struct io_call *call)
{
    struct dead_letter_produce *produce = CONTAINER_OF(call, struct dead_letter_produce, _call);
    produce->done(produce);
}

static void dead_letter_produce_call(struct share_shard *shard, struct dead_letter_produce *produce,
                                     void (*run)(struct io_call *call))
{
    produce->_service = shard->service;
    produce->_call = (struct io_call){.run = run, .back = dead_letter_produce_back};
    io_call_start(shard->shard->io, io_control_shard(shard->shard->io), &produce->_call);
}

static void dead_letter_produce_run(struct io_call *call)
{
    struct dead_letter_produce *produce = CONTAINER_OF(call, struct dead_letter_produce, _call);
    struct share_service *service = produce->_service;
    const struct image *image = broker_control(service->broker)->image;
    produce->error = KAFKA_ERROR_LEADER_NOT_AVAILABLE;
    if (!broker_sender_add(&service->dead_letters, image, produce->leader, &produce->_link))
        io_call_release(call);
}

void dead_letter_produce_start(struct share_shard *shard, struct dead_letter_produce *produce)
{
    dead_letter_produce_call(shard, produce, dead_letter_produce_run);
}

static const void *dead_letter_produce_build(struct broker_queue *queue)
{
    struct list *link = list_pop_front(&queue->waiting);
    const struct dead_letter_produce *produce = CONTAINER_OF(link, struct dead_letter_produce, _link);
    struct {
        struct produce_request request;
        struct produce_request_topic_produce_data topic;
        struct produce_request_partition_produce_data partition;
    } *message = arena_alloc(&queue->arena, sizeof *message);
    list_push_back(&queue->sent, link);
    if (message == NULL)
        return NULL;
    message->partition.index = produce->partition;
    message->partition.records.data = produce->records;
    message->topic = (struct produce_request_topic_produce_data){
        .name = produce->topic, .topic_id = produce->topic_id, .partition_data = {&message->partition, 1}};
    message->request =
        (struct produce_request){.acks = ACKS_ALL, .timeout_ms = TIMEOUT_MS, .topic_data = {&message->topic, 1}};
    return &message->request;
}

static void dead_letter_produce_responded(struct broker_queue *queue, enum err err)
{
    struct produce_response response;
    int16_t error = KAFKA_ERROR_NETWORK_EXCEPTION;
    if (err == ERR_OK && peer_decode(&queue->call.got, &response) == ERR_OK && response.responses.count == 1 &&
        response.responses.items[0].partition_responses.count == 1)
        error = response.responses.items[0].partition_responses.items[0].error_code;
    for (struct list *link; (link = list_pop_front(&queue->sent)) != NULL;) {
        struct dead_letter_produce *produce = CONTAINER_OF(link, struct dead_letter_produce, _link);
        produce->error = error;
        io_call_release(&produce->_call);
    }
}

static void dead_letter_produce_run_creation(struct io_call *call)
{
    struct dead_letter_produce *produce = CONTAINER_OF(call, struct dead_letter_produce, _call);
    share_service_create_queue(produce->_service, produce->topic);
    io_call_release(call);
}

void dead_letter_produce_create_topic(struct share_shard *shard, struct dead_letter_produce *produce)
{
    dead_letter_produce_call(shard, produce, dead_letter_produce_run_creation);
}

void dead_letter_produce_init(struct share_service *service)
{
    struct broker *broker = service->broker;
    service->dead_letters = (struct broker_sender){.api_key = API_PRODUCE,
                                                   .in_flight_max = IN_FLIGHT_MAX,
                                                   .connects_locally = true,
                                                   .build = dead_letter_produce_build,
                                                   .responded = dead_letter_produce_responded};
    broker_sender_init(&service->dead_letters, broker_control(broker)->io, broker->node_id, &broker->to_brokers);
}
