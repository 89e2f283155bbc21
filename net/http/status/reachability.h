/* net/http/status/reachability.h -- sends the queries of replication/cluster/listener_check.h, for /in-sync and for the
 * heartbeats.
 *
 *   this node   -- DescribeCluster, view "reachable" or "reachable-voter" -->   another node
 *               <--------- a request that needs ClusterAction --------------
 *
 * Threads: control shard. Memory: the monitor's.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_REACHABILITY_H
#define RINGMAIN_NET_HTTP_STATUS_REACHABILITY_H

#include "core/wire/messages.h"
#include "io/base/page.h"
#include "net/handlers/node_query.h"
#include "replication/cluster/listener_check.h"

#define REACHABILITY_BROKER_VIEW "reachable"
#define REACHABILITY_VOTER_VIEW  "reachable-voter"

struct reachability {
    /* Two, because a connection runs one request at a time and two nodes may ask each other at once. */
    struct node_client querying, confirming;
    struct list _checks;
    struct listener_check _listeners;
    bool _is_stopping;
    struct io_timer _timer;
    struct node_query _query;
    struct describe_cluster_request _request;
    struct arena _arena;
    char _subject[12];
};

struct reachability_check {
    void (*done)(struct reachability_check *check); /* never inside reachability_start */
    struct list _link;
};

void reachability_init(struct reachability *reachability, struct control *control);
void reachability_stop(struct reachability *reachability);
bool reachability_is_idle(const struct reachability *reachability);
void reachability_fini(struct reachability *reachability);

/* Starts or joins a round, unless one has succeeded. True: there is nothing to wait for. False: done() follows. */
bool reachability_start(struct reachability *reachability, struct reachability_check *check) MUST_CHECK;
void reachability_add_reasons(const struct reachability *reachability, struct page *page); /* of the last round */

/* Turns the query into an attempt to use that listener of a node. `request` has to last as long as the query. */
void reachability_prepare_attempt(struct node_query *query, struct describe_cluster_request *request, int32_t node_id,
                                  enum node_route listener);

#endif
