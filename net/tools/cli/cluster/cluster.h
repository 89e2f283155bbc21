/* net/tools/cli/cluster/cluster.h -- the subcommands of `ringmain cluster`. Each is one row of the table in cluster.c.
 *
 * A subcommand that needs only the shared options is called with a connected client. One that has options of its own
 * gets the whole argument list and calls cli_parse itself; its name is then cli.words[0]. Both return the exit code
 * and have printed the reason when it is not CLI_OK.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_H
#define RINGMAIN_NET_TOOLS_CLI_CLUSTER_CLUSTER_H

#include "net/tools/cli/cli.h"

struct cluster_options {
    int32_t node; /* the subcommand's first argument; -1 if it has none */
    const char *throttle, *at_once;
    bool execute, force;
    const char *topic; /* of cluster_replicate, and its new replication factor */
    int32_t factor;
    bool omits_json; /* another step of the command prints the document */
};

int cluster_describe(struct cli *cli, const struct cluster_options *options);
int cluster_add(struct cli *cli, const struct cluster_options *options);
int cluster_drain(struct cli *cli, const struct cluster_options *options);
int cluster_rebalance(struct cli *cli, const struct cluster_options *options);
/* For `ringmain topic alter --replication-factor`. */
int cluster_replicate(struct cli *cli, const struct cluster_options *options);
int cluster_cancel(struct cli *cli, const struct cluster_options *options);
int cluster_cordon(struct cli *cli, const struct cluster_options *options);
int cluster_uncordon(struct cli *cli, const struct cluster_options *options);
int cluster_remove(struct cli *cli, const struct cluster_options *options);
int cluster_show_voters(struct cli *cli, const struct cluster_options *options);
int cluster_upgrade_voters(struct cli *cli, const struct cluster_options *options);
int cluster_add_voter(struct cli *cli, const struct cluster_options *options);
int cluster_remove_voter(struct cli *cli, const struct cluster_options *options);
int cluster_unregister_controller(struct cli *cli, const struct cluster_options *options);
int cluster_preflight(struct cli *cli, const struct cluster_options *options);
int cluster_balancer_command(int argc, char **argv);
int cluster_elect_command(int argc, char **argv);
int cluster_wait_command(int argc, char **argv);
int cluster_ok_to_stop_command(int argc, char **argv);

#endif
