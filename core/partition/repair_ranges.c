/* The offsets that a corrupt log lacks, which other replicas may have them, and the reads that must wait for those. */
#include "core/controller/controller.h"
#include "core/controller/partition_change.h"
#include "core/log/log_sealed.h"
#include "core/partition/remote_log.h"
#include "core/partition/repair_internal.h"
#include "core/wire/error.h"
#include "io/base/coverage_mark.h"

/* Compaction leaves gaps between segments, which stay when the topic's cleanup.policy changes. */
static bool repair_is_loss(const struct partition *partition, const struct log_damage *corruption)
{
    return !corruption->is_hole || corruption->pos < corruption->end_pos ||
           corruption->offset >= partition->_cleaner.offset;
}

void repair_note_corruption(struct partition *partition, const struct log_damage *corruption)
{
    if (repair_is_loss(partition, corruption))
        (void)log_mark_for_repair(partition->log, corruption->offset); /* without the mark, a restart forgets it */
    if (partition->_repair != NULL)
        partition->_repair->leader_epoch = -1;
    repair_update(partition);
}

/* A log that has lost its oldest segments starts after them. They count until the log start offset advances further.
 * Those of a tiered log count until they are uploaded, or its log start offset reaches the local start. */
static bool repair_is_deleted(const struct partition *partition, struct repair_range range, bool is_hole)
{
    int64_t start = log_local_start_offset(partition->log);
    if (!is_hole || range.end_offset != start || start != partition->_repair->start_offset)
        return range.end_offset <= start;
    return partition->config->remote_storage_enable &&
           remote_log_covered_end(partition, MAX(range.offset, log_start_offset(partition->log))) >= start;
}

/* The log forgets a range at a restart, and with the segment before it. The mark stays. */
static bool repair_marked_range(const struct partition *partition, struct repair_range *range)
{
    *range = partition->_repair->marked;
    for (int i = 0; i < log_damage_count(partition->log); i++)
        if (log_damage_at(partition->log, i)->offset == range->offset &&
            log_damage_at(partition->log, i)->end_offset >= range->end_offset)
            return false;
    return range->offset == log_repair_offset(partition->log) && range->offset < range->end_offset &&
           !repair_is_deleted(partition, *range, true);
}

bool repair_next_range(const struct partition *partition, int64_t offset, struct repair_range *range)
{
    bool is_found = repair_marked_range(partition, range) && range->end_offset > offset;
    for (int i = 0; i < log_damage_count(partition->log); i++) {
        const struct log_damage *corruption = log_damage_at(partition->log, i);
        bool is_marked = corruption->offset == log_repair_offset(partition->log);
        if (corruption->end_offset <= offset || corruption->offset == corruption->end_offset ||
            !(is_marked || repair_is_loss(partition, corruption)) ||
            repair_is_deleted(partition, (struct repair_range){corruption->offset, corruption->end_offset},
                              corruption->is_hole))
            continue;
        if (!is_found || corruption->offset < range->offset)
            *range = (struct repair_range){corruption->offset, corruption->end_offset};
        return true;
    }
    return is_found;
}

/* ---- the other replicas ------------------------------------------------------------------------------------------ */

static struct repair_source *repair_find_note(const struct partition *partition, int32_t broker_id,
                                              struct repair_range range)
{
    const struct partition_repair *repair = partition->_repair;
    for (int32_t i = 0; i < repair->source_count; i++)
        if (repair->sources[i].broker_id == broker_id && repair->sources[i].range_offset == range.offset)
            return &repair->sources[i];
    return NULL;
}

const struct repair_source *repair_find_source(const struct partition *partition, int32_t broker_id,
                                               struct repair_range range)
{
    const struct repair_source *note = repair_find_note(partition, broker_id, range);
    return note != NULL && (note->only_epoch < 0 || note->only_epoch == partition->leader_epoch) ? note : NULL;
}

/* Without memory nothing is noted, and the replica's next fetch or the next check shows the same. */
void repair_note_source(struct partition *partition, int32_t broker_id, struct repair_range range, int64_t end_offset)
{
    struct partition_repair *repair = partition->_repair;
    const struct repair_source *known = repair_find_note(partition, broker_id, range);
    size_t bytes = (size_t)repair->source_count * sizeof *repair->sources;
    ptrdiff_t index = known != NULL ? known - repair->sources : repair->source_count;
    if (known == NULL) {
        void *grown = mem_resize(partition->_context->mem, repair->sources, bytes, bytes + sizeof *repair->sources);
        if (grown == NULL)
            return;
        repair->sources = grown;
        repair->source_count++;
    }
    repair->sources[index] = (struct repair_source){broker_id, range.offset, end_offset, -1};
}

bool repair_allows_unclean(const struct partition *partition)
{
    const struct controller controller = {.image = partition->_context->image};
    const struct image_topic *topic = image_topic_by_id(controller.image, partition->topic_id);
    return topic != NULL && controller_allows_unclean(&controller, topic);
}

/* A topic that allows unclean elections does not wait for a broker that is down. */
bool repair_may_have(const struct partition *partition, int32_t broker_id, struct repair_range range, int64_t offset)
{
    const struct image_broker *broker = image_broker_by_id(partition->_context->image, broker_id);
    const struct repair_source *source = repair_find_source(partition, broker_id, range);
    if (broker_id == partition->_context->broker_id || broker == NULL)
        return false;
    if (broker->fenced && (repair_allows_unclean(partition) || controller_is_being_filled(partition->image, broker_id)))
        return false;
    return source == NULL || source->end_offset > offset;
}

static bool repair_any_may_have(const struct partition *partition, struct repair_range range, int64_t offset)
{
    for (int32_t i = 0; i < partition->image->replica_count; i++)
        if (repair_may_have(partition, partition->image->replicas[i], range, offset))
            return true;
    return false;
}

bool repair_next_open_range(const struct partition *partition, int64_t offset, struct repair_range *range)
{
    for (; repair_next_range(partition, offset, range); offset = range->end_offset)
        if (repair_any_may_have(partition, *range, range->offset))
            return true;
    return false;
}

bool repair_is_pending(const struct partition *partition)
{
    struct repair_range range;
    return partition->_repair != NULL && partition->state == PARTITION_ONLINE &&
           repair_next_open_range(partition, 0, &range);
}

bool repair_awaits_search(const struct partition *partition)
{
    return repair_is_supported(partition) &&
           (!list_empty(&partition->_shard.holes_link) || log_is_searched_for_holes(partition->log));
}

bool repair_is_pending_between(const struct partition *partition, int64_t offset, int64_t end_offset)
{
    struct repair_range range;
    return partition->_repair != NULL && repair_next_open_range(partition, offset - 1, &range) &&
           range.offset < end_offset;
}

/* ---- reads ------------------------------------------------------------------------------------------------------- */

bool repair_vouches_for_gaps(const struct partition *partition, const struct partition_read *read)
{
    struct repair_range range;
    if (partition->state != PARTITION_ONLINE || partition->image == NULL ||
        read->fetch_offset >= partition->_cleaner.offset ||
        !uuid_equal(controller_directory_of(partition->image, read->replica_id), CONTROLLER_DIRECTORY_LOST))
        return false;
    return partition->_repair == NULL ? log_damage_count(partition->log) == 0
                                      : !repair_next_range(partition, 0, &range);
}

static bool repair_range_of_read(const struct partition *partition, const struct partition_read *read,
                                 struct repair_range *range)
{
    return repair_next_range(partition, read->fetch_offset, range) && range->offset <= read->fetch_offset;
}

/* A follower lacks what is below its log start offset, and from its fetch offset on. A follower that is only checking
 * this log sends no log start offset. */
static void repair_note_fetch(struct partition *partition, const struct partition_read *read)
{
    struct repair_range range;
    if (read->replica_id < 0 || read->replica_start_offset < 0)
        return;
    if (repair_next_range(partition, 0, &range) && range.end_offset <= read->replica_start_offset)
        repair_note_source(partition, read->replica_id, range, range.offset);
    /* A follower does not copy remote records, so it would never fetch the missing ones that follow them. */
    if (partition->config->remote_storage_enable && repair_next_range(partition, 0, &range) &&
        range.end_offset == log_local_start_offset(partition->log) && read->fetch_offset < range.offset)
        repair_note_source(partition, read->replica_id, range, range.offset);
    if (!repair_range_of_read(partition, read, &range))
        return;
    repair_note_source(partition, read->replica_id, range, read->fetch_offset);
    /* A follower that waits at this range will not fetch the later ones, at which another follower may be waiting. A
     * check has no last fetched epoch. Under another leader the follower may get them. */
    while (read->last_fetched_epoch >= 0 && repair_next_range(partition, range.end_offset, &range)) {
        COVERAGE_MARK(follower_waits_before_later_corrupt_range);
        repair_note_source(partition, read->replica_id, range, range.offset);
        struct repair_source *note = repair_find_note(partition, read->replica_id, range);
        if (note != NULL)
            note->only_epoch = partition->leader_epoch;
    }
}

int16_t repair_check_read(struct partition *partition, const struct partition_read *read)
{
    struct repair_range range;
    if (partition->state != PARTITION_ONLINE)
        return KAFKA_ERROR_NONE;
    repair_note_fetch(partition, read);
    if (!repair_range_of_read(partition, read, &range) || !repair_any_may_have(partition, range, read->fetch_offset))
        return KAFKA_ERROR_NONE;
    /* Consumers retry the second one, and look for a new leader. */
    return read->replica_id >= 0 ? KAFKA_ERROR_CORRUPT_MESSAGE : KAFKA_ERROR_KAFKA_STORAGE_ERROR;
}

int64_t repair_read_offset(const struct partition *partition, const struct partition_read *read)
{
    int64_t offset = read->fetch_offset;
    for (int i = 0; read->replica_id >= 0 && i < log_damage_count(partition->log); i++) {
        const struct log_damage *corruption = log_damage_at(partition->log, i);
        if (!corruption->is_hole && corruption->offset <= offset && offset < corruption->end_offset)
            return corruption->end_offset;
    }
    return offset;
}

int64_t repair_log_start(const struct partition *partition)
{
    struct repair_range range;
    int64_t start = log_start_offset(partition->log);
    return repair_next_open_range(partition, 0, &range) && range.end_offset == start ? range.offset : start;
}
