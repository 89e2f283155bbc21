/* net/conn/conn_watch.h -- tells a handler's state that outlives its request when the connection has ended.
 *
 * Threads: the connection's shard. Memory: the watcher is its user's, and is not touched after closed().
 */
#ifndef RINGMAIN_NET_CONN_CONN_WATCH_H
#define RINGMAIN_NET_CONN_CONN_WATCH_H

#include "net/conn/request.h"

struct conn_watcher {
    void (*closed)(struct conn_watcher *watcher); /* when no request of the connection is running any more */
};

/* Where the request's connection keeps its one watcher, which is NULL at first. NULL: it has no connection. */
struct conn_watcher **request_conn_watcher(const struct request *request);

#endif
