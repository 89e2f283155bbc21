/* core/share/state_internal.h -- what state.c (requests) and state_records.c (the log) share. */
#ifndef RINGMAIN_CORE_SHARE_STATE_INTERNAL_H
#define RINGMAIN_CORE_SHARE_STATE_INTERNAL_H

#include "core/share/state.h"
#include "core/share/state_batches.h"
#include "core/wire/schema/share/share_state_records.h"

struct share_entry {
    struct share_key key;
    struct share_snapshot_value value; /* the newest snapshot with its updates applied; owns its batches */
    int64_t snapshot_offset;
    int32_t update_count; /* since that snapshot */
    bool is_stored;       /* false: it exists only while a request is running */
    bool is_busy;         /* an append is in flight */
    struct list waiting;  /* requests behind that append */
    struct list link;     /* in _by_snapshot, if it is stored */
    uint8_t group_id[];
};

struct share_append {
    struct machine_append base;
    struct machine_record record;
    struct share_entry *entry;
    struct share_request *request; /* NULL: the machine's own */
    struct wire_writer bytes;
};

static inline struct share_batches share_entry_batches(const struct share_entry *entry)
{
    return (struct share_batches){entry->value.state_batches.items, entry->value.state_batches.count};
}

struct share_entry *share_entry_find(const struct share_state *state, const struct share_key *key);
struct share_entry *share_entry_add(struct share_state *state, const struct share_key *key); /* NULL: no memory */
void share_entry_free_if_unused(struct share_state *state, struct share_entry *entry);
/* The negative epoch_limit (state_request.h) of state that exists now; 0: the partition is unknown. */
int32_t share_entry_estimate_epoch(const struct share_state *state, const struct share_entry *entry);

/* Each queues an append and makes the entry busy. NULL: no memory. A snapshot without a value is a tombstone. */
struct share_append *share_append_snapshot(struct share_state *state, struct share_entry *entry,
                                           const struct share_snapshot_value *value);
struct share_append *share_append_update(struct share_state *state, struct share_entry *entry,
                                         const struct share_update_value *value);
struct share_append *share_append_fence(struct share_state *state, struct share_entry *entry);
void share_append_free(struct share_state *state, struct share_append *append);

#endif
