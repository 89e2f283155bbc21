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
    struct list link; /* in one of the leader's lists */
    struct leader *leader;
    struct partition *partition; /* NULL: it is gone; freed when nothing is under way */
    struct uuid topic_id;
    int32_t index;
    int64_t pause_until_ns;
    int32_t pause_ms; /* the last one; 0: it has gone well since */
    int16_t error;    /* of the fetches since failing_since_ns; NONE: the last one succeeded */
    int64_t failing_since_ns;
    int32_t leader_epoch;           /* as the last image said */
    struct partition_position sent; /* as the session knows it */
    bool in_session, is_asked;      /* is_asked: the request that is open names it */
    bool is_busy;                   /* `follow` or `seek` is under way */
    bool is_left_out;               /* it has been busy for so long that fetches do not wait for it */
    struct fetch_memory *memory;    /* of the records in `follow`; NULL: none */
    struct partition_follow follow;
    struct {                               /* remote_restart.c */
        int64_t start_offset, last_offset; /* the records that the replica is about to skip */
        int32_t epoch;                     /* of the last of them */
        int32_t leader_epoch;              /* in which the leader said so */
        int64_t until_ns;                  /* they are not used after that */
        bool has_asked, has_restarted;
        struct log_history *history; /* during the restart */
    } remote;
};

/* A broker that leads partitions of this shard. */
struct leader {
    struct list link;
    struct fetchers *fetchers;
    int32_t id;
    struct list due;     /* followings that the next fetch looks at */
    struct list settled; /* the session knows where they are, and nothing has happened to them since */
    struct node_link node;
    struct io_timer timer;
    struct io_hook hook;
    int32_t session_id, session_epoch; /* 0, 0: a new one is asked for */
    bool is_asking, wants_session;
    bool has_news, is_nudging; /* the fetch that is open lacks a partition; `nudge` is on its way */
    int busy_count;            /* partitions that have not done with the answer */
    int left_out_count;        /* of those */
    int64_t response_ns;       /* when the last response came */
    struct arena asked;        /* the request */
    struct fetch_memory *memory;
    struct node_call call, nudge;
    struct arena nudged; /* its answer */
    struct fetch_request request;
    struct list seeks; /* seek.h */
    int seek_count;
    char client_id[48];
};

struct fetchers {
    struct io *io;
    struct mem *mem;
    struct fetchers_options options;
    struct list leaders;
    struct map followings; /* by topic id and index */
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

static inline uint64_t following_hash(struct uuid topic_id, int32_t index)
{
    return hash_u64(get_u64(topic_id.bytes) ^ get_u64(topic_id.bytes + 8), (uint64_t)index);
}
struct following *following_find(const struct fetchers *fetchers, struct uuid topic_id, int32_t index);
void leader_look(struct leader *leader); /* at the end of this turn: is there something to ask? */
bool leader_is_idle(const struct leader *leader);
/* What is under way for a partition is over. `pauses`: the next question waits, up to replica.fetch.backoff.ms. */
void following_done(struct following *following, bool pauses);
/* True: its log is damaged, and is being cut back now in place of a fetch. */
bool following_mends(struct following *following, const struct partition_position *position);

/* plan.c: the next Fetch. 0: there is nothing to ask now; below 0: no memory. */
int plan_fetch(struct leader *leader, int64_t *pause_until_ns);

/* offset_reset.c: after OFFSET_OUT_OF_RANGE. */
void offset_reset_start(struct following *following);
/* remote_restart.c: the response is not appended, because the replica is to skip the records in remote storage. */
bool remote_restart_is_due(const struct following *following, const struct fetch_response_partition_data *data);
void remote_restart_start(struct following *following);
/* seek.c. Before it gets another leader, whose partitions would all wait for the answer of one that may be dead. */
void seek_give_up(struct following *following);

#endif
