#include "io/real/console.h"

#include "io/base/check.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BUFFER_BYTES = 64 << 10 };

static bool kernel_has_input(int fd, int wait_ms)
{
    struct pollfd poll_fd = {.fd = fd, .events = POLLIN};
    return poll(&poll_fd, 1, wait_ms) != 0;
}

static const struct console_calls kernel_calls = {
    .read = read, .write = write, .has_input = kernel_has_input, .alloc = malloc, .buffer_bytes = BUFFER_BYTES};
static const struct console_calls *console_calls = &kernel_calls;
static FILE *console_libc_stdout;
static char console_buffer[BUFFER_BYTES]; /* glibc makes one of its own size when it is given none */
static int console_first_error;
static bool console_is_short_of_memory;

/* ---- standard output --------------------------------------------------------------------------------------------- */

/* Interrupted, or the descriptor is somebody else's too and does not block: it goes on. */
static bool console_goes_on(int fd, short events)
{
    struct pollfd poll_fd = {.fd = fd, .events = events};
    if (errno == EAGAIN)
        return poll(&poll_fd, 1, -1) >= 0 || errno == EINTR;
    return errno == EINTR;
}

static ssize_t console_write(void *cookie, const char *bytes, size_t size)
{
    size_t written = 0;
    while (written < size && console_first_error == 0) {
        ssize_t wrote = console_calls->write(STDOUT_FILENO, bytes + written, size - written);
        if (wrote > 0)
            written += (size_t)wrote;
        else if (wrote == 0)
            console_first_error = ENOSPC; /* a device that takes nothing and does not say why */
        else if (!console_goes_on(STDOUT_FILENO, POLLOUT))
            console_first_error = errno;
    }
    return (ssize_t)written;
}

int console_output_error(void)
{
    return console_first_error;
}

/* Reading what is only written, or the other way round, fails as a closed descriptor does. */
static void console_take_places(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && errno == EBADF) {
            int taken = open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
            (void)taken; /* the lowest that is free: fd */
        }
}

void console_begin(const struct console_calls *calls)
{
    console_take_places();
    console_calls = calls == NULL ? &kernel_calls : calls;
    console_first_error = 0;
    console_is_short_of_memory = false;
    signal(SIGPIPE, SIG_IGN); /* the write says EPIPE */
    FILE *out = fopencookie(NULL, "w", (cookie_io_functions_t){.write = console_write});
    if (out == NULL)
        return; /* no memory: libc's own stdout does it, too */
    size_t size = MIN(console_calls->buffer_bytes, BUFFER_BYTES);
    setvbuf(out, console_buffer, isatty(STDOUT_FILENO) == 1 ? _IOLBF : _IOFBF, size);
    console_libc_stdout = stdout;
    stdout = out;
}

void console_end(void)
{
    if (console_libc_stdout != NULL) {
        fclose(stdout);
        stdout = console_libc_stdout;
    }
    console_libc_stdout = NULL;
    console_calls = &kernel_calls;
    console_first_error = 0;
}

void console_print(const void *bytes, size_t length)
{
    if (length > 0)
        fwrite(bytes, 1, length, stdout);
}

/* ---- memory ------------------------------------------------------------------------------------------------------ */

void *console_alloc(size_t size)
{
    void *block = console_calls->alloc(size);
    console_is_short_of_memory |= block == NULL;
    return block;
}

static void *console_mem_alloc(struct mem *mem, size_t size, size_t align)
{
    ASSERT(align <= _Alignof(max_align_t));
    return console_alloc(size);
}

static void console_mem_free(struct mem *mem, void *block, size_t size)
{
    free(block);
}

struct mem *console_mem(void)
{
    static struct mem mem = {.alloc = console_mem_alloc, .free = console_mem_free, .limit = SIZE_MAX};
    return &mem;
}

bool console_was_refused_memory(void)
{
    return console_is_short_of_memory;
}

/* ---- input ------------------------------------------------------------------------------------------------------- */

FILE *console_open(const char *path, const char **why)
{
    FILE *file = fopen(path, "rb");
    *why = file == NULL ? strerror(errno) : NULL;
    return file;
}

void console_close(FILE *file)
{
    fclose(file);
}

bool console_read(FILE *file, void *buffer, size_t size, size_t *got, const char **why)
{
    ssize_t result;
    do
        result = console_calls->read(fileno(file), buffer, size);
    while (result < 0 && console_goes_on(fileno(file), POLLIN));
    *got = result < 0 ? 0 : (size_t)result;
    *why = result < 0 ? strerror(errno) : NULL;
    return result >= 0;
}

bool console_has_input(FILE *file, int wait_ms)
{
    return console_calls->has_input(fileno(file), wait_ms);
}

bool console_is_terminal(void)
{
    return isatty(STDERR_FILENO) == 1;
}

bool console_input_is_terminal(void)
{
    return isatty(STDIN_FILENO) == 1;
}

bool console_output_is_terminal(void)
{
    return console_calls == &kernel_calls && isatty(STDOUT_FILENO) == 1;
}

bool console_terminal_has_closed(void)
{
    return isatty(STDERR_FILENO) == 0 && errno == EIO; /* ENOTTY for what never was a terminal */
}
