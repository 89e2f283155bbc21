#include "net/tools/cli/top/traffic.h"

#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/duration.h"
#include "net/client/relayed.h"
#include "net/tools/cli/table.h"
#include "net/tools/cli/top/client_rows.h"

#include <time.h>

/* ---- the brokers ------------------------------------------------------------------------------------------------- */

bool traffic_open(struct traffic *traffic, struct cli *cli, const struct metadata_response *cluster, int wait_ms)
{
    *traffic =
        (struct traffic){.cli = cli,
                         .wait_ms = wait_ms,
                         .brokers = ARENA_ARRAY(&cli->arena, struct traffic_broker, (size_t)cluster->brokers.count + 1),
                         .broker_count = cluster->brokers.count,
                         .summary.rows = arena_reserve(&cli->arena, TRAFFIC_ROWS_MAX * sizeof(struct traffic_row))};
    if (traffic->brokers == NULL || traffic->summary.rows == NULL)
        return cli_out_of_memory();
    for (int i = 0; i < traffic->broker_count; i++)
        traffic->brokers[i].endpoint = &cluster->brokers.items[i];
    return true;
}

static void traffic_add_row(struct traffic *traffic, const struct json *json)
{
    struct traffic_row row = {
        .key.api = slice_equal_string(json_get_slice(json, "api"), traffic_api_names[TRAFFIC_FETCH]) ? TRAFFIC_FETCH
                                                                                                     : TRAFFIC_PRODUCE,
        .numbers = {.first_ms = json_get_int(json, "first_ms"), .last_ms = json_get_int(json, "last_ms")}};
    client_text_set(row.key.topic, sizeof row.key.topic, json_get_slice(json, "topic"));
    client_rows_read_name(json, &row.key.client, &row.software);
    for (int i = 0; i < TRAFFIC_COLUMN_COUNT; i++)
        row.numbers.values[i] = json_as_double(json_get(json, traffic_columns[i].json_key));
    traffic_summary_add(&traffic->summary, &row);
}

/* Returns the broker's problem, or NULL. */
static const char *traffic_take(struct traffic *traffic, struct traffic_broker *broker,
                                const struct client_probe *probe)
{
    const struct describe_cluster_response *response = probe->err == ERR_OK ? probe->response : NULL;
    if (response == NULL && probe->err != ERR_UNSUPPORTED)
        return arena_printf(&traffic->cli->arena, "It cannot be queried: %s.", client_probe_failure(probe));
    broker->error = response != NULL ? response->error_code : KAFKA_ERROR_NONE;
    if (broker->error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION) /* so it has had no traffic for that topic */
        return NULL;
    if (broker->error != KAFKA_ERROR_NONE && broker->error != KAFKA_ERROR_INVALID_REQUEST)
        return kafka_error_text(broker->error);
    broker->is_unsupported = response == NULL || slice_is_null(response->ringmain_report);
    if (broker->is_unsupported)
        return client_rows_unsupported;
    const struct json *rows = json_get(cli_json_parse(response->ringmain_report), "traffic");
    for (size_t i = 0; i < json_length(rows); i++)
        traffic_add_row(traffic, json_at(rows, i));
    return json_is(rows, JSON_KIND_ARRAY) ? NULL : "Its report is not JSON.";
}

static void traffic_await(const struct traffic *traffic, struct client_probe *const *sent)
{
    struct client *client = &traffic->cli->client;
    int64_t until_ns = io_now_ns(client->io) + traffic->wait_ms * NS_PER_MS;
    for (int i = 0; i < traffic->broker_count; i++)
        while (sent[i] != NULL && !sent[i]->is_done && io_now_ns(client->io) < until_ns && client->interrupts == 0)
            client_pause(client, 1);
}

static const char *traffic_subject(struct arena *arena, const struct traffic_choice *choice)
{
    const char *const texts[] = {choice->topic, choice->address, choice->user, choice->client_id};
    const char *lines[COUNT_OF(texts)];
    for (size_t i = 0; i < COUNT_OF(texts); i++)
        lines[i] = texts[i] != NULL ? texts[i] : "";
    return arena_printf(arena, "%s\n%s\n%s\n%s\n%s\n%s", lines[0], traffic_columns[choice->order].name,
                        choice->wants_nodes ? "nodes" : "", lines[1], lines[2], lines[3]);
}

static bool traffic_wants_broker(const struct traffic_choice *choice, int32_t id)
{
    for (int32_t i = 0; choice->replicas_of != NULL && i < choice->replicas_of->partitions.count; i++) {
        const struct metadata_response_metadata_response_partition *partition =
            &choice->replicas_of->partitions.items[i];
        for (int32_t k = 0; k < partition->replica_nodes.count; k++)
            if (partition->replica_nodes.items[k] == id)
                return true;
    }
    return choice->replicas_of == NULL;
}

bool traffic_read(struct traffic *traffic, const struct traffic_choice *choice)
{
    struct arena *arena = &traffic->cli->arena;
    struct client_probes probes = {.client = &traffic->cli->client, .arena = arena};
    struct client_probe **sent = ARENA_ARRAY(arena, struct client_probe *, (size_t)traffic->broker_count + 1);
    const struct describe_cluster_request request =
        relayed_request(RELAYED_BROKER_ITSELF, "traffic", traffic_subject(arena, choice));
    traffic->summary = (struct traffic_summary){traffic->summary.rows, TRAFFIC_ROWS_MAX, choice->order,
                                                .is_of_one_topic = choice->topic != NULL};
    if (arena->failed)
        return cli_out_of_memory();
    for (int i = 0; i < traffic->broker_count; i++) {
        const struct metadata_response_metadata_response_broker *at = traffic->brokers[i].endpoint;
        traffic->brokers[i].is_wanted = traffic_wants_broker(choice, at->node_id);
        if (traffic->brokers[i].is_wanted && traffic->brokers[i].problem == NULL)
            sent[i] = client_probes_start_at(&probes, at->node_id, at->host, at->port, API_DESCRIBE_CLUSTER, &request);
    }
    traffic_await(traffic, sent);
    client_probes_stop(&probes);
    for (int i = 0; i < traffic->broker_count; i++)
        if (sent[i] != NULL)
            traffic->brokers[i].problem = traffic_take(traffic, &traffic->brokers[i], sent[i]);
    traffic_summary_finish(&traffic->summary, TRAFFIC_ROWS_MAX);
    traffic->left_out_count = 0;
    for (int i = choice->most; i < traffic->summary.count; i++)
        traffic->left_out_count += traffic_row_has_client(&traffic->summary.rows[i]);
    traffic_summary_finish(&traffic->summary, choice->most);
    return !arena->failed || cli_out_of_memory();
}

bool traffic_has_report(const struct traffic *traffic)
{
    for (int i = 0; i < traffic->broker_count; i++)
        if (traffic->brokers[i].is_wanted && traffic->brokers[i].problem == NULL)
            return true;
    return false;
}

/* ---- output ------------------------------------------------------------------------------------------------------ */

struct json *traffic_rows_json(const struct traffic *traffic)
{
    struct json_writer writer;
    json_writer_init(&writer, traffic->cli->client.mem, SIZE_MAX);
    traffic_summary_write(&traffic->summary, NULL, &writer);
    struct json *rows = writer.buffer.failed ? NULL : cli_json_parse(json_writer_text(&writer));
    json_writer_fini(&writer);
    return rows;
}

struct json *traffic_problems_json(const struct traffic *traffic)
{
    struct json *problems = cli_json_array();
    for (const struct traffic_broker *at = traffic->brokers; at < traffic->brokers + traffic->broker_count; at++)
        if (at->is_wanted && at->problem != NULL)
            json_push(problems, CLI_JSON_OBJECT({"node", cli_json_int(at->endpoint->node_id)},
                                                {"reason", cli_json_word(at->problem)}));
    return problems;
}

enum traffic_cell {
    CELL_TOPIC,
    CELL_API,
    CELL_CLIENT, /* CLIENT_TEXT_COUNT of them */
    CELL_BYTES = CELL_CLIENT + CLIENT_TEXT_COUNT,
    CELL_RECORDS,
    CELL_ERRORS,
    CELL_TOTAL,
    CELL_SINCE,
    CELL_IDLE,
    CELL_COUNT,
};
_Static_assert((int)CELL_COUNT <= (int)CLI_TABLE_COLUMNS_MAX, "the table has too many columns");

struct traffic_line {
    char texts[CELL_COUNT][CLI_CELL_SIZE];
    const char *cells[CLI_TABLE_COLUMNS_MAX];
};

/* In the form that options for a time accept. */
static const char *traffic_format_time(char text[CLI_CELL_SIZE], int64_t time_ms)
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm utc;
    return gmtime_r(&seconds, &utc) != NULL && strftime(text, CLI_CELL_SIZE, "%FT%TZ", &utc) > 0 ? text : "-";
}

static const char *traffic_format_age(char text[CLI_CELL_SIZE], int64_t age_ms)
{
    static const struct {
        int64_t seconds;
        char name;
    } units[] = {{86400, 'd'}, {3600, 'h'}, {60, 'm'}, {1, 's'}};
    int64_t seconds = MAX(age_ms, 0) / 1000;
    size_t i = 0;
    while (i + 1 < COUNT_OF(units) && seconds < 2 * units[i].seconds)
        i++;
    return cli_table_cell(text, "%lld%c", (long long)(seconds / units[i].seconds), units[i].name);
}

static void traffic_line_set(struct traffic_line *line, const struct traffic_row *row, int64_t now_ms)
{
    const struct traffic_numbers *numbers = &row->numbers;
    const char *topic = row->key.topic[0] != '\0' ? row->key.topic : "(other)";
    line->cells[CELL_TOPIC] = text_printable(slice_from_string(topic), line->texts[CELL_TOPIC], CLI_CELL_SIZE);
    line->cells[CELL_API] = traffic_api_names[row->key.api];
    for (int i = 0; i < CLIENT_TEXT_COUNT; i++)
        line->cells[CELL_CLIENT + i] =
            client_rows_text(&row->key.client, &row->software, i, line->texts[CELL_CLIENT + i]);
    for (int i = 0; i <= CELL_TOTAL - CELL_BYTES; i++)
        line->cells[CELL_BYTES + i] =
            cli_table_amount(line->texts[CELL_BYTES + i], numbers->values[TRAFFIC_BYTES + i], "");
    line->cells[CELL_SINCE] = traffic_format_time(line->texts[CELL_SINCE], numbers->first_ms);
    line->cells[CELL_IDLE] =
        numbers->last_ms == 0 ? "-" : traffic_format_age(line->texts[CELL_IDLE], now_ms - numbers->last_ms);
}

static bool traffic_lacks_a_topic(const struct traffic_summary *summary)
{
    return summary->count > 0 && summary->rows[summary->count - 1].key.topic[0] == '\0';
}

static void traffic_print(const struct traffic *traffic, int indent)
{
    const char *headings[CLI_TABLE_COLUMNS_MAX] = {
        "TOPIC", "API", [CELL_BYTES] = "BYTES/S", "RECORDS/S", "ERRORS", "TOTAL", "SINCE", "IDLE"};
    const struct traffic_summary *summary = &traffic->summary;
    bool shows_topic = !summary->is_of_one_topic || traffic_lacks_a_topic(summary);
    int64_t now_ms = io_wall_ms(traffic->cli->client.io);
    struct cli_table table = {.indent = indent, .gap = 2};
    struct traffic_line line = {0};
    memcpy(headings + CELL_CLIENT, client_rows_headings, sizeof client_rows_headings);
    for (int i = -1; i < summary->count; i++) {
        if (i >= 0)
            traffic_line_set(&line, &summary->rows[i], now_ms);
        for (int k = 0; k < CELL_COUNT; k++) {
            int width = (int)text_width(slice_from_string(i < 0 ? headings[k] : line.cells[k]));
            table.widths[k] = k < CELL_BYTES ? MIN(table.widths[k], -width) : MAX(table.widths[k], width);
        }
    }
    memmove(table.widths, table.widths + !shows_topic, (size_t)(CELL_COUNT - !shows_topic) * sizeof table.widths[0]);
    for (int i = -1; i < summary->count; i++) {
        const char *cells[CLI_TABLE_COLUMNS_MAX] = {0};
        if (i >= 0)
            traffic_line_set(&line, &summary->rows[i], now_ms);
        for (int k = !shows_topic; k < CELL_COUNT; k++)
            cells[k - !shows_topic] = i < 0 ? headings[k] : line.cells[k];
        cli_table_row(&table, cells);
    }
}

void traffic_print_for_topic(const struct traffic *traffic)
{
    if (traffic->summary.count == 0)
        return;
    putchar('\n');
    traffic_print(traffic, 2);
    for (const struct traffic_broker *at = traffic->brokers; at < traffic->brokers + traffic->broker_count; at++)
        if (at->is_wanted && at->problem != NULL)
            printf("  Broker %d does not report its clients. %s\n", (int)at->endpoint->node_id, at->problem);
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

static bool traffic_is_authorized(const struct traffic *traffic)
{
    for (int i = 0; i < traffic->broker_count; i++)
        if (traffic->brokers[i].error != KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED)
            return true;
    return traffic->broker_count == 0 ||
           cli_refused("Cannot list the clients", SLICE_NULL, KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED,
                       SLICE_LITERAL("This needs Describe on the cluster."));
}

bool traffic_list(struct cli *cli, const struct traffic_choice *choice)
{
    struct metadata_response cluster;
    struct traffic traffic;
    const struct slice topic = slice_from_string(choice->topic);
    if (!cli_metadata(cli, &topic, choice->topic != NULL, &cluster))
        return false;
    for (int32_t i = 0; choice->topic != NULL && i < cluster.topics.count; i++)
        if (!cli_accepted("Cannot list the clients of topic", topic, cluster.topics.items[i].error_code, SLICE_NULL))
            return false;
    if (!traffic_open(&traffic, cli, &cluster, cli->client.timeout_ms) || !traffic_read(&traffic, choice) ||
        !traffic_is_authorized(&traffic))
        return false;
    if (cli->json)
        cli_print_json(CLI_JSON_OBJECT({"traffic", traffic_rows_json(&traffic)},
                                       {"not_reporting", traffic_problems_json(&traffic)}));
    else
        traffic_print(&traffic, 0);
    if (!cli->json && traffic.left_out_count > 0)
        printf("%d more rows are added up as (all others); --count shows more.\n", traffic.left_out_count);
    bool ok = traffic_has_report(&traffic);
    for (const struct traffic_broker *at = traffic.brokers; at < traffic.brokers + traffic.broker_count; at++) {
        if (at->problem != NULL)
            cli_error("Broker %d does not report its clients' topics. %s", (int)at->endpoint->node_id, at->problem);
        ok &= at->problem == NULL || at->is_unsupported;
    }
    return ok;
}
