/* net/tools/cli/group/group_reset.h -- `ringmain group reset-offsets`, with the rules of Kafka's ConsumerGroupCommand.
 *
 * Core: the command line's one thread. Memory: cli->arena. Errors: false, after the reason has been printed.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_RESET_H
#define RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_RESET_H

#include "net/tools/cli/group/group_options.h"

/* Before cli_connect: checks what the subcommand's rules cannot express, and makes --export a dry run. */
bool group_reset_prepare(struct cli *cli, struct group_options *options);
/* With a file, another group's offsets or several groups, all partitions, rights and members are checked before the
 * first commit. Kafka has no request that commits for several groups, so a later failure leaves the earlier ones reset,
 * and the output says which. */
bool group_reset_offsets(struct cli *cli, const struct group_options *options);

#endif
