/* net/http/status/in_sync.h -- whether this node has finished its start, so that the next node may be stopped.
 *
 * It is in sync if it is ready, has caught up with the metadata log, is in the ISR of all its partitions, and the other
 * nodes can use its listeners (reachability.h). Replicas that a reassignment is adding do not count.
 *
 * Threads: control shard. Memory: none. The reasons name no topic, because /in-sync needs no login.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_IN_SYNC_H
#define RINGMAIN_NET_HTTP_STATUS_IN_SYNC_H

#include "net/http/status/reachability.h"

#define IN_SYNC_VIEW "in-sync"

/* After reachability_start: one line for each reason beyond those of health.h. */
void in_sync_add_reasons(const struct reachability *reachability, struct page *page);

#endif
