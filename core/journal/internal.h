/* core/journal/internal.h -- inside of core/journal: the struct behind journal.h. journal.c opens and closes the file,
 * write.c fills and submits blocks, space.c frees them by having logs flushed, format.c encodes them, and replay.c
 * reads them after a crash. */
#ifndef RINGMAIN_CORE_JOURNAL_INTERNAL_H
#define RINGMAIN_CORE_JOURNAL_INTERNAL_H

#include "core/journal/format.h"
#include "core/journal/linger.h"

enum {
    JOURNAL_WRITES = 8,      /* blocks in memory, including the one being filled */
    JOURNAL_MARKS = 1024,    /* logs in one block */
    JOURNAL_BLOCKS_MIN = 16, /* that fit into the smallest ring */
};

struct journal_mark {
    struct journal_source *source; /* NULL: it has left */
    int64_t end_offset, flushed_offset;
    size_t bytes;
};

enum journal_write_state { WRITE_FREE, WRITE_FILLING, WRITE_IN_FLIGHT, WRITE_COMPLETE };
struct journal_write {
    struct io_op op;
    struct journal *journal;
    enum journal_write_state state;
    uint8_t *data;
    size_t length; /* including the block header */
    uint32_t crc;  /* of the entries */
    int64_t sent_ns;
    uint64_t number, needed;
    int64_t pos, needed_pos;
    struct journal_mark *marks;
    int mark_count;
};

struct journal_place {
    uint64_t number;
    int64_t pos;
};

enum journal_state { JOURNAL_DELAYED, JOURNAL_OPENING, JOURNAL_READY, JOURNAL_NONE, JOURNAL_DISABLED };

struct journal {
    struct io *io;
    struct mem *mem;
    struct journal_options options;
    char path[FS_PATH_MAX];
    enum journal_state state;
    struct journal_incarnation incarnation;
    io_file file;
    int64_t capacity;     /* where the ring ends in the file */
    int64_t ready_bytes;  /* the prepared size of the file, which becomes the capacity when that is safe */
    int64_t larger_bytes; /* the target size while it grows */
    bool is_growing;
    int64_t grown_ns;
    bool is_clearing, is_cleared; /* its header is being reset to empty, or has been */
    size_t block_bytes;

    struct journal_write writes[JOURNAL_WRITES]; /* indexed by block number % JOURNAL_WRITES */
    struct journal_write *filling;               /* the block that takes new entries; NULL: none */
    uint64_t next_number, first_pending;         /* blocks in [first_pending, next_number) are not acknowledged yet */
    int in_flight;                               /* submitted writes that have not completed */
    int64_t next_pos;
    struct journal_place tail; /* the oldest needed block, as recorded on disk */
    int64_t overflow_ns;       /* when an entry was last refused */
    bool is_commit_due;
    struct journal_linger linger;
    struct io_check check;
    struct io_hook hook;
    struct io_timer begin, lazy, reclaim;

    struct list sources; /* by their oldest block */
    int source_count;
    int flush_requests;   /* sources that are flushing at the journal's request */
    uint64_t paced_bytes; /* stats.bytes when the last paced flush was due */
    struct journal_stats stats;

    struct io_job job; /* opening, growing */
    enum err err;
};

/* journal.c */
void journal_grow(struct journal *journal);                  /* does nothing if it cannot grow or is growing */
int64_t journal_target_bytes(const struct journal *journal); /* its size, or what it is about to double to */
void journal_clear_by_job(struct journal *journal);          /* declares it empty once no log needs it */
/* write.c */
void journal_send_due(struct io_hook *hook);
void journal_send_lazy(struct io_timer *timer);
/* The block that is being filled, or else a new one. NULL: the ring is full, or all blocks are in flight. */
struct journal_write *journal_current_block(struct journal *journal);
void journal_disable(struct journal *journal, enum err err); /* is permanent; notifies all sources that wait */

/* space.c */
void journal_reclaim(struct io_timer *timer);
void journal_reclaim_soon(struct journal *journal);
int64_t journal_used_bytes(const struct journal *journal);      /* from the oldest block that a log still needs */
bool journal_fits(const struct journal *journal, int64_t *pos); /* whether the next block fits, and where */
/* Whether it would fit after an empty block at *pos has recorded on disk which blocks are free. */
bool journal_would_fit(const struct journal *journal, int64_t *pos);
struct journal_place journal_needed(const struct journal *journal, struct journal_place newest);
void journal_source_in(struct journal *journal, struct journal_source *source, const struct journal_write *write);

#endif
