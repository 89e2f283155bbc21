/* net/http/scrape_traffic.h -- a scrape's part for the heaviest pairs of client and topic.
 *
 *   scrape_traffic_begin -> scrape_traffic_visit on each data shard -> scrape_traffic_choose -> scrape_traffic_text
 *
 * Threads: the control shard, except for the visits and the text, which may be written in a job.
 * Memory: `mem`. The rows exist only during a scrape, and the series from the first scrape on.
 * Errors: without memory, a scrape has none of these series.
 */
#ifndef RINGMAIN_NET_HTTP_SCRAPE_TRAFFIC_H
#define RINGMAIN_NET_HTTP_SCRAPE_TRAFFIC_H

#include "core/clients/traffic_series.h"
#include "net/broker/shard.h"

/* Zero-initialize. */
struct scrape_traffic {
    bool is_shown; /* the caller may clear it to shorten the text */
    struct mem *_mem;
    struct traffic_summary _summary;
    struct traffic_series *_series;
};

void scrape_traffic_begin(struct scrape_traffic *traffic, struct mem *mem, int data_shard_count);
void scrape_traffic_visit(struct scrape_traffic *traffic, struct shard *shard);
/* Also without scrape_traffic_begin. Returns the length of the text. */
size_t scrape_traffic_choose(struct scrape_traffic *traffic, int64_t now_ns);
size_t scrape_traffic_text(const struct scrape_traffic *traffic, char *text, size_t capacity);
void scrape_traffic_fini(struct scrape_traffic *traffic);

#endif
