/* net/tools/cli/profile/store.h -- the files of the profiles, in $XDG_CONFIG_HOME/ringmain or ~/.config/ringmain.
 *
 *   NAME.properties   a profile, which is also a valid file for --command-config
 *   current           the name that `ringmain profile use` has selected
 *   lock              is held by a command that writes
 *
 * Only the owner can read them, and each is replaced atomically, so readers take no lock.
 * Blocks, after the client has been opened. Memory: cli_value_arena. Errors: false, after printing the reason.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_PROFILE_STORE_H
#define RINGMAIN_NET_TOOLS_CLI_PROFILE_STORE_H

#include "core/config/config.h"
#include "net/tools/cli/cli.h"

#define PROFILE_NONE "none" /* as the value of --profile or $RINGMAIN_PROFILE */

struct profile {
    const char *name, *path;
    struct config_settings settings; /* as written: with placeholders and librdkafka's keys */
};

enum profile_origin { PROFILE_FROM_OPTION, PROFILE_FROM_VARIABLE, PROFILE_FROM_FILE };

struct profile_selection {
    const char *name; /* NULL: no profile */
    enum profile_origin origin;
};

bool profile_check_name(const char *name);
/* From cli->profile, $RINGMAIN_PROFILE or the file `current`. */
bool profile_find_selected(struct cli *cli, struct profile_selection *selection);
bool profile_read_current(struct cli *cli, const char **name); /* from that file only; NULL: there is none */
bool profile_list_names(struct cli *cli, struct names *names); /* sorted */
/* Fills in the name and the path of a profile that need not exist. */
bool profile_locate(const char *name, struct profile *profile);
bool profile_exists(struct cli *cli, const struct profile *profile);
bool profile_require(struct cli *cli, const char *name, struct profile *profile); /* of one that must exist */
/* Also reads the settings, and warns if other users can. */
bool profile_load(struct cli *cli, const char *name, struct profile *profile);
/* A copy of the settings after command_config_resolve. NULL: the error has been printed. */
const struct config_settings *profile_resolve(struct cli *cli, const struct profile *profile);

struct profile_lock {
    io_file _file;
    unsigned _previous_mask;
};

/* Creates the directory. The functions after these two need the lock. */
bool profile_lock(struct cli *cli, struct profile_lock *lock);
void profile_unlock(struct cli *cli, struct profile_lock *lock);
bool profile_save(struct cli *cli, const struct profile *profile);
bool profile_move(struct cli *cli, const struct profile *from, const struct profile *to);
bool profile_remove(struct cli *cli, const struct profile *profile);
bool profile_write_current(struct cli *cli, const char *name); /* NULL: none is selected */

#endif
