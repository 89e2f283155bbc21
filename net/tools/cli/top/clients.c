#include "net/tools/cli/top/clients.h"

#include "core/wire/error.h"
#include "core/wire/text.h"
#include "net/client/http.h"
#include "net/client/relayed.h"
#include "net/tools/cli/top/client_rows.h"
#include "net/tools/cli/top/traffic.h"

enum { ROWS_MAX = 16384 };

static const char no_relay[] = "Every broker is Apache Kafka or an older Ringmain, so none can query it.";

/* ---- the brokers ------------------------------------------------------------------------------------------------- */

static bool clients_fail(struct clients *clients, const char *why)
{
    return why_set(clients->client->why, "%s", why);
}

static bool clients_allocate(struct clients *clients, size_t broker_count)
{
    clients->brokers = ARENA_ARRAY(clients->arena, struct clients_broker, broker_count + 1);
    clients->summary.rows = arena_reserve(clients->arena, ROWS_MAX * sizeof(struct client_row));
    clients->summary.capacity = ROWS_MAX;
    return (clients->brokers != NULL && clients->summary.rows != NULL) || clients_fail(clients, "Out of memory.");
}

static bool clients_open_http(struct clients *clients)
{
    struct slice body;
    if (http_get(clients->client, clients->http, "/api/cluster", clients->arena, &body) != ERR_OK)
        return false;
    const struct json *cluster = cli_json_parse(body);
    const struct json *brokers = json_get(cluster, "brokers");
    bool ok = json_is(brokers, JSON_KIND_ARRAY) ? clients_allocate(clients, json_length(brokers))
                                                : clients_fail(clients, "The node has not listed the brokers.");
    for (size_t i = 0; ok && i < json_length(brokers); i++)
        if (!json_get_bool(json_at(brokers, i), "fenced"))
            clients->brokers[clients->broker_count++].id = (int32_t)json_get_int(json_at(brokers, i), "id");
    return ok;
}

static void clients_add_controllers(struct clients *clients, const struct relayed_controllers *controllers)
{
    clients->_relay_id = controllers->broker_id;
    for (const struct relayed_controller *at = controllers->items; at < controllers->items + controllers->count; at++)
        if (!at->is_broker)
            clients->brokers[clients->broker_count++] =
                (struct clients_broker){.id = at->id,
                                        .is_controller = true,
                                        .is_optional = !at->is_voter || !controllers->is_relayed,
                                        .problem = controllers->is_relayed ? NULL : no_relay};
}

bool clients_open(struct clients *clients)
{
    struct metadata_response cluster;
    struct relayed_controllers controllers = {0};
    if (clients->http != NULL)
        return clients_open_http(clients);
    if (client_metadata(clients->client, NULL, 0, false, &cluster, clients->arena) != ERR_OK)
        return false;
    if (clients->wants_controllers)
        clients->lacks_controllers = !relayed_find_controllers(clients->client, &cluster, clients->arena, &controllers);
    if (!clients_allocate(clients, (size_t)cluster.brokers.count + (size_t)controllers.count))
        return false;
    for (int32_t i = 0; i < cluster.brokers.count; i++)
        clients->brokers[clients->broker_count++].id = cluster.brokers.items[i].node_id;
    if (controllers.count > 0)
        clients_add_controllers(clients, &controllers);
    return true;
}

static const char *clients_kind(const struct clients_broker *broker)
{
    return broker->is_controller ? "Controller" : "Broker";
}

/* Always returns NULL. */
static struct json *clients_note_problem(struct clients *clients, struct clients_broker *broker, const char *problem)
{
    const char *copy = arena_printf(clients->arena, "%s", problem);
    broker->problem = copy != NULL ? copy : "Out of memory.";
    broker->is_unsupported = problem == client_rows_unsupported;
    return NULL;
}

static struct json *clients_parse(struct clients *clients, struct clients_broker *broker, struct slice body)
{
    struct json *report = cli_json_parse(body);
    return report != NULL ? report : clients_note_problem(clients, broker, "Its report is not JSON.");
}

/* NULL: the controller has a problem, or has no connections because it is stopped. */
static struct json *clients_request_relayed(struct clients *clients, struct clients_broker *controller,
                                            const char *view, const char *subject)
{
    const struct describe_cluster_request request = relayed_request(controller->id, view, subject);
    if (controller->problem != NULL)
        return NULL;
    struct relayed result = relayed_call(clients->client, clients->_relay_id, &request, clients->arena);
    controller->error = result.error;
    if (result.state == RELAYED_OK)
        return clients_parse(clients, controller, result.report);
    if (result.state == RELAYED_DOWN)
        return NULL;
    controller->is_optional |= result.state == RELAYED_UNKNOWN && result.error != KAFKA_ERROR_NONE;
    return clients_note_problem(clients, controller, CLI_CELL("It cannot be queried: %s.", result.why));
}

/* NULL: the broker has a problem. */
static struct json *clients_request(struct clients *clients, struct clients_broker *broker, const char *view,
                                    const char *subject)
{
    if (broker->is_controller)
        return clients_request_relayed(clients, broker, view, subject);
    struct describe_cluster_request request = cli_cluster_request(view);
    struct describe_cluster_response response;
    request.ringmain_subject = slice_from_string(subject);
    enum err err = client_call(clients->client, broker->id, API_DESCRIBE_CLUSTER, &request, &response, clients->arena);
    if (err != ERR_OK)
        return clients_note_problem(clients, broker,
                                    err == ERR_UNSUPPORTED ? client_rows_unsupported : clients->client->why);
    broker->error = response.error_code;
    if (broker->error != KAFKA_ERROR_NONE && broker->error != KAFKA_ERROR_INVALID_REQUEST)
        return clients_note_problem(clients, broker, kafka_error_text(broker->error));
    if (slice_is_null(response.ringmain_report)) /* older releases refuse a view that they do not know */
        return clients_note_problem(clients, broker, client_rows_unsupported);
    return clients_parse(clients, broker, response.ringmain_report);
}

static struct json *clients_request_http(struct clients *clients, struct clients_broker *broker)
{
    struct slice body;
    enum err err = http_get(clients->client, clients->http, CLI_CELL("/api/clients?node=%d", (int)broker->id),
                            clients->arena, &body);
    return err == ERR_OK ? clients_parse(clients, broker, body)
                         : clients_note_problem(clients, broker, clients->client->why);
}

static void clients_add_row(struct clients *clients, const struct json *json)
{
    struct client_row row = {0};
    client_rows_read_name(json, &row.key, &row.software);
    for (int i = 0; i < CLIENT_COLUMN_COUNT; i++)
        row.values[i] = json_as_double(json_get(json, client_columns[i].json_key));
    client_summary_add(&clients->summary, &row);
}

void clients_read(struct clients *clients)
{
    const char *order = client_columns[clients->summary.order].name;
    for (struct clients_broker *broker = clients->brokers; broker < clients->brokers + clients->broker_count;
         broker++) {
        if (broker->problem != NULL)
            continue;
        struct json *report = clients->http != NULL ? clients_request_http(clients, broker)
                                                    : clients_request(clients, broker, "clients", order);
        const struct json *rows = json_get(report, "clients");
        for (size_t i = 0; i < json_length(rows); i++)
            clients_add_row(clients, json_at(rows, i));
    }
    client_summary_finish(&clients->summary, clients->summary.capacity);
}

void clients_leave_out_nodes(struct clients *clients)
{
    while (clients->summary.count > 0 && clients->summary.rows[clients->summary.count - 1].key.is_node)
        clients->summary.count--;
}

/* ---- output ------------------------------------------------------------------------------------------------------ */

static struct json *clients_problems_json(const struct clients *clients)
{
    struct json *problems = cli_json_array();
    for (int i = 0; i < clients->broker_count; i++)
        if (clients->brokers[i].problem != NULL)
            json_push(problems, CLI_JSON_OBJECT({"node", cli_json_int((int)clients->brokers[i].id)},
                                                {"reason", cli_json_word(clients->brokers[i].problem)}));
    return problems;
}

void clients_to_json(const struct clients *clients, int most, struct json *object)
{
    struct client_summary shown = clients->summary;
    struct json_writer writer;
    shown.count = MIN(shown.count, most);
    json_writer_init(&writer, clients->client->mem, SIZE_MAX);
    json_write_open(&writer, '{');
    client_summary_write(&shown, &writer);
    json_write_close(&writer, '}');
    json_merge(object, writer.buffer.failed ? NULL : cli_json_parse(json_writer_text(&writer)));
    json_set(object, "not_reporting", clients_problems_json(clients));
    json_writer_fini(&writer);
}

static const char *const clients_headings[CLIENT_COLUMN_COUNT] = {
    "SCORE", "CONN", "MEMORY", "UNSENT", "IN/S", "OUT/S", "REQ/S", "NEWCONN", "ERRORS", "PIDS", "CREATED"};

static const char *clients_text(const struct client_row *row, int which, char text[CLI_CELL_SIZE])
{
    return client_rows_text(&row->key, &row->software, which, text);
}

/* A width of 0 leaves a column out, and a text that is wider than its column is shortened. */
struct clients_layout {
    int text_widths[CLIENT_TEXT_COUNT], widths[CLIENT_COLUMN_COUNT];
    int gap;
};

/* row: NULL for the headings. */
static void clients_print_row(const struct clients_layout *layout, const struct client_row *row)
{
    char text[CLI_CELL_SIZE], shortened[CLI_CELL_SIZE];
    for (int i = 0; i < CLIENT_TEXT_COUNT; i++) {
        int width = layout->text_widths[i];
        const char *cell = row == NULL ? client_rows_headings[i] : clients_text(row, i, text);
        if (width == 0)
            continue;
        if ((int)text_width(slice_from_string(cell)) > width)
            cell = cli_table_cell(text, "%s..", text_printable(slice_from_string(cell), shortened, (size_t)width - 1));
        printf("%s%*s", cell, width - (int)text_width(slice_from_string(cell)), "");
        if (i + 1 < CLIENT_TEXT_COUNT && layout->text_widths[i + 1] > 0)
            printf("%*s", layout->gap, "");
    }
    for (int i = 0; i < CLIENT_COLUMN_COUNT; i++)
        if (layout->widths[i] > 0)
            printf("%*s", layout->gap + layout->widths[i],
                   row == NULL ? clients_headings[i] : cli_table_amount(text, row->values[i], ""));
    putchar('\n');
}

static void clients_print(const struct clients *clients, const struct clients_layout *layout, int most)
{
    clients_print_row(layout, NULL);
    for (int i = 0; i < clients->summary.count && i < most; i++)
        clients_print_row(layout, &clients->summary.rows[i]);
}

void clients_print_narrow(const struct clients *clients, int most)
{
    static const struct clients_layout layout = {.text_widths = {9, 12, 15, 0},
                                                 .widths = {[CLIENT_CONNECTIONS] = 4,
                                                            [CLIENT_MEMORY] = 6,
                                                            [CLIENT_BYTES_IN] = 4,
                                                            [CLIENT_BYTES_OUT] = 5,
                                                            [CLIENT_REQUESTS] = 5,
                                                            [CLIENT_ERRORS] = 6,
                                                            [CLIENT_PRODUCER_IDS] = 4},
                                                 .gap = 1};
    clients_print(clients, &layout, most);
    for (int i = 0; i < clients->broker_count; i++)
        if (clients->brokers[i].problem != NULL)
            printf("Broker %d does not report its clients.\n", (int)clients->brokers[i].id);
}

static void clients_print_wide(const struct clients *clients, int most)
{
    struct clients_layout layout = {.gap = 2};
    char text[CLI_CELL_SIZE];
    for (int k = 0; k < CLIENT_TEXT_COUNT; k++) {
        size_t width = strlen(client_rows_headings[k]);
        for (int i = 0; i < clients->summary.count && i < most; i++)
            width = MAX(width, text_width(slice_from_string(clients_text(&clients->summary.rows[i], k, text))));
        layout.text_widths[k] = (int)width;
    }
    for (int k = 0; k < CLIENT_COLUMN_COUNT; k++)
        layout.widths[k] = (int)strlen(clients_headings[k]);
    clients_print(clients, &layout, most);
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

struct clients_command {
    struct cli cli;
    struct clients clients;
    const char *sort, *count, *topic, *user, *client_id, *address;
    bool shows_nodes, shows_topics;
    int64_t most;
    enum traffic_column traffic_order;
    char canonical_address[IO_ADDRESS_TEXT_SIZE];
};

/* False: every broker has refused for lack of the right, which has been printed. */
static bool clients_is_authorized(const struct clients *clients, const char *what, const char *why)
{
    for (int i = 0; i < clients->broker_count; i++)
        if (!clients->brokers[i].is_controller && clients->brokers[i].error != KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED)
            return true;
    return clients->broker_count == 0 ||
           cli_refused(what, SLICE_NULL, KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED, slice_from_string(why));
}

static void clients_warn_of_unlisted(const struct clients *clients)
{
    if (clients->lacks_controllers)
        cli_error("Warning: the controllers could not be listed, so any that is not a broker was left out.");
}

static bool clients_find_nodes(struct clients_command *command)
{
    command->clients.client = &command->cli.client;
    command->clients.arena = &command->cli.arena;
    command->clients.wants_controllers = true;
    return clients_open(&command->clients) || cli_error("%s", command->cli.client.why);
}

static bool clients_list_topics(struct clients_command *command)
{
    const struct traffic_choice choice = {.topic = command->topic,
                                          .user = command->user,
                                          .client_id = command->client_id,
                                          .address = command->canonical_address,
                                          .wants_nodes = command->shows_nodes,
                                          .order = command->traffic_order,
                                          .most = (int)command->most};
    return traffic_list(&command->cli, &choice);
}

static bool clients_list(struct clients_command *command)
{
    struct clients *clients = &command->clients;
    bool has_report = false, has_failure = false;
    if (command->shows_topics)
        return clients_list_topics(command);
    if (!clients_find_nodes(command))
        return false;
    clients_read(clients);
    if (!clients_is_authorized(clients, "Cannot list the clients", "This needs Describe on the cluster."))
        return false;
    if (!command->shows_nodes)
        clients_leave_out_nodes(clients);
    if (command->cli.json) {
        struct json *document = CLI_JSON_OBJECT({"client_count", cli_json_int(clients->summary.count)});
        clients_to_json(clients, (int)command->most, document);
        cli_print_json(document);
    } else {
        clients_print_wide(clients, (int)command->most);
        if (clients->summary.count > command->most)
            printf("%d of %d rows are shown; --count shows more.\n", (int)command->most, clients->summary.count);
    }
    for (const struct clients_broker *broker = clients->brokers; broker < clients->brokers + clients->broker_count;
         broker++) {
        if (broker->problem != NULL)
            cli_error("%s %d does not report its clients. %s", clients_kind(broker), (int)broker->id, broker->problem);
        has_report |= broker->problem == NULL && !broker->is_controller;
        has_failure |= broker->problem != NULL && !broker->is_unsupported && !broker->is_optional;
    }
    clients_warn_of_unlisted(clients);
    return has_report && !has_failure;
}

static bool clients_disconnect(struct clients_command *command)
{
    struct clients *clients = &command->clients;
    if (!clients_find_nodes(command))
        return false;
    const char *subject =
        arena_printf(clients->arena, "%s\n%s\n%s", command->canonical_address,
                     command->user != NULL ? command->user : "", command->client_id != NULL ? command->client_id : "");
    int64_t closed_count = 0;
    int done_counts[2] = {0}; /* of brokers, and of controllers */
    bool has_failure = false;
    if (subject == NULL)
        return cli_out_of_memory();
    for (int i = 0; i < clients->broker_count; i++) {
        struct json *report = clients_request(clients, &clients->brokers[i], "disconnect", subject);
        closed_count += json_get_int(report, "connections");
        done_counts[clients->brokers[i].is_controller] += report != NULL;
    }
    if (!clients_is_authorized(clients, "Cannot disconnect clients", "This needs Alter on the cluster."))
        return false;
    if (command->cli.json)
        cli_print_json(CLI_JSON_OBJECT({"connections", cli_json_int(closed_count)},
                                       {"not_reporting", clients_problems_json(clients)}));
    else
        printf("Closed %lld connection%s on %d broker%s%s.\n", (long long)closed_count, closed_count == 1 ? "" : "s",
               done_counts[0], done_counts[0] == 1 ? "" : "s",
               done_counts[1] == 0 ? ""
                                   : CLI_CELL(" and %d controller%s", done_counts[1], done_counts[1] == 1 ? "" : "s"));
    for (const struct clients_broker *at = clients->brokers; at < clients->brokers + clients->broker_count; at++) {
        if (at->problem != NULL)
            cli_error("%s %d may have kept the connections. %s", clients_kind(at), (int)at->id, at->problem);
        has_failure |= at->problem != NULL && !at->is_optional;
    }
    clients_warn_of_unlisted(clients);
    return !has_failure;
}

/* An empty value would select more than was meant, as when a shell variable is not set. */
static bool clients_check_selection(struct clients_command *command)
{
    const char *const values[] = {command->topic, command->user, command->client_id, command->address};
    struct io_address address;
    for (size_t i = 0; i < COUNT_OF(values); i++)
        if (values[i] != NULL && (values[i][0] == '\0' || strchr(values[i], '\n') != NULL))
            return cli_error(
                "The values of --topic, --user, --client-id and --ip cannot be empty or have several lines.");
    if (command->address == NULL)
        return true;
    if (!io_address_parse(command->address, 0, &address))
        return cli_error("'%s' is not an IP address.", command->address);
    io_address_format(&address, command->canonical_address);
    return true;
}

static bool clients_check_list(struct clients_command *command)
{
    struct slice sort = slice_from_string(command->sort != NULL ? command->sort : "score");
    command->shows_topics |=
        command->topic != NULL || command->user != NULL || command->client_id != NULL || command->address != NULL;
    if (command->shows_topics && !traffic_column_parse(sort, &command->traffic_order))
        return cli_error("The table of topics has no column '%s'. Use score, bytes, records, errors or total.",
                         command->sort);
    if (!command->shows_topics && !client_column_parse(sort, &command->clients.summary.order))
        return cli_error("There is no column '%s'.", command->sort);
    command->most = 20;
    return clients_check_selection(command) && cli_number_in("--count", command->count, 1, ROWS_MAX, &command->most);
}

static const struct {
    struct cli_subcommand row;
    bool (*check)(struct clients_command *command);
    bool (*run)(struct clients_command *command);
} clients_subcommands[] = {
    {{"list", "", "List the clients of all nodes, or their traffic by topic.",
      "--topics --topic --user --client-id --ip --sort --count --nodes", .synonyms = "ls",
      .description = "The first row is the client that burdens the cluster most. CONN, MEMORY and UNSENT (bytes\n"
                     "of responses) are current. NEWCONN, ERRORS, PIDS (new producer ids) and CREATED (topics,\n"
                     "partitions and groups) count the last minute. A client id with * stands for many.\n"
                     "With --topics or a selection, each row is what one client produces to one topic or fetches\n"
                     "from it. ERRORS counts the last minute, and TOTAL the bytes from SINCE on. IDLE is the time\n"
                     "since the last record. What has no row of its own is in (all others)."},
     clients_check_list,
     clients_list},
    {{"disconnect", "", "Close the connections that match all selections.", "--user --client-id --ip",
      .rules = {{RULE_AT_LEAST_ONE, "--user --client-id --ip", NULL}}, .changes = true},
     clients_check_selection,
     clients_disconnect},
};

int clients_command(int argc, char **argv)
{
    struct clients_command command = {0};
    struct cli *cli = &command.cli;
    const struct cli_option options[] = {
        {"--topics", NULL, "list: show what each client produces to each topic and fetches from it.",
         .flag = &command.shows_topics},
        {"--topic", "TOPIC", "list: show who produces to this topic and fetches from it.", .texts = &command.topic},
        {"--sort", "COLUMN",
         "list: sort by score (default), connections, memory, unsent, in, out, requests,\nnew-connections, errors, "
         "producer-ids or created. With topics: score,\nbytes, records, errors or total.",
         .texts = &command.sort},
        {"--count", "N", "list: show the first N rows (default 20).", .texts = &command.count},
        {"--nodes", NULL, "list: also show the connections between nodes, after all clients.",
         .flag = &command.shows_nodes},
        {"--user", "NAME", "Select this user, without User:.", .texts = &command.user},
        {"--client-id", "ID", "Select this client id, or with a final * this prefix.", .texts = &command.client_id},
        {"--ip", "ADDRESS", "Select this IP address.", .texts = &command.address},
    };
    *cli = (struct cli){.usage = "ringmain client SUBCOMMAND [OPTION]...",
                        .timeout_help = "Wait at most MS milliseconds for each broker (default 10000).",
                        .examples = "  ringmain client list\n"
                                    "  ringmain client list --topic orders\n"
                                    "  ringmain client list --client-id backfill\n"
                                    "  ringmain client list --sort producer-ids --count 5 --json\n"
                                    "  ringmain client disconnect --user alice --ip 10.1.2.3\n",
                        CLI_OPTIONS(options),
                        CLI_SUBCOMMANDS(clients_subcommands)};
    int code = cli_parse(cli, argc, argv);
    if (code >= 0)
        return code;
    if (!clients_subcommands[cli->subcommand].check(&command))
        return CLI_USAGE;
    cli->timeout = cli->timeout != NULL ? cli->timeout : "10000";
    if (!cli_connect(cli))
        return CLI_FAILED;
    return cli_finish(cli, clients_subcommands[cli->subcommand].run(&command));
}
