/* ringmain top: the options, and the loop that samples a broker once a second. top_view.h says what is shown. */
#include "core/wire/text.h"
#include "io/real/console.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/top/clients.h"
#include "net/tools/cli/top/top_health.h"
#include "net/tools/cli/top/top_node.h"
#include "net/tools/cli/top/top_screen.h"

#include <stdio.h>

enum { SAMPLE_BYTES = 512 << 20 };
enum { CLIENTS_TIMEOUT_MS = 1000, CLIENTS_TIMEOUT_WITH_PROBLEM_MS = 250 };

struct top {
    struct cli *cli;
    const char *place;
    int64_t hottest, client_rows, interval_ms, count;
    struct arena text[2]; /* of the samples, in turn */
    struct top_sample samples[2];
    struct top_pair pair;
    struct top_node node; /* of --bootstrap */
    struct top_health health;
    struct arena clients_arena;
    struct top_screen *screen; /* NULL: the output is printed in full */
};

/* Those of the whole cluster. A broker that hangs must not hold up the screen for long. False: see client->why. */
static bool top_read_clients(struct top *top, bool has_problem, struct clients *clients)
{
    struct client *client = &top->cli->client;
    int timeout_ms = client->timeout_ms;
    if (top->cli->timeout == NULL)
        client->timeout_ms = has_problem ? CLIENTS_TIMEOUT_WITH_PROBLEM_MS : CLIENTS_TIMEOUT_MS;
    arena_reset(&top->clients_arena);
    *clients = (struct clients){
        .client = client, .arena = &top->clients_arena, .http = top->node.is_direct ? NULL : top->place};
    bool is_open = clients_open(clients);
    if (is_open) {
        clients_read(clients);
        clients_leave_out_nodes(clients);
    }
    client->timeout_ms = timeout_ms;
    return is_open;
}

/* ---- the loop ---------------------------------------------------------------------------------------------------- */

/* Labels are printed in many places, so they are made printable once. False: no memory. */
static bool top_replace_control_characters(struct arena *arena, struct slice *text)
{
    char *copy = arena_alloc(arena, text->length + 1);
    size_t length = 0;
    for (size_t at = 0; copy != NULL && at < text->length;) {
        const uint8_t *end = memchr(text->data + at, '\n', text->length - at);
        struct slice line = slice_of(text->data + at, (end == NULL ? text->length : (size_t)(end - text->data)) - at);
        length += strlen(text_printable(line, copy + length, line.length + 1));
        copy[length++] = '\n';
        at += line.length + 1;
    }
    *text = slice_of(copy, length);
    return copy != NULL;
}

static enum err take(struct top *top, int which)
{
    struct client *client = &top->cli->client;
    struct slice text;
    top_sample_fini(&top->samples[which]);
    arena_reset(&top->text[which]);
    enum err err = top_node_read(&top->node, client, top->place, &top->text[which], &text);
    if (err == ERR_OK) {
        err = top_replace_control_characters(&top->text[which], &text)
                  ? top_sample_read(&top->samples[which], client->mem, text, io_now_ns(client->io))
                  : ERR_NO_MEMORY;
        if (err != ERR_OK)
            why_set(client->why, "Cannot parse the metrics at %s: %s.", top->place, err_text(err));
    }
    if (err != ERR_OK)
        cli_error("%s%s", client->why,
                  top->node.id < 0 || top->node.is_overridden
                      ? ""
                      : " That is the broker's ringmain.metrics.host and ringmain.metrics.port; a loopback address "
                        "works only on its own machine.");
    else if (!top_node_check(&top->node, top->place, &top->samples[which]))
        err = ERR_INVALID;
    else
        top_health_note(&top->health, &top->samples[which]);
    return err;
}

/* False: nobody reads it any more, or it cannot be written. */
static bool show(struct top *top, bool live)
{
    const char *problem = top_health_problem(&top->health, top->pair.now);
    struct clients clients;
    cli_json_release();
    if (problem != NULL) {
        const char *completed = arena_printf(cli_json_arena(), "%s", advice_complete(problem));
        problem = completed != NULL ? completed : problem;
    }
    bool has_clients = top->client_rows > 0 && top_read_clients(top, problem != NULL, &clients);
    if (top->cli->json) {
        struct json *document = top_view_json(&top->pair, problem);
        if (has_clients)
            clients_to_json(&clients, (int)top->client_rows, document);
        cli_print_json(document);
        return cli_flush();
    }
    const struct top_view view = {.pair = &top->pair,
                                  .problem = problem,
                                  .clients = has_clients ? &clients : NULL,
                                  .client_rows = (int)top->client_rows,
                                  .partition_rows = (int)top->hottest};
    if (top->screen != NULL)
        return top_screen_show(top->screen, &view);
    if (live)
        printf("\033[H\033[2J"); /* home, clear */
    top_view_print(&view);
    return cli_flush();
}

/* A view without --count outlasts a node that hangs for a while. If the quorum may have stalled, the sample is put off
 * until that is certain, so that no screen shows a broken cluster as healthy. */
static bool take_next(struct top *top, int which)
{
    enum err err = take(top, which);
    int doubt_ms;
    while (err == ERR_OK && (doubt_ms = top_health_doubt_ms(&top->health, &top->samples[which])) > 0) {
        client_pause(&top->cli->client, doubt_ms);
        err = take(top, which);
    }
    while (err == ERR_TIMEOUT && top->count == 0) {
        if (top->screen != NULL && !top_screen_show_timeout(top->screen))
            return false;
        err = take(top, which);
    }
    return err == ERR_OK;
}

static int watch(struct top *top)
{
    bool live = console_output_is_terminal() && top->count != 1;
    top->place = top_node_find(&top->node, top->cli, top->place);
    if (top->place == NULL || take(top, 0) != ERR_OK)
        return CLI_FAILED;
    const char *problem = top_health_problem(&top->health, &top->samples[0]);
    if (problem != NULL && top->interval_ms > TOP_STALL_MS) { /* the first screen is too far away */
        if (top->screen == NULL)
            cli_error("%s", problem);
        else if (!top_screen_show_waiting(top->screen, problem))
            return CLI_FAILED;
    }
    for (int64_t i = 0; top->count == 0 || i < top->count; i++) {
        int now = (int)((i + 1) % 2);
        client_pause(&top->cli->client, (int)top->interval_ms);
        if (!take_next(top, now))
            return CLI_FAILED;
        top->pair = (struct top_pair){.before = &top->samples[1 - now], .now = &top->samples[now]};
        top->pair.seconds = (double)(top->pair.now->time_ns - top->pair.before->time_ns) / 1e9;
        if (!show(top, live))
            return CLI_FAILED;
    }
    return CLI_OK;
}

static int watch_on_screen(struct top *top)
{
    struct top_screen screen;
    if (!top_screen_open(&screen, top->cli->client.mem, top->count > 0))
        return CLI_FAILED;
    top->screen = &screen;
    int code = top_screen_show_waiting(&screen, NULL) ? watch(top) : CLI_FAILED;
    top->screen = NULL;
    return top_screen_close(&screen) ? code : CLI_FAILED;
}

static bool options_are_good(struct top *top, const char *interval, const char *count, const char *hottest)
{
    return cli_number_in("--interval", interval, 1, 3600000, &top->interval_ms) &&
           cli_number_in("--count", count, 0, INT64_MAX, &top->count) &&
           cli_number_in("--partitions", hottest, 0, HOTTEST_MAX, &top->hottest);
}

int top_command(int argc, char **argv)
{
    const char *interval = "1000", *count = "0", *hottest = "10", *client_rows = NULL;
    struct top top = {.client_rows = 5};
    const struct cli_option options[] = {
        {"--metrics", "HOST:PORT",
         "Read the metrics at this address (default: those of the --bootstrap broker,\nor 127.0.0.1:9404). If "
         "--command-config has TLS, so has this request, unless\nthe address begins with http://.",
         .texts = &top.place},
        {"--interval", "MS", "Refresh every MS milliseconds (default 1000).", .texts = &interval},
        {"--count", "N", "Exit after N screens (default: run until interrupted).", .texts = &count},
        {"--partitions", "N", "Show the N busiest partitions, at most 100 (default 10).", .texts = &hottest},
        {"--clients", "N", "Show the first N rows of `ringmain client list`, at most 100 (default 5).",
         .texts = &client_rows},
    };
    struct cli cli = {
        .usage = "ringmain top [OPTION]...\n\n"
                 "Shows the activity of one broker. The columns of each shard (event loop thread) are:\n"
                 "BUSY% CPU time, LOOP99 99th percentile of an event loop iteration, IN and OUT bytes produced\n"
                 "and fetched, CONN connections, SQE io_uring submissions, X-SHARD messages from other shards,\n"
                 "DIRTY bytes awaiting writeback, JOBS queued blocking I/O jobs, and MEMORY in use.\n"
                 "For the drive of each log directory, WRITTEN/BYTE is the bytes that it has written for each byte\n"
                 "of log, and SATURATED says whether requests queue in it. Both change every five seconds.\n"
                 "JOURNAL says whether small appends use the journal, or bypass it because the drive is the limit.\n"
                 "FREE is the space that is left in its file system, including the broker's reserve.\n"
                 "The clients are those of the whole cluster.\n"
                 "On a terminal, q quits, and the last line says what does not fit. A pipe gets everything.",
        .timeout_help = "Wait at most MS milliseconds for each response (default 2500).",
        .examples = "  ringmain top\n"
                    "  ringmain top --metrics broker1:9404 --interval 5000\n"
                    "  ringmain top --bootstrap broker2:9092\n"
                    "  ringmain top --count 1 --json\n",
        CLI_OPTIONS(options)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    top.cli = &cli;
    cli.metrics_option = top.place;
    if (!options_are_good(&top, interval, count, hottest) ||
        !cli_number_in("--clients", client_rows, 0, HOTTEST_MAX, &top.client_rows))
        return cli_misused(&cli);
    if (!cli_connect(&cli))
        return CLI_FAILED;
    for (int i = 0; i < 2; i++)
        arena_init(&top.text[i], cli.client.mem, SAMPLE_BYTES);
    arena_init(&top.clients_arena, cli.client.mem, SAMPLE_BYTES);
    cli.client.timeout_ms = cli_status_timeout_ms(&cli);
    cli.client.on_slow = NULL;
    client_keep_to_bootstrap(&cli.client); /* the node that it shows */
    code = !cli.json && screen_is_available() ? watch_on_screen(&top) : watch(&top);
    for (int i = 0; i < 2; i++) {
        top_sample_fini(&top.samples[i]);
        arena_fini(&top.text[i]);
    }
    arena_fini(&top.clients_arena);
    return cli_finish_with(&cli, code);
}
