#include "net/tools/cli/sql.h"

#include "io/base/buffer.h"
#include "io/real/terminal.h"
#include "net/tools/sql/parse/tokens.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>

static const char sql_shell_help[] =
    "End a statement with a semicolon. Tab completes, Ctrl-R searches the history, Ctrl-C cancels and Ctrl-D exits.\n"
    "\n"
    "  SHOW TOPICS;\n"
    "  DESCRIBE orders;\n"
    "  SELECT * FROM orders ORDER BY timestamp DESC LIMIT 10;\n"
    "  SELECT value->>'city' AS city, count(*) FROM orders WHERE timestamp > ago('1h') GROUP BY city;\n"
    "  SELECT * FROM latest('customers') WHERE key = '42';\n"
    "  SELECT * FROM orders WHERE value->>'amount' > 100 EMIT CHANGES;\n"
    "  EXPLAIN SELECT * FROM orders WHERE partition = 0 AND offset >= 1000;\n"
    "\n"
    "Columns:    partition, offset, timestamp, key, value, headers\n"
    "By name:    topic, raw_key, raw_value, size, producer_id, aborted, schema_id, error\n"
    "Tables:     every topic, topic('Name'), latest('name'), kafka.topics, kafka.partitions, kafka.lag\n"
    "Functions:  SQLite's, and ts('2026-09-21 10:00'), ago('15m'), iso(timestamp), header(headers, 'name'), REGEXP,\n"
    "            as_integer(raw_key), as_real(raw_key)\n"
    "Commands:   .help, .format table|json|csv, .quit\n";

struct sql_shell {
    struct terminal_editor editor;
    struct sql_console *console;
    struct arena words;
    struct buffer text; /* the lines of the statement so far */
    bool is_over;
};

static struct names sql_shell_words(struct terminal_editor *editor)
{
    struct sql_shell *shell = CONTAINER_OF(editor, struct sql_shell, editor);
    bool shows_progress = shell->console->shows_progress;
    arena_reset(&shell->words);
    shell->console->shows_progress = false;
    struct names words = sql_session_words(&shell->console->session, &shell->words);
    shell->console->shows_progress = shows_progress;
    return words;
}

/* False: the line is SQL. */
static bool sql_shell_take_command(struct sql_shell *shell, const char *line)
{
    arena_reset(&shell->words);
    struct names words = names_split(&shell->words, line, " \t\n;");
    if (words.count == 0)
        return true;
    const char *name = words.items[0] + (words.items[0][0] == '.');
    if (words.count == 1 && (strcmp(name, "quit") == 0 || strcmp(name, "exit") == 0 || strcmp(name, "\\q") == 0))
        shell->is_over = true;
    else if (words.count == 1 && strcmp(name, "help") == 0)
        fputs(sql_shell_help, stderr);
    else if (words.count == 2 && strcmp(words.items[0], ".format") == 0)
        sql_format_named(words.items[1], &shell->console->printer.format);
    else if (words.items[0][0] == '.')
        cli_error("The commands are .help, .format table|json|csv and .quit.");
    else
        return false;
    return true;
}

static bool sql_ends_with_semicolon(struct slice text)
{
    bool is_last = false;
    for (struct sql_token token; (token = sql_token_next(&text)).kind != SQL_TOKEN_END;)
        is_last = token.kind == SQL_TOKEN_SYMBOL && token.text.data[0] == ';';
    return is_last;
}

static void sql_shell_take_line(struct sql_shell *shell, const char *line)
{
    struct buffer *text = &shell->text;
    if (text->length == 0 && sql_shell_take_command(shell, line))
        return;
    buffer_append(text, slice_from_string(line));
    if (!text->failed && !sql_ends_with_semicolon(buffer_slice(text)))
        return;
    while (text->length > 0 && isspace(text->data[text->length - 1]))
        text->length--;
    buffer_append(text, slice_of("", 1));
    if (text->failed) {
        cli_error("A statement may have at most %d bytes.", SQL_STATEMENT_MAX_BYTES);
    } else {
        terminal_remember((const char *)text->data);
        sql_console_run(shell->console, slice_of(text->data, text->length - 1));
        client_go_on(shell->console->session.client);
    }
    buffer_reset(text);
}

static const char *sql_history_path(char path[PATH_MAX])
{
    const char *given = getenv("RINGMAIN_SQL_HISTORY"), *home = getenv("HOME");
    if (given != NULL)
        return given[0] == '\0' ? NULL : given;
    return home != NULL && snprintf(path, PATH_MAX, "%s/.ringmain_sql_history", home) < PATH_MAX ? path : NULL;
}

bool sql_shell(struct sql_console *console)
{
    char path[PATH_MAX], why[WHY_SIZE];
    struct client *client = console->session.client;
    struct sql_shell shell = {.editor = {sql_history_path(path), sql_shell_words}, .console = console};
    if (!terminal_editor_open(&shell.editor, why))
        return cli_error("The shell needs libedit (Debian: libedit2, RHEL: libedit): %s. "
                         "A statement can be given as an argument.",
                         why);
    arena_init(&shell.words, client->mem, SIZE_MAX / 2);
    buffer_init(&shell.text, client->mem, SQL_STATEMENT_MAX_BYTES);
    fprintf(stderr, "SQL over the topics at %s. End a statement with a semicolon; .help shows examples.\n",
            client->bootstrap);
    while (!shell.is_over && console_output_error() == 0) {
        const char *line;
        enum terminal_input input = terminal_read_line(shell.text.length == 0 ? "sql> " : "...> ", &line);
        if (input == TERMINAL_LINE)
            sql_shell_take_line(&shell, line);
        else
            buffer_reset(&shell.text);
        shell.is_over |= input == TERMINAL_END;
    }
    buffer_fini(&shell.text);
    arena_fini(&shell.words);
    terminal_editor_close();
    return console_output_error() == 0;
}
