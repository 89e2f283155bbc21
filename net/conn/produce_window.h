/* net/conn/produce_window.h -- limits the bytes of one connection's requests that are in progress together.
 *
 * Kafka handles one request of a connection at a time, so a slow follower slows the producer at once. Overlapping
 * requests could instead append more than the follower can fetch before they time out. A connection may therefore have
 * 1 MiB in progress, plus what it has completed promptly in the last second. That doubles with each round trip while
 * the replicas keep up. Very slow requests reduce the 1 MiB, but a single request may always run.
 *
 * Core: (pure). Memory: embedded and zero-initialized. */
#ifndef RINGMAIN_NET_CONN_PRODUCE_WINDOW_H
#define RINGMAIN_NET_CONN_PRODUCE_WINDOW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { PRODUCE_WINDOW_FIRST_BYTES = 1 << 20, PRODUCE_WINDOW_MS = 1000, PRODUCE_WINDOW_SLOW_MS = 4000 };

struct produce_window {
    size_t running_bytes;
    bool is_full;               /* a request was refused, and none has completed since */
    size_t _reduced_bytes;      /* of PRODUCE_WINDOW_FIRST_BYTES */
    int64_t _period;            /* the time in halves of PRODUCE_WINDOW_MS */
    size_t _completed_bytes[2]; /* in that period, and in the one before it */
};

bool produce_window_take(struct produce_window *window, size_t bytes,
                         int64_t now_ns); /* false: the request must wait */
void produce_window_complete(struct produce_window *window, size_t bytes, int64_t begun_ns, int64_t now_ns);

#endif
