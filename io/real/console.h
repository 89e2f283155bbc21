/* io/real/console.h -- the command line's own descriptors: input, standard output, and whether anybody looks. Every
 * read and write of it passes here, and each may fail; a test puts calls of its own in their place. Not for shards.
 *
 * Standard output is written until the first failure, and nothing after it: there is never a hole. Whoever wants to
 * know whether something has left flushes stdout and asks console_output_error. A descriptor 0, 1 or 2 that was closed
 * is taken by one that fails, or the next file or connection would get its number, and what is meant for people.
 */
#ifndef RINGMAIN_IO_REAL_CONSOLE_H
#define RINGMAIN_IO_REAL_CONSOLE_H

#include "io/base/mem.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/types.h>

struct console_calls { /* as read(2) and write(2), errno included */
    ssize_t (*read)(int fd, void *buffer, size_t size);
    ssize_t (*write)(int fd, const void *bytes, size_t size);
    bool (*has_input)(int fd, int wait_ms);
    void *(*alloc)(size_t size); /* freed by libc's free */
    size_t buffer_bytes; /* that stdout collects, 64 KiB at most */
};

/* Before anything else is opened. calls: NULL: the kernel's. */
void console_begin(const struct console_calls *calls);
void console_end(void); /* stdout is libc's again; for tests */
/* libc's memory, without a budget, for JSON documents and for copies of the arguments. */
void *console_alloc(size_t size);
struct mem *console_mem(void);
bool console_was_refused_memory(void); /* ever: something of a document may be missing */
/* errno of the write that ended standard output; 0: none has failed. */
int console_output_error(void);
FILE *console_open(const char *path, const char **why); /* for reading; NULL: *why says why not */
void console_close(FILE *file);
/* What is there, at least one byte (waits for it); 0: the end. False: *why says why not. Not to be mixed with stdio's
 * own reading. */
bool console_read(FILE *file, void *buffer, size_t size, size_t *got, const char **why);
bool console_has_input(FILE *file, int wait_ms);      /* true also at the end and for files: reading would not wait */
void console_print(const void *bytes, size_t length); /* to standard output, as they are */
bool console_is_terminal(void);                       /* standard error */
bool console_input_is_terminal(void);
bool console_output_is_terminal(void);                /* never while a test's calls take the output */
bool console_terminal_has_closed(void);               /* standard error was a terminal, and it has hung up */

#endif
