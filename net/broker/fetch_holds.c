#include "net/broker/fetch_holds.h"

#include "io/base/duration.h"

enum { FETCH_HOLDS_DEFER_MS = 20, FETCH_HOLDS_SEARCH_MAX = 16 };

struct fetch_hold {
    struct io_msg msg; /* of the first of a list */
    struct fetch_hold *next;
    struct log_ref *ref;
    struct partition *partition; /* it is not freed while its log is held */
    uint64_t sent_bytes;
    int32_t replica_id;
    int owner;
    bool is_remote, has_ack;
    struct topic_partition key;
    struct read_position ack;
};

/* ---- the partition's shard --------------------------------------------------------------------------------------- */

struct fetch_hold *fetch_hold_new(struct io *io, const struct partition_read *read)
{
    struct fetch_hold *hold = mem_alloc(io_mem(io), sizeof *hold);
    if (hold != NULL)
        *hold = (struct fetch_hold){.ref = read->ref,
                                    .partition = read->partition,
                                    .replica_id = read->replica_id,
                                    .owner = io_shard(io),
                                    .key = {read->partition->topic_id, read->partition->index},
                                    .is_remote = read->file == IO_NONE};
    return hold;
}

void fetch_holds_release(struct fetch_hold *first, struct io *io)
{
    while (first != NULL) {
        struct fetch_hold *hold = first;
        ASSERT(hold->owner == io_shard(io));
        first = hold->next;
        partition_taken(hold->partition, hold->sent_bytes, hold->replica_id, hold->is_remote);
        if (hold->has_ack)
            read_watch_acknowledge(hold->partition, &hold->ack);
        partition_release_ref(hold->partition, hold->ref);
        MEM_DELETE(io_mem(io), hold);
    }
}

static void fetch_holds_arrived(struct io_msg *msg, struct io *io)
{
    fetch_holds_release(CONTAINER_OF(msg, struct fetch_hold, msg), io);
}

/* ---- the request's shard ----------------------------------------------------------------------------------------- */

static void fetch_holds_timer_fired(struct io_timer *timer)
{
    fetch_holds_return(CONTAINER_OF(timer, struct fetch_holds, _timer));
}

void fetch_holds_init(struct fetch_holds *holds, struct io *io)
{
    *holds = (struct fetch_holds){._io = io, ._timer.fire = fetch_holds_timer_fired};
}

void fetch_holds_add(struct fetch_holds *holds, struct fetch_hold *hold, uint64_t sent_bytes)
{
    hold->sent_bytes = sent_bytes;
    hold->next = holds->_by_owner[hold->owner];
    holds->_owner_count += hold->next == NULL;
    holds->_by_owner[hold->owner] = hold;
}

struct fetch_hold *fetch_holds_take(struct fetch_holds *holds, int owner)
{
    struct fetch_hold *first = holds->_by_owner[owner];
    if (first == NULL)
        return NULL;
    holds->_by_owner[owner] = NULL;
    if (--holds->_owner_count == 0)
        io_timer_stop(holds->_io, &holds->_timer);
    return first;
}

/* It looks only at the newest holds. A fetch of more partitions of one shard is served as well by a call. */
bool fetch_holds_add_ack(struct fetch_holds *holds, const struct watch *watch, const struct read_position *ack)
{
    struct fetch_hold *hold = holds->_by_owner[watch->shard];
    for (int i = 0; hold != NULL && i < FETCH_HOLDS_SEARCH_MAX; i++, hold = hold->next) {
        if (hold->has_ack || hold->replica_id != ack->replica_id ||
            !topic_partition_equal(hold->key, watch->key.partition))
            continue;
        hold->has_ack = true;
        hold->ack = *ack;
        return true;
    }
    return false;
}

void fetch_holds_return_to(struct fetch_holds *holds, int owner)
{
    struct fetch_hold *first = fetch_holds_take(holds, owner);
    if (first == NULL)
        return;
    first->msg.run = fetch_holds_arrived;
    io_post(holds->_io, owner, &first->msg);
}

void fetch_holds_return(struct fetch_holds *holds)
{
    for (int owner = 0; holds->_owner_count > 0; owner++)
        fetch_holds_return_to(holds, owner);
}

void fetch_holds_return_later(struct fetch_holds *holds)
{
    if (holds->_owner_count == 0 || io_timer_running(&holds->_timer))
        return;
    if (io_timer_start(holds->_io, &holds->_timer, io_now_ns(holds->_io) + FETCH_HOLDS_DEFER_MS * NS_PER_MS) != ERR_OK)
        fetch_holds_return(holds);
}
