/* net/tune/tune.h -- what `ringmain tune check` finds on a machine. It only reads.
 *
 *   host.h       the hardware: CPUs, drives, NICs, interrupts, and the broker's layout on them
 *   profile.h    the rules of a profile, from tuning/profiles or a file
 *   plan.h       host + profile -> one step for each file of /proc and /sys
 *   apply.h      carries a plan out and undoes it, through the record of record.h
 *   export.h     a plan as sysctl.d, udev, TuneD or shell text
 *
 * Core: any thread that may block, such as a job's. Memory: the report lives in the caller's arena; 32 MiB are enough
 * for a machine with hundreds of CPUs. Errors: a false result with a sentence in `why`. */
#ifndef RINGMAIN_NET_TUNE_TUNE_H
#define RINGMAIN_NET_TUNE_TUNE_H

#include "io/base/arena.h"
#include "io/base/layout.h"
#include "io/base/why.h"

/* Zero is the default of every field. */
struct tune_options {
    const char *root;               /* a directory that stands in for / */
    const char *profile;            /* a name or a file; by default the applied profile, or else "auto" */
    const char *const *directories; /* log.dirs */
    int directory_count;
    const char *metadata_directory;      /* is checked, but not tuned; it may be one of those */
    int data_shards, job_threads;        /* ringmain.shards, ringmain.slow.lane.threads */
    int64_t memory_bytes;                /* ringmain.memory.bytes */
    bool is_unpinned;                    /* ringmain.pin.threads is false */
    bool is_broker;                      /* this process is the broker, whatever user the package has created */
    bool lacks_io_uring;                 /* this process has been refused a ring, or runs on epoll */
    const char *config_error;            /* why the broker's configuration file is not used; NULL: it is */
    const char *open_files, *locked_kib; /* limits to assume instead of this process's: a number or "unlimited" */
};

enum tune_level { TUNE_OK, TUNE_NOTE, TUNE_CHANGE, TUNE_BROKEN, TUNE_LEVELS };

/* No string is NULL or has control characters. All but `setting` and `message` may be empty. */
struct tune_finding {
    enum tune_level level;
    bool is_drift;       /* `current` is no longer what `tune apply` has set, which is `wanted`. Such a one is a note */
    const char *setting; /* vm.swappiness, /sys/block/nvme0n1/queue/scheduler, kernel */
    const char *current, *wanted;
    const char *message; /* what was found */
    const char *fix;     /* a command, or advice */
    const char *reason;  /* the profile's comment on the setting */
};

struct tune_report {
    const char *profile;
    struct tune_finding *findings;
    int finding_count;
    int counts[TUNE_LEVELS];
    int drift_count;
    const struct layout *layout;
};

bool tune_check(struct arena *arena, const struct tune_options *options, struct tune_report *report,
                char why[WHY_SIZE]) MUST_CHECK;

#endif
