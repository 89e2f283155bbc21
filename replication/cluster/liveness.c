#include "replication/cluster/liveness.h"

#include "io/base/coverage_mark.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"

enum { LIVENESS_ROUND_MS = 500 };

static struct io *liveness_io(const struct liveness *liveness)
{
    return liveness->node->io;
}

static const struct broker_config *liveness_config(const struct liveness *liveness)
{
    return metadata_latest(liveness->node->metadata)->config;
}

int64_t liveness_configured_session_ms(const struct broker_config *config)
{
    int32_t own_ms = config->ringmain_session_timeout_ms;
    return own_ms < 0 ? config->broker_session_timeout_ms : MIN(own_ms, config->broker_session_timeout_ms);
}

static int64_t liveness_session_ms(const struct liveness *liveness, const struct broker_config *config)
{
    int32_t stated_ms = atomic_load_explicit(&liveness->_session_ms, memory_order_relaxed);
    return stated_ms > 0 ? stated_ms : liveness_configured_session_ms(config);
}

/* The time of ten heartbeats. A controller of 0.8 or earlier fences a broker whose frequent heartbeats become rare. */
static int64_t liveness_period_ms(const struct liveness *liveness)
{
    enum { PERIOD_MAX_MS = 2000, PERIOD_MIN_MS = 100 };
    int64_t session_ms = liveness_session_ms(liveness, liveness_config(liveness));
    return MIN(MAX(session_ms, PERIOD_MIN_MS), PERIOD_MAX_MS);
}

int64_t liveness_heartbeat_interval_ms(const struct liveness *liveness)
{
    return MIN(liveness_period_ms(liveness) / 10, liveness_config(liveness)->broker_heartbeat_interval_ms);
}

static void liveness_conclude(struct liveness *liveness, bool is_isolated)
{
    if (is_isolated && !atomic_load_explicit(&liveness->_is_isolated, memory_order_relaxed))
        DIAG_EVENT(liveness_io(liveness), DIAG_WARN,
                   "this broker is isolated: no controller responds, and most brokers do not list it as alive");
    atomic_store_explicit(&liveness->_is_isolated, is_isolated, memory_order_relaxed);
}

/* Without memory for the timer no broker is queried, and producers wait as they do with Kafka. */
static void liveness_wait(struct liveness *liveness, int64_t until_ns)
{
    if (io_timer_start(liveness_io(liveness), &liveness->_timer, until_ns) != ERR_OK)
        liveness_conclude(liveness, false);
}

/* A gap begins when a heartbeat is missing. After it, the image gets a period to show the new leaders. */
static void liveness_extend(struct liveness *liveness, int64_t now_ns, int64_t contact_ns)
{
    int64_t period_ns = liveness_period_ms(liveness) * NS_PER_MS;
    int64_t until_ns = atomic_load(&liveness->_current_until_ns);
    if (until_ns != 0 && now_ns > until_ns)
        atomic_store(&liveness->_current_from_ns, now_ns + period_ns);
    atomic_store(&liveness->_current_until_ns, contact_ns + period_ns / 5);
}

bool liveness_may_be_replaced(const struct liveness *liveness, int64_t now_ns)
{
    int64_t until_ns = atomic_load(&liveness->_current_until_ns); /* first, because it is stored last */
    return until_ns != 0 && (now_ns > until_ns || now_ns < atomic_load(&liveness->_current_from_ns));
}

bool liveness_may_be_fenced_early(const struct liveness *liveness, const struct broker_config *config, int64_t now_ns)
{
    return liveness_may_be_replaced(liveness, now_ns) &&
           liveness_session_ms(liveness, config) < config->broker_session_timeout_ms &&
           now_ns - atomic_load(&liveness->_current_until_ns) < config->broker_session_timeout_ms * NS_PER_MS;
}

/* A response from the controller in this process counts only while the other voters fetch from it. */
void liveness_note_heartbeat(struct liveness *liveness, int32_t session_ms)
{
    atomic_store_explicit(&liveness->_session_ms, session_ms, memory_order_relaxed);
    int64_t followed_ms = quorum_majority_heard_ms(metadata_quorum(liveness->node->metadata));
    int64_t now_ns = io_now_ns(liveness_io(liveness)), contact_ns = followed_ms < 0 ? now_ns : followed_ms * NS_PER_MS;
    int64_t expiry_ns = contact_ns + liveness_session_ms(liveness, liveness_config(liveness)) * NS_PER_MS;
    liveness_extend(liveness, now_ns, contact_ns);
    if (liveness->_is_stopped || (now_ns >= expiry_ns && io_timer_running(&liveness->_timer)))
        return;
    liveness->_queried_count = liveness->_listing_count = liveness->_omitting_count = 0;
    liveness_conclude(liveness, false);
    liveness_wait(liveness, expiry_ns);
}

static bool liveness_round_shows_isolation(const struct liveness *liveness)
{
    const struct broker_config *config = liveness_config(liveness);
    if (liveness->_queried_count == 0 || liveness_session_ms(liveness, config) >= config->broker_session_timeout_ms)
        return liveness->_omitting_count > liveness->_listing_count;
    /* A broker with a handshake in progress has accepted a connection, and could not be asked yet. */
    int32_t reached_count = liveness->_listing_count + broker_sender_securing_count(&liveness->others);
    return (reached_count + 1) * 2 <= liveness->_queried_count + 1;
}

static void liveness_query(struct io_timer *timer)
{
    struct liveness *liveness = CONTAINER_OF(timer, struct liveness, _timer);
    const struct image *image = metadata_latest(liveness->node->metadata);
    liveness_conclude(liveness, liveness_round_shows_isolation(liveness));
    liveness->_queried_count = liveness->_listing_count = liveness->_omitting_count = 0;
    for (int32_t i = 0; i < image->broker_count && liveness->_queried_count < LIVENESS_BROKERS_MAX; i++) {
        const struct image_broker *broker = &image->brokers[i];
        struct list *request_slot = &liveness->_request_slots[liveness->_queried_count];
        if (broker->id != image->node_id && !broker->fenced)
            liveness->_queried_count +=
                !list_empty(request_slot) || broker_sender_add(&liveness->others, image, broker->id, request_slot);
    }
    liveness_wait(liveness, io_now_ns(liveness_io(liveness)) + LIVENESS_ROUND_MS * NS_PER_MS);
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
    bool is_listed = false;
    for (int32_t i = 0; i < response.brokers.count; i++)
        is_listed |= response.brokers.items[i].node_id == liveness->node->id;
    liveness->_listing_count += is_listed;
    liveness->_omitting_count += !is_listed;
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
