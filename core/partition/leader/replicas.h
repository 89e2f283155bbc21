/* core/partition/leader/replicas.h -- the leader's view of a partition's replicas: their positions, the ISR, and the
 * high watermark.
 *
 *   committed ISR    the ISR as the controller has recorded it
 *   maximal ISR      the committed ISR plus the replicas that a pending change adds (KIP-497, KIP-966)
 *   high watermark   the lowest log end offset of the leader, the maximal ISR, and the followers in state CAUGHT_UP
 *
 * Each follower has one state, which only replica_move() changes, by the table in replica_states.def.
 *
 * Rules 1 to 5 are those of Kafka 4.3.1's Partition and Replica.
 *   1. A fetch at offset X shows that the follower has every record below X.
 *   2. The follower is caught up now if X is the leader's log end offset. It was caught up at its previous fetch if X
 *      is the log end offset of that time.
 *   3. It leaves the ISR when it is behind and has not been caught up for replica.lag.time.max.ms. Here it is also
 *      behind while it has not confirmed a leadership check.
 *   4. It joins the ISR when X has reached the high watermark and the start of the leader epoch, and it is eligible.
 *   5. The high watermark never decreases, and stays while the committed ISR is smaller than min.insync.replicas.
 *   6. A follower confirms a leadership check with a fetch that it sent after the check began: the one
 *      that follows a fetch which has seen the check. When the maximal ISR has confirmed, none of them was leader then.
 *   7. A follower that has left the ISR holds the high watermark only after it has caught up again. Kafka also waits
 *      for one that was caught up before it left, and so for its whole backlog.
 *   8. A follower joins only after it has reported the leader's log start offset. Otherwise it would serve deleted
 *      records if it were elected before its next fetch response.
 *   9. While rule 5 stops the high watermark, a follower joins only if it is caught up as in rule 3. acks=1 may have
 *      appended for hours, and a reassignment or an election would lose those records.
 *  10. A member of the ISR is also caught up as of an earlier fetch when X reaches the log end offset of that time.
 *      Overlapping Produce requests can keep it more than one fetch behind for as long as a load lasts.
 *  11. A stalled follower (replica_stall.h) leaves the ISR at once, unless fewer than min.insync.replicas would remain.
 *  12. A proposal to add a follower names the process that has caught up, so the controller refuses it if the follower
 *      has restarted meanwhile (KIP-903).
 *
 * Invariants: replicas_check(). Core: (pure) nothing but the struct is touched; time and offsets are arguments.
 * Memory: one block from the caller's mem, replicas_bytes() long. Errors: none; ids that are not replicas are found by
 * replicas_find() == NULL. */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_REPLICAS_H
#define RINGMAIN_CORE_PARTITION_LEADER_REPLICAS_H

#include "io/base/bytes.h"
#include "io/base/check.h"
#include "io/base/list.h"

struct partition;

#define STATE(name, what) REPLICA_##name,
#define EVENT(name, what)
#define MOVE(from, event, to)
enum replica_state {
#include "core/partition/leader/replica_states.def"
    REPLICA_STATE_COUNT
};
#undef STATE
#undef EVENT

#define STATE(name, what)
#define EVENT(name, what) REPLICA_##name,
enum replica_event {
#include "core/partition/leader/replica_states.def"
    REPLICA_EVENT_COUNT
};
#undef STATE
#undef EVENT
#undef MOVE

struct replica {
    int32_t id;
    enum replica_state state;
    bool may_join;                       /* replica_set_eligible() */
    int64_t broker_epoch;                /* of its last fetch; -1: not sent */
    int64_t proposed_epoch;              /* rule 12: broker_epoch when the pending change was opened */
    int64_t end_offset;                  /* -1: has not fetched in this leader epoch */
    int64_t start_offset;                /* -1: likewise */
    int64_t caught_up_ns;                /* INT64_MIN: never */
    int64_t fetched_ns;                  /* last fetch */
    int64_t progress_ns;                 /* last fetch that moved its offset or was at the leader's end */
    int64_t goal_offset, goal_ns;        /* rule 10: the leader's log end offset at that fetch */
    int64_t last_leader_end;             /* the leader's log end offset at the last fetch */
    int64_t check_seen, check_confirmed; /* numbers of leadership checks (rule 6) */
    struct replica_stall {               /* replica_stall.c */
        int64_t offset;                  /* end_offset at the last check */
        int32_t check_count, advance_count;
    } stall;
};

/* What a request waits for from the followers (replica_stall.h). */
struct replica_target {
    int64_t offset; /* acks=all: the end of its batch; 0: none */
    int64_t check;  /* a leadership check; 0: none */
};

struct replicas {
    int32_t own_id, count, capacity;
    int32_t isr_epoch;       /* the partition epoch of the committed ISR; kept by the caller */
    int64_t epoch_start;     /* first offset of this leader epoch */
    int64_t high_watermark;  /* the last result of replicas_high_watermark */
    int64_t last_check;      /* the number of the last leadership check */
    int64_t timed_out_check; /* one that timed out (isolated_leader.c); 0: none in this leader epoch */
    bool is_changing;        /* a change of the ISR is pending */
    bool is_resigning;       /* that change is a hand-over */
    bool removes_stalled;    /* that change follows rule 11 */
    /* After the last record that acks=1 has acknowledged in this leader epoch; -1: none. */
    int64_t acknowledged_end;
    struct {
        struct replica_target target;
        struct list link;            /* the caller's (stalled_followers.c) */
        struct partition *partition; /* likewise */
    } stall;
    struct replica items[];
};

/* The leader's own state at the time of a call. */
struct replicas_leader {
    int64_t start_offset;   /* as followers are told it */
    int64_t end_offset;     /* of the log */
    int64_t counted_offset; /* the limit of the high watermark: at durability `flushed`, the durable offset */
    int64_t now_ns, lag_ns; /* lag: replica.lag.time.max.ms */
    int32_t min_in_sync;    /* min.insync.replicas */
};

size_t replicas_bytes(int32_t capacity);
/* A new leader epoch: positions are forgotten, members of the ISR count as caught up. */
void replicas_lead(struct replicas *replicas, int32_t own_id, const int32_t *ids, int32_t count, const int32_t *isr,
                   int32_t isr_count, int64_t epoch_start, int64_t high_watermark, int64_t now_ns);
/* Changes the replicas within an epoch. Those that stay keep their positions and ISR membership. False: the capacity is
 * too small. */
bool replicas_assign(struct replicas *replicas, const int32_t *ids, int32_t count) MUST_CHECK;
/* Sets the committed ISR, and ends a pending change. */
void replicas_take_isr(struct replicas *replicas, const int32_t *isr, int32_t isr_count);
struct replica *replicas_find(struct replicas *replicas, int32_t id); /* NULL: not a replica */

/* Applies replica_states.def. True: the state has changed. */
bool replica_move(struct replica *replica, enum replica_event event);
/* Whether the image allows it into the ISR: it is online, not shutting down, and fetches with its broker epoch. */
void replica_set_eligible(struct replica *replica, bool is_eligible);

static inline bool replica_is_in_isr(const struct replica *replica)
{
    return replica->state >= REPLICA_IN_SYNC;
}

static inline bool replica_is_in_maximal_isr(const struct replica *replica)
{
    return replica->state >= REPLICA_JOINING;
}

/* Records a valid fetch. Call replicas_high_watermark afterwards. */
void replicas_fetched(struct replicas *replicas, struct replica *replica, int64_t offset, int64_t start_offset,
                      int64_t broker_epoch, const struct replicas_leader *leader);
/* The replica has fetched at the log end offset until that time, without calls of replicas_fetched. */
void replicas_note_idle(struct replica *replica, int64_t until_ns);
/* The offset that all followers that hold the high watermark have reached. Without any it is the log end offset. */
int64_t replicas_followers_end(const struct replicas *replicas, const struct replicas_leader *leader);
/* Advances the high watermark as far as the followers that hold it allow, and returns it. */
int64_t replicas_high_watermark(struct replicas *replicas, const struct replicas_leader *leader);

/* Rule 6, for each read of a follower; is_new: the first read of its fetch. True: a check waits for its next fetch. */
bool replicas_note_check(const struct replicas *replicas, struct replica *replica, bool is_new);
bool replicas_all_confirmed(const struct replicas *replicas, int64_t check);
/* Members of the committed ISR, with the leader. Check 0 is always confirmed. */
int32_t replicas_confirmed_count(const struct replicas *replicas, int64_t check);

/* ---- the ISR ----------------------------------------------------------------------------------------------------- */

int32_t replicas_committed_count(const struct replicas *replicas);
int32_t replicas_maximal_count(const struct replicas *replicas);
/* Enough to begin an append with acks=all (else NOT_ENOUGH_REPLICAS), and to confirm it (else .._AFTER_APPEND). */
bool replicas_may_append(const struct replicas *replicas, int32_t min_in_sync);
bool replicas_may_confirm(const struct replicas *replicas, int32_t min_in_sync);
/* Whether the replica may join the ISR by rules 4, 8 and 9. */
bool replicas_catches_up(const struct replicas *replicas, const struct replica *replica,
                         const struct replicas_leader *leader);
/* Opens a change if none is pending and one is due, and marks who leaves or joins. Rule 11 comes first.
 * Otherwise `shrinks` chooses between rule 3 and rule 4. True: a change was opened. */
bool replicas_open_change(struct replicas *replicas, const struct replicas_leader *leader, bool shrinks) MUST_CHECK;
/* Fills in the ISR that the pending change proposes, and returns its size. */
int32_t replicas_proposed_isr(const struct replicas *replicas, const struct replica **members, int32_t capacity);
int64_t replica_proposed_epoch(const struct replica *replica); /* its broker epoch in that proposal, by rule 12 */
/* Abandons the pending change, so that the committed ISR counts again. */
void replicas_drop_change(struct replicas *replicas);

/* The lowest log start of this node and all replicas that may_join or are in the ISR: DeleteRecords waits for it. */
int64_t replicas_lowest_start(const struct replicas *replicas, int64_t own_start);

void replicas_check(const struct replicas *replicas);

#endif
