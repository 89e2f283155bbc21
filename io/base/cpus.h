/* io/base/cpus.h -- a set of CPUs, and the kernel's two notations for it: the list "0-3,8" and the hexadecimal mask
 * "00000001,0000010f" (cpuset(7), FORMATS). Pure. */
#ifndef RINGMAIN_IO_BASE_CPUS_H
#define RINGMAIN_IO_BASE_CPUS_H

#include <stdbool.h>
#include <stdint.h>

enum { CPUS_MAX = 1024, CPUS_TEXT_SIZE = 4096 }; /* CPU_SETSIZE; room for the longest list */

struct cpus {
    uint64_t words[CPUS_MAX / 64];
};

void cpus_add(struct cpus *cpus, int cpu);
bool cpus_contain(const struct cpus *cpus, int cpu);
int cpus_count(const struct cpus *cpus);
int cpus_nth(const struct cpus *cpus, int n); /* from 0, in ascending order; -1 if there are fewer */
void cpus_unite(struct cpus *cpus, const struct cpus *other);

/* False: NULL, wrong syntax, or a CPU from CPUS_MAX on. The set is then empty. */
bool cpus_parse_list(const char *text, struct cpus *cpus);
bool cpus_parse_mask(const char *text, struct cpus *cpus);
/* Both return `text`. */
const char *cpus_format_list(const struct cpus *cpus, char text[CPUS_TEXT_SIZE]);
const char *cpus_format_mask(const struct cpus *cpus, char text[CPUS_TEXT_SIZE]);

#endif
