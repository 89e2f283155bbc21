/* The topics that `ringmain consume` reads, and their partitions. consumer.h declares the functions. */
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/tools/cli/records/consumer.h"

enum { CONSUME_TOPICS_PAUSE_MS = 200 };

void consumer_take_topics(struct consumer *consumer)
{
    const struct cli *cli = consumer->cli;
    for (int i = 0; i < cli->word_count; i++)
        consumer->topics[i] = slice_from_string(cli->words[i]);
    ARRAY_SORT(consumer->topics, cli->word_count, array_compare_slices);
    for (int i = 0; i < cli->word_count; i++)
        if (i == 0 || !slice_equal(consumer->topics[i], consumer->topics[consumer->topic_count - 1]))
            consumer->topics[consumer->topic_count++] = consumer->topics[i];
}

/* Returns the error of the first topic that has one, and sets *failed to its name. */
static int16_t consumer_count_partitions(struct consumer *consumer, const struct metadata_response *response,
                                         struct slice *failed)
{
    for (int32_t i = 0; i < consumer->topic_count; i++) {
        int32_t at = 0;
        *failed = consumer->topics[i];
        while (at < response->topics.count && !slice_equal(response->topics.items[at].name, consumer->topics[i]))
            at++;
        if (at >= response->topics.count)
            return KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        if (response->topics.items[at].error_code != KAFKA_ERROR_NONE)
            return response->topics.items[at].error_code;
        int32_t count = response->topics.items[at].partitions.count;
        consumer->partition_count += count - consumer->partition_counts[i];
        consumer->partition_counts[i] = count;
    }
    return KAFKA_ERROR_NONE;
}

static void consumer_refresh_topics_done(struct network_call *call)
{
    ASSERT(!network_is_in_flight(call)); /* which the caller waits for */
}

/* Updates the counts from any known broker, because those in --bootstrap may have stopped. It prints nothing. */
static bool consumer_refresh_topics(struct consumer *consumer)
{
    struct client *client = &consumer->cli->client;
    struct network *network = client_network(client);
    bool is_found = false, should_send = network != NULL;
    for (int attempt = 0; should_send && attempt < 2; attempt++) {
        struct network_call call = {.done = consumer_refresh_topics_done};
        struct slice failed;
        if (network_send_metadata(network, &call, consumer->topics, consumer->topic_count, false) != ERR_OK)
            return false;
        while (network_is_in_flight(&call) && client->interrupts == 0)
            client->turn(client);
        const struct metadata_response *response = network_is_in_flight(&call) ? NULL : call.response;
        is_found = response != NULL && consumer_count_partitions(consumer, response, &failed) == KAFKA_ERROR_NONE;
        should_send = call.err != ERR_OK && call.was_sent;
        network_release(&call);
    }
    return is_found;
}

/* A cluster that has responded before may be down for as long as --timeout. */
bool consumer_find_leaders(struct consumer *consumer)
{
    struct metadata_response response;
    struct cli *cli = consumer->cli;
    struct client *client = &cli->client;
    int64_t until_ns = io_now_ns(client->io) + client->timeout_ms * NS_PER_MS;
    for (;;) {
        arena_reset(&cli->arena);
        if (consumer->partition_count > 0 && (consumer_refresh_topics(consumer) || client->interrupts > 0))
            return true;
        if (client_metadata(client, consumer->topics, consumer->topic_count, false, &response, &cli->arena) == ERR_OK)
            break;
        if (consumer->partition_count == 0 || client_gives_up(client, until_ns))
            return cli_error("%s", client->why);
        client_retry(client, CONSUME_TOPICS_PAUSE_MS, until_ns, KAFKA_ERROR_NONE);
    }
    struct slice failed = SLICE_NULL;
    int16_t error = consumer_count_partitions(consumer, &response, &failed);
    return cli_accepted("Cannot consume topic", failed, error, SLICE_NULL);
}

struct position *consumer_new_positions(struct consumer *consumer, int32_t *count)
{
    struct position *all = ARENA_ARRAY(&consumer->kept, struct position, (size_t)consumer->partition_count + 1);
    *count = 0;
    for (int32_t t = 0; all != NULL && t < consumer->topic_count; t++)
        for (int32_t p = 0; p < consumer->partition_counts[t]; p++)
            if (consumer->only < 0 || consumer->only == p)
                all[(*count)++] = (struct position){
                    .topic = consumer->topics[t], .partition = p, .next = -1, .next_epoch = -1, .written_epoch = -1};
    return all;
}

bool consumer_take_all_partitions(struct consumer *consumer)
{
    if (!consumer_find_leaders(consumer))
        return false;
    for (int32_t t = 0; t < consumer->topic_count; t++)
        if (consumer->partition_counts[t] <= MAX(consumer->only, 0))
            return cli_error("Topic %.*s has no partition %lld.", SLICE_ARG(consumer->topics[t]),
                             (long long)MAX(consumer->only, 0));
    consumer->positions = consumer_new_positions(consumer, &consumer->position_count);
    return consumer->positions != NULL || cli_out_of_memory();
}

/* All records of an added partition are new, so it is read from its beginning. The reader finds that offset, also after
 * an outage. Without metadata, or with a broker's older one, the next call tries again. */
bool consumer_take_added_partitions(struct consumer *consumer)
{
    if (!consumer_refresh_topics(consumer) || consumer->partition_count <= consumer->position_count)
        return true;
    int32_t count, old = 0;
    struct position *all = consumer_new_positions(consumer, &count);
    if (all == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < count && old < consumer->position_count; i++)
        if (position_is_in(&consumer->positions[old], all[i].topic, all[i].partition))
            all[i] = consumer->positions[old++];
    if (old == consumer->position_count) {
        consumer->positions = all;
        consumer->position_count = count;
    }
    return true;
}

const char *consumer_name_partition(struct consumer *consumer, struct slice topic, int32_t partition)
{
    if (consumer->topic_count == 1)
        why_set(consumer->place, "partition %d", partition);
    else
        why_set(consumer->place, "partition %d of topic %.*s", partition, SLICE_ARG(topic));
    return consumer->place;
}

const char *consumer_name_topics(struct consumer *consumer)
{
    if (consumer->topic_count > 1)
        return "One of the topics";
    why_set(consumer->place, "Topic %.*s", SLICE_ARG(consumer->topics[0]));
    return consumer->place;
}
