/* io/real/screen.h -- the whole terminal for a command that redraws it, such as `ringmain top`.
 *
 * A thread of its own watches the keys and signals, so they work while the command waits for a broker:
 *
 *   q                                  restores the terminal and ends the process with 0, without any cleanup
 *   SIGINT, SIGTERM, SIGHUP, SIGQUIT   restore the terminal, and then have their usual effect
 *   SIGTSTP                            restores the terminal until the process is in the foreground again
 *   SIGWINCH                           redraws
 *
 * In the background it draws nothing and reads no keys. Standard output must be a terminal, and nothing else may be
 * written to it between screen_open and screen_close. There is one screen in a process.
 * Thread: the command line's. Memory: libc's. Source: termios(3), console_codes(4).
 */
#ifndef RINGMAIN_IO_REAL_SCREEN_H
#define RINGMAIN_IO_REAL_SCREEN_H

#include "io/base/page.h"
#include "io/base/why.h"

struct screen_size {
    int columns, rows; /* at least 1 */
};

struct screen_content {
    /* Adds lines that fit, each with a newline. It runs on either thread, and must change nothing else. */
    void (*draw)(const struct screen_content *content, struct screen_size size, struct page *page);
    bool stays; /* if it is the last content, it is printed after the terminal has been restored */
};

/* Standard output is a terminal that can move its cursor, and the process is not in the background, where timeout(1)
 * starts it for good. */
bool screen_is_available(void);
bool screen_has_keys(void); /* standard input is a terminal */
bool screen_open(char why[WHY_SIZE]) MUST_CHECK;
/* The content must not change until the next call or screen_close has returned. False: drawing has failed. */
bool screen_show(const struct screen_content *content, char why[WHY_SIZE]) MUST_CHECK;
/* False: drawing has failed. */
bool screen_close(char why[WHY_SIZE]) MUST_CHECK;

#endif
