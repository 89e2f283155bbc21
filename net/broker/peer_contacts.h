/* net/broker/peer_contacts.h -- which other nodes have connected to this broker's inter-broker listener.
 *
 * Such a connection shows that the node resolves this broker's name to its present address. /in-sync uses that for
 * nodes that cannot be asked (net/http/status/in_sync.h). Ids that share a slot replace each other, which only makes
 * that check wait longer.
 *
 * Threads: any. Memory: none.
 */
#ifndef RINGMAIN_NET_BROKER_PEER_CONTACTS_H
#define RINGMAIN_NET_BROKER_PEER_CONTACTS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { PEER_CONTACTS_SLOTS = 61 }; /* a prime, because ids are often multiples of 10 or 100 */

/* Zero-initialise. */
struct peer_contacts {
    _Atomic(uint32_t) _ids_plus_one[PEER_CONTACTS_SLOTS];
};

static inline void peer_contacts_add(struct peer_contacts *contacts, int32_t node_id)
{
    atomic_store(&contacts->_ids_plus_one[(uint32_t)node_id % PEER_CONTACTS_SLOTS], (uint32_t)node_id + 1);
}

static inline bool peer_contacts_include(const struct peer_contacts *contacts, int32_t node_id)
{
    return atomic_load(&contacts->_ids_plus_one[(uint32_t)node_id % PEER_CONTACTS_SLOTS]) == (uint32_t)node_id + 1;
}

#endif
