/* tests/sim/cluster/cluster.h -- three to five whole brokers in one simulated machine room, and what they have
 * promised.
 *
 * Clients write numbered records into a topic with three replicas, read them, and commit as a group, while nodes are
 * killed, lose power, are stopped, held up, and cut off from each other. Within CALM_MS after the last fault every
 * partition must be led and in sync, and everything be read. What is checked, K1 to K11: docs/simulation.md.
 */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sim;

/* What a node says, with the simulated time: sim_options.print of a run that is looked at. */
void cluster_print_line(const struct sim *sim, int node, const char *line, size_t length);

struct cluster_plan {
    uint64_t seed;
    bool is_tiered, has_registry, has_balancer, has_operator, has_mirrors, has_racks, scrubs, verbose;
    bool is_large;        /* the machines are large whatever the seed, shape.h */
    bool is_walk;         /* the workload of cluster_walk.h instead of the seed's faults */
    uint64_t cut_step;    /* of a walk: the power fails before it; 0: never */
    bool cuts_all;        /* on all nodes, and not only on the one that takes the step */
    bool has_shapes;      /* a seed or a walk of shapes/shapes.h */
    int variant;          /* of that walk's crash before cut_step */
    uint64_t every;       /* that walk tests one in so many cases; 0: none */
    const char *scenario; /* one of balancer/scenarios.c instead of the seed's faults; NULL: none */
    int hours;            /* of the scenarios with a long load */
};

struct cluster_result {
    uint64_t trace; /* a hash of all events */
    uint64_t steps; /* of a walk */
    uint64_t moves; /* that the balancer has completed */
    char report[400];
};

/* Ends the process when something does not hold. */
void cluster_run(const struct cluster_plan *plan, struct cluster_result *result);

#endif
