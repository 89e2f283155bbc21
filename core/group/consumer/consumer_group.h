/* core/group/consumer/consumer_group.h -- consumer groups (KIP-848): the coordinator assigns the partitions, and each
 * member moves to its new assignment on its own, with its heartbeats.
 *
 *   a member joins, leaves or subscribes; a topic changes --> the group epoch rises
 *   the next heartbeat of any member                      --> a target assignment for that epoch (target.c)
 *   the heartbeats of each member                         --> its current assignment follows (reconcile.c):
 *
 *                  has partitions to give up                confirms that; gets the assignment's epoch
 *       STABLE ---------------------------------> UNREVOKED ---------------------------------------+
 *         ^                                                                                        |
 *         +-- all of its target is free -- UNRELEASED <-- another member still has a part of it ---+
 *
 * Invariant: a partition is assigned to, or being revoked from, at most one member.
 *
 * Members of the classic protocol can take part (classic_members.c), and a group with members can change its type in
 * both directions (migration.c).
 *
 * Core, memory and errors: core/group/modern.h. Rules: Kafka 4.3's GroupMetadataManager and ConsumerGroup.
 */
#ifndef RINGMAIN_CORE_GROUP_CONSUMER_CONSUMER_GROUP_H
#define RINGMAIN_CORE_GROUP_CONSUMER_CONSUMER_GROUP_H

#include "core/group/modern.h"

extern const struct modern_type consumer_group_type;

/* The principal for whom regular expressions are resolved. It outlives the request that it was made from. */
struct consumer_viewer {
    bool (*may_describe)(const struct consumer_viewer *viewer, struct slice topic);
    void (*free)(struct consumer_viewer *viewer);
};

struct consumer_heartbeat {
    struct consumer_group_heartbeat_request request; /* its lists may be reordered */
    struct consumer_group_heartbeat_response response;
    /* NULL: there is no authorizer. Returns NULL without memory. */
    struct consumer_viewer *(*make_viewer)(struct consumer_heartbeat *heartbeat);
};

/* The checks that need no group. On an error, response.error_message is set in `arena`. */
int16_t consumer_check_heartbeat(const struct image *image, struct consumer_heartbeat *heartbeat, int16_t version,
                                 struct arena *arena);
/* The request has passed that check. If call->error is set, only response.error_message is valid. */
void consumer_group_heartbeat(struct group_machine *machine, struct consumer_heartbeat *heartbeat,
                              struct group_call *call);
/* `out` has its defaults and its group id. False: no memory in the arena. */
bool consumer_group_describe(const struct group_machine *machine, struct arena *arena,
                             struct consumer_group_describe_response_group *out) MUST_CHECK;

#endif
