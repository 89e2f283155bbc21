/* net/http/status/racks.h -- what the loss of each rack would stop (core/balancer/rack_loss.h), from this node's
 * metadata. All topics count, and none is named.
 *
 * Threads: control shard. Errors: without memory, the racks are left out.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_RACKS_H
#define RINGMAIN_NET_HTTP_STATUS_RACKS_H

#include "core/json/json_write.h"
#include "core/metrics/text.h"
#include "net/broker/control.h"

void racks_write(struct control *control, struct json_writer *json); /* adds a key to the open object */
void racks_measure(struct control *control, struct metrics_view *view, struct arena *arena);

#endif
