#include "net/tools/client/probe.h"

static void client_probe_finish(struct client_probe *probe, enum err err)
{
    if (probe->is_done)
        return;
    probe->is_done = true;
    probe->err = err;
}

static void client_probe_call_done(struct peer_call *call)
{
    struct client_probe *probe = CONTAINER_OF(call, struct client_probe, _call);
    if (!probe->is_done)
        client_probe_finish(probe, call->err == ERR_OK ? peer_decode(call, probe->response) : call->err);
    peer_close(&probe->_peer);
}

static void client_probe_connected(struct peer *peer)
{
    struct client_probe *probe = CONTAINER_OF(peer, struct client_probe, _peer);
    int version = peer_version(peer, probe->_api_key);
    probe->was_connected = true;
    enum err err = version < 0 ? ERR_UNSUPPORTED
                               : peer_send(peer, &probe->_call, probe->_api_key, (int16_t)version, probe->_request);
    if (err != ERR_OK)
        client_probe_finish(probe, err);
}

static void client_probe_disconnected(struct peer *peer, enum err why)
{
    client_probe_finish(CONTAINER_OF(peer, struct client_probe, _peer), why);
}

struct client_probe *client_probes_start(struct client_probes *probes, struct slice host, int32_t port, int16_t api_key,
                                         const void *request)
{
    struct client_probe *probe = ARENA_NEW(probes->arena, struct client_probe);
    void *response = arena_alloc(probes->arena, wire_api_find(api_key)->response->root->size);
    if (probe == NULL || response == NULL)
        return NULL;
    *probe = (struct client_probe){.response = response,
                                   ._request = request,
                                   ._api_key = api_key,
                                   ._call = {.done = client_probe_call_done, .arena = probes->arena},
                                   ._next = probes->_first};
    probes->_first = probe;
    peer_init(&probe->_peer, probes->client->io);
    probe->_peer.client_id = SLICE_LITERAL("ringmain");
    probe->_peer.security = &probes->client->security;
    probe->_peer.connect_timeout_ms = INT32_MAX;
    probe->_peer.up = client_probe_connected;
    probe->_peer.down = client_probe_disconnected;
    bool is_valid = port >= 1 && port <= UINT16_MAX && host.length > 0 &&
                    stream_endpoint_set(&probe->_peer.endpoint, host, (uint16_t)port);
    enum err err = is_valid ? peer_open(&probe->_peer) : ERR_INVALID;
    if (err != ERR_OK)
        client_probe_finish(probe, err);
    return probe;
}

void client_probes_stop(struct client_probes *probes)
{
    for (struct client_probe *probe = probes->_first; probe != NULL; probe = probe->_next) {
        client_probe_finish(probe, ERR_TIMEOUT);
        peer_close(&probe->_peer);
    }
    for (struct client_probe *probe = probes->_first; probe != NULL; probe = probe->_next) {
        while (probe->_peer.state != PEER_OFF)
            probes->client->turn(probes->client);
        peer_fini(&probe->_peer);
    }
    probes->_first = NULL;
}

const char *client_probe_failure(const struct client_probe *probe)
{
    if (!probe->is_done || probe->err == ERR_TIMEOUT)
        return "no response in time";
    return peer_failure_text(&probe->_peer, probe->err);
}
