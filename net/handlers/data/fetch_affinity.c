/* Moves a follower's connection to the shard that most of its records come from, which saves the messages between the
 * two. That shard then also sends the records. Large responses show that it is busy, and need few messages for their
 * bytes, so with them the connection leaves again (docs/decisions/shards-by-leader.md). */
#include "net/conn/conn_move.h"
#include "net/handlers/data/fetch.h"

enum {
    AFFINITY_RESPONSES = 16,
    AFFINITY_JOIN_BYTES = 256 << 10, /* of a response on average; the connection leaves above twice as many */
    /* A single partition may have all of the broker's load, and shares no fetches that would make up for the sends. */
    AFFINITY_SINGLE_JOIN_BYTES = 8 << 10,
};

/* The majority vote of Boyer and Moore. */
static void fetch_affinity_count(struct fetch_affinity *affinity, const struct fetch *fetch)
{
    for (const struct fetch_part *part = fetch->parts; part != fetch->parts + fetch->count; part++) {
        if (part->take == 0)
            continue;
        if (affinity->surplus == 0)
            affinity->shard = part->shard;
        affinity->surplus += part->shard == affinity->shard ? 1 : -1;
        bool is_same =
            part->position.partition == affinity->last.partition && uuid_equal(part->topic_id, affinity->last.topic_id);
        affinity->has_several_partitions |= affinity->part_count > 0 && !is_same;
        affinity->last = (struct topic_partition){part->topic_id, part->position.partition};
        affinity->part_count++;
    }
    affinity->bytes += fetch->total_bytes;
    affinity->response_count++;
}

bool fetch_affinity_moves(struct fetch *fetch)
{
    if (fetch->replica_id < 0 || fetch->connection == NULL || fetch->total_bytes == 0)
        return false;
    struct fetch_affinity *affinity = fetch_connection_affinity(fetch->connection);
    fetch_affinity_count(affinity, fetch);
    if (affinity->response_count < AFFINITY_RESPONSES)
        return false;
    const struct fetch_affinity seen = *affinity;
    uint64_t mean_bytes = seen.bytes / AFFINITY_RESPONSES;
    uint64_t join_bytes = seen.has_several_partitions ? AFFINITY_JOIN_BYTES : AFFINITY_SINGLE_JOIN_BYTES;
    *affinity = (struct fetch_affinity){0};
    if (seen.surplus < seen.part_count / 3)
        return false;
    if (seen.shard == io_shard(fetch->request->io))
        return mean_bytes > 2 * join_bytes && conn_move_after(fetch->request, CONN_MOVE_TO_EMPTIEST);
    return mean_bytes < join_bytes && conn_move_after(fetch->request, seen.shard);
}
