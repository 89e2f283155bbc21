/* core/clients/traffic_series.h -- the pairs of client and topic that /metrics exports.
 *
 * Clients choose their ids, and a monitoring system pays for every set of labels that it has ever seen. So both the
 * number of pairs in a scrape and the rate of new ones are limited. The heaviest pair that has no series gets the next
 * one. Further ids of one user and address share the id "*". All else is in topic="(other)", so the sums are right.
 *
 * Invariants: a scrape has at most TRAFFIC_SERIES_MAX pairs, and any N minutes add at most N + TRAFFIC_SERIES_MAX.
 * Threads: one at a time. Memory: embedded in its owner; zero-initialize.
 */
#ifndef RINGMAIN_CORE_CLIENTS_TRAFFIC_SERIES_H
#define RINGMAIN_CORE_CLIENTS_TRAFFIC_SERIES_H

#include "core/clients/traffic_summary.h"

enum {
    TRAFFIC_SERIES_MAX = 100,
    TRAFFIC_SERIES_IDS_MAX = 3, /* of one user and address, for one topic and API */
};

struct traffic_series {
    struct traffic_slot {
        struct traffic_key labels; /* printable */
        struct traffic_numbers numbers;
        double peak_weight;
        int64_t counted_ns; /* when it last had numbers */
    } _slots[TRAFFIC_SERIES_MAX];
    int _count;
    int64_t _repaid_ns; /* each new pair moves this a minute further into the future */
    double _rate;       /* of the bytes of all pairs */
    struct traffic_numbers _other[TRAFFIC_API_COUNT];
};

/* Takes the numbers of the next scrape. It changes the summary, whose order is TRAFFIC_MINUTE_BYTES. */
void traffic_series_update(struct traffic_series *series, struct traffic_summary *summary, int64_t now_ns);
/* Writes at most `capacity` bytes. Returns the length, or one above `capacity` that suffices. */
size_t traffic_series_text(const struct traffic_series *series, char *text, size_t capacity);

#endif
