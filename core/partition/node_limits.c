#include "core/partition/node_limits.h"

#include <limits.h>
#include <string.h>

#define CLEANER_STALL_NS INT64_C(60000000000)

void node_limits_init(struct node_limits *limits, int data_shards, int64_t dirty_bytes, int32_t fetch_session_slots)
{
    ASSERT(data_shards > 0 && data_shards <= NODE_SHARDS_MAX);
    memset(limits, 0, sizeof *limits);
    limits->cleaners._shard_count = data_shards;
    budget_init(&limits->dirty_bytes, dirty_bytes, data_shards);
    /* Sessions are created rarely, so no account keeps a portion, and every slot can be used. */
    budget_init(&limits->fetch_sessions, fetch_session_slots, INT_MAX);
}

/* ---- equal shares of the shards that use a limit ----------------------------------------------------------------- */

static bool fair_account_is_user(const struct fair_account *account)
{
    return account->used > 0 && !account->_is_idle;
}

int64_t fair_account_limit(struct fair_account *account, int64_t total)
{
    account->_other_count = atomic_load(&account->limit->_user_count) - fair_account_is_user(account);
    if (account->_is_idle && account->_other_count > 0)
        total /= 2;
    int64_t share = account->_is_idle ? total : fair_account_share(account, total);
    int64_t left = total - (atomic_load(&account->limit->_used) - account->used);
    return left < 0 ? 0 : left < share ? left : share;
}

int64_t fair_account_share(const struct fair_account *account, int64_t total)
{
    return (total + account->_other_count) / (account->_other_count + 1);
}

void fair_account_add(struct fair_account *account, int64_t amount)
{
    if (amount == 0)
        return;
    bool was_user = fair_account_is_user(account);
    account->used += amount;
    ASSERT(account->used >= 0);
    atomic_fetch_add(&account->limit->_used, amount);
    if (was_user != fair_account_is_user(account))
        atomic_fetch_add(&account->limit->_user_count, was_user ? -1 : 1);
}

void fair_account_set_idle(struct fair_account *account, bool is_idle)
{
    if (account->_is_idle != is_idle && account->used > 0)
        atomic_fetch_add(&account->limit->_user_count, is_idle ? -1 : 1);
    account->_is_idle = is_idle;
}

/* ---- the cleaner's buffer ---------------------------------------------------------------------------------------- */

static bool cleaner_queue_is_stalled(const struct cleaner_queue_entry *entry, int64_t now_ns)
{
    return now_ns - entry->active_ns > CLEANER_STALL_NS;
}

/* What earlier requests wait for counts as taken, so a large request is not overtaken forever by small ones. */
static bool cleaner_queue_fits(const struct cleaner_queue *queue, int shard, int64_t total, int64_t now_ns)
{
    int64_t own_ns = queue->_entries[shard].since_ns, own_bytes = queue->_entries[shard].bytes;
    int64_t left = own_bytes < total ? total - own_bytes : 0; /* the setting may have been lowered */
    for (int i = 0; i < queue->_shard_count && left >= 0; i++) {
        const struct cleaner_queue_entry *other = &queue->_entries[i];
        int64_t since_ns = other->since_ns;
        bool is_earlier = since_ns < own_ns || (since_ns == own_ns && i < shard);
        if (i != shard && (is_earlier || other->is_running) && !cleaner_queue_is_stalled(other, now_ns))
            left -= other->bytes;
    }
    return left >= 0;
}

bool cleaner_queue_enter(struct cleaner_queue *queue, int shard, int64_t bytes, int64_t total, int64_t now_ns)
{
    struct cleaner_queue_entry *own = &queue->_entries[shard];
    ASSERT(bytes > 0 && !own->is_running);
    if (own->bytes == 0)
        own->since_ns = now_ns;
    own->active_ns = now_ns;
    own->bytes = bytes;
    /* The accesses are sequentially consistent: of two shards that enter at once, at least one sees the other. */
    own->is_running = true;
    own->is_running = cleaner_queue_fits(queue, shard, total, now_ns);
    return own->is_running;
}

bool cleaner_queue_must_wait(struct cleaner_queue *queue, int shard, int64_t total, int64_t now_ns)
{
    if (queue->_entries[shard].bytes == 0)
        return false;
    cleaner_queue_renew(queue, shard, now_ns);
    return !cleaner_queue_fits(queue, shard, total, now_ns);
}

void cleaner_queue_renew(struct cleaner_queue *queue, int shard, int64_t due_ns)
{
    queue->_entries[shard].active_ns = due_ns;
}

void cleaner_queue_leave(struct cleaner_queue *queue, int shard)
{
    queue->_entries[shard].is_running = false;
    queue->_entries[shard].bytes = 0;
}

int cleaner_queue_running_count(const struct cleaner_queue *queue, int64_t now_ns)
{
    int count = 0;
    for (int i = 0; i < queue->_shard_count; i++)
        count += queue->_entries[i].is_running && !cleaner_queue_is_stalled(&queue->_entries[i], now_ns);
    return count > 0 ? count : 1;
}
