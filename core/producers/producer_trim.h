/* core/producers/producer_trim.h -- which producer ids a partition forgets when the broker holds too many.
 *
 * Each entry has a `crowd`, set when it is created: the number of bits in the count of ids that the partition held,
 * twice. A leader replaces one of the two by the bits in the counts of new ids of the same host and client. Ids with
 * the highest crowd go first, so those that were there before a flood stay. A producer that has written a second batch,
 * or has been writing for ten seconds, ranks below every id of a flood that has not. Among equals the least recently
 * used goes first.
 *
 * Invariants: an open transaction is never forgotten, nor the quarter of the ids that wrote last, which may retry.
 * Threads: the state's shard. Memory: a trim needs none; it shrinks the tables if it can.
 * docs/decisions/producer-ids.md gives the reasons.
 */
#ifndef RINGMAIN_CORE_PRODUCERS_PRODUCER_TRIM_H
#define RINGMAIN_CORE_PRODUCERS_PRODUCER_TRIM_H

#include "core/producers/producer_state.h"

enum { PRODUCER_CROWD_UNKNOWN = UINT8_MAX }; /* snapshots do not have it, so a trim estimates it from the offsets */

static inline uint8_t producer_crowd_bits(size_t count)
{
    return count == 0 ? 0 : (uint8_t)(64 - __builtin_clzll(count));
}

/* Entries and verifications. */
size_t producer_state_count(const struct producer_state *state);
/* The same without producers that have been writing for ten seconds, and without open transactions. */
size_t producer_state_count_short_lived(const struct producer_state *state);
/* Forgets about `count` ids, and returns how many. Producers that wrote at or above `spared_offset`, or have only been
 * prepared, stay: their write may still be undone. */
size_t producer_state_trim(struct producer_state *state, size_t count, int64_t spared_offset);
/* For a state that is rebuilt beside the partition's own; call it before each batch. */
void producer_state_keep_at_most(struct producer_state *state, size_t *limit);

#endif
