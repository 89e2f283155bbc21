#include "net/tools/cli/topic_sizes.h"

#include "core/meta/acl.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/client/probe.h"

enum { SIZES_POLL_MS = 2, SIZES_WAIT_MS = 1000, SIZES_GROWTH_MS = 2000, SIZES_NAMED_TOPICS_MAX = 100 };
enum sizes_round { SIZES_FIRST, SIZES_SECOND, SIZES_ROUND_COUNT };

typedef struct metadata_response_metadata_response_topic sizes_topic;
typedef struct metadata_response_metadata_response_partition sizes_partition;
typedef struct describe_log_dirs_request_describable_log_dir_topic sizes_requested_topic;

/* What one broker has reported of one log. */
struct sizes_log {
    struct slice topic;
    int32_t partition, broker;
    bool is_future; /* the copy of a move to another log directory */
    bool has_counter;
    int64_t size_bytes, produced_bytes, time_ns;
    int64_t produced_rate; /* in the last minute; negative: the broker keeps none */
};

struct sizes_broker {
    const struct client_probe *probe; /* of the running round, until its result is taken */
    bool has_failed;
};

struct sizes_survey {
    struct cli *cli;
    const struct metadata_response *metadata;
    struct describe_log_dirs_request request;
    struct sizes_broker *brokers; /* like those of the metadata */
    struct {
        struct sizes_log *logs; /* sorted by sizes_by_place */
        int32_t count;
    } rounds[SIZES_ROUND_COUNT];
    bool lacks_rate;
};

bool topic_sizes_are_allowed(struct cli *cli)
{
    struct describe_cluster_request request = cli_cluster_request(NULL);
    struct describe_cluster_response response;
    request.include_cluster_authorized_operations = true;
    return client_call(&cli->client, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER, &request, &response, &cli->arena) !=
               ERR_OK ||
           response.cluster_authorized_operations < 0 ||
           (response.cluster_authorized_operations & 1 << ACL_DESCRIBE) != 0;
}

/* ---- reading ----------------------------------------------------------------------------------------------------- */

static int sizes_by_place(const void *a, const void *b)
{
    const struct sizes_log *left = a, *right = b;
    int order = slice_compare(left->topic, right->topic);
    if (order == 0)
        order = (left->partition > right->partition) - (left->partition < right->partition);
    if (order == 0)
        order = (left->broker > right->broker) - (left->broker < right->broker);
    return order != 0 ? order : left->is_future - right->is_future;
}

/* A broker compares each of its logs with each name, so many topics are requested as "all". */
static void sizes_select_topics(struct sizes_survey *survey)
{
    const struct metadata_response *metadata = survey->metadata;
    struct arena *arena = &survey->cli->arena;
    survey->request.topics.count = metadata->topics.count > SIZES_NAMED_TOPICS_MAX ? -1 : 0;
    for (int32_t t = 0; survey->request.topics.count >= 0 && t < metadata->topics.count; t++) {
        const sizes_topic *topic = &metadata->topics.items[t];
        sizes_requested_topic requested = {.topic = topic->name};
        for (int32_t p = 0; p < topic->partitions.count; p++)
            ARRAY_APPEND(arena, requested.partitions.items, requested.partitions.count,
                         &topic->partitions.items[p].partition_index);
        if (requested.partitions.count > 0)
            ARRAY_APPEND(arena, survey->request.topics.items, survey->request.topics.count, &requested);
    }
}

static void sizes_take_topic(struct sizes_survey *survey, enum sizes_round round, struct sizes_log log,
                             const struct describe_log_dirs_response_describe_log_dirs_topic *topic)
{
    log.topic = topic->name;
    for (int32_t p = 0; p < topic->partitions.count; p++) {
        const struct describe_log_dirs_response_describe_log_dirs_partition *reported = &topic->partitions.items[p];
        log.partition = reported->partition_index;
        log.is_future = reported->is_future_key;
        log.size_bytes = reported->partition_size;
        log.produced_bytes = reported->ringmain_bytes_in;
        log.produced_rate = reported->ringmain_segment_count > 0 ? reported->ringmain_bytes_in_rate : -1;
        survey->lacks_rate |= log.produced_rate < 0 && !log.is_future;
        if (log.size_bytes >= 0 && log.produced_bytes >= 0)
            ARRAY_APPEND(&survey->cli->arena, survey->rounds[round].logs, survey->rounds[round].count, &log);
    }
}

static void sizes_take_broker(struct sizes_survey *survey, enum sizes_round round, int32_t index)
{
    struct sizes_broker *broker = &survey->brokers[index];
    const struct client_probe *probe = broker->probe;
    const struct describe_log_dirs_response *response = probe->response;
    struct sizes_log log = {.broker = survey->metadata->brokers.items[index].node_id,
                            .time_ns = io_now_ns(survey->cli->client.io)};
    broker->probe = NULL;
    broker->has_failed = probe->err != ERR_OK || response->error_code != KAFKA_ERROR_NONE;
    if (broker->has_failed) {
        cli_error("Warning: The sizes on broker %d are not counted: %s.%s", log.broker,
                  probe->err != ERR_OK ? client_probe_failure(probe) : kafka_error_name(response->error_code),
                  probe->err == ERR_TIMEOUT ? " Raise --timeout to wait longer." : "");
        return;
    }
    log.has_counter = response->ringmain_has_traffic;
    for (int32_t d = 0; d < response->results.count; d++)
        for (int32_t t = 0; t < response->results.items[d].topics.count; t++)
            sizes_take_topic(survey, round, log, &response->results.items[d].topics.items[t]);
}

/* True: no broker is awaited any longer. */
static bool sizes_take_finished(struct sizes_survey *survey, enum sizes_round round)
{
    bool has_ended = true;
    for (int32_t i = 0; i < survey->metadata->brokers.count; i++) {
        if (survey->brokers[i].probe != NULL && survey->brokers[i].probe->is_done)
            sizes_take_broker(survey, round, i);
        has_ended &= survey->brokers[i].probe == NULL;
    }
    return has_ended;
}

static void sizes_read_round(struct sizes_survey *survey, enum sizes_round round)
{
    struct client *client = &survey->cli->client;
    struct client_probes probes = {.client = client, .arena = &survey->cli->arena};
    int64_t wait_ms = survey->cli->timeout != NULL ? client->timeout_ms : SIZES_WAIT_MS;
    int64_t until_ns = io_now_ns(client->io) + wait_ms * NS_PER_MS;
    for (int32_t i = 0; i < survey->metadata->brokers.count; i++) {
        const struct metadata_response_metadata_response_broker *broker = &survey->metadata->brokers.items[i];
        if (!survey->brokers[i].has_failed)
            survey->brokers[i].probe = client_probes_start_at(&probes, broker->node_id, broker->host, broker->port,
                                                              API_DESCRIBE_LOG_DIRS, &survey->request);
    }
    while (!sizes_take_finished(survey, round) && io_now_ns(client->io) < until_ns)
        client_pause(client, SIZES_POLL_MS);
    client_probes_stop(&probes);
    sizes_take_finished(survey, round);
    ARRAY_SORT(survey->rounds[round].logs, survey->rounds[round].count, sizes_by_place);
}

/* ---- adding up --------------------------------------------------------------------------------------------------- */

static const struct sizes_log *sizes_find(const struct sizes_survey *survey, enum sizes_round round,
                                          const struct sizes_log *place)
{
    size_t count = (size_t)survey->rounds[round].count;
    return count == 0 ? NULL : bsearch(place, survey->rounds[round].logs, count, sizeof *place, sizes_by_place);
}

/* What clients have written to this replica, in bytes per second. Negative: unknown. */
static double sizes_produced_rate(const struct sizes_log *first, const struct sizes_log *second, int32_t leader)
{
    if (first != NULL && first->produced_rate >= 0)
        return (double)first->produced_rate;
    if (first == NULL || second == NULL || second->time_ns <= first->time_ns)
        return -1;
    int64_t bytes = first->has_counter        ? second->produced_bytes - first->produced_bytes
                    : first->broker == leader ? second->size_bytes - first->size_bytes
                                              : 0;
    return (double)bytes * 1e9 / (double)(second->time_ns - first->time_ns);
}

static void sizes_add_partition(const struct sizes_survey *survey, const sizes_partition *partition,
                                struct topic_size *size)
{
    double rate = 0;
    int measured_count = 0;
    for (int32_t r = 0; r < partition->replica_nodes.count; r++) {
        struct sizes_log place = {.topic = size->topic->name,
                                  .partition = partition->partition_index,
                                  .broker = partition->replica_nodes.items[r]};
        const struct sizes_log *first = sizes_find(survey, SIZES_FIRST, &place);
        const struct sizes_log *second = sizes_find(survey, SIZES_SECOND, &place);
        place.is_future = true;
        const struct sizes_log *future = sizes_find(survey, SIZES_FIRST, &place);
        size->bytes.value += first != NULL ? (double)first->size_bytes : 0;
        size->bytes.value += future != NULL ? (double)future->size_bytes : 0;
        size->bytes.is_lower_bound |= first == NULL;
        double produced = sizes_produced_rate(first, second, partition->leader_id);
        rate += produced > 0 ? produced : 0;
        measured_count += produced >= 0;
    }
    size->growth.value += rate * measured_count;
    size->growth.is_lower_bound |= measured_count < partition->replica_nodes.count;
}

static struct topic_size *sizes_add_up(const struct sizes_survey *survey)
{
    const struct metadata_response *metadata = survey->metadata;
    struct topic_size *sizes = ARENA_ARRAY(&survey->cli->arena, struct topic_size, (size_t)metadata->topics.count + 1);
    if (sizes == NULL || survey->cli->arena.failed) {
        cli_out_of_memory();
        return NULL;
    }
    for (int32_t t = 0; t < metadata->topics.count; t++) {
        const sizes_topic *topic = &metadata->topics.items[t];
        bool is_unknown = topic->partitions.count <= 0;
        sizes[t] = (struct topic_size){topic, {0, is_unknown}, {0, is_unknown}};
        for (int32_t p = 0; p < topic->partitions.count; p++)
            sizes_add_partition(survey, &topic->partitions.items[p], &sizes[t]);
    }
    return sizes;
}

static void sizes_read_first(struct sizes_survey *survey)
{
    struct cli *cli = survey->cli;
    survey->brokers = ARENA_ARRAY(&cli->arena, struct sizes_broker, (size_t)survey->metadata->brokers.count + 1);
    survey->request.ringmain_with_traffic = true;
    sizes_select_topics(survey);
    if (cli->arena.failed || survey->request.topics.count == 0)
        return;
    if (topic_sizes_are_allowed(cli))
        sizes_read_round(survey, SIZES_FIRST);
    else
        cli_error("Warning: The sizes of topics are shown only to a user with Describe on the cluster.");
}

struct topic_size *topic_sizes_read(struct cli *cli, const struct metadata_response *metadata)
{
    struct sizes_survey survey = {.cli = cli, .metadata = metadata};
    sizes_read_first(&survey);
    return sizes_add_up(&survey);
}

struct topic_size *topic_sizes_read_with_growth(struct cli *cli, const struct metadata_response *metadata)
{
    struct sizes_survey survey = {.cli = cli, .metadata = metadata};
    sizes_read_first(&survey);
    if (survey.lacks_rate) {
        client_pause(&cli->client, SIZES_GROWTH_MS);
        sizes_read_round(&survey, SIZES_SECOND);
    }
    return sizes_add_up(&survey);
}
