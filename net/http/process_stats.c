#include "net/http/process_stats.h"

#include <stdlib.h>

enum {
    FILE_BYTES = 4096,
    TICK_NS = 10000000, /* USER_HZ is 100 on x86 and ARM */
    FIELDS_BEFORE_UTIME = 11,
};

/* The text is empty if the file cannot be read. */
static void process_stats_load(struct fs *fs, const char *path, char text[FILE_BYTES])
{
    io_file file;
    size_t length = 0;
    if (fs_open(fs, path, FS_READ, &file) == ERR_OK) {
        if (fs_read(fs, file, text, FILE_BYTES - 1, 0, &length) != ERR_OK)
            length = 0;
        fs_close(fs, file);
    }
    text[length] = '\0';
}

static void process_stats_field(const char *text, const char *label, uint64_t unit, uint64_t *value)
{
    const char *found = strstr(text, label);
    if (found != NULL)
        *value = strtoull(found + strlen(label), NULL, 10) * unit;
}

/* The second field is the program's name in parentheses, and may contain anything. */
static void process_stats_cpu(const char *text, uint64_t *cpu_ns)
{
    const char *field = strrchr(text, ')');
    for (int i = 0; field != NULL && i <= FIELDS_BEFORE_UTIME; i++)
        field = strchr(field + 1, ' ');
    if (field == NULL)
        return;
    char *rest;
    uint64_t user_ticks = strtoull(field, &rest, 10);
    *cpu_ns = (user_ticks + strtoull(rest, NULL, 10)) * TICK_NS;
}

static bool process_stats_count(void *count, const char *name, bool is_directory)
{
    ++*(uint64_t *)count;
    return true;
}

/* Since Linux 6.2 the size of the directory is the number of descriptors. */
static void process_stats_descriptors(struct fs *fs, uint64_t *open_count)
{
    struct fs_info info;
    uint64_t count = 0;
    if (fs_info(fs, "/proc/self/fd", &info) == ERR_OK && info.size > 0)
        *open_count = (uint64_t)info.size;
    else if (fs_list(fs, "/proc/self/fd", process_stats_count, &count) == ERR_OK)
        *open_count = count;
}

void process_stats_read(struct fs *fs, uint64_t values[METRIC_COUNT])
{
    char text[FILE_BYTES];
    process_stats_load(fs, "/proc/self/stat", text);
    process_stats_cpu(text, &values[METRIC_CPU]);
    process_stats_load(fs, "/proc/self/status", text);
    process_stats_field(text, "\nVmRSS:", 1024, &values[METRIC_RESIDENT]);
    process_stats_load(fs, "/proc/self/limits", text);
    process_stats_field(text, "\nMax open files", 1, &values[METRIC_DESCRIPTORS_LIMIT]);
    process_stats_load(fs, "/proc/self/io", text);
    process_stats_field(text, "\nread_bytes:", 1, &values[METRIC_DISK_READ]);
    process_stats_field(text, "\nwrite_bytes:", 1, &values[METRIC_DISK_WRITTEN]);
    process_stats_descriptors(fs, &values[METRIC_DESCRIPTORS_OPEN]);
}
