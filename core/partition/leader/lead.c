#include "core/partition/leader/lead.h"

#include "core/controller/controller.h"
#include "core/log/follower/log_follow.h"
#include "core/meta/assignment.h"
#include "core/partition/follower/follow.h"
#include "core/partition/internal.h"
#include "core/partition/leader/held_acks.h"
#include "core/partition/leader/isr_log.h"
#include "core/partition/leader/mirror_lag.h"
#include "core/partition/leader/stalled_followers.h"
#include "core/partition/repair.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "io/base/interval.h"
#include "io/reactor/diag.h"

struct replicas_leader lead_position(const struct partition *partition)
{
    const struct partition_context *context = partition->_context;
    int64_t lag_ms = interval_bound_ms(context->config->replica_lag_time_max_ms);
    int64_t start = partition->_repair == NULL ? log_start_offset(partition->log) : repair_log_start(partition);
    return (struct replicas_leader){.start_offset = start,
                                    .end_offset = log_end_offset(partition->log),
                                    .counted_offset = partition_counted_end(partition),
                                    .now_ns = io_now_ns(context->io),
                                    .lag_ns = lag_ms * NS_PER_MS,
                                    .min_in_sync = partition_min_isr(partition)};
}

/* An AlterPartition response can precede its image, and does not tell whether a replica has become eligible. */
int32_t partition_min_isr(const struct partition *partition)
{
    int32_t configured = partition->config->min_insync_replicas;
    if (partition->image != NULL && partition->image->partition_epoch == partition->partition_epoch)
        return assignment_min_isr(partition->image, configured);
    return MIN(configured, partition->replica_count);
}

static bool lead_is_replica_offline(const struct partition *partition, const struct image_broker *broker)
{
    const struct image_topic *topic = image_topic_by_id(partition->_context->image, partition->topic_id);
    const struct image_partition *state = topic == NULL ? NULL : image_partition_at(topic, partition->index);
    return state != NULL && !controller_replica_is_online(broker, state);
}

/* Which replicas the image allows into the ISR, like Kafka's Partition.isReplicaIsrEligible. A replica in a failed
 * directory is also kept out: its last fetch may have reached the log end, and then it would never lag. */
static void lead_update_eligibility(const struct partition *partition)
{
    const struct image *image = partition->_context->image;
    for (int32_t i = 0; i < partition->replicas->count; i++) {
        struct replica *replica = &partition->replicas->items[i];
        const struct image_broker *broker = image == NULL ? NULL : image_broker_by_id(image, replica->id);
        bool is_eligible = broker != NULL && !broker->fenced && !broker->in_controlled_shutdown &&
                           (replica->broker_epoch == -1 || replica->broker_epoch == broker->epoch) &&
                           (replica_is_in_isr(replica) || !lead_is_replica_offline(partition, broker));
        replica_set_eligible(replica, is_eligible);
    }
}

static void lead_complete_waiting(struct partition *partition)
{
    partition_complete_appends(partition);
    held_acks_release(partition);
    partition_complete_deletions(partition);
    partition_complete_leadership_checks(partition);
}

/* Until the followers have passed the durable offset, a newer one would complete nothing. So the journal need not wake
 * this shard for it: the followers' acknowledgement does. */
static bool lead_waits_for_followers(const struct partition *partition, const struct replicas_leader *leader)
{
    int64_t durable = log_durable_offset(partition->log);
    return partition->config->durability == CONFIG_DURABILITY_FLUSHED && partition->high_watermark <= durable &&
           replicas_followers_end(partition->replicas, leader) <= durable;
}

void lead_advance(struct partition *partition)
{
    if (partition->replicas == NULL || partition->state != PARTITION_ONLINE || partition->_appends.write != NULL)
        return;
    lead_update_eligibility(partition);
    const struct replicas_leader leader = lead_position(partition);
    log_defer_reports(partition->log, lead_waits_for_followers(partition, &leader));
    int64_t offset = replicas_high_watermark(partition->replicas, &leader);
    if (offset > partition->high_watermark) {
        partition_advance_high_watermark(partition, offset);
        partition->_context->listener->high_watermark_moved(partition);
    }
    lead_complete_waiting(partition);
}

bool partition_knows_its_end(const struct partition *partition)
{
    return partition->replicas == NULL || partition->high_watermark >= partition->replicas->epoch_start;
}

/* ---- becoming leader --------------------------------------------------------------------------------------------- */

void partition_forget_role(struct partition *partition)
{
    if (partition->replicas == NULL)
        return;
    if (partition->log != NULL)
        log_defer_reports(partition->log, false);
    list_remove(&partition->replicas->stall.link);
    mem_free(partition->_context->mem, partition->replicas, replicas_bytes(partition->replicas->capacity));
    partition->replicas = NULL;
}

static bool lead_reserve_replicas(struct partition *partition, int32_t count)
{
    struct mem *mem = partition->_context->mem;
    struct replicas *before = partition->replicas;
    if (before != NULL && before->capacity >= count)
        return true;
    struct replicas *replicas = mem_alloc_zero(mem, replicas_bytes(count));
    if (replicas == NULL)
        return false;
    if (before != NULL)
        memcpy(replicas, before, replicas_bytes(before->capacity));
    replicas->capacity = count;
    replicas->stall.partition = partition;
    list_init(&replicas->stall.link);
    partition_forget_role(partition);
    partition->replicas = replicas;
    if (before != NULL) /* requests may be waiting */
        stalled_followers_watch(partition);
    return true;
}

/* The epoch enters the leader epoch cache before its first append (KAFKA-7415). */
static enum err begin_epoch(struct partition *partition, const struct image_partition *now)
{
    enum err err = log_begin_epoch(partition->log, partition->leader_epoch);
    if (err != ERR_OK)
        return err;
    bool is_known = log_last_epoch(partition->log) == partition->leader_epoch;
    if (!is_known)
        DIAG(partition->_context->io, DIAG_WARN,
             "a log has a higher leader epoch than the metadata, which is older or another cluster's; followers may "
             "not catch up",
             "topic=%s partition=%d log_epoch=%d leader_epoch=%d", partition->topic, partition->index,
             log_last_epoch(partition->log), partition->leader_epoch);
    replicas_lead(partition->replicas, partition->_context->broker_id, now->replicas, now->replica_count, now->isr,
                  now->isr_count, is_known ? log_last_epoch_start(partition->log) : log_end_offset(partition->log),
                  partition->high_watermark, io_now_ns(partition->_context->io));
    partition->_role.epoch = partition->leader_epoch;
    return ERR_OK;
}

/* Only a new partition epoch ends a pending change, because until then the controller may still apply it. */
static void lead_set_isr(struct partition *partition, int32_t partition_epoch, const int32_t *isr, int32_t isr_count)
{
    struct metrics *metrics = partition->_context->metrics;
    int32_t before = replicas_committed_count(partition->replicas);
    metrics_add(metrics, METRIC_ISR_SHRINKS, partition->replicas->is_changing && isr_count < before);
    metrics_add(metrics, METRIC_ISR_EXPANDS, partition->replicas->is_changing && isr_count > before);
    partition->replicas->isr_epoch = partition_epoch;
    replicas_take_isr(partition->replicas, isr, isr_count);
}

static void lead_apply_image(struct partition *partition)
{
    const struct image_partition *now = partition->image;
    if (partition_writes_earlier_epoch(partition)) /* the new epoch begins after those batches, when they are written */
        return;
    bool is_new = partition->replicas == NULL || partition->_role.epoch != partition->leader_epoch;
    bool ready = lead_reserve_replicas(partition, now->replica_count);
    if (ready && is_new)
        ready = begin_epoch(partition, now) == ERR_OK;
    else if (ready)
        ready = replicas_assign(partition->replicas, now->replicas, now->replica_count);
    if (!ready) {
        partition_forget_role(partition);
        partition_complete_leadership_checks(partition);
        partition->_context->must_retry = true;
        return;
    }
    if (!is_new && now->partition_epoch > partition->replicas->isr_epoch)
        isr_log_change(partition, now->isr, now->isr_count);
    if (is_new || now->partition_epoch > partition->replicas->isr_epoch)
        lead_set_isr(partition, now->partition_epoch, now->isr, now->isr_count);
    lead_advance(partition);
}

void partition_take_role(struct partition *partition)
{
    mirror_lag_configure(partition);
    partition_followers_move(partition);
    follow_revalidate(partition);
    bool has_role = partition->state == PARTITION_ONLINE && (partition->replica_count > 1 || !partition->leads);
    if (has_role && !partition->_role.is_announced) /* a killed process may have left transactions in the page cache */
        partition_require_flush(partition, log_end_offset(partition->log));
    /* If a follower operation is in progress, its end calls this again. */
    if (partition->state == PARTITION_ONLINE && partition->_follower.operation == NULL) {
        if (!partition->leads || partition->replica_count == 1)
            partition_forget_role(partition);
        if (!partition->leads)
            partition_resign(partition);
        else if (partition->replica_count > 1)
            lead_apply_image(partition);
        else
            lead_complete_waiting(partition);
    }
    if (has_role && partition_counted_end(partition) < log_end_offset(partition->log))
        /* Records that a killed process left in the page cache count once they are durable. */
        log_flush(partition->log);
    repair_update(partition);
    if (has_role || partition->_role.is_announced)
        partition->_context->listener->role_changed(partition);
    partition->_role.is_announced = has_role;
}

/* ---- followers --------------------------------------------------------------------------------------------------- */

int16_t lead_check_follower(struct partition *partition, const struct partition_read *read)
{
    struct replica *replica = partition->replicas == NULL ? NULL : replicas_find(partition->replicas, read->replica_id);
    if (replica == NULL || replica->id == partition->replicas->own_id)
        return read->current_leader_epoch >= 0 ? KAFKA_ERROR_UNKNOWN_LEADER_EPOCH : KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    const struct image *image = partition->_context->image;
    const struct image_broker *broker = image == NULL ? NULL : image_broker_by_id(image, replica->id);
    bool is_old = broker != NULL && read->replica_epoch >= 0 && read->replica_epoch < broker->epoch;
    return is_old ? KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER : KAFKA_ERROR_NONE;
}

void lead_note_position(struct partition *partition, const struct partition_read *read)
{
    const struct replicas_leader leader = lead_position(partition);
    struct replica *replica = replicas_find(partition->replicas, read->replica_id);
    if (read->fetch_offset != replica->end_offset)
        partition_follower_moved(partition, replica->id, read->fetch_offset);
    replicas_fetched(partition->replicas, replica, read->fetch_offset, read->replica_start_offset, read->replica_epoch,
                     &leader);
    lead_advance(partition);
    if (!replica_is_in_isr(replica) && !partition->replicas->is_changing &&
        replicas_catches_up(partition->replicas, replica, &leader))
        partition->_context->listener->isr_change_due(partition);
}

void lead_note_fetch(struct partition *partition, struct partition_read *read)
{
    struct replica *replica = replicas_find(partition->replicas, read->replica_id);
    read->is_called = replicas_note_check(partition->replicas, replica, !read->_was_noted);
    read->_was_noted = true;
    lead_note_position(partition, read);
}

bool lead_wants_verification(const struct partition *partition, const struct partition_read *read)
{
    enum { REFETCH_MS = 2000 };
    const struct replica *replica = replicas_find(partition->replicas, read->replica_id);
    return !replica_is_in_isr(replica) || read->fetch_offset < partition->high_watermark ||
           replica->fetched_ns - replica->progress_ns >= REFETCH_MS * NS_PER_MS;
}

static bool lead_is_in_rack(const struct image_broker *broker, struct slice rack)
{
    return broker != NULL && !broker->fenced && broker->rack != NULL && slice_equal_string(rack, broker->rack);
}

bool partition_may_redirect(const struct partition *partition, struct slice rack)
{
    const struct replicas *replicas = partition->replicas;
    return replicas != NULL && !lead_is_in_rack(image_broker_by_id(partition->_context->image, replicas->own_id), rack);
}

int32_t partition_near_replica(const struct partition *partition, struct slice rack, int64_t offset)
{
    const struct replicas *replicas = partition->replicas;
    const struct image *image = partition->_context->image;
    const struct replica *best = NULL;
    if (rack.length == 0 || !partition_may_redirect(partition, rack))
        return -1;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        bool has_it = replica->start_offset >= 0 && replica->start_offset <= offset && offset <= replica->end_offset;
        if (replica->id == replicas->own_id || !replica_is_in_isr(replica) || !has_it ||
            !lead_is_in_rack(image_broker_by_id(image, replica->id), rack))
            continue;
        if (best == NULL || replica->end_offset > best->end_offset ||
            (replica->end_offset == best->end_offset && replica->caught_up_ns > best->caught_up_ns))
            best = replica;
    }
    return best == NULL ? -1 : best->id;
}

bool lead_is_throttled(struct partition *partition, const struct partition_read *read)
{
    struct partition_context *context = partition->_context;
    const struct replica *replica = replicas_find(partition->replicas, read->replica_id);
    if (!partition->_role.is_leader_throttled || replica_is_in_isr(replica))
        return false;
    return throttle_wait_ns(&context->leader_throttle, context->config->leader_replication_throttled_rate,
                            io_now_ns(context->io)) > 0;
}

/* ---- the ISR ----------------------------------------------------------------------------------------------------- */

bool partition_isr_propose(struct partition *partition, bool shrinks)
{
    if (partition->replicas == NULL || partition->state != PARTITION_ONLINE)
        return false;
    lead_update_eligibility(partition);
    const struct replicas_leader leader = lead_position(partition);
    return replicas_open_change(partition->replicas, &leader, shrinks);
}

void partition_isr_drop(struct partition *partition)
{
    if (partition->replicas == NULL)
        return;
    replicas_drop_change(partition->replicas);
    lead_advance(partition);
}

void partition_isr_commit(struct partition *partition, int32_t leader_epoch, int32_t partition_epoch,
                          const int32_t *isr, int32_t isr_count)
{
    struct replicas *replicas = partition->replicas;
    if (replicas == NULL || leader_epoch != partition->leader_epoch || partition_epoch < partition->partition_epoch)
        return;
    partition->partition_epoch = partition_epoch;
    partition->isr_count = isr_count;
    partition_followers_move(partition);
    isr_log_change(partition, isr, isr_count);
    lead_set_isr(partition, partition_epoch, isr, isr_count);
    lead_advance(partition);
}
