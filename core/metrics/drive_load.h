/* core/metrics/drive_load.h -- how much a block device writes for each byte of log, and whether it is saturated.
 *
 * The counters are the kernel's (Documentation/block/stat.rst), so they include the file system's own writes and those
 * of other programs.
 *
 * Threads: pure. Memory: all inside the struct; zero-initialize.
 */
#ifndef RINGMAIN_CORE_METRICS_DRIVE_LOAD_H
#define RINGMAIN_CORE_METRICS_DRIVE_LOAD_H

#include <stdbool.h>
#include <stdint.h>

enum { DRIVE_LOAD_SAMPLES = 7 };

struct drive_sample {
    int64_t time_ns;
    int64_t log_bytes; /* appended to the replicas on this device */
    int64_t written_bytes;
    uint32_t busy_ms, queue_ms; /* with a request in flight; the sum over all requests. Both wrap around. */
};

struct drive_load {
    int _count;
    struct drive_sample _samples[DRIVE_LOAD_SAMPLES]; /* the oldest first */
};

/* -1: it is not known. */
struct drive_figures {
    int64_t written_bytes;
    int64_t amplification_ppm;      /* over all samples; unknown if hardly anything was appended */
    int64_t busy_ppm, is_saturated; /* between the last two */
};

/* Sets the device's counters from the text of its file `stat` in sysfs. False: that has too few numbers. */
bool drive_sample_parse(struct drive_sample *sample, const char *text);
void drive_load_add(struct drive_load *load, const struct drive_sample *sample);
struct drive_figures drive_load_figures(const struct drive_load *load);

#endif
