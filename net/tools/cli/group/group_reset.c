#include "net/tools/cli/group/group_reset.h"

#include "core/wire/error.h"
#include "net/tools/cli/confirm.h"
#include "net/tools/cli/group/group_restore.h"
#include "net/tools/cli/group/offsets_csv.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/table.h"

#include <strings.h>

enum { AT_END = -1, AT_BEGINNING = -2 };

/* ---- the new offsets --------------------------------------------------------------------------------------------- */

/* Afterwards `chosen` is the start of each log. */
static bool group_reset_read_range(struct group_view *view)
{
    for (int32_t i = 0; i < view->count; i++)
        view->items[i].chosen = GROUP_NOT_TOLD;
    return group_ask_offsets(view, AT_BEGINNING, true) && group_ask_offsets(view, AT_END, false);
}

/* Kafka's tool replaces an offset outside the log with the nearest one inside. */
static int64_t group_reset_nearest(const struct group_position *range, int64_t offset)
{
    if (range->chosen < 0 || range->end < 0)
        return GROUP_NOT_TOLD;
    return offset < range->chosen ? range->chosen : MIN(offset, range->end);
}

static bool group_reset_choose_offset(struct group_view *view, int64_t offset)
{
    if (!group_reset_read_range(view))
        return false;
    for (int32_t i = 0; i < view->count; i++)
        view->items[i].chosen = group_reset_nearest(&view->items[i], offset);
    return true;
}

/* Moves each chosen offset into its log. */
static bool group_reset_clamp(struct group_view *view)
{
    int64_t *wanted = ARENA_ARRAY(&view->cli->arena, int64_t, (size_t)view->count + 1);
    if (wanted == NULL)
        return cli_out_of_memory();
    group_sort(view); /* as reading the range does */
    for (int32_t i = 0; i < view->count; i++)
        wanted[i] = view->items[i].chosen;
    if (!group_reset_read_range(view))
        return false;
    for (int32_t i = 0; i < view->count; i++) {
        struct group_position *p = &view->items[i];
        p->chosen = group_reset_nearest(p, wanted[i]);
        if (p->chosen >= 0 && p->chosen != wanted[i])
            cli_error("Warning: group %.*s gets the offset %lld instead of %lld in %.*s-%d, because the log %s there.",
                      SLICE_ARG(view->id), (long long)p->chosen, (long long)wanted[i], SLICE_ARG(p->topic),
                      p->partition, wanted[i] < p->chosen ? "starts" : "ends");
    }
    return true;
}

static bool group_reset_shift(struct group_view *view, int64_t distance)
{
    for (int32_t i = 0; i < view->count; i++) {
        struct group_position *p = &view->items[i];
        if (p->committed < 0)
            return cli_error("Cannot shift the offset of %.*s-%d, because group %.*s has committed none. Select the "
                             "other partitions with --topic TOPIC:0,1.",
                             SLICE_ARG(p->topic), p->partition, SLICE_ARG(view->id));
        if (__builtin_add_overflow(p->committed, distance, &p->chosen))
            p->chosen = INT64_MAX;
    }
    return group_reset_clamp(view);
}

/* Committed offsets need no leader, so they can be saved while a partition is offline. */
static bool group_reset_choose_current(struct group_view *view)
{
    int32_t missing_count = 0;
    for (int32_t i = 0; i < view->count; i++)
        missing_count += view->items[i].committed < 0;
    if (missing_count > 0 && !group_ask_offsets(view, AT_END, true))
        return false;
    if (missing_count > 0)
        cli_error("Warning: group %.*s has no offset in %d of %d partitions, which get the end of their log.",
                  SLICE_ARG(view->id), missing_count, view->count);
    for (int32_t i = 0; i < view->count; i++) {
        struct group_position *p = &view->items[i];
        p->chosen = p->committed >= 0 ? p->committed : p->chosen;
        p->chosen_metadata = p->committed_metadata;
    }
    return true;
}

/* As in rpk, the offsets are not compared with the log, and the group keeps those of other partitions. */
static bool group_reset_copy(struct group_view *view, const struct group_options *options)
{
    struct group_view source, known = *view;
    if (!group_open(&source, view->cli, options->source_group) || !group_choose_partitions(&source, options) ||
        !group_choose_partitions(&known, options))
        return false;
    view->type = known.type;
    view->coordinator = known.coordinator;
    for (int32_t i = 0; i < source.count; i++) {
        const struct group_position *from = &source.items[i];
        if (from->committed < 0)
            continue;
        const struct group_position *old = group_find_position(&known, from->topic, from->partition);
        struct group_position *p = group_add_position(view, from->topic, from->topic_id, from->partition);
        if (p == NULL)
            return cli_out_of_memory();
        p->committed = old == NULL ? -1 : old->committed;
        p->chosen = from->committed;
        p->chosen_metadata = from->committed_metadata;
    }
    return view->count > 0 || cli_error("Group %s has no committed offsets to copy%s.", options->source_group,
                                        options->topic_count > 0 ? " in the selected partitions" : "");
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
    if (options->current)
        return group_reset_choose_current(view);
    if (options->shift != NULL)
        return cli_number("--shift-by", options->shift, &number) && group_reset_shift(view, number);
    if (options->offset != NULL)
        return cli_number_in("--to-offset", options->offset, 0, INT64_MAX, &number) &&
               group_reset_choose_offset(view, number);
    if (options->timestamp != NULL)
        return cli_time_parse("--to-timestamp", options->timestamp, &moment) &&
               (!moment.is_doubtful || options->dry_run || options->is_confirmed || confirm_after_delay(view->cli)) &&
               group_reset_choose_by_time(view, cli_time_ms(moment, now_ms));
    return cli_number_in("--by-duration", options->duration, 0, INT64_MAX, &number) &&
           group_reset_choose_by_time(view, number > now_ms ? 0 : now_ms - number);
}

static bool group_reset_plan_one(struct group_view *view, const struct group_options *options)
{
    bool ok = options->file != NULL ? group_reset_clamp(view)
              : options->source_group != NULL
                  ? group_reset_copy(view, options)
                  : group_choose_partitions(view, options) && group_reset_choose(view, options);
    if (!ok)
        return false;
    if (view->count == 0)
        return cli_error("Group %.*s has no offsets committed. Select topics with --topic.", SLICE_ARG(view->id));
    if (options->type != NULL) /* a commit would create a classic group, which no share consumer can join */
        view->type = GROUP_TYPE_SHARE;
    group_sort(view);
    for (int32_t i = 0; i < view->count; i++)
        if (view->items[i].chosen < 0)
            return cli_refused("Cannot list the offsets of topic", view->items[i].topic,
                               KAFKA_ERROR_LEADER_NOT_AVAILABLE, SLICE_NULL);
    return true;
}

static bool group_reset_plan(struct cli *cli, const struct group_options *options, struct group_views *groups)
{
    bool ok = options->file != NULL ? group_restore_read(cli, options, groups) : group_open_named(groups, cli);
    for (int32_t i = 0; ok && i < groups->count; i++)
        ok = group_reset_plan_one(&groups->items[i], options);
    return ok;
}

/* ---- commits ----------------------------------------------------------------------------------------------------- */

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
static bool group_reset_send(const struct group_view *view, struct offset_commit_response *response)
{
    struct offset_commit_request request;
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
        if (p->chosen_metadata.length > 0)
            partitions[i].committed_metadata = p->chosen_metadata;
        topics[count - 1].partitions.count++;
    }
    WIRE_DEFAULTS(offset_commit_request_schema, &request);
    request.group_id = view->id;
    request.topics.items = topics;
    request.topics.count = count;
    return cli_call(view->cli, view->coordinator, API_OFFSET_COMMIT, &request, response);
}

static bool group_reset_commit(struct group_view *view)
{
    struct offset_commit_response response;
    if (view->type == GROUP_TYPE_SHARE)
        return group_alter_share_offsets(view);
    return group_reset_send(view, &response) && group_reset_report_refused(view, &response);
}

/* ---- checks ------------------------------------------------------------------------------------------------------ */

/* It commits to partition -1 of each topic. A broker checks the rights before it finds that there is no such partition,
 * and stores nothing. DescribeGroups could not report the rights on a group that does not exist yet. A share group
 * needs the same rights. */
static bool group_reset_check_rights(const struct group_view *view)
{
    struct group_view probe = {.cli = view->cli, .id = view->id, .coordinator = view->coordinator};
    struct offset_commit_response response;
    for (int32_t i = 0; i < view->count; i++) {
        struct group_position none = {
            .topic = view->items[i].topic, .topic_id = view->items[i].topic_id, .partition = -1};
        if (i == 0 || !slice_equal(view->items[i - 1].topic, none.topic))
            ARRAY_APPEND(&view->cli->arena, probe.items, probe.count, &none);
    }
    if (view->cli->arena.failed)
        return cli_out_of_memory();
    if (!group_reset_send(&probe, &response))
        return false;
    for (int32_t t = 0; t < response.topics.count; t++) {
        const struct offset_commit_response_offset_commit_response_topic *topic = &response.topics.items[t];
        const struct metadata_response_metadata_response_topic *listed =
            group_find_topic(view, topic->name, topic->topic_id);
        if (topic->partitions.count <= 0)
            return cli_unfit("OffsetCommit");
        int16_t error = topic->partitions.items[0].error_code;
        if (error == KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED)
            return cli_refused("Cannot reset the offsets of group", view->id, error, SLICE_NULL);
        if (error == KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED || error == KAFKA_ERROR_UNKNOWN_TOPIC_ID)
            return cli_refused("Cannot reset the offsets of topic", listed == NULL ? topic->name : listed->name, error,
                               SLICE_NULL);
    }
    return true;
}

static bool group_reset_check_state(struct group_view view)
{
    struct group_overview overview;
    const group_described *described = &overview.described;
    bool wants_share = view.type == GROUP_TYPE_SHARE;
    if (!group_look_up(&view, &overview))
        return false;
    if (described->error_code == KAFKA_ERROR_GROUP_ID_NOT_FOUND)
        return true;
    if (!cli_accepted("Cannot describe group", view.id, described->error_code, described->error_message))
        return false;
    if (wants_share && overview.type != GROUP_TYPE_SHARE)
        return cli_error("Group %.*s is not a share group.", SLICE_ARG(view.id));
    return described->members.count <= 0 ||
           cli_error("Stop the consumers first. Cannot reset the offsets of the active group '%.*s'.",
                     SLICE_ARG(view.id));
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

static bool group_reset_check(const struct group_views *groups, const struct group_options *options)
{
    bool is_all_or_nothing = options->file != NULL || options->source_group != NULL || groups->count > 1;
    if (options->dry_run && options->exports && options->current)
        return true; /* saving needs neither stopped consumers nor the right to commit */
    for (const struct group_view *view = groups->items; view < groups->items + groups->count; view++) {
        if (is_all_or_nothing && !group_reset_check_rights(view))
            return false;
        if (options->dry_run ? !group_predict_reset(*view) : is_all_or_nothing && !group_reset_check_state(*view))
            return false;
    }
    return true;
}

/* ---- the subcommand ---------------------------------------------------------------------------------------------- */

static int32_t group_reset_count_chosen(const struct group_view *view)
{
    int32_t count = 0;
    for (int32_t i = 0; i < view->count; i++)
        count += view->items[i].chosen >= 0;
    return count;
}

/* Stops at the first failure. Afterwards only the partitions that have been reset have a chosen offset. */
static bool group_reset_commit_all(const struct group_views *groups)
{
    bool ok = true;
    for (struct group_view *view = groups->items; view < groups->items + groups->count; view++) {
        ok = ok && group_reset_commit(view);
        bool has_failed_whole = !ok && group_reset_count_chosen(view) == view->count;
        for (int32_t i = 0; has_failed_whole && i < view->count; i++)
            view->items[i].chosen = GROUP_NOT_TOLD;
    }
    return ok;
}

/* As in Kafka, the group is left out if the command names exactly one. */
static bool group_reset_shows_group(const struct cli *cli)
{
    return cli->word_count != 2;
}

static void group_reset_export(const struct group_view *view)
{
    for (const struct group_position *p = view->items; p < view->items + view->count; p++) {
        struct offsets_csv_row row = {.group = group_reset_shows_group(view->cli) ? view->id : SLICE_NULL,
                                      .topic = p->topic,
                                      .partition = p->partition,
                                      .offset = p->chosen};
        if (p->chosen >= 0)
            offsets_csv_print(stdout, &row);
    }
}

static void group_reset_print(const struct group_view *view, struct json *list)
{
    static const struct cli_table table = {.indent = 2, .gap = 2, .widths = {-30, 9, 12, 12}};
    struct cli *cli = view->cli;
    if (!cli->json && group_reset_shows_group(cli))
        printf("%s\n", cli_table_text(&cli->arena, view->id));
    if (!cli->json)
        CLI_ROW(&table, "topic", "partition", "old offset", "new offset");
    for (const struct group_position *p = view->items; p < view->items + view->count; p++) {
        if (!cli->json)
            CLI_ROW(&table, cli_table_text(&cli->arena, p->topic), CLI_INTEGER(p->partition),
                    GROUP_KNOWN_CELL(p->committed), GROUP_KNOWN_CELL(p->chosen));
        struct json *row =
            CLI_JSON_OBJECT({"topic", cli_json_text(p->topic)}, {"partition", cli_json_int(p->partition)},
                            {"was", cli_json_known(p->committed)}, {"is", cli_json_known(p->chosen)});
        if (group_reset_shows_group(cli))
            json_set(row, "group", cli_json_text(view->id));
        json_push(list, row);
    }
}

bool group_reset_prepare(struct cli *cli, struct group_options *options)
{
    if (options->type != NULL && strcasecmp(options->type, "share") != 0)
        return cli_error("group reset-offsets takes only --type share.");
    if (cli->word_count > 2 && !options->exports && options->file == NULL) {
        /* The second name may be meant as a topic. */
        cli_error("group reset-offsets takes one group, or several with --export or --from-file.");
        cli_misused(cli);
        return false;
    }
    if (!options->exports || options->executes || options->dry_run)
        return true;
    if (!options->current)
        cli_error("Warning: With --export, nothing is changed without --execute.");
    options->dry_run = true;
    return true;
}

bool group_reset_offsets(struct cli *cli, const struct group_options *options)
{
    struct group_views groups = {0};
    if (!group_reset_plan(cli, options, &groups) || !group_reset_check(&groups, options))
        return options->file != NULL && cli_error("Nothing was changed.");
    bool ok = options->dry_run || group_reset_commit_all(&groups);
    int32_t reset_count = 0, count = 0;
    for (int32_t i = 0; i < groups.count; i++) {
        reset_count += group_reset_count_chosen(&groups.items[i]);
        count += groups.items[i].count;
    }
    if (!ok && reset_count == 0)
        return false;
    if (!ok) /* the old offsets are needed to undo that */
        cli_error("%d of %d partitions have been reset nevertheless.", reset_count, count);
    struct json *list = cli_json_array();
    for (int32_t i = 0; i < groups.count; i++)
        if (options->exports)
            group_reset_export(&groups.items[i]);
        else
            group_reset_print(&groups.items[i], list);
    cli_print_json_if(cli->json, list);
    return ok;
}
