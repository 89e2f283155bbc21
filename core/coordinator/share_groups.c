#include "core/coordinator/share_groups.h"

#include "core/coordinator/shares.h"
#include "core/group/modern_fields.h"

struct share_groups_request {
    struct share_request base;
    struct share_group_change *change;
    struct share_group_partition *partition;
};

static struct share_group_change *share_groups_change_of(struct group_call *call)
{
    return CONTAINER_OF(call, struct share_group_change, _call);
}

static void share_groups_finish(struct share_group_change *change, int16_t error)
{
    change->error = error;
    change->done(change);
}

/* NULL: the change has ended with an error. */
static struct group_machine *share_groups_enter(struct share_group_change *change,
                                                void (*done)(struct group_call *call))
{
    struct group_machine *machine;
    int16_t error = groups_enter(change->groups, change->group_id, &machine);
    change->_call = (struct group_call){.answered = done, .arena = change->arena};
    if (error != KAFKA_ERROR_NONE)
        share_groups_finish(change, error);
    return machine;
}

/* ---- the work ---------------------------------------------------------------------------------------------------- */

static void share_groups_result_recorded(struct group_call *call)
{
    struct share_group_change *change = share_groups_change_of(call);
    if (call->error != KAFKA_ERROR_NONE)
        share_groups_finish(change, call->error);
    else
        change->_work_done(change);
}

static void share_groups_request_done(struct share_request *base)
{
    struct share_groups_request *request = CONTAINER_OF(base, struct share_groups_request, base);
    struct share_group_change *change = request->change;
    /* The share coordinator drops the state of a deleted topic itself. */
    bool is_gone = base->action == SHARE_DELETE && base->error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    request->partition->error = is_gone ? KAFKA_ERROR_NONE : base->error;
    if (--change->_waiting_count > 0)
        return;
    struct group_machine *machine = share_groups_enter(change, share_groups_result_recorded);
    if (machine == NULL)
        return;
    share_group_finish_work(machine, change->group_id, &change->_work, &change->_call);
    groups_leave(machine);
}

static void share_groups_start_work(struct share_group_change *change)
{
    const struct share_group_work *work = &change->_work;
    if (work->partitions.count == 0) {
        change->_work_done(change);
        return;
    }
    struct share_groups_request *requests =
        ARENA_ARRAY(change->arena, struct share_groups_request, (size_t)work->partitions.count);
    if (requests == NULL) {
        share_groups_finish(change, KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    change->_waiting_count = work->partitions.count;
    for (int i = 0; i < work->partitions.count; i++) {
        struct share_group_partition *partition = &work->partitions.items[i];
        requests[i].change = change;
        requests[i].partition = partition;
        requests[i].base = (struct share_request){.done = share_groups_request_done,
                                                  .action = work->is_deletion ? SHARE_DELETE : SHARE_INITIALIZE,
                                                  .key = {change->group_id, partition->topic_id, partition->partition},
                                                  .state_epoch = work->state_epoch,
                                                  .leader_epoch = -1,
                                                  .start_offset = partition->start_offset,
                                                  .complete_count = -1};
        shares_submit(change->shares, &requests[i].base);
    }
}

static void share_groups_intent_recorded(struct group_call *call)
{
    struct share_group_change *change = share_groups_change_of(call);
    if (call->error != KAFKA_ERROR_NONE)
        share_groups_finish(change, call->error);
    else
        share_groups_start_work(change);
}

/* ---- offsets ----------------------------------------------------------------------------------------------------- */

/* Gives each item its result: that of its partition or, for a deletion, the first error of its topic. */
static void share_groups_report_items(struct share_group_change *change)
{
    const struct share_group_work *work = &change->_work;
    struct share_set results =
        work->is_deletion ? share_set_topics(&work->partitions, change->arena) : work->partitions;
    if (change->arena->failed) {
        share_groups_finish(change, KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    for (int i = 0, topic = 0; work->is_deletion && i < work->partitions.count; i++) {
        topic += !uuid_equal(results.items[topic].topic_id, work->partitions.items[i].topic_id);
        if (results.items[topic].error == KAFKA_ERROR_NONE)
            results.items[topic].error = work->partitions.items[i].error;
    }
    for (int32_t i = 0; i < change->count; i++) {
        struct share_group_partition *item = &change->items[i];
        const struct share_group_partition *result =
            share_set_find(&results, item->topic_id, work->is_deletion ? SHARE_WHOLE_TOPIC : item->partition);
        item->error = (int16_t)(result != NULL ? result->error : KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    }
    share_groups_finish(change, KAFKA_ERROR_NONE);
}

/* NULL: the change has ended with an error. */
static struct group_machine *share_groups_begin_offsets(struct share_group_change *change, struct share_set *items)
{
    *items = (struct share_set){0};
    share_set_add_all(items, change->arena, &(struct share_set){change->items, change->count});
    change->_work_done = share_groups_report_items;
    if (!change->arena->failed)
        return share_groups_enter(change, share_groups_intent_recorded);
    share_groups_finish(change, KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
    return NULL;
}

void share_groups_alter_offsets(struct share_group_change *change)
{
    struct share_set partitions;
    struct group_machine *machine = share_groups_begin_offsets(change, &partitions);
    if (machine == NULL)
        return;
    share_group_alter_offsets(machine, change->group_id, &partitions, &change->_work, &change->_call);
    groups_leave(machine);
}

void share_groups_delete_offsets(struct share_group_change *change)
{
    struct share_set topics;
    for (int32_t i = 0; i < change->count; i++)
        change->items[i].partition = SHARE_WHOLE_TOPIC;
    struct group_machine *machine = share_groups_begin_offsets(change, &topics);
    if (machine == NULL)
        return;
    share_group_delete_offsets(machine, change->group_id, &topics, &change->_work, &change->_call);
    groups_leave(machine);
}

/* ---- the group --------------------------------------------------------------------------------------------------- */

static void share_groups_deleted(struct group_call *call)
{
    share_groups_finish(share_groups_change_of(call), call->error);
}

static int16_t share_groups_first_error(const struct share_group_work *work)
{
    for (int i = 0; i < work->partitions.count; i++)
        if (work->partitions.items[i].error != KAFKA_ERROR_NONE)
            return work->partitions.items[i].error;
    return KAFKA_ERROR_NONE;
}

static void share_groups_state_deleted(struct share_group_change *change)
{
    int16_t error = share_groups_first_error(&change->_work);
    if (error != KAFKA_ERROR_NONE) {
        share_groups_finish(change, error);
        return;
    }
    struct group_machine *machine = share_groups_enter(change, share_groups_deleted);
    if (machine == NULL)
        return;
    group_delete(machine, change->group_id, &change->_call);
    groups_leave(machine);
}

void share_groups_delete(struct share_group_change *change)
{
    change->_work_done = share_groups_state_deleted;
    struct group_machine *machine = share_groups_enter(change, share_groups_intent_recorded);
    if (machine == NULL)
        return;
    if (modern_find(machine, GROUP_TYPE_SHARE, change->group_id) != NULL) {
        share_group_delete_state(machine, change->group_id, &change->_work, &change->_call);
    } else {
        change->_call.answered = share_groups_deleted;
        group_delete(machine, change->group_id, &change->_call);
    }
    groups_leave(machine);
}

/* ---- for heartbeats ---------------------------------------------------------------------------------------------- */

struct share_groups_background {
    struct share_group_change change;
    struct arena arena;
};

static void share_groups_background_done(struct share_group_change *change)
{
    struct share_groups_background *background = CONTAINER_OF(change, struct share_groups_background, change);
    struct mem *mem = background->arena.mem;
    arena_fini(&background->arena);
    MEM_DELETE(mem, background);
}

void share_groups_initialize(struct groups *groups, struct shares *shares, struct slice group_id,
                             const struct share_group_work *work)
{
    struct mem *mem = io_mem(coordinator_io(groups_coordinator(groups)));
    struct share_groups_background *background = MEM_NEW(mem, struct share_groups_background);
    if (background == NULL)
        return;
    struct share_group_change *change = &background->change;
    arena_init(&background->arena, mem, SIZE_MAX);
    *change = (struct share_group_change){.done = share_groups_background_done,
                                          .groups = groups,
                                          .shares = shares,
                                          .arena = &background->arena,
                                          .group_id = modern_copy(&background->arena, group_id),
                                          ._work.state_epoch = work->state_epoch,
                                          ._work_done = share_groups_background_done};
    share_set_add_all(&change->_work.partitions, change->arena, &work->partitions);
    if (change->arena->failed)
        share_groups_background_done(change);
    else
        share_groups_start_work(change);
}
