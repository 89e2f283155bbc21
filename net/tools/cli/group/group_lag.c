/* `ringmain group lag`: the lag of consumer groups by topic. With --watch, lag_trend.h adds the rates of
 * consuming and producing, the time until the group has caught up, and the partitions in which it is stuck. */
#include "core/config/mirror_setting.h"
#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/array.h"
#include "io/base/duration.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/group/group_view.h"
#include "net/tools/cli/group/lag_trend.h"
#include "net/tools/cli/table.h"

enum { LAG_NAME_BYTES = 256, LAG_NAMED_PARTITIONS = 8 };

/* One topic of one group. The sums cover the partitions whose committed offset and end offset are both known. */
struct lag_row {
    struct slice group, state, topic;
    int32_t members, partitions, unknown;
    int32_t empty, without_end, beyond_end; /* of the unknown ones */
    int64_t lag, max_lag, records_without_offset;
    struct lag_trend trend;
    struct lag_row *next;
};

struct lag_sample {
    struct arena arena;
    struct lag_row *first, **end; /* sorted by group and topic */
    bool is_watched;              /* it is compared with others */
};

static bool lag_list_groups_at(struct cli *cli, int32_t node, struct slice **names, int32_t *count)
{
    struct list_groups_response response;
    struct list_groups_request request = {0};
    if (!group_list_at(cli, node, &request, &response))
        return false;
    for (int32_t i = 0; i < response.groups.count; i++)
        if (!mirror_owns_group(response.groups.items[i].group_id))
            ARRAY_APPEND(&cli->arena, *names, *count, &response.groups.items[i].group_id);
    return !cli->arena.failed || cli_out_of_memory();
}

/* The groups that the command line names, or else all but those of mirrors, which never commit. */
static bool lag_select_groups(struct cli *cli, const struct metadata_response *metadata, struct slice **names,
                              int32_t *count)
{
    *count = cli->word_count - 1;
    *names = NULL;
    if (*count > 0 && !cli_names(cli, names))
        return false;
    if (cli->word_count == 1)
        group_warn_of_missing(metadata);
    for (int32_t i = 0; cli->word_count == 1 && i < metadata->brokers.count; i++)
        if (!lag_list_groups_at(cli, metadata->brokers.items[i].node_id, names, count))
            return false;
    *count = ARRAY_SORT_UNIQUE(*names, *count, array_compare_slices);
    return true;
}

static void lag_add_partition(struct arena *arena, struct lag_row *row, const struct group_position *position,
                              int64_t stable_offset)
{
    row->partitions++;
    bool is_beyond_end = position->end >= 0 && position->committed > position->end && position->share_lag < 0;
    if (position->committed < 0 || position->end < 0 || is_beyond_end) {
        int64_t records = group_position_records_without_offset(position);
        row->unknown++;
        row->empty += records == 0;
        row->without_end += position->end < 0;
        row->beyond_end += is_beyond_end;
        row->records_without_offset += MAX(records, 0);
        return;
    }
    int64_t lag = group_position_lag(position);
    const struct lag_trend_partition partition = {
        .index = position->partition,
        .offset = position->share_lag >= 0 ? position->end - lag : position->committed,
        .lag = lag,
        .member = (uintptr_t)position->member,
        .is_behind_transaction = stable_offset >= 0 && stable_offset < position->end &&
                                 position->committed + 1 >= stable_offset && position->committed <= stable_offset};
    ARRAY_APPEND(arena, row->trend.partitions, row->trend.partition_count, &partition);
    row->lag += lag;
    row->max_lag = MAX(lag, row->max_lag);
}

static bool lag_read_group(struct cli *cli, const struct metadata_response *metadata, struct slice name,
                           struct lag_sample *sample)
{
    struct group_view view = {.cli = cli, .id = name, .metadata = *metadata};
    struct group_overview overview;
    if (!cli_find_coordinator(cli, CLIENT_COORDINATOR_GROUP, name, &view.coordinator) ||
        !group_read_lag(&view, &overview))
        return false;
    const struct group_position *stable =
        sample->is_watched ? group_ask_ends(&view, GROUP_LAST_STABLE_OFFSET) : view.items;
    if (stable == NULL && view.count > 0)
        return false;
    struct lag_row *row = NULL;
    for (int32_t i = 0; i < view.count; i++) {
        if (row == NULL || !slice_equal(row->topic, view.items[i].topic)) {
            row = ARENA_NEW(&cli->arena, struct lag_row);
            if (row == NULL)
                return cli_out_of_memory();
            *row = (struct lag_row){.group = name,
                                    .state = overview.described.group_state,
                                    .topic = view.items[i].topic,
                                    .members = overview.described.members.count,
                                    .trend.time_ms = io_now_ns(cli->client.io) / NS_PER_MS};
            *sample->end = row;
            sample->end = &row->next;
        }
        lag_add_partition(&cli->arena, row, &view.items[i], stable[i].end);
    }
    return !cli->arena.failed || cli_out_of_memory();
}

/* False: something is missing from the sample, and the reason has been printed. */
static bool lag_read(struct cli *cli, struct lag_sample *sample)
{
    struct metadata_response metadata;
    struct slice *names;
    int32_t count;
    if (!cli_metadata(cli, NULL, -1, &metadata) || !lag_select_groups(cli, &metadata, &names, &count))
        return false;
    bool ok = true;
    for (int32_t i = 0; i < count; i++)
        ok &= lag_read_group(cli, &metadata, names[i], sample);
    return ok;
}

/* The responses go into the sample's own arena, so that a long watch needs the memory of two samples. */
static bool lag_take(struct cli *cli, struct lag_sample *sample)
{
    struct arena kept = cli->arena;
    arena_reset(&sample->arena);
    sample->first = NULL;
    sample->end = &sample->first;
    cli->arena = sample->arena;
    bool ok = lag_read(cli, sample);
    sample->arena = cli->arena;
    cli->arena = kept;
    return ok;
}

/* ---- showing ----------------------------------------------------------------------------------------------------- */

static int lag_compare_rows(const struct lag_row *a, const struct lag_row *b)
{
    int order = slice_compare(a->group, b->group);
    return order != 0 ? order : slice_compare(a->topic, b->topic);
}

/* `first` is the group's first row. */
static void lag_excuse_backlogs(struct lag_row *first, const struct lag_trend *trend)
{
    for (const struct lag_trend_partition *at = trend->partitions; at < trend->partitions + trend->partition_count;
         at++)
        for (struct lag_row *row = first; at->has_backlog && row != NULL && slice_equal(row->group, first->group);
             row = row->next)
            lag_trend_excuse(&row->trend, at->member);
}

static void lag_compare_samples(struct lag_sample *sample, const struct lag_sample *earlier)
{
    const struct lag_row *before = earlier->first;
    for (struct lag_row *row = sample->first; row != NULL; row = row->next) {
        while (before != NULL && lag_compare_rows(before, row) < 0)
            before = before->next;
        lag_trend_update(&row->trend, before != NULL && lag_compare_rows(before, row) == 0 ? &before->trend : NULL);
    }
    for (struct lag_row *row = sample->first, *first = row; row != NULL; row = row->next) {
        first = slice_equal(row->group, first->group) ? first : row;
        lag_excuse_backlogs(first, &row->trend);
    }
}

static bool lag_is_lower_bound(const struct lag_row *row)
{
    return row->unknown > row->empty;
}

/* A lower bound of 0 says nothing. */
static bool lag_is_shown(const struct lag_row *row)
{
    return row->unknown < row->partitions && (row->lag > 0 || !lag_is_lower_bound(row));
}

/* Negative: the lag is not shrinking, or not known. */
static double lag_catch_up_seconds(const struct lag_row *row)
{
    return lag_is_lower_bound(row) ? -1 : row->trend.catch_up_seconds;
}

/* Null: the samples cannot tell. */
static struct json *lag_json_stalled(const struct lag_trend *trend, bool are_stuck)
{
    struct json *list = trend->has_rates || trend->stalled_count > 0 ? cli_json_array() : json_new_null();
    for (int32_t i = 0; i < trend->partition_count; i++) {
        const struct lag_trend_partition *partition = &trend->partitions[i];
        if (partition->is_stalled && partition->is_stuck == are_stuck)
            json_push(list, CLI_JSON_OBJECT({"partition", cli_json_int(partition->index)},
                                            {"offset", cli_json_int(partition->offset)},
                                            {"lag", cli_json_int(partition->lag)},
                                            {"seconds", cli_json_int(partition->waited_ms / 1000)}));
    }
    return list;
}

static struct json *lag_json_row(const struct lag_row *row)
{
    const struct lag_trend *trend = &row->trend;
    double seconds = lag_catch_up_seconds(row);
    bool has_lag = lag_is_shown(row);
    return CLI_JSON_OBJECT(
        {"group", cli_json_text(row->group)}, {"state", cli_json_text(row->state)},
        {"members", cli_json_int(row->members)}, {"topic", cli_json_text(row->topic)},
        {"partitions", cli_json_int(row->partitions)}, {"unknown_partitions", cli_json_int(row->unknown)},
        {"records_without_offset", cli_json_int(row->records_without_offset)},
        {"lag", has_lag ? cli_json_int(row->lag) : json_new_null()},
        {"max_lag", has_lag ? cli_json_int(row->max_lag) : json_new_null()},
        {"consumed_per_second", trend->has_rates ? cli_json_real(trend->consumed_rate) : json_new_null()},
        {"produced_per_second", trend->has_rates ? cli_json_real(trend->produced_rate) : json_new_null()},
        {"catch_up_seconds", seconds >= 0 ? cli_json_real(seconds) : json_new_null()},
        {"stuck_partitions", lag_json_stalled(trend, true)}, {"waiting_partitions", lag_json_stalled(trend, false)});
}

static const struct cli_table lag_table = {.gap = 1, .widths = {-24, -24, 7, 11, 11, 10, 10, 10}};

/* NULL: the lag of all partitions is known. */
static const char *lag_remark(const struct lag_row *row, char *text, size_t size)
{
    if (row->unknown == 0)
        return NULL;
    if (row->without_end > 0)
        snprintf(text, size, " (no end offset for %d of %d partitions)", row->without_end, row->partitions);
    else if (row->beyond_end > 0)
        snprintf(text, size, " (an offset beyond the end in %d of %d partitions)", row->beyond_end, row->partitions);
    else
        snprintf(text, size, " (no offset for %d of %d partitions, which hold up to %lld records)", row->unknown,
                 row->partitions, (long long)row->records_without_offset);
    return text;
}

/* NULL: no partition is stuck. */
static const char *lag_stuck_remark(const struct lag_trend *trend, char *text, size_t size)
{
    struct page page = {.text = text, .capacity = size};
    bool is_stuck = trend->stuck_count > 0, has_transaction = false;
    int named_count = 0, count = is_stuck ? trend->stuck_count : trend->stalled_count;
    if (count == 0)
        return NULL;
    page_add(&page, " (%s in partition%s", is_stuck ? "stuck" : "waiting", count == 1 ? "" : "s");
    for (int32_t i = 0; i < trend->partition_count && named_count < LAG_NAMED_PARTITIONS; i++) {
        const struct lag_trend_partition *partition = &trend->partitions[i];
        if (!partition->is_stalled || partition->is_stuck != is_stuck)
            continue;
        has_transaction |= partition->is_behind_transaction;
        page_add(&page, "%s %d", named_count++ == 0 ? "" : ",", partition->index);
        if (count == 1)
            page_add(&page, " at offset %lld, for at least %lld s", (long long)partition->offset,
                     (long long)(partition->waited_ms / 1000));
    }
    if (named_count < count)
        page_add(&page, " and %d more, which --json lists", count - named_count);
    if (!is_stuck)
        page_add(&page, ", %s", has_transaction ? "behind an open transaction" : "while it reads a backlog");
    page_add(&page, ")");
    return text;
}

static void lag_print_row(const struct lag_row *row)
{
    const struct lag_trend *trend = &row->trend;
    char group[LAG_NAME_BYTES], topic[LAG_NAME_BYTES], remark[LAG_NAME_BYTES], stuck[LAG_NAME_BYTES];
    double seconds = lag_catch_up_seconds(row);
    bool has_lag = lag_is_shown(row);
    const char *bound = lag_is_lower_bound(row) ? ">=" : "";
    const char *catch_up = seconds >= 0 ? CLI_CELL("%.0f s", seconds) : "-";
    CLI_ROW(&lag_table, text_quotable(row->group, group, sizeof group), text_quotable(row->topic, topic, sizeof topic),
            CLI_INTEGER(row->members), has_lag ? CLI_CELL("%s%lld", bound, (long long)row->lag) : "-",
            has_lag ? CLI_CELL("%s%lld", bound, (long long)row->max_lag) : "-",
            trend->has_rates ? CLI_CELL("%.0f", trend->consumed_rate) : NULL,
            trend->has_rates ? CLI_CELL("%.0f", trend->produced_rate) : NULL, trend->has_rates ? catch_up : NULL,
            lag_stuck_remark(trend, stuck, sizeof stuck), lag_remark(row, remark, sizeof remark));
}

static void lag_show(const struct cli *cli, const struct lag_sample *sample, const struct lag_sample *earlier)
{
    struct json *list = cli->json ? cli_json_array() : NULL;
    if (!cli->json && earlier->first == NULL)
        CLI_ROW(&lag_table, "group", "topic", "members", "lag", "max lag");
    else if (!cli->json)
        CLI_ROW(&lag_table, "group", "topic", "members", "lag", "max lag", "consumed/s", "produced/s", "catch-up");
    for (const struct lag_row *row = sample->first; row != NULL; row = row->next) {
        if (cli->json)
            json_push(list, lag_json_row(row));
        else
            lag_print_row(row);
    }
    cli_print_json_if(cli->json, list);
    cli_json_release();
}

/* count 0: until interrupted. After a good first sample the watch outlasts failures, such as a broker's restart. */
static bool lag_watch(struct cli *cli, struct lag_sample samples[2], int interval_ms, int64_t count)
{
    bool ok = true;
    for (int64_t i = 0; count == 0 || i < count; i++) {
        if (i > 0)
            client_pause(&cli->client, interval_ms);
        ok = lag_take(cli, &samples[i % 2]);
        if (!ok && i == 0 && samples[0].first == NULL)
            return false;
        if (i > 0 && !cli->json)
            printf("\n");
        lag_compare_samples(&samples[i % 2], &samples[(i + 1) % 2]);
        lag_show(cli, &samples[i % 2], &samples[(i + 1) % 2]);
        if (!cli_flush())
            return false;
    }
    return ok;
}

bool group_lag(struct cli *cli, const struct group_lag_options *options)
{
    struct lag_sample samples[2] = {0};
    for (size_t i = 0; i < COUNT_OF(samples); i++) {
        arena_init(&samples[i].arena, cli->arena.mem, cli->arena.limit);
        samples[i].is_watched = options->count != 1;
    }
    bool ok = lag_watch(cli, samples, (int)options->interval_ms, options->count);
    for (size_t i = 0; i < COUNT_OF(samples); i++)
        arena_fini(&samples[i].arena);
    return ok;
}
