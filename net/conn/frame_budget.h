/* net/conn/frame_budget.h -- the memory that all connections of a node may hold for received requests.
 *
 * It is queued.max.request.bytes, and at most a quarter of ringmain.memory.bytes. A connection that cannot get a block
 * is not read until it can. Three exceptions keep that from becoming a deadlock:
 *
 *   - Small blocks may overdraw the budget by an eighth, so that they do not wait behind large ones.
 *   - Requests other than Produce have a reserve outside the budget, half of which is only for nodes. Produce requests
 *     with acks=all keep their memory until the followers' Fetch requests have been read.
 *   - One block in the node may overdraw it by any amount. It is for a whole request of which a part has arrived, or
 *     which is too large for the budget. Without it, the parts of many large requests could fill the budget.
 *
 * Threads: any data shard, each with its own account.
 */
#ifndef RINGMAIN_NET_CONN_FRAME_BUDGET_H
#define RINGMAIN_NET_CONN_FRAME_BUDGET_H

#include "core/config/config.h"
#include "io/base/budget.h"
#include "io/reactor/io.h"

enum { FRAME_SMALL_BYTES = 32 << 10 };

struct frame_budget {
    struct budget bytes;
    size_t largest_frame_bytes; /* a larger request can never be received within ringmain.memory.bytes */
    size_t spare_bytes;         /* of freed blocks that one shard keeps for its next requests */
    size_t reserve_bytes;
    _Atomic(size_t) _reserve_used_bytes;
    _Atomic(int) starved_count;             /* shards on which a connection waits for a block */
    _Atomic(int64_t) overdraft_received_ns; /* when the last request that needed the overdraft was complete */
    _Atomic(int64_t) _overdraft_bytes;      /* of the one block that may exceed the budget; 0: there is none */
};

void frame_budget_init(struct frame_budget *frames, struct io *control, const struct broker_config *config);
bool frame_budget_take(struct budget_account *account, size_t bytes) MUST_CHECK;
/* Whether so much might stay out of reach even when no request is in memory. */
bool frame_budget_is_too_small(const struct frame_budget *frames, size_t bytes);
/* False: another block overdraws the budget. The bytes go back with budget_give, before frame_budget_end_overdraft. */
bool frame_budget_begin_overdraft(struct frame_budget *frames, struct budget_account *account, size_t bytes) MUST_CHECK;
void frame_budget_end_overdraft(struct frame_budget *frames);
/* False: more than `limit_bytes` of the reserve would be in use. */
bool frame_budget_take_reserve(struct frame_budget *frames, size_t bytes, size_t limit_bytes) MUST_CHECK;
void frame_budget_give_reserve(struct frame_budget *frames, size_t bytes);

#endif
