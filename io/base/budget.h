/* io/base/budget.h -- a limit of the whole node, on which its shards draw by need.
 *
 *                  a portion, when it has too little
 *   struct budget ----------------------------------> struct budget_account, one for each shard
 *                 <----------------------------------   budget_take and budget_give: no atomic operation
 *                  its surplus above two portions
 *
 * The unit is the user's: bytes, slots or descriptors. All accounts together keep at most an eighth of the total
 * unused, apart from their reserves, so one account can always get seven eighths of what the others do not use.
 * Nobody is notified when the budget has something again: a shard that waits for it retries with a timer.
 *
 * Invariants: used <= drawn for each account; the free amount and all drawn amounts add up to the total.
 * Threads: any thread may use the budget, and an account belongs to one. The counters publish no other data, so they
 * need no memory ordering. docs/decisions/budgets.md gives the reasons.
 */
#ifndef RINGMAIN_IO_BASE_BUDGET_H
#define RINGMAIN_IO_BASE_BUDGET_H

#include "io/base/check.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct budget {
    int _account_count;
    _Atomic(int64_t) _total;
    _Atomic(int64_t) _free; /* negative while it is overdrawn */
};

struct budget_account {
    struct budget *budget;
    int64_t used, drawn;
    int64_t _reserve, _portion;
};

void budget_init(struct budget *budget, int64_t total, int account_count);
/* For a dynamic setting. What is in use above a lower total stays so until it is given back. */
void budget_resize(struct budget *budget, int64_t total);
int64_t budget_total(const struct budget *budget);
int64_t budget_free(const struct budget *budget); /* what no account has drawn */

/* The reserve is drawn at once and stays with the account, so that the other accounts cannot take it. */
void budget_account_open(struct budget_account *account, struct budget *budget, int64_t reserve);
/* What budget_take could get at this moment. */
int64_t budget_available(const struct budget_account *account);

/* Like budget_take, but the free amount may fall to -overdraft. With INT64_MAX it cannot fail. */
bool budget_overdraw(struct budget_account *account, int64_t amount, int64_t overdraft) MUST_CHECK;
void budget_return_surplus(struct budget_account *account);

static inline MUST_CHECK bool budget_take(struct budget_account *account, int64_t amount)
{
    if (UNLIKELY(amount > account->drawn - account->used))
        return budget_overdraw(account, amount, 0);
    account->used += amount;
    return true;
}

static inline void budget_give(struct budget_account *account, int64_t amount)
{
    ASSERT(amount <= account->used);
    account->used -= amount;
    if (UNLIKELY(account->drawn - account->used > 2 * account->_portion && account->drawn > account->_reserve))
        budget_return_surplus(account);
}

#endif
