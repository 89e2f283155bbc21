/* net/http/status/report.h -- what one node knows and the others do not, as JSON: its load, drives, replicas and
 * groups.
 *
 * Kafka's protocol has no request for these. They travel in tagged fields of DescribeCluster, so that they need no
 * further port and have the security of the Kafka listeners (docs/decisions/console.md):
 *
 *   request   ringmain_view, ringmain_subject; from another node also the principal and the host of its viewer
 *   response  ringmain_report; null from Apache Kafka, from older releases, and with ringmain.metrics.enable=false
 *
 *   view      subject   report
 *   node                health, history, shards, directories, advice, slow requests, sums by topic and by group
 *   topic     a topic   this node's replicas of it
 *   group     a group   members and offsets, if this node is its coordinator
 *   slow                slow requests
 *   problems            the standing problems, as in the view node, but also without metrics
 *   clients   [column]  the table of clients, sorted by that column, also without metrics
 *   traffic   [a topic] what each client produces to each topic and fetches from it, also without metrics; further
 *                       lines may have a column, "nodes" or nothing, and a client_selection
 *   tier                the tiered partitions that this node leads, and whether it can use the bucket
 *   metrics             the text of /metrics, not JSON
 *   balancer            the balancer's status, which any node gets from the active controller, also without metrics
 *   balancer-dry-run    the same for a new plan, with all of its moves
 *   in-sync             the reasons of /in-sync as text, also without metrics
 *   reachable a node    BROKER_NOT_AVAILABLE unless this node can use its inter-broker listener; needs ClusterAction
 *   reachable-voter     the same for its controller listener
 *
 * A report has only what the viewer may describe. Naming another principal needs ClusterAction. The permissions, and
 * the views that are not reports, are in net/handlers/cluster/cluster_views.c.
 *
 * Threads: control shard. Memory: the monitor's, until report_fini. Errors: Kafka's codes.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_REPORT_H
#define RINGMAIN_NET_HTTP_STATUS_REPORT_H

#include "core/json/json_write.h"
#include "core/wire/messages.h"
#include "net/http/status/monitor.h"
#include "net/http/viewer.h"
#include "replication/cluster/balancer/status.h"

/* Zero-initialise, then set the first six. What they point to stays until done(). */
struct report {
    void (*done)(struct report *report); /* never inside report_start */
    struct monitor *monitor;
    const struct viewer *viewer;
    struct slice view, subject;
    int32_t node_id; /* whose report it is */

    int16_t error;        /* when it has finished */
    struct slice body;    /* without an error; null if that node has no such report */
    struct slice message; /* of this node's error; may be null */

    struct json_writer json;
    struct scrape_request _scrape;
    struct balancer_dry_run _dry_run;
    struct reachability_check _in_sync;
    struct arena _arena; /* the rest is for a request to another node */
    struct node_query _call;
    struct describe_cluster_request _request;
    char _host[IO_ADDRESS_TEXT_SIZE];
};

/* True: it has finished. False: done() follows. */
bool report_start(struct report *report) MUST_CHECK;
void report_fini(struct report *report); /* when it has finished */
/* Handles a DescribeCluster request that has a ringmain_view. */
void report_serve(struct monitor *monitor, struct request *request);

/* The parts of a report, which add keys to its open object. */
void report_node(struct report *report, const struct scrape_facts *facts); /* report_node.c */
void report_slow(struct report *report, const struct scrape_facts *facts);
void report_topic_sums(struct report *report, const struct scrape_facts *facts); /* report_data.c */
void report_partition_problems(struct report *report, const struct scrape_facts *facts);
void report_group_sums(struct report *report, const struct scrape_facts *facts);
void report_topic(struct report *report, const struct scrape_facts *facts);
void report_group(struct report *report, const struct scrape_facts *facts);
void report_tier(struct report *report, const struct scrape_facts *facts); /* report_tier.c */

/* Steps of a report. They return what report_start does. */
bool report_balancer(struct report *report); /* report_balancer.c */
bool report_dry_run(struct report *report);
bool report_clients(struct report *report);  /* report_clients.c */
bool report_traffic(struct report *report);  /* report_traffic.c */
bool report_problems(struct report *report); /* report_problems.c */
bool report_in_sync(struct report *report);  /* report_in_sync.c */
bool report_reachable(struct report *report);
bool report_end(struct report *report); /* closes the JSON object, which becomes the body */
/* Requests the report from report->node_id. `done` calls report_take_response, which sets the error and the body. */
enum err report_request(struct report *report, int32_t wait_ms, void (*done)(struct node_query *call)) MUST_CHECK;
struct report *report_take_response(struct node_query *call);

#endif
