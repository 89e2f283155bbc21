/* Markers for partitions that other brokers lead: WriteTxnMarkers, one request at a time for each of them.
 *
 *   away_ask    marks of one transaction lie together in the queue: they become one marker with its partitions
 *   away_told   each partition's code finds its mark; what the answer leaves out counts as not written
 *
 * Rules: Kafka's TransactionMarkerChannelManager, TransactionMarkerRequestCompletionHandler. Unlike there every code
 * that does not end the matter is tried again: a lost marker would leave the transaction open for ever. */
#include "core/coordinator/txns_internal.h"
#include "io/reactor/diag.h"

enum { MARKS_AT_ONCE = 10000 };

typedef struct write_txn_markers_request_writable_txn_marker asked_marker;
typedef struct write_txn_markers_request_writable_txn_marker_topic asked_topic;
typedef struct write_txn_markers_response_writable_txn_marker_result marker_result;
typedef struct write_txn_markers_response_writable_txn_marker_topic_result topic_result;

/* The marks of one transaction, by topic and partition, as the transaction has them. */
struct away_run {
    struct mark **marks;
    int32_t count;
    int64_t producer_id;
};

struct away_request {
    struct write_txn_markers_request base; /* first: it is what the link encodes */
    struct away_run *runs;                 /* one for each marker */
};

static struct mark *mark_of(struct list *link)
{
    return CONTAINER_OF(link, struct mark, link);
}

/* ---- the request ------------------------------------------------------------------------------------------------- */

static struct slice topic_name(const struct mark *mark)
{
    const struct txn_topic *topic = &mark->marking.txn->now.topics.items[mark->marking.topic];
    return slice_of(topic->name, topic->name_length);
}

/* Those of a machine that is closed meanwhile are its successor's. */
static int32_t away_take(struct broker_queue *neighbour)
{
    int32_t count = 0;
    while (count < MARKS_AT_ONCE && !list_empty(&neighbour->waiting)) {
        struct mark *mark = mark_of(list_pop_front(&neighbour->waiting));
        if (mark->host->closed) {
            txns_mark_back(mark, KAFKA_ERROR_NOT_COORDINATOR);
            continue;
        }
        mark->append.error = KAFKA_ERROR_NETWORK_EXCEPTION; /* until the answer says something else */
        list_push_back(&neighbour->sent, &mark->link);
        count++;
    }
    return count;
}

static bool away_put_topics(struct arena *arena, const struct away_run *run, asked_marker *marker)
{
    int32_t *indexes = ARENA_ARRAY(arena, int32_t, (size_t)run->count);
    marker->topics.items = ARENA_ARRAY(arena, asked_topic, (size_t)run->count);
    if (indexes == NULL || marker->topics.items == NULL)
        return false;
    asked_topic *topic = NULL;
    for (int32_t i = 0; i < run->count; i++) {
        struct mark *mark = run->marks[i];
        bool is_next = topic == NULL || mark->marking.topic != run->marks[i - 1]->marking.topic;
        if (is_next) {
            struct slice name = topic_name(mark);
            topic = &marker->topics.items[marker->topics.count++];
            topic->name = slice_of(arena_copy(arena, name.data, name.length), name.length);
            topic->partition_indexes.items = &indexes[i];
            if (topic->name.data == NULL)
                return false;
        }
        indexes[i] = mark->index;
        topic->partition_indexes.count++;
        mark->topic = topic->name;
    }
    return true;
}

static bool away_put_marker(struct arena *arena, const struct away_run *run, asked_marker *marker)
{
    const struct txn *txn = run->marks[0]->marking.txn;
    marker->producer_id = txn->now.producer_id;
    marker->producer_epoch = txn->now.epoch;
    marker->transaction_result = txn_commits(txn);
    marker->coordinator_epoch = run->marks[0]->host->base.epoch;
    marker->transaction_version = (int8_t)txn->now.client_version;
    return away_put_topics(arena, run, marker);
}

static const void *away_ask(struct broker_queue *neighbour)
{
    struct arena *arena = &neighbour->arena;
    size_t count = (size_t)away_take(neighbour);
    struct away_request *request = ARENA_NEW(arena, struct away_request);
    struct mark **marks = ARENA_ARRAY(arena, struct mark *, count + 1);
    if (request == NULL || marks == NULL)
        return NULL;
    request->runs = ARENA_ARRAY(arena, struct away_run, count + 1);
    request->base.markers.items = ARENA_ARRAY(arena, asked_marker, count + 1);
    if (request->runs == NULL || request->base.markers.items == NULL)
        return NULL;
    struct away_run *run = request->runs;
    LIST_EACH(link, &neighbour->sent)
    {
        struct mark *mark = mark_of(link);
        if (run->count > 0 && run->marks[0]->marking.txn != mark->marking.txn)
            run++;
        if (run->count == 0)
            *run = (struct away_run){.marks = marks, .producer_id = mark->marking.txn->now.producer_id};
        run->count++;
        *marks++ = mark;
    }
    for (run = request->runs; run->count > 0; run++)
        if (!away_put_marker(arena, run, &request->base.markers.items[request->base.markers.count++]))
            return NULL;
    return request;
}

/* ---- the answer -------------------------------------------------------------------------------------------------- */

static struct mark *run_find(const struct away_run *run, struct slice topic, int32_t index)
{
    int32_t low = 0, high = run->count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        struct mark *mark = run->marks[middle];
        int order = slice_compare(mark->topic, topic);
        if (order == 0 && mark->index == index)
            return mark;
        if (order < 0 || (order == 0 && mark->index < index))
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

/* Answers may come in another order: Apache's brokers collect them in a map. */
static const struct away_run *run_of(const struct away_request *request, int32_t expected, int64_t producer_id)
{
    if (expected < request->base.markers.count && request->runs[expected].producer_id == producer_id)
        return &request->runs[expected];
    for (int32_t i = 0; i < request->base.markers.count; i++)
        if (request->runs[i].producer_id == producer_id)
            return &request->runs[i];
    return NULL;
}

/* A broker that cannot write such a marker never will. */
static int16_t translate(int16_t error)
{
    return error == KAFKA_ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT || error == KAFKA_ERROR_UNSUPPORTED_VERSION
               ? KAFKA_ERROR_NONE
               : error;
}

static void away_note(const struct away_run *run, const marker_result *result)
{
    for (int32_t i = 0; i < result->topics.count; i++) {
        const topic_result *topic = &result->topics.items[i];
        for (int32_t k = 0; k < topic->partitions.count; k++) {
            struct mark *mark = run_find(run, topic->name, topic->partitions.items[k].partition_index);
            if (mark != NULL)
                mark->append.error = translate(topic->partitions.items[k].error_code);
        }
    }
}

/* What each broker says now and then while partitions move is not worth a line. */
static void away_say(struct txns *txns, int32_t node_id, int16_t error)
{
    if (error != KAFKA_ERROR_NONE && !kafka_error_retriable(error) && error != KAFKA_ERROR_INVALID_PRODUCER_EPOCH &&
        error != KAFKA_ERROR_TRANSACTION_COORDINATOR_FENCED)
        DIAG(txns->io, DIAG_WARN, "a broker rejected a transaction marker; retrying", "broker=%d error=%s",
             (int)node_id, kafka_error_name(error) == NULL ? "unknown" : kafka_error_name(error));
}

static void away_told(struct broker_queue *neighbour, enum err err)
{
    struct txns *txns = CONTAINER_OF(neighbour->sender, struct txns, away);
    struct write_txn_markers_response response;
    if (err == ERR_OK && peer_decode(&neighbour->call.got, &response) == ERR_OK) {
        const struct away_request *request = neighbour->call.request;
        for (int32_t i = 0; i < response.markers.count; i++) {
            const struct away_run *run = run_of(request, i, response.markers.items[i].producer_id);
            if (run != NULL)
                away_note(run, &response.markers.items[i]);
        }
    }
    for (struct list *link; (link = list_pop_front(&neighbour->sent)) != NULL;) {
        struct mark *mark = mark_of(link);
        away_say(txns, neighbour->node_id, mark->append.error);
        txns_mark_back(mark, mark->append.error);
    }
}

void txns_away_init(struct txns *txns)
{
    txns->away = (struct broker_sender){
        .api_key = API_WRITE_TXN_MARKERS, .version_min = 1, .build = away_ask, .responded = away_told};
    broker_sender_init(&txns->away, txns->io, txns->options.node_id, txns->options.security);
}
