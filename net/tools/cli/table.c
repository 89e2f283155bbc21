#include "net/tools/cli/table.h"

#include <stdarg.h>
#include <stdio.h>

void cli_table_row(const struct cli_table *table, const char *const cells[CLI_TABLE_COLUMNS_MAX])
{
    for (int i = 0; i < CLI_TABLE_COLUMNS_MAX; i++)
        if (cells[i] != NULL)
            printf("%*s%*s", i == 0 ? table->indent : table->gap, "", table->widths[i], cells[i]);
    putchar('\n');
}

const char *cli_table_cell(char text[CLI_CELL_SIZE], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, CLI_CELL_SIZE, format, arguments);
    va_end(arguments);
    return text;
}

const char *cli_table_text(struct arena *arena, struct slice text)
{
    char *copy = arena_string(arena, text.data, text.length);
    if (copy == NULL)
        return "?";
    for (size_t i = 0; i < text.length; i++)
        if (text.data[i] < ' ' || text.data[i] == 127)
            copy[i] = '?';
    return copy;
}
