/* replication/raft/raft.h -- who leads the metadata quorum and how far its log is committed: KRaft's rules, pure.
 *
 *                 election timer                 majority of pre-votes              majority of votes
 *   UNATTACHED  ------------------> PROSPECTIVE ----------------------> CANDIDATE ------------------> LEADER
 *     ^   |                          |  ^    ^                             |                             |
 *     |   | a leader is heard of     |  |    +---- election timer ---------+                             |
 *     |   v                          |  |                                                                |
 *     | FOLLOWER <-- majority refuses +  |                                  resign, or no majority heard  |
 *     |   |                             |                                                                v
 *     |   +-------- fetch timer --------+                                                            RESIGNED
 *     +------------- a higher epoch without a leader, from any state; RESIGNED by its timer, epoch + 1 ---+
 *
 * A FOLLOWER whose leader has fallen silent becomes CANDIDATE without the states between, long before its fetch timer
 * ends, if a majority misses him: silence.c.
 *
 * Requests, answers, what storage has done and the passing of time go in; messages, answers and things to write come
 * out. Nothing is sent or written here, no clock is read, nothing is allocated.
 *
 *   raft_now(core, ms)      sets the clock; before each of the calls below
 *   raft_tick, raft_handle_*, raft_answered, raft_log_*       events
 *   raft_next_message, raft_next_answer, core->todo           what came of them; taken after each event
 *
 * What holds:
 *   1. Epoch, leader and vote are durable before a message or an answer that depends on them can be taken: storage
 *      says raft_election_stored() and until then nothing comes out.
 *   2. Votes, fetches and the commit rule count only what is flushed, of the own log, too.
 *   3. The high watermark rises only, and in an epoch of its own only past a record of that epoch.
 *   4. One vote an epoch; one leader an epoch. A peer that claims otherwise is refused and noted (core->conflicts).
 *   5. A node whose log was damaged neither votes nor stands until it has on its device what a leader calls committed.
 *   6. With options.started_empty a node votes only for a log that is as complete as every other voter's.
 *
 * Core: whatever thread calls it. Memory: the caller's struct. Errors: Kafka's codes for the peers; bytes of a peer are
 * never asserted on.
 * Rules: KIP-595, 630, 853, 996 as Apache Kafka 4.3 carries them out (KafkaRaftClient, QuorumState, LeaderState).
 * Next: states.c (the picture above), votes.c, leader.c, follower.c, silence.c, voters.c, empty_voter.c.
 */
#ifndef RINGMAIN_REPLICATION_RAFT_RAFT_H
#define RINGMAIN_REPLICATION_RAFT_RAFT_H

#include "io/base/bytes.h"
#include "io/base/check.h"
#include "io/base/list.h"
#include "io/base/prng.h"

enum { RAFT_VOTERS_MAX = 31, RAFT_NONE = -1 };

enum raft_state {
    RAFT_UNATTACHED,
    RAFT_PROSPECTIVE,
    RAFT_CANDIDATE,
    RAFT_LEADER,
    RAFT_FOLLOWER,
    RAFT_RESIGNED,
};

/* A voter is a node with one disk: a wiped disk has another directory id and is another voter. With kraft.version 0
 * directories are unknown: zero, which matches each. */
struct raft_key {
    int32_t id;
    struct uuid directory;
};

struct raft_voters {
    int32_t count;
    struct raft_key keys[RAFT_VOTERS_MAX];
};

/* An end of a log: the offset behind its last record, and that record's epoch (0: there is none). */
struct raft_point {
    int64_t offset;
    int32_t epoch;
};

/* What the core asks of the log. Answers at once, from memory. */
struct raft_log {
    struct raft_point (*end)(struct raft_log *log); /* with everything appended */
    int64_t (*flushed)(struct raft_log *log);       /* what lies below is on the device */
    int64_t (*start)(struct raft_log *log);
    /* The largest epoch known that is not above this one, and where it ends. Above all: the last epoch and the end of
     * the log; below all: this epoch and where the first one begins. */
    struct raft_point (*end_of_epoch)(struct raft_log *log, int32_t epoch);
    bool (*newest_snapshot)(struct raft_log *log, struct raft_point *id); /* false: there is none */
    bool (*oldest_snapshot)(struct raft_log *log, struct raft_point *id);
};

struct raft_settings {
    int32_t
        election_timeout_ms;  /* controller.quorum.election.timeout.ms; a random part of the same size comes on top */
    int32_t fetch_timeout_ms; /* controller.quorum.fetch.timeout.ms; a random quarter comes on top */
    int32_t backoff_max_ms;   /* controller.quorum.election.backoff.max.ms */
    int32_t request_timeout_ms;
    int32_t retry_ms;
};

/* What is on disk of an election. */
struct raft_election {
    int32_t epoch;
    int32_t leader;       /* RAFT_NONE: unknown */
    struct raft_key vote; /* id RAFT_NONE: none given in this epoch */
};

/* ---- messages --------------------------------------------------------------------------------------------------- */

enum raft_api {
    RAFT_VOTE,
    RAFT_BEGIN_EPOCH,
    RAFT_END_EPOCH,
    RAFT_FETCH,
    RAFT_FETCH_SNAPSHOT,
    RAFT_PING, /* is anybody there? What answers is the process, not its core */
};

enum { RAFT_SOME_SERVER = -2 }; /* to: one of the bootstrap servers, or any voter; the caller takes turns */

struct raft_message {
    enum raft_api api;
    int32_t to;               /* node id, or RAFT_SOME_SERVER */
    struct raft_key receiver; /* the voter that is meant; Vote and BeginQuorumEpoch name it */
    uint64_t ticket;          /* for raft_answered */
    int32_t epoch;
    bool pre_vote;              /* Vote */
    struct raft_point end;      /* Vote: the last record; Fetch: where to go on and the epoch before it */
    int64_t high_watermark;     /* Fetch; -1: unknown */
    int32_t wait_ms;            /* Fetch: so long it may wait at the leader */
    struct raft_point snapshot; /* FetchSnapshot */
    int64_t position;           /* FetchSnapshot: bytes held so far */
    int32_t candidates;         /* EndQuorumEpoch: who should try first */
    struct raft_key preferred[RAFT_VOTERS_MAX];
};

/* What every answer says of the quorum, and what is particular to one of them. */
struct raft_reply {
    int16_t error; /* Kafka's code of the partition; RAFT_LOST: no answer came */
    int32_t epoch;
    int32_t leader;           /* RAFT_NONE: it knows none */
    bool leader_is_reachable; /* its address is known, from the answer or from the voters */
    bool is_gone;             /* RAFT_LOST: nobody listens there any more */
    bool granted;             /* Vote */
    bool is_diverging;        /* Fetch: `point` is the end of an epoch that both may have */
    bool has_snapshot;        /* Fetch: `point` is a snapshot to be loaded first */
    struct raft_point point;
    int64_t high_watermark;    /* Fetch; -1: unknown */
    int64_t snapshot_bytes;    /* FetchSnapshot: size of the whole */
    int64_t snapshot_position; /* FetchSnapshot: held now, the bytes of this answer included */
};
enum { RAFT_LOST = -32768 };

/* A request of a peer, from its handler until raft_next_answer gives it back. Top-level checks (cluster id, topic) are
 * the caller's. */
struct raft_call {
    struct list link;
    int16_t error;
    bool granted;
    int32_t epoch, leader; /* as known after the request was handled */
    uint64_t _stored;      /* the election that must be on disk before this may leave */
};

/* ---- life ------------------------------------------------------------------------------------------------------- */

/* What the caller has to do; it resets what it has begun. */
struct raft_todo {
    bool store_election; /* core->election, then raft_election_stored */
    bool begin_epoch;    /* append a LeaderChange record (first of this epoch), then raft_log_appended */
    bool truncate;       /* to truncate_to, before anything else is appended */
    int64_t truncate_to;
    bool wake_fetches; /* look at parked fetches again: there is more, or this node leads no longer */
    bool tell_leader;  /* leader or epoch have changed */
};

/* What a follower knows of its leader; the picture is in silence.c. */
enum raft_silence { RAFT_HEARD, RAFT_LATE, RAFT_ASKED, RAFT_BUSY, RAFT_MISSED };

struct raft_peer { /* another voter, seen from here */
    struct raft_key key;
    uint64_t ticket; /* of the request on its way; 0: none */
    int64_t sent_ms, ready_ms;
    bool has_answered, has_granted; /* this round of votes; EndQuorumEpoch */
    int64_t end_offset;             /* LEADER: flushed there; -1: not heard of in this epoch */
    int64_t fetched_ms;             /* LEADER: last valid fetch; -1: none */
    int64_t caught_up_ms, end_at_fetch;
    bool counts;       /* LEADER: has fetched since the check of the quorum began */
    int64_t begin_ms;  /* LEADER: when BeginQuorumEpoch is due */
    bool has_reported; /* started_empty: its Vote request has been seen, with this log end */
    struct raft_point reported_end;
};

struct raft {
    struct raft_key self;
    struct raft_settings settings;
    struct raft_log *log;
    struct prng *random;
    struct raft_voters voters;
    struct raft_todo todo;

    enum raft_state state;
    struct raft_election election;
    int64_t high_watermark; /* -1: unknown */
    int64_t now_ms;
    int32_t conflicts; /* peers that claimed a second leader of an epoch, or a log that cannot be */
    bool is_stopping;
    bool is_controller;
    bool is_mending;    /* invariant 5 */
    bool started_empty; /* invariant 6; until it has caught up or is elected */
    int32_t missed;     /* the leader whose silence has brought this node into office; RAFT_NONE: it was otherwise */

    /* private from here */
    uint64_t _changed, _stored; /* elections: the newest, and the newest on disk */
    uint64_t _next_ticket;
    struct list _answers;
    struct raft_peer _peers[RAFT_VOTERS_MAX]; /* the other voters */
    int32_t _peer_count;
    int64_t _voters_offset;
    bool _is_voter, _was_voter;

    int64_t _election_ms; /* UNATTACHED, PROSPECTIVE, CANDIDATE, RESIGNED: when the timer ends; -1: none runs */
    int64_t _quorum_ms;   /* LEADER: when it must have been heard by a majority */
    int64_t _epoch_start; /* LEADER: the offset where its epoch begins */
    bool _has_begun;      /* LEADER: its first record is in the log */

    int64_t _fetch_ms;         /* FOLLOWER: patience with the leader; -1: an observer has no end of it */
    bool _has_fetched;         /* FOLLOWER: from this leader */
    bool _leader_is_reachable; /* FOLLOWER */
    bool _leader_has_resigned; /* FOLLOWER: and has said so */
    bool _ask_others;          /* FOLLOWER: the leader did not answer: the next question goes to some server */
    uint64_t _fetch_ticket;    /* of Fetch or FetchSnapshot; 0: none on its way */
    int64_t _fetch_ready_ms, _fetch_sent_ms;
    int64_t _leader_watermark; /* the highest that was heard of */
    bool _appending;           /* an answer's records are on their way to the device */
    bool _loads_snapshot;
    bool _replaces_log; /* a snapshot has come whole and is taking the log's place, whatever happens meanwhile */
    struct raft_point _snapshot;
    int64_t _snapshot_position;

    enum raft_silence _silence; /* FOLLOWER, as all of these but the last three */
    int64_t _asked_ms;          /* the first fetch that the leader has not answered; -1: none */
    uint64_t _ping_ticket;      /* of the question whether anybody is there; 0: none on its way */
    int64_t _ping_ready_ms;
    int64_t _miss_ms;       /* ASKED: when it is missed; -1: its silence means nothing yet */
    bool _asks_early;       /* MISSED: a round of pre-votes goes on */
    int64_t _round_ms;      /* MISSED: when it ends, or the next one begins */
    struct raft_key _helps; /* MISSED: who else has had a pre-vote, and must not be stood against until then */
    int64_t _helps_until_ms;
    int64_t _steady_ms;        /* since then the leader has answered in time */
    int64_t _trust_ms;         /* for so long it must have, before its silence tells early */
    uint64_t _mistake_ticket;  /* of the ping to a leader that was replaced for his silence */
    int64_t _mistake_until_ms; /* an answer to it before the fetch timer would have ended: that was a mistake */
};

struct raft_options {
    struct raft_key self;
    bool is_controller; /* a voter, or it may become one; false: only ever an observer, which need not flush */
    bool is_mending;    /* its log lacks records that it may have confirmed */
    bool started_empty; /* its log is empty, and invariant 6 applies */
    struct raft_settings settings;
    struct raft_log *log;
    struct prng *random;
    const struct raft_voters_record *voters;
    const struct raft_election *stored; /* NULL: nothing is on disk */
    int64_t now_ms;
};
/* A start or a restart: the state follows from what is on disk. */
void raft_init(struct raft *raft, const struct raft_options *options);
void raft_now(struct raft *raft, int64_t now_ms);
void raft_tick(struct raft *raft);
int64_t raft_next_deadline(const struct raft *raft); /* raft_tick and raft_next_message have something to do then */
/* A leader gives its office up and helps its successor; whoever else just stops asking for votes. */
void raft_resign(struct raft *raft);
/* The last voters written or read count at once, committed or not; after a truncation those before them. */
struct raft_voters_record {
    struct raft_voters voters;
    int64_t offset;  /* of the record; -1: they are not in the log */
    bool was_before; /* this node is one of the voters before these */
};
void raft_set_voters(struct raft *raft, const struct raft_voters_record *record);
bool raft_is_voter(const struct raft *raft);
/* Who is being taken out may still be needed: without it nobody may have a log that can win. */
bool raft_may_stand(const struct raft *raft);
/* LEADER: Kafka's code for adding or removing a voter now; one change at a time, and of who has caught up. */
int16_t raft_may_add(const struct raft *raft, struct raft_key key, int64_t caught_up_ms);
int16_t raft_may_remove(const struct raft *raft, struct raft_key key);
/* Invariants 3 and 4 and what the picture says of each state; for tests and instrumented builds. */
void raft_check(const struct raft *raft);

/* ---- storage ---------------------------------------------------------------------------------------------------- */

/* The election that core->election was when todo.store_election was taken is on disk. */
void raft_election_stored(struct raft *raft, uint64_t change);
uint64_t raft_election_change(const struct raft *raft); /* to be handed to raft_election_stored */
/* False: an election is being written, and answers to fetches wait for it, too; todo.wake_fetches will come. */
bool raft_is_settled(const struct raft *raft);
void raft_log_appended(struct raft *raft);  /* LEADER: its own records are in the log */
void raft_log_flushed(struct raft *raft);   /* and on the device; of a follower, too */
void raft_log_truncated(struct raft *raft); /* or emptied, to begin at a snapshot */

/* ---- requests --------------------------------------------------------------------------------------------------- */

struct raft_vote {
    struct raft_key candidate;
    const struct raft_key *receiver; /* NULL: the request names nobody */
    int32_t epoch;
    bool pre_vote;
    struct raft_point end;
};
void raft_handle_vote(struct raft *raft, const struct raft_vote *vote, struct raft_call *call);

struct raft_begin_epoch {
    int32_t leader, epoch;
    const struct raft_key *receiver;
    bool leader_is_reachable;
};
void raft_handle_begin_epoch(struct raft *raft, const struct raft_begin_epoch *begin, struct raft_call *call);

struct raft_end_epoch {
    int32_t leader, epoch;
    const struct raft_key *preferred;
    int32_t count;
    bool leader_is_reachable;
};
void raft_handle_end_epoch(struct raft *raft, const struct raft_end_epoch *end, struct raft_call *call);

/* False: nothing may leave yet, or there is none. */
bool raft_next_answer(struct raft *raft, struct raft_call **call);

/* A Fetch is answered from the log by the caller; the core says with what, and counts it. Asked again after
 * todo.wake_fetches for a parked one. */
enum raft_fetch_kind { RAFT_FETCH_REFUSED, RAFT_FETCH_RECORDS, RAFT_FETCH_DIVERGES, RAFT_FETCH_LOADS };
struct raft_fetch {
    struct raft_key replica;
    int32_t epoch, last_epoch;
    int64_t offset, high_watermark;
    enum raft_fetch_kind kind; /* out */
    int16_t error;             /* out */
    struct raft_point point;   /* out: end of the common epoch, or the snapshot to load */
    bool may_wait;             /* out: nothing new in it: park it until todo.wake_fetches */
};
void raft_handle_fetch(struct raft *raft, struct raft_fetch *fetch);
/* Of requests that only a leader takes: 0, or Kafka's code. epoch RAFT_NONE: not checked. */
int16_t raft_refuse_unless_leading(const struct raft *raft, int32_t epoch);
/* As answers carry it: -1 until a record of the leader's own epoch is committed. */
int64_t raft_told_watermark(const struct raft *raft);
/* The highest that a leader, possibly this node, has reported since the start; 0 or less: none has. */
int64_t raft_leader_watermark(const struct raft *raft);
/* When a majority had fetched last. -1: this node does not lead, or needs nobody. */
int64_t raft_majority_heard_ms(const struct raft *raft);
/* LEADER: what it knows of a voter; NULL: not one of the others. */
const struct raft_peer *raft_peer_of(const struct raft *raft, struct raft_key key);

/* ---- messages --------------------------------------------------------------------------------------------------- */

bool raft_next_message(struct raft *raft, struct raft_message *message);
/* What to do with the answer to a Fetch that has come. */
enum raft_verdict {
    RAFT_IGNORE,
    RAFT_APPEND,     /* its records, if any; then raft_log_appended and, once flushed, raft_log_flushed */
    RAFT_KEEP_PIECE, /* of a snapshot: whole now if position and size are equal; then raft_log_truncated */
    RAFT_DROP_PIECE, /* the snapshot is no more: begin again */
};
enum raft_verdict raft_answered(struct raft *raft, uint64_t ticket, const struct raft_reply *reply);

#endif
