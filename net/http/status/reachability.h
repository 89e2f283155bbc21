/* net/http/status/reachability.h -- whether the other nodes can use this node's listeners.
 *
 * Only they can tell: a DNS cache may still have the address of the previous process, and this node may refuse their
 * certificate, login or principal. So each is asked to try, one after the other, until all have succeeded in one round:
 *
 *   this node   -- DescribeCluster, view "reachable" or "reachable-voter" -->   another node
 *               <--------- a request that needs ClusterAction --------------
 *
 * A broker asks all unfenced brokers about each of its roles. A node that is only a controller asks the active one.
 *
 * Release 0.7 tries only the inter-broker listener, and needs no permission there. Earlier releases and Apache Kafka
 * try nothing. In their place, or if all are fenced, this node connects to its own listener. That does not show how
 * they resolve its name, so unless they have connected already (net/broker/peer_contacts.h), a new process also waits
 * for DNS caches to expire.
 *
 * If brokers have tried the inter-broker listener and none has succeeded, twice in a row, the heartbeats report that,
 * and the controller elects other leaders. Such a round repeats by itself. A broker with an authorizer, TLS or logins
 * between brokers also starts rounds by itself, at growing intervals, until one broker has reached it. Other nodes send
 * nothing before the first check.
 *
 * Threads: control shard. Memory: the monitor's.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_REACHABILITY_H
#define RINGMAIN_NET_HTTP_STATUS_REACHABILITY_H

#include "core/wire/messages.h"
#include "io/base/page.h"
#include "net/handlers/node_query.h"

#define REACHABILITY_BROKER_VIEW "reachable"
#define REACHABILITY_VOTER_VIEW  "reachable-voter"
#define REACHABILITY_CONFIRMED   "allowed"       /* the report of both */
#define REACHABILITY_REASON      "unreachable: " /* begins each reason */

enum {
    REACHABILITY_FAILURES_MAX = 2, /* enough to show whether a given broker is the only one */
    REACHABILITY_REASONS_BYTES = 2048,
};

/* What the other nodes have left unproven about the inter-broker listener. */
enum reachability_doubt { REACHABILITY_NO_DOUBT, REACHABILITY_DOUBTS_PERMISSION, REACHABILITY_DOUBTS_ALL };

struct reachability_round {
    enum reachability_doubt broker_doubt;
    bool has_peers, has_voter_doubt;
    bool is_last_confirmed; /* by the previous response */
    int failure_count;
    bool has_success, has_confirmation, has_failed_attempt; /* on the inter-broker listener */
    size_t reasons_length;
    char reasons[REACHABILITY_REASONS_BYTES];
};

struct reachability {
    /* Two, because a connection runs one request at a time and two nodes may ask each other at once. */
    struct node_client querying, confirming;
    struct list _checks;
    struct reachability_round _running, _ended;
    bool _is_running, _is_confirmed, _is_stopping;
    bool _has_callers;
    int _own_pause_ms;       /* before a round without a caller; 0: none is needed */
    int _failed_round_count; /* in a row, in which no broker could replicate from this one */
    int64_t _started_ns;
    enum node_route _listener; /* that the running query is about */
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
const char *reachability_attempt_failure(const struct node_query *query); /* in done(); NULL: it has succeeded */

#endif
