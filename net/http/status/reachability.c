#include "net/http/status/reachability.h"

#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "net/http/health.h"

#include <stdio.h>

enum {
    REACHABILITY_ARENA_BYTES = 1 << 20,
    REACHABILITY_WAIT_MS = 4000, /* for the other node's attempt, beyond the timeout of any query */
    DESCRIBE_CLUSTER_VERSION = 1,
};

static struct io *reachability_io(const struct reachability *reachability)
{
    return reachability->querying.control->shard->io;
}

static struct listener_check_facts reachability_facts(const struct reachability *reachability)
{
    const struct control *control = reachability->querying.control;
    return (struct listener_check_facts){.image = control->shard->image,
                                         .active_controller_id = quorum_leader(metadata_quorum(control->metadata)),
                                         .now_ns = io_now_ns(control->shard->io)};
}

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

void reachability_add_reasons(const struct reachability *reachability, struct page *page)
{
    page_add(page, "%s", reachability->_listeners.reasons);
}

/* ---- a round ----------------------------------------------------------------------------------------------------- */

static void reachability_query_done(struct node_query *query);

static enum err reachability_send(struct reachability *reachability, const struct image *image)
{
    struct listener_check_step step = reachability->_listeners.step;
    struct node_query *query = &reachability->_query;
    *query = (struct node_query){.done = reachability_query_done, .arena = &reachability->_arena};
    reachability_prepare_attempt(query, &reachability->_request, step.node_id,
                                 step.is_of_voter ? NODE_ROUTE_VOTER : NODE_ROUTE_BROKER);
    if (step.node_id != image->node_id) { /* With a subject, the other node makes the attempt. */
        reachability->_request.ringmain_subject = slice_from_string(reachability->_subject);
        if (step.is_of_voter)
            reachability->_request.ringmain_view = SLICE_LITERAL(REACHABILITY_VOTER_VIEW);
        query->route = image->config->is_broker ? NODE_ROUTE_BROKER : NODE_ROUTE_VOTER;
        query->wait_ms = REACHABILITY_WAIT_MS;
    }
    return node_query_start(&reachability->querying, query);
}

static void reachability_repeat_later(struct reachability *reachability)
{
    struct io *io = reachability_io(reachability);
    int pause_ms = listener_check_pause_ms(&reachability->_listeners);
    if (pause_ms == 0 || reachability->_is_stopping)
        return;
    enum err err = io_timer_start(io, &reachability->_timer, io_now_ns(io) + pause_ms * NS_PER_MS);
    MAYBE(err != ERR_OK); /* the next check starts a round */
}

static void reachability_tell_heartbeats(struct reachability *reachability)
{
    struct lifecycle *lifecycle = &reachability->querying.control->member.lifecycle;
    const struct listener_check *listeners = &reachability->_listeners;
    if (listeners->is_unreachable && !lifecycle->is_unreachable)
        DIAG(reachability_io(reachability), DIAG_WARN,
             "the other brokers cannot replicate from this broker, so other replicas are elected as leaders",
             "reason=\"%.*s\"", (int)strcspn(listeners->reasons, "\n"), listeners->reasons);
    else if (!listeners->is_unreachable && lifecycle->is_unreachable)
        DIAG_EVENT(reachability_io(reachability), DIAG_INFO, "the other brokers can replicate from this broker again");
    lifecycle->is_unreachable = listeners->is_unreachable;
}

static void reachability_take_result(struct reachability *reachability, enum err err)
{
    const struct peer_contacts *contacts = &reachability->querying.control->shard->broker->contacts;
    const struct node_query *query = &reachability->_query;
    struct listener_check_facts facts = reachability_facts(reachability);
    struct listener_check_result result = {err, query->response, peer_contacts_include(contacts, query->node_id)};
    listener_check_take(&reachability->_listeners, &facts, &result);
}

/* False: the round has ended. */
static bool reachability_continue(struct reachability *reachability)
{
    struct listener_check_facts facts = reachability_facts(reachability);
    while (listener_check_next(&reachability->_listeners, &facts)) {
        enum err err = reachability_send(reachability, facts.image);
        if (err == ERR_OK)
            return true;
        reachability_take_result(reachability, err);
    }
    reachability_tell_heartbeats(reachability);
    reachability_repeat_later(reachability);
    return false;
}

static void reachability_query_done(struct node_query *query)
{
    struct reachability *reachability = CONTAINER_OF(query, struct reachability, _query);
    reachability_take_result(reachability, query->err);
    node_query_close(query);
    arena_reset(&reachability->_arena);
    if (reachability_continue(reachability))
        return;
    struct list checks;
    list_take(&checks, &reachability->_checks);
    LIST_POP_EACH (struct reachability_check, check, &checks, _link)
        check->done(check);
}

/* True: a round is running. */
static bool reachability_begin_round(struct reachability *reachability)
{
    struct listener_check *listeners = &reachability->_listeners;
    if (listeners->is_running || listeners->is_confirmed || !health_is_running(reachability->querying.control))
        return listeners->is_running;
    struct listener_check_facts facts = reachability_facts(reachability);
    listener_check_begin(listeners, &facts);
    return reachability_continue(reachability);
}

static void reachability_timer_fired(struct io_timer *timer)
{
    struct reachability *reachability = CONTAINER_OF(timer, struct reachability, _timer);
    if (!reachability_begin_round(reachability))
        reachability_repeat_later(reachability);
}

bool reachability_start(struct reachability *reachability, struct reachability_check *check)
{
    reachability->_listeners.has_callers = true;
    if (!reachability_begin_round(reachability))
        return true;
    list_push_back(&reachability->_checks, &check->_link);
    return false;
}

/* ---- start and stop ---------------------------------------------------------------------------------------------- */

void reachability_init(struct reachability *reachability, struct control *control)
{
    *reachability = (struct reachability){._timer.fire = reachability_timer_fired};
    node_client_init(&reachability->querying, control);
    node_client_init(&reachability->confirming, control);
    list_init(&reachability->_checks);
    arena_init(&reachability->_arena, io_mem(control->shard->io), REACHABILITY_ARENA_BYTES);
    snprintf(reachability->_subject, sizeof reachability->_subject, "%d", control->shard->broker->node_id);
    struct listener_check_facts facts = reachability_facts(reachability);
    listener_check_init(&reachability->_listeners, &facts);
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
