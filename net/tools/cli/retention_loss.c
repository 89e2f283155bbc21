/* Counts the records that a change of settings would delete:
 *
 *   Metadata -> DescribeConfigs of the topics and brokers -> the limits of each partition before and after
 *            -> ListOffsets (start, end, and now minus retention.ms) -> DescribeLogDirs, for retention.bytes
 *            -> where only some records exceed the limits: DescribeLogDirs and ListOffsets (now minus segment.ms)
 */
#include "core/controller/controller.h"
#include "core/tier/catalog/record.h"
#include "io/base/array.h"
#include "io/base/words.h"
#include "net/tools/cli/config_change.h"
#include "net/tools/cli/table.h"
#include "net/tools/cli/topic_sizes.h"
#include "net/client/offsets.h"

#include <stdlib.h>

typedef struct metadata_response_metadata_response_topic loss_topic;
typedef struct describe_configs_request_describe_configs_resource loss_resource;
typedef struct describe_configs_response_describe_configs_resource_result loss_entry;

enum loss_key { LOSS_MS, LOSS_BYTES, LOSS_POLICY, LOSS_KEY_COUNT };
enum loss_offset { LOSS_START, LOSS_END, LOSS_CUTOFF, LOSS_LOCAL_START, LOSS_OFFSET_COUNT };
enum { LOSS_TOPICS_AT_ONCE = 500, LOSS_EARLIEST_LOCAL = -4 };

#define LOSS_TIERED_KEY "remote.storage.enable"

static const char *const loss_topic_keys[] = {"retention.ms",  "retention.bytes", "cleanup.policy",
                                              LOSS_TIERED_KEY, "segment.bytes",   "segment.ms"};
static const char *const loss_broker_keys[] = {"log.retention.ms", "log.retention.bytes", "log.cleanup.policy",
                                               "log.retention.minutes", "log.retention.hours"};

/* By enum config_source, of which the lowest wins. NULL: not set there. */
struct loss_settings {
    const char *values[LOSS_KEY_COUNT][CONFIG_SOURCE_DEFAULT + 1];
};

/* As they take effect. INT64_MAX: no limit. */
struct loss_limits {
    int64_t ms, bytes;
    bool compacts;
};

struct loss_partition {
    struct slice topic;
    int32_t index, leader;
    bool is_tiered, loses_remote, is_led_by_ringmain;
    struct loss_limits limits;          /* only those that the change lowers */
    int64_t offsets[LOSS_OFFSET_COUNT]; /* -1: unknown */
    int64_t size_bytes;                 /* on the leader's disk; -1: unknown */
    int32_t segment_count;              /* likewise; 0: unknown */
    int64_t segment_bytes, segment_ms;  /* before the change; -1: unknown */
};

struct loss_survey {
    struct cli *cli;
    const struct config_change *changes; /* one, or those of several topics in the order of their names */
    int change_count;
    const struct config_change *change; /* the one for the topic that is being added; at first changes[0] */
    struct metadata_response metadata;
    struct loss_settings *defaults;    /* of each broker of the metadata; NULL: the change does not depend on them */
    struct loss_partition *partitions; /* those that would retain less */
    int32_t partition_count;
    struct retention_loss loss;
};

/* Always false. */
static bool loss_give_up(struct loss_survey *survey, const char *why)
{
    survey->loss.is_lowered = true;
    if (survey->loss.unknown == NULL)
        survey->loss.unknown = arena_printf(&survey->cli->arena, "%s", why);
    if (survey->loss.unknown == NULL)
        survey->loss.unknown = "Out of memory.";
    return false;
}

static bool loss_call(struct loss_survey *survey, int32_t node, int16_t api_key, const void *request, void *response)
{
    struct cli *cli = survey->cli;
    return client_call(&cli->client, node, api_key, request, response, &cli->arena) == ERR_OK ||
           loss_give_up(survey, cli->client.why);
}

/* ---- settings ---------------------------------------------------------------------------------------------------- */

/* Whether the change names the key. *value becomes NULL if it is deleted. */
static bool loss_names_key(const struct config_change *change, const char *name, const char **value)
{
    size_t length = strlen(name);
    for (int i = 0; i < change->set_count; i++)
        if (strncmp(change->sets[i], name, length) == 0 && change->sets[i][length] == '=') {
            *value = change->sets[i] + length + 1;
            return true;
        }
    for (int i = 0; i < change->delete_count; i++)
        if (strcmp(change->deletes[i], name) == 0) {
            *value = NULL;
            return true;
        }
    return false;
}

static bool loss_is_changed(const struct config_change *change, enum loss_key key, const char **value)
{
    return loss_names_key(change, change->type == CONFIG_RESOURCE_TOPIC ? loss_topic_keys[key] : loss_broker_keys[key],
                          value);
}

/* That deletes the remote segments, or is refused. */
static bool loss_ends_tiering(const struct config_change *change)
{
    const char *value;
    return change->type == CONFIG_RESOURCE_TOPIC && loss_names_key(change, LOSS_TIERED_KEY, &value) &&
           (value == NULL || !words_equal(slice_trim(slice_from_string(value)), "true"));
}

bool retention_loss_is_possible(const struct config_change *change)
{
    const char *value;
    for (enum loss_key key = 0; key < LOSS_KEY_COUNT && change->type != CONFIG_RESOURCE_GROUP; key++)
        if (loss_is_changed(change, key, &value))
            return true;
    return loss_ends_tiering(change);
}

static bool loss_needs_defaults(const struct config_change *change)
{
    const char *value;
    for (enum loss_key key = 0; key < LOSS_KEY_COUNT; key++)
        if (loss_is_changed(change, key, &value) && value == NULL)
            return true;
    return change->type == CONFIG_RESOURCE_BROKER;
}

static void loss_apply_change(const struct config_change *change, int32_t broker, struct loss_settings *settings)
{
    enum config_source source = change->type == CONFIG_RESOURCE_TOPIC ? CONFIG_SOURCE_TOPIC
                                : change->name[0] == '\0'             ? CONFIG_SOURCE_DYNAMIC_DEFAULT
                                                                      : CONFIG_SOURCE_DYNAMIC_BROKER;
    if (source == CONFIG_SOURCE_DYNAMIC_BROKER && strtol(change->name, NULL, 10) != broker)
        return;
    for (enum loss_key key = 0; key < LOSS_KEY_COUNT; key++)
        (void)loss_is_changed(change, key, &settings->values[key][source]);
}

static struct loss_limits loss_limits_of(const struct loss_settings *settings)
{
    const char *values[LOSS_KEY_COUNT] = {"-1", "-1", "delete"};
    for (enum loss_key key = 0; key < LOSS_KEY_COUNT; key++)
        for (int source = CONFIG_SOURCE_DEFAULT; source >= CONFIG_SOURCE_TOPIC; source--)
            values[key] = settings->values[key][source] != NULL ? settings->values[key][source] : values[key];
    bool deletes = strstr(values[LOSS_POLICY], "delete") != NULL;
    int64_t ms = strtoll(values[LOSS_MS], NULL, 10), bytes = strtoll(values[LOSS_BYTES], NULL, 10);
    return (struct loss_limits){.ms = deletes && ms >= 0 ? ms : INT64_MAX,
                                .bytes = deletes && bytes >= 0 ? bytes : INT64_MAX,
                                .compacts = strstr(values[LOSS_POLICY], "compact") != NULL};
}

static const loss_entry *loss_find_entry(const cli_configs *described, const char *name)
{
    for (int32_t i = 0; i < described->configs.count; i++)
        if (slice_equal_string(described->configs.items[i].name, name) &&
            !slice_is_null(described->configs.items[i].value))
            return &described->configs.items[i];
    return NULL;
}

static const char *loss_text(struct loss_survey *survey, struct slice value)
{
    return arena_string(&survey->cli->arena, value.data, value.length);
}

static int64_t loss_number(struct loss_survey *survey, const cli_configs *described, const char *name)
{
    const loss_entry *entry = loss_find_entry(described, name);
    const char *text = entry == NULL ? NULL : loss_text(survey, entry->value);
    return text == NULL ? -1 : strtoll(text, NULL, 10);
}

static bool loss_describe(struct loss_survey *survey, int32_t node, loss_resource *resources, int32_t count,
                          struct describe_configs_response *response)
{
    bool of_topics = resources->resource_type == CONFIG_RESOURCE_TOPIC;
    int32_t key_count = of_topics ? COUNT_OF(loss_topic_keys) : COUNT_OF(loss_broker_keys);
    struct slice keys[COUNT_OF(loss_topic_keys) + COUNT_OF(loss_broker_keys)];
    for (int32_t i = 0; i < key_count; i++)
        keys[i] = slice_from_string(of_topics ? loss_topic_keys[i] : loss_broker_keys[i]);
    for (int32_t i = 0; i < count; i++) {
        resources[i].configuration_keys.items = keys;
        resources[i].configuration_keys.count = key_count;
    }
    const struct describe_configs_request request = {.resources = {resources, count}, .include_synonyms = !of_topics};
    return loss_call(survey, node, API_DESCRIBE_CONFIGS, &request, response) &&
           (response->results.count == count || loss_give_up(survey, "A DescribeConfigs response is incomplete."));
}

static bool loss_is_described(struct loss_survey *survey, const cli_configs *described)
{
    char why[WHY_SIZE];
    why_set(why, "The configuration of %s %.*s cannot be read: %s.",
            described->resource_type == CONFIG_RESOURCE_TOPIC ? "topic" : "broker", SLICE_ARG(described->resource_name),
            kafka_error_name(described->error_code));
    return described->error_code == KAFKA_ERROR_NONE || loss_give_up(survey, why);
}

static bool loss_read_broker(struct loss_survey *survey, int32_t node, struct loss_settings *defaults)
{
    char name[12];
    snprintf(name, sizeof name, "%d", node);
    loss_resource resource = {.resource_type = CONFIG_RESOURCE_BROKER, .resource_name = slice_from_string(name)};
    struct describe_configs_response response;
    if (!loss_describe(survey, node, &resource, 1, &response) || !loss_is_described(survey, response.results.items))
        return false;
    for (enum loss_key key = 0; key < LOSS_KEY_COUNT; key++) {
        const loss_entry *entry = loss_find_entry(response.results.items, loss_broker_keys[key]);
        for (int32_t i = 0; entry != NULL && i < entry->synonyms.count; i++) {
            const struct describe_configs_response_describe_configs_synonym *layer = &entry->synonyms.items[i];
            if (slice_equal(layer->name, entry->name) && !slice_is_null(layer->value) &&
                layer->source > CONFIG_SOURCE_TOPIC && layer->source <= CONFIG_SOURCE_DEFAULT)
                defaults->values[key][layer->source] = loss_text(survey, layer->value);
        }
    }
    const loss_entry *minutes = loss_find_entry(response.results.items, "log.retention.minutes");
    const loss_entry *entry =
        minutes != NULL ? minutes : loss_find_entry(response.results.items, "log.retention.hours");
    const char *count = entry == NULL ? NULL : loss_text(survey, entry->value);
    if (count != NULL)
        defaults->values[LOSS_MS][CONFIG_SOURCE_DEFAULT] =
            arena_printf(&survey->cli->arena, "%lld",
                         (long long)(int32_t)strtol(count, NULL, 10) * (minutes != NULL ? 60000 : 3600000));
    return true;
}

static bool loss_read_brokers(struct loss_survey *survey)
{
    const struct metadata_response *metadata = &survey->metadata;
    survey->defaults = ARENA_ARRAY(&survey->cli->arena, struct loss_settings, (size_t)metadata->brokers.count + 1);
    bool ok = survey->defaults != NULL;
    for (int32_t i = 0; ok && i < metadata->brokers.count; i++)
        ok = loss_read_broker(survey, metadata->brokers.items[i].node_id, &survey->defaults[i]);
    return ok;
}

/* ---- partitions -------------------------------------------------------------------------------------------------- */

/* Each replica applies its own broker's defaults, and may become the leader. */
static void loss_compare_replica(const struct loss_survey *survey, const struct loss_settings *of_topic, int32_t broker,
                                 struct loss_limits *lowered)
{
    struct loss_settings settings = *of_topic;
    for (int32_t b = 0; survey->defaults != NULL && b < survey->metadata.brokers.count; b++) {
        if (survey->metadata.brokers.items[b].node_id != broker)
            continue;
        settings = survey->defaults[b];
        for (enum loss_key key = 0; key < LOSS_KEY_COUNT; key++)
            settings.values[key][CONFIG_SOURCE_TOPIC] = of_topic->values[key][CONFIG_SOURCE_TOPIC];
    }
    struct loss_limits before = loss_limits_of(&settings);
    loss_apply_change(survey->change, broker, &settings);
    struct loss_limits after = loss_limits_of(&settings);
    lowered->ms = after.ms < before.ms && after.ms < lowered->ms ? after.ms : lowered->ms;
    lowered->bytes = after.bytes < before.bytes && after.bytes < lowered->bytes ? after.bytes : lowered->bytes;
    lowered->compacts |= after.compacts && !before.compacts;
}

static void loss_add_topic(struct loss_survey *survey, const loss_topic *topic, const cli_configs *described)
{
    struct loss_settings settings = {0};
    for (enum loss_key key = 0; key < LOSS_KEY_COUNT; key++) {
        const loss_entry *entry = loss_find_entry(described, loss_topic_keys[key]);
        bool is_own = entry != NULL && entry->config_source == CONFIG_SOURCE_TOPIC;
        if (entry != NULL)
            settings.values[key][is_own ? CONFIG_SOURCE_TOPIC : CONFIG_SOURCE_DEFAULT] =
                loss_text(survey, entry->value);
    }
    const loss_entry *tiered = loss_find_entry(described, LOSS_TIERED_KEY);
    int64_t segment_bytes = loss_number(survey, described, "segment.bytes");
    int64_t segment_ms = loss_number(survey, described, "segment.ms");
    int32_t first = survey->partition_count;
    for (int32_t p = 0; p < topic->partitions.count; p++) {
        const struct metadata_response_metadata_response_partition *state = &topic->partitions.items[p];
        struct loss_partition partition = {.topic = topic->name,
                                           .index = state->partition_index,
                                           .leader = state->leader_id,
                                           .is_tiered = tiered != NULL && slice_equal_string(tiered->value, "true"),
                                           .limits = {.ms = INT64_MAX, .bytes = INT64_MAX},
                                           .offsets = {-1, -1, -1, -1},
                                           .size_bytes = -1,
                                           .segment_bytes = segment_bytes,
                                           .segment_ms = segment_ms};
        for (int32_t r = 0; r < state->replica_nodes.count; r++)
            loss_compare_replica(survey, &settings, state->replica_nodes.items[r], &partition.limits);
        partition.loses_remote = partition.is_tiered && loss_ends_tiering(survey->change);
        survey->loss.ends_tiering |= partition.loses_remote;
        if (partition.limits.ms < INT64_MAX || partition.limits.bytes < INT64_MAX || partition.limits.compacts ||
            partition.loses_remote)
            ARRAY_APPEND(&survey->cli->arena, survey->partitions, survey->partition_count, &partition);
    }
    survey->loss.topic_count += survey->partition_count > first;
}

/* The brokers' defaults do not apply to these. */
static bool loss_is_exempt(const struct loss_survey *survey, struct slice topic)
{
    return survey->change->type == CONFIG_RESOURCE_BROKER &&
           (slice_equal_string(topic, CATALOG_TOPIC) || slice_equal_string(topic, CONTROLLER_SHARE_TOPIC));
}

static int loss_by_name(const void *name, const void *change)
{
    return slice_compare(*(const struct slice *)name, slice_from_string(((const struct config_change *)change)->name));
}

static bool loss_select_change(struct loss_survey *survey, struct slice topic)
{
    const struct config_change *change =
        survey->change_count == 1
            ? survey->changes
            : bsearch(&topic, survey->changes, (size_t)survey->change_count, sizeof *change, loss_by_name);
    survey->change = change != NULL ? change : survey->change;
    return change != NULL;
}

static bool loss_read_topics(struct loss_survey *survey)
{
    loss_resource resources[LOSS_TOPICS_AT_ONCE];
    for (int32_t first = 0; first < survey->metadata.topics.count; first += LOSS_TOPICS_AT_ONCE) {
        const loss_topic *topics = &survey->metadata.topics.items[first];
        int32_t count = (int32_t)MIN((size_t)(survey->metadata.topics.count - first), LOSS_TOPICS_AT_ONCE);
        struct describe_configs_response response;
        for (int32_t i = 0; i < count; i++)
            resources[i] = (loss_resource){.resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = topics[i].name};
        if (!loss_describe(survey, CLIENT_ANY_BROKER, resources, count, &response))
            return false;
        for (int32_t k = 0; k < count; k++) /* Kafka moves the resources that are not authorized to the end */
            for (int32_t i = 0; i < count; i++)
                if (slice_equal(topics[i].name, response.results.items[k].resource_name) &&
                    loss_select_change(survey, topics[i].name) && !loss_is_exempt(survey, topics[i].name) &&
                    loss_is_described(survey, &response.results.items[k]))
                    loss_add_topic(survey, &topics[i], &response.results.items[k]);
    }
    return true;
}

/* ---- offsets and sizes ------------------------------------------------------------------------------------------- */

static bool loss_needs_offset(const struct loss_partition *partition, enum loss_offset which)
{
    if (which == LOSS_LOCAL_START)
        return partition->leader >= 0 && partition->is_tiered &&
               (partition->limits.bytes < INT64_MAX || partition->loses_remote);
    return partition->leader >= 0 && (which != LOSS_CUTOFF || partition->limits.ms < INT64_MAX);
}

static void loss_read_offsets(struct loss_survey *survey, enum loss_offset which, struct offsets_item *items)
{
    static const int64_t timestamps[] = {
        [LOSS_START] = OFFSETS_EARLIEST, [LOSS_END] = OFFSETS_LATEST, [LOSS_LOCAL_START] = LOSS_EARLIEST_LOCAL};
    struct client *client = &survey->cli->client;
    struct offsets_query query = {.items = items};
    int64_t now_ms = io_wall_ms(client->io);
    for (int32_t i = 0; i < survey->partition_count; i++) {
        const struct loss_partition *partition = &survey->partitions[i];
        int64_t cutoff_ms = partition->limits.ms < now_ms ? now_ms - partition->limits.ms : 0;
        if (loss_needs_offset(partition, which))
            items[query.count++] =
                (struct offsets_item){.topic = partition->topic,
                                      .partition = partition->index,
                                      .timestamp = which == LOSS_CUTOFF ? cutoff_ms : timestamps[which],
                                      .error = KAFKA_ERROR_LEADER_NOT_AVAILABLE};
    }
    if (!offsets_wait(&query, client))
        loss_give_up(survey, client->why);
    for (int32_t i = 0; i < survey->partition_count; i++) {
        struct loss_partition *partition = &survey->partitions[i];
        const struct offsets_item *item = loss_needs_offset(partition, which) ? items++ : NULL;
        if (item != NULL && item->error == KAFKA_ERROR_NONE) /* without an offset, all records are older */
            partition->offsets[which] = item->offset >= 0 ? item->offset : partition->offsets[LOSS_END];
    }
}

static int loss_by_place(const void *a, const void *b)
{
    const struct loss_partition *left = a, *right = b;
    int order = slice_compare(left->topic, right->topic);
    return order != 0 ? order : (left->index > right->index) - (left->index < right->index);
}

static void loss_take_sizes(struct loss_survey *survey, int32_t node, const struct describe_log_dirs_response *response,
                            const struct describe_log_dirs_response_describe_log_dirs_topic *topic)
{
    for (int32_t p = 0; p < topic->partitions.count; p++) {
        const struct describe_log_dirs_response_describe_log_dirs_partition *log = &topic->partitions.items[p];
        const struct loss_partition wanted = {.topic = topic->name, .index = log->partition_index};
        struct loss_partition *partition =
            bsearch(&wanted, survey->partitions, (size_t)survey->partition_count, sizeof wanted, loss_by_place);
        if (partition != NULL && partition->leader == node && !log->is_future_key) {
            partition->size_bytes = log->partition_size;
            partition->segment_count = log->ringmain_segment_count;
            partition->is_led_by_ringmain = response->ringmain_has_traffic;
        }
    }
}

static bool loss_read_sizes_at(struct loss_survey *survey, int32_t node)
{
    const struct describe_log_dirs_request request = {.topics.count = -1, .ringmain_with_traffic = true};
    struct describe_log_dirs_response response;
    struct cli *cli = survey->cli;
    if (client_call(&cli->client, node, API_DESCRIBE_LOG_DIRS, &request, &response, &cli->arena) != ERR_OK)
        return false;
    for (int32_t d = 0; d < response.results.count; d++)
        for (int32_t t = 0; t < response.results.items[d].topics.count; t++)
            loss_take_sizes(survey, node, &response, &response.results.items[d].topics.items[t]);
    return true;
}

/* node negative: any. */
static bool loss_leads_any(const struct loss_survey *survey, int32_t node,
                           bool (*is_wanted)(const struct loss_partition *partition))
{
    for (int32_t i = 0; i < survey->partition_count; i++)
        if ((node < 0 || survey->partitions[i].leader == node) && is_wanted(&survey->partitions[i]))
            return true;
    return false;
}

static bool loss_limits_bytes(const struct loss_partition *partition)
{
    return partition->limits.bytes < INT64_MAX;
}

static void loss_read_sizes(struct loss_survey *survey, int32_t node)
{
    if (loss_leads_any(survey, node, loss_limits_bytes) && !loss_read_sizes_at(survey, node))
        loss_give_up(survey, survey->cli->client.why);
}

/* ---- partitions with one segment --------------------------------------------------------------------------------- */

/* Retention deletes the active segment only if all of its records exceed a limit (log_apply_retention). */
static bool loss_exceeds_in_part(const struct loss_partition *partition)
{
    int64_t start = partition->offsets[LOSS_START], end = partition->offsets[LOSS_END];
    int64_t by_time = partition->limits.ms == INT64_MAX ? start : partition->offsets[LOSS_CUTOFF];
    if (partition->is_tiered || start < 0 || by_time < 0 || by_time >= end || partition->limits.bytes == 0)
        return false;
    return by_time > start || partition->size_bytes > partition->limits.bytes;
}

static bool loss_lacks_size(const struct loss_partition *partition)
{
    return loss_exceeds_in_part(partition) && !loss_limits_bytes(partition);
}

static bool loss_fits_in_segment(const struct loss_partition *partition)
{
    return loss_exceeds_in_part(partition) && partition->segment_count == 0 && partition->size_bytes > 0 &&
           partition->size_bytes <= partition->segment_bytes && partition->segment_ms > 0;
}

static void loss_add_unfreed(struct retention_unfreed *unfreed, const struct loss_partition *partition)
{
    unfreed->count++;
    unfreed->is_on_kafka |= !partition->is_led_by_ringmain;
    unfreed->bytes += partition->size_bytes;
    if (partition->size_bytes <= unfreed->largest_bytes)
        return;
    unfreed->topic = partition->topic;
    unfreed->partition = partition->index;
    unfreed->largest_bytes = partition->size_bytes;
}

/* Only Ringmain reports the number of segments. Elsewhere a partition is taken to have one if it is not larger than
 * segment.bytes and its first record is not older than segment.ms. A failure leaves the counts of records complete. */
static void loss_find_unfreed(struct loss_survey *survey, struct offsets_item *items)
{
    struct retention_unfreed *unfreed = &survey->loss.unfreed;
    const struct metadata_response *metadata = &survey->metadata;
    struct offsets_query query = {.items = items};
    int64_t now_ms = io_wall_ms(survey->cli->client.io);
    int32_t empty_count = 0;
    bool reads_sizes = loss_leads_any(survey, -1, loss_lacks_size) && topic_sizes_are_allowed(survey->cli);
    for (int32_t i = 0; reads_sizes && i < metadata->brokers.count; i++)
        if (loss_leads_any(survey, metadata->brokers.items[i].node_id, loss_lacks_size))
            (void)loss_read_sizes_at(survey, metadata->brokers.items[i].node_id);
    for (int32_t i = 0; i < survey->partition_count; i++) {
        const struct loss_partition *partition = &survey->partitions[i];
        const int64_t *offsets = partition->offsets;
        empty_count += offsets[LOSS_START] >= 0 && offsets[LOSS_START] == offsets[LOSS_END];
        if (partition->segment_count == 1 && loss_exceeds_in_part(partition))
            loss_add_unfreed(unfreed, partition);
        if (loss_fits_in_segment(partition))
            items[query.count++] = (struct offsets_item){.topic = partition->topic,
                                                         .partition = partition->index,
                                                         .timestamp = MAX(now_ms - partition->segment_ms, 0),
                                                         .error = KAFKA_ERROR_LEADER_NOT_AVAILABLE};
    }
    bool has_offsets = query.count > 0 && offsets_wait(&query, &survey->cli->client);
    for (int32_t i = 0; has_offsets && i < survey->partition_count; i++) {
        const struct loss_partition *partition = &survey->partitions[i];
        const struct offsets_item *item = loss_fits_in_segment(partition) ? items++ : NULL;
        if (item != NULL && item->error == KAFKA_ERROR_NONE && item->offset >= 0 &&
            item->offset <= partition->offsets[LOSS_START])
            loss_add_unfreed(unfreed, partition);
    }
    unfreed->is_whole_topic =
        metadata->topics.count == 1 && unfreed->count + empty_count == metadata->topics.items[0].partitions.count;
}

/* Apache Kafka keeps the active segment after DeleteRecords, but not when retention has passed all of it. */
static void loss_print_remedy(const struct retention_unfreed *unfreed)
{
    char amount[CLI_CELL_SIZE];
    if (unfreed->is_on_kafka) {
        cli_error("`ringmain topic alter %.*s --config retention.bytes=0` deletes all records of the topic at the next "
                  "retention check. Raise the limit again afterwards, or new records are deleted as well.",
                  SLICE_ARG(unfreed->topic));
        return;
    }
    bool is_whole = unfreed->is_whole_topic;
    const char *part = unfreed->count == 1 ? "that partition" : "the largest of them";
    cli_error("`ringmain topic delete-records %.*s%s --all` deletes all records of %s. That frees %sB in each replica "
              "after the next retention check, or within seconds if the disk is full.",
              SLICE_ARG(unfreed->topic), is_whole ? "" : CLI_CELL(" --partition %d", unfreed->partition),
              is_whole ? "the topic" : part,
              cli_table_amount(amount, (double)(is_whole ? unfreed->bytes : unfreed->largest_bytes), " "));
}

static void loss_print_unfreed(const struct retention_unfreed *unfreed)
{
    cli_error("Warning: This frees no space for now in %s to have only one segment. Retention deletes a segment only "
              "when all of its records exceed the limit.",
              unfreed->count == 1 ? CLI_CELL("%.*s-%d, which appears", SLICE_ARG(unfreed->topic), unfreed->partition)
                                  : CLI_CELL("%d partitions, which appear", unfreed->count));
    loss_print_remedy(unfreed);
}

/* ---- the counts -------------------------------------------------------------------------------------------------- */

/* The oldest offset that retention.bytes keeps, if all records have the size of the local ones. -1: unknown. */
static int64_t loss_start_by_size(const struct loss_partition *partition)
{
    const int64_t *offsets = partition->offsets;
    int64_t local_start = offsets[partition->is_tiered ? LOSS_LOCAL_START : LOSS_START];
    if (partition->limits.bytes == INT64_MAX || offsets[LOSS_START] >= offsets[LOSS_END])
        return 0;
    if (partition->size_bytes <= 0 || local_start < 0 || local_start >= offsets[LOSS_END])
        return -1;
    double kept =
        (double)(offsets[LOSS_END] - local_start) * (double)partition->limits.bytes / (double)partition->size_bytes;
    return kept >= (double)offsets[LOSS_END] ? 0 : offsets[LOSS_END] - (int64_t)kept;
}

static void loss_count_partition(struct loss_survey *survey, const struct loss_partition *partition)
{
    int64_t start = partition->offsets[LOSS_START], end = partition->offsets[LOSS_END];
    int64_t by_time = partition->limits.ms == INT64_MAX ? 0 : partition->offsets[LOSS_CUTOFF];
    int64_t by_size = start < 0 || end < 0 ? -1 : loss_start_by_size(partition);
    int64_t by_tier = partition->loses_remote ? partition->offsets[LOSS_LOCAL_START] : 0;
    if (start < 0 || end < 0 || by_time < 0 || by_size < 0 || by_tier < 0) {
        char why[WHY_SIZE];
        bool is_remote = partition->is_tiered && start >= 0 && end >= 0 && by_time >= 0 &&
                         partition->offsets[LOSS_LOCAL_START] >= end;
        why_set(why, "Partition %.*s-%d %s.", SLICE_ARG(partition->topic), partition->index,
                is_remote ? "has only remote records, whose size is not known here"
                          : "has no leader, or its offsets or size cannot be read");
        loss_give_up(survey, why);
        return;
    }
    end = MAX(end, start);
    int64_t kept_from = MAX(by_time, by_size);
    kept_from = MAX(kept_from, by_tier);
    kept_from = kept_from < start ? start : kept_from > end ? end : kept_from;
    survey->loss.is_estimated |= by_size > by_time && by_size > by_tier && by_size > start;
    survey->loss.total_count += end - start;
    survey->loss.deleted_count += kept_from - start;
    survey->loss.compacted_count += partition->limits.compacts ? end - kept_from : 0;
}

/* Unlike Metadata, this includes the topics that the user may not describe. 0: the broker does not list them. */
static int32_t loss_count_all_topics(struct loss_survey *survey)
{
    enum { FIRST_WITH_TOPICS = 1 };
    int8_t type = CONFIG_RESOURCE_TOPIC;
    const struct list_config_resources_request request = {.resource_types = {&type, 1}};
    struct list_config_resources_response response;
    if (client_version(&survey->cli->client, CLIENT_ANY_BROKER, API_LIST_CONFIG_RESOURCES) < FIRST_WITH_TOPICS ||
        !loss_call(survey, CLIENT_ANY_BROKER, API_LIST_CONFIG_RESOURCES, &request, &response))
        return 0;
    return response.config_resources.count;
}

static void loss_survey_run(struct loss_survey *survey)
{
    struct cli *cli = survey->cli;
    struct slice *names = ARENA_ARRAY(&cli->arena, struct slice, (size_t)survey->change_count);
    int count = survey->change->type == CONFIG_RESOURCE_TOPIC ? survey->change_count : -1;
    bool needs_defaults = false;
    if (names == NULL)
        return;
    for (int i = 0; i < survey->change_count; i++) {
        names[i] = slice_from_string(survey->changes[i].name);
        needs_defaults |= loss_needs_defaults(&survey->changes[i]);
    }
    if (client_metadata(&cli->client, names, count, false, &survey->metadata, &cli->arena) != ERR_OK) {
        loss_give_up(survey, cli->client.why);
        return;
    }
    if (survey->metadata.topics.count == 1 &&
        survey->metadata.topics.items[0].error_code == KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED) {
        loss_give_up(survey, "The count needs Describe on the topic.");
        return;
    }
    if (count < 0 && loss_count_all_topics(survey) > survey->metadata.topics.count)
        loss_give_up(survey, "You may not describe all topics, or one has just been created.");
    if ((needs_defaults && !loss_read_brokers(survey)) || !loss_read_topics(survey) || survey->partition_count == 0)
        return;
    survey->loss.is_lowered = true;
    ARRAY_SORT(survey->partitions, survey->partition_count, loss_by_place);
    struct offsets_item *items = ARENA_ARRAY(&cli->arena, struct offsets_item, (size_t)survey->partition_count);
    for (enum loss_offset which = 0; items != NULL && which < LOSS_OFFSET_COUNT; which++)
        loss_read_offsets(survey, which, items);
    for (int32_t i = 0; i < survey->metadata.brokers.count; i++)
        loss_read_sizes(survey, survey->metadata.brokers.items[i].node_id);
    for (int32_t i = 0; i < survey->partition_count; i++)
        loss_count_partition(survey, &survey->partitions[i]);
    if (items != NULL)
        loss_find_unfreed(survey, items);
}

struct retention_loss retention_loss_count(struct cli *cli, const struct config_change *changes, int count)
{
    struct loss_survey survey = {.cli = cli, .changes = changes, .change_count = count, .change = changes};
    int timeout_ms = cli->client.timeout_ms;
    cli->client.timeout_ms = cli_status_timeout_ms(cli);
    loss_survey_run(&survey);
    cli->client.timeout_ms = timeout_ms;
    if (cli->arena.failed)
        loss_give_up(&survey, "Out of memory.");
    return survey.loss;
}

void retention_loss_print(const struct retention_loss *loss)
{
    const char *plural = loss->topic_count == 1 ? "" : "s";
    if (loss->deleted_count > 0 || (loss->unknown == NULL && loss->compacted_count == 0))
        cli_error("%s would delete %s%lld of %lld records in %d topic%s%s.",
                  loss->ends_tiering ? "Turning tiered storage off" : "The lower retention",
                  loss->deleted_count > 0 ? "up to " : "", (long long)loss->deleted_count, (long long)loss->total_count,
                  loss->topic_count, plural, loss->is_estimated ? ", estimated from their average size" : "");
    if (loss->compacted_count > 0)
        cli_error("Compaction would keep only the latest record of each key among %lld records.",
                  (long long)loss->compacted_count);
    if (loss->unknown != NULL)
        cli_error("Warning: the change may delete records that could not be counted. %s", loss->unknown);
    if (loss->unfreed.count > 0)
        loss_print_unfreed(&loss->unfreed);
}
