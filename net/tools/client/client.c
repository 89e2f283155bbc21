#include "net/tools/client/client.h"

#include "core/wire/api.h"
#include "core/wire/error.h"
#include "io/real/console.h"
#include "io/stream/tls_context.h"
#include "net/tools/client/network.h"

#include <stdio.h>
#include <stdlib.h>

enum { HOST_MAX = 256, ANSWER_ARENA_BYTES = 64 << 20, SECURITY_ARENA_BYTES = 16 << 20, NEXT_BOOTSTRAP_MS = 250 };

struct client_request {
    struct peer_call call;
    struct arena arena; /* of client_send: keeps the answer until client_receive */
    bool is_done;
};

struct client_link {
    int32_t node;
    char host[HOST_MAX];
    uint16_t port;
    struct peer peer;
    enum err why;                                         /* it went down */
    struct client_request requests[CLIENT_IN_FLIGHT_MAX]; /* a ring: those whose answers nobody has taken yet */
    uint32_t first, in_flight;
    bool has_responded; /* to a request of the user's, ever */
};

/* A listener with another security protocol closes the connection without a response. */
static const char *client_protocol_hint(const struct client *client, const struct client_link *link, enum err err)
{
    bool is_cut = err == ERR_CLOSED || err == ERR_RESET;
    if (!is_cut || link->has_responded || client->security.protocol == STREAM_SASL_SSL)
        return "";
    return client->security.protocol == STREAM_PLAINTEXT ? " If the listener uses TLS or SASL, use --command-config."
                                                         : " Check that security.protocol matches the listener.";
}

static enum err complain(struct client *client, const struct client_link *link, enum err err, const char *what)
{
    snprintf(client->why, sizeof client->why, "The %s request to %s:%u failed: %s.%s", what, link->host,
             (unsigned)link->port,
             err == ERR_UNSUPPORTED ? "the broker does not support it" : peer_failure_text(&link->peer, err),
             client_protocol_hint(client, link, err));
    return err;
}

/* Of the links of one node; for the bootstrap addresses, each has its own reason. */
static void complain_of_connections(struct client *client, int32_t node)
{
    size_t length = 0;
    const char *hint = "";
    for (int i = 0; i < client->_link_count && length < sizeof client->why; i++) {
        const struct client_link *link = client->_links[i];
        if (link->node != node)
            continue;
        length += (size_t)snprintf(client->why + length, sizeof client->why - length, "%sCannot connect to %s:%u: %s.",
                                   length == 0 ? "" : " ", link->host, (unsigned)link->port,
                                   link->why == ERR_TIMEOUT ? "no response in time"
                                                            : peer_failure_text(&link->peer, link->why));
        client->is_rejected |= link->why == ERR_TLS || link->why == ERR_AUTHENTICATION;
        hint = hint[0] != '\0' ? hint : client_protocol_hint(client, link, link->why);
    }
    if (length < sizeof client->why)
        snprintf(client->why + length, sizeof client->why - length, "%s", hint);
}

static enum err client_out_of_memory(struct client *client)
{
    snprintf(client->why, sizeof client->why, "Out of memory.");
    return ERR_NO_MEMORY;
}

/* ---- waiting ---------------------------------------------------------------------------------------------------- */

/* The loop's clock was read in its last turn, and much may have happened since: a pipe that was read slowly. */
static void client_look_around(struct client *client)
{
    if (client->machine != NULL)
        machine_turn(client->machine, false);
}

struct client_watch {
    struct io_timer timer;
    struct client *client;
    const struct client_link *link;
    int16_t api_key;
};

static void client_watch_fired(struct io_timer *timer)
{
    struct client_watch *watch = CONTAINER_OF(timer, struct client_watch, timer);
    watch->client->on_slow(watch->link->host, watch->link->port, watch->api_key);
    watch->client->on_slow = NULL;
}

/* Reports a long wait to client->on_slow. A group rebalance is expected to take long. */
static void client_watch_start(struct client_watch *watch, struct client *client, const struct client_link *link,
                               int16_t api_key)
{
    *watch =
        (struct client_watch){.timer.fire = client_watch_fired, .client = client, .link = link, .api_key = api_key};
    if (client->on_slow == NULL || client->timeout_ms <= CLIENT_SLOW_MS || api_key == API_JOIN_GROUP ||
        api_key == API_SYNC_GROUP)
        return;
    enum err err = io_timer_start(client->io, &watch->timer, io_now_ns(client->io) + CLIENT_SLOW_MS * (int64_t)1000000);
    MAYBE(err == ERR_OK); /* only the notice is lost */
}

static void client_await_answer(struct client *client, struct client_link *link, const struct client_request *one)
{
    struct client_watch watch;
    client_watch_start(&watch, client, link, one->call.api_key);
    client->_awaited = link;
    while (!one->is_done)
        client->turn(client);
    client->_awaited = NULL;
    link->has_responded |= one->call.err == ERR_OK;
    io_timer_stop(client->io, &watch.timer);
}

struct client_pause {
    struct io_timer timer;
    bool is_over;
};

static void client_pause_over(struct io_timer *timer)
{
    CONTAINER_OF(timer, struct client_pause, timer)->is_over = true;
}

void client_pause(struct client *client, int ms)
{
    struct client_pause pause = {.timer.fire = client_pause_over};
    if (io_timer_start(client->io, &pause.timer, io_now_ns(client->io) + (int64_t)ms * 1000000) != ERR_OK)
        return;
    while (!pause.is_over && client->interrupts == 0)
        client->turn(client);
    io_timer_stop(client->io, &pause.timer);
}

void client_retry(struct client *client, int ms, int64_t until_ns, int16_t error)
{
    int64_t waited_ms = client->timeout_ms - (until_ns - io_now_ns(client->io)) / 1000000;
    if (client->on_retrying != NULL && waited_ms >= CLIENT_SLOW_MS) {
        char reason[sizeof client->why];
        snprintf(reason, sizeof reason, "The cluster responds with %s.", kafka_error_name(error));
        client->on_retrying(error == KAFKA_ERROR_NONE ? client->why : reason);
        client->on_retrying = NULL;
    }
    client_pause(client, ms);
}

bool client_gives_up(const struct client *client, int64_t until_ns)
{
    return client->interrupts > 0 || client->is_rejected || io_now_ns(client->io) >= until_ns;
}

bool client_is_interrupted(struct client *client)
{
    client_look_around(client);
    return client->interrupts > 0;
}

/* ---- connections ------------------------------------------------------------------------------------------------ */

static void link_up(struct peer *peer)
{
    MAYBE(peer->state == PEER_UP); /* link_ready looks at it */
}

static void link_down(struct peer *peer, enum err why)
{
    CONTAINER_OF(peer, struct client_link, peer)->why = why;
}

static void link_close(struct client *client, struct client_link *link)
{
    peer_close(&link->peer);
    while (link->peer.state != PEER_OFF)
        client->turn(client);
    link->in_flight = 0;
}

static void link_open(struct client *client, struct client_link *link)
{
    while (link->peer.state == PEER_CLOSING)
        client->turn(client);
    client_look_around(client);
    bool has_host = stream_endpoint_set(&link->peer.endpoint, slice_from_string(link->host), link->port);
    link->peer.connect_timeout_ms = client->timeout_ms;
    link->why = has_host ? peer_open(&link->peer) : ERR_UNKNOWN_HOST;
}

/* The node's link that is up, or NULL. *is_pending: one of its links is still connecting. */
static struct client_link *link_that_is_up(const struct client *client, int32_t node, bool *is_pending)
{
    *is_pending = false;
    for (int i = 0; i < client->_link_count; i++) {
        struct client_link *link = client->_links[i];
        if (link->node == node && link->peer.state == PEER_UP)
            return link;
        *is_pending |= link->node == node && link->peer.state != PEER_OFF;
    }
    return NULL;
}

/* Returns early when a link is up, all have failed or a signal arrives. wait_ms -1: no limit. */
static struct client_link *link_await(struct client *client, int32_t node, int wait_ms)
{
    struct client_pause pause = {.timer.fire = client_pause_over};
    struct client_link *link;
    bool is_pending;
    int interrupts = client->interrupts;
    if (wait_ms >= 0)
        pause.is_over =
            io_timer_start(client->io, &pause.timer, io_now_ns(client->io) + (int64_t)wait_ms * 1000000) != ERR_OK;
    while ((link = link_that_is_up(client, node, &is_pending)) == NULL && is_pending && !pause.is_over &&
           client->interrupts == interrupts)
        client->turn(client);
    io_timer_stop(client->io, &pause.timer);
    return link;
}

/* Tries the node's addresses in order, without waiting for one that is silent, and keeps the first that responds. */
static struct client_link *link_connect(struct client *client, int32_t node, const struct client_link *first)
{
    struct client_watch watch;
    struct client_link *link = NULL;
    int interrupts = client->interrupts, left = 0;
    for (int i = 0; i < client->_link_count; i++)
        left += client->_links[i]->node == node;
    client->is_rejected = false;
    client_watch_start(&watch, client, first, -1);
    for (int i = 0; left > 0 && link == NULL && client->interrupts == interrupts; i++)
        if (client->_links[i]->node == node) {
            link_open(client, client->_links[i]);
            link = link_await(client, node, --left == 0 ? -1 : NEXT_BOOTSTRAP_MS);
        }
    io_timer_stop(client->io, &watch.timer);
    for (int i = 0; i < client->_link_count; i++)
        if (client->_links[i]->node == node && client->_links[i] != link && client->_links[i]->peer.state != PEER_OFF)
            link_close(client, client->_links[i]);
    if (link == NULL)
        complain_of_connections(client, node);
    return link;
}

void client_go_on(struct client *client)
{
    client->interrupts = 0;
    client_drop_answers(client);
}

void client_drop_answers(struct client *client)
{
    for (int i = 0; i < client->_link_count; i++)
        if (client->_links[i]->in_flight > 0)
            link_close(client, client->_links[i]);
}

/* ---- requests --------------------------------------------------------------------------------------------------- */

static void request_done(struct peer_call *call)
{
    CONTAINER_OF(call, struct client_request, call)->is_done = true;
}

static enum err link_start(struct client *client, struct client_link *link, struct client_request *one,
                           struct arena *arena, int16_t api_key, int version, const void *request)
{
    one->is_done = false;
    one->call = (struct peer_call){.done = request_done, .arena = arena, .timeout_ms = client->timeout_ms};
    enum err err = peer_send(&link->peer, &one->call, api_key, (int16_t)version, request);
    return err == ERR_OK ? ERR_OK : complain(client, link, err, wire_api_find(api_key)->name);
}

static bool expects_no_answer(int16_t api_key, const void *request)
{
    return api_key == API_PRODUCE && ((const struct produce_request *)request)->acks == 0;
}

/* ---- the cluster ------------------------------------------------------------------------------------------------ */

static struct client_link *add_link(struct client *client, int32_t node, struct slice host, uint16_t port)
{
    if (client->_link_count == CLIENT_LINKS_MAX || host.length >= HOST_MAX)
        return NULL;
    struct client_link *link = MEM_NEW(client->mem, struct client_link);
    if (link == NULL)
        return NULL;
    link->node = node;
    link->port = port;
    memcpy(link->host, host.data, host.length);
    peer_init(&link->peer, client->io);
    link->peer.client_id = SLICE_LITERAL("ringmain");
    link->peer.security = &client->security;
    link->peer.up = link_up;
    link->peer.down = link_down;
    for (int i = 0; i < CLIENT_IN_FLIGHT_MAX; i++)
        arena_init(&link->requests[i].arena, client->mem, ANSWER_ARENA_BYTES);
    client->_links[client->_link_count++] = link;
    return link;
}

/* "host:port,[::1]:port" into links that stand for any broker. */
static enum err add_bootstrap(struct client *client, const char *text)
{
    while (*text != '\0') {
        size_t length = strcspn(text, ",");
        const char *colon = NULL;
        for (size_t i = 0; i < length; i++)
            colon = text[i] == ':' ? text + i : colon;
        long port = colon == NULL ? 0 : strtol(colon + 1, NULL, 10);
        size_t host = colon == NULL ? 0 : (size_t)(colon - text);
        bool bracketed = host >= 2 && text[0] == '[' && text[host - 1] == ']';
        if (port < 1 || port > 65535 || host == 0) {
            snprintf(client->why, sizeof client->why, "The address '%.*s' is not of the form HOST:PORT.", (int)length,
                     text);
            return ERR_INVALID;
        }
        if (add_link(client, CLIENT_ANY_BROKER, slice_of(text + bracketed, host - 2 * (size_t)bracketed),
                     (uint16_t)port) == NULL)
            return client_out_of_memory(client);
        text += length + (text[length] == ',');
    }
    if (client->_link_count == 0)
        snprintf(client->why, sizeof client->why, "The list of bootstrap addresses is empty.");
    return client->_link_count > 0 ? ERR_OK : ERR_INVALID;
}

static void turn_own(struct client *client)
{
    machine_turn(client->machine, true);
}

static void on_signal(struct io *control, int count, void *context)
{
    struct client *client = context;
    client->interrupts++;
    if (client->_awaited != NULL)
        peer_close(&client->_awaited->peer);
}

static bool client_on_hangup(void *context)
{
    struct client *client = context;
    if (console_terminal_has_closed())
        return false;
    client->hangups++;
    return true;
}

static enum err open_own(struct client *client, const char *bootstrap, int timeout_ms, struct machine_options options)
{
    struct machine *machine;
    options.context = client;
    *client = (struct client){0};
    enum err err = machine_open(&options, &machine, client->why);
    if (err != ERR_OK)
        return err;
    err = client_open_on(client, machine_io(machine, 0), turn_own, bootstrap, timeout_ms);
    client->machine = machine;
    return err;
}

enum err client_open(struct client *client, const char *bootstrap, int timeout_ms)
{
    return open_own(client, bootstrap, timeout_ms, (struct machine_options){0});
}

enum err client_open_catching(struct client *client, const char *bootstrap, int timeout_ms)
{
    return open_own(client, bootstrap, timeout_ms, (struct machine_options){.on_signal = on_signal});
}

enum err client_open_serving(struct client *client, const char *bootstrap, int timeout_ms)
{
    return open_own(client, bootstrap, timeout_ms,
                    (struct machine_options){.on_signal = on_signal, .on_hangup = client_on_hangup});
}

enum err client_open_on(struct client *client, struct io *io, void (*turn)(struct client *client),
                        const char *bootstrap, int timeout_ms)
{
    *client =
        (struct client){.io = io, .mem = io_mem(io), .turn = turn, .timeout_ms = timeout_ms, .bootstrap = bootstrap};
    arena_init(&client->_security_arena, client->mem, SECURITY_ARENA_BYTES);
    return add_bootstrap(client, bootstrap);
}

static void client_free_links(struct client *client)
{
    for (int i = 0; i < client->_link_count; i++) {
        struct client_link *link = client->_links[i];
        link_close(client, link);
        peer_fini(&link->peer);
        for (int k = 0; k < CLIENT_IN_FLIGHT_MAX; k++)
            arena_fini(&link->requests[k].arena);
        MEM_DELETE(client->mem, link);
    }
    client->_link_count = 0;
}

enum err client_set_bootstrap(struct client *client, const char *servers)
{
    char *list = arena_alloc(&client->_security_arena, strlen(servers) + 1), *end = list;
    if (list == NULL)
        return client_out_of_memory(client);
    for (const char *at = servers + strspn(servers, ", \t"); *at != '\0'; at += strspn(at, ", \t")) {
        size_t length = strcspn(at, ", \t");
        const char *scheme = memmem(at, length, "://", 3), *address = scheme == NULL ? at : scheme + 3;
        at += length;
        if (end > list)
            *end++ = ',';
        end = mempcpy(end, address, (size_t)(at - address));
    }
    client_free_links(client);
    client->bootstrap = list;
    return add_bootstrap(client, list);
}

enum err client_share_bootstrap(const struct client *client, struct network *network)
{
    enum err err = ERR_OK;
    for (int pass = 0; pass < 2; pass++)
        for (int i = 0; err == ERR_OK && i < client->_link_count; i++) {
            const struct client_link *link = client->_links[i];
            if (link->node == CLIENT_ANY_BROKER && (link->peer.state == PEER_UP) == (pass == 0))
                err = network_add_address(network, NETWORK_ANY_BROKER, slice_from_string(link->host), link->port);
        }
    return err;
}

struct client_network {
    struct network network;
    bool is_closed;
};

static void client_network_closed(struct network *network)
{
    CONTAINER_OF(network, struct client_network, network)->is_closed = true;
}

static void client_close_network(struct client *client)
{
    if (client->_network == NULL)
        return;
    network_close(&client->_network->network, client_network_closed);
    while (!client->_network->is_closed)
        client->turn(client);
    MEM_DELETE(client->mem, client->_network);
    client->_network = NULL;
}

struct network *client_network(struct client *client)
{
    client_look_around(client);
    if (client->_network != NULL)
        return &client->_network->network;
    client->_network = MEM_NEW(client->mem, struct client_network);
    if (client->_network == NULL)
        return NULL;
    network_init(&client->_network->network, client->io, &client->security, client->timeout_ms);
    if (client_share_bootstrap(client, &client->_network->network) == ERR_OK)
        return &client->_network->network;
    client_close_network(client);
    return NULL;
}

void client_close(struct client *client)
{
    client_close_network(client);
    client_free_links(client);
    if (client->security.tls != NULL)
        tls_context_close(client->security.tls);
    if (client->mem != NULL)
        arena_fini(&client->_security_arena);
    if (client->machine != NULL)
        machine_close(client->machine);
    *client = (struct client){0};
}

enum err client_know(struct client *client, int32_t node, struct slice host, int32_t port)
{
    for (int i = 0; i < client->_link_count; i++)
        if (client->_links[i]->node == node)
            return ERR_OK;
    if (client->_link_count == CLIENT_LINKS_MAX) {
        snprintf(client->why, sizeof client->why, "This tool supports at most %d brokers and bootstrap addresses.",
                 CLIENT_LINKS_MAX);
        return ERR_LIMIT;
    }
    return add_link(client, node, host, (uint16_t)port) == NULL ? client_out_of_memory(client) : ERR_OK;
}

static struct client_link *find_link(struct client *client, int32_t node)
{
    bool is_pending;
    struct client_link *link = link_that_is_up(client, node, &is_pending);
    if (link != NULL)
        return link;
    for (int i = 0; i < client->_link_count; i++)
        if (client->_links[i]->node == node)
            return link_connect(client, node, client->_links[i]);
    snprintf(client->why, sizeof client->why, "Broker %d is not among the live brokers of the cluster.", node);
    return NULL;
}

bool client_bootstrap_address(struct client *client, struct slice *host, int32_t *port)
{
    const struct client_link *link = find_link(client, CLIENT_ANY_BROKER);
    if (link == NULL)
        return false;
    *host = slice_from_string(link->host);
    *port = link->port;
    return true;
}

int client_version(struct client *client, int32_t node, int16_t api_key)
{
    struct client_link *link = find_link(client, node);
    return link == NULL ? CLIENT_NOT_THERE : peer_version(&link->peer, api_key);
}

/* The link to the node, connected, and the version to speak there. */
static enum err link_for(struct client *client, int32_t node, int16_t api_key, struct client_link **link, int *version)
{
    client_look_around(client);
    *link = find_link(client, node);
    if (*link == NULL)
        return ERR_CLOSED;
    *version = peer_version(&(*link)->peer, api_key);
    return *version < 0 ? complain(client, *link, ERR_UNSUPPORTED, wire_api_find(api_key)->name) : ERR_OK;
}

enum err client_call(struct client *client, int32_t node, int16_t api_key, const void *request, void *response,
                     struct arena *arena)
{
    struct client_link *link;
    struct client_request one;
    int version;
    if (client->interrupts > 0)
        return ERR_CANCELED;
    enum err err = link_for(client, node, api_key, &link, &version);
    if (err == ERR_OK)
        err = link_start(client, link, &one, arena, api_key, version, request);
    if (err != ERR_OK)
        return err;
    client_await_answer(client, link, &one);
    if (one.call.err == ERR_OK && expects_no_answer(api_key, request))
        return ERR_OK;
    err = one.call.err == ERR_OK ? peer_decode(&one.call, response) : one.call.err;
    return err == ERR_OK ? ERR_OK : complain(client, link, err, wire_api_find(api_key)->name);
}

/* Waits until the kernel has the request: whoever fills the next batch meanwhile does not turn the loop. */
enum err client_send(struct client *client, int32_t node, int16_t api_key, const void *request)
{
    struct client_link *link;
    int version;
    enum err err = link_for(client, node, api_key, &link, &version);
    if (err != ERR_OK)
        return err;
    ASSERT(link->in_flight < CLIENT_IN_FLIGHT_MAX);
    struct client_request *one = &link->requests[(link->first + link->in_flight) % CLIENT_IN_FLIGHT_MAX];
    arena_reset(&one->arena);
    err = link_start(client, link, one, &one->arena, api_key, version, request);
    if (err != ERR_OK)
        return err;
    client->_awaited = link;
    while (!one->is_done && (peer_is_sending(&link->peer) || link->peer.state == PEER_CLOSING))
        client->turn(client);
    client->_awaited = NULL;
    if (one->is_done && one->call.err != ERR_OK)
        return complain(client, link, one->call.err, wire_api_find(api_key)->name);
    link->in_flight += !expects_no_answer(api_key, request);
    return ERR_OK;
}

enum err client_receive(struct client *client, int32_t node, void *response, struct arena *arena)
{
    struct client_link *link = NULL;
    for (int i = 0; i < client->_link_count && link == NULL; i++)
        if (client->_links[i]->node == node && client->_links[i]->in_flight > 0)
            link = client->_links[i];
    if (link == NULL)
        return ERR_CLOSED;
    struct client_request *one = &link->requests[link->first % CLIENT_IN_FLIGHT_MAX];
    client_await_answer(client, link, one);
    link->first++;
    link->in_flight--;
    struct peer_call answer = one->call;
    enum err err = answer.err;
    if (err == ERR_OK) {
        answer.arena = arena;
        answer.body.data = arena_copy(arena, one->call.body.data, one->call.body.length);
        err = answer.body.data == NULL ? ERR_NO_MEMORY : peer_decode(&answer, response);
    }
    return err == ERR_OK ? ERR_OK : complain(client, link, err, wire_api_find(answer.api_key)->name);
}

enum err client_metadata(struct client *client, const struct slice *names, int count, bool create,
                         struct metadata_response *response, struct arena *arena)
{
    struct metadata_request request;
    WIRE_DEFAULTS(metadata_request_schema, &request);
    request.topics.count = count;
    request.allow_auto_topic_creation = create;
    if (count > 0) {
        request.topics.items = ARENA_ARRAY(arena, struct metadata_request_metadata_request_topic, (size_t)count);
        if (request.topics.items == NULL)
            return client_out_of_memory(client);
        for (int i = 0; i < count; i++)
            request.topics.items[i].name = names[i];
    }
    enum err err = client_call(client, CLIENT_ANY_BROKER, API_METADATA, &request, response, arena);
    for (int32_t i = 0; err == ERR_OK && i < response->brokers.count; i++)
        err = client_know(client, response->brokers.items[i].node_id, response->brokers.items[i].host,
                          response->brokers.items[i].port);
    return err;
}
