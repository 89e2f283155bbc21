/* The parts of a report that are about the node itself. */
#include "net/http/health.h"
#include "net/http/status/report.h"

static void report_health(struct emit *emit, const struct control *control)
{
    struct health health;
    health_read(control, &health);
    emit_int(emit, "broker_state", health.state);
    emit_array(emit, "problems");
    for (int i = 0; i < health.problem_count; i++) {
        emit_object(emit, NULL);
        emit_string(emit, "text", health.problems[i].text);
        emit_string(emit, "directory", health.problems[i].directory);
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

static void report_history(struct emit *emit, const struct history *history)
{
    static const char *const columns[1 + HISTORY_RATES + 2 * HISTORY_LATENCIES] = {
        "time_ms",     "bytes_in",  "bytes_out", "records_in", "requests", "produce_p50",
        "produce_p99", "fetch_p50", "fetch_p99", "flush_p50",  "flush_p99"};
    emit_array(emit, "history_columns");
    for (size_t i = 0; i < COUNT_OF(columns); i++)
        emit_string(emit, NULL, columns[i]);
    emit_array_end(emit);
    emit_array(emit, "history");
    for (int i = 0; i < history_count(history); i++) {
        const struct history_point *point = history_point(history, i);
        emit_array(emit, NULL);
        emit_int(emit, NULL, point->wall_ms);
        for (int k = 0; k < HISTORY_RATES; k++)
            emit_real(emit, NULL, point->rates[k]);
        for (int k = 0; k < HISTORY_LATENCIES; k++) {
            emit_ms(emit, NULL, point->p50_ns[k]);
            emit_ms(emit, NULL, point->p99_ns[k]);
        }
        emit_array_end(emit);
    }
    emit_array_end(emit);
}

static void report_shards(struct emit *emit, const struct history *history, const struct metrics_reading *reading)
{
    emit_array(emit, "shards");
    for (int i = 0; i < reading->shard_count - 1; i++) {
        const uint64_t *values = reading->shards[i].values;
        emit_object(emit, NULL);
        emit_real(emit, "busy", history_shard(history, i).busy_fraction);
        emit_ms(emit, "iteration_p99_ms", history_shard(history, i).turn_p99_ns);
        emit_int(emit, "connections", (int64_t)values[METRIC_CONNECTIONS]);
        emit_int(emit, "partitions", (int64_t)values[METRIC_PARTITIONS]);
        emit_int(emit, "memory_bytes", (int64_t)values[METRIC_MEMORY_USED]);
        emit_int(emit, "memory_limit_bytes", (int64_t)values[METRIC_MEMORY_LIMIT]);
        emit_int(emit, "dirty_bytes", (int64_t)values[METRIC_DIRTY_BYTES]);
        emit_object_end(emit);
    }
    emit_array_end(emit);
    emit_int(emit, "damaged_partitions", (int64_t)metrics_reading_sum(reading, METRIC_PARTITIONS_DAMAGED));
    emit_int(emit, "late_transactions", (int64_t)metrics_reading_sum(reading, METRIC_TXNS_LATE));
    emit_int(emit, "hanging_partitions", (int64_t)metrics_reading_sum(reading, METRIC_HANGING_TRANSACTIONS));
    emit_bool(emit, "refuses_connections", history_has_refused_connections(history));
    emit_int(emit, "waiting_connections", (int64_t)metrics_reading_sum(reading, METRIC_CONNECTIONS_WAITING));
    emit_int(emit, "metadata_offset", (int64_t)metrics_reading_sum(reading, METRIC_METADATA_OFFSET));
}

static void report_directories(struct emit *emit, const struct monitor *monitor)
{
    const struct log_dirs *dirs = monitor->control->shard->broker->dirs;
    emit_array(emit, "directories");
    for (int i = 0; i < log_dirs_count(dirs); i++) {
        struct metrics_directory directory;
        emit_object(emit, NULL);
        emit_string(emit, "path", log_dirs_path(dirs, i));
        emit_string(emit, "state",
                    log_dirs_is_offline(dirs, i) ? "offline"
                    : log_dirs_is_full(dirs, i)  ? "full"
                                                 : "online");
        if (history_directory(monitor->history, i, &directory)) {
            emit_int(emit, "total_bytes", directory.total_bytes);
            emit_int(emit, "free_bytes", directory.free_bytes);
            emit_optional(emit, "full_seconds", directory.full_seconds);
        }
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

static void report_slow_request(struct emit *emit, const struct slow_request *slow)
{
    const struct wire_api *api = wire_api_find(slow->api_key);
    emit_object(emit, NULL);
    emit_int(emit, "time_ms", slow->wall_ms);
    emit_string(emit, "api", api == NULL ? NULL : api->name);
    emit_int(emit, "version", slow->version);
    emit_ms(emit, "duration_ms", slow->counted_ns);
    emit_string(emit, "longest_stage", metric_stage_rows[slow->longest].name);
    emit_string(emit, "waited_for", slow->waited_for);
    emit_object(emit, "stages_ms");
    for (int i = 0; i < METRIC_STAGE_COUNT; i++)
        emit_ms(emit, metric_stage_rows[i].name, slow->stage_ns[i]);
    emit_object_end(emit);
    emit_string(emit, "client_id", slow->client_id);
    emit_string(emit, "principal", slow->principal);
    emit_string(emit, "address", slow->address);
    emit_int(emit, "request_bytes", slow->request_bytes);
    emit_int(emit, "response_bytes", slow->response_bytes);
    emit_object_end(emit);
}

void report_slow(struct report *report, const struct scrape_facts *facts)
{
    const struct slow_request *sorted[SLOW_LOG_CAPACITY];
    for (int i = 0; i < facts->slow->count; i++) {
        int at = i;
        for (; at > 0 && sorted[at - 1]->counted_ns < facts->slow->requests[i].counted_ns; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = &facts->slow->requests[i];
    }
    emit_int(&report->emit, "slow_threshold_ms", facts->image->config->ringmain_slow_request_ms);
    emit_array(&report->emit, "slow_requests");
    for (int i = 0; i < facts->slow->count; i++)
        report_slow_request(&report->emit, sorted[i]);
    emit_array_end(&report->emit);
}

void report_node(struct report *report, const struct scrape_facts *facts)
{
    struct monitor *monitor = report->monitor;
    struct emit *emit = &report->emit;
    report_topic_sums(report, facts);
    report_group_sums(report, facts);
    if (!viewer_may_describe_cluster(monitor->control->shard, report->viewer))
        return;
    emit_string(emit, "version", RINGMAIN_VERSION);
    emit_int(emit, "uptime_ms", (int64_t)metrics_reading_sum(facts->reading, METRIC_UPTIME));
    report_health(emit, monitor->control);
    report_history(emit, monitor->history);
    report_shards(emit, monitor->history, facts->reading);
    report_directories(emit, monitor);
    advice_emit(&monitor->advice, emit);
    report_slow(report, facts);
}
