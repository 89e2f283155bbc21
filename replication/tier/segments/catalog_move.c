/* The segments of a partition without a local replica are listed on its hashed shard. When an image brings a replica,
 * which may be assigned another shard, the list moves there before any shard applies that image:
 *
 *   no delivery runs --> every shard offers the lists that are not its own --> the owners copy them --> they are freed
 *
 * No delivery starts meanwhile, so an offered list does not change while another shard reads it. If memory runs out, or
 * a shard has yet to repeat a delivery, the catalog counts as loading and is read again. */
#include "replication/tier/segments/internal.h"

struct catalog_offer {
    struct catalog_offer *next;
    struct catalog_log *log;
    int shard;
};

struct move_differ {
    struct image_differ differ;
    struct tier_worker *worker;
    int32_t node_id;
    bool has_new_replica;
};

#define WORKER_OF(it)  CONTAINER_OF(it, struct tier_worker, move.call)
#define TIERING_OF(it) CONTAINER_OF(it, struct tiering, move.scatter)

/* ---- on the data shards ---- */

static bool move_offer_topic(struct image_differ *differ, const struct image_topic *before,
                             const struct image_topic *after)
{
    struct tier_worker *worker = CONTAINER_OF(differ, struct move_differ, differ)->worker;
    for (int32_t i = 0; after != NULL && i < after->partition_count; i++) {
        struct catalog_log *log = catalog_find(&worker->remote.catalog, after->id, i);
        int shard = shard_data_owner(worker->data, after->id, i);
        if (log == NULL || shard == io_shard(worker->io))
            continue;
        if (before == NULL && log->count == 0) { /* the worker may free it at any time, as that of a deleted topic */
            catalog_forget(&worker->remote.catalog, log);
            continue;
        }
        struct catalog_offer *offer = MEM_NEW(io_mem(worker->io), struct catalog_offer);
        if (offer == NULL) {
            worker->move.has_failed = true;
            return false;
        }
        *offer = (struct catalog_offer){worker->move.offers, log, shard};
        worker->move.offers = offer;
    }
    return true;
}

static void move_offer(struct io_call *call)
{
    struct tier_worker *worker = WORKER_OF(call);
    struct move_differ differ = {.differ.topic = move_offer_topic, .worker = worker};
    worker->move.has_failed = false;
    worker->move.position_hash = hash_u64(worker->generation, 0);
    for (int32_t i = 0; i < worker->remote.position_count; i++)
        worker->move.position_hash =
            hash_u64((uint64_t)worker->remote.positions[i].next_offset, worker->move.position_hash);
    image_diff(worker->context->image, worker->tiering->move.request->image, &differ.differ);
    io_call_release(call);
}

static void move_copy(struct io_call *call)
{
    struct tier_worker *worker = WORKER_OF(call);
    const struct tiering *tiering = worker->tiering;
    for (int from = 0; from < tiering->node->shard_count; from++)
        for (const struct catalog_offer *offer = tiering->workers[from]->move.offers; offer; offer = offer->next)
            if (offer->shard == io_shard(worker->io) && !catalog_copy_log(&worker->remote.catalog, offer->log))
                worker->move.has_failed = true;
    io_call_release(call);
}

static void move_finish(struct io_call *call)
{
    struct tier_worker *worker = WORKER_OF(call);
    while (worker->move.offers != NULL) {
        struct catalog_offer *offer = worker->move.offers;
        worker->move.offers = offer->next;
        catalog_forget(&worker->remote.catalog, offer->log);
        MEM_DELETE(io_mem(worker->io), offer);
    }
    for (int32_t i = 0; worker->tiering->move.has_failed && i < worker->remote.position_count; i++)
        worker->remote.positions[i].current_ns = -1;
    io_call_release(call);
}

/* ---- on the control shard ---- */

static void move_call_all(struct tiering *tiering, void (*run)(struct io_call *call),
                          void (*done)(struct io_scatter *scatter))
{
    io_scatter_begin(&tiering->move.scatter, done);
    for (int shard = 0; shard < tiering->node->shard_count; shard++) {
        struct io_call *call = &tiering->workers[shard]->move.call;
        *call = (struct io_call){.run = run};
        io_scatter_call(&tiering->move.scatter, tiering->node->io, shard, call);
    }
    io_scatter_end(&tiering->move.scatter, tiering->node->io);
}

static void move_finish_done(struct io_scatter *scatter)
{
    struct tiering *tiering = TIERING_OF(scatter);
    struct tiering_preparation *request = tiering->move.request;
    tiering->move.request = NULL;
    if (tiering->move.has_failed && !tiering->is_stopping) {
        DIAG(tiering->node->io, DIAG_INFO,
             "reading __remote_log_metadata again, because a shard could not take over a list of remote segments",
             "metadata_offset=%lld", (long long)request->image->offset);
        catalog_reader_start_over(tiering);
        catalog_reader_resume(tiering);
    }
    request->done(request);
}

static void move_copy_done(struct io_scatter *scatter)
{
    struct tiering *tiering = TIERING_OF(scatter);
    for (int shard = 0; shard < tiering->node->shard_count; shard++)
        tiering->move.has_failed |= tiering->workers[shard]->move.has_failed;
    move_call_all(tiering, move_finish, move_finish_done);
}

static void move_offer_done(struct io_scatter *scatter)
{
    struct tiering *tiering = TIERING_OF(scatter);
    bool has_offers = false;
    for (int shard = 0; shard < tiering->node->shard_count; shard++) {
        const struct tier_worker *worker = tiering->workers[shard];
        has_offers |= worker->move.offers != NULL;
        tiering->move.has_failed |=
            worker->move.has_failed || worker->move.position_hash != tiering->workers[0]->move.position_hash;
    }
    if (tiering->move.has_failed)
        move_copy_done(scatter);
    else if (has_offers)
        move_call_all(tiering, move_copy, move_copy_done);
    else
        move_finish_done(scatter);
}

void catalog_move_resume(struct tiering *tiering)
{
    if (tiering->move.request != NULL && tiering->delivery_count == 0)
        move_call_all(tiering, move_offer, move_offer_done);
}

static bool move_find_new_replica(struct image_differ *image_differ, const struct image_topic *before,
                                  const struct image_topic *after)
{
    struct move_differ *differ = CONTAINER_OF(image_differ, struct move_differ, differ);
    for (int32_t i = 0; after != NULL && i < after->partition_count; i++) {
        const struct image_partition *old = before == NULL ? NULL : image_partition_at(before, i);
        differ->has_new_replica |= image_partition_has_replica(&after->partitions[i], differ->node_id) &&
                                   (old == NULL || !image_partition_has_replica(old, differ->node_id));
    }
    return !differ->has_new_replica;
}

void tiering_prepare(struct tiering *tiering, struct tiering_preparation *request)
{
    struct move_differ differ = {.differ.topic = move_find_new_replica, .node_id = request->image->node_id};
    if (tiering != NULL && !tiering->is_stopping && tiering->cursor_count > 0)
        image_diff(tiering->image, request->image, &differ.differ);
    if (tiering == NULL || !differ.has_new_replica) {
        request->done(request);
        return;
    }
    ASSERT(tiering->move.request == NULL);
    tiering->move.request = request;
    tiering->move.has_failed = false;
    catalog_move_resume(tiering);
}
