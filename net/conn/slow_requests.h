/* net/conn/slow_requests.h -- records the requests that took ringmain.slow.request.ms or longer.
 *
 * Threads: the connection's shard. Memory: that of core/metrics/slow_log.h.
 */
#ifndef RINGMAIN_NET_CONN_SLOW_REQUESTS_H
#define RINGMAIN_NET_CONN_SLOW_REQUESTS_H

#include "net/conn/server.h"

static inline bool slow_requests_exceeds(const struct broker_config *config, int64_t elapsed_ns)
{
    return UNLIKELY(elapsed_ns >= (int64_t)config->ringmain_slow_request_ms * 1000000);
}

/* For a request whose response has been sent, and whose total time exceeds the threshold. */
void slow_requests_note(struct conn_server *server, struct request *request, const struct metrics_road *times);

#endif
