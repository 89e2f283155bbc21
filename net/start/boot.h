/* net/start/boot.h -- the state of a node's start and shutdown, which broker.c, *_start.c and stop.c share.
 *
 *   NEW -> the steps of boot_advance (LISTENING, REGISTERING, APPLYING) -> READY -> LEAVING -> STOPPING -> ENDED
 *
 * Core: control shard. Memory: io_mem of that shard.
 */
#ifndef RINGMAIN_NET_START_BOOT_H
#define RINGMAIN_NET_START_BOOT_H

#include "core/peer/token_renewal.h"
#include "core/controller/controller.h"
#include "core/dirs/log_dirs.h"
#include "core/dirs/log_dirs_watch.h"
#include "io/base/why.h"
#include "io/reactor/scatter.h"
#include "net/audit/audit_log.h"
#include "net/broker/control.h"
#include "net/broker/txn_ids.h"
#include "net/start/broker.h"
#include "replication/tier/bucket/bucket.h"

enum boot_stage {
    BOOT_NEW,
    BOOT_APPLYING,
    BOOT_LISTENING,
    BOOT_REGISTERING,
    BOOT_READY,
    BOOT_LEAVING,
    BOOT_STOPPING,
    BOOT_ENDED
};

/* A call that runs one step of the start or shutdown on a data shard. */
struct shard_call {
    struct io_call call;
    struct io_msg end; /* separate, because the call may be in flight at the deadline */
    struct boot *boot;
    struct shard *shard;
    struct shard_data_stop stop;
    struct io_call client_check; /* separate, because a failure may begin the stop while it is in flight */
    bool has_clients;            /* its result */
    struct io_timer stall_timer; /* while the shutdown waits for the connections and the fetchers */
    int log_users;               /* how many of these two have not stopped yet */
    bool are_fetchers_stopping;
    bool are_logs_stopped;
    enum err err;
};

/* The state that only a node of a cluster needs. */
struct join {
    struct arena arena; /* what the quorum and the registration point to */
    struct quorum_options quorum;
    struct broker_registration_request registration;
    struct controller_registration_request controller_registration;
    char location[BUCKET_LOCATION_SIZE]; /* registered as a feature */
    struct metadata_watcher watcher;
    bool has_new_disk; /* missing_dirs_were_replaced, of the image at the start */
};

/* The time after the handover of the partitions in which the broker still responds to its clients. */
struct boot_linger {
    struct io_scatter checks; /* to every data shard: whether a client is connected */
    int64_t until_ns;
    bool is_checking, has_clients;
};

enum { BOOT_LEVELS_MAX = 32 };

struct boot {
    struct broker broker;
    const struct broker_config *config;
    const char *own_name, *machine_name;
    bool is_led_elsewhere;
    struct broker_events *events;
    struct control control;
    struct txn_id_source txn_ids;
    struct shard_data_events data_events;
    struct arena arena;
    struct controller_feature levels[BOOT_LEVELS_MAX]; /* the supported levels, and those of a new cluster */
    int level_count;
    struct meta_records credentials;   /* the bootstrap records other than levels, such as SCRAM credentials */
    struct arena formatted;            /* holds them */
    struct meta_records initial_users; /* ringmain.initial.scram.users */
    struct token_renewal broker_token, controller_token;
    struct arena secrets; /* holds those, and the credentials of broker.to_brokers and broker.to_controllers */
    struct metadata_change change;
    struct controller_places places;
    int32_t lost_count;             /* partitions of directories that are missing */
    struct shard_data **datas;      /* by data shard, for the coordinators */
    struct io_msg begin;            /* continues the start in the control shard's event loop */
    struct shard_call *shard_calls; /* one per data shard, and one for the control shard */
    struct io_scatter stops;        /* to every data shard: its connections, then its logs */
    struct io_timer deadline;
    struct io_timer poll_timer; /* polls the control shard's work during the shutdown */
    struct log_dirs_unwatch unwatch;
    struct log_dirs_alarm alarm;
    struct bucket_leave last_backup;
    struct boot_linger linger;
    enum boot_stage stage;
    size_t next_step; /* of boot_advance */
    bool clean, stop_wanted;
    bool is_joining; /* there are other nodes: cluster_start.c */
    bool is_loaded;  /* every shard has opened its logs */
    struct join join;
    char why[WHY_SIZE];
};

static inline struct io *boot_io(struct boot *boot)
{
    return broker_control(&boot->broker)->io;
}

/* The current step may never end, so a shutdown does not wait for it. */
static inline bool boot_waits_for_others(const struct boot *boot)
{
    return boot->is_joining && boot->stage == BOOT_REGISTERING;
}

/* ---- broker.c ---- */

void boot_advance(struct boot *boot); /* runs the next step of the start; each but the last calls it when it is done */
void boot_bind(struct boot *boot);    /* conn_server_bind on every shard */

/* ---- stop.c ---- */

void boot_stop(struct boot *boot);                                 /* connections, logs, metadata, loops */
void boot_end(struct boot *boot);                                  /* the loops alone */
void boot_fail(struct boot *boot, const char *what, enum err err); /* ERR_OK: `what` is the whole message */
bool boot_is_idle(const struct boot *boot);                        /* the control shard has nothing in flight */

/* ---- single_start.c ---- */

enum err boot_check_alone(const struct boot *boot, struct fs *fs, char why[WHY_SIZE]) MUST_CHECK;
void boot_register_alone(struct boot *boot);
/* From now on the node exits if a log directory fails and the metadata log cannot record that. */
void boot_watch_metadata_drive(struct boot *boot);

/* ---- cluster_start.c ---- */

/* There are other nodes, or may be. */
bool join_is_needed(const struct boot *boot);
/* A metadata log that is missing, corrupt or outdated can be fetched from the other nodes. */
bool join_may_fetch_metadata(const struct boot *boot);
/* The quorum's options for a node of a cluster. NULL: no memory. */
const struct quorum_options *join_options(struct boot *boot);
void join_bind(struct boot *boot);
void join_start_quorum(struct boot *boot);
void join_register(struct boot *boot);
/* Another broker is serving, and a controller runs that can make it the leader. */
bool join_has_successor(struct boot *boot);

static inline struct boot *boot_of(struct broker *broker)
{
    return CONTAINER_OF(broker, struct boot, broker);
}

/* levels.c: sets `levels` and `credentials`, from the bootstrap records if the cluster is new. Blocks. */
enum err boot_read_levels(struct boot *boot, struct io *io, char why[WHY_SIZE]) MUST_CHECK;

#endif
