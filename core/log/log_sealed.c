#include "core/log/log_sealed.h"

#include "core/log/log_internal.h"
#include "core/log/log_untimed.h"

static int64_t sealed_end_offset(const struct log *log, const struct segment *segment)
{
    return segment == log_active(log) ? log->end_offset : SEGMENT_OF(segment->link.next)->base_offset;
}

bool log_sealed_at(const struct log *log, int64_t offset, struct log_sealed *sealed)
{
    const struct segment *segment = log_segment_of(log, offset);
    *sealed = (struct log_sealed){segment->base_offset, sealed_end_offset(log, segment)};
    return segment != log_active(log);
}

struct log_backlog log_backlog_from(const struct log *log, int64_t offset)
{
    struct log_backlog backlog = {0};
    for (const struct list *link = log->segments.prev; link != &log->segments; link = link->prev) {
        const struct segment *segment = SEGMENT_OF(link);
        int64_t end_offset = sealed_end_offset(log, segment);
        if (end_offset <= offset)
            break;
        double share = 1;
        if (segment->base_offset < offset)
            share = (double)(end_offset - offset) / (double)(end_offset - segment->base_offset);
        backlog.bytes += (int64_t)((double)segment->size * share);
        backlog.sealed_count += segment != log_active(log);
        backlog.sealed_bytes += segment != log_active(log) ? segment->size : 0;
    }
    return backlog;
}

/* A segment with timestamps in the future ages by its file's time (KAFKA-20609). INT64_MAX: not known yet. */
static int64_t sealed_newest_ms(struct log *log, struct segment *segment, int64_t now_ms)
{
    if (segment->max_timestamp < 0 && !segment->index_loaded) {
        enum err err = log_want_index(log, segment, NULL);
        MAYBE(err != ERR_OK); /* it is requested again at the next check */
        return INT64_MAX;
    }
    if (segment->max_timestamp >= 0 && segment->max_timestamp <= now_ms && !segment->untimed.is_present)
        return segment->max_timestamp;
    return untimed_written_ms(log, segment);
}

static int64_t sealed_local_limit(const struct topic_config *config, int64_t local, int64_t total)
{
    if (local != CONFIG_AS_TOTAL_RETENTION && !config->remote_log_copy_disable)
        return local;
    return total;
}

struct log_local_limits log_local_limits(const struct topic_config *config)
{
    return (struct log_local_limits){
        sealed_local_limit(config, config->local_retention_ms, config->retention_ms),
        sealed_local_limit(config, config->local_retention_bytes, config->retention_bytes)};
}

int64_t log_local_retention_end(struct log *log, int64_t now_ms, int64_t below)
{
    struct log_local_limits limits = log_local_limits(log->config);
    int64_t end_offset = log->local_start_offset, left_bytes = log->size_bytes;
    if (!log_may_change_segments(log))
        return end_offset;
    LIST_EACH_ENTRY (struct segment, segment, &log->segments, link) {
        int64_t segment_end = sealed_end_offset(log, segment);
        left_bytes -= segment->size;
        if (segment_end > below)
            break;
        if (segment_end <= end_offset)
            continue;
        bool is_due = (limits.bytes >= 0 && left_bytes >= limits.bytes) ||
                      (limits.ms >= 0 && now_ms - sealed_newest_ms(log, segment, now_ms) > limits.ms);
        if (!is_due)
            break;
        end_offset = segment_end;
    }
    return end_offset;
}

/* Either limit suffices, and a timestamp in the future does not delay the upload (RLMCopyTask.isEligibleForUpload). */
int64_t log_upload_due_end(struct log *log, int64_t now_ms, int64_t offset)
{
    const struct topic_config *config = log->config;
    int64_t lag_ms = config->remote_copy_lag_ms, lag_bytes = config->remote_copy_lag_bytes;
    if (lag_ms < 0)
        lag_ms = sealed_local_limit(config, config->local_retention_ms, config->retention_ms);
    if (lag_bytes < 0)
        lag_bytes = sealed_local_limit(config, config->local_retention_bytes, config->retention_bytes);
    if (lag_ms == 0 || lag_bytes == 0)
        return log_active_base_offset(log);
    if (!log_may_change_segments(log))
        return offset;
    int64_t newer_bytes = log->size_bytes;
    struct segment *segment = SEGMENT_OF(log->segments.next);
    for (; segment != log_active(log); segment = SEGMENT_OF(segment->link.next)) {
        newer_bytes -= segment->size;
        if (sealed_end_offset(log, segment) <= offset || (lag_bytes > 0 && newer_bytes >= lag_bytes))
            continue;
        if (lag_ms < 0 ||
            (segment->max_timestamp <= now_ms && now_ms - sealed_newest_ms(log, segment, now_ms) < lag_ms))
            break;
    }
    return segment->base_offset;
}

int64_t log_active_base_offset(const struct log *log)
{
    return log_active(log)->base_offset;
}

bool log_segment_ms_has_passed(const struct log *log, int64_t now_ms)
{
    return now_ms - log_active(log)->created_ms > log->config->segment_ms;
}

void log_seal_active(struct log *log)
{
    if (!log_may_change_segments(log) || log->torn || log->writing != NULL || log_active(log)->size == 0 ||
        log_roll(log) != ERR_OK)
        return;
    log_flush(log);
}

bool log_is_searched_for_holes(const struct log *log)
{
    return log->surveys > 0;
}

void log_report_missing_front(struct log *log, int64_t offset)
{
    if (!log_may_change_segments(log))
        return;
    const struct log_damage hole = {.offset = offset,
                                    .end_offset = log->local_start_offset,
                                    .segment_offset = log_segment_of(log, log->local_start_offset)->base_offset,
                                    .is_hole = true};
    bool is_lost = hole.offset < hole.end_offset;
    if (is_lost && !log_note_damage(log, &hole)) /* the caller tries again */
        return;
    log->recovery.missing_front_offset = -1;
    if (is_lost)
        log->listener->damaged(log->listener, &hole);
}
