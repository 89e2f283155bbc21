/* net/start/secret_files.h -- warns about files with a private key or a password that every user can read.
 *
 * It checks the configuration file, the key stores, keytabs, login files and credential files that the settings name,
 * and the files from which config providers and --env take secrets. Only a file's own mode counts, as in OpenSSH.
 *
 * Blocks. Memory: the arena; without it, warnings may be missing.
 */
#ifndef RINGMAIN_NET_START_SECRET_FILES_H
#define RINGMAIN_NET_START_SECRET_FILES_H

#include "net/start/settings.h"

/* `settings` is what settings_load has made of `source`. The warnings go to standard error. */
void secret_files_warn(struct fs *fs, const struct settings_source *source, const struct config_settings *settings,
                       struct arena *arena);
/* For one file that is known to have a secret. `path` may be NULL. */
void secret_files_warn_about(const char *path, struct arena *arena);

#endif
