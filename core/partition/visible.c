/* How far readers see with one replica: to the end of the log, or, at level `flushed`, to what a power cut cannot take
 * back. The latter only with a journal, which makes it a matter of one write; a flush for each append would be a high
 * price for records that nobody waits for. It is paid for the moment in which the journal is being made. */
#include "core/partition/shard_data_internal.h"

int64_t partition_counted_end(const struct partition *partition)
{
    const struct journal *journal = partition->_data->journals[partition->_dir];
    bool has_journal = journal != NULL && (journal_is_ready(journal) || journal_is_coming(journal));
    /* With followers it is a promise: they flush before they ask for more, and so does their leader. */
    bool shows_all = partition->config->durability != CONFIG_DURABILITY_FLUSHED ||
                     (!has_journal && partition->replica_count <= 1) || partition->_data->stop != NULL;
    return shows_all ? log_end_offset(partition->log) : log_durable_offset(partition->log);
}

void partition_show(struct partition *partition)
{
    /* While a write is on its way, what it has written is told when it is over. */
    if (partition->replica_count > 1) {
        lead_advance(partition);
        return;
    }
    if (partition->state != PARTITION_ONLINE || partition->_write != NULL)
        return;
    int64_t end = partition_counted_end(partition);
    if (end <= partition->high_watermark)
        return;
    /* All that waits counts, also when only a part of it is shown: a reader may be woken early, but never missed. */
    partition_advance_high_watermark(partition, end, partition->_hidden_bytes);
    if (partition->_hides_marker) /* more is stable now than was appended */
        wait_queue_move(&partition->waits);
    if (end < log_end_offset(partition->log))
        return;
    partition->_hidden_bytes = 0;
    partition->_hides_marker = false;
}

void partition_show_appended(struct partition *partition, uint64_t bytes, bool has_marker)
{
    partition->_hidden_bytes += bytes;
    partition->_hides_marker |= has_marker;
    partition_show(partition);
    if (partition->replica_count > 1) {
        wait_queue_add(&partition->replica_waits, bytes);
        rest_stir(partition);
        if (partition_counted_end(partition) == log_end_offset(partition->log))
            return;
    }
    if (partition->high_watermark == log_end_offset(partition->log))
        return;
    if (list_empty(&partition->waits.waiters) && partition->replica_count <= 1)
        log_commit_soon(partition->log);
    else
        partition_flush(partition);
}

void partition_want_shown(struct partition *partition)
{
    if (partition->replica_count <= 1 && partition->high_watermark < log_end_offset(partition->log))
        partition_flush(partition);
}
