#include "net/broker/txn_verifier.h"

#include "core/controller/controller.h"
#include "core/coordinator/txns.h"
#include "core/wire/error.h"
#include "net/broker/control.h"

#include <stdlib.h>

enum { FIRST_OF_BROKERS = 4, ASKS_AT_ONCE = 64 };

typedef struct add_partitions_to_txn_request_add_partitions_to_txn_transaction asked_transaction;
typedef struct add_partitions_to_txn_response_add_partitions_to_txn_result transaction_result;
typedef struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result topic_result;

static struct txn_ask *ask_of(struct list *link)
{
    return CONTAINER_OF(link, struct txn_ask, _link);
}

static void ask_refuse(struct txn_ask *ask, int32_t index, int16_t error)
{
    bool is_same = ask->_refused == 0 || (ask->_refused > 0 && ask->_refusal == error);
    ask->_refusal = error;
    ask->_refused = is_same ? ask->_refused + 1 : -1;
    if (ask->refused != NULL)
        ask->refused(ask, index, error);
}

static void ask_finish(struct txn_ask *ask, int16_t error)
{
    ask->error = error == KAFKA_ERROR_NONE && ask->_refused == ask->count ? ask->_refusal : error;
    ask->done(ask);
}

/* ---- here -------------------------------------------------------------------------------------------------------- */

static void ask_answered(struct txn_call *call)
{
    ask_finish(CONTAINER_OF(call, struct txn_ask, _call), call->error);
}

static void ask_verify(struct txn_ask *ask, struct txn_machine *machine)
{
    const struct txn *txn;
    int16_t error = txn_verify(machine, &ask->producer, &txn);
    for (int32_t i = 0; error == KAFKA_ERROR_NONE && i < ask->count; i++)
        if (!txn_has_partition(txn, ask->topics[i].name, ask->topics[i].partitions.items[0]))
            ask_refuse(ask, i, KAFKA_ERROR_TRANSACTION_ABORTABLE);
    if (ask->_refused != 0)
        txn_answer_confirmed(machine, &ask->_call, KAFKA_ERROR_NONE);
    else
        txn_answer(machine, &ask->_call, error);
}

static void ask_here(struct txn_ask *ask, struct txn_machine *machine)
{
    ask->_call = (struct txn_call){.answered = ask_answered};
    if (ask->adds)
        txn_add_partitions(machine, &ask->producer, ask->topics, ask->count, 2, &ask->_call);
    else
        ask_verify(ask, machine);
    txns_leave(machine);
}

bool txn_ask_start(struct txn_asks *asks, struct txn_ask *ask)
{
    struct txn_machine *machine;
    struct control *control = asks->control;
    int16_t error = txns_enter(control->txns, ask->producer.id, &machine);
    ask->_refused = 0;
    if (error == KAFKA_ERROR_NONE) {
        ask_here(ask, machine);
        return false;
    }
    const struct image *image = control->shard->image;
    const struct image_topic *topic = image_topic_by_name(image, SLICE_LITERAL(CONTROLLER_TRANSACTION_TOPIC));
    int32_t index = coordinator_partition_of(image, CONTROLLER_TRANSACTION_TOPIC, ask->producer.id);
    int32_t leader = index < 0 ? -1 : topic->partitions[index].leader;
    if (leader >= 0 && leader != image->node_id && broker_sender_add(&asks->away, image, leader, &ask->_link))
        return true;
    ask_finish(ask, leader == image->node_id ? error : KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
    return false;
}

/* ---- at another broker ------------------------------------------------------------------------------------------- */

struct wanted {
    struct slice topic;
    int32_t index;
};

static int compare_wanted(const void *a, const void *b)
{
    const struct wanted *one = a, *other = b;
    int order = slice_compare(one->topic, other->topic);
    return order != 0 ? order : (one->index > other->index) - (one->index < other->index);
}

static bool is_same_transaction(const struct txn_ask *one, const struct txn_ask *other)
{
    return one->adds == other->adds && one->producer.producer_id == other->producer.producer_id &&
           one->producer.epoch == other->producer.epoch;
}

/* An answer says whose it is by the transactional id: each stands in a request once. */
static bool may_go_along(struct list *asked, const struct txn_ask *ask)
{
    LIST_EACH(link, asked)
    if (slice_equal(ask_of(link)->producer.id, ask->producer.id))
        return is_same_transaction(ask_of(link), ask);
    return true;
}

/* What all of them want of this transaction, each partition once. */
static int32_t collect_wanted(struct list *asked, const struct txn_ask *first, struct wanted *wanted)
{
    int32_t count = 0, kept = 0;
    LIST_EACH(link, asked)
    {
        const struct txn_ask *ask = ask_of(link);
        for (int32_t i = 0; slice_equal(ask->producer.id, first->producer.id) && i < ask->count; i++)
            wanted[count++] = (struct wanted){ask->topics[i].name, ask->topics[i].partitions.items[0]};
    }
    qsort(wanted, (size_t)count, sizeof *wanted, compare_wanted);
    for (int32_t i = 0; i < count; i++)
        if (i == 0 || compare_wanted(&wanted[i], &wanted[kept - 1]) != 0)
            wanted[kept++] = wanted[i];
    return kept;
}

static bool put_transaction(struct arena *arena, struct list *asked, const struct txn_ask *first, size_t most,
                            asked_transaction *to)
{
    struct wanted *wanted = ARENA_ARRAY(arena, struct wanted, most);
    int32_t *indexes = ARENA_ARRAY(arena, int32_t, most);
    to->transactional_id = first->producer.id;
    to->producer_id = first->producer.producer_id;
    to->producer_epoch = first->producer.epoch;
    to->verify_only = !first->adds;
    to->topics.items = ARENA_ARRAY(arena, txn_asked_topic, most);
    if (wanted == NULL || indexes == NULL || to->topics.items == NULL)
        return false;
    int32_t count = collect_wanted(asked, first, wanted);
    txn_asked_topic *topic = NULL;
    for (int32_t i = 0; i < count; i++) {
        if (topic == NULL || !slice_equal(topic->name, wanted[i].topic)) {
            topic = &to->topics.items[to->topics.count++];
            topic->name = wanted[i].topic;
            topic->partitions.items = &indexes[i];
        }
        indexes[i] = wanted[i].index;
        topic->partitions.count++;
    }
    return true;
}

static bool is_in(const struct add_partitions_to_txn_request *request, struct slice id)
{
    for (int32_t i = 0; i < request->transactions.count; i++)
        if (slice_equal(request->transactions.items[i].transactional_id, id))
            return true;
    return false;
}

static const void *asks_write(struct broker_queue *neighbour)
{
    struct arena *arena = &neighbour->arena;
    struct add_partitions_to_txn_request *request = ARENA_NEW(arena, struct add_partitions_to_txn_request);
    size_t count = 0, partitions = 0;
    LIST_EACH(link, &neighbour->waiting)
    {
        if (count == ASKS_AT_ONCE || !may_go_along(&neighbour->sent, ask_of(link)))
            continue;
        list_remove(link);
        list_push_back(&neighbour->sent, link);
        partitions += (size_t)ask_of(link)->count;
        count++;
    }
    if (request == NULL)
        return NULL;
    request->transactions.items = ARENA_ARRAY(arena, asked_transaction, count + 1);
    if (request->transactions.items == NULL)
        return NULL;
    LIST_EACH(link, &neighbour->sent)
    {
        const struct txn_ask *ask = ask_of(link);
        if (is_in(request, ask->producer.id))
            continue;
        asked_transaction *to = &request->transactions.items[request->transactions.count++];
        if (!put_transaction(arena, &neighbour->sent, ask, partitions, to))
            return NULL;
    }
    return request;
}

static void read_topic(struct txn_ask *ask, const topic_result *topic)
{
    for (int32_t i = 0; i < topic->results_by_partition.count; i++) {
        int16_t error = topic->results_by_partition.items[i].partition_error_code;
        for (int32_t k = 0; error != KAFKA_ERROR_NONE && k < ask->count; k++)
            if (ask->topics[k].partitions.items[0] == topic->results_by_partition.items[i].partition_index &&
                slice_equal(ask->topics[k].name, topic->name))
                ask_refuse(ask, k, error);
    }
}

/* What an answer does not speak of is not known. */
static int16_t read_answer(struct txn_ask *ask, const struct add_partitions_to_txn_response *response)
{
    for (int32_t i = 0; i < response->results_by_transaction.count; i++) {
        const transaction_result *result = &response->results_by_transaction.items[i];
        if (!slice_equal(result->transactional_id, ask->producer.id))
            continue;
        for (int32_t k = 0; k < result->topic_results.count; k++)
            read_topic(ask, &result->topic_results.items[k]);
        return KAFKA_ERROR_NONE;
    }
    return KAFKA_ERROR_NETWORK_EXCEPTION;
}

static void asks_told(struct broker_queue *neighbour, enum err err)
{
    struct add_partitions_to_txn_response response = {0};
    int16_t error = err == ERR_UNSUPPORTED ? KAFKA_ERROR_NONE : KAFKA_ERROR_NETWORK_EXCEPTION;
    bool is_answered = err == ERR_OK && peer_decode(&neighbour->call.got, &response) == ERR_OK;
    if (is_answered)
        error = response.error_code;
    if (error == KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED) /* this broker's matter, not the client's */
        error = KAFKA_ERROR_INVALID_TXN_STATE;
    for (struct list *link; (link = list_pop_front(&neighbour->sent)) != NULL;) {
        struct txn_ask *ask = ask_of(link);
        ask_finish(ask, is_answered && error == KAFKA_ERROR_NONE ? read_answer(ask, &response) : error);
    }
}

void txn_asks_init(struct txn_asks *asks, struct control *control)
{
    *asks = (struct txn_asks){.control = control,
                              .away = {.api_key = API_ADD_PARTITIONS_TO_TXN,
                                       .version_min = FIRST_OF_BROKERS,
                                       .build = asks_write,
                                       .responded = asks_told}};
    const struct broker *broker = control->shard->broker;
    broker_sender_init(&asks->away, control->shard->io, broker->node_id, &broker->to_brokers);
}
