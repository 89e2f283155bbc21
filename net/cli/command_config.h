/* net/cli/command_config.h -- the option --command-config FILE, with Kafka's client properties.
 *
 * The keys that count are bootstrap.servers, security.protocol, ssl.*, sasl.* and config.providers. Others are ignored,
 * so that the file of a producer or a consumer can be used. Blocks. Errors are printed, with the name of the file.
 */
#ifndef RINGMAIN_NET_CLI_COMMAND_CONFIG_H
#define RINGMAIN_NET_CLI_COMMAND_CONFIG_H

#include "net/cli/cli.h"

/* Secures cli->client, which has not connected yet. bootstrap.servers replaces the default of --bootstrap. */
bool command_config_apply(struct cli *cli, const char *path) MUST_CHECK;

#endif
