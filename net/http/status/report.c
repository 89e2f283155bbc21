#include "net/http/status/report.h"

#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "net/handlers/cluster/cluster_views.h"
#include "net/http/status/relay.h"

enum { ARENA_BYTES = 128 << 20, DESCRIBE_CLUSTER_VERSION = 1 };

struct report_view {
    const char *name;
    void (*write)(struct report *report, const struct scrape_facts *facts);
    bool (*start)(struct report *report); /* of a view that needs no scrape */
};

/* Each has a row with its permission in net/handlers/cluster/cluster_views.c. */
static const struct report_view views[] = {
    {"node", .write = report_node},
    {"topic", .write = report_topic},
    {"group", .write = report_group},
    {"slow", .write = report_slow},
    {"metrics", .write = NULL},
    {"tier", .write = report_tier},
    {"problems", .start = report_problems},
    {"clients", .start = report_clients},
    {"traffic", .start = report_traffic},
    {"balancer", .start = report_balancer},
    {"balancer-dry-run", .start = report_dry_run},
    {IN_SYNC_VIEW, .start = report_in_sync},
    {REACHABILITY_BROKER_VIEW, .start = report_reachable},
    {REACHABILITY_VOTER_VIEW, .start = report_reachable},
};

static const struct report_view *report_find_view(struct slice name)
{
    for (size_t i = 0; i < COUNT_OF(views); i++)
        if (slice_equal_string(name, views[i].name))
            return &views[i];
    return NULL;
}

static int16_t report_authorize(const struct report *report)
{
    const struct cluster_view_row *row = cluster_view_row_named(report->view);
    ASSERT(row != NULL);
    struct shard *shard = report->monitor->control->shard;
    enum acl_resource resource = row->resource;
    if (resource == 0) {
        viewer_audit_overview(shard, report->viewer, "node overview");
        return KAFKA_ERROR_NONE;
    }
    if (resource == ACL_CLUSTER)
        return viewer_authorize(shard, report->viewer, ACL_CLUSTER, row->operation, SLICE_NULL)
                   ? KAFKA_ERROR_NONE
                   : KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED;
    if (slice_is_null(report->subject))
        return KAFKA_ERROR_INVALID_REQUEST;
    if (viewer_authorize(shard, report->viewer, resource, row->operation, report->subject))
        return KAFKA_ERROR_NONE;
    return resource == ACL_TOPIC ? KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED : KAFKA_ERROR_GROUP_AUTHORIZATION_FAILED;
}

bool report_end(struct report *report)
{
    json_write_close(&report->json, '}');
    report->error = report->json.buffer.failed ? KAFKA_ERROR_UNKNOWN_SERVER_ERROR : KAFKA_ERROR_NONE;
    report->body = slice_of(report->json.buffer.data, report->json.buffer.length);
    return true;
}

static void report_write_view(struct scrape_request *scrape, const struct scrape_facts *facts)
{
    struct report *report = CONTAINER_OF(scrape, struct report, _scrape);
    json_write_open(&report->json, '{');
    json_put_int(&report->json, "node", facts->image->node_id);
    json_put_int(&report->json, "time_ms", io_wall_ms(report->monitor->control->shard->io));
    report_find_view(report->view)->write(report, facts);
    report_end(report);
    report->done(report);
}

static void report_scrape_done(struct scrape_request *scrape)
{
    struct report *report = CONTAINER_OF(scrape, struct report, _scrape);
    if (scrape->text == NULL)
        report->error = KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    else
        report->body = slice_of(scrape->text->data, scrape->text->length);
    report->done(report);
}

enum err report_request(struct report *report, int32_t wait_ms, void (*done)(struct node_query *call))
{
    WIRE_DEFAULTS(describe_cluster_request_schema, &report->_request);
    report->_request.ringmain_view = report->view;
    report->_request.ringmain_subject = report->subject;
    node_query_name_client(&report->_request, &report->viewer->session, report->_host);
    /* Without an authorizer any client can name a user, and the next node may enforce ACLs. */
    if (report->viewer->session.origin == SESSION_FORWARDED &&
        report->monitor->control->shard->broker->hooks.authorize == NULL)
        report->_request.ringmain_principal_name = SLICE_LITERAL("(unverified)");
    report->_call = (struct node_query){.done = done,
                                        .node_id = report->node_id,
                                        .api_key = API_DESCRIBE_CLUSTER,
                                        .version = DESCRIBE_CLUSTER_VERSION,
                                        .request = &report->_request,
                                        .arena = &report->_arena,
                                        .wait_ms = wait_ms};
    report->error = KAFKA_ERROR_NETWORK_EXCEPTION; /* until there is a response */
    return node_query_start(&report->monitor->client, &report->_call);
}

struct report *report_take_response(struct node_query *call)
{
    struct report *report = CONTAINER_OF(call, struct report, _call);
    const struct describe_cluster_response *response = call->response; /* in the report's arena */
    node_query_close(call);
    if (call->err != ERR_OK)
        return report;
    report->error = response->error_code;
    report->body = response->ringmain_report;
    if (report->error == KAFKA_ERROR_MISMATCHED_ENDPOINT_TYPE) /* a controller that ignored the tags */
        report->error = KAFKA_ERROR_NONE;
    return report;
}

static void report_request_done(struct node_query *call)
{
    struct report *report = report_take_response(call);
    report->done(report);
}

bool report_start(struct report *report)
{
    const struct shard *shard = report->monitor->control->shard;
    const struct report_view *view = report_find_view(report->view);
    arena_init(&report->_arena, &report->monitor->memory.mem, ARENA_BYTES);
    json_writer_init(&report->json, &report->monitor->memory.mem, SIZE_MAX);
    report->json.is_for_browser = true;
    if (report->node_id != shard->broker->node_id)
        return report_request(report, 0, report_request_done) != ERR_OK;
    report->error = KAFKA_ERROR_INVALID_REQUEST;
    if (view == NULL)
        return true;
    report->error = report_authorize(report);
    if (report->error != KAFKA_ERROR_NONE)
        return true;
    if (view->start != NULL)
        return view->start(report);
    if (report->monitor->scrape == NULL)
        return true;
    report->_scrape = (struct scrape_request){.done = report_scrape_done};
    if (view->write != NULL)
        report->_scrape.look = report_write_view;
    scrape_start(report->monitor->scrape, &report->_scrape);
    return false;
}

void report_fini(struct report *report)
{
    json_writer_fini(&report->json);
    arena_fini(&report->_arena);
    scrape_text_release(report->_scrape.text);
}

/* ---- for another node, or for the command line ------------------------------------------------------------------- */

struct served_report {
    struct report report;
    struct viewer viewer;
    struct request *request;
};

static void report_serve_done(struct report *report)
{
    struct served_report *served = CONTAINER_OF(report, struct served_report, report);
    struct report finished = *report; /* the original goes with the request */
    cluster_view_respond(served->request, finished.error, finished.message, finished.body);
    report_fini(&finished);
}

void report_serve(struct monitor *monitor, struct request *request)
{
    struct describe_cluster_request decoded;
    if (!request_decode(request, &decoded))
        return;
    if (slice_equal_string(cluster_view_requested(&decoded), "relay")) {
        relay_serve(monitor, request, &decoded);
        return;
    }
    struct served_report *served = ARENA_NEW(&request->arena, struct served_report);
    if (served == NULL) {
        request_close(request);
        return;
    }
    served->request = request;
    served->report = (struct report){.done = report_serve_done,
                                     .monitor = monitor,
                                     .viewer = &served->viewer,
                                     .view = cluster_view_requested(&decoded),
                                     .subject = decoded.ringmain_subject,
                                     .node_id = request->shard->broker->node_id};
    int16_t error = node_query_session(request, &decoded, &served->viewer.session);
    if (error != KAFKA_ERROR_NONE)
        cluster_view_respond(request, error, SLICE_NULL, SLICE_NULL);
    else if (report_start(&served->report))
        report_serve_done(&served->report);
}
