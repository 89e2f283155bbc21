/* net/start/quorum_check.h -- keeps a node from starting a cluster of its own when its configuration refers to
 * controllers on other nodes. */
#ifndef RINGMAIN_NET_START_QUORUM_CHECK_H
#define RINGMAIN_NET_START_QUORUM_CHECK_H

#include "core/config/config.h"
#include "io/reactor/io.h"

/* Adds an error where the cluster is one with ZooKeeper. */
enum err quorum_check(struct io *io, const struct config_settings *settings, struct arena *arena,
                      struct config_problems *problems) MUST_CHECK;
/* controller.quorum.bootstrap.servers begins with another machine, or a name that does not resolve here. May ask the
 * resolver. */
bool quorum_is_elsewhere(struct io *io, const struct config_settings *settings);

#endif
