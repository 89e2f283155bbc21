/* net/tools/sql/format.h -- rows as an aligned table, as JSON lines or as CSV.
 *
 * Records stay text: a table shows control characters as escapes, JSON escapes them, and CSV puts an apostrophe before
 * text that a spreadsheet would take for a formula. Nothing is cut off.
 * Pure. Memory: the text gathers in `out`, which the user writes and resets. Errors: false means out of memory.
 * Source: RFC 4180; OWASP ASVS 1.2.10 for the formulas.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_FORMAT_H
#define RINGMAIN_NET_TOOLS_SQL_FORMAT_H

#include "core/json/json_write.h"
#include "net/tools/sql/value.h"

enum sql_format { SQL_FORMAT_TABLE, SQL_FORMAT_JSON, SQL_FORMAT_CSV };

struct sql_printer {
    enum sql_format format;
    bool is_terminal;     /* CSV escapes control characters too */
    bool allows_formulas; /* CSV has no apostrophes */
    struct json_writer out;

    const struct sql_column *_columns;
    int _column_count;
    struct json_writer _cells; /* of table rows that wait for the widths: an alignment byte, the text and a NUL each */
    size_t *_widths;
    int _held_count;
    bool _has_heading;
};

void sql_printer_init(struct sql_printer *printer, struct mem *mem); /* the first three fields are set already */
void sql_printer_fini(struct sql_printer *printer);
/* The columns must stay until the last sql_printer_row. */
bool sql_printer_begin(struct sql_printer *printer, const struct sql_column *columns, int count) MUST_CHECK;
bool sql_printer_row(struct sql_printer *printer, const struct sql_value *values) MUST_CHECK;
/* Lays out the table rows that are held back. Columns only get wider afterwards. */
bool sql_printer_release(struct sql_printer *printer) MUST_CHECK;
/* The same at the end of a statement, where a table without rows gets its heading. */
bool sql_printer_end(struct sql_printer *printer) MUST_CHECK;

void sql_write_member(struct json_writer *writer, const struct sql_column *column, const struct sql_value *value);
/* For a terminal: control characters and bytes that are not UTF-8 become \n, \x1b or \u202e. */
void sql_write_printable(struct json_writer *writer, struct slice text);

#endif
