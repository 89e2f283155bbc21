/* The least that a durable acknowledgement needs: one synchronous direct overwrite for all records that are due. */
#include "bench/tail/tail.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

enum { BLOCK_BYTES = 4096, FILE_BYTES = 1 << 20, GROUP_MAX = 256 };

static void tail_bare_write(int file, size_t length, size_t pos)
{
    static _Alignas(BLOCK_BYTES) uint8_t data[FILE_BYTES];
    memset(data, 0x5a, length);
    if (pwrite(file, data, length, (off_t)pos) != (ssize_t)length)
        load_fail("A synchronous direct write has failed: %s", strerror(errno));
}

void tail_write_bare(const char *directory, const struct tail_load *load)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    struct prng prng;
    prng_seed(&prng, (uint64_t)load_now_ns());
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/bare-%d", directory, getpid());
    int file = open(path, O_CREAT | O_EXCL | O_WRONLY | O_DIRECT | O_DSYNC, 0600);
    if (file < 0 || unlink(path) != 0)
        load_fail("Cannot create a file for direct writes in %s: %s", directory, strerror(errno));
    tail_bare_write(file, FILE_BYTES, 0);
    tail_samples_begin();
    size_t pos = 0, record_bytes = (size_t)load->record_bytes;
    for (int64_t next_ns = load_now_ns(), end_ns = INT64_MAX; next_ns < end_ns;) {
        int64_t due_ns[GROUP_MAX];
        size_t count = 0;
        tail_sleep_until(next_ns);
        while (count < GROUP_MAX && (count + 1) * record_bytes <= FILE_BYTES && next_ns <= load_now_ns()) {
            due_ns[count++] = next_ns;
            next_ns += tail_interval_ns(&prng, load->rate);
        }
        size_t length = (count * record_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
        pos = pos + length > FILE_BYTES ? 0 : pos;
        tail_bare_write(file, length, pos);
        pos += length;
        for (size_t i = 0; i < count; i++)
            tail_sample(TAIL_ACK, due_ns[i]);
        if (end_ns == INT64_MAX && poll(&input, 1, 0) != 0)
            end_ns = load_now_ns();
    }
}
