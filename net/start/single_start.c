/* A single node has no controller to wait for. It writes its own registration, unfenced, in one batch. */
#include "core/controller/initial_users.h"
#include "io/base/coverage_mark.h"
#include "io/reactor/diag.h"
#include "net/start/boot.h"
#include "net/start/initial_users.h"

#include <stdio.h>

enum { REGISTRATION_BYTES = 64 << 20 }; /* a missing drive changes each of its partitions */

static void registered(struct metadata_change *change)
{
    struct boot *boot = CONTAINER_OF(change, struct boot, change);
    arena_fini(&boot->arena);
    if (boot->stage != BOOT_REGISTERING)
        return;
    if (change->err != ERR_OK) {
        boot_fail(boot, "the broker could not register itself in the metadata log", change->err);
        return;
    }
    lifecycle_begin(&boot->control.member.lifecycle, boot->broker.epoch);
    boot_advance(boot);
}

/* The advertised listeners, with the ports that were bound. NULL: no memory. */
static struct image_endpoint *boot_endpoints(struct boot *boot, struct arena *arena, int *count)
{
    const struct broker_config *config = boot->config;
    struct image_endpoint *list = ARENA_ARRAY(arena, struct image_endpoint, (size_t)config->listener_count);
    *count = 0;
    for (int i = 0; list != NULL && i < config->listener_count; i++) {
        const struct config_listener *from = &config->listeners_parsed[i];
        if (from->is_controller)
            continue;
        list[(*count)++] = (struct image_endpoint){.name = from->name,
                                                   .host = broker_told_host(&boot->broker, i),
                                                   .port = broker_told_port(&boot->broker, i),
                                                   .security = (int16_t)from->security};
    }
    return list;
}

static bool is_lost(struct controller_places *places, const struct image_topic *topic, int32_t partition)
{
    struct boot *boot = CONTAINER_OF(places, struct boot, places);
    const struct log_dirs *dirs = boot->broker.dirs;
    struct slice name = slice_of(topic->name, topic->name_length);
    bool is_here =
        log_dirs_has(dirs, name, partition, topic->id) || log_dirs_is_blank(dirs, name, partition, topic->id);
    /* A drive that failed while the log was being created is back. */
    struct uuid assigned = controller_directory_of(&topic->partitions[partition], boot->config->node);
    bool is_unfinished =
        !uuid_is_zero(assigned) && log_dirs_has_id(dirs, assigned) && topic->partitions[partition].isr_count == 0;
    bool lost = log_dirs_is_lost(dirs, name, partition, topic->id) ||
                (topic->partitions[partition].leader < 0 && !is_here && !is_unfinished);
    boot->lost_count += lost;
    return lost;
}

/* Fills in what the cluster shall know of this incarnation, and works out its records. */
static enum err registration_records(struct boot *boot, struct controller *controller)
{
    struct broker *broker = &boot->broker;
    int dir_count = log_dirs_count(broker->dirs);
    struct controller_registration registration = {.incarnation = broker->incarnation, .epoch = broker->epoch};
    struct uuid *ids = ARENA_ARRAY(&boot->arena, struct uuid, (size_t)dir_count);
    registration.endpoints = boot_endpoints(boot, &boot->arena, &registration.endpoint_count);
    if (registration.endpoints == NULL || ids == NULL)
        return ERR_NO_MEMORY;
    for (int i = 0; i < dir_count; i++)
        if (!log_dirs_is_offline(broker->dirs, i))
            ids[registration.log_dir_count++] = log_dirs_id(broker->dirs, i);
    registration.log_dirs = ids;
    registration.features = boot->levels;
    registration.feature_count = boot->level_count;
    boot->places = (struct controller_places){.is_lost = is_lost, .missing = log_dirs_missing(broker->dirs)};
    if (uuid_is_zero(boot->places.missing))
        boot->places.missing = CONTROLLER_DIRECTORY_LOST;
    registration.places = &boot->places;
    enum err err = controller_register_broker(controller, &registration);
    if (err == ERR_OK)
        err = initial_users_after_registration(controller, &boot->initial_users);
    return err == ERR_OK ? meta_records_append(&controller->records, controller->arena, &boot->credentials) : err;
}

/* A single node keeps its leader epochs across a crash. Followers would truncate what it has lost, or diverge from it.
 * Only a node that has had a controller listener has a quorum-state file. */
enum err boot_check_alone(const struct boot *boot, struct fs *fs, char why[WHY_SIZE])
{
    const struct image *image = metadata_latest(boot->control.metadata);
    char path[FS_PATH_MAX];
    struct fs_info info;
    snprintf(path, sizeof path, "%.900s/__cluster_metadata-0/quorum-state", boot->config->metadata_dir);
    if (image->broker_count < 2 || fs_info(fs, path, &info) != ERR_OK)
        return ERR_OK;
    for (int32_t t = 0; t < image->topic_count; t++)
        for (int32_t p = 0; p < image->topics[t]->partition_count; p++) {
            const struct image_partition *partition = &image->topics[t]->partitions[p];
            if (partition->leader != image->node_id || partition->isr_count < 2)
                continue;
            why_set(why,
                    "this node cannot start without its controller listener, because other brokers replicate %s-%d "
                    "from it. Start it as before, with --cluster or with controller.listener.names",
                    image->topics[t]->name, p);
            return ERR_INVALID;
        }
    return ERR_OK;
}

void boot_register_alone(struct boot *boot)
{
    struct metadata *metadata = boot->control.metadata;
    boot->broker.epoch = quorum_end_offset(metadata_quorum(metadata));
    arena_init(&boot->arena, io_mem(boot_io(boot)), REGISTRATION_BYTES);
    struct controller controller = {.image = metadata_latest(metadata), .arena = &boot->arena};
    bool has_room = !metadata_is_in_transaction(metadata) ||
                    meta_records_add(&controller.records, &boot->arena, META_ABORT_TRANSACTION) != NULL;
    enum err err = has_room ? registration_records(boot, &controller) : ERR_NO_MEMORY;
    boot->change = (struct metadata_change){
        .done = registered, .records = controller.records.items, .count = controller.records.count};
    if (boot->lost_count > 0)
        DIAG(boot_io(boot), DIAG_ERROR,
             "partitions have no leader, because their directories are missing; they are not recreated", "count=%d",
             (int)boot->lost_count);
    if (err == ERR_OK)
        err = metadata_change(metadata, &boot->change);
    if (err != ERR_OK)
        boot_fail(boot, "the broker could not register itself in the metadata log", err);
}

/* The metadata would go on naming this node as the leader of the partitions there. Apache Kafka exits too
 * (ReplicaManager.handleLogDirFailure). A node with others has stopped already if its metadata log has failed. */
static void boot_dir_failed(struct log_dirs_alarm *alarm, int dir)
{
    struct boot *boot = CONTAINER_OF(alarm, struct boot, alarm);
    const struct log_dirs *dirs = boot->broker.dirs;
    bool has_metadata = uuid_equal(log_dirs_id(dirs, dir), log_dirs_metadata_id(dirs));
    bool has_failed_log = quorum_failed(metadata_quorum(boot->control.metadata));
    if (boot->stop_wanted || (!has_failed_log && (boot->is_joining || !has_metadata)))
        return;
    COVERAGE_MARK(exit_after_failure_of_metadata_drive);
    DIAG(boot_io(boot), DIAG_ERROR, "this node cannot continue",
         "reason=\"%s; this node stops and has to be restarted\" directory=\"%s\"",
         has_metadata ? "the log directory that has the metadata log has failed"
                      : "both a log directory and the metadata log have failed",
         log_dirs_path(dirs, dir));
    boot->stop_wanted = true;
    boot_stop(boot);
    boot->clean = false;
}

void boot_watch_metadata_drive(struct boot *boot)
{
    boot->alarm.failed = boot_dir_failed;
    log_dirs_set_alarm(boot->broker.dirs, &boot->alarm);
}
