/* core/producers/producer_trim.h -- which producer ids a partition forgets when the broker holds too many.
 *
 * A producer is idle when it has not written for PRODUCER_RETRY_MINUTES, so that clients have given up their retries.
 * Of a replayed write only its records' timestamp is known, which is the client's. It counts if a quarter of the
 * partition's ids have written later.
 *
 * Invariants: an open transaction is never forgotten, nor a producer that has only been prepared or that wrote at or
 * above `spared_offset`, because its write may still be undone.
 * Threads: the state's shard. Memory: a trim needs none; it shrinks the tables if it can.
 * docs/decisions/producer-ids.md gives the reasons.
 */
#ifndef RINGMAIN_CORE_PRODUCERS_PRODUCER_TRIM_H
#define RINGMAIN_CORE_PRODUCERS_PRODUCER_TRIM_H

#include "core/producers/producer_state.h"

enum { PRODUCER_RETRY_MINUTES = 6 }; /* librdkafka retries for five by default, and the Java client for two */

/* Entries and verifications. */
size_t producer_state_count(const struct producer_state *state);
/* Forgets the idle producers, and the older half of the verifications. now_ms 0: timestamps do not count. */
void producer_state_trim_idle(struct producer_state *state, int64_t now_ms, int64_t spared_offset);
/* Forgets about `count` producers that wrote first, idle or not, but at most three quarters. */
void producer_state_trim_oldest(struct producer_state *state, size_t count, int64_t spared_offset);
/* For a state that is rebuilt beside the partition's own; call it before each batch. */
void producer_state_keep_at_most(struct producer_state *state, size_t *limit);

#endif
