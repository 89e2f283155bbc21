/* Reassignments (KIP-455) are a state of the partition. They are started and canceled here, and completed by an ISR
 * change (partition_change.c). */
#include "core/controller/partition_change.h"

#include "core/controller/guards.h"
#include "core/controller/internal.h"
#include "core/meta/assignment.h"
#include "io/base/array.h"

typedef struct alter_partition_reassignments_request_reassignable_topic request_topic;
typedef struct alter_partition_reassignments_request_reassignable_partition request_partition;

static bool is_reassigning(const struct image_partition *partition)
{
    return partition->adding_count > 0 || partition->removing_count > 0;
}

/* A removed replica deletes its log, and an adding one that was in sync last may have the only copy of the records.
 * Kafka removes it all the same if unclean elections are allowed, even if no other replica is online. */
static bool reassignment_may_cancel_without_isr(const struct controller *controller, const struct image_topic *topic,
                                                const struct image_partition *now)
{
    bool removes_complete = false, keeps_complete = false;
    for (int32_t i = 0; i < now->replica_count; i++) {
        bool is_adding = ids_contain(now->adding, now->adding_count, now->replicas[i]);
        removes_complete |= is_adding && controller_was_in_sync(now, now->replicas[i]);
        keeps_complete |= !is_adding && controller_was_in_sync(now, now->replicas[i]);
    }
    return now->isr_count == 0 && (keeps_complete || !removes_complete) && controller_allows_unclean(controller, topic);
}

/* The adding replicas are removed, and the removing replicas stay. */
static struct verdict reassignment_cancel(struct controller *controller, const struct image_topic *topic, int32_t index)
{
    const struct image_partition *now = &topic->partitions[index];
    struct partition_change change;
    const struct partition_change_record *record;
    if (!is_reassigning(now))
        return (struct verdict){KAFKA_ERROR_NO_REASSIGNMENT_IN_PROGRESS, NULL};
    if (!partition_change_init(&change, controller, topic, index))
        return NO_MEMORY;
    for (int32_t i = 0; i < now->adding_count; i++) {
        id_list_remove(&change.replicas, now->adding[i]);
        id_list_remove(&change.isr, now->adding[i]);
    }
    /* An ISR that was empty before stays so. Kafka adds the first replica, which then passes for complete. */
    if (change.isr.count == 0 && change.replicas.count > 0 &&
        !reassignment_may_cancel_without_isr(controller, topic, now))
        return refuse(controller->arena, KAFKA_ERROR_INVALID_REPLICA_ASSIGNMENT,
                      "Unable to revert partition assignment for %s:%d because it would require an unclean leader "
                      "election.",
                      topic->name, index);
    change.adding.count = change.removing.count = 0;
    return partition_change_write(&change, controller, &record) == ERR_OK ? GOOD : NO_MEMORY;
}

static struct verdict check_factor(struct controller *controller, const struct image_partition *now, int32_t wanted)
{
    int32_t has = assignment_target_factor(now);
    if (has == wanted)
        return GOOD;
    return refuse(controller->arena, KAFKA_ERROR_INVALID_REPLICATION_FACTOR,
                  "The replication factor is changed from %d to %d", has, wanted);
}

/* As a removing replica it would count like one that has the records. Without a leader its copy may be the only one. */
static bool reassignment_may_drop(const struct image_partition *now, int32_t id)
{
    return now->leader >= 0 && ids_contain(now->adding, now->adding_count, id) &&
           !ids_contain(now->isr, now->isr_count, id) && !ids_contain(now->elr, now->elr_count, id);
}

/* The target replicas come first, followed by those that are removed once the others are in sync. An adding replica
 * remains one, so a repeated request changes nothing. */
struct verdict controller_begin_reassignment(struct controller *controller, const struct image_topic *topic,
                                             int32_t index, const int32_t *wanted, int32_t count)
{
    const struct image_partition *now = &topic->partitions[index];
    struct partition_change change;
    const struct partition_change_record *record;
    size_t most = (size_t)now->replica_count + (size_t)count + 1;
    if (!partition_change_init(&change, controller, topic, index))
        return NO_MEMORY;
    change.replicas.items = ARENA_ARRAY(controller->arena, int32_t, most);
    change.adding.items = ARENA_ARRAY(controller->arena, int32_t, most);
    change.removing.items = ARENA_ARRAY(controller->arena, int32_t, most);
    if (change.replicas.items == NULL || change.adding.items == NULL || change.removing.items == NULL)
        return NO_MEMORY;
    change.replicas.count = change.adding.count = change.removing.count = 0;
    for (int32_t i = 0; i < count; i++) {
        change.replicas.items[change.replicas.count++] = wanted[i];
        if (!ids_contain(now->replicas, now->replica_count, wanted[i]) ||
            ids_contain(now->adding, now->adding_count, wanted[i]))
            id_list_insert(&change.adding, wanted[i]);
    }
    for (int32_t i = 0; i < now->replica_count; i++)
        if (!ids_contain(wanted, count, now->replicas[i]) && !reassignment_may_drop(now, now->replicas[i]))
            id_list_insert(&change.removing, now->replicas[i]);
    for (int32_t i = 0; i < change.removing.count; i++)
        change.replicas.items[change.replicas.count++] = change.removing.items[i];
    return partition_change_write(&change, controller, &record) == ERR_OK ? GOOD : NO_MEMORY;
}

/* Without a leader, a partial copy that is no longer wanted becomes a removing replica. The metadata cannot show that
 * it is partial, so an unclean election would take it at once. */
static struct verdict reassignment_check_partial_copies(struct controller *controller, const struct image_topic *topic,
                                                        const request_partition *requested)
{
    const struct image_partition *now = &topic->partitions[requested->partition_index];
    if (now->leader >= 0 || !controller_allows_unclean(controller, topic))
        return GOOD;
    for (int32_t i = 0; i < now->adding_count; i++) {
        int32_t id = now->adding[i];
        if (controller_is_being_filled(now, id) && image_broker_by_id(controller->image, id) != NULL &&
            !ids_contain(requested->replicas.items, requested->replicas.count, id))
            return refuse(controller->arena, KAFKA_ERROR_INVALID_REPLICA_ASSIGNMENT,
                          "Partition %s:%d is offline, and the partial copy on broker %d would become its leader. "
                          "Bring another replica online or cancel the reassignment first.",
                          topic->name, requested->partition_index, id);
    }
    return GOOD;
}

static struct verdict reassignment_decide(struct controller *controller, struct slice name,
                                          const request_partition *requested, bool may_change_factor,
                                          enum repeat_mark mark)
{
    struct arena *arena = controller->arena;
    const struct image_topic *topic = image_topic_by_name(controller->image, name);
    if (topic == NULL)
        return refuse(arena, KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION, "Unable to find a topic named %.*s.",
                      (int)MIN(name.length, 256), (const char *)name.data);
    if (image_partition_at(topic, requested->partition_index) == NULL)
        return refuse(arena, KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION, "Unable to find partition %s:%d.", topic->name,
                      requested->partition_index);
    if (mark == REPEAT_LATER)
        return refuse(arena, KAFKA_ERROR_INVALID_REQUEST, "The request names partition %s:%d more than once.",
                      topic->name, requested->partition_index);
    if (requested->replicas.count < 0)
        return reassignment_cancel(controller, topic, requested->partition_index);
    const struct image_partition *now = &topic->partitions[requested->partition_index];
    struct verdict verdict = may_change_factor ? GOOD : check_factor(controller, now, requested->replicas.count);
    if (!is_bad(verdict))
        verdict = check_replicas(controller, requested->replicas.items, requested->replicas.count, 0);
    if (!is_bad(verdict))
        verdict = policy_check_reassignment(controller, topic, requested->partition_index, requested->replicas.count);
    if (!is_bad(verdict))
        verdict = reassignment_check_partial_copies(controller, topic, requested);
    return is_bad(verdict) ? verdict
                           : controller_begin_reassignment(controller, topic, requested->partition_index,
                                                           requested->replicas.items, requested->replicas.count);
}

/* Two changes that are decided on the same state would leave a mixture of their lists. The marks are in the order of
 * the request's partitions. NULL: no memory. */
static struct repeat *reassignment_mark_repeats(struct controller *controller, const request_topic *topics,
                                                int32_t topic_count)
{
    size_t count = 0;
    for (int32_t i = 0; i < topic_count; i++)
        count += (size_t)MAX(topics[i].partitions.count, 0);
    struct repeat *repeats = ARENA_ARRAY(controller->arena, struct repeat, count + 1);
    const struct image_partition **keys = ARENA_ARRAY(controller->arena, const struct image_partition *, count + 1);
    if (repeats == NULL || keys == NULL)
        return NULL;
    for (int32_t i = 0, at = 0; i < topic_count; i++) {
        const struct image_topic *topic = image_topic_by_name(controller->image, topics[i].name);
        for (int32_t p = 0; p < topics[i].partitions.count; p++, at++) {
            keys[at] = topic == NULL ? NULL : image_partition_at(topic, topics[i].partitions.items[p].partition_index);
            repeats[at].name = slice_of(&keys[at], sizeof keys[at]);
        }
    }
    return mark_repeats(controller->arena, repeats, (int)count) ? repeats : NULL;
}

enum err controller_alter_reassignments(struct controller *controller,
                                        const struct alter_partition_reassignments_request *request,
                                        struct alter_partition_reassignments_response *response)
{
    struct arena *arena = controller->arena;
    int32_t count = MAX(request->topics.count, 0);
    WIRE_DEFAULTS(alter_partition_reassignments_response_schema, response);
    bool late = request->timeout_ms <= 0;
    response->error_code = late ? TOO_LATE.code : KAFKA_ERROR_NONE;
    response->error_message = SLICE_NULL;
    response->allow_replication_factor_change = request->allow_replication_factor_change;
    response->responses.items = ARENA_ARRAY(
        arena, struct alter_partition_reassignments_response_reassignable_topic_response, (size_t)count + 1);
    const struct repeat *repeat = reassignment_mark_repeats(controller, request->topics.items, count);
    if (response->responses.items == NULL || repeat == NULL)
        return ERR_NO_MEMORY;
    for (int32_t i = 0; i < count; i++) {
        const request_topic *requested = &request->topics.items[i];
        struct alter_partition_reassignments_response_reassignable_topic_response *result =
            &response->responses.items[i];
        int32_t partitions = MAX(requested->partitions.count, 0);
        result->name = requested->name;
        result->partitions.items =
            ARENA_ARRAY(arena, struct alter_partition_reassignments_response_reassignable_partition_response,
                        (size_t)partitions + 1);
        if (result->partitions.items == NULL)
            return ERR_NO_MEMORY;
        for (int32_t p = 0; p < partitions; p++, repeat++) {
            struct verdict verdict =
                late ? TOO_LATE
                     : reassignment_decide(controller, requested->name, &requested->partitions.items[p],
                                           request->allow_replication_factor_change, repeat->mark);
            result->partitions.items[p] =
                (struct alter_partition_reassignments_response_reassignable_partition_response){
                    .partition_index = requested->partitions.items[p].partition_index,
                    .error_code = verdict.code,
                    .error_message = slice_from_string(verdict.message)};
        }
        result->partitions.count = partitions;
    }
    response->responses.count = count;
    return arena->failed ? ERR_NO_MEMORY : ERR_OK;
}
