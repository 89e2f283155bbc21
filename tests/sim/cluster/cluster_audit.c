/* The end of a simulated cluster: every replica has the same, and what the clients were told. */
#include "tests/sim/cluster/cluster_world.h"

#include <inttypes.h>
#include <stdlib.h>

enum { WRITER_SHIFT = 40 };

struct copy { /* a partition as one node shows it */
    struct record_visit visit;
    uint64_t *ids; /* from `start` on; 0: none */
    int64_t start, next, capacity;
};

static void keep_record(struct record_visit *visit, int64_t offset, uint64_t id)
{
    struct copy *copy = CONTAINER_OF(visit, struct copy, visit);
    int64_t at = offset - copy->start;
    if (at < 0)
        return;
    if (at >= copy->capacity) {
        int64_t capacity = at < 512 ? 1024 : at * 2;
        copy->ids = realloc(copy->ids, (size_t)capacity * sizeof *copy->ids);
        memset(copy->ids + copy->capacity, 0, (size_t)(capacity - copy->capacity) * sizeof *copy->ids);
        copy->capacity = capacity;
    }
    copy->ids[at] = id;
}

static uint64_t id_at(const struct copy *copy, int64_t offset)
{
    return offset - copy->start < copy->capacity ? copy->ids[offset - copy->start] : 0;
}

static bool is_replica(const struct part *part, int32_t node)
{
    for (int32_t i = 0; i < part->replica_count; i++)
        if (part->replicas[i] == node)
            return true;
    return false;
}

/* All that a node serves: a leader or, since Fetch v11, a follower. Up to `end`, or to its high watermark.
 * False: a move that was asked for in the storm has come through now, and has taken the replica away. */
static bool take_copy(struct cluster *cluster, int32_t node, int32_t partition, int64_t end, struct copy *copy)
{
    *copy = (struct copy){.visit = {.record = keep_record}, .start = cluster->parts[partition].start_most};
    copy->next = copy->start;
    for (int64_t watermark = -1; watermark < 0 || copy->next < watermark || copy->next < end;) {
        struct fetching fetching;
        struct fetch_response response;
        fetching_init(&fetching, cluster, partition, copy->next);
        bool is_answer =
            cluster_ask(cluster, node, API_FETCH, &fetching.request, &response) && response.responses.count == 1;
        int16_t error =
            is_answer ? response.responses.items[0].partitions.items[0].error_code : KAFKA_ERROR_NETWORK_EXCEPTION;
        if (error == KAFKA_ERROR_NONE) {
            const struct fetch_response_partition_data *data = &response.responses.items[0].partitions.items[0];
            watermark = data->high_watermark;
            if (data->log_start_offset < cluster->parts[partition].start_told)
                cluster_broke(cluster, "node %d, partition %d begins at %" PRId64 ", which was deleted everywhere",
                              node, partition, data->log_start_offset);
            copy->next = cluster_read(cluster, data->records.data, copy->next, &copy->visit);
        }
        if (cluster_is_late(cluster))
            cluster_broke(cluster,
                          "K10: node %d, partition %d cannot be read from offset %" PRId64
                          " on (high watermark %" PRId64 ", end %" PRId64 "): %s",
                          node, partition, copy->next, watermark, end, kafka_error_name(error));
        if (!is_replica(&cluster->parts[partition], node)) {
            free(copy->ids);
            return false;
        }
        if (copy->next == fetching.part.fetch_offset)
            cluster_wait_ms(cluster, 20);
    }
    return true;
}

static void check_known(const struct cluster *cluster, int32_t partition, const struct copy *copy)
{
    const struct part *part = &cluster->parts[partition];
    for (int64_t at = copy->start; at < part->end && !cluster->may_lose; at++)
        if (part->ids[at] != 0 && id_at(copy, at) != part->ids[at])
            cluster_broke(cluster, "K1: partition %d offset %" PRId64 " was record %#" PRIx64 ", now it is %#" PRIx64,
                          partition, at, part->ids[at], id_at(copy, at));
}

/* An idempotent producer sends a batch until it is told that it is there, and then the next. */
static void check_order(const struct cluster *cluster, int32_t partition, const struct copy *copy)
{
    uint64_t last[WRITERS_MAX] = {0};
    for (int64_t at = copy->start; at < copy->next && !cluster->may_lose; at++) {
        uint64_t id = id_at(copy, at), writer = (id >> WRITER_SHIFT) - 1;
        if (id == 0)
            continue;
        if (writer >= (uint64_t)cluster->writer_count)
            cluster_broke(cluster, "K7: nobody has written record %#" PRIx64, id);
        if (cluster->writers[writer].is_idempotent && last[writer] != 0 && id != last[writer] + 1)
            cluster_broke(cluster,
                          "K4: partition %d offset %" PRId64 " has record %#" PRIx64
                          " of an idempotent producer behind "
                          "%#" PRIx64,
                          partition, at, id, last[writer]);
        last[writer] = id;
    }
}

static bool audit_replicas(struct cluster *cluster, int32_t partition)
{
    const struct part *part = &cluster->parts[partition];
    int32_t leader = part->leader, count = part->replica_count, replicas[NODES_MAX * 2];
    struct copy own, other;
    memcpy(replicas, part->replicas, sizeof replicas);
    if (!take_copy(cluster, leader, partition, cluster->may_lose ? 0 : part->end, &own)) /* all is shown soon */
        return false;
    check_known(cluster, partition, &own);
    check_order(cluster, partition, &own);
    for (int32_t i = 0; i < count; i++) {
        if (replicas[i] == leader)
            continue;
        if (!take_copy(cluster, replicas[i], partition, own.next, &other)) {
            free(own.ids);
            return false;
        }
        for (int64_t at = own.start; at < own.next; at++)
            if (id_at(&own, at) != id_at(&other, at))
                cluster_broke(cluster,
                              "K2: partition %d offset %" PRId64 " is record %#" PRIx64 " on node %d, %#" PRIx64
                              " on its leader %d",
                              partition, at, id_at(&other, at), replicas[i], id_at(&own, at), leader);
        free(other.ids);
    }
    free(own.ids);
    return true;
}

void cluster_audit(struct cluster *cluster, int32_t partition)
{
    while (!audit_replicas(cluster, partition))
        cluster_wait_ms(cluster, 20);
}
