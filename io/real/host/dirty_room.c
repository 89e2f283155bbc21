#include "io/real/host/dirty_room.h"

#include "io/real/host/container.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

int64_t dirty_room_of(const struct dirty_terms *terms)
{
    int64_t limit = terms->limit_bytes > 0 ? terms->limit_bytes : terms->memory / 100 * terms->limit_ratio;
    int64_t background =
        terms->background_bytes > 0 ? terms->background_bytes : terms->memory / 100 * terms->background_ratio;
    if (background >= limit) /* as the kernel does */
        background = limit / 2;
    return background + (limit - background) / 2;
}

static bool read_number(const char *path, int64_t *value)
{
    FILE *file = fopen(path, "re");
    long long number;
    bool good = file != NULL && fscanf(file, "%lld", &number) == 1 && number >= 0;
    if (file != NULL)
        fclose(file);
    if (good)
        *value = number;
    return good;
}

/* Free pages and those of files, dirty ones among them. */
static int64_t read_memory(void)
{
    FILE *file = fopen("/proc/meminfo", "re");
    char line[128], name[64];
    long long kib;
    int64_t sum = 0;
    while (file != NULL && fgets(line, sizeof(line), file) != NULL)
        if (sscanf(line, "%63[^:]: %lld", name, &kib) == 2 &&
            (strcmp(name, "MemFree") == 0 || strcmp(name, "Active(file)") == 0 || strcmp(name, "Inactive(file)") == 0))
            sum += kib * 1024;
    if (file != NULL)
        fclose(file);
    return sum;
}

int64_t dirty_room(void)
{
    struct dirty_terms terms = {.memory = read_memory()};
    int64_t group = container_limits().memory_bytes;
    bool by_bytes = read_number("/proc/sys/vm/dirty_bytes", &terms.limit_bytes) && terms.limit_bytes > 0;
    bool known = by_bytes || read_number("/proc/sys/vm/dirty_ratio", &terms.limit_ratio);
    if (!read_number("/proc/sys/vm/dirty_background_bytes", &terms.background_bytes) || terms.background_bytes == 0)
        known = known && read_number("/proc/sys/vm/dirty_background_ratio", &terms.background_ratio);
    if (group < terms.memory)
        terms.memory = group;
    return known && terms.memory > 0 ? dirty_room_of(&terms) : 0;
}
