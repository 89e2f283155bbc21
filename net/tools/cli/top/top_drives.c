#include "net/tools/cli/top/top_drives.h"

#include "core/journal/bypass.h"
#include "net/tools/cli/table.h"

#include <math.h>
#include <stdio.h>

enum { PATH_COLUMNS = 29 }; /* of 80 */

static const char busy_name[] = "ringmain_directory_busy_fraction";
static const char bypass_name[] = "ringmain_directory_journal_bypass";
static const char free_name[] = "ringmain_directory_free_bytes";
static const struct cli_table drive_table = {.gap = 1, .widths = {-PATH_COLUMNS, 5, 12, 9, 8, 6, 5}};
static const struct top_table drive_columns = {
    .noun = "drive",
    .priority = 3,
    .headings = {"DRIVE OF", "BUSY%", "WRITTEN/BYTE", "SATURATED", "JOURNAL", "FREE", "FREE%"},
    .widths = {-16, 5, 12, 9, 8, 6, 5},
    .ranks = {0, 2, 6, 3, 4, 1, 5}};

/* A long path keeps its end, in which the directories of a broker differ. */
static const char *top_drives_path(char text[CLI_CELL_SIZE], struct slice path)
{
    size_t skipped = path.length > PATH_COLUMNS ? path.length - PATH_COLUMNS + 2 : 0;
    while (skipped < path.length && (path.data[skipped] & 0xC0) == 0x80) /* not within a character of UTF-8 */
        skipped++;
    cli_table_cell(text, "%s%.*s", skipped > 0 ? ".." : "", (int)(path.length - skipped), path.data + skipped);
    for (char *at = text; *at != '\0'; at++)
        if ((uint8_t)*at < ' ' || *at == 0x7F)
            *at = '?';
    return text;
}

/* NULL: the directory lacks that metric. */
static const struct top_line *top_drives_find(const struct top_sample *sample, const char *name, struct slice path)
{
    for (const struct top_line *line = sample->lines; line < sample->lines + sample->count; line++)
        if (top_is_named(line->key, name) && slice_equal(top_label(line->key, "directory"), path))
            return line;
    return NULL;
}

static const char *top_drives_journal(const struct top_line *bypass)
{
    if (bypass == NULL)
        return "-";
    if (bypass->value == JOURNAL_BYPASS_OFF)
        return "used";
    return bypass->value == JOURNAL_BYPASS_TRIAL ? "trial" : "bypassed";
}

/* layout: NULL prints the row. */
static void top_drives_add_row(const struct top_sample *sample, struct slice path, struct top_layout *layout)
{
    char text[CLI_CELL_SIZE], amount[CLI_CELL_SIZE];
    const struct top_line *busy = top_drives_find(sample, busy_name, path);
    const struct top_line *amplification = top_drives_find(sample, "ringmain_directory_write_amplification", path);
    const struct top_line *saturated = top_drives_find(sample, "ringmain_directory_saturated", path);
    const struct top_line *space = top_drives_find(sample, free_name, path);
    const struct top_line *total = top_drives_find(sample, "ringmain_directory_total_bytes", path);
    bool has_share = space != NULL && total != NULL && total->value > 0;
    double free_share = has_share ? space->value / total->value : 1;
    const char *saturation = saturated != NULL && saturated->value > 0 ? "yes" : "no";
    const char *const cells[CLI_TABLE_COLUMNS_MAX] = {
        layout != NULL ? cli_table_text(layout->arena, path) : top_drives_path(text, path),
        busy != NULL ? CLI_CELL("%.1f", 100 * busy->value) : "-",
        amplification != NULL ? CLI_CELL("%.2f", amplification->value) : "-",
        busy != NULL ? saturation : "-",
        top_drives_journal(top_drives_find(sample, bypass_name, path)),
        space != NULL ? CLI_CELL("%sB", cli_table_amount(amount, space->value, " ")) : "-",
        has_share ? CLI_CELL("%.1f", 100 * free_share) : "-"};
    if (layout != NULL)
        top_layout_add_row(layout, fmax(busy != NULL ? busy->value : 0, 1 - free_share), cells);
    else
        cli_table_row(&drive_table, cells);
}

/* A directory may lack a journal, or a block device of its own. */
static bool top_drives_begins_row(const struct top_sample *sample, struct slice key)
{
    static const char *const names[] = {busy_name, bypass_name, free_name};
    struct slice path = top_label(key, "directory");
    for (size_t i = 0; !slice_is_null(path) && i < COUNT_OF(names); i++)
        if (top_drives_find(sample, names[i], path) != NULL)
            return top_is_named(key, names[i]);
    return false;
}

static int top_drives_add_table(const struct top_sample *sample, struct top_layout *layout)
{
    int count = 0;
    for (const struct top_line *line = sample->lines; line < sample->lines + sample->count; line++) {
        if (!top_drives_begins_row(sample, line->key))
            continue;
        if (count == 0 && layout != NULL)
            top_layout_add_table(layout, &drive_columns);
        else if (count == 0)
            cli_table_row(&drive_table, drive_columns.headings);
        top_drives_add_row(sample, top_label(line->key, "directory"), layout);
        count++;
    }
    return count;
}

void top_drives_print(const struct top_sample *sample)
{
    if (top_drives_add_table(sample, NULL) > 0)
        printf("\n");
}

void top_drives_lay_out(const struct top_sample *sample, struct top_layout *layout)
{
    top_drives_add_table(sample, layout);
}
