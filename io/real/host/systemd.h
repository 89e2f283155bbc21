/* io/real/host/systemd.h -- the two protocols between a service and systemd: state notifications and journal
 * priorities.
 *
 * Both are a few lines of documented, stable protocol, so the broker does not link libsystemd. Outside of systemd the
 * notifications do nothing and log lines are written unchanged.
 *
 * Core: systemd_init before other threads exist; the others on any thread. Nothing blocks but the write of a log line.
 * Errors: a line that cannot be written is lost.
 * Rules: sd_notify(3), sd_watchdog_enabled(3), and $JOURNAL_STREAM and SyslogLevelPrefix= in systemd.exec(5).
 */
#ifndef RINGMAIN_IO_REAL_HOST_SYSTEMD_H
#define RINGMAIN_IO_REAL_HOST_SYSTEMD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Reads the environment. If standard error is the journal, lines written to `stderr` get a priority from now on. */
void systemd_init(void);
/* Whether a service manager waits for notifications. */
bool systemd_is_supervised(void);
/* Sends assignments such as "READY=1", separated by newlines. False: they were not sent, for example because systemd's
 * queue is full. */
bool systemd_notify(const char *state);
/* The service is aborted if "WATCHDOG=1" is not sent for this long. 0: there is no watchdog. */
int64_t systemd_watchdog_ns(void);
/* Writes the start of a log line, or all of it, to standard error in one call. For the journal it is prefixed with the
 * priority of its `level=` field. Async-signal-safe. */
void systemd_log(const char *line, size_t length);

#endif
