#include "net/start/missing_dirs.h"

#include "core/controller/controller.h"
#include "io/base/array.h"
#include "io/reactor/diag.h"

bool missing_dirs_were_replaced(const struct log_dirs *dirs, const struct image *local)
{
    const struct image_broker *broker = image_broker_by_id(local, local->node_id);
    if (broker == NULL || !uuids_contain(broker->log_dirs, broker->log_dir_count, log_dirs_missing(dirs)))
        return true;
    for (int i = 0; i < log_dirs_count(dirs); i++)
        if (!log_dirs_is_offline(dirs, i) &&
            !uuids_contain(broker->log_dirs, broker->log_dir_count, log_dirs_id(dirs, i)))
            return true;
    return false;
}

static bool missing_dirs_may_be_elected(const struct image_partition *partition, int32_t node_id)
{
    bool may = partition->leader < 0;
    for (int32_t i = 0; i < partition->isr_count; i++)
        may |= partition->isr[i] == node_id;
    for (int32_t i = 0; i < partition->elr_count; i++)
        may |= partition->elr[i] == node_id;
    return may;
}

/* Of a replica without a log here. One that may be elected counts although the image has it in a directory that is
 * present, because a move between directories is reported only afterwards. */
static bool missing_dirs_may_hold(const struct log_dirs *dirs, const struct image_partition *partition, int32_t node_id)
{
    struct uuid id = controller_directory_of(partition, node_id);
    if (uuid_equal(id, CONTROLLER_DIRECTORY_LOST))
        return false;
    bool is_assigned = !uuid_is_zero(id) && !uuid_equal(id, CONTROLLER_DIRECTORY_UNASSIGNED);
    return (is_assigned && !log_dirs_has_id(dirs, id)) || missing_dirs_may_be_elected(partition, node_id);
}

static bool missing_dirs_may_hold_any(const struct log_dirs *dirs, const struct image *current)
{
    for (int32_t t = 0; t < current->topic_count; t++) {
        const struct image_topic *topic = current->topics[t];
        for (int32_t p = 0; p < topic->partition_count; p++)
            if (image_partition_has_replica(&topic->partitions[p], current->node_id) &&
                !log_dirs_has(dirs, slice_of(topic->name, topic->name_length), p, topic->id) &&
                missing_dirs_may_hold(dirs, &topic->partitions[p], current->node_id))
                return true;
    }
    return false;
}

void missing_dirs_review(struct log_dirs *dirs, const struct image *current, bool were_replaced)
{
    /* A replica of a replaced directory stays offline anyway for as long as its partition has no leader. */
    if (!uuid_is_zero(log_dirs_missing(dirs)) && (were_replaced || !missing_dirs_may_hold_any(dirs, current)))
        log_dirs_clear_missing(dirs);
}

/* A directory whose meta.properties could not be read may be the missing one. Its error has been logged. */
static bool missing_dirs_has_unidentified(const struct log_dirs *dirs)
{
    return log_dirs_has_id(dirs, UUID_ZERO);
}

void missing_dirs_warn(const struct log_dirs *dirs, const struct image *current, struct io *io)
{
    char id[UUID_TEXT_SIZE];
    uuid_format(log_dirs_missing(dirs), id);
    if (!uuid_is_zero(log_dirs_missing(dirs)) && !missing_dirs_has_unidentified(dirs) &&
        missing_dirs_may_hold_any(dirs, current))
        DIAG(io, DIAG_WARN, "a log directory of this node is not in log.dirs: its partitions are offline",
             "directory_id=%s", id);
}
