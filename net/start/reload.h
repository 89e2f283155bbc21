/* net/start/reload.h -- what SIGHUP does: reads the configuration again and applies the log level.
 *
 *   reload_start --> job: read the file, the variables and the overrides --> net/broker/log_level.h
 *
 * Other keys that differ from those at the start are logged with both values. A file with errors changes nothing.
 * A request that arrives during a reload starts another one afterwards.
 *
 * Core: control shard. Memory: the caller's; the struct must outlive the machine, whose threads may still run the job.
 */
#ifndef RINGMAIN_NET_START_RELOAD_H
#define RINGMAIN_NET_START_RELOAD_H

#include "core/wire/log_value.h"
#include "net/broker/log_level.h"
#include "net/start/settings.h"

enum { RELOAD_CHANGES_MAX = 256 };

struct reload_change {
    char key[LOG_VALUE_SIZE], old[LOG_VALUE_SIZE], new[LOG_VALUE_SIZE];
};

struct reload {
    const struct settings_source *source;
    struct config_settings started_with; /* settings_read of the source at the start */
    struct config_settings unresolved;   /* the same before the config providers were applied */
    struct io *_io;
    struct io_job _job;
    struct log_level *_log_level;
    bool _is_running, _is_requested;
    /* The job's result: */
    enum diag_level _level;
    const char *_error;      /* NULL: none */
    char _changed_keys[512]; /* that need a restart */
    struct reload_change _changes[RELOAD_CHANGES_MAX];
    int _change_count; /* may be higher than RELOAD_CHANGES_MAX */
};

void reload_start(struct reload *reload, struct io *control, struct log_level *log_level);

#endif
