/* core/group/share/share_group.h -- share groups (KIP-932) in the group machine: members, their assignment, and which
 * partitions have state in the share coordinator.
 *
 * A member gets its target assignment at once, without revoking anything first, and several members may have one
 * partition. A partition is assigned only when its state exists. The group's state record tracks that:
 *
 *    subscribed, or offsets altered           the share coordinator has stored it
 *   ------------------------------> INITIALIZING ----------------------------> INITIALIZED
 *                                                                                   | offsets or group deleted
 *   <------------------------------------------------------------------ DELETING <--+
 *                    the share coordinator has deleted it
 *
 * A call that needs the share coordinator describes that in a struct share_group_work. When the call has succeeded, the
 * caller does the work and reports it with share_group_finish_work (core/coordinator/share_groups.h).
 *
 * Core: as the group machine. Memory: responses and work are in the call's arena. Errors: Kafka's codes.
 * Rules: Kafka 4.3's GroupMetadataManager, ShareGroup and GroupCoordinatorService.
 */
#ifndef RINGMAIN_CORE_GROUP_SHARE_SHARE_GROUP_H
#define RINGMAIN_CORE_GROUP_SHARE_SHARE_GROUP_H

#include "core/group/modern.h"
#include "core/group/share/partitions.h"

extern const struct modern_type share_group_type;

struct share_group_work {
    bool is_deletion; /* otherwise the partitions are initialized */
    int32_t state_epoch;
    struct share_set partitions; /* empty: there is nothing to do */
};

/* NULL if the request is valid, otherwise the message of its INVALID_REQUEST. */
const char *share_group_check_heartbeat(const struct share_group_heartbeat_request *request);
/* Sets the error message of `response` but not its code. */
void share_group_heartbeat(struct group_machine *machine, const struct share_group_heartbeat_request *request,
                           struct share_group_heartbeat_response *response, struct share_group_work *work,
                           struct group_call *call);
/* False: no memory in the arena. */
bool share_group_describe(const struct group_machine *machine, struct slice group_id, struct arena *arena,
                          struct share_group_describe_response_group *out) MUST_CHECK;
/* Empty if there is no such share group. False: no memory in the arena. */
bool share_group_initialized(const struct group_machine *machine, struct slice group_id, struct arena *arena,
                             struct share_set *out) MUST_CHECK;

/* These three refuse a group that has members with NON_EMPTY_GROUP. */
/* Creates the group if necessary. `partitions` have their start offsets. */
void share_group_alter_offsets(struct group_machine *machine, struct slice group_id, const struct share_set *partitions,
                               struct share_group_work *work, struct group_call *call);
/* The work has no partition of a topic that has no state. */
void share_group_delete_offsets(struct group_machine *machine, struct slice group_id, const struct share_set *topics,
                                struct share_group_work *work, struct group_call *call);
void share_group_delete_state(struct group_machine *machine, struct slice group_id, struct share_group_work *work,
                              struct group_call *call);

/* Every partition of the work has its `error`. */
void share_group_finish_work(struct group_machine *machine, struct slice group_id, const struct share_group_work *work,
                             struct group_call *call);

#endif
