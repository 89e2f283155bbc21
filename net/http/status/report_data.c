/* The parts of a report that are about topics and groups. */
#include "core/coordinator/groups.h"
#include "core/group/consumer/consumer_group.h"
#include "core/group/overview.h"
#include "core/group/share/share_group.h"
#include "core/group/streams/streams_group.h"
#include "core/wire/error.h"
#include "net/http/status/report.h"

enum { DESCRIBE_GROUPS_VERSION = 5, DESCRIPTION_BYTES = 64 << 20 };

static bool report_shows(const struct report *report, enum acl_resource resource, struct slice name)
{
    return viewer_may(report->monitor->control->shard, report->viewer, resource, ACL_DESCRIBE, name);
}

/* ---- topics ------------------------------------------------------------------------------------------------------ */

struct topic_sum {
    int32_t replica_count;
    int64_t led_bytes, led_remote_bytes, led_offsets, bytes_in, records_in, bytes_out;
};

static void report_add_partition(struct topic_sum *sum, const struct metrics_partition *partition)
{
    sum->replica_count++;
    sum->bytes_in += (int64_t)partition->bytes_in;
    sum->records_in += (int64_t)partition->records_in;
    sum->bytes_out += (int64_t)partition->bytes_out;
    if (!partition->leads)
        return;
    sum->led_bytes += partition->size_bytes;
    sum->led_remote_bytes += partition->remote_bytes;
    sum->led_offsets += partition->high_watermark - partition->start_offset;
}

/* Rows instead of objects, because there may be tens of thousands: name, size and offsets of the partitions that this
 * node leads, and the counters of produced bytes, produced records and consumed bytes. The size of those
 * partitions in remote storage follows if it is not 0. */
void report_topic_sums(struct report *report, const struct scrape_facts *facts)
{
    struct emit *emit = &report->emit;
    size_t size = ((size_t)facts->image->topic_count + 1) * sizeof(struct topic_sum);
    struct topic_sum *sums = mem_alloc_zero(emit->out.mem, size);
    if (sums == NULL) {
        emit->out.failed = true;
        return;
    }
    for (int32_t i = 0; i < facts->reading->partition_count; i++)
        if (facts->reading->partitions[i].topic >= 0)
            report_add_partition(&sums[facts->reading->partitions[i].topic], &facts->reading->partitions[i]);
    emit_array(emit, "topics");
    for (int32_t i = 0; i < facts->image->topic_count; i++) {
        struct slice name = slice_from_string(facts->image->topics[i]->name);
        if (sums[i].replica_count == 0 || !report_shows(report, ACL_TOPIC, name))
            continue;
        emit_array(emit, NULL);
        emit_text(emit, NULL, name);
        emit_int(emit, NULL, sums[i].led_bytes);
        emit_int(emit, NULL, sums[i].led_offsets);
        emit_int(emit, NULL, sums[i].bytes_in);
        emit_int(emit, NULL, sums[i].records_in);
        emit_int(emit, NULL, sums[i].bytes_out);
        if (sums[i].led_remote_bytes > 0)
            emit_int(emit, NULL, sums[i].led_remote_bytes);
        emit_array_end(emit);
    }
    emit_array_end(emit);
    mem_free(emit->out.mem, sums, size);
}

static void report_tiered_partition(struct emit *emit, const struct metrics_partition *partition)
{
    emit_int(emit, "local_start_offset", partition->local_start_offset);
    emit_int(emit, "pending_upload_offset", partition->pending_upload_offset);
    emit_int(emit, "remote_bytes", partition->remote_bytes);
    emit_int(emit, "remote_segments", partition->remote_segments);
    emit_int(emit, "copy_lag_bytes", partition->copy_lag_bytes);
    emit_int(emit, "copy_lag_segments", partition->copy_lag_segments);
    emit_text(emit, "copy_state", slice_from_string(partition->copy_state));
}

void report_topic(struct report *report, const struct scrape_facts *facts)
{
    struct emit *emit = &report->emit;
    const struct image_topic *topic = image_topic_by_name(facts->image, report->subject);
    emit_array(emit, "partitions");
    for (int32_t i = 0; topic != NULL && i < facts->reading->partition_count; i++) {
        const struct metrics_partition *partition = &facts->reading->partitions[i];
        if (!partition->leads || !uuid_equal(partition->topic_id, topic->id))
            continue;
        emit_object(emit, NULL);
        emit_int(emit, "partition", partition->index);
        emit_int(emit, "start_offset", partition->start_offset);
        emit_int(emit, "end_offset", partition->high_watermark);
        emit_int(emit, "size_bytes", partition->size_bytes);
        if (partition->is_tiered)
            report_tiered_partition(emit, partition);
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

/* ---- groups ------------------------------------------------------------------------------------------------------ */

/* A group's lag in one topic. */
struct lag_sum {
    const struct image_topic *topic;
    int64_t records, ms;
    int32_t unknown_count; /* partitions whose end is not known */
};

static void report_lag_sum(struct report *report, const struct lag_sum *sum)
{
    if (sum->topic == NULL || !report_shows(report, ACL_TOPIC, slice_from_string(sum->topic->name)))
        return;
    emit_object(&report->emit, NULL);
    emit_string(&report->emit, "topic", sum->topic->name);
    emit_int(&report->emit, "lag", sum->records);
    emit_optional(&report->emit, "lag_ms", sum->records > 0 && sum->ms == 0 ? -1 : sum->ms);
    emit_int(&report->emit, "unknown_partitions", sum->unknown_count);
    emit_object_end(&report->emit);
}

static void report_group_topics(struct report *report, struct lag_cursor cursor)
{
    struct lag_sum sum = {0};
    emit_array(&report->emit, "topics");
    for (struct lag lag; lag_next(&cursor, &lag);) {
        if (lag.topic != sum.topic) {
            report_lag_sum(report, &sum);
            sum = (struct lag_sum){.topic = lag.topic};
        }
        sum.unknown_count += lag.records < 0;
        sum.records += lag.records > 0 ? lag.records : 0;
        sum.ms = lag.ms > sum.ms ? lag.ms : sum.ms;
    }
    report_lag_sum(report, &sum);
    emit_array_end(&report->emit);
}

void report_group_sums(struct report *report, const struct scrape_facts *facts)
{
    struct groups *groups = report->monitor->control->groups;
    struct emit *emit = &report->emit;
    emit_array(emit, "groups");
    for (int32_t i = 0; i < coordinator_partition_count(groups_coordinator(groups)); i++) {
        struct group_machine *machine;
        struct group_listing listing;
        if (groups_enter_at(groups, i, &machine) != KAFKA_ERROR_NONE)
            continue;
        for (struct group *group = NULL; (group = group_list_next(machine, group, &listing)) != NULL;) {
            if (!report_shows(report, ACL_GROUP, listing.id))
                continue;
            emit_object(emit, NULL);
            emit_text(emit, "id", listing.id);
            emit_string(emit, "type", group_type_name(listing.type));
            emit_string(emit, "state", listing.state);
            emit_int(emit, "members", group_member_count(group));
            report_group_topics(report, lag_begin(&report->monitor->lags, facts->image, group, listing.id));
            emit_object_end(emit);
        }
        groups_leave(machine);
    }
    emit_array_end(emit);
}

/* False: no memory. */
static bool report_describe(const struct group_machine *machine, const struct group_listing *listing,
                            struct arena *arena, struct group_overview *out)
{
    struct consumer_group_describe_response_group consumer = {.group_id = listing->id};
    struct share_group_describe_response_group share;
    struct streams_group_describe_response_group streams;
    switch (listing->type) {
    case GROUP_TYPE_CONSUMER:
        return consumer_group_describe(machine, arena, &consumer) && group_overview_of_consumer(&consumer, arena, out);
    case GROUP_TYPE_SHARE:
        return share_group_describe(machine, listing->id, arena, &share) && group_overview_of_share(&share, arena, out);
    case GROUP_TYPE_STREAMS:
        return streams_group_describe(machine, listing->id, arena, &streams) &&
               group_overview_of_streams(&streams, arena, out);
    default:
        return group_describe(machine, listing->id, DESCRIBE_GROUPS_VERSION, arena, &out->described);
    }
}

static void report_names(struct emit *emit, const char *key, const struct names *names)
{
    emit_array(emit, key);
    for (int i = 0; i < names->count; i++)
        emit_string(emit, NULL, names->items[i]);
    emit_array_end(emit);
}

static void report_assignment(struct report *report, const struct group_overview_member *member)
{
    struct emit *emit = &report->emit;
    emit_int(emit, "epoch", member->epoch);
    emit_array(emit, "topics");
    for (int32_t i = 0; i < member->topic_count; i++) {
        const struct group_named_partitions *topic = &member->topics[i];
        if (!report_shows(report, ACL_TOPIC, topic->topic_name))
            continue;
        emit_object(emit, NULL);
        emit_text(emit, "topic", topic->topic_name);
        emit_ints(emit, "partitions", topic->partitions.items, topic->partitions.count);
        emit_object_end(emit);
    }
    emit_array_end(emit);
    report_names(emit, "active_tasks", &member->active_tasks);
    report_names(emit, "standby_tasks", &member->standby_tasks);
}

static void report_members(struct report *report, const struct group_machine *machine,
                           const struct group_listing *listing)
{
    struct emit *emit = &report->emit;
    struct group_overview overview = {0};
    struct arena arena;
    arena_init(&arena, emit->out.mem, DESCRIPTION_BYTES);
    if (!report_describe(machine, listing, &arena, &overview))
        emit->out.failed = true;
    emit_string(emit, "type", group_type_name(listing->type));
    emit_optional(emit, "epoch", overview.members != NULL ? overview.epoch : -1);
    emit_text(emit, "protocol_type", overview.described.protocol_type);
    emit_text(emit, "assignor", overview.described.protocol_data);
    emit_array(emit, "members");
    for (int32_t i = 0; !emit->out.failed && i < overview.described.members.count; i++) {
        const struct describe_groups_response_described_group_member *member = &overview.described.members.items[i];
        emit_object(emit, NULL);
        emit_text(emit, "id", member->member_id);
        emit_text(emit, "instance_id", member->group_instance_id);
        emit_text(emit, "client_id", member->client_id);
        emit_text(emit, "host", member->client_host);
        emit_base64(emit, "assignment", member->member_assignment);
        if (overview.members != NULL)
            report_assignment(report, &overview.members[i]);
        emit_object_end(emit);
    }
    emit_array_end(emit);
    arena_fini(&arena);
}

static void report_offsets(struct report *report, struct lag_cursor cursor)
{
    struct emit *emit = &report->emit;
    emit_array(emit, "offsets");
    for (struct lag lag; lag_next(&cursor, &lag);) {
        if (!report_shows(report, ACL_TOPIC, slice_from_string(lag.topic->name)))
            continue;
        emit_object(emit, NULL);
        emit_string(emit, "topic", lag.topic->name);
        emit_int(emit, "partition", lag.partition);
        emit_optional(emit, "committed_offset", lag.offset);
        emit_optional(emit, "end_offset", lag.end_offset);
        emit_optional(emit, "lag", lag.records);
        emit_optional(emit, "lag_ms", lag.ms);
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

void report_group(struct report *report, const struct scrape_facts *facts)
{
    struct group_machine *machine;
    struct group_listing listing;
    report->error = groups_enter(report->monitor->control->groups, report->subject, &machine);
    if (report->error != KAFKA_ERROR_NONE)
        return;
    struct group *group = group_list_next(machine, NULL, &listing);
    while (group != NULL && !slice_equal(listing.id, report->subject))
        group = group_list_next(machine, group, &listing);
    if (group == NULL) {
        report->error = KAFKA_ERROR_GROUP_ID_NOT_FOUND;
    } else {
        emit_string(&report->emit, "state", listing.state);
        report_members(report, machine, &listing);
        report_offsets(report, lag_begin(&report->monitor->lags, facts->image, group, listing.id));
    }
    groups_leave(machine);
}
