/* replication/cluster/balancer/move.h -- the balancer's moves and throttles in the metadata log.
 *
 * Kafka does not record who started a reassignment. So each running move has a cluster-wide broker setting, which is
 * written in the same batch as the reassignment:
 *
 *   ringmain.balancer.owned.TOPIC_ID.PARTITION = reason=lost_broker from=3 to=4 before=1,2,3 after=1,2,4 directory=
 *
 * A reassignment that differs from its setting is an operator's. The balancer's throttles are recognized by four
 * leading zeros, which do not change their meaning: "7:00003" in a topic's list, and "000052428800" as a default rate.
 *
 * Invariants: a partition has at most one move, and a move replaces at most one replica. It completes in the record
 * that adds the new replica to the ISR, so neither its completion nor its cancellation makes the ISR smaller.
 * Pure. Memory: the arena; results point into the image. Errors: the arena's `failed` is set.
 * Rules: Kafka's PartitionReassignmentReplicas, PartitionReassignmentRevert and BrokerConfigHandler.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_BALANCER_MOVE_H
#define RINGMAIN_REPLICATION_CLUSTER_BALANCER_MOVE_H

#include "core/balancer/spread.h"
#include "core/controller/partition_change.h"
#include "io/base/topic_partition.h"

#define MOVE_KEY_PREFIX "ringmain.balancer.owned."

enum move_outcome {
    MOVE_CONTINUES,
    MOVE_COMPLETED,
    MOVE_TOPIC_DELETED,
    MOVE_OVERRIDDEN, /* an operator has canceled or replaced it */
    MOVE_ABANDONED,  /* between directories: the broker has no future replica, or is down */
    /* The balancer cancels it: */
    MOVE_SWITCHED_OFF,
    MOVE_RECEIVER_UNUSABLE,
    MOVE_NO_PROGRESS,
    MOVE_PREEMPTED, /* a repair needs its slot */
};

/* What DescribeLogDirs has shown. */
struct move_sample {
    int64_t bytes, copied_bytes;  /* of the source and of the new replica; -1: not reported */
    int64_t incoming_rate;        /* bytes per second */
    const char *current, *future; /* directories on the receiver; NULL: none was reported */
    bool is_receiver_full;
};

/* What only the controller's memory has. */
struct move_progress {
    int64_t started_ms;
    int64_t copied_bytes, copied_ms; /* and when that last changed */
    int64_t least_bytes, least_ms;   /* the least that has been left to copy, and since when; -1: not measured */
    int64_t bytes, incoming_rate;
    bool is_slow, is_stuck;    /* it is not catching up; it has been found to copy nothing */
    bool needs_request;        /* between directories: it begins when its setting is committed */
    enum move_outcome verdict; /* from the measurements */
};

struct balancer_move {
    struct topic_partition id;
    const struct image_topic *topic; /* NULL: it is deleted, or the setting is not valid */
    const char *key;                 /* of a running move */
    enum spread_kind kind;
    enum spread_reason reason;
    int32_t from, to; /* broker ids */
    struct id_list before, after;
    const char *directory; /* on `to`; NULL: any */
    struct move_sample sample;
    struct move_progress progress;
    enum move_outcome outcome; /* of a running move, in the batch that is being decided */
    bool is_partial;           /* the plan has more for this partition */
    bool is_chosen;            /* of a planned move: it is about to start, or has started */
};

struct balancer_moves {
    struct balancer_move *items;
    int count;
};

static inline bool move_is_repair(const struct balancer_move *move)
{
    return move->reason <= SPREAD_DISK_LIMIT;
}

static inline const struct image_partition *move_partition(const struct balancer_move *move)
{
    return &move->topic->partitions[move->id.partition];
}

bool moves_exist(const struct image *image);
struct balancer_moves moves_load(const struct image *image, struct arena *arena);
struct balancer_move *moves_find(const struct balancer_moves *moves, struct topic_partition id); /* NULL: none */
/* What its own image shows of a running move: up to MOVE_OVERRIDDEN. */
enum move_outcome move_observe(const struct balancer_move *move);
/* Whether a move that was planned on an older image is still possible and safe. */
bool move_may_start(const struct balancer_move *move, const struct image *image);

void move_start(struct controller *controller, const struct balancer_move *move);
/* Restores the replicas and their order. False: not now, because the new replica may have the only surviving records.
 * */
bool move_cancel(struct controller *controller, const struct balancer_move *move);
bool move_needs_election(const struct balancer_move *move, const struct image *image); /* when it has completed */
void move_elect(struct controller *controller, const struct balancer_move *move);
void move_forget(struct controller *controller, const struct balancer_move *move);

/* throttles.c */
/* Makes the balancer's throttles those of exactly these moves. It looks at every topic. While an old replica of a
 * moving partition catches up, only the receiver is throttled. */
void throttles_update(struct controller *controller, const struct balancer_moves *moves);
/* Whether the two values of a setting, which may be NULL, differ only in the balancer's moves and throttles. */
bool throttles_is_own_change(const char *key, const char *before, const char *after);
/* The lowest of the rates that apply to a move, which may be an operator's. */
struct throttles_limit {
    int64_t rate; /* bytes per second; INT64_MAX: no limit */
    int32_t broker_id;
    const char *operator_key; /* NULL, unless it is an operator's rate and lower than the balancer's */
    enum throttles_source { THROTTLES_OF_BROKER, THROTTLES_OF_CLUSTER, THROTTLES_OF_FILE } source; /* of that key */
};
struct throttles_limit throttles_limit(const struct image *image, const struct balancer_move *move);
int64_t throttles_rate(const struct image *image, const struct balancer_move *move);

#endif
