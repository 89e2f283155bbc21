/* net/tools/cli/options/subcommand.h -- the row that defines a subcommand.
 *
 * cli_parse takes a subcommand's help, its refusals and its suggestions from the row. The shell's completion and the
 * manual page are made from that help. A command's table has a row and a function for each subcommand:
 *
 *     static const struct {
 *         struct cli_subcommand row;
 *         int (*run)(struct cli *cli, const struct topic_options *options);
 *     } topic_subcommands[] = {{{"create", "NAME...", "Create topics.", "--partitions", .changes = true}, create}, ...
 *
 * In an option's help, a line that begins with "create, alter: " and the lines after it are only for those subcommands.
 * All lists of names are separated by spaces.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_OPTIONS_SUBCOMMAND_H
#define RINGMAIN_NET_TOOLS_CLI_OPTIONS_SUBCOMMAND_H

#include <stdbool.h>
#include <stddef.h>

enum { CLI_RULES_MAX = 6 };

/* A name is an option, or an optional argument such as TOPIC. */
struct cli_rule {
    enum { RULE_NONE, RULE_AT_LEAST_ONE, RULE_AT_MOST_ONE, RULE_EXACTLY_ONE, RULE_NEEDS, RULE_EXCLUDES } kind;
    const char *names;
    const char *others; /* each of `names` needs one of these, or excludes all of them */
};

struct cli_subcommand {
    const char *name;
    const char *arguments; /* as in "FILE [TOPIC]..."; one in lower case, such as "on|off", lists its values */
    const char *summary;
    const char *options; /* apart from those of all commands; NULL: none */
    const char *ignored; /* options that a release has accepted without an effect; they get a warning */
    struct cli_rule rules[CLI_RULES_MAX];
    /* If this option is given with arguments, the parser checks neither their number nor the rules. The subcommand
     * must do that once it knows which arguments count. */
    const char *defers_checks;
    const char *synonyms;    /* other tools' names for the same thing */
    const char *description; /* follows the summary in its own help */
    const char *examples;    /* in addition to those of the command that begin with its name */
    bool changes;            /* it can change something in the cluster */
    bool is_local;           /* it talks to no broker, although its command does; it still has --json */
};

struct cli_subcommands {
    const struct cli_subcommand *first;
    size_t stride_bytes;
    int count;
};

/* For the initializer of a struct cli. */
#define CLI_SUBCOMMANDS(table) .subcommands = {&(table)[0].row, sizeof(table)[0], COUNT_OF(table)}

#endif
