#include "net/start/supervisor.h"

#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "io/real/host/systemd.h"
#include "net/start/boot.h"

#include <stdio.h>
#include <stdlib.h>

enum { SUPERVISOR_INTERVAL_MAX_NS = NS_PER_SECOND, SUPERVISOR_PROBES_PER_PERIOD = 4, SUPERVISOR_EXIT_MS = 20000 };

static void supervisor_probe_run(struct io_call *call)
{
    io_call_release(call);
}

static void supervisor_probe_done(struct io_call *call)
{
    struct supervisor_probe *probe = CONTAINER_OF(call, struct supervisor_probe, call);
    probe->is_pending = false;
    if (--probe->supervisor->_pending_count == 0)
        systemd_notify("WATCHDOG=1");
}

static void supervisor_probe(struct supervisor *supervisor)
{
    supervisor->_probed_ns = io_now_ns(supervisor->_io);
    supervisor->_pending_count = io_control_shard(supervisor->_io);
    for (int shard = 0; shard < io_control_shard(supervisor->_io); shard++) {
        struct supervisor_probe *probe = &supervisor->_probes[shard];
        *probe = (struct supervisor_probe){.call = {.run = supervisor_probe_run, .back = supervisor_probe_done},
                                           .supervisor = supervisor,
                                           .is_pending = true};
        io_call_start(supervisor->_io, shard, &probe->call);
    }
}

/* While the broker starts, log recovery blocks the shards, and systemd does not watch yet. */
static void supervisor_log_stalled(const struct supervisor *supervisor)
{
    int64_t waited_ns = io_now_ns(supervisor->_io) - supervisor->_probed_ns;
    if (supervisor->_is_starting || waited_ns < supervisor->_watchdog_ns / 2)
        return;
    for (int shard = 0; shard < io_control_shard(supervisor->_io); shard++)
        if (supervisor->_probes[shard].is_pending)
            DIAG(supervisor->_io, DIAG_ERROR, "a shard does not respond, so systemd's watchdog is not fed",
                 "stalled_shard=%d waited_ms=%lld", shard, (long long)(waited_ns / NS_PER_MS));
}

/* systemd starts the watchdog at READY=1. If the node was reported as ready early, its log recovery comes later and may
 * block the data shards for any time, so only the control shard has to respond during it. */
static void supervisor_feed_watchdog(struct supervisor *supervisor)
{
    if (boot_of(supervisor->_broker)->stage == BOOT_APPLYING)
        systemd_notify("WATCHDOG=1");
    else if (supervisor->_pending_count == 0)
        supervisor_probe(supervisor);
    else
        supervisor_log_stalled(supervisor);
}

static void supervisor_send_state(struct supervisor *supervisor)
{
    if (supervisor->_unsent_state[0] != '\0' && systemd_notify(supervisor->_unsent_state))
        supervisor->_unsent_state[0] = '\0';
}

/* systemd would wait forever for a READY=1 that was lost. */
static void supervisor_send_ready(struct supervisor *supervisor, const char *status, const char *detail)
{
    supervisor->_is_starting = false;
    snprintf(supervisor->_unsent_state, sizeof supervisor->_unsent_state, "READY=1\nSTATUS=%s%s", status, detail);
    supervisor_send_state(supervisor);
}

/* A node that is not a voter keeps the leader of its last run until it hears of another. */
static bool supervisor_waits_for_quorum(const struct supervisor *supervisor)
{
    struct boot *boot = boot_of(supervisor->_broker);
    if (!boot_waits_for_others(boot) ||
        io_now_ns(supervisor->_io) - supervisor->_started_ns < SUPERVISOR_QUORUM_WAIT_MS * NS_PER_MS)
        return false;
    const struct quorum *quorum = metadata_quorum(boot->control.metadata);
    return quorum_leader(quorum) < 0 || quorum_is_deserted(quorum);
}

static void supervisor_tick(struct io_timer *timer)
{
    struct supervisor *supervisor = CONTAINER_OF(timer, struct supervisor, _timer);
    supervisor_send_state(supervisor);
    if (supervisor->_is_starting && supervisor_waits_for_quorum(supervisor))
        supervisor_send_ready(supervisor, "Waiting for the controller quorum; start the other nodes", "");
    int64_t interval_ns = SUPERVISOR_INTERVAL_MAX_NS;
    if (supervisor->_watchdog_ns > 0) {
        supervisor_feed_watchdog(supervisor);
        if (supervisor->_watchdog_ns / SUPERVISOR_PROBES_PER_PERIOD < interval_ns)
            interval_ns = supervisor->_watchdog_ns / SUPERVISOR_PROBES_PER_PERIOD;
    }
    if (io_timer_start(supervisor->_io, timer, io_now_ns(supervisor->_io) + interval_ns) != ERR_OK)
        DIAG_EVENT(supervisor->_io, DIAG_ERROR, "out of memory: systemd's watchdog is no longer fed");
}

static void supervisor_begin(struct io_msg *msg, struct io *io)
{
    struct supervisor *supervisor = CONTAINER_OF(msg, struct supervisor, _begin);
    supervisor->_started_ns = io_now_ns(io);
    supervisor_tick(&supervisor->_timer);
}

void supervisor_start(struct supervisor *supervisor, struct broker *broker)
{
    if (!systemd_is_supervised())
        return;
    ASSERT(broker->data_shards <= SUPERVISOR_SHARDS_MAX);
    supervisor->_broker = broker;
    supervisor->_io = broker_control(broker)->io;
    supervisor->_begin.run = supervisor_begin;
    supervisor->_timer.fire = supervisor_tick;
    supervisor->_watchdog_ns = systemd_watchdog_ns();
    supervisor->_is_starting = true;
    io_post(supervisor->_io, io_shard(supervisor->_io), &supervisor->_begin);
}

void supervisor_report_ready(struct supervisor *supervisor, const char *address)
{
    supervisor_send_ready(supervisor, "Listening on ", address);
    const char *line = getenv("RINGMAIN_READY_LINE");
    if (line != NULL && line[0] != '\0') {
        puts(line);
        fflush(stdout);
    }
}

void supervisor_report_stopping(struct supervisor *supervisor)
{
    if (!systemd_is_supervised())
        return;
    supervisor->_is_starting = false;
    io_timer_stop(supervisor->_io, &supervisor->_timer);
    /* The last backup of tiered storage may take as long as the shutdown. SUPERVISOR_EXIT_MS covers the handover
     * and the clients' time to move. systemd never shortens its own timeout. */
    int64_t limit_ms = 2 * (int64_t)boot_of(supervisor->_broker)->config->ringmain_stop_timeout_ms;
    char state[128];
    snprintf(state, sizeof state,
             "STOPPING=1\nSTATUS=Handing over leadership and flushing the logs\nEXTEND_TIMEOUT_USEC=%lld",
             (long long)(limit_ms + SUPERVISOR_EXIT_MS) * 1000);
    systemd_notify(state);
}
