/* net/conn/gate.h -- who may connect: the node's limits, counted in one place, the control shard.
 *
 *   data shard                        control shard
 *   accepted -> conn_pass_ask    ->   counted, judged, perhaps made to wait
 *   decided(granted)             <-
 *   closed   -> conn_pass_return ->   counted
 *   gone()                       <-
 *
 * max.connections.per.ip and its overrides: one too many is refused. max.connections: one too many waits until another
 * one ends, max.connection.creation.rate: one too early waits for its time, both in order of arrival, as Kafka's
 * acceptor makes them wait (its users then see a slow connection and not a broken one). At most GATE_WAITING_MAX wait;
 * more are refused. File descriptors are shared with logs, which must not lack them: connections have three quarters of
 * what the process may have, one more is refused. Both limits stand for the node and for each listener
 * (listener.name.x.*), so each listener has a queue of its own: one that is full does not stop the others. The listener
 * between brokers, where it is not the only one, minds its own limits alone.
 *
 * Nodes go first. Clients' connections do not count against max.connections.per.ip on that listener. Where brokers
 * share theirs with clients, the first GATE_BROKER_HOST_MAX connections from another broker's address pass every limit
 * but max.connections.per.ip. No address gets more than seven times the descriptors that are still free, so one that
 * leaks connections leaves an eighth for the others. A user that holds half of the descriptors, from whatever
 * addresses, leaves the last 32nd to the other users.
 *
 * connection_creation_rate of an address: a connection above it is held unread for its throttle time, so that its
 * client cannot retry at once, and is then closed. At most GATE_THROTTLED_MAX are held, outside the queues.
 *
 * Invariants: a granted pass is counted until it is returned; every pass comes back from each of its two journeys.
 * Core: the gate belongs to the control shard; other shards only keep its address. A pass belongs to its shard but
 * while it travels. Memory: of the control shard. Without it a connection is refused. Source: Kafka's ConnectionQuotas,
 * KIP-402, KIP-612.
 */
#ifndef RINGMAIN_NET_CONN_GATE_H
#define RINGMAIN_NET_CONN_GATE_H

#include "core/config/config.h"
#include "io/base/hash.h"
#include "io/reactor/io.h"
#include "net/conn/balance.h"
#include "net/conn/frame_budget.h"
#include "net/conn/ip_limits.h"
#include "net/conn/unsent.h"

#include <stdatomic.h>

enum { GATE_WAITING_MAX = 4096, GATE_THROTTLED_MAX = 1024, GATE_BROKER_HOST_MAX = 128, GATE_USER_SLOTS = 1024 };

struct conn_gate;
/* Counts a new connection against its address's quota. Returns 0, or how long to hold it before it is closed. */
typedef int32_t (*conn_gate_throttle)(struct conn_gate *gate, const struct io_address *peer);

struct gate_listener {
    int count;
    struct list queue; /* passes that wait, oldest first */
    int64_t turn_ns;   /* when its rate has last allowed one, or earlier */
};

struct conn_gate {
    struct io *io;
    const struct broker_config *config;
    int count;         /* connections of the node */
    struct conn_balance balance; /* used by the data shards */
    struct frame_budget frames;  /* likewise */
    struct unsent_budget responses; /* likewise */
    size_t node_bytes;              /* ringmain.memory.bytes in effect */
    int64_t descriptor_count;       /* RLIMIT_NOFILE; 0: not known */
    struct map _by_ip; /* struct ip_count */
    struct ip_limits _ip_limits;
    struct gate_listener *_listeners;
    int _listener_count;
    int _waiting_count;
    int64_t _most; /* connections that descriptors allow */
    /* Requested and not yet refused or returned. The accepting shard counts, so a burst is seen before it gets here. */
    _Atomic(int64_t) _pass_count;
    _Atomic(int32_t) _user_counts[GATE_USER_SLOTS]; /* connections, by the hash of their user's name */
    _Atomic(conn_gate_throttle) _throttle; /* NULL: no address has a quota. Read by every shard */
    struct list _throttled;                /* passes that are held */
    int _throttled_count;
    int64_t _turn_ns; /* as a listener's, of the node */
    struct io_timer _timer;
    bool _open, _stopping;
    /* A connection has closed that carried this broker's heartbeats, the last one at heartbeat_ns. */
    void (*lost_broker)(struct conn_gate *gate, int32_t broker_id, int64_t heartbeat_ns);
};

struct ip_count;

struct conn_pass {
    void (*decided)(struct conn_pass *pass, bool granted); /* on its shard, never inside conn_pass_ask */
    void (*gone)(struct conn_pass *pass);                  /* on its shard: the pass may be freed */
    struct io_address peer;
    int listener;    /* its place in the configuration */
    bool only_count; /* it is let in already, there was no limit: always granted */
    bool is_from_broker_host; /* on a listener that brokers share with clients */
    bool is_of_broker;  /* a broker has sent its heartbeats over it: */
    int32_t broker_id;
    int64_t heartbeat_ns;
    const char *why; /* out: what it was refused for, with the key's name */
    bool _granted, _is_spared;
    struct conn_gate *_gate;
    int _home;
    struct ip_count *_ip;
    struct io_msg _msg;
    struct io_timer _throttle_timer;
    struct list _link;
};

enum err conn_gate_init(struct conn_gate *gate, struct io *control, const struct broker_config *config) MUST_CHECK;
void conn_gate_fini(struct conn_gate *gate); /* every pass is back, and it is idle */
bool conn_gate_is_idle(const struct conn_gate *gate); /* no job of it runs */
void conn_gate_configure(struct conn_gate *gate, const struct broker_config *config);
void conn_gate_throttle_addresses(struct conn_gate *gate, conn_gate_throttle throttle); /* NULL: none */
/* So many files and sockets the process may have open; 0: no limit is known. Before anybody connects. */
void conn_gate_share_descriptors(struct conn_gate *gate, int64_t descriptors);
/* The broker is ready: until then everybody waits, so that the first request finds a broker that is registered. */
void conn_gate_open(struct conn_gate *gate);
void conn_gate_stop(struct conn_gate *gate); /* who waits is refused, who comes too */
/* There is no limit at all for this listener, nor one of the process near: only_count will do. Any shard. */
bool conn_gate_is_free(const struct conn_gate *gate, const struct broker_config *config, int listener);
/* Counts a client's connection that has logged in. Returns the slot for conn_gate_leave_user, or -1 if the user has its
 * share and the connection must be closed. Any shard. */
int conn_gate_enter_user(struct conn_gate *gate, struct slice user);
void conn_gate_leave_user(struct conn_gate *gate, int slot);

void conn_pass_ask(struct conn_pass *pass, struct io *io, struct conn_gate *gate);
void conn_pass_return(struct conn_pass *pass, struct io *io); /* one that was granted, after decided() */

#endif
