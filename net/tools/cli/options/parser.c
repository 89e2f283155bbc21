#include "net/tools/cli/options/parser.h"

#include "core/config/suggestion.h"
#include "io/base/prefix.h"
#include "io/base/words.h"
#include "net/tools/cli/options/values.h"

#include <fnmatch.h>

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

const char *parser_long_name(const struct cli_option *option)
{
    return option->name + (option->name[1] == '-' ? 0 : strlen("-x, "));
}

const struct cli_option *parser_find_option(const struct parser *parser, struct slice name)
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
    if (strcmp(name, "--topic") == 0)
        return strcmp(parser->command, "client") == 0;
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
    if (alias->commands == NULL)
        return alias->kind == ALIAS_REFUSED || parser_find_option(parser, slice_from_string(alias->ours)) != NULL;
    char path[64];
    snprintf(path, sizeof path, "%s/%s", parser->command, parser->row == NULL ? "" : parser->row->name);
    return parser_is_listed(alias->commands, slice_from_string(parser->command)) ||
           parser_is_listed(alias->commands, slice_from_string(path));
}

static bool parser_is_alias(const struct parser *parser, struct slice name)
{
    for (int i = 0; i < alias_count; i++)
        if (parser_is_listed(aliases[i].names, name) && parser_has_alias(parser, &aliases[i]))
            return true;
    return false;
}

bool parser_knows(const struct parser *parser, struct slice name)
{
    return parser_is_listed("--help -h", name) || parser_find_option(parser, name) != NULL ||
           parser_is_alias(parser, name);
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
                         parser_takes_value(alias) ? " with this value" : "", alias->ours);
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

static bool parser_offers_alias(const struct parser *parser, const struct alias *alias)
{
    if (alias->kind == ALIAS_REFUSED || !parser_has_alias(parser, alias))
        return false;
    if (parser->row == NULL)
        return true;
    if (alias->kind == ALIAS_OPTION || alias->kind == ALIAS_LIST)
        return syntax_takes(parser, parser_find_option(parser, slice_from_string(alias->ours)));
    return alias->kind != ALIAS_ACTION && (alias->kind != ALIAS_NAME || *parser->row->arguments != '\0') &&
           (alias->subcommands == NULL || parser_is_listed(alias->subcommands, slice_from_string(parser->row->name)));
}

int parser_alias_names(const struct parser *parser, struct slice names[PARSER_ALIASES_MAX])
{
    int count = 0;
    for (const struct alias *alias = aliases; alias < aliases + alias_count; alias++) {
        if (!parser_offers_alias(parser, alias))
            continue;
        for (struct slice rest = slice_from_string(alias->names); rest.length > 0;) {
            ASSERT(count < PARSER_ALIASES_MAX);
            names[count] = words_next(&rest);
            const struct cli_option *own = parser_find_option(parser, names[count]);
            bool is_new = own == NULL || !syntax_takes(parser, own);
            for (int i = 0; i < count; i++)
                is_new &= !slice_equal(names[i], names[count]);
            count += is_new;
        }
    }
    return count;
}

/* ---- the arguments ----------------------------------------------------------------------------------------------- */

static bool parser_report_unknown(const struct parser *parser, struct slice name)
{
    struct slice names[PARSER_ALIASES_MAX];
    struct suggestion suggestion = {.typed = arena_string(cli_value_arena(), name.data, name.length)};
    if (suggestion.typed == NULL)
        return cli_out_of_memory();
    suggestion_consider(&suggestion, "--help");
    for (int i = 0; i < parser->option_count; i++)
        if (syntax_takes(parser, &parser->options[i]))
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
    if (alias == NULL && option == NULL && !parser_is_alias(parser, name))
        return parser_report_unknown(parser, name);
    if (alias == NULL && option == NULL)
        return cli_error(value == NULL || *value == '\0' ? "'%.*s' needs a value." : "'%.*s' does not take this value.",
                         SLICE_ARG(name));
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

/* The aliases and suggestions of the options that follow depend on the subcommand. */
static bool parser_take_word(struct parser *parser, const char *word)
{
    if (parser->cli->word_count == 0)
        syntax_select(parser, word);
    return parser_add_word(parser->cli, word);
}

static bool parser_is_action(const struct parser *parser, const char *argument)
{
    const struct alias *alias = parser_find_alias(parser, slice_from_string(argument), NULL);
    return alias != NULL && alias->kind == ALIAS_ACTION;
}

/* An unknown subcommand is reported before its options. Beside --help or an action, the word is not meant as one. */
static bool parser_may_go_on(const struct parser *parser, int argc, char **argv)
{
    const struct cli *cli = parser->cli;
    if (parser->row != NULL || cli->word_count == 0 || cli->subcommands.count == 0)
        return true;
    for (int i = 1; i < argc; i++)
        if (parser_is_listed("--help -h", slice_from_string(argv[i])) || parser_is_action(parser, argv[i]))
            return true;
    return syntax_report_subcommand(parser);
}

/* The subcommand may also follow --help, or be given as one of Kafka's actions. */
static int parser_print_help(struct parser *parser, int argc, char **argv)
{
    for (int i = 1; i < argc && parser->row == NULL; i++)
        syntax_select(parser, argv[i] + (parser_is_action(parser, argv[i]) ? strlen("--") : 0));
    help_print(parser);
    return CLI_OK;
}

int cli_parse(struct cli *cli, int argc, char **argv)
{
    struct parser parser;
    int64_t timeout_ms;
    bool ok = true;
    parser_init(&parser, cli, argv[0]);
    advice_take_arguments(cli, argc, argv);
    for (int i = 1; ok && i < argc; i++) {
        bool is_help = strcmp(argv[i], "help") == 0 && cli->word_count == 0 && cli->subcommands.count > 0;
        if (is_help || parser_is_listed("--help -h", slice_from_string(argv[i])))
            return parser_print_help(&parser, argc, argv);
        bool is_word = argv[i][0] != '-' || argv[i][1] == '\0';
        if (dashes_hide_option(&parser, argv[i]))
            ok = dashes_refuse(argv[i]);
        else if (is_word)
            ok = parser_take_word(&parser, argv[i]) && parser_may_go_on(&parser, argc, argv);
        else
            ok = parser_take_option(&parser, argc, argv, &i);
    }
    ok = ok && scripts_apply(&parser) && syntax_check(&parser) && dashes_check_names(&parser);
    cli->synopsis = syntax_synopsis(&parser);
    if (!ok || (!cli->local && !environment_apply(&parser)))
        return console_was_refused_memory() ? CLI_FAILED : cli_misused(cli);
    return cli_number_in("--timeout", cli->timeout, 1, INT32_MAX, &timeout_ms) ? -1 : CLI_USAGE;
}
