/* Names each range of offsets that a partition had and the restored one lacks.
 *
 *   former start      start                          end          uploaded         former end
 *        [ expired or missing | segments, and gaps that are missing | missing | not uploaded ]
 *
 * The backup is minutes older than the objects, so a missing beginning may have expired since. The backup says how far
 * retention could get.
 */
#include "io/base/array.h"
#include "net/tools/cli/tier/restore.h"

void restore_add_loss(struct restore *restore, struct restore_partition *partition, enum restore_cause cause,
                      int64_t start_offset, int64_t end_offset)
{
    const struct restore_loss loss = {cause, start_offset, end_offset};
    if (start_offset < end_offset)
        ARRAY_APPEND(&restore->cli->arena, partition->losses, partition->loss_count, &loss);
}

/* The offsets below the result may have expired since the backup. */
static int64_t losses_expired_end(const struct restore *restore, const struct image_topic *topic,
                                  const struct restore_partition *partition)
{
    bool may_expire = topic->config.retention_ms >= 0 || topic->config.retention_bytes >= 0;
    for (int i = 0; i < restore->adopted_count; i++)
        may_expire |= uuid_equal(restore->adopted[i], topic->id);
    int64_t by_settings = may_expire ? INT64_MAX : 0;
    return MIN(partition->expiring_offset >= 0 ? partition->expiring_offset : by_settings, partition->skipped_offset);
}

/* A deleted topic stays in the backup until the next one, and nothing else shows its deletion. */
static bool losses_may_be_deleted(const struct restore *restore, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++)
        if (restore_partition_of(restore, topic, i)->has_objects)
            return false;
    return true;
}

static void losses_find(struct restore *restore, const struct image_topic *topic, struct restore_partition *partition,
                        enum restore_cause cause)
{
    bool is_empty = partition->start_offset == partition->end_offset;
    bool has_uploads = topic->config.remote_storage_enable && partition->uploaded_offset > partition->end_offset;
    int64_t uploaded = has_uploads ? partition->uploaded_offset : partition->end_offset;
    int64_t from = partition->former_start_offset, to = is_empty ? uploaded : partition->start_offset;
    int64_t expired = MIN(losses_expired_end(restore, topic, partition), to);
    restore_add_loss(restore, partition, RESTORE_EXPIRED, from, expired);
    restore_add_loss(restore, partition, cause, MAX(expired, from), to);
    if (!is_empty)
        restore_add_loss(restore, partition, RESTORE_MISSING, partition->end_offset, uploaded);
    restore_add_loss(restore, partition, RESTORE_NOT_UPLOADED, uploaded, partition->former_end_offset);
}

static int losses_compare(const void *a, const void *b)
{
    const struct restore_loss *left = a, *right = b;
    return (left->start_offset > right->start_offset) - (left->start_offset < right->start_offset);
}

static void losses_report(struct restore *restore, const struct image_topic *topic, int32_t index,
                          const struct restore_loss *loss)
{
    const struct restore_partition *partition = restore_partition_of(restore, topic, index);
    struct tier_store *store = &restore->store;
    char range[400];
    snprintf(range, sizeof range, "Offsets %lld to %lld of %s-%d", (long long)loss->start_offset,
             (long long)loss->end_offset - 1, topic->name, index);
    restore->has_lost_offsets |= loss->cause == RESTORE_MISSING;
    if (loss->cause == RESTORE_EXPIRED)
        restore_remark(restore, "%s are in no segment. They may have expired shortly before the loss.", range);
    else if (loss->cause == RESTORE_NOT_UPLOADED)
        restore_remark(restore, "%s are lost: the backup does not have them as uploaded.", range);
    else if (loss->cause == RESTORE_TOPIC_MISSING)
        restore_remark(restore, "%s are lost, unless the topic was deleted after the backup: it has no objects.",
                       range);
    else if (loss->end_offset <= partition->start_offset)
        tier_problem(store,
                     "%s are in no segment, and retention does not explain that. Unless they were deleted after the "
                     "backup, check the bucket's lifecycle rules.",
                     range);
    else if (loss->start_offset < partition->end_offset)
        tier_problem(store, "%s are in no segment. Consumers must seek past them.", range);
    else
        tier_problem(store, "%s had been uploaded, but are in no segment.", range);
}

void restore_report_losses(struct restore *restore)
{
    for (int32_t t = 0; t < restore->image->topic_count; t++) {
        const struct image_topic *topic = restore->image->topics[t];
        enum restore_cause cause = losses_may_be_deleted(restore, topic) ? RESTORE_TOPIC_MISSING : RESTORE_MISSING;
        for (int32_t p = 0; p < topic->partition_count; p++) {
            struct restore_partition *partition = &restore->partitions[t][p];
            losses_find(restore, topic, partition, cause);
            ARRAY_SORT(partition->losses, partition->loss_count, losses_compare);
            for (int i = 0; i < partition->loss_count; i++)
                losses_report(restore, topic, p, &partition->losses[i]);
        }
    }
}

struct json *restore_losses_json(const struct restore *restore, const struct image_topic *topic)
{
    static const char *const causes[] = {[RESTORE_MISSING] = "missing",
                                         [RESTORE_TOPIC_MISSING] = "topic_missing",
                                         [RESTORE_NOT_UPLOADED] = "not_uploaded",
                                         [RESTORE_EXPIRED] = "may_have_expired"};
    struct json *ranges = cli_json_array();
    for (int32_t p = 0; p < topic->partition_count; p++) {
        const struct restore_partition *partition = restore_partition_of(restore, topic, p);
        for (int i = 0; i < partition->loss_count; i++) {
            const struct restore_loss *loss = &partition->losses[i];
            json_push(ranges, CLI_JSON_OBJECT({"partition", cli_json_int(p)},
                                              {"start_offset", cli_json_int(loss->start_offset)},
                                              {"end_offset", cli_json_int(loss->end_offset - 1)},
                                              {"cause", cli_json_word(causes[loss->cause])}));
        }
    }
    return ranges;
}
