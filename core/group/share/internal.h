/* core/group/share/internal.h -- what the files of share groups have in common.
 *
 * Members' subscriptions and assignments are not kept decoded: an idle heartbeat needs neither. Functions that decode
 * into an arena report the lack of memory in arena->failed.
 */
#ifndef RINGMAIN_CORE_GROUP_SHARE_INTERNAL_H
#define RINGMAIN_CORE_GROUP_SHARE_INTERNAL_H

#include "core/group/group_catalog.h"
#include "core/group/modern_fields.h"
#include "core/group/share/share_group.h"

struct share_member {
    struct modern_member base;
    struct slice metadata; /* the value of its record; null: it has none */
};

struct share_group {
    struct modern_group base;
    int64_t state_changed_ms; /* when the state record was last applied */
    /* The catalog version at which all subscribed partitions were found initialized and assigned; 0: look again. */
    int64_t settled_version;
};

/* The state record. */
struct share_state {
    struct share_set initializing, initialized;
    struct share_set deleting; /* topics */
};

/* group.c */
struct share_set share_member_assigned(const struct modern_member *member, struct arena *arena);
struct share_set share_member_target(const struct modern_member *member, struct arena *arena);
struct share_set share_member_topics(const struct modern_member *member, struct arena *arena); /* those that exist */
bool share_group_bump(struct modern_group *group) MUST_CHECK;
bool share_group_remove(struct modern_member *member) MUST_CHECK;

/* state.c */
struct share_state share_state_read(const struct modern_group *group, struct arena *arena);
bool share_state_put(struct modern_group *group, const struct share_state *state, struct arena *arena) MUST_CHECK;
/* Marks the partitions as initializing and makes them the work, which is in `work_arena`. */
bool share_state_initialize(struct modern_group *group, const struct share_set *partitions,
                            struct share_group_work *work, struct arena *work_arena, struct arena *arena) MUST_CHECK;
void share_state_topic_deleted(struct modern_group *group, struct uuid topic_id);

#endif
