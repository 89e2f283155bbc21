/* core/partition/leader/slow_links.h -- when a Fetch response last moved slowly to each follower, and how fast.
 *
 * A follower fetches nothing else while it receives a response, and its connections share one link. So the time applies
 * to all its partitions, on all shards.
 *
 * Core: any data shard, without locks. A race can lose or misplace one observation, which the next one corrects.
 * Memory: embedded and zero-initialized. Beyond SLOW_LINKS_MAX followers, the oldest observation is replaced. */
#ifndef RINGMAIN_CORE_PARTITION_LEADER_SLOW_LINKS_H
#define RINGMAIN_CORE_PARTITION_LEADER_SLOW_LINKS_H

#include <stdbool.h>
#include <stdint.h>

enum { SLOW_LINKS_MAX = 256 };

struct slow_links {
    struct slow_link {
        _Atomic(int32_t) follower_id;
        _Atomic(int64_t) moved_ns;                                /* 0: this entry and all later ones are unused */
        _Atomic(int64_t) busy_from_ns, busy_until_ns, busy_bytes; /* of the last slow responses without a pause */
        _Atomic(int64_t) bytes_per_second, measured_ns;           /* of the last such series that was long enough */
        _Atomic(int64_t) paced_until_ns;
    } _entries[SLOW_LINKS_MAX];
};

void slow_links_note(struct slow_links *links, int32_t follower_id, int64_t moved_ns);
int64_t slow_links_moved_ns(const struct slow_links *links, int32_t follower_id); /* INT64_MIN: never */
/* The follower has fetched again after a response that was seen moving. */
void slow_links_note_delivery(struct slow_links *links, int32_t follower_id, int64_t bytes, int64_t sent_ns,
                              int64_t now_ns);
/* The bytes of all other responses, without which the link would seem slower than it is. */
void slow_links_note_quick(struct slow_links *links, int32_t follower_id, int64_t bytes, int64_t now_ns);

/* Whether the link was full at about that time or later, and its speed is known. */
bool slow_links_was_full(const struct slow_links *links, int32_t follower_id, int64_t since_ns);
/* Counts bytes that the follower will have to catch up on. Returns until when their producer must pause, so that all
 * producers together use half of the link. */
int64_t slow_links_pace(struct slow_links *links, int32_t follower_id, int64_t bytes, int64_t now_ns);

#endif
