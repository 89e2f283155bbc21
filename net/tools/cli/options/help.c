/* The text of --help, for a command or for one of its subcommands. */
#include "io/base/prefix.h"
#include "net/tools/cli/options/parser.h"
#include "net/tools/cli/options/values.h"

#include <ctype.h>

enum { HELP_COLUMNS = 100, HELP_NAME_COLUMNS = 28 };

static const char *help_next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

/* Of a prefix such as "create, alter: ", or 0 if the line has none. */
static size_t help_prefix_length(const struct parser *parser, const char *line, bool *names_row)
{
    size_t length = strspn(line, "abcdefghijklmnopqrstuvwxyz-, ");
    if (parser->row == NULL || line[length] != ':')
        return 0;
    *names_row = false;
    for (const char *at = line; at < line + length; at += strcspn(at, " ") + 1)
        *names_row |= slice_equal_string(slice_of(at, strcspn(at, ",:")), parser->row->name);
    return length + strlen(": ");
}

/* The part of an option's help that is for the subcommand: its own, or else the one without a prefix. */
static struct slice help_select(const struct parser *parser, const char *text)
{
    const char *start = text, *end = NULL;
    for (const char *line = text; *line != '\0'; line = help_next_line(line)) {
        bool names_row;
        size_t length = help_prefix_length(parser, line, &names_row);
        if (length > 0 && names_row) {
            start = line + length;
            end = NULL;
        } else if (length > 0 && end == NULL) {
            end = line;
        }
    }
    return slice_of(start, end == NULL ? strlen(start) : (size_t)(end - start));
}

static void help_print_option(const struct parser *parser, const struct cli_option *option)
{
    struct slice text = help_select(parser, option->help);
    const char *first = (const char *)text.data;
    int column =
        printf("  %s%s%s", option->name, option->value == NULL ? "" : " ", option->value == NULL ? "" : option->value);
    ASSERT(text.length > 0);
    for (const char *line = first; line < first + text.length; line = help_next_line(line), column = 0) {
        bool lost_prefix = line == first && first != option->help;
        printf("%*s %c%.*s\n", MAX(0, 2 + HELP_NAME_COLUMNS - column), "", lost_prefix ? toupper(*line) : *line,
               (int)strcspn(line + 1, "\n"), line + 1);
    }
}

static void help_print_options(const struct parser *parser)
{
    const char *units[PARSER_OPTIONS_MAX];
    int unit_count = 0;
    printf("\noptions:\n");
    for (const struct cli_option *option = parser->options; option < parser->options + parser->option_count; option++) {
        if (!syntax_takes(parser, option))
            continue;
        help_print_option(parser, option);
        bool is_new = (units[unit_count] = cli_value_help(option)) != NULL;
        for (int i = 0; i < unit_count; i++)
            is_new &= units[i] != units[unit_count];
        unit_count += is_new;
    }
    for (int i = 0; i < unit_count; i++)
        printf("%s%s\n", i == 0 ? "\n" : "", units[i]);
}

static void help_print_aliases(const struct parser *parser)
{
    struct slice names[PARSER_ALIASES_MAX];
    int count = parser_alias_names(parser, names);
    int column = count == 0 ? 0 : printf("\nThese options of Kafka's scripts, rpk and kcat work too:");
    for (int i = 0; i < count; i++) {
        bool fits = column + (int)names[i].length < HELP_COLUMNS;
        column = (fits ? column : 0) +
                 printf("%c%.*s%s", fits ? ' ' : '\n', SLICE_ARG(names[i]), i + 1 < count ? "," : ".\n");
    }
    const char *defaults = scripts_help(parser->command);
    if (defaults != NULL && parser->row == NULL)
        puts(defaults);
}

static void help_print_subcommands(const struct parser *parser)
{
    const struct cli *cli = parser->cli;
    size_t width = 0;
    for (int i = 0; i < cli->subcommands.count; i++)
        width = MAX(width, strlen(syntax_row(cli, i)->name) + strlen(syntax_row(cli, i)->arguments));
    printf("\nsubcommands:\n");
    for (int i = 0; i < cli->subcommands.count; i++) {
        const struct cli_subcommand *row = syntax_row(cli, i);
        printf("  %s %-*s  %s\n", row->name, (int)(width - strlen(row->name)), row->arguments, row->summary);
    }
    printf("\nAdd --help after a subcommand to see only its options.\n");
}

static void help_print_subcommand(const struct parser *parser)
{
    const struct cli_subcommand *row = parser->row;
    const char *heading = "\nexamples:\n", *title = syntax_title(parser);
    printf("usage: %s\n\n%s\n", syntax_synopsis(parser), row->summary);
    if (row->description != NULL)
        puts(row->description);
    if (row->synonyms != NULL)
        printf("Other names: %s\n", row->synonyms);
    help_print_options(parser);
    help_print_aliases(parser);
    for (const char *line = parser->cli->examples; line != NULL && *line != '\0'; line = help_next_line(line)) {
        const char *command = strstr(line, "ringmain ");
        command = command == NULL ? "" : command + strlen("ringmain ");
        if (string_starts_with(command, title) && isspace(command[strlen(title)])) {
            printf("%s%.*s", heading, (int)(help_next_line(line) - line), line);
            heading = "";
        }
    }
    if (row->examples != NULL)
        printf("%s%s", heading, row->examples);
}

void help_print(const struct parser *parser)
{
    if (parser->row != NULL) {
        help_print_subcommand(parser);
        return;
    }
    printf("usage: %s\n", parser->cli->usage);
    if (parser->cli->subcommands.count > 0)
        help_print_subcommands(parser);
    help_print_options(parser);
    help_print_aliases(parser);
    if (parser->cli->examples != NULL)
        printf("\nexamples:\n%s", parser->cli->examples);
}
