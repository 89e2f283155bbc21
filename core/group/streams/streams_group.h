/* core/group/streams/streams_group.h -- streams groups (KIP-1071) in the group machine.
 *
 * The first member brings the application's topology. The coordinator derives tasks from it, has its internal topics
 * created, computes a target assignment, and moves each member towards its target:
 *
 *               new target, tasks to give up                 the member no longer lists them
 *   STABLE ---------------------------------> UNREVOKED_TASKS -------------------------------+
 *     ^  |  new target, only tasks to get                                                    |
 *     |  +-------------------------------> UNRELEASED_TASKS <--------------------------------+
 *     +------------------------------------------+  nobody else holds them any more
 *
 * Invariants:
 *   1. A task is active on at most one member, counting those that have yet to give it up.
 *   2. Of the members of a process, which share a state directory, only one is given a task, in whatever role.
 *
 * A static member that leaves with epoch -2 keeps its tasks until its instance joins again or its session ends.
 * As in Kafka 4.4, no warm-up tasks are assigned, and regular expressions and topology updates are refused.
 *
 * Core: as the group machine. Memory: responses are in the call's arena. Errors: Kafka's codes, in call->error.
 * Rules: Kafka 4.4's GroupMetadataManager, StreamsGroup and its CurrentAssignmentBuilder.
 */
#ifndef RINGMAIN_CORE_GROUP_STREAMS_STREAMS_GROUP_H
#define RINGMAIN_CORE_GROUP_STREAMS_STREAMS_GROUP_H

#include "core/group/modern.h"
#include "core/group/streams/topology.h"

extern const struct modern_type streams_group_type;

struct streams_heartbeat_result {
    struct streams_group_heartbeat_response response; /* without its error code */
    struct create_topics_request missing;             /* the internal topics that the caller should create */
};

/* NONE, or the error of a request that is invalid whatever its group's state, with its message. */
int16_t streams_group_check_heartbeat(const struct streams_group_heartbeat_request *request, const char **message);
void streams_group_heartbeat(struct group_machine *machine, const struct streams_group_heartbeat_request *request,
                             struct streams_heartbeat_result *result, struct group_call *call);
/* False: no memory in the arena. */
bool streams_group_describe(const struct group_machine *machine, struct slice group_id, struct arena *arena,
                            struct streams_group_describe_response_group *out) MUST_CHECK;

#endif
