/* core/peer/peer.h -- one connection to another node as a client of Kafka's protocol: requests out, responses in order.
 *
 *        peer_open              connected, TLS        versions agreed, SASL, up()
 *   OFF -----------> CONNECTING ---------> AGREEING --------------------------> UP
 *    ^                   |                     |                                 |
 *    |  down()           v                     v                                 v
 *    +--------------- CLOSING <----- peer_close, a timeout, a broken connection, an invalid response
 *
 * Invariants: at most one receive and one send are in the ring, and what they point to stays where it is until they
 * have come back: CLOSING waits for them. Every call completes once, never inside peer_send or peer_close: its
 * response, or why the connection ended (the request may have been carried out all the same). After the last of them
 * comes down(). Responses: one of more than PEER_HEAD_BYTES is received straight into the memory where it stays
 * (call->arena), so that a follower can append from there; of smaller ones the few bytes are copied once.
 * Core: the shard that owns the io. Memory: requests are encoded into the peer's own buffers, the request struct may go
 * after peer_send; struct peer must stay until down(). Errors: no memory for a response ends the connection.
 * Connecting (io/stream/dialer.h) tries all addresses of the endpoint. With a node id and a cluster id, the handshake
 * names the node that is expected; another one refuses, and the next address is tried (in the end: ERR_WRONG_NODE).
 * With detects_stalls, an address that accepts the connection and stays silent is also left for the next one.
 * Before a SASL session expires, the next request starts a new login and is held back until that has succeeded.
 * Source: KIP-35 and KIP-511 (ApiVersions: a node that does not know our version of it responds in its oldest),
 * KIP-1242 (the check of node and cluster; of Apache Kafka, only brokers from 4.4 on make it).
 */
#ifndef RINGMAIN_CORE_PEER_PEER_H
#define RINGMAIN_CORE_PEER_PEER_H

#include "core/peer/peer_security.h"
#include "core/wire/api.h"
#include "io/base/arena.h"
#include "io/stream/dialer.h"

enum { PEER_HEAD_BYTES = 4096, PEER_APIS = 96, PEER_RESPONSE_MAX = 256 << 20, PEER_FAILURE_SIZE = 384 };

enum peer_state { PEER_OFF, PEER_CONNECTING, PEER_AGREEING, PEER_UP, PEER_CLOSING };

/* A request on its way, embedded by its user; zero-initialise. Until done() it belongs to the peer, its arena too. */
struct peer_call {
    void (*done)(struct peer_call *call); /* the last use by the peer */
    struct arena *arena;                  /* takes the response's frame and what peer_decode makes of it */
    int32_t timeout_ms;                   /* without a byte of a response, the connection ends; 0: waits for ever */
    int32_t extra_wait_ms;                /* an idle fetch's response is due so much later than others */
    enum err err;                         /* in done() */
    struct slice body; /* in done(): the response behind its header; none for a produce with acks=0 */
    int16_t api_key, version;
    struct list _link;
    int32_t _correlation_id;
    int64_t _sent_ns;
};

struct peer {
    /* The user's, set between peer_init and peer_open: */
    void (*up)(struct peer *peer);
    void (*down)(struct peer *peer, enum err why); /* it is off: may be opened again, or freed */
    struct slice client_id;
    bool drops_unsent;          /* at its end: a request that was given up does not arrive later */
    int32_t connect_timeout_ms; /* until up() */
    int32_t secure_timeout_ms;  /* extends that on a secured listener: from the connect or the last step of TLS */
    size_t response_max_bytes;  /* a longer one ends the connection with ERR_LIMIT */
    bool detects_stalls;        /* ends with ERR_STALLED when the network stops delivering (stream_is_stalled) */
    struct stream_endpoint endpoint;
    struct io_address address;            /* if it has a port, peer_open makes it the endpoint */
    int32_t node_id;                      /* expected there; negative: any */
    const char *cluster_id;               /* likewise; NULL: any. Stays until down() */
    const struct peer_security *security; /* NULL: only a PLAINTEXT endpoint can be reached */
    bool skips_login;                     /* it is up after ApiVersions, and will send no request */

    enum peer_state state;    /* to be read, as are the next two */
    bool is_verified;         /* while it is up: the node is Ringmain and has confirmed its id and cluster */
    bool serves_idle_fetches; /* from up() on: its ApiVersions response has ringmain_idle_fetches */
    struct dialer dialer;
    struct io *_io;
    enum err _why; /* it is closing */
    struct stream _stream;
    int16_t _hello_version;    /* of ApiVersions */
    int _wrong_node_count;     /* since peer_open */
    int _silent_address_count; /* since it was last up */
    bool _is_address_silent;   /* it is closing in order to try the next address */
    bool _was_agreeing, _receiving, _sending;
    int32_t _next_id;
    int64_t _open_until_ns, _heard_ns, _stall_checked_ns;
    struct io_timer _timer; /* runs while it is not off */
    struct io_op _receive;
    struct io_send _send;
    struct io_piece _piece;
    struct wire_writer _out, _next;        /* bytes that are being sent, and those behind them */
    struct list _calls;                    /* in the order of their responses */
    struct list _silent_out, _silent_next; /* those without a response, by the buffer they are in */
    struct peer_login *_login;             /* during a SASL exchange */
    int64_t _reauthenticate_ns;            /* 0: never */
    struct wire_writer _held;              /* requests that wait for the end of a re-authentication */
    struct list _held_calls, _held_silent;
    char _failure[PEER_FAILURE_SIZE];
    struct peer_call _hello;
    struct arena _arena; /* for the response to it */
    int16_t _lowest[PEER_APIS], _highest[PEER_APIS];
    uint8_t *_frame; /* the response that is being received, behind its length; NULL: none has begun */
    size_t _frame_length, _frame_got;
    size_t _head_length;
    uint8_t _head[PEER_HEAD_BYTES];
};

void peer_init(struct peer *peer, struct io *io);
/* While it is off, or after its event loop has ended. The remaining calls then complete. */
void peer_fini(struct peer *peer);
/* While it is off. up() or down() follows. */
enum err peer_open(struct peer *peer) MUST_CHECK;
/* down() follows, with ERR_CANCELED; harmless when it is off or closing. */
void peer_close(struct peer *peer);
/* The same with a reason of the caller's, such as ERR_WRONG_NODE. The next peer_open prefers another address. */
void peer_fail(struct peer *peer, enum err why);
/* The reason for an error of the newest connection, as a phrase. After ERR_TLS and ERR_AUTHENTICATION it has the
 * details, in printable ASCII without double quotes or backslashes. */
const char *peer_failure_text(const struct peer *peer, enum err why);
bool peer_is_securing(const struct peer *peer); /* it is connected to a TLS or SASL listener, and not up yet */
bool peer_awaits_response(const struct peer *peer);
/* The highest version of an API that both sides know, while it is up; -1: there is none. */
int peer_version(const struct peer *peer, int16_t api_key);
/* request: the API's struct. An error means that nothing was started: ERR_CLOSED: it is not up; ERR_NO_MEMORY;
 * ERR_INVALID: the request does not fit into this version. */
enum err peer_send(struct peer *peer, struct peer_call *call, int16_t api_key, int16_t version,
                   const void *request) MUST_CHECK;
/* In done() or later: the response struct of the call's API, in the call's arena, pointing into the frame. */
enum err peer_decode(const struct peer_call *call, void *response) MUST_CHECK;

#endif
