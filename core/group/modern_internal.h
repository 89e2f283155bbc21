/* core/group/modern_internal.h -- what the rest of the group machine needs of modern groups.
 *
 *   modern.c         a group and its members in memory, replay, timers
 *   modern_stored.c  the live records of a group
 *   modern_log.c     changes, and their way to the log
 *   modern_topics.c  the subscribed topics
 */
#ifndef RINGMAIN_CORE_GROUP_MODERN_INTERNAL_H
#define RINGMAIN_CORE_GROUP_MODERN_INTERNAL_H

#include "core/group/modern.h"
#include "core/machine/batch_limit.h"

struct group_append;

/* A record in memory, without the group id. It belongs to the log's `records` while it is live, and then to the
 * unwritten record that has replaced it. A job may have a further reference. */
struct modern_stored {
    uint32_t value_length;
    int16_t name_length; /* -1: the kind has no name */
    uint8_t kind, reference_count;
    uint8_t bytes[]; /* the name and the value */
};

struct modern_log {
    struct group *group;
    struct map records;    /* struct modern_stored, by kind and name */
    struct list unwritten; /* struct modern_write, oldest first */
    int64_t put_count, written_count;
    int64_t changed_ms; /* the wall time of the newest record; every join and leave writes one */
    struct list calls;  /* struct group_call that wait for records */
    struct list held;   /* struct group_append of the classic group that must not overtake the unwritten records */
    struct group_deadline deadline; /* of the first call */
    bool is_in_flight;
    bool is_irreversible; /* an unwritten record has converted a classic group: only a load can undo that */
    bool is_superseded;   /* while loading: a classic record came after the last modern one */
};

static inline struct modern_record modern_stored_record(const struct modern_stored *stored)
{
    size_t name_length = stored->name_length < 0 ? 0 : (size_t)stored->name_length;
    return (struct modern_record){.kind = (enum modern_kind)stored->kind,
                                  .name = stored->name_length < 0 ? SLICE_NULL : slice_of(stored->bytes, name_length),
                                  .value = slice_of(stored->bytes + name_length, stored->value_length)};
}

/* ---- modern.c ---------------------------------------------------------------------------------------------------- */

/* The type of groups that have records of this kind; GROUP_TYPE_CLASSIC: not a modern kind. */
enum group_type modern_type_of_kind(int16_t kind);
/* False: the key of a modern kind is malformed. */
bool modern_parse(struct slice key, struct slice value, struct slice *group_id, struct modern_record *record);
void modern_write_key(struct wire_writer *out, enum modern_kind kind, struct slice group_id, struct slice name);
bool modern_create(struct group *group, enum group_type type) MUST_CHECK;
void modern_free(struct group *group); /* the state in memory, if any; the records stay */
/* Calls the type's replay. is_new: the key has no live record. */
enum err modern_apply(struct modern_group *group, const struct modern_record *record, bool is_new) MUST_CHECK;
void modern_loaded(struct group *group);
void modern_on_deadline(struct group_deadline *deadline);
void modern_topic_deleted(struct group *group, struct uuid topic_id);
bool modern_has_offsets(const struct group *group);         /* true also for a classic group */
bool modern_takes_classic_calls(const struct group *group); /* group may be NULL */
/* Adds the tombstones of all modern records of append->group, in the order that Kafka's replay requires. */
bool modern_store_tombstones(struct group_append *append) MUST_CHECK;

/* ---- modern_stored.c --------------------------------------------------------------------------------------------- */

struct modern_stored *modern_stored_new(struct mem *mem, const struct modern_record *record); /* NULL: no memory */
struct modern_stored *modern_stored_find(const struct modern_group *group, enum modern_kind kind, struct slice name);
bool modern_stored_retain(struct modern_stored *stored) MUST_CHECK;        /* false: it has too many references */
void modern_stored_release(struct mem *mem, struct modern_stored *stored); /* NULL is allowed */
/* Applies a copy of the record and makes it live, unless that fails. The caller gets the record that was live, or NULL,
 * in *replaced. */
enum err modern_stored_apply(struct group *group, const struct modern_record *record,
                             struct modern_stored **replaced) MUST_CHECK;
/* Makes `replaced`, which may be NULL, the live record of this key again, without applying it. */
void modern_stored_restore(struct group *group, const struct modern_record *key, struct modern_stored *replaced);

/* ---- modern_log.c ------------------------------------------------------------------------------------------------ */

/* Any record whose key is neither an offset's nor a classic group's. Unknown kinds are ignored. */
enum err modern_replay(struct group_machine *machine, const struct machine_replay *record) MUST_CHECK;
void modern_forget(struct group *group); /* the state and the records; none is unwritten */
void modern_change_begin(struct group *group);
bool modern_put_encoded(struct group *group, struct machine_record record) MUST_CHECK; /* as modern_put */
struct batch_limit modern_batch_limit(const struct group_machine *machine);
/* Starts a change that turns a classic group with members into an empty modern one. The caller puts the members, and
 * then calls modern_finish_upgrade. */
int16_t modern_begin_upgrade(struct group *group, enum group_type type, struct modern_group **modern) MUST_CHECK;
/* The records so far will be a batch of their own, and the caller resets the classic group. Otherwise the change must
 * end with an error: ERR_INVALID if they do not fit into one batch, or ERR_NO_MEMORY. */
enum err modern_finish_upgrade(struct group *group) MUST_CHECK;
bool modern_downgrade_fits(struct group *group);
/* In a change: replaces the modern group with the classic one that the caller has built beside it. */
bool modern_downgrade(struct group *group) MUST_CHECK;
bool modern_replace_empty(struct group *group) MUST_CHECK; /* with an empty classic group, in a change of its own */
bool modern_log_holds(struct group_append *append);        /* true: it is sent after the unwritten records */
void modern_log_written(struct group *group, int32_t count, int16_t error);
void modern_log_on_deadline(struct group_deadline *deadline);
void modern_release(struct group *group); /* group_release; then removes the group if nothing is left of it */

/* ---- modern_topics.c --------------------------------------------------------------------------------------------- */

void modern_topics_fini(struct modern_group *group);

#endif
