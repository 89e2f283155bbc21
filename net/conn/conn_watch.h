/* net/conn/conn_watch.h -- tells a handler's state that outlives its request when the connection has ended.
 *
 * Threads: the connection's shard. Memory: the watcher is its user's, and is not touched after closed().
 */
#ifndef RINGMAIN_NET_CONN_CONN_WATCH_H
#define RINGMAIN_NET_CONN_CONN_WATCH_H

#include "net/conn/request.h"

struct conn_watcher {
    void (*closed)(struct conn_watcher *watcher); /* when no request of the connection is running any more */
    struct conn_watcher *_next;
};

bool request_has_conn(const struct request *request); /* false: a local request, or a copy on another shard */
/* For a request with a connection. A watcher is known by its `closed`; NULL: the connection has no such one. */
struct conn_watcher *request_find_conn_watcher(const struct request *request,
                                               void (*closed)(struct conn_watcher *watcher));
void request_add_conn_watcher(const struct request *request, struct conn_watcher *watcher);

#endif
