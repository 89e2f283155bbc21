#include "core/producers/producer_trim.h"

#include "io/base/array.h"

#include <stdlib.h>

enum { TRIM_SAMPLE_MAX = 512, TRIM_RETRY_MS = PRODUCER_RETRY_MINUTES * 60000 };

size_t producer_state_count(const struct producer_state *state)
{
    return state->entries.count + state->verifications.count;
}

/* About `count` producers wrote last below the result, but at most three quarters. It is estimated from a sample. */
static int64_t trim_find_offset(const struct map *entries, size_t count)
{
    int64_t offsets[TRIM_SAMPLE_MAX];
    size_t stride = (entries->count + TRIM_SAMPLE_MAX - 1) / TRIM_SAMPLE_MAX, seen = 0, taken = 0;
    MAP_EACH (i, entries)
        if (seen++ % stride == 0)
            offsets[taken++] = producer_last_offset(entries->entries[i].value);
    if (taken == 0)
        return 0;
    qsort(offsets, taken, sizeof *offsets, array_compare_int64);
    /* Most may have only a marker, and a snapshot does not say where that is. */
    return MAX(offsets[MIN(count * taken / entries->count, taken * 3 / 4)], 0);
}

struct trim_rule {
    int64_t spared_offset;
    int64_t forgotten_offset;             /* below it every producer goes, */
    int64_t replayed_offset, replayed_ms; /* and below both of these one that was replayed */
};

static bool trim_forgets(const struct producer_state *state, const struct producer_entry *entry, struct trim_rule rule)
{
    int64_t offset = producer_last_offset(entry);
    if (entry->transaction_offset >= 0 || producer_is_new(entry) || offset >= rule.spared_offset)
        return false;
    return state->minute - entry->used_minute > PRODUCER_RETRY_MINUTES || offset < rule.forgotten_offset ||
           (entry->is_replayed && offset < rule.replayed_offset && entry->used_ms < rule.replayed_ms);
}

static void trim_entries(struct producer_state *state, struct trim_rule rule)
{
    for (size_t i = 0; i < state->entries.capacity;) {
        struct producer_entry *entry = state->entries.entries[i].value;
        if (entry != NULL && trim_forgets(state, entry, rule))
            producer_remove(state, entry); /* may shift a later entry into this slot */
        else
            i++;
    }
    producer_state_shrink(state);
}

void producer_state_trim_idle(struct producer_state *state, int64_t now_ms, int64_t spared_offset)
{
    producer_txn_trim(state);
    trim_entries(state, (struct trim_rule){.spared_offset = spared_offset,
                                           .forgotten_offset = INT64_MIN,
                                           .replayed_offset = trim_find_offset(&state->entries, state->entries.count),
                                           .replayed_ms = now_ms - TRIM_RETRY_MS});
}

void producer_state_trim_oldest(struct producer_state *state, size_t count, int64_t spared_offset)
{
    trim_entries(state, (struct trim_rule){.spared_offset = spared_offset,
                                           .forgotten_offset = trim_find_offset(&state->entries, count),
                                           .replayed_offset = INT64_MIN});
}

void producer_state_keep_at_most(struct producer_state *state, size_t *limit)
{
    if (state->entries.count <= *limit)
        return;
    producer_state_trim_oldest(state, state->entries.count - *limit / 4 * 3, INT64_MAX);
    if (state->entries.count > *limit / 8 * 7) /* because of open transactions: the next batch must not trim again */
        *limit = state->entries.count / 7 * 8;
}
