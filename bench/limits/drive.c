/* A model of a slow drive: one FUSE file in memory, which bench/run/drive_model.py puts behind a loop device.
 *
 * usage: drive FILE COUNTERS SIZE WRITE_BYTES_PER_S WRITES_PER_S READ_BYTES_PER_S READS_PER_S LATENCY_NS
 * shared|separate
 *
 * Requests are served in order. With `shared` limits, each takes as long as its bytes or as one operation, whichever is
 * longer. With `separate` ones, as on a cloud volume, bytes and operations have a queue each. The latency is added
 * afterwards, so requests overlap in it. A flush is free, as on a drive with power-loss protection.
 *
 * COUNTERS is a file that holds a struct drive_counters. The program prints a line when FILE is mounted, and exits when
 * it is unmounted. */
#include "io/base/check.h"
#include "io/base/duration.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { PAGE_BYTES = 4096, LINE_BYTES = 64, REQUEST_MAX_BYTES = 1 << 20, QUEUE_MAX = 1024, ARGUMENT_COUNT = 10 };

struct drive_counters {
    _Atomic(int64_t) is_limited; /* set by the other program; otherwise requests take no time */
    _Atomic(int64_t) writes, written_bytes, read_bytes, busy_ns;
};

struct drive_limit {
    double byte_ns, operation_ns;
};

struct drive_request {
    uint64_t unique;
    int64_t due_ns;
    uint64_t pos;
    uint32_t length;
    bool is_read;
};

/* A page without its leading and trailing zeros. A virtual machine is slow to provide memory that it has never used. */
struct drive_page {
    uint8_t *data;
    uint32_t start, length;
};

struct drive {
    int fuse;
    struct drive_page *pages;
    uint64_t size;
    struct drive_counters *counters;
    struct drive_limit write_limit, read_limit;
    bool has_separate_limits;
    int64_t latency_ns, bytes_until_ns, operations_until_ns;
    struct drive_request queue[QUEUE_MAX];
    uint64_t first, next; /* request i is at i % QUEUE_MAX */
};

static void drive_require(bool holds, const char *what)
{
    if (holds)
        return;
    perror(what);
    exit(1);
}

static int64_t drive_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

static void drive_respond(const struct drive *drive, uint64_t unique, int error, void *body, size_t length)
{
    struct fuse_out_header header = {.len = (uint32_t)(sizeof header + length), .error = -error, .unique = unique};
    const struct iovec pieces[] = {{&header, sizeof header}, {body, length}};
    drive_require(writev(drive->fuse, pieces, COUNT_OF(pieces)) >= 0 || errno == ENOENT || errno == ENODEV, "writev");
}

/* When a request that arrives now completes. */
static int64_t drive_schedule(struct drive *drive, const struct drive_limit *limit, uint32_t bytes)
{
    int64_t now_ns = drive_now_ns();
    int64_t bytes_ns = (int64_t)(bytes * limit->byte_ns), operation_ns = (int64_t)limit->operation_ns;
    if (!drive->counters->is_limited)
        return now_ns;
    drive->bytes_until_ns = MAX(drive->bytes_until_ns, now_ns);
    drive->operations_until_ns = MAX(drive->operations_until_ns, now_ns);
    int64_t before_ns = MAX(drive->bytes_until_ns, drive->operations_until_ns);
    drive->bytes_until_ns += drive->has_separate_limits ? bytes_ns : MAX(bytes_ns, operation_ns);
    drive->operations_until_ns += operation_ns;
    int64_t served_ns = MAX(drive->bytes_until_ns, drive->operations_until_ns);
    drive->counters->busy_ns += served_ns - before_ns;
    return served_ns + drive->latency_ns;
}

static bool drive_contains(const struct drive *drive, uint64_t pos, uint64_t length)
{
    return pos <= drive->size && length <= drive->size - pos && (pos | length) % PAGE_BYTES == 0;
}

static void drive_store(struct drive_page *page, const uint8_t *from)
{
    static const uint8_t zeros[LINE_BYTES];
    uint32_t start = 0, end = PAGE_BYTES;
    while (start < end && memcmp(from + start, zeros, LINE_BYTES) == 0)
        start += LINE_BYTES;
    while (start < end && memcmp(from + end - LINE_BYTES, zeros, LINE_BYTES) == 0)
        end -= LINE_BYTES;
    free(page->data);
    *page = (struct drive_page){.start = start, .length = end - start};
    if (page->length == 0)
        return;
    page->data = malloc(page->length);
    drive_require(page->data != NULL, "malloc");
    memcpy(page->data, from + start, page->length);
}

/* The result is valid until the next call. */
static uint8_t *drive_load(const struct drive *drive, uint64_t pos, uint32_t length)
{
    static uint8_t data[REQUEST_MAX_BYTES];
    memset(data, 0, length);
    for (uint32_t done = 0; done < length; done += PAGE_BYTES) {
        const struct drive_page *page = &drive->pages[(pos + done) / PAGE_BYTES];
        if (page->data != NULL)
            memcpy(data + done + page->start, page->data, page->length);
    }
    return data;
}

static int drive_read(struct drive *drive, uint64_t unique, const struct fuse_read_in *call)
{
    if (!drive_contains(drive, call->offset, call->size) || call->size > REQUEST_MAX_BYTES)
        return EINVAL;
    drive->counters->read_bytes += call->size;
    drive->queue[drive->next++ % QUEUE_MAX] =
        (struct drive_request){.unique = unique,
                               .due_ns = drive_schedule(drive, &drive->read_limit, call->size),
                               .pos = call->offset,
                               .length = call->size,
                               .is_read = true};
    return 0;
}

static int drive_write(struct drive *drive, uint64_t unique, const struct fuse_write_in *call)
{
    if (!drive_contains(drive, call->offset, call->size))
        return EINVAL;
    struct drive_request *request = &drive->queue[drive->next++ % QUEUE_MAX];
    *request = (struct drive_request){
        .unique = unique, .due_ns = drive_schedule(drive, &drive->write_limit, call->size), .length = call->size};
    for (uint32_t done = 0; done < call->size; done += PAGE_BYTES)
        drive_store(&drive->pages[(call->offset + done) / PAGE_BYTES], (const uint8_t *)(call + 1) + done);
    drive->counters->writes++;
    drive->counters->written_bytes += call->size;
    return 0;
}

/* The loop device discards and writes zeros in this way. */
static int drive_zero(const struct drive *drive, const struct fuse_fallocate_in *call)
{
    if (!drive_contains(drive, call->offset, call->length))
        return EINVAL;
    for (uint64_t done = 0; done < call->length; done += PAGE_BYTES) {
        struct drive_page *page = &drive->pages[(call->offset + done) / PAGE_BYTES];
        if (page->data == NULL)
            continue;
        free(page->data);
        page->data = NULL;
    }
    return 0;
}

static void drive_handle(struct drive *drive, const struct fuse_in_header *header)
{
    struct fuse_init_out init = {.major = FUSE_KERNEL_VERSION,
                                 .minor = FUSE_KERNEL_MINOR_VERSION,
                                 .flags = FUSE_ASYNC_READ | FUSE_BIG_WRITES | FUSE_ASYNC_DIO | FUSE_MAX_PAGES,
                                 .max_background = QUEUE_MAX,
                                 .congestion_threshold = QUEUE_MAX,
                                 .max_write = REQUEST_MAX_BYTES,
                                 .max_pages = REQUEST_MAX_BYTES / PAGE_BYTES};
    struct fuse_attr_out attributes = {.attr_valid = INT32_MAX,
                                       .attr = {.ino = 1, .size = drive->size, .mode = S_IFREG | 0600, .nlink = 1}};
    struct fuse_open_out opened = {.open_flags = FOPEN_DIRECT_IO};
    struct fuse_statfs_out file_system = {.st.bsize = PAGE_BYTES};
    const void *call = header + 1;
    struct iovec response = {0};
    int error = 0;
    switch (header->opcode) {
    case FUSE_READ:
    case FUSE_WRITE:
        error = header->opcode == FUSE_READ ? drive_read(drive, header->unique, call)
                                            : drive_write(drive, header->unique, call);
        if (error == 0)
            return;
        break;
    case FUSE_FALLOCATE:
        error = drive_zero(drive, call);
        break;
    case FUSE_INIT:
        response = (struct iovec){&init, sizeof init};
        break;
    case FUSE_GETATTR:
        response = (struct iovec){&attributes, sizeof attributes};
        break;
    case FUSE_OPEN:
        response = (struct iovec){&opened, sizeof opened};
        break;
    case FUSE_STATFS:
        response = (struct iovec){&file_system, sizeof file_system};
        break;
    case FUSE_FSYNC:
    case FUSE_FLUSH:
    case FUSE_RELEASE:
        break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
        return;
    default:
        error = ENOSYS;
    }
    drive_respond(drive, header->unique, error, response.iov_base, response.iov_len);
}

/* Returns the time until the next request is due. */
static int64_t drive_complete_due(struct drive *drive)
{
    for (int64_t now_ns = drive_now_ns(); drive->first < drive->next; drive->first++) {
        const struct drive_request *request = &drive->queue[drive->first % QUEUE_MAX];
        if (request->due_ns > now_ns)
            return request->due_ns - now_ns;
        struct fuse_write_out written = {.size = request->length};
        if (request->is_read)
            drive_respond(drive, request->unique, 0, drive_load(drive, request->pos, request->length), request->length);
        else
            drive_respond(drive, request->unique, 0, &written, sizeof written);
    }
    return NS_PER_SECOND;
}

static void drive_serve(struct drive *drive)
{
    static _Alignas(PAGE_BYTES) uint8_t request[REQUEST_MAX_BYTES + 2 * PAGE_BYTES];
    for (;;) {
        int64_t wait_ns = drive_complete_due(drive);
        const struct timespec wait = {wait_ns / NS_PER_SECOND, wait_ns % NS_PER_SECOND};
        struct pollfd readable = {.fd = drive->next - drive->first < QUEUE_MAX ? drive->fuse : -1, .events = POLLIN};
        if (ppoll(&readable, 1, &wait, NULL) <= 0)
            continue;
        if (read(drive->fuse, request, sizeof request) >= 0)
            drive_handle(drive, (const struct fuse_in_header *)request);
        else if (errno == ENODEV)
            return;
        else
            drive_require(errno == EAGAIN || errno == EINTR || errno == ENOENT, "read");
    }
}

static struct drive_limit drive_parse_limit(const char *bytes_per_second, const char *operations_per_second)
{
    return (struct drive_limit){1e9 / strtod(bytes_per_second, NULL), 1e9 / strtod(operations_per_second, NULL)};
}

int main(int argc, char **argv)
{
    static struct drive drive;
    char options[96];
    if (argc != ARGUMENT_COUNT) {
        fprintf(stderr, "This program is for bench/run/drive_model.py; see bench/limits/drive.c.\n");
        return 2;
    }
    int counters = open(argv[2], O_RDWR);
    drive_require(counters >= 0, argv[2]);
    drive.counters = mmap(NULL, sizeof *drive.counters, PROT_READ | PROT_WRITE, MAP_SHARED, counters, 0);
    drive.size = strtoull(argv[3], NULL, 10);
    drive.pages = calloc(drive.size / PAGE_BYTES, sizeof *drive.pages);
    drive_require(drive.counters != MAP_FAILED && drive.pages != NULL, "mmap");
    drive.write_limit = drive_parse_limit(argv[4], argv[5]);
    drive.read_limit = drive_parse_limit(argv[6], argv[7]);
    drive.latency_ns = strtoll(argv[8], NULL, 10);
    drive.has_separate_limits = strcmp(argv[9], "separate") == 0;
    drive.fuse = open("/dev/fuse", O_RDWR | O_NONBLOCK);
    drive_require(drive.fuse >= 0, "/dev/fuse");
    snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0", drive.fuse, S_IFREG);
    drive_require(mount("ringmain-bench-drive", argv[1], "fuse", 0, options) == 0, "mount");
    prctl(PR_SET_TIMERSLACK, 1);
    drive_require(puts("mounted") >= 0 && fflush(stdout) == 0, "stdout");
    drive_serve(&drive);
    return 0;
}
