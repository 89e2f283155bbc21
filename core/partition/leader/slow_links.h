/* core/partition/leader/slow_links.h -- when a Fetch response was last seen moving slowly to each follower.
 *
 * A follower fetches nothing else while it receives a response, and its connections share one link. So the time applies
 * to all its partitions, on all shards.
 *
 * Core: any data shard, without locks. A race can lose or misplace one observation, which the next one corrects.
 * Memory: embedded and zero-initialized. Beyond SLOW_LINKS_MAX followers, the oldest observation is replaced. */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_SLOW_LINKS_H
#define RINGMAIN_CORE_PARTITION_LEADER_SLOW_LINKS_H

#include <stdint.h>

enum { SLOW_LINKS_MAX = 256 };

struct slow_links {
    struct slow_link {
        _Atomic(int32_t) follower_id;
        _Atomic(int64_t) moved_ns; /* 0: this entry and all later ones are unused */
    } _entries[SLOW_LINKS_MAX];
};

void slow_links_note(struct slow_links *links, int32_t follower_id, int64_t moved_ns);
int64_t slow_links_moved_ns(const struct slow_links *links, int32_t follower_id); /* INT64_MIN: never */

#endif
