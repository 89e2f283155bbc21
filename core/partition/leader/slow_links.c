#include "core/partition/leader/slow_links.h"

#include <stdatomic.h>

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
    atomic_store(&chosen->follower_id, follower_id);
    atomic_store(&chosen->moved_ns, moved_ns);
}

int64_t slow_links_moved_ns(const struct slow_links *links, int32_t follower_id)
{
    for (const struct slow_link *link = links->_entries; link < links->_entries + SLOW_LINKS_MAX; link++) {
        int64_t moved_ns = atomic_load(&link->moved_ns);
        if (moved_ns == 0)
            break;
        if (atomic_load(&link->follower_id) == follower_id)
            return moved_ns;
    }
    return INT64_MIN;
}
