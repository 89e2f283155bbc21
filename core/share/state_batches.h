/* core/share/state_batches.h -- combines the state batches of a share partition.
 *
 * Where two batches overlap, the higher delivery count wins, and then the higher state. The result is sorted, has no
 * overlaps and nothing below the start offset, and equal neighbours are joined.
 *
 * Pure. Memory: the result and scratch space come from the arena. Kafka: PersisterStateBatchCombiner.
 */
#ifndef RINGMAIN_CORE_SHARE_STATE_BATCHES_H
#define RINGMAIN_CORE_SHARE_STATE_BATCHES_H

#include "core/wire/schema/share/share_common.h"

struct share_batches {
    struct share_state_batch *items;
    int32_t count;
};

/* Every batch is a range of offsets with a known state and a count that is not negative. */
bool share_batches_are_valid(struct share_batches batches);
/* Both inputs are valid, and may be in any order. False: no memory. */
bool share_batches_combine(struct arena *arena, struct share_batches one, struct share_batches other,
                           int64_t start_offset, struct share_batches *combined) MUST_CHECK;

#endif
