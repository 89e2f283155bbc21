/* net/start/supervisor.h -- reports the broker's state to systemd and feeds its watchdog.
 *
 *   timer --> a message to every data shard --> all have responded --> WATCHDOG=1
 *
 * So the watchdog is fed only while every event loop runs. READY=1 is sent when clients are served. A cluster node that
 * finds no active controller is reported as ready after SUPERVISOR_QUORUM_WAIT_MS as well: it has opened its ports and
 * takes part in elections, and `systemctl start` must return so that the next node can be started.
 *
 * For programs that wait for a line of output instead, such as Testcontainers, the variable RINGMAIN_READY_LINE is
 * printed when clients are served, whatever the log level is.
 *
 * Core: control shard. Memory: the caller's, which must outlive the shards' loops.
 */
#ifndef RINGMAIN_NET_START_SUPERVISOR_H
#define RINGMAIN_NET_START_SUPERVISOR_H

#include "io/reactor/scatter.h"

struct broker;

enum { SUPERVISOR_QUORUM_WAIT_MS = 5000, SUPERVISOR_SHARDS_MAX = 255 };

struct supervisor_probe {
    struct io_call call;
    struct supervisor *supervisor;
    bool is_pending;
};

struct supervisor {
    struct broker *_broker;
    struct io *_io;
    struct io_msg _begin;
    struct io_timer _timer;
    struct supervisor_probe _probes[SUPERVISOR_SHARDS_MAX]; /* by data shard */
    int _pending_count;
    int64_t _watchdog_ns; /* 0: there is none */
    int64_t _started_ns, _probed_ns;
    bool _is_starting;
    char _unsent_state[400]; /* is sent again at each tick; empty: none */
};

/* After broker_boot and before the shards run. */
void supervisor_start(struct supervisor *supervisor, struct broker *broker);
void supervisor_report_ready(struct supervisor *supervisor, const char *address);
void supervisor_report_stopping(struct supervisor *supervisor);

#endif
