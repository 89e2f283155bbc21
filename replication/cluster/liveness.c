#include "replication/cluster/liveness.h"

#include "io/base/coverage_mark.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"

static struct io *liveness_io(const struct liveness *liveness)
{
    return liveness->node->io;
}

/* A little longer than from one heartbeat to the next, plus the time that the network takes. */
static int64_t liveness_round_ns(const struct liveness *liveness)
{
    enum { ROUNDS_IN_A_SESSION = 8 };
    int64_t session_ms = metadata_latest(liveness->node->metadata)->config->ringmain_session_timeout_ms;
    int64_t network_ms = MIN(2 * liveness->_round_trip_ms, session_ms);
    return session_ms * NS_PER_MS / ROUNDS_IN_A_SESSION + network_ms * NS_PER_MS;
}

static void liveness_conclude(struct liveness *liveness, bool is_isolated)
{
    if (is_isolated && !atomic_load_explicit(&liveness->_is_isolated, memory_order_relaxed))
        DIAG_EVENT(liveness_io(liveness), DIAG_WARN,
                   "this broker is isolated: no controller responds, and most brokers do not list it as alive");
    atomic_store_explicit(&liveness->_is_isolated, is_isolated, memory_order_relaxed);
}

/* Without memory for the timer no broker is queried, and producers wait as they do with Kafka. */
static void liveness_wait(struct liveness *liveness, int64_t from_ns)
{
    if (io_timer_start(liveness_io(liveness), &liveness->_timer, from_ns + liveness_round_ns(liveness)) != ERR_OK)
        liveness_conclude(liveness, false);
}

/* Heartbeats are T/10 apart, and a controller fences no broker that it has heard from within T/5. */
static void liveness_extend(struct liveness *liveness, int64_t now_ns, int64_t contact_ns)
{
    int64_t session_ms = metadata_latest(liveness->node->metadata)->config->ringmain_session_timeout_ms;
    int64_t until_ns = atomic_load(&liveness->_current_until_ns);
    if (until_ns != 0 && now_ns > until_ns)
        atomic_store(&liveness->_current_from_ns, now_ns + session_ms * NS_PER_MS);
    atomic_store(&liveness->_current_until_ns, contact_ns + session_ms * NS_PER_MS / 5);
}

bool liveness_may_be_replaced(const struct liveness *liveness, int64_t now_ns)
{
    int64_t until_ns = atomic_load(&liveness->_current_until_ns); /* first, because it is stored last */
    return until_ns != 0 && (now_ns > until_ns || now_ns < atomic_load(&liveness->_current_from_ns));
}

bool liveness_may_be_fenced_early(const struct liveness *liveness, const struct broker_config *config, int64_t now_ns)
{
    return liveness_may_be_replaced(liveness, now_ns) &&
           config->ringmain_session_timeout_ms < config->broker_session_timeout_ms &&
           now_ns - atomic_load(&liveness->_current_until_ns) < config->broker_session_timeout_ms * NS_PER_MS;
}

/* A response from the controller in this process counts only while the other voters fetch from it. */
void liveness_note_heartbeat(struct liveness *liveness)
{
    int64_t followed_ms = quorum_majority_heard_ms(metadata_quorum(liveness->node->metadata));
    int64_t now_ns = io_now_ns(liveness_io(liveness)), contact_ns = followed_ms < 0 ? now_ns : followed_ms * NS_PER_MS;
    bool is_late = now_ns - contact_ns >= liveness_round_ns(liveness);
    liveness_extend(liveness, now_ns, contact_ns);
    if (liveness->_is_stopped || (is_late && io_timer_running(&liveness->_timer)))
        return;
    liveness->_queried_count = 0;
    liveness_conclude(liveness, false);
    liveness_wait(liveness, contact_ns);
}

static void liveness_query(struct io_timer *timer)
{
    struct liveness *liveness = CONTAINER_OF(timer, struct liveness, _timer);
    const struct image *image = metadata_latest(liveness->node->metadata);
    /* These brokers have accepted a connection, and could not be asked yet. */
    liveness->_listing_count += broker_sender_securing_count(&liveness->others);
    liveness_conclude(liveness, liveness->_queried_count > 0 &&
                                    (liveness->_listing_count + 1) * 2 <= liveness->_queried_count + 1);
    liveness->_queried_count = liveness->_listing_count = 0;
    for (int32_t i = 0; i < image->broker_count && liveness->_queried_count < LIVENESS_BROKERS_MAX; i++) {
        const struct image_broker *broker = &image->brokers[i];
        struct list *request_slot = &liveness->_request_slots[liveness->_queried_count];
        if (broker->id != image->node_id && !broker->fenced)
            liveness->_queried_count +=
                !list_empty(request_slot) || broker_sender_add(&liveness->others, image, broker->id, request_slot);
    }
    liveness_wait(liveness, io_now_ns(liveness_io(liveness)));
}

static const void *liveness_build_request(struct broker_queue *queue)
{
    list_splice(&queue->sent, &queue->waiting);
    return &CONTAINER_OF(queue->sender, struct liveness, others)->_request;
}

static void liveness_responded(struct broker_queue *queue, enum err err)
{
    struct liveness *liveness = CONTAINER_OF(queue->sender, struct liveness, others);
    struct metadata_response response;
    while (!list_empty(&queue->sent))
        list_remove(queue->sent.next);
    if (err != ERR_OK || peer_decode(&queue->call.got, &response) != ERR_OK)
        return;
    int64_t measured_ms = broker_queue_round_trip_ms(queue), decayed_ms = liveness->_round_trip_ms * 7 / 8;
    liveness->_round_trip_ms = MAX(measured_ms, decayed_ms);
    for (int32_t i = 0; i < response.brokers.count; i++)
        liveness->_listing_count += response.brokers.items[i].node_id == liveness->node->id;
}

void liveness_note_fence(struct liveness *liveness, bool is_fenced)
{
    atomic_store_explicit(&liveness->_is_fenced, is_fenced, memory_order_relaxed);
}

bool liveness_is_isolated(const struct liveness *liveness)
{
    if (atomic_load_explicit(&liveness->_is_isolated, memory_order_relaxed))
        return true;
    if (!atomic_load_explicit(&liveness->_is_fenced, memory_order_relaxed))
        return false;
    COVERAGE_MARK(fenced_broker_counts_as_isolated);
    return true;
}

void liveness_init(struct liveness *liveness, const struct cluster_node *node)
{
    enum { WITHOUT_TOPICS = 1 }; /* an empty list means none */
    *liveness = (struct liveness){.node = node,
                                  .others = {.api_key = API_METADATA,
                                             .version_min = WITHOUT_TOPICS,
                                             .build = liveness_build_request,
                                             .responded = liveness_responded},
                                  ._timer.fire = liveness_query};
    for (int i = 0; i < LIVENESS_BROKERS_MAX; i++)
        list_init(&liveness->_request_slots[i]);
    broker_sender_init(&liveness->others, node->io, node->id, node->to_brokers);
}

void liveness_stop(struct liveness *liveness)
{
    liveness->_is_stopped = true;
    io_timer_stop(liveness_io(liveness), &liveness->_timer);
    broker_sender_stop(&liveness->others);
}

void liveness_apply(struct liveness *liveness, const struct image *image)
{
    broker_sender_apply(&liveness->others, image);
}

bool liveness_is_idle(const struct liveness *liveness)
{
    return broker_sender_is_idle(&liveness->others);
}

void liveness_fini(struct liveness *liveness)
{
    broker_sender_fini(&liveness->others);
}
