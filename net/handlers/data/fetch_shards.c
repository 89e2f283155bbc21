/* The shards' side of a fetch: one slice for each shard that owns some of the partitions.
 *
 * From the own shard they come home in place (io_call_release_here), without a message: nobody ends a read or a wait
 * from inside of a loop over partitions, but in a callback of the ring or in the waker's hook.
 */
#include "net/handlers/data/fetch.h"

#include "core/partition/leader/lead.h"
#include "core/partition/leader/leadership_check.h"
#include "core/wire/error.h"

static bool fetch_slice_is_local(const struct fetch_slice *slice)
{
    return slice->shard == slice->fetch->request->shard->index;
}

static size_t fetch_release_bytes(int32_t capacity)
{
    return sizeof(struct fetch_release) + (size_t)capacity * sizeof(struct fetch_held);
}

static void fetch_release_run(struct io_call *call);
static void fetch_release_free(struct io_call *call);

bool fetch_make_slices(struct fetch *fetch)
{
    struct request *request = fetch->request;
    int shards = request->shard->broker->data_shards;
    fetch->slices = ARENA_ARRAY(&request->arena, struct fetch_slice, (size_t)shards);
    if (fetch->slices == NULL)
        return false;
    for (int i = 0; i < shards; i++) {
        fetch->slices[i].fetch = fetch;
        fetch->slices[i].shard = i;
    }
    if (fetch->incremental)
        fetch_rest_begin(fetch);
    return fetch_share_parts(fetch) && (!fetch->incremental || fetch_rest_make_room(fetch));
}

static bool fetch_slice_is_called(const struct fetch_slice *slice)
{
    return slice->count > 0 || slice->has_rest;
}

static bool fetch_make_release(struct fetch_slice *slice)
{
    struct mem *mem = io_mem(slice->fetch->request->io);
    struct fetch_release *before = slice->release;
    if (fetch_slice_is_local(slice) || slice->count <= (before == NULL ? 0 : before->capacity))
        return true;
    struct fetch_release *release = mem_alloc(mem, fetch_release_bytes(slice->count));
    if (release == NULL)
        return false;
    *release = (struct fetch_release){.call = {.run = fetch_release_run, .back = fetch_release_free},
                                      .capacity = slice->count,
                                      .replica_id = slice->fetch->replica_id};
    slice->release = release;
    if (before != NULL)
        mem_free(mem, before, fetch_release_bytes(before->capacity));
    return true;
}

/* One for each part, and one for each slice's rest. */
static bool fetch_make_waiters(struct fetch *fetch)
{
    int32_t wanted = fetch->capacity + fetch->request->shard->broker->data_shards;
    if (wanted <= fetch->waiter_capacity)
        return true;
    fetch->waiters = ARENA_ARRAY(&fetch->request->arena, struct wait_waiter, (size_t)wanted);
    fetch->waiter_capacity = wanted;
    return fetch->waiters != NULL;
}

/* Memory first: where it fails, slices still lead to the parts that hold segments. */
bool fetch_share_parts(struct fetch *fetch)
{
    const struct shard_map *shard_map = fetch->request->shard->broker->shard_map;
    int shards = fetch->request->shard->broker->data_shards;
    for (int32_t i = 0; i < fetch->count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        if (part->slice != NULL || uuid_is_zero(part->topic_id))
            continue;
        part->slice = &fetch->slices[shard_map_find(shard_map, part->topic_id, part->position.partition)];
        part->slice->count++;
    }
    for (int i = 0; i < shards; i++)
        if (!fetch_make_release(&fetch->slices[i]))
            return false;
    if (!fetch_make_waiters(fetch))
        return false;
    struct wait_waiter *waiters = fetch->waiters;
    for (int i = 0; i < shards; i++) {
        fetch->slices[i].parts = NULL;
        fetch->slices[i].waiters = waiters;
        waiters += fetch->slices[i].count + 1;
    }
    for (int32_t i = fetch->count; i-- > 0;) {
        struct fetch_part *part = &fetch->parts[i];
        if (part->slice == NULL)
            continue;
        part->next = part->slice->parts;
        part->slice->parts = part;
    }
    return true;
}

/* ---- there and back ---------------------------------------------------------------------------------------------- */

static void fetch_all_home(struct io_scatter *scatter)
{
    struct fetch *fetch = CONTAINER_OF(scatter, struct fetch, scatter);
    fetch->all_home(fetch);
}

static void fetch_slice_back(struct io_call *call)
{
    struct fetch_slice *slice = CONTAINER_OF(call, struct fetch_slice, call);
    slice->away = false;
    if (slice->fetch->timer.fire != NULL)
        fetch_stop_waiting(slice->fetch); /* one was woken: the others come too */
}

static void fetch_call_all(struct fetch *fetch, void (*run)(struct io_call *call))
{
    struct request *request = fetch->request;
    io_scatter_begin(&fetch->scatter, fetch_all_home);
    for (int i = 0; i < request->shard->broker->data_shards; i++) {
        struct fetch_slice *slice = &fetch->slices[i];
        if (!fetch_slice_is_called(slice))
            continue;
        slice->away = true;
        slice->call.run = run;
        slice->call.back = fetch_slice_back;
        io_scatter_call(&fetch->scatter, request->io, i, &slice->call);
    }
    io_scatter_end(&fetch->scatter, request->io);
}

/* ---- read -------------------------------------------------------------------------------------------------------- */

static void fetch_part_read(struct partition_read *read)
{
    io_call_release_here(&CONTAINER_OF(read, struct fetch_part, read)->slice->call);
}

/* KIP-392; any other class than Kafka's own one is none that a broker in C could run. */
static bool fetch_may_go_elsewhere(const struct fetch *fetch, const struct shard *shard)
{
    static const char rack_aware[] = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
    const char *selector = shard_data_newest_image(shard->data)->config->replica_selector_class;
    return fetch->replica_id < 0 && fetch->message.rack_id.length > 0 && selector != NULL &&
           strcmp(selector, rack_aware) == 0;
}

struct fetch_range_check {
    struct leadership_check base;
    struct fetch_part *part;
};

static void fetch_check_range_done(struct leadership_check *base)
{
    struct fetch_range_check *check = CONTAINER_OF(base, struct fetch_range_check, base);
    struct partition_read *read = &check->part->read;
    if (base->error != KAFKA_ERROR_NONE)
        read->error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    MEM_DELETE(io_mem(base->io), check);
    fetch_part_read(read);
}

/* A consumer resets its position at OFFSET_OUT_OF_RANGE. But an offset beyond this log may have come from a newer
 * leader, so only a confirmed leader returns that error, or a follower that the consumer knows to be one.
 * False: fetch_part_read follows. */
static bool fetch_check_range(struct fetch_part *part, struct partition *partition, bool may_be_redirected)
{
    struct partition_read *read = &part->read;
    if (read->replica_id >= 0 || read->fetch_offset < partition_log_start(partition))
        return true;
    if (!partition->leads && !may_be_redirected && read->current_leader_epoch < 0)
        read->error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    if (!partition->leads || partition->replicas == NULL)
        return true;
    struct mem *mem = io_mem(partition_io(partition));
    struct fetch_range_check *check = MEM_NEW(mem, struct fetch_range_check);
    if (check != NULL) {
        *check = (struct fetch_range_check){.base.done = fetch_check_range_done, .part = part};
        if (leadership_check_start(partition, &check->base))
            return false;
        MEM_DELETE(mem, check);
    }
    read->error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    return true;
}

static void fetch_slice_read(struct io_call *call)
{
    struct fetch_slice *slice = CONTAINER_OF(call, struct fetch_slice, call);
    struct shard *shard = broker_shard(slice->fetch->request->shard->broker, call->io);
    bool may_go = fetch_may_go_elsewhere(slice->fetch, shard);
    struct idle_set *rest = fetch_rest_find(slice, shard);
    if (!slice->fetch->has_read) /* later ones do not, or a fetch would never be done with reading */
        fetch_rest_take(slice, rest);
    for (struct fetch_part *part = slice->parts; part != NULL; part = part->next) {
        struct partition *partition = shard_data_find(shard->data, part->topic_id, part->position.partition);
        partition_release_read(&part->read);
        if (may_go && partition != NULL)
            part->preferred =
                partition_near_replica(partition, slice->fetch->message.rack_id, part->position.fetch_offset);
        part->read.done = fetch_part_read;
        bool is_answered = partition_read(partition, &part->read);
        if (UNLIKELY(is_answered && part->read.error == KAFKA_ERROR_OFFSET_OUT_OF_RANGE))
            is_answered = fetch_check_range(part, partition, may_go);
        if (UNLIKELY(partition == NULL) &&
            shard_data_partition_exists(shard->data, part->topic_id, part->position.partition))
            part->read.error = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER; /* it was reassigned */
        if (!is_answered)
            io_call_hold(call);
        part->rests = part->may_rest && is_answered && idle_set_add(partition, &slice->fetch->rest_owner, &part->read);
        slice->has_rest |= part->rests;
    }
    io_call_release_here(call);
}

void fetch_read_all(struct fetch *fetch, void (*all_home)(struct fetch *fetch))
{
    fetch->all_home = all_home;
    fetch->timer.fire = NULL;
    fetch_call_all(fetch, fetch_slice_read);
}

/* ---- wait -------------------------------------------------------------------------------------------------------- */

static void fetch_slice_wait(struct io_call *call);

void fetch_wait_all(struct fetch *fetch, uint64_t missing_bytes, void (*all_home)(struct fetch *fetch))
{
    int shards = fetch->request->shard->broker->data_shards;
    uint64_t waiting = 0;
    for (int i = 0; i < shards; i++)
        waiting += fetch_slice_is_called(&fetch->slices[i]);
    /* If all together have what is missing, one of them has its share: so none needs to know of the others. */
    for (int i = 0; i < shards; i++)
        fetch->slices[i].missing_bytes = waiting == 0 ? 1 : (missing_bytes + waiting - 1) / waiting;
    fetch->all_home = all_home;
    fetch->stopping = false;
    fetch_call_all(fetch, fetch_slice_wait);
}

static void fetch_slice_woken(struct wait_group *group)
{
    struct fetch_slice *slice = CONTAINER_OF(group, struct fetch_slice, group);
    slice->waiting = false;
    fetch_rest_take(slice, fetch_rest_find(slice, broker_shard(slice->fetch->request->shard->broker, slice->call.io)));
    io_call_release_here(&slice->call);
}

static void fetch_slice_wait(struct io_call *call)
{
    struct fetch_slice *slice = CONTAINER_OF(call, struct fetch_slice, call);
    struct shard *shard = broker_shard(slice->fetch->request->shard->broker, call->io);
    int32_t index = 0;
    slice->group.wake = fetch_slice_woken;
    wait_group_init(&slice->group, slice->waiters, slice->count + 1, slice->missing_bytes);
    slice->waiting = true;
    struct idle_set *rest = fetch_rest_find(slice, shard);
    if (rest != NULL)
        idle_set_wait(rest, &slice->group, slice->count);
    else if (slice->has_lost_rest)
        wait_group_wake(&slice->group, shard_data_waker(shard->data));
    for (struct fetch_part *part = slice->parts; part != NULL; part = part->next, index++) {
        struct partition *partition = shard_data_find(shard->data, part->topic_id, part->position.partition);
        partition_release_read(&part->read);
        if (partition == NULL) {
            wait_group_wake(&slice->group, shard_data_waker(shard->data));
            return;
        }
        wait_start(partition_queue_of(partition, &part->read), &slice->group, index, part->read.seen);
    }
}

/* On the owner's shard. A slice that was woken already is on its way home. */
static void fetch_slice_stop(struct fetch_slice *slice)
{
    if (!slice->waiting)
        return;
    slice->waiting = false;
    wait_group_stop(&slice->group);
    io_call_release_here(&slice->call);
}

static void fetch_stop_run(struct io_call *call)
{
    fetch_slice_stop(CONTAINER_OF(call, struct fetch_slice, stop));
    io_call_release(call);
}

void fetch_stop_waiting(struct fetch *fetch)
{
    struct io *io = fetch->request->io;
    if (fetch->stopping)
        return;
    fetch->stopping = true;
    io_scatter_hold(&fetch->scatter);
    for (int i = 0; i < fetch->request->shard->broker->data_shards; i++) {
        struct fetch_slice *slice = &fetch->slices[i];
        if (!slice->away)
            continue;
        if (fetch_slice_is_local(slice)) {
            fetch_slice_stop(slice);
            continue;
        }
        slice->stop.run = fetch_stop_run;
        io_scatter_call(&fetch->scatter, io, i, &slice->stop);
    }
    io_scatter_end(&fetch->scatter, io);
}

/* ---- what was read is given back --------------------------------------------------------------------------------- */

void fetch_release_all(struct fetch *fetch)
{
    int shards = fetch->slices == NULL ? 0 : fetch->request->shard->broker->data_shards;
    for (int i = 0; i < shards; i++) {
        struct fetch_slice *slice = &fetch->slices[i];
        struct fetch_release *release = slice->release;
        for (struct fetch_part *part = slice->parts; part != NULL; part = part->next) {
            if (part->read.ref == NULL)
                continue;
            bool is_remote = part->read.file == IO_NONE;
            if (fetch_slice_is_local(slice)) {
                partition_taken(part->read.partition, part->take, fetch->replica_id, is_remote);
                partition_release_read(&part->read);
            } else {
                release->held[release->count++] =
                    (struct fetch_held){part->read.ref, part->read.partition, part->take, is_remote};
            }
            part->read.ref = NULL;
        }
        slice->release = NULL;
        if (release == NULL)
            continue;
        if (release->count > 0)
            io_call_start(fetch->request->io, i, &release->call);
        else
            mem_free(io_mem(fetch->request->io), release, fetch_release_bytes(release->capacity));
    }
}

static void fetch_release_run(struct io_call *call)
{
    struct fetch_release *release = CONTAINER_OF(call, struct fetch_release, call);
    for (int32_t i = 0; i < release->count; i++) {
        const struct fetch_held *held = &release->held[i];
        partition_taken(held->partition, held->bytes, release->replica_id, held->is_remote);
        partition_release_ref(held->partition, held->ref);
    }
    io_call_release(call);
}

static void fetch_release_free(struct io_call *call)
{
    struct fetch_release *release = CONTAINER_OF(call, struct fetch_release, call);
    mem_free(io_mem(call->io), release, fetch_release_bytes(release->capacity));
}
