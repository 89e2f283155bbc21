/* core/journal/replay.h -- the journals of a log directory between two runs: writing their entries into the segments,
 * and accounting for those that cannot be written. See docs/decisions/journal.md.
 *
 *   journal_replay -> no fault: every file is cleared -> journal_create_file -> journal_open
 *                  -> a fault:  no file is changed -> repair and repeat, or journal_set_aside
 *
 * Invariants:
 *   1. A file is cleared only when the entries of all files of its directory are fsynced in segments or obsolete.
 *   2. A replay may be repeated at any time.
 *   3. Files are known by their number alone. Nothing here depends on which shard wrote one.
 *
 * Core: any one thread, before journals are opened; everything blocks. Memory: from the given mem, freed on return.
 * Errors: those of the file system. What is wrong with the files themselves is a fault, not an error. */
#ifndef RINGMAIN_CORE_JOURNAL_REPLAY_H
#define RINGMAIN_CORE_JOURNAL_REPLAY_H

#include "core/journal/journal.h"

enum { JOURNAL_FILES_MAX = 1025 };

enum journal_fault_kind {
    JOURNAL_FAULT_MISSING,
    JOURNAL_FAULT_HEADER,    /* it cannot be read */
    JOURNAL_FAULT_FOREIGN,   /* in use under another directory.id */
    JOURNAL_FAULT_TRUNCATED, /* shorter than its header says */
    JOURNAL_FAULT_BLOCKS,    /* some that were written completely are missing or corrupt */
    JOURNAL_FAULT_UNPLACED,  /* it has records of a partition that was not found */
};

struct journal_fault {
    enum journal_fault_kind kind;
    const char *path;
    struct uuid id; /* FOREIGN: the directory.id in the file; UNPLACED: the topic id */
    int32_t partition;
};

enum journal_target {
    JOURNAL_TARGET_REMOVED, /* the broker has removed the log that wrote the entries */
    JOURNAL_TARGET_FOUND,
    JOURNAL_TARGET_UNKNOWN,
};

struct journal_replay {
    /* Gives the partition's directory, which may be in another log directory. It precedes the partition's entries. */
    enum journal_target (*find)(struct journal_replay *replay, struct uuid topic_id, int32_t partition,
                                char path[FS_PATH_MAX]);
    /* Whether the log in `directory` has been rewritten since the entry, which is then skipped. May be NULL. */
    enum err (*check)(struct journal_replay *replay, const char *directory, const struct journal_entry *entry,
                      struct slice batches, bool *is_obsolete);
    /* Records below `offset` were durable before the crash, so if some are missing, a power failure is not the cause.
     * From there to replayed_offset the replay writes every byte. May be NULL. */
    void (*flushed)(struct journal_replay *replay, struct uuid topic_id, int32_t partition, int64_t offset,
                    int64_t replayed_offset);
    void (*report)(struct journal_replay *replay, const struct journal_fault *fault); /* may be NULL */
    struct fs *fs;
    struct mem *mem;
    const char *directory;
    struct uuid directory_id;
    int file_count; /* the files with lower numbers must exist */
    bool forget;    /* the directory was shut down cleanly after the journals were written, so nothing is replayed */
    bool shrink;    /* the disk is full, so cleared files keep only their headers */
    /* For the callbacks: the writer of this file has invalidated the entries of every log whose directory is gone. */
    bool is_strict;
    /* Out: */
    int64_t entries, bytes, partitions;
    int64_t obsolete_entries; /* according to check() */
    int64_t corrupt_blocks;   /* that were once written completely */
    bool had_any;             /* a file that was in use */
    uint32_t faults;          /* a bit for each kind that was found */
    bool _is_faulty[JOURNAL_FILES_MAX];
};
enum err journal_replay(struct journal_replay *replay) MUST_CHECK;
/* Accepts the faults of a replay: renames their files to <name>.<wall_ms>-stray and clears the others, durably. */
enum err journal_set_aside(struct journal_replay *replay, int64_t wall_ms) MUST_CHECK;

/* After a replay: file 0, which is the one that journal_open uses, then exists durably and is cleared. */
enum err journal_create_file(struct fs *fs, const char *directory, struct uuid directory_id) MUST_CHECK;
/* After a replay: releases up to 0.4 have a file for each shard. */
enum err journal_remove_other_files(struct fs *fs, const char *directory) MUST_CHECK;

struct journal_summary {
    struct uuid directory_id; /* of a file that is in use, or else of any; zero: none has a valid header */
    bool is_in_use, is_corrupt;
};
enum err journal_summarize(struct fs *fs, const char *directory, struct journal_summary *summary) MUST_CHECK;

#endif
