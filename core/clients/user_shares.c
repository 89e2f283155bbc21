#include "core/clients/user_shares.h"

#include "io/base/hash.h"

/* The user's slot, or else the one that has added least. */
static int user_shares_find(const struct user_shares *shares, uint64_t key)
{
    int least = 0;
    for (int i = 0; i < USER_SHARES_SLOTS; i++) {
        if (shares->_users[i] == key)
            return i;
        least = shares->_added[i] < shares->_added[least] ? i : least;
    }
    return least;
}

int64_t user_shares_added(const struct user_shares *shares, struct slice user)
{
    uint64_t key = hash_bytes(user.data, user.length, 0);
    int slot = user_shares_find(shares, key);
    return shares->_users[slot] == key ? shares->_added[slot] : 0;
}

void user_shares_add(struct user_shares *shares, struct slice user, int64_t amount)
{
    uint64_t key = hash_bytes(user.data, user.length, 0);
    int slot = user_shares_find(shares, key);
    shares->_added[slot] = (shares->_users[slot] == key ? shares->_added[slot] : 0) + amount;
    shares->_users[slot] = key;
}

void user_shares_reset(struct user_shares *shares)
{
    *shares = (struct user_shares){0};
}
