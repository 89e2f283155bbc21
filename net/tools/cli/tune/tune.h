/* net/tools/cli/tune/tune.h -- what the files of `ringmain tune` share. Each action returns the exit code. */
#ifndef RINGMAIN_NET_TOOLS_CLI_TUNE_TUNE_H
#define RINGMAIN_NET_TOOLS_CLI_TUNE_TUNE_H

#include "io/base/why.h"
#include "net/tools/cli/cli.h"
#include "net/tune/apply.h"

#define TUNE_DEFAULT_CONFIG "/etc/ringmain/ringmain.properties"

enum { TUNE_EXIT_PARTLY_APPLIED = 3 };

/* What the command line says about the brokers. */
struct tune_arguments {
    const char *directories[CLI_REPEAT_MAX];
    int directory_count;
    const char *config, *shards;
    bool reads_variables;
    bool starts_private_broker; /* otherwise all running brokers are meant, unless a unit is running or enabled */
};

struct tune_call {
    struct cli cli;
    struct arena arena;
    struct tune_options options;
    const char *format, *rounds, *seconds;
    bool is_json, is_quiet, is_dry_run, has_directories;
    bool has_checked; /* the exit code is the result of `check` */
    char why[WHY_SIZE];
    /* After tune_call_plan: */
    struct tune_host *host;
    struct tune_profile profile;
    struct tune_plan plan;
};

int tune_command(int argc, char **argv);

/* Sets the brokers of the options. `data_shards` replaces their number unless it is 0. False: the error is printed. */
bool tune_find_brokers(struct tune_call *call, const struct tune_arguments *arguments, int data_shards);
/* Reads the machine and the profile, and plans. -1: go on; otherwise the exit code, with the error printed. */
int tune_call_plan(struct tune_call *call);
/* Probes io_uring, and checks the machine. False: see `why`. */
bool tune_call_check(struct tune_call *call, struct tune_report *report);
int tune_call_failed(const struct tune_call *call, int code); /* prints `why` */

struct json *tune_layout_json(const struct layout *layout);

int tune_layout_action(struct tune_call *call);
int tune_check_action(struct tune_call *call);
int tune_apply_action(struct tune_call *call);
int tune_undo_action(struct tune_call *call);
int tune_drift_action(struct tune_call *call);
int tune_measure_action(struct tune_call *call);
int tune_report_action(struct tune_call *call);

#endif
