/* net/conn/request_internal.h -- what the origins of requests share: connections, local requests and cross-shard
 * copies.
 *
 *   request_begin_response -> handler -> request_complete -> [throttle hook] -> its origin -> request_release
 */
#ifndef RINGMAIN_NET_CONN_REQUEST_INTERNAL_H
#define RINGMAIN_NET_CONN_REQUEST_INTERNAL_H

#include "net/conn/request.h"

enum request_outcome { OUTCOME_RESPOND, OUTCOME_DROP, OUTCOME_CLOSE };

enum {
    REQUEST_NO_ERROR_CODE = INT16_MIN,
    REQUEST_SIZE_BYTES = 4,          /* the length prefix of a frame */
    REQUEST_ARENA_LIMIT = 256 << 20, /* decoded structs are larger than their bytes */
};

/* The response of a completed request. That of a moved request is in the other shard's memory and must not grow. */
static inline struct wire_writer *request_response(struct request *request)
{
    while (request->_copy != NULL)
        request = request->_copy;
    return &request->out;
}

/* request.c */
void request_begin_response(struct request *request);                /* writes the size and the header */
size_t request_response_header_bytes(const struct request *request); /* how much that was */
void request_complete(struct request *request, enum request_outcome outcome);
void request_abandon(struct request *request); /* its client has gone */
void request_release(struct request *request); /* its response has been sent or discarded */

/* request_move.c */
void request_free_copy(struct request *request);

/* throttle.c: runs the completion hook and sets throttle_time_ms. Returns how long to mute the client, in ms. */
int32_t request_throttle(struct request *request);

/* requests.c */
void conn_complete_request(struct request *request, int32_t throttle_ms);

#endif
