/* net/tools/cli/top/top_layout.h -- fits the summary and the tables of `ringmain top` into a terminal of any size.
 *
 * The summary comes first and is wrapped. If even it has too few rows, its details are left out, and then its end.
 * The tables share the remaining rows in the order of their priority, and keep their heaviest rows. A table that is too
 * wide shortens its names in the middle, and then leaves out whole columns. The last line says what is hidden.
 *
 * Pure. Memory: all texts are copied into the arena; check arena->failed before drawing. Control characters become '?'.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_TOP_LAYOUT_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_TOP_LAYOUT_H

#include "io/base/page.h"
#include "net/tools/cli/table.h"

enum { TOP_TABLES_MAX = 5 };

struct top_table {
    const char *noun; /* what a row is; the plural has an s */
    int priority;     /* below TOP_TABLES_MAX; the lowest gets its rows first */
    const char *headings[CLI_TABLE_COLUMNS_MAX];
    /* Positive: a number, which is at least so wide. Negative: a name, which may be shortened to that width. */
    int widths[CLI_TABLE_COLUMNS_MAX];
    int ranks[CLI_TABLE_COLUMNS_MAX]; /* the column with the highest rank is left out first */
};

enum top_importance { TOP_DETAIL, TOP_HEALTH, TOP_WARNING };

/* Zero-initialize it and set the first two fields. */
struct top_layout {
    struct arena *arena;
    const char *hint; /* ends the last line; NULL: none */
    struct top_layout_line *_lines;
    struct top_layout_section {
        const struct top_table *table;
        struct top_layout_row *rows, *last_row;
        int row_count;
    } _sections[TOP_TABLES_MAX];
    int _section_count;
};

/* Two blanks separate the items of a line, which are kept together if possible. */
void top_layout_add_line(struct top_layout *layout, enum top_importance importance, const char *text);
void top_layout_add_table(struct top_layout *layout, const struct top_table *table);
/* Adds to the last table. Of rows with the same weight, the last is hidden first. */
void top_layout_add_row(struct top_layout *layout, double weight, const char *const cells[CLI_TABLE_COLUMNS_MAX]);
/* Adds at most `rows` lines of at most `columns` columns; both are at least 1. Headings are in reverse video. */
void top_layout_draw(const struct top_layout *layout, int columns, int rows, struct page *page);

#endif
