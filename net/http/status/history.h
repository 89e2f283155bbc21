/* net/http/status/history.h -- the node's load during the last 15 minutes, and the trend of its free space.
 *
 * Every five seconds one message goes to each data shard and brings back a few counters and histograms; no partition
 * is visited. A shard that does not return it is stuck, which is what /live reports. Samples are taken at multiples of
 * the interval on the wall clock, so that those of different nodes can be added up.
 *
 * Threads: control shard. Memory: io_mem of that shard, 35 KB and 20 KB per data shard. Errors: none after the start.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_HISTORY_H
#define RINGMAIN_NET_HTTP_STATUS_HISTORY_H

#include "core/metrics/text.h"
#include "net/broker/control.h"

enum { HISTORY_INTERVAL_MS = 5000, HISTORY_POINTS = 180, HISTORY_STUCK_MS = 10000, HISTORY_REFUSING_MS = 300000 };

enum history_rate { HISTORY_BYTES_IN, HISTORY_BYTES_OUT, HISTORY_RECORDS_IN, HISTORY_REQUESTS, HISTORY_RATES };
/* The time of a fetch is without its wait for data and without sending. */
enum history_latency { HISTORY_PRODUCE, HISTORY_FETCH, HISTORY_FLUSH, HISTORY_LATENCIES };

struct history_point {
    int64_t wall_ms;
    float rates[HISTORY_RATES];                                   /* per second */
    int64_t p50_ns[HISTORY_LATENCIES], p99_ns[HISTORY_LATENCIES]; /* -1: there was none */
};

/* A data shard during the last interval. */
struct history_shard {
    double busy_fraction;
    int64_t turn_p99_ns;
};

struct history;

enum err history_open(struct control *control, struct history **history) MUST_CHECK;
void history_close(struct history *history);             /* after the loops have ended; NULL is allowed */
bool history_is_sampling(const struct history *history); /* a message is on its way */
int history_count(const struct history *history);
const struct history_point *history_point(const struct history *history, int index); /* 0 is the oldest */
struct history_shard history_shard(const struct history *history, int shard);
bool history_has_refused_connections(const struct history *history); /* during the last HISTORY_REFUSING_MS */
int history_stuck_shard(const struct history *history); /* one that has not responded for HISTORY_STUCK_MS, or -1 */
/* False: the log directory is offline, or has not been measured yet. */
bool history_directory(const struct history *history, int dir, struct metrics_directory *directory) MUST_CHECK;

#endif
