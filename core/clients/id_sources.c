#include "core/clients/id_sources.h"

#include "io/base/duration.h"
#include "io/base/hash.h"

enum { ID_SOURCE_HALF_LIFE_MS = 60000, ID_SOURCE_FIRST_COUNT = 8 };

static void id_sources_halve(struct id_sources *sources, int64_t now_ns)
{
    int64_t halvings = (now_ns - sources->_halved_ns) / (ID_SOURCE_HALF_LIFE_MS * NS_PER_MS);
    if (halvings <= 0)
        return;
    sources->_halved_ns = now_ns;
    for (int kind = 0; kind < ID_SOURCE_KINDS; kind++)
        for (int i = 0; i < ID_SOURCE_SLOTS; i++) {
            struct id_source *source = &sources->_slots[kind][i];
            source->count = halvings < 32 ? source->count >> halvings : 0;
        }
}

static void id_sources_read(struct id_sources *sources, struct id_origin *origin)
{
    origin->client_count = origin->host_count = 0;
    for (int kind = 0; kind < ID_SOURCE_KINDS; kind++) {
        struct id_source *source = &sources->_slots[kind][origin->_keys[kind] % ID_SOURCE_SLOTS];
        if (source->key != origin->_keys[kind])
            continue;
        if (kind == ID_SOURCE_HOST) {
            origin->host_count = source->count;
        } else if (source->count > origin->client_count) {
            origin->client_count = source->count;
        }
    }
}

struct id_origin id_sources_find(struct id_sources *sources, struct client_name name, uint64_t scope, int64_t now_ns)
{
    uint64_t host = hash_bytes(name.address->bytes, sizeof name.address->bytes, scope);
    host = hash_bytes(name.user.data, name.user.length, host);
    struct id_origin origin = {
        ._keys = {[ID_SOURCE_HOST] = host,
                  [ID_SOURCE_CLIENT_ID] = hash_bytes(name.client_id.data, name.client_id.length, host),
                  [ID_SOURCE_CONNECTION] = hash_u64(name.address->port, host)}};
    id_sources_halve(sources, now_ns);
    id_sources_read(sources, &origin);
    return origin;
}

void id_sources_add(struct id_sources *sources, struct id_origin *origin, uint64_t id, uint32_t weight)
{
    for (int kind = 0; kind < ID_SOURCE_KINDS; kind++) {
        struct id_source *source = &sources->_slots[kind][origin->_keys[kind] % ID_SOURCE_SLOTS];
        if (source->count == 0) {
            *source = (struct id_source){.key = origin->_keys[kind], .last_id = id, .count = weight};
        } else if (source->key != origin->_keys[kind]) {
            source->count -= MIN(weight, source->count);
        } else {
            source->count += source->last_id != id ? MIN(weight, UINT32_MAX - source->count) : 0;
            source->last_id = id;
        }
    }
    id_sources_read(sources, origin);
}

/* The counts of each client's first ids. They are in the next slots, so they never count the origin's own down. */
static struct id_origin id_sources_find_first(struct id_sources *sources, struct id_origin origin)
{
    for (int kind = 0; kind < ID_SOURCE_KINDS; kind++)
        origin._keys[kind]++;
    id_sources_read(sources, &origin);
    return origin;
}

uint32_t id_sources_count_kept(struct id_sources *sources, const struct id_origin *origin)
{
    uint32_t host_count = id_sources_find_first(sources, *origin).host_count;
    return MAX(origin->client_count, host_count);
}

void id_sources_keep(struct id_sources *sources, struct id_origin *origin, uint64_t id, uint32_t weight)
{
    if (origin->client_count < ID_SOURCE_FIRST_COUNT) {
        struct id_origin first = id_sources_find_first(sources, *origin);
        id_sources_add(sources, &first, id, MIN(weight, ID_SOURCE_FIRST_COUNT));
    }
    id_sources_add(sources, origin, id, weight);
}

enum id_flood id_sources_find_flood(struct id_sources *sources, struct client_name name, int64_t now_ns)
{
    struct id_origin origin = id_sources_find(sources, name, 0, now_ns);
    if (origin.client_count >= ID_SOURCE_FLOOD_MIN)
        return ID_FLOOD_OF_CLIENT;
    return id_sources_count_kept(sources, &origin) >= ID_SOURCE_FLOOD_MIN ? ID_FLOOD_OF_HOST : ID_FLOOD_NONE;
}

void id_sources_add_kept(struct id_sources *sources, struct client_name name, uint64_t id, uint32_t weight,
                         int64_t now_ns)
{
    struct id_origin origin = id_sources_find(sources, name, 0, now_ns);
    id_sources_keep(sources, &origin, id, weight);
}
