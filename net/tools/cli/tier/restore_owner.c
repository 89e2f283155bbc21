/* The owner is running if one of its brokers' heartbeats changes while this command waits. No two clocks are compared,
 * so neither their skew nor the modification times in a copy of the bucket affect the result. */
#include "io/base/array.h"
#include "io/base/duration.h"
#include "net/tools/cli/tier/restore.h"

enum { OWNER_POLL_MS = 250, OWNER_SLACK_MS = 2000, OWNER_LISTING_PAUSE_MS = 5000 };

struct owner_broker {
    const struct s3_entry *entry;
    int32_t id;
    struct backup_heartbeat heartbeat;
};

static bool owner_refuse(struct restore *restore, const char *evidence)
{
    return tier_problem(&restore->store,
                        "The cluster that owns the bucket is running: %s. Stop all its nodes first, or use --rehearse "
                        "to try the restore beside it. --force takes the bucket away from it.",
                        evidence);
}

static bool owner_read_heartbeat(struct restore *restore, struct owner_broker *broker)
{
    struct slice text;
    return tier_store_read(&restore->store, broker->entry, &text) &&
           (backup_heartbeat_parse(text, &broker->heartbeat) || restore_corrupt(restore, broker->entry->key));
}

/* One heartbeat may fail. The first poll counts as the start, because a request of a broker that has just crashed may
 * still arrive. */
static bool owner_watch_heartbeats(struct restore *restore, struct owner_broker *brokers, int count)
{
    struct client *client = &restore->cli->client;
    int64_t wait_ms = 0;
    for (int i = 0; i < count; i++)
        if (!brokers[i].heartbeat.has_stopped && 2 * brokers[i].heartbeat.interval_ms + OWNER_SLACK_MS > wait_ms)
            wait_ms = 2 * brokers[i].heartbeat.interval_ms + OWNER_SLACK_MS;
    if (wait_ms > 0)
        restore_remark(restore, "The old cluster has not shut down cleanly. Waiting %lld seconds for its heartbeats.",
                       (long long)(wait_ms / 1000));
    int64_t until_ns = io_now_ns(client->io) + wait_ms * NS_PER_MS;
    for (int poll = 0; io_now_ns(client->io) < until_ns || (wait_ms > 0 && poll < 2); poll++) {
        client_pause(client, OWNER_POLL_MS);
        for (struct owner_broker *broker = brokers; broker < brokers + count; broker++) {
            char evidence[64];
            int64_t last_ms = broker->heartbeat.time_ms;
            if (!owner_read_heartbeat(restore, broker))
                return false;
            snprintf(evidence, sizeof evidence, "its broker %d has just written a heartbeat", broker->id);
            if (poll > 0 && broker->heartbeat.time_ms != last_ms && !broker->heartbeat.has_stopped)
                return owner_refuse(restore, evidence);
        }
    }
    return true;
}

/* Apache Kafka and older releases write no heartbeats, so they are noticed only if they change an object. */
static bool owner_watch_listing(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    if (!tier_store_list(store, store->settings.prefix))
        return false;
    const struct s3_entry *before = store->entries;
    int count = store->entry_count;
    if (count == 0)
        return true;
    restore_remark(restore,
                   "The old cluster has written no heartbeats, so it is not noticed if it is running but idle.");
    client_pause(&restore->cli->client, OWNER_LISTING_PAUSE_MS);
    if (!tier_store_list(store, store->settings.prefix))
        return false;
    bool is_same = count == store->entry_count;
    for (int i = 0; is_same && i < count; i++)
        is_same =
            strcmp(before[i].key, store->entries[i].key) == 0 && before[i].modified_ms == store->entries[i].modified_ms;
    return is_same || owner_refuse(restore, "the objects under the prefix are changing");
}

bool restore_check_owner(struct restore *restore)
{
    struct tier_store *store = &restore->store;
    struct uuid id = uuid_is_zero(restore->former.id) ? restore->backup_id : restore->former.id;
    struct owner_broker *brokers = NULL;
    int count = 0;
    for (const struct s3_entry *entry = store->entries; entry < store->entries + store->entry_count; entry++) {
        struct owner_broker broker = {.entry = entry};
        enum backup_kind kind;
        if (!backup_key_parse(store->settings.prefix, id, entry->key, &kind, &broker.id) || kind != BACKUP_HEARTBEAT)
            continue;
        if (!owner_read_heartbeat(restore, &broker))
            return false;
        ARRAY_APPEND(&restore->cli->arena, brokers, count, &broker);
    }
    if (restore->cli->arena.failed)
        return cli_out_of_memory();
    if (count > 0)
        return owner_watch_heartbeats(restore, brokers, count);
    bool has_never_run = !uuid_is_zero(restore->backup_id) && !uuid_equal(restore->backup_id, id);
    return has_never_run || owner_watch_listing(restore);
}
