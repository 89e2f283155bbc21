/* A connection keeps its watches from one fetch to the next, with or without a fetch session. A session leaves out the
 * partitions that are idle, for as long as its fetches are the only ones that collect the connection's changes.
 * Consumers' connections keep their watches only within a budget, and otherwise start again with each fetch. */
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/conn/conn_watch.h"
#include "net/handlers/authorize.h"
#include "net/handlers/data/fetch.h"

struct fetch_connection {
    struct conn_watcher base;
    struct shard *shard;
    struct watch_set *watches; /* NULL: there was no memory or no budget for them */
    int64_t kept_bytes;        /* taken from the shard's kept_watch_bytes */
    struct fetch_affinity affinity;
    /* Of the last fetch: */
    uint64_t number;
    int64_t replica_epoch, image_offset;
    int32_t replica_id;
    int8_t isolation_level;
};

static void fetch_connection_drop_watches(struct fetch_connection *connection)
{
    watch_set_close(connection->watches);
    budget_give(&connection->shard->kept_watch_bytes, connection->kept_bytes);
    connection->watches = NULL;
    connection->kept_bytes = 0;
}

static void fetch_connection_keep_watches(struct fetch_connection *connection)
{
    int64_t added_bytes = (int64_t)watch_set_bytes(connection->watches) - connection->kept_bytes;
    if (added_bytes == 0 || budget_take(&connection->shard->kept_watch_bytes, added_bytes))
        connection->kept_bytes += added_bytes;
    else
        fetch_connection_drop_watches(connection);
}

static void fetch_connection_closed(struct conn_watcher *base)
{
    struct fetch_connection *connection = CONTAINER_OF(base, struct fetch_connection, base);
    fetch_connection_drop_watches(connection);
    MEM_DELETE(io_mem(connection->shard->io), connection);
}

static struct fetch_connection *fetch_connection_of(struct request *request)
{
    struct conn_watcher *found = request_find_conn_watcher(request, fetch_connection_closed);
    if (found != NULL)
        return CONTAINER_OF(found, struct fetch_connection, base);
    struct fetch_connection *connection = mem_alloc(io_mem(request->io), sizeof *connection);
    if (connection == NULL)
        return NULL;
    *connection = (struct fetch_connection){.base.closed = fetch_connection_closed, .shard = request->shard};
    request_add_conn_watcher(request, &connection->base);
    return connection;
}

struct fetch_affinity *fetch_connection_affinity(struct fetch_connection *connection)
{
    return &connection->affinity;
}

static bool fetch_continues_session(const struct fetch *fetch, const struct fetch_connection *connection)
{
    const struct fetch_request *message = &fetch->message;
    if (connection->number != fetch->session->last_fetch || connection->isolation_level != message->isolation_level)
        return false;
    if (connection->replica_id != fetch->replica_id ||
        connection->replica_epoch != message->replica_state.replica_epoch)
        return false;
    /* A consumer is told when it loses the right to read a partition, even if that is idle. */
    bool needs_authorization = fetch->replica_id < 0 && authorize_is_on(fetch->request);
    return !needs_authorization || connection->image_offset == fetch->request->shard->image->offset;
}

static bool fetch_use_connection(struct fetch *fetch, size_t partition_count, bool *continues_session)
{
    struct shard *shard = fetch->request->shard;
    struct fetch_connection *connection = fetch_connection_of(fetch->request);
    if (connection == NULL)
        return false;
    if (connection->watches == NULL || watch_set_is_oversized(connection->watches, partition_count)) {
        fetch_connection_drop_watches(connection);
        connection->watches = read_watch_set_open(&shard->watch_sets);
    } else if (fetch->session != NULL) {
        *continues_session = fetch_continues_session(fetch, connection);
    }
    connection->number = fetch->number;
    connection->replica_id = fetch->replica_id;
    connection->replica_epoch = fetch->message.replica_state.replica_epoch;
    connection->isolation_level = fetch->message.isolation_level;
    connection->image_offset = shard->image->offset;
    fetch->connection = connection;
    fetch->watches = connection->watches;
    return fetch->watches != NULL;
}

bool fetch_watches_open(struct fetch *fetch, size_t partition_count)
{
    struct request *request = fetch->request;
    bool continues_session = false;
    fetch->number = ++request->shard->fetch_count;
    if (request_has_conn(request)) {
        if (!fetch_use_connection(fetch, partition_count, &continues_session))
            return false;
    } else if (fetch->message.max_wait_ms > 0 || request->shard->image->config->remote_log_storage_system_enable) {
        fetch->watches = read_watch_set_open(&request->shard->watch_sets);
        if (fetch->watches == NULL)
            return false;
    }
    if (fetch->watches != NULL)
        atomic_store_explicit(&fetch->watches->used_ns, io_now_ns(request->io), memory_order_relaxed);
    if (fetch->session == NULL)
        return true;
    if (!continues_session)
        fetch_session_wake_all(fetch->session);
    fetch->session->last_fetch = fetch->number;
    return true;
}

bool fetch_watches_attach(struct fetch *fetch, struct fetch_part *part)
{
    if (fetch->watches == NULL)
        return true;
    struct watch_key key = {.partition = {part->topic_id, part->position.partition}};
    struct watch *watch = watch_set_get(fetch->watches, key, part->shard);
    if (watch == NULL)
        return false;
    part->watch = READ_WATCH_OF(watch);
    if (!part->watch->is_wanted) /* no write to a cache line that another shard reads */
        part->watch->is_wanted = true;
    return true;
}

bool fetch_watches_collect(struct fetch *fetch)
{
    if (fetch->watches == NULL)
        return true;
    watch_set_collect(fetch->watches);
    for (struct watch *watch; (watch = watch_set_next_changed(fetch->watches)) != NULL;) {
        if (!fetch->incremental)
            continue;
        const struct fetch_position position = {.topic_id = watch->key.partition.topic_id,
                                                .topic = SLICE_NULL,
                                                .partition = watch->key.partition.partition};
        struct fetch_session_partition *cached = fetch_session_wake(fetch->session, &position);
        if (cached != NULL && !fetch_add_part(fetch, cached))
            return false;
    }
    return true;
}

/* A watch has no topic name, so it cannot wake a partition of a session that goes by names. */
bool fetch_part_is_idle(const struct fetch *fetch, const struct fetch_part *part)
{
    if (part->watch == NULL || !fetch->session->by_topic_id || part->read.error != KAFKA_ERROR_NONE)
        return false;
    return !part->read.is_pending && read_watch_is_current(part->watch, &part->read);
}

/* A follower's fetch that lists no partition may wait longer than replica.fetch.wait.max.ms, and then stands for a
 * series of ordinary fetches: the follower counts as fetching meanwhile, and a change is reported within that time. */
void fetch_watches_note_wait(struct fetch *fetch)
{
    if (fetch->replica_id < 0 || fetch->message.topics.count > 0)
        return;
    int64_t now_ns = io_now_ns(fetch->request->io);
    int64_t usual_ns = fetch->request->shard->image->config->replica_fetch_wait_max_ms * NS_PER_MS;
    if (fetch->deadline_ns <= now_ns + usual_ns)
        return;
    if (fetch->count > 0)
        fetch->deadline_ns = now_ns + usual_ns;
    atomic_store_explicit(&fetch->watches->used_ns, fetch->deadline_ns - usual_ns, memory_order_relaxed);
}

void fetch_watches_close(struct fetch *fetch)
{
    int64_t now_ns = io_now_ns(fetch->request->io);
    if (fetch->watches != NULL && atomic_load_explicit(&fetch->watches->used_ns, memory_order_relaxed) > now_ns)
        atomic_store_explicit(&fetch->watches->used_ns, now_ns, memory_order_relaxed);
    if (fetch->connection == NULL)
        watch_set_close(fetch->watches);
    else if (fetch->watches != NULL && fetch->replica_id < 0)
        fetch_connection_keep_watches(fetch->connection);
    fetch->watches = NULL;
}
