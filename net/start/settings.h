/* net/start/settings.h -- what a command is told about a node: a file, overrides, and what both leave open.
 *
 * Blocks (files, the resolver). All that is wrong is said at once, on standard error.
 */
#ifndef RINGMAIN_NET_START_SETTINGS_H
#define RINGMAIN_NET_START_SETTINGS_H

#include "core/config/config.h"
#include "io/reactor/io.h"
#include "net/start/bootstrap/bootstrap.h"

struct settings_source {
    const char *file;       /* NULL: none */
    const char **overrides; /* key=value */
    int override_count;
    char *const *environment;           /* --env: the variables; NULL: they are not read */
    struct config_settings *as_written; /* gets a copy of what settings_read has found; may be NULL */
    struct config_settings *unresolved; /* likewise, before the config providers are applied */
    struct bootstrap *bootstrap;        /* --cluster, --join; NULL: neither */
    bool *may_pass;                     /* is set if an error may pass by itself (exit_code.h); may be NULL */
    bool is_for_files;                  /* no broker will start: what could keep one from starting is not looked at */
};

/* The file, then the variables, then the overrides, without defaults or validation. It prints nothing, and may run in a
 * job. ERR_INVALID: see `problems`. */
enum err settings_read(struct fs *fs, const struct settings_source *source, struct arena *arena,
                       struct config_settings *settings, struct config_problems *problems) MUST_CHECK;
/* How many errors there are, each said; 0: *config is there. */
int settings_load(struct io *io, const struct settings_source *source, struct arena *arena,
                  struct config_settings *settings, const struct broker_config **config) MUST_CHECK;

#endif
