#include "core/metrics/slow_log.h"

#include <stdio.h>

enum { KEY_PRODUCE = 0, KEY_FETCH = 1, KEY_JOIN_GROUP = 11, KEY_SYNC_GROUP = 14, KEY_SHARE_FETCH = 78 };

static bool slow_request_is_fetch(const struct slow_request *request)
{
    return request->api_key == KEY_FETCH || request->api_key == KEY_SHARE_FETCH;
}

static bool slow_request_is_rebalance(const struct slow_request *request)
{
    return request->api_key == KEY_JOIN_GROUP || request->api_key == KEY_SYNC_GROUP;
}

static const char *slow_request_cause(const struct slow_request *request)
{
    switch (request->longest) {
    case METRIC_STAGE_QUEUE:
        return "earlier requests of its connection";
    case METRIC_STAGE_REMOTE:
        if (request->api_key == KEY_PRODUCE)
            return "fsync or the in-sync replicas";
        return slow_request_is_rebalance(request) ? "the other members of its group"
                                                  : "a coordinator or the controller";
    case METRIC_STAGE_RESPONSE_QUEUE:
        return "earlier responses of its connection";
    case METRIC_STAGE_SEND:
        return slow_request_is_fetch(request) ? "the client, the network or a disk read" : "the client or the network";
    default:
        return "processing in the broker";
    }
}

void slow_request_measure(struct slow_request *request, const struct metrics_road *times)
{
    int64_t worked_ns = times->waits_ns > 0 ? times->waits_ns : times->answered_ns;
    const int64_t marks[] = {times->received_ns, times->begun_ns,   worked_ns,
                             times->answered_ns, times->sending_ns, times->sent_ns};
    int64_t longest_ns = -1;
    request->counted_ns = request->stage_ns[METRIC_STAGE_TOTAL] = times->sent_ns - times->received_ns;
    for (int stage = 0; stage < METRIC_STAGE_TOTAL; stage++) {
        int64_t ns = marks[stage + 1] > marks[stage] ? marks[stage + 1] - marks[stage] : 0;
        request->stage_ns[stage] = ns;
        if (stage == METRIC_STAGE_REMOTE &&
            (slow_request_is_fetch(request) || (slow_request_is_rebalance(request) && ns < SLOW_LOG_REBALANCE_NS))) {
            request->counted_ns -= ns;
        } else if (ns > longest_ns) {
            longest_ns = ns;
            request->longest = (enum metric_stage)stage;
        }
    }
    snprintf(request->waited_for, sizeof request->waited_for, "%s", slow_request_cause(request));
}

/* An expired request counts as faster than any other. */
static int64_t slow_request_rank(const struct slow_request *request, int64_t wall_ms)
{
    return wall_ms - request->wall_ms > SLOW_LOG_WINDOW_MS ? -1 : request->counted_ns;
}

void slow_log_add(struct slow_log *log, const struct slow_request *request, int64_t wall_ms)
{
    int64_t rank = slow_request_rank(request, wall_ms);
    if (rank < 0)
        return;
    if (log->count < SLOW_LOG_CAPACITY) {
        log->requests[log->count++] = *request;
        return;
    }
    struct slow_request *fastest = &log->requests[0];
    for (int i = 1; i < log->count; i++)
        if (slow_request_rank(&log->requests[i], wall_ms) < slow_request_rank(fastest, wall_ms))
            fastest = &log->requests[i];
    if (slow_request_rank(fastest, wall_ms) <= rank)
        *fastest = *request;
}

void slow_log_merge(struct slow_log *to, const struct slow_log *from, int64_t wall_ms)
{
    for (int i = 0; i < from->count; i++)
        slow_log_add(to, &from->requests[i], wall_ms);
}

void metrics_slow_request(struct metrics *metrics, const struct slow_request *request)
{
    struct metrics_api *api = metrics_api(metrics, request->api_key);
    if (api == NULL)
        return;
    api->slow[request->longest]++;
    if (metrics->slow == NULL)
        metrics->slow = MEM_NEW(metrics->mem, struct slow_log);
    if (metrics->slow != NULL)
        slow_log_add(metrics->slow, request, request->wall_ms);
}
