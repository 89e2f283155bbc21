/* The live records of a modern group, by kind and name. */
#include "core/group/internal.h"

struct modern_stored *modern_stored_new(struct mem *mem, const struct modern_record *record)
{
    struct slice name = record->name, value = record->value;
    struct modern_stored *stored = mem_alloc(mem, sizeof *stored + name.length + value.length);
    if (stored == NULL)
        return NULL;
    *stored = (struct modern_stored){.value_length = (uint32_t)value.length,
                                     .name_length = (int16_t)(slice_is_null(name) ? -1 : (int)name.length),
                                     .kind = (uint8_t)record->kind,
                                     .reference_count = 1};
    if (name.length > 0)
        memcpy(stored->bytes, name.data, name.length);
    memcpy(stored->bytes + name.length, value.data, value.length);
    return stored;
}

bool modern_stored_retain(struct modern_stored *stored)
{
    if (stored->reference_count == UINT8_MAX)
        return false;
    stored->reference_count++;
    return true;
}

void modern_stored_release(struct mem *mem, struct modern_stored *stored)
{
    if (stored != NULL && --stored->reference_count == 0)
        mem_free(mem, stored, sizeof *stored + modern_stored_record(stored).name.length + stored->value_length);
}

static bool modern_stored_has_key(const void *stored, const void *key)
{
    const struct modern_record *wanted = key;
    struct modern_record record = modern_stored_record(stored);
    return record.kind == wanted->kind && slice_compare(record.name, wanted->name) == 0;
}

static uint64_t modern_stored_hash(const struct group *group, const struct modern_record *key)
{
    uint64_t seed = group->machine->seed + key->kind;
    return key->name.length == 0 ? hash_u64(key->kind, seed) : hash_bytes(key->name.data, key->name.length, seed);
}

struct modern_stored *modern_stored_find(const struct modern_group *group, enum modern_kind kind, struct slice name)
{
    struct modern_record key = {.kind = kind, .name = name};
    return map_find(&group->_group->log->records, modern_stored_hash(group->_group, &key), modern_stored_has_key, &key);
}

struct slice modern_value(const struct modern_group *group, enum modern_kind kind, struct slice name)
{
    const struct modern_stored *stored = modern_stored_find(group, kind, name);
    return stored == NULL ? SLICE_NULL : modern_stored_record(stored).value;
}

enum err modern_stored_apply(struct group *group, const struct modern_record *record, struct modern_stored **replaced)
{
    struct map *records = &group->log->records;
    struct modern_stored *stored = slice_is_null(record->value) ? NULL : modern_stored_new(records->mem, record);
    uint64_t hash = modern_stored_hash(group, record);
    *replaced = NULL;
    if (stored == NULL && !slice_is_null(record->value))
        return ERR_NO_MEMORY;
    struct modern_stored *before = map_remove(records, hash, modern_stored_has_key, record);
    if (stored != NULL && !map_put(records, hash, stored)) {
        ASSERT(before == NULL); /* only an additional record makes the map grow */
        modern_stored_release(records->mem, stored);
        return ERR_NO_MEMORY;
    }
    struct modern_record kept = stored == NULL ? *record : modern_stored_record(stored);
    enum err err = modern_apply(group->modern, &kept, before == NULL);
    if (err == ERR_OK)
        *replaced = before;
    else
        modern_stored_restore(group, record, before);
    return err;
}

void modern_stored_restore(struct group *group, const struct modern_record *key, struct modern_stored *replaced)
{
    struct map *records = &group->log->records;
    uint64_t hash = modern_stored_hash(group, key);
    modern_stored_release(records->mem, map_remove(records, hash, modern_stored_has_key, key));
    if (replaced != NULL && !map_put(records, hash, replaced))
        UNREACHABLE(); /* the map has held it before */
}
