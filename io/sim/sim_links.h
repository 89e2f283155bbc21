/* io/sim/sim_links.h -- racks, and the bandwidth of the links between them.
 *
 * All connections from one rack to another share a link, and take turns on it. Within a rack, and for a node without
 * one, the bandwidth is unlimited. A link drops nothing.
 *
 * Core: between events. Memory: the simulator's. */
#ifndef RINGMAIN_IO_SIM_SIM_LINKS_H
#define RINGMAIN_IO_SIM_SIM_LINKS_H

#include "io/sim/sim.h"

enum { SIM_RACKS_MAX = 3 };

struct sim_link {
    int64_t bytes_per_second; /* 0: unlimited */
    bool has_proxy;           /* it acknowledges the sender's bytes before they have crossed the link */
    int64_t _busy_until_ns;
};

void sim_node_set_rack(struct sim_node *node, int rack);                /* from 1 to SIM_RACKS_MAX; 0: none */
struct sim_link *sim_link(struct sim *sim, int from_rack, int to_rack); /* it may be changed between events */

#endif
