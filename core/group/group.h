/* core/group/group.h -- the groups of one partition of __consumer_offsets: classic membership and committed offsets.
 * Consumer, share and streams groups plug in through modern.h. The states of a classic group:
 *
 *              first join            everybody joined          leader's sync is stored
 *   EMPTY --------------> PREPARING ------------------> COMPLETING ------------------> STABLE
 *     ^                     |  ^  ^                         |                            |
 *     |  nobody has joined  |  |  +------ join, leave, time-out, new metadata -----------+
 *     +---------------------+  +----------------------------+
 *   EMPTY --(its tombstone is on its way to the log)--> DEAD
 *
 * Pure: requests, ticks and replayed records in; records (machine.appends), answers (machine.answers) and the time of
 * the next tick (group_next_deadline) out. The caller sets the clocks with group_clock before each call and takes away
 * appends and answers after it.
 *
 * Invariants:
 *   1. What the log holds changes only in group_replay*, or when an append that says the same has been answered: a
 *      machine that replays the records is equal to the one that wrote them. The members of modern groups change
 *      before the write instead.
 *   2. A call is answered exactly once. An answer lives in the call's arena and refers to nothing of the machine.
 *   3. awaiting_join_count counts the members whose join waits; leader is a member or NULL; a static member's instance
 *      id belongs to one member.
 *   4. Without memory a call is answered COORDINATOR_NOT_AVAILABLE and nothing has changed; so it is when the memory is
 *      half full and the call would make the state larger (core/machine/machine.h).
 *
 * Core: control shard. Memory: the mem given to group_init. Errors: Kafka's codes.
 * Rules: Kafka 4.3's GroupMetadataManager, ClassicGroup, OffsetMetadataManager; KIP-134, 211, 345, 389, 394, 429, 447,
 * 559, 800, 814, 848 (topic ids). Next: join.c, sync.c, offsets.c, store.c.
 */
#ifndef RINGMAIN_CORE_GROUP_GROUP_H
#define RINGMAIN_CORE_GROUP_GROUP_H

#include "core/group/group_catalog.h"
#include "core/machine/failover.h"
#include "core/machine/machine.h"
#include "core/wire/messages.h"
#include "io/base/arena.h"
#include "io/base/hash.h"

#include <stdatomic.h>

enum {
    GROUP_NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60 * 1000, /* of a member that waits in its first join */
    GROUP_PROTOCOLS_MAX = 256,                        /* of one member; clients have one to three */
};

struct group_settings {
    int32_t initial_rebalance_delay_ms;
    int32_t min_session_timeout_ms, max_session_timeout_ms;
    int32_t max_size;
    int32_t metadata_max_bytes;
    int32_t max_batch_bytes;   /* max.message.bytes of the topic; 0: unknown */
    int32_t commit_timeout_ms; /* 0: a commit waits for the log as long as that takes */
    bool has_rivals;           /* there are other brokers, one of which may be the coordinator by now */
    struct failover_load load;
    int64_t retention_ms, retention_check_interval_ms;
    int64_t regex_steps_max; /* of matching one regular expression against all topics; 0: no limit */
};

enum { GROUP_NEWS_ID_BYTES = 64 };

enum group_type { GROUP_TYPE_CLASSIC, GROUP_TYPE_CONSUMER, GROUP_TYPE_SHARE, GROUP_TYPE_STREAMS, GROUP_TYPE_COUNT };
const char *group_type_name(enum group_type type); /* "classic" and so on */

enum group_deadline_kind {
    DEADLINE_HEARTBEAT,
    DEADLINE_PENDING,
    DEADLINE_INITIAL,
    DEADLINE_JOIN,
    DEADLINE_SYNC,
    DEADLINE_STORE_EMPTY,
    DEADLINE_MODERN_SESSION,
    DEADLINE_MODERN_REBALANCE,
    DEADLINE_MODERN_GROUP,
    DEADLINE_MODERN_WRITE,
};

struct group_deadline {
    struct machine_deadline base;
    enum group_deadline_kind kind;
};

struct group;
struct group_machine;
struct group_news;

/* Work that is too long for the event loop. A machine puts it into machine.jobs. A node runs one job of each queue at a
 * time, and keeps the catalog's image of the moment when the job was queued alive until `done` has returned. */
struct group_job {
    struct list link;
    enum group_job_queue { GROUP_JOB_ASSIGNMENT, GROUP_JOB_REGEX, GROUP_JOB_QUEUE_COUNT } queue;
    atomic_bool is_cancelled; /* the result is no longer wanted, so `work` may return early */
    /* On another thread; it touches only the job, that image, and `mem`, to which it returns all that it took. */
    void (*work)(struct group_job *job, struct mem *mem);
    /* Called once, also if `work` was not, and frees the job. `machine` is NULL if the partition has moved. */
    void (*done)(struct group_job *job, struct group_machine *machine);
};

/* The change of a modern group that is being made (modern.h). */
struct group_change {
    struct group *group; /* NULL: none */
    int64_t first;       /* the sequence number of its first record */
    bool has_failed, has_new_epoch, is_timeout;
    const char *reason; /* what machine->changed_member has done; NULL: the change concerns no member */
};
struct group_changed_member {
    char id[128], client_id[128], client_host[64];
};

struct group_machine {
    struct list appends;                    /* out: of struct machine_append */
    struct list answers;                    /* out: of struct group_call */
    struct list jobs;                       /* out: of struct group_job */
    void (*report)(struct group_machine *machine, const struct group_news *news); /* optional; see news.h */
    bool broken; /* out: no memory to do what the log says: it has to be loaded anew */
    struct mem *mem;
    struct arena scratch; /* of one replayed record */
    struct group_settings settings;
    struct map groups;
    struct list in_order; /* of struct group */
    struct group_catalog *catalog; /* the caller sets it after group_init; only modern groups need it */
    struct group_change change;
    struct group_changed_member changed_member;
    struct wire_writer encoded; /* the record that is being put */
    int64_t job_count;          /* ever started; it identifies a job */
    int64_t rebalance_counts[GROUP_TYPE_COUNT]; /* out: completed classic ones, and new epochs of the others */
    struct machine_deadlines deadlines;
    uint32_t deadline_slots; /* deadlines that may have to be started */
    struct map transactions; /* by producer id */
    struct list guards;      /* of struct group_guard */
    struct list commits;     /* of struct group_append: whose clients wait, the first the longest */
    uint64_t seed;
    int64_t now_ms, wall_ms;
    int64_t expire_at_ms; /* next look for expired offsets */
    bool needs_review;    /* and then for those of topics that can be undeleted */
    int64_t offset_count;
    int64_t append_count;  /* on their way to the log */
    int64_t refused_count; /* out: calls and offsets for which there was no room */
    bool has_grown;        /* out: something was given room since the caller has cleared this */
    bool refuses_growth;   /* in: there is no room for the present call, whatever memory is left */
    bool may_use_reserve;  /* in: the present call may use failover_id_reserve_bytes */
    bool resigned;
};

/* One committed offset, as asked for or as answered. */
struct group_offset {
    struct slice topic;
    struct uuid topic_id; /* zero: unknown */
    int32_t partition;
    int32_t leader_epoch; /* -1: unknown */
    int64_t offset;       /* -1: none */
    struct slice metadata;
    int16_t error;
};

/* A request on its way through the machine; the caller's, until `answered` is called by whom drains machine.answers. */
struct group_call {
    struct list link;
    void (*answered)(struct group_call *call);
    struct arena *arena; /* for the answer */
    int16_t version;
    struct slice client_id, client_host;
    uint64_t random[2]; /* for a member id */
    int64_t _sequence, _answer_at_ms; /* while it waits for the records of a modern group */
    /* The answer: */
    int16_t error;
    union {
        struct join_group_response join;
        struct sync_group_response sync;
        struct leave_group_response leave;
        struct offset_delete_response offset_delete;
        struct {
            struct group_offset *items;
            int32_t count;
        } offsets;
    };
};

void group_init(struct group_machine *machine, struct mem *mem, uint64_t seed);
void group_fini(struct group_machine *machine); /* no append is out */
void group_configure(struct group_machine *machine, const struct group_settings *settings);
void group_clock(struct group_machine *machine, int64_t now_ms, int64_t wall_ms);

/* Completes the call, after a leadership check if a client would give up its partitions or stop at the error. */
void group_answer(struct group_machine *machine, struct group_call *call, int16_t error);

/* ---- the log ----------------------------------------------------------------------------------------------------- */

/* ERR_CORRUPT: a record of a known kind that does not decode. Other kinds are ignored. */
enum err group_replay(struct group_machine *machine, const struct machine_replay *record) MUST_CHECK;
enum err group_replay_marker(struct group_machine *machine, const struct machine_marker *marker) MUST_CHECK;
void group_loaded(struct group_machine *machine);
void group_appended(struct group_machine *machine, struct machine_append *append);
/* The partition moves away: whoever waits is answered NOT_COORDINATOR. Nothing but group_appended may follow. */
void group_resign(struct group_machine *machine);

/* ---- time -------------------------------------------------------------------------------------------------------- */

int64_t group_next_deadline(const struct group_machine *machine); /* on the clock of now_ms */
void group_tick(struct group_machine *machine);

/* ---- members ----------------------------------------------------------------------------------------------------- */

void group_join(struct group_machine *machine, const struct join_group_request *request, struct group_call *call);
void group_sync(struct group_machine *machine, const struct sync_group_request *request, struct group_call *call);
void group_heartbeat(struct group_machine *machine, const struct heartbeat_request *request, struct group_call *call);
void group_leave(struct group_machine *machine, const struct leave_group_request *request, struct group_call *call);

/* ---- offsets ----------------------------------------------------------------------------------------------------- */

struct group_commit {
    struct slice group_id, member_id, instance_id; /* instance_id null: none */
    int32_t generation;
    int64_t retention_ms; /* -1: the broker's */
    /* Of a transaction (KIP-447): the offsets count when its commit marker comes. */
    bool transactional;
    int64_t producer_id;
    int16_t producer_epoch;
    /* Topics and partitions that exist; each item's error is part of the answer. */
    struct group_offset *items;
    int32_t count;
};
/* call->error: of the whole request, then the items' are not set. */
void group_commit(struct group_machine *machine, const struct group_commit *commit, struct group_call *call);
/* The end of a producer's transaction: appends the marker; call->error. */
void group_end_transaction(struct group_machine *machine, int64_t producer_id, int16_t producer_epoch, bool commit,
                           int32_t coordinator_epoch, int16_t transaction_version, struct group_call *call);
/* While another node is asked whether a transaction may have offsets here: a marker that ends it meanwhile voids the
 * answer. The caller's until group_guard_end, which is harmless also when the machine has gone. */
struct group_guard {
    struct list _link;
    int64_t producer_id;
    int16_t last_epoch; /* of a marker that is of a transaction before */
    bool holds;
};
void group_guard_begin(struct group_machine *machine, struct group_guard *guard);
bool group_guard_end(struct group_guard *guard); /* nothing has ended it */
/* The error of a fetch that has waited for the replicas in vain. The client must look for the coordinator and ask
 * again, and no code makes librdkafka do both: its connection is closed. */
#define GROUP_HANG_UP KAFKA_ERROR_NETWORK_EXCEPTION
/* items: topic, id and partition are set; the rest is the answer. items NULL: all offsets, call->offsets holds them.
 * require_stable: after all that is on its way to the log; offsets of open transactions are UNSTABLE_OFFSET_COMMIT. */
void group_fetch(struct group_machine *machine, struct slice group_id, bool require_stable, struct group_offset *items,
                 int32_t count, struct group_call *call);
/* Whether a member of a modern group may fetch offsets. A null id with epoch -1 is not a member, and always may. */
int16_t group_check_fetch(const struct group_machine *machine, struct slice group_id, struct slice member_id,
                          int32_t member_epoch);
void group_delete_offsets(struct group_machine *machine, const struct offset_delete_request *request,
                          struct group_call *call);
/* A topic that is no more loses its offsets. */
void group_topic_deleted(struct group_machine *machine, struct slice topic, struct uuid topic_id);
/* A topic that can be undeleted was deleted, is back, or is gone for good. The catalog has the image that shows it. */
void group_review_deleted_topics(struct group_machine *machine);

/* ---- administration ---------------------------------------------------------------------------------------------- */

/* False: no memory in the arena. */
bool group_describe(const struct group_machine *machine, struct slice group_id, int16_t version, struct arena *arena,
                    struct describe_groups_response_described_group *out) MUST_CHECK;
/* Every group in a fixed order: begins with NULL, ends with NULL. The slices are valid until the machine changes. */
struct group_listing {
    struct slice id, protocol_type;
    const char *state; /* "Stable" ... */
    enum group_type type;
};
/* The committed offsets of a group, one after the other: begin with zeroes. False: that was all. */
struct group_offset_cursor {
    const struct list *topic; /* NULL: the first */
    int32_t next;
};
bool group_next_offset(const struct group *group, struct group_offset_cursor *cursor, struct group_offset *offset);
int32_t group_member_count(const struct group *group);
struct group *group_list_next(const struct group_machine *machine, struct group *group, struct group_listing *listing);
void group_delete(struct group_machine *machine, struct slice group_id, struct group_call *call);

/* ---- for tests and the simulation -------------------------------------------------------------------------------- */

/* The invariants above; stops the process when one is broken. */
void group_check(const struct group_machine *machine);

#endif
