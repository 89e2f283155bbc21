#include "core/peer/peer_silence.h"

#include "core/peer/peer_login.h"

int64_t peer_silent_since_ns(const struct peer *peer)
{
    if (list_empty(&peer->_calls))
        return INT64_MAX;
    return MAX(CONTAINER_OF(peer->_calls.next, struct peer_call, _link)->_sent_ns, peer->_heard_ns);
}

bool peer_is_dialing(const struct peer *peer)
{
    return peer->state == PEER_CONNECTING && !stream_is_open(&peer->_stream) && !dialer_awaits_name(&peer->dialer);
}

bool peer_is_stalled(struct peer *peer)
{
    if (!stream_is_open(&peer->_stream))
        return false;
    stream_watch(&peer->_stream);
    return stream_is_stalled(&peer->_stream);
}

void peer_abandon(struct peer *peer, enum err why, const char *text)
{
    if (stream_is_open(&peer->_stream))
        stream_discard_on_close(&peer->_stream);
    peer_fail_because(peer, why, "%s", text);
}
