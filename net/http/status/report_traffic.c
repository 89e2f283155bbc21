/* The view "traffic". As in report_clients.c, one summary in the control shard's memory visits the data shards. */
#include "net/http/status/report.h"

#include "core/wire/error.h"
#include "io/reactor/scatter.h"
#include "net/broker/traffic.h"
#include "net/http1/http1.h"

enum {
    ROWS_MAX = 4 * TRAFFIC_COLLECTED_MAX,
    ROW_BYTES = 16 * 1024, /* of free memory for each row: it, its JSON and the response need about a tenth */
};

struct traffic_visit {
    struct io_call call;
    struct report *report;
    struct shard *shard;
    struct traffic_query query;
    struct traffic_summary summary;
};

static void report_traffic_collect(struct io_call *call)
{
    struct traffic_visit *visit = CONTAINER_OF(call, struct traffic_visit, call);
    traffic_collect(visit->shard, &visit->query, &visit->summary);
    io_call_release(call);
}

/* What remains of such a row is in the table of clients too, which needs the same right. */
static void report_traffic_hide_topics(const struct report *report, struct traffic_summary *summary)
{
    int count = 0;
    for (struct traffic_row *row = summary->rows; row < summary->rows + summary->count; row++) {
        bool is_hidden =
            row->key.topic[0] != '\0' && !viewer_may(report->monitor->control->shard, report->viewer, ACL_TOPIC,
                                                     ACL_DESCRIBE, slice_from_string(row->key.topic));
        if (is_hidden)
            memset(row->key.topic, 0, sizeof row->key.topic);
        if (!is_hidden || traffic_numbers_are_recent(&row->numbers))
            summary->rows[count++] = *row;
    }
    summary->count = count;
}

static void report_traffic_collect_done(struct io_call *call)
{
    struct traffic_visit *visit = CONTAINER_OF(call, struct traffic_visit, call);
    struct report *report = visit->report;
    if (visit->summary.count > visit->summary.capacity / 2) /* here, so that the next data shard need not sort */
        traffic_summary_finish(&visit->summary, visit->query.most);
    if (++visit->shard != report->monitor->control->shard) {
        io_call_start(call->io, visit->shard->index, call);
        return;
    }
    report->monitor->client_report_count--;
    report_traffic_hide_topics(report, &visit->summary);
    traffic_summary_finish(&visit->summary, visit->query.most);
    json_write_open(&report->json, '{');
    json_put_int(&report->json, "node", report->node_id);
    json_put_int(&report->json, "time_ms", io_wall_ms(call->io));
    traffic_summary_write(&visit->summary, "traffic", &report->json);
    report_end(report);
    report->done(report);
}

static int16_t report_traffic_parse(const struct report *report, struct traffic_visit *visit)
{
    struct shard *control = report->monitor->control->shard;
    struct slice rest = report->subject.length > 0 ? report->subject : SLICE_LITERAL("");
    struct slice name = http1_split(&rest, '\n');
    if (!slice_is_null(rest) &&
        (!traffic_column_parse(http1_split(&rest, '\n'), &visit->summary.order) || slice_is_null(rest)))
        return KAFKA_ERROR_INVALID_REQUEST;
    if (!slice_is_null(rest)) {
        visit->query.wants_nodes = slice_equal_string(http1_split(&rest, '\n'), "nodes");
        if (!client_selection_parse(&visit->query.clients, rest))
            return KAFKA_ERROR_INVALID_REQUEST;
    }
    if (name.length == 0)
        return KAFKA_ERROR_NONE;
    if (!viewer_authorize(control, report->viewer, ACL_TOPIC, ACL_DESCRIBE, name))
        return KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED;
    const struct image_topic *topic = image_topic_by_name(control->image, name);
    if (topic == NULL)
        return KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    visit->query.topic_id = topic->id;
    visit->summary.is_of_one_topic = true;
    return KAFKA_ERROR_NONE;
}

bool report_traffic(struct report *report)
{
    struct shard *control = report->monitor->control->shard;
    size_t affordable = mem_available(io_mem(control->io)) / ROW_BYTES;
    int capacity = (int)MAX(TRAFFIC_SUMMARY_ROWS_MIN, MIN(affordable, ROWS_MAX));
    struct traffic_row *rows = arena_reserve(&report->_arena, (size_t)capacity * sizeof *rows);
    struct traffic_visit *visit = ARENA_NEW(&report->_arena, struct traffic_visit);
    report->error = KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    if (rows == NULL || visit == NULL)
        return true;
    *visit = (struct traffic_visit){.call = {.run = report_traffic_collect, .back = report_traffic_collect_done},
                                    .report = report,
                                    .shard = &control->broker->shards[0],
                                    .query.most = capacity / 4,
                                    .summary = {.rows = rows, .capacity = capacity}};
    report->error = report_traffic_parse(report, visit);
    if (report->error != KAFKA_ERROR_NONE)
        return true;
    report->monitor->client_report_count++;
    io_call_start(control->io, 0, &visit->call);
    return false;
}
