/* net/start/reload.h -- what SIGHUP does: reads the configuration again and applies the log level.
 *
 *   reload_start --> job: read the file, the variables and the overrides --> every shard sets its log level
 *
 * Other keys that differ from those at the start are named in a warning. A file with errors changes nothing. A request
 * that arrives during a reload starts another one afterwards.
 *
 * Core: control shard. Memory: the caller's; the struct must outlive the machine, whose threads may still run the job.
 */
#ifndef RINGMAIN_NET_START_RELOAD_H
#define RINGMAIN_NET_START_RELOAD_H

#include "io/reactor/diag.h"
#include "io/reactor/scatter.h"
#include "net/start/settings.h"

enum { RELOAD_SHARDS_MAX = 256 };

struct reload_call {
    struct io_call call;
    enum diag_level level;
};

struct reload {
    const struct settings_source *source;
    struct config_settings started_with; /* settings_read of the source at the start */
    struct config_settings unresolved;   /* the same before the config providers were applied */
    struct io *_io;
    struct io_job _job;
    struct io_scatter _scatter;
    struct reload_call _calls[RELOAD_SHARDS_MAX];
    bool _is_running, _is_requested;
    /* The job's result: */
    enum diag_level _level;
    const char *_error;      /* NULL: none */
    char _changed_keys[512]; /* that need a restart */
};

void reload_start(struct reload *reload, struct io *control);

#endif
