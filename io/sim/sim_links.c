#include "io/sim/sim_links.h"

#include "io/base/duration.h"
#include "io/sim/sim_net.h"

enum { LINK_TURNS_PER_SECOND = 200 };

void sim_node_set_rack(struct sim_node *node, int rack)
{
    ASSERT(rack >= 0 && rack <= SIM_RACKS_MAX);
    node->rack = rack;
}

struct sim_link *sim_link(struct sim *sim, int from_rack, int to_rack)
{
    ASSERT(from_rack != to_rack && MIN(from_rack, to_rack) >= 1 && MAX(from_rack, to_rack) <= SIM_RACKS_MAX);
    return &sim->links[from_rack - 1][to_rack - 1];
}

struct sim_link *sim_link_to(const struct sim_socket *receiver)
{
    int to = receiver->node->rack, from = receiver->peer == NULL ? 0 : receiver->peer->node->rack;
    if (from == 0 || to == 0 || from == to)
        return NULL;
    struct sim_link *link = sim_link(receiver->sim, from, to);
    return link->bytes_per_second > 0 ? link : NULL;
}

size_t sim_link_segment_bytes(const struct sim_link *link)
{
    return link == NULL ? SIZE_MAX : (size_t)(link->bytes_per_second / LINK_TURNS_PER_SECOND + 1);
}

int64_t sim_link_transmit(struct sim_link *link, size_t bytes, int64_t now_ns)
{
    link->_busy_until_ns = MAX(link->_busy_until_ns, now_ns) + (int64_t)bytes * NS_PER_SECOND / link->bytes_per_second;
    return link->_busy_until_ns;
}
