/* net/http/api.h -- the routes that the console reads, apart from HTTP. All are read-only; see action/action.h.
 *
 *   /api/cluster                                      brokers, quorum and topics        cluster_view.h
 *   /api/topic?name=                                  settings and replicas             cluster_view.h
 *   /api/problems                                     partitions that are not in sync   cluster_view.h
 *   /api/acls                                         all ACLs                          cluster_view.h
 *   /api/configs?name=[&node=]                        a topic's keys at a broker        cluster_view.h
 *   /api/node-configs[?node=]                         a node's keys                     cluster_view.h
 *   /api/registry?name=TARGET                         a GET of the schema registry      net/registry/service.h
 *   /api/node[?node=]                                 a node's report                   report.h
 *   /api/partitions?name=[&node=]                     offsets and sizes at a leader     report.h
 *   /api/group?name=[&node=]                          a group at its coordinator        report.h
 *   /api/balancer, /api/balancer/dry-run              the balancer's status; a plan     report.h
 *   /api/clients[?node=][&name=COLUMN]                a node's clients                  report.h
 *   /api/traffic[?node=][&name=TOPIC]                 their traffic by topic            report.h
 *   /slow[?node=]                                     slow requests                     report.h
 *   /api/records?name=&partition=[&before=][&count=]  records                           records.h
 *       [&from=|&time=][&decode=1]
 *       [&key=][&text=][&where=][&case=1]             which records                     core/search/search_filter.h
 *       [&columns=][&whole=1|&export=1]               what is shown of each             records_json.h
 *
 * With partitions=0,1,2 in place of partition=, the response is {"partitions": [...]}, with a step or an "error" and a
 * "status" for each. `from` and `before` are then one offset for all, or lists of the same length.
 *
 * Threads: control shard. Memory: the monitor's. Errors: an HTTP status, and {"error": SENTENCE} as the body.
 */
#ifndef RINGMAIN_NET_HTTP_API_H
#define RINGMAIN_NET_HTTP_API_H

#include "net/http/status/records.h"
#include "net/http/status/report.h"

/* Further requests for records get the status 429, so that health checks and scrapes still find a free connection. */
enum { API_SEARCHES_MAX = 32 };

/* Zero-initialise, then set all up to `argument`. What they point to stays until the query has finished. */
struct api_query {
    void (*done)(struct api_query *query);
    void *owner;
    struct monitor *monitor;
    const struct viewer *viewer;
    const char *path;
    /* The percent-decoded value; null if it is missing. */
    struct slice (*argument)(const struct api_query *query, const char *name);

    unsigned status; /* when it has finished */
    struct slice body;

    struct slice _name;
    struct arena _arena;
    struct json_writer _json;
    struct report _report;
    struct node_query _call;
    struct describe_configs_request _configs;
    struct describe_configs_request_describe_configs_resource _resource;
    struct registry_call _registry;
    struct records_read _records;
};

#define API_FENCED_SENTENCE                                                                                            \
    "This node is fenced or has no active controller, so it cannot check your current rights. Use the console of the " \
    "broker that has the data."

/* Whether this node may send a request with its own rights for the viewer. If not, the sentence above says why. */
bool api_may_query(const struct monitor *monitor, const struct viewer *viewer, int32_t node_id);

bool api_has_route(const char *path);
/* For a path that has a route. True: it has finished. False: done() follows, never inside this call. */
bool api_start(struct api_query *query) MUST_CHECK;
void api_fini(struct api_query *query); /* when it has finished */

#endif
