/* net/tools/cli/group/group_restore.h -- the groups and offsets that `group reset-offsets --from-file` asks for.
 *
 * Core: the command line's one thread. Memory: cli->arena. Errors: false, after the reason has been printed.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_RESTORE_H
#define RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_RESTORE_H

#include "net/tools/cli/group/group_options.h"

/* Opens the named groups or, without names, all of the file. Their items are the file's partitions, which exist, with
 * the file's offsets as `chosen`. It changes nothing in the cluster. */
bool group_restore_read(struct cli *cli, const struct group_options *options, struct group_views *groups);

#endif
