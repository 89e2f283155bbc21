#include "core/peer/peer_progress.h"

#include "core/wire/messages.h"
#include "io/base/duration.h"

enum {
    PROGRESS_INTERVAL_MS = 125,
    PROGRESS_REPORTS_MAX = 256, /* they cover the default of replica.lag.time.max.ms */
    PROGRESS_VERSION = 2,       /* the last without fields */
    PROGRESS_RESPONSE_BYTES = 64 << 10,
};

struct peer_progress {
    struct peer_call call;
    struct peer *peer;
    struct arena arena;
};

static void peer_progress_report_done(struct peer_call *call)
{
    struct peer_progress *progress = CONTAINER_OF(call, struct peer_progress, call);
    struct peer *peer = progress->peer;
    peer->_progress_count--;
    arena_fini(&progress->arena);
    MEM_DELETE(io_mem(peer->_io), progress);
}

void peer_progress_report(struct peer *peer)
{
    static const struct api_versions_request request;
    if (peer->_heard_ns - peer->_progress_ns < PROGRESS_INTERVAL_MS * NS_PER_MS || !peer->is_verified ||
        peer->_progress_count >= PROGRESS_REPORTS_MAX)
        return;
    struct peer_progress *progress = MEM_NEW(io_mem(peer->_io), struct peer_progress);
    if (progress == NULL)
        return;
    const struct peer_call *fetch = CONTAINER_OF(peer->_calls.next, struct peer_call, _link);
    peer->_progress_ns = peer->_heard_ns;
    peer->_progress_count++;
    progress->peer = peer;
    arena_init(&progress->arena, io_mem(peer->_io), PROGRESS_RESPONSE_BYTES);
    progress->call = (struct peer_call){
        .done = peer_progress_report_done, .arena = &progress->arena, .timeout_ms = fetch->timeout_ms};
    if (peer_send(peer, &progress->call, API_VERSIONS, PROGRESS_VERSION, &request) != ERR_OK)
        peer_progress_report_done(&progress->call);
}
