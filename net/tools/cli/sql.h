/* net/tools/cli/sql.h -- ringmain sql: the command (sql.c), what it prints (sql_console.c) and its shell (sql_shell.c).
 *
 * Rows go to standard output; notices, progress and totals go to standard error. Thread: the command line's.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_SQL_H
#define RINGMAIN_NET_TOOLS_CLI_SQL_H

#include "net/tools/cli/cli.h"
#include "net/tools/sql/format.h"
#include "net/tools/sql/session.h"

struct sql_console {
    struct sql_listener listener;
    struct sql_session session;
    struct sql_printer printer;
    bool shows_totals, shows_progress;
    bool _has_columns, _has_progress_line, _lacks_memory;
    int64_t _started_ms, _written_ms;
};

int sql_command(int argc, char **argv);

/* The printer's format and shows_totals are set already. False: the error has been printed. */
bool sql_console_open(struct sql_console *console, struct client *client, const struct sql_options *options) MUST_CHECK;
void sql_console_close(struct sql_console *console);
/* Runs the statements of a text until one fails or a signal comes. False: the error has been printed. */
bool sql_console_run(struct sql_console *console, struct slice text);
bool sql_format_named(const char *name, enum sql_format *format); /* False: the error has been printed. */

bool sql_shell(struct sql_console *console);

#endif
