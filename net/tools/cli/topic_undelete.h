/* net/tools/cli/topic_undelete.h -- `ringmain topic list --deleted` and `ringmain topic undelete`.
 *
 * Both ask every broker which files of deleted topics it has. They get a connected client, and follow the conventions
 * of cli.h. */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOPIC_UNDELETE_H
#define RINGMAIN_NET_TOOLS_CLI_TOPIC_UNDELETE_H

#include "net/tools/cli/cli.h"

struct undelete_options {
    const char *id; /* NULL: the only deleted topic of that name */
    const char *const *configs;
    int config_count;
    bool is_dry_run;
};

int topic_list_deleted(struct cli *cli);
int topic_undelete(struct cli *cli, const struct undelete_options *options);

#endif
