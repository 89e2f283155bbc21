/* net/tools/cli/profile/edit.h -- applies the arguments of `ringmain profile create` and `set` to a profile.
 *
 * Blocks. Memory: cli_value_arena. Errors: false, after printing the reason. No message quotes a value or an unknown
 * key, since either may be a password.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_PROFILE_EDIT_H
#define RINGMAIN_NET_TOOLS_CLI_PROFILE_EDIT_H

#include "net/tools/cli/profile/store.h"

struct profile_changes {
    const char *command_config, *bootstrap, *registry, *registry_ca, *description, *password_file;
    const char *sets[CLI_REPEAT_MAX], *files[CLI_REPEAT_MAX], *unsets[CLI_REPEAT_MAX];
    int set_count, file_count, unset_count;
};

/* Reads the files and standard input. In the result, the value NULL removes a key. */
bool profile_edit_read(const struct profile_changes *changes, struct config_settings *edits);
bool profile_edit_add(const char *assignment, struct config_settings *edits); /* KEY=VALUE */
/* Takes the keys of the connection and the registry from a file of client properties. */
bool profile_edit_import(const char *path, struct profile *profile);
/* False also if the profile is left without valid addresses. */
bool profile_edit_apply(const struct config_settings *edits, struct profile *profile);
/* Warns about what would stop a command. It is no error, because a profile may be completed in several steps. */
void profile_edit_check(struct cli *cli, const struct profile *profile);
const char *profile_user(const struct profile *profile); /* of its SASL login; NULL: not known */

#endif
