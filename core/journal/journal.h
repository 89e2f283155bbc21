/* core/journal/journal.h -- one sequential file of a shard in a data directory that makes the newest bytes of all its
 * logs durable with one write a turn. Why and how it may be relied on: docs/decisions/journal.md.
 *
 *   log: append to the segment (page cache) -> journal_add -> ... one direct write ... -> written(): it is durable
 *   journal: space is wanted -> wanted() -> log: flush -> journal_flush_ended: its entries are not needed any more
 *
 *   | page | ... free ... [ oldest block still needed | ... | newest ][ gathering ] ... free ... |   a ring of blocks
 *
 * Invariants:
 *   1. written() comes in the order of the blocks: everything added before is on the device, too.
 *   2. A block is overwritten only when every log with entries in it was flushed since, and a later block on the device
 *      says so.
 *   3. It never makes anybody wait: what cannot be taken now, since all blocks are on their way or the ring is full, is
 *      refused, and its log flushes instead. Whether bytes are worth writing twice is the log's to know.
 *
 * Core:    the shard that opened it. journal_replay and journal_clear block: start, stop, the command line.
 * Memory:  from the shard's mem; bytes added are copied. A source is its log's, until journal_leave.
 * Errors:  a write that fails ends the journal: everybody who waits is told, nothing more is taken. Unless the device
 *          itself has failed, all logs with bytes in it are flushed then, and it is declared empty. A file that cannot
 *          be had (no O_DIRECT, no room) says so once and leaves everything as it is without a journal.
 */
#ifndef RINGMAIN_CORE_JOURNAL_JOURNAL_H
#define RINGMAIN_CORE_JOURNAL_JOURNAL_H

#include "io/base/list.h"
#include "io/reactor/fs.h"
#include "io/reactor/io.h"

struct journal;

struct journal_options {
    const char *directory; /* the data directory; outlives the journal */
    struct uuid directory_id;
    int64_t bytes;     /* of its file, at most: it grows while that spares flushes */
    int64_t age_ns;    /* logs are flushed when their oldest bytes in it are this old */
    int64_t delay_ns;  /* before its file is opened and written: a start has better to do */
    int64_t linger_ns; /* the longest pause between two writes under load (linger.h) */
};

/* ERR_NO_MEMORY or nothing: whether the file can be had is found out by a job. */
enum err journal_open(struct io *io, const struct journal_options *options, struct journal **journal) MUST_CHECK;
void journal_close(struct journal *journal); /* not busy, every source has left */
bool journal_is_ready(const struct journal *journal);
bool journal_is_coming(const struct journal *journal); /* its file is still being made; logs are flushed meanwhile */
void journal_forgo(struct journal *journal); /* for a stop: one whose file is not there yet need not come any more */
/* It has ended for want of something, every log was flushed since, and it is declared empty: no start replays it. */
bool journal_is_void(const struct journal *journal);
bool journal_is_pressed(
    const struct journal *journal); /* the device is behind: who flushes anyway had better stay out */
/* From this size on, an fsync of the log costs less than writing the bytes to the journal as well. */
int64_t journal_bypass_bytes(const struct journal *journal);
bool journal_is_busy(const struct journal *journal); /* something is on its way to the device, or is to be sent */

/* ---- logs -------------------------------------------------------------------------------------------------------- */

struct journal_source {
    /* Up to end_offset it is durable, provided that what lies before was. flushed_offset: the largest one that an entry
     * or mark on the device has named; a replay touches nothing below. err: the journal is over; ERR_IO: the device. */
    void (*written)(struct journal_source *source, int64_t end_offset, int64_t flushed_offset, enum err err);
    /* Begins a flush that ends with journal_flush_ended. False: not now. */
    bool (*wanted)(struct journal_source *source);
    struct uuid topic_id;
    int32_t partition;
    int64_t pending_bytes; /* added, and written() has not come for them */
    /* Private: */
    struct list _link;            /* by the oldest block that holds something of it */
    uint64_t _since, _flushed_to; /* numbers of blocks: that one; the one that was gathered when a flush began */
    int64_t _since_pos, _flushed_to_pos, _since_ns, _flushed_to_ns;
    uint32_t _adds, _flushed_adds;
    uint64_t _mark_number; /* of the block that has a mark of it at _mark */
    int32_t _mark;
    bool _asked, _is_flushing;
};
void journal_source_init(struct journal_source *source, struct uuid topic_id, int32_t partition);

/* Where bytes of a log lie: batches that are in the segment already, one behind the other. */
struct journal_entry {
    int64_t segment_offset, pos;
    int64_t end_offset; /* behind their last record */
    int64_t flushed_offset;
};
/* Copies them into the block of this turn. False: the log has to flush them itself. */
bool journal_add(struct journal *journal, struct journal_source *source, const struct journal_entry *entry,
                 const struct slice *pieces, int count) MUST_CHECK;
/* Somebody waits for what was added: it goes with the end of this turn, or under load after a short pause. Without,
 * within JOURNAL_LAZY_NS. */
enum { JOURNAL_LAZY_NS = 50000000 };
void journal_hurry(struct journal *journal);
/* Nobody waits yet, but somebody may come for it: within JOURNAL_SOON_NS. */
enum { JOURNAL_SOON_NS = 5000000 };
void journal_soon(struct journal *journal);
/* A flush of all of the log's segments begins; it has ended. */
void journal_flush_begins(struct journal *journal, struct journal_source *source);
void journal_flush_ended(struct journal *journal, struct journal_source *source, bool whole);
/* What lies below is flushed: to be known to a replay. written() comes with it. JOURNAL_VOID: the log is not what it
 * was (it is about to be cut), nothing of before is replayed, and how much is flushed is not known. */
#define JOURNAL_VOID INT64_MAX
void journal_mark(struct journal *journal, struct journal_source *source, int64_t flushed_offset);
/* Nothing of it is needed any more: it was flushed, or is gone. Harmless when it was never in. */
void journal_leave(struct journal *journal, struct journal_source *source);

struct journal_stats {
    uint64_t writes, bytes; /* blocks, as they lie in the file */
    uint64_t bypassed;      /* entries refused for lack of space */
    int64_t size_bytes, used_bytes;
};
void journal_read_stats(const struct journal *journal, struct journal_stats *stats);

/* ---- between runs ------------------------------------------------------------------------------------------------ */

/* Every log is flushed: declares it empty, durably. Blocking. */
enum err journal_clear(struct journal *journal, struct fs *fs) MUST_CHECK;

/* What the files of a data directory hold is written into the segments; then everything is flushed and the files are
 * declared empty. */
struct journal_replay {
    /* Where a partition lies, without the name of a file. False: it is not here any more. */
    bool (*find)(struct journal_replay *replay, struct uuid topic_id, int32_t partition, char path[FS_PATH_MAX]);
    /* What lies below `offset` is in the segments since before the crash; whatever is missing, no power cut took it.
     * From there to replayed_offset the replay writes every byte. May be NULL. */
    void (*flushed)(struct journal_replay *replay, struct uuid topic_id, int32_t partition, int64_t offset,
                    int64_t replayed_offset);
    struct fs *fs;
    struct mem *mem;
    const char *directory;
    struct uuid directory_id;
    bool forget; /* others have written here since: nothing is replayed */
    bool remove; /* the files go: the drive is full, and they can be made again */
    /* Out: */
    int64_t entries, bytes, partitions;
    int64_t damaged_blocks; /* that were complete once */
    bool had_any;           /* a file that was not empty */
};
enum err journal_replay(struct journal_replay *replay) MUST_CHECK;

#endif
