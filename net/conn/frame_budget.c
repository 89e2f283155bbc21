#include "net/conn/frame_budget.h"

enum { FRAME_SPARE_MAX_BYTES = 4 << 20 };

void frame_budget_init(struct frame_budget *frames, struct io *control, const struct broker_config *config)
{
    /* The control shard's limit is half of the node's memory, whatever the number of data shards. */
    size_t half = io_mem(control)->limit, total = half / 2;
    int data_shards = io_shard_count(control) > 1 ? io_shard_count(control) - 1 : 1;
    if (config->queued_max_request_bytes >= 0)
        total = MIN(total, (size_t)config->queued_max_request_bytes);
    budget_init(&frames->bytes, (int64_t)total, data_shards);
    frames->largest_frame_bytes = half / 3 * 2; /* while it grows, its earlier block takes up to half as much again */
    frames->spare_bytes = MIN(FRAME_SPARE_MAX_BYTES, half / 4 / (size_t)data_shards);
    frames->reserve_bytes = half / 16;
    atomic_init(&frames->_reserve_used_bytes, 0);
    atomic_init(&frames->starved_count, 0);
    atomic_init(&frames->overdraft_received_ns, 0);
    atomic_init(&frames->_overdraft_bytes, 0);
}

bool frame_budget_take(struct budget_account *account, size_t bytes)
{
    if (budget_take(account, (int64_t)bytes))
        return true;
    if (bytes > FRAME_SMALL_BYTES)
        return false;
    struct frame_budget *frames = CONTAINER_OF(account->budget, struct frame_budget, bytes);
    int64_t large = atomic_load_explicit(&frames->_overdraft_bytes, memory_order_relaxed);
    return budget_overdraw(account, (int64_t)bytes, large + budget_total(&frames->bytes) / 8);
}

bool frame_budget_is_too_small(const struct frame_budget *frames, size_t bytes)
{
    return (int64_t)bytes > budget_total(&frames->bytes) / 8 * 7;
}

bool frame_budget_begin_overdraft(struct frame_budget *frames, struct budget_account *account, size_t bytes)
{
    int64_t none = 0;
    return atomic_compare_exchange_strong(&frames->_overdraft_bytes, &none, (int64_t)bytes) &&
           budget_overdraw(account, (int64_t)bytes, INT64_MAX);
}

void frame_budget_end_overdraft(struct frame_budget *frames)
{
    atomic_store(&frames->_overdraft_bytes, 0);
}

bool frame_budget_take_reserve(struct frame_budget *frames, size_t bytes, size_t limit_bytes)
{
    size_t used_bytes = atomic_load(&frames->_reserve_used_bytes);
    while (used_bytes + bytes <= limit_bytes)
        if (atomic_compare_exchange_weak(&frames->_reserve_used_bytes, &used_bytes, used_bytes + bytes))
            return true;
    return false;
}

void frame_budget_give_reserve(struct frame_budget *frames, size_t bytes)
{
    atomic_fetch_sub(&frames->_reserve_used_bytes, bytes);
}
