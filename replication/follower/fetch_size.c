/* Chooses how many bytes a fetch requests for each partition. A partition gets them once per round trip and fsync, so
 * unless replica.fetch.max.bytes is set, its default is only the starting value (docs/decisions/replica-fetches.md). */
#include "io/base/duration.h"
#include "replication/follower/internal.h"

enum {
    QUICK_MS = 10, /* the other partitions wait while a response is transferred */
    QUICK_ROUND_TRIPS = 4,
    SLOW_MS = 500,    /* after such a response, halving the size each time would take seconds */
    MEMORY_SHARE = 4, /* of the data shards' memory, for the enlarged responses of all fetchers */
};

int32_t fetch_size_of(const struct following *following)
{
    int32_t bytes = fetchers_image(following->leader->fetchers)->config->replica_fetch_max_bytes;
    return partition_follow_is_throttled(following->partition) ? bytes : bytes << following->leader->size_doublings;
}

/* A response keeps room for the partitions that have few records, or they would have to wait for a later one. */
int64_t fetch_size_room_bytes(const struct fetchers *fetchers)
{
    const struct broker_config *config = fetchers_image(fetchers)->config;
    int64_t room_bytes = (int64_t)config->replica_fetch_response_max_bytes - config->replica_fetch_max_bytes;
    int64_t fetcher_count = 0;
    LIST_EACH_ENTRY (const struct leader, leader, &fetchers->leaders, link)
        fetcher_count += leader_has_partitions(leader) ? io_shard_count(fetchers->io) - 1 : 0;
    int64_t share_bytes = (int64_t)(fetchers->mem->limit / MEMORY_SHARE) / MAX(fetcher_count, 1);
    return MIN(share_bytes, room_bytes);
}

void fetch_size_adjust(struct leader *leader, int64_t total_bytes, int64_t largest_bytes)
{
    const struct image *image = fetchers_image(leader->fetchers);
    int64_t size_bytes = (int64_t)image->config->replica_fetch_max_bytes << leader->size_doublings;
    if (total_bytes < image->config->replica_fetch_max_bytes ||
        config_setting(image->layers.node, "replica.fetch.max.bytes") != NULL)
        return;
    int64_t room_bytes = fetch_size_room_bytes(leader->fetchers), taken_ns = leader->response_ns - leader->request_ns;
    int64_t quick_ns = QUICK_MS * NS_PER_MS + QUICK_ROUND_TRIPS * leader->round_trip_ns;
    if (largest_bytes >= size_bytes && 2 * total_bytes <= room_bytes && taken_ns <= quick_ns)
        leader->size_doublings++;
    else if (taken_ns > SLOW_MS * NS_PER_MS + 2 * quick_ns)
        leader->size_doublings = 0;
    else if (leader->size_doublings > 0 && (total_bytes > room_bytes || taken_ns > 2 * quick_ns))
        leader->size_doublings--;
}
