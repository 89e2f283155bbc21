/* Deletes remote segments: those below the log start, abandoned uploads, and all of a topic that is deleted or no
 * longer tiered.
 *
 *   DELETE_STARTED --> HELD --> the manifest --> the indexes --> the log --> DELETE_FINISHED --> read back
 *
 * A removal is HELD until the manifests of the earlier ones are gone, so a restore never finds a gap.
 * When tiering has been turned off, a purge marker comes first; it takes only the last two steps.
 * A removal that fails is dropped. The catalog shows how far it came, so any later visit or leader resumes it. */
#include "core/meta/deleted_topics.h"
#include "core/partition/leader/lead.h"
#include "replication/tier/segments/internal.h"

enum { REMOVAL_RETRY_MS = 5000, REMOVAL_PAUSE_MS = 1000, REMOVAL_QUIET_MS = 10000, REMOVAL_ARENA_BYTES = 2 << 20 };

struct removal {
    struct tier_partition *owner;
    struct list link;
    struct arena arena;
    struct object_name name;
    struct catalog_record record;
    struct catalog_write write;
    struct s3_request request;
    int objects_left; /* counts the one that is being deleted */
    bool is_held;
};

#define REMOVAL_OF(it) CONTAINER_OF(it, struct removal, link)

static void removal_free(struct removal *removal)
{
    struct tier_worker *worker = removal->owner->worker;
    s3_cancel(&removal->request);
    catalog_write_cancel(&removal->write);
    list_remove(&removal->link);
    worker->tasks[TIER_REMOVAL].running--;
    io_at_turn_end(worker->io, &worker->hook);
    arena_fini(&removal->arena);
    MEM_DELETE(io_mem(worker->io), removal);
}

void removal_cancel_all(struct tier_partition *owner)
{
    LIST_EACH (it, &owner->tasks[TIER_REMOVAL].running)
        removal_free(REMOVAL_OF(it));
}

static bool removal_has_manifest(const struct removal *removal)
{
    return removal->objects_left == OBJECT_KIND_COUNT;
}

/* The later removals that would wait for this one are dropped with it. */
static void removal_fail(struct removal *removal)
{
    struct tier_partition *owner = removal->owner;
    while (removal_has_manifest(removal) && removal->link.next != &owner->tasks[TIER_REMOVAL].running)
        removal_free(REMOVAL_OF(removal->link.next));
    worker_count(owner, METRIC_REMOTE_DELETE_ERRORS, 1);
    owner->tasks[TIER_REMOVAL].paused_until_ns = io_now_ns(owner->worker->io) + REMOVAL_PAUSE_MS * NS_PER_MS;
    owner->needs_full_scan = true;
    removal_free(removal);
}

/* ---- one segment ---- */

static void removal_write(struct removal *removal, enum catalog_state state,
                          void (*done)(struct catalog_write *write, enum err err))
{
    struct tier_worker *worker = removal->owner->worker;
    removal->record = (struct catalog_record){.is_update = true,
                                              .state = state,
                                              .segment = {.name = removal->name,
                                                          .broker_id = worker->context->broker_id,
                                                          .event_timestamp_ms = io_wall_ms(worker->io)}};
    removal->write.done = done;
    removal->write.record = &removal->record;
    if (!catalog_write_start(worker, &removal->write))
        removal_fail(removal);
}

static void removal_confirmed(struct catalog_write *write, enum err err)
{
    struct removal *removal = CONTAINER_OF(write, struct removal, write);
    worker_visit_soon(removal->owner, TIER_REMOVAL);
    if (err == ERR_OK)
        removal_free(removal);
    else
        removal_fail(removal);
}

static void removal_finished(struct catalog_write *write, enum err err)
{
    struct removal *removal = CONTAINER_OF(write, struct removal, write);
    if (err != ERR_OK) {
        removal_fail(removal);
        return;
    }
    write->done = removal_confirmed;
    catalog_write_await(removal->owner->worker, write);
}

static void removal_delete_next(struct removal *removal)
{
    struct tier_worker *worker = removal->owner->worker;
    char key[OBJECT_KEY_SIZE];
    if (worker_block(worker) != TIERING_UNBLOCKED) {
        removal_fail(removal);
        return;
    }
    if (removal->objects_left == 0) {
        removal_write(removal, CATALOG_DELETE_FINISHED, removal_finished);
        return;
    }
    ASSERT(!removal->is_held && (removal->link.prev == &removal->owner->tasks[TIER_REMOVAL].running ||
                                 !removal_has_manifest(REMOVAL_OF(removal->link.prev))));
    enum object_kind kind = (enum object_kind)(removal->objects_left - 1);
    if (!object_key_format(worker->tiering->settings.prefix, &removal->name, kind, key) ||
        s3_delete(worker->remote.store, &removal->request, key) != ERR_OK)
        removal_fail(removal);
}

static void removal_release_next(struct tier_partition *owner)
{
    LIST_EACH_ENTRY (struct removal, removal, &owner->tasks[TIER_REMOVAL].running, link) {
        if (!removal_has_manifest(removal))
            continue;
        if (removal->is_held) {
            removal->is_held = false;
            removal_delete_next(removal);
        }
        return;
    }
}

static void removal_hold(struct removal *removal)
{
    removal->is_held = true;
    removal_release_next(removal->owner);
}

static void removal_delete_done(struct s3_request *request)
{
    struct removal *removal = CONTAINER_OF(request, struct removal, request);
    struct tier_partition *owner = removal->owner;
    worker_note_store(owner->worker, request);
    atomic_store(&owner->worker->tiering->deletion_failed_ns,
                 request->err == ERR_OK ? 0 : io_now_ns(owner->worker->io));
    if (request->err != ERR_OK) {
        removal_fail(removal);
        return;
    }
    removal->objects_left--;
    removal_delete_next(removal);
    removal_release_next(owner);
}

static void removal_announced(struct catalog_write *write, enum err err)
{
    struct removal *removal = CONTAINER_OF(write, struct removal, write);
    if (err == ERR_OK)
        removal_hold(removal);
    else
        removal_fail(removal);
}

/* NULL: no memory. */
static struct removal *removal_new(struct tier_partition *owner, struct object_name listed)
{
    struct tier_worker *worker = owner->worker;
    struct removal *removal = MEM_NEW(io_mem(worker->io), struct removal);
    if (removal == NULL)
        return NULL;
    *removal = (struct removal){
        .owner = owner,
        .name = listed,
        .request = {.done = removal_delete_done, .priority = S3_PRIORITY_BACKGROUND, .retry_ms = REMOVAL_RETRY_MS},
        .objects_left = OBJECT_KIND_COUNT};
    list_init(&removal->write.link);
    list_push_back(&owner->tasks[TIER_REMOVAL].running, &removal->link);
    worker->tasks[TIER_REMOVAL].running++;
    arena_init(&removal->arena, io_mem(worker->io), REMOVAL_ARENA_BYTES);
    struct object_name *name = &removal->name;
    name->topic.data = arena_copy(&removal->arena, name->topic.data, name->topic.length);
    if (name->custom_metadata.length > 0)
        name->custom_metadata.data =
            arena_copy(&removal->arena, name->custom_metadata.data, name->custom_metadata.length);
    if (!removal->arena.failed)
        return removal;
    removal_fail(removal);
    return NULL;
}

static void removal_start(struct tier_partition *owner, const struct catalog_log *log,
                          const struct catalog_segment *segment)
{
    struct removal *removal = removal_new(owner, catalog_segment_name(log, segment));
    if (removal == NULL)
        return;
    worker_count(owner, METRIC_REMOTE_DELETE_REQUESTS, 1);
    if (segment->state == CATALOG_DELETE_STARTED)
        removal_hold(removal);
    else
        removal_write(removal, CATALOG_DELETE_STARTED, removal_announced);
}

/* ---- which segments ---- */

static bool removal_isr_starts_at(const struct partition *partition, int64_t offset)
{
    const struct replicas *replicas = partition->replicas;
    if (replicas == NULL)
        return partition->replica_count == 1;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        if (replica->id != replicas->own_id && replica_is_in_maximal_isr(replica) && replica->start_offset < offset)
            return false;
    }
    return true;
}

/* Rule 4 of tiering.h. */
static void removal_advance_deletable(struct tier_partition *owner, struct partition *partition,
                                      const struct catalog_log *log)
{
    struct tier_proposal *proposal = &owner->deletion;
    int64_t start = partition_log_start(partition);
    if (worker_has_confirmed(owner->worker, proposal) && partition_durable_start(partition) >= proposal->offset &&
        removal_isr_starts_at(partition, proposal->offset)) {
        owner->deletable_offset = proposal->offset;
        proposal->made_ns = 0;
    }
    if (proposal->made_ns == 0 && start > owner->deletable_offset && log->segments[0]->start_offset < start) {
        *proposal = (struct tier_proposal){start, io_now_ns(owner->worker->io)};
        partition_save_start(partition);
    }
}

static bool removal_topic_is_gone(const struct tier_worker *worker, const struct catalog_log *log)
{
    const struct image *image = worker->context->image;
    return image_topic_by_id(image, log->key.topic_id) == NULL && !deleted_topic_may_return(image, log->key.topic_id);
}

/* Whether the segments whose record_offset is below owner->purge.offset may be deleted. A deleted topic waits longer:
 * it might only be unknown to this broker, whose controller has been replaced and has not noticed yet. */
static bool removal_may_purge(struct tier_partition *owner, const struct partition *partition,
                              const struct catalog_log *log)
{
    struct tier_worker *worker = owner->worker;
    int64_t now_ns = io_now_ns(worker->io);
    bool is_wanted = partition != NULL ? !partition->config->remote_storage_enable : removal_topic_is_gone(worker, log);
    if (!is_wanted) {
        owner->purge.made_ns = 0;
        return false;
    }
    if (owner->purge.made_ns == 0 || (partition != NULL && owner->purge.offset != log->purge_record_offset)) {
        const struct broker_config *config = worker->context->config;
        bool waits = partition == NULL && config->names_others;
        owner->purge.offset = partition != NULL ? log->purge_record_offset : INT64_MAX;
        owner->purge.made_ns = now_ns + (waits ? config->controller_quorum_fetch_timeout_ms * NS_PER_MS * 2 : 0);
    }
    return worker_has_confirmed(worker, &owner->purge);
}

/* An unfinished upload may be deleted if it is older than ringmain.tier.abandoned.upload.ms and finished segments cover
 * its offsets. Below the log start it is enough that a former leader has had time to notice that it was replaced. */
static bool removal_is_abandoned(const struct tier_partition *owner, const struct partition *partition,
                                 const struct catalog_segment *segment)
{
    struct tier_worker *worker = owner->worker;
    int64_t limit_ms = worker->context->config->ringmain_tier_abandoned_upload_ms;
    int64_t last_ns = MAX(owner->canceled_ns, owner->since_ns);
    if (upload_has_id(owner, segment->id) || io_now_ns(worker->io) - last_ns < REMOVAL_QUIET_MS * NS_PER_MS)
        return false;
    if (segment->end_offset < owner->deletable_offset)
        return true;
    int64_t first = MAX(segment->start_offset, owner->deletable_offset);
    return segment->started_ms < io_wall_ms(worker->io) - limit_ms &&
           remote_log_covered_end(partition, first) > segment->end_offset;
}

static bool removal_is_due(const struct tier_partition *owner, const struct partition *partition,
                           const struct catalog_segment *segment)
{
    if (segment->state == CATALOG_DELETE_STARTED)
        return true;
    if (partition == NULL || catalog_epoch_at(segment, segment->end_offset) > owner->leader_epoch)
        return false;
    if (segment->state == CATALOG_COPY_STARTED)
        return removal_is_abandoned(owner, partition, segment);
    return segment->end_offset < owner->deletable_offset;
}

static bool removal_is_running(const struct tier_partition *owner, struct uuid id)
{
    LIST_EACH (it, &owner->tasks[TIER_REMOVAL].running)
        if (uuid_equal(REMOVAL_OF(it)->name.segment_id, id))
            return true;
    return false;
}

/* Rule 5 of tiering.h. */
static void removal_announce_purge(struct tier_partition *owner, const struct catalog_log *log)
{
    struct object_name name = catalog_purge_marker_name(log);
    if (removal_is_running(owner, name.segment_id) || !worker_may_start(owner, TIER_REMOVAL))
        return;
    struct removal *removal = removal_new(owner, name);
    if (removal == NULL)
        return;
    removal->objects_left = 0;
    removal_write(removal, CATALOG_DELETE_FINISHED, removal_finished);
}

/* Rules 4 and 5 of tiering.h. A deletion that the catalog lists as started may be another broker's decision. */
static void removal_assert_allowed(const struct tier_partition *owner, const struct partition *partition,
                                   const struct catalog_log *log, const struct catalog_segment *segment)
{
    const struct tier_worker *worker = owner->worker;
    ASSERT(!remote_shard_position(&worker->remote, log->key.topic_id, log->key.partition)->has_bad_record);
    ASSERT(partition == NULL || (partition->leads && partition->leader_epoch == owner->leader_epoch));
    if (segment->state != CATALOG_COPY_FINISHED || segment->end_offset < owner->deletable_offset)
        return;
    ASSERT(worker_has_confirmed(worker, &owner->purge));
    if (partition == NULL)
        ASSERT(removal_topic_is_gone(worker, log));
    else
        ASSERT(!partition->config->remote_storage_enable && segment->record_offset < log->purge_record_offset);
}

void removal_visit(struct tier_partition *owner, struct partition *partition)
{
    const struct catalog_log *log =
        catalog_find(&owner->worker->remote.catalog, owner->key.topic_id, owner->key.partition);
    if (log == NULL || log->count == 0 || worker_block(owner->worker) != TIERING_UNBLOCKED)
        return;
    bool purges = removal_may_purge(owner, partition, log);
    if (io_now_ns(owner->worker->io) - owner->worker->metadata_ns >= TIERING_FRESH_NS) /* it may have been replaced */
        return;
    bool scans_all = purges || (owner->needs_full_scan && log->count > log->finished_count);
    if (partition != NULL)
        removal_advance_deletable(owner, partition, log);
    for (int32_t i = 0; i < log->count; i++) {
        const struct catalog_segment *segment = log->segments[i];
        if (!scans_all && segment->start_offset >= owner->deletable_offset)
            break;
        bool is_due =
            (purges && segment->record_offset < owner->purge.offset) || removal_is_due(owner, partition, segment);
        if (purges && !is_due) {
            removal_announce_purge(owner, log);
            return;
        }
        if (!is_due || removal_is_running(owner, segment->id))
            continue;
        if (!worker_may_start(owner, TIER_REMOVAL))
            return;
        removal_assert_allowed(owner, partition, log, segment);
        removal_start(owner, log, segment);
    }
    owner->needs_full_scan = false;
}
