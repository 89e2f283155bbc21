/* A record is acknowledged when it has left the process. If printing fails, the records of that poll are released.
 * A record that cannot be decoded is released alone, or its neighbors would reach the delivery limit with it. */
#include "net/tools/cli/records/consume_share.h"

#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/client/consume/share_consumer.h"

enum { WAIT_MS = 500, PAUSE_MS = 200, EXIT_AFTER_MS = 2000, SLOW_POLL_MS = 2000, FAST_POLL_RECORDS = 500 };

static bool share_print_records(struct consumer *consumer, struct share_consumer *member,
                                enum share_acknowledge_type type)
{
    struct share_record record;
    enum err err = ERR_NOT_FOUND;
    bool has_failed = false;
    while (!has_failed && !consumer_finished(consumer) && (err = share_consumer_next(member, &record)) == ERR_OK) {
        int64_t bad_record_count = consumer->bad_record_count;
        if (consumer_print(consumer, record.topic, record.partition, &record.data))
            *record.type = (int8_t)type;
        else
            has_failed = consumer->bad_record_count == bad_record_count;
    }
    if (!cli_flush())
        return false;
    int interrupts = member->client->interrupts;
    client_go_on(member->client); /* what was printed is acknowledged, also after a signal */
    int16_t error = share_consumer_commit(member);
    member->client->interrupts += interrupts;
    if (error != KAFKA_ERROR_NONE)
        cli_error("The acknowledgement failed with %s, so some records may be delivered again.",
                  kafka_error_name(error) != NULL ? kafka_error_name(error) : "an unknown error");
    if (err != ERR_OK && err != ERR_NOT_FOUND)
        return cli_error("Cannot read a batch of %s: %s.",
                         consumer_name_partition(consumer, record.topic, record.partition), err_text(err));
    return !has_failed && consumer->bad_record_count == 0;
}

/* False: the error has been printed. */
static bool share_retry(struct share_consumer *member, int16_t error, int64_t since_ns)
{
    struct client *client = member->client;
    int64_t until_ns = since_ns + client->timeout_ms * NS_PER_MS;
    if (kafka_error_retriable(error) && !client_gives_up(client, until_ns)) {
        client_retry(client, PAUSE_MS, until_ns, error == KAFKA_ERROR_NETWORK_EXCEPTION ? (int16_t)0 : error);
        return true;
    }
    if (error == KAFKA_ERROR_NETWORK_EXCEPTION)
        return cli_error("%s", client->why);
    if (error == KAFKA_ERROR_UNSUPPORTED_VERSION)
        return cli_error("The cluster does not serve share groups. Enable them with "
                         "`ringmain features upgrade --feature share.version=1`.");
    if (error == KAFKA_ERROR_GROUP_ID_NOT_FOUND)
        return cli_error("The group exists and is not a share group. Choose another name.");
    return cli_refused("Cannot consume in share group", member->group_id, error, SLICE_NULL);
}

/* With --exit, when some partition could not be read for --timeout. */
static bool share_fail_incomplete(struct consumer *consumer, const struct share_consumer *member)
{
    return cli_error("%s may have more records: %s.", consumer_name_topics(consumer),
                     member->assigned_count == 0 ? "the group has assigned no partition"
                     : member->offline_count > 0 ? "a partition is offline"
                                                 : "a partition's leader cannot be read");
}

/* Records stay locked while a slow reader of the output takes them, so the next poll acquires about as many as it has
 * taken in SLOW_POLL_MS. -1: no limit. */
static int64_t share_next_limit(int64_t limit, int64_t printed_count, int64_t took_ms)
{
    if (printed_count > 0 && took_ms > SLOW_POLL_MS)
        return MAX(printed_count * SLOW_POLL_MS / took_ms, 1);
    if (limit < 0 || printed_count < limit)
        return limit;
    return limit < FAST_POLL_RECORDS ? 2 * limit : -1;
}

static bool share_run(struct consumer *consumer, struct share_consumer *member, enum share_acknowledge_type type)
{
    struct client *client = member->client;
    int64_t well_ns = io_now_ns(client->io), busy_ns = well_ns, printed_ns = well_ns, limit = -1;
    while (!consumer_finished(consumer) && !client_is_interrupted(client)) {
        int64_t printed = consumer->printed, missing = consumer->count < 0 ? -1 : consumer->count - printed;
        int16_t error = share_consumer_poll(member, limit < 0 || (missing >= 0 && missing < limit) ? missing : limit);
        if (client->interrupts > 0)
            return true;
        int64_t polled_ns = io_now_ns(client->io);
        if (!share_print_records(consumer, member, type))
            return false;
        limit = share_next_limit(limit, consumer->printed - printed, (io_now_ns(client->io) - polled_ns) / NS_PER_MS);
        if (error != KAFKA_ERROR_NONE && client->interrupts == 0 && !share_retry(member, error, well_ns))
            return false;
        int64_t now_ns = io_now_ns(client->io);
        if (error == KAFKA_ERROR_NONE)
            well_ns = now_ns;
        bool is_incomplete = error != KAFKA_ERROR_NONE || member->leader_count == 0 || member->offline_count > 0;
        if (consumer->printed != printed)
            busy_ns = printed_ns = now_ns;
        if (is_incomplete || member->awaits_topics)
            busy_ns = now_ns;
        if (consumer->exit_at_end && is_incomplete && client->interrupts == 0 &&
            client_gives_up(client, printed_ns + client->timeout_ms * NS_PER_MS))
            return share_fail_incomplete(consumer, member);
        if (consumer->exit_at_end && now_ns - busy_ns >= EXIT_AFTER_MS * NS_PER_MS)
            return true;
    }
    return true;
}

bool consume_share(struct consumer *consumer, const char *group, enum share_acknowledge_type type)
{
    struct share_consumer member = {.client = &consumer->cli->client,
                                    .group_id = slice_from_string(group),
                                    .topics = consumer->topics,
                                    .topic_count = consumer->topic_count,
                                    .max_wait_ms = WAIT_MS};
    if (!consumer_find_leaders(consumer))
        return false;
    share_consumer_open(&member);
    bool ok = share_run(consumer, &member, type);
    client_go_on(member.client);
    share_consumer_leave(&member);
    share_consumer_close(&member);
    return ok;
}
