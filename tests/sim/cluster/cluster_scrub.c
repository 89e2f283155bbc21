#include "tests/sim/cluster/cluster_scrub.h"

#include "core/log/log_internal.h"
#include "core/log/log_scrub.h"
#include "core/log/walk.h"
#include "core/partition/repair.h"
#include "core/shard/scrub.h"
#include "net/broker/shard.h"
#include "tests/sim/cluster/cluster_compaction.h"

#include <inttypes.h>

enum { FLIPS_MAX = 3 * REPLICAS, TWO_PASSES_MS = 11000, PATIENCE_MS = 180000, EPOCH_POS = 12, EPOCH_BYTES = 4 };

struct flips {
    struct cluster *cluster;
    struct uuid topic_id;
    int32_t partition;
    int64_t offsets[FLIPS_MAX]; /* of the batches */
    int count;
    bool has_epoch; /* one was in a leader epoch */
};

void cluster_scrub_open(struct cluster *cluster)
{
    cluster->scrubs = true;
    cluster->may_lose = false;
    cluster->replaces_disk = true;
    cluster->sick = -1;
    cluster->think_ms = MIN(cluster->think_ms, 200);
}

/* Periodic passes are seconds apart, so requested ones run in between while there are faults. */
void cluster_scrub_turn(struct cluster *cluster)
{
    for (int i = 0; cluster->scrubs && cluster->flip_count == 0 && i < cluster->count; i++) {
        struct broker *broker = cluster->hosts[i].broker;
        if (cluster->hosts[i].state != HOST_READY)
            continue;
        for (int k = 0; k < broker->data_shards; k++)
            if (broker->shards[k].metrics.values[METRIC_SCRUB_FOUND] > 0)
                cluster_broke(cluster, "K42: node %d finds damage although no bit has flipped", i + 1);
        if (cluster->is_stormy && cluster_one_in(cluster, 20) &&
            scrub_poll(broker->shards[0].data).running_count == 0 && scrub_request(broker->shards[0].data, SLICE_NULL))
            sim_node_wake(cluster->hosts[i].node);
    }
}

/* NULL: the node has none, or is down. */
static struct partition *flips_replica(const struct flips *flips, int i)
{
    const struct host *host = &flips->cluster->hosts[i];
    for (int k = 0; host->state == HOST_READY && k < host->broker->data_shards; k++) {
        struct partition *replica = shard_data_find(host->broker->shards[k].data, flips->topic_id, flips->partition);
        if (replica != NULL && replica->state == PARTITION_ONLINE)
            return replica;
    }
    return NULL;
}

/* A pass has only reported it, because the ISR was at its minimum. */
static bool flips_is_deferred(const struct partition *replica)
{
    return log_has_corruption(replica->log) && log_damage_count(replica->log) == 0;
}

static bool flips_are_repaired(const struct flips *flips)
{
    for (int i = 0; i < flips->cluster->count; i++) {
        const struct partition *replica = flips_replica(flips, i);
        if (flips->cluster->hosts[i].state != HOST_READY ||
            (replica != NULL &&
             (repair_is_pending(replica) || repair_is_withdrawn(replica) || flips_is_deferred(replica))))
            return false;
    }
    return cluster_has_full_isrs(flips->cluster);
}

/* For those that were found so far. */
static void flips_await_repairs(const struct flips *flips)
{
    for (int ms = 0; !flips_are_repaired(flips); ms += 50) {
        if (ms > PATIENCE_MS) {
            cluster_print_state(flips->cluster);
            cluster_broke(flips->cluster, "K43: partition %d is not repaired", flips->partition);
        }
        cluster_wait_ms(flips->cluster, 50);
    }
}

/* False: the batch with that offset is not in the file yet, or is corrupt. */
static bool flips_find_batch(struct fs *fs, const char *path, const struct segment *segment, int64_t offset,
                             struct batch_header *header, int64_t *pos)
{
    uint8_t bytes[WALK_BYTES_MIN];
    struct walk walk = {.fs = fs, .size = segment->size, .crc = true, .bytes = bytes, .capacity = sizeof bytes};
    if (fs_open(fs, path, FS_READ, &walk.file) != ERR_OK)
        return false;
    enum err err;
    do
        err = walk_next(&walk, header, pos);
    while (err == ERR_OK ? walk.next_offset <= offset : err == ERR_CORRUPT && walk_resync(&walk, INT64_MAX) == ERR_OK);
    fs_close(fs, walk.file);
    return err == ERR_OK && header->base_offset <= offset;
}

/* Any bit of a committed batch that is intact on the other replicas. Even seeds also raise leader epochs, above
 * any that the partition will reach, because only that is detected. */
static bool flips_try(struct flips *flips, int i)
{
    struct cluster *cluster = flips->cluster;
    const struct partition *replica = flips_replica(flips, i);
    struct sim_disk *disk = sim_node_disk(cluster->hosts[i].node);
    struct batch_header header;
    char path[SEGMENT_PATH_MAX];
    int64_t pos;
    if (replica == NULL || replica->high_watermark <= log_local_start_offset(replica->log))
        return false;
    int64_t offset = prng_between(&cluster->prng, log_local_start_offset(replica->log), replica->high_watermark - 1);
    const struct segment *segment = log_segment_of(replica->log, offset);
    if (!segment_path(log_directory(replica->log), segment->base_offset, ".log", path) ||
        !flips_find_batch(sim_disk_fs(disk), path, segment, offset, &header, &pos))
        return false;
    for (int k = 0; k < flips->count; k++)
        if (flips->offsets[k] == header.base_offset)
            return false;
    int at = cluster_between(cluster, 0, (int)header.size - EPOCH_BYTES - 1), bit = cluster_between(cluster, 0, 7);
    at += at >= EPOCH_POS ? EPOCH_BYTES : 0;
    if (cluster->seed % 2 == 0 && cluster_one_in(cluster, 3)) {
        int power = cluster_between(cluster, 10, 30);
        at = EPOCH_POS + EPOCH_BYTES - 1 - power / 8;
        bit = power % 8;
        flips->has_epoch = true;
    }
    cluster_say(cluster, "node %d: bit %d of byte %d flips in the batch with offset %" PRId64 " of %s", i + 1, bit, at,
                header.base_offset, path);
    flips->offsets[flips->count++] = header.base_offset;
    cluster->flip_count++;
    return sim_disk_rot(disk, path, pos + at, (uint8_t)(1 << bit));
}

/* No bit flips during a repair, when a batch may have only one copy. Several flip before the first one is found. */
static void flips_hit_all_replicas(struct flips *flips)
{
    enum { ATTEMPTS = 20 };
    struct cluster *cluster = flips->cluster;
    for (int i = 0; i < cluster->count && flips->count < FLIPS_MAX; i++) {
        cluster_wait_ms(cluster, cluster_between(cluster, 0, cluster_one_in(cluster, 4) ? 4000 : 200));
        flips_await_repairs(flips);
        for (int k = 0; k < ATTEMPTS; k++)
            if (flips_try(flips, i))
                break;
    }
}

struct stored_batch {
    struct sim_disk *disk;
    char path[SEGMENT_PATH_MAX];
    int64_t pos;
    struct batch_header header;
};

/* False: that node has no intact batch with the offset. */
static bool flips_locate(const struct flips *flips, int i, int64_t offset, struct stored_batch *batch)
{
    const struct partition *replica = flips_replica(flips, i);
    if (replica == NULL || offset < log_local_start_offset(replica->log))
        return false;
    const struct segment *segment = log_segment_of(replica->log, offset);
    batch->disk = sim_node_disk(flips->cluster->hosts[i].node);
    return segment_path(log_directory(replica->log), segment->base_offset, ".log", batch->path) &&
           flips_find_batch(sim_disk_fs(batch->disk), batch->path, segment, offset, &batch->header, &batch->pos);
}

/* The reader does not notice these. */
static void flips_check_epochs(const struct flips *flips, int i)
{
    const struct partition *replica = flips_replica(flips, i);
    struct stored_batch batch;
    for (int k = 0; replica != NULL && k < flips->count; k++)
        if (flips_locate(flips, i, flips->offsets[k], &batch) && batch.header.leader_epoch > replica->leader_epoch)
            cluster_broke(flips->cluster, "K43: node %d keeps a wrong leader epoch in %s", i + 1, batch.path);
}

static void flips_change(const struct flips *flips, const struct stored_batch *batch, int at, int mask)
{
    cluster_say(flips->cluster, "byte %d changes in the batch with offset %" PRId64 " of %s", at,
                batch->header.base_offset, batch->path);
    flips->cluster->flip_count++;
    if (!sim_disk_rot(batch->disk, batch->path, batch->pos + at, (uint8_t)mask))
        cluster_broke(flips->cluster, "%s cannot be changed", batch->path);
}

static void flips_lower_epoch(const struct flips *flips)
{
    enum { ATTEMPTS = 20 };
    struct cluster *cluster = flips->cluster;
    struct stored_batch batch;
    for (int k = 0; k < ATTEMPTS; k++) {
        int i = cluster_between(cluster, 0, cluster->count - 1);
        const struct partition *replica = flips_replica(flips, i);
        int64_t offset = replica == NULL ? 0 : prng_between(&cluster->prng, 0, replica->high_watermark);
        if (!flips_locate(flips, i, offset, &batch) || batch.pos == 0 || batch.header.leader_epoch % 256 <= 0)
            continue;
        int32_t epoch = batch.header.leader_epoch;
        flips_change(flips, &batch, EPOCH_POS + EPOCH_BYTES - 1, epoch & -epoch);
        cluster_wait_ms(cluster, TWO_PASSES_MS);
        flips_await_repairs(flips);
        if (flips_locate(flips, i, offset, &batch) && batch.header.leader_epoch != epoch)
            cluster_broke(cluster, "K43: node %d keeps a lowered leader epoch in %s", i + 1, batch.path);
        return;
    }
}

static int flips_count_replicas(const struct flips *flips)
{
    int count = 0;
    for (int i = 0; i < flips->cluster->count; i++)
        count += flips_replica(flips, i) != NULL;
    return count;
}

static int flips_leader(const struct flips *flips)
{
    for (int i = 0; i < flips->cluster->count; i++) {
        const struct partition *replica = flips_replica(flips, i);
        if (replica != NULL && replica->leads)
            return i;
    }
    return -1;
}

/* Also true if the node need not have it. */
static bool flips_has_batch(const struct flips *flips, int i, const struct batch_header *header)
{
    const struct partition *replica = flips_replica(flips, i);
    struct stored_batch stored;
    if (replica == NULL || header->base_offset < log_local_start_offset(replica->log))
        return true;
    return flips_locate(flips, i, header->base_offset, &stored) && stored.header.base_offset == header->base_offset &&
           stored.header.leader_epoch == header->leader_epoch && stored.header.crc == header->crc;
}

/* A follower returns with an empty disk, and a field that no CRC covers changes on the leader just before it fetches.
 * */
static void flips_precede_copy(const struct flips *flips)
{
    static const int positions[] = {0, 6, 7, 7, 7, 10, 11, 12, 15, 15, 15, 16};
    struct cluster *cluster = flips->cluster;
    struct stored_batch flipped;
    int follower = cluster_between(cluster, 0, cluster->count - 1);
    while (follower == flips_leader(flips) || flips_replica(flips, follower) == NULL)
        follower = (follower + 1) % cluster->count;
    cluster_replace_disk(cluster, follower);
    for (int ms = 0; !sim_node_is_on(cluster->hosts[follower].node) && ms < PATIENCE_MS; ms++)
        cluster_wait_ms(cluster, 1);
    int leader = flips_leader(flips);
    const struct partition *replica = leader < 0 ? NULL : flips_replica(flips, leader);
    int64_t offset = replica == NULL ? 0 : prng_between(&cluster->prng, 0, MAX(replica->high_watermark - 1, 0));
    bool has_flipped = replica != NULL && replica->isr_count > 1 && offset < replica->high_watermark &&
                       flips_locate(flips, leader, offset, &flipped);
    if (has_flipped) {
        int at = positions[cluster_between(cluster, 0, COUNT_OF(positions) - 1)];
        flips_change(flips, &flipped, at, 1 << cluster_between(cluster, 0, at == 15 ? 3 : 7));
    }
    flips_await_repairs(flips);
    /* The follower may have got the batch from the write buffer, so that only a pass finds the flip. Other
     * replicas may not have written theirs yet. */
    if (has_flipped && scrub_request(cluster->hosts[leader].broker->shards[0].data, SLICE_NULL))
        sim_node_wake(cluster->hosts[leader].node);
    for (int i = 0; has_flipped && i < cluster->count; i++)
        for (int ms = 0; ms < TWO_PASSES_MS && !flips_has_batch(flips, i, &flipped.header); ms += 250)
            cluster_wait_ms(cluster, 250);
    flips_await_repairs(flips);
    for (int i = 0; has_flipped && i < cluster->count; i++)
        if (!flips_has_batch(flips, i, &flipped.header))
            cluster_broke(cluster, "K43: node %d lacks the batch with offset %" PRId64 " as it was", i + 1, offset);
}

/* Each replica loses another record, and is old enough to fetch its whole log again after the truncation. */
static void flips_hit_compacted(struct cluster *cluster)
{
    struct flips flips = {.cluster = cluster, .count = REPLICAS + 1};
    struct stored_batch batch;
    flips.topic_id = cluster_fill_compacted(cluster, flips.offsets, flips.count);
    cluster_wait_ms(cluster, TWO_PASSES_MS / 2); /* the last compactions end */
    int first = cluster_between(cluster, 0, REPLICAS);
    for (int i = 0; i < REPLICAS; i++)
        if (flips_locate(&flips, i, flips.offsets[(first + i) % flips.count], &batch))
            flips_change(&flips, &batch, BATCH_HEADER_BYTES, 1);
    cluster_wait_ms(cluster, TWO_PASSES_MS);
    flips_await_repairs(&flips);
    cluster_wait_ms(cluster, TWO_PASSES_MS);
    flips_await_repairs(&flips);
    for (int i = 0; i < REPLICAS; i++)
        for (int k = 0; k < flips.count; k++)
            if (!flips_locate(&flips, i, flips.offsets[k], &batch) || batch.header.record_count == 0)
                cluster_broke(cluster, "K43: node %d lacks offset %" PRId64 " of a compacted topic", i + 1,
                              flips.offsets[k]);
}

/* Recovery would take a raised epoch for a new one. It also ends a log at a corrupt batch above the recovery point, so
 * with two corrupt replicas and no third, neither may have a later batch intact. */
static bool flips_allow_crash(const struct flips *flips)
{
    return !flips->has_epoch && flips_count_replicas(flips) >= REPLICAS;
}

void cluster_scrub_flip_bits(struct cluster *cluster)
{
    struct flips flips = {
        .cluster = cluster, .topic_id = cluster->topic_id, .partition = cluster->writers[0].partition};
    cluster_wait_ms(cluster, CALL_MS);
    cluster->reader.asker.next_ns = INT64_MAX; /* until the next pass, it would be sent the corrupt batches */
    cluster->is_quiet = false;
    if (flips_count_replicas(&flips) >= REPLICAS)
        flips_precede_copy(&flips);
    for (int rounds = cluster_between(cluster, 1, FLIPS_MAX / REPLICAS); rounds > 0; rounds--)
        flips_hit_all_replicas(&flips);
    cluster_wait_ms(cluster, cluster_between(cluster, 0, TWO_PASSES_MS / 2));
    if (cluster_one_in(cluster, 3))
        cluster_stop_node(cluster, cluster_between(cluster, 0, cluster->count - 1));
    else if (flips_allow_crash(&flips) && cluster_one_in(cluster, 2))
        cluster_crash_node(cluster, cluster_between(cluster, 0, cluster->count - 1), cluster_one_in(cluster, 2));
    flips_await_repairs(&flips);
    cluster->is_quiet = true;
    cluster_wait_ms(cluster, TWO_PASSES_MS);
    flips_await_repairs(&flips);
    for (int i = 0; i < cluster->count; i++)
        flips_check_epochs(&flips, i);
    if (cluster->compacts)
        flips_hit_compacted(cluster);
    else if (cluster_one_in(cluster, 3))
        flips_lower_epoch(&flips);
    cluster->reader.asker.next_ns = 0;
}
