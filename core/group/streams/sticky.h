/* core/group/streams/sticky.h -- the task assignor of streams groups.
 *
 * Every task gets one active owner: its previous owner while that is within its quota, otherwise a member that has a
 * standby or has reported an offset for it, otherwise the least loaded member of the least loaded process. A stateful
 * task also gets `standby_count` standbys on other processes, as far as there are any. There are no warm-up tasks.
 *
 * Core: pure. Memory: the arena; the result points to the topology's ids.
 * Rules: Kafka 4.4's StickyTaskAssignor, whose orders of iteration and of ties it follows.
 */
#ifndef RINGMAIN_CORE_GROUP_STREAMS_STICKY_H
#define RINGMAIN_CORE_GROUP_STREAMS_STICKY_H

#include "core/group/streams/tasks.h"
#include "core/group/streams/topology.h"

struct sticky_member {
    struct slice id, process_id;
    const struct streams_tasks *previous; /* its current assignment */
    struct streams_task_offsets offsets;  /* sorted */
    struct streams_tasks next;            /* the result */
};

/* The topology is ready, and there is at least one member. False: no memory. */
bool sticky_assign(const struct streams_topology *topology, int32_t standby_count, struct sticky_member *members,
                   int32_t member_count, struct arena *arena) MUST_CHECK;

#endif
