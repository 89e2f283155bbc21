/* core/journal/internal.h -- inside of core/journal: the struct behind journal.h. journal.c opens and closes, write.c
 * gathers and sends blocks, space.c knows which of them are needed and has logs flushed, format.c has the bytes,
 * replay.c reads them after a crash. */
#ifndef RINGMAIN_CORE_JOURNAL_INTERNAL_H
#define RINGMAIN_CORE_JOURNAL_INTERNAL_H

#include "core/journal/format.h"
#include "core/journal/linger.h"

enum {
    JOURNAL_WRITES = 8,      /* blocks in memory; one of them is gathered */
    JOURNAL_MARKS = 1024,    /* logs in one block */
    JOURNAL_BLOCKS_MIN = 16, /* that the ring has room for, whatever its size */
};

struct journal_mark {
    struct journal_source *source; /* NULL: it has left */
    int64_t end_offset, flushed_offset;
    size_t bytes;
};

enum journal_write_state { WRITE_FREE, WRITE_GATHERS, WRITE_GOES, WRITE_ENDED };
struct journal_write {
    struct io_op op;
    struct journal *journal;
    enum journal_write_state state;
    uint8_t *data;
    size_t length; /* with the block's head */
    uint32_t crc;  /* of what follows the head */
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

enum journal_state { JOURNAL_WAITS, JOURNAL_OPENS, JOURNAL_READY, JOURNAL_NONE, JOURNAL_OVER };

struct journal {
    struct io *io;
    struct mem *mem;
    struct journal_options options;
    char path[FS_PATH_MAX];
    enum journal_state state;
    struct journal_life life;
    io_file file;
    int64_t capacity;     /* where the ring ends in the file */
    int64_t ready_bytes;  /* of the file have blocks: the ring ends there when it comes around */
    int64_t larger_bytes; /* to be, while it grows */
    bool grows;
    int64_t grown_ns;
    bool voids, is_void; /* after its end: it is being declared empty, or was */
    size_t block_bytes;

    struct journal_write writes[JOURNAL_WRITES]; /* number % JOURNAL_WRITES is a block's place */
    struct journal_write *gathers;               /* NULL: none has begun */
    uint64_t next_number, first_going;           /* [first_going, next_number) are on their way, or gathered */
    int going;                                   /* writes that the device has not answered */
    int64_t next_pos;
    struct journal_place tail; /* the oldest block that the device says is needed */
    int64_t overflow_ns;       /* when an entry was last refused */
    bool hurries;
    struct journal_linger linger;
    struct io_hook hook;
    struct io_timer begin, lazy, tend;

    struct list sources; /* by their oldest block */
    int source_count;
    int asked;            /* of them are flushing because this journal wants them to */
    uint64_t paced_bytes; /* stats.bytes when the last flush of the even pace was due */
    struct journal_stats stats;

    struct io_job job; /* opening, growing */
    enum err err;
};

/* journal.c */
void journal_grow(struct journal *journal);               /* harmless when it cannot, or does */
int64_t journal_aim_bytes(const struct journal *journal); /* its size, or what it is about to double to */
void journal_void(struct journal *journal);               /* nothing in it is needed any more */
/* write.c */
void journal_send_due(struct io_hook *hook);
void journal_send_lazy(struct io_timer *timer);
/* The block that is gathered, one begun when there is none. NULL: no space, or all are on their way. */
struct journal_write *journal_gather(struct journal *journal);
void journal_end(struct journal *journal, enum err err); /* for good: everybody is told */

/* space.c */
void journal_tend(struct io_timer *timer);
void journal_tend_soon(struct journal *journal);
int64_t journal_used_bytes(const struct journal *journal);      /* from the oldest block that a log still needs */
bool journal_fits(const struct journal *journal, int64_t *pos); /* the next block, and where */
/* It would if the device knew what is not needed any more: by a block of one page, there. */
bool journal_would_fit(const struct journal *journal, int64_t *pos);
struct journal_place journal_needed(const struct journal *journal, struct journal_place newest);
void journal_source_in(struct journal *journal, struct journal_source *source, const struct journal_write *write);

#endif
