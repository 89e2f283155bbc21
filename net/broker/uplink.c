#include "net/broker/uplink.h"

#include "core/wire/codes.h"
#include "net/broker/broker_apis.h"
#include "net/broker/control.h"

enum {
    UPLINK_PAUSE_MS = 100,     /* until the next look for a controller */
    UPLINK_SILENCE_MS = 30000, /* a connection without an answer for so long is given up */
    UPLINK_ARENA_BYTES = 64 << 20,
};

static void uplink_wake(struct uplink *uplink);

static int64_t uplink_now_ns(const struct uplink *uplink)
{
    return io_now_ns(uplink->control->shard->io);
}

static int road_of(int16_t api_key)
{
    switch (api_key) {
    case API_BROKER_REGISTRATION:
    case API_BROKER_HEARTBEAT:
        return UPLINK_LIFE;
    case API_ALTER_PARTITION:
        return UPLINK_PARTITIONS;
    case API_ASSIGN_REPLICAS_TO_DIRS:
        return UPLINK_DIRECTORIES;
    case API_ENVELOPE:
        return UPLINK_CLIENTS;
    default:
        return UPLINK_OTHERS;
    }
}

void uplink_ask(struct uplink *uplink, struct uplink_call *call)
{
    struct uplink_road *road = &uplink->roads[road_of(call->api_key)];
    ASSERT(call->done != NULL && call->arena != NULL && call->request != NULL);
    call->_road = road;
    call->_answer = NULL;
    call->_until_ns = call->timeout_ms > 0 ? uplink_now_ns(uplink) + call->timeout_ms * (int64_t)1000000 : INT64_MAX;
    list_push_back(&road->waiting, &call->_link);
    uplink_wake(uplink);
}

void uplink_decode(const struct uplink_call *call, void *response)
{
    ASSERT(call->err == ERR_OK && call->_answer != NULL);
    memcpy(response, call->_answer, wire_api_find(call->api_key)->response->root->size);
}

/* ---- the end of a call, or of an attempt ------------------------------------------------------------------------- */

static void uplink_tell(struct uplink_call *call, enum err err)
{
    call->err = err;
    call->done(call);
}

/* Nothing was answered that could be the end of it: the same request first, when there may be somebody. */
static void road_try_later(struct uplink_road *road)
{
    struct uplink_call *call = road->open;
    road->open = NULL;
    list_push_front(&road->waiting, &call->_link);
    road->pause_until_ns = uplink_now_ns(road->uplink) + UPLINK_PAUSE_MS * (int64_t)1000000;
    uplink_wake(road->uplink);
}

static void road_finish(struct uplink_road *road, enum err err)
{
    struct uplink_call *call = road->open;
    road->open = NULL;
    uplink_wake(road->uplink);
    uplink_tell(call, err);
}

/* The answer's bytes move to where the caller wants them. */
static void road_take_answer(struct uplink_road *road, int16_t version, struct slice body)
{
    struct uplink_call *call = road->open;
    const struct wire_schema *schema = wire_api_find(call->api_key)->response;
    struct slice own = {arena_copy(call->arena, body.data, body.length), body.length};
    size_t consumed;
    call->_answer = arena_alloc(call->arena, schema->root->size);
    enum err err = own.data == NULL || call->_answer == NULL
                       ? ERR_NO_MEMORY
                       : wire_decode(schema, version, own, call->arena, call->_answer, &consumed);
    road_finish(road, err);
}

/* ---- here -------------------------------------------------------------------------------------------------------- */

static void road_served_here(struct control_call *here)
{
    struct uplink_road *road = CONTAINER_OF(here, struct uplink_road, here);
    const struct wire_api *api = wire_api_find(here->api_key);
    if (here->err == ERR_NOT_LEADER) {
        road_try_later(road);
        return;
    }
    forwardable_learn(&road->uplink->control->forwardable, NULL);
    /* As bytes, because the answer may point into an image that is gone soon. */
    struct wire_writer writer;
    wire_writer_init(&writer, io_mem(road->uplink->control->shard->io));
    if (here->err == ERR_OK && wire_encode(api->response, api->highest, here->answer, &writer) == ERR_OK &&
        !writer.failed)
        road_take_answer(road, api->highest, slice_of(writer.data, writer.length));
    else
        road_finish(road, ERR_NO_MEMORY);
    wire_writer_fini(&writer);
}

static void road_serve_here(struct uplink_road *road)
{
    struct uplink_call *call = road->open;
    const struct wire_api *api = wire_api_find(call->api_key);
    const struct control_api *served = broker_api(call->api_key);
    void *answer = arena_alloc(&road->arena, api->response->root->size);
    if (served == NULL || answer == NULL) {
        road_finish(road, answer == NULL ? ERR_NO_MEMORY : ERR_EXISTS);
        return;
    }
    road->here = (struct control_call){.done = road_served_here,
                                       .api = served,
                                       .control = road->uplink->control,
                                       .api_key = call->api_key,
                                       .version = api->highest,
                                       .is_own = true,
                                       .asked = call->request,
                                       .answer = answer,
                                       .arena = &road->arena};
    control_call_start(&road->here);
}

/* ---- at another node --------------------------------------------------------------------------------------------- */

static void road_answered(struct node_call *node)
{
    struct uplink_road *road = CONTAINER_OF(node, struct uplink_road, node);
    struct uplink_call *call = road->open;
    const struct wire_struct *root = wire_api_find(call->api_key)->response->root;
    road->is_away = false;
    bool is_final = node->err == ERR_UNSUPPORTED || node->err == ERR_INVALID || node->err == ERR_NO_MEMORY;
    if (road->uplink->is_stopping || is_final) {
        road_finish(road, road->uplink->is_stopping ? ERR_CANCELED : node->err);
        return;
    }
    void *answer = arena_alloc(&road->arena, root->size);
    if (node->err != ERR_OK || answer == NULL || peer_decode(&node->got, answer) != ERR_OK ||
        wire_has_code(root, answer, KAFKA_ERROR_NOT_CONTROLLER)) {
        road_try_later(road);
        return;
    }
    forwardable_learn(&road->uplink->control->forwardable, &road->link);
    road_take_answer(road, node->got.version, node->got.body);
}

static void road_aim(struct uplink_road *road, struct slice host, uint16_t port)
{
    node_link_aim(&road->link, host, port);
    node_link_mean(&road->link, quorum_epoch(metadata_quorum(road->uplink->control->metadata)));
}

static bool road_ask_other(struct uplink_road *road, int64_t now_ns)
{
    struct slice host;
    uint16_t port;
    struct uplink_call *call = road->open;
    if (!quorum_leader_address(metadata_quorum(road->uplink->control->metadata), &host, &port))
        return false;
    int64_t left_ms = call->_until_ns == INT64_MAX ? UPLINK_SILENCE_MS : (call->_until_ns - now_ns) / 1000000 + 1;
    road->was_used = road->is_away = true;
    road->link.connect_timeout_ms = (int32_t)(left_ms < UPLINK_SILENCE_MS ? left_ms : UPLINK_SILENCE_MS);
    road->node = (struct node_call){.done = road_answered,
                                    .api_key = call->api_key,
                                    .timeout_ms = road->link.connect_timeout_ms,
                                    .request = call->request,
                                    .arena = &road->arena};
    road_aim(road, host, port);
    node_link_ask(&road->link, &road->node);
    return true;
}

/* ---- whose turn it is -------------------------------------------------------------------------------------------- */

static void road_begin(struct uplink_road *road, int64_t now_ns)
{
    struct metadata *metadata = road->uplink->control->metadata;
    if (road->open != NULL || list_empty(&road->waiting) || now_ns < road->pause_until_ns)
        return;
    road->open = CONTAINER_OF(list_pop_front(&road->waiting), struct uplink_call, _link);
    arena_reset(&road->arena);
    if (metadata_is_active(metadata) || quorum_failed(metadata_quorum(metadata)))
        road_serve_here(road);
    else if (!road_ask_other(road, now_ns))
        road_try_later(road);
}

/* Those whose time is over while they wait; one that is on its way ends with its connection. */
static void road_give_up(struct uplink_road *road, int64_t now_ns)
{
    struct list over;
    list_init(&over);
    LIST_EACH(it, &road->waiting)
    if (road->uplink->is_stopping || CONTAINER_OF(it, struct uplink_call, _link)->_until_ns <= now_ns) {
        list_remove(it);
        list_push_back(&over, it);
    }
    for (struct list *it; (it = list_pop_front(&over)) != NULL;)
        uplink_tell(CONTAINER_OF(it, struct uplink_call, _link),
                    road->uplink->is_stopping ? ERR_CANCELED : ERR_TIMEOUT);
}

static int64_t road_next_ns(const struct uplink_road *road)
{
    int64_t first = road->open == NULL && !list_empty(&road->waiting) ? road->pause_until_ns : INT64_MAX;
    LIST_EACH(it, &road->waiting)
    {
        int64_t until_ns = CONTAINER_OF(it, struct uplink_call, _link)->_until_ns;
        first = until_ns < first ? until_ns : first;
    }
    return first;
}

static void uplink_run(struct io_hook *hook)
{
    struct uplink *uplink = CONTAINER_OF(hook, struct uplink, hook);
    int64_t now_ns = uplink_now_ns(uplink), next_ns = INT64_MAX;
    for (int i = 0; i < UPLINK_ROADS; i++) {
        struct uplink_road *road = &uplink->roads[i];
        road_give_up(road, now_ns);
        if (!uplink->is_stopping)
            road_begin(road, now_ns);
        int64_t road_ns = road_next_ns(road);
        next_ns = road_ns < next_ns ? road_ns : next_ns;
    }
    if (uplink->is_stopping)
        return;
    if (next_ns == INT64_MAX)
        io_timer_stop(uplink->control->shard->io, &uplink->timer);
    else if (io_timer_start(uplink->control->shard->io, &uplink->timer, next_ns) != ERR_OK)
        uplink_wake(uplink); /* without memory for a timer each turn looks */
}

static void uplink_wake(struct uplink *uplink)
{
    io_at_turn_end(uplink->control->shard->io, &uplink->hook);
}

static void uplink_timer(struct io_timer *timer)
{
    uplink_wake(CONTAINER_OF(timer, struct uplink, timer));
}

/* What is still with the old controller ends with its connection, which may hang: the next one is asked at once. */
static void uplink_leader_changed(struct metadata_watcher *watcher)
{
    struct uplink *uplink = CONTAINER_OF(watcher, struct uplink, watcher);
    struct slice host;
    uint16_t port;
    if (uplink->is_stopping)
        return;
    if (!quorum_leader_address(metadata_quorum(uplink->control->metadata), &host, &port)) {
        host = SLICE_LITERAL("");
        port = 0;
    }
    for (int i = 0; i < UPLINK_ROADS; i++) {
        if (uplink->roads[i].is_away)
            road_aim(&uplink->roads[i], host, port);
        uplink->roads[i].pause_until_ns = 0;
    }
    uplink_wake(uplink);
}

/* ---- life -------------------------------------------------------------------------------------------------------- */

void uplink_init(struct uplink *uplink, struct control *control)
{
    struct io *io = control->shard->io;
    *uplink = (struct uplink){.control = control,
                              .timer.fire = uplink_timer,
                              .hook.run = uplink_run,
                              .watcher.changed = uplink_leader_changed};
    for (int i = 0; i < UPLINK_ROADS; i++) {
        struct uplink_road *road = &uplink->roads[i];
        road->uplink = uplink;
        node_link_init(&road->link, io);
        road->link.drops_unsent = true; /* the next controller is asked instead, and this one may lead again */
        road->link.client_id = slice_from_string(control->client_name);
        list_init(&road->waiting);
        arena_init(&road->arena, io_mem(io), UPLINK_ARENA_BYTES);
    }
    metadata_watch(control->metadata, &uplink->watcher);
}

static void road_closed(struct node_link *link)
{
    struct uplink_road *road = CONTAINER_OF(link, struct uplink_road, link);
    road->is_closed = true;
    uplink_wake(road->uplink);
}

bool uplink_is_stopped(const struct uplink *uplink)
{
    for (int i = 0; i < UPLINK_ROADS; i++)
        if (uplink->roads[i].open != NULL || !list_empty(&uplink->roads[i].waiting) || !uplink->roads[i].is_closed)
            return false;
    return uplink->is_stopping;
}

void uplink_stop(struct uplink *uplink)
{
    uplink->is_stopping = true;
    io_timer_stop(uplink->control->shard->io, &uplink->timer);
    for (int i = 0; i < UPLINK_ROADS; i++)
        if (uplink->roads[i].was_used)
            node_link_close(&uplink->roads[i].link, road_closed);
        else
            uplink->roads[i].is_closed = true;
    uplink_wake(uplink);
}

void uplink_fini(struct uplink *uplink)
{
    io_hook_stop(&uplink->hook);
    for (int i = 0; i < UPLINK_ROADS; i++) {
        node_link_fini(&uplink->roads[i].link);
        arena_fini(&uplink->roads[i].arena);
    }
}
