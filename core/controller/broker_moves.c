/* The partition changes that follow when a broker is fenced, is unfenced, or loses a directory. */
#include "core/tier/catalog/record.h"
#include "core/controller/partition_change.h"

#include "core/controller/internal.h"
#include "core/controller/registry_topic.h"
#include "core/controller/undelete.h"
#include "io/base/array.h"
#include "io/base/words.h"

/* Selects the affected partitions, and describes what has happened to the broker. */
struct broker_move {
    const struct image_broker *broker;
    bool leaves;             /* is removed from the ISRs */
    bool returns;            /* may lead partitions that have no leader */
    bool is_unclean;         /* it may lack what it had acknowledged */
    const struct uuid *lost; /* only replicas in these directories leave */
    int32_t lost_count;
    struct id_list others; /* brokers that leave together with it */
    bool has_lost_logs;    /* is_unclean, and known for certain */
};

static bool lies_in_lost(const struct broker_move *move, const struct image_partition *partition)
{
    for (int32_t i = 0; partition->directories != NULL && i < partition->replica_count; i++)
        if (partition->replicas[i] == move->broker->id &&
            uuids_contain(move->lost, move->lost_count, partition->directories[i]))
            return true;
    return false;
}

static bool is_concerned(const struct broker_move *move, const struct image_partition *partition)
{
    int32_t id = move->broker->id;
    if (move->lost != NULL && !lies_in_lost(move, partition))
        return false;
    for (int32_t i = 0; i < move->others.count; i++)
        if (ids_contain(partition->isr, partition->isr_count, move->others.items[i]))
            return true;
    if (move->returns && partition->leader < 0)
        return true;
    if (move->leaves && (ids_contain(partition->isr, partition->isr_count, id) || partition->leader == id))
        return true;
    if (move->has_lost_logs && ids_contain(partition->last_known_elr, partition->last_known_elr_count, id))
        return true;
    return move->is_unclean && ids_contain(partition->elr, partition->elr_count, id);
}

/* What the topic says, else the cluster's setting or this controller's own. The list of remote segments is the only
 * reference to records that no replica has, so only an operator's explicit election may truncate it. The same goes
 * for the schema registry, which would assign lost ids again, and for a topic that is being undeleted. */
static bool allows_unclean(const struct image *image, const struct image_topic *topic)
{
    if (strcmp(topic->name, CATALOG_TOPIC) == 0 || registry_topic_is_protected(image, topic))
        return false;
    bool allows = image->config->unclean_leader_election_enable;
    for (int32_t i = 0; i < topic->override_count; i++)
        if (strcmp(topic->overrides[i].name, "unclean.leader.election.enable") == 0)
            allows = words_equal(slice_trim(slice_from_string(topic->overrides[i].value)), "true");
    return allows && !controller_is_undeleting(image, topic);
}

bool controller_allows_unclean(const struct controller *controller, const struct image_topic *topic)
{
    return allows_unclean(controller->image, topic);
}

bool controller_fencing_risks_unclean_election(const struct image *image, int32_t broker_id)
{
    for (int32_t t = 0; t < image->topic_count; t++) {
        const struct image_topic *topic = image->topics[t];
        const struct image_partition *end = topic->partitions + topic->partition_count;
        for (const struct image_partition *at = topic->partitions; at < end; at++)
            if (at->isr_count < at->replica_count && ids_contain(at->isr, at->isr_count, broker_id) &&
                (at->isr_count == 1 || allows_unclean(image, topic)))
                return true;
    }
    return false;
}

static enum err move_partitions(struct controller *controller, const struct broker_move *move)
{
    const struct image *image = controller->image;
    for (int32_t t = 0; t < image->topic_count; t++) {
        const struct image_topic *topic = image->topics[t];
        for (int32_t p = 0; p < topic->partition_count; p++) {
            struct partition_change change;
            const struct partition_change_record *record;
            if (!is_concerned(move, &topic->partitions[p]))
                continue;
            if (!partition_change_init(&change, controller, topic, p))
                return ERR_NO_MEMORY;
            if (controller_allows_unclean(controller, topic))
                change.election = ELECT_UNCLEAN_ALONE;
            if (move->leaves) {
                change.gone = move->broker->id;
                id_list_remove(&change.isr, move->broker->id);
            }
            change.also_gone = move->others;
            for (int32_t i = 0; i < move->others.count; i++)
                id_list_remove(&change.isr, move->others.items[i]);
            change.has_lost_log = move->has_lost_logs;
            if (move->returns && controller_has_directory_of(move->broker, &topic->partitions[p]))
                change.alive = move->broker->id;
            if (move->is_unclean)
                change.unclean_stop = move->broker->id;
            enum err err = partition_change_write(&change, controller, &record);
            if (err != ERR_OK)
                return err;
        }
    }
    return ERR_OK;
}

static struct broker_registration_change_record *add_change(struct controller *controller,
                                                            const struct image_broker *broker)
{
    struct meta_record *record =
        meta_records_add(&controller->records, controller->arena, META_BROKER_REGISTRATION_CHANGE);
    if (record == NULL)
        return NULL;
    record->broker_change.broker_id = broker->id;
    record->broker_change.broker_epoch = broker->epoch;
    return &record->broker_change;
}

enum err controller_fence_all(struct controller *controller, const int32_t *ids, int32_t count)
{
    struct broker_move move = {.broker = image_broker_by_id(controller->image, ids[0]),
                               .leaves = true,
                               .others = {(int32_t *)(uintptr_t)(ids + 1), count - 1}};
    enum err err = move_partitions(controller, &move);
    for (int32_t i = 0; i < count && err == ERR_OK; i++) {
        struct broker_registration_change_record *record =
            add_change(controller, image_broker_by_id(controller->image, ids[i]));
        if (record == NULL)
            return ERR_NO_MEMORY;
        record->fenced = 1;
    }
    return err;
}

enum err controller_fence(struct controller *controller, const struct image_broker *broker)
{
    return controller_fence_all(controller, &broker->id, 1);
}

enum err controller_unfence(struct controller *controller, const struct image_broker *broker)
{
    struct broker_move move = {.broker = broker, .returns = true};
    struct broker_registration_change_record *record = add_change(controller, broker);
    if (record == NULL)
        return ERR_NO_MEMORY;
    record->fenced = -1;
    return move_partitions(controller, &move);
}

enum err controller_let_stop(struct controller *controller, const struct image_broker *broker)
{
    struct broker_move move = {.broker = broker, .leaves = true};
    struct broker_registration_change_record *record = add_change(controller, broker);
    if (record == NULL)
        return ERR_NO_MEMORY;
    record->in_controlled_shutdown = 1;
    return move_partitions(controller, &move);
}

/* The new process found the marker of a clean shutdown that preceded the last registration, so its disk was restored
 * from a snapshot; or it has none of the log directories that the broker had. */
static bool has_lost_logs(const struct image_broker *broker, const struct broker_registration_request *request)
{
    if (request->previous_broker_epoch >= 0)
        return request->previous_broker_epoch < broker->epoch;
    for (int32_t i = 0; i < request->log_dirs.count; i++)
        if (uuids_contain(broker->log_dirs, broker->log_dir_count, request->log_dirs.items[i]))
            return false;
    return broker->log_dir_count > 0;
}

enum err controller_replace_incarnation(struct controller *controller, const struct image_broker *broker,
                                        const struct broker_registration_request *request)
{
    bool is_clean = request != NULL && request->previous_broker_epoch == broker->epoch;
    struct broker_move move = {
        .broker = broker, .leaves = true, .is_unclean = !is_clean && controller_has_elr(controller->image)};
    move.has_lost_logs = move.is_unclean && request != NULL && has_lost_logs(broker, request);
    return move_partitions(controller, &move);
}

enum err controller_dismiss(struct controller *controller, const struct image_broker *broker)
{
    enum err err = move_partitions(controller, &(struct broker_move){.broker = broker, .leaves = true});
    return err == ERR_OK ? move_partitions(controller, &(struct broker_move){.broker = broker, .is_unclean = true})
                         : err;
}

enum err controller_lose_directories(struct controller *controller, const struct image_broker *broker,
                                     const struct uuid *lost, int32_t count)
{
    struct broker_move move = {.broker = broker, .leaves = true, .lost = lost, .lost_count = count};
    struct uuid *left = ARENA_ARRAY(controller->arena, struct uuid, (size_t)broker->log_dir_count + 1);
    int32_t left_count = 0;
    if (left == NULL)
        return ERR_NO_MEMORY;
    for (int32_t i = 0; i < broker->log_dir_count; i++)
        if (!uuids_contain(lost, count, broker->log_dirs[i]))
            left[left_count++] = broker->log_dirs[i];
    if (left_count == broker->log_dir_count || left_count == 0)
        return ERR_OK; /* already recorded, or the last directory: no record can express that, and the broker stops */
    enum err err = move_partitions(controller, &move);
    struct broker_registration_change_record *record = err == ERR_OK ? add_change(controller, broker) : NULL;
    if (record == NULL)
        return ERR_NO_MEMORY;
    record->log_dirs.items = left;
    record->log_dirs.count = left_count;
    return ERR_OK;
}
