/* Replicas of topics with tiered storage (KIP-405), which this broker does not support.
 *
 * The log of such a replica starts below its first local segment. Opening it would raise the log start offset to that
 * segment, and Apache Kafka deletes the remote segments below the log start offset. So the log is not opened: the
 * partition is offline, and its files and checkpoint entries stay as Kafka left them. */
#include "core/shard/internal.h"
#include "io/reactor/diag.h"

bool tiered_keep_offline(struct partition *partition)
{
    if (!partition->config->remote_storage_enable)
        return false;
    DIAG(partition->_context->io, DIAG_ERROR,
         "a replica stays offline because its topic uses tiered storage (remote.storage.enable=true), which this "
         "broker does not support; its data is left unchanged",
         "topic=%s partition=%d", partition->topic, partition->index);
    log_dirs_hold(partition->_context->dirs, slice_from_string(partition->topic), partition->index,
                  partition->topic_id);
    partition->state = PARTITION_OFFLINE;
    return true;
}

void tiered_note_config(struct partition *partition, const struct topic_config *next)
{
    bool was_tiered = partition->image != NULL && partition->config->remote_storage_enable;
    if (was_tiered && !next->remote_storage_enable && partition->state == PARTITION_OFFLINE && partition->log == NULL)
        partition->state = PARTITION_CREATING;
    /* An open log has all records from its start offset on, so it can be served as long as it stays open. */
    if (!was_tiered && next->remote_storage_enable && partition->log != NULL)
        DIAG(partition->_context->io, DIAG_WARN,
             "tiered storage was enabled for a topic, but this broker does not support it; the replica copies nothing "
             "to remote storage and will be offline after the next restart",
             "topic=%s partition=%d", partition->topic, partition->index);
}
