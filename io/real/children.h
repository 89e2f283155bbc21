/* io/real/children.h -- other processes of this program, which end with it.
 *
 * A child has a process group of its own, so that Ctrl-C reaches the parent alone, and is told to stop when the
 * parent's main thread is gone. Blocking; for the command line.
 */
#ifndef RINGMAIN_IO_REAL_CHILDREN_H
#define RINGMAIN_IO_REAL_CHILDREN_H

#include "io/base/cpus.h"

/* words: of this program, without its name; the last is NULL. What it prints goes to the end of the file `log`.
 * The process, or -1 with errno. */
int child_start(const char *const *words, const char *log);
int child_start_on(const struct cpus *cpus, const char *const *words, const char *log); /* an empty set: inherited */
bool child_is_running(int process); /* false also frees what the kernel kept of it */
void child_stop(int process);       /* SIGTERM */
/* Waits for its end, at most so long, then it is killed; false. */
bool child_end(int process, int patience_ms);

#endif
