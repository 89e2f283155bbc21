#include "tests/sim/cluster/cluster_racks.h"

#include <inttypes.h>

void cluster_limit_links(struct cluster *cluster, struct sim_link limit)
{
    cluster_say(cluster, "links between racks carry %" PRId64 " bytes a second%s", limit.bytes_per_second,
                limit.has_proxy ? ", through a proxy" : "");
    for (int from = 1; from <= SIM_RACKS_MAX; from++)
        for (int to = 1; to <= SIM_RACKS_MAX; to++)
            if (from != to)
                *sim_link(cluster->sim, from, to) = limit;
}

void cluster_cut_rack(struct cluster *cluster, int rack, int port)
{
    cluster_say(cluster, "rack %d is %s", rack, port == SIM_NO_PORT ? "connected again" : "cut off");
    for (int i = 0; i < cluster->count; i++)
        for (int k = 0; k < cluster->count; k++)
            if ((cluster_rack_of(i) == rack) != (cluster_rack_of(k) == rack))
                sim_block_port(cluster->sim, cluster->hosts[i].node, cluster->hosts[k].node, port);
}

void cluster_crash_rack(struct cluster *cluster, int rack)
{
    for (int i = 0; i < cluster->count; i++)
        if (cluster_rack_of(i) == rack && cluster->hosts[i].state != HOST_OFF)
            cluster_crash_node(cluster, i, cluster->cuts);
}

void cluster_disturb_racks(struct cluster *cluster)
{
    enum { SLOWEST_BYTES_PER_SECOND = 4000 }; /* less than the clients of many seeds write */
    if (!cluster->has_racks)
        return;
    int rack = cluster_between(cluster, 1, SIM_RACKS_MAX), kind = cluster_between(cluster, 0, 5);
    if (kind == 0)
        cluster_crash_rack(cluster, rack);
    else if (kind == 1 && cluster->blocks)
        cluster_cut_rack(cluster, rack, SIM_EVERY_PORT);
    else
        cluster_limit_links(
            cluster, (struct sim_link){.bytes_per_second = SLOWEST_BYTES_PER_SECOND << cluster_between(cluster, 0, 8)});
}
