/* core/group/share/assignor.h -- the assignor "simple" of share groups.
 *
 * With M members and P partitions, each partition gets ceil(M / P) members, and the members' shares differ by at most
 * one. Members keep their previous partitions as far as that allows. If the members do not all subscribe to the same
 * topics, each topic is assigned on its own among its subscribers.
 *
 * Core: pure. Memory: the arena. Rules: Kafka 4.3's SimpleAssignor, whose iteration orders it follows.
 */
#ifndef RINGMAIN_CORE_GROUP_SHARE_ASSIGNOR_H
#define RINGMAIN_CORE_GROUP_SHARE_ASSIGNOR_H

#include "core/group/share/partitions.h"

#define SHARE_ASSIGNOR_NAME "simple"

struct share_assignor_member {
    struct slice id;
    struct share_set topics, previous;
    struct share_set next; /* the result */
};

/* Every partition belongs to a topic that some member subscribes to. False: no memory. */
bool share_assign(struct share_assignor_member *members, int32_t count, const struct share_set *partitions,
                  struct arena *arena) MUST_CHECK;

#endif
