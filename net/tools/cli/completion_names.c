#include "net/tools/cli/completion_names.h"

#include "io/base/prefix.h"
#include "io/base/utf8.h"
#include "net/tools/cli/cli.h"

#include <ctype.h>

enum { COMPLETION_OVERLAP_MS = 100 }; /* so that a silent bootstrap address leaves time for the next one */

struct completion {
    struct cli cli;
    const char *word;  /* what has been typed of the name, without its quoting */
    const char *kept;  /* the beginning of that, which bash does not replace */
    const char *quote; /* the quotation mark that is open there, or empty */
    int waiting_count;
};

struct completion_call {
    struct network_call call;
    struct completion *completion;
};

/* The length of the character at `at` if it stands for itself in this quoting, otherwise 0. */
static size_t completion_literal_length(const uint8_t *at, const uint8_t *end, char quote)
{
    uint32_t code;
    size_t length = utf8_decode(at, end, &code);
    if (length == 0 || utf8_is_control(code))
        return 0;
    if (length > 1 || isalnum(*at))
        return length;
    return quote == '\0' ? strchr("_.,:/+-=@%", *at) != NULL : strchr(quote == '"' ? "\"\\$`!" : "'", *at) == NULL;
}

static void completion_print_quoted(const uint8_t *at, const uint8_t *end, const char *quote)
{
    if (at == end || completion_literal_length(at, end, *quote) == 0)
        fputs(quote, stdout); /* Readline removes the open quotation mark if the text begins with one. */
    while (at < end) {
        size_t length = completion_literal_length(at, end, *quote);
        if (length > 0)
            cli_print_bytes(slice_of(at, length));
        else
            printf(*at >= ' ' && *at <= '~' ? "%s\\%c%s" : "%s$'\\x%02x'%s", quote, *at, quote);
        at += MAX(length, 1);
    }
    puts(quote);
}

/* An argument cannot contain NUL, and one that begins with a hyphen would be read as an option. */
static void completion_offer(const struct completion *completion, struct slice name)
{
    size_t length = strlen(completion->word);
    if (name.length == 0 || name.data[0] == '-' || memchr(name.data, '\0', name.length) != NULL)
        return;
    if (name.length >= length && memcmp(name.data, completion->word, length) == 0)
        completion_print_quoted(name.data + strlen(completion->kept), name.data + name.length, completion->quote);
}

static void completion_list_groups_done(struct network_call *call)
{
    struct completion *completion = CONTAINER_OF(call, struct completion_call, call)->completion;
    const struct list_groups_response *response = call->response;
    for (int32_t i = 0; response != NULL && i < response->groups.count; i++)
        completion_offer(completion, response->groups.items[i].group_id);
    fflush(stdout);
    completion->waiting_count--;
}

static bool completion_list_groups(struct completion *completion, struct network *network,
                                   const struct metadata_response *metadata)
{
    const struct list_groups_request request = {0};
    struct cli *cli = &completion->cli;
    struct completion_call *calls =
        ARENA_ARRAY(&cli->arena, struct completion_call, (size_t)metadata->brokers.count + 1);
    if (calls == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < metadata->brokers.count; i++) {
        calls[i] = (struct completion_call){{.done = completion_list_groups_done}, completion};
        completion->waiting_count += network_send(&network->shared, &calls[i].call, metadata->brokers.items[i].node_id,
                                                  API_LIST_GROUPS, &request) == ERR_OK;
    }
    while (completion->waiting_count > 0)
        cli->client.turn(&cli->client);
    for (int32_t i = 0; i < metadata->brokers.count; i++)
        network_release(&calls[i].call);
    return true;
}

static void completion_list_done(struct network_call *call)
{
    ASSERT(!network_is_in_flight(call)); /* which the caller waits for */
}

static bool completion_list(struct completion *completion)
{
    struct client *client = &completion->cli.client;
    struct network *network = client_network(client);
    struct network_call call = {.done = completion_list_done};
    bool wants_topics = strcmp(completion->cli.words[0], "topics") == 0;
    if (network == NULL)
        return cli_out_of_memory();
    network->bootstrap.overlap_ms = COMPLETION_OVERLAP_MS;
    if (network_send_metadata(network, &call, NULL, wants_topics ? -1 : 0, false) != ERR_OK)
        return cli_out_of_memory();
    while (network_is_in_flight(&call))
        client->turn(client);
    const struct metadata_response *metadata = call.response;
    bool ok = metadata == NULL ? cli_error("%s", call.why)
                               : wants_topics || completion_list_groups(completion, network, metadata);
    for (int32_t i = 0; metadata != NULL && wants_topics && i < metadata->topics.count; i++)
        completion_offer(completion, metadata->topics.items[i].name);
    network_release(&call);
    return cli_flush() && ok; /* closing may wait for the lookup of a host name */
}

int completion_names_command(int argc, char **argv)
{
    struct completion completion = {.word = "", .kept = "", .quote = ""};
    const struct cli_option options[] = {
        {"--word", "TEXT", "Print only the names that begin with TEXT.", .texts = &completion.word},
        {"--kept", "TEXT", "Leave out this beginning of the word.", .texts = &completion.kept},
        {"--quote", "TEXT", "Continue and close this quotation mark.", .texts = &completion.quote},
    };
    struct cli *cli = &completion.cli;
    *cli = (struct cli){.usage = "ringmain __complete topics|groups [OPTION]...", CLI_OPTIONS(options)};
    int code = cli_parse(cli, argc, argv);
    if (code >= 0)
        return code;
    if (!string_starts_with(completion.word, completion.kept))
        return cli_exit_with(CLI_USAGE, "--word must begin with --kept.");
    if (*completion.quote != '\0' && strcmp(completion.quote, "'") != 0 && strcmp(completion.quote, "\"") != 0)
        return cli_exit_with(CLI_USAGE, "--quote must be one quotation mark, or empty.");
    return cli_connect(cli) ? cli_finish(cli, completion_list(&completion)) : CLI_FAILED;
}
