/* net/conn/ip_limits.h -- max.connections.per.ip.overrides: other limits for single addresses, "host:count,...".
 *
 * Names are looked up once, when the setting is new: at the start at once, later in a job; until it is done the limits
 * before stand. Core: the control shard. Memory: its; without it the limits before stand as well. Source: Kafka's
 * ConnectionQuotas, which takes a name's first address.
 */
#ifndef RINGMAIN_NET_CONN_IP_LIMITS_H
#define RINGMAIN_NET_CONN_IP_LIMITS_H

#include "io/reactor/io.h"

struct ip_limit {
    struct io_address address;
    int32_t limit;
};

struct ip_lookup;

struct ip_limits {
    struct io *io;
    const char *key;          /* the name of the setting, for the log */
    struct ip_lookup *_known; /* what stands; NULL: nothing */
    struct ip_lookup *_running;
    const char *_wanted; /* the newest setting */
};

void ip_limits_open(struct ip_limits *limits, struct io *io, const char *setting); /* may block */
void ip_limits_set(struct ip_limits *limits, const char *setting); /* `setting` stays until the next one */
int32_t ip_limits_of(const struct ip_limits *limits, const struct io_address *peer, int32_t others);
bool ip_limits_is_idle(const struct ip_limits *limits); /* it may be closed */
void ip_limits_close(struct ip_limits *limits);

#endif
