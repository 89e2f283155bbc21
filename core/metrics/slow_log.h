/* core/metrics/slow_log.h -- the slowest requests of the last ten minutes, with the stage that took the longest.
 *
 * A Fetch that waits for data does what its client asked for, so that time does not count. Neither does the wait of a
 * JoinGroup or SyncGroup for the other members, up to SLOW_LOG_REBALANCE_NS.
 *
 * Threads: pure; each shard has its own log. Memory: all inside the struct; zero-initialise. Errors: none.
 */
#ifndef RINGMAIN_CORE_METRICS_SLOW_LOG_H
#define RINGMAIN_CORE_METRICS_SLOW_LOG_H

#include "core/metrics/metrics.h"

enum { SLOW_LOG_CAPACITY = 64, SLOW_LOG_WINDOW_MS = 10 * 60 * 1000, SLOW_LOG_TEXT_SIZE = 64 };
#define SLOW_LOG_REBALANCE_NS ((int64_t)10000000000)

struct slow_request {
    int64_t wall_ms;                      /* when its response was sent */
    int64_t stage_ns[METRIC_STAGE_COUNT]; /* as measured */
    int64_t counted_ns;                   /* the total without the intended wait */
    enum metric_stage longest;            /* among those that count */
    int16_t api_key, version;
    uint32_t request_bytes, response_bytes;
    /* NUL-terminated and cut to fit; any bytes. */
    char client_id[SLOW_LOG_TEXT_SIZE], principal[SLOW_LOG_TEXT_SIZE], address[SLOW_LOG_TEXT_SIZE];
    char waited_for[2 * SLOW_LOG_TEXT_SIZE];
};

struct slow_log {
    int count;
    struct slow_request requests[SLOW_LOG_CAPACITY]; /* in no order */
};

/* Sets the times, `longest` and a general `waited_for` of a request whose api_key is set. */
void slow_request_measure(struct slow_request *request, const struct metrics_road *times);
/* Takes the place of an expired request or of the fastest one, unless the new one is faster. */
void slow_log_add(struct slow_log *log, const struct slow_request *request, int64_t wall_ms);
void slow_log_merge(struct slow_log *to, const struct slow_log *from, int64_t wall_ms);
/* Counts the request and adds it to the shard's log, which is allocated for the first one. */
void metrics_slow_request(struct metrics *metrics, const struct slow_request *request);

#endif
