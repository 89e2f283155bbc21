/* net/conn/local_request.h -- a request without a connection: the one inside an Envelope, or one that originates in
 * this process (net/handlers/internal_request.h). It passes the same pipeline, and handlers cannot tell the difference.
 *
 *   local_request_open -> pipeline_dispatch(&local->request) -> ... -> done() -> local_request_close
 *
 * Threads: the shard given to local_request_open. Memory: the struct and the frame stay until local_request_close,
 * which must not be called inside done(), because the handler may still be running.
 */
#ifndef RINGMAIN_NET_CONN_LOCAL_REQUEST_H
#define RINGMAIN_NET_CONN_LOCAL_REQUEST_H

#include "net/conn/request.h"

/* Zero-initialise, then set done and session. */
struct local_request {
    void (*done)(struct local_request *local); /* may run inside pipeline_dispatch */
    struct request_session session;

    /* From done() on: */
    bool has_failed;                    /* a connection would have been closed */
    const struct wire_writer *response; /* the whole frame, with file ranges for a fetch; NULL: there is none */
    size_t body_pos;                    /* where its body begins */
    bool not_controller;                /* the response, or a part of it, says NOT_CONTROLLER */

    struct request request;
};

/* frame: header and body. ERR_CORRUPT, ERR_UNSUPPORTED: it has no header of a known API and version. */
enum err local_request_open(struct local_request *local, struct io *io, struct shard *shard,
                            const struct request_hooks *hooks, struct slice frame) MUST_CHECK;
/* Nobody needs the response any more; done() still follows, never inside this call. */
void local_request_abandon(struct local_request *local);
void local_request_close(struct local_request *local); /* harmless when it was not opened */

#endif
