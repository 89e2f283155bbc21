/* The election rules for partitions without a leader: which log is the most complete, and when that is certain. */
#include "core/controller/recovery.h"

#include "core/controller/internal.h"
#include "core/controller/partition_change.h"
#include "core/controller/undelete.h"
#include "core/meta/leadership.h"
#include "io/base/array.h"
#include "io/base/coverage_mark.h"

enum {
    RECOVERY_ELECTIONS_MAX = 5000,   /* per batch of records */
    RECOVERY_UNCLEAN_WAIT_MS = 2000, /* for the report of a live replica, where unclean elections are allowed */
    RECOVERY_OVERLAP_WAIT_MS = 2000, /* for the offsets at which the logs diverge */
    RECOVERY_UNREACHABLE_MS = 30000,
};

/* The reports of one partition, counted. "Members" are those of the last known ISR. */
struct recovery_tally {
    const struct recovery_replica *best; /* NULL: no report */
    bool best_is_member;
    bool has_one_source; /* a reassignment copies an only replica */
    bool lacks_source;   /* the only replica is being copied, and is empty or behind the copy */
    bool is_undecided;   /* two members diverge, and nothing shows which one has the committed records */
    int32_t reported, reported_members, durable_members, missing_members;
    int32_t missing;   /* replicas without a report that may have a log */
    int32_t discarded; /* replicas whose log is known to be gone */
    int32_t online, pending, responded;
    bool is_undeleted; /* a replica that is online and has not reported is recovering its log, or has no files */
};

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

static bool recovery_has_newer_epoch(const struct recovery_replica *replica, const struct recovery_replica *other)
{
    return replica->has_reported && other->has_reported && other->last_epoch >= 0 &&
           replica->last_epoch > other->last_epoch;
}

/* ---- logs that diverge ------------------------------------------------------------------------------------------- */

/* True: a response is outstanding. */
static bool recovery_query_overlaps(struct recovery_partition *partition)
{
    bool is_waiting = false;
    for (int32_t i = 0; i < partition->replica_count; i++)
        for (int32_t k = 0; k < partition->replica_count; k++) {
            struct recovery_replica *newer = &partition->replicas[i], *older = &partition->replicas[k];
            struct recovery_overlap *overlap = recovery_overlap_of(partition, newer, older);
            if (!recovery_has_newer_epoch(newer, older) || overlap->is_known)
                continue;
            if (overlap->queried == NULL)
                *overlap = (struct recovery_overlap){
                    .queried = newer, .other = older, .epoch = older->last_epoch, .end_offset = older->end_offset};
            is_waiting = true;
        }
    return is_waiting;
}

/* Below the result both logs have the same records. -1: not known. */
static int64_t recovery_common_offset(const struct recovery_partition *partition, const struct recovery_replica *a,
                                      const struct recovery_replica *b)
{
    if (!recovery_has_newer_epoch(a, b) && !recovery_has_newer_epoch(b, a))
        return MIN(a->end_offset, b->end_offset);
    const struct recovery_overlap *overlap =
        a->last_epoch > b->last_epoch ? recovery_overlap_of(partition, a, b) : recovery_overlap_of(partition, b, a);
    return overlap->is_known ? overlap->end_offset : -1;
}

/* Of three members at most one has lost records, so what is committed is in two of them. NULL: there is no third. */
static const struct recovery_replica *recovery_decide_by_third(const struct recovery_partition *partition,
                                                               const struct image_partition *state,
                                                               const struct recovery_replica *newer,
                                                               const struct recovery_replica *older)
{
    const struct recovery_replica *winner = NULL;
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *third = &partition->replicas[i];
        if (third == newer || third == older || !third->has_reported || third->written_offset > third->end_offset ||
            !controller_was_in_sync(state, third->broker_id))
            continue;
        int64_t with_newer = recovery_common_offset(partition, third, newer);
        int64_t with_older = recovery_common_offset(partition, third, older);
        if (with_newer >= 0 && with_older > with_newer)
            return older;
        if (with_newer >= 0 && with_older >= 0)
            winner = newer;
    }
    return winner;
}

/* Which of two logs has the committed records? A leader can commit older records without writing any itself, so the
 * newer epoch may be an uncommitted tail in their place. NULL: nothing shows it. */
static const struct recovery_replica *recovery_decide(const struct recovery_partition *partition,
                                                      const struct image_partition *state,
                                                      const struct recovery_replica *newer,
                                                      const struct recovery_replica *older)
{
    bool newer_is_member = controller_was_in_sync(state, newer->broker_id);
    bool older_is_member = controller_was_in_sync(state, older->broker_id);
    int64_t common_offset = recovery_common_offset(partition, newer, older);
    if (newer_is_member && newer->last_epoch == partition->leader_epoch - 1) /* no leader has followed that one */
        return newer;
    if (common_offset >= 0 && (common_offset >= older->end_offset || newer->high_watermark > common_offset))
        return newer;
    if (common_offset >= 0 && older->high_watermark > common_offset)
        return older;
    if (!newer_is_member || !older_is_member)
        return older_is_member ? older : newer;
    return recovery_decide_by_third(partition, state, newer, older);
}

/* Between two members that nothing tells apart, the last known leader wins, as in Apache Kafka. */
static bool recovery_may_lack_commits(const struct recovery_partition *partition, const struct image_partition *state,
                                      const struct recovery_replica *replica, bool *is_undecided)
{
    bool may_lack = false;
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *older = &partition->replicas[i];
        if (!recovery_has_newer_epoch(replica, older))
            continue;
        const struct recovery_replica *winner = recovery_decide(partition, state, replica, older);
        if (winner == older)
            return true;
        *is_undecided |= winner == NULL;
        may_lack |= winner == NULL && state->last_known_elr_count > 0 && state->last_known_elr[0] == older->broker_id;
    }
    return may_lack;
}

/* ---- elections --------------------------------------------------------------------------------------------------- */

/* Of two equal logs, a member's is better, and then one that has not lost its end. */
static bool recovery_is_better(const struct image_partition *state, const struct recovery_replica *replica,
                               const struct recovery_replica *best)
{
    int order = best == NULL ? 1 : recovery_compare(replica, best);
    if (order == 0)
        order = controller_was_in_sync(state, replica->broker_id) - controller_was_in_sync(state, best->broker_id);
    if (order == 0)
        order = (best->written_offset > best->end_offset) - (replica->written_offset > replica->end_offset);
    /* The last leader has applied every DeleteRecords, which a replica that was down has missed. */
    bool was_leader = state->last_known_elr_count > 0 && state->last_known_elr[0] == replica->broker_id;
    if (order == 0 && was_leader && replica->start_offset > best->start_offset) {
        COVERAGE_MARK(last_leader_has_deleted_more);
        return true;
    }
    return order > 0;
}

/* A member that has lost its end still knows where that was, and so it vouches only for a log that reaches there. */
static void recovery_count_members(const struct recovery_partition *partition, const struct image *image,
                                   const struct image_topic *topic, struct recovery_tally *tally)
{
    const struct image_partition *state = &topic->partitions[partition->index];
    for (int32_t i = 0; tally->best != NULL && i < partition->replica_count; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        if (!recovery_has_report(replica, image, state) || !controller_was_in_sync(state, replica->broker_id))
            continue;
        bool vouches =
            replica->written_offset <= replica->end_offset || replica->written_offset <= tally->best->end_offset;
        tally->reported_members += vouches || tally->best_is_member;
        tally->durable_members +=
            vouches && replica->is_ringmain && topic->config.durability == CONFIG_DURABILITY_FLUSHED;
    }
}

static bool recovery_lacks_source(const struct recovery_partition *partition, const struct image_partition *state,
                                  const struct recovery_replica *best)
{
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        if (!ids_contain(state->adding, state->adding_count, replica->broker_id))
            return replica->end_offset == 0 || recovery_compare(replica, best) < 0;
    }
    return false;
}

static struct recovery_tally recovery_count(const struct recovery_partition *partition, const struct image *image,
                                            const struct image_topic *topic)
{
    const struct image_partition *state = &topic->partitions[partition->index];
    struct recovery_tally tally = {0};
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        bool is_online = recovery_broker_epoch(image, state, replica->broker_id) >= 0;
        tally.online += is_online;
        tally.responded += replica->has_responded;
        if (!recovery_has_report(replica, image, state)) {
            bool is_discarded = recovery_is_discarded(image, state, replica->broker_id);
            tally.discarded += is_discarded;
            tally.missing += !is_discarded;
            tally.missing_members += controller_was_in_sync(state, replica->broker_id) && !is_discarded;
            tally.pending += is_online;
            continue;
        }
        tally.reported++;
        if (!recovery_may_lack_commits(partition, state, replica, &tally.is_undecided) &&
            recovery_is_better(state, replica, tally.best))
            tally.best = replica;
    }
    tally.best_is_member = tally.best != NULL && controller_was_in_sync(state, tally.best->broker_id);
    tally.has_one_source = state->adding_count > 0 && state->replica_count - state->adding_count == 1;
    tally.lacks_source =
        tally.has_one_source && tally.best != NULL && recovery_lacks_source(partition, state, tally.best);
    recovery_count_members(partition, image, topic, &tally);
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

/* Rules 1 to 4 of recovery.h. */
static enum recovery_outcome recovery_judge(struct recovery_partition *partition, const struct recovery_tally *tally,
                                            int64_t wait_ms, int64_t now_ms)
{
    bool has_members =
        tally->missing_members == 0 ? tally->reported_members > 0 : tally->durable_members > 0 && tally->reported >= 2;
    has_members |= tally->is_undeleted && tally->reported_members > 0 && tally->online == partition->replica_count;
    if (!has_members || (!tally->best_is_member && !tally->is_undecided))
        partition->_waiting_ms = -1;
    else if (partition->_waiting_ms < 0)
        partition->_waiting_ms = now_ms;
    bool has_waited = partition->_waiting_ms >= 0 && wait_ms >= 0 && now_ms - partition->_waiting_ms >= wait_ms;
    if (tally->is_undecided)
        return has_waited ? RECOVERY_UNDECIDED : RECOVERY_WAIT;
    bool awaits_others = tally->is_undeleted && tally->pending > 0 && now_ms - partition->_changed_ms < wait_ms;
    if ((tally->durable_members >= 2 && !awaits_others) || (tally->missing == 0 && tally->reported_members > 0))
        return RECOVERY_COMPLETE;
    if (tally->has_one_source && tally->best_is_member && tally->durable_members > 0 && tally->missing_members == 0 &&
        tally->pending == 0) {
        COVERAGE_MARK(only_replica_elected_without_its_receivers);
        return RECOVERY_COMPLETE;
    }
    /* No member is left and every replica has a log, so waiting cannot bring back more. A broker without its disk does
     * not report. A deleted partition directory or an unregistered broker can still be restored, and so can the disk
     * of a move's only source, on which an earlier release creates an empty log. */
    if (tally->best != NULL && tally->missing == 0 && tally->discarded == 0 && !tally->lacks_source)
        return RECOVERY_UNCLEAN;
    return has_waited ? RECOVERY_AFTER_WAIT : RECOVERY_WAIT;
}

/* A replica that is still being filled is no candidate while another log may return. */
static const struct recovery_replica *recovery_unclean_leader(const struct recovery_partition *partition,
                                                              const struct image_partition *state,
                                                              const struct recovery_tally *tally)
{
    if (tally->best != NULL && (tally->missing == 0 || !controller_is_being_filled(state, tally->best->broker_id)))
        return tally->best;
    const struct recovery_replica *best = NULL;
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        if (replica->broker_epoch < 0 || controller_is_being_filled(state, replica->broker_id))
            continue;
        if (best == NULL || (replica->has_reported && (!best->has_reported || recovery_compare(replica, best) > 0)))
            best = replica;
    }
    return best;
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
    if (recovery_query_overlaps(partition) && now_ms - partition->_changed_ms < RECOVERY_OVERLAP_WAIT_MS)
        return NULL;
    struct recovery_tally tally = recovery_count(partition, controller->image, topic);
    int64_t wait_ms = controller->image->config->ringmain_recovery_wait_ms;
    tally.is_undeleted = controller_is_undeleting(controller->image, topic);
    *outcome = recovery_judge(partition, &tally, wait_ms, now_ms);
    if (*outcome != RECOVERY_WAIT || tally.online == 0)
        return tally.best;
    *outcome = RECOVERY_UNCLEAN;
    if (!controller_allows_unclean(controller, topic))
        return wait_ms < 0 || tally.is_undeleted
                   ? NULL
                   : recovery_unreachable_leader(partition, &topic->partitions[partition->index], &tally, now_ms);
    if (tally.pending > 0 && now_ms - partition->_changed_ms < RECOVERY_UNCLEAN_WAIT_MS)
        return NULL;
    return recovery_unclean_leader(partition, &topic->partitions[partition->index], &tally);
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
    change.recovery_state = LEADER_RECOVERED;
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct recovery_replica *replica = &partition->replicas[i];
        if (replica->has_reported && recovery_compare(replica, leader) == 0 &&
            replica->start_offset >= leader->start_offset)
            isr[change.isr.count++] = replica->broker_id;
    }
    return partition_change_write(&change, controller, &record);
}

enum err controller_recover_leaders(struct controller *controller, struct recovery *recovery, int64_t now_ms,
                                    struct recovery_observer *observer)
{
    ASSERT(recovery->_image_offset == controller->image->offset);
    LIST_EACH_ENTRY (struct recovery_partition, partition, &recovery->partitions, link) {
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
