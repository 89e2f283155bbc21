#include "net/tools/cli/topic_offsets.h"

#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/client/offsets.h"

/* A request can name a partition only once, so the two offsets are two queries that run at the same time. */
struct topic_offsets_lookup {
    struct offsets_query starts, ends;
    struct topic_offsets_target {
        struct topic_bounds *bounds;
        int32_t leader;
    } * targets; /* of each item */
    struct io_timer deadline;
    int32_t wait_ms;
    int running_count;
};

static void topic_offsets_starts_done(struct offsets_query *query)
{
    CONTAINER_OF(query, struct topic_offsets_lookup, starts)->running_count--;
}

static void topic_offsets_ends_done(struct offsets_query *query)
{
    CONTAINER_OF(query, struct topic_offsets_lookup, ends)->running_count--;
}

static void topic_offsets_expire(struct io_timer *timer)
{
    struct topic_offsets_lookup *lookup = CONTAINER_OF(timer, struct topic_offsets_lookup, deadline);
    offsets_cancel(&lookup->starts);
    offsets_cancel(&lookup->ends);
    lookup->running_count = 0;
}

/* Scripts poll the command to see a failover, so a leader that hangs gets only a part of the timeout. The lookup opens
 * two connections in a row, and each takes about as long as the one for the metadata did. */
int32_t topic_offsets_wait_ms(const struct cli *cli, int64_t metadata_ms)
{
    enum { TIMEOUT_DIVISOR = 4, METADATA_FACTOR = 4 };
    int64_t timeout_ms = cli_status_timeout_ms(cli);
    int64_t wait_ms = MAX(timeout_ms / TIMEOUT_DIVISOR, METADATA_FACTOR * metadata_ms);
    return (int32_t)MIN(wait_ms, timeout_ms);
}

/* False: out of memory. */
static bool topic_offsets_run(struct topic_offsets_lookup *lookup, struct client *client)
{
    struct network *network = client_network(client);
    if (network == NULL ||
        io_timer_start(client->io, &lookup->deadline, io_now_ns(client->io) + lookup->wait_ms * NS_PER_MS) != ERR_OK)
        return false;
    /* A new leader needs a moment. The retries end before the deadline, so that the last one leaves its reason. */
    lookup->starts.retry_ms = lookup->ends.retry_ms = lookup->wait_ms / 2;
    /* A partition that waits for an fsync must not hold up the response for the others beyond the deadline. */
    lookup->ends.hold_ms = lookup->wait_ms * 2 / 3;
    lookup->running_count = 2;
    bool has_started =
        offsets_start(&lookup->starts, network) == ERR_OK && offsets_start(&lookup->ends, network) == ERR_OK;
    while (has_started && lookup->running_count > 0 && client->interrupts == 0)
        client->turn(client);
    io_timer_stop(client->io, &lookup->deadline);
    topic_offsets_expire(&lookup->deadline);
    return has_started;
}

static void topic_offsets_add_topic(struct topic_offsets *offsets, struct topic_offsets_lookup *lookup,
                                    const struct metadata_response_metadata_response_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        const struct metadata_response_metadata_response_partition *partition = &topic->partitions.items[i];
        struct topic_bounds *bounds = &offsets->bounds[offsets->_count++];
        *bounds = (struct topic_bounds){-1, -1};
        if (partition->leader_id < 0) {
            offsets->_leaderless_count++;
            continue;
        }
        struct offsets_item item = {.topic = topic->name, .partition = partition->partition_index};
        lookup->targets[lookup->starts.count] = (struct topic_offsets_target){bounds, partition->leader_id};
        item.timestamp = OFFSETS_EARLIEST;
        lookup->starts.items[lookup->starts.count++] = item;
        item.timestamp = OFFSETS_LATEST;
        lookup->ends.items[lookup->ends.count++] = item;
    }
}

static void topic_offsets_explain(char why[WHY_SIZE], const struct topic_offsets_lookup *lookup,
                                  const struct offsets_query *query, size_t index)
{
    const struct offsets_item *item = &query->items[index];
    if (item->error != KAFKA_ERROR_LEADER_NOT_AVAILABLE) /* which an item also has without a response */
        why_set(why, "Partition %d of topic %.*s has the error %s.", item->partition, SLICE_ARG(item->topic),
                kafka_error_name(item->error));
    else if (query->err != ERR_OK)
        why_set(why, "%s", query->why);
    else
        why_set(why, "Broker %d has not reported them within %d ms; a larger --timeout waits longer.",
                lookup->targets[index].leader, lookup->wait_ms);
}

static void topic_offsets_collect(struct topic_offsets *offsets, const struct topic_offsets_lookup *lookup)
{
    for (size_t i = 0; i < lookup->starts.count; i++) {
        const struct offsets_item *start = &lookup->starts.items[i], *end = &lookup->ends.items[i];
        bool has_start = start->error == KAFKA_ERROR_NONE, has_end = end->error == KAFKA_ERROR_NONE;
        *lookup->targets[i].bounds = (struct topic_bounds){has_start ? start->offset : -1, has_end ? end->offset : -1};
        if ((!has_start || !has_end) && offsets->_failed_count++ == 0)
            topic_offsets_explain(offsets->_why, lookup, has_start ? &lookup->ends : &lookup->starts, i);
    }
}

bool topic_offsets_read(struct topic_offsets *offsets, struct cli *cli, const struct metadata_response *metadata,
                        int64_t metadata_ms)
{
    size_t capacity = 1;
    for (int32_t i = 0; i < metadata->topics.count; i++)
        capacity += (size_t)metadata->topics.items[i].partitions.count;
    struct topic_offsets_lookup lookup = {
        .starts = {.done = topic_offsets_starts_done, .items = ARENA_ARRAY(&cli->arena, struct offsets_item, capacity)},
        .ends = {.done = topic_offsets_ends_done, .items = ARENA_ARRAY(&cli->arena, struct offsets_item, capacity)},
        .targets = ARENA_ARRAY(&cli->arena, struct topic_offsets_target, capacity),
        .deadline.fire = topic_offsets_expire,
        .wait_ms = topic_offsets_wait_ms(cli, metadata_ms)};
    *offsets = (struct topic_offsets){.bounds = ARENA_ARRAY(&cli->arena, struct topic_bounds, capacity)};
    if (lookup.starts.items == NULL || lookup.ends.items == NULL || lookup.targets == NULL || offsets->bounds == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < metadata->topics.count; i++)
        if (metadata->topics.items[i].error_code == KAFKA_ERROR_NONE)
            topic_offsets_add_topic(offsets, &lookup, &metadata->topics.items[i]);
    if (lookup.starts.count > 0 && !topic_offsets_run(&lookup, &cli->client))
        return cli_out_of_memory();
    topic_offsets_collect(offsets, &lookup);
    return true;
}

void topic_offsets_warn(const struct topic_offsets *offsets)
{
    size_t leaderless_count = offsets->_leaderless_count, unknown_count = leaderless_count + offsets->_failed_count;
    char leaderless[64] = "";
    if (unknown_count == 0)
        return;
    if (leaderless_count > 0)
        snprintf(leaderless, sizeof leaderless, " %zu %s no leader.", leaderless_count,
                 leaderless_count == 1 ? "partition has" : "partitions have");
    fflush(stdout); /* the warning follows the tables */
    cli_error("Warning: The offsets of %zu partition%s are unknown.%s%s%s", unknown_count,
              unknown_count == 1 ? "" : "s", leaderless, offsets->_failed_count > 0 ? " " : "", offsets->_why);
}
