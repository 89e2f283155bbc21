/* net/client/consume/member.h -- one member of a classic consumer group, without blocking. It joins, sends
 * heartbeats and commits offsets; its owner reads the partitions.
 *
 *            member_subscribe      Metadata, OffsetCommit, JoinGroup, SyncGroup, OffsetFetch
 *   IDLE ---------------------> JOINING ---------------------------------------------------> STABLE
 *    ^                           |   ^                                                        |
 *    |                  an error |   +---- the group rebalances, or the topics have changed --+
 *    |                           v   |
 *    +--- LEAVING <--- any     FAILED (member_retry)
 *
 * The owner reads only in STABLE, so the same steps suit the eager and the cooperative protocol. A partition that the
 * member keeps through a rebalance keeps its position. on_change follows every arrival in STABLE, FAILED or IDLE.
 *
 * Thread: the network's. Memory: embedded by the owner; the partitions are valid until the state is next STABLE or
 * IDLE. Kafka: ConsumerCoordinator; KIP-62, KIP-345 (static members), KIP-394, KIP-429.
 */
#ifndef RINGMAIN_NET_CLIENT_CONSUME_MEMBER_H
#define RINGMAIN_NET_CLIENT_CONSUME_MEMBER_H

#include "io/base/pattern.h"
#include "io/base/why.h"
#include "net/client/consume/group_client.h"

enum { MEMBER_ID_SIZE = 1024 };

enum member_state { MEMBER_IDLE, MEMBER_JOINING, MEMBER_STABLE, MEMBER_LEAVING, MEMBER_FAILED };

struct member;

struct member_options {
    void (*on_change)(struct member *member); /* never inside a call of this header; it may close the member */
    struct slice group;                       /* the caller's, as is the next */
    struct slice instance_id;                 /* null: it is not a static member */
    bool prefers_range;                       /* to cooperative-sticky; it offers both */
    int32_t session_timeout_ms;               /* 0: Kafka's default */
    int32_t rebalance_timeout_ms;
    int32_t commit_interval_ms; /* 0: the member commits nothing by itself */
};

struct member_progress {
    int64_t committed; /* -1: nothing */
    bool is_new;       /* it was not the member's before; the owner clears this when it has started to read */
};

struct member {
    struct member_options options;
    enum member_state state;
    int32_t generation;
    /* Sorted. The offset of a new one is the group's, or -1. The owner moves it to what may be committed. */
    struct group_position *partitions;
    struct member_progress *progress;
    int32_t partition_count;
    bool needs_join;       /* in STABLE: a rebalance is due */
    int64_t hold_until_ns; /* a due rebalance does not start earlier; see member_hold */
    /* In FAILED, and in IDLE if the last commit has failed: */
    int16_t error;
    const char *failed_step; /* such as "Cannot join group" */
    char why[WHY_SIZE];      /* empty if the coordinator has responded with `error` */
    /* The subscription; with a pattern, the topics that match it now: */
    struct slice *topics;
    int32_t topic_count;
    struct group_client coordinator; /* the owner may use it for its own commits */

    struct pattern *_pattern;
    struct arena _subscription, _assignment, _next_assignment;
    struct group_position *_next; /* between SyncGroup and the end of OffsetFetch */
    int32_t _next_count;
    uint64_t _topics_hash;
    bool _has_missing_topic, _is_cooperative, _was_evicted;
    char _id[MEMBER_ID_SIZE];
    struct group_client_call _call, _sync;
    struct group_position *_committing;
    int32_t _committing_count;
    struct network_call _metadata;
    struct io_timer _timer;
    int64_t _heartbeat_ns, _commit_ns, _metadata_ns, _failing_since_ns;
};

void member_init(struct member *member, struct network *network, const struct member_options *options);
/* Sends nothing; without member_leave the group waits for the session to time out. It may be freed at once. */
void member_close(struct member *member);

/* These replace the subscription, in any state but LEAVING. The names are copied; the pattern is taken over. */
enum err member_subscribe(struct member *member, const struct slice *topics, int32_t count) MUST_CHECK;
enum err member_subscribe_pattern(struct member *member, struct pattern *pattern) MUST_CHECK;
void member_retry(struct member *member); /* in FAILED */
/* Commits, if it does that by itself, and leaves. A static member keeps its place until its session ends. */
void member_leave(struct member *member);
/* Delays rebalances while the owner has records that it could not commit yet. 0 ends that. */
void member_hold(struct member *member, int64_t until_ns);

bool member_awaits_response(const struct member *member); /* in STABLE: to a heartbeat or a commit */
struct group_committer member_committer(const struct member *member);
int32_t member_find(const struct member *member, struct slice topic, int32_t partition); /* the index, or -1 */

#endif
