#include "net/broker/replica_dirs.h"

#include "core/controller/controller.h"
#include "core/dirs/log_dirs.h"
#include "net/broker/control.h"

enum { REPLICAS_MAX = 2250 /* Kafka's, of one request */, REPLICA_ARENA_BYTES = 16 << 20 };

struct replica_place {
    struct uuid topic_id;
    int32_t index;
    int32_t dir; /* the one behind the last: it is lost */
};

/* What one shard has found; in its memory. */
struct replica_list {
    struct io_call call;
    struct replica_dirs *dirs;
    struct replica_place *items; /* REPLICAS_MAX of them; NULL: nothing */
    int32_t count;
};

static void replica_dirs_listed(struct io_scatter *scatter);

/* ---- data shards ------------------------------------------------------------------------------------------------- */

/* The image has it otherwise. With a single directory nothing has to be said of a replica that is in none yet. */
static bool is_elsewhere(const struct broker *broker, const struct image_partition *known, int dir)
{
    struct uuid said = controller_directory_of(known, broker->node_id);
    if (uuid_is_zero(said) && log_dirs_count(broker->dirs) == 1)
        return false;
    return !uuid_equal(said, log_dirs_id(broker->dirs, dir));
}

/* Its folder is gone though all directories are there. The controller is to take it out of the ISR, also when it has
 * elected it once more, and to remember: the next start will find no trace of it. */
static bool is_lost(const struct broker *broker, const struct image_partition *known, const struct partition *partition)
{
    return partition->state == PARTITION_OFFLINE && partition->_dir < 0 && !log_dirs_lack_some(broker->dirs) &&
           (known->leader == broker->node_id ||
            !uuid_equal(controller_directory_of(known, broker->node_id), CONTROLLER_DIRECTORY_LOST));
}

static void list_make(struct io_call *call)
{
    struct replica_list *list = CONTAINER_OF(call, struct replica_list, call);
    struct broker *broker = list->dirs->control->shard->broker;
    const struct shard *shard = broker_shard(broker, call->io);
    LIST_EACH(link, shard_data_partitions(shard->data))
    {
        const struct partition *partition = PARTITION_OF(link);
        const struct image_topic *topic = image_topic_by_id(shard->image, partition->topic_id);
        const struct image_partition *known = topic == NULL ? NULL : image_partition_at(topic, partition->index);
        if (known == NULL || list->count == REPLICAS_MAX ||
            !(partition->log == NULL ? is_lost(broker, known, partition)
                                     : is_elsewhere(broker, known, partition->_dir)))
            continue;
        if (list->items == NULL)
            list->items = mem_alloc(io_mem(call->io), REPLICAS_MAX * sizeof *list->items);
        if (list->items == NULL)
            break;
        int dir = partition->log == NULL ? log_dirs_count(broker->dirs) : partition->_dir;
        list->items[list->count++] =
            (struct replica_place){.topic_id = topic->id, .index = partition->index, .dir = dir};
    }
    io_call_release(call);
}

static void list_free(struct io_call *call)
{
    struct replica_list *list = CONTAINER_OF(call, struct replica_list, call);
    if (list->items != NULL)
        mem_free(io_mem(call->io), list->items, REPLICAS_MAX * sizeof *list->items);
    io_call_release(call);
}

/* ---- control shard ----------------------------------------------------------------------------------------------- */

static void call_all(struct replica_dirs *dirs, void (*run)(struct io_call *call),
                     void (*done)(struct io_scatter *scatter))
{
    struct io *io = dirs->control->shard->io;
    io_scatter_begin(&dirs->_scatter, done);
    for (int i = 0; i < dirs->control->shard->broker->data_shards; i++) {
        dirs->_lists[i].call = (struct io_call){.run = run};
        io_scatter_call(&dirs->_scatter, io, i, &dirs->_lists[i].call);
    }
    io_scatter_end(&dirs->_scatter, io);
}

void replica_dirs_look(struct replica_dirs *dirs)
{
    const struct control *control = dirs->control;
    const struct broker *broker = control->shard->broker;
    if (control->life.state != LIFE_SERVING || !control->life._has_others)
        return;
    dirs->_is_wanted = dirs->_lists != NULL;
    if (dirs->_is_wanted)
        return;
    dirs->_lists = mem_alloc_zero(io_mem(control->shard->io), (size_t)broker->data_shards * sizeof *dirs->_lists);
    if (dirs->_lists == NULL)
        return;
    for (int i = 0; i < broker->data_shards; i++)
        dirs->_lists[i].dirs = dirs;
    arena_init(&dirs->_arena, io_mem(control->shard->io), REPLICA_ARENA_BYTES);
    call_all(dirs, list_make, replica_dirs_listed);
}

bool replica_dirs_is_idle(const struct replica_dirs *dirs)
{
    return dirs->_lists == NULL;
}

static void replica_dirs_end(struct replica_dirs *dirs)
{
    const struct shard *shard = dirs->control->shard;
    mem_free(io_mem(shard->io), dirs->_lists, (size_t)shard->broker->data_shards * sizeof *dirs->_lists);
    dirs->_lists = NULL;
    arena_fini(&dirs->_arena);
    if (dirs->_is_wanted)
        replica_dirs_look(dirs);
}

/* What it changes comes with the next image, which is looked at like any other. */
static void replica_dirs_answered(struct uplink_call *call)
{
    replica_dirs_end(CONTAINER_OF(call, struct replica_dirs, _call));
}

static bool add_place(struct replica_dirs *dirs, const struct replica_place *place)
{
    struct assign_replicas_to_dirs_request_directory_data *directory = &dirs->_request.directories.items[place->dir];
    struct assign_replicas_to_dirs_request_partition_data *partition =
        ARENA_NEW(&dirs->_arena, struct assign_replicas_to_dirs_request_partition_data);
    if (directory->topics.items == NULL)
        directory->topics.items =
            ARENA_ARRAY(&dirs->_arena, struct assign_replicas_to_dirs_request_topic_data, REPLICAS_MAX);
    if (partition == NULL || directory->topics.items == NULL)
        return false;
    partition->partition_index = place->index;
    directory->topics.items[directory->topics.count++] =
        (struct assign_replicas_to_dirs_request_topic_data){.topic_id = place->topic_id, .partitions = {partition, 1}};
    return true;
}

/* The number of replicas in the request; 0: there is nothing to say, or no memory to say it. */
static int32_t make_request(struct replica_dirs *dirs)
{
    const struct broker *broker = dirs->control->shard->broker;
    struct assign_replicas_to_dirs_request *request = &dirs->_request;
    int32_t count = 0;
    WIRE_DEFAULTS(assign_replicas_to_dirs_request_schema, request);
    request->broker_id = broker->node_id;
    request->broker_epoch = dirs->control->life.epoch;
    request->directories.count = log_dirs_count(broker->dirs) + 1;
    request->directories.items = ARENA_ARRAY(&dirs->_arena, struct assign_replicas_to_dirs_request_directory_data,
                                             (size_t)request->directories.count);
    if (request->directories.items == NULL)
        return 0;
    for (int i = 0; i < request->directories.count; i++)
        request->directories.items[i].id =
            i < log_dirs_count(broker->dirs) ? log_dirs_id(broker->dirs, i) : CONTROLLER_DIRECTORY_LOST;
    for (int s = 0; s < broker->data_shards; s++)
        for (int32_t i = 0; i < dirs->_lists[s].count && count < REPLICAS_MAX; i++, count++)
            if (!add_place(dirs, &dirs->_lists[s].items[i]))
                return 0;
    return count;
}

static void replica_dirs_freed(struct io_scatter *scatter)
{
    struct replica_dirs *dirs = CONTAINER_OF(scatter, struct replica_dirs, _scatter);
    if (dirs->_request.directories.count == 0) {
        replica_dirs_end(dirs);
        return;
    }
    dirs->_call = (struct uplink_call){.done = replica_dirs_answered,
                                       .api_key = API_ASSIGN_REPLICAS_TO_DIRS,
                                       .request = &dirs->_request,
                                       .arena = &dirs->_arena};
    uplink_ask(&dirs->control->uplink, &dirs->_call);
}

static void replica_dirs_listed(struct io_scatter *scatter)
{
    struct replica_dirs *dirs = CONTAINER_OF(scatter, struct replica_dirs, _scatter);
    if (make_request(dirs) == 0)
        dirs->_request.directories.count = 0;
    call_all(dirs, list_free, replica_dirs_freed);
}

/* ---- a partition has moved --------------------------------------------------------------------------------------- */

static void moved_home(struct io_msg *msg, struct io *io)
{
    struct shard *shard = CONTAINER_OF(msg, struct shard, moved);
    shard->moved_is_told = false;
    if (shard->moved_again)
        replica_dirs_moved(shard);
}

static void moved_arrived(struct io_msg *msg, struct io *io)
{
    const struct shard *shard = CONTAINER_OF(msg, struct shard, moved);
    replica_dirs_look(&broker_control(shard->broker)->control->replica_dirs);
    msg->run = moved_home;
    io_post(io, shard->index, msg);
}

void replica_dirs_moved(struct shard *shard)
{
    shard->moved_again = shard->moved_is_told;
    if (shard->moved_is_told)
        return;
    shard->moved_is_told = true;
    shard->moved.run = moved_arrived;
    io_post(shard->io, shard->broker->data_shards, &shard->moved);
}
