/* core/registry/names.h -- the named types of one schema and of the schemas that it refers to, and its first error.
 *
 * Pure; any core. Memory: everything is in the arena, including the copies of all text.
 */
#ifndef RINGMAIN_CORE_REGISTRY_NAMES_H
#define RINGMAIN_CORE_REGISTRY_NAMES_H

#include "io/base/arena.h"
#include "io/base/bytes.h"

enum { SCHEMA_DEPTH_MAX = 100, SCHEMA_NAME_MAX = 1024, SCHEMA_STEPS_MAX = 20000000 };

/* A map in an arena. Clients choose the keys and there is no secret hash seed, so it is a balanced tree. */
struct schema_table {
    struct schema_entry *_root;
};

/* The faults of an earlier version, which a strict parse of the next one tolerates. Both use the same arena. */
struct schema_faults {
    bool is_collecting;
    struct schema_table _found;
};

struct schema_names {
    struct arena *arena;
    const char *why;                 /* the first error; NULL: none */
    size_t steps;                    /* counted by schema_step */
    struct schema_faults *tolerated; /* NULL: none */
    struct schema_table _types;
};

/* Records an error, followed by the name if that is not null. */
void schema_fail(struct schema_names *names, const char *why, struct slice name);
/* The same for a fault that may be tolerated. The scope tells equal names apart, and may be null. */
void schema_fault(struct schema_names *names, const char *why, struct slice scope, struct slice name);
/* Counts work, in units of about one visited type or compared name. False: there is an error, or too much work. */
bool schema_step(struct schema_names *names, size_t steps);
/* Zeroed. NULL, with an error: the arena is full. */
void *schema_alloc(struct schema_names *names, size_t count, size_t size) MUST_CHECK;
/* A copy of "scope.name", or of the name alone if the scope is empty. Empty after an error. */
struct slice schema_qualify(struct schema_names *names, struct slice scope, struct slice name);
/* What precedes the last dot; empty if there is none. */
struct slice schema_scope_of(struct slice full_name);
/* full_name must be in the arena. If it is defined already, the first definition stays. */
void schema_define(struct schema_names *names, struct slice full_name, const void *type);
const void *schema_find(const struct schema_names *names, struct slice scope, struct slice name); /* NULL: none */

/* The key is not copied. False: it is in the table already and keeps its value, or there is an error. */
bool schema_table_add(struct schema_names *names, struct schema_table *table, struct slice key, const void *value);
void *schema_table_find(const struct schema_table *table, struct slice key); /* NULL: none */

#endif
