#include "net/conn/gate.h"

#include "io/base/coverage_mark.h"
#include "io/reactor/diag.h"

enum { SECOND_NS = 1000000000 };

struct ip_count {
    struct io_address address; /* the port is not part of it */
    int count;
    int spared_count; /* of those, on the listener that is only for brokers */
};

static void serve_queues(struct conn_gate *gate);

static void on_turn(struct io_timer *timer)
{
    serve_queues(CONTAINER_OF(timer, struct conn_gate, _timer));
}

enum err conn_gate_init(struct conn_gate *gate, struct io *control, const struct broker_config *config)
{
    size_t bytes = (size_t)config->listener_count * sizeof(struct gate_listener);
    struct gate_listener *listeners = mem_alloc_zero(io_mem(control), bytes);
    struct conn_balance balance;
    if (listeners == NULL || conn_balance_init(&balance, control) != ERR_OK) {
        mem_free(io_mem(control), listeners, bytes);
        return ERR_NO_MEMORY;
    }
    *gate = (struct conn_gate){.io = control,
                               .balance = balance,
                               .config = config,
                               ._listeners = listeners,
                               ._listener_count = config->listener_count,
                               ._most = INT64_MAX,
                               ._timer.fire = on_turn};
    gate->node_bytes = 2 * MIN(io_mem(control)->limit, SIZE_MAX / 2); /* the control shard may use half */
    frame_budget_init(&gate->frames, control, config);
    unsent_budget_init(&gate->responses, control, gate->node_bytes, config);
    map_init(&gate->_by_ip, io_mem(control));
    list_init(&gate->_throttled);
    ip_limits_open(&gate->_ip_limits, control, config->max_connections_per_ip_overrides);
    for (int i = 0; i < gate->_listener_count; i++)
        list_init(&listeners[i].queue);
    return ERR_OK;
}

void conn_gate_fini(struct conn_gate *gate)
{
    if (gate->io == NULL)
        return;
    io_timer_stop(gate->io, &gate->_timer);
    ip_limits_close(&gate->_ip_limits);
    MAP_EACH(i, &gate->_by_ip) /* of connections that an unclean stop has left */
    MEM_DELETE(io_mem(gate->io), (struct ip_count *)gate->_by_ip.entries[i].value);
    map_fini(&gate->_by_ip);
    conn_balance_fini(&gate->balance, gate->io);
    mem_free(io_mem(gate->io), gate->_listeners, (size_t)gate->_listener_count * sizeof *gate->_listeners);
}

void conn_gate_share_descriptors(struct conn_gate *gate, int64_t descriptors)
{
    enum { OWN = 64 }; /* rings, pipes, journals, files of jobs */
    int64_t shared = descriptors > 2 * OWN ? descriptors - OWN : descriptors;
    gate->descriptor_count = descriptors;
    gate->_most = descriptors > 0 ? shared - shared / 4 : INT64_MAX;
}

/* Those that wait have a socket as well. What other shards let in by themselves is counted a little later. */
static bool is_full(const struct conn_gate *gate, int64_t with)
{
    return gate->count + gate->_waiting_count + with >= gate->_most;
}

bool conn_gate_is_free(const struct conn_gate *gate, const struct broker_config *config, int listener)
{
    int64_t pass_count = atomic_load_explicit(&gate->_pass_count, memory_order_relaxed);
    if (pass_count >= gate->_most - gate->_most / 8 || gate->_throttle != NULL)
        return false;
    const char *overrides = config->max_connections_per_ip_overrides;
    const struct config_listener *own = &config->listeners_parsed[listener];
    return config->max_connections == INT32_MAX && config->max_connections_per_ip == INT32_MAX &&
           config->max_connection_creation_rate == INT32_MAX && own->max_connections == INT32_MAX &&
           own->max_connection_creation_rate == INT32_MAX && (overrides == NULL || overrides[0] == '\0');
}

int conn_gate_enter_user(struct conn_gate *gate, struct slice user)
{
    int slot = (int)(hash_bytes(user.data, user.length, 0) % GATE_USER_SLOTS);
    if (atomic_load_explicit(&gate->_pass_count, memory_order_relaxed) > gate->_most - gate->_most / 32 &&
        atomic_load_explicit(&gate->_user_counts[slot], memory_order_relaxed) >= gate->_most / 2) {
        COVERAGE_MARK(user_has_its_share_of_connections);
        return -1;
    }
    atomic_fetch_add_explicit(&gate->_user_counts[slot], 1, memory_order_relaxed);
    return slot;
}

void conn_gate_leave_user(struct conn_gate *gate, int slot)
{
    atomic_fetch_sub_explicit(&gate->_user_counts[slot], 1, memory_order_relaxed);
}

/* ---- per address --------------------------------------------------------------------------------------------------
 */

static bool same_address(const void *value, const void *key)
{
    const struct ip_count *ip = value;
    const struct io_address *address = key;
    return ip->address.is_ipv6 == address->is_ipv6 && memcmp(ip->address.bytes, address->bytes, 16) == 0;
}

static uint64_t hash_of(const struct io_address *peer)
{
    return hash_bytes(peer->bytes, 16, 0);
}

static struct ip_count *find_ip(struct conn_gate *gate, const struct io_address *peer)
{
    struct mem *mem = io_mem(gate->io);
    struct ip_count *ip = map_find(&gate->_by_ip, hash_of(peer), same_address, peer);
    if (ip != NULL)
        return ip;
    ip = MEM_NEW(mem, struct ip_count);
    if (ip != NULL)
        ip->address = *peer;
    if (ip != NULL && !map_put(&gate->_by_ip, hash_of(peer), ip)) {
        MEM_DELETE(mem, ip);
        ip = NULL;
    }
    return ip;
}

static void give_ip(struct conn_gate *gate, const struct conn_pass *pass)
{
    struct ip_count *ip = pass->_ip;
    if (ip == NULL)
        return;
    ip->spared_count -= pass->_is_spared;
    if (--ip->count > 0)
        return;
    map_remove(&gate->_by_ip, hash_of(&ip->address), same_address, &ip->address);
    MEM_DELETE(io_mem(gate->io), ip);
}

/* ---- decisions ----------------------------------------------------------------------------------------------------
 */

static void on_decided(struct io_msg *msg, struct io *io)
{
    struct conn_pass *pass = CONTAINER_OF(msg, struct conn_pass, _msg);
    pass->decided(pass, pass->_granted);
}

static void send_home(struct conn_gate *gate, struct conn_pass *pass, bool granted)
{
    pass->_granted = granted;
    if (!granted) {
        give_ip(gate, pass);
        pass->_ip = NULL;
        atomic_fetch_sub_explicit(&gate->_pass_count, 1, memory_order_relaxed);
    }
    gate->count += granted;
    gate->_listeners[pass->listener].count += granted;
    pass->_msg.run = on_decided;
    io_post(gate->io, pass->_home, &pass->_msg);
}

/* When `rate` allows the next one. They may come in a burst of one second's worth, then one after the other. */
static int64_t due_ns(int64_t turn_ns, int32_t rate, int64_t now_ns)
{
    if (rate == INT32_MAX)
        return now_ns;
    if (rate <= 0)
        return INT64_MAX;
    return (MAX(turn_ns, now_ns - SECOND_NS)) + SECOND_NS / rate;
}

static struct conn_pass *take_waiting(struct conn_gate *gate, int index)
{
    struct list *link = list_pop_front(&gate->_listeners[index].queue);
    gate->_waiting_count--;
    return CONTAINER_OF(link, struct conn_pass, _link);
}

/* False: nobody waits, or not now. *wake_ns becomes earlier if only time is missing. */
static bool let_one_in(struct conn_gate *gate, int index, int64_t now_ns, int64_t *wake_ns)
{
    struct gate_listener *from = &gate->_listeners[index];
    const struct broker_config *config = gate->config;
    const struct config_listener *own = &config->listeners_parsed[index];
    bool own_alone = own->is_spared;
    if (list_empty(&from->queue) || from->count >= own->max_connections ||
        (!own_alone && gate->count >= config->max_connections))
        return false; /* the next one that ends comes here again */
    int64_t own_ns = due_ns(from->turn_ns, own->max_connection_creation_rate, now_ns);
    int64_t node_ns = own_alone ? now_ns : due_ns(gate->_turn_ns, config->max_connection_creation_rate, now_ns);
    int64_t at_ns = MAX(own_ns, node_ns);
    if (at_ns > now_ns) {
        *wake_ns = MIN(at_ns, *wake_ns);
        return false;
    }
    from->turn_ns = own_ns;
    gate->_turn_ns = own_alone ? gate->_turn_ns : node_ns;
    send_home(gate, take_waiting(gate, index), true);
    return true;
}

static void refuse(struct conn_gate *gate, struct conn_pass *pass, const char *why)
{
    pass->why = why;
    send_home(gate, pass, false);
}

static void refuse_waiting(struct conn_gate *gate)
{
    for (int i = 0; i < gate->_listener_count; i++)
        while (!list_empty(&gate->_listeners[i].queue))
            refuse(gate, take_waiting(gate, i), gate->_stopping ? "the broker is shutting down" : "out of memory");
}

/* One of each listener in turn, so that none is left out when the node is nearly full. */
static void serve_queues(struct conn_gate *gate)
{
    int64_t now_ns = io_now_ns(gate->io), wake_ns;
    if (gate->_stopping) {
        refuse_waiting(gate);
        return;
    }
    if (!gate->_open)
        return;
    for (bool again = true; again;) {
        again = false;
        wake_ns = INT64_MAX;
        for (int i = 0; i < gate->_listener_count; i++)
            again |= let_one_in(gate, i, now_ns, &wake_ns);
    }
    if (wake_ns != INT64_MAX && io_timer_start(gate->io, &gate->_timer, wake_ns) != ERR_OK)
        refuse_waiting(gate); /* nobody would wake them again */
}

/* Its client sees a connection on which nothing happens. */
static void tell_waiting(const struct conn_gate *gate, int index, const struct io_address *peer)
{
    const struct gate_listener *from = &gate->_listeners[index];
    bool is_full = from->count >= gate->config->listeners_parsed[index].max_connections ||
                   gate->count >= gate->config->max_connections;
    char text[IO_ADDRESS_TEXT_SIZE];
    io_address_format(peer, text);
    DIAG(gate->io, DIAG_WARN, "a connection is delayed by a limit", "peer=%s reason=%s connections=%d waiting=%d", text,
         is_full ? "max.connections" : "max.connection.creation.rate", gate->count, gate->_waiting_count);
}

static void wait_in_line(struct conn_gate *gate, struct conn_pass *pass)
{
    struct list *queue = &gate->_listeners[pass->listener].queue;
    struct io_address peer = pass->peer;
    int index = pass->listener;
    list_push_back(queue, &pass->_link);
    gate->_waiting_count++;
    serve_queues(gate); /* the pass may have gone home */
    if (gate->_open && !list_empty(queue) && queue->prev == &pass->_link)
        tell_waiting(gate, index, &peer);
}

static void gate_release_throttled(struct io_timer *timer)
{
    struct conn_pass *pass = CONTAINER_OF(timer, struct conn_pass, _throttle_timer);
    io_timer_stop(pass->_gate->io, timer);
    list_remove(&pass->_link);
    pass->_gate->_throttled_count--;
    refuse(pass->_gate, pass, "the connection_creation_rate quota of its address");
}

/* True: the connection is over its address's quota, and is being refused. Other brokers are never throttled. */
static bool gate_throttles(struct conn_gate *gate, struct conn_pass *pass)
{
    conn_gate_throttle throttle = gate->_throttle;
    bool is_exempt = throttle == NULL || gate->config->listeners_parsed[pass->listener].is_spared;
    int64_t throttle_ms = is_exempt ? 0 : throttle(gate, &pass->peer);
    if (throttle_ms == 0)
        return false;
    pass->_throttle_timer = (struct io_timer){.fire = gate_release_throttled};
    list_push_back(&gate->_throttled, &pass->_link);
    gate->_throttled_count++;
    if (gate->_throttled_count > GATE_THROTTLED_MAX || is_full(gate, gate->_most / 8 + gate->_throttled_count) ||
        io_timer_start(gate->io, &pass->_throttle_timer, io_now_ns(gate->io) + throttle_ms * 1000000) != ERR_OK)
        gate_release_throttled(&pass->_throttle_timer);
    return true;
}

static bool gate_exceeds_address_limit(const struct conn_gate *gate, const struct conn_pass *pass)
{
    int count = pass->_is_spared ? pass->_ip->spared_count : pass->_ip->count;
    return count > ip_limits_of(&gate->_ip_limits, &pass->peer, gate->config->max_connections_per_ip);
}

/* NULL: it gets a descriptor and a place in its queue. */
static const char *gate_find_shortage(const struct conn_gate *gate, const struct conn_pass *pass)
{
    enum { SHARE_PER_FREE = 7 };
    bool is_client = !pass->_is_spared;
    if (is_client && is_full(gate, 0))
        return "the remaining file descriptors are reserved for log segments; raise LimitNOFILE or ulimit -n";
    if (is_client && is_full(gate, (pass->_ip->count - 1) / SHARE_PER_FREE))
        return "the remaining file descriptors are reserved for other addresses; raise LimitNOFILE or ulimit -n";
    if (gate->_waiting_count >= (is_client ? GATE_WAITING_MAX : 2 * GATE_WAITING_MAX))
        return "too many connections wait for max.connections or max.connection.creation.rate";
    return NULL;
}

static void gate_judge(struct conn_gate *gate, struct conn_pass *pass)
{
    const char *shortage = gate_find_shortage(gate, pass);
    if (gate_exceeds_address_limit(gate, pass))
        refuse(gate, pass, "max.connections.per.ip");
    else if (pass->is_from_broker_host && pass->_ip->count <= GATE_BROKER_HOST_MAX && gate->_open)
        send_home(gate, pass, true);
    else if (shortage != NULL)
        refuse(gate, pass, shortage);
    else if (!gate_throttles(gate, pass))
        wait_in_line(gate, pass);
}

static void on_asked(struct io_msg *msg, struct io *io)
{
    struct conn_pass *pass = CONTAINER_OF(msg, struct conn_pass, _msg);
    struct conn_gate *gate = pass->_gate;
    pass->_is_spared = gate->config->listeners_parsed[pass->listener].is_spared;
    pass->_ip = find_ip(gate, &pass->peer);
    if (pass->_ip != NULL) {
        pass->_ip->count++;
        pass->_ip->spared_count += pass->_is_spared;
    }
    if (pass->only_count)
        send_home(gate, pass, true);
    else if (gate->_stopping)
        refuse(gate, pass, "the broker is shutting down");
    else if (pass->_ip == NULL)
        refuse(gate, pass, "out of memory");
    else
        gate_judge(gate, pass);
}

static void on_gone(struct io_msg *msg, struct io *io)
{
    struct conn_pass *pass = CONTAINER_OF(msg, struct conn_pass, _msg);
    pass->gone(pass);
}

static void on_returned(struct io_msg *msg, struct io *io)
{
    struct conn_pass *pass = CONTAINER_OF(msg, struct conn_pass, _msg);
    struct conn_gate *gate = pass->_gate;
    struct gate_listener *listener = &gate->_listeners[pass->listener];
    ASSERT(gate->count > 0 && listener->count > 0);
    gate->count--;
    listener->count--;
    atomic_fetch_sub_explicit(&gate->_pass_count, 1, memory_order_relaxed);
    give_ip(gate, pass);
    if (pass->is_of_broker && gate->lost_broker != NULL)
        gate->lost_broker(gate, pass->broker_id, pass->heartbeat_ns);
    pass->_msg.run = on_gone;
    io_post(gate->io, pass->_home, &pass->_msg);
    serve_queues(gate);
}

void conn_gate_configure(struct conn_gate *gate, const struct broker_config *config)
{
    gate->config = config;
    ip_limits_set(&gate->_ip_limits, config->max_connections_per_ip_overrides);
    serve_queues(gate);
}

void conn_gate_throttle_addresses(struct conn_gate *gate, conn_gate_throttle throttle)
{
    gate->_throttle = throttle;
}

bool conn_gate_is_idle(const struct conn_gate *gate)
{
    return ip_limits_is_idle(&gate->_ip_limits);
}

void conn_gate_open(struct conn_gate *gate)
{
    gate->_open = true;
    serve_queues(gate);
}

void conn_gate_stop(struct conn_gate *gate)
{
    gate->_stopping = true;
    LIST_EACH(link, &gate->_throttled)
    gate_release_throttled(&CONTAINER_OF(link, struct conn_pass, _link)->_throttle_timer);
    serve_queues(gate);
}

void conn_pass_ask(struct conn_pass *pass, struct io *io, struct conn_gate *gate)
{
    pass->_gate = gate;
    pass->_home = io_shard(io);
    list_init(&pass->_link);
    atomic_fetch_add_explicit(&gate->_pass_count, 1, memory_order_relaxed);
    pass->_msg.run = on_asked;
    io_post(io, io_control_shard(io), &pass->_msg);
}

void conn_pass_return(struct conn_pass *pass, struct io *io)
{
    ASSERT(pass->_granted);
    pass->_home = io_shard(io); /* its connection may have moved */
    pass->_msg.run = on_returned;
    io_post(io, io_control_shard(io), &pass->_msg);
}
