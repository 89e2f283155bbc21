/* Goal: reads and writeback through a drive's queue give the same bytes as plain calls, and wait for its window.
 * Method: real threads on a real file, whose drive is kept from becoming idle. */
#include "io/real/drive/drive_io.h"

#include "io/base/prng.h"
#include "io/real/drive/drive_queue.h"
#include "tests/unit/io/reactor/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>

enum { FILE_BYTES = (5 << 20) + 123, READ_MAX = 3 << 20, THREADS = 6 };

static uint8_t contents[FILE_BYTES];
static int file;

static void keep_busy(void)
{
    drive_queue_note_write(file, DRIVE_FSYNC, 0, 0);
}

static int open_file(void **state)
{
    struct scratch scratch;
    char path[FS_PATH_MAX];
    scratch_open(&scratch);
    file = open(scratch_file(&scratch, "log", path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    for (size_t i = 0; i < FILE_BYTES; i++)
        contents[i] = (uint8_t)(i ^ i >> 8 ^ i >> 16);
    assert_int_equal(write(file, contents, FILE_BYTES), FILE_BYTES);
    return unlink(path) | rmdir(scratch.path);
}

static int close_file(void **state)
{
    return close(file);
}

static _Atomic(int) seed, wrong_count;

static void *read_at_random(void *buffer)
{
    struct prng prng;
    prng_seed(&prng, (uint64_t)++seed);
    for (int i = 0; i < 20; i++) {
        size_t pos = prng_below(&prng, FILE_BYTES), length = 1 + prng_below(&prng, READ_MAX >> i % 12);
        size_t expected = MIN(length, FILE_BYTES - pos);
        keep_busy();
        wrong_count += drive_io_writeback(file, (int64_t)pos, (int64_t)length) != 0;
        posix_fadvise(file, (off_t)prng_below(&prng, FILE_BYTES), READ_MAX, POSIX_FADV_DONTNEED);
        wrong_count += drive_io_read(file, buffer, length, (int64_t)pos) != (ssize_t)expected ||
                       memcmp(buffer, contents + pos, expected) != 0;
    }
    return NULL;
}

static void concurrent_reads_of_a_partly_cached_file_are_whole(void **state)
{
    static uint8_t buffers[THREADS][READ_MAX];
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, read_at_random, buffers[i]), 0);
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(wrong_count, 0);
    assert_int_equal(drive_io_read(file, buffers[0], 1, FILE_BYTES), 0);
    assert_int_equal(drive_io_read(-1, buffers[0], 1, 0), -EBADF);
}

static size_t cached_bytes(void)
{
    static unsigned char states[FILE_BYTES / 4096 + 1];
    size_t page_bytes = (size_t)getpagesize(), bytes = 0;
    void *map = mmap(NULL, FILE_BYTES, PROT_READ, MAP_SHARED, file, 0);
    assert_int_equal(mincore(map, FILE_BYTES, states) | munmap(map, FILE_BYTES), 0);
    for (size_t i = 0; i < FILE_BYTES / page_bytes; i++)
        bytes += (states[i] & 1) * page_bytes;
    return bytes;
}

static void a_consumer_reads_little_more_than_it_needs(void **state)
{
    static uint8_t buffer[256 << 10];
    assert_int_equal(fdatasync(file) | posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED), 0);
    size_t before = cached_bytes();
    keep_busy();
    assert_int_equal(drive_io_read_part(file, buffer, sizeof buffer, 0, sizeof buffer), sizeof buffer);
    assert_memory_equal(buffer, contents, sizeof buffer);
    assert_true(cached_bytes() <= before + 2 * sizeof buffer);
}

static void *write_back(void *result)
{
    *(_Atomic(int) *)result = drive_io_writeback(file, 0, FILE_BYTES);
    return NULL;
}

static void a_full_window_holds_back_writeback_but_no_cached_read(void **state)
{
    struct drive_queue *queue = drive_queue_of(file);
    _Atomic(int) result = 1;
    uint8_t byte;
    pthread_t thread;
    keep_busy();
    struct drive_request first = drive_queue_enter(queue, FILE_BYTES), second = drive_queue_enter(queue, FILE_BYTES);
    keep_busy();
    assert_int_equal(pthread_create(&thread, NULL, write_back, &result), 0);
    assert_int_equal(drive_io_read(file, &byte, 1, 5000), 1);
    usleep(100000);
    assert_int_equal(result, 1);
    drive_queue_leave(queue, &first);
    drive_queue_leave(queue, &second);
    pthread_join(thread, NULL);
    assert_int_equal(result, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(concurrent_reads_of_a_partly_cached_file_are_whole, open_file, close_file),
        cmocka_unit_test_setup_teardown(a_consumer_reads_little_more_than_it_needs, open_file, close_file),
        cmocka_unit_test_setup_teardown(a_full_window_holds_back_writeback_but_no_cached_read, open_file, close_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
