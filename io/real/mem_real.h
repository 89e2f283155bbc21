/* io/real/mem_real.h -- a shard's memory on the real machine: a jemalloc arena of its own under a budget. Sanitizer
 * builds use the C heap instead, so that every block is watched. A mem is used by one thread at a time; free gives
 * everything of the arena back, blocks that are still handed out included (not in sanitizer builds: those report them).
 */
#ifndef RINGMAIN_IO_REAL_MEM_REAL_H
#define RINGMAIN_IO_REAL_MEM_REAL_H

#include "io/base/mem.h"

struct mem *mem_real_open(size_t limit) MUST_CHECK; /* NULL: the machine has no memory left */
struct mem *mem_real_open_on(size_t limit, int node) MUST_CHECK; /* its pages prefer that NUMA node (affinity.h) */
void mem_real_close(struct mem *mem);
void mem_real_trim(struct mem *mem); /* gives what is free back to the machine, at once */
/* It is also trimmed whenever its use has fallen by more than this. The allocator alone keeps pages for ten seconds. */
void mem_real_limit_unused(struct mem *mem, size_t bytes);
/* For a flow of large buffers. Otherwise jemalloc returns 8 MiB of adjacent free blocks to the kernel at once. */
void mem_real_keep_large_blocks(struct mem *mem);

#endif
