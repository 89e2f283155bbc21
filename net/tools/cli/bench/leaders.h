/* net/tools/cli/bench/leaders.h -- finds the brokers to which the connections of a load go. Failures end the process.
 * */
#ifndef RINGMAIN_NET_TOOLS_CLI_BENCH_LEADERS_H
#define RINGMAIN_NET_TOOLS_CLI_BENCH_LEADERS_H

#include "net/tools/cli/bench/load.h"
#include "net/tools/cli/cli.h"

/* Fills in group->leaders from the metadata. A single broker is reached at the bootstrap address. */
void leaders_look_up(struct cli *cli, struct load_group *group);
/* Makes the first bootstrap address the leader of all partitions, without sending a request. */
void leaders_use_bootstrap(const struct cli *cli, struct load_group *group);

#endif
