#include "replication/cluster/leader_recovery.h"

#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "replication/cluster/controller_call.h"

#include <stdio.h>

enum {
    RECOVERY_FETCH_VERSION = 13, /* topic ids, so that a recreated topic is not mistaken for the old one */
    RECOVERY_ARENA_BYTES = 256 << 20,
    RECOVERY_TICK_MS = 50,
    RECOVERY_IDLE_TICK_MS = 500,      /* while no live replica has anything left to report */
    RECOVERY_FIRST_WARNING_MS = 5000, /* an ordinary restart is over by then */
    RECOVERY_WARNING_INTERVAL_MS = 60000,
    RECOVERY_LINES_MAX = 5, /* partitions that get a line of their own, before a summary */
    RECOVERY_TEXT_SIZE = 400,
};

/* The wish to query one broker; the request itself is built from the reports when it is sent. */
struct recovery_query {
    struct list in_queue, in_recovery;
    int32_t broker_id;
};

/* The elections of one batch. */
struct recovery_log {
    struct recovery_observer observer;
    struct io *io;
    int32_t counts[RECOVERY_UNCLEAN + 1];
};

static int64_t recovery_now_ms(const struct leader_recovery *recovery)
{
    return io_now_ns(recovery->_node->io) / NS_PER_MS;
}

static void recovery_check(struct leader_recovery *recovery)
{
    if (!recovery->_is_stopping)
        io_at_turn_end(recovery->_node->io, &recovery->_hook);
}

/* ---- log lines --------------------------------------------------------------------------------------------------- */

/* "1:4/200,3:2/100" for the replicas that have reported (broker:epoch/end offset), or "2" for those that have not. */
static const char *recovery_format(const struct recovery_partition *partition, bool reported,
                                   char text[RECOVERY_TEXT_SIZE])
{
    size_t length = 0;
    for (int32_t i = 0; i < partition->replica_count && length < RECOVERY_TEXT_SIZE; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        if (replica->has_reported != reported)
            continue;
        length += (size_t)snprintf(text + length, RECOVERY_TEXT_SIZE - length, "%s%d", length > 0 ? "," : "",
                                   (int)replica->broker_id);
        if (reported && length < RECOVERY_TEXT_SIZE)
            length += (size_t)snprintf(text + length, RECOVERY_TEXT_SIZE - length, ":%d/%lld", (int)replica->last_epoch,
                                       (long long)replica->end_offset);
    }
    return length > 0 ? text : "none";
}

static void recovery_log_election(struct recovery_observer *observer, const struct image_topic *topic,
                                  const struct recovery_partition *partition, const struct recovery_replica *leader,
                                  enum recovery_outcome outcome)
{
    static const struct diag_site sites[] = {
        [RECOVERY_COMPLETE] = {"electing the replica with the most complete log", DIAG_INFO},
        [RECOVERY_AFTER_WAIT] = {"electing a replica of the last known ISR; the others did not return within "
                                 "ringmain.recovery.wait.ms",
                                 DIAG_WARN},
        [RECOVERY_UNDECIDED] = {"electing one of two replicas of the last known ISR whose logs diverge; if it was "
                                "restored from a snapshot, it may lack acknowledged records",
                                DIAG_WARN},
        [RECOVERY_UNCLEAN] = {"electing a replica that may lack acknowledged records (unclean election)", DIAG_WARN},
    };
    struct recovery_log *log = CONTAINER_OF(observer, struct recovery_log, observer);
    char logs[RECOVERY_TEXT_SIZE], missing[RECOVERY_TEXT_SIZE];
    if (log->counts[outcome]++ < RECOVERY_LINES_MAX)
        diag_say(log->io, &sites[outcome], "topic=%s partition=%d leader=%d logs=%s missing=%s", topic->name,
                 (int)partition->index, (int)leader->broker_id, recovery_format(partition, true, logs),
                 recovery_format(partition, false, missing));
}

static void recovery_log_summary(const struct recovery_log *log)
{
    const int32_t *counts = log->counts;
    int32_t after_wait = counts[RECOVERY_AFTER_WAIT] + counts[RECOVERY_UNDECIDED];
    if (counts[RECOVERY_COMPLETE] > RECOVERY_LINES_MAX || after_wait > RECOVERY_LINES_MAX ||
        counts[RECOVERY_UNCLEAN] > RECOVERY_LINES_MAX)
        DIAG(log->io, DIAG_INFO, "electing leaders for offline partitions", "most_complete=%d after_wait=%d unclean=%d",
             (int)counts[RECOVERY_COMPLETE], (int)after_wait, (int)counts[RECOVERY_UNCLEAN]);
}

/* The warning for an offline partition. Of several causes it names the one whose remedy loses nothing. */
static const struct diag_site *recovery_advice(const struct recovery_partition *partition, const struct image *image)
{
    enum { DOWN, SILENT, LOST, UNDECIDED };
    static const struct diag_site sites[] = {
        [DOWN] = {"a partition is offline and waits for replicas that may have acknowledged records; start those of "
                  "their brokers that are down, or accept the loss with `ringmain cluster elect --unclean`",
                  DIAG_WARN},
        [SILENT] =
            {"a partition is offline because a running broker has not reported its log; check that the "
             "controller reaches its inter-broker listener, or risk a loss with `ringmain cluster elect --unclean`",
             DIAG_WARN},
        [LOST] = {"a partition is offline because running brokers have lost its replicas or their disks; unless those "
                  "can be brought back, accept the loss with `ringmain cluster elect --unclean`",
                  DIAG_WARN},
        [UNDECIDED] = {"a partition is offline because none of its logs is known to have all acknowledged records; "
                       "elect the most complete one with `ringmain cluster elect --unclean`",
                       DIAG_WARN},
    };
    int cause = UNDECIDED;
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        const struct image_broker *broker = image_broker_by_id(image, replica->broker_id);
        if (broker == NULL || broker->fenced || broker->in_controlled_shutdown)
            cause = DOWN;
        else if (!replica->has_reported)
            cause = MIN(cause, replica->broker_epoch >= 0 && !replica->has_responded ? SILENT : LOST);
    }
    return &sites[cause];
}

static void recovery_log_waiting(struct leader_recovery *recovery, const struct image *image, int64_t now_ms)
{
    int32_t count = 0;
    if (now_ms < recovery->_next_warning_ms)
        return;
    LIST_EACH_ENTRY (const struct recovery_partition, partition, &recovery->reports.partitions, link) {
        char logs[RECOVERY_TEXT_SIZE], missing[RECOVERY_TEXT_SIZE];
        if (now_ms - partition->offline_ms < RECOVERY_FIRST_WARNING_MS || count++ >= RECOVERY_LINES_MAX)
            continue;
        diag_say(recovery->_node->io, recovery_advice(partition, image), "topic=%s partition=%d waiting_for=%s logs=%s",
                 image_topic_by_id(image, partition->topic_id)->name, (int)partition->index,
                 recovery_format(partition, false, missing), recovery_format(partition, true, logs));
    }
    if (count > RECOVERY_LINES_MAX)
        DIAG(recovery->_node->io, DIAG_WARN, "more partitions are offline; `ringmain cluster describe` lists them",
             "partitions=%d", (int)count);
    if (count > 0)
        recovery->_next_warning_ms = now_ms + RECOVERY_WARNING_INTERVAL_MS;
}

/* ---- queries ----------------------------------------------------------------------------------------------------- */

static void recovery_query_broker(struct leader_recovery *recovery, const struct image *image, int32_t broker_id,
                                  int64_t now_ms)
{
    LIST_EACH (link, &recovery->_queries)
        if (CONTAINER_OF(link, struct recovery_query, in_recovery)->broker_id == broker_id)
            return;
    if (!recovery_has_queries(&recovery->reports, broker_id, now_ms))
        return;
    struct recovery_query *query = MEM_NEW(io_mem(recovery->_node->io), struct recovery_query);
    if (query == NULL)
        return;
    query->broker_id = broker_id;
    if (broker_sender_add(&recovery->_sender, image, broker_id, &query->in_queue))
        list_push_back(&recovery->_queries, &query->in_recovery);
    else
        MEM_DELETE(io_mem(recovery->_node->io), query);
}

static const void *recovery_query_build(struct broker_queue *queue)
{
    struct leader_recovery *recovery = CONTAINER_OF(queue->sender, struct leader_recovery, _sender);
    list_splice(&queue->sent, &queue->waiting);
    return recovery_build_request(&recovery->reports, queue->node_id, recovery_now_ms(recovery), &queue->arena);
}

static void recovery_query_done(struct broker_queue *queue, enum err err)
{
    struct leader_recovery *recovery = CONTAINER_OF(queue->sender, struct leader_recovery, _sender);
    struct fetch_response response;
    if (err == ERR_OK)
        err = peer_decode(&queue->call.got, &response);
    recovery_take_response(&recovery->reports, queue->node_id, err == ERR_OK ? &response : NULL,
                           recovery_now_ms(recovery));
    LIST_POP_EACH (struct recovery_query, query, &queue->sent, in_queue) {
        list_remove(&query->in_recovery);
        MEM_DELETE(io_mem(recovery->_node->io), query);
    }
    if (err == ERR_OK) /* else the timer retries */
        recovery_check(recovery);
}

/* ---- elections --------------------------------------------------------------------------------------------------- */

static void recovery_elect(struct leader_recovery *recovery, const struct image *image, int64_t now_ms)
{
    const struct cluster_node *node = recovery->_node;
    struct recovery_log log = {.observer.elected = recovery_log_election, .io = node->io};
    struct arena arena;
    ASSERT(!recovery->_is_changing && metadata_is_active(node->metadata) && image == metadata_latest(node->metadata));
    ASSERT(recovery->_quorum_epoch == quorum_epoch(metadata_quorum(node->metadata)));
    arena_init(&arena, io_mem(node->io), RECOVERY_ARENA_BYTES);
    struct controller controller = {.image = image, .arena = &arena};
    enum err err = controller_recover_leaders(&controller, &recovery->reports, now_ms, &log.observer);
    if (err == ERR_OK && controller.records.count > 0) {
        recovery_log_summary(&log);
        recovery->_change.records = controller.records.items;
        recovery->_change.count = controller.records.count;
        recovery->_is_changing = metadata_change(node->metadata, &recovery->_change) == ERR_OK;
        if (recovery->_is_changing)
            controller_count_elections(node, controller.records.items, controller.records.count);
    }
    arena_fini(&arena);
}

static void recovery_elect_done(struct metadata_change *change)
{
    struct leader_recovery *recovery = CONTAINER_OF(change, struct leader_recovery, _change);
    ASSERT(recovery->_is_changing);
    recovery->_is_changing = false;
    recovery_check(recovery);
}

static void recovery_run(struct io_hook *hook)
{
    struct leader_recovery *recovery = CONTAINER_OF(hook, struct leader_recovery, _hook);
    struct metadata *metadata = recovery->_node->metadata;
    const struct image *image = metadata_latest(metadata);
    int64_t now_ms = recovery_now_ms(recovery);
    int32_t quorum_epoch_now = quorum_epoch(metadata_quorum(metadata));
    io_timer_stop(recovery->_node->io, &recovery->_timer);
    if (!metadata_is_active(metadata) || recovery->_quorum_epoch != quorum_epoch_now)
        recovery_clear(&recovery->reports);
    recovery->_quorum_epoch = quorum_epoch_now;
    /* A single node has no logs to compare, and elects itself when it starts. */
    bool is_alone = image->broker_count == 0 || (image->broker_count == 1 && image->brokers[0].id == image->node_id);
    if (recovery->_is_stopping || recovery->_is_changing || !metadata_is_active(metadata) || is_alone)
        return;
    bool is_current = recovery_update(&recovery->reports, image, now_ms) == ERR_OK;
    if (is_current && list_empty(&recovery->reports.partitions)) {
        recovery->_next_warning_ms = 0;
        return;
    }
    if (is_current) {
        for (int32_t i = 0; i < image->broker_count; i++)
            recovery_query_broker(recovery, image, image->brokers[i].id, now_ms);
        recovery_log_waiting(recovery, image, now_ms);
        if (!metadata_is_in_transaction(metadata))
            recovery_elect(recovery, image, now_ms); /* last: it replaces the image */
    }
    int64_t tick_ms = recovery_is_querying(&recovery->reports) ? RECOVERY_TICK_MS : RECOVERY_IDLE_TICK_MS;
    enum err ignored = io_timer_start(recovery->_node->io, &recovery->_timer, (now_ms + tick_ms) * NS_PER_MS);
    MAYBE(ignored != ERR_OK); /* the next image checks again */
}

static void recovery_timer_fired(struct io_timer *timer)
{
    recovery_check(CONTAINER_OF(timer, struct leader_recovery, _timer));
}

static void recovery_epoch_changed(struct metadata_watcher *watcher)
{
    recovery_check(CONTAINER_OF(watcher, struct leader_recovery, _watcher));
}

/* ---- start and stop ---------------------------------------------------------------------------------------------- */

void leader_recovery_init(struct leader_recovery *recovery, const struct cluster_node *node)
{
    *recovery = (struct leader_recovery){._node = node,
                                         ._sender = {.api_key = API_FETCH,
                                                     .version_min = RECOVERY_FETCH_VERSION,
                                                     .build = recovery_query_build,
                                                     .responded = recovery_query_done},
                                         ._watcher.changed = recovery_epoch_changed,
                                         ._hook.run = recovery_run,
                                         ._timer.fire = recovery_timer_fired,
                                         ._change = {.done = recovery_elect_done, .is_early = true}};
    recovery_init(&recovery->reports, io_mem(node->io));
    list_init(&recovery->_queries);
    broker_sender_init(&recovery->_sender, node->io, node->id, node->to_brokers);
    metadata_watch(node->metadata, &recovery->_watcher);
}

void leader_recovery_apply(struct leader_recovery *recovery)
{
    /* Requests are addressed by the latest image; an older one would cancel those to a broker just unfenced. */
    broker_sender_apply(&recovery->_sender, metadata_latest(recovery->_node->metadata));
    if (metadata_is_active(recovery->_node->metadata))
        recovery_check(recovery);
}

void leader_recovery_stop(struct leader_recovery *recovery)
{
    recovery->_is_stopping = true;
    io_timer_stop(recovery->_node->io, &recovery->_timer);
    broker_sender_stop(&recovery->_sender);
}

bool leader_recovery_is_idle(const struct leader_recovery *recovery)
{
    return recovery->_node == NULL || (!recovery->_is_changing && broker_sender_is_idle(&recovery->_sender));
}

void leader_recovery_fini(struct leader_recovery *recovery)
{
    if (recovery->_node == NULL)
        return;
    io_hook_stop(&recovery->_hook);
    broker_sender_fini(&recovery->_sender);
    LIST_POP_EACH (struct recovery_query, query, &recovery->_queries, in_recovery)
        MEM_DELETE(io_mem(recovery->_node->io), query);
    recovery_clear(&recovery->reports);
}
