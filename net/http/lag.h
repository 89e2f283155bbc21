/* net/http/lag.h -- the lag of the groups that this broker coordinates, in records and in seconds.
 *
 *   lag_refresh -> ListOffsets to the leaders of partitions that have no in-sync replica here -> done()
 *     -> the scrape's round -> lag_note_local -> lag_of for each committed offset
 *                                                  '-> if its age is uncertain: a Fetch of one batch, for next time
 *
 * All of this happens only when somebody scrapes or looks at the console. core/metrics/offset_times.h explains the
 * estimate of the seconds.
 *
 * Threads: control shard. Memory: io_mem of that shard, 500 bytes for each partition with a committed offset.
 * Errors: the lag is unknown while a leader does not respond or memory is short.
 */
#ifndef RINGMAIN_NET_HTTP_LAG_H
#define RINGMAIN_NET_HTTP_LAG_H

#include "core/group/group.h"
#include "net/http/node_ask.h"

enum { LAG_WAIT_MS = 500 }; /* for the other brokers */

struct lag_waiter {
    void (*done)(struct lag_waiter *waiter);
};

struct lag_tracker {
    struct node_asker *_asker;
    struct map _partitions;
    struct list _list;
    uint64_t _seed, _round;
    int _query_count, _probe_count; /* of this round; of all rounds */
    struct io_timer _deadline;
    struct lag_waiter *_waiter;
};

struct lag {
    int64_t end_offset, records, ms; /* -1: unknown */
};

void lag_init(struct lag_tracker *tracker, struct node_asker *asker);
void lag_fini(struct lag_tracker *tracker); /* when the asker is idle */
/* True: done() follows within LAG_WAIT_MS. False: there is nothing to wait for. One call at a time. */
bool lag_refresh(struct lag_tracker *tracker, struct lag_waiter *waiter) MUST_CHECK;
void lag_note_local(struct lag_tracker *tracker, const struct metrics_reading *reading);
/* The topic of a committed offset. NULL: it has been deleted, or replaced by another one with its name. */
const struct image_topic *lag_topic(const struct image *image, const struct group_offset *offset);
struct lag lag_of(struct lag_tracker *tracker, const struct image_topic *topic, const struct group_offset *offset);

#endif
