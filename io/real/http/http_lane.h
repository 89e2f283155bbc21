/* io/real/http/http_lane.h -- io/reactor/http.h on the real machine: the threads that run libcurl.
 *
 *     shard: http_lane_start -> submitted -> thread: libcurl -> finished -> eventfd -> shard: done()
 *
 * A shard has up to two threads, each started by its first request: one for urgent requests, and one for the rest,
 * which may block on a disk. They run on the helper CPUs, and load libcurl themselves. TLS costs about 1.4 CPU seconds
 * per GB, which is why none of this runs on the event loop.
 */
#ifndef RINGMAIN_IO_REAL_HTTP_HTTP_LANE_H
#define RINGMAIN_IO_REAL_HTTP_HTTP_LANE_H

#include "io/reactor/http.h"

/* The entries of struct io_backend. */
enum err http_lane_start(struct io *io, struct io_http *http, const struct io_http_request *request) MUST_CHECK;
void http_lane_cancel(struct io *io, struct io_http *http);
void http_lane_set_rate(struct io *io, int64_t bytes_per_second);

/* After the shard's loop has ended. It joins the threads, and forgets the exchanges that are left. */
void http_lanes_close(struct io *io);

#endif
