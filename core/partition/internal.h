/* core/partition/internal.h -- the calls between the files of core/partition, and those that only core/shard makes. */
#ifndef RINGMAIN_CORE_PARTITION_INTERNAL_H
#define RINGMAIN_CORE_PARTITION_INTERNAL_H

#include "core/log/clean/log_clean.h"
#include "core/meta/image.h"
#include "core/metrics/metrics.h"
#include "core/partition/context.h"

/* context.c */
/* In state CREATING, and in no map or list yet. NULL: no memory. */
struct partition *partition_new(struct partition_context *context, struct slice topic, struct uuid topic_id,
                                int32_t index) MUST_CHECK;
void partition_free(struct partition *partition); /* its log is closed */

/* partition.c */
/* Is this replica in the ISR, the ELR or the last known ELR, so that the controller may elect it? */
bool partition_may_be_elected(const struct partition *partition);
/* Also true if those three are empty. The controller removes a broker from them that registers with other disks, so
 * this replica may then have been their last member. */
bool partition_may_be_needed(const struct partition *partition);

/* append.c */
void partition_free_spare_write(struct partition_context *context);
size_t partition_group_bytes(void);
void partition_run_later(struct partition *partition);        /* writes its queue at the end of this iteration */
void partition_complete_appends(struct partition *partition); /* completes the appends that acks=all now allows */
void partition_resign(struct partition *partition);           /* fails what waits: this broker is no longer leader */
bool partition_writes_earlier_epoch(const struct partition *partition); /* a thread does, as leader */
int64_t partition_appended_end(const struct partition *partition);      /* the log end offset before a running write */
/* Batches from this offset on are in the producer state, but their write may still fail. */
int64_t partition_unwritten_offset(const struct partition *partition);
void partition_expire_producers(struct partition *partition, int64_t now_ms);
void partition_time_out_write(struct partition *partition); /* responds to the clients of a blocked write */
void partition_log_moved(struct log_listener *listener);
void partition_log_corrupt(struct log_listener *listener, const struct log_damage *corruption);

/* producer_order.c */
/* `error` is NONE or OUT_OF_ORDER_SEQUENCE_NUMBER. Returns it, or NOT_ENOUGH_REPLICAS to ask for a retry in order. */
int16_t producer_order_check(struct partition *partition, struct partition_append *append, int16_t error);
/* `entry` has no batch yet. NONE, or NOT_ENOUGH_REPLICAS; an entry that was only prepared is then removed. */
int16_t producer_order_check_first(struct partition *partition, struct partition_append *append,
                                   struct producer_entry *entry) MUST_CHECK;

/* write.c */
/* log_append(), on the event loop. */
enum err partition_write_inline(struct partition *partition, struct log_piece *pieces, int count, int32_t leader_epoch,
                                int *appended) MUST_CHECK;
/* before[i] is the entry of batch i's producer as it was before that batch; id BATCH_NO_PRODUCER_ID: it has none. */
void partition_undo_producers(struct partition *partition, const struct producer_entry *before, int count,
                              int appended);
/* Accounts for the first `appended` pieces, which are in the log, and returns their bytes. */
uint64_t partition_written(struct partition *partition, const struct log_piece *pieces, int appended, enum err err);

/* high_watermark.c */
/* The only way in which the high watermark rises; `offset` is above it. Wakes the fetches that wait. */
void partition_advance_high_watermark(struct partition *partition, int64_t offset);
void partition_update_high_watermark(struct partition *partition);
void partition_appended(struct partition *partition, uint64_t bytes); /* by a leader */
void partition_flush_for_reader(struct partition *partition);
/* How much of its own log this replica counts: all of it, or only what is durable. */
int64_t partition_counted_end(const struct partition *partition);

/* flush.c */
void partition_flush_later(struct partition *partition, uint64_t bytes); /* after an append of so many bytes */
void partition_flush_configured(struct partition *partition);            /* flush.ms or flush.messages changed */
void partition_flush_forget(struct partition *partition);
void partition_flushed(struct partition *partition); /* the durable offset has advanced */
void partition_flush(struct partition *partition);   /* now, because a request waits for it */
/* Whether records count only once they are durable: at durability `flushed`, and at `os` while a batch or marker of a
 * transaction is not. The coordinator completes a transaction durably, so no partition may lose its part of it. */
bool partition_needs_flush(const struct partition *partition);
void partition_require_flush(struct partition *partition, int64_t end_offset); /* of a transactional batch */
void flush_fire(struct io_timer *timer);

/* delete_records.c */
void partition_complete_deletions(struct partition *partition); /* those whose offset every replica starts at by now */
void partition_fail_deletions(struct partition *partition, int16_t error);

/* leadership_check.c */
int64_t leadership_check_begin(struct partition *partition); /* returns its number; needs `replicas` */
void partition_complete_leadership_checks(struct partition *partition);
void partition_fail_leadership_checks(struct partition *partition, int16_t error);

/* read_watch.c: the followers' watches */
void partition_followers_add(struct partition *partition, uint64_t bytes); /* so many were appended */
void partition_followers_publish(struct partition *partition);             /* the high watermark has advanced */
void partition_follower_moved(struct partition *partition, int32_t replica_id, int64_t offset); /* it fetches there */

/* lead.c */
/* Becomes leader or follower, as the image says: after a new image, when the log is open, and after a truncation. */
void partition_take_role(struct partition *partition);
void partition_forget_role(struct partition *partition);
void lead_advance(struct partition *partition); /* the high watermark, as far as the replicas allow */
int16_t lead_check_follower(struct partition *partition, const struct partition_read *read);
void lead_note_fetch(struct partition *partition, struct partition_read *read);
void lead_note_position(struct partition *partition, const struct partition_read *read); /* only its offsets */
/* A follower outside the ISR gets nothing now, because leader.replication.throttled.rate is used up. */
bool lead_is_throttled(struct partition *partition, const struct partition_read *read);

/* follow.c */
size_t follow_scratch_bytes(void);
void follow_check(const struct partition *partition);
int64_t follow_appended_end(const struct partition *partition); /* before the batches being appended */
bool follow_restarts(const struct partition *partition); /* the log is being emptied, to start at another offset */
void follow_log_moved(struct partition *partition);      /* the durable offset has advanced */
void follow_revalidate(struct partition *partition);     /* the leader epoch or the state may have changed */
bool follow_resume_append(struct partition *partition);  /* false: no append of a follower waits for a thread */
void follow_checkpoint_done(struct partition_context *context, enum err err); /* the checkpoint files were written */

/* watermarks.c */
void follow_update_lag(struct partition_follow *follow);
/* Adopts the leader's log start offset and this high watermark, up to this log's end offset. */
void follow_update_watermarks(struct partition_follow *follow, int64_t high_watermark);
void follow_without_space(struct partition_follow *follow);                /* the disk is too full for its records */
void partition_set_watermark(struct partition *partition, int64_t offset); /* of a follower; may go down */

/* refetch.c */
/* True: refetch_is_needed might call stat in a stalled log directory. */
bool refetch_must_wait(const struct partition *partition, const struct partition_follow *follow);
/* Before a fetch response is appended. True: the log must restart at the leader's log start offset instead. */
bool refetch_is_needed(struct partition *partition, const struct partition_follow *follow);

/* producer_snapshot.c */
struct listing;
/* Loads the newest snapshot at or below `most`. *offset is where the replay begins, 0 without a snapshot. */
enum err snapshot_load(struct partition *partition, struct listing *listing, int64_t most, int64_t *offset) MUST_CHECK;
/* Loads the snapshot of a clean shutdown, which is at the log end offset. ERR_NOT_FOUND: missing or corrupt. */
enum err snapshot_load_clean(struct partition *partition, struct listing *listing) MUST_CHECK;
/* The producer state from and to the manifest of a clean shutdown. */
enum err snapshot_take(struct partition *partition, struct slice bytes) MUST_CHECK;
bool snapshot_describe(const struct partition *partition, struct buffer *text) MUST_CHECK;
bool snapshot_path(const char *directory, int64_t offset, char path[FS_PATH_MAX]) MUST_CHECK;
enum err snapshot_store(struct partition *partition) MUST_CHECK; /* blocks; for the shutdown */
/* Writes one in a job, now or when the leader's running write ends. Does nothing unless snapshot_can_begin(). */
void snapshot_checkpoint(struct partition *partition);
bool snapshot_can_begin(const struct partition *partition);
/* The next start loads no snapshot below this offset. INT64_MAX: it replays the whole log. */
int64_t snapshot_oldest(const struct partition *partition);
struct snapshot_trim;
void snapshot_trim(struct partition *partition, int64_t most, struct snapshot_trim *trim);
/* Loads the newest snapshot that the trim has left, if any. *offset is where the replay begins. */
enum err snapshot_take_trimmed(const struct snapshot_trim *trim, int64_t *offset) MUST_CHECK;

#endif
