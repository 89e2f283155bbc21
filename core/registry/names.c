#include "core/registry/names.h"

#include "core/wire/text.h"

/* A node of an AA tree (Andersson, 1993). */
struct schema_entry {
    struct schema_entry *left, *right;
    struct slice key;
    const void *value;
    int level;
};

void schema_fail(struct schema_names *names, const char *why, struct slice name)
{
    char quotable[128];
    if (names->why != NULL)
        return;
    if (!slice_is_null(name))
        names->why = arena_printf(names->arena, "%s \"%s\"", why, text_quotable(name, quotable, sizeof quotable));
    if (names->why == NULL)
        names->why = why;
}

void schema_fault(struct schema_names *names, const char *why, struct slice scope, struct slice name)
{
    struct schema_faults *faults = names->tolerated;
    const char *key =
        faults == NULL ? NULL : arena_printf(names->arena, "%s %.*s %.*s", why, SLICE_ARG(scope), SLICE_ARG(name));
    if (key != NULL && faults->is_collecting)
        schema_table_add(names, &faults->_found, slice_from_string(key), key);
    else if (key == NULL || schema_table_find(&faults->_found, slice_from_string(key)) == NULL)
        schema_fail(names, why, name);
}

bool schema_step(struct schema_names *names, size_t steps)
{
    names->steps += steps;
    if (names->steps > SCHEMA_STEPS_MAX)
        schema_fail(names, "it is too complex", SLICE_NULL);
    return names->why == NULL;
}

void *schema_alloc(struct schema_names *names, size_t count, size_t size)
{
    void *memory = arena_alloc_array(names->arena, count, size);
    if (memory == NULL)
        schema_fail(names, "it needs too much memory", SLICE_NULL);
    return memory;
}

/* Null: it is too long. */
static struct slice schema_join(struct slice scope, struct slice name, uint8_t out[SCHEMA_NAME_MAX])
{
    size_t prefix = scope.length > 0 ? scope.length + 1 : 0;
    if (prefix + name.length > SCHEMA_NAME_MAX)
        return SLICE_NULL;
    if (prefix > 0) {
        memcpy(out, scope.data, scope.length);
        out[scope.length] = '.';
    }
    if (name.length > 0)
        memcpy(out + prefix, name.data, name.length);
    return slice_of(out, prefix + name.length);
}

struct slice schema_qualify(struct schema_names *names, struct slice scope, struct slice name)
{
    uint8_t scratch[SCHEMA_NAME_MAX];
    struct slice joined = schema_join(scope, name, scratch);
    if (slice_is_null(joined))
        schema_fail(names, "a name is longer than 1024 bytes:", name);
    uint8_t *copy = names->why == NULL ? schema_alloc(names, joined.length, 1) : NULL;
    if (copy == NULL)
        return SLICE_LITERAL("");
    memcpy(copy, scratch, joined.length);
    return slice_of(copy, joined.length);
}

struct slice schema_scope_of(struct slice full_name)
{
    const uint8_t *dot = full_name.length == 0 ? NULL : memrchr(full_name.data, '.', full_name.length);
    return slice_of(full_name.data, dot == NULL ? 0 : (size_t)(dot - full_name.data));
}

void schema_define(struct schema_names *names, struct slice full_name, const void *type)
{
    schema_table_add(names, &names->_types, full_name, type);
}

const void *schema_find(const struct schema_names *names, struct slice scope, struct slice name)
{
    uint8_t scratch[SCHEMA_NAME_MAX];
    struct slice full_name = schema_join(scope, name, scratch);
    return slice_is_null(full_name) ? NULL : schema_table_find(&names->_types, full_name);
}

static struct schema_entry *schema_table_insert(struct schema_entry *root, struct schema_entry *entry)
{
    if (root == NULL)
        return entry;
    struct schema_entry **side = slice_compare(entry->key, root->key) < 0 ? &root->left : &root->right;
    *side = schema_table_insert(*side, entry);
    struct schema_entry *left = root->left;
    if (left != NULL && left->level == root->level) {
        root->left = left->right;
        left->right = root;
        root = left;
    }
    struct schema_entry *right = root->right;
    if (right == NULL || right->right == NULL || right->right->level != root->level)
        return root;
    root->right = right->left;
    right->left = root;
    right->level++;
    return right;
}

bool schema_table_add(struct schema_names *names, struct schema_table *table, struct slice key, const void *value)
{
    struct schema_entry *entry = schema_table_find(table, key) != NULL ? NULL : schema_alloc(names, 1, sizeof *entry);
    if (entry == NULL)
        return false;
    *entry = (struct schema_entry){.key = key, .value = value};
    table->_root = schema_table_insert(table->_root, entry);
    return true;
}

void *schema_table_find(const struct schema_table *table, struct slice key)
{
    for (const struct schema_entry *at = table->_root; at != NULL;) {
        int order = slice_compare(key, at->key);
        if (order == 0)
            return (void *)at->value;
        at = order < 0 ? at->left : at->right;
    }
    return NULL;
}
