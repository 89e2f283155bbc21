#include "io/real/mem_real.h"

#include "io/real/host/affinity.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#ifndef RINGMAIN_SANITIZER
#include <jemalloc/jemalloc.h>
#endif

/* The sizes of the arenas and responses of requests with many partitions, in four classes for each doubling. */
enum { SPARE_MIN_BYTES = 1 << 10, SPARE_MAX_BYTES = 64 << 10, SPARE_CLASSES = 25 };

struct mem_real {
    struct mem mem;
    unsigned arena;
    unsigned tcache; /* explicit, since a mem moves from the thread that set it up to the shard's */
    int node;
    size_t peak_bytes, unused_max_bytes; /* the peak is since the last trim */
#ifndef RINGMAIN_SANITIZER
    extent_hooks_t hooks, *default_hooks; /* if it has a node */
    void *spares[SPARE_CLASSES][2];       /* freed blocks, the newer one first */
#endif
};

#ifdef RINGMAIN_SANITIZER

static void *real_alloc(struct mem *mem, size_t size, size_t align)
{
    return aligned_alloc(align, (size + align - 1) / align * align);
}

static void real_free(struct mem *mem, void *block, size_t size)
{
    free(block);
}
static bool arena_open(struct mem_real *real)
{
    return true;
}
static void arena_close(struct mem_real *real)
{
}
static void arena_trim(struct mem_real *real)
{
}
void mem_real_keep_large_blocks(struct mem *mem)
{
}

#else

/* With an explicit arena and tcache, jemalloc never takes its fast path, which cost keyed records 3 % of their time.
 * Rounds the size up to its class, as jemalloc does. NULL: blocks of that size are not kept. */
static void **real_spares(struct mem_real *real, size_t *size)
{
    enum { UNIT_BYTES = SPARE_MIN_BYTES / 4 };
    if (*size < SPARE_MIN_BYTES || *size > SPARE_MAX_BYTES)
        return NULL;
    size_t doublings = (size_t)(63 - __builtin_clzll(*size / SPARE_MIN_BYTES));
    size_t steps = ((*size - 1) / UNIT_BYTES >> doublings) + 1; /* 4 to 8 */
    *size = steps * UNIT_BYTES << doublings;
    return real->spares[doublings * 4 + steps - 4];
}

static void real_free_spares(struct mem_real *real)
{
    for (int i = 0; i < SPARE_CLASSES; i++)
        for (int k = 0; k < 2 && real->spares[i][k] != NULL; k++) {
            dallocx(real->spares[i][k], MALLOCX_TCACHE(real->tcache));
            real->spares[i][k] = NULL;
        }
}

static void *real_alloc(struct mem *mem, size_t size, size_t align)
{
    struct mem_real *real = CONTAINER_OF(mem, struct mem_real, mem);
    real->peak_bytes = MAX(real->peak_bytes, mem->used + size);
    void **spares = real_spares(real, &size);
    void *block = spares == NULL ? NULL : spares[0];
    if (block == NULL || ((uintptr_t)block & (align - 1)) != 0)
        return mallocx(size, MALLOCX_ALIGN(align) | MALLOCX_ARENA(real->arena) | MALLOCX_TCACHE(real->tcache));
    spares[0] = spares[1];
    spares[1] = NULL;
    return block;
}

static void real_free(struct mem *mem, void *block, size_t size)
{
    struct mem_real *real = CONTAINER_OF(mem, struct mem_real, mem);
    void **spares = real_spares(real, &size);
    if (spares == NULL || spares[1] != NULL || sallocx(block, 0) != size) { /* its alignment may have enlarged it */
        dallocx(block, MALLOCX_TCACHE(real->tcache));
    } else {
        spares[1] = spares[0];
        spares[0] = block;
    }
    if (UNLIKELY(real->peak_bytes - mem->used > real->unused_max_bytes))
        mem_real_trim(mem);
}

/* The policy belongs to the pages, so it does not matter which thread touches them first. */
static void *arena_map_on_node(extent_hooks_t *hooks, void *address, size_t size, size_t alignment, bool *zero,
                               bool *commit, unsigned arena)
{
    struct mem_real *real = CONTAINER_OF(hooks, struct mem_real, hooks);
    void *pages = real->default_hooks->alloc(real->default_hooks, address, size, alignment, zero, commit, arena);
    if (pages != NULL)
        affinity_prefer_node_for(pages, size, real->node);
    return pages;
}

/* jemalloc commits pages by mapping them anew, which drops their policy. */
static bool arena_commit_on_node(extent_hooks_t *hooks, void *address, size_t size, size_t offset, size_t length,
                                 unsigned arena)
{
    struct mem_real *real = CONTAINER_OF(hooks, struct mem_real, hooks);
    bool has_failed = real->default_hooks->commit(real->default_hooks, address, size, offset, length, arena);
    if (!has_failed)
        affinity_prefer_node_for((char *)address + offset, length, real->node);
    return has_failed;
}

static bool arena_open(struct mem_real *real)
{
    extent_hooks_t *hooks = NULL;
    size_t size = sizeof(real->default_hooks);
    if (real->node != NUMA_NODE_NONE && affinity_why_no_memory_policy() == NULL &&
        mallctl("arena.0.extent_hooks", &real->default_hooks, &size, NULL, 0) == 0) {
        real->hooks = *real->default_hooks;
        real->hooks.alloc = arena_map_on_node;
        real->hooks.commit = arena_commit_on_node;
        hooks = &real->hooks;
    }
    size = sizeof(real->arena);
    if (mallctl("arenas.create", &real->arena, &size, hooks == NULL ? NULL : &hooks, hooks == NULL ? 0 : sizeof(hooks)))
        return false;
    size = sizeof(real->tcache);
    return mallctl("tcache.create", &real->tcache, &size, NULL, 0) == 0;
}

static void arena_close(struct mem_real *real)
{
    char name[64];
    real_free_spares(real);
    mallctl("tcache.destroy", NULL, NULL, &real->tcache, sizeof(real->tcache));
    snprintf(name, sizeof(name), "arena.%u.destroy", real->arena);
    mallctl(name, NULL, NULL, NULL, 0);
}

static void arena_trim(struct mem_real *real)
{
    char name[64];
    real_free_spares(real);
    mallctl("tcache.flush", NULL, NULL, &real->tcache, sizeof(real->tcache));
    snprintf(name, sizeof(name), "arena.%u.purge", real->arena);
    mallctl(name, NULL, NULL, NULL, 0);
}

void mem_real_keep_large_blocks(struct mem *mem)
{
    char name[64];
    size_t threshold = SIZE_MAX;
    snprintf(name, sizeof(name), "arena.%u.oversize_threshold", CONTAINER_OF(mem, struct mem_real, mem)->arena);
    mallctl(name, NULL, NULL, &threshold, sizeof(threshold)); /* without this control, the process is only slower */
}

#endif

struct mem *mem_real_open(size_t limit)
{
    return mem_real_open_on(limit, NUMA_NODE_NONE);
}

struct mem *mem_real_open_on(size_t limit, int node)
{
    struct mem_real *real = calloc(1, sizeof(*real));
    if (real == NULL)
        return NULL;
    real->node = node;
    real->unused_max_bytes = SIZE_MAX;
    if (!arena_open(real)) {
        free(real);
        return NULL;
    }
    real->mem = (struct mem){.alloc = real_alloc, .free = real_free, .limit = limit};
    return &real->mem;
}

void mem_real_close(struct mem *mem)
{
    struct mem_real *real = CONTAINER_OF(mem, struct mem_real, mem);
    arena_close(real);
    free(real);
}

void mem_real_trim(struct mem *mem)
{
    struct mem_real *real = CONTAINER_OF(mem, struct mem_real, mem);
    arena_trim(real);
    real->peak_bytes = mem->used;
}

void mem_real_limit_unused(struct mem *mem, size_t bytes)
{
    CONTAINER_OF(mem, struct mem_real, mem)->unused_max_bytes = bytes;
}
