/* net/tune/profile.h -- a tuning profile, read from the text format that docs/tuning.md describes.
 *
 * Invariant: a rule's path is below /proc/sys, /proc/irq or /sys, and neither it nor its values have a character that
 * needs quoting in a shell's single quotes or in udev's double quotes.
 *
 * Core: any thread that may block. Memory: the arena. Errors: false, with "FILE:LINE: sentence" in `why`. */
#ifndef RINGMAIN_NET_TUNE_PROFILE_H
#define RINGMAIN_NET_TUNE_PROFILE_H

#include "io/base/array.h"
#include "io/base/why.h"
#include "net/tune/tune.h"

#define TUNE_SYSCTL_ROOT "/proc/sys/"

/* In a path. Each stands for every device of its kind. */
enum tune_target {
    TUNE_TARGET_NONE,
    TUNE_TARGET_VOLUME,
    TUNE_TARGET_DRIVE,
    TUNE_TARGET_NVME,
    TUNE_TARGET_NIC,
    TUNE_TARGET_FEW_QUEUE_NIC,
    TUNE_TARGET_NIC_IRQ,
    TUNE_TARGET_DEEP_IDLE_STATE,
};

/* As a value. Each is computed for the file that it is written to. */
enum tune_formula {
    TUNE_FORMULA_NONE,
    TUNE_FORMULA_LOCAL_CPU,
    TUNE_FORMULA_LOCAL_CPUS,
    TUNE_FORMULA_HELPER_CPU,
    TUNE_FORMULA_HELPER_CPUS,
    TUNE_FORMULA_IRQ_CPU,
    TUNE_FORMULA_IRQ_CPUS,
    TUNE_FORMULA_QUEUE_CPUS,
    TUNE_FORMULA_FLOWS_PER_QUEUE,
};

enum tune_bound { TUNE_BOUND_NONE, TUNE_BOUND_OR_LESS, TUNE_BOUND_OR_MORE };

struct tune_rule {
    const char *key;  /* as written: a sysctl name or a path */
    const char *path; /* may have a {target} and glob characters */
    const char *text; /* right of the = sign */
    const char *reason;
    const char *origin; /* FILE:LINE */
    enum tune_target target;
    struct names values; /* acceptable, the preferred one first; none: `keep` */
    enum tune_formula formula;
    enum tune_bound bound; /* applies to the last value */
    bool is_optional;      /* the machine may lack the file or the value */
    bool needs_gain;       /* applied only after `tune measure` has found a gain */
};

struct tune_profile {
    const char *name; /* a built-in name other than "auto", or an absolute path */
    const char *description;
    struct tune_rule *rules; /* with those of its includes */
    int rule_count;
};

struct tune_builtin {
    const char *name, *text;
};
extern const struct tune_builtin tune_builtins[];
extern const int tune_builtin_count;

/* `name` is built in, "auto" for the built-in one named `fitting`, or a file. */
bool tune_profile_load(struct arena *arena, const char *name, const char *fitting, struct tune_profile *profile,
                       char why[WHY_SIZE]) MUST_CHECK;
/* Whether a profile or a record may name this path. */
bool tune_path_is_allowed(const char *path);
/* vm.swappiness for /proc/sys/vm/swappiness; other paths are returned as they are. */
const char *tune_path_name(struct arena *arena, const char *path);
/* Fills `why` and returns false. */
bool tune_fail(char why[WHY_SIZE], const char *format, ...) PRINTF_LIKE(2, 3);

#endif
