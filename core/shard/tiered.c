/* What the shard does for the replicas of tiered topics (KIP-405); replication/tier/segments does the rest.
 *
 * A broker without tiered storage can neither read nor expire remote segments. It does not open such a replica: the
 * partition is offline, and its files and checkpoint entries stay as they are. */
#include "core/log/log_tiered.h"
#include "core/partition/remote_log.h"
#include "core/shard/internal.h"
#include "io/reactor/diag.h"

bool tiered_keep_offline(struct partition *partition)
{
    if (!partition->config->remote_storage_enable || partition->_context->config->remote_log_storage_system_enable)
        return false;
    DIAG(partition->_context->io, DIAG_ERROR,
         "a replica stays offline because its topic uses tiered storage, which is not enabled on this broker; set "
         "ringmain.tier.url and restart it",
         "topic=%s partition=%d", partition->topic, partition->index);
    log_dirs_hold(partition->_context->dirs, slice_from_string(partition->topic), partition->index,
                  partition->topic_id);
    partition->state = PARTITION_OFFLINE;
    return true;
}

/* The records that are only in remote storage are given up (KIP-950). */
static void tiered_switch_off(struct partition *partition)
{
    log_mark_expendable(partition->log, 0);
    partition->_snapshots.are_known = false; /* the one at the local start is removed with the next that is written */
    if (!permit_is_available(&partition->permits, PERMIT_TIERING_OFF)) /* replication/tier/segments does it later */
        return;
    enum err err = log_advance_start(partition->log, log_local_start_offset(partition->log));
    MAYBE(err != ERR_OK); /* the start has moved; files go later */
    partition_moved(partition);
    shard_data_checkpoint_at_leisure(shard_of(partition));
}

void tiered_note_config(struct partition *partition, const struct topic_config *next)
{
    bool was_tiered = partition->image != NULL && partition->config->remote_storage_enable;
    if (was_tiered == next->remote_storage_enable)
        return;
    if (!was_tiered && partition->image != NULL && partition->_context->remote != NULL)
        partition->_context->remote->enabled_ns = io_now_ns(partition->_context->io);
    if (was_tiered && partition->state == PARTITION_OFFLINE && partition->log == NULL)
        partition->state = PARTITION_CREATING;
    if (partition->state != PARTITION_ONLINE)
        return;
    if (was_tiered)
        tiered_switch_off(partition);
    else if (partition->_context->config->remote_log_storage_system_enable)
        shard_data_checkpoint_at_leisure(shard_of(partition)); /* from now on the start is read from there */
    else /* an open log has all records from its start offset on, so it can be served as long as it stays open */
        DIAG(partition->_context->io, DIAG_WARN,
             "tiered storage was enabled for a topic, but not on this broker; the replica uploads nothing and will be "
             "offline after the next restart unless ringmain.tier.url is set",
             "topic=%s partition=%d", partition->topic, partition->index);
}

void tiered_note_election(struct partition *partition)
{
    if (partition->_context->remote != NULL)
        partition->_context->remote->handover_ns = io_now_ns(partition->_context->io);
}
