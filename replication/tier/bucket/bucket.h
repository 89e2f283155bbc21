/* replication/tier/bucket/bucket.h -- the owner object, the backup and the periodic check of the tiered storage bucket.
 *
 *   bucket.c   reads or claims the owner object, and blocks uploads and deletions unless it names this cluster
 *   claim.c    permits a claim only where the cluster's segments are, or else with the settings of most brokers
 *   location.c compares the brokers' buckets, prefixes and endpoints
 *   backup.c   then saves what a restore needs (core/tier/objects/backup.h), every ringmain.tier.backup.interval.ms
 *   schemas.c  reads _schemas for that backup
 *   heartbeat.c shows a restore that this broker is running, and a broker that its cluster is a copy
 *   check.c    lists the partitions that this broker leads and reports missing and unknown objects; it deletes nothing
 *
 * The owner object guards against mistakes. It is not a lock: a cluster notices a new owner only at its next backup.
 * Because reading it comes first, a wrong bucket, region, secret or certificate is logged here, once.
 *
 * A broker only reads the bucket, whoever owns it, if ringmain.tier.read.only is set or __remote_log_metadata has
 * remote.log.copy.disable=true. The latter is part of the metadata, so it also protects the bucket from a rehearsed
 * restore that is started with another configuration file, or that other nodes join.
 *
 * Core: control shard. Memory: io_mem of that shard. Errors: everything is retried.
 */
#ifndef RINGMAIN_REPLICATION_TIER_BUCKET_BUCKET_H
#define RINGMAIN_REPLICATION_TIER_BUCKET_BUCKET_H

#include "replication/tier/segments/tiering.h"

struct bucket;
struct groups;
struct shares;

/* All six outlive it. It blocks `tiering` until it knows the owner. NULL: out of memory. */
struct bucket *bucket_open(const struct cluster_node *node, struct tiering *tiering, struct groups *groups,
                           struct shares *shares, const _Atomic bool *has_registry,
                           const int64_t *broker_epoch) MUST_CHECK;

enum { BUCKET_LOCATION_SIZE = 32 };
/* The name of the feature with which a broker registers its bucket, prefix and endpoint. */
void bucket_location_format(const struct s3_settings *settings, char name[BUCKET_LOCATION_SIZE]);

struct bucket_leave {
    void (*done)(struct bucket_leave *leave); /* never inside bucket_leave, and not after bucket_stop */
};

/* For the rest, `bucket` may be NULL. */
void bucket_apply(struct bucket *bucket, const struct image *image); /* before tiering_apply; held until the next */
void bucket_stop(struct bucket *bucket);                             /* does not wait for the store */
bool bucket_is_stopped(const struct bucket *bucket);                 /* no call to a shard is running */
void bucket_close(struct bucket *bucket);                            /* when it is stopped or never ran */
const char *bucket_problem(const struct bucket *bucket);             /* why the bucket cannot be used; NULL: it can */
const char *bucket_check_finding(const struct bucket *bucket);       /* of the last periodic check; NULL: none */
/* Saves a last backup, while this broker still coordinates its groups, for at most ringmain.stop.timeout.ms. No backup
 * follows it. False: there is nothing to save, and done() will not run. */
bool bucket_leave(struct bucket *bucket, struct bucket_leave *leave) MUST_CHECK;

#endif
