#include "net/tools/cli/top/top_drives.h"

#include "net/tools/cli/table.h"

#include <stdio.h>

enum { PATH_COLUMNS = 44 };

static const char busy_name[] = "ringmain_directory_busy_fraction";
static const struct cli_table drive_table = {.gap = 1, .widths = {-PATH_COLUMNS, 5, 12, 9}};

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

static void top_drives_print_row(const struct top_sample *sample, const struct top_line *busy)
{
    char path[CLI_CELL_SIZE];
    struct slice labels = slice_of(busy->key.data + strlen(busy_name), busy->key.length - strlen(busy_name));
    double amplification = top_value(sample, "ringmain_directory_write_amplification%.*s", SLICE_ARG(labels));
    bool is_saturated = top_value(sample, "ringmain_directory_saturated%.*s", SLICE_ARG(labels)) > 0;
    CLI_ROW(&drive_table, top_drives_path(path, top_label(labels, "directory")), CLI_CELL("%.1f", 100 * busy->value),
            amplification > 0 ? CLI_CELL("%.2f", amplification) : "-", is_saturated ? "yes" : "no");
}

void top_drives_print(const struct top_sample *sample)
{
    int count = 0;
    for (const struct top_line *line = sample->lines; line < sample->lines + sample->count; line++) {
        if (!top_is_named(line->key, busy_name) || slice_is_null(top_label(line->key, "directory")))
            continue;
        if (count++ == 0)
            CLI_ROW(&drive_table, "DRIVE OF", "BUSY%", "WRITTEN/BYTE", "SATURATED");
        top_drives_print_row(sample, line);
    }
    if (count > 0)
        printf("\n");
}
