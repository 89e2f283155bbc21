/* The entries of a share coordinator, and the records that they are written as and replayed from. */
#include "core/share/state_internal.h"

enum { KEY_SNAPSHOT = 0, KEY_UPDATE = 1, SCRATCH_BYTES = 64 << 20 };

void share_state_init(struct share_state *state, struct mem *mem, uint64_t seed)
{
    *state = (struct share_state){.mem = mem, ._seed = seed, ._unknown_offset = INT64_MAX};
    list_init(&state->appends);
    list_init(&state->completed);
    list_init(&state->_by_snapshot);
    map_init(&state->_by_key, mem);
    arena_init(&state->_scratch, mem, SCRATCH_BYTES);
}

static void entry_free_batches(struct share_state *state, struct share_entry *entry)
{
    struct share_batches batches = share_entry_batches(entry);
    mem_free(state->mem, batches.items, (size_t)batches.count * sizeof *batches.items);
    entry->value.state_batches.items = NULL;
    entry->value.state_batches.count = 0;
}

static void entry_free(struct share_state *state, struct share_entry *entry)
{
    entry_free_batches(state, entry);
    mem_free(state->mem, entry, sizeof *entry + entry->key.group_id.length);
}

void share_state_fini(struct share_state *state)
{
    MAP_EACH (i, &state->_by_key)
        entry_free(state, state->_by_key.entries[i].value);
    map_fini(&state->_by_key);
    arena_fini(&state->_scratch);
}

/* ---- entries ----------------------------------------------------------------------------------------------------- */

static bool entry_has_key(const void *entry, const void *key)
{
    return share_key_equal(&((const struct share_entry *)entry)->key, key);
}

struct share_entry *share_entry_find(const struct share_state *state, const struct share_key *key)
{
    return map_find(&state->_by_key, share_key_hash(key, state->_seed), entry_has_key, key);
}

struct share_entry *share_entry_add(struct share_state *state, const struct share_key *key)
{
    struct share_entry *entry = mem_alloc_zero(state->mem, sizeof *entry + key->group_id.length);
    if (entry == NULL)
        return NULL;
    memcpy(entry->group_id, key->group_id.data, key->group_id.length);
    entry->key = *key;
    entry->key.group_id.data = entry->group_id;
    list_init(&entry->waiting);
    list_init(&entry->link);
    if (map_put(&state->_by_key, share_key_hash(key, state->_seed), entry))
        return entry;
    entry_free(state, entry);
    return NULL;
}

void share_entry_free_if_unused(struct share_state *state, struct share_entry *entry)
{
    if (entry->is_stored || entry->is_busy)
        return;
    ASSERT(list_empty(&entry->waiting));
    map_remove(&state->_by_key, share_key_hash(&entry->key, state->_seed), entry_has_key, &entry->key);
    entry_free(state, entry);
}

/* A write carries the start offset from before its acknowledgements, so the first batches may be finished. */
static int64_t entry_first_unfinished(const struct share_entry *entry)
{
    struct share_batches batches = share_entry_batches(entry);
    int64_t offset = entry->value.start_offset;
    for (int32_t i = 0; i < batches.count && batches.items[i].first_offset <= offset; i++) {
        if (batches.items[i].delivery_state != SHARE_ACKNOWLEDGED && batches.items[i].delivery_state != SHARE_ARCHIVED)
            break;
        offset = batches.items[i].last_offset + 1;
    }
    return offset;
}

void share_state_list_starts(const struct share_state *state, struct share_start_lister *lister)
{
    MAP_EACH (i, &state->_by_key) {
        const struct share_entry *entry = state->_by_key.entries[i].value;
        if (entry->is_stored && entry->value.start_offset >= 0)
            lister->found(lister, &entry->key, entry_first_unfinished(entry));
    }
}

/* ---- writing ----------------------------------------------------------------------------------------------------- */

static struct share_append *append_new(struct share_state *state, struct share_entry *entry)
{
    struct share_append *append = MEM_NEW(state->mem, struct share_append);
    if (append == NULL)
        return NULL;
    append->base = (struct machine_append){.records = &append->record, .timestamp_ms = state->_wall_ms};
    append->entry = entry;
    wire_writer_init(&append->bytes, state->mem);
    return append;
}

void share_append_free(struct share_state *state, struct share_append *append)
{
    wire_writer_fini(&append->bytes);
    MEM_DELETE(state->mem, append);
}

static struct share_append *append_queue(struct share_state *state, struct share_append *append)
{
    ASSERT(!append->entry->is_busy);
    append->entry->is_busy = true;
    list_push_back(&state->appends, &append->base.link);
    return append;
}

static struct share_append *append_record(struct share_state *state, struct share_entry *entry, int16_t type,
                                          const struct wire_schema *schema, const void *value)
{
    struct share_append *append = append_new(state, entry);
    if (append == NULL)
        return NULL;
    struct wire_writer *bytes = &append->bytes;
    struct share_snapshot_key key = {
        .group_id = entry->key.group_id, .topic_id = entry->key.topic_id, .partition = entry->key.partition};
    wire_put_i16(bytes, type);
    enum err err = wire_encode(&share_snapshot_key_schema, 0, &key, bytes); /* both types have the same fields */
    size_t key_length = bytes->length;
    if (err == ERR_OK && value != NULL) {
        wire_put_i16(bytes, 0);
        err = wire_encode(schema, 0, value, bytes);
    }
    if (err != ERR_OK || bytes->failed) {
        share_append_free(state, append);
        return NULL;
    }
    append->record.key = slice_of(bytes->data, key_length);
    append->record.value = value == NULL ? SLICE_NULL : slice_of(bytes->data + key_length, bytes->length - key_length);
    append->base.count = 1;
    return append_queue(state, append);
}

struct share_append *share_append_snapshot(struct share_state *state, struct share_entry *entry,
                                           const struct share_snapshot_value *value)
{
    return append_record(state, entry, KEY_SNAPSHOT, &share_snapshot_value_schema, value);
}

struct share_append *share_append_update(struct share_state *state, struct share_entry *entry,
                                         const struct share_update_value *value)
{
    return append_record(state, entry, KEY_UPDATE, &share_update_value_schema, value);
}

struct share_append *share_append_fence(struct share_state *state, struct share_entry *entry)
{
    struct share_append *append = append_new(state, entry);
    if (append == NULL)
        return NULL;
    append->base.asks_replicas = true;
    return append_queue(state, append);
}

int32_t share_entry_estimate_epoch(const struct share_state *state, const struct share_entry *entry)
{
    const struct image_topic *topic = image_topic_by_id(state->image, entry->key.topic_id);
    if (topic == NULL || entry->key.partition < 0 || entry->key.partition >= topic->partition_count)
        return 0;
    return -1 - MAX(topic->partitions[entry->key.partition].leader_epoch, entry->value.leader_epoch);
}

/* ---- replaying --------------------------------------------------------------------------------------------------- */

/* A key or a value, behind its type or version. */
static enum err replay_decode(struct share_state *state, const struct wire_schema *schema, struct slice bytes, void *to)
{
    size_t consumed;
    if (bytes.length < 2)
        return ERR_CORRUPT;
    enum err err = wire_decode(schema, 0, slice_of(bytes.data + 2, bytes.length - 2), &state->_scratch, to, &consumed);
    return err == ERR_OK || err == ERR_NO_MEMORY ? err : ERR_CORRUPT;
}

/* Gives the entry `value`, with the batches of `value` combined with `more`. */
static enum err replay_store(struct share_state *state, struct share_entry *entry, struct share_snapshot_value value,
                             struct share_batches more)
{
    struct share_batches batches = {value.state_batches.items, value.state_batches.count};
    if (!share_batches_are_valid(batches) || !share_batches_are_valid(more))
        return ERR_CORRUPT;
    if (!share_batches_combine(&state->_scratch, batches, more, value.start_offset, &batches))
        return ERR_NO_MEMORY;
    size_t bytes = (size_t)batches.count * sizeof *batches.items;
    value.state_batches.count = batches.count;
    value.state_batches.items = NULL;
    if (bytes > 0) {
        value.state_batches.items = mem_alloc(state->mem, bytes);
        if (value.state_batches.items == NULL)
            return ERR_NO_MEMORY;
        memcpy(value.state_batches.items, batches.items, bytes);
    }
    if (entry->is_stored && entry->value.leader_epoch > value.leader_epoch)
        value.leader_epoch = entry->value.leader_epoch;
    entry_free_batches(state, entry);
    entry->value = value;
    if (value.ringmain_epoch_limit == 0 && (value.start_offset > 0 || batches.count > 0)) /* of Kafka, or of 0.4 */
        entry->value.ringmain_epoch_limit = share_entry_estimate_epoch(state, entry);
    return ERR_OK;
}

static void replay_note_snapshot(struct share_state *state, struct share_entry *entry, int64_t offset)
{
    entry->is_stored = true;
    entry->snapshot_offset = offset;
    entry->update_count = 0;
    list_remove(&entry->link);
    list_push_back(&state->_by_snapshot, &entry->link);
}

static enum err replay_snapshot(struct share_state *state, struct share_entry *entry,
                                const struct machine_replay *record)
{
    struct share_snapshot_value value;
    enum err err = replay_decode(state, &share_snapshot_value_schema, record->value, &value);
    if (err == ERR_OK)
        err = replay_store(state, entry, value, (struct share_batches){0});
    if (err == ERR_OK)
        replay_note_snapshot(state, entry, record->offset);
    return err;
}

static enum err replay_update(struct share_state *state, struct share_entry *entry, const struct machine_replay *record)
{
    struct share_update_value update;
    enum err err = replay_decode(state, &share_update_value_schema, record->value, &update);
    if (err != ERR_OK)
        return err;
    struct share_snapshot_value value = entry->value;
    if (update.start_offset != -1 || !entry->is_stored)
        value.start_offset = update.start_offset;
    value.leader_epoch = update.leader_epoch;
    value.delivery_complete_count = update.delivery_complete_count;
    value.ringmain_epoch_limit = update.ringmain_epoch_limit;
    err = replay_store(state, entry, value,
                       (struct share_batches){update.state_batches.items, update.state_batches.count});
    if (err != ERR_OK)
        return err;
    if (!entry->is_stored) /* its snapshot was pruned, so a newer one follows */
        replay_note_snapshot(state, entry, record->offset);
    entry->update_count++;
    return ERR_OK;
}

static void replay_tombstone(struct share_state *state, struct share_entry *entry)
{
    entry_free_batches(state, entry);
    entry->value = (struct share_snapshot_value){0};
    entry->is_stored = false;
    list_remove(&entry->link);
}

enum err share_state_replay(struct share_state *state, const struct machine_replay *record)
{
    struct share_snapshot_key stored;
    state->_end_offset = record->offset + 1;
    if (record->key.length < 2)
        return ERR_CORRUPT;
    int16_t type = get_i16(record->key.data);
    if (type != KEY_SNAPSHOT && type != KEY_UPDATE) {
        if (record->offset < state->_unknown_offset)
            state->_unknown_offset = record->offset;
        return ERR_NOT_FOUND;
    }
    if (record->value.length >= 2 && get_i16(record->value.data) > 0)
        return ERR_UNSUPPORTED;
    arena_reset(&state->_scratch);
    enum err err = replay_decode(state, &share_snapshot_key_schema, record->key, &stored);
    if (err != ERR_OK)
        return err;
    struct share_key key = {stored.group_id, stored.topic_id, stored.partition};
    struct share_entry *entry = share_entry_find(state, &key);
    if (entry == NULL && (entry = share_entry_add(state, &key)) == NULL)
        return ERR_NO_MEMORY;
    if (type == KEY_UPDATE)
        err = replay_update(state, entry, record);
    else if (slice_is_null(record->value))
        replay_tombstone(state, entry);
    else
        err = replay_snapshot(state, entry, record);
    share_entry_free_if_unused(state, entry);
    return err;
}

void share_state_check(const struct share_state *state)
{
    int64_t offset = INT64_MIN;
    LIST_EACH_ENTRY (const struct share_entry, entry, &state->_by_snapshot, link) {
        ASSERT(entry->is_stored && entry->snapshot_offset >= offset); /* the log is deleted below the first one */
        ASSERT(entry->is_busy || list_empty(&entry->waiting));
        offset = entry->snapshot_offset;
    }
}
