/* io/real/hidden_input.h -- turns a terminal's echo off while a secret is typed.
 *
 * SIGINT, SIGTERM, SIGHUP, SIGQUIT and SIGTSTP discard what was typed and restore the terminal before they have their
 * usual effect. If the process continues, the prompt is repeated. Thread: the command line's. Source: termios(3).
 */
#ifndef RINGMAIN_IO_REAL_HIDDEN_INPUT_H
#define RINGMAIN_IO_REAL_HIDDEN_INPUT_H

#include <stdio.h>

/* Prints "Enter NAME: " to standard error. It does nothing if the file is not a terminal. */
void hidden_input_begin(FILE *file, const char *name);
void hidden_input_end(void);

#endif
