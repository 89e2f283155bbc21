/* core/group/streams/internal.h -- what the files of streams groups have in common. Functions that put records return
 * false when memory is lacking, and the caller then fails the change. */
#ifndef RINGMAIN_CORE_GROUP_STREAMS_INTERNAL_H
#define RINGMAIN_CORE_GROUP_STREAMS_INTERNAL_H

#include "core/group/group_catalog.h"
#include "core/group/modern_assignment.h"
#include "core/group/modern_fields.h"
#include "core/group/streams/streams_group.h"
#include "core/group/streams/tasks.h"

enum { STREAMS_STATIC_LEAVE_EPOCH = -2 };

/* As stored. Another value was written by a later release. */
enum streams_member_state { STREAMS_STABLE = 1, STREAMS_UNREVOKED_TASKS = 2, STREAMS_UNRELEASED_TASKS = 3 };

struct streams_member {
    struct modern_member base;
    struct slice process_id;  /* owned */
    struct slice instance_id; /* in its record; empty: the member is not static */
    int32_t topology_epoch, rebalance_timeout_ms;
    bool has_endpoint;
    int8_t state;
    struct streams_tasks assigned, revoking, target; /* owned */
    struct modern_stored *offsets, *end_offsets;     /* soft state; NULL: none are known */
};

/* What the target assignment depends on besides the members, as of the last bump of the group epoch. */
struct streams_inputs {
    int32_t validated_topology_epoch; /* -1: the topology was not ready */
    int32_t standby_count;            /* -1: unknown */
    struct slice rack_tags;           /* separated by commas; in the group's record */
};

struct streams_group {
    struct modern_group base;
    struct streams_topology *topology; /* NULL: the log has none */
    struct streams_inputs inputs;
    /* Only Kafka's topology description plugin sets and uses these. They are kept for a move back to Kafka. */
    int32_t stored_description_epoch, failed_description_epoch;
    struct map by_instance; /* the static members */
    struct map holders;     /* a struct streams_member for each task that it is assigned or revoking */
    /* Soft state: */
    struct modern_assignment_state assignment;
    struct modern_pace endpoint_pace;
    int64_t configured_version;                   /* of the catalog with which the topology was configured; 0: none */
    int32_t endpoint_epoch;                       /* rises when a member with an endpoint gets other tasks or leaves */
    char shutdown_requester[GROUP_NEWS_ID_BYTES]; /* empty: nobody has asked to shut the application down */
};

#define STREAMS_GROUP_OF(group)   CONTAINER_OF(group, struct streams_group, base)
#define STREAMS_MEMBER_OF(member) CONTAINER_OF(member, struct streams_member, base)

/* group.c */
/* The topology, configured with the current image; NULL if there is none. */
const struct streams_topology *streams_group_configured(struct streams_group *group);
bool streams_group_bump(struct streams_group *group, int64_t metadata_hash, struct streams_inputs inputs) MUST_CHECK;
bool streams_group_remove(struct modern_member *member) MUST_CHECK;
const char *streams_group_state(const struct modern_group *group);

/* target.c */
bool streams_group_update_target(struct streams_group *group) MUST_CHECK; /* as modern_assign */

/* assignment.c */
bool streams_member_is(const void *member, const void *other); /* for maps of members */
/* Add the member's assigned and revoking tasks to the group's `holders`, and remove them. False: no memory. */
bool streams_member_hold_tasks(struct streams_member *member) MUST_CHECK;
void streams_member_release_tasks(struct streams_member *member);
/* Moves the member one step towards `target`. owned: the tasks that it says it has; NULL if it did not say. */
bool streams_member_reconcile(struct streams_member *member, const struct streams_tasks *target,
                              const struct streams_tasks *owned, struct arena *arena, bool *is_changed) MUST_CHECK;

/* static_members.c */
struct streams_member *streams_static_find(const struct streams_group *group, struct slice instance_id);
bool streams_static_index(struct streams_member *member, struct slice instance_id) MUST_CHECK; /* for replay */
bool streams_static_leave(struct streams_member *member, struct arena *arena) MUST_CHECK;
/* Moves the member's records to `member_id`, at epoch 0. `member` is freed. */
bool streams_static_replace(struct streams_member *member, struct slice member_id, struct arena *arena) MUST_CHECK;

/* task_offsets.c; without memory, arena->failed is set */
/* Replaces a request's list by a sorted copy. Returns why the list is invalid, or NULL. */
const char *streams_offsets_sort(struct streams_task_offsets *offsets, struct arena *arena);
/* A null list changes nothing. Without memory no offsets are kept, since they are not worth a member's session. */
void streams_offsets_store(struct group_machine *machine, struct modern_stored **stored,
                           const struct streams_task_offsets *offsets);
struct streams_task_offset *streams_offsets_read(const struct modern_stored *stored, struct arena *arena,
                                                 int32_t *count);

/* describe.c; without memory, arena->failed is set */
void streams_group_list_endpoints(struct streams_group *group, struct arena *arena,
                                  struct streams_group_heartbeat_response *response);

#endif
