#include "core/coordinator/groups.h"

#include "core/controller/controller.h"
#include "core/coordinator/groups_log.h"
#include "core/coordinator/host_calls.h"
#include "core/meta/deleted_topics.h"
#include "io/base/interval.h"
#include "io/reactor/diag.h"

/* A few seconds. An ordinary expression takes about a hundred steps for each topic. */
enum { GROUPS_REGEX_STEPS_MAX = 500 * 1000 * 1000 };

struct groups {
    struct coordinator_kind kind;
    struct coordinator *coordinator;
    struct group_settings settings;
    const struct image *image; /* the last one applied */
    struct image_differ differ;
    bool needs_review; /* the image that is being applied changes a topic that can be undeleted */
    struct group_catalog catalog;
    struct list jobs[GROUP_JOB_QUEUE_COUNT]; /* of struct groups_job; the first of each queue is running */
    uint64_t rebalance_counts[GROUP_TYPE_COUNT];
};

/* One partition's machine, with what it needs of the world. */
struct groups_host {
    struct coordinator_machine base;
    struct group_machine machine;
    struct groups *groups;
};

struct groups_job {
    struct io_job base;
    struct list link;
    struct group_job *job;
    struct groups *groups;
    struct groups_host *host; /* NULL: it has been closed */
    const struct image *image;
};

static struct groups_host *groups_host_of(struct coordinator_machine *base)
{
    return CONTAINER_OF(base, struct groups_host, base);
}

static struct io *groups_host_io(struct groups_host *host)
{
    return coordinator_io(host->groups->coordinator);
}

/* ---- jobs -------------------------------------------------------------------------------------------------------- */

static void groups_job_work(struct io_job *base, struct fs *fs)
{
    struct group_job *job = CONTAINER_OF(base, struct groups_job, base)->job;
    if (!atomic_load(&job->is_cancelled))
        job->work(job, io_job_mem(base));
}

static void groups_job_done(struct io_job *base)
{
    struct groups_job *job = CONTAINER_OF(base, struct groups_job, base);
    struct io *io = coordinator_io(job->groups->coordinator);
    struct list *queue = &job->groups->jobs[job->job->queue];
    struct group_machine *machine = NULL;
    list_remove(&job->link);
    if (!list_empty(queue))
        io_job_start(io, &CONTAINER_OF(queue->next, struct groups_job, link)->base);
    if (job->host != NULL)
        groups_enter_at(job->groups, job->host->base.partition, &machine);
    job->job->done(job->job, machine);
    if (machine != NULL)
        groups_leave(machine);
    image_release(io_mem(io), job->image);
    MEM_DELETE(io_mem(io), job);
}

static void groups_job_start(struct groups_host *host, struct group_job *wanted)
{
    struct io *io = groups_host_io(host);
    struct list *queue = &host->groups->jobs[wanted->queue];
    struct groups_job *job = MEM_NEW(io_mem(io), struct groups_job);
    if (job == NULL) {
        wanted->done(wanted, &host->machine);
        return;
    }
    *job = (struct groups_job){.base = {.work = groups_job_work, .done = groups_job_done},
                               .job = wanted,
                               .groups = host->groups,
                               .host = host,
                               .image = image_retain(host->groups->catalog.image)};
    list_push_back(queue, &job->link);
    if (queue->next == &job->link)
        io_job_start(io, &job->base);
}

/* host NULL: those of all hosts. */
static void groups_cancel_jobs(struct groups *groups, const struct groups_host *host)
{
    for (int queue = 0; queue < GROUP_JOB_QUEUE_COUNT; queue++) {
        LIST_EACH_ENTRY (struct groups_job, job, &groups->jobs[queue], link) {
            if (host == NULL || job->host == host) {
                job->host = NULL;
                atomic_store(&job->job->is_cancelled, true);
            }
        }
    }
}

/* ---- what a machine gives out ------------------------------------------------------------------------------------ */

static void groups_host_report(struct group_machine *machine, const struct group_news *news)
{
    groups_log_news(groups_host_io(CONTAINER_OF(machine, struct groups_host, machine)), news);
}

static void groups_host_drain(struct coordinator_machine *base)
{
    struct groups_host *host = groups_host_of(base);
    struct group_machine *machine = &host->machine;
    for (struct list *link; (link = list_pop_front(&machine->jobs)) != NULL;)
        groups_job_start(host, CONTAINER_OF(link, struct group_job, link));
    for (int type = 0; type < GROUP_TYPE_COUNT; type++) {
        host->groups->rebalance_counts[type] += (uint64_t)machine->rebalance_counts[type];
        machine->rebalance_counts[type] = 0;
    }
    if (machine->refused_count > 0)
        DIAG(groups_host_io(host), DIAG_WARN,
             "not enough memory for more groups, members or offsets; raise ringmain.memory.bytes",
             "used=%zu limit=%zu refused=%lld", machine->mem->used, machine->mem->limit,
             (long long)machine->refused_count);
    machine->refused_count = 0;
    for (struct list *link; (link = list_pop_front(&machine->appends)) != NULL;)
        coordinator_append(base, CONTAINER_OF(link, struct machine_append, link));
    LIST_POP_EACH (struct group_call, call, &machine->answers, link)
        call->answered(call);
    base->broken = machine->broken;
}

/* ---- the runtime's calls ----------------------------------------------------------------------------------------- */

HOST_CALLS(group, groups_host)

static enum err groups_host_replay_marker(struct coordinator_machine *base, const struct machine_marker *marker)
{
    return group_replay_marker(&groups_host_of(base)->machine, marker);
}

static void groups_host_loaded(struct coordinator_machine *base)
{
    struct groups_host *host = groups_host_of(base);
    group_configure(&host->machine, &host->groups->settings);
    group_loaded(&host->machine);
}

static void groups_host_close(struct coordinator_machine *base)
{
    struct groups_host *host = groups_host_of(base);
    struct mem *mem = io_mem(groups_host_io(host));
    groups_cancel_jobs(host->groups, host);
    group_fini(&host->machine);
    MEM_DELETE(mem, host);
}

static struct coordinator_machine *groups_host_open(struct coordinator *coordinator, int32_t partition)
{
    struct io *io = coordinator_io(coordinator);
    struct groups_host *host = MEM_NEW(io_mem(io), struct groups_host);
    if (host == NULL)
        return NULL;
    host->groups = CONTAINER_OF(coordinator_kind_of(coordinator), struct groups, kind);
    group_init(&host->machine, io_mem(io), io_random(io));
    host->machine.catalog = &host->groups->catalog;
    host->machine.report = groups_host_report;
    group_clock(&host->machine, io_now_ns(io) / 1000000, io_wall_ms(io));
    return &host->base;
}

/* ---- the groups of a node ---------------------------------------------------------------------------------------- */

static void groups_forget_topic(struct groups *groups, struct slice name, struct uuid id)
{
    for (int32_t i = 0; i < coordinator_partition_count(groups->coordinator); i++) {
        struct group_machine *machine;
        if (groups_enter_at(groups, i, &machine) != KAFKA_ERROR_NONE)
            continue;
        group_topic_deleted(machine, name, id);
        groups_leave(machine);
    }
}

static bool groups_topic_changed(struct image_differ *differ, const struct image_topic *before,
                                 const struct image_topic *after)
{
    struct groups *groups = CONTAINER_OF(differ, struct groups, differ);
    const struct image *image = groups->catalog.image;
    if (after == NULL && deleted_topic_may_return(image, before->id))
        groups->needs_review = true;
    else if (after == NULL)
        groups_forget_topic(groups, slice_of(before->name, before->name_length), before->id);
    return true;
}

/* A share group has kept the state of a topic that could be undeleted. Its name may be another topic's by now. */
static void groups_forget_expired(struct groups *groups, const struct image *before, const struct image *image)
{
    struct deleted_topic topic;
    for (int32_t at = 0; before->resources != image->resources && deleted_topic_next(before, &at, &topic);) {
        if (!deleted_topic_may_return(before, topic.id) || deleted_topic_may_return(image, topic.id))
            continue;
        groups->needs_review = true;
        if (image_topic_by_id(image, topic.id) == NULL)
            groups_forget_topic(groups, SLICE_LITERAL(""), topic.id);
    }
}

enum err groups_open(struct io *io, const struct groups_options *options, struct groups **out)
{
    struct groups *groups = MEM_NEW(io_mem(io), struct groups);
    if (groups == NULL)
        return ERR_NO_MEMORY;
    groups->kind = (struct coordinator_kind){.topic = CONTROLLER_GROUP_TOPIC,
                                             .open = groups_host_open,
                                             .replay_marker = groups_host_replay_marker,
                                             .loaded = groups_host_loaded,
                                             .drain = groups_host_drain,
                                             .close = groups_host_close,
                                             HOST_KIND(group)};
    groups->differ.topic = groups_topic_changed;
    group_catalog_init(&groups->catalog, io_mem(io));
    for (int queue = 0; queue < GROUP_JOB_QUEUE_COUNT; queue++)
        list_init(&groups->jobs[queue]);
    struct coordinator_options coordinator = {.kind = &groups->kind,
                                              .datas = options->datas,
                                              .data_shards = options->data_shards,
                                              .node_id = options->node_id,
                                              .codec = options->codec};
    enum err err = coordinator_open(io, &coordinator, &groups->coordinator);
    if (err != ERR_OK) {
        MEM_DELETE(io_mem(io), groups);
        return err;
    }
    *out = groups;
    return ERR_OK;
}

struct coordinator *groups_coordinator(const struct groups *groups)
{
    return groups->coordinator;
}

bool groups_is_idle(const struct groups *groups)
{
    for (int queue = 0; queue < GROUP_JOB_QUEUE_COUNT; queue++)
        if (!list_empty(&groups->jobs[queue]))
            return false;
    return coordinator_is_idle(groups->coordinator);
}

uint64_t groups_rebalance_count(const struct groups *groups, enum group_type type)
{
    return groups->rebalance_counts[type];
}

void groups_close(struct groups *groups)
{
    struct mem *mem = io_mem(coordinator_io(groups->coordinator));
    coordinator_close(groups->coordinator);
    group_catalog_fini(&groups->catalog);
    image_release(mem, groups->image);
    MEM_DELETE(mem, groups);
}

void groups_stop(struct groups *groups)
{
    groups_cancel_jobs(groups, NULL);
    coordinator_stop(groups->coordinator);
}

static struct group_settings groups_settings(const struct broker_config *config)
{
    return (struct group_settings){
        .initial_rebalance_delay_ms = config->group_initial_rebalance_delay_ms,
        .min_session_timeout_ms = config->group_min_session_timeout_ms,
        .max_session_timeout_ms = config->group_max_session_timeout_ms,
        .max_size = config->group_max_size,
        .metadata_max_bytes = config->offset_metadata_max_bytes,
        .commit_timeout_ms = config->offsets_commit_timeout_ms,
        .retention_ms = (int64_t)config->offsets_retention_minutes * 60000,
        .retention_check_interval_ms = interval_bound_ms(config->offsets_retention_check_interval_ms),
        .regex_steps_max = GROUPS_REGEX_STEPS_MAX,
    };
}

void groups_apply(struct groups *groups, const struct image *image)
{
    struct mem *mem = io_mem(coordinator_io(groups->coordinator));
    const struct image *before = groups->image;
    groups->settings = groups_settings(image->config);
    groups->settings.has_rivals = image->broker_count > 1;
    groups->settings.load = failover_load_of(image);
    const struct image_topic *topic = image_topic_by_name(image, slice_from_string(CONTROLLER_GROUP_TOPIC));
    groups->settings.max_batch_bytes = topic == NULL ? 0 : topic->config.max_message_bytes;
    group_catalog_apply(&groups->catalog, image);
    groups->needs_review = false;
    if (before != NULL) {
        image_diff(before, image, &groups->differ);
        groups_forget_expired(groups, before, image);
    }
    coordinator_apply(groups->coordinator, image);
    groups->image = image_retain(image);
    image_release(mem, before);
    for (int32_t i = 0; i < coordinator_partition_count(groups->coordinator); i++) {
        struct group_machine *machine;
        if (groups_enter_at(groups, i, &machine) != KAFKA_ERROR_NONE)
            continue;
        machine->settings.max_batch_bytes = groups->settings.max_batch_bytes;
        machine->settings.has_rivals = groups->settings.has_rivals;
        machine->settings.load = groups->settings.load;
        if (groups->needs_review)
            group_review_deleted_topics(machine);
        groups_leave(machine);
    }
}

/* ---- calls ------------------------------------------------------------------------------------------------------- */

int16_t groups_enter(struct groups *groups, struct slice group_id, struct group_machine **machine)
{
    struct coordinator_machine *base;
    int16_t error = coordinator_enter(groups->coordinator, group_id, &base);
    *machine = error == KAFKA_ERROR_NONE ? &groups_host_of(base)->machine : NULL;
    return error;
}

int16_t groups_enter_at(struct groups *groups, int32_t partition, struct group_machine **machine)
{
    struct coordinator_machine *base;
    int16_t error = coordinator_enter_at(groups->coordinator, partition, &base);
    *machine = error == KAFKA_ERROR_NONE ? &groups_host_of(base)->machine : NULL;
    return error;
}

void groups_leave(struct group_machine *machine)
{
    coordinator_leave(&CONTAINER_OF(machine, struct groups_host, machine)->base);
}
