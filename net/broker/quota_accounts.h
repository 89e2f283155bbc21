/* net/broker/quota_accounts.h -- what clients have used of their quotas, counted for the whole node.
 *
 * An account belongs to one kind of quota and to all clients that share its limit. The control shard owns the accounts.
 * Every shard has a cache of handles to them, and adds to their rates with atomic operations:
 *
 *   a shard's first request for an account   a new handle, which counts by itself --message--> the control shard finds
 *   the handle is back                       its count moves to the account  <--------------   or creates the account
 *   every later request                      one hash lookup; no message, no lock, no allocation
 *   idle for an hour, or the cache is full   the handle is dropped --message--> an account without handles is freed
 *
 * Threads: a cache belongs to its shard, the registry to the control shard. Messages start only during a request or the
 * publication of an image, so they are back before a stop has ended the shards.
 * Memory: the handles of a shard take at most QUOTA_CACHE_BYTES, and those of all shards a 32nd of the node's memory,
 * which also bounds the accounts. If the control shard has no memory for an account, the handle keeps counting
 * by itself.
 */
#ifndef RINGMAIN_NET_BROKER_QUOTA_ACCOUNTS_H
#define RINGMAIN_NET_BROKER_QUOTA_ACCOUNTS_H

#include "core/meta/quotas.h"
#include "io/reactor/scatter.h"
#include "net/broker/quota_rate.h"

enum { QUOTA_CACHE_BYTES = 8 << 20, QUOTA_MEMORY_PART = 32, QUOTA_IDLE_SECONDS = 3600 };

struct quota_key {
    enum quota_kind kind;
    struct slice user;      /* empty: all users share it. For QUOTA_CONNECTION the address */
    struct slice client_id; /* empty: all client ids share it */
};

struct quota_account {
    struct quota_key key;
    struct quota_rate rate;     /* bytes, nanoseconds, partitions or connections */
    struct quota_bucket bucket; /* of QUOTA_MUTATION; the control shard's */
    _Atomic(uint64_t) throttled_count, throttled_ms;
    _Atomic(int64_t) last_throttle_ms, last_throttled_ns;
    int32_t _handle_count;
    size_t _bytes;
};

struct quota_registry {
    struct map accounts; /* struct quota_account */
    uint64_t seed;
};

struct quota_cache {
    struct io *io;
    struct quota_registry *registry;
    bool is_timing; /* the handler that is running counts as request time */
    struct map _handles;
    struct list _by_use; /* the least recently used first */
    size_t _bytes;
    uint64_t _seed;
};

struct quota_handle {
    struct quota_account *account; /* the node's, or `_own` until that is known; valid until the next event */
    int32_t pins;                  /* while it is not 0, the handle is not dropped */
    struct quota_account *_own, *_shared;
    struct quota_cache *_cache;
    struct io_call _call;
    struct list _link;
    int64_t _used_ns;
    bool _is_in_flight, _is_dropped;
};

void quota_registry_init(struct quota_registry *registry, struct io *control);
void quota_cache_init(struct quota_cache *cache, struct io *io, struct quota_registry *registry);
/* After the event loops have ended: first every cache, then the registry. */
void quota_cache_fini(struct quota_cache *cache);
void quota_registry_fini(struct quota_registry *registry);

/* The handle stays valid until the next call, unless it is pinned. NULL: out of memory. */
struct quota_handle *quota_cache_get(struct quota_cache *cache, const struct quota_key *key,
                                     const struct broker_config *config);
/* Drops all handles. */
void quota_cache_clear(struct quota_cache *cache);

#endif
