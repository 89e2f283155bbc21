/* core/clients/id_sources.h -- who has recently created many ids, in constant memory.
 *
 * An id counts for its host (a user at an address), for the host's client id and for its connection. The counts are
 * halved every minute. Each kind of source has a small table. A source whose slot is taken counts the holder down, and
 * gets the slot at 0. So a count is never too high, and a flood keeps its slot.
 *
 * Threads: one. Memory: embedded in its owner; zero-initialize.
 */
#ifndef RINGMAIN_CORE_CLIENTS_ID_SOURCES_H
#define RINGMAIN_CORE_CLIENTS_ID_SOURCES_H

#include "core/clients/client_name.h"

enum { ID_SOURCE_SLOTS = 128, ID_SOURCE_FLOOD_MIN = 64 }; /* a lower count is never a flood */
enum id_source_kind { ID_SOURCE_HOST, ID_SOURCE_CLIENT_ID, ID_SOURCE_CONNECTION, ID_SOURCE_KINDS };

struct id_source {
    uint64_t key;
    uint64_t last_id; /* the same id again, as in another partition, does not count */
    uint32_t count;
};

struct id_sources {
    int64_t _halved_ns;
    struct id_source _slots[ID_SOURCE_KINDS][ID_SOURCE_SLOTS];
};

/* The sources of one request. */
struct id_origin {
    uint32_t client_count; /* of its client id or its connection, whichever is higher */
    uint32_t host_count;
    uint64_t _keys[ID_SOURCE_KINDS];
};

/* name has an address. Ids of different scopes, such as topics, are counted separately. */
struct id_origin id_sources_find(struct id_sources *sources, struct client_name name, uint64_t scope, int64_t now_ns);
/* Counts an id `weight` times, and updates the origin. */
void id_sources_add(struct id_sources *sources, struct id_origin *origin, uint64_t id, uint32_t weight);

/* For ids that cannot be forgotten, so that a flood with changing client ids and connections must be refused too. A
 * host counts only the first ids of each client, so that one client cannot stop the others of its host. */
enum id_flood { ID_FLOOD_NONE, ID_FLOOD_OF_CLIENT, ID_FLOOD_OF_HOST };
enum id_flood id_sources_find_flood(struct id_sources *sources, struct client_name name, int64_t now_ns);
void id_sources_add_kept(struct id_sources *sources, struct client_name name, uint64_t id, uint32_t weight,
                         int64_t now_ns);
/* The same in the scope of an origin. The count is the client's or the host's, whichever is higher. */
uint32_t id_sources_count_kept(struct id_sources *sources, const struct id_origin *origin);
void id_sources_keep(struct id_sources *sources, struct id_origin *origin, uint64_t id, uint32_t weight);

#endif
