/* The views of in_sync.h and reachability.h: the reasons for `ringmain cluster wait`, and an attempt for another node.
 * */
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

static void report_in_sync_done(struct reachability_check *check)
{
    struct report *report = CONTAINER_OF(check, struct report, _in_sync);
    report_in_sync_write(report);
    report->done(report);
}

bool report_in_sync(struct report *report)
{
    report->_in_sync.done = report_in_sync_done;
    return reachability_start(&report->monitor->reachability, &report->_in_sync) && report_in_sync_write(report);
}

static void report_reachable_done(struct node_query *query)
{
    struct report *report = CONTAINER_OF(query, struct report, _call);
    const char *failure = listener_check_failure(query->err, query->response);
    report->error = failure == NULL ? KAFKA_ERROR_NONE : KAFKA_ERROR_BROKER_NOT_AVAILABLE;
    if (failure != NULL && query->err != ERR_CANCELED && query->err != ERR_NO_MEMORY) /* those are this node's own */
        report->message = slice_from_string(failure);
    report->body = SLICE_LITERAL(LISTENER_CHECK_CONFIRMED);
    node_query_close(query);
    report->done(report);
}

/* The connection verifies the node id and the cluster id. A controller that is not a voter has no known address, which
 * gives neither an error nor a confirmation. */
bool report_reachable(struct report *report)
{
    bool is_of_voter = slice_equal_string(report->view, REACHABILITY_VOTER_VIEW);
    int64_t id = decimal_parse(report->subject, INT32_MAX);
    report->error = slice_is_null(report->subject) ? KAFKA_ERROR_NONE : KAFKA_ERROR_INVALID_REQUEST;
    if (id < 0)
        return true;
    report->_call = (struct node_query){.done = report_reachable_done, .arena = &report->_arena};
    reachability_prepare_attempt(&report->_call, &report->_request, (int32_t)id,
                                 is_of_voter ? NODE_ROUTE_VOTER : NODE_ROUTE_BROKER);
    enum err err = node_query_start(&report->monitor->reachability.confirming, &report->_call);
    report->error = is_of_voter && err == ERR_NOT_FOUND ? KAFKA_ERROR_NONE : KAFKA_ERROR_BROKER_NOT_AVAILABLE;
    return err != ERR_OK;
}
