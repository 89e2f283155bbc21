/* What a replica takes from a remote segment in place of its records: the leader epochs and the producer snapshot. */
#include "core/tier/read/internal.h"

static enum err remote_history_check_producers(struct mem *mem, struct slice snapshot)
{
    struct producer_state producers;
    producer_state_init(&producers, mem);
    enum err err = producer_snapshot_read(&producers, snapshot);
    producer_state_fini(&producers);
    return err;
}

static bool remote_history_has_epoch(const struct log_history *history, int64_t offset, int32_t leader_epoch)
{
    int32_t found = -1;
    for (int32_t i = 0; i < history->epoch_count && history->epochs[i].start_offset <= offset; i++)
        found = history->epochs[i].epoch;
    return found == leader_epoch;
}

static enum err remote_history_of_segment(struct remote_segment *segment, struct log_history **history)
{
    struct mem *mem = segment->reader->context->mem;
    struct remote_item *epochs, *producers;
    enum err err = remote_part_get(segment, MANIFEST_LEADER_EPOCHS, &epochs);
    enum err producers_err = remote_part_get(segment, MANIFEST_PRODUCER_SNAPSHOT, &producers);
    if (err != ERR_OK || producers_err != ERR_OK)
        return err != ERR_OK ? err : producers_err;
    epochs->is_used = producers->is_used = true;
    err = remote_history_check_producers(mem, producers->bytes);
    return err != ERR_OK ? err
                         : log_history_new(mem, segment->extent.end_offset, epochs->bytes, producers->bytes, history);
}

enum err remote_history_load(struct partition_remote_reader *base, struct partition *partition, int64_t offset,
                             int32_t leader_epoch, struct log_history **history)
{
    struct remote_reader *reader = remote_reader_of(base);
    struct remote_segment *segment;
    const struct catalog_segment *listed = catalog_segment_by_epoch(remote_log_of(partition), offset, leader_epoch);
    enum err err = listed == NULL ? ERR_AGAIN : remote_segment_open(reader, partition, listed, &segment);
    if (err == ERR_OK)
        err = remote_history_of_segment(segment, history);
    if (err == ERR_OK && !remote_history_has_epoch(*history, offset, leader_epoch)) {
        log_history_free(reader->context->mem, *history);
        err = ERR_CORRUPT;
    }
    if (err_is_shortage(err))
        return ERR_AGAIN;
    metrics_add(reader->context->metrics, METRIC_REMOTE_AUX_STATE_REQUESTS, 1);
    metrics_add(reader->context->metrics, METRIC_REMOTE_AUX_STATE_ERRORS, err != ERR_OK);
    return err;
}
