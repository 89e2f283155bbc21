/* `ringmain tier status`: merges the reports of all brokers (net/http/status/report_tier.c). */
#include "core/tier/catalog/record.h"
#include "core/config/ignored_records.h"
#include "core/wire/error.h"
#include "core/wire/text.h"
#include "net/tools/cli/table.h"
#include "net/tools/cli/tier/tier.h"

enum { STATUS_TEXT_SIZE = 512 };

struct tier_status {
    struct cli *cli;
    struct json *partitions, *problems;
    struct json *bad_records; /* one entry for each partition of __remote_log_metadata that has some */
    bool is_enabled;
};

static long long status_number(const struct json *object, const char *name)
{
    return json_get_int(object, name);
}

static struct slice status_text(const struct json *object, const char *name)
{
    const char *text = json_get_text(object, name);
    return slice_from_string(text != NULL ? text : "");
}

static bool status_is_selected(const struct cli *cli, struct slice topic)
{
    for (int i = 1; i < cli->word_count; i++)
        if (slice_equal_string(topic, cli->words[i]))
            return true;
    return cli->word_count == 1;
}

static bool status_is_before(const struct json *a, const struct json *b)
{
    int order = slice_compare(status_text(a, "topic"), status_text(b, "topic"));
    return order != 0 ? order < 0 : status_number(a, "partition") < status_number(b, "partition");
}

static bool status_insert(struct json *partitions, struct json *partition, int32_t leader)
{
    size_t low = 0, high = json_length(partitions);
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (status_is_before(json_at(partitions, middle), partition))
            low = middle + 1;
        else
            high = middle;
    }
    return json_set(partition, "leader", cli_json_int(leader)) && json_insert(partitions, low, partition);
}

/* All brokers read the same records. A later report replaces the first only if it alone stops the deletions. */
static bool status_add_bad_records(struct json *all, struct json *bad)
{
    size_t at = 0;
    while (at < json_length(all) && status_number(json_at(all, at), "partition") < status_number(bad, "partition"))
        at++;
    const struct json *known = json_at(all, at);
    if (known == NULL || status_number(known, "partition") != status_number(bad, "partition"))
        return json_insert(all, at, bad);
    return json_get_bool(known, "stops_deletions") || !json_get_bool(bad, "stops_deletions") ||
           json_replace(all, at, bad);
}

static bool status_add_report(struct tier_status *status, const struct json *report, int32_t broker)
{
    struct json *partitions = json_get(report, "partitions"), *problem = json_get(report, "problem");
    bool is_read = json_is(partitions, JSON_KIND_ARRAY);
    const struct json *bad_records = json_get(report, "bad_records");
    status->is_enabled |= json_get_bool(report, "is_enabled");
    for (size_t i = 0; is_read && i < json_length(bad_records); i++)
        is_read = status_add_bad_records(status->bad_records, json_at(bad_records, i));
    for (size_t i = 0; is_read && i < json_length(partitions); i++)
        if (status_is_selected(status->cli, status_text(json_at(partitions, i), "topic")))
            is_read = status_insert(status->partitions, json_at(partitions, i), broker);
    if (is_read && json_is(problem, JSON_KIND_STRING))
        is_read = json_push(status->problems, CLI_JSON_OBJECT({"broker", cli_json_int(broker)}, {"problem", problem}));
    return is_read || cli_unfit("DescribeCluster");
}

static bool status_read_broker(struct tier_status *status, int32_t broker)
{
    struct describe_cluster_request request = cli_cluster_request("tier");
    struct describe_cluster_response response;
    if (!cli_call(status->cli, broker, API_DESCRIBE_CLUSTER, &request, &response))
        return false;
    if (response.error_code != KAFKA_ERROR_NONE && response.error_code != KAFKA_ERROR_INVALID_REQUEST)
        return cli_refused("Cannot describe tiered storage", SLICE_NULL, response.error_code, response.error_message);
    if (slice_is_null(response.ringmain_report))
        return cli_error("The partitions that broker %d leads are not shown: it is Apache Kafka or an older Ringmain, "
                         "or has ringmain.metrics.enable=false.",
                         broker);
    return status_add_report(status, cli_json_parse(response.ringmain_report), broker);
}

/* Partitions without a leader are in no report. */
static bool status_check_complete(const struct tier_status *status, const struct metadata_response *metadata)
{
    bool is_complete = true;
    for (int32_t t = 0; t < metadata->topics.count; t++) {
        int offline_count = 0;
        char name[STATUS_TEXT_SIZE];
        for (int32_t p = 0; p < metadata->topics.items[t].partitions.count; p++)
            offline_count += metadata->topics.items[t].partitions.items[p].leader_id < 0;
        if (offline_count > 0 && status_is_selected(status->cli, metadata->topics.items[t].name))
            is_complete = cli_error("Topic %s has no leader for %d of its partitions. If it is tiered, its status "
                                    "is incomplete.",
                                    text_quotable(metadata->topics.items[t].name, name, sizeof name), offline_count);
    }
    for (int i = 1; is_complete && i < status->cli->word_count; i++) {
        bool is_found = false;
        for (size_t k = 0; !is_found && k < json_length(status->partitions); k++)
            is_found = slice_equal_string(status_text(json_at(status->partitions, k), "topic"), status->cli->words[i]);
        is_complete = is_found || cli_error("There is no tiered topic named %s.", status->cli->words[i]);
    }
    return is_complete;
}

static const char *status_size(long long bytes, char text[16])
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
    double size = (double)bytes;
    size_t unit = 0;
    for (; size >= 999.95; unit++)
        size /= 1000;
    snprintf(text, 16, "%.*f %s", unit > 0, size, units[unit]);
    return text;
}

static void status_print(const struct tier_status *status)
{
    char texts[2][STATUS_TEXT_SIZE], sizes[3][16];
    int width = (int)strlen("TOPIC");
    for (size_t i = 0; i < json_length(status->partitions); i++)
        width = (int)MAX((size_t)width, status_text(json_at(status->partitions, i), "topic").length);
    const struct cli_table table = {.gap = 2, .widths = {-width, 9, 6, 10, 11, 11, 10, 9, 9, 9}};
    if (json_length(status->partitions) > 0)
        CLI_ROW(&table, "TOPIC", "PARTITION", "LEADER", "START", "LOCAL-START", "UPLOADED-TO", "END", "LOCAL", "REMOTE",
                "LAG", "UPLOAD");
    for (size_t i = 0; i < json_length(status->partitions); i++) {
        const struct json *row = json_at(status->partitions, i);
        CLI_ROW(&table, text_quotable(status_text(row, "topic"), texts[0], STATUS_TEXT_SIZE),
                CLI_INTEGER(status_number(row, "partition")), CLI_INTEGER(status_number(row, "leader")),
                CLI_INTEGER(status_number(row, "start_offset")), CLI_INTEGER(status_number(row, "local_start_offset")),
                CLI_INTEGER(status_number(row, "pending_upload_offset")), CLI_INTEGER(status_number(row, "end_offset")),
                status_size(status_number(row, "local_bytes"), sizes[0]),
                status_size(status_number(row, "remote_bytes"), sizes[1]),
                status_size(status_number(row, "copy_lag_bytes"), sizes[2]),
                text_quotable(status_text(row, "copy_state"), texts[1], STATUS_TEXT_SIZE));
    }
    for (size_t i = 0; i < json_length(status->problems); i++) {
        const struct json *problem = json_at(status->problems, i);
        printf("Broker %lld cannot use the bucket: %s.\n", status_number(problem, "broker"),
               text_quotable(status_text(problem, "problem"), texts[0], STATUS_TEXT_SIZE));
    }
}

/* A state that is not listed here is a failure, so that one of a newer broker is not taken for success. */
static bool status_is_failing(const struct json *partition)
{
    static const char *const healthy[] = {"up to date",
                                          "delayed by remote.copy.lag",
                                          "uploading",
                                          "queued",
                                          "waiting for ",
                                          "downloading ",
                                          "checking the bucket's owner",
                                          "a transaction is open",
                                          "remote.log.copy.disable is set",
                                          "the broker only reads the bucket"};
    struct slice state = status_text(partition, "copy_state");
    for (size_t i = 0; i < COUNT_OF(healthy); i++)
        if (strncmp((const char *)state.data, healthy[i], strlen(healthy[i])) == 0)
            return false;
    return true;
}

static size_t status_count_failing(const struct tier_status *status)
{
    size_t count = 0;
    for (size_t i = 0; i < json_length(status->partitions); i++)
        count += status_is_failing(json_at(status->partitions, i));
    return count;
}

static bool status_has_stopped_deletions(const struct tier_status *status)
{
    for (size_t i = 0; i < json_length(status->bad_records); i++)
        if (json_get_bool(json_at(status->bad_records, i), "stops_deletions"))
            return true;
    return false;
}

/* The suggested value also has the records that are ignored already, because it replaces the current one. None is
 * suggested while a batch is corrupt, because the segments that it lists would be lost. */
static void status_print_bad_records(const struct tier_status *status)
{
    bool may_ignore = false, has_corrupt = false;
    for (size_t i = 0; i < json_length(status->bad_records); i++) {
        const struct json *bad = json_at(status->bad_records, i);
        bool has_misplaced = json_get_bool(bad, "has_misplaced");
        if (!json_get_bool(bad, "stops_deletions"))
            continue;
        bool is_corrupt = json_get_bool(bad, "has_corrupt");
        const char *fault = is_corrupt ? "are corrupt on a disk" : "cannot be decoded";
        may_ignore |= !has_misplaced;
        has_corrupt |= is_corrupt;
        printf("Partition %lld of " CATALOG_TOPIC " has records that %s, so the remote segments that it lists do not "
               "expire.\n",
               status_number(bad, "partition"), has_misplaced ? "belong in another partition" : fault);
    }
    if (has_corrupt)
        puts("Repair the corrupt replica, as docs/operating.md describes, and then restart the brokers.");
    if (!may_ignore || has_corrupt)
        return;
    const char *separator = "If no broker wrote them, ignore them with:\n"
                            "  ringmain config alter broker '' --set " IGNORED_RECORDS_KEY "=";
    for (size_t i = 0; i < json_length(status->bad_records); i++) {
        const struct json *bad = json_at(status->bad_records, i);
        if (!json_is(json_get(bad, "first_offset"), JSON_KIND_INTEGER))
            continue;
        printf("%s%lld:%lld", separator, status_number(bad, "partition"), status_number(bad, "first_offset"));
        if (status_number(bad, "last_offset") > status_number(bad, "first_offset"))
            printf("-%lld", status_number(bad, "last_offset"));
        separator = ",";
    }
    putchar('\n');
}

static bool status_run(struct tier_status *status)
{
    struct cli *cli = status->cli;
    struct metadata_response metadata;
    if (status->partitions == NULL || status->problems == NULL || status->bad_records == NULL)
        return cli_out_of_memory();
    if (!cli_metadata(cli, NULL, -1, &metadata))
        return false;
    bool is_complete = true;
    for (int32_t i = 0; i < metadata.brokers.count; i++)
        is_complete &= status_read_broker(status, metadata.brokers.items[i].node_id);
    is_complete = is_complete && status_check_complete(status, &metadata);
    size_t failing_count = status_count_failing(status);
    bool is_ok = is_complete && json_length(status->problems) == 0 && failing_count == 0 &&
                 !status_has_stopped_deletions(status);
    if (cli->json)
        cli_print_json(CLI_JSON_OBJECT(
            {"is_ok", json_new_bool(is_ok)}, {"is_enabled", json_new_bool(status->is_enabled)},
            {"partitions", status->partitions}, {"problems", status->problems}, {"bad_records", status->bad_records}));
    else
        status_print(status);
    if (!cli->json && is_complete && json_length(status->partitions) == 0)
        puts(status->is_enabled ? "No topic has remote.storage.enable=true."
                                : "Tiered storage is off. Set ringmain.tier.url on all nodes to turn it on.");
    if (!cli->json)
        status_print_bad_records(status);
    if (!cli->json && failing_count > 0)
        printf("Partitions whose uploads or remote reads fail: %zu.\n", failing_count);
    return is_ok;
}

bool tier_status(struct cli *cli, const struct tier_options *options)
{
    struct tier_status status = {
        .cli = cli, .partitions = cli_json_array(), .problems = cli_json_array(), .bad_records = cli_json_array()};
    return status_run(&status);
}
