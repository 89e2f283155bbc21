/* net/start/placement.h -- tells a broker, and its log, where its threads and drives are (io/base/layout.h).
 *
 * Core: the main thread, between broker_boot and machine_run. Memory: none. */
#ifndef RINGMAIN_NET_START_PLACEMENT_H
#define RINGMAIN_NET_START_PLACEMENT_H

#include "io/real/machine.h"
#include "net/broker/shard.h"

/* The machine was opened with the broker's log.dirs as its directories. */
void placement_announce(struct machine *machine, struct broker *broker);

#endif
