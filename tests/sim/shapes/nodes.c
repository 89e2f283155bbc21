/* The procedures of docs/clusters.md and docs/operating.md for nodes, voters and drives. */
#include "core/dirs/log_dirs.h"
#include "core/log/log.h"
#include "core/partition/partition.h"
#include "core/tier/catalog/record.h"
#include "tests/sim/clients/clients.h"
#include "io/base/prefix.h"
#include "net/broker/control.h"
#include "tests/sim/shapes/internal.h"

void nodes_stop(struct shapes *shapes, int i)
{
    struct cluster *cluster = shapes->cluster;
    do {
        if (cluster->hosts[i].state == HOST_READY)
            cluster_stop_node(cluster, i);
        cluster->down_until_ns[i] = INT64_MAX;
        health_wait(shapes, "K34: node %d does not shut down", i + 1);
    } while (cluster->hosts[i].state != HOST_OFF);
}

void nodes_start(struct shapes *shapes, int i)
{
    shapes->cluster->down_until_ns[i] = 0;
    health_extend(shapes);
}

bool nodes_restart_all(struct shapes *shapes)
{
    health_await(shapes);
    for (int i = 0; i < shapes->cluster->count; i++)
        cluster_stop_node(shapes->cluster, i);
    return true;
}

/* The producers of tests/sim/clients allow no loss of records, and create topics during a drain. */
static void nodes_finish_clients(struct shapes *shapes)
{
    crashes_disarm(shapes);
    clients_finish(shapes->cluster);
    health_extend(shapes);
    crashes_arm(shapes);
}

/* ---- voters ---- */

static struct uuid nodes_directory_id(struct shapes *shapes, int i)
{
    health_await(shapes);
    return log_dirs_metadata_id(shapes->cluster->hosts[i].broker->dirs);
}

static void nodes_remove_voter(struct shapes *shapes, int i, struct uuid directory_id)
{
    struct remove_raft_voter_request request = {
        .cluster_id = SLICE_LITERAL(SHAPES_CLUSTER_ID), .voter_id = i + 1, .voter_directory_id = directory_id};
    struct remove_raft_voter_response response;
    FACTS_REQUEST(shapes, API_REMOVE_RAFT_VOTER, &request, &response, response.error_code, KAFKA_ERROR_VOTER_NOT_FOUND);
}

static bool nodes_is_voter(struct shapes *shapes, struct uuid directory_id)
{
    struct quorum_replica replicas[2 * NODES_MAX];
    health_await(shapes);
    int count = quorum_replicas(metadata_quorum(health_controller(shapes)), replicas, COUNT_OF(replicas));
    for (int k = 0; k < count; k++)
        if (replicas[k].is_voter && uuid_equal(replicas[k].key.directory, directory_id))
            return true;
    return false;
}

static void nodes_add_voter(struct shapes *shapes, int i)
{
    struct add_raft_voter_request_listener listener = {.name = SLICE_LITERAL("CONTROLLER"),
                                                       .host = slice_from_string(cluster_host(shapes->cluster, i)),
                                                       .port = SHAPES_CONTROLLER_PORT};
    struct add_raft_voter_request request = {.cluster_id = SLICE_LITERAL(SHAPES_CLUSTER_ID),
                                             .timeout_ms = CALL_MS,
                                             .voter_id = i + 1,
                                             .voter_directory_id = nodes_directory_id(shapes, i),
                                             .listeners = {&listener, 1},
                                             .ack_when_committed = true};
    struct add_raft_voter_response response;
    if (!shapes->joins_automatically)
        FACTS_REQUEST(shapes, API_ADD_RAFT_VOTER, &request, &response, response.error_code,
                      KAFKA_ERROR_DUPLICATE_VOTER);
    while (!nodes_is_voter(shapes, request.voter_directory_id))
        health_wait(shapes, "K34: node %d does not become a voter", i + 1);
}

bool nodes_retire_voter(struct shapes *shapes)
{
    if (shapes->topology->voter_count < 3)
        return false;
    entities_upgrade_voters(shapes);
    int i = shapes->topology->first_voter + cluster_between(shapes->cluster, 0, shapes->topology->voter_count - 1);
    struct uuid directory_id = nodes_directory_id(shapes, i);
    struct unregister_controller_request request = {.controller_id = i + 1};
    struct unregister_controller_response response;
    nodes_stop(shapes, i);
    nodes_remove_voter(shapes, i, directory_id);
    FACTS_REQUEST(shapes, API_UNREGISTER_CONTROLLER, &request, &response, response.error_code,
                  KAFKA_ERROR_CONTROLLER_ID_NOT_REGISTERED);
    nodes_start(shapes, i);
    if (!shapes->joins_automatically && nodes_is_voter(shapes, directory_id))
        cluster_broke(shapes->cluster, "K37: the removed node %d is a voter", i + 1);
    nodes_add_voter(shapes, i);
    return true;
}

/* ---- drives, as bits: those of the log directories, and then that of metadata.log.dir ---- */

static const char *nodes_drive_path(int drive)
{
    return drive == SHAPES_DIRS_MAX ? SHAPES_METADATA_DRIVE : topology_dir(drive);
}

static unsigned nodes_metadata_drive(const struct shapes *shapes, int i)
{
    return 1U << (shapes->has_metadata_drive ? SHAPES_DIRS_MAX : __builtin_ctz(shapes->dirs[i]));
}

static bool nodes_has_only_replica(const struct shapes *shapes, int i, int dir, const struct image_topic *topic,
                                   int32_t index)
{
    const struct partition *replica =
        i < shapes->topology->broker_count ? health_replica(shapes, i, topic->id, index) : NULL;
    return replica != NULL && replica->replica_count == 1 &&
           string_starts_with(log_directory(replica->log), topology_dir(dir));
}

/* Not those with the only copy of the metadata log or of __remote_log_metadata, whose loss needs a restore. */
static unsigned nodes_replaceable_drives(struct shapes *shapes, int i)
{
    const struct image_topic *catalog = image_topic_by_name(health_await(shapes), SLICE_LITERAL(CATALOG_TOPIC));
    unsigned drives = shapes->dirs[i] | nodes_metadata_drive(shapes, i);
    if (shapes->topology->voter_count <= 1 && i == shapes->topology->first_voter)
        drives &= ~nodes_metadata_drive(shapes, i);
    for (int32_t index = 0; catalog != NULL && index < catalog->partition_count; index++)
        for (int dir = 0; dir < SHAPES_DIRS_MAX; dir++)
            if (nodes_has_only_replica(shapes, i, dir, catalog, index))
                drives &= ~(1U << dir);
    return drives;
}

static int nodes_any_drive(struct shapes *shapes, unsigned drives)
{
    for (;;) {
        int drive = cluster_between(shapes->cluster, 0, SHAPES_DIRS_MAX);
        if ((drives >> drive & 1) != 0)
            return drive;
    }
}

static void nodes_forget_records(struct shapes *shapes, int i, int dir)
{
    const struct image *image = health_newest_image(shapes);
    for (int32_t t = 0; t < image->topic_count; t++)
        for (int32_t index = 0; index < image->topics[t]->partition_count; index++)
            if (nodes_has_only_replica(shapes, i, dir, image->topics[t], index))
                records_forget(shapes, image->topics[t], index);
}

static void nodes_mount_new(struct shapes *shapes, int i, unsigned drives)
{
    for (int drive = 0; drive <= SHAPES_DIRS_MAX; drive++)
        if ((drives >> drive & 1) != 0) {
            cluster_say(shapes->cluster, "node %d gets a new drive at %s", i + 1, nodes_drive_path(drive));
            topology_new_drive(shapes, i, nodes_drive_path(drive));
        }
}

static void nodes_leave_out(struct shapes *shapes, int i, unsigned drives)
{
    topology_set_dirs(shapes, i, shapes->dirs[i] & ~drives);
}

/* An interrupted start can have fetched the registration with the old drive. The next one then keeps the replicas of
 * that drive offline, and the manual says to restart once more. */
static void nodes_confirm_removal(struct shapes *shapes, int i)
{
    const struct host *host = &shapes->cluster->hosts[i];
    int crash_count = shapes->crashes.count;
    while (host->state != HOST_READY)
        health_wait(shapes, "K34: node %d is not ready", i + 1);
    if (shapes->crashes.count == crash_count || log_dirs_are_complete(host->broker->dirs))
        return;
    nodes_stop(shapes, i);
    nodes_start(shapes, i);
}

static void nodes_lose(struct shapes *shapes, int i, unsigned drives,
                       void (*remedy)(struct shapes *shapes, int i, unsigned drives))
{
    if (shapes->replica_count == 1)
        nodes_finish_clients(shapes);
    records_pause(shapes);
    bool loses_metadata = (drives & nodes_metadata_drive(shapes, i)) != 0; /* the remedy can choose another drive */
    struct uuid directory_id = nodes_directory_id(shapes, i);
    for (int dir = 0; dir < SHAPES_DIRS_MAX; dir++)
        if ((drives >> dir & 1) != 0)
            nodes_forget_records(shapes, i, dir);
    if (cluster_one_in(shapes->cluster, 2))
        cluster_crash_node(shapes->cluster, i, cluster_one_in(shapes->cluster, 2));
    nodes_stop(shapes, i);
    remedy(shapes, i, drives);
    nodes_start(shapes, i);
    shapes->writes_left = SHAPES_WRITES;
    if (remedy == nodes_leave_out)
        nodes_confirm_removal(shapes, i);
    if (!shapes->is_dynamic || !topology_is_voter(shapes, i) || !loses_metadata)
        return;
    if (!shapes->joins_automatically)
        nodes_remove_voter(shapes, i, directory_id);
    nodes_add_voter(shapes, i);
}

bool nodes_replace_drive(struct shapes *shapes)
{
    int i = cluster_between(shapes->cluster, 0, shapes->cluster->count - 1);
    unsigned drives = nodes_replaceable_drives(shapes, i);
    if (drives != 0)
        nodes_lose(shapes, i, 1U << nodes_any_drive(shapes, drives), nodes_mount_new);
    return drives != 0;
}

bool nodes_replace_machine(struct shapes *shapes)
{
    int i = cluster_between(shapes->cluster, 0, shapes->cluster->count - 1);
    unsigned drives = nodes_replaceable_drives(shapes, i);
    if (drives != 0)
        nodes_lose(shapes, i, drives, nodes_mount_new);
    return drives != 0;
}

bool nodes_lose_first_dir(struct shapes *shapes)
{
    for (int i = shapes->topology->broker_count - 1; i >= 0; i--) {
        unsigned first = shapes->dirs[i] & nodes_metadata_drive(shapes, i);
        if (first != shapes->dirs[i] && (nodes_replaceable_drives(shapes, i) & first) != 0) {
            nodes_lose(shapes, i, first, nodes_leave_out);
            return true;
        }
    }
    return false;
}

bool nodes_add_dir(struct shapes *shapes)
{
    int i = facts_any_broker(shapes) - 1, dir = __builtin_ctz(~shapes->dirs[i]);
    if (dir == SHAPES_DIRS_MAX || (dir == 0 && !shapes->has_metadata_drive)) /* the metadata log stays in the first */
        return false;
    nodes_stop(shapes, i);
    nodes_mount_new(shapes, i, 1U << dir);
    topology_set_dirs(shapes, i, shapes->dirs[i] | 1U << dir);
    nodes_start(shapes, i);
    return true;
}

bool nodes_remove_dir(struct shapes *shapes)
{
    int i = facts_any_broker(shapes) - 1;
    if (__builtin_popcount(shapes->dirs[i]) == 1)
        return false;
    int dir = nodes_any_drive(shapes, shapes->dirs[i] & ~nodes_metadata_drive(shapes, i));
    nodes_finish_clients(shapes);
    topics_drain_dir(shapes, i, dir);
    nodes_stop(shapes, i);
    nodes_leave_out(shapes, i, 1U << dir);
    nodes_start(shapes, i);
    return true;
}

/* ---- brokers ---- */

/* The last broker is drained and removed. Then it joins again, as a new machine unless it is a voter. */
bool nodes_retire_broker(struct shapes *shapes)
{
    int i = shapes->topology->broker_count - 1;
    struct unregister_broker_request request = {.broker_id = i + 1};
    struct unregister_broker_response response;
    if (shapes->topology->broker_count == (shapes->is_tiered ? shapes->topology->replica_count : shapes->replica_count))
        return false;
    nodes_finish_clients(shapes);
    topics_drain_broker(shapes, i);
    nodes_stop(shapes, i);
    FACTS_REQUEST(shapes, API_UNREGISTER_BROKER, &request, &response, response.error_code,
                  KAFKA_ERROR_BROKER_ID_NOT_REGISTERED);
    while (health_controller(shapes) == NULL)
        health_wait(shapes, "K34: there is no active controller");
    if (image_broker_by_id(metadata_latest(health_controller(shapes)), i + 1) != NULL)
        cluster_broke(shapes->cluster, "K37: the removed broker %d is registered", i + 1);
    if (!topology_is_voter(shapes, i))
        nodes_mount_new(shapes, i, shapes->dirs[i] | nodes_metadata_drive(shapes, i));
    nodes_start(shapes, i);
    return true;
}
