#include "net/http/status/reachability.h"

#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/duration.h"
#include "io/base/host_port.h"
#include "io/reactor/diag.h"
#include "net/http/health.h"

#include <stdio.h>
#include <strings.h>

enum {
    REACHABILITY_ARENA_BYTES = 1 << 20,
    REACHABILITY_TEXT_BYTES = 512,
    REACHABILITY_WAIT_MS = 4000,
    REACHABILITY_REPEAT_MS = 2000,
    REACHABILITY_PAUSE_MAX_MS = 64000,
    REACHABILITY_FAILED_ROUNDS = 2,      /* until the heartbeats report it */
    REACHABILITY_DNS_CACHE_SECONDS = 30, /* as in the Corefile of kubeadm, and in Java */
    DESCRIBE_CLUSTER_VERSION = 1,
};

static const struct image *reachability_image(const struct reachability *reachability)
{
    return reachability->querying.control->shard->image;
}

static struct io *reachability_io(const struct reachability *reachability)
{
    return reachability->querying.control->shard->io;
}

/* ---- an attempt to use a listener -------------------------------------------------------------------------------- */

void reachability_prepare_attempt(struct node_query *query, struct describe_cluster_request *request, int32_t node_id,
                                  enum node_route listener)
{
    WIRE_DEFAULTS(describe_cluster_request_schema, request);
    request->ringmain_view = SLICE_LITERAL(REACHABILITY_BROKER_VIEW); /* without a subject, it only authorizes */
    query->node_id = node_id;
    query->route = listener;
    query->api_key = API_DESCRIBE_CLUSTER;
    query->version = DESCRIBE_CLUSTER_VERSION;
    query->request = request;
}

static bool reachability_is_denied(const struct node_query *query)
{
    const struct describe_cluster_response *response = query->response;
    return query->err == ERR_OK && response->error_code == KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

const char *reachability_attempt_failure(const struct node_query *query)
{
    if (query->err != ERR_OK)
        return err_text(query->err);
    return reachability_is_denied(query) ? "ClusterAction is denied; check super.users and the nodes' principal" : NULL;
}

/* ---- the reasons ------------------------------------------------------------------------------------------------- */

static const struct image_endpoint *reachability_own_endpoint(const struct reachability *reachability)
{
    const struct image *image = reachability_image(reachability);
    const struct image_broker *own = image_broker_by_id(image, image->node_id);
    return own == NULL ? NULL : image_broker_endpoint(image, own);
}

static void reachability_add_listener(const struct reachability *reachability, struct page *page)
{
    const struct image_endpoint *endpoint = reachability_own_endpoint(reachability);
    if (reachability->_listener == NODE_ROUTE_VOTER)
        page_add(page, "this node's controller listener");
    else if (endpoint != NULL)
        page_add(page, "this broker at %s", HOST_PORT(endpoint->host, endpoint->port));
    else
        page_add(page, "this broker");
}

/* Adds a line about the node of the running query. The listener follows `verb` if `names_listener` is set. */
static void reachability_fail(struct reachability *reachability, const char *verb, bool names_listener,
                              const char *cause)
{
    struct reachability_round *round = &reachability->_running;
    if (round->failure_count++ >= REACHABILITY_FAILURES_MAX)
        return;
    struct page page = {round->reasons, round->reasons_length, sizeof round->reasons};
    page_add(&page, REACHABILITY_REASON "%s %d %s",
             reachability_image(reachability)->config->is_broker ? "broker" : "controller",
             reachability->_query.node_id, verb);
    if (names_listener)
        reachability_add_listener(reachability, &page);
    page_add(&page, "%s%s\n", cause == NULL ? "" : ": ", cause == NULL ? "" : cause);
    round->reasons_length = MIN(page.length, sizeof round->reasons - 1);
}

void reachability_add_reasons(const struct reachability *reachability, struct page *page)
{
    page_add(page, "%s", reachability->_ended.reasons);
}

/* ---- the responses ----------------------------------------------------------------------------------------------- */

static bool reachability_may_be_cached(const struct reachability *reachability)
{
    const struct image_endpoint *endpoint = reachability_own_endpoint(reachability);
    int64_t running_ns = io_now_ns(reachability_io(reachability)) - reachability->_started_ns;
    struct io_address address;
    return running_ns < REACHABILITY_DNS_CACHE_SECONDS * NS_PER_SECOND && endpoint != NULL &&
           !io_address_parse(endpoint->host, 0, &address) && strcasecmp(endpoint->host, "localhost") != 0;
}

/* A node that leaves doubts about the inter-broker listener is not asked about the controller listener. */
static void reachability_add_doubt(struct reachability *reachability, enum reachability_doubt doubt)
{
    struct reachability_round *round = &reachability->_running;
    if (reachability->_listener == NODE_ROUTE_BROKER)
        round->broker_doubt = MAX(round->broker_doubt, doubt);
    round->has_voter_doubt = reachability_image(reachability)->config->is_controller;
}

static void reachability_take_untried(struct reachability *reachability)
{
    const struct broker *broker = reachability->querying.control->shard->broker;
    bool has_connected = peer_contacts_include(&broker->contacts, reachability->_query.node_id);
    reachability_add_doubt(reachability, has_connected ? REACHABILITY_DOUBTS_PERMISSION : REACHABILITY_DOUBTS_ALL);
    if (reachability->_listener == NODE_ROUTE_BROKER && !has_connected && reachability_may_be_cached(reachability))
        reachability_fail(reachability, "cannot confirm that it reaches ", true,
                          "the check waits until DNS caches have expired");
}

static void reachability_take_response(struct reachability *reachability)
{
    const struct describe_cluster_response *response = reachability->_query.response;
    struct reachability_round *round = &reachability->_running;
    bool is_of_broker = reachability->_listener == NODE_ROUTE_BROKER;
    bool has_message = !slice_is_null(response->error_message);
    char text[REACHABILITY_TEXT_BYTES];
    switch (response->error_code) {
    case KAFKA_ERROR_NONE:
        if (response->brokers.count > 0) { /* it has ignored the view */
            reachability_take_untried(reachability);
            return;
        }
        round->is_last_confirmed = slice_equal_string(response->ringmain_report, REACHABILITY_CONFIRMED);
        if (!round->is_last_confirmed)
            reachability_add_doubt(reachability, REACHABILITY_DOUBTS_PERMISSION);
        round->has_success |= is_of_broker;
        round->has_confirmation |= is_of_broker && round->is_last_confirmed;
        return;
    case KAFKA_ERROR_INVALID_REQUEST:
    case KAFKA_ERROR_UNSUPPORTED_VERSION:
    case KAFKA_ERROR_MISMATCHED_ENDPOINT_TYPE:
        reachability_take_untried(reachability);
        return;
    case KAFKA_ERROR_BROKER_NOT_AVAILABLE: /* without a message, it may only have outdated metadata */
        round->has_failed_attempt |= is_of_broker && has_message;
        reachability_fail(reachability, "does not reach ", true,
                          has_message ? text_quotable(response->error_message, text, sizeof text) : NULL);
        return;
    default: /* A controller of Apache Kafka requires Alter for this request. */
        if (!reachability_image(reachability)->config->is_broker && reachability_is_denied(&reachability->_query))
            reachability_take_untried(reachability);
        else
            reachability_fail(reachability, "refuses this node's requests", false,
                              kafka_error_name(response->error_code));
    }
}

/* A NAT may keep a node from connecting to itself. So that counts only if nothing else shows that its name works. */
static void reachability_take_own_attempt(struct reachability *reachability)
{
    const struct node_query *query = &reachability->_query;
    struct reachability_round *round = &reachability->_running;
    bool is_of_broker = reachability->_listener == NODE_ROUTE_BROKER;
    bool is_refused = reachability_is_denied(query) || query->err == ERR_AUTHENTICATION || query->err == ERR_TLS;
    const char *failure = reachability_attempt_failure(query);
    if (!is_refused && (failure == NULL || !is_of_broker || round->broker_doubt != REACHABILITY_DOUBTS_ALL))
        return;
    if (is_of_broker && is_refused) {
        round->has_failed_attempt = true;
        round->has_success = false;
    }
    reachability_fail(reachability, "itself does not reach ", true, failure);
}

static void reachability_take_result(struct reachability *reachability)
{
    const struct node_query *query = &reachability->_query;
    reachability->_running.is_last_confirmed = false;
    if (query->node_id == reachability_image(reachability)->node_id)
        reachability_take_own_attempt(reachability);
    else if (query->err == ERR_OK)
        reachability_take_response(reachability);
    else if (query->err == ERR_UNSUPPORTED)
        reachability_take_untried(reachability);
    else if (reachability_image(reachability)->config->is_broker)
        reachability_fail(reachability, "does not respond to this broker, and is not fenced", false, NULL);
    else
        reachability_fail(reachability, "does not respond to this controller", false, NULL);
}

/* ---- a round ----------------------------------------------------------------------------------------------------- */

/* The one with the lowest id above after_id. -1: there is none. */
static int32_t reachability_next_peer(const struct reachability *reachability, int32_t after_id)
{
    const struct image *image = reachability_image(reachability);
    int32_t next = -1;
    if (!image->config->is_broker) {
        next = quorum_leader(metadata_quorum(reachability->querying.control->metadata));
        return after_id < 0 && next != image->node_id ? next : -1;
    }
    for (const struct image_broker *broker = image->brokers; broker < image->brokers + image->broker_count; broker++)
        if (broker->id > after_id && broker->id != image->node_id && !broker->fenced && (next < 0 || broker->id < next))
            next = broker->id;
    return next;
}

struct reachability_step {
    int32_t node_id; /* -1: there is none */
    enum node_route listener;
};

/* Each other node about each listener, and then this node about the doubtful ones. */
static struct reachability_step reachability_next_step(const struct reachability *reachability,
                                                       struct reachability_step previous)
{
    const struct image *image = reachability_image(reachability);
    const struct reachability_round *round = &reachability->_running;
    bool was_of_broker = previous.listener == NODE_ROUTE_BROKER;
    if (previous.node_id != image->node_id) {
        if (was_of_broker && round->is_last_confirmed && image->config->is_controller)
            return (struct reachability_step){previous.node_id, NODE_ROUTE_VOTER};
        int32_t peer_id = reachability_next_peer(reachability, previous.node_id);
        bool would_be_reported = round->has_failed_attempt && !round->has_success;
        if (peer_id >= 0 && (round->failure_count < REACHABILITY_FAILURES_MAX || would_be_reported))
            return (struct reachability_step){peer_id, image->config->is_broker ? NODE_ROUTE_BROKER : NODE_ROUTE_VOTER};
        if (round->broker_doubt != REACHABILITY_NO_DOUBT && !round->has_confirmation)
            return (struct reachability_step){image->node_id, NODE_ROUTE_BROKER};
    } else if (!was_of_broker) {
        return (struct reachability_step){.node_id = -1};
    }
    return (struct reachability_step){round->has_voter_doubt ? image->node_id : -1, NODE_ROUTE_VOTER};
}

static void reachability_query_done(struct node_query *query);

static enum err reachability_send(struct reachability *reachability, struct reachability_step step)
{
    const struct image *image = reachability_image(reachability);
    struct node_query *query = &reachability->_query;
    *query = (struct node_query){.done = reachability_query_done, .arena = &reachability->_arena};
    reachability->_listener = step.listener;
    reachability_prepare_attempt(query, &reachability->_request, step.node_id, step.listener);
    if (step.node_id != image->node_id) { /* With a subject, the other node makes the attempt. */
        reachability->_request.ringmain_subject = slice_from_string(reachability->_subject);
        if (step.listener == NODE_ROUTE_VOTER)
            reachability->_request.ringmain_view = SLICE_LITERAL(REACHABILITY_VOTER_VIEW);
        query->route = image->config->is_broker ? NODE_ROUTE_BROKER : NODE_ROUTE_VOTER;
        query->wait_ms = REACHABILITY_WAIT_MS;
    }
    return node_query_start(&reachability->querying, query);
}

static void reachability_repeat_later(struct reachability *reachability)
{
    struct io *io = reachability_io(reachability);
    int pause_ms = reachability->_failed_round_count > 0 ? REACHABILITY_REPEAT_MS : reachability->_own_pause_ms;
    if (pause_ms == 0 || reachability->_is_stopping)
        return;
    enum err err = io_timer_start(io, &reachability->_timer, io_now_ns(io) + pause_ms * NS_PER_MS);
    MAYBE(err != ERR_OK); /* the next check starts a round */
}

static void reachability_end_round(struct reachability *reachability)
{
    struct lifecycle *lifecycle = &reachability->querying.control->member.lifecycle;
    const struct reachability_round *round = &reachability->_ended;
    reachability->_ended = reachability->_running;
    reachability->_is_running = false;
    bool has_passed = round->failure_count == 0 && round->has_peers;
    bool is_settled = has_passed || round->has_success || reachability_image(reachability)->broker_count <= 1;
    reachability->_is_confirmed = has_passed && reachability->_has_callers; /* more brokers may be running by then */
    reachability->_own_pause_ms = is_settled ? 0 : MIN(2 * reachability->_own_pause_ms, REACHABILITY_PAUSE_MAX_MS);
    if (round->has_success || round->failure_count == 0)
        reachability->_failed_round_count = 0;
    else if (round->has_failed_attempt && reachability->_failed_round_count < REACHABILITY_FAILED_ROUNDS)
        reachability->_failed_round_count++;
    bool is_unreachable = reachability->_failed_round_count == REACHABILITY_FAILED_ROUNDS;
    if (is_unreachable && !lifecycle->is_unreachable)
        DIAG(reachability_io(reachability), DIAG_WARN,
             "the other brokers cannot replicate from this broker, so other replicas are elected as leaders",
             "reason=\"%.*s\"", (int)strcspn(round->reasons, "\n"), round->reasons);
    else if (!is_unreachable && lifecycle->is_unreachable)
        DIAG_EVENT(reachability_io(reachability), DIAG_INFO, "the other brokers can replicate from this broker again");
    lifecycle->is_unreachable = is_unreachable;
    reachability_repeat_later(reachability);
}

/* False: the round has ended. */
static bool reachability_continue(struct reachability *reachability, struct reachability_step step)
{
    while ((step = reachability_next_step(reachability, step)).node_id >= 0) {
        enum err err = reachability_send(reachability, step);
        if (err == ERR_OK)
            return true;
        reachability->_query.err = err;
        reachability_take_result(reachability);
    }
    reachability_end_round(reachability);
    return false;
}

static void reachability_query_done(struct node_query *query)
{
    struct reachability *reachability = CONTAINER_OF(query, struct reachability, _query);
    reachability_take_result(reachability);
    node_query_close(query);
    arena_reset(&reachability->_arena);
    if (reachability_continue(reachability, (struct reachability_step){query->node_id, reachability->_listener}))
        return;
    struct list checks;
    list_take(&checks, &reachability->_checks);
    LIST_POP_EACH (struct reachability_check, check, &checks, _link)
        check->done(check);
}

/* True: a round is running. */
static bool reachability_begin_round(struct reachability *reachability)
{
    const struct control *control = reachability->querying.control;
    const struct image *image = control->shard->image;
    if (reachability->_is_running || reachability->_is_confirmed || !health_is_running(control))
        return reachability->_is_running;
    reachability->_running = (struct reachability_round){.has_peers = reachability_next_peer(reachability, -1) >= 0};
    if (!reachability->_running.has_peers && image->config->is_broker && image->broker_count > 1) {
        /* The others may be fenced because this node refuses them. */
        reachability->_running.broker_doubt = REACHABILITY_DOUBTS_PERMISSION;
        reachability->_running.has_voter_doubt = image->config->is_controller;
    }
    reachability->_is_running = true;
    return reachability_continue(reachability, (struct reachability_step){.node_id = -1});
}

static void reachability_timer_fired(struct io_timer *timer)
{
    struct reachability *reachability = CONTAINER_OF(timer, struct reachability, _timer);
    if (!reachability_begin_round(reachability))
        reachability_repeat_later(reachability);
}

bool reachability_start(struct reachability *reachability, struct reachability_check *check)
{
    reachability->_has_callers = true;
    if (!reachability_begin_round(reachability))
        return true;
    list_push_back(&reachability->_checks, &check->_link);
    return false;
}

/* ---- start and stop ---------------------------------------------------------------------------------------------- */

static bool reachability_can_refuse_brokers(const struct broker_config *config)
{
    return config->inter_broker_listener >= 0 &&
           (config->has_authorizer ||
            config->listeners_parsed[config->inter_broker_listener].security != CONFIG_PLAINTEXT);
}

void reachability_init(struct reachability *reachability, struct control *control)
{
    *reachability =
        (struct reachability){._started_ns = io_now_ns(control->shard->io), ._timer.fire = reachability_timer_fired};
    node_client_init(&reachability->querying, control);
    node_client_init(&reachability->confirming, control);
    list_init(&reachability->_checks);
    arena_init(&reachability->_arena, io_mem(control->shard->io), REACHABILITY_ARENA_BYTES);
    snprintf(reachability->_subject, sizeof reachability->_subject, "%d", control->shard->broker->node_id);
    if (reachability_can_refuse_brokers(control->shard->image->config))
        reachability->_own_pause_ms = REACHABILITY_REPEAT_MS;
    reachability_repeat_later(reachability);
}

void reachability_stop(struct reachability *reachability)
{
    reachability->_is_stopping = true;
    io_timer_stop(reachability_io(reachability), &reachability->_timer);
    node_client_stop(&reachability->querying);
    node_client_stop(&reachability->confirming);
}

bool reachability_is_idle(const struct reachability *reachability)
{
    return node_client_is_idle(&reachability->querying) && node_client_is_idle(&reachability->confirming);
}

void reachability_fini(struct reachability *reachability)
{
    io_timer_stop(reachability_io(reachability), &reachability->_timer);
    node_client_fini(&reachability->querying);
    node_client_fini(&reachability->confirming);
    arena_fini(&reachability->_arena);
}
