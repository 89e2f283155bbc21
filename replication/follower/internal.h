/* replication/follower/internal.h -- the state that the files of the replica fetcher share. */
#ifndef RINGMAIN_REPLICATION_FOLLOWER_INTERNAL_H
#define RINGMAIN_REPLICATION_FOLLOWER_INTERNAL_H

#include "core/meta/image.h"
#include "core/partition/follower/follow.h"
#include "core/shard/shard_data.h"
#include "core/peer/node_link.h"
#include "core/wire/messages.h"
#include "replication/follower/fetchers.h"

struct leader;

/* The memory of a Fetch response. It outlives the next fetch while a thread may still be writing records from it. */
struct fetch_memory {
    struct arena arena;
    int users; /* the leader until it has another, and each following that appends from it */
};

/* A partition that another broker leads. */
struct following {
    struct list link; /* in one of the leader's lists; in `due` while it is busy */
    struct leader *leader;
    struct partition *partition; /* NULL: no longer followed; this is freed once it is not busy */
    struct uuid topic_id;
    int32_t index;
    int64_t pause_until_ns;
    int32_t pause_ms; /* the last backoff; 0: a fetch has succeeded since */
    int16_t error;    /* of the fetches since failing_since_ns; NONE: the last one succeeded */
    int64_t failing_since_ns;
    int32_t leader_epoch;           /* from the last image */
    struct partition_position sent; /* as the session knows it */
    bool in_session, is_requested;  /* is_requested: the fetch in flight covers it */
    bool is_busy;                   /* `follow` or an offset query is in progress */
    bool is_overdue;                /* it is busy, and fetches do not wait for it */
    bool is_slow;                   /* its last append took longer than a fetch waits */
    bool is_behind;                 /* it is not known to have reached the high watermark of its last response */
    bool is_urgent;                 /* backlog.c: its turns come first */
    bool fetches_alone;             /* its next batch may be the one that does not fit into memory */
    int64_t record_bytes;           /* in its last response; follow.records shrinks as they are appended */
    int64_t urgent_lag;             /* backlog.c: above it, it becomes urgent; 0: it has had no turn */
    int64_t joins_until_ns;         /* backlog.c: until then it does not return to the backlog fetcher */
    int64_t busy_ns;                /* when it became busy */
    struct fetch_memory *memory;    /* of the records in `follow`; NULL: none */
    struct partition_follow follow;
    struct {                               /* remote_restart.c */
        int64_t start_offset, last_offset; /* the records that the replica is about to skip */
        int32_t epoch;                     /* of the last of them */
        int32_t leader_epoch;              /* in which the leader said so */
        int64_t until_ns;                  /* they are not used after that */
        bool has_queried, has_restarted;
        struct log_history *history; /* during the restart */
    } remote;
};

/* One fetcher: a connection to a broker that leads partitions of this shard. */
struct leader {
    struct list link;
    struct fetchers *fetchers;
    int32_t id;
    bool is_backlog;        /* backlog.c: the broker's second fetcher, for replicas that are catching up */
    bool has_producers;     /* the high watermark of one of its partitions has advanced */
    int urgent_count;       /* of the fetches in a row that began with urgent partitions */
    bool has_unknown_lag;   /* of a partition that it has not fetched yet */
    struct list due;        /* followings that the next fetch must examine */
    struct list up_to_date; /* followings whose position in the session is up to date */
    struct node_link node;
    struct io_timer timer;
    struct io_hook hook;
    int32_t session_id, session_epoch; /* 0, 0: requests a new session */
    bool is_fetching, wants_session;
    bool has_new_partition, is_interrupting; /* the fetch in flight lacks a partition; `interrupt` is in flight */
    int busy_count;                          /* partitions that are still processing the response */
    int64_t request_ns, response_ns;         /* of the last fetch */
    int64_t round_trip_ns;                   /* the quickest response on this connection; 0: not measured yet */
    int64_t interrupt_ns;                    /* when `interrupt` was sent */
    int no_memory_count;                     /* responses in a row that did not fit into memory */
    bool is_alone;                           /* the last fetch was for one partition with fetches_alone */
    int size_doublings;                      /* fetch_size.c */
    int32_t extra_wait_ms;                   /* idle_fetch.c: of the last fetch; 0: it was no idle fetch */
    struct arena request_arena;
    struct fetch_memory *memory;
    struct node_call call, interrupt;
    struct arena interrupt_arena;
    struct fetch_request request;
    struct list queries; /* offset_query.h */
    int query_count;
    char client_id[48];
};

struct fetchers {
    struct io *io;
    struct mem *mem;
    struct fetchers_options options;
    struct list leaders;
    struct map followings;            /* by topic id and index */
    int64_t awaits_journals_until_ns; /* backlog.c */
    bool is_stopping;
    void (*stopped)(void *context);
    void *context;
    struct io_hook hook;
    struct io_check check;
};

enum { FETCHERS_ARENA_BYTES = 512 << 20 };

/* What the shard has applied or is about to; NULL: nothing yet. */
static inline const struct image *fetchers_image(const struct fetchers *fetchers)
{
    return shard_data_newest_image(fetchers->options.data);
}

static inline bool leader_has_partitions(const struct leader *leader)
{
    return !list_empty(&leader->due) || !list_empty(&leader->up_to_date);
}

static inline uint64_t following_hash(struct uuid topic_id, int32_t index)
{
    return hash_u64(get_u64(topic_id.bytes) ^ get_u64(topic_id.bytes + 8), (uint64_t)index);
}
void fetch_memory_release(struct mem *mem, struct fetch_memory **used);
struct following *following_find(const struct fetchers *fetchers, struct uuid topic_id, int32_t index);
struct leader *leader_of(struct fetchers *fetchers, int32_t id, bool is_backlog); /* NULL: no memory */
void following_assign(struct following *following, struct leader *leader);
void leader_schedule(struct leader *leader); /* sends a fetch at the end of this iteration, if one is due */
bool leader_is_idle(const struct leader *leader);
/* Ends the partition's operation. `pauses`: its next fetch backs off, for up to replica.fetch.backoff.ms. */
void following_done(struct following *following, bool pauses);
/* True: its log is corrupt, and is now being truncated instead of fetched. */
bool following_start_repair(struct following *following, const struct partition_position *position);

/* plan.c: builds the next Fetch request. 0: there is nothing to fetch now; below 0: no memory. */
int plan_fetch(struct leader *leader, int64_t *pause_until_ns);

/* backlog.c */
bool backlog_is_possible(const struct fetchers *fetchers, const struct partition *partition);
void backlog_sort(struct leader *leader); /* moves partitions to the broker's other fetcher */
bool backlog_is_background(const struct following *following, int64_t response_bytes);
bool backlog_delay_fetch(struct leader *leader);                                 /* true: it will be scheduled again */
void backlog_note_response(struct following *following, int64_t high_watermark); /* before it is appended */
void backlog_note_append(struct following *following);                           /* or a truncation */
void backlog_note_failure(struct leader *leader);
void backlog_order(struct leader *leader);
int32_t backlog_fetch_size_of(const struct following *following);
void backlog_adjust_request(struct leader *leader);

/* fetch_size.c. The second takes the bytes of records in a response, and those of its largest partition. */
int32_t fetch_size_of(const struct following *following);
void fetch_size_adjust(struct leader *leader, int64_t total_bytes, int64_t largest_bytes);
int64_t fetch_size_room_bytes(const struct fetchers *fetchers); /* for an enlarged response */

/* idle_fetch.c: how much longer than replica.fetch.wait.max.ms the next fetch may wait. Before it is planned. */
int32_t idle_fetch_extra_wait_ms(const struct leader *leader);

/* slow_partitions.c. If the first returns true, the leader will be scheduled again. */
bool slow_partitions_delay_fetch(struct leader *leader);
int32_t slow_partitions_max_wait_ms(const struct leader *leader, int32_t most_ms);
void slow_partitions_note_append(struct following *following); /* records have been stored */

/* truncate.c. The first needs following->follow, whose callback it calls; the second calls following_done. */
void truncate_diverged(struct following *following, int32_t epoch, int64_t end_offset);
void truncate_out_of_range(struct following *following);
/* remote_restart.c: the response is not appended, because the replica is to skip the records in remote storage. */
bool remote_restart_is_due(const struct following *following, const struct fetch_response_partition_data *data);
void remote_restart_start(struct following *following);
/* offset_query.c. Called before a change of leader, or the new leader's partitions would all wait for a response from
 * the old one, which may be dead. */
void offset_query_cancel(struct following *following);

#endif
