#include "tests/support/client_pipeline.h"

struct pipelined {
    struct list link;
    struct client *client;
    int32_t node;
    struct peer *peer; /* NULL once the call is done */
    struct peer_call call;
    struct arena arena;
};

static struct list pipeline = {&pipeline, &pipeline};

static void pipelined_done(struct peer_call *call)
{
    CONTAINER_OF(call, struct pipelined, call)->peer = NULL;
}

static void pipelined_free(struct pipelined *one)
{
    list_remove(&one->link);
    arena_fini(&one->arena);
    MEM_DELETE(one->arena.mem, one);
}

enum err client_send(struct client *client, int32_t node, int16_t api_key, const void *request)
{
    struct peer *peer = client_peer(client, node);
    if (peer == NULL)
        return ERR_CLOSED;
    struct pipelined *one = MEM_NEW(client->mem, struct pipelined);
    ASSERT(one != NULL);
    *one = (struct pipelined){.client = client, .node = node, .peer = peer};
    one->call = (struct peer_call){.done = pipelined_done, .arena = &one->arena, .timeout_ms = client->timeout_ms};
    arena_init(&one->arena, client->mem, PEER_RESPONSE_MAX);
    list_push_back(&pipeline, &one->link);
    enum err err = peer_send(peer, &one->call, api_key, (int16_t)peer_version(peer, api_key), request);
    ASSERT(err == ERR_OK);
    while (one->peer != NULL && (peer->_sending || peer->_held.length > 0 || peer->state == PEER_CLOSING))
        client->turn(client);
    return one->peer == NULL ? one->call.err : ERR_OK;
}

enum err client_receive(struct client *client, int32_t node, void *response, struct arena *arena)
{
    for (struct list *it = pipeline.next; it != &pipeline; it = it->next) {
        struct pipelined *one = CONTAINER_OF(it, struct pipelined, link);
        if (one->client != client || one->node != node)
            continue;
        while (one->peer != NULL)
            client->turn(client);
        struct peer_call call = one->call;
        call.arena = arena;
        call.body.data = arena_copy(arena, call.body.data, call.body.length);
        ASSERT(call.body.data != NULL);
        pipelined_free(one);
        return call.err == ERR_OK ? peer_decode(&call, response) : call.err;
    }
    return ERR_CLOSED;
}

void client_drop_responses(struct client *client)
{
    for (struct list *it = pipeline.next; it != &pipeline;) {
        struct pipelined *one = CONTAINER_OF(it, struct pipelined, link);
        it = it->next;
        if (one->client != client)
            continue;
        if (one->peer != NULL)
            peer_close(one->peer);
        while (one->peer != NULL)
            client->turn(client);
        pipelined_free(one);
    }
}
