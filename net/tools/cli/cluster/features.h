/* net/tools/cli/cluster/features.h -- the feature levels of a cluster, for the commands that depend on one. */
#ifndef RINGMAIN_NET_TOOLS_CLI_CLUSTER_FEATURES_H
#define RINGMAIN_NET_TOOLS_CLI_CLUSTER_FEATURES_H

#include "net/tools/cli/cli.h"

/* Whether metadata.version is at least `release`, such as 4.4-IV1. False: an error about `what` has been printed. */
bool features_require(struct cli *cli, const char *release, const char *what);

#endif
