/* core/partition/leader/mirror_append.h -- a mirror's appends, and all appends to a topic with ringmain.mirror.
 *
 * A mirror sends a run of batches that have the source's offsets. The run is appended only if the topic has the
 * mirror's value of the setting, and the first batch begins at the log end offset. So of several mirrors only one can
 * write an offset. The setting is checked on the partition's shard, just before each write. Images apply in order, so a
 * later leader has seen every change that an earlier one acted on, and no copied batch follows a local one.
 *
 * A long run takes several writes. After an error, its first batches may therefore be in the log.
 *
 * Core:   the owning shard. mirror_run_validate is pure.
 * Memory: the run and its batches are the caller's, like the append. A write of several batches takes one allocation.
 * Errors: in the append. POLICY_VIOLATION for the setting, and the retriable OFFSET_NOT_AVAILABLE for the offset.
 */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_MIRROR_APPEND_H
#define RINGMAIN_CORE_PARTITION_LEADER_MIRROR_APPEND_H

#include "core/partition/partition.h"

struct mirror_run {
    uint64_t setting;          /* mirror_setting_hash() */
    int64_t source_end_offset; /* negative: not reported */
    uint8_t *batches;          /* those that remain to be written */
    size_t length;             /* 0 from the start: the response has the log end offset, once that is committed */
    int64_t base_offset;       /* of the first batch; set by mirror_run_validate */
    uint64_t total_bytes, record_count; /* likewise, of all batches */
    struct partition_append *_others;
    int _other_count;
    struct mem *_mem;
};

/* Takes the place of partition_validate for an append with a run. The source has accepted these batches, so the topic's
 * rules for sizes, timestamps, keys and compression do not apply. On false the answer is in `append`. */
bool mirror_run_validate(struct partition_append *append) MUST_CHECK;

/* ---- for append.c ---- */

enum mirror_action {
    MIRROR_REFUSE, /* the append has the error */
    MIRROR_WRITE_RUN,
    MIRROR_REPORT_END,  /* a run without batches */
    MIRROR_SKIP_MARKER, /* it ends no transaction, and would take an offset of the source */
    MIRROR_AS_USUAL,    /* a marker or a retry that belongs to records from before the setting */
};

/* No batch of a mirrored partition may be waiting for its write. */
enum mirror_action mirror_append_admit(struct partition *partition, struct partition_append *append);
/* Takes up to `capacity` batches from the run, with an append and a piece for each, and returns their number. The last
 * append is the run's own. The others have acks=0, and their done() must be called in order before its done(). */
int mirror_append_take(struct partition *partition, struct partition_append *append, struct partition_append **appends,
                       struct log_piece *pieces, int capacity);
/* Calls acknowledge() when the followers have confirmed this leader, or else done() with an error. */
void mirror_append_skip_marker(struct partition *partition, struct partition_append *append,
                               void (*acknowledge)(struct partition *partition, struct partition_append *append));

#endif
