/* io/real/capture.h -- runs a program and collects what it prints. Blocking; for the command line.
 *
 * No shell is involved. The program reads /dev/null, and its standard output and standard error go to one buffer.
 */
#ifndef RINGMAIN_IO_REAL_CAPTURE_H
#define RINGMAIN_IO_REAL_CAPTURE_H

#include <stdbool.h>
#include <stddef.h>

#define CAPTURE_THIS_PROGRAM "/proc/self/exe"

struct capture {
    char *data; /* the caller's */
    size_t capacity, length;
    int exit_code;                    /* -1: a signal ended it */
    bool is_truncated, has_timed_out; /* in both cases the program was killed */
};

/* words: the program, which is searched in PATH, and its arguments; the last is NULL. Returns 0, or the errno with
 * which it could not be started. */
int capture_run(struct capture *capture, const char *const *words, int timeout_ms);

#endif
