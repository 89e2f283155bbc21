/* tests/sim/mirror/mirroring.h -- `sim --cluster --mirror` and `sim --walk mirror`: two mirrors race to copy a model
 * log into the cluster's topic, while local clients try to write it, until a failover and beyond. K44 to K47 of
 * docs/simulation.md are checked.
 *
 *   source.c     the source's logs, and the batches that cover them
 *   mirrors.c    the mirrors' appends
 *   locals.c     a producer, a transactional producer, the commits of one group, and the failover
 *   audit.c      every replica against the source and the acknowledgments
 *   mirroring.c  one seed, or one case of the walk
 *
 * A step of the walk is a request or a response of a mirror or a producer. The failover is requested at that step, and
 * in the second variant all nodes lose power a few milliseconds later.
 */
#ifndef RINGMAIN_TESTS_SIM_MIRROR_MIRRORING_H
#define RINGMAIN_TESTS_SIM_MIRROR_MIRRORING_H

#include "tests/sim/cluster/cluster_world.h"

void mirroring_open(struct cluster *cluster, const struct cluster_plan *plan); /* before the nodes are opened */
uint64_t mirroring_run(struct cluster *cluster);                               /* returns the number of steps */

/* These do nothing in other seeds. */
void mirroring_turn(struct cluster *cluster);
void mirroring_report(const struct cluster *cluster, char *report, size_t size);
void mirroring_close(struct cluster *cluster);

#endif
