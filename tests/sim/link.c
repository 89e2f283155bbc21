#include "tests/sim/link.h"

#include <stdlib.h>

static void link_is_down(struct peer *link, enum err why)
{
    MAYBE(why != ERR_OK); /* its owner looks at the state now and then, and opens it again */
}

void link_open(struct peer *link)
{
    link->down = link_is_down;
    link->client_id = SLICE_LITERAL("sim");
    enum err err = peer_open(link);
    ASSERT(err == ERR_OK);
}

static void link_answered(struct peer_call *base)
{
    struct call *call = CONTAINER_OF(base, struct call, peer);
    struct arena arena = call->arena; /* the body lies in it */
    call->done(call, base->err, base->body);
    arena_fini(&arena);
}

static void link_forget(struct call *call, enum err err, struct slice body)
{
    free(call);
}

void link_call(struct peer *link, struct call *call, int64_t patience_ms, int16_t api_key, int16_t version,
               const void *request)
{
    if (call == NULL) {
        call = calloc(1, sizeof *call);
        call->done = link_forget;
    }
    arena_init(&call->arena, link->_arena.mem, PEER_RESPONSE_MAX);
    call->peer = (struct peer_call){.done = link_answered, .arena = &call->arena, .timeout_ms = (int32_t)patience_ms};
    enum err err = peer_send(link, &call->peer, api_key, version, request);
    ASSERT(err == ERR_OK);
}

bool link_decode(const struct call *call, struct slice body, struct arena *arena, void *response)
{
    size_t consumed;
    const struct wire_schema *schema = wire_api_find(call->peer.api_key)->response;
    return wire_decode(schema, call->peer.version, body, arena, response, &consumed) == ERR_OK &&
           consumed == body.length;
}
