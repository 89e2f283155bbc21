#include "core/shard/missing_logs.h"

#include "core/controller/controller.h"
#include "io/reactor/diag.h"

/* The node crashed or was fenced between the creation of the partition and that of its log. It still has the directory
 * that the metadata names, and no checkpoint there has records of the partition. A directory that has stalled or failed
 * since the start does not matter, because the start has listed it. */
static bool missing_logs_was_never_created(const struct partition *partition, const struct log_dirs_place *place)
{
    const struct partition_context *context = partition->_context;
    struct uuid assigned = controller_directory_of(partition->image, context->broker_id);
    bool is_here = uuid_equal(assigned, CONTROLLER_DIRECTORY_UNASSIGNED);
    for (int i = 0; i < log_dirs_count(context->dirs); i++)
        is_here |= !uuid_is_zero(assigned) && uuid_equal(assigned, log_dirs_id(context->dirs, i));
    return is_here && !place->had_watermark && log_dirs_are_complete(context->dirs);
}

/* For a partition without a leader. One of several replicas counts only at the start; later its topic is new. */
static bool missing_logs_may_be_needed(const struct partition *partition, const struct log_dirs_place *place)
{
    if (partition->image != NULL && missing_logs_was_never_created(partition, place))
        return false;
    if (log_dirs_is_blank(partition->_context->dirs, slice_from_string(partition->topic), partition->index,
                          partition->topic_id))
        return false;
    return partition->replica_count <= 1 || partition->image == NULL ||
           (shard_of(partition)->image == NULL && partition_may_be_needed(partition));
}

/* A replica that cannot be elected fetches its records again. */
static bool missing_logs_comes_from_leader(const struct partition *partition)
{
    return !partition->_role.is_leaderless && !partition_may_be_elected(partition) &&
           log_dirs_are_complete(partition->_context->dirs);
}

enum err missing_logs_find_place(struct partition *partition, struct log_dirs_place *place)
{
    const struct shard_data *data = shard_of(partition);
    struct slice topic = slice_from_string(partition->topic);
    enum err err =
        log_dirs_find(data->context.dirs, topic, partition->index, partition->topic_id, data->image != NULL, place);
    if (err == ERR_NOT_FOUND && missing_logs_comes_from_leader(partition))
        err = log_dirs_find(data->context.dirs, topic, partition->index, partition->topic_id, true, place);
    if (err != ERR_OK || place->exists || !partition->_role.is_leaderless)
        return err;
    if (missing_logs_may_be_needed(partition, place))
        return ERR_NOT_FOUND;
    if (data->image == NULL && partition->replica_count == 1)
        DIAG(data->io, DIAG_WARN,
             "an only replica has no log and starts empty; its creation was interrupted, or its directory was removed "
             "before its first checkpoint",
             "topic=%s partition=%d", partition->topic, partition->index);
    return ERR_OK;
}

/* An operator's unclean election takes the replica out of its lost directory (core/controller/elections.c). */
static bool missing_logs_is_given_up(const struct partition *partition, const struct image_partition *before)
{
    const struct log_dirs *dirs = partition->_context->dirs;
    for (int dir = 0; dir < log_dirs_count(dirs); dir++)
        if (log_dirs_is_offline(dirs, dir)) /* the log may be there */
            return false;
    int32_t id = partition->_context->broker_id;
    struct uuid old = controller_directory_of(before, id), now = controller_directory_of(partition->image, id);
    return partition->leads && partition->replica_count == 1 && uuid_equal(now, CONTROLLER_DIRECTORY_UNASSIGNED) &&
           !uuid_equal(old, now);
}

bool missing_logs_may_create(const struct partition *partition, const struct image_partition *before)
{
    return missing_logs_comes_from_leader(partition) || missing_logs_is_given_up(partition, before);
}

void missing_logs_report(const struct partition *partition)
{
    const struct partition_context *context = partition->_context;
    if (partition->_shard.is_missing && partition->replica_count > 1 && log_dirs_are_complete(context->dirs))
        DIAG(context->io, DIAG_WARN,
             "a replica is offline because its directory is missing, as on a new disk; it is fetched again once "
             "another replica leads. If none can, `ringmain cluster describe` shows how to go on",
             "topic=%s partition=%d", partition->topic, partition->index);
    else
        DIAG(context->io, DIAG_ERROR,
             "a replica is offline because its directory is missing; if it still exists, put it or its log directory "
             "back and restart the broker. If it was lost with its disk, `ringmain cluster describe` shows how to go "
             "on (docs/operating.md)",
             "topic=%s partition=%d", partition->topic, partition->index);
}
