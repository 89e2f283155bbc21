/* core/dirs/log_dirs_deleted.h -- the directories of deleted topics, until their files are removed.
 *
 *   <topic>-<partition>.<16 hex digits: the time of the deletion><16 hex digits: a key>-delete/
 *
 * The key is random, or it names a topic that can be undeleted. Such a directory has the file ringmain-offsets, with
 * what the checkpoints said of it. The watch removes a directory when the policy no longer keeps it, and the oldest
 * ones earlier if their log directory is about to be full.
 *
 * Invariant: a directory is renamed before it is given up, so whoever can rename it back gets all its files.
 * Core: control shard, unless a function says otherwise. Memory: about 100 bytes for each directory, from that shard.
 * Errors: what cannot be removed is found again at the next start. Rules: Kafka's LogManager.deleteLogs. */
#ifndef RINGMAIN_CORE_DIRS_LOG_DIRS_DELETED_H
#define RINGMAIN_CORE_DIRS_LOG_DIRS_DELETED_H

#include "core/dirs/log_dirs.h"
#include "io/reactor/scatter.h"

struct log_dirs_stamp {
    int64_t deleted_ms;
    uint64_t key;
};

struct log_dirs_policy {
    bool (*keeps)(struct log_dirs_policy *policy, struct log_dirs_stamp stamp);
};
/* Before any shard runs. Without a policy nothing is kept. */
void log_dirs_set_policy(struct log_dirs *dirs, struct log_dirs_policy *policy);
bool log_dirs_have_policy(const struct log_dirs *dirs); /* any shard */

/* From any shard: the watch takes over a -delete directory that nothing uses any more. */
struct log_dirs_handover {
    void (*done)(struct log_dirs_handover *handover); /* on the sending shard */
    int dir;
    const char *path;    /* unchanged until done() */
    bool keeps_topic_id; /* partition.metadata stays until the next start */
    struct io_call _call;
    struct log_dirs *_dirs;
};
void log_dirs_hand_over(struct log_dirs *dirs, struct io *io, struct log_dirs_handover *handover);

/* ---- logs that can be undeleted: blocking, for any thread -------------------------------------------------------- */

struct log_dirs_offsets {
    int64_t start_offset, cleaned_offset;
    int64_t recovery_point, high_watermark; /* -1: unknown */
};

/* The first step of log_dirs_keep. It must not be repeated once the second has begun, which can itself be repeated. */
enum err log_dirs_prepare_keep(struct fs *fs, const char *path, struct log_dirs_stamp stamp,
                               const struct log_dirs_offsets *offsets) MUST_CHECK;
enum err log_dirs_finish_keep(struct fs *fs, const char *path, struct log_dirs_stamp stamp,
                              char kept[FS_PATH_MAX]) MUST_CHECK;
/* Like log_dirs_retire, but the log can be restored. After an error it may still have its name. */
enum err log_dirs_keep(struct fs *fs, const char *path, struct log_dirs_stamp stamp,
                       const struct log_dirs_offsets *offsets, char kept[FS_PATH_MAX]) MUST_CHECK;
/* The log directory in which that has put the partition; -1: none that is online and not stalled. */
int log_dirs_find_kept(const struct log_dirs *dirs, struct fs *fs, struct slice topic, int32_t partition,
                       struct log_dirs_stamp stamp);
/* Renames it back to `path`, durably, and another log with that name to -stray. It may be repeated. */
enum err log_dirs_restore(struct fs *fs, const char *path, struct log_dirs_stamp stamp, const uint64_t random[2],
                          struct log_dirs_offsets *offsets) MUST_CHECK;
/* Before any shard has an image: keeps a log that the start has found, whose topic was deleted meanwhile. */
void log_dirs_keep_found(struct log_dirs *dirs, struct slice topic, int32_t partition, struct uuid topic_id,
                         struct log_dirs_stamp stamp);

/* Before any shard has an image: renames each -delete directory to -stray for which is_needed() is true. */
struct log_dirs_rescue {
    bool (*is_needed)(struct log_dirs_rescue *rescue, struct uuid topic_id, int32_t partition,
                      struct log_dirs_stamp stamp);
};
void log_dirs_rescue_deleted(struct log_dirs *dirs, struct log_dirs_rescue *rescue);

#endif
