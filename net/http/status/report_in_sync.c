/* The two views of in_sync.h: this node's reasons for `ringmain cluster wait`, and the confirmation for a broker. */
#include "core/wire/error.h"
#include "io/base/decimal.h"
#include "net/http/probes.h"
#include "net/http/status/report.h"

static bool report_in_sync_write(struct report *report)
{
    const struct control *control = report->monitor->control;
    const struct probes_node node = {control->shard->image->config, control, report->monitor};
    struct page page = {.text = arena_alloc(&report->_arena, PROBES_BODY_BYTES), .capacity = PROBES_BODY_BYTES};
    if (page.text == NULL) {
        report->error = KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
        return true;
    }
    probes_add_reasons(&node, "/in-sync", &page);
    report->body = slice_of(page.text, MIN(page.length, page.capacity - 1));
    return true;
}

static void report_in_sync_done(struct in_sync_check *check)
{
    struct report *report = CONTAINER_OF(check, struct report, _in_sync);
    report_in_sync_write(report);
    report->done(report);
}

bool report_in_sync(struct report *report)
{
    report->_in_sync.done = report_in_sync_done;
    return in_sync_start(&report->monitor->in_sync, &report->_in_sync) && report_in_sync_write(report);
}

static void report_reachable_done(struct node_query *query)
{
    struct report *report = CONTAINER_OF(query, struct report, _call);
    report->error = query->err == ERR_OK ? KAFKA_ERROR_NONE : KAFKA_ERROR_BROKER_NOT_AVAILABLE;
    node_query_close(query);
    report->done(report);
}

/* The connection verifies the node id and the cluster id, so any response will do. */
bool report_reachable(struct report *report)
{
    enum { WITHOUT_TOPICS = 1 }; /* in this version, an empty list means none */
    static const struct metadata_request request;
    int64_t id = decimal_parse(report->subject, INT32_MAX);
    report->_call = (struct node_query){.done = report_reachable_done,
                                        .node_id = (int32_t)id,
                                        .api_key = API_METADATA,
                                        .version = WITHOUT_TOPICS,
                                        .request = &request,
                                        .arena = &report->_arena};
    report->error = id < 0 ? KAFKA_ERROR_INVALID_REQUEST : KAFKA_ERROR_BROKER_NOT_AVAILABLE;
    return id < 0 || node_query_start(&report->monitor->in_sync.confirming, &report->_call) != ERR_OK;
}
