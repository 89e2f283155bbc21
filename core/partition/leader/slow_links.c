#include "core/partition/leader/slow_links.h"

#include "io/base/check.h"
#include "io/base/duration.h"

#include <stdatomic.h>

enum {
    SLOW_LINK_GAP_MS = 900, /* between two slow responses; a longer one shows that the link is not full */
    SLOW_LINK_MEASURE_MS = 1500,
    SLOW_LINK_VALID_MS = 30000,     /* a single response may take that long */
    SLOW_LINK_PAUSE_MAX_MS = 15000, /* half of the default request.timeout.ms */
};

/* -1: none. */
static int slow_links_find(const struct slow_links *links, int32_t follower_id)
{
    for (int i = 0; i < SLOW_LINKS_MAX && atomic_load(&links->_entries[i].moved_ns) != 0; i++)
        if (atomic_load(&links->_entries[i].follower_id) == follower_id)
            return i;
    return -1;
}

void slow_links_note(struct slow_links *links, int32_t follower_id, int64_t moved_ns)
{
    struct slow_link *chosen = links->_entries;
    for (struct slow_link *link = links->_entries; link < links->_entries + SLOW_LINKS_MAX; link++) {
        int64_t known_ns = atomic_load(&link->moved_ns);
        if (known_ns == 0 || atomic_load(&link->follower_id) == follower_id) {
            chosen = link;
            break;
        }
        if (known_ns < atomic_load(&chosen->moved_ns))
            chosen = link;
    }
    if (atomic_exchange(&chosen->follower_id, follower_id) != follower_id)
        atomic_store(&chosen->bytes_per_second, 0);
    atomic_store(&chosen->moved_ns, moved_ns);
}

int64_t slow_links_moved_ns(const struct slow_links *links, int32_t follower_id)
{
    int index = slow_links_find(links, follower_id);
    return index < 0 ? INT64_MIN : atomic_load(&links->_entries[index].moved_ns);
}

void slow_links_note_delivery(struct slow_links *links, int32_t follower_id, int64_t bytes, int64_t sent_ns,
                              int64_t now_ns)
{
    int index = slow_links_find(links, follower_id);
    if (index < 0)
        return;
    struct slow_link *link = &links->_entries[index];
    if (sent_ns - atomic_exchange(&link->busy_until_ns, now_ns) > SLOW_LINK_GAP_MS * NS_PER_MS) {
        atomic_store(&link->busy_from_ns, sent_ns);
        atomic_store(&link->busy_bytes, 0);
    }
    int64_t busy_bytes = atomic_fetch_add(&link->busy_bytes, bytes) + bytes;
    int64_t busy_ms = (now_ns - atomic_load(&link->busy_from_ns)) / NS_PER_MS;
    if (busy_ms < SLOW_LINK_MEASURE_MS)
        return;
    atomic_store(&link->bytes_per_second, busy_bytes / busy_ms * 1000);
    atomic_store(&link->measured_ns, now_ns);
}

void slow_links_note_quick(struct slow_links *links, int32_t follower_id, int64_t bytes, int64_t now_ns)
{
    int index = slow_links_find(links, follower_id);
    if (index < 0)
        return;
    struct slow_link *link = &links->_entries[index];
    atomic_fetch_add(&link->busy_bytes, bytes);
    if (now_ns - atomic_load(&link->moved_ns) > SLOW_LINK_MEASURE_MS * NS_PER_MS)
        atomic_store(&link->measured_ns, INT64_MIN);
}

bool slow_links_was_full(const struct slow_links *links, int32_t follower_id, int64_t since_ns)
{
    int index = slow_links_find(links, follower_id);
    if (index < 0)
        return false;
    const struct slow_link *link = &links->_entries[index];
    return atomic_load(&link->moved_ns) >= since_ns && atomic_load(&link->bytes_per_second) > 0 &&
           atomic_load(&link->measured_ns) >= since_ns - SLOW_LINK_VALID_MS * NS_PER_MS;
}

int64_t slow_links_pace(struct slow_links *links, int32_t follower_id, int64_t bytes, int64_t now_ns)
{
    int index = slow_links_find(links, follower_id);
    int64_t rate = index < 0 ? 0 : atomic_load(&links->_entries[index].bytes_per_second) / 2;
    if (rate == 0)
        return 0;
    _Atomic(int64_t) *paced_until_ns = &links->_entries[index].paced_until_ns;
    int64_t cost_ns = bytes * NS_PER_SECOND / rate, before_ns = atomic_load(paced_until_ns), until_ns;
    do
        until_ns = MIN(MAX(before_ns, now_ns) + cost_ns, now_ns + SLOW_LINK_PAUSE_MAX_MS * NS_PER_MS);
    while (!atomic_compare_exchange_weak(paced_until_ns, &before_ns, until_ns));
    return until_ns;
}
