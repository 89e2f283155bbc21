#include "net/tools/cli/options/spellings.h"

#include "net/tools/cli/options/parser.h"

static const struct spelling {
    const char *first, *second; /* NULL: it is one word */
    const char *command;
} spellings[] = {
    {"topic topics", "produce", "produce"},
    {"topic topics", "consume", "consume"},
    {"security", "acl", "acl"},
    {"security", "user", "user"},
    {"cluster", "logdirs", "log-dirs"},
    {"cluster", "txn", "txn"},
    {"debug", "bundle", "bundle"},
    {"storage", "format", "format"},
    {"storage", NULL, "format"},
    {"server-start", NULL, "start"},
    {"topics", NULL, "topic"},
    {"configs", NULL, "config"},
    {"groups consumer-groups", NULL, "group"},
    {"acls", NULL, "acl"},
    {"users", NULL, "user"},
    {"quotas", NULL, "quota"},
    {"schemas", NULL, "schema"},
    {"clients", NULL, "client"},
    {"tokens", NULL, "token"},
    {"transactions", NULL, "txn"},
    {"console-producer", NULL, "produce"},
    {"console-consumer", NULL, "consume"},
    {"--version", NULL, "version"},
};

/* rpk would ask for confirmation, or fail if the user exists, or count differently. */
static const struct {
    const char *command, *subcommands, *advice;
} spellings_refused[] = {
    {"topic", "add-partitions", "Give the new total with `ringmain topic alter NAME --partitions N`."},
    {"topic", "trim-prefix trim",
     "Use `ringmain topic delete-records NAME --before-offset N`, which does not ask first."},
    {"topic", "produce consume", "Put the options after it."},
    {"acl", "delete", "Use remove, which does not ask first. Try it with --dry-run."},
    {"user", "create update", "Use `ringmain user set NAME --password-file FILE`."},
    {"cluster", "config", "Use `ringmain config describe broker ''`, or alter instead of describe."},
};

/* The options that select a cluster may precede the command, as with rpk and kubectl. */
static int spellings_skip_options(int argc, char **argv)
{
    int at = 1;
    while (at < argc) {
        struct slice name = slice_of(argv[at], strcspn(argv[at], "="));
        if (!parser_is_listed("--profile -b --bootstrap --bootstrap-server --brokers --command-config -X", name))
            break;
        at += argv[at][name.length] == '=' ? 1 : 2;
    }
    return MIN(at, argc);
}

int spellings_find_command(int argc, char **argv)
{
    int at = spellings_skip_options(argc, argv), word_count = 1;
    if (at == argc)
        return argc;
    const char *name = argv[at];
    for (const struct spelling *each = spellings; each < spellings + COUNT_OF(spellings); each++) {
        if (parser_is_listed(each->first, slice_from_string(argv[at])) &&
            (each->second == NULL || (at + 1 < argc && strcmp(argv[at + 1], each->second) == 0))) {
            name = each->command;
            word_count += each->second != NULL;
            break;
        }
    }
    memmove(&argv[1 + word_count], &argv[1], (size_t)(at - 1) * sizeof *argv);
    argv[word_count] = (char *)name;
    return word_count;
}

const char *spellings_advice(const char *command, const char *subcommand)
{
    for (size_t i = 0; i < COUNT_OF(spellings_refused); i++)
        if (strcmp(spellings_refused[i].command, command) == 0 &&
            parser_is_listed(spellings_refused[i].subcommands, slice_from_string(subcommand)))
            return spellings_refused[i].advice;
    return NULL;
}
