/* The producer snapshot that is uploaded with a segment is the previous segment's snapshot with this segment's batches
 * replayed. The leader keeps the latest one. A new leader downloads it, so no snapshot is written when a log rolls. */
#include "core/log/log_tiered.h"
#include "core/partition/follower/follow.h"
#include "core/partition/local_start.h"
#include "replication/tier/segments/internal.h"

void producer_chain_forget(struct tier_partition *owner)
{
    mem_free(io_mem(owner->worker->io), owner->producers.bytes, owner->producers.length);
    owner->producers.bytes = NULL;
    owner->producers.length = 0;
    owner->producers.is_known = false;
}

/* A length of 0 is the state without producers. False: no memory, and nothing has changed. */
static bool producer_chain_resize(struct tier_partition *owner, size_t length, int64_t offset)
{
    uint8_t *bytes = length == 0 ? NULL : mem_alloc(io_mem(owner->worker->io), length);
    if (length > 0 && bytes == NULL)
        return false;
    producer_chain_forget(owner);
    owner->producers.bytes = bytes;
    owner->producers.length = length;
    owner->producers.offset = offset;
    owner->producers.is_known = true;
    return true;
}

enum err producer_chain_restore(const struct tier_partition *owner, struct producer_state *state)
{
    if (owner->producers.length == 0)
        return ERR_OK;
    return producer_snapshot_read(state, slice_of(owner->producers.bytes, owner->producers.length));
}

enum err producer_chain_save(struct tier_partition *owner, struct producer_state *state, int64_t offset)
{
    const struct tier_worker *worker = owner->worker;
    producer_state_expire(state, io_wall_ms(worker->io), worker->context->config->producer_id_expiration_ms);
    if (!producer_chain_resize(owner, producer_snapshot_size(state), offset))
        return ERR_NO_MEMORY;
    producer_snapshot_write(state, owner->producers.bytes);
    return ERR_OK;
}

/* The end of the last remote segment up to `offset` that is wholly part of this log; the log start if there is none. */
static int64_t producer_chain_remote_end(const struct partition *partition, int64_t offset)
{
    int64_t start = partition_log_start(partition);
    while (offset > start) {
        int32_t epoch = log_epoch_of(partition->log, offset - 1);
        const struct catalog_segment *segment = catalog_segment_by_epoch(remote_log_of(partition), offset - 1, epoch);
        if (segment == NULL)
            return start;
        if (segment->end_offset == offset - 1)
            return offset;
        offset = segment->start_offset;
    }
    return start;
}

/* For when no remote snapshot leads up to the local segments. False: no memory. */
static bool producer_chain_begin_locally(struct tier_partition *owner, const struct partition *partition)
{
    int64_t local_start = log_local_start_offset(partition->log);
    struct producer_state state;
    producer_state_init(&state, io_mem(owner->worker->io));
    enum err err = local_start_read_producers(partition, &state);
    if (err == ERR_OK)
        err = producer_chain_save(owner, &state, local_start);
    producer_state_fini(&state);
    if (err == ERR_OK || err_is_shortage(err))
        return err == ERR_OK;
    DIAG(owner->worker->io, DIAG_WARN,
         "no producer snapshot precedes the local segments, so the uploaded snapshots omit producers that have no "
         "local batch",
         "topic=%s partition=%d offset=%lld", partition->topic, partition->index, (long long)local_start);
    return producer_chain_resize(owner, 0, local_start);
}

bool producer_chain_prepare(struct tier_partition *owner, struct partition *partition, int64_t pending_offset)
{
    int64_t start = partition_log_start(partition), local_start = log_local_start_offset(partition->log);
    if (owner->producers.is_known && owner->producers.offset >= local_start &&
        owner->producers.offset <= pending_offset)
        return true;
    int64_t offset = producer_chain_remote_end(partition, remote_log_pending_offset(partition));
    struct log_history *history = NULL;
    enum err err = ERR_OK;
    if (offset > start)
        err = partition_load_history(partition, offset - 1, log_epoch_of(partition->log, offset - 1), &history);
    if (err == ERR_AGAIN) {
        owner->copy_problem = "downloading the previous segment's producer snapshot";
        return false;
    }
    owner->copy_problem = NULL;
    if (err != ERR_OK) {
        history = NULL;
        offset = start;
    }
    if (offset < local_start) {
        log_history_free(io_mem(owner->worker->io), history);
        return producer_chain_begin_locally(owner, partition);
    }
    struct slice snapshot = history == NULL ? SLICE_NULL : history->producers;
    bool is_ready = producer_chain_resize(owner, snapshot.length, offset);
    if (is_ready && snapshot.length > 0)
        memcpy(owner->producers.bytes, snapshot.data, snapshot.length);
    log_history_free(io_mem(owner->worker->io), history);
    return is_ready;
}
