/* net/broker/recently_fenced.h -- the brokers that were fenced so recently that Kafka would still list them.
 *
 * aiokafka knows only the brokers of its last Metadata response, and never bootstraps again. If a quick fencing left
 * one broker in that response, the client would depend on it for five minutes, although the others return within
 * seconds.
 *
 * Core: each data shard has its own. Memory: none; it keeps the last few brokers, and a zeroed struct is empty. */
#ifndef RINGMAIN_NET_BROKER_RECENTLY_FENCED_H
#define RINGMAIN_NET_BROKER_RECENTLY_FENCED_H

#include "core/meta/image.h"

enum { RECENTLY_FENCED_MAX = 8 };

struct recently_fenced {
    const struct image *_image; /* it lives until this shard has acknowledged the next one */
    int32_t _ids[RECENTLY_FENCED_MAX];
    int64_t _until_ns[RECENTLY_FENCED_MAX];
    int _next;
};

/* Call this for each new image. A broker that has completed a controlled shutdown does not count. */
void recently_fenced_update(struct recently_fenced *fenced, const struct image *after, int64_t now_ns);
bool recently_fenced_has(const struct recently_fenced *fenced, int32_t broker_id, int64_t now_ns);

#endif
