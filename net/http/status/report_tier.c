/* The report for `ringmain tier status`: the tiered partitions that this node leads, and the state of the bucket. */
#include "core/tier/catalog/record.h"
#include "net/http/status/report.h"
#include "replication/tier/bucket/bucket.h"
#include "replication/tier/segments/health.h"

static void report_tier_partition(struct emit *emit, const char *topic, const struct metrics_partition *partition)
{
    emit_object(emit, NULL);
    emit_string(emit, "topic", topic);
    emit_int(emit, "partition", partition->index);
    emit_int(emit, "start_offset", partition->start_offset);
    emit_int(emit, "local_start_offset", partition->local_start_offset);
    emit_int(emit, "pending_upload_offset", partition->pending_upload_offset);
    emit_int(emit, "end_offset", partition->high_watermark);
    emit_int(emit, "local_bytes", partition->size_bytes);
    emit_int(emit, "remote_bytes", partition->remote_bytes);
    emit_int(emit, "remote_segments", partition->remote_segments);
    emit_int(emit, "copy_lag_bytes", partition->copy_lag_bytes);
    emit_int(emit, "copy_lag_segments", partition->copy_lag_segments);
    emit_string(emit, "copy_state", partition->copy_state);
    emit_object_end(emit);
}

static void report_tier_bad_records(struct emit *emit, const struct tiering *tiering)
{
    const struct tiering_bad_records *bad;
    emit_array(emit, "bad_records");
    for (int32_t i = 0; (bad = tiering_bad_records_in(tiering, i)) != NULL; i++) {
        if (bad->first_offset < 0 && !bad->has_misplaced)
            continue;
        emit_object(emit, NULL);
        emit_int(emit, "partition", i);
        emit_optional(emit, "first_offset", bad->first_offset);
        emit_optional(emit, "last_offset", bad->last_offset);
        emit_bool(emit, "has_corrupt", bad->has_corrupt);
        emit_bool(emit, "has_misplaced", bad->has_misplaced);
        emit_bool(emit, "stops_deletions", bad->stops_deletions);
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

static const char *report_tier_problem(const struct control *control)
{
    const char *problem = bucket_problem(control->bucket);
    if (problem == NULL && health_deletions_fail(control->shard->broker->tiering))
        problem = "remote segments cannot be deleted; see the broker's log, or run `ringmain tier test`";
    return problem != NULL ? problem : bucket_check_finding(control->bucket);
}

void report_tier(struct report *report, const struct scrape_facts *facts)
{
    struct control *control = report->monitor->control;
    emit_bool(&report->emit, "is_enabled", control->bucket != NULL);
    emit_string(&report->emit, "problem", report_tier_problem(control));
    report_tier_bad_records(&report->emit, control->shard->broker->tiering);
    emit_array(&report->emit, "partitions");
    for (int32_t i = 0; i < facts->reading->partition_count; i++) {
        const struct metrics_partition *partition = &facts->reading->partitions[i];
        if (!partition->leads || !partition->is_tiered || partition->topic < 0)
            continue;
        const char *topic = facts->image->topics[partition->topic]->name;
        if (viewer_may(control->shard, report->viewer, ACL_TOPIC, ACL_DESCRIBE, slice_from_string(topic)))
            report_tier_partition(&report->emit, topic, partition);
    }
    emit_array_end(&report->emit);
}
