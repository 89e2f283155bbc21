/* net/http/status/in_sync.h -- whether this node has finished its start, so that the next node may be stopped.
 *
 * It is in sync if it is ready, has caught up with the metadata log, is in the ISR of all its partitions, and the other
 * brokers reach it. Replicas that a reassignment is adding do not count, and neither do fenced brokers.
 *
 * Only the others can tell where the advertised name leads, because a DNS cache may still have the address of the
 * previous process. So all are asked, one after the other, until all have confirmed it in one round:
 *
 *   this node   -- DescribeCluster, view "reachable" -->   another broker
 *               <------- Metadata, by the name ---------
 *
 * Apache Kafka and older releases do not know that view, and count as having confirmed. Nothing is sent before the
 * first check.
 *
 * Threads: control shard. Memory: the monitor's. The reasons name no topic, because /in-sync needs no login.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_IN_SYNC_H
#define RINGMAIN_NET_HTTP_STATUS_IN_SYNC_H

#include "core/wire/messages.h"
#include "io/base/page.h"
#include "net/handlers/node_query.h"

#define IN_SYNC_VIEW           "in-sync"
#define IN_SYNC_REACHABLE_VIEW "reachable"
#define IN_SYNC_UNREACHABLE    "unreachable: " /* begins that reason */

/* Two are enough to show whether a given broker is the only one. */
enum { IN_SYNC_FAILURES_MAX = 2 };

struct in_sync_failures {
    int count;
    struct {
        int32_t broker_id;
        bool has_responded;
    } items[IN_SYNC_FAILURES_MAX];
};

struct in_sync {
    /* Two, because a connection runs one request at a time and two nodes may ask each other at once. */
    struct node_client querying, confirming;
    struct list _checks;
    struct in_sync_failures _running, _ended; /* of this round, and of the last one */
    bool _is_confirmed;
    struct node_query _query;
    struct describe_cluster_request _request;
    struct arena _arena;
    char _subject[12];
};

struct in_sync_check {
    void (*done)(struct in_sync_check *check); /* never inside in_sync_start */
    struct list _link;
};

void in_sync_init(struct in_sync *in_sync, struct control *control);
void in_sync_stop(struct in_sync *in_sync);
bool in_sync_is_idle(const struct in_sync *in_sync);
void in_sync_fini(struct in_sync *in_sync);

/* Starts or joins a round, unless one has succeeded. True: there is nothing to wait for. False: done() follows. */
bool in_sync_start(struct in_sync *in_sync, struct in_sync_check *check) MUST_CHECK;
/* After that: one line for each reason beyond those of health.h. */
void in_sync_add_reasons(const struct in_sync *in_sync, struct page *page);

#endif
