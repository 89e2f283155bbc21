#include "tests/sim/cluster/cluster_hung_drive.h"

#include "core/dirs/log_dirs.h"
#include "io/sim/sim_drive.h"

#include <stdio.h>

enum { WITHIN_MS = 20000, STEP_MS = 100 };

struct cluster_hang {
    struct sim_hang hang;
    struct cluster *cluster;
    int node, dir;
};

static void cluster_hang_called_inline(struct sim_hang *base, const char *call, const char *path)
{
    struct cluster_hang *hang = CONTAINER_OF(base, struct cluster_hang, hang);
    if (*log_dirs_blocked_flag(hang->cluster->hosts[hang->node].broker->dirs, hang->dir))
        cluster_broke(hang->cluster, "an event loop calls %s in a directory that is known to be stalled: %s", call,
                      path);
}

static bool cluster_hang_has_file(const struct cluster_hang *hang, int dir, const char *name)
{
    char path[FS_PATH_MAX];
    struct fs_info info;
    snprintf(path, sizeof path, "/data%d/%s", dir, name);
    return fs_info(sim_disk_fs(sim_node_disk(hang->cluster->hosts[hang->node].node)), path, &info) == ERR_OK;
}

/* One with a replica that is being written to, if there is any. The first directory has the metadata log. */
static int cluster_hang_choose_dir(const struct cluster_hang *hang)
{
    char name[32];
    for (int i = 0; i < PARTITIONS; i++) {
        snprintf(name, sizeof name, TOPIC "-%d", i);
        for (int dir = 1; dir < hang->cluster->dirs; dir++)
            if (cluster_hang_has_file(hang, dir, name))
                return dir;
    }
    return 1;
}

static bool cluster_hang_has_markers(const struct cluster_hang *hang)
{
    for (int dir = 0; dir < hang->cluster->dirs; dir++)
        if (cluster_hang_has_file(hang, dir, ".kafka_cleanshutdown") != (dir != hang->dir))
            return false;
    return true;
}

void cluster_hang_drive(struct cluster *cluster)
{
    struct cluster_hang hang = {.cluster = cluster, .node = cluster_between(cluster, 0, cluster->count - 1)};
    struct host *host = &cluster->hosts[hang.node];
    for (int ms = 0; host->state != HOST_READY; ms += STEP_MS) {
        if (ms >= WITHIN_MS)
            cluster_broke(cluster, "node %d does not become ready", hang.node + 1);
        cluster_wait_ms(cluster, STEP_MS);
    }
    hang.dir = cluster_hang_choose_dir(&hang);
    hang.hang = (struct sim_hang){(const char *)shape_dir_path(hang.dir).data, cluster_hang_called_inline};
    if (hang.dir % 2 == 1)
        shape_assume_heavy_load(host->broker);
    cluster_say(cluster, "node %d: %s hangs", hang.node + 1, hang.hang.path);
    sim_drive_hang(sim_node_disk(host->node), &hang.hang);
    cluster_wait_ms(cluster, cluster_between(cluster, 0, 4000));
    cluster_stop_node(cluster, hang.node);
    for (int ms = 0; !cluster_hang_has_markers(&hang); ms += STEP_MS) {
        if (ms >= WITHIN_MS)
            cluster_broke(cluster, "the healthy directories of node %d get no clean-shutdown marker", hang.node + 1);
        cluster_wait_ms(cluster, STEP_MS);
    }
    cluster_say(cluster, "node %d: the healthy directories have their markers", hang.node + 1);
    if (cluster_one_in(cluster, 2))
        cluster_crash_node(cluster, hang.node, true);
    sim_drive_hang(sim_node_disk(host->node), NULL);
}
