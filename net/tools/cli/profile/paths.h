/* net/tools/cli/profile/paths.h -- makes the paths in a client property absolute, so that a profile works anywhere.
 *
 * As for --command-config, they are relative to the working directory. Symbolic links are kept, because renewing a
 * certificate often replaces one. Memory: cli_value_arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_PROFILE_PATHS_H
#define RINGMAIN_NET_TOOLS_CLI_PROFILE_PATHS_H

const char *profile_paths_absolute(const char *key, const char *value); /* NULL: out of memory */

#endif
