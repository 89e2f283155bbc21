#include "io/real/host/thread_call.h"

#include "io/base/check.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static const struct known_call {
    long number;
    const char *name;
    enum { NO_FILE, BY_DESCRIPTOR, BY_PATH } file;
    int argument;
} known_calls[] = {
    {-1, "page_fault", NO_FILE, 0},
    {SYS_futex, "futex", NO_FILE, 0},
    {SYS_mmap, "mmap", NO_FILE, 0},
    {SYS_munmap, "munmap", NO_FILE, 0},
    {SYS_madvise, "madvise", NO_FILE, 0},
    {SYS_io_uring_enter, "io_uring_enter", NO_FILE, 0},
    {SYS_read, "read", BY_DESCRIPTOR, 0},
    {SYS_write, "write", BY_DESCRIPTOR, 0},
    {SYS_writev, "writev", BY_DESCRIPTOR, 0},
    {SYS_pread64, "pread", BY_DESCRIPTOR, 0},
    {SYS_pwrite64, "pwrite", BY_DESCRIPTOR, 0},
    {SYS_preadv2, "preadv2", BY_DESCRIPTOR, 0},
    {SYS_pwritev2, "pwritev2", BY_DESCRIPTOR, 0},
    {SYS_splice, "splice", BY_DESCRIPTOR, 0},
    {SYS_sendfile, "sendfile", BY_DESCRIPTOR, 1},
    {SYS_fallocate, "fallocate", BY_DESCRIPTOR, 0},
    {SYS_ftruncate, "ftruncate", BY_DESCRIPTOR, 0},
    {SYS_fsync, "fsync", BY_DESCRIPTOR, 0},
    {SYS_fdatasync, "fdatasync", BY_DESCRIPTOR, 0},
    {SYS_getdents64, "getdents", BY_DESCRIPTOR, 0},
    {SYS_close, "close", NO_FILE, 0}, /* its descriptor is free already */
    {SYS_openat, "open", BY_PATH, 1},
    {SYS_newfstatat, "stat", BY_PATH, 1},
    {SYS_renameat, "rename", BY_PATH, 1},
    {SYS_unlinkat, "unlink", BY_PATH, 1},
#ifdef SYS_rename
    {SYS_rename, "rename", BY_PATH, 0},
    {SYS_unlink, "unlink", BY_PATH, 0},
#endif
};

/* The text stays as it is if nothing can be read. */
static void thread_call_read_entry(int thread_id, const char *entry, off_t pos, char *text, size_t size)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/self/task/%d/%s", thread_id, entry);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return;
    ssize_t length = pread(file, text, size - 1, pos);
    if (length > 0)
        text[length] = '\0';
    close(file);
}

static void thread_call_name_descriptor(int descriptor, struct thread_call *call)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
    ssize_t length = readlink(path, call->file, sizeof call->file - 1);
    if (length > 0)
        call->file[length] = '\0';
}

/* The line has the call's number, and then its arguments in hexadecimal. */
static void thread_call_parse(int thread_id, const char *line, struct thread_call *call)
{
    char *rest;
    long number = strtol(line, &rest, 10);
    if (rest == line)
        return;
    unsigned long arguments[2];
    for (size_t i = 0; i < COUNT_OF(arguments); i++)
        arguments[i] = strtoul(rest, &rest, 16);
    snprintf(call->name, sizeof call->name, "%ld", number);
    for (const struct known_call *known = known_calls; known < known_calls + COUNT_OF(known_calls); known++) {
        if (known->number != number)
            continue;
        snprintf(call->name, sizeof call->name, "%s", known->name);
        if (known->file == BY_DESCRIPTOR)
            thread_call_name_descriptor((int)arguments[known->argument], call);
        else if (known->file == BY_PATH)
            thread_call_read_entry(thread_id, "mem", (off_t)arguments[known->argument], call->file, sizeof call->file);
    }
}

bool thread_call_read(int thread_id, struct thread_call *call)
{
    char status[64] = "", before[256] = "", after[256] = "";
    struct thread_call found = {"unknown", "unknown", "unknown"};
    thread_call_read_entry(thread_id, "stat", 0, status, sizeof status);
    if (strstr(status, ") R ") != NULL)
        return false;
    thread_call_read_entry(thread_id, "syscall", 0, before, sizeof before);
    thread_call_parse(thread_id, before, &found);
    thread_call_read_entry(thread_id, "wchan", 0, found.wchan, sizeof found.wchan);
    thread_call_read_entry(thread_id, "syscall", 0, after, sizeof after);
    if (strcmp(before, after) != 0) /* it has gone on, so the path's memory may hold something else */
        return false;
    *call = found;
    return true;
}
