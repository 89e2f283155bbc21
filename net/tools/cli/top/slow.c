/* `ringmain slow`: the slowest requests of the last ten minutes on every broker (net/http/status/report.h). */
#include "net/tools/cli/top/slow.h"

#include "core/wire/error.h"
#include "core/wire/text.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/table.h"

#include <time.h>

enum { TEXT_SIZE = 128, SHOWN_MAX = 100000 };

static double slow_duration_ms(const struct json *request)
{
    return json_as_double(json_get(request, "duration_ms"));
}

/* Keeps `all` in descending order of duration. */
static bool slow_insert(struct json *all, struct json *request, int32_t node)
{
    size_t at = json_length(all);
    while (at > 0 && slow_duration_ms(json_at(all, at - 1)) < slow_duration_ms(request))
        at--;
    return json_set(request, "node", cli_json_int(node)) && json_insert(all, at, request);
}

static bool slow_read_broker(struct cli *cli, int32_t node, struct json *all)
{
    struct describe_cluster_request request = cli_cluster_request("slow");
    struct describe_cluster_response response;
    if (!cli_call(cli, node, API_DESCRIBE_CLUSTER, &request, &response) ||
        !cli_accepted("Cannot list the slow requests", SLICE_NULL, response.error_code, response.error_message))
        return false;
    if (slice_is_null(response.ringmain_report))
        return cli_error("Broker %d does not report slow requests: it is Apache Kafka or an older Ringmain, or has "
                         "ringmain.metrics.enable=false.",
                         node);
    struct json *report = cli_json_parse(response.ringmain_report);
    struct json *requests = json_get(report, "slow_requests");
    bool is_read = json_is(requests, JSON_KIND_ARRAY);
    for (size_t i = 0; is_read && i < json_length(requests); i++)
        is_read = slow_insert(all, json_at(requests, i), node);
    return is_read || cli_unfit("DescribeCluster");
}

/* only: a broker's id, or -1 for all. False: a broker is missing from the result, and that has been reported. */
static bool slow_read(struct cli *cli, int64_t only, struct json *all)
{
    struct describe_cluster_request request = cli_cluster_request(NULL);
    struct describe_cluster_response cluster;
    bool is_complete = true, is_found = only < 0;
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER, &request, &cluster) ||
        !cli_accepted("Cannot describe the cluster", SLICE_NULL, cluster.error_code, cluster.error_message))
        return false;
    for (int32_t i = 0; i < cluster.brokers.count; i++) {
        const struct describe_cluster_response_describe_cluster_broker *broker = &cluster.brokers.items[i];
        if (only >= 0 && broker->broker_id != only)
            continue;
        is_found = true;
        if (client_know(&cli->client, broker->broker_id, broker->host, broker->port) != ERR_OK)
            return cli_error("%s", cli->client.why);
        is_complete &= slow_read_broker(cli, broker->broker_id, all);
    }
    return is_found ? is_complete : cli_error("Broker %d is not running.", (int)only);
}

static const char *slow_text(const struct json *request, const char *key, char text[TEXT_SIZE])
{
    return text_quotable(json_get_slice(request, key), text, TEXT_SIZE);
}

static void slow_print(const struct json *all)
{
    const struct cli_table table = {.gap = 2, .widths = {-8, 6, -16, 9, -20, -15}};
    CLI_ROW(&table, "TIME", "BROKER", "REQUEST", "MS", "CLIENT", "ADDRESS", "WAITED FOR");
    for (size_t i = 0; i < json_length(all); i++) {
        const struct json *request = json_at(all, i);
        time_t seconds = (time_t)(json_get_int(request, "time_ms") / 1000);
        char when[16] = "?", texts[4][TEXT_SIZE];
        struct tm local;
        if (localtime_r(&seconds, &local) != NULL)
            strftime(when, sizeof when, "%T", &local);
        CLI_ROW(&table, when, CLI_INTEGER(json_get_int(request, "node")), slow_text(request, "api", texts[0]),
                CLI_CELL("%.1f", slow_duration_ms(request)), slow_text(request, "client_id", texts[1]),
                slow_text(request, "address", texts[2]), slow_text(request, "waited_for", texts[3]));
    }
}

static int slow_run(struct cli *cli, int64_t broker, size_t count)
{
    struct json *all = cli_json_array();
    bool is_complete = all != NULL ? slow_read(cli, broker, all) : cli_out_of_memory();
    size_t found = json_length(all);
    json_truncate(all, count);
    if (cli->json && (is_complete || found > 0))
        cli_print_json(all);
    else if (found > 0)
        slow_print(all);
    else if (is_complete)
        puts("No request was slow in the last 10 minutes.");
    if (found > count)
        cli_error("%zu of %zu slow requests are shown; --count shows more.", count, found);
    return is_complete ? CLI_OK : CLI_FAILED;
}

int slow_command(int argc, char **argv)
{
    const char *broker_text = NULL, *count_text = "20";
    int64_t broker = -1, count;
    const struct cli_option options[] = {
        {"--broker", "ID", "Show only the requests of this broker.", .texts = &broker_text},
        {"--count", "N", "Show the N slowest requests (default 20).", .texts = &count_text},
    };
    struct cli cli = {.usage = "ringmain slow [OPTION]...\n\n"
                               "Shows the slowest requests of the last 10 minutes, and what they waited for. Each\n"
                               "broker keeps up to 64 that took ringmain.slow.request.ms or longer. With --json\n"
                               "each has the time of all its stages.",
                      .examples = "  ringmain slow\n"
                                  "  ringmain slow --count 5 --json\n",
                      CLI_OPTIONS(options)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!cli_number_in("--count", count_text, 1, SHOWN_MAX, &count) ||
        !cli_number_in("--broker", broker_text, 0, INT32_MAX, &broker))
        return cli_misused(&cli);
    if (!cli_connect(&cli))
        return CLI_FAILED;
    return cli_finish_with(&cli, slow_run(&cli, broker, (size_t)count));
}
