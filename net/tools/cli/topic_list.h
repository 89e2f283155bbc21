/* net/tools/cli/topic_list.h -- `ringmain topic list`. It follows the conventions of cli.h. */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOPIC_LIST_H
#define RINGMAIN_NET_TOOLS_CLI_TOPIC_LIST_H

#include "net/tools/cli/cli.h"

struct topic_list_options {
    const char *sort;    /* NULL: not given */
    bool has_kafka_form; /* --list */
};

bool topic_list_check(const struct topic_list_options *options); /* needs no connection */
int topic_list(struct cli *cli, const struct topic_list_options *options);

#endif
