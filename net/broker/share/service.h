/* net/broker/share/service.h -- a broker's part in the data path of share groups (KIP-932).
 *
 *   the connection's shard   the session's shard       the partition's shard          control shard
 *   ShareFetch ------------> session.h: epoch, ------> partition.h: acknowledge ----> core/coordinator/shares.h
 *                            partitions                acquire.h: read and lock
 *
 * A session's shard follows from its group and member, because clients may use a session on several connections.
 * Nothing here is reached by a Produce or a Fetch, and a broker without share consumers holds only this struct.
 *
 * Threads: each struct share_shard belongs to its data shard; the functions of this header say where they run.
 * Memory: each shard's own. Kafka: SharePartitionManager.
 */
#ifndef RINGMAIN_NET_BROKER_SHARE_SERVICE_H
#define RINGMAIN_NET_BROKER_SHARE_SERVICE_H

#include "core/coordinator/shares.h"
#include "core/sender/broker_sender.h"
#include "net/broker/auto_create.h"
#include "net/broker/control.h"

#include <stdatomic.h>

struct share_shard {
    struct share_service *service;
    struct shard *shard;
    struct map sessions, partitions;
    struct list session_list, partition_list;
    uint64_t serial;                           /* of the newest session or share partition */
    struct list dead_letter_turns;             /* share partitions that wait for an attempt */
    _Atomic int32_t dead_letter_attempt_count; /* the control shard reads it while the broker stops */
};

struct share_service {
    struct broker *broker;
    uint64_t seed; /* of all hashes */
    _Atomic int32_t session_count;
    _Atomic int32_t in_flight_count; /* work between shards that no request waits for */
    _Atomic bool is_stopping;

    /* The control shard's: */
    struct shares *coordinator;
    struct shares_needs needs;
    struct auto_create create;
    bool is_creating;
    struct slice queue_name; /* of the dead-letter queue that is being created */
    uint8_t queue_name_bytes[256];
    struct create_topics_request_creatable_topic_config queue_settings[2];
    struct broker_sender end_offsets, dead_letters;

    struct share_shard shards[]; /* by data shard */
};

/* On the control shard. Sets control->share_service and control->shares. datas: by data shard. */
enum err share_service_open(struct control *control, struct shard_data *const *datas,
                            const struct broker_config *config) MUST_CHECK;
void share_service_apply(struct share_service *service, const struct image *image); /* after all data shards */
/* name: a valid topic name. Does nothing while another topic is being created, so callers repeat it. */
void share_service_create_queue(struct share_service *service, struct slice name);
void share_service_stop(struct share_service *service);
bool share_service_reads_logs(const struct share_service *service); /* for dead letters, which no request waits for */
bool share_service_is_idle(const struct share_service *service);
void share_service_close(struct share_service *service); /* when no event loop runs; NULL is allowed */

/* On a data shard, when its image has changed. */
void share_shard_apply(struct shard *shard);

/* On any shard: the pointer does not change while the broker runs. */
static inline struct share_service *share_service_of(struct broker *broker)
{
    return broker_control(broker)->control->share_service;
}

static inline struct share_shard *share_shard_of(const struct shard *shard)
{
    return &share_service_of(shard->broker)->shards[shard->index];
}

bool share_groups_are_enabled(const struct image *image);
/* What stands for a member in the locks of its records. */
uint64_t share_member_hash(const struct share_service *service, struct slice member_id);

#endif
