/* net/tools/cli/group/group_reset.h -- `ringmain group reset-offsets`, with the rules of Kafka's ConsumerGroupCommand.
 *
 * Core: the command line's one thread. Memory: cli->arena. Errors: false, after the reason has been printed.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_RESET_H
#define RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_RESET_H

#include "net/tools/cli/group/group_options.h"

bool group_reset_offsets(struct cli *cli, const struct group_options *options);

#endif
