/* net/tools/cli/tune/trial.h -- one run of `ringmain bench produce` against a private broker on loopback.
 *
 * The broker has default settings, and its data is in scratch directories that exist only during the run. It gets the
 * CPUs of the layout's first broker, and the benchmark those that have no shard.
 *
 * Blocks. The caller's client must be connected, for its event loop receives SIGINT and SIGTERM. Memory: the call's
 * arena. Errors: false, with a sentence in the call's `why`. */
#ifndef RINGMAIN_NET_TOOLS_CLI_TUNE_TRIAL_H
#define RINGMAIN_NET_TOOLS_CLI_TUNE_TRIAL_H

#include "net/tools/cli/tune/tune.h"

struct trial {
    struct tune_call *call;
    struct sysfs files;   /* this machine's */
    struct names scratch; /* the broker has a log directory in each */
};

struct trial_load {
    int data_shards; /* 0: the default */
    int partitions, connections, in_flight, threads, batch_bytes;
    int64_t requests_per_s; /* 0: as many as the broker accepts */
    double seconds, warm_up_seconds;
};

struct trial_result {
    double bytes_per_s, requests_per_s, p50_us, p99_us;
    double broker_cpus, load_cpus; /* CPU-seconds per second */
    bool is_pinned;
};

/* After tune_call_plan. It chooses a scratch directory in each of the first `count` directories. */
bool trial_init(struct trial *trial, struct tune_call *call, int count);
bool trial_run(struct trial *trial, const struct trial_load *load, struct trial_result *result);
/* For other uses of the scratch directories. `remove` returns `has_worked`, unless it fails itself. */
bool trial_create_scratch(struct trial *trial);
bool trial_remove_scratch(struct trial *trial, bool has_worked);
/* The CPUs of the benchmark beside so many data shards. */
struct cpus trial_load_cpus(const struct trial *trial, int data_shards);

#endif
