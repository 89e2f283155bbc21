/* AlterPartition: a leader requests a new ISR. Rules: Kafka's ReplicationControlManager. */
#include "core/controller/partition_change.h"

#include "core/controller/internal.h"
#include "core/controller/resignation.h"

typedef struct alter_partition_request_partition_data asked_partition;
typedef struct alter_partition_response_partition_data told_partition;

struct asking {
    struct controller *controller;
    const struct image_broker *sender;
};

/* The requested ISR, from either version's field. False: no memory. */
static bool read_isr(struct arena *arena, const asked_partition *asked, struct id_list *isr, const int64_t **epochs)
{
    bool has_epochs = asked->new_isr_with_epochs.count > 0;
    int32_t count = has_epochs ? asked->new_isr_with_epochs.count : asked->new_isr.count;
    int64_t *known = ARENA_ARRAY(arena, int64_t, (size_t)(count < 0 ? 0 : count) + 1);
    isr->count = count < 0 ? 0 : count;
    isr->items = ARENA_ARRAY(arena, int32_t, (size_t)isr->count + 1);
    if (isr->items == NULL || known == NULL)
        return false;
    for (int32_t i = 0; i < isr->count; i++) {
        isr->items[i] = has_epochs ? asked->new_isr_with_epochs.items[i].broker_id : asked->new_isr.items[i];
        known[i] = has_epochs ? asked->new_isr_with_epochs.items[i].broker_epoch : -1;
    }
    *epochs = known;
    return true;
}

static bool makes_sense(const struct image_partition *partition, const struct id_list *isr, int8_t recovery_state)
{
    bool has_leader = false;
    for (int32_t i = 0; i < isr->count; i++) {
        has_leader |= isr->items[i] == partition->leader;
        if (!image_partition_has_replica(partition, isr->items[i]))
            return false;
        for (int32_t k = 0; k < i; k++)
            if (isr->items[k] == isr->items[i])
                return false;
    }
    bool recovers = recovery_state == 1;
    return has_leader && !(recovers && isr->count > 1) && !(recovers && partition->leader_recovery_state == 0);
}

static bool leader_resigns(const struct image_partition *partition, const struct id_list *isr, const int64_t *epochs)
{
    for (int32_t i = 0; i < isr->count; i++)
        if (isr->items[i] == partition->leader)
            return epochs[i] == CONTROLLER_LEADER_RESIGNS;
    return false;
}

/* Enough members must remain for acks=all, and each must be one that could be elected today. */
static bool leader_may_resign(const struct image *image, const struct image_topic *topic,
                              const struct image_partition *partition, const struct id_list *isr)
{
    int32_t count = 0;
    for (int32_t i = 0; i < partition->isr_count; i++)
        count += partition->isr[i] != partition->leader && id_list_has(isr, partition->isr[i]) &&
                 controller_is_acceptable(image, partition, partition->isr[i]);
    return count > 0 && count >= topic->config.min_insync_replicas;
}

static int16_t check_members(const struct image *image, const struct image_partition *partition,
                             const struct id_list *isr, const int64_t *epochs)
{
    for (int32_t i = 0; i < isr->count; i++) {
        if (isr->items[i] == partition->leader && epochs[i] == CONTROLLER_LEADER_RESIGNS)
            continue;
        const struct image_broker *broker = image_broker_by_id(image, isr->items[i]);
        if (broker == NULL || broker->fenced || broker->in_controlled_shutdown ||
            (epochs[i] != -1 && epochs[i] != broker->epoch))
            return KAFKA_ERROR_INELIGIBLE_REPLICA;
    }
    return KAFKA_ERROR_NONE;
}

static int16_t check_request(const struct asking *asking, const struct image_partition *partition,
                             const asked_partition *asked, const struct id_list *isr, const int64_t *epochs)
{
    if (asked->leader_epoch > partition->leader_epoch || asked->partition_epoch > partition->partition_epoch)
        return KAFKA_ERROR_NOT_CONTROLLER; /* the sender knows more than this controller */
    if (asked->leader_epoch < partition->leader_epoch)
        return KAFKA_ERROR_FENCED_LEADER_EPOCH;
    if (asking->sender->id != partition->leader)
        return KAFKA_ERROR_INVALID_REQUEST;
    if (asked->partition_epoch < partition->partition_epoch)
        return KAFKA_ERROR_INVALID_UPDATE_VERSION;
    if (!makes_sense(partition, isr, asked->leader_recovery_state))
        return KAFKA_ERROR_INVALID_REQUEST;
    return check_members(asking->controller->image, partition, isr, epochs);
}

static void tell_state(const struct image_partition *now, const struct partition_change_record *change,
                       told_partition *told)
{
    bool moves = change != NULL;
    told->leader_id = moves && change->leader != -2 ? change->leader : now->leader;
    told->leader_epoch = now->leader_epoch + (moves && change->leader != -2);
    told->partition_epoch = now->partition_epoch + moves;
    told->leader_recovery_state =
        moves && change->leader_recovery_state != -1 ? change->leader_recovery_state : now->leader_recovery_state;
    if (moves && change->isr.count >= 0) {
        told->isr.items = change->isr.items;
        told->isr.count = change->isr.count;
    } else {
        told->isr.items = (int32_t *)(uintptr_t)now->isr;
        told->isr.count = now->isr_count;
    }
}

static enum err alter_one(const struct asking *asking, const struct image_topic *topic, const asked_partition *asked,
                          told_partition *told)
{
    struct controller *controller = asking->controller;
    const struct image_partition *now = topic == NULL ? NULL : image_partition_at(topic, asked->partition_index);
    struct partition_change change;
    const struct partition_change_record *record;
    struct id_list isr;
    const int64_t *epochs;
    told->partition_index = asked->partition_index;
    if (now == NULL) {
        told->error_code = topic == NULL ? KAFKA_ERROR_UNKNOWN_TOPIC_ID : KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        return ERR_OK;
    }
    if (!read_isr(controller->arena, asked, &isr, &epochs))
        return ERR_NO_MEMORY;
    told->error_code = check_request(asking, now, asked, &isr, epochs);
    if (told->error_code == KAFKA_ERROR_NONE && leader_resigns(now, &isr, epochs)) {
        if (!leader_may_resign(controller->image, topic, now, &isr))
            told->error_code = KAFKA_ERROR_INELIGIBLE_REPLICA;
        id_list_remove(&isr, now->leader);
    }
    if (told->error_code != KAFKA_ERROR_NONE)
        return ERR_OK;
    if (!partition_change_init(&change, controller, topic, asked->partition_index))
        return ERR_NO_MEMORY;
    change.isr = isr;
    change.recovery_state = asked->leader_recovery_state;
    if (controller_allows_unclean(controller, topic))
        change.election = ELECT_UNCLEAN_ALONE;
    enum err err = partition_change_write(&change, controller, &record);
    if (err != ERR_OK)
        return err;
    if (record != NULL && record->leader != -2 && record->leader != asking->sender->id) {
        told->error_code = KAFKA_ERROR_NEW_LEADER_ELECTED; /* it has resigned, or a reassignment has removed it */
        return ERR_OK;
    }
    tell_state(now, record, told);
    return ERR_OK;
}

enum err controller_alter_partition(struct controller *controller, const struct alter_partition_request *request,
                                    struct alter_partition_response *response)
{
    struct arena *arena = controller->arena;
    struct asking asking = {controller, image_broker_by_id(controller->image, request->broker_id)};
    WIRE_DEFAULTS(alter_partition_response_schema, response);
    if (asking.sender == NULL || asking.sender->epoch != request->broker_epoch) {
        response->error_code = KAFKA_ERROR_STALE_BROKER_EPOCH;
        return ERR_OK;
    }
    response->topics.items =
        ARENA_ARRAY(arena, struct alter_partition_response_topic_data, (size_t)request->topics.count + 1);
    if (response->topics.items == NULL)
        return ERR_NO_MEMORY;
    for (int32_t t = 0; t < request->topics.count; t++) {
        const struct alter_partition_request_topic_data *asked = &request->topics.items[t];
        struct alter_partition_response_topic_data *told = &response->topics.items[response->topics.count++];
        const struct image_topic *topic = image_topic_by_id(controller->image, asked->topic_id);
        told->topic_id = asked->topic_id;
        told->partitions.count = asked->partitions.count;
        told->partitions.items = ARENA_ARRAY(arena, told_partition, (size_t)asked->partitions.count + 1);
        for (int32_t p = 0; told->partitions.items != NULL && p < asked->partitions.count; p++) {
            enum err err = alter_one(&asking, topic, &asked->partitions.items[p], &told->partitions.items[p]);
            if (err != ERR_OK)
                return err;
        }
        if (told->partitions.items == NULL)
            return ERR_NO_MEMORY;
    }
    return controller_raise_internal_min_isr(controller);
}
