/* core/partition/shard_data_internal.h -- inside of core/partition: the struct behind shard_data.h. */
#ifndef RINGMAIN_CORE_PARTITION_SHARD_DATA_INTERNAL_H
#define RINGMAIN_CORE_PARTITION_SHARD_DATA_INTERNAL_H

#include "core/log/log_clean.h"
#include "core/dirs/log_dirs.h"
#include "core/meta/image.h"
#include "core/metrics/metrics.h"
#include "core/partition/shard_data.h"
#include "core/partition/throttle.h"

struct group; /* scratch of append.c */

/* Compaction: one partition at a time, the dirtiest first (cleaner.c). */
struct cleaner {
    struct io_timer timer;
    struct partition *partition; /* NULL: none */
    int64_t looked_ns;           /* when it last looked for one, or was done with one */
    double bytes_per_second;     /* that the pauses were measured by */
    bool awaits_flush;           /* of something that may have to be cleaned then */
    int early_looks;             /* for it, one after the other */
    struct log_clean clean;
    struct log_clean_producer *producers;
    size_t producer_capacity;
};

struct shard_data {
    struct io *io;
    struct mem *mem;
    struct shard_data_options options;
    struct map partitions; /* by topic id and index */
    struct list in_order;  /* of partition._in_shard */
    struct list deleting;  /* out of the map; the log still held by somebody */
    struct wait_waker waker;
    struct log_budget budget;
    struct journal *journals[LOG_DIRS_MAX]; /* by data directory; NULL: none */
    int64_t uncounted_bytes[LOG_DIRS_MAX];  /* by data directory: written, and log_dirs does not know */
    struct io_hook journal_hook;
    struct cleaner cleaner;
    struct list unflushed, hasty, flushing; /* partitions with bytes that are not durable (flush.c) */
    int flushing_count;
    struct list *round_next; /* of in_order: whom the checkpoint comes to next (round.c) */
    struct io_timer round_timer;
    int64_t round_pause_ns;
    struct list unlooked; /* partitions whose logs may have holes (missing.c) */
    struct log_holes holes;
    bool looks_for_holes;
    struct list queued; /* partitions with appends of this turn */
    struct io_hook append_hook, apply_hook;
    struct list making; /* partition_task of directories to be made (making.c) */
    int making_count;
    struct io_check check;
    struct group *group;
    const struct image *image; /* applied */
    struct list applies;       /* shard_data_apply, in order; the first one runs */
    struct io_timer retention_timer, checkpoint_timer, producer_timer, tick_timer, deleting_timer, stop_timer,
        flush_timer, missing_timer;
    struct log_dirs_report report;
    struct log_dirs_entry *entries; /* of the report in flight */
    int32_t entry_capacity;
    struct checkpoint_text described; /* at a stop: of each partition with a log a length i32 and its description */
    enum err report_err;            /* of the last one */
    bool reporting;
    bool has_stale_lines; /* the checkpoints may speak of logs that are gone: none is made until they do not */
    bool resigned; /* nothing waits for other replicas any more */
    void (*reported)(struct shard_data *data); /* once, after the report in flight; NULL: nobody waits */
    void (*waiting_report)(struct shard_data *data);
    int32_t jobs;                   /* in flight */
    struct shard_data_apply repair; /* the image once more, when there was no memory for all of its partitions */
    bool short_of_something;
    int64_t spared_ns; /* when descriptors of all logs were given back last */
    /* follow.c: how many are under way; those whose cut the checkpoints must know of, before a report and in one. */
    int32_t follow_count;
    struct list follows_unreported, follows_reported;
    struct follow_room *follow_room; /* scratch that nobody uses now; NULL: none */
    struct io_timer watermark_timer; /* checkpoints are wanted before their interval: watermarks, segments */
    struct map rests;                /* rest.c, by session */
    struct list rests_by_use;
    struct throttle gives, takes; /* of throttled replicas */
    struct throttle moves_pace;   /* of copies in other log directories */
    struct list moves;            /* of partition_move, as they were asked for */
    struct list wishes;           /* wishes.c */
    int32_t wish_count;
    uint64_t removals;            /* from in_order */
    struct shard_data_stop *stop;
};

/* One partition's blocking work on its directory. A topic of thousands of partitions has as many of them at once: the
 * paths are no longer than they are. */
struct partition_task {
    struct io_job job;
    struct list link;
    struct partition *partition;
    struct shard_data_apply *apply;
    bool put_aside; /* what is there is another topic's */
    bool is_newest; /* another log directory, which is away, may have it, too */
    int64_t wall_ms;
    uint64_t random[2];
    char *path;
    char *retired; /* FS_PATH_MAX; NULL when it is made */
    char *newest;  /* the directory that has taken its place, and need not say so any more; NULL: none */
    enum err err;
};

/* life.c: opening, deleting. */
void life_create(struct shard_data *data, struct shard_data_apply *apply, const struct image_topic *topic,
                 int32_t index);
/* Harmless when it is open, offline, or on its way. */
void life_open(struct shard_data *data, struct shard_data_apply *apply, struct partition *partition);
void life_delete(struct shard_data *data, struct shard_data_apply *apply, struct partition *partition);
void life_update(struct shard_data *data, struct partition *partition, const struct image_topic *topic);
/* In no map and no list yet. NULL: no memory. */
struct partition *life_new(struct shard_data *data, const char *topic, size_t length, struct uuid topic_id,
                           int32_t index) MUST_CHECK;
/* Ends it with its log and the log's directory; it is in no map and no list. newest: see partition_task. False: the
 * directory stays. */
bool life_discard(struct shard_data *data, struct shard_data_apply *apply, struct partition *partition,
                  const char *newest);
void life_sweep(struct shard_data *data); /* removes what nobody holds any more */
void life_free(struct shard_data *data, struct partition *partition);
void life_free_task(struct shard_data *data, struct partition_task *task);
bool life_remove_from_map(struct shard_data *data, struct partition *partition);
/* snapshot.c: producer snapshots. */
/* The newest at or below `most` into partition->producers; *offset is where replay begins, 0 without one. */
enum err snapshot_load(struct shard_data *data, struct partition *partition, const char *directory, int64_t most,
                       int64_t *offset) MUST_CHECK;
/* The one of a clean stop, which is at the log's end. ERR_NOT_FOUND: none, or not a good one. */
enum err snapshot_load_clean(struct shard_data *data, struct partition *partition) MUST_CHECK;
/* The producers as bytes, and back: for the description of a partition. */
enum err snapshot_take(struct partition *partition, struct slice bytes) MUST_CHECK;
bool snapshot_path(const char *directory, int64_t offset, char path[FS_PATH_MAX]) MUST_CHECK;
bool snapshot_describe(struct shard_data *data, const struct partition *partition,
                       struct checkpoint_text *text) MUST_CHECK;
enum err snapshot_store(struct shard_data *data, struct partition *partition) MUST_CHECK; /* blocking: the stop */
void snapshot_checkpoint(struct shard_data *data, struct partition *partition);
bool snapshot_can_begin(const struct partition *partition);
/* The next start begins with none below it, and replays what is behind; INT64_MAX: it replays everything. */
int64_t snapshot_oldest(const struct partition *partition);
bool life_may_be_elected(const struct partition *partition); /* its log may become the one that the others follow */
/* making.c: the task's job is done by itself or with others, from making_start on. */
void making_add(struct shard_data *data, struct partition_task *task);
void making_start(struct shard_data *data);
void making_fail(struct shard_data *data, enum err err); /* in its place */
/* journals.c */
void journals_open(struct io_hook *hook);
void journals_forgo(struct shard_data *data); /* at a stop: those that are not there yet */
bool journals_are_busy(const struct shard_data *data);
enum err journals_clear(struct shard_data *data) MUST_CHECK; /* blocking: every log is flushed */
void journals_close(struct shard_data *data);                /* every log is closed */
/* visible.c: the high watermark of a single replica. */
void partition_show(struct partition *partition); /* what may be seen by now */
void partition_show_appended(struct partition *partition, uint64_t bytes, bool has_marker);
void partition_want_shown(struct partition *partition); /* a reader is there, and may soon be at the end */
int64_t partition_counted_end(const struct partition *partition); /* what of the log counts as this replica's */
/* append.c */
void partition_run_later(struct partition *partition);        /* its queue, at the end of the turn */
void partition_answer_confirmed(struct partition *partition); /* who waits for high watermark or device */
void partition_resign(struct partition *partition);           /* it is led elsewhere */
/* deletion.c */
void partition_answer_deletions(struct partition *partition); /* whose offset all replicas begin at by now */
void partition_refuse_deletions(struct partition *partition, int16_t error);
/* roll_call.c */
int64_t roll_call_begin(struct partition *partition); /* its number; it has `replicas` */
void partition_answer_roll_calls(struct partition *partition);
void partition_refuse_roll_calls(struct partition *partition, int16_t error);
/* rest.c */
void rest_stir(struct partition *partition); /* its followers have news, or `replicas` is about to change */
void rest_check(const struct partition *partition);
void rests_tick(struct shard_data *data);
void rests_close(struct shard_data *data);
/* lead.c */
/* After an image, when the log is open, and when what follow.c did is over: becomes what the image says. */
void partition_take_role(struct partition *partition);
void partition_forget_role(struct partition *partition);
void lead_advance(struct partition *partition); /* the high watermark, where the replicas let it */
int16_t lead_check_follower(struct partition *partition, const struct partition_read *read);
void lead_note_fetch(struct partition *partition, struct partition_read *read);
/* A follower outside of the ISR gets nothing now: leader.replication.throttled.rate is used up. */
bool lead_holds_back(struct partition *partition, const struct partition_read *read);
/* follow.c */
size_t follow_room_bytes(void);
bool follow_is_calm(const struct partition *partition);  /* log and producers say the same */
bool follow_restarts(const struct partition *partition); /* its log is to begin elsewhere */
void follow_log_moved(struct partition *partition);      /* its durable end */
void follow_reported(struct shard_data *data, enum err err);
void partition_set_watermark(struct partition *partition, int64_t offset); /* of a follower; may fall */
struct snapshot_trim;
void snapshot_trim(struct partition *partition, int64_t most, struct snapshot_trim *trim);
/* Its producers are what that snapshot says, or none; *offset is where replay begins. */
enum err snapshot_take_trimmed(const struct snapshot_trim *trim, int64_t *offset) MUST_CHECK;
/* shard_data.c */
void shard_data_watermark_moved(struct shard_data *data);
/* round.c: what a checkpoint writes down of each partition, spread over its interval. */
void round_begin(struct shard_data *data, int64_t interval_ms);
void round_log_moved(struct partition *partition); /* or its snapshot was written */
void round_forget(struct partition *partition); /* before it leaves in_order */
/* flush.c: what nobody waits for becomes durable by time, bytes and messages. */
void partition_flush_later(struct partition *partition, uint64_t bytes); /* so many were appended */
void partition_flush_configured(struct partition *partition);            /* when, may have changed */
void partition_flush_forget(struct partition *partition);                /* it is in no list any more */
void partition_flushed(struct partition *partition);                     /* the durable offset has moved */
void partition_flush(struct partition *partition);                       /* log_flush, and how long it takes */
void flush_fire(struct io_timer *timer);
/* missing.c: what a start has found missing in a log. */
void missing_tell(struct partition *partition);
void missing_look(struct shard_data *data); /* for holes, in the next log */
void missing_fire(struct io_timer *timer);
/* move.c */
void move_note_cut(struct partition *partition, int64_t offset); /* its log is cut there; -1: begins anew */
void move_configured(struct partition *partition);               /* the image has another configuration */
void move_resume(struct partition *partition);                   /* it is open: a start has found an unfinished copy */
void move_end(struct partition *partition, struct shard_data_apply *apply); /* it is deleted */
void moves_tick(struct shard_data *data, int64_t now_ms);
void moves_look(struct shard_data *data);                                   /* whose turn it is */
int32_t moves_count(const struct shard_data *data);
int32_t moves_describe(struct shard_data *data, struct log_dirs_entry *entries); /* for the checkpoints */
void moves_described(struct shard_data *data, enum err err);
void moves_stop(struct shard_data *data);
bool moves_are_busy(const struct shard_data *data);
void moves_close(struct shard_data *data);
/* wishes.c */
int wishes_dir(const struct shard_data *data, const struct partition *partition); /* -1: none that can be had */
void wishes_settle(struct shard_data *data, const struct image_topic *topic, int32_t index); /* the image has it */
void wishes_close(struct shard_data *data);
/* cleaner.c */
void cleaner_fire(struct io_timer *timer);
void cleaner_configured(struct shard_data *data); /* no later than the backoff and no slower than set now */
void cleaner_stop(struct shard_data *data);
void cleaner_forget(struct shard_data *data, const struct partition *partition); /* it is deleted */
void life_describe_partition(struct shard_data *data, const struct partition *partition);
/* life.c: the directory of a deleted partition goes when nobody writes into it any more. */
void life_retire(struct partition *partition);
/* shard_data.c */
void shard_data_checkpoint(struct shard_data *data); /* soon */
void shard_data_checkpoint_at_leisure(struct shard_data *data); /* the later, the more partitions it has to name */
void shard_data_checkpoint_later(struct shard_data *data); /* in a moment, with what comes meanwhile */
/* What all partitions have, to the control shard's checkpoints; NULL: nobody waits. */
void shard_data_report(struct shard_data *data, void (*reported)(struct shard_data *data));
void stop_fire(struct io_timer *timer); /* stop.c */
/* shard_data.c: one of an apply's parts is done. */
void shard_data_apply_part_done(struct shard_data *data, struct shard_data_apply *apply);

void shard_data_check(const struct io_check *check); /* check.c */

size_t partition_group_bytes(void);
void partition_log_moved(struct log_listener *listener);
void partition_log_damaged(struct log_listener *listener, const struct log_damage *damage);

#endif
