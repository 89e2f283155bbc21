/* io/base/array.h -- arrays that grow inside an arena, and the most common one: a list of strings.
 *
 * An array is a pointer and a count, both zero at first. Appending may move it.
 * Errors: without memory nothing is appended, and the arena's `failed` is set. */
#ifndef RINGMAIN_IO_BASE_ARRAY_H
#define RINGMAIN_IO_BASE_ARRAY_H

#include "io/base/arena.h"

/* Copies `item` behind the last element. Returns the array, which may have moved. */
void *array_append(struct arena *arena, void *items, int *count, const void *item, size_t size) MUST_CHECK;
#define ARRAY_APPEND(arena, items, count, item) ((items) = array_append(arena, items, &(count), item, sizeof *(items)))

struct names {
    const char **items;
    int count;
};

void names_add(struct names *names, struct arena *arena, const char *name);
void names_add_once(struct names *names, struct arena *arena, const char *name);
bool names_contain(const struct names *names, const char *name);
/* The non-empty pieces of `text` between any of the separators. NULL has none. */
struct names names_split(struct arena *arena, const char *text, const char *separators);
const char *names_join(const struct names *names, struct arena *arena, const char *separator); /* "" without memory */

#endif
