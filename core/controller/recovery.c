/* The election rules for partitions without a leader: which log is the most complete, and when that is certain. */
#include "core/controller/recovery.h"

#include "core/controller/internal.h"
#include "core/controller/partition_change.h"
#include "io/base/array.h"

enum {
    RECOVERY_ELECTIONS_MAX = 5000,   /* per batch of records */
    RECOVERY_UNCLEAN_WAIT_MS = 2000, /* for the report of a live replica, where unclean elections are allowed */
    RECOVERY_OVERLAP_WAIT_MS = 2000, /* for the second report of a replica with a newer epoch */
    RECOVERY_UNREACHABLE_MS = 30000,
};

/* The reports of one partition, counted. "Members" are those of the last known ISR. */
struct recovery_tally {
    const struct recovery_replica *best; /* NULL: no report */
    bool best_is_member;
    int32_t reported, reported_members, durable_members, missing_members;
    int32_t missing;   /* replicas without a report that may have a log */
    int32_t discarded; /* replicas whose log is known to be gone */
    int32_t online, pending, responded;
};

/* Without the ELR feature the last member stays in the ISR. */
static bool recovery_is_member(const struct image_partition *state, int32_t id)
{
    return ids_contain(state->isr, state->isr_count, id) || ids_contain(state->elr, state->elr_count, id) ||
           ids_contain(state->last_known_elr, state->last_known_elr_count, id);
}

/* Above 0: a is more complete than b. A log without epochs is compared by its end offset alone: it is empty, perhaps
 * at a start offset beyond all that the other one has. */
static int recovery_compare(const struct recovery_replica *a, const struct recovery_replica *b)
{
    bool have_epochs = a->last_epoch >= 0 && b->last_epoch >= 0;
    if (a->last_epoch != b->last_epoch && (have_epochs || a->end_offset == b->end_offset))
        return a->last_epoch > b->last_epoch ? 1 : -1;
    return (a->end_offset > b->end_offset) - (a->end_offset < b->end_offset);
}

static bool recovery_is_discarded(const struct image *image, const struct image_partition *state, int32_t id)
{
    return image_broker_by_id(image, id) == NULL ||
           uuid_equal(controller_directory_of(state, id), CONTROLLER_DIRECTORY_LOST);
}

static bool recovery_has_report(const struct recovery_replica *replica, const struct image *image,
                                const struct image_partition *state)
{
    return replica->has_reported && replica->broker_epoch == recovery_broker_epoch(image, state, replica->broker_id);
}

/* NULL: no member has reported. */
static const struct recovery_replica *recovery_best_member(const struct recovery_partition *partition,
                                                           const struct image *image,
                                                           const struct image_partition *state)
{
    const struct recovery_replica *best = NULL;
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        if (recovery_is_member(state, replica->broker_id) && recovery_has_report(replica, image, state) &&
            (best == NULL || recovery_compare(replica, best) > 0))
            best = replica;
    }
    return best;
}

static bool recovery_has_newer_epoch(const struct recovery_replica *replica, const struct recovery_replica *member)
{
    return member != NULL && member->last_epoch >= 0 && replica->last_epoch > member->last_epoch;
}

/* A leader can commit older records without writing any itself. A newer epoch on a replica that had left the ISR may
 * therefore be an uncommitted tail in their place, unless the replica shows that the member has lost records. */
static bool recovery_may_lack_commits(const struct recovery_replica *replica, const struct recovery_replica *member)
{
    const struct recovery_overlap *overlap = &replica->_overlap;
    return recovery_has_newer_epoch(replica, member) &&
           (overlap->epoch != member->last_epoch ||
            (overlap->end_offset < member->end_offset && !overlap->has_newer_commit));
}

/* True: a response is outstanding. */
static bool recovery_query_overlaps(struct recovery_partition *partition, const struct image *image,
                                    const struct image_partition *state)
{
    const struct recovery_replica *member = recovery_best_member(partition, image, state);
    bool is_waiting = false;
    for (int32_t i = 0; i < partition->replica_count; i++) {
        struct recovery_replica *replica = &partition->replicas[i];
        if (replica->has_reported && recovery_has_newer_epoch(replica, member) &&
            replica->_overlap.epoch != member->last_epoch)
            recovery_query_overlap(replica, member->last_epoch);
        is_waiting |= !replica->has_reported && replica->_overlap.epoch >= 0;
    }
    return is_waiting;
}

static struct recovery_tally recovery_count(const struct recovery_partition *partition, const struct image *image,
                                            const struct image_topic *topic)
{
    const struct image_partition *state = &topic->partitions[partition->index];
    struct recovery_tally tally = {0};
    const struct recovery_replica *best_member = recovery_best_member(partition, image, state);
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        bool is_member = recovery_is_member(state, replica->broker_id);
        bool is_online = recovery_broker_epoch(image, state, replica->broker_id) >= 0;
        tally.online += is_online;
        tally.responded += replica->has_responded;
        if (!recovery_has_report(replica, image, state)) {
            bool is_discarded = recovery_is_discarded(image, state, replica->broker_id);
            tally.discarded += is_discarded;
            tally.missing += !is_discarded;
            tally.missing_members += is_member && !is_discarded;
            tally.pending += is_online;
            continue;
        }
        tally.reported++;
        tally.reported_members += is_member;
        tally.durable_members +=
            is_member && replica->is_ringmain && topic->config.durability == CONFIG_DURABILITY_FLUSHED;
        if (recovery_may_lack_commits(replica, best_member))
            continue;
        int order = tally.best == NULL ? 1 : recovery_compare(replica, tally.best);
        if (order > 0 || (order == 0 && is_member && !tally.best_is_member)) {
            tally.best = replica;
            tally.best_is_member = is_member;
        }
    }
    return tally;
}

int32_t recovery_best_replica(const struct recovery *recovery, const struct image *image,
                              const struct image_topic *topic, int32_t index)
{
    const struct recovery_partition *partition = recovery == NULL ? NULL : recovery_find(recovery, topic->id, index);
    if (partition == NULL || !recovery_is_current(partition, image))
        return -1;
    const struct recovery_replica *best = recovery_count(partition, image, topic).best;
    return best == NULL ? -1 : best->broker_id;
}

/* Rules 1 to 3 of recovery.h. */
static enum recovery_outcome recovery_judge(struct recovery_partition *partition, const struct recovery_tally *tally,
                                            int64_t wait_ms, int64_t now_ms)
{
    bool has_members =
        tally->missing_members == 0 ? tally->reported_members > 0 : tally->durable_members > 0 && tally->reported >= 2;
    if (!has_members || !tally->best_is_member)
        partition->_waiting_ms = -1;
    else if (partition->_waiting_ms < 0)
        partition->_waiting_ms = now_ms;
    if (tally->durable_members >= 2 || (tally->missing == 0 && tally->reported_members > 0))
        return RECOVERY_COMPLETE;
    /* Every member came back with another disk: what the others lack is lost, and waiting cannot bring it back. That
     * is not so for a deleted partition directory or an unregistered broker, which an operator can restore. */
    if (tally->best != NULL && tally->missing == 0 && tally->discarded == 0)
        return RECOVERY_UNCLEAN;
    bool has_waited = partition->_waiting_ms >= 0 && wait_ms >= 0 && now_ms - partition->_waiting_ms >= wait_ms;
    return has_waited ? RECOVERY_AFTER_WAIT : RECOVERY_WAIT;
}

static const struct recovery_replica *recovery_first_online(const struct recovery_partition *partition)
{
    for (int32_t i = 0; i < partition->replica_count; i++)
        if (partition->replicas[i].broker_epoch >= 0)
            return &partition->replicas[i];
    return NULL;
}

/* A firewall may keep the controllers from the brokers' listeners, which Apache Kafka does not need. If no replica can
 * be reached at all, its rule applies: the last known leader is elected once no eligible replica is left. */
static const struct recovery_replica *recovery_unreachable_leader(const struct recovery_partition *partition,
                                                                  const struct image_partition *state,
                                                                  const struct recovery_tally *tally, int64_t now_ms)
{
    if (tally->responded > 0 || now_ms - partition->_changed_ms < RECOVERY_UNREACHABLE_MS || state->elr_count > 0 ||
        state->last_known_elr_count == 0)
        return NULL;
    for (int32_t i = 0; i < partition->replica_count; i++)
        if (partition->replicas[i].broker_id == state->last_known_elr[0] && partition->replicas[i].broker_epoch >= 0)
            return &partition->replicas[i];
    return NULL;
}

/* NULL: the partition waits. */
static const struct recovery_replica *recovery_choose(const struct controller *controller,
                                                      const struct image_topic *topic,
                                                      struct recovery_partition *partition, int64_t now_ms,
                                                      enum recovery_outcome *outcome)
{
    if (recovery_query_overlaps(partition, controller->image, &topic->partitions[partition->index]) &&
        now_ms - partition->_changed_ms < RECOVERY_OVERLAP_WAIT_MS)
        return NULL;
    struct recovery_tally tally = recovery_count(partition, controller->image, topic);
    int64_t wait_ms = controller->image->config->ringmain_recovery_wait_ms;
    *outcome = recovery_judge(partition, &tally, wait_ms, now_ms);
    if (*outcome != RECOVERY_WAIT || tally.online == 0)
        return tally.best;
    *outcome = RECOVERY_UNCLEAN;
    if (!controller_allows_unclean(controller, topic))
        return wait_ms < 0
                   ? NULL
                   : recovery_unreachable_leader(partition, &topic->partitions[partition->index], &tally, now_ms);
    if (tally.pending > 0 && now_ms - partition->_changed_ms < RECOVERY_UNCLEAN_WAIT_MS)
        return NULL;
    return tally.best != NULL ? tally.best : recovery_first_online(partition);
}

/* Replicas with the same log as the leader are in sync from the start, so that it does not acknowledge alone. */
static enum err recovery_elect(struct controller *controller, const struct image_topic *topic,
                               const struct recovery_partition *partition, const struct recovery_replica *leader,
                               enum recovery_outcome outcome)
{
    struct partition_change change;
    const struct partition_change_record *record;
    int32_t *isr = ARENA_ARRAY(controller->arena, int32_t, (size_t)partition->replica_count);
    if (isr == NULL || !partition_change_init(&change, controller, topic, partition->index))
        return ERR_NO_MEMORY;
    change.most_complete = leader->broker_id;
    if (outcome == RECOVERY_UNCLEAN) {
        change.election = ELECT_UNCLEAN;
        return partition_change_write(&change, controller, &record);
    }
    change.isr = (struct id_list){isr, 0};
    change.recovery_state = 0;
    for (int32_t i = 0; i < partition->replica_count; i++)
        if (partition->replicas[i].has_reported && recovery_compare(&partition->replicas[i], leader) == 0)
            isr[change.isr.count++] = partition->replicas[i].broker_id;
    return partition_change_write(&change, controller, &record);
}

enum err controller_recover_leaders(struct controller *controller, struct recovery *recovery, int64_t now_ms,
                                    struct recovery_observer *observer)
{
    ASSERT(recovery->_image_offset == controller->image->offset);
    LIST_EACH(link, &recovery->partitions)
    {
        struct recovery_partition *partition = RECOVERY_PARTITION_OF(link);
        const struct image_topic *topic = image_topic_by_id(controller->image, partition->topic_id);
        enum recovery_outcome outcome;
        const struct recovery_replica *leader = recovery_choose(controller, topic, partition, now_ms, &outcome);
        if (leader == NULL)
            continue;
        if (controller->records.count >= RECOVERY_ELECTIONS_MAX)
            return ERR_OK;
        enum err err = recovery_elect(controller, topic, partition, leader, outcome);
        if (err != ERR_OK)
            return err;
        if (observer != NULL)
            observer->elected(observer, topic, partition, leader, outcome);
    }
    return ERR_OK;
}
