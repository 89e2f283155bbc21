/* core/group/modern.h -- what consumer (KIP-848), share (KIP-932) and streams (KIP-1071) groups have in common, and the
 * interface through which each of these types plugs into the group machine. Kafka calls them modern groups.
 *
 * All durable state of a modern group is in its records. A type never changes that state directly: it puts a record,
 * and the record is applied at once by the type's `replay`, the function that also loads the log. Only the response
 * waits for the write. So the next request sees the change, and the state after a load equals the live state.
 *
 *   request --> modern_begin --> checks --> modern_put ... --> modern_end(call, error)
 *                                              |                   |
 *                                              v                   v
 *                                         type->replay      one append --> replicated --> call->answered
 *                                                                  |
 *                                                                  +--> failed: the unwritten records are undone
 *
 * Invariants:
 *   1. The records between a begin and its end are a change, and are written in one batch.
 *   2. A group has one append in flight. Later changes wait and are then written together, so the log never has a
 *      change without the ones before it.
 *   3. A call is answered once all records that its group had at modern_end are written, also if it put none.
 *   4. To undo records, the group is freed and replayed from its remaining records, and `loaded` is called. This loses
 *      soft state, as a load does. No pointer to a group or member is valid after modern_end.
 *   5. A group id has one type. Committed offsets belong to the id and outlive a change of type.
 *   6. A group exists while it has a record, and a member while it has one of its three.
 *
 * Core: as the group machine. Memory: the machine's. Errors: Kafka's codes.
 * Rules: Kafka 4.3's GroupMetadataManager, ModernGroup and CoordinatorRuntime.
 */
#ifndef RINGMAIN_CORE_GROUP_MODERN_H
#define RINGMAIN_CORE_GROUP_MODERN_H

#include "core/group/group.h"
#include "core/meta/group_config.h"
#include "core/wire/error.h"

/* The int16 at the start of a record's key. It is followed by the group id and, for some kinds, a name. */
enum modern_kind {
    CONSUMER_RECORD_GROUP = 3,
    CONSUMER_RECORD_PARTITION_METADATA = 4, /* written by Kafka 4.0 and earlier */
    CONSUMER_RECORD_MEMBER = 5,
    CONSUMER_RECORD_TARGET_EPOCH = 6,
    CONSUMER_RECORD_TARGET = 7,
    CONSUMER_RECORD_CURRENT = 8,
    CONSUMER_RECORD_REGEX = 16,
    SHARE_RECORD_MEMBER = 10,
    SHARE_RECORD_GROUP = 11,
    SHARE_RECORD_TARGET_EPOCH = 12,
    SHARE_RECORD_TARGET = 13,
    SHARE_RECORD_CURRENT = 14,
    SHARE_RECORD_STATE_PARTITIONS = 15,
    STREAMS_RECORD_GROUP = 17,
    STREAMS_RECORD_MEMBER = 19,
    STREAMS_RECORD_TARGET_EPOCH = 20,
    STREAMS_RECORD_TARGET = 21,
    STREAMS_RECORD_CURRENT = 22,
    STREAMS_RECORD_TOPOLOGY = 23,
};

/* A record as `replay` gets it. Its bytes stay valid until `replay` has returned for the next record with the same key,
 * so a type may keep slices of them instead of copies. */
struct modern_record {
    enum modern_kind kind;
    struct slice name;  /* the member id or regular expression; null if the kind has none */
    struct slice value; /* null: a tombstone */
};

/* The first field of a type's member. */
struct modern_member {
    struct list link; /* in the group, oldest first */
    struct modern_group *group;
    struct slice id;
    int32_t epoch, previous_epoch; /* set by the type's replay */
    struct group_deadline _session, _rebalance;
    int32_t _record_count;
    int32_t _session_extra_ms; /* the session ends this much later than its timer */
};

/* The first field of a type's group. */
struct modern_group {
    const struct modern_type *type;
    struct group_machine *machine;
    struct slice id;
    struct list members;
    int32_t member_count;
    /* Set by the type's replay. Both epochs start at 1. */
    int32_t epoch, assignment_epoch;
    int64_t metadata_hash, assignment_timestamp_ms;
    struct group *_group;
    struct map _members, _topics;
    struct group_deadline _timer;
    int64_t _hash, _hash_version; /* of modern_metadata_hash */
};

#define MODERN_MEMBER_EACH(member, group)                                                                              \
    for (struct modern_member *member = CONTAINER_OF((group)->members.next, struct modern_member, link);               \
         &member->link != &(group)->members; member = CONTAINER_OF(member->link.next, struct modern_member, link))

/* The requests of the classic protocol, for a type whose groups may have such members. */
struct modern_classic_calls {
    void (*join)(struct modern_group *group, const struct join_group_request *request, struct group_call *call);
    void (*sync)(struct modern_group *group, const struct sync_group_request *request, struct group_call *call);
    void (*heartbeat)(struct modern_group *group, const struct heartbeat_request *request, struct group_call *call);
    void (*leave)(struct modern_group *group, const struct leave_group_request *request, struct group_call *call);
};

/* Hooks marked "optional" may be NULL. Those marked "in a change" are called between a begin and an end. */
struct modern_type {
    enum group_type type;
    const char *protocol_type;                /* as ListGroups reports it */
    size_t group_size, member_size;           /* of the type's structs, which are allocated zeroed */
    void (*init)(struct modern_group *group); /* optional; must not allocate */
    /* These free what the type has allocated and must not read the bytes of records. Optional. */
    void (*free_member)(struct modern_member *member);
    void (*free_group)(struct modern_group *group); /* after all members */
    /* Applies a record; after compaction they come in any order. `member` is the one that the key names, created if
     * necessary, or NULL. A tombstone comes only for a record that exists. ERR_CORRUPT: nothing has changed.
     * ERR_NO_MEMORY: the group may be inconsistent, and is only freed afterwards. */
    enum err (*replay)(struct modern_group *group, struct modern_member *member, const struct modern_record *record);
    void (*loaded)(struct modern_group *group); /* optional; the session timers have been started */
    /* In a change: the member's session or rebalance timer has fired. Removes it and bumps the group epoch.
     * False: no memory. */
    bool (*fence)(struct modern_member *member);
    void (*timer)(struct modern_group *group);                               /* optional, in a change */
    void (*topic_deleted)(struct modern_group *group, struct uuid topic_id); /* optional, in a change */
    const char *(*state)(const struct modern_group *group);                  /* "Stable" and so on */
    /* For OffsetCommit and TxnOffsetCommit. NULL: the type has no committed offsets, and its groups never expire. */
    int16_t (*check_commit)(const struct modern_group *group, const struct group_commit *commit, int16_t version);
    /* For an OffsetFetch that names a member or an epoch. Optional. */
    int16_t (*check_fetch)(const struct modern_group *group, struct slice member_id, int32_t member_epoch);
    const struct modern_classic_calls *classic; /* optional; called only while the group has members */
};

/* By enum group_type; the entry of GROUP_TYPE_CLASSIC is NULL (modern_types.c). */
extern const struct modern_type *const modern_types[GROUP_TYPE_COUNT];

/* Whether the type's feature is on and, except for share groups, group.coordinator.rebalance.protocols lists it. */
bool modern_is_enabled(const struct image *image, enum group_type type);

/* ---- reading ----------------------------------------------------------------------------------------------------- */

/* NULL: there is no such group, or it has another type. */
struct modern_group *modern_find(const struct group_machine *machine, enum group_type type, struct slice group_id);
struct modern_member *modern_member_find(const struct modern_group *group, struct slice member_id);
/* The value of a live record; null if there is none. `name` is SLICE_NULL for kinds without one. */
struct slice modern_value(const struct modern_group *group, enum modern_kind kind, struct slice name);
/* Decodes a record's value. Strings point into `value`; arrays are in `arena`. In `replay`, pass machine->scratch,
 * which is reset before each record. Errors: ERR_CORRUPT, ERR_NO_MEMORY. */
enum err modern_decode(const struct wire_schema *schema, struct slice value, struct arena *arena,
                       void *message) MUST_CHECK;
struct group_timing modern_timing(const struct modern_group *group); /* from the group's configuration */
/* Whether assignment.interval.ms has passed since the last target assignment. */
bool modern_may_assign(const struct modern_group *group);

/* ---- changing ---------------------------------------------------------------------------------------------------- */

/* Starts a change, which modern_end must follow whatever the result. GROUP_ID_NOT_FOUND: there is no such group of this
 * type. COORDINATOR_NOT_AVAILABLE: it is being deleted. */
int16_t modern_begin(struct group_machine *machine, enum group_type type, struct slice group_id,
                     struct modern_group **group) MUST_CHECK;
/* The same, but creates the group if the id is unused or, except for share groups, belongs to an empty classic group.
 * COORDINATOR_NOT_AVAILABLE also means that the memory budget allows no new group. */
int16_t modern_begin_or_create(struct group_machine *machine, enum group_type type, struct slice group_id,
                               struct modern_group **group) MUST_CHECK;
/* Encodes `value` in version 0, applies it and queues it; does nothing if the key has that value already. False: no
 * memory. The change has then failed: return to modern_end without using the group, which undoes the change. */
bool modern_put(struct modern_group *group, enum modern_kind kind, struct slice name, const struct wire_schema *schema,
                const void *value) MUST_CHECK;
bool modern_put_tombstone(struct modern_group *group, enum modern_kind kind, struct slice name) MUST_CHECK;
/* The tombstones of the member's three records. It is freed. */
bool modern_remove_member(struct modern_member *member) MUST_CHECK;
void modern_fail(struct group_machine *machine); /* the type itself is out of memory: the change fails */
/* Ends the change. With an error its records are undone, which is slow, so check first and put afterwards. `call` may
 * be NULL; its response must be complete and in its arena. call->error becomes `error` or that of a failed write. */
void modern_end(struct group_machine *machine, struct group_call *call, int16_t error);
/* Whether the memory budget allows a new member or a larger record. Otherwise answer COORDINATOR_NOT_AVAILABLE. */
bool group_may_grow(struct group_machine *machine) MUST_CHECK;
bool group_has_failover_room(const struct group_machine *machine); /* core/machine/failover.h */
bool group_may_add(struct group_machine *machine) MUST_CHECK;      /* the same for a new group */

/* ---- timers: soft state that needs no memory --------------------------------------------------------------------- */

/* Each starts or restarts its timer. */
void modern_session_start(struct modern_member *member, int64_t after_ms);
void modern_rebalance_start(struct modern_member *member, int64_t after_ms);
void modern_rebalance_stop(struct modern_member *member);
bool modern_rebalance_is_running(const struct modern_member *member);
void modern_timer_start(struct modern_group *group, int64_t after_ms);
void modern_timer_stop(struct modern_group *group);
bool modern_timer_is_running(const struct modern_group *group);

/* ---- subscribed topics ------------------------------------------------------------------------------------------- */

/* The type's replay counts the uses of each topic name. Offsets of these topics do not expire and cannot be deleted
 * while the group has members. False: no memory. */
bool modern_topic_add(struct modern_group *group, struct slice name) MUST_CHECK;
void modern_topic_remove(struct modern_group *group, struct slice name);
bool modern_is_subscribed(const struct modern_group *group, struct slice name);
/* Those that exist, sorted by name. NULL: no memory. */
const struct image_topic **modern_topics(const struct modern_group *group, struct arena *arena, int32_t *count);
/* Kafka's MetadataHash of those topics that exist in machine->catalog->image. It is cached, so every heartbeat may
 * compare it with group->metadata_hash. False: no memory, and the change has failed. */
bool modern_metadata_hash(struct modern_group *group, int64_t *hash) MUST_CHECK;

#endif
