/* core/coordinator/share_groups.h -- changes of a share group that involve both of its coordinators.
 *
 *   the group machine records the intent --> one request per partition to the share coordinator
 *       --> the group machine records the result --> done()
 *
 * Core: control shard. Memory: a change, its arena and what it points to are the caller's until done(), which may come
 * inside the call. Errors: Kafka's codes. Rules: Kafka 4.3's GroupCoordinatorService.
 */
#ifndef RINGMAIN_CORE_COORDINATOR_SHARE_GROUPS_H
#define RINGMAIN_CORE_COORDINATOR_SHARE_GROUPS_H

#include "core/coordinator/groups.h"
#include "core/group/share/share_group.h"

struct shares;

struct share_group_change {
    void (*done)(struct share_group_change *change);
    struct groups *groups;
    struct shares *shares;
    struct arena *arena;
    struct slice group_id;
    struct share_group_partition *items; /* in any order; done() finds each one's `error` set */
    int32_t count;
    int16_t error; /* in done(): of the whole change, such as GROUP_ID_NOT_FOUND or NON_EMPTY_GROUP */

    struct group_call _call;
    struct share_group_work _work;
    void (*_work_done)(struct share_group_change *change);
    int _waiting_count;
};

/* Sets the start offsets of the items, which need topic_id, topic_name, partition and start_offset. */
void share_groups_alter_offsets(struct share_group_change *change);
/* Deletes the state of the items' topics; they need only topic_id. UNKNOWN_TOPIC_OR_PARTITION: a topic had none. */
void share_groups_delete_offsets(struct share_group_change *change);
/* Deletes a group of any type, and first the state of a share group. It takes no items. */
void share_groups_delete(struct share_group_change *change);

/* Does the work of a heartbeat in the background, on copies. After a failure, a later heartbeat asks for it again. */
void share_groups_initialize(struct groups *groups, struct shares *shares, struct slice group_id,
                             const struct share_group_work *work);

#endif
