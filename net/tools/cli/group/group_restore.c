#include "net/tools/cli/group/group_restore.h"

#include "core/wire/error.h"
#include "io/base/buffer.h"
#include "net/tools/cli/group/offsets_csv.h"
#include "net/tools/cli/schema/options.h"

enum { GROUP_RESTORE_FILE_BYTES = 64 << 20 };

typedef struct metadata_response_metadata_response_topic listed_topic;

struct group_restore {
    struct cli *cli;
    const struct group_options *options;
    const char *source; /* the file's name in messages */
    struct offsets_csv csv;
    int32_t used_count;
};

static bool group_restore_parse(struct group_restore *restore)
{
    struct cli *cli = restore->cli;
    struct buffer buffer;
    char why[WHY_SIZE];
    buffer_init(&buffer, cli->client.mem, GROUP_RESTORE_FILE_BYTES);
    if (!cli_read_text(restore->options->file, &buffer)) {
        buffer_fini(&buffer);
        return false;
    }
    struct slice text = buffer_finish(&buffer, &cli->arena);
    if (slice_is_null(text))
        return cli_out_of_memory();
    return offsets_csv_parse(text, &cli->arena, &restore->csv, why) || cli_error("%s, %s", restore->source, why);
}

static bool group_restore_has_topic(const struct group_restore *restore, struct slice name)
{
    for (int32_t i = 0; i < restore->csv.count; i++)
        if (slice_equal(restore->csv.rows[i].topic, name))
            return true;
    return false;
}

/* A name that a spreadsheet has changed is usually that of no topic. This finds the exception. */
static bool group_restore_check_spelling(const struct group_restore *restore, const struct group_view *view,
                                         const struct offsets_csv_row *row)
{
    if (restore->options->topic_count > 0 || !offsets_csv_is_value(row->topic))
        return true;
    for (int32_t i = 0; i < view->metadata.topics.count; i++) {
        struct slice other = view->metadata.topics.items[i].name;
        if (offsets_csv_may_become(other, row->topic) && !group_restore_has_topic(restore, other))
            return cli_error("%s, line %d: A spreadsheet may have changed the topic %.*s to %.*s. Correct the name, or "
                             "confirm it by selecting the file's topics with --topic.",
                             restore->source, row->line, SLICE_ARG(other), SLICE_ARG(row->topic));
    }
    return true;
}

static bool group_restore_check_row(const struct group_restore *restore, const struct group_view *view,
                                    const struct offsets_csv_row *row)
{
    const listed_topic *topic = group_find_topic(view, row->topic, UUID_ZERO);
    if (topic == NULL)
        return cli_error("%s, line %d: There is no topic '%.*s', or you may not describe it.", restore->source,
                         row->line, SLICE_ARG(row->topic));
    if (row->partition >= topic->partitions.count)
        return cli_error("%s, line %d: Topic %.*s has no partition %d.", restore->source, row->line,
                         SLICE_ARG(row->topic), row->partition);
    return group_restore_check_spelling(restore, view, row);
}

/* A commit creates its group, so a name that a spreadsheet has changed would otherwise go unnoticed. */
static bool group_restore_check_unnamed(const struct group_restore *restore, struct group_view view, int32_t line)
{
    struct group_overview overview;
    if (offsets_csv_is_value(view.id))
        return cli_error("%s, line %d: A spreadsheet may have changed the name of the group '%.*s'. Name the groups "
                         "in the command to confirm it.",
                         restore->source, line, SLICE_ARG(view.id));
    if (!group_look_up(&view, &overview))
        return false;
    return overview.described.error_code != KAFKA_ERROR_GROUP_ID_NOT_FOUND ||
           cli_error("%s, line %d: There is no group '%.*s'. To create it, name the groups in the command.",
                     restore->source, line, SLICE_ARG(view.id));
}

/* The rows are those of one group. */
static bool group_restore_choose(struct group_restore *restore, struct group_view *view,
                                 const struct offsets_csv_row *rows, int32_t count)
{
    struct group_view known = *view;
    if (!group_choose_partitions(&known, restore->options))
        return false;
    view->type = known.type;
    view->coordinator = known.coordinator;
    for (const struct offsets_csv_row *row = rows; row < rows + count; row++) {
        const struct group_position *old = group_find_position(&known, row->topic, row->partition);
        const listed_topic *topic = group_find_topic(view, row->topic, UUID_ZERO);
        if (old == NULL && restore->options->topic_count > 0 &&
            (topic == NULL || row->partition < topic->partitions.count))
            continue; /* the way to restore a file that names a deleted topic */
        if (!group_restore_check_row(restore, view, row))
            return false;
        struct group_position *position = group_add_position(view, row->topic, UUID_ZERO, row->partition);
        if (position == NULL)
            return cli_out_of_memory();
        position->committed = old == NULL ? -1 : old->committed;
        position->chosen = row->offset;
    }
    restore->used_count += view->count;
    return view->count > 0 || cli_error("%s has no offset of group '%.*s' in the selected partitions.", restore->source,
                                        SLICE_ARG(view->id));
}

static int32_t group_restore_count_rows(const struct offsets_csv *csv, int32_t first)
{
    int32_t end = first;
    while (end < csv->count && slice_equal(csv->rows[end].group, csv->rows[first].group))
        end++;
    return end - first;
}

static bool group_restore_named(struct group_restore *restore, struct group_views *groups)
{
    const struct offsets_csv *csv = &restore->csv;
    if (!group_open_named(groups, restore->cli))
        return false;
    for (struct group_view *view = groups->items; view < groups->items + groups->count; view++) {
        int32_t first = 0;
        while (csv->has_groups && first < csv->count && !slice_equal(csv->rows[first].group, view->id))
            first++;
        if (first == csv->count)
            return cli_error("%s has no line for group '%.*s'. With four columns the first is the group, which is "
                             "'%.*s' in line %d.",
                             restore->source, SLICE_ARG(view->id), SLICE_ARG(csv->rows[0].group), csv->rows[0].line);
        if (!group_restore_choose(restore, view, &csv->rows[first], group_restore_count_rows(csv, first)))
            return false;
    }
    return true;
}

static bool group_restore_all(struct group_restore *restore, struct group_views *groups)
{
    for (int32_t first = 0, count; first < restore->csv.count; first += count) {
        const struct offsets_csv_row *rows = &restore->csv.rows[first];
        count = group_restore_count_rows(&restore->csv, first);
        if (!group_open_another(groups, restore->cli, rows->group))
            return false;
        struct group_view *view = &groups->items[groups->count - 1];
        if (!group_restore_check_unnamed(restore, *view, rows->line) ||
            !group_restore_choose(restore, view, rows, count))
            return false;
    }
    return true;
}

bool group_restore_read(struct cli *cli, const struct group_options *options, struct group_views *groups)
{
    struct group_restore restore = {
        .cli = cli, .options = options, .source = strcmp(options->file, "-") == 0 ? "Standard input" : options->file};
    if (!group_restore_parse(&restore))
        return false;
    if (!restore.csv.has_groups && cli->word_count != 2)
        return cli_error("%s has no column for the group, so name exactly one group.", restore.source);
    if (!(cli->word_count > 1 ? group_restore_named(&restore, groups) : group_restore_all(&restore, groups)))
        return false;
    if (restore.used_count < restore.csv.count)
        cli_error("%d of the file's %d offsets are left out, because their groups or partitions are not selected.",
                  restore.csv.count - restore.used_count, restore.csv.count);
    return true;
}
