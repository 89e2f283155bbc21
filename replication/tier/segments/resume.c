/* A replica that is elected with an empty log may have lost its files, like all the others. It leads only when its log
 * continues the partition's remote segments, so that those stay readable and their offsets are not used again.
 *
 *   remote_log_hold_back --> read the catalog --> load the last segment's epochs and producers
 *                        --> partition_follow_restart --> remote_log_release --> abort the open transactions
 *
 * While the catalog cannot be read, it is released if the bucket has no object of the partition. */
#include "core/log/log_tiered.h"
#include "core/partition/follower/follow.h"
#include "core/wire/marker.h"
#include "replication/tier/segments/internal.h"

#define RESUME_CATALOG_NS    (3 * NS_PER_SECOND) /* the catalog is normally loaded by then, and no listing is needed */
#define RESUME_LIST_AGAIN_NS (300 * NS_PER_SECOND)

struct resume {
    struct partition_follow follow;
    struct mem *mem;
    struct log_history *history;
};

struct resume_abort {
    struct partition_append append;
    struct mem *mem;
    uint8_t bytes[MARKER_BATCH_BYTES];
};

/* The next visit finds the result in the log. */
static void resume_restart_done(struct partition_follow *follow)
{
    struct resume *resume = CONTAINER_OF(follow, struct resume, follow);
    log_history_free(resume->mem, resume->history);
    MEM_DELETE(resume->mem, resume);
}

static void resume_restart(struct tier_worker *worker, struct partition *partition, struct log_history *history)
{
    struct mem *mem = worker->context->mem;
    struct resume *resume = MEM_NEW(mem, struct resume);
    if (resume == NULL) {
        log_history_free(mem, history);
        return;
    }
    DIAG(worker->io, DIAG_WARN,
         "a replica was elected with an empty log, which continues after the remote segments; records that were not "
         "uploaded are lost",
         "topic=%s partition=%d offset=%lld", partition->topic, partition->index, (long long)history->end_offset);
    *resume = (struct resume){.follow = {.done = resume_restart_done,
                                         .leader_epoch = partition->leader_epoch,
                                         .offset = partition_log_start(partition),
                                         .history = history},
                              .mem = mem,
                              .history = history};
    partition_follow_restart(partition, &resume->follow);
}

static void resume_abort_done(struct partition_append *append)
{
    struct resume_abort *abort = CONTAINER_OF(append, struct resume_abort, append);
    MEM_DELETE(abort->mem, abort);
}

/* A segment is uploaded only below the last stable offset. So the transactions that are open at its end have ended, and
 * no coordinator repeats their lost markers. One whose marker cannot be written now is reported as hanging. */
static void resume_abort_transactions(struct tier_worker *worker, struct partition *partition)
{
    const struct catalog_segment *last = remote_log_last_segment(partition);
    if (last == NULL || last->end_offset < partition_log_start(partition) ||
        last->end_offset + 1 != partition_log_end(partition))
        return;
    LIST_EACH_ENTRY (const struct producer_entry, entry, &partition->producers.open, _open) {
        struct resume_abort *abort = MEM_NEW(worker->context->mem, struct resume_abort);
        if (abort == NULL)
            return;
        DIAG(worker->io, DIAG_WARN, "aborting a transaction whose marker was not uploaded",
             "topic=%s partition=%d offset=%lld producer_id=%lld", partition->topic, partition->index,
             (long long)entry->transaction_offset, (long long)entry->id);
        const struct marker marker = {.coordinator_epoch = MAX(entry->coordinator_epoch, 0)};
        struct slice batch = marker_build(abort->bytes, &marker, entry->id, entry->epoch, io_wall_ms(worker->io));
        partition_prepare(&abort->append, abort->bytes, batch.length);
        abort->mem = worker->context->mem;
        abort->append.done = resume_abort_done;
        abort->append.acks = 1;
        abort->append.by_coordinator = true;
        partition_append(partition, &abort->append);
    }
}

static void resume_probe_done(struct s3_request *request)
{
    struct tier_partition *owner = CONTAINER_OF(request, struct tier_partition, probe.listing.request);
    const struct s3_page *page = &owner->probe.listing.page;
    owner->probe.is_empty = request->err == ERR_OK && page->count == 0 && page->next_token == NULL;
    owner->probe.list_ns =
        io_now_ns(owner->worker->io) + (request->err == ERR_OK ? RESUME_LIST_AGAIN_NS : RESUME_CATALOG_NS);
}

/* True: the bucket has shown that there are no remote segments. */
static bool resume_probe(struct tier_partition *owner, const struct partition *partition)
{
    struct s3_listing *listing = &owner->probe.listing;
    int64_t list_ns = MAX(owner->probe.list_ns, owner->since_ns + RESUME_CATALOG_NS);
    if (remote_log_is_current(partition, 0) || worker_block(owner->worker) == TIERING_OTHER_LOCATION)
        return false;
    if (io_now_ns(owner->worker->io) >= list_ns && !s3_is_running(&listing->request)) {
        listing->request = (struct s3_request){.done = resume_probe_done, .priority = S3_PRIORITY_BACKGROUND};
        worker_list(owner, partition->topic, listing, NULL);
    }
    return owner->probe.is_empty;
}

void resume_visit(struct tier_partition *owner, struct partition *partition)
{
    struct tier_worker *worker = owner->worker;
    if (partition_follow_is_busy(partition))
        return;
    if (!remote_log_may_precede(partition) || resume_probe(owner, partition)) {
        s3_cancel(&owner->probe.listing.request);
        owner->probe.is_empty = false;
        remote_log_release(partition);
        resume_abort_transactions(worker, partition);
        return;
    }
    const struct catalog_segment *last = remote_log_last_segment(partition);
    if (last == NULL || !remote_log_is_current(partition, worker->remote.handover_ns))
        return;
    struct log_history *history;
    enum err err =
        partition_load_history(partition, last->end_offset, catalog_epoch_at(last, last->end_offset), &history);
    if (err == ERR_OK)
        resume_restart(worker, partition, history);
    else if (err != ERR_AGAIN)
        DIAG(worker->io, DIAG_ERROR,
             "a partition is unavailable because its log is empty and its last remote segment cannot be read; run "
             "`ringmain tier verify`",
             "topic=%s partition=%d offset=%lld reason=\"%s\"", partition->topic, partition->index,
             (long long)last->start_offset, err_text(err));
}
