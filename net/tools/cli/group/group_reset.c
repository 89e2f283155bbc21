#include "net/tools/cli/group/group_reset.h"

#include "core/wire/error.h"
#include "net/tools/cli/confirm.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/table.h"

enum { AT_END = -1, AT_BEGINNING = -2 };

static const struct cli_table offset_table = {.indent = 2, .gap = 2, .widths = {-30, 9, 12, 12}};

/* Kafka's own tool takes an offset out of range to the nearest one that is there. */
static bool group_reset_clamp(struct group_view *view, int64_t offset)
{
    if (!group_ask_offsets(view, AT_BEGINNING, true) || !group_ask_offsets(view, AT_END, false))
        return false;
    for (int32_t i = 0; i < view->count; i++) {
        struct group_position *p = &view->items[i];
        if (p->chosen >= 0 && p->end >= 0)
            p->chosen = offset < p->chosen ? p->chosen : offset > p->end ? p->end : offset;
        else
            p->chosen = GROUP_NOT_TOLD;
    }
    return true;
}

/* The end is read first, or a record that arrives between the two requests would be skipped. */
static bool group_reset_choose_by_time(struct group_view *view, int64_t timestamp)
{
    if (!group_ask_offsets(view, AT_END, false) || !group_ask_offsets(view, timestamp, true))
        return false;
    for (int32_t i = 0; i < view->count; i++)
        if (view->items[i].chosen == GROUP_NO_RECORD) /* none is that young */
            view->items[i].chosen = view->items[i].end;
    return true;
}

static bool group_reset_choose(struct group_view *view, const struct group_options *options)
{
    int64_t number, now_ms = io_wall_ms(view->cli->client.io);
    struct cli_time moment;
    if (options->earliest)
        return group_ask_offsets(view, AT_BEGINNING, true);
    if (options->latest)
        return group_ask_offsets(view, AT_END, true);
    if (options->offset != NULL)
        return cli_number_in("--to-offset", options->offset, 0, INT64_MAX, &number) && group_reset_clamp(view, number);
    if (options->timestamp != NULL)
        return cli_time_parse("--to-timestamp", options->timestamp, &moment) &&
               (!moment.is_doubtful || options->dry_run || options->is_confirmed || confirm_after_delay(view->cli)) &&
               group_reset_choose_by_time(view, cli_time_ms(moment, now_ms));
    return cli_number_in("--by-duration", options->duration, 0, INT64_MAX, &number) &&
           group_reset_choose_by_time(view, number > now_ms ? 0 : now_ms - number);
}

typedef struct offset_commit_request_offset_commit_request_topic commit_topic;
typedef struct offset_commit_request_offset_commit_request_partition commit_partition;

static bool group_reset_report_refused(struct group_view *view, const struct offset_commit_response *response)
{
    int16_t error = KAFKA_ERROR_NONE;
    for (int32_t t = 0; t < response->topics.count; t++) {
        const struct offset_commit_response_offset_commit_response_topic *topic = &response->topics.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++)
            if (topic->partitions.items[p].error_code != KAFKA_ERROR_NONE) {
                error = topic->partitions.items[p].error_code;
                group_note_refused(view, topic->name, topic->topic_id, topic->partitions.items[p].partition_index);
            }
    }
    if (response->topics.count <= 0)
        return cli_unfit("OffsetCommit");
    return cli_accepted(error == KAFKA_ERROR_UNKNOWN_MEMBER_ID
                            ? "Stop the consumers first. Cannot reset the offsets of the active group"
                            : "Cannot reset the offsets of group",
                        view->id, error, SLICE_NULL);
}

/* Sorted items: topic by topic. */
static bool group_reset_commit(struct group_view *view)
{
    struct offset_commit_request request;
    struct offset_commit_response response;
    commit_topic *topics = ARENA_ARRAY(&view->cli->arena, commit_topic, (size_t)view->count + 1);
    commit_partition *partitions = ARENA_ARRAY(&view->cli->arena, commit_partition, (size_t)view->count + 1);
    int32_t count = 0;
    if (topics == NULL || partitions == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < view->count; i++) {
        const struct group_position *p = &view->items[i];
        if (count == 0 || !slice_equal(topics[count - 1].name, p->topic))
            topics[count++] =
                (commit_topic){.name = p->topic, .topic_id = p->topic_id, .partitions = {&partitions[i], 0}};
        wire_set_defaults(&offset_commit_request_offset_commit_request_partition_struct, &partitions[i]);
        partitions[i].partition_index = p->partition;
        partitions[i].committed_offset = p->chosen;
        topics[count - 1].partitions.count++;
    }
    WIRE_DEFAULTS(offset_commit_request_schema, &request);
    request.group_id = view->id;
    request.topics.items = topics;
    request.topics.count = count;
    return cli_call(view->cli, view->coordinator, API_OFFSET_COMMIT, &request, &response) &&
           group_reset_report_refused(view, &response);
}

static struct json *group_reset_print(const struct group_view *view)
{
    struct json *list = cli_json_array();
    if (!view->cli->json)
        CLI_ROW(&offset_table, "topic", "partition", "old offset", "new offset");
    for (int32_t i = 0; i < view->count; i++) {
        const struct group_position *p = &view->items[i];
        if (!view->cli->json)
            CLI_ROW(&offset_table, cli_table_text(&view->cli->arena, p->topic), CLI_INTEGER(p->partition),
                    GROUP_KNOWN_CELL(p->committed), GROUP_KNOWN_CELL(p->chosen));
        json_push(list, CLI_JSON_OBJECT({"topic", cli_json_text(p->topic)}, {"partition", cli_json_int(p->partition)},
                                        {"was", cli_json_known(p->committed)}, {"is", cli_json_known(p->chosen)}));
    }
    return list;
}

/* A dry run only warns, because it is also used to preview a change before the consumers are stopped. */
static bool group_predict_reset(struct group_view view)
{
    struct group_overview overview;
    if (!group_look_up(&view, &overview))
        return false;
    if (overview.described.members.count > 0)
        cli_error("Warning: the reset would be refused, because group %.*s has members. Stop the consumers first.",
                  SLICE_ARG(view.id));
    return true;
}

bool group_reset_offsets(struct cli *cli, const struct group_options *options)
{
    struct group_view view;
    if (!group_open(&view, cli, cli->words[1]) || !group_choose_partitions(&view, options) ||
        !group_reset_choose(&view, options))
        return false;
    if (view.count == 0)
        return cli_error("Group %s has no offsets committed. Select topics with --topic.", cli->words[1]);
    if (options->type != NULL) /* a commit would create a classic group, which no share consumer can join */
        view.type = GROUP_TYPE_SHARE;
    for (int32_t i = 0; i < view.count; i++)
        if (view.items[i].chosen < 0)
            return cli_refused("Cannot list the offsets of topic", view.items[i].topic,
                               KAFKA_ERROR_LEADER_NOT_AVAILABLE, SLICE_NULL);
    bool ok = options->dry_run                ? group_predict_reset(view)
              : view.type == GROUP_TYPE_SHARE ? group_alter_share_offsets(&view)
                                              : group_reset_commit(&view);
    int32_t refused_count = 0;
    for (int32_t i = 0; i < view.count; i++)
        refused_count += view.items[i].chosen < 0;
    if (!ok && (refused_count == 0 || refused_count == view.count))
        return false;
    if (!ok) /* the old offsets are needed to undo that */
        cli_error("%d of %d partitions have been reset nevertheless.", view.count - refused_count, view.count);
    struct json *told = group_reset_print(&view);
    cli_print_json_if(cli->json, told);
    return ok;
}
