/* net/broker/shard.h -- what a handler can reach: its shard, and the unchanging facts of the broker.
 *
 * Core: a struct shard belongs to its thread; another shard may read only `io` and `index` of it, to send a message.
 * struct broker does not change once the listeners are open. `image` is what this shard has applied: handlers use it
 * within one turn, or hold what they need of it in their arena.
 */
#ifndef RINGMAIN_NET_BROKER_SHARD_H
#define RINGMAIN_NET_BROKER_SHARD_H

#include "core/meta/image.h"
#include "core/partition/node_limits.h"
#include "core/partition/shard_map.h"
#include "core/peer/peer_security.h"
#include "core/shard/shard_data.h"
#include "net/conn/refusals.h"
#include "net/conn/server.h"
#include "net/broker/fetch_holds.h"
#include "net/broker/fetch_session.h"
#include "net/broker/forwardable.h"
#include "replication/cluster/alter_partition.h"
#include "net/broker/peer_contacts.h"
#include "net/broker/produce_convert.h"
#include "net/broker/producer_ids.h"
#include "net/broker/recently_fenced.h"
#include "replication/cluster/replica_dirs.h"

struct fetchers;
struct control; /* the control shard's: quorum, controller; net/broker/control.h */

/* An answer of ApiVersions, encoded: the same for all until the metadata moves on. */
struct api_versions_answer {
    struct wire_writer body; /* no data: not made yet */
    int64_t image_offset;
    int16_t kraft_version; /* is in no image */
};

enum { API_VERSIONS_ANSWERS = 6 }; /* versions 0 to 5 */

struct shard {
    struct io *io;
    struct broker *broker;
    int index; /* == io_shard(io); the control shard is broker->data_shards */
    const struct image *image;
    struct shard_data *data;   /* NULL on the control shard */
    struct control *control;   /* NULL on data shards */
    struct conn_server server; /* data shards */
    struct metrics metrics;
    struct refusal_streaks refusal_streaks;
    struct fetch_session_cache fetch_sessions; /* data shards; made by the first fetch that wants a session */
    struct io_timer fetch_session_timer;       /* runs while there are sessions */
    struct watch_sets watch_sets;              /* data shards: of fetching connections and share sessions */
    struct budget_account kept_watch_bytes, waiting_fetch_bytes; /* data shards */
    struct fetch_holds fetch_holds;            /* data shards */
    uint64_t fetch_count;                      /* data shards: numbers their Fetch requests */
    struct producer_ids producer_ids;          /* data shards */
    struct fetchers *fetchers;                 /* data shards: of partitions that others lead */
    struct alter_partition_manager isr;                            /* data shards: of those that this one leads */
    struct convert_lane convert_lane;          /* data shards */
    struct verdict_cache *schema_verdicts;     /* data shards; made by the first produce to a validated topic */
    struct forwardable_ranges forwardable;     /* data shards */
    struct recently_fenced recently_fenced;    /* data shards */
    struct replica_dirs_notice moved;          /* data shards */
    /* Data shards; [1]: on listeners of controllers. */
    struct api_versions_answer api_versions[2][API_VERSIONS_ANSWERS];
};

struct broker {
    int32_t node_id;
    int data_shards;
    int64_t epoch; /* of this incarnation: the offset of its registration */
    struct uuid incarnation;
    const char *cluster_id; /* any text */
    struct log_dirs *dirs;
    const char *working_directory; /* of the process; NULL: not known */
    struct shard_map *shard_map;
    struct tiering *tiering; /* NULL: no tiered storage; replication/tier/segments/tiering.h */
    struct node_tls *tls; /* NULL: no TLS; net/broker/node_tls.h */
    struct authenticator *authenticator; /* NULL: no SASL listener; net/auth/authenticator.h */
    struct audit_log *audit;             /* NULL: it is off; net/audit/audit_log.h */
    struct peer_security to_brokers, to_controllers; /* of its connections to other nodes */
    uint16_t *ports;      /* by listener: the port that was bound */
    struct shard *shards; /* data_shards + 1 */
    struct request_hooks hooks; /* the authorizer and the quota; none by default */
    struct node_limits limits;  /* the data shards change these at any time */
    struct budget kept_watch_bytes; /* what consumers' connections keep between fetches (fetch_watches.c) */
    struct budget waiting_fetch_bytes; /* of consumers' fetches of many partitions (fetch_rounds.c) */
    struct peer_contacts contacts;     /* the data shards add to these at any time */
    _Atomic bool registry_checks_produce; /* to _schemas; the control shard changes it (net/broker/registry.h) */
    /* The control shard increments this when a schema is deleted, which invalidates all schema_verdicts. */
    _Atomic(uint32_t) schema_generation;
};

static inline struct shard *broker_control(struct broker *broker)
{
    return &broker->shards[broker->data_shards];
}
/* For a message that has arrived: the shard it runs on. */
static inline struct shard *broker_shard(struct broker *broker, struct io *io)
{
    return &broker->shards[io_shard(io)];
}
/* It came in on a listener of the controllers, from another node or from who administers the quorum. */
static inline bool request_is_for_controller(const struct request *request)
{
    return request->shard->image->config->listeners_parsed[request->session->listener].is_controller;
}

#endif
