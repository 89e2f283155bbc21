#include "io/real/loop/page_cache.h"

#include "io/base/duration.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
    CACHESTAT_CALL = 451, /* on x86-64 and arm64; the headers of Linux 6.1 lack it */
    PAGE_BYTES_MIN = 4096,
    READAHEAD_BYTES = 4 << 20, /* reading a cached page may start a read so far ahead */
    SCATTERED_PAGES = 16,      /* memory reclaim takes single pages, and so few missing ones are no backlog */
    REGION_BYTES = 16 << 20,
    REGION_SLOTS = 4093,
    MISS_LIFETIME_MS = 2000,
    SHORT_BYTES = 128 << 10,
    SPAN_BYTES = LOOP_SENDFILE_MAX - SHORT_BYTES,
    SPAN_SLOTS = 32,
    SPAN_RANGES = 3, /* the short range with this number has the rest of its span checked */
    SPAN_LIFETIME_MS = 10,
};

enum presence { PAGES_PRESENT, PAGES_MISSING, PAGES_UNKNOWN };

/* What one event loop knows about SPAN_BYTES of a file. */
struct span {
    io_file file;
    int range_count;
    int64_t index, until_ns;
    int64_t missed_ns;  /* page_cache_missed_until_ns at its creation */
    int64_t cached_pos; /* short ranges that begin here or later are cached */
    int64_t read_ns;    /* the iteration of the last successful read */
    bool has_new_pages; /* a hot range was found to be cached */
};

static _Atomic(int64_t) missed_until_ns[REGION_SLOTS];
static _Atomic(int64_t) scattered_until_ns[REGION_SLOTS]; /* likewise for each LOOP_SENDFILE_MAX bytes */
static _Atomic(bool) lacks_cachestat;

static _Atomic(int64_t) *page_cache_slot(io_file file, int64_t pos)
{
    return &missed_until_ns[((uint64_t)file * 67 + (uint64_t)pos / REGION_BYTES) % REGION_SLOTS];
}

static _Atomic(int64_t) *page_cache_scattered_slot(io_file file, int64_t pos)
{
    return &scattered_until_ns[((uint64_t)file * 1031 + (uint64_t)pos / LOOP_SENDFILE_MAX) % REGION_SLOTS];
}

static void page_cache_note_miss(const struct io *io, io_file file, int64_t pos)
{
    int64_t until_ns = io_now_ns(io) + MISS_LIFETIME_MS * NS_PER_MS;
    atomic_store_explicit(page_cache_slot(file, pos), until_ns, memory_order_relaxed);
    atomic_store_explicit(page_cache_slot(file, pos + READAHEAD_BYTES), until_ns, memory_order_relaxed);
}

static int64_t page_cache_missed_until_ns(io_file file, int64_t pos)
{
    int64_t region_ns = atomic_load_explicit(page_cache_slot(file, pos), memory_order_relaxed);
    int64_t scattered_ns = atomic_load_explicit(page_cache_scattered_slot(file, pos), memory_order_relaxed);
    return MAX(region_ns, scattered_ns);
}

static bool page_cache_has_missed(const struct io *io, io_file file, int64_t pos)
{
    return io_now_ns(io) < page_cache_missed_until_ns(file, pos);
}

static size_t page_cache_page_count(int64_t pos, size_t length)
{
    size_t page_bytes = (size_t)getpagesize();
    return ((size_t)pos % page_bytes + length + page_bytes - 1) / page_bytes;
}

/* The part of `length` that lies before the end of the file. */
static size_t page_cache_clamp(io_file file, int64_t pos, size_t length)
{
    int64_t size = lseek(file, 0, SEEK_END); /* after an fstat, the next write would have to update the inode */
    return size <= pos ? 0 : MIN(length, (size_t)(size - pos));
}

static enum presence page_cache_cachestat(io_file file, int64_t pos, size_t length, uint64_t ignored_count)
{
    const uint64_t range[2] = {(uint64_t)pos, length};
    struct {
        uint64_t cached, dirty, in_writeback, evicted, recently_evicted;
    } pages = {0};
    if (length == 0 || atomic_load_explicit(&lacks_cachestat, memory_order_relaxed))
        return PAGES_UNKNOWN;
    if (syscall(CACHESTAT_CALL, file, range, &pages, 0) == 0)
        return pages.cached + ignored_count >= page_cache_page_count(pos, length) ? PAGES_PRESENT : PAGES_MISSING;
    if (errno == ENOSYS || errno == EPERM)
        atomic_store_explicit(&lacks_cachestat, true, memory_order_relaxed);
    return PAGES_UNKNOWN;
}

static enum presence page_cache_mincore(io_file file, int64_t pos, size_t length)
{
    unsigned char pages[(LOOP_SENDFILE_MAX + READAHEAD_BYTES) / PAGE_BYTES_MIN + 1];
    size_t count = page_cache_page_count(pos, length), bytes = count * (size_t)getpagesize();
    ASSERT(count <= sizeof pages);
    void *mapping = mmap(NULL, bytes, PROT_READ, MAP_SHARED, file, pos - pos % getpagesize());
    if (mapping == MAP_FAILED)
        return PAGES_UNKNOWN;
    enum presence presence = mincore(mapping, bytes, pages) == 0 ? PAGES_PRESENT : PAGES_UNKNOWN;
    munmap(mapping, bytes);
    for (size_t i = 0; i < count && presence == PAGES_PRESENT; i++)
        if ((pages[i] & 1) == 0)
            presence = PAGES_MISSING;
    return presence;
}

static enum presence page_cache_probe(struct loop *loop, io_file file, int64_t pos)
{
    uint8_t byte;
    size_t got = 0;
    return loop_read_now(&loop->io, file, &byte, 1, pos, &got) == ERR_OK ? PAGES_PRESENT : PAGES_MISSING;
}

static enum presence page_cache_check_quickly(struct loop *loop, io_file file, int64_t pos, size_t length)
{
    enum presence presence = page_cache_cachestat(file, pos, length, 0);
    return presence == PAGES_UNKNOWN ? page_cache_probe(loop, file, pos) : presence;
}

/* It includes what follows the range, so that the readahead for a backlog is left to the thread that reads it. */
static enum presence page_cache_check_exactly(io_file file, int64_t pos, size_t length)
{
    size_t with_readahead = page_cache_clamp(file, pos, length + READAHEAD_BYTES);
    enum presence presence = page_cache_cachestat(file, pos, with_readahead, SCATTERED_PAGES);
    if (presence == PAGES_MISSING)
        return PAGES_MISSING;
    return page_cache_mincore(file, pos, presence == PAGES_PRESENT ? MIN(length, with_readahead) : with_readahead);
}

static enum presence page_cache_check(struct loop *loop, io_file file, int64_t pos, size_t length)
{
    enum presence presence = page_cache_has_missed(&loop->io, file, pos)
                                 ? page_cache_check_exactly(file, pos, length)
                                 : page_cache_check_quickly(loop, file, pos, length);
    return presence == PAGES_PRESENT ? page_cache_probe(loop, file, pos + (int64_t)length - 1) : presence;
}

/* Reading a few scattered pages affects only the ranges that overlap this one, so the others keep the quick check. */
static void page_cache_note_missing_range(const struct io *io, io_file file, int64_t pos, size_t length)
{
    int64_t now_ns = io_now_ns(io), until_ns = now_ns + MISS_LIFETIME_MS * NS_PER_MS;
    if (now_ns < atomic_load_explicit(page_cache_slot(file, pos), memory_order_relaxed) ||
        page_cache_cachestat(file, pos, length + READAHEAD_BYTES, SCATTERED_PAGES) != PAGES_PRESENT) {
        page_cache_note_miss(io, file, pos);
        return;
    }
    for (int64_t at = pos - LOOP_SENDFILE_MAX; at <= pos + LOOP_SENDFILE_MAX; at += LOOP_SENDFILE_MAX)
        atomic_store_explicit(page_cache_scattered_slot(file, MAX(at, 0)), until_ns, memory_order_relaxed);
}

/* ---- short ranges that follow each other ------------------------------------------------------------------------- */

/* A span is forgotten when it is old, and after any shard has missed the cache near it. */
static struct span *page_cache_span(const struct io *io, io_file file, int64_t pos)
{
    static _Thread_local struct span spans[SPAN_SLOTS];
    int64_t index = pos / SPAN_BYTES, now_ns = io_now_ns(io);
    int64_t missed_ns = page_cache_missed_until_ns(file, pos);
    struct span *span = &spans[((uint64_t)file * 7 + (uint64_t)index) % SPAN_SLOTS];
    if (span->file != file || span->index != index || span->missed_ns != missed_ns || now_ns >= span->until_ns)
        *span = (struct span){.file = file,
                              .index = index,
                              .missed_ns = missed_ns,
                              .until_ns = now_ns + SPAN_LIFETIME_MS * NS_PER_MS,
                              .cached_pos = INT64_MAX};
    return span;
}

/* XFS's inode lock still needs a read in this iteration. Usually that was the one of the first batch's header. */
static enum presence page_cache_check_short(struct loop *loop, io_file file, int64_t pos, size_t length)
{
    struct span *span = page_cache_span(&loop->io, file, pos);
    size_t rest = (size_t)(SPAN_BYTES - pos % SPAN_BYTES) + SHORT_BYTES;
    if (++span->range_count == SPAN_RANGES && !atomic_load_explicit(&lacks_cachestat, memory_order_relaxed) &&
        page_cache_check(loop, file, pos, rest) == PAGES_PRESENT)
        span->cached_pos = pos;
    if (pos < span->cached_pos)
        return page_cache_check(loop, file, pos, length);
    if (span->read_ns == io_now_ns(&loop->io))
        return PAGES_PRESENT;
    return page_cache_probe(loop, file, pos + (int64_t)length - 1);
}

/* When memory is short, even new pages are evicted. mincore confirms that, because cachestat sees none on overlayfs. */
static bool page_cache_has_hot_range(const struct io *io, io_file file, int64_t pos, size_t length)
{
    struct span *span = page_cache_span(io, file, pos);
    bool is_doubtful = page_cache_has_missed(io, file, pos) ||
                       (!span->has_new_pages && page_cache_cachestat(file, pos, length, 0) == PAGES_MISSING);
    span->has_new_pages = !is_doubtful || page_cache_mincore(file, pos, length) != PAGES_MISSING;
    if (!span->has_new_pages)
        page_cache_note_miss(io, file, pos);
    return span->has_new_pages;
}

/* ---- the interface ----------------------------------------------------------------------------------------------- */

bool page_cache_can_splice(struct loop *loop, const struct io_piece *piece, int64_t pos, size_t length)
{
    ASSERT(length > 0 && length <= LOOP_SENDFILE_MAX);
    io_file file = piece->file;
    if (piece->hot)
        return page_cache_has_hot_range(&loop->io, file, pos, length);
    if (!loop_uses(loop, FEATURE_NOWAIT_READ))
        return false;
    enum presence presence = length <= SHORT_BYTES ? page_cache_check_short(loop, file, pos, length)
                                                   : page_cache_check(loop, file, pos, length);
    if (presence == PAGES_MISSING)
        page_cache_note_missing_range(&loop->io, file, pos, length);
    return presence == PAGES_PRESENT;
}

enum err page_cache_read(struct io *io, io_file file, void *buffer, size_t length, int64_t pos, size_t *got)
{
    bool is_missing = page_cache_has_missed(io, file, pos) &&
                      page_cache_cachestat(file, pos, page_cache_clamp(file, pos, length), 0) == PAGES_MISSING;
    errno = 0;
    enum err err = is_missing ? ERR_AGAIN : loop_read_now(io, file, buffer, length, pos, got);
    if (is_missing || errno == EAGAIN) /* and not a file system without RWF_NOWAIT */
        page_cache_note_miss(io, file, pos);
    else if (err == ERR_OK)
        page_cache_span(io, file, pos)->read_ns = io_now_ns(io);
    return err;
}
