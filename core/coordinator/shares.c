#include "core/controller/controller.h"
#include "core/coordinator/host_calls.h"
#include "core/coordinator/shares_internal.h"
#include "core/share/state.h"
#include "core/wire/error.h"
#include "io/base/backoff.h"
#include "io/base/duration.h"
#include "io/reactor/scatter.h"

enum { RETRY_FIRST_MS = 20, RETRY_MAX_MS = 640, TIMEOUTS_PER_REQUEST = 3 };

/* ---- the way of a request ---------------------------------------------------------------------------------------- */

static int64_t shares_now_ms(const struct shares *shares)
{
    return io_now_ns(shares->io) / NS_PER_MS;
}

void shares_submit(struct shares *shares, struct share_request *request)
{
    int64_t timeout_ms = shares->image == NULL ? 0 : shares->image->config->share_coordinator_write_timeout_ms;
    request->_shares = shares;
    request->_attempt_count = 0;
    request->_deadline_ms = shares_now_ms(shares) + TIMEOUTS_PER_REQUEST * timeout_ms;
    list_push_back(&shares->submitted, &request->_link);
    io_at_turn_end(shares->io, &shares->route_hook);
}

static void shares_fail_attempt(struct share_request *request, int16_t error)
{
    request->error = error;
    request->message = NULL;
    shares_attempt_done(request);
}

static void shares_serve_here(struct shares *shares, struct share_request *request);

static void shares_route(struct shares *shares, struct share_request *request)
{
    const struct image_topic *topic = NULL;
    if (shares->image != NULL && !shares->is_stopping) {
        topic = image_topic_by_name(shares->image, SLICE_LITERAL(CONTROLLER_SHARE_TOPIC));
        if (topic == NULL)
            shares->options.needs->create_topic(shares->options.needs);
    }
    int32_t leader = -1;
    if (topic != NULL && topic->partition_count > 0)
        leader = topic->partitions[share_key_partition(&request->key, topic->partition_count)].leader;
    if (leader == shares->options.node_id)
        shares_serve_here(shares, request);
    else if (leader < 0 ||
             !broker_sender_add(&shares->remotes[request->action].sender, shares->image, leader, &request->_link))
        shares_fail_attempt(request, KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
}

static void shares_route_all(struct io_hook *hook)
{
    struct shares *shares = CONTAINER_OF(hook, struct shares, route_hook);
    struct list requests;
    list_take(&requests, &shares->submitted);
    for (struct list *link; (link = list_pop_front(&requests)) != NULL;)
        shares_route(shares, SHARE_REQUEST_OF(link));
}

/* An unknown partition may only be new to the coordinator's broker. */
static bool shares_may_retry(const struct shares *shares, const struct share_request *request)
{
    if (shares->is_stopping || shares_now_ms(shares) >= request->_deadline_ms)
        return false;
    if (request->error == KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        const struct image_topic *topic = image_topic_by_id(shares->image, request->key.topic_id);
        return topic != NULL && request->key.partition < topic->partition_count;
    }
    return request->error == KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE || request->error == KAFKA_ERROR_NOT_COORDINATOR ||
           request->error == KAFKA_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
}

static bool shares_wake_by(struct shares *shares, int64_t at_ms)
{
    struct io_timer *timer = &shares->retry_timer;
    return (io_timer_running(timer) && timer->deadline_ns <= at_ms * NS_PER_MS) ||
           io_timer_start(shares->io, timer, at_ms * NS_PER_MS) == ERR_OK;
}

void shares_attempt_done(struct share_request *request)
{
    struct shares *shares = request->_shares;
    if (shares != NULL && shares_may_retry(shares, request)) {
        request->_retry_ms =
            shares_now_ms(shares) + backoff_after(request->_attempt_count++, RETRY_FIRST_MS, RETRY_MAX_MS);
        if (shares_wake_by(shares, request->_retry_ms)) {
            list_push_back(&shares->paused, &request->_link);
            return;
        }
    }
    request->done(request);
}

static void shares_retry(struct io_timer *timer)
{
    struct shares *shares = CONTAINER_OF(timer, struct shares, retry_timer);
    LIST_EACH (link, &shares->paused) {
        int64_t retry_ms = SHARE_REQUEST_OF(link)->_retry_ms;
        if (retry_ms > shares_now_ms(shares) && shares_wake_by(shares, retry_ms))
            continue;
        list_remove(link);
        list_push_back(&shares->submitted, link);
    }
    io_at_turn_end(shares->io, &shares->route_hook);
}

static void shares_retry_now(struct shares *shares)
{
    io_timer_stop(shares->io, &shares->retry_timer);
    list_splice(&shares->submitted, &shares->paused);
    if (!list_empty(&shares->submitted))
        io_at_turn_end(shares->io, &shares->route_hook);
}

/* ---- the machines of this broker --------------------------------------------------------------------------------- */

struct shares_host {
    struct coordinator_machine base;
    struct share_state machine;
    struct shares *shares;
    struct list link;
};

static struct shares_host *shares_host_of(struct coordinator_machine *base)
{
    return CONTAINER_OF(base, struct shares_host, base);
}

static void shares_serve_here(struct shares *shares, struct share_request *request)
{
    struct coordinator_machine *base;
    int32_t count = coordinator_partition_count(shares->coordinator);
    int16_t error =
        coordinator_enter_at(shares->coordinator, count == 0 ? -1 : share_key_partition(&request->key, count), &base);
    if (error != KAFKA_ERROR_NONE) {
        shares_fail_attempt(request, error);
        return;
    }
    share_state_serve(&shares_host_of(base)->machine, request);
    coordinator_leave(base);
}

void shares_serve(struct shares *shares, struct share_request *request)
{
    request->_shares = NULL;
    shares_serve_here(shares, request);
}

int32_t shares_partition_count(const struct shares *shares)
{
    return coordinator_partition_count(shares->coordinator);
}

int16_t shares_list_starts(struct shares *shares, int32_t partition, struct share_start_lister *lister)
{
    struct coordinator_machine *base;
    int16_t error = coordinator_enter_at(shares->coordinator, partition, &base);
    if (error != KAFKA_ERROR_NONE)
        return error;
    share_state_list_starts(&shares_host_of(base)->machine, lister);
    coordinator_leave(base);
    return KAFKA_ERROR_NONE;
}

/* Deletes the redundant front of a partition's log. If that fails, the next interval tries again. */
struct shares_prune {
    struct io_call call;
    struct shares *shares;
    struct uuid topic_id;
    int32_t index, leader_epoch;
    int64_t offset;
};

static void shares_prune_run(struct io_call *call)
{
    struct shares_prune *prune = CONTAINER_OF(call, struct shares_prune, call);
    struct shard_data *data = prune->shares->options.datas[io_shard(call->io)];
    struct partition *partition = shard_data_find(data, prune->topic_id, prune->index);
    int64_t start_offset;
    if (!shard_data_is_stopping(data) && partition_check_access(partition, prune->leader_epoch) == KAFKA_ERROR_NONE &&
        prune->offset > partition_log_start(partition)) {
        int16_t error = partition_delete_records(partition, prune->offset, &start_offset);
        MAYBE(error == KAFKA_ERROR_NONE);
    }
    io_call_release(call);
}

static void shares_prune_done(struct io_call *call)
{
    struct shares_prune *prune = CONTAINER_OF(call, struct shares_prune, call);
    prune->shares->prune_count--;
    MEM_DELETE(io_mem(call->io), prune);
}

static void shares_prune(struct shares_host *host, int64_t offset)
{
    struct shares *shares = host->shares;
    const struct image_topic *topic = image_topic_by_name(shares->image, SLICE_LITERAL(CONTROLLER_SHARE_TOPIC));
    struct shares_prune *prune = topic == NULL ? NULL : MEM_NEW(io_mem(shares->io), struct shares_prune);
    if (prune == NULL)
        return;
    *prune = (struct shares_prune){.call = {.run = shares_prune_run, .back = shares_prune_done},
                                   .shares = shares,
                                   .topic_id = topic->id,
                                   .index = host->base.partition,
                                   .leader_epoch = host->base.epoch,
                                   .offset = offset};
    shares->prune_count++;
    io_call_start(shares->io, shard_data_owner(shares->options.datas[0], topic->id, prune->index), &prune->call);
}

static void shares_host_drain(struct coordinator_machine *base)
{
    struct share_state *machine = &shares_host_of(base)->machine;
    base->broken |= machine->is_broken;
    if (machine->prune_offset > 0)
        shares_prune(shares_host_of(base), machine->prune_offset);
    machine->prune_offset = 0;
    for (struct list *link; (link = list_pop_front(&machine->appends)) != NULL;)
        coordinator_append(base, CONTAINER_OF(link, struct machine_append, link));
    for (struct list *link; (link = list_pop_front(&machine->completed)) != NULL;)
        shares_attempt_done(SHARE_REQUEST_OF(link));
}

HOST_CALLS(share_state, shares_host)

static void shares_host_loaded(struct coordinator_machine *base)
{
    share_state_loaded(&shares_host_of(base)->machine);
}

static struct coordinator_machine *shares_host_open(struct coordinator *coordinator, int32_t partition)
{
    struct io *io = coordinator_io(coordinator);
    struct shares_host *host = MEM_NEW(io_mem(io), struct shares_host);
    if (host == NULL)
        return NULL;
    host->shares = CONTAINER_OF(coordinator_kind_of(coordinator), struct shares, kind);
    list_push_back(&host->shares->hosts, &host->link);
    share_state_init(&host->machine, io_mem(io), io_random(io));
    host->machine.image = host->shares->image;
    return &host->base;
}

static void shares_host_close(struct coordinator_machine *base)
{
    struct shares_host *host = shares_host_of(base);
    share_state_fini(&host->machine);
    list_remove(&host->link);
    MEM_DELETE(io_mem(host->shares->io), host);
}

/* ---- start, images and stop -------------------------------------------------------------------------------------- */

enum err shares_open(struct io *io, const struct shares_options *options, struct shares **out)
{
    struct shares *shares = MEM_NEW(io_mem(io), struct shares);
    if (shares == NULL)
        return ERR_NO_MEMORY;
    shares->io = io;
    shares->options = *options;
    shares->kind = (struct coordinator_kind){.topic = CONTROLLER_SHARE_TOPIC,
                                             .open = shares_host_open,
                                             .loaded = shares_host_loaded,
                                             .drain = shares_host_drain,
                                             .close = shares_host_close,
                                             HOST_KIND(share_state)};
    shares->route_hook.run = shares_route_all;
    shares->retry_timer.fire = shares_retry;
    list_init(&shares->hosts);
    list_init(&shares->submitted);
    list_init(&shares->paused);
    shares_remote_init(shares);
    struct coordinator_options coordinator = {.kind = &shares->kind,
                                              .datas = options->datas,
                                              .data_shards = options->data_shards,
                                              .node_id = options->node_id,
                                              .codec = options->codec};
    enum err err = coordinator_open(io, &coordinator, &shares->coordinator);
    if (err != ERR_OK) {
        MEM_DELETE(io_mem(io), shares);
        return err;
    }
    *out = shares;
    return ERR_OK;
}

struct shares_deletions {
    struct image_differ differ;
    bool is_found;
};

static bool shares_find_deletion(struct image_differ *differ, const struct image_topic *before,
                                 const struct image_topic *after)
{
    CONTAINER_OF(differ, struct shares_deletions, differ)->is_found = after == NULL;
    return after != NULL;
}

static void shares_remove_orphans(struct shares *shares, const struct image *before)
{
    struct shares_deletions deletions = {.differ.topic = shares_find_deletion};
    if (!list_empty(&shares->hosts))
        image_diff(before, shares->image, &deletions.differ);
    for (int32_t i = 0; deletions.is_found && i < coordinator_partition_count(shares->coordinator); i++) {
        struct coordinator_machine *base;
        if (coordinator_enter_at(shares->coordinator, i, &base) != KAFKA_ERROR_NONE)
            continue;
        share_state_remove_orphans(&shares_host_of(base)->machine);
        coordinator_leave(base);
    }
}

void shares_apply(struct shares *shares, const struct image *image)
{
    const struct image *before = shares->image;
    shares->image = image_retain(image);
    LIST_EACH (link, &shares->hosts)
        CONTAINER_OF(link, struct shares_host, link)->machine.image = image;
    coordinator_apply(shares->coordinator, image);
    shares_remove_orphans(shares, before);
    for (int i = 0; i < SHARE_ACTION_COUNT; i++)
        broker_sender_apply(&shares->remotes[i].sender, image);
    shares_retry_now(shares);
    image_release(io_mem(shares->io), before);
}

struct coordinator *shares_coordinator(const struct shares *shares)
{
    return shares->coordinator;
}

void shares_stop(struct shares *shares)
{
    shares->is_stopping = true;
    coordinator_stop(shares->coordinator);
    for (int i = 0; i < SHARE_ACTION_COUNT; i++)
        broker_sender_stop(&shares->remotes[i].sender);
    shares_retry_now(shares);
}

bool shares_is_idle(const struct shares *shares)
{
    for (int i = 0; i < SHARE_ACTION_COUNT; i++)
        if (!broker_sender_is_idle(&shares->remotes[i].sender))
            return false;
    return shares->prune_count == 0 && list_empty(&shares->submitted) && list_empty(&shares->paused) &&
           coordinator_is_idle(shares->coordinator);
}

void shares_close(struct shares *shares)
{
    struct mem *mem = io_mem(shares->io);
    coordinator_close(shares->coordinator);
    for (int i = 0; i < SHARE_ACTION_COUNT; i++)
        broker_sender_fini(&shares->remotes[i].sender);
    io_hook_stop(&shares->route_hook);
    io_timer_stop(shares->io, &shares->retry_timer);
    image_release(mem, shares->image);
    MEM_DELETE(mem, shares);
}
