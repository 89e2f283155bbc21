/* net/broker/quota_metrics.h -- the quota accounts of a node as Prometheus text (docs/quotas.md lists the metrics).
 *
 * Threads: quota_metrics_copy runs on the control shard; the copy may be formatted anywhere, such as in a job.
 * Memory: the arena.
 */
#ifndef RINGMAIN_NET_BROKER_QUOTA_METRICS_H
#define RINGMAIN_NET_BROKER_QUOTA_METRICS_H

#include "io/base/arena.h"

/* Clients choose their ids, and so the number of accounts. Throttled accounts are listed first. */
enum { QUOTA_METRICS_MAX = 1000 };

struct control;
struct quota_reading;

struct quota_metrics {
    struct quota_reading *items;
    int32_t count;
    size_t account_count; /* of the node, listed or not */
    size_t room_bytes;    /* what the listed ones have left */
};

/* Copies the accounts whose text fits into room_bytes. Without memory the copy has fewer. */
void quota_metrics_copy(struct quota_metrics *metrics, struct control *control, struct arena *arena, size_t room_bytes);
/* Writes at most `capacity` bytes, without a NUL. Returns the length that the whole text has; 0 without accounts. */
size_t quota_metrics_text(const struct quota_metrics *metrics, char *text, size_t capacity);

#endif
