#include "core/group/modern.h"

#include "core/group/internal.h"

/* A key is: its kind (int16), the group id (int16 length, bytes) and, for some kinds, a second string. */
enum { MODERN_ID_POS = 4 };

enum modern_role {
    MODERN_GROUP,      /* the group exists as long as this record does */
    MODERN_GROUP_PART, /* one for each group */
    MODERN_MEMBER,     /* one for each member */
    MODERN_ITEM,       /* any number for each group */
};

/* In the order in which Kafka writes, and its replay expects, the tombstones of a group. */
static const struct modern_kind {
    int16_t key;
    enum group_type type;
    enum modern_role role;
} modern_kinds[] = {
    {8, GROUP_TYPE_CONSUMER, MODERN_ITEM},       /* a member's current assignment */
    {7, GROUP_TYPE_CONSUMER, MODERN_ITEM},       /* a member's target assignment */
    {6, GROUP_TYPE_CONSUMER, MODERN_GROUP_PART}, /* the target assignment's epoch */
    {5, GROUP_TYPE_CONSUMER, MODERN_MEMBER},
    {16, GROUP_TYPE_CONSUMER, MODERN_ITEM},      /* a resolved regular expression */
    {4, GROUP_TYPE_CONSUMER, MODERN_GROUP_PART}, /* partition metadata */
    {3, GROUP_TYPE_CONSUMER, MODERN_GROUP},
    {22, GROUP_TYPE_STREAMS, MODERN_ITEM},
    {21, GROUP_TYPE_STREAMS, MODERN_ITEM},
    {20, GROUP_TYPE_STREAMS, MODERN_GROUP_PART},
    {19, GROUP_TYPE_STREAMS, MODERN_MEMBER},
    {17, GROUP_TYPE_STREAMS, MODERN_GROUP},
    {23, GROUP_TYPE_STREAMS, MODERN_GROUP_PART}, /* the topology */
    {10, GROUP_TYPE_SHARE, MODERN_MEMBER},
    {11, GROUP_TYPE_SHARE, MODERN_GROUP},
    {12, GROUP_TYPE_SHARE, MODERN_GROUP_PART},
    {13, GROUP_TYPE_SHARE, MODERN_ITEM},
    {14, GROUP_TYPE_SHARE, MODERN_ITEM},
    {15, GROUP_TYPE_SHARE, MODERN_GROUP_PART},
};

struct modern_key {
    struct list link;
    const struct modern_kind *kind;
    size_t length;
    uint8_t bytes[];
};

struct modern_group {
    struct slice id;      /* owned */
    enum group_type type; /* CLASSIC: its keys are left over from an earlier group of this id */
    struct list keys;     /* struct modern_key; never empty */
    struct map by_bytes;
};

/* ---- groups and their keys --------------------------------------------------------------------------------------- */

static uint64_t modern_hash(const struct group_machine *machine, struct slice bytes)
{
    return hash_bytes(bytes.data, bytes.length, machine->seed);
}

static bool modern_group_has_id(const void *group, const void *id)
{
    return slice_equal(((const struct modern_group *)group)->id, *(const struct slice *)id);
}

static bool modern_key_has_bytes(const void *value, const void *bytes)
{
    const struct modern_key *key = value;
    return slice_equal(slice_of(key->bytes, key->length), *(const struct slice *)bytes);
}

static struct modern_group *modern_find(const struct group_machine *machine, struct slice id)
{
    return machine->modern.count == 0 ? NULL
                                      : map_find(&machine->modern, modern_hash(machine, id), modern_group_has_id, &id);
}

static void modern_free(struct mem *mem, struct modern_group *group)
{
    LIST_EACH(link, &group->keys)
    {
        struct modern_key *key = CONTAINER_OF(link, struct modern_key, link);
        mem_free(mem, key, sizeof *key + key->length);
    }
    map_fini(&group->by_bytes);
    group_disown(mem, &group->id);
    MEM_DELETE(mem, group);
}

void modern_forget(struct group_machine *machine, struct slice group_id)
{
    if (modern_find(machine, group_id) != NULL)
        modern_free(machine->mem,
                    map_remove(&machine->modern, modern_hash(machine, group_id), modern_group_has_id, &group_id));
}

void modern_fini(struct group_machine *machine)
{
    MAP_EACH(i, &machine->modern)
    {
        modern_free(machine->mem, machine->modern.entries[i].value);
    }
    map_fini(&machine->modern);
}

/* NULL: no memory. */
static struct modern_group *modern_create(struct group_machine *machine, struct slice id)
{
    struct modern_group *group = MEM_NEW(machine->mem, struct modern_group);
    if (group == NULL)
        return NULL;
    list_init(&group->keys);
    map_init(&group->by_bytes, machine->mem);
    if (group_own(machine->mem, id, &group->id) && map_put(&machine->modern, modern_hash(machine, id), group))
        return group;
    modern_free(machine->mem, group);
    return NULL;
}

/* ---- replay ------------------------------------------------------------------------------------------------------ */

static enum err modern_add_key(struct group_machine *machine, struct modern_group *group,
                               const struct modern_kind *kind, struct slice bytes)
{
    uint64_t hash = modern_hash(machine, bytes);
    group->type = kind->type;
    if (map_find(&group->by_bytes, hash, modern_key_has_bytes, &bytes) != NULL)
        return ERR_OK;
    struct modern_key *key = mem_alloc(machine->mem, sizeof *key + bytes.length);
    if (key == NULL)
        return ERR_NO_MEMORY;
    *key = (struct modern_key){.kind = kind, .length = bytes.length};
    memcpy(key->bytes, bytes.data, bytes.length);
    list_push_back(&group->keys, &key->link);
    return map_put(&group->by_bytes, hash, key) ? ERR_OK : ERR_NO_MEMORY;
}

static void modern_remove_key(struct group_machine *machine, struct modern_group *group, const struct modern_kind *kind,
                              struct slice bytes)
{
    struct modern_key *key = map_remove(&group->by_bytes, modern_hash(machine, bytes), modern_key_has_bytes, &bytes);
    if (key != NULL) {
        list_remove(&key->link);
        mem_free(machine->mem, key, sizeof *key + key->length);
    }
    if (kind->role == MODERN_GROUP && kind->type == group->type) {
        group->type = GROUP_TYPE_CLASSIC;
        group_remove_if_unused(machine, group->id);
    }
}

enum err modern_replay(struct group_machine *machine, const struct machine_replay *record)
{
    const struct modern_kind *kind = NULL;
    struct slice key = record->key;
    for (size_t i = 0; i < COUNT_OF(modern_kinds); i++)
        if (modern_kinds[i].key == get_i16(key.data))
            kind = &modern_kinds[i];
    if (kind == NULL)
        return ERR_OK;
    if (key.length < MODERN_ID_POS || get_i16(key.data + 2) < 0 || get_u16(key.data + 2) > key.length - MODERN_ID_POS)
        return ERR_CORRUPT;
    struct slice id = slice_of(key.data + MODERN_ID_POS, get_u16(key.data + 2));
    struct modern_group *group = modern_find(machine, id);
    enum err err = ERR_OK;
    if (!slice_is_null(record->value)) {
        group = group == NULL ? modern_create(machine, id) : group;
        err = group == NULL ? ERR_NO_MEMORY : modern_add_key(machine, group, kind, key);
    } else if (group != NULL) {
        modern_remove_key(machine, group, kind, key);
    }
    if (group != NULL && list_empty(&group->keys))
        modern_forget(machine, id);
    return err;
}

void modern_supersede(struct group_machine *machine, struct slice group_id)
{
    struct modern_group *group = modern_find(machine, group_id);
    if (group != NULL)
        group->type = GROUP_TYPE_CLASSIC;
}

/* ---- queries ----------------------------------------------------------------------------------------------------- */

enum group_type modern_type_of(const struct group_machine *machine, struct slice group_id)
{
    const struct modern_group *group = modern_find(machine, group_id);
    return group == NULL ? GROUP_TYPE_CLASSIC : group->type;
}

bool modern_has_members(const struct group_machine *machine, struct slice group_id)
{
    struct modern_group *group = modern_find(machine, group_id);
    if (group == NULL)
        return false;
    LIST_EACH(link, &group->keys)
    {
        const struct modern_kind *kind = CONTAINER_OF(link, struct modern_key, link)->kind;
        if (kind->role == MODERN_MEMBER && kind->type == group->type)
            return true;
    }
    return false;
}

struct group_census group_count_modern(const struct group_machine *machine)
{
    struct group_census census = {0};
    MAP_EACH(i, &machine->modern)
    {
        const struct modern_group *group = machine->modern.entries[i].value;
        census.counts[group->type]++;
        if (group->type != GROUP_TYPE_CLASSIC)
            group_printable_id(group->id, census.example);
    }
    return census;
}

/* ---- tombstones -------------------------------------------------------------------------------------------------- */

/* Kafka refuses a group's tombstone unless those of its parts precede it, so these are written also when the part has
 * no record. Their keys are the beginning of any other key of the group. */
static bool modern_store_kind(struct group_append *append, struct modern_group *group, const struct modern_kind *kind)
{
    LIST_EACH(link, &group->keys)
    {
        const struct modern_key *key = CONTAINER_OF(link, struct modern_key, link);
        bool is_once = kind->role == MODERN_GROUP || kind->role == MODERN_GROUP_PART;
        if (is_once && key->kind->type == kind->type)
            return group_store_raw_tombstone(append, kind->key, slice_of(key->bytes + 2, 2 + group->id.length));
        if (key->kind == kind &&
            !group_store_raw_tombstone(append, kind->key, slice_of(key->bytes + 2, key->length - 2)))
            return false;
    }
    return true;
}

/* Kafka fails to load a partition in which these tombstones follow a live classic record, as they would if an append
 * were repeated. A classic tombstone in front of them makes them valid after anything. */
bool modern_store_tombstones(struct group_append *append, struct slice group_id)
{
    struct modern_group *group = modern_find(append->machine, group_id);
    if (group == NULL)
        return true;
    if (!group_store_tombstone(append, group_id))
        return false;
    for (size_t i = 0; i < COUNT_OF(modern_kinds); i++)
        if (modern_kinds[i].type != GROUP_TYPE_SHARE && !modern_store_kind(append, group, &modern_kinds[i]))
            return false;
    return true;
}
