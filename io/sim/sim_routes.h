/* io/sim/sim_routes.h -- how simulated nodes find and reach each other: names, floating addresses, firewalls, and what
 * TCP does about the packets that sim_block drops.
 *
 * Core: between events. Memory: the simulator's.
 */
#ifndef RINGMAIN_IO_SIM_SIM_ROUTES_H
#define RINGMAIN_IO_SIM_SIM_ROUTES_H

#include "io/sim/sim.h"

enum { SIM_NAMES_MAX = 16, SIM_FLOATING_MAX = 32, SIM_DNS_TIMEOUT_MS = 5000 };

/* addresses: numeric and separated by commas; "" removes the name. IPv6 addresses have no route. */
void sim_name_set(struct sim *sim, const char *name, const char *addresses);
/* While it is silent, each look-up that starts fails after SIM_DNS_TIMEOUT_MS. */
void sim_name_server_silence(struct sim *sim, bool is_silent);
uint64_t sim_lookup_count(const struct sim *sim); /* started by all nodes */

/* Gives the address 10.0.1.N to a node, beside its own. Connections to its previous owner are reset. Packets to an
 * address without an owner (NULL, as at the start) are dropped. */
void sim_floating_assign(struct sim *sim, int n, struct sim_node *node);

/* What becomes of new connections from one node to a port of another one (or SIM_EVERY_PORT). Connections in the other
 * direction, and established ones, are not affected. There is one rule per pair. */
enum sim_firewall { SIM_ACCEPT, SIM_DROP, SIM_REJECT, SIM_NO_ROUTE };
void sim_firewall_set(struct sim *sim, struct sim_node *from, struct sim_node *to, int port, enum sim_firewall verdict);

/* On: dropped segments are retransmitted after 200 ms and dropped SYNs after 1 s, and each wait is twice the previous
 * one, as in Linux. Off, as at the start: they arrive within milliseconds of the end of the outage. */
void sim_tcp_backoff(struct sim *sim, bool is_on);

#endif
