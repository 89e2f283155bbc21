/* net/start/settings.h -- loads a node's configuration from a file, overrides and defaults.
 *
 * It blocks on files and the resolver. All problems are reported together on standard error. */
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
    bool is_for_files;                  /* no broker will start, so the start-up checks are skipped */
};

/* The file, then the variables, then the overrides, without defaults or validation. It prints nothing, and may run in a
 * job. ERR_INVALID: see `problems`. */
enum err settings_read(struct fs *fs, const struct settings_source *source, struct arena *arena,
                       struct config_settings *settings, struct config_problems *problems) MUST_CHECK;
/* The same with the settings that a start fills in. It blocks the caller's shard. */
enum err settings_read_with_defaults(struct io *io, const struct settings_source *source, struct arena *arena,
                                     struct config_settings *settings, struct config_problems *problems) MUST_CHECK;
/* Prints the errors and returns their number. 0: *config is set. */
int settings_load(struct io *io, const struct settings_source *source, struct arena *arena,
                  struct config_settings *settings, const struct broker_config **config) MUST_CHECK;
/* Prints what docs/operating.md describes for --describe. Only errors in reading the file and the overrides count. */
int settings_show(struct io *io, const struct settings_source *given, struct arena *arena) MUST_CHECK;

#endif
