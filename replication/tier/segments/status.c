/* What the metrics, the console and `ringmain tier status` show of a tiered partition. */
#include "core/log/log_export.h"
#include "core/log/log_sealed.h"
#include "replication/tier/segments/health.h"
#include "replication/tier/segments/internal.h"

static const char *status_copy_state(const struct tier_worker *worker, const struct partition *partition,
                                     const struct tiering_status *status)
{
    const struct tier_partition *owner = worker_find(worker, partition->topic_id, partition->index);
    const char *obstacle = upload_obstacle(worker, partition, status->pending_upload_offset);
    if (partition->tiered.is_held_back && !remote_log_is_current(partition, 0))
        return "the empty log waits for __remote_log_metadata";
    if (partition->tiered.is_held_back)
        return remote_log_last_segment(partition) != NULL ? "the empty log waits for its remote segments" : "queued";
    if (partition->leads && log_last_corrupt_txn_index(partition->log) >= 0)
        return "a transaction index is corrupt";
    if (owner != NULL && owner->gap.has_unlisted)
        return "the bucket has segments that __remote_log_metadata does not list";
    const char *read_problem = health_read_problem(worker, partition);
    if (read_problem != NULL)
        return read_problem;
    if (obstacle != NULL)
        return obstacle;
    if (owner != NULL && owner->copy_problem != NULL)
        return owner->copy_problem;
    return owner == NULL || list_empty(&owner->tasks[TIER_UPLOAD].running) ? "queued" : "uploading";
}

bool tiering_status_of(const struct tiering *tiering, const struct partition *partition, struct tiering_status *status)
{
    if (tiering == NULL || partition->state != PARTITION_ONLINE || !partition->config->remote_storage_enable)
        return false;
    const struct catalog_log *log = remote_log_of(partition);
    int64_t start = partition_log_start(partition), pending = remote_log_pending_offset(partition);
    struct log_backlog backlog = log_backlog_from(partition->log, pending);
    /* Segments that are delayed on purpose are not late, and must not raise the alerts for stalled uploads. */
    int64_t due_end = log_upload_due_end(partition->log, io_wall_ms(partition_io(partition)), pending);
    struct log_backlog delayed = log_backlog_from(partition->log, MAX(due_end, pending));
    *status = (struct tiering_status){.local_start_offset = log_local_start_offset(partition->log),
                                      .pending_upload_offset = pending,
                                      .remote_bytes = log == NULL ? 0 : log->finished_bytes,
                                      .remote_segments = log == NULL ? 0 : log->finished_count,
                                      .copy_lag_bytes = backlog.sealed_bytes - delayed.sealed_bytes,
                                      .copy_lag_segments = backlog.sealed_count - delayed.sealed_count};
    for (int32_t i = 0; log != NULL && i < log->count && log->segments[i]->start_offset < start; i++)
        if (log->segments[i]->end_offset < start) {
            status->delete_lag_segments++;
            status->delete_lag_bytes += log->segments[i]->size_bytes;
        }
    const struct tier_worker *worker = tiering->workers[io_shard(partition_io(partition))];
    status->copy_state = status_copy_state(worker, partition, status);
    status->is_blocked = !tiering_permits_uploads(worker_block(worker)) && worker_block(worker) != TIERING_READ_ONLY;
    return true;
}

const struct tiering_bad_records *tiering_bad_records_in(const struct tiering *tiering, int32_t catalog_partition)
{
    bool is_read = tiering != NULL && catalog_partition < tiering->cursor_count;
    return is_read ? &tiering->cursors[catalog_partition]->bad : NULL;
}

bool tiering_count_catalog_records(const struct tiering *tiering, int64_t *count)
{
    bool is_loaded = tiering->cursor_count > 0;
    *count = 0;
    for (int32_t i = 0; i < tiering->cursor_count; i++) {
        const struct catalog_cursor *cursor = tiering->cursors[i];
        is_loaded &= cursor->is_loaded && cursor->next_offset >= 0;
        if (__builtin_add_overflow(*count, MAX(cursor->next_offset, 0), count))
            *count = INT64_MAX;
    }
    return is_loaded;
}

void tiering_clear_gauges(struct metrics *metrics)
{
    for (int i = METRIC_REMOTE_FIRST; i < METRIC_REMOTE_END; i++)
        if (metric_rows[i].type == METRIC_GAUGE)
            metrics->values[i] = 0;
}

void tiering_read_metrics(const struct partition *partition, const struct tiering_status *status,
                          struct metrics *metrics, struct metrics_remote *own)
{
    bool copies = !partition->config->remote_log_copy_disable; /* otherwise no upload is late */
    const struct {
        enum metric metric;
        int64_t value;
    } gauges[] = {{METRIC_REMOTE_COPY_LAG_BYTES, copies ? status->copy_lag_bytes : 0},
                  {METRIC_REMOTE_COPY_LAG_SEGMENTS, copies ? status->copy_lag_segments : 0},
                  {METRIC_REMOTE_DELETE_LAG_BYTES, status->delete_lag_bytes},
                  {METRIC_REMOTE_DELETE_LAG_SEGMENTS, status->delete_lag_segments},
                  {METRIC_REMOTE_LOG_BYTES, status->remote_bytes},
                  {METRIC_REMOTE_LOG_SEGMENTS, status->remote_segments}};
    metrics->values[METRIC_REMOTE_BLOCKED] +=
        (partition->leads || partition->tiered.is_held_back) && status->is_blocked;
    *own = partition->tiered.counts != NULL ? *partition->tiered.counts : (struct metrics_remote){0};
    for (size_t i = 0; partition->leads && i < COUNT_OF(gauges); i++) {
        *metrics_remote_at(own, gauges[i].metric) = (uint64_t)gauges[i].value;
        metrics->values[gauges[i].metric] += (uint64_t)gauges[i].value;
    }
}
