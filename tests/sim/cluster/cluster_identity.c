/* Faults that threaten the identity of the cluster. K14: one cluster id has one history.
 *
 *   two of three voters lose their disks and start before the third   they elect nobody, and nothing is lost
 *   a node's metadata log has the same offsets and epochs as the      it is refused by name and never serves
 *   cluster's, but different records
 */
#include "net/broker/control.h"
#include "tests/sim/cluster/cluster_world.h"

#define METADATA_LOG "/data0/__cluster_metadata-0"

static const struct quorum *identity_quorum(const struct cluster *cluster, int i)
{
    return metadata_quorum(broker_control(cluster->hosts[i].broker)->control->metadata);
}

/* ---- two empty voters -------------------------------------------------------------------------------------------- */

/* Every partition has a replica on the surviving voter or on a broker that does not vote. */
static bool identity_data_survives(const struct image *image, int survivor)
{
    for (int32_t t = 0; t < image->topic_count; t++)
        for (int32_t p = 0; p < image->topics[t]->partition_count; p++) {
            const struct image_partition *partition = &image->topics[t]->partitions[p];
            bool survives = false;
            for (int32_t r = 0; r < partition->isr_count; r++)
                survives |= partition->isr[r] == survivor + 1 || partition->isr[r] > NODES_MIN;
            if (!survives)
                return false;
        }
    return true;
}

/* Records that only the lost voters have are lost by definition. */
static bool identity_has_all_metadata(const struct cluster *cluster, int survivor)
{
    for (int i = 0; i < cluster->count; i++)
        if (cluster->hosts[i].state != HOST_READY ||
            quorum_end_offset(identity_quorum(cluster, i)) >
                quorum_committed_offset(identity_quorum(cluster, survivor)) + 1)
            return false;
    return true;
}

bool cluster_lose_two_voters(struct cluster *cluster)
{
    enum { QUIET_WITHIN_MS = 2000, ALONE_MIN_MS = 100, ALONE_MAX_MS = 8000 };
    int survivor = cluster_between(cluster, 0, NODES_MIN - 1);
    if (cluster->voters != NODES_MIN || !cluster->hosts[0].config->ringmain_quorum_wait_for_all_voters)
        return false;
    for (int ms = 0; ms < QUIET_WITHIN_MS && !identity_has_all_metadata(cluster, survivor); ms++)
        cluster_pass(cluster);
    if (!identity_has_all_metadata(cluster, survivor) ||
        !identity_data_survives(cluster_image_of(cluster, survivor), survivor))
        return false;
    cluster_crash_node(cluster, survivor, false);
    for (int i = 0; i < NODES_MIN; i++) {
        if (i != survivor)
            cluster_replace_disk(cluster, i);
        cluster->down_until_ns[i] = i == survivor ? INT64_MAX : 0;
    }
    for (int ms = cluster_between(cluster, ALONE_MIN_MS, ALONE_MAX_MS); ms > 0; ms--) {
        cluster_pass(cluster);
        for (int i = 0; i < NODES_MIN; i++)
            if (cluster->hosts[i].state != HOST_OFF && quorum_role(identity_quorum(cluster, i)) == QUORUM_LEADER)
                cluster_broke(cluster, "K14: the empty node %d leads while node %d has the metadata", i + 1,
                              survivor + 1);
    }
    cluster->down_until_ns[survivor] = 0;
    return true;
}

/* ---- a log with another history ---------------------------------------------------------------------------------- */

/* As if another cluster had written the same records some milliseconds later. */
static void identity_shift_time(struct cluster *cluster, int i, int by_ms)
{
    enum { CRC_POS = 17, FIRST_TIMESTAMP_POS = 27, MAX_TIMESTAMP_POS = 35, FILE_MAX = 4 << 20 };
    static const char path[] = METADATA_LOG "/00000000000000000000.log";
    struct fs *fs = sim_disk_fs(sim_node_disk(cluster->hosts[i].node));
    struct batch_header header;
    void *data;
    size_t length;
    if (fs_read_file(fs, cluster->hosts[i].mem, path, FILE_MAX, &data, &length) != ERR_OK)
        cluster_broke(cluster, "node %d has no metadata log", i + 1);
    for (size_t pos = 0;
         batch_read_header((uint8_t *)data + pos, length - pos, &header) == ERR_OK && header.size <= length - pos;
         pos += header.size) {
        uint8_t *batch = (uint8_t *)data + pos;
        size_t from = batch_crc_from(&header);
        put_i64(batch + FIRST_TIMESTAMP_POS, get_i64(batch + FIRST_TIMESTAMP_POS) + by_ms);
        put_i64(batch + MAX_TIMESTAMP_POS, get_i64(batch + MAX_TIMESTAMP_POS) + by_ms);
        put_u32(batch + CRC_POS, batch_crc_add(&header, 0, batch + from, header.size - from));
    }
    if (fs_write_file(fs, path, data, length) != ERR_OK)
        cluster_broke(cluster, "no disk");
    mem_free(cluster->hosts[i].mem, data, length + 1);
}

static void identity_keep_down(struct cluster *cluster, int i)
{
    cluster->down_until_ns[i] = INT64_MAX;
    while (cluster->hosts[i].state != HOST_OFF) {
        cluster_pass(cluster);
        cluster->down_until_ns[i] = INT64_MAX;
    }
}

bool cluster_offer_other_history(struct cluster *cluster)
{
    enum { AWAY_MAX_MS = 4000, SHIFT_MS = 7 };
    int i = cluster_between(cluster, 0, cluster->count - 1);
    struct host *host = &cluster->hosts[i];
    if (cluster->snapshots || cluster->clocks) /* the log is in one segment, and the leader has all of it */
        return false;
    if (cluster_one_in(cluster, 2))
        cluster_stop_node(cluster, i);
    else
        cluster_crash_node(cluster, i, false);
    identity_keep_down(cluster, i);
    cluster_wait_ms(cluster, cluster_between(cluster, 0, AWAY_MAX_MS));
    cluster_say(cluster, "node %d gets a metadata log with another history", i + 1);
    identity_shift_time(cluster, i, SHIFT_MS);
    cluster->sick = i; /* its start may fail */
    cluster->down_until_ns[i] = 0;
    cluster->right_by_ns = sim_now_ns(cluster->sim) + CALM_MS * MS;
    for (host->why[0] = '\0'; strstr(host->why, "different history") == NULL; cluster_pass(cluster))
        if (host->state == HOST_READY || cluster_is_late(cluster))
            cluster_broke(cluster, "K14: node %d is not refused, although its metadata log has another history", i + 1);
    identity_keep_down(cluster, i);
    cluster->sick = -1;
    identity_shift_time(cluster, i, -SHIFT_MS);
    cluster->down_until_ns[i] = 0;
    return true;
}
