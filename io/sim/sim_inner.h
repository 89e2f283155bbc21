/* io/sim/sim_inner.h -- inside of the simulated machine: events, nodes, shards, and what its parts call of each
 * other. Public meaning is in sim.h. */
#ifndef RINGMAIN_IO_SIM_SIM_INNER_H
#define RINGMAIN_IO_SIM_SIM_INNER_H

#include "io/reactor/backend.h"
#include "io/sim/sim.h"
#include "io/sim/sim_links.h"
#include "io/sim/sim_routes.h"
#include "io/sim/sim_tap.h"

enum { SIM_NODES_MAX = 64 };

/* Something that happens at a time. An event of a node that has crashed since is dropped instead of run. Both calls
 * own the event from then on. One that is part of a shard or a socket has neither node nor drop(). */
struct sim_event {
    int64_t time_ns;
    size_t place; /* in the heap, from 1; 0: it is not planned */
    struct sim_node *node;
    uint64_t life; /* of the node */
    void (*run)(struct sim_event *event);
    void (*drop)(struct sim_event *event);
};

struct sim_due {
    int64_t time_ns;
    uint64_t order; /* events of the same time run in the order in which they were planned */
    struct sim_event *event;
};

struct sim_routes {
    struct sim_name {
        char host[IO_HOST_SIZE];
        struct io_addresses addresses;
    } names[SIM_NAMES_MAX];
    int name_count;
    bool is_name_server_silent, has_backoff;
    uint64_t lookup_count;
    struct sim_node *floating[SIM_FLOATING_MAX];
    struct sim_rule {
        int port;
        enum sim_firewall verdict;
    } rules[SIM_NODES_MAX][SIM_NODES_MAX]; /* by client and server */
};

struct sim {
    int64_t now_ns;
    int64_t wall_ms;
    struct prng scenario, machine;
    struct sim_network network;
    uint64_t trace, events_run, next_order;
    uint32_t checks_every;
    bool halted;
    struct sim_due *heap;
    size_t heap_count, heap_capacity;
    struct sim_node *nodes[SIM_NODES_MAX];
    int node_count;
    int blocked[SIM_NODES_MAX][SIM_NODES_MAX]; /* by sender and receiver: a port of sim_block_port */
    struct sim_routes routes;
    struct sim_link links[SIM_RACKS_MAX][SIM_RACKS_MAX]; /* by sender and receiver */
    struct sim_tap *tap;                                 /* NULL: none */
    struct sim_socket **sockets; /* by handle; handles are never used twice */
    int socket_count, socket_capacity;
    struct list listeners; /* struct sim_listener */
    struct sim_store *store; /* NULL until it is used */
    struct io_backend backend;
    void (*print)(const struct sim *sim, int node, const char *line, size_t length);
};

struct sim_shard {
    struct io io; /* first */
    struct sim_node *node;
    struct mem *mem;
    struct prng random;     /* what io_random gives */
    struct sim_event turn;  /* the next one */
    struct list completed;  /* struct io_op, to be told in the next turn */
    struct list finished;   /* struct io_job, likewise */
    struct list readable;   /* struct sim_socket */
    struct list accepting;  /* struct sim_listener */
    struct io_chain *inbox; /* by sending shard */
    int sender_count;
    int *senders; /* those with messages in the inbox, in ascending order */
    bool ended;
};

struct sim_node {
    struct sim *sim;
    int index, rack;
    struct sim_node_options options;
    struct sim_disk *disk;
    struct sim_shard *shards;
    int shard_count; /* 0: off */
    uint64_t life;   /* counts starts and crashes */
    int64_t stalled_until_ns;
    int64_t wall_offset_ms;
    bool silent; /* off by a power cut: peers hear nothing until it is on again */
    uint16_t next_port;
    struct sim_lookup *lookups;
    struct list jobs; /* struct io_job waiting for a worker */
    int busy_workers;
    uint64_t allocations, allocation_fails_at;
    bool allocation_fails_on;
    struct budget memory; /* of all shards */
    struct sim_memory_watch *memory_watch;
};

void *sim_new(size_t size); /* zeroed; never NULL */
void *sim_grow(void *old, size_t size);

/* Folds what happened into the trace. */
void sim_note(struct sim *sim, uint64_t what, uint64_t a, uint64_t b);
void sim_note_bytes(struct sim *sim, uint64_t what, const void *data, size_t length);

/* sim_events.c */
void sim_event_at(struct sim *sim, struct sim_event *event, int64_t time_ns); /* one that is planned moves there */
void sim_event_cancel(struct sim *sim, struct sim_event *event);
void sim_events_drop(struct sim *sim);
static inline bool sim_event_is_planned(const struct sim_event *event)
{
    return event->place != 0;
}
int64_t sim_delay(struct sim *sim, int64_t low_ns, int64_t high_ns); /* from now; the time it is then */

struct sim_shard *sim_shard_of(struct io *io);
void sim_shard_wake(struct sim_shard *shard, int64_t time_ns);
void sim_complete(struct sim_shard *shard, struct io_op *op, enum err err, int64_t result); /* in its next turn */

/* sim_mem.c */
struct mem *sim_mem_open(struct sim_node *node, size_t limit);
size_t sim_mem_close(struct mem *mem); /* frees every block; returns how many bytes there were */

/* sim_disk.c: the device and the page cache; paths resolved, no chance involved but in cuts and writeback. */
struct sim_disk *sim_disk_new(int64_t capacity);
/* The clock and the chance that it uses; NULL: none, as long as its node is off. */
void sim_disk_attach(struct sim_disk *disk, struct sim *sim);
struct fs *sim_disk_counted_fs(struct sim_disk *disk); /* what nodes see: operations are counted, and may fail */
void sim_disk_close_all(struct sim_disk *disk);        /* every handle, as a crash does */
int sim_disk_open_files(const struct sim_disk *disk);
enum err sim_disk_write(struct sim_disk *disk, io_file file, const void *data, size_t length, int64_t pos,
                        size_t *written);
enum err sim_disk_read(struct sim_disk *disk, io_file file, void *buffer, size_t length, int64_t pos, size_t *got);
enum err sim_disk_sync(struct sim_disk *disk, io_file file);
enum err sim_disk_sync_range(struct sim_disk *disk, io_file file, size_t length, int64_t pos);
enum err sim_disk_open(struct sim_disk *disk, const char *path, int flags, io_file *file);
void sim_disk_close(struct sim_disk *disk, io_file file);
bool sim_disk_is_cold(struct sim_disk *disk);
/* When an operation that starts now ends. */
int64_t sim_disk_delay(struct sim_disk *disk, struct sim *sim, bool is_buffered_write);

/* sim_routes.c */
enum err sim_names_query(struct sim_node *node, const char *host, struct io_addresses *found);
void sim_lookup(struct io *io, const char *host, bool refreshes, struct io_lookup *lookup);
void sim_lookups_free(struct sim_node *node);
/* What becomes of a SYN now. With SIM_ACCEPT it arrives at *target. */
enum sim_firewall sim_route(struct sim_node *from, const struct io_address *address, struct sim_node **target);

/* sim_net.c */
void sim_net_turn(struct sim_shard *shard);    /* accepts, bytes that have arrived */
void sim_net_node_gone(struct sim_node *node); /* every socket and listener of it */
void sim_net_free(struct sim *sim);
enum err sim_reserve_port(struct io *io, struct io_port *port, const struct io_address *address);
enum err sim_listen(struct io *io, struct io_listener *listener, const struct io_address *address,
                    const struct io_listen_options *options);
void sim_listen_resume(struct io *io, struct io_listener *listener);
void sim_listen_stop(struct io *io, struct io_listener *listener);
void sim_connect(struct io *io, struct io_op *op, const struct io_address *address);
void sim_connect_stop(struct io *io, struct io_op *op);
void sim_receive_start(struct io *io, struct io_receiver *receiver);
void sim_receive_stop(struct io *io, struct io_receiver *receiver);
void sim_receive_into(struct io *io, struct io_op *op, io_socket socket, void *buffer, size_t length);
void sim_send(struct io *io, struct io_send *send);
void sim_shutdown(struct io *io, io_socket socket);
void sim_no_linger(struct io *io, io_socket socket);
void sim_keep_alive(struct io *io, io_socket socket);
struct io_socket_health sim_socket_health(struct io *io, io_socket socket);
bool sim_peer_has_closed(struct io *io, io_socket socket);
bool sim_adopt_socket(struct io *io, int from_shard, io_socket socket);
void sim_close_socket(struct io *io, io_socket socket);

#endif
