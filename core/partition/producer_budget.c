#include "core/partition/producer_budget.h"

#include "core/partition/internal.h"
#include "core/producers/producer_trim.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"

#include <stdio.h>

enum {
    BUDGET_BYTES_PER_ID = 768, /* of the data shards' three quarters of the memory; an id takes about 230 */
    BUDGET_FEW_IDS = 16,       /* a partition with no more neither refuses nor forgets any */
};

#define BUDGET_PARTITION_OF(link) CONTAINER_OF(link, struct partition, _producer_budget.link)

static int64_t producer_budget_limit(const struct partition_context *context)
{
    int64_t limit = context->config->ringmain_producer_ids_max;
    return limit > 0 ? limit : (int64_t)(context->mem->limit / BUDGET_BYTES_PER_ID);
}

static int64_t producer_budget_share(const struct partition_context *context)
{
    return producer_budget_limit(context) / context->data_shards;
}

/* ---- counting and forgetting ------------------------------------------------------------------------------------- */

static void producer_budget_count(struct partition_context *context)
{
    struct producer_budget *budget = &context->producer_budget;
    int64_t count = 0;
    budget->led_count = 0;
    LIST_EACH_ENTRY (struct partition, partition, &budget->partitions, _producer_budget.link) {
        count += (int64_t)producer_state_count(&partition->producers);
        budget->led_count += partition->leads ? (int64_t)producer_state_count(&partition->producers) : 0;
    }
    int64_t change = count - budget->count;
    budget->node_count =
        atomic_fetch_add_explicit(&context->limits->producer_ids, change, memory_order_relaxed) + change;
    budget->count = count;
    budget->added_count = 0;
}

static void producer_budget_count_minutes(struct partition_context *context)
{
    struct producer_budget *budget = &context->producer_budget;
    if (io_now_ns(context->io) - budget->minute_ns < 60 * NS_PER_SECOND)
        return;
    budget->minute_ns = io_now_ns(context->io);
    budget->trimmed_count = 0;
    LIST_EACH (link, &budget->partitions)
        BUDGET_PARTITION_OF(link)->producers.minute++;
}

/* Returns how many ids a trim has forgotten. */
static int64_t producer_budget_count_forgotten(struct partition_context *context)
{
    int64_t before = context->producer_budget.count;
    producer_budget_count(context);
    int64_t forgotten = before - context->producer_budget.count;
    metrics_add(context->metrics, METRIC_PRODUCER_IDS_FORGOTTEN, (uint64_t)forgotten);
    return forgotten;
}

/* The highest level for which the partitions' ids above it add up to `excess`. */
static size_t producer_budget_level(struct producer_budget *budget, size_t excess)
{
    size_t low = BUDGET_FEW_IDS, high = (size_t)budget->count;
    while (low < high) {
        size_t level = (low + high + 1) / 2, above = 0;
        LIST_EACH (link, &budget->partitions)
            above += MAX(BUDGET_PARTITION_OF(link)->producers.entries.count, level) - level;
        if (above >= excess)
            low = level;
        else
            high = level - 1;
    }
    return low;
}

/* The records' timestamps count only in the largest partitions, so that a flood does not affect other topics. */
static void producer_budget_forget_idle(struct partition_context *context)
{
    struct producer_budget *budget = &context->producer_budget;
    int64_t excess = budget->count - producer_budget_share(context);
    size_t level = excess > 0 ? producer_budget_level(budget, (size_t)excess) : SIZE_MAX;
    LIST_EACH_ENTRY (struct partition, partition, &budget->partitions, _producer_budget.link)
        if (producer_state_count(&partition->producers) > BUDGET_FEW_IDS)
            producer_state_trim_idle(&partition->producers,
                                     partition->producers.entries.count > level ? io_wall_ms(context->io) : 0,
                                     partition_unwritten_offset(partition));
    int64_t forgotten = producer_budget_count_forgotten(context);
    if (forgotten > 0)
        DIAG(context->io, DIAG_INFO, "forgetting idle producer ids because the broker holds too many",
             "setting=" PRODUCER_BUDGET_SETTING " value=%lld forgotten=%lld", (long long)producer_budget_limit(context),
             (long long)forgotten);
}

/* Each shard that is above twice its share goes down to that, and by an eighth more. */
static void producer_budget_forget_oldest(struct partition_context *context)
{
    struct producer_budget *budget = &context->producer_budget;
    int64_t excess = MIN(budget->node_count / 2 - producer_budget_limit(context),
                         budget->count / 2 - producer_budget_share(context));
    if (excess <= 0)
        return;
    size_t level = producer_budget_level(budget, (size_t)(2 * excess + (budget->count - 2 * excess) / 8));
    LIST_EACH_ENTRY (struct partition, partition, &budget->partitions, _producer_budget.link)
        if (partition->producers.entries.count > level)
            producer_state_trim_oldest(&partition->producers, partition->producers.entries.count - level,
                                       partition_unwritten_offset(partition));
    int64_t forgotten = producer_budget_count_forgotten(context);
    if (forgotten > 0)
        DIAG(context->io, DIAG_WARN, "forgetting recent producer ids because the broker holds twice its limit",
             "setting=" PRODUCER_BUDGET_SETTING " value=%lld forgotten=%lld", (long long)producer_budget_limit(context),
             (long long)forgotten);
}

/* A trim visits all of the shard's ids, so within a minute it is repeated only when they have grown by a sixteenth. */
void producer_budget_enforce(struct partition_context *context)
{
    struct producer_budget *budget = &context->producer_budget;
    producer_budget_count_minutes(context);
    producer_budget_count(context);
    if (budget->node_count <= producer_budget_limit(context) ||
        budget->count <= budget->trimmed_count + budget->trimmed_count / 16)
        return;
    producer_budget_forget_idle(context);
    producer_budget_forget_oldest(context);
    budget->trimmed_count = budget->count;
}

static bool producer_budget_is_due(const struct partition_context *context)
{
    const struct producer_budget *budget = &context->producer_budget;
    return budget->added_count > producer_budget_share(context) / 32 && budget->added_count > budget->count / 64;
}

void producer_budget_add(struct partition *partition, size_t count)
{
    partition->_context->producer_budget.added_count += (int64_t)count;
    if (producer_budget_is_due(partition->_context))
        producer_budget_enforce(partition->_context);
}

size_t producer_budget_copy_limit(const struct partition *partition)
{
    enum { SPARE_IDS = 1024 };
    return partition->producers.entries.count / 3 * 4 + SPARE_IDS;
}

/* ---- a leader's new producers ------------------------------------------------------------------------------------ */

/* Counts are halved every minute, so a client can add an eighth of the limit in a minute. */
static bool producer_budget_is_flood(const struct partition *partition, uint32_t count)
{
    const struct partition_context *context = partition->_context;
    return count >= ID_SOURCE_FLOOD_MIN && count >= producer_budget_share(context) / 4 &&
           context->producer_budget.node_count > producer_budget_limit(context) / 2 &&
           partition->producers.entries.count > BUDGET_FEW_IDS;
}

/* The count that a client may have shrinks with the room that is left, so a flood is refused long before the others.
 * The first eighth above the limit gives every shard time to forget. A shard that leads few ids refuses none: the
 * broker is then full of those that other leaders have accepted. */
static bool producer_budget_refuses(const struct partition *partition, uint32_t count)
{
    const struct partition_context *context = partition->_context;
    const struct producer_budget *budget = &context->producer_budget;
    int64_t limit = producer_budget_limit(context);
    if (budget->node_count - limit <= limit / 8 || partition->producers.entries.count <= BUDGET_FEW_IDS ||
        budget->led_count * MAX(partition->replica_count, 1) <= producer_budget_share(context) / 2)
        return false;
    int64_t room = limit / 2 - (budget->node_count - limit);
    return room <= 0 || count > room / context->data_shards / 8;
}

static void producer_budget_log(const struct partition *partition, struct client_name name, const char *what,
                                const char *action)
{
    char text[320];
    snprintf(text, sizeof text, "%s in topic %s", action, partition->topic);
    struct client_limit limit = {.what = what,
                                 .setting = PRODUCER_BUDGET_SETTING,
                                 .value = producer_budget_limit(partition->_context),
                                 .action = text};
    client_limit_log(partition->_context->io, &limit, name);
}

static int16_t producer_budget_check(struct partition *partition, struct partition_append *append,
                                     const struct id_origin *origin)
{
    struct id_sources *sources = &partition->_context->producer_budget.sources;
    if (producer_budget_refuses(partition, id_sources_count_kept(sources, origin))) {
        append->is_of_flood = true;
        append->error_message = "The broker holds too many recent producer ids (" PRODUCER_BUDGET_SETTING ").";
        metrics_add(partition->_context->metrics, METRIC_PRODUCER_IDS_REFUSED, 1);
        producer_budget_log(partition, append->name_client(append), "producer ids", "refused a new producer id");
        return KAFKA_ERROR_NOT_ENOUGH_REPLICAS; /* every client retries it */
    }
    append->is_of_flood = producer_budget_is_flood(partition, origin->client_count);
    if (append->is_of_flood)
        producer_budget_log(partition, append->name_client(append), "new producer ids of one client",
                            "throttled a new producer id");
    return KAFKA_ERROR_NONE;
}

int16_t producer_budget_admit(struct partition *partition, struct partition_append *append,
                              struct producer_entry *entry)
{
    struct partition_context *context = partition->_context;
    struct producer_budget *budget = &context->producer_budget;
    if (append->name_client == NULL) {
        producer_budget_add(partition, 1);
        return KAFKA_ERROR_NONE;
    }
    struct client_name name = append->name_client(append);
    uint64_t topic = hash_bytes(&partition->topic_id, sizeof partition->topic_id, 0);
    struct id_origin origin = id_sources_find(&budget->sources, name, topic, io_recent_ns(context->io));
    int16_t error = producer_budget_check(partition, append, &origin);
    if (error != KAFKA_ERROR_NONE) {
        producer_remove(&partition->producers, entry);
        return error;
    }
    id_sources_keep(&budget->sources, &origin, (uint64_t)entry->id, 1);
    producer_budget_add(partition, 1);
    return KAFKA_ERROR_NONE;
}
