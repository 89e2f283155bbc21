#include "net/tools/cli/top/top_layout.h"

#include "core/wire/text.h"
#include "io/base/utf8.h"

#include <limits.h>

enum { TOP_LAYOUT_FOOTER_SIZE = 256, TOP_LAYOUT_ITEM_GAP = 2 };

struct top_layout_line {
    struct top_layout_line *next;
    enum top_importance importance;
    const char *text;
};

struct top_layout_row {
    struct top_layout_row *next;
    double weight;
    int place; /* among the rows of its table, by descending weight */
    const char *cells[CLI_TABLE_COLUMNS_MAX];
};

/* ---- collecting -------------------------------------------------------------------------------------------------- */

void top_layout_add_line(struct top_layout *layout, enum top_importance importance, const char *text)
{
    struct top_layout_line *line = ARENA_NEW(layout->arena, struct top_layout_line), **end = &layout->_lines;
    if (line == NULL)
        return;
    *line = (struct top_layout_line){.importance = importance,
                                     .text = cli_table_text(layout->arena, slice_from_string(text))};
    while (*end != NULL)
        end = &(*end)->next;
    *end = line;
}

void top_layout_add_table(struct top_layout *layout, const struct top_table *table)
{
    ASSERT(layout->_section_count < TOP_TABLES_MAX);
    layout->_sections[layout->_section_count++] = (struct top_layout_section){.table = table};
}

void top_layout_add_row(struct top_layout *layout, double weight, const char *const cells[CLI_TABLE_COLUMNS_MAX])
{
    ASSERT(layout->_section_count > 0);
    struct top_layout_section *section = &layout->_sections[layout->_section_count - 1];
    struct top_layout_row *row = ARENA_NEW(layout->arena, struct top_layout_row);
    if (row == NULL)
        return;
    row->weight = weight >= 0 ? weight : 0; /* a metric may be NaN */
    for (int i = 0; i < CLI_TABLE_COLUMNS_MAX; i++)
        row->cells[i] = cells[i] == NULL ? "" : cli_table_text(layout->arena, slice_from_string(cells[i]));
    for (struct top_layout_row *other = section->rows; other != NULL; other = other->next)
        (other->weight < row->weight ? other : row)->place++;
    *(section->last_row == NULL ? &section->rows : &section->last_row->next) = row;
    section->last_row = row;
    section->row_count++;
}

/* ---- texts ------------------------------------------------------------------------------------------------------- */

static int top_layout_width(struct slice text)
{
    return (int)text_width(text);
}

static struct slice top_layout_first_character(struct slice text)
{
    uint32_t code;
    size_t length = utf8_decode(text.data, text.data + text.length, &code);
    return slice_of(text.data, MAX(length, 1));
}

static struct slice top_layout_skip(struct slice text, size_t length)
{
    return slice_of(text.data + length, text.length - length);
}

/* The longest start of the text that fits. */
static struct slice top_layout_head(struct slice text, int width)
{
    size_t length = 0;
    while (length < text.length) {
        struct slice character = top_layout_first_character(top_layout_skip(text, length));
        if ((width -= top_layout_width(character)) < 0)
            break;
        length += character.length;
    }
    return slice_of(text.data, length);
}

/* The longest end of the text that fits. */
static struct slice top_layout_tail(struct slice text, int width)
{
    for (int excess = top_layout_width(text) - width; excess > 0;) {
        struct slice character = top_layout_first_character(text);
        excess -= top_layout_width(character);
        text = top_layout_skip(text, character.length);
    }
    return text;
}

/* Takes exactly |width| columns; negative aligns left. Names differ at either end, so the middle is left out. */
static void top_layout_draw_cell(struct page *page, const char *cell, int width)
{
    struct slice head = slice_from_string(cell), tail = SLICE_LITERAL("");
    int room = width < 0 ? -width : width, dots = 0;
    if (top_layout_width(head) > room) {
        dots = MIN(room, 2);
        tail = top_layout_tail(head, (room - dots + 1) / 2);
        head = top_layout_head(head, room - dots - top_layout_width(tail));
    }
    int blanks = room - top_layout_width(head) - dots - top_layout_width(tail);
    page_add(page, "%*s%.*s%.*s%.*s%*s", width < 0 ? 0 : blanks, "", SLICE_ARG(head), dots, "..", SLICE_ARG(tail),
             width < 0 ? blanks : 0, "");
}

/* ---- wrapped text ------------------------------------------------------------------------------------------------ */

/* Rows beyond rows_max are counted, but not drawn. */
struct top_layout_flow {
    struct page *page;
    int columns, rows_max;
    int column, row_count; /* of finished rows */
};

static void top_layout_end_row(struct top_layout_flow *flow)
{
    if (flow->column > 0 && flow->row_count++ < flow->rows_max)
        page_add(flow->page, "\n");
    flow->column = 0;
}

/* Only a text that is wider than a row is split. */
static void top_layout_put(struct top_layout_flow *flow, struct slice text, int gap)
{
    if (flow->column + gap + top_layout_width(text) > flow->columns)
        top_layout_end_row(flow);
    while (text.length > 0) {
        struct slice part = top_layout_head(text, flow->columns);
        struct slice shown = part.length > 0 ? part : SLICE_LITERAL("?"); /* a wide character in one column */
        int blanks = flow->column == 0 ? 0 : gap;
        if (flow->row_count < flow->rows_max)
            page_add(flow->page, "%*s%.*s", blanks, "", SLICE_ARG(shown));
        flow->column += blanks + MAX(top_layout_width(shown), 1);
        text = top_layout_skip(text, part.length > 0 ? part.length : top_layout_first_character(text).length);
        if (text.length > 0)
            top_layout_end_row(flow);
    }
}

/* Removes the text up to the separator from *rest, and returns it. */
static struct slice top_layout_split(struct slice *rest, struct slice separator)
{
    const uint8_t *found = memmem(rest->data, rest->length, separator.data, separator.length);
    struct slice part = slice_of(rest->data, found == NULL ? rest->length : (size_t)(found - rest->data));
    *rest = top_layout_skip(*rest, found == NULL ? part.length : part.length + separator.length);
    return part;
}

static void top_layout_put_words(struct top_layout_flow *flow, struct slice text, int gap)
{
    for (; text.length > 0; gap = 1)
        top_layout_put(flow, top_layout_split(&text, SLICE_LITERAL(" ")), gap);
}

/* It is wrapped after commas if possible, so that a number stays with its name. */
static void top_layout_put_long_item(struct top_layout_flow *flow, struct slice item)
{
    for (int gap = TOP_LAYOUT_ITEM_GAP; item.length > 0; gap = 1) {
        struct slice part = top_layout_split(&item, SLICE_LITERAL(", "));
        part.length += item.length > 0; /* the comma */
        if (top_layout_width(part) <= flow->columns / 2)
            top_layout_put(flow, part, gap);
        else
            top_layout_put_words(flow, part, gap);
    }
}

static void top_layout_put_items(struct top_layout_flow *flow, const char *text)
{
    for (struct slice rest = slice_from_string(text); rest.length > 0;) {
        struct slice item = top_layout_split(&rest, SLICE_LITERAL("  "));
        if (top_layout_width(item) <= flow->columns)
            top_layout_put(flow, item, TOP_LAYOUT_ITEM_GAP);
        else
            top_layout_put_long_item(flow, item);
    }
}

/* ---- the plan ---------------------------------------------------------------------------------------------------- */

struct top_layout_plan {
    const struct top_layout *layout;
    int columns, rows;
    enum top_importance least;                         /* of the lines that are shown */
    bool is_cut;                                       /* even those do not fit */
    int heights[TOP_TABLES_MAX];                       /* with the heading; 0: the table is hidden */
    int widths[TOP_TABLES_MAX][CLI_TABLE_COLUMNS_MAX]; /* 0: the column is hidden */
    bool hides_columns[TOP_TABLES_MAX];
    bool has_gaps; /* there is a blank line around each table */
};

/* A line that had to be wrapped shares its last row with the next one, unless one of them is a warning. */
static int top_layout_draw_summary(const struct top_layout_plan *plan, int rows_max, struct page *page)
{
    struct top_layout_flow flow = {.page = page, .columns = plan->columns, .rows_max = rows_max};
    for (const struct top_layout_line *line = plan->layout->_lines; line != NULL; line = line->next) {
        if (line->importance < plan->least)
            continue;
        if (line->importance == TOP_WARNING)
            top_layout_end_row(&flow);
        int first_row = flow.row_count;
        top_layout_put_items(&flow, line->text);
        if (line->importance == TOP_WARNING || flow.row_count == first_row)
            top_layout_end_row(&flow);
    }
    top_layout_end_row(&flow);
    return flow.row_count;
}

static bool top_layout_hides_lines(const struct top_layout_plan *plan)
{
    for (const struct top_layout_line *line = plan->layout->_lines; line != NULL; line = line->next)
        if (line->importance < plan->least)
            return true;
    return plan->is_cut;
}

static int top_layout_draw_footer(const struct top_layout_plan *plan, int rows_max, struct page *page)
{
    char text[TOP_LAYOUT_FOOTER_SIZE] = "";
    struct page hidden = {.text = text, .capacity = sizeof text};
    struct top_layout_flow flow = {.page = page, .columns = plan->columns, .rows_max = rows_max};
    bool hides_columns = false;
    if (top_layout_hides_lines(plan))
        page_add(&hidden, "Hidden: part of the summary");
    for (int i = 0; i < plan->layout->_section_count; i++) {
        const struct top_layout_section *section = &plan->layout->_sections[i];
        int count = section->row_count - MAX(plan->heights[i] - 1, 0);
        if (count > 0)
            page_add(&hidden, "%s %d %s%s", hidden.length == 0 ? "Hidden:" : ",", count, section->table->noun,
                     count == 1 ? "" : "s");
        hides_columns |= plan->heights[i] > 0 && plan->hides_columns[i];
    }
    if (hides_columns)
        page_add(&hidden, "%s columns", hidden.length == 0 ? "Hidden:" : ",");
    if (hidden.length > 0)
        page_add(&hidden, ".");
    top_layout_put_items(&flow, text);
    if (plan->layout->hint != NULL)
        top_layout_put_items(&flow, plan->layout->hint);
    top_layout_end_row(&flow);
    return flow.row_count;
}

static int top_layout_total_width(const int widths[CLI_TABLE_COLUMNS_MAX])
{
    int total = -1;
    for (int i = 0; i < CLI_TABLE_COLUMNS_MAX; i++)
        total += widths[i] > 0 ? widths[i] + 1 : 0;
    return total;
}

/* The column that is left out next. The first one always stays. 0: there is no other. */
static int top_layout_least_column(const struct top_table *table, const int widths[CLI_TABLE_COLUMNS_MAX])
{
    int least = 0;
    for (int i = 1; i < CLI_TABLE_COLUMNS_MAX; i++)
        if (widths[i] > 0 && (least == 0 || table->ranks[i] >= table->ranks[least]))
            least = i;
    return least;
}

static void top_layout_plan_columns(struct top_layout_plan *plan, int index)
{
    const struct top_layout_section *section = &plan->layout->_sections[index];
    const struct top_table *table = section->table;
    int wanted[CLI_TABLE_COLUMNS_MAX] = {0}, *widths = plan->widths[index];
    for (int i = 0; i < CLI_TABLE_COLUMNS_MAX && table->headings[i] != NULL; i++) {
        int heading_width = top_layout_width(slice_from_string(table->headings[i]));
        int least_width = MAX(heading_width, table->widths[i] < 0 ? -table->widths[i] : table->widths[i]);
        wanted[i] = least_width;
        for (const struct top_layout_row *row = section->rows; row != NULL; row = row->next)
            wanted[i] = MAX(wanted[i], top_layout_width(slice_from_string(row->cells[i])));
        widths[i] = table->widths[i] < 0 ? least_width : wanted[i];
    }
    for (int least;
         top_layout_total_width(widths) > plan->columns && (least = top_layout_least_column(table, widths)) > 0;) {
        widths[least] = 0;
        plan->hides_columns[index] = true;
    }
    widths[0] = MIN(widths[0], plan->columns);
    for (int spare = plan->columns - top_layout_total_width(widths), before = 0; spare != before;) {
        before = spare;
        for (int i = 0; i < CLI_TABLE_COLUMNS_MAX && spare > 0; i++)
            if (widths[i] > 0 && widths[i] < wanted[i]) {
                widths[i]++;
                spare--;
            }
    }
}

/* Gives the tables one more row each, by priority. The first row comes with the heading. Returns what is left. */
static int top_layout_deal_rows(struct top_layout_plan *plan, int spare)
{
    for (int priority = 0; priority < TOP_TABLES_MAX; priority++)
        for (int i = 0; i < plan->layout->_section_count; i++) {
            const struct top_layout_section *section = &plan->layout->_sections[i];
            int cost = plan->heights[i] == 0 ? 2 : 1;
            if (section->table->priority != priority || cost > spare ||
                plan->heights[i] + cost > section->row_count + 1)
                continue;
            plan->heights[i] += cost;
            spare -= cost;
        }
    return spare;
}

/* The headings of empty tables and the blank lines get only rows that nothing else needs. */
static void top_layout_plan_heights(struct top_layout_plan *plan, int spare)
{
    int count = plan->layout->_section_count;
    memset(plan->heights, 0, sizeof plan->heights);
    for (int before = INT_MIN; spare != before; spare = top_layout_deal_rows(plan, spare))
        before = spare;
    for (int i = 0; i < count && spare > 0; i++)
        if (plan->layout->_sections[i].row_count == 0) {
            plan->heights[i] = 1;
            spare--;
        }
    plan->has_gaps = spare > count;
}

/* ---- drawing ----------------------------------------------------------------------------------------------------- */

static void top_layout_draw_row(const struct top_table *table, const int widths[CLI_TABLE_COLUMNS_MAX],
                                const char *const cells[CLI_TABLE_COLUMNS_MAX], struct page *page)
{
    for (int i = 0; i < CLI_TABLE_COLUMNS_MAX; i++) {
        if (widths[i] == 0)
            continue;
        page_add(page, "%s", i == 0 ? "" : " ");
        top_layout_draw_cell(page, cells[i], table->widths[i] < 0 ? -widths[i] : widths[i]);
    }
}

static void top_layout_draw_table(const struct top_layout_plan *plan, int index, struct page *page)
{
    const struct top_layout_section *section = &plan->layout->_sections[index];
    page_add(page, "\033[7m");
    top_layout_draw_row(section->table, plan->widths[index], section->table->headings, page);
    page_add(page, "\033[m\n");
    for (const struct top_layout_row *row = section->rows; row != NULL; row = row->next) {
        if (row->place >= plan->heights[index] - 1)
            continue;
        top_layout_draw_row(section->table, plan->widths[index], row->cells, page);
        page_add(page, "\n");
    }
}

/* Returns the height of the summary. It leaves a row for the footer, unless a warning or a health line needs that. */
static int top_layout_plan_summary(struct top_layout_plan *plan)
{
    struct page nowhere = {0};
    if (top_layout_draw_summary(plan, 0, &nowhere) >= plan->rows)
        plan->least = TOP_HEALTH;
    int height = top_layout_draw_summary(plan, 0, &nowhere);
    plan->is_cut = height > plan->rows;
    return MIN(height, plan->rows);
}

void top_layout_draw(const struct top_layout *layout, int columns, int rows, struct page *page)
{
    struct top_layout_plan plan = {.layout = layout, .columns = columns, .rows = rows};
    struct page nowhere = {0};
    int spare = rows - top_layout_plan_summary(&plan), footer_height = 0;
    for (int i = 0; i < layout->_section_count; i++)
        top_layout_plan_columns(&plan, i);
    /* The footer grows with what is hidden, and may thereby hide more. */
    top_layout_plan_heights(&plan, spare);
    while (footer_height < spare && top_layout_draw_footer(&plan, 0, &nowhere) > footer_height)
        top_layout_plan_heights(&plan, spare - ++footer_height);
    top_layout_draw_summary(&plan, rows, page);
    for (int i = 0; i < layout->_section_count; i++) {
        if (plan.heights[i] == 0)
            continue;
        page_add(page, "%s", plan.has_gaps ? "\n" : "");
        top_layout_draw_table(&plan, i, page);
    }
    page_add(page, "%s", plan.has_gaps && footer_height > 0 ? "\n" : "");
    top_layout_draw_footer(&plan, footer_height, page);
}
