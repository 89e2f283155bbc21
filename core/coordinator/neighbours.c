#include "core/coordinator/neighbours.h"

#include <stdio.h>

enum {
    CONNECT_MS = 5000,
    ANSWER_MS = 30000, /* request.timeout.ms */
    ARENA_BYTES = 64 << 20,
};

#define NEIGHBOUR_OF(it) CONTAINER_OF(it, struct neighbour, _in_all)

static void neighbour_run(struct neighbour *neighbour);
static void neighbour_answered(struct node_call *call);

static void neighbours_run(struct io_hook *hook)
{
    struct neighbours *all = CONTAINER_OF(hook, struct neighbours, _hook);
    LIST_EACH(it, &all->_list)
    neighbour_run(NEIGHBOUR_OF(it));
}

static void neighbour_run(struct neighbour *neighbour)
{
    struct neighbours *all = neighbour->all;
    if (neighbour->_is_out || list_empty(&neighbour->waiting))
        return;
    if (all->_is_stopping) {
        list_splice(&neighbour->asked, &neighbour->waiting);
        all->told(neighbour, ERR_CANCELED);
        return;
    }
    arena_reset(&neighbour->arena);
    const void *request = all->ask(neighbour);
    if (list_empty(&neighbour->asked))
        return;
    if (request == NULL) {
        all->told(neighbour, ERR_NO_MEMORY);
        return;
    }
    neighbour->_is_out = true;
    neighbour->call = (struct node_call){.done = neighbour_answered,
                                         .api_key = all->api_key,
                                         .version_min = all->version_min,
                                         .timeout_ms = ANSWER_MS,
                                         .request = request,
                                         .arena = &neighbour->arena};
    node_link_ask(&neighbour->_link, &neighbour->call);
}

static void neighbour_answered(struct node_call *call)
{
    struct neighbour *neighbour = CONTAINER_OF(call, struct neighbour, call);
    neighbour->_is_out = false;
    neighbour->all->told(neighbour, call->err);
    ASSERT(list_empty(&neighbour->asked));
    if (!list_empty(&neighbour->waiting))
        io_at_turn_end(neighbour->all->_io, &neighbour->all->_hook);
}

/* ---- who they are ------------------------------------------------------------------------------------------------ */

static const struct image_endpoint *endpoint_of_broker(const struct image *image, int32_t node_id)
{
    const struct image_broker *broker = image_broker_by_id(image, node_id);
    return broker == NULL || broker->fenced ? NULL : image_broker_endpoint(image, broker);
}

static void neighbour_aim(struct neighbour *neighbour, const struct image *image)
{
    const struct image_endpoint *endpoint = endpoint_of_broker(image, neighbour->node_id);
    if (endpoint == NULL) { /* what is on its way there is told so now, not when its time is over */
        node_link_aim(&neighbour->_link, SLICE_LITERAL(""), 0);
        return;
    }
    node_link_aim(&neighbour->_link, slice_from_string(endpoint->host), endpoint->port);
    node_link_mean(&neighbour->_link, image_broker_by_id(image, neighbour->node_id)->epoch);
}

static struct neighbour *neighbour_find(struct neighbours *all, int32_t node_id)
{
    LIST_EACH(it, &all->_list)
    if (NEIGHBOUR_OF(it)->node_id == node_id)
        return NEIGHBOUR_OF(it);
    return NULL;
}

static struct neighbour *neighbour_new(struct neighbours *all, int32_t node_id)
{
    struct neighbour *neighbour = MEM_NEW(io_mem(all->_io), struct neighbour);
    if (neighbour == NULL)
        return NULL;
    neighbour->all = all;
    neighbour->node_id = node_id;
    list_init(&neighbour->waiting);
    list_init(&neighbour->asked);
    arena_init(&neighbour->arena, io_mem(all->_io), ARENA_BYTES);
    node_link_init(&neighbour->_link, all->_io);
    neighbour->_link.client_id = slice_from_string(all->_client_name);
    neighbour->_link.connect_timeout_ms = CONNECT_MS;
    list_push_back(&all->_list, &neighbour->_in_all);
    return neighbour;
}

bool neighbours_add(struct neighbours *all, const struct image *image, int32_t node_id, struct list *item)
{
    const struct image_endpoint *endpoint = endpoint_of_broker(image, node_id);
    if (endpoint == NULL || all->_is_stopping)
        return false;
    struct neighbour *neighbour = neighbour_find(all, node_id);
    if (neighbour == NULL && (neighbour = neighbour_new(all, node_id)) == NULL)
        return false;
    neighbour_aim(neighbour, image);
    list_push_back(&neighbour->waiting, item);
    io_at_turn_end(all->_io, &all->_hook);
    return true;
}

void neighbours_apply(struct neighbours *all, const struct image *image)
{
    if (all->_is_stopping)
        return;
    LIST_EACH(it, &all->_list)
    neighbour_aim(NEIGHBOUR_OF(it), image);
}

/* ---- life -------------------------------------------------------------------------------------------------------- */

void neighbours_init(struct neighbours *all, struct io *io, int32_t own_id)
{
    ASSERT(all->ask != NULL && all->told != NULL);
    all->_io = io;
    all->_hook.run = neighbours_run;
    snprintf(all->_client_name, sizeof all->_client_name, "%d", (int)own_id);
    list_init(&all->_list);
}

static void neighbour_closed(struct node_link *link)
{
    CONTAINER_OF(link, struct neighbour, _link)->_is_closed = true;
}

void neighbours_stop(struct neighbours *all)
{
    if (all->_is_stopping)
        return;
    all->_is_stopping = true;
    LIST_EACH(it, &all->_list)
    node_link_close(&NEIGHBOUR_OF(it)->_link, neighbour_closed);
    if (!list_empty(&all->_list))
        io_at_turn_end(all->_io, &all->_hook);
}

bool neighbours_is_idle(const struct neighbours *all)
{
    for (const struct list *it = all->_list.next; it != &all->_list; it = it->next) {
        const struct neighbour *neighbour = CONTAINER_OF(it, const struct neighbour, _in_all);
        if (!neighbour->_is_closed || neighbour->_is_out || !list_empty(&neighbour->waiting))
            return false;
    }
    return true;
}

void neighbours_fini(struct neighbours *all)
{
    io_hook_stop(&all->_hook);
    LIST_EACH(it, &all->_list)
    {
        struct neighbour *neighbour = NEIGHBOUR_OF(it);
        node_link_fini(&neighbour->_link);
        arena_fini(&neighbour->arena);
        MEM_DELETE(io_mem(all->_io), neighbour);
    }
}
