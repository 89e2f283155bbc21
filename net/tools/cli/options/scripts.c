/* What a command line in the form of one of Kafka's scripts means as a whole. That form has an action such as --remove,
 * or for the console clients --topic. */
#include "io/base/words.h"
#include "net/tools/cli/options/parser.h"
#include "net/tools/cli/options/values.h"

static bool scripts_uses(const struct parser *parser, const char *names)
{
    for (int i = 0; i < parser->use_count; i++)
        if (parser_is_listed(names, parser->uses[i].name))
            return true;
    return false;
}

/* ---- words ------------------------------------------------------------------------------------------------------- */

/* No other word is allowed, or `topic describe orders --delete` would delete two topics. */
static bool scripts_add_action(struct parser *parser)
{
    for (const struct alias_use *use = parser->uses; use < parser->uses + parser->use_count; use++) {
        if (use->alias->kind != ALIAS_ACTION)
            continue;
        const char *action = (const char *)use->name.data + strlen("--");
        if (parser->cli->word_count > 0)
            return cli_error(
                "--%s cannot be combined with '%s'. Give one action, and names with options such as --topic.", action,
                parser->cli->words[0]);
        parser->cli->words[parser->cli->word_count++] = action;
    }
    return true;
}

static bool scripts_check_subcommand(const struct parser *parser, const struct alias_use *use)
{
    const struct alias *alias = use->alias;
    const char *word = parser->cli->word_count > 0 ? parser->cli->words[0] : "";
    const char *subcommand = parser->row != NULL ? parser->row->name : word;
    if (alias->subcommands == NULL || parser_is_listed(alias->subcommands, slice_from_string(subcommand)))
        return true;
    if (alias->pattern != NULL && strcmp(alias->pattern, ALIAS_NO_VALUE) == 0)
        return cli_error("'%.*s' needs a value.", SLICE_ARG(use->name));
    return cli_error("'%.*s' applies only to these subcommands: %s.", SLICE_ARG(use->name), alias->subcommands);
}

static bool scripts_add_entity_type(struct parser *parser)
{
    const char *type = NULL;
    for (int i = 0; i < parser->use_count; i++) {
        const struct alias *alias = parser->uses[i].alias;
        if ((alias->kind != ALIAS_ENTITY && alias->kind != ALIAS_NAME) || alias->ours == NULL)
            continue;
        if (type != NULL && strcmp(type, alias->ours) != 0)
            return cli_error("The options select both a %s and a %s.", type, alias->ours);
        type = alias->ours;
    }
    return type == NULL || parser_add_word(parser->cli, type);
}

/* A name must not be taken for a subcommand, or for a file to produce. */
static bool scripts_add_name(struct parser *parser, const struct alias_use *use)
{
    bool is_first = parser_is_listed("produce consume", slice_from_string(parser->command));
    if (is_first && parser->cli->word_count > 0)
        return cli_error("%.*s cannot be combined with '%s'. Give the topic as the first argument instead.",
                         SLICE_ARG(use->name), parser->cli->words[0]);
    if (!is_first && parser->cli->word_count == 0)
        return syntax_report_subcommand(parser);
    return parser_add_word(parser->cli, use->value);
}

/* ---- defaults ---------------------------------------------------------------------------------------------------- */

static const char *scripts_property(const struct parser *parser, const char *pattern, const char *value)
{
    for (int i = 0; i < parser->use_count; i++)
        if (parser->uses[i].alias->pattern != NULL && strcmp(parser->uses[i].alias->pattern, pattern) == 0)
            value = parser->uses[i].value;
    return value;
}

static bool scripts_is_true(const struct parser *parser, const char *pattern)
{
    return words_equal(slice_trim(slice_from_string(scripts_property(parser, pattern, "false"))), "true");
}

/* Kafka's LineMessageReader knows no escapes in the separator, and fails at a line that lacks it. */
static bool scripts_produce(struct parser *parser)
{
    if (scripts_uses(parser, "--topic") && parser_has_any(parser, "--timeout"))
        return cli_error("In Kafka's script --timeout is linger.ms, which cannot be set. To limit the wait for "
                         "responses, give the topic without --topic.");
    if (!scripts_is_true(parser, "parse.key=*"))
        return true;
    const char *separator = scripts_property(parser, "key.separator=*", "\t");
    char *escaped = arena_alloc(cli_value_arena(), 2 * strlen(separator) + 1);
    for (char *end = escaped; end != NULL && *separator != '\0'; *end++ = *separator++)
        if (*separator == '\\')
            *end++ = '\\';
    return (parser_has_any(parser, "--key-separator") || parser_set(parser, "--key-separator", escaped)) &&
           (scripts_is_true(parser, "ignore.error=*") || parser_set(parser, "--require-key", NULL));
}

/* Kafka's script has no --exit, which would print nothing from the end. kcat has librdkafka's isolation level. */
static bool scripts_consume(struct parser *parser)
{
    struct cli *cli = parser->cli;
    cli->is_console_consumer = scripts_uses(parser, "--topic --consumer.config");
    if (!scripts_uses(parser, "--topic"))
        return !scripts_uses(parser, "-C -t") || parser_has_any(parser, "--isolation --share") ||
               parser_set(parser, "--isolation", "committed");
    cli->has_default_start =
        !parser_has_any(parser, "--beginning --end --offset --timestamp --last --share --exit --until");
    return (!cli->has_default_start || parser_set(parser, "--end", NULL)) &&
           (parser_has_any(parser, "--format --json --formatter-property") ||
            parser_set(parser, "--formatter-property", "print.value=true"));
}

static bool scripts_group(struct parser *parser)
{
    bool executes = scripts_uses(parser, "--execute"), is_dry_run = parser_has_any(parser, "--dry-run");
    if (executes && is_dry_run)
        return cli_error("Give only one of --execute and --dry-run.");
    if (scripts_uses(parser, "--reset-offsets --all-topics") && !parser_has_any(parser, "--from-file --to-group") &&
        scripts_uses(parser, "--all-topics") == parser_has_any(parser, "--topic"))
        return cli_error("Give either --topic or --all-topics.");
    if (!scripts_uses(parser, "--reset-offsets") || executes || is_dry_run)
        return true;
    cli_error("Warning: Nothing is changed without --execute.");
    return parser_set(parser, "--dry-run", NULL);
}

static bool scripts_config(struct parser *parser)
{
    return !scripts_uses(parser, "--describe --alter") || parser->cli->word_count == 3 ||
           cli_error("Give one --entity-type, and one --entity-name or --entity-default.");
}

/* For Kafka's AclCommand a missing option is the operation All or the host *. For `acl remove` it would match any. */
static bool scripts_acl(struct parser *parser)
{
    bool has_resource =
        parser_has_any(parser, "--topic --group --cluster --transactional-id --delegation-token --user-principal");
    if (scripts_uses(parser, "--list") && !parser_has_any(parser, "--resource-pattern-type") && has_resource)
        return parser_set(parser, "--resource-pattern-type", "literal");
    if (!scripts_uses(parser, "--add --remove"))
        return true;
    if (scripts_uses(parser, "--remove") && !has_resource && !parser_has_any(parser, "--subject --registry"))
        return cli_error("--remove needs a resource such as --topic. The subcommand `remove` also works without one.");
    if (scripts_uses(parser, "--remove") && !scripts_uses(parser, "--force") && !parser_has_any(parser, "--dry-run"))
        return cli_error(
            "--remove cannot ask for confirmation. Add --dry-run to see the ACLs, or --force to remove them.");
    if (parser_has_any(parser, "--producer") && parser_has_any(parser, "--cluster") &&
        !parser_has_any(parser, "--idempotent"))
        return cli_error("With --producer, leave out --cluster, or use --idempotent for IdempotentWrite.");
    bool allows = parser_has_any(parser, "--allow-principal"), denies = parser_has_any(parser, "--deny-principal");
    bool has_operations = parser_has_any(parser, "--operation --producer --consumer");
    if (!allows && !denies)
        return !has_operations || cli_error("The operations need --allow-principal or --deny-principal.");
    return (has_operations || parser_set(parser, "--operation", "All")) &&
           (!allows || parser_has_any(parser, "--allow-host") || parser_set(parser, "--allow-host", "*")) &&
           (!denies || parser_has_any(parser, "--deny-host") || parser_set(parser, "--deny-host", "*"));
}

static const struct script {
    const char *command;
    bool (*apply)(struct parser *parser);
    const char *help;
} scripts[] = {
    {"produce", scripts_produce, NULL},
    {"consume", scripts_consume,
     "With --topic and without --exit or --until, it starts at the end by default, as Kafka's script does.\n"
     "With -t or -C, the default is --isolation committed, as in kcat."},
    {"group", scripts_group, "As in Kafka, --reset-offsets changes nothing without --execute."},
    {"config", scripts_config, NULL},
    {"acl", scripts_acl, "These actions have Kafka's defaults: the operation All, the host * and literal names."},
};

static const struct script *scripts_find(const char *command)
{
    for (size_t i = 0; i < COUNT_OF(scripts); i++)
        if (strcmp(scripts[i].command, command) == 0)
            return &scripts[i];
    return NULL;
}

const char *scripts_help(const char *command)
{
    const struct script *script = scripts_find(command);
    return script == NULL ? NULL : script->help;
}

bool scripts_apply(struct parser *parser)
{
    if (!scripts_add_action(parser) || !scripts_add_entity_type(parser))
        return false;
    for (const struct alias_use *use = parser->uses; use < parser->uses + parser->use_count; use++)
        if (!scripts_check_subcommand(parser, use) ||
            (use->alias->kind == ALIAS_NAME && !scripts_add_name(parser, use)))
            return false;
    const struct script *script = scripts_find(parser->command);
    return script == NULL || script->apply(parser);
}
