#include "replication/cluster/broker_probe.h"

#include "core/peer/peer.h"
#include "io/base/array.h"
#include "io/base/backoff.h"
#include "io/base/duration.h"
#include "io/base/host_port.h"
#include "io/reactor/diag.h"
#include "replication/cluster/active_controller.h"

enum {
    PROBE_PAUSE_MS = 50, /* doubles with each attempt */
    PROBE_SUSPECT_PAUSE_MAX_MS = 200,
    PROBE_TIMEOUT_MS = 2000,
    PROBE_ROUTINE_INTERVAL_MS = 10000,
    PROBE_ROUTINE_FAILURES_MAX = 2, /* one may be the failure that the next election is about */
    PROBE_PENDING_MS = 120000,      /* longer than usual DNS caches; after that a firewall is the likely cause */
    KAFKA_HEARTBEAT_INTERVAL_MS = 2000,
};

/* One epoch of one broker. */
struct probe {
    struct list link;
    struct broker_probes *all;
    int32_t broker_id;
    int64_t broker_epoch;
    struct peer peer;
    struct io_timer timer;    /* until the next attempt */
    bool has_response;        /* in this attempt */
    bool is_reachable;        /* a failure counts */
    bool is_ringmain;         /* by its last response */
    bool has_logged_tls;      /* that TLS fails, or that this node has no settings for it */
    bool is_obsolete;         /* it is freed when its connection has closed */
    int failure_count;        /* in a row */
    int64_t pending_until_ms; /* 0: it has responded */
    bool was_refused;         /* the last attempt; a broker opens its listener only after it is unfenced */
    struct probe_suspicion {
        bool is_open;
        bool has_successor; /* another process has registered with its endpoint or one of its log directories */
        int64_t begun_ms, counts_from_ms;
        int attempt_count;
    } suspicion;
};

static void probe_connect(struct probe *probe);

static const struct cluster_node *probe_node(const struct probe *probe)
{
    return probe->all->_active->node;
}

static int64_t probe_now_ms(const struct probe *probe)
{
    return io_now_ns(probe_node(probe)->io) / NS_PER_MS;
}

static void probe_free(struct probe *probe)
{
    struct io *io = probe_node(probe)->io;
    io_timer_stop(io, &probe->timer);
    peer_fini(&probe->peer);
    list_remove(&probe->link);
    MEM_DELETE(io_mem(io), probe);
}

static void probe_retire(struct probe *probe)
{
    probe->is_obsolete = true;
    if (probe->peer.state == PEER_OFF)
        probe_free(probe);
    else
        peer_close(&probe->peer);
}

static void probe_wait(struct probe *probe, int64_t ms)
{
    struct io *io = probe_node(probe)->io;
    enum err err = io_timer_start(io, &probe->timer, io_now_ns(io) + ms * NS_PER_MS);
    MAYBE(err != ERR_OK); /* broker_probes_update starts it again */
}

/* ---- suspects ---------------------------------------------------------------------------------------------------- */

/* A registration with this controller's id is that of its own previous process, which had the broker role. */
static bool probe_is_of_own_node(const struct probe *probe)
{
    return probe->broker_id == probe_node(probe)->id;
}

/* This node is still the active controller, and the broker has sent no heartbeat since the suspicion began. */
static bool probe_is_suspect(const struct probe *probe)
{
    const struct active_controller *active = probe->all->_active;
    const struct image_broker *broker = image_broker_by_id(metadata_latest(active->node->metadata), probe->broker_id);
    return probe->suspicion.is_open && metadata_is_active(active->node->metadata) && broker != NULL &&
           !broker->fenced && broker->epoch == probe->broker_epoch &&
           sessions_contact_ms(&active->_sessions, probe->broker_id) <= probe->suspicion.begun_ms;
}

/* The time in which a live broker sends a heartbeat. */
static int64_t probe_grace_ms(const struct probe *probe)
{
    return SESSIONS_LATE_MS + (probe->is_ringmain ? 0 : KAFKA_HEARTBEAT_INTERVAL_MS);
}

static void probe_suspect(struct probe *probe, int64_t grace_ms)
{
    int64_t now_ms = probe_now_ms(probe);
    if (probe_is_suspect(probe)) {
        probe->suspicion.counts_from_ms = MIN(probe->suspicion.counts_from_ms, now_ms + grace_ms);
        return;
    }
    probe->suspicion =
        (struct probe_suspicion){.is_open = true, .begun_ms = now_ms, .counts_from_ms = now_ms + grace_ms};
    if (probe->peer.state == PEER_OFF)
        probe_connect(probe);
    else
        peer_close(&probe->peer); /* its response may predate the failure; probe_closed starts the next attempt */
}

/* A timeout, a missing route or a connection that a proxy closes is only silence. */
static bool probe_failure_counts(const struct probe *probe, enum err why)
{
    const struct probe_suspicion *suspicion = &probe->suspicion;
    if (probe->has_response || why == ERR_CANCELED || probe_now_ms(probe) < suspicion->counts_from_ms)
        return false;
    return suspicion->has_successor || (why == ERR_REFUSED && (probe->is_reachable || probe_is_of_own_node(probe)));
}

static void probe_end_session(struct probe *probe, enum err why)
{
    struct active_controller *active = probe->all->_active;
    ASSERT(probe_is_suspect(probe) && !probe->has_response);
    if (!image_broker_by_id(metadata_latest(active->node->metadata), probe->broker_id)->in_controlled_shutdown)
        DIAG(active->node->io, DIAG_WARN, "a broker does not respond on its listener", "broker=%d at=%s error=\"%s\"",
             (int)probe->broker_id, HOST_PORT(probe->peer.endpoint.host, probe->peer.endpoint.port), err_text(why));
    probe->is_reachable = probe->suspicion.is_open = false; /* if a new firewall was the cause, it costs one fencing */
    sessions_expire(&active->_sessions, probe->broker_id);
    active_controller_check(active);
    probe_wait(probe, PROBE_PAUSE_MS);
}

static void probe_evaluate(struct probe *probe, enum err why)
{
    if (probe_failure_counts(probe, why))
        probe_end_session(probe, why);
    else if (why == ERR_CANCELED && !probe->has_response)
        probe_wait(probe, 0);
    else
        probe_wait(probe, backoff_after(probe->suspicion.attempt_count++, PROBE_PAUSE_MS, PROBE_SUSPECT_PAUSE_MAX_MS));
}

/* ---- attempts ---------------------------------------------------------------------------------------------------- */

static void probe_connect(struct probe *probe)
{
    io_timer_stop(probe_node(probe)->io, &probe->timer);
    probe->suspicion.is_open = probe_is_suspect(probe);
    probe->has_response = false;
    if (peer_open(&probe->peer) != ERR_OK)
        probe_wait(probe, PROBE_PAUSE_MS);
}

static void probe_timer_fired(struct io_timer *timer)
{
    probe_connect(CONTAINER_OF(timer, struct probe, timer));
}

static void probe_responded(struct peer *peer)
{
    struct probe *probe = CONTAINER_OF(peer, struct probe, peer);
    probe->has_response = probe->is_reachable = true;
    probe->is_ringmain = peer->is_verified;
    probe->failure_count = 0;
    probe->pending_until_ms = 0;
    if (probe_is_suspect(probe)) {
        sessions_confirm(&probe->all->_active->_sessions, probe->broker_id, probe_now_ms(probe));
        active_controller_check(probe->all->_active);
    }
    peer_close(peer);
}

/* Until a broker is reached, the pause between attempts grows from 100 ms to the routine interval. */
static int64_t probe_routine_pause_ms(const struct probe *probe)
{
    return probe->is_reachable ? PROBE_ROUTINE_INTERVAL_MS
                               : backoff_after(probe->failure_count, PROBE_PAUSE_MS, PROBE_ROUTINE_INTERVAL_MS);
}

/* Apache Kafka's controllers need no TLS settings for brokers, so a configuration that comes from there may lack them.
 * */
static void probe_log_tls(struct probe *probe, enum err why)
{
    if ((why != ERR_TLS && why != ERR_UNSUPPORTED) || probe->has_logged_tls)
        return;
    probe->has_logged_tls = true;
    DIAG(probe_node(probe)->io, DIAG_INFO, "a broker cannot be probed, so only its session timeout detects its failure",
         "broker=%d at=%s reason=\"%s\"", (int)probe->broker_id,
         HOST_PORT(probe->peer.endpoint.host, probe->peer.endpoint.port), peer_failure_text(&probe->peer, why));
}

static void probe_closed(struct peer *peer, enum err why)
{
    struct probe *probe = CONTAINER_OF(peer, struct probe, peer);
    if (probe->is_obsolete) {
        probe_free(probe);
        return;
    }
    probe_log_tls(probe, why);
    probe->was_refused = why == ERR_REFUSED;
    probe->suspicion.is_open = probe_is_suspect(probe);
    if (probe->suspicion.is_open) {
        probe_evaluate(probe, why);
        return;
    }
    if (!probe->has_response && probe->failure_count < INT16_MAX &&
        ++probe->failure_count >= PROBE_ROUTINE_FAILURES_MAX)
        probe->is_reachable = false;
    probe_wait(probe, probe_routine_pause_ms(probe));
}

/* ---- the set of brokers ------------------------------------------------------------------------------------------ */

static struct probe *broker_probes_find(const struct broker_probes *probes, int32_t broker_id)
{
    LIST_EACH_ENTRY (struct probe, probe, &probes->_list, link)
        if (probe->broker_id == broker_id && !probe->is_obsolete)
            return probe;
    return NULL;
}

static void broker_probes_add(struct broker_probes *probes, const struct image *image,
                              const struct image_broker *broker)
{
    const struct cluster_node *node = probes->_active->node;
    const struct image_endpoint *endpoint = image_broker_endpoint(image, broker);
    struct stream_endpoint target = {.security = STREAM_PLAINTEXT};
    if (endpoint == NULL || !stream_endpoint_set(&target, slice_from_string(endpoint->host), endpoint->port))
        return;
    struct probe *probe = MEM_NEW(io_mem(node->io), struct probe);
    if (probe == NULL)
        return;
    *probe = (struct probe){
        .all = probes, .broker_id = broker->id, .broker_epoch = broker->epoch, .timer.fire = probe_timer_fired};
    probe->pending_until_ms = probe_now_ms(probe) + PROBE_PENDING_MS;
    peer_init(&probe->peer, node->io);
    probe->peer.up = probe_responded;
    probe->peer.down = probe_closed;
    probe->peer.client_id = slice_from_string(node->client_id);
    probe->peer.endpoint = target;
    probe->peer.endpoint.security = (enum stream_security)endpoint->security;
    probe->peer.security = node->to_brokers;
    probe->peer.connect_timeout_ms = PROBE_TIMEOUT_MS;
    probe->peer.secure_timeout_ms = PROBE_ROUTINE_INTERVAL_MS;
    probe->peer.skips_login = true;
    probe->peer.node_id = broker->id;
    probe->peer.cluster_id = image->cluster_id;
    list_push_back(&probes->_list, &probe->link);
    probe_connect(probe);
}

void broker_probes_update(struct broker_probes *probes)
{
    const struct cluster_node *node = probes->_active->node;
    const struct image *image = metadata_latest(node->metadata);
    int32_t leader = quorum_leader(metadata_quorum(node->metadata));
    if (probes->_is_stopped || !image->config->is_controller)
        return;
    if (leader >= 0 && leader != node->id)
        probes->_previous_leader = leader;
    LIST_EACH_ENTRY (struct probe, probe, &probes->_list, link) {
        const struct image_broker *broker = image_broker_by_id(image, probe->broker_id);
        if (broker == NULL || broker->fenced || broker->epoch != probe->broker_epoch)
            probe_retire(probe);
        else if (probe->peer.state == PEER_OFF && !io_timer_running(&probe->timer))
            probe_connect(probe);
    }
    for (int32_t i = 0; i < image->broker_count; i++) {
        const struct image_broker *broker = &image->brokers[i];
        bool is_own = broker->id == node->id && image->config->is_broker;
        if (!broker->fenced && !is_own && broker_probes_find(probes, broker->id) == NULL)
            broker_probes_add(probes, image, broker);
    }
}

void broker_probes_suspect(struct broker_probes *probes, int32_t broker_id)
{
    struct probe *probe = broker_probes_find(probes, broker_id);
    if (probe == NULL)
        return;
    int64_t silent_ms = probe_now_ms(probe) - sessions_contact_ms(&probes->_active->_sessions, broker_id);
    probe_suspect(probe, MAX(probe_grace_ms(probe) - silent_ms, 0));
}

void broker_probes_note_disconnect(struct broker_probes *probes, int32_t broker_id)
{
    struct probe *probe = broker_probes_find(probes, broker_id);
    if (probe != NULL)
        probe_suspect(probe, 0);
}

/* A broker that is no voter may need seconds to find this controller, so it begins with a full session. */
void broker_probes_take_over(struct broker_probes *probes)
{
    const struct quorum *quorum = metadata_quorum(probes->_active->node->metadata);
    broker_probes_update(probes);
    LIST_EACH_ENTRY (struct probe, probe, &probes->_list, link) {
        bool is_likely_dead = probe->broker_id == probes->_previous_leader || probe_is_of_own_node(probe);
        probe->suspicion.is_open = false;
        if (probe->is_obsolete)
            continue;
        if (probe->is_ringmain && quorum_has_voter(quorum, probe->broker_id))
            sessions_note_ringmain(&probes->_active->_sessions, probe->broker_id);
        probe_suspect(probe, is_likely_dead ? 0 : probe_grace_ms(probe));
    }
    probes->_previous_leader = -1;
}

static bool probe_has_successor(const struct probe *probe, const struct image_broker *broker,
                                const struct broker_registration_request *request)
{
    if (uuid_equal(broker->incarnation, request->incarnation_id))
        return false;
    for (int32_t i = 0; i < request->listeners.count; i++)
        if (request->listeners.items[i].port == probe->peer.endpoint.port &&
            slice_equal_string(request->listeners.items[i].host, probe->peer.endpoint.host))
            return true;
    for (int32_t i = 0; i < request->log_dirs.count; i++)
        if (uuids_contain(broker->log_dirs, broker->log_dir_count, request->log_dirs.items[i]))
            return true;
    return false;
}

void broker_probes_note_registration(struct broker_probes *probes, const struct broker_registration_request *request)
{
    const struct image *image = metadata_latest(probes->_active->node->metadata);
    const struct image_broker *broker = image_broker_by_id(image, request->broker_id);
    struct probe *probe = broker_probes_find(probes, request->broker_id);
    if (probe == NULL || broker == NULL || !slice_equal_string(request->cluster_id, image->cluster_id) ||
        !probe_has_successor(probe, broker, request))
        return;
    if (sessions_contact_ms(&probes->_active->_sessions, broker->id) < 0)
        return; /* its session has ended already, and the fencing waits for other brokers */
    if (sessions_is_confirmed(&probes->_active->_sessions, broker->id))
        broker_probes_suspect(probes, broker->id); /* the new process may run on a copy of its disk */
    else
        probe_suspect(probe, 0);
    probe->suspicion.has_successor = true;
}

/* ---- start and stop ---------------------------------------------------------------------------------------------- */

static bool broker_probes_is_pending(const struct controller_reach *reach, int32_t broker_id)
{
    const struct probe *probe = broker_probes_find(CONTAINER_OF(reach, const struct broker_probes, reach), broker_id);
    return probe != NULL && !probe->was_refused && !probe->has_logged_tls &&
           probe_now_ms(probe) < probe->pending_until_ms;
}

void broker_probes_init(struct broker_probes *probes, struct active_controller *active)
{
    *probes = (struct broker_probes){.reach = {broker_probes_is_pending}, ._active = active, ._previous_leader = -1};
    list_init(&probes->_list);
}

void broker_probes_stop(struct broker_probes *probes)
{
    probes->_is_stopped = true;
    LIST_EACH (it, &probes->_list)
        probe_retire(CONTAINER_OF(it, struct probe, link));
}

bool broker_probes_is_idle(const struct broker_probes *probes)
{
    return list_empty(&probes->_list);
}

void broker_probes_fini(struct broker_probes *probes)
{
    LIST_EACH (it, &probes->_list)
        probe_free(CONTAINER_OF(it, struct probe, link));
}
