/* net/start/secret_arguments.h -- removes passwords from the command line that ps and /proc/PID/cmdline show.
 *
 * They are visible for the instant before this runs, and the shell may have recorded them, so a file is still the
 * better place. Threads: before others exist. Memory: the copies stay until the process ends.
 */
#ifndef RINGMAIN_NET_START_SECRET_ARGUMENTS_H
#define RINGMAIN_NET_START_SECRET_ARGUMENTS_H

#include "io/base/check.h"

#include <stdbool.h>

/* For each `--override KEY=VALUE` of a password or an unknown key, argv gets a copy, and the original value is
 * overwritten with asterisks. False: out of memory. */
bool secret_arguments_hide(int argc, char **argv) MUST_CHECK;

#endif
