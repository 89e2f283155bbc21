/* net/broker/id_shares.h -- the users' shares of the reserve for new groups and transactional ids
 * (core/clients/user_shares.h). Core: control shard. Memory: none. */
#ifndef RINGMAIN_NET_BROKER_ID_SHARES_H
#define RINGMAIN_NET_BROKER_ID_SHARES_H

#include "core/machine/failover.h"
#include "core/machine/machine.h"
#include "net/broker/control.h"

static inline bool id_shares_has_rest(const struct request *request)
{
    int64_t share_bytes = (int64_t)failover_id_reserve_bytes(io_mem(request->io)) / 4;
    return user_shares_added(&request->shard->control->id_shares, request->session->principal.name) < share_bytes;
}

/* The request has added a group or a transactional id. */
static inline void id_shares_count(const struct request *request, struct failover_load load, size_t bytes)
{
    struct user_shares *shares = &request->shard->control->id_shares;
    const struct mem *mem = io_mem(request->io);
    if (machine_used_bytes(mem) > failover_flood_id_bytes(mem, load))
        user_shares_add(shares, request->session->principal.name, (int64_t)bytes);
    else
        user_shares_reset(shares);
}

#endif
