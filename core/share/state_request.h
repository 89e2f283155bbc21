/* core/share/state_request.h -- one request to the share coordinator, about one share partition (KIP-932).
 *
 * A share partition is a partition as one share group sees it. Its stored state is a start offset, below which every
 * record is finished, and batches that give the delivery state and count of records above it.
 *
 *   action      sends                                            gets
 *   INITIALIZE  state_epoch, start_offset (-1: not chosen yet)
 *   READ        leader_epoch, batches as the output buffer       state_epoch, start_offset, batches, batch_count
 *   WRITE       both epochs, start_offset, complete_count, batches
 *   DELETE
 *   SUMMARIZE                                                    both epochs, start_offset (-1: none), complete_count
 *
 * WRITE also sends, and READ gets, epoch_limit. It and `replaces` are tagged fields that Apache Kafka ignores. If no
 * leader has sent it, as after a reset, the coordinator estimates it from the partition's current leader epoch. An
 * estimate is negated, and the next limit of a leader replaces it.
 *
 * An epoch of -1 is not checked. core/coordinator/shares.h sends a request to wherever its coordinator is.
 *
 * Memory: the request and what it points to are the caller's, and stay untouched until done().
 * Errors: Kafka's codes. Kafka: Persister, and the APIs 83 to 87 in this order.
 */
#ifndef RINGMAIN_CORE_SHARE_STATE_REQUEST_H
#define RINGMAIN_CORE_SHARE_STATE_REQUEST_H

#include "core/wire/schema/share/share_common.h"
#include "io/base/list.h"

enum share_action { SHARE_INITIALIZE, SHARE_READ, SHARE_WRITE, SHARE_DELETE, SHARE_SUMMARIZE, SHARE_ACTION_COUNT };

/* The delivery state of a record, numbered as in the protocol. ACQUIRED is never stored. */
enum share_delivery { SHARE_AVAILABLE, SHARE_ACQUIRED, SHARE_ACKNOWLEDGED, SHARE_ARCHIVING, SHARE_ARCHIVED };

struct share_key {
    struct slice group_id;
    struct uuid topic_id;
    int32_t partition;
};

struct share_request {
    void (*done)(struct share_request *request);
    enum share_action action;
    struct share_key key;
    int32_t state_epoch, leader_epoch;
    int64_t start_offset;
    int32_t complete_count; /* finished records above the start offset; -1: unknown */
    int32_t epoch_limit;    /* the state is about records of leader epochs below this one; 0: unknown */
    bool replaces;          /* WRITE: the stored start offset and batches are discarded */
    struct share_state_batch *batches;
    int32_t batch_count;
    int32_t
        batch_capacity; /* READ: if batch_count exceeds it in done(), nothing was copied; repeat with a larger one */

    int16_t error;       /* in done() */
    const char *message; /* constant text about the error; may be NULL */

    struct list _link;
    struct shares *_shares; /* NULL: it is neither routed nor retried */
    int64_t _deadline_ms, _retry_ms;
    int32_t _attempt_count;
};

/* Is called for each share partition that has a stored start offset. */
struct share_start_lister {
    void (*found)(struct share_start_lister *lister, const struct share_key *key, int64_t start_offset);
};

static inline bool share_key_equal(const struct share_key *one, const struct share_key *other)
{
    return one->partition == other->partition && uuid_equal(one->topic_id, other->topic_id) &&
           slice_equal(one->group_id, other->group_id);
}

uint64_t share_key_hash(const struct share_key *key, uint64_t seed);
/* The partition of __share_group_state that holds the key: by Java's hash of "group:topic id:partition". */
int32_t share_key_partition(const struct share_key *key, int32_t partition_count);

#endif
