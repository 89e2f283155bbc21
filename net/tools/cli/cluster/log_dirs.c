/* `ringmain log-dirs`: shows the log directories of the brokers, and moves replicas between the directories of one
 * broker (DescribeLogDirs and AlterReplicaLogDirs, KIP-113). */
#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/duration.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/table.h"

#include <stdlib.h>

typedef struct describe_log_dirs_response_describe_log_dirs_result dirs_result;
typedef struct describe_log_dirs_response_describe_log_dirs_partition dirs_partition;

enum { DIRS_PAUSE_MS = 200, DIRS_REPORT_MS = 10000 };

struct dirs_replica {
    struct slice topic;
    const dirs_partition *of;
    const dirs_result *dir;
};

struct dirs {
    struct cli cli;
    const char *topic, *to;
    int64_t broker, partition; /* -1: all */
    bool shows_partitions, skips_wait;
    /* The last response, and its selected replicas by topic and partition. */
    struct describe_log_dirs_response response;
    struct dirs_replica *replicas;
    int32_t replica_count;
    int32_t requested_count; /* of the replicas that the move has named */
};

static int dirs_compare_replicas(const void *a, const void *b)
{
    const struct dirs_replica *x = a, *y = b;
    int order = slice_compare(x->topic, y->topic);
    return order != 0
               ? order
               : (x->of->partition_index > y->of->partition_index) - (x->of->partition_index < y->of->partition_index);
}

static int dirs_compare_paths(const void *a, const void *b)
{
    return slice_compare(((const dirs_result *)a)->log_dir, ((const dirs_result *)b)->log_dir);
}

static int dirs_compare_brokers(const void *a, const void *b)
{
    const struct metadata_response_metadata_response_broker *x = a, *y = b;
    return (x->node_id > y->node_id) - (x->node_id < y->node_id);
}

/* Counts them, and lists them if there is an array. */
static void dirs_select_replicas(struct dirs *dirs, const dirs_result *dir)
{
    for (int32_t t = 0; t < dir->topics.count; t++) {
        if (dirs->topic != NULL && !slice_equal_string(dir->topics.items[t].name, dirs->topic))
            continue;
        for (int32_t p = 0; p < dir->topics.items[t].partitions.count; p++) {
            const dirs_partition *partition = &dir->topics.items[t].partitions.items[p];
            if (dirs->partition >= 0 && partition->partition_index != dirs->partition)
                continue;
            if (dirs->replicas != NULL)
                dirs->replicas[dirs->replica_count] = (struct dirs_replica){dir->topics.items[t].name, partition, dir};
            dirs->replica_count++;
        }
    }
}

static bool dirs_read(struct dirs *dirs, int32_t broker)
{
    const struct describe_log_dirs_request request = {.topics = {NULL, -1}};
    struct describe_log_dirs_response *response = &dirs->response;
    if (!cli_call(&dirs->cli, broker, API_DESCRIBE_LOG_DIRS, &request, response) ||
        !cli_accepted("Cannot describe the log directories", SLICE_NULL, response->error_code, SLICE_NULL))
        return false;
    ARRAY_SORT(response->results.items, response->results.count, dirs_compare_paths);
    dirs->replicas = NULL;
    dirs->replica_count = 0;
    for (int32_t i = 0; i < response->results.count; i++)
        dirs_select_replicas(dirs, &response->results.items[i]);
    dirs->replicas = ARENA_ARRAY(&dirs->cli.arena, struct dirs_replica, (size_t)dirs->replica_count + 1);
    if (dirs->replicas == NULL)
        return cli_out_of_memory();
    dirs->replica_count = 0;
    for (int32_t i = 0; i < response->results.count; i++)
        dirs_select_replicas(dirs, &response->results.items[i]);
    qsort(dirs->replicas, (size_t)dirs->replica_count, sizeof *dirs->replicas, dirs_compare_replicas);
    return true;
}

static bool dirs_find_brokers(struct dirs *dirs, struct metadata_response *metadata)
{
    struct cli *cli = &dirs->cli;
    struct slice topic = slice_from_string(dirs->topic);
    if (!cli_metadata(cli, &topic, dirs->topic != NULL, metadata))
        return false;
    if (metadata->topics.count > 0 && metadata->topics.items[0].error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot find topic", topic, metadata->topics.items[0].error_code, SLICE_NULL);
    bool is_known = dirs->broker < 0;
    for (int32_t i = 0; i < metadata->brokers.count; i++)
        is_known |= metadata->brokers.items[i].node_id == dirs->broker;
    ARRAY_SORT(metadata->brokers.items, metadata->brokers.count, dirs_compare_brokers);
    return is_known || cli_error("Broker %d does not exist or is fenced.", (int)dirs->broker);
}

/* ---- describe ---------------------------------------------------------------------------------------------------- */

static const char *dirs_state(const dirs_result *dir)
{
    return dir->error_code != KAFKA_ERROR_NONE ? "offline" : dir->is_cordoned ? "cordoned" : "online";
}

static struct json *dirs_json(const struct dirs *dirs, int32_t broker, const dirs_result *dir)
{
    struct json *replicas = cli_json_array();
    for (const struct dirs_replica *one = dirs->replicas; one < dirs->replicas + dirs->replica_count; one++)
        if (one->dir == dir)
            json_push(replicas, CLI_JSON_OBJECT({"topic", cli_json_text(one->topic)},
                                                {"partition", cli_json_int(one->of->partition_index)},
                                                {"bytes", cli_json_int(one->of->partition_size)},
                                                {"offset_lag", cli_json_int(one->of->offset_lag)},
                                                {"future", json_new_bool(one->of->is_future_key)}));
    return CLI_JSON_OBJECT({"broker", cli_json_int(broker)}, {"path", cli_json_text(dir->log_dir)},
                           {"state", cli_json_word(dirs_state(dir))}, {"total_bytes", cli_json_known(dir->total_bytes)},
                           {"free_bytes", cli_json_known(dir->usable_bytes)}, {"replicas", replicas});
}

static const struct cli_table dirs_table = {.gap = 2, .widths = {6, -8, 8, 10, 8, 8}};

static void dirs_print(const struct dirs *dirs, int32_t broker, const dirs_result *dir)
{
    const struct dirs_replica *end = dirs->replicas + dirs->replica_count;
    char path[FS_PATH_MAX];
    int64_t bytes = 0;
    int32_t count = 0;
    for (const struct dirs_replica *one = dirs->replicas; one < end; one++) {
        count += one->dir == dir;
        bytes += one->dir == dir ? one->of->partition_size : 0;
    }
    CLI_ROW(&dirs_table, CLI_INTEGER(broker), dirs_state(dir), CLI_INTEGER(count),
            CLI_CELL("%.1f", (double)bytes / 1e6),
            dir->total_bytes >= 0 ? CLI_CELL("%.1f", (double)dir->usable_bytes / 1e9) : "-",
            dir->total_bytes >= 0 ? CLI_CELL("%.1f", (double)dir->total_bytes / 1e9) : "-",
            text_quotable(dir->log_dir, path, sizeof path));
    for (const struct dirs_replica *one = dirs->replicas; dirs->shows_partitions && one < end; one++) {
        if (one->dir != dir)
            continue;
        printf("%28s%10.1f%22s  %.*s-%d", "", (double)one->of->partition_size / 1e6, "", SLICE_ARG(one->topic),
               one->of->partition_index);
        if (one->of->is_future_key)
            printf(" (moving here, %lld offsets behind)", (long long)one->of->offset_lag);
        printf("\n");
    }
}

/* A broker that does not respond fails the command, but does not hide the others. */
static bool dirs_describe(struct dirs *dirs)
{
    struct metadata_response metadata;
    if (!dirs_find_brokers(dirs, &metadata))
        return false;
    struct json *list = dirs->cli.json ? cli_json_array() : NULL;
    bool ok = true;
    if (!dirs->cli.json)
        CLI_ROW(&dirs_table, "broker", "state", "replicas", "data MB", "free GB", "total GB", "directory");
    for (int32_t b = 0; b < metadata.brokers.count; b++) {
        int32_t broker = metadata.brokers.items[b].node_id;
        if (dirs->broker >= 0 && broker != dirs->broker)
            continue;
        bool has_responded = dirs_read(dirs, broker);
        ok &= has_responded;
        for (int32_t i = 0; has_responded && i < dirs->response.results.count; i++) {
            if (dirs->cli.json)
                json_push(list, dirs_json(dirs, broker, &dirs->response.results.items[i]));
            else
                dirs_print(dirs, broker, &dirs->response.results.items[i]);
        }
    }
    cli_print_json_if(dirs->cli.json, list);
    return ok;
}

/* ---- move -------------------------------------------------------------------------------------------------------- */

static struct slice dirs_target(const struct dirs *dirs)
{
    size_t length = strlen(dirs->to);
    while (length > 1 && dirs->to[length - 1] == '/')
        length--;
    return slice_of(dirs->to, length);
}

/* A broker describes a relative entry of log.dirs with its working directory in front. */
static bool dirs_is_target(const struct dirs *dirs, const dirs_result *dir)
{
    struct slice target = dirs_target(dirs), path = dir->log_dir;
    if (dirs->to[0] != '/' && path.length > target.length && path.data[0] == '/' &&
        path.data[path.length - target.length - 1] == '/')
        path = slice_of(path.data + path.length - target.length, target.length);
    return slice_equal(path, target);
}

static bool dirs_check_move(const struct alter_replica_log_dirs_response *response)
{
    bool ok = response->results.count > 0 || cli_unfit("AlterReplicaLogDirs");
    for (int32_t t = 0; t < response->results.count; t++)
        for (int32_t p = 0; p < response->results.items[t].partitions.count; p++) {
            int16_t error = response->results.items[t].partitions.items[p].error_code;
            char what[64];
            snprintf(what, sizeof what, "Cannot move partition %d of topic",
                     response->results.items[t].partitions.items[p].partition_index);
            if (error != KAFKA_ERROR_NONE)
                ok = cli_refused(what, response->results.items[t].topic_name, error, SLICE_NULL);
        }
    return ok;
}

/* Replicas that are in the target already are named too, because that cancels a move away from it. */
static bool dirs_start_move(struct dirs *dirs)
{
    struct alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {.name = slice_from_string(dirs->topic)};
    struct alter_replica_log_dirs_request_alter_replica_log_dir target = {.topics = {&topic, 1}};
    const struct alter_replica_log_dirs_request request = {.dirs = {&target, 1}};
    struct alter_replica_log_dirs_response response;
    int match_count = 0;
    target.path = dirs_target(dirs);
    for (int32_t i = 0; i < dirs->response.results.count; i++)
        match_count += dirs_is_target(dirs, &dirs->response.results.items[i]);
    if (match_count > 1)
        return cli_error("Several log directories of broker %d end with %s. Give the absolute path.", (int)dirs->broker,
                         dirs->to);
    if (match_count == 0)
        return cli_error("%s is not a log directory of broker %d. `ringmain log-dirs describe` lists them.", dirs->to,
                         (int)dirs->broker);
    topic.partitions.items = ARENA_ARRAY(&dirs->cli.arena, int32_t, (size_t)dirs->replica_count + 1);
    if (topic.partitions.items == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < dirs->replica_count; i++)
        if (!dirs->replicas[i].of->is_future_key)
            topic.partitions.items[topic.partitions.count++] = dirs->replicas[i].of->partition_index;
    if (topic.partitions.count == 0)
        return cli_error("Broker %d has no online replica of the selected partitions.", (int)dirs->broker);
    dirs->requested_count = topic.partitions.count;
    return cli_call(&dirs->cli, (int32_t)dirs->broker, API_ALTER_REPLICA_LOG_DIRS, &request, &response) &&
           dirs_check_move(&response);
}

struct dirs_progress {
    int32_t left, copying; /* replicas that are not in the target yet, and future replicas that are */
    int64_t left_bytes;
};

/* A replica whose directory has failed is no longer listed, and has not been moved either. */
static struct dirs_progress dirs_progress_of(const struct dirs *dirs)
{
    struct dirs_progress progress = {0};
    int32_t unlisted_count = dirs->requested_count;
    for (const struct dirs_replica *one = dirs->replicas; one < dirs->replicas + dirs->replica_count; one++) {
        bool is_there = dirs_is_target(dirs, one->dir);
        unlisted_count -= !one->of->is_future_key;
        if (is_there && one->of->is_future_key) {
            progress.copying++;
            progress.left_bytes -= one->of->partition_size;
        } else if (!is_there && !one->of->is_future_key) {
            progress.left++;
            progress.left_bytes += one->of->partition_size;
        }
    }
    progress.left += MAX(unlisted_count, 0);
    return progress;
}

/* A move that has failed or was canceled shows only as a replica without a future replica. */
static bool dirs_await_move(struct dirs *dirs)
{
    struct client *client = &dirs->cli.client;
    int64_t copying_ns = io_now_ns(client->io), reported_ns = copying_ns;
    for (;;) {
        arena_reset(&dirs->cli.arena);
        if (!dirs_read(dirs, (int32_t)dirs->broker))
            return false;
        struct dirs_progress progress = dirs_progress_of(dirs);
        int64_t now_ns = io_now_ns(client->io);
        if (progress.left == 0)
            return true;
        copying_ns = progress.copying > 0 ? now_ns : copying_ns;
        if (now_ns - copying_ns > client->timeout_ms * NS_PER_MS)
            return cli_error("%d replicas are not being moved. The move was canceled or has failed, or they have "
                             "left the broker; see the log of broker %d.",
                             progress.left, (int)dirs->broker);
        if (now_ns - reported_ns >= DIRS_REPORT_MS * NS_PER_MS) {
            reported_ns = now_ns;
            fprintf(stderr, "%d replicas and %.1f MB are left.\n", progress.left, (double)progress.left_bytes / 1e6);
        }
        client_pause(client, DIRS_PAUSE_MS);
    }
}

static bool dirs_move(struct dirs *dirs)
{
    struct metadata_response metadata;
    if (!dirs_find_brokers(dirs, &metadata))
        return false;
    if (dirs->broker < 0 && metadata.brokers.count != 1)
        return cli_error("The cluster has %d brokers. Select one with --broker.", metadata.brokers.count);
    if (dirs->broker < 0)
        dirs->broker = metadata.brokers.items[0].node_id;
    if (!dirs_read(dirs, (int32_t)dirs->broker) || !dirs_start_move(dirs))
        return false;
    int32_t count = dirs_progress_of(dirs).left;
    if (!dirs->skips_wait && !dirs_await_move(dirs))
        return false;
    cli_report(&dirs->cli,
               CLI_JSON_OBJECT({"broker", cli_json_int((int)dirs->broker)}, {"topic", cli_json_word(dirs->topic)},
                               {"path", cli_json_word(dirs->to)}, {"replicas", cli_json_int(count)},
                               {"done", json_new_bool(!dirs->skips_wait || count == 0)}),
               "%s %d replica%s of %s to %s on broker %d.\n", dirs->skips_wait ? "Moving" : "Moved", count,
               count == 1 ? "" : "s", dirs->topic, dirs->to, (int)dirs->broker);
    return true;
}

static const struct {
    struct cli_subcommand row;
    bool (*run)(struct dirs *dirs);
} dirs_subcommands[] = {
    {{"describe", "[TOPIC]", "Show the log directories of the brokers.", "--broker --partition --partitions",
      .ignored = "--no-wait", .rules = {{RULE_NEEDS, "--partition", "TOPIC"}}},
     dirs_describe},
    {{"move", "TOPIC", "Move a topic's replicas to another directory of their broker, while clients keep working.",
      "--broker --partition --to --no-wait", .ignored = "--partitions", .rules = {{RULE_AT_LEAST_ONE, "--to", NULL}},
      .changes = true},
     dirs_move},
};

int log_dirs_command(int argc, char **argv)
{
    struct dirs dirs = {.broker = -1, .partition = -1};
    const char *broker = NULL, *partition = NULL;
    const struct cli_option options[] = {
        {"--broker", "ID", "Select this broker. A move needs it if the cluster has several.", .texts = &broker},
        {"--partition", "N", "Select only partition N of TOPIC.", .texts = &partition},
        {"--partitions", NULL, "List the replicas of each directory (the default with TOPIC).",
         .flag = &dirs.shows_partitions},
        {"--to", "DIRECTORY", "Move the replicas to this log directory of the broker.", .texts = &dirs.to},
        {"--no-wait", NULL, "Exit when the move has started.", .flag = &dirs.skips_wait},
    };
    struct cli *cli = &dirs.cli;
    *cli = (struct cli){.usage = "ringmain log-dirs SUBCOMMAND [TOPIC] [OPTION]...",
                        .examples = "  ringmain log-dirs describe\n"
                                    "  ringmain log-dirs describe orders --broker 2\n"
                                    "  ringmain log-dirs move orders --partition 3 --broker 2 --to /mnt/nvme1/data\n",
                        CLI_OPTIONS(options),
                        CLI_SUBCOMMANDS(dirs_subcommands)};
    int code = cli_parse(cli, argc, argv);
    if (code >= 0)
        return code;
    dirs.topic = cli->word_count == 2 ? cli->words[1] : NULL;
    dirs.shows_partitions |= dirs.topic != NULL;
    if (!cli_number_in("--broker", broker, 0, INT32_MAX, &dirs.broker) ||
        !cli_number_in("--partition", partition, 0, INT32_MAX, &dirs.partition))
        return CLI_USAGE;
    if (!cli_connect(cli))
        return CLI_FAILED;
    return cli_finish(cli, dirs_subcommands[cli->subcommand].run(&dirs));
}
