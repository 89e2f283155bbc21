/* net/tools/cli/tune/report.h -- the figures of `ringmain tune report`. tune_report.c measures them, and
 * report_format.c writes them. Each is the median of the rounds. */
#ifndef RINGMAIN_NET_TOOLS_CLI_TUNE_REPORT_H
#define RINGMAIN_NET_TOOLS_CLI_TUNE_REPORT_H

#include "net/tools/cli/tune/drive_limits.h"
#include "net/tools/cli/tune/trial.h"

enum {
    REPORT_SMALL_BYTES = 16 << 10, /* the Java producer's default batch.size */
    REPORT_LARGE_BYTES = 128 << 10,
    REPORT_STREAM_BYTES = 1 << 20,
    REPORT_STREAM_DEPTH = 8,
    REPORT_ROWS_MAX = 9, /* the powers of two below LAYOUT_SHARDS_MAX, and one more */
};

struct report_drive {
    struct drive_limits single; /* REPORT_SMALL_BYTES, one at a time */
    struct drive_limits stream;
};

struct report_row {
    int data_shards;
    struct trial_result small, large; /* as fast as the broker accepts such batches */
    struct trial_result paced;        /* small ones, at half that rate */
    bool is_load_bound;               /* the benchmark's threads were always busy */
    bool lacks_spare_cpu;             /* they had no CPU beyond one each, so the broker's helper threads competed */
};

struct hardware_report {
    struct tune_host *host;
    const struct tune_report *check;
    const char *time, *backend;
    int rounds;
    double seconds, broker_seconds;             /* of each run; the latter is less where the free space demands it */
    struct report_drive drives[CLI_REPEAT_MAX]; /* by directory */
    double total_bytes_per_s;                   /* of all directories at once */
    struct report_row rows[REPORT_ROWS_MAX];
    int row_count;
};

/* Both are empty or NULL without memory. */
const char *report_format_text(const struct hardware_report *report);
struct json *report_format_json(const struct hardware_report *report);

#endif
