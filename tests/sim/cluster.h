/* tests/sim/cluster.h -- three to five whole brokers in one simulated machine room, and what they have promised.
 *
 * Clients write numbered records into a topic with three replicas, read them, and commit as a group, while nodes are
 * killed, lose power, are stopped, held up, and cut off from each other. Within CALM_MS after the last fault every
 * partition must be led and in sync, and everything be read. What is checked, K1 to K11: docs/simulation.md.
 */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_H
#define RINGMAIN_TESTS_SIM_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sim;

/* What a node says, with the simulated time: sim_options.print of a run that is looked at. */
void cluster_print_line(const struct sim *sim, int node, const char *line, size_t length);
enum cluster_topic { CLUSTER_TOPIC_LOCAL, CLUSTER_TOPIC_TIERED };

/* Ends the process when something does not hold. Returns the trace's hash. */
uint64_t cluster_run(uint64_t seed, enum cluster_topic topic, bool verbose, char *report, size_t report_size);

#endif
