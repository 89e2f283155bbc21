#include "io/real/drive/drive_io.h"

#include "io/base/check.h"
#include "io/real/drive/drive_queue.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
    READAHEAD_FACTOR = 4,
    READAHEAD_GUESSED_BYTES = 192 << 10, /* more, for each partition of a consumer, could exceed the page cache */
    READAHEAD_MAX_BYTES = 2 << 20,
    READAHEAD_CALL_BYTES = 128 << 10, /* the kernel may ignore what a call requests beyond read_ahead_kb */
    CHECKED_PAGES = 256,
};

struct drive_calls {
    int (*start)(int file, int64_t pos, int64_t length);
    int (*await)(int file, int64_t pos, int64_t length);
};

/* Moves the range between the page cache and the drive. Each piece starts before the last one has ended, if the queue
 * has room for both. */
static int drive_io_transfer(struct drive_queue *queue, const struct drive_calls *calls, int file, int64_t pos,
                             int64_t end_pos)
{
    struct drive_request last = {0};
    int result = 0;
    while (last.bytes > 0 || (pos < end_pos && result == 0)) {
        struct drive_request next = {.bytes = result == 0 ? end_pos - pos : 0};
        if (last.bytes == 0)
            next = drive_queue_enter(queue, next.bytes);
        else if (next.bytes > 0 && !drive_queue_try_enter(queue, &next))
            next.bytes = 0;
        if (next.bytes > 0)
            result = calls->start(file, pos, next.bytes);
        if (last.bytes > 0) {
            result = result == 0 ? calls->await(file, pos - last.bytes, last.bytes) : result;
            drive_queue_leave(queue, &last);
        }
        pos += next.bytes;
        last = next;
    }
    return result;
}

static ssize_t drive_io_pread(int file, void *buffer, size_t length, int64_t pos)
{
    ssize_t result = TEMP_FAILURE_RETRY(pread(file, buffer, length, pos));
    return result < 0 ? -errno : result;
}

/* How many bytes from pos on are known to be in the page cache. RWF_NOWAIT would start to read the others. */
static size_t drive_io_cached_bytes(int file, size_t length, int64_t pos)
{
    unsigned char states[CHECKED_PAGES];
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE), before = (size_t)pos % page_bytes, cached = 0;
    size_t mapped = MIN(before + length, CHECKED_PAGES * page_bytes);
    void *map = mmap(NULL, mapped, PROT_NONE, MAP_SHARED, file, pos - (int64_t)before);
    if (map == MAP_FAILED)
        return 0;
    if (mincore(map, mapped, states) == 0)
        while (cached < mapped && (states[cached / page_bytes] & 1) != 0)
            cached += page_bytes;
    munmap(map, mapped);
    return cached == 0 ? 0 : MIN(cached, mapped) - before;
}

static int drive_io_start_read(int file, int64_t pos, int64_t length)
{
    for (int64_t done = 0; done < length; done += READAHEAD_CALL_BYTES)
        (void)posix_fadvise(file, pos + done, MIN(length - done, READAHEAD_CALL_BYTES), POSIX_FADV_WILLNEED);
    return 0;
}

/* On XFS, a read holds the inode lock while it waits, and an append would block its event loop. A page fault does not
 * take that lock. MADV_POPULATE_READ needs Linux 5.14, and returns an error where an access would raise SIGBUS. */
static bool drive_io_fault_in(int file, int64_t pos, int64_t length)
{
    int64_t before = pos % sysconf(_SC_PAGESIZE);
    size_t mapped = (size_t)(before + length);
    void *map = mmap(NULL, mapped, PROT_READ, MAP_SHARED, file, pos - before);
    if (map == MAP_FAILED)
        return false;
    bool is_read = madvise(map, mapped, MADV_RANDOM) == 0 && madvise(map, mapped, MADV_POPULATE_READ) == 0;
    munmap(map, mapped);
    return is_read;
}

static int drive_io_await_read(int file, int64_t pos, int64_t length)
{
    uint8_t last;
    if (drive_io_fault_in(file, pos + length - 1, 1))
        return 0;
    return (int)MIN(drive_io_pread(file, &last, 1, pos + length - 1), 0);
}

static ssize_t drive_io_read_direct(struct drive_queue *queue, int file, void *buffer, size_t length, int64_t pos)
{
    struct drive_request request = drive_queue_enter(queue, (int64_t)length);
    ssize_t result = drive_io_pread(file, buffer, (size_t)request.bytes, pos);
    drive_queue_leave(queue, &request);
    return result;
}

static ssize_t drive_io_read_piece(int file, void *buffer, size_t length, int64_t pos, int64_t readahead_bytes)
{
    struct drive_queue *queue = drive_queue_of(file);
    if (drive_queue_is_idle(queue)) {
        drive_io_resume_readahead(file);
        return drive_io_pread(file, buffer, length, pos);
    }
    if ((fcntl(file, F_GETFL) & O_DIRECT) != 0)
        return drive_io_read_direct(queue, file, buffer, length, pos);
    size_t cached = drive_io_cached_bytes(file, length, pos);
    if (cached > 0)
        return drive_io_pread(file, buffer, cached, pos);
    static const struct drive_calls calls = {drive_io_start_read, drive_io_await_read};
    (void)posix_fadvise(file, 0, 0, POSIX_FADV_RANDOM); /* the kernel's readahead would bypass the queue */
    int ignored = drive_io_transfer(queue, &calls, file, pos, pos + readahead_bytes);
    MAYBE(ignored == 0); /* the read reports an error in its own range */
    return drive_io_pread(file, buffer, length, pos);
}

static ssize_t drive_io_read_all(int file, void *buffer, size_t length, int64_t pos, size_t wanted_bytes)
{
    int64_t size = lseek(file, 0, SEEK_END);
    if (size < 0)
        return -errno;
    int64_t end_pos = pos + (int64_t)MAX(MIN(wanted_bytes, READAHEAD_MAX_BYTES), length);
    size_t done = 0;
    while (done < length && pos < size) {
        ssize_t result =
            drive_io_read_piece(file, (uint8_t *)buffer + done, length - done, pos, MIN(end_pos, size) - pos);
        if (result <= 0)
            return result < 0 ? result : (ssize_t)done;
        done += (size_t)result;
        pos += result;
    }
    return (ssize_t)done;
}

ssize_t drive_io_read(int file, void *buffer, size_t length, int64_t pos)
{
    return drive_io_read_all(file, buffer, length, pos, READAHEAD_FACTOR * length);
}

ssize_t drive_io_read_part(int file, void *buffer, size_t length, int64_t pos, size_t needed_bytes)
{
    size_t wanted_bytes = needed_bytes + READAHEAD_GUESSED_BYTES;
    if (drive_queue_is_idle(drive_queue_of(file))) /* the rest arrives while this part is sent */
        (void)drive_io_start_read(file, pos, (int64_t)MIN(wanted_bytes, READAHEAD_MAX_BYTES));
    return drive_io_read_all(file, buffer, length, pos, wanted_bytes);
}

void drive_io_resume_readahead(int file)
{
    (void)posix_fadvise(file, 0, 0, POSIX_FADV_NORMAL);
}

/* In a sandbox without the call, the fsync writes the pages. */
static int drive_io_sync_range(int file, int64_t pos, int64_t length, unsigned flags)
{
    if (TEMP_FAILURE_RETRY(sync_file_range(file, pos, length, flags)) == 0)
        return 0;
    if (errno != ENOSYS && errno != EPERM && errno != EINVAL)
        return -errno;
    return sync_file_range(file, 0, 0, 0) == 0 ? -EIO : 0; /* a failed write can have those codes too */
}

int drive_io_start_writeback(int file, int64_t pos, int64_t length)
{
    return drive_io_sync_range(file, pos, length, SYNC_FILE_RANGE_WRITE);
}

static int drive_io_await_writeback(int file, int64_t pos, int64_t length)
{
    return drive_io_sync_range(file, pos, length, SYNC_FILE_RANGE_WAIT_BEFORE);
}

int drive_io_writeback(int file, int64_t pos, int64_t length)
{
    static const struct drive_calls calls = {drive_io_start_writeback, drive_io_await_writeback};
    struct drive_queue *queue = drive_queue_of(file);
    return queue == NULL ? 0 : drive_io_transfer(queue, &calls, file, pos, pos + length);
}
