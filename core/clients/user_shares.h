/* core/clients/user_shares.h -- what each user has added since a limit was nearly reached, in constant memory.
 *
 * Behind such a limit lies a small reserve, of which each user gets a share. The user that has filled the limit has
 * used up its share on the way, so it is refused at the limit while other users go on. Nothing records who owns a topic
 * or a group, so deletions do not count: the owner of the table resets it while the limit is not near.
 *
 * Threads: one. Memory: embedded in its owner; zero-initialize. With more users than slots, the one that has added
 * least is forgotten.
 */
#ifndef RINGMAIN_CORE_CLIENTS_USER_SHARES_H
#define RINGMAIN_CORE_CLIENTS_USER_SHARES_H

#include "io/base/bytes.h"

enum { USER_SHARES_SLOTS = 32 };

struct user_shares {
    uint64_t _users[USER_SHARES_SLOTS]; /* hashes of the names */
    int64_t _added[USER_SHARES_SLOTS];
};

int64_t user_shares_added(const struct user_shares *shares, struct slice user);
void user_shares_add(struct user_shares *shares, struct slice user, int64_t amount);
void user_shares_reset(struct user_shares *shares);

#endif
