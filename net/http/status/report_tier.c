/* The report for `ringmain tier status`: the tiered partitions that this node leads, and the state of the bucket. */
#include "core/tier/catalog/record.h"
#include "net/http/status/report.h"
#include "replication/tier/bucket/bucket.h"
#include "replication/tier/segments/health.h"

static void report_tier_partition(struct json_writer *json, const char *topic,
                                  const struct metrics_partition *partition)
{
    json_write_open(json, '{');
    json_put_text(json, "topic", topic);
    json_put_int(json, "partition", partition->index);
    json_put_int(json, "start_offset", partition->start_offset);
    json_put_int(json, "local_start_offset", partition->local_start_offset);
    json_put_int(json, "pending_upload_offset", partition->pending_upload_offset);
    json_put_int(json, "end_offset", partition->high_watermark);
    json_put_int(json, "local_bytes", partition->size_bytes);
    json_put_int(json, "remote_bytes", partition->remote_bytes);
    json_put_int(json, "remote_segments", partition->remote_segments);
    json_put_int(json, "copy_lag_bytes", partition->copy_lag_bytes);
    json_put_int(json, "copy_lag_segments", partition->copy_lag_segments);
    json_put_text(json, "copy_state", partition->copy_state);
    json_write_close(json, '}');
}

static void report_tier_bad_records(struct json_writer *json, const struct tiering *tiering)
{
    const struct tiering_bad_records *bad;
    json_put_open(json, "bad_records", '[');
    for (int32_t i = 0; (bad = tiering_bad_records_in(tiering, i)) != NULL; i++) {
        if (bad->first_offset < 0 && !bad->has_misplaced)
            continue;
        json_write_open(json, '{');
        json_put_int(json, "partition", i);
        json_put_optional(json, "first_offset", bad->first_offset);
        json_put_optional(json, "last_offset", bad->last_offset);
        json_put_bool(json, "has_corrupt", bad->has_corrupt);
        json_put_bool(json, "has_misplaced", bad->has_misplaced);
        json_put_bool(json, "stops_deletions", bad->stops_deletions);
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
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
    json_put_bool(&report->json, "is_enabled", control->bucket != NULL);
    json_put_text(&report->json, "problem", report_tier_problem(control));
    report_tier_bad_records(&report->json, control->shard->broker->tiering);
    json_put_open(&report->json, "partitions", '[');
    for (int32_t i = 0; i < facts->reading->partition_count; i++) {
        const struct metrics_partition *partition = &facts->reading->partitions[i];
        if (!partition->leads || !partition->is_tiered || partition->topic < 0)
            continue;
        const char *topic = facts->image->topics[partition->topic]->name;
        if (viewer_may(control->shard, report->viewer, ACL_TOPIC, ACL_DESCRIBE, slice_from_string(topic)))
            report_tier_partition(&report->json, topic, partition);
    }
    json_write_close(&report->json, ']');
}
