#include "net/http/status/node_query.h"

#include "net/http/viewer.h"

enum { CONNECT_MS = 2000, RESPONSE_MS = 4000 };
#define CLIENT_ID SLICE_LITERAL("ringmain-monitor")

struct asker_link {
    struct list in_asker;
    struct node_asker *asker;
    int32_t node_id;
    struct node_link link;
};

static void node_ask_internal_done(struct internal_request *internal)
{
    struct node_ask *ask = CONTAINER_OF(internal, struct node_ask, _internal);
    ask->err = internal->err;
    ask->response = internal->response;
    ask->done(ask);
}

static enum err node_ask_self(struct node_ask *ask, struct shard *shard)
{
    ask->_internal = (struct internal_request){
        .done = node_ask_internal_done,
        .session = {.principal = PRINCIPAL_ANONYMOUS, .listener = viewer_listener(shard->image->config)},
        .header = {.api_key = ask->api_key, .version = ask->version, .client_id = CLIENT_ID},
        .message = ask->request,
        .is_brokers_own = true};
    return internal_request_submit(&ask->_internal, shard);
}

static void node_ask_call_done(struct node_call *call)
{
    struct node_ask *ask = CONTAINER_OF(call, struct node_ask, _call);
    ask->err = call->err;
    if (ask->err == ERR_OK) {
        ask->response = arena_alloc(ask->arena, wire_api_find(ask->api_key)->response->root->size);
        ask->err = ask->response == NULL ? ERR_NO_MEMORY : peer_decode(&call->got, ask->response);
    }
    ask->done(ask);
}

/* A node with both roles is asked as a broker. A node that is only a controller need not know the name of the
 * inter-broker listener, and then uses the first one. */
static const struct image_endpoint *node_ask_endpoint(const struct image *image, int32_t node_id)
{
    const struct image_broker *broker = image_broker_by_id(image, node_id);
    if (broker != NULL) {
        const struct image_endpoint *endpoint = image_broker_endpoint(image, broker);
        if (endpoint == NULL && !image->config->is_broker && broker->endpoint_count > 0)
            endpoint = &broker->endpoints[0];
        return broker->fenced ? NULL : endpoint;
    }
    for (int32_t i = 0; i < image->controller_count; i++)
        if (image->controllers[i].id == node_id && image->controllers[i].endpoint_count > 0)
            return &image->controllers[i].endpoints[0];
    return NULL;
}

static struct node_link *node_asker_link(struct node_asker *asker, int32_t node_id)
{
    struct io *io = asker->control->shard->io;
    for (struct list *it = asker->_links.next; it != &asker->_links; it = it->next)
        if (CONTAINER_OF(it, struct asker_link, in_asker)->node_id == node_id)
            return &CONTAINER_OF(it, struct asker_link, in_asker)->link;
    struct asker_link *added = MEM_NEW(io_mem(io), struct asker_link);
    if (added == NULL)
        return NULL;
    added->asker = asker;
    added->node_id = node_id;
    node_link_init(&added->link, io);
    added->link.client_id = CLIENT_ID;
    added->link.connect_timeout_ms = CONNECT_MS;
    added->link.purpose = "monitor";
    list_push_back(&asker->_links, &added->in_asker);
    asker->_open_count++;
    return &added->link;
}

static enum err node_ask_other(struct node_ask *ask, const struct image *image)
{
    const struct image_endpoint *endpoint = node_ask_endpoint(image, ask->node_id);
    if (endpoint == NULL)
        return ERR_NOT_FOUND;
    struct node_link *link = node_asker_link(ask->_asker, ask->node_id);
    if (link == NULL)
        return ERR_NO_MEMORY;
    const struct broker *broker = ask->_asker->control->shard->broker;
    link->security = image_broker_by_id(image, ask->node_id) != NULL ? &broker->to_brokers : &broker->to_controllers;
    node_link_set_target(link, &(struct node_target){.node_id = ask->node_id,
                                                     .cluster_id = image->cluster_id,
                                                     .host = slice_from_string(endpoint->host),
                                                     .port = endpoint->port,
                                                     .security = (enum stream_security)endpoint->security});
    ask->_call = (struct node_call){.done = node_ask_call_done,
                                    .api_key = ask->api_key,
                                    .version_min = ask->version,
                                    .version_max = ask->version,
                                    .timeout_ms = RESPONSE_MS,
                                    .request = ask->request,
                                    .arena = ask->arena};
    node_link_ask(link, &ask->_call);
    return ERR_OK;
}

enum err node_ask_start(struct node_asker *asker, struct node_ask *ask)
{
    struct shard *shard = asker->control->shard;
    if (asker->_is_stopping)
        return ERR_CANCELED;
    ask->_asker = asker;
    enum err err =
        ask->node_id == shard->broker->node_id ? node_ask_self(ask, shard) : node_ask_other(ask, shard->image);
    asker->_open_count += err == ERR_OK;
    return err;
}

void node_ask_close(struct node_ask *ask)
{
    if (ask->node_id == ask->_asker->control->shard->broker->node_id)
        internal_request_close(&ask->_internal);
    ask->_asker->_open_count--;
}

void node_asker_init(struct node_asker *asker, struct control *control)
{
    *asker = (struct node_asker){.control = control};
    list_init(&asker->_links);
}

static void node_asker_link_closed(struct node_link *link)
{
    CONTAINER_OF(link, struct asker_link, link)->asker->_open_count--;
}

void node_asker_stop(struct node_asker *asker)
{
    if (asker->_is_stopping)
        return;
    asker->_is_stopping = true;
    for (struct list *it = asker->_links.next; it != &asker->_links; it = it->next)
        node_link_close(&CONTAINER_OF(it, struct asker_link, in_asker)->link, node_asker_link_closed);
}

bool node_asker_is_idle(const struct node_asker *asker)
{
    return asker->_open_count == 0;
}

void node_asker_fini(struct node_asker *asker)
{
    for (struct list *it; (it = list_pop_front(&asker->_links)) != NULL;) {
        struct asker_link *link = CONTAINER_OF(it, struct asker_link, in_asker);
        node_link_fini(&link->link);
        MEM_DELETE(io_mem(asker->control->shard->io), link);
    }
}
