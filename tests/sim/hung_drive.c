/* One log directory of a large machine hangs, but not the one with the metadata log. Topics must still be created,
 * checkpointed and deleted in the others, and no event loop may make a blocking call on the drive.
 * The hang ends by itself, during a shutdown, or with a power cut after the shutdown has begun. */
#include "core/dirs/log_dirs.h"
#include "io/sim/sim_drive.h"
#include "tests/sim/world.h"

#include <stdio.h>

enum { WITHIN_MS = 20000, CONNECTS_WITHIN_MS = 300000 };
enum { STEP_MS = 50, CHECKPOINT_BYTES = 64 << 10, PARTITION_COUNT = 2 * SHAPE_DIRS_MAX };
#define TOPIC "during-hang"

struct hung_drive {
    struct sim_hang hang;
    struct world *world;
    int dir;
};

static bool hung_drive_is_known(const struct hung_drive *hung)
{
    return *log_dirs_blocked_flag(hung->world->host.broker->dirs, hung->dir);
}

static void hung_drive_called_inline(struct sim_hang *hang, const char *call, const char *path)
{
    struct hung_drive *hung = CONTAINER_OF(hang, struct hung_drive, hang);
    /* A shutdown, and the opening of a replica that a job has just created, have no time limit (io/reactor/io.h). */
    bool changes = strcmp(call, "open") != 0 && strcmp(call, "stat") != 0 && strcmp(call, "getdents") != 0;
    if (hung_drive_is_known(hung) || (hung->world->host.state == HOST_READY && changes))
        world_fail(hung->world, "an event loop calls %s on the hung drive: %s", call, path);
}

static struct fs *hung_drive_fs(const struct hung_drive *hung)
{
    return sim_disk_fs(sim_node_disk(hung->world->host.node));
}

static bool hung_drive_has_file(const struct hung_drive *hung, int dir, const char *name)
{
    char path[FS_PATH_MAX];
    struct fs_info info;
    snprintf(path, sizeof path, "%.*s/%s", SLICE_ARG(shape_dir_path(dir)), name);
    return fs_info(hung_drive_fs(hung), path, &info) == ERR_OK;
}

static void hung_drive_read_checkpoint(const struct hung_drive *hung, int dir, char text[CHECKPOINT_BYTES])
{
    char path[FS_PATH_MAX];
    io_file file;
    size_t got = 0;
    snprintf(path, sizeof path, "%.*s/recovery-point-offset-checkpoint", SLICE_ARG(shape_dir_path(dir)));
    if (fs_open(hung_drive_fs(hung), path, FS_READ, &file) == ERR_OK) {
        enum err err = fs_read(hung_drive_fs(hung), file, text, CHECKPOINT_BYTES - 1, 0, &got);
        ASSERT(err == ERR_OK && got < CHECKPOINT_BYTES - 1);
        fs_close(hung_drive_fs(hung), file);
    }
    text[got] = '\0';
}

/* The topic's replicas in the healthy directories. -1: their checkpoints name other replicas than they have. */
static int hung_drive_count_replicas(const struct hung_drive *hung)
{
    char text[CHECKPOINT_BYTES], name[32], line[32];
    int count = 0;
    for (int dir = 0; dir < hung->world->dirs; dir++) {
        hung_drive_read_checkpoint(hung, dir, text);
        for (int i = 0; i < PARTITION_COUNT && dir != hung->dir; i++) {
            snprintf(name, sizeof name, TOPIC "-%d", i);
            snprintf(line, sizeof line, "\n" TOPIC " %d ", i);
            bool exists = hung_drive_has_file(hung, dir, name);
            if (exists != (strstr(text, line) != NULL))
                return -1;
            count += exists;
        }
    }
    return count;
}

static bool hung_drive_has_some(const struct hung_drive *hung)
{
    return hung_drive_count_replicas(hung) > 0;
}

static bool hung_drive_has_none(const struct hung_drive *hung)
{
    return hung_drive_count_replicas(hung) == 0;
}

static bool hung_drive_has_all(const struct hung_drive *hung)
{
    return hung_drive_count_replicas(hung) == PARTITION_COUNT;
}

/* While the others still count as full, all new replicas would go to the drive before its hang can be known. */
static bool hung_drive_is_ready(const struct hung_drive *hung)
{
    const struct world *world = hung->world;
    bool is_ready = world->topics_made && world->host.state == HOST_READY && client_admin_is_connected(world->admin);
    for (int dir = 0; is_ready && dir < world->dirs; dir++)
        is_ready = !log_dirs_is_full(world->host.broker->dirs, dir);
    return is_ready;
}

static bool hung_drive_has_recovered(const struct hung_drive *hung)
{
    return hung->world->host.state == HOST_READY && log_dirs_stalled(hung->world->host.broker->dirs) == 0;
}

static void hung_drive_await(struct hung_drive *hung, bool (*holds)(const struct hung_drive *hung), const char *what)
{
    for (int ms = 0; !holds(hung); ms += STEP_MS) {
        if (ms >= WITHIN_MS)
            world_fail(hung->world, "hung drive %s: not within %d ms: %s", hung->hang.path, WITHIN_MS, what);
        world_run_ms(hung->world, STEP_MS);
    }
    world_say(hung->world, "%s", what);
}

/* A move to the drive keeps its old directory busy, so the markers cannot be required. */
static void hung_drive_shut_down(struct hung_drive *hung)
{
    struct world *world = hung->world;
    int marker_count = 0;
    host_stop(&world->host);
    world_run_ms(world, 4000);
    for (int dir = 0; dir < world->dirs; dir++)
        marker_count += hung_drive_has_file(hung, dir, ".kafka_cleanshutdown");
    world_say(world, "%d of %d directories have a clean-shutdown marker", marker_count, world->dirs);
    if (hung_drive_has_file(hung, hung->dir, ".kafka_cleanshutdown"))
        world_fail(world, "the hung drive has a clean-shutdown marker");
    if (world_half(world))
        return;
    world_say(world, "power cut");
    host_crash(&world->host, SIM_POWER_CUT);
    model_power_cut(world);
    world->power_cuts++;
}

void world_hang_drive(struct world *world)
{
    struct hung_drive hung = {.world = world, .dir = world_between(world, 1, world->dirs - 1)};
    hung.hang = (struct sim_hang){(const char *)shape_dir_path(hung.dir).data, hung_drive_called_inline};
    /* A connection attempt that a power cut has left without a response takes long to time out. */
    for (int ms = 0; ms < CONNECTS_WITHIN_MS && !hung_drive_is_ready(&hung); ms += STEP_MS)
        world_run_ms(world, STEP_MS);
    hung_drive_await(&hung, hung_drive_is_ready, "the broker is ready");
    if (hung.dir % 2 == 1)
        shape_assume_heavy_load(world->host.broker);
    world_say(world, "%s hangs", hung.hang.path);
    sim_drive_hang(sim_node_disk(world->host.node), &hung.hang);
    world_run_ms(world, world_between(world, 0, 500));
    client_admin_order(world->admin, ADMIN_CREATE, TOPIC, PARTITION_COUNT);
    hung_drive_await(&hung, hung_drive_has_some, "a topic is created and checkpointed");
    client_admin_order(world->admin, ADMIN_DELETE, TOPIC, 0);
    hung_drive_await(&hung, hung_drive_has_none, "the topic is deleted");
    if (hung_drive_is_known(&hung)) { /* a drive that nothing has been written to goes unnoticed */
        client_admin_order(world->admin, ADMIN_CREATE, TOPIC, PARTITION_COUNT);
        hung_drive_await(&hung, hung_drive_has_all, "all of its replicas are created again in the other directories");
    }
    client_admin_order(world->admin, ADMIN_FREE, NULL, 0);
    world_run_ms(world, world_between(world, 0, 1000));
    if (world_half(world))
        hung_drive_shut_down(&hung);
    sim_drive_hang(sim_node_disk(world->host.node), NULL);
    hung_drive_await(&hung, hung_drive_has_recovered, "no directory is stalled any more");
}
