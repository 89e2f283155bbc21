#include "replication/cluster/active_controller.h"

#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "replication/cluster/controller_call.h"
#include "replication/cluster/lifecycle.h"
#include "replication/cluster/liveness.h"

enum {
    ACTIVE_ARENA_BYTES = 256 << 20,
    ACTIVE_TRY_AGAIN_MS = 1000, /* after a decision that could not be made or written */
    ACTIVE_HUNG_MS = 100,       /* a timer that fires this late shows that this node was stalled */
};

static struct io *active_io(const struct active_controller *active)
{
    return active->node->io;
}

static int64_t active_now_ms(const struct active_controller *active)
{
    return io_now_ns(active_io(active)) / NS_PER_MS;
}

static int64_t active_next_balance_ms(const struct broker_config *config, int64_t now_ms)
{
    int64_t seconds = config->leader_imbalance_check_interval_seconds;
    return now_ms + (MIN(seconds, INT32_MAX)) * 1000;
}

void active_controller_check(struct active_controller *active)
{
    if (!active->_is_stopping)
        io_at_turn_end(active_io(active), &active->_hook);
}

/* ---- sessions ---------------------------------------------------------------------------------------------------- */

static struct sessions *active_open_sessions(struct active_controller *active)
{
    const struct image *image = metadata_latest(active->node->metadata);
    const struct broker_config *config = image->config;
    int32_t epoch = quorum_epoch(metadata_quorum(active->node->metadata));
    int64_t now_ms = active_now_ms(active);
    if (active->_has_sessions && active->_epoch == epoch)
        return &active->_sessions;
    sessions_fini(&active->_sessions);
    sessions_init(&active->_sessions, io_mem(active_io(active)), config->broker_session_timeout_ms,
                  liveness_configured_session_ms(config));
    active->_has_sessions = sessions_begin(&active->_sessions, image, now_ms) == ERR_OK;
    if (!active->_has_sessions)
        return NULL;
    active->_epoch = epoch;
    active->_balance_ms = active_next_balance_ms(config, now_ms);
    active->_idle_ms = now_ms;
    broker_probes_take_over(&active->_probes);
    return &active->_sessions;
}

struct sessions *active_controller_sessions(struct active_controller *active)
{
    active_controller_check(active);
    return active_open_sessions(active);
}

/* A connection that the broker has replaced may close long afterwards, which does not show that its process ended. */
void active_controller_lost_connection(struct active_controller *active, int32_t broker_id, int64_t heartbeat_ms)
{
    enum { SKEW_MS = 50 }; /* the connection's shard read the clock at the start of its own iteration */
    if (!active->_has_sessions || active->_is_stopping || !metadata_is_active(active->node->metadata))
        return;
    if (sessions_contact_ms(&active->_sessions, broker_id) > heartbeat_ms + SKEW_MS)
        broker_probes_suspect(&active->_probes, broker_id);
    else
        broker_probes_note_disconnect(&active->_probes, broker_id);
}

void active_controller_note_registration(struct active_controller *active,
                                         const struct broker_registration_request *request)
{
    broker_probes_note_registration(&active->_probes, request);
}

static void active_probe_late(struct active_controller *active, const struct image *image, int64_t now_ms)
{
    for (const struct image_broker *broker;
         (broker = sessions_next_suspect(&active->_sessions, image, now_ms)) != NULL;)
        broker_probes_suspect(&active->_probes, broker->id);
}

/* ---- what is due ------------------------------------------------------------------------------------------------- */

/* Another broker is unfenced, or is starting. */
static bool active_has_others(const struct active_controller *active, const struct image *image, int64_t now_ms)
{
    for (int32_t i = 0; i < image->broker_count; i++) {
        const struct image_broker *broker = &image->brokers[i];
        if (broker->id != image->node_id &&
            (!broker->fenced || sessions_is_alive(&active->_sessions, broker->id, now_ms)))
            return true;
    }
    return false;
}

static void active_log_fenced(const struct active_controller *active, const struct controller *controller)
{
    int partition_count = 0;
    for (int i = 0; i < controller->records.count; i++) {
        const struct meta_record *record = &controller->records.items[i];
        partition_count += record->type == META_PARTITION_CHANGE; /* these come first */
        if (record->type != META_BROKER_REGISTRATION_CHANGE)
            continue;
        const struct image_broker *broker = image_broker_by_id(controller->image, record->broker_change.broker_id);
        if (broker == NULL || !broker->in_controlled_shutdown) /* the end of its process is expected */
            DIAG(active_io(active), DIAG_WARN, "fencing a broker whose session has expired", "broker=%d partitions=%d",
                 (int)record->broker_change.broker_id, partition_count);
    }
}

/* The first thing that is due and leads to records; the others follow when those are committed. */
static enum err active_decide(struct active_controller *active, struct controller *controller, int64_t now_ms)
{
    const struct broker_config *config = controller->image->config;
    bool fenced, more = false;
    ASSERT(!active->_is_changing && metadata_is_active(active->node->metadata));
    ASSERT(controller->image == metadata_latest(active->node->metadata));
    ASSERT(active->_has_sessions && active->_epoch == quorum_epoch(metadata_quorum(active->node->metadata)));
    if (metadata_is_in_transaction(active->node->metadata))
        return meta_records_add(&controller->records, controller->arena, META_ABORT_TRANSACTION) == NULL ? ERR_NO_MEMORY
                                                                                                         : ERR_OK;
    if (controller->image->feature_count == 0 && active->level_count > 0) {
        enum err begun = controller_begin_cluster(controller, active->levels, active->level_count);
        return begun == ERR_OK ? meta_records_append(&controller->records, controller->arena, &active->credentials)
                               : begun;
    }
    const struct image_broker *own = image_broker_by_id(controller->image, active->node->id);
    if (own != NULL && own->epoch == active->own_broker->epoch)
        sessions_confirm(&active->_sessions, own->id, now_ms);
    enum err err = controller_fence_expired(controller, &active->_sessions, now_ms, &fenced);
    if (err == ERR_OK && fenced)
        active_log_fenced(active, controller);
    if (err == ERR_OK && controller->records.count == 0 && now_ms >= active->_balance_ms) {
        if (config->auto_leader_rebalance_enable)
            err = controller_balance_leaders(controller, &more);
        if (err == ERR_OK && !more)
            active->_balance_ms = active_next_balance_ms(config, now_ms);
    }
    int64_t idle_ms = config->metadata_max_idle_interval_ms;
    if (err == ERR_OK && controller->records.count == 0 && idle_ms > 0 && now_ms >= active->_idle_ms) {
        active->_idle_ms = now_ms + idle_ms;
        err = meta_records_add(&controller->records, controller->arena, META_NO_OP) == NULL ? ERR_NO_MEMORY : ERR_OK;
    }
    return err;
}

static void active_wait(struct active_controller *active, const struct image *image, int64_t now_ms, bool has_failed)
{
    int64_t next_ms = sessions_next_deadline(&active->_sessions, image);
    next_ms = next_ms < 0 || next_ms > active->_balance_ms ? active->_balance_ms : next_ms;
    if (image->config->metadata_max_idle_interval_ms > 0)
        next_ms = MIN(next_ms, active->_idle_ms);
    if (has_failed)
        next_ms = now_ms + ACTIVE_TRY_AGAIN_MS;
    active->_next_ms = next_ms;
    if (io_timer_start(active_io(active), &active->_timer, next_ms * NS_PER_MS) != ERR_OK)
        DIAG_EVENT(active_io(active), DIAG_ERROR,
                   "no memory for the controller's timer; failed brokers are not fenced");
}

static void active_changed(struct metadata_change *change)
{
    struct active_controller *active = CONTAINER_OF(change, struct active_controller, _change);
    ASSERT(active->_is_changing);
    active->_is_changing = false;
    arena_fini(&active->_arena);
    active_controller_check(active);
}

static void active_run(struct io_hook *hook)
{
    struct active_controller *active = CONTAINER_OF(hook, struct active_controller, _hook);
    struct metadata *metadata = active->node->metadata;
    const struct image *image = metadata_latest(metadata);
    int64_t now_ms = active_now_ms(active);
    if (active->_has_sessions && active->_next_ms >= 0 && now_ms - active->_next_ms > ACTIVE_HUNG_MS)
        sessions_extend(&active->_sessions, now_ms - active->_next_ms, now_ms);
    active->_next_ms = -1;
    io_timer_stop(active_io(active), &active->_timer);
    bool is_empty = (image->feature_count == 0 && active->level_count > 0) || metadata_is_in_transaction(metadata);
    bool is_alone = image->broker_count == 0 || (image->broker_count == 1 && image->brokers[0].id == image->node_id);
    if (active->_is_changing || active->_is_stopping || !metadata_is_active(metadata) || (is_alone && !is_empty))
        return;
    bool has_sessions = active_open_sessions(active) != NULL;
    if (has_sessions && !is_empty && !active_has_others(active, image, now_ms))
        return;
    if (has_sessions)
        active_probe_late(active, image, now_ms);
    arena_init(&active->_arena, io_mem(active_io(active)), ACTIVE_ARENA_BYTES);
    struct controller controller = {.image = image,
                                    .arena = &active->_arena,
                                    .sessions = has_sessions ? &active->_sessions : NULL,
                                    .reach = &active->_probes.reach,
                                    .next_offset = quorum_end_offset(metadata_quorum(metadata))};
    enum err err = has_sessions ? active_decide(active, &controller, now_ms) : ERR_NO_MEMORY;
    if (err == ERR_OK && controller.records.count > 0) {
        active->_change = (struct metadata_change){.done = active_changed,
                                                   .records = controller.records.items,
                                                   .count = controller.records.count,
                                                   .is_early = true};
        controller_count_elections(active->node, controller.records.items, controller.records.count);
        err = metadata_change(metadata, &active->_change);
        active->_is_changing = err == ERR_OK;
    }
    if (active->_is_changing)
        return;
    arena_fini(&active->_arena);
    active_wait(active, image, now_ms, err != ERR_OK);
}

static void active_timer(struct io_timer *timer)
{
    active_controller_check(CONTAINER_OF(timer, struct active_controller, _timer));
}

static void active_epoch_changed(struct metadata_watcher *watcher)
{
    struct active_controller *active = CONTAINER_OF(watcher, struct active_controller, _watcher);
    broker_probes_update(&active->_probes);
    active_controller_check(active);
}

void active_controller_track_brokers(struct active_controller *active)
{
    broker_probes_update(&active->_probes);
}

/* ---- start and stop ---------------------------------------------------------------------------------------------- */

void active_controller_init(struct active_controller *active, const struct cluster_node *node,
                            const struct lifecycle *own_broker)
{
    *active = (struct active_controller){.node = node,
                                         .own_broker = own_broker,
                                         ._next_ms = -1,
                                         ._watcher.changed = active_epoch_changed,
                                         ._timer.fire = active_timer,
                                         ._hook.run = active_run};
    broker_probes_init(&active->_probes, active);
    leader_recovery_init(&active->recovery, node);
    metadata_watch(node->metadata, &active->_watcher);
}

bool active_controller_is_idle(const struct active_controller *active)
{
    return !active->_is_changing && leader_recovery_is_idle(&active->recovery) &&
           (active->node == NULL || broker_probes_is_idle(&active->_probes));
}

void active_controller_stop(struct active_controller *active)
{
    active->_is_stopping = true;
    io_timer_stop(active_io(active), &active->_timer);
    broker_probes_stop(&active->_probes);
    leader_recovery_stop(&active->recovery);
}

void active_controller_fini(struct active_controller *active)
{
    if (active->node == NULL)
        return;
    io_hook_stop(&active->_hook);
    leader_recovery_fini(&active->recovery);
    broker_probes_fini(&active->_probes);
    sessions_fini(&active->_sessions);
}
