/* net/tools/cli/topic_describe.h -- `ringmain topic describe`. It follows the conventions of cli.h. */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOPIC_DESCRIBE_H
#define RINGMAIN_NET_TOOLS_CLI_TOPIC_DESCRIBE_H

#include "net/tools/cli/cli.h"

/* Of the topics that follow the subcommand, or of all if none does. */
bool topic_fetch_metadata(struct cli *cli, struct metadata_response *response);
int topic_describe(struct cli *cli);

#endif
