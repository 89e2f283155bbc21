#include "replication/cluster/broker_probe.h"

#include "core/peer/peer.h"
#include "io/reactor/diag.h"
#include "replication/cluster/active_controller.h"

#include <stdio.h>

enum { PROBE_TRIES = 6, PROBE_PAUSE_MS = 25, PROBE_TIMEOUT_MIN_MS = 100, PROBE_HOST_SIZE = 256 };

struct probe {
    struct list link;
    struct active_controller *active;
    int32_t broker_id;
    int64_t broker_epoch, begun_ms;
    int tries;
    bool is_looking_up, is_stopped;
    struct io_job lookup;
    struct peer peer;
    struct io_timer again;
    enum err err;
    uint16_t port;
    char host[PROBE_HOST_SIZE];
};

static struct io *probe_io(const struct probe *probe)
{
    return probe->active->node->io;
}

static void probe_end(struct probe *probe)
{
    struct io *io = probe_io(probe);
    io_timer_stop(io, &probe->again);
    peer_fini(&probe->peer);
    list_remove(&probe->link);
    MEM_DELETE(io_mem(io), probe);
}

/* The broker has the same epoch, and has sent no heartbeat since the probe began. */
static bool probe_is_wanted(const struct probe *probe)
{
    const struct active_controller *active = probe->active;
    const struct image_broker *broker = image_broker_by_id(metadata_latest(active->node->metadata), probe->broker_id);
    return !probe->is_stopped && metadata_is_active(active->node->metadata) && broker != NULL && !broker->fenced &&
           broker->epoch == probe->broker_epoch &&
           sessions_heard_ms(&active->_sessions, probe->broker_id) <= probe->begun_ms;
}

/* A fifth of the short session timeout. A node that has just lost the quorum's leadership because it did not respond
 * gets the minimum. */
static int32_t probe_timeout_ms(const struct active_controller *active, int32_t broker_id)
{
    int32_t ms = (int32_t)(active->_sessions.quick_timeout_ms / 5);
    bool was_asked = quorum_missed(metadata_quorum(active->node->metadata)) == broker_id;
    return ms < PROBE_TIMEOUT_MIN_MS || was_asked ? PROBE_TIMEOUT_MIN_MS : ms;
}

static void probe_connect(struct probe *probe)
{
    probe->tries++;
    if (peer_open(&probe->peer) != ERR_OK)
        probe_end(probe);
}

static void probe_answered(struct peer *peer)
{
    struct probe *probe = CONTAINER_OF(peer, struct probe, peer);
    if (probe_is_wanted(probe)) {
        sessions_confirm(&probe->active->_sessions, probe->broker_id, io_now_ns(probe_io(probe)) / 1000000);
        active_controller_check(probe->active);
    }
    peer_close(peer);
}

static void probe_closed(struct peer *peer, enum err why)
{
    struct probe *probe = CONTAINER_OF(peer, struct probe, peer);
    struct io *io = probe_io(probe);
    if (!probe_is_wanted(probe)) {
        probe_end(probe);
        return;
    }
    if (why == ERR_REFUSED || why == ERR_TIMEOUT) {
        DIAG(io, DIAG_WARN, "a broker does not respond on its listener", "broker=%d at=%s:%u error=\"%s\"",
             (int)probe->broker_id, probe->host, (unsigned)probe->port, err_text(why));
        sessions_miss(&probe->active->_sessions, probe->broker_id);
        active_controller_check(probe->active);
        probe_end(probe);
        return;
    }
    int64_t pause_ns = ((int64_t)PROBE_PAUSE_MS << probe->tries) * 1000000;
    if (probe->tries == PROBE_TRIES || io_timer_start(io, &probe->again, io_now_ns(io) + pause_ns) != ERR_OK)
        probe_end(probe);
}

static void probe_again(struct io_timer *timer)
{
    struct probe *probe = CONTAINER_OF(timer, struct probe, again);
    if (probe_is_wanted(probe))
        probe_connect(probe);
    else
        probe_end(probe);
}

static void probe_look_up(struct io_job *job, struct fs *fs)
{
    struct probe *probe = CONTAINER_OF(job, struct probe, lookup);
    probe->err = io_resolve(probe_io(probe), probe->host, probe->port, &probe->peer.address);
}

static void probe_looked_up(struct io_job *job)
{
    struct probe *probe = CONTAINER_OF(job, struct probe, lookup);
    probe->is_looking_up = false;
    if (probe->err == ERR_OK && probe_is_wanted(probe))
        probe_connect(probe);
    else
        probe_end(probe);
}

void probe_begin(struct list *probes, struct active_controller *active, int32_t broker_id)
{
    struct io *io = active->node->io;
    const struct image *image = metadata_latest(active->node->metadata);
    const struct image_broker *broker = image_broker_by_id(image, broker_id);
    const struct image_endpoint *endpoint = broker == NULL ? NULL : image_broker_endpoint(image, broker);
    if (endpoint == NULL || broker->fenced)
        return;
    LIST_EACH(it, probes)
    if (CONTAINER_OF(it, struct probe, link)->broker_id == broker_id)
        return;
    struct probe *probe = MEM_NEW(io_mem(io), struct probe);
    if (probe == NULL)
        return;
    *probe = (struct probe){.active = active,
                            .broker_id = broker_id,
                            .broker_epoch = broker->epoch,
                            .begun_ms = io_now_ns(io) / 1000000,
                            .lookup = {.work = probe_look_up, .done = probe_looked_up},
                            .again.fire = probe_again,
                            .port = endpoint->port};
    snprintf(probe->host, sizeof probe->host, "%s", endpoint->host);
    peer_init(&probe->peer, io);
    probe->peer.up = probe_answered;
    probe->peer.down = probe_closed;
    probe->peer.client_id = slice_from_string(active->node->client_id);
    probe->peer.connect_timeout_ms = probe_timeout_ms(active, broker_id);
    list_push_back(probes, &probe->link);
    if (io_address_parse(probe->host, probe->port, &probe->peer.address)) {
        probe_connect(probe);
        return;
    }
    probe->is_looking_up = true;
    io_job_start(io, &probe->lookup);
}

void probes_stop(struct list *probes)
{
    LIST_EACH(it, probes)
    {
        struct probe *probe = CONTAINER_OF(it, struct probe, link);
        probe->is_stopped = true;
        if (probe->peer.state != PEER_OFF)
            peer_close(&probe->peer);
        else if (!probe->is_looking_up)
            probe_end(probe);
    }
}

void probes_free(struct list *probes, struct io *io)
{
    for (struct list *it; (it = list_pop_front(probes)) != NULL;) {
        struct probe *probe = CONTAINER_OF(it, struct probe, link);
        peer_fini(&probe->peer);
        MEM_DELETE(io_mem(io), probe);
    }
}
