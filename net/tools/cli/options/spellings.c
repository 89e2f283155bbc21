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

/* rpk would ask for confirmation, split names at commas, fail if the user exists, or count differently. */
static const struct {
    const char *command, *subcommands, *advice;
} spellings_refused[] = {
    {"topic", "add-partitions", "Give the new total with `ringmain topic alter NAME --partitions N`."},
    {"topic", "trim-prefix trim",
     "Use `ringmain topic delete-records NAME --before-offset N`, which does not ask first."},
    {"topic", "produce consume", "Put the options after it."},
    {"acl", "create", "Use add, and repeat an option for each name. A comma would be part of the name."},
    {"acl", "delete", "Use remove, which does not ask first. Try it with --dry-run."},
    {"user", "create update", "Use `ringmain user set NAME --password-file FILE`."},
    {"cluster", "config", "Use `ringmain config describe broker ''`, or alter instead of describe."},
};

/* The options that select a cluster may precede each word of the command, as with rpk and kubectl. */
static int spellings_skip_options(int argc, char **argv, int at)
{
    while (at < argc) {
        struct slice name = slice_of(argv[at], strcspn(argv[at], "="));
        if (!parser_is_listed("--profile -b --bootstrap --bootstrap-server --brokers --command-config --timeout -X",
                              name))
            break;
        at += argv[at][name.length] == '=' ? 1 : 2;
    }
    return MIN(at, argc);
}

/* Removes argv[at] by moving the arguments from `first` on to the right. Returns the new index of that first one. */
static int spellings_remove(char **argv, int first, int at)
{
    memmove(&argv[first + 1], &argv[first], (size_t)(at - first) * sizeof *argv);
    return first + 1;
}

int spellings_find_command(int argc, char **argv)
{
    int at = spellings_skip_options(argc, argv, 1);
    if (at == argc)
        return argc;
    const char *name = argv[at];
    int second = spellings_skip_options(argc, argv, at + 1), first = spellings_remove(argv, 1, at);
    for (const struct spelling *each = spellings; each < spellings + COUNT_OF(spellings); each++) {
        if (parser_is_listed(each->first, slice_from_string(name)) &&
            (each->second == NULL || (second < argc && strcmp(argv[second], each->second) == 0))) {
            name = each->command;
            first = each->second == NULL ? first : spellings_remove(argv, first, second);
            break;
        }
    }
    argv[first - 1] = (char *)name;
    return first - 1;
}

const char *spellings_advice(const char *command, const char *subcommand)
{
    for (size_t i = 0; i < COUNT_OF(spellings_refused); i++)
        if (strcmp(spellings_refused[i].command, command) == 0 &&
            parser_is_listed(spellings_refused[i].subcommands, slice_from_string(subcommand)))
            return spellings_refused[i].advice;
    return NULL;
}
