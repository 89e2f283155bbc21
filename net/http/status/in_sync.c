#include "net/http/status/in_sync.h"

#include "io/base/array.h"
#include "net/http/health.h"

/* With a quarter of this, a broker starts and replicates, but refuses groups, large records and connections. */
enum { IN_SYNC_MEMORY_MIN_BYTES = 16 << 20 };

/* A broker is unfenced only when it has caught up. */
static void in_sync_add_metadata(const struct control *control, struct page *page)
{
    const struct quorum *quorum = metadata_quorum(control->metadata);
    int64_t high_watermark = quorum_leader_high_watermark(quorum);
    bool is_behind = high_watermark <= 0 || quorum_end_offset(quorum) < high_watermark;
    if (quorum_is_catching_up(quorum) || (is_behind && !control->shard->image->config->is_broker))
        page_add(page, "catching-up: the controller is copying the metadata log\n");
    if (quorum_has_lost_vote(quorum))
        page_add(page, "not-a-voter: the quorum still counts on this node's previous metadata directory\n");
}

static void in_sync_add_replicas(const struct image *image, struct page *page)
{
    int64_t count = 0, lagging = 0, leaderless = 0;
    for (int32_t t = 0; t < image->topic_count; t++)
        for (int32_t p = 0; p < image->topics[t]->partition_count; p++) {
            const struct image_partition *partition = &image->topics[t]->partitions[p];
            if (!ids_contain(partition->replicas, partition->replica_count, image->node_id) ||
                ids_contain(partition->adding, partition->adding_count, image->node_id))
                continue;
            bool is_in_sync = ids_contain(partition->isr, partition->isr_count, image->node_id);
            count++;
            lagging += !is_in_sync && partition->leader >= 0;
            leaderless += !is_in_sync && partition->leader < 0;
        }
    if (lagging > 0)
        page_add(page, "catching-up: %lld of the broker's %lld replicas are not in the ISR\n", (long long)lagging,
                 (long long)count);
    if (leaderless > 0)
        page_add(page, "no-leader: %lld of the broker's %lld replicas cannot catch up, because there is no leader\n",
                 (long long)leaderless, (long long)count);
}

static void in_sync_add_memory(const struct control *control, struct page *page)
{
    size_t bytes = mem_node_bytes(io_mem(control->shard->io));
    if (bytes < IN_SYNC_MEMORY_MIN_BYTES)
        page_add(page,
                 "low-memory: %zu bytes are too few to serve clients; raise ringmain.memory.bytes or the container's "
                 "limit\n",
                 bytes);
}

void in_sync_add_reasons(const struct reachability *reachability, struct page *page)
{
    const struct control *control = reachability->querying.control;
    if (!health_is_running(control))
        return;
    in_sync_add_metadata(control, page);
    if (control->shard->image->config->is_broker) {
        in_sync_add_replicas(control->shard->image, page);
        in_sync_add_memory(control, page);
    }
    reachability_add_reasons(reachability, page);
}
