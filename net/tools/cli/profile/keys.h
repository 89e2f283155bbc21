/* net/tools/cli/profile/keys.h -- the keys of a profile, and what output may show of them.
 *
 * A value is shown only if its key is known and holds no secret. An unknown key is not shown either, because a password
 * that has slipped to a line of its own is read as one. Pure. Memory: cli_value_arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_PROFILE_KEYS_H
#define RINGMAIN_NET_TOOLS_CLI_PROFILE_KEYS_H

#include "core/config/config.h"

#define PROFILE_HIDDEN "[hidden]"

const char *profile_key_of_alias(const char *name); /* for rpk's names; any other is returned as it is */
bool profile_key_is_known(const char *name);
/* Whether it is about the connection or the registry, and not a setting of a producer or a consumer. */
bool profile_key_belongs(const char *name);
const char *profile_key_suggest(const char *name); /* NULL: no known key is similar */
const char *profile_key_show(const char *name, const char *value);
/* False, after printing the error: a value that error messages may quote includes the next line. */
bool profile_keys_check_lines(const char *path, const struct config_settings *settings);

#endif
