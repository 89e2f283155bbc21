#include "net/tools/cli/options/parser.h"

#include "core/config/suggestion.h"
#include "io/base/prefix.h"
#include "io/base/words.h"
#include "net/tools/cli/options/values.h"

#include <fnmatch.h>

enum { PARSER_HELP_COLUMNS = 100 };

bool parser_is_listed(const char *list, struct slice word)
{
    for (struct slice rest = slice_from_string(list); rest.length > 0;)
        if (slice_equal(words_next(&rest), word))
            return true;
    return false;
}

/* ---- the command's own options ----------------------------------------------------------------------------------- */

static void parser_init(struct parser *parser, struct cli *cli, const char *command)
{
    const struct cli_option common[] = {
        {"-b, --bootstrap", "HOST:PORT",
         "Connect to one of these brokers, separated by commas. The port may be left out\n"
         "(default $RINGMAIN_BOOTSTRAP, or 127.0.0.1:9092).",
         .texts = &cli->bootstrap},
        {"--command-config", "FILE",
         "Read TLS and SASL settings and bootstrap.servers from Kafka client properties\n"
         "(default $RINGMAIN_COMMAND_CONFIG).",
         .texts = &cli->command_config},
        {"--profile", "NAME",
         "Use the address, login and registry of this profile (default $RINGMAIN_PROFILE,\n"
         "or the one that `ringmain profile use` has selected).",
         .texts = &cli->profile},
        {"--timeout", "MS",
         cli->timeout_help != NULL ? cli->timeout_help
                                   : "Wait at most MS milliseconds for each response (default 30000).",
         .texts = &cli->timeout},
        {"--json", NULL, cli->json_help != NULL ? cli->json_help : "Print the result as one JSON document.",
         .flag = &cli->json},
    };
    ASSERT(cli->option_count + (int)COUNT_OF(common) <= PARSER_OPTIONS_MAX);
    *parser = (struct parser){.cli = cli, .command = command};
    for (int i = 0; i < cli->option_count; i++)
        parser->options[parser->option_count++] = cli->options[i];
    for (size_t i = 0; i < COUNT_OF(common) && !cli->local; i++)
        parser->options[parser->option_count++] = common[i];
    cli->bootstrap = "127.0.0.1:9092";
}

static const char *parser_long_name(const struct cli_option *option)
{
    return option->name + (option->name[1] == '-' ? 0 : strlen("-x, "));
}

static const struct cli_option *parser_find_option(const struct parser *parser, struct slice name)
{
    for (int i = 0; i < parser->option_count; i++) {
        const struct cli_option *option = &parser->options[i];
        if (slice_equal_string(name, parser_long_name(option)) ||
            (option->name[1] != '-' && slice_equal(name, slice_of(option->name, 2))))
            return option;
    }
    return NULL;
}

bool parser_has_any(const struct parser *parser, const char *names)
{
    for (int i = 0; i < parser->option_count; i++)
        if (parser->is_given[i] && parser_is_listed(names, slice_from_string(parser_long_name(&parser->options[i]))))
            return true;
    return false;
}

/* The last value of an option counts, so that it can override that of a shell alias or a script. But whoever names two
 * partitions or users means both, and would take the result for one as complete. */
static bool parser_is_selector(const struct parser *parser, const char *name)
{
    if (strcmp(name, "--group") == 0)
        return parser->use_count > 0; /* as in Kafka's console consumer */
    return !parser->cli->local &&
           parser_is_listed("--partition --broker --user --client-id --ip --pattern --id --start-offset "
                            "--resource-pattern-type --rack --controllers",
                            slice_from_string(name));
}

bool parser_set(struct parser *parser, const char *name, const char *text)
{
    const struct cli_option *option = parser_find_option(parser, slice_from_string(name));
    ASSERT(option != NULL);
    bool was_given = parser->is_given[option - parser->options];
    parser->is_given[option - parser->options] = true;
    if (option->value == NULL) {
        *option->flag = true;
        return true;
    }
    text = text == NULL ? NULL : cli_value_convert(option, text);
    if (text == NULL)
        return cli_out_of_memory();
    if (option->count != NULL && *option->count == CLI_REPEAT_MAX)
        return cli_error("'%s' is given too many times.", name);
    if (option->count == NULL && was_given && parser_is_selector(parser, name) && strcmp(*option->texts, text) != 0)
        return cli_error("'%s' takes only one value. Run the command once for each.", name);
    option->texts[option->count == NULL ? 0 : (*option->count)++] = text;
    return true;
}

/* ---- aliases ----------------------------------------------------------------------------------------------------- */

static bool parser_has_alias(const struct parser *parser, const struct alias *alias)
{
    if (parser->cli->local)
        return false;
    if (alias->commands != NULL)
        return parser_is_listed(alias->commands, slice_from_string(parser->command));
    return alias->kind == ALIAS_REFUSED || parser_find_option(parser, slice_from_string(alias->ours)) != NULL;
}

static bool parser_is_alias(const struct parser *parser, struct slice name)
{
    for (int i = 0; i < alias_count; i++)
        if (parser_is_listed(aliases[i].names, name) && parser_has_alias(parser, &aliases[i]))
            return true;
    return false;
}

static bool parser_takes_value(const struct alias *alias)
{
    return alias->pattern != NULL && strcmp(alias->pattern, ALIAS_NO_VALUE) != 0;
}

static bool parser_matches_value(const struct alias *alias, const char *value)
{
    if (parser_takes_value(alias))
        return value != NULL && fnmatch(alias->pattern, value, 0) == 0;
    return alias->pattern == NULL || value == NULL || *value == '-';
}

static const struct alias *parser_find_alias(const struct parser *parser, struct slice name, const char *value)
{
    for (const struct alias *alias = aliases; alias < aliases + alias_count; alias++)
        if (parser_is_listed(alias->names, name) && parser_has_alias(parser, alias) &&
            parser_matches_value(alias, value))
            return alias;
    return NULL;
}

/* As in Kafka's ConfigCommand, spaces around a key or a value do not count, and brackets protect a value's commas. */
static const char *parser_list_item(struct slice item)
{
    const uint8_t *equals = memchr(item.data, '=', item.length);
    size_t key_length = equals == NULL ? item.length : (size_t)(equals - item.data);
    struct slice key = slice_trim(slice_of(item.data, key_length));
    if (equals == NULL)
        return arena_string(cli_value_arena(), key.data, key.length);
    struct slice value = slice_trim(slice_of(equals + 1, item.length - key_length - 1));
    if (value.length >= 2 && value.data[0] == '[' && value.data[value.length - 1] == ']')
        value = slice_trim(slice_of(value.data + 1, value.length - 2));
    return arena_printf(cli_value_arena(), "%.*s=%.*s", SLICE_ARG(key), SLICE_ARG(value));
}

static bool parser_set_list(struct parser *parser, const char *name, const char *list)
{
    do {
        size_t length = strcspn(list, ",[");
        if (list[length] == '[')
            length += strcspn(list + length, "]");
        length += strcspn(list + length, ",");
        if (!parser_set(parser, name, parser_list_item(slice_of(list, length))))
            return false;
        list += length + (list[length] == ',');
    } while (*list != '\0');
    return true;
}

static bool parser_use_alias(struct parser *parser, const struct alias *alias, struct slice name, const char *value)
{
    if (alias->kind == ALIAS_REFUSED)
        return cli_error("'%.*s' is not supported%s. %s", SLICE_ARG(name),
                         alias->pattern == NULL ? "" : " with this value", alias->ours);
    if (parser->use_count == PARSER_ALIASES_MAX)
        return cli_error("'%.*s' is one argument too many.", SLICE_ARG(name));
    if (alias->value != NULL)
        value = alias->value;
    else if (parser_takes_value(alias))
        value += strcspn(alias->pattern, "*?[");
    parser->uses[parser->use_count++] = (struct alias_use){alias, name, value};
    if (alias->kind == ALIAS_LIST)
        return parser_set_list(parser, alias->ours, value);
    return alias->kind != ALIAS_OPTION || parser_set(parser, alias->ours, value);
}

/* The distinct names that work only as aliases. Returns their number. */
static int parser_alias_names(const struct parser *parser, struct slice names[PARSER_ALIASES_MAX])
{
    int count = 0;
    for (const struct alias *alias = aliases; alias < aliases + alias_count; alias++) {
        if (alias->kind == ALIAS_REFUSED || !parser_has_alias(parser, alias))
            continue;
        for (struct slice rest = slice_from_string(alias->names); rest.length > 0;) {
            ASSERT(count < PARSER_ALIASES_MAX);
            names[count] = words_next(&rest);
            bool is_new = parser_find_option(parser, names[count]) == NULL;
            for (int i = 0; i < count; i++)
                is_new &= !slice_equal(names[i], names[count]);
            count += is_new;
        }
    }
    return count;
}

/* ---- help -------------------------------------------------------------------------------------------------------- */

static void parser_print_units(const struct parser *parser)
{
    const char *gap = "\n";
    for (int i = 0; i < parser->option_count; i++) {
        const char *help = cli_value_help(&parser->options[i]);
        for (int k = 0; k < i; k++)
            help = help == cli_value_help(&parser->options[k]) ? NULL : help;
        if (help != NULL) {
            printf("%s%s\n", gap, help);
            gap = "";
        }
    }
}

static void parser_print_aliases(const struct parser *parser)
{
    struct slice names[PARSER_ALIASES_MAX];
    int count = parser_alias_names(parser, names);
    int column = count == 0 ? 0 : printf("\nThese options of Kafka's scripts and of kcat work too:");
    for (int i = 0; i < count; i++) {
        bool fits = column + (int)names[i].length < PARSER_HELP_COLUMNS;
        column = (fits ? column : 0) +
                 printf("%c%.*s%s", fits ? ' ' : '\n', SLICE_ARG(names[i]), i + 1 < count ? "," : ".\n");
    }
    const char *defaults = scripts_help(parser->command);
    if (defaults != NULL)
        puts(defaults);
}

static void parser_print_help(const struct parser *parser)
{
    printf("usage: %s\n\noptions:\n", parser->cli->usage);
    for (int i = 0; i < parser->option_count; i++) {
        char left[64];
        const struct cli_option *option = &parser->options[i];
        snprintf(left, sizeof left, "%s%s%s", option->name, option->value == NULL ? "" : " ",
                 option->value == NULL ? "" : option->value);
        for (const char *line = option->help; line != NULL; left[0] = '\0') { /* later lines are indented */
            int length = (int)strcspn(line, "\n");
            printf("  %-28s %.*s\n", left, length, line);
            line = line[length] == '\0' ? NULL : line + length + 1;
        }
    }
    parser_print_units(parser);
    parser_print_aliases(parser);
    if (parser->cli->examples != NULL)
        printf("\nexamples:\n%s", parser->cli->examples);
}

static bool parser_report_unknown(const struct parser *parser, struct slice name)
{
    struct slice names[PARSER_ALIASES_MAX];
    struct suggestion suggestion = {.typed = arena_string(cli_value_arena(), name.data, name.length)};
    if (suggestion.typed == NULL)
        return cli_out_of_memory();
    suggestion_consider(&suggestion, "--help");
    for (int i = 0; i < parser->option_count; i++)
        suggestion_consider(&suggestion, parser_long_name(&parser->options[i]));
    for (int i = 0, count = parser_alias_names(parser, names); i < count; i++) {
        const char *candidate = arena_string(cli_value_arena(), names[i].data, names[i].length);
        if (candidate != NULL)
            suggestion_consider(&suggestion, candidate);
    }
    if (suggestion.best == NULL)
        return cli_error("'%s' is an unknown option.", suggestion.typed);
    return cli_error("'%s' is an unknown option. Did you mean %s?", suggestion.typed, suggestion.best);
}

/* ---- the arguments ----------------------------------------------------------------------------------------------- */

/* After an unset shell variable, an option such as --dry-run stands where the value should. In a command line without
 * aliases, the name of one is an ordinary value. */
static bool parser_is_value(const struct parser *parser, struct slice option, const char *argument)
{
    if (!string_starts_with(argument, "--"))
        return true;
    if (parser->use_count == 0 && parser_find_option(parser, option) != NULL)
        return parser_find_option(parser, slice_from_string(argument)) == NULL;
    struct slice name = slice_of(argument, strcspn(argument, "="));
    return parser_find_option(parser, name) == NULL && !parser_is_alias(parser, name);
}

/* Takes --name, --name=value or --name value. In the last case it advances *at. */
static bool parser_take_option(struct parser *parser, int argc, char **argv, int *at)
{
    const char *argument = argv[*at], *value = NULL;
    struct slice name = slice_of(argument, strcspn(argument, "="));
    bool is_joined = argument[name.length] == '=';
    if (is_joined)
        value = argument + name.length + 1;
    else if (*at + 1 < argc && parser_is_value(parser, name, argv[*at + 1]))
        value = argv[*at + 1];
    const struct alias *alias = parser_find_alias(parser, name, value);
    const struct cli_option *option = parser_find_option(parser, name);
    if (alias == NULL && option == NULL)
        return parser_is_alias(parser, name) ? cli_error("'%.*s' needs a value.", SLICE_ARG(name))
                                             : parser_report_unknown(parser, name);
    bool takes_value = alias != NULL ? parser_takes_value(alias) : option->value != NULL;
    if (takes_value && value == NULL)
        return cli_error("'%.*s' needs a value.", SLICE_ARG(name));
    if (!takes_value && is_joined && (alias == NULL || alias->kind != ALIAS_REFUSED))
        return cli_error("'%.*s' takes no value.", SLICE_ARG(name));
    *at += takes_value && !is_joined;
    return alias != NULL ? parser_use_alias(parser, alias, name, takes_value ? value : "")
                         : parser_set(parser, parser_long_name(option), value);
}

bool parser_add_word(struct cli *cli, const char *word)
{
    if (cli->word_count == CLI_WORDS_MAX)
        return cli_error("'%s' is one argument too many.", word);
    cli->words[cli->word_count++] = word;
    return true;
}

int cli_parse(struct cli *cli, int argc, char **argv)
{
    struct parser parser;
    int64_t timeout_ms;
    bool ok = true;
    parser_init(&parser, cli, argv[0]);
    for (int i = 1; ok && i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            parser_print_help(&parser);
            return CLI_OK;
        }
        bool is_word = argv[i][0] != '-' || argv[i][1] == '\0';
        ok = is_word ? parser_add_word(cli, argv[i]) : parser_take_option(&parser, argc, argv, &i);
    }
    if (!ok || !scripts_apply(&parser) || (!cli->local && !environment_apply(&parser)))
        return console_was_refused_memory() ? CLI_FAILED : cli_misused(cli);
    return cli_number_in("--timeout", cli->timeout, 1, INT32_MAX, &timeout_ms) ? -1 : CLI_USAGE;
}
