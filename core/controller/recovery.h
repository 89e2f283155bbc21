/* core/controller/recovery.h -- leader election by log comparison, for partitions without a leader (the unclean
 * recovery of KIP-966).
 *
 *   partition has no leader -> each live replica reports (last leader epoch, end offset) -> enough reports?
 *                                                                    yes: elect the most complete log    no: wait
 *
 * The *last known ISR* of such a partition is its ELR together with its last known ELR: the replicas that had every
 * acknowledged record when the partition went offline. One of them may have lost records since, without a sign (a disk
 * restored from a snapshot). The reports are enough when
 *
 *   1. every replica has reported; or
 *   2. two members of the last known ISR have reported that fsync before they acknowledge; or
 *   3. all members have reported, or one that fsyncs and some other replica; no replica is ahead of the best member;
 *      and the missing replicas have had ringmain.recovery.wait.ms to return; or
 *   4. a reassignment copies an only replica; all members and all live replicas have reported; a member fsyncs; and no
 *      replica is ahead of the best member. Without the reassignment that replica would be elected at once too.
 *
 * A log with a newer leader epoch may have an uncommitted tail in place of another log's committed records. So two logs
 * with different last epochs are queried for the offset at which they diverge, and recovery_decide decides between
 * them. A log that has lost its end is compared by its intact records.
 * With unclean.leader.election.enable the reports of the live replicas are enough, except for those that a reassignment
 * is still filling. The reasons are in docs/decisions/leader-recovery.md.
 *
 * A replica is queried with consumer Fetch requests, which Apache Kafka and every release of Ringmain serve on
 * followers. For a fetch offset beyond the log, LastFetchedEpoch=E yields the end offset of E as the diverging epoch,
 * or OFFSET_OUT_OF_RANGE if E is newer than the log. A binary search over E finds the last epoch.
 *
 * Invariants: a report counts only for the leader epoch and the broker epoch in which it was requested. The state is
 * the active controller's, in memory; a new controller queries again.
 * Pure. Memory: the mem given, about 600 bytes per offline partition of three replicas.
 * Errors: ERR_NO_MEMORY; call again later.
 */
#ifndef RINGMAIN_CORE_CONTROLLER_RECOVERY_H
#define RINGMAIN_CORE_CONTROLLER_RECOVERY_H

#include "core/controller/controller.h"
#include "io/base/list.h"

/* What is known of one replica's log. */
struct recovery_replica {
    int32_t broker_id;
    int64_t broker_epoch; /* -1: the replica is offline */
    int32_t last_epoch;   /* the highest leader epoch found so far; -1: none */
    int64_t end_offset;
    int64_t written_offset; /* above end_offset: the log knows that it has lost the records in between */
    int64_t high_watermark, start_offset;
    bool has_reported;  /* the search is over: last_epoch and end_offset are final */
    bool has_responded; /* if only with an error */
    bool is_ringmain;   /* Apache Kafka does not fsync before it acknowledges */
    bool _is_in_flight;
    int32_t _query_epoch, _highest_epoch; /* of the search: what to ask next, and its upper bound */
    int64_t _retry_ms;
};

/* The search for the offset at which two logs diverge (KIP-279): they are queried in turn for the end of an epoch,
 * until one of them has the epoch that the other one has named. */
struct recovery_overlap {
    struct recovery_replica *queried, *other; /* queried NULL: the search has not begun, or is over */
    int32_t epoch;
    int64_t end_offset; /* of that epoch in the other log; then the result */
    bool is_known;
};

struct recovery_partition {
    struct list link;
    struct uuid topic_id;
    int32_t index, leader_epoch;
    int64_t offline_ms;  /* since when this controller knows that it has no leader */
    int64_t _changed_ms; /* when a replica last came online or went offline */
    int64_t _waiting_ms; /* since when rule 3 has lacked only its waiting time; -1: it lacks more */
    struct recovery_overlap
        *_overlaps; /* of replicas i and k at [i * replica_count + k], where i has the newer epoch */
    int32_t replica_count;
    struct recovery_replica replicas[]; /* in the order of the assignment */
};

#define RECOVERY_PARTITION_OF(it) CONTAINER_OF(it, struct recovery_partition, link)

enum recovery_outcome {
    RECOVERY_WAIT,
    RECOVERY_COMPLETE,   /* rules 1, 2 and 4 */
    RECOVERY_AFTER_WAIT, /* rule 3 */
    RECOVERY_UNDECIDED,  /* likewise after the wait: two members diverge, and nothing shows which one is right */
    RECOVERY_UNCLEAN,    /* acknowledged records may be lost */
};

/* Called for each election that controller_recover_leaders proposes. */
struct recovery_observer {
    void (*elected)(struct recovery_observer *observer, const struct image_topic *topic,
                    const struct recovery_partition *partition, const struct recovery_replica *leader,
                    enum recovery_outcome outcome);
};

struct recovery {
    struct list partitions;
    struct mem *_mem;
    struct map _by_partition;
    int64_t _image_offset;
};

void recovery_init(struct recovery *recovery, struct mem *mem);
void recovery_clear(struct recovery *recovery); /* forgets everything and frees its memory; may be used again */
/* Tracks the offline partitions of this image. The functions below need the image that was last passed here. */
enum err recovery_update(struct recovery *recovery, const struct image *image, int64_t now_ms) MUST_CHECK;

bool recovery_is_querying(const struct recovery *recovery); /* some live replica has not reported yet */
bool recovery_has_queries(const struct recovery *recovery, int32_t broker_id, int64_t now_ms);
/* The next Fetch request for a broker, in the arena; NULL: no memory. One per broker may be in flight, and each needs
 * a call of recovery_take_response, also when this function has failed. */
const struct fetch_request *recovery_build_request(struct recovery *recovery, int32_t broker_id, int64_t now_ms,
                                                   struct arena *arena);
/* response NULL: the request has failed. */
void recovery_take_response(struct recovery *recovery, int32_t broker_id, const struct fetch_response *response,
                            int64_t now_ms);

/* Records that elect a leader wherever the reports are enough. Call it again once they are committed. */
enum err controller_recover_leaders(struct controller *controller, struct recovery *recovery, int64_t now_ms,
                                    struct recovery_observer *observer) MUST_CHECK;
/* The broker with the most complete log reported so far; -1: none. recovery may be NULL, or behind the image. */
int32_t recovery_best_replica(const struct recovery *recovery, const struct image *image,
                              const struct image_topic *topic, int32_t index);

#endif
