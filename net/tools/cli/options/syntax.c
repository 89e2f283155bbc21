/* Selects the subcommand's row, and compares the options and the arguments with it. */
#include "core/config/suggestion.h"
#include "io/base/words.h"
#include "net/tools/cli/options/parser.h"
#include "net/tools/cli/options/spellings.h"
#include "net/tools/cli/options/values.h"

#include <ctype.h>

#define SYNTAX_OPTIONS "[OPTION]..."

/* Without memory, a message lacks this part. */
static const char *syntax_text(const char *text)
{
    return text != NULL ? text : "";
}

/* "a, b or c" of "a b c" or of "a|b|c". */
static const char *syntax_phrase(struct slice list, const char *conjunction)
{
    const char *phrase = "";
    for (size_t at = 0, end; at < list.length; at = end + 1) {
        for (end = at; end < list.length && list.data[end] != ' ' && list.data[end] != '|';)
            end++;
        const char *gap = at == 0 ? "" : end < list.length ? ", " : conjunction;
        phrase = syntax_text(arena_printf(cli_value_arena(), "%s%s%.*s", phrase, gap, (int)(end - at), list.data + at));
    }
    return phrase;
}

static const char *syntax_append(const char *list, const char *name)
{
    return syntax_text(arena_printf(cli_value_arena(), "%s%s%s", list, *list == '\0' ? "" : " ", name));
}

const char *syntax_title(const struct parser *parser)
{
    return parser->row == NULL ? parser->command : syntax_append(parser->command, parser->row->name);
}

/* ---- the subcommand ---------------------------------------------------------------------------------------------- */

const struct cli_subcommand *syntax_row(const struct cli *cli, int index)
{
    return (const void *)((const char *)cli->subcommands.first + (size_t)index * cli->subcommands.stride_bytes);
}

bool syntax_select(struct parser *parser, const char *word)
{
    struct cli *cli = parser->cli;
    for (int i = 0; i < cli->subcommands.count; i++) {
        const struct cli_subcommand *row = syntax_row(cli, i);
        if (strcmp(word, row->name) != 0 && !parser_is_listed(row->synonyms, slice_from_string(word)))
            continue;
        parser->row = row;
        cli->subcommand = i;
        cli->changes = row->changes;
        cli->local |= row->is_local;
        return true;
    }
    return false;
}

bool syntax_report_subcommand(const struct parser *parser)
{
    const struct cli *cli = parser->cli;
    struct suggestion suggestion = {.typed = cli->word_count == 0 ? "" : cli->words[0]};
    const char *names = "";
    for (int i = 0; i < cli->subcommands.count; i++) {
        suggestion_consider(&suggestion, syntax_row(cli, i)->name);
        names = syntax_append(names, syntax_row(cli, i)->name);
    }
    names = syntax_phrase(slice_from_string(names), " or ");
    if (cli->word_count == 0)
        return cli_error("The subcommand is missing. Give %s.", names);
    const char *advice = spellings_advice(parser->command, suggestion.typed);
    if (advice != NULL)
        return cli_error("'%s' is not a subcommand of %s. %s", suggestion.typed, parser->command, advice);
    if (suggestion.best != NULL)
        return cli_error("'%s' is not a subcommand of %s. Did you mean %s?", suggestion.typed, parser->command,
                         suggestion.best);
    return cli_error("'%s' is not a subcommand of %s. Give %s.", suggestion.typed, parser->command, names);
}

/* ---- options ----------------------------------------------------------------------------------------------------- */

static bool syntax_row_takes(const struct parser *parser, const struct cli_subcommand *row, int index)
{
    const char *name = parser_long_name(&parser->options[index]);
    if (strcmp(name, "--json") == 0)
        return true;
    if (index >= parser->cli->option_count)
        return !row->is_local;
    return parser_is_listed(row->options, slice_from_string(name));
}

bool syntax_takes(const struct parser *parser, const struct cli_option *option)
{
    return parser->row == NULL || syntax_row_takes(parser, parser->row, (int)(option - parser->options));
}

static bool syntax_report_foreign(const struct parser *parser, int index)
{
    const char *owners = "";
    struct suggestion suggestion = {.typed = parser_long_name(&parser->options[index])};
    for (int i = 0; i < parser->cli->subcommands.count; i++)
        if (syntax_row_takes(parser, syntax_row(parser->cli, i), index))
            owners = syntax_append(owners, syntax_row(parser->cli, i)->name);
    for (int i = 0; i < parser->option_count; i++)
        if (syntax_takes(parser, &parser->options[i]))
            suggestion_consider(&suggestion, parser_long_name(&parser->options[i]));
    if (suggestion.best != NULL)
        return cli_error("%s does not have %s. Did you mean %s?", syntax_title(parser), suggestion.typed,
                         suggestion.best);
    return cli_error("Only %s %s %s, and %s does not.", syntax_phrase(slice_from_string(owners), " and "),
                     strchr(owners, ' ') == NULL ? "has" : "have", suggestion.typed, syntax_title(parser));
}

static bool syntax_is_ignored(const struct parser *parser, int index)
{
    return parser_is_listed(parser->row->ignored, slice_from_string(parser_long_name(&parser->options[index])));
}

static bool syntax_check_options(const struct parser *parser)
{
    for (int i = 0; i < parser->option_count; i++)
        if (parser->is_given[i] && !syntax_takes(parser, &parser->options[i]) && !syntax_is_ignored(parser, i))
            return syntax_report_foreign(parser, i);
    return true;
}

/* A subcommand that never waits for confirmation does what --yes says. */
static void syntax_warn_of_ignored(const struct parser *parser)
{
    const char *names = "";
    for (int i = 0; i < parser->option_count; i++) {
        const char *name = parser_long_name(&parser->options[i]);
        if (parser->is_given[i] && syntax_is_ignored(parser, i) && strcmp(name, "--yes") != 0)
            names = syntax_append(names, name);
    }
    if (*names != '\0')
        cli_error("Warning: %s ignores %s.", syntax_title(parser), syntax_phrase(slice_from_string(names), " and "));
}

/* ---- arguments --------------------------------------------------------------------------------------------------- */

static struct slice syntax_first_line(const char *text)
{
    return slice_of(text, strcspn(text, "\n"));
}

const char *syntax_synopsis(const struct parser *parser)
{
    const struct cli_subcommand *row = parser->row;
    if (row == NULL)
        return syntax_text(arena_printf(cli_value_arena(), "%.*s", SLICE_ARG(syntax_first_line(parser->cli->usage))));
    return syntax_text(arena_printf(cli_value_arena(), "ringmain %s %s%s" SYNTAX_OPTIONS, syntax_title(parser),
                                    row->arguments, *row->arguments == '\0' ? "" : " "));
}

/* The null slice if the command checks them itself. */
static struct slice syntax_arguments(const struct parser *parser)
{
    if (parser->row != NULL)
        return slice_from_string(parser->row->arguments);
    struct slice line = syntax_first_line(parser->cli->usage);
    words_next(&line); /* ringmain */
    words_next(&line); /* the command */
    size_t length = line.length - MIN(line.length, strlen(SYNTAX_OPTIONS));
    bool has_form = slice_equal_string(slice_of(line.data + length, line.length - length), SYNTAX_OPTIONS);
    return has_form ? slice_of(line.data, length) : SLICE_NULL;
}

static bool syntax_check_choice(const struct parser *parser, struct slice choices, const char *word)
{
    struct suggestion suggestion = {.typed = word};
    char *rest = arena_string(cli_value_arena(), choices.data, choices.length);
    if (rest == NULL)
        return cli_out_of_memory();
    while (rest != NULL)
        suggestion_consider(&suggestion, strsep(&rest, "|"));
    if (suggestion.best == NULL)
        return cli_error("%s takes %s, not '%s'.", syntax_title(parser), syntax_phrase(choices, " or "), word);
    return strcmp(suggestion.best, word) == 0 ||
           cli_error("%s does not take '%s'. Did you mean %s?", syntax_title(parser), word, suggestion.best);
}

/* It does not print the surplus argument, which may be a password. */
static bool syntax_report_surplus(const struct parser *parser, struct slice arguments, int most)
{
    if (most == 0)
        return cli_error("%s takes no arguments, only options.", syntax_title(parser));
    if (memchr(arguments.data, '\'', arguments.length) != NULL)
        return cli_error("Put the statement in quotes, as one argument.");
    return cli_error("%s takes at most %d argument%s.", syntax_title(parser), most, most == 1 ? "" : "s");
}

static bool syntax_check_arguments(const struct parser *parser)
{
    const struct cli *cli = parser->cli;
    const struct slice arguments = syntax_arguments(parser);
    int first = parser->row != NULL, at = first;
    if (slice_is_null(arguments))
        return true;
    for (struct slice rest = arguments; rest.length > 0;) {
        struct slice name = words_next(&rest);
        bool is_optional = name.data[0] == '[', repeats = name.data[name.length - 1] == '.';
        name = slice_of(name.data + is_optional, name.length - (is_optional ? 2 : 0) - (repeats ? 3 : 0));
        if (at == cli->word_count && !is_optional)
            return cli_error("%s needs the argument %s.", syntax_title(parser), syntax_phrase(name, " or "));
        for (int end = repeats ? cli->word_count : MIN(at + 1, cli->word_count); at < end; at++)
            if (islower(name.data[0]) && !syntax_check_choice(parser, name, cli->words[at]))
                return false;
    }
    return at == cli->word_count || syntax_report_surplus(parser, arguments, at - first);
}

/* ---- rules ------------------------------------------------------------------------------------------------------- */

/* Returns how many of the names are given, and the last of those. */
static int syntax_count_given(const struct parser *parser, const char *names, struct slice *last)
{
    int count = 0;
    for (struct slice rest = slice_from_string(names); rest.length > 0;) {
        struct slice name = words_next(&rest);
        const struct cli_option *option = parser_find_option(parser, name);
        ASSERT(option != NULL || name.data[0] != '-');
        if (option != NULL ? parser->is_given[option - parser->options]
                           : parser->cli->word_count > (parser->row != NULL)) {
            *last = name;
            count++;
        }
    }
    return count;
}

static bool syntax_check_rule(const struct parser *parser, const struct cli_rule *rule)
{
    struct slice given = SLICE_NULL, other = SLICE_NULL, names = slice_from_string(rule->names);
    int count = syntax_count_given(parser, rule->names, &given);
    int other_count = syntax_count_given(parser, rule->others, &other);
    if (count == 0 && (rule->kind == RULE_AT_LEAST_ONE || rule->kind == RULE_EXACTLY_ONE))
        return cli_error("%s needs %s.", syntax_title(parser), syntax_phrase(names, " or "));
    if (count > 1 && (rule->kind == RULE_AT_MOST_ONE || rule->kind == RULE_EXACTLY_ONE))
        return cli_error("Give only one of %s.", syntax_phrase(names, " and "));
    if (count > 0 && other_count == 0 && rule->kind == RULE_NEEDS)
        return cli_error("%.*s needs %s.", SLICE_ARG(given), syntax_phrase(slice_from_string(rule->others), " or "));
    if (count > 0 && other_count > 0 && rule->kind == RULE_EXCLUDES)
        return cli_error("%.*s cannot be combined with %.*s.", SLICE_ARG(given), SLICE_ARG(other));
    return true;
}

bool syntax_check(struct parser *parser)
{
    struct cli *cli = parser->cli;
    if (cli->subcommands.count > 0) {
        if (cli->word_count == 0 || !syntax_select(parser, cli->words[0]))
            return syntax_report_subcommand(parser);
        cli->words[0] = parser->row->name;
    }
    const struct cli_rule *rules = parser->row != NULL ? parser->row->rules : cli->rules;
    if (!syntax_check_options(parser))
        return false;
    struct slice given;
    bool has_arguments = parser->row != NULL && cli->word_count > 1;
    if (has_arguments && syntax_count_given(parser, parser->row->defers_checks, &given) > 0)
        return true;
    if (!syntax_check_arguments(parser))
        return false;
    for (int i = 0; i < CLI_RULES_MAX; i++)
        if (!syntax_check_rule(parser, &rules[i]))
            return false;
    if (parser->row != NULL)
        syntax_warn_of_ignored(parser);
    return true;
}
