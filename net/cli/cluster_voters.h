/* net/cli/cluster_voters.h -- shows and changes who votes in the controllers' quorum (KIP-853).
 *
 * Directory ids and the listener's name are taken from what the active controller says, so a node's number is enough.
 * Each gives an exit code, and has said why it is not CLI_OK. Memory: cli->arena.
 */
#ifndef RINGMAIN_NET_CLI_CLUSTER_VOTERS_H
#define RINGMAIN_NET_CLI_CLUSTER_VOTERS_H

#include "net/cli/cluster_view.h"

int cluster_show_voters(const struct cluster_view *view);
/* From the configuration into the metadata log: kraft.version 1. There is no way back. */
int cluster_upgrade_voters(const struct cluster_view *view);
/* A controller that runs and follows the log. address: HOST:PORT of its listener for controllers. */
int cluster_add_voter(const struct cluster_view *view, int32_t id, const char *address);
/* Refused when most of the others are silent: no further change could be made then. */
int cluster_remove_voter(const struct cluster_view *view, int32_t id);

#endif
