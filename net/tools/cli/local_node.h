/* net/tools/cli/local_node.h -- the configuration of the node that a command runs beside, in the container image.
 *
 * The image's scripts choose the broker's file and log directory, and a start command may set further variables. A
 * command under `docker exec` sees none of that, so it takes the arguments and the variables of the broker's process.
 * If there is not exactly one broker whose process it may read, it takes its own variables.
 *
 * Blocks. Memory: the arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_LOCAL_NODE_H
#define RINGMAIN_NET_TOOLS_CLI_LOCAL_NODE_H

#include "io/real/host/sysfs.h"
#include "net/start/settings.h"

/* clang-format off */
#define LOCAL_NODE_ENV_OPTION(is_given)                                                                                \
    {"--env", NULL, "Read the node's KAFKA_* variables, as `ringmain start --env` does.", .flag = (is_given)}
/* clang-format on */

/* The file, the overrides and the variables of the process /proc/PID. False: it is not a broker. */
bool local_node_read_process(struct sysfs *sysfs, const char *process, struct settings_source *source);
/* Completes what the command line has put into `source`. If that names nothing at all, it becomes the source of the
 * container's node. False: there is no source. */
bool local_node_choose(struct arena *arena, bool has_env_option, struct settings_source *source);
/* NULL outside the image, and if the configuration is not valid. */
const struct broker_config *local_node_config(struct io *io, struct arena *arena);

/* Where a client on the node's machine connects. NULL: it has no such listener, or there is no memory. */
const char *local_node_bootstrap(const struct broker_config *config, enum config_security security,
                                 struct arena *arena);
const char *local_node_metrics(const struct broker_config *config, struct arena *arena);
const char *local_node_address(const char *host, int port, struct arena *arena); /* of what listens on that host */

#endif
