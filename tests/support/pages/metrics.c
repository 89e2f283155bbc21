#include "core/metrics/aliases.h"
#include "core/metrics/metrics.h"
#include "core/metrics/mirror_figures.h"
#include "core/metrics/problems.h"
#include "io/base/page.h"
#include "tests/support/pages/pages.h"

static void add_name(struct page *page, const char *name)
{
    if (name == NULL)
        page_add(page, " | ");
    else
        page_add(page, " | `%s`", name);
}

static void add_values(struct page *page, enum metric_scope scope)
{
    page_add(page, "| name | type | Kafka's name | meaning |\n|---|---|---|---|\n");
    for (int i = 0; i < METRIC_COUNT; i++) {
        const struct metric_row *row = &metric_rows[i];
        if (row->scope != scope)
            continue;
        page_add(page, "| `%s` | %s", row->name, row->type == METRIC_COUNTER ? "counter" : "gauge");
        add_name(page, row->kafka);
        page_add(page, " | %s |\n", row->help);
    }
}

static void add_times(struct page *page)
{
    page_add(page, "| name | Kafka's name | meaning |\n|---|---|---|\n");
    for (int i = 0; i < METRIC_TIME_COUNT; i++) {
        page_add(page, "| `%s`", metric_time_rows[i].name);
        add_name(page, metric_time_rows[i].kafka);
        page_add(page, " | %s |\n", metric_time_rows[i].help);
    }
}

static void add_stages(struct page *page)
{
    page_add(page, "| stage | Kafka's name | meaning |\n|---|---|---|\n");
    for (int i = 0; i < METRIC_STAGE_COUNT; i++)
        page_add(page, "| `%s` | `%s` | %s |\n", metric_stage_rows[i].name, metric_stage_rows[i].kafka,
                 metric_stage_rows[i].help);
}

static void add_partitions(struct page *page)
{
    page_add(page, "| name | type | Kafka's name | meaning |\n|---|---|---|---|\n");
    for (int i = 0; i < METRIC_PARTITION_COUNT; i++) {
        const struct metric_row *row = &metric_partition_rows[i];
        page_add(page, "| `%s` | %s", row->name, row->type == METRIC_COUNTER ? "counter" : "gauge");
        add_name(page, row->kafka);
        page_add(page, " | %s |\n", row->help);
    }
}

static void add_directories(struct page *page)
{
    page_add(page,
             "\n## Per log directory\n\nThese have the label `directory`. A directory that is offline has "
             "none. A separate `metadata.log.dir` has the first two.\n\n| name | meaning |\n|---|---|\n"
             "| `ringmain_directory_total_bytes` | Size of the file system. |\n"
             "| `ringmain_directory_free_bytes` | Free space. |\n"
             "| `ringmain_directory_stalled` | 1 while the drive hangs, or an fsync has run for 10 seconds. |\n"
             "| `ringmain_directory_journal_bypass` | 0 while small appends use the journal, 1 while [direct "
             "fsyncs](decisions/saturation.md) are tried, and 2 while they are kept. It is absent without a "
             "journal. |\n"
             "| `ringmain_directory_reserve_bytes` | Free space below which producers are refused. |\n"
             "| `ringmain_directory_full_seconds` | Time until only the reserve is left, at the rate of the last "
             "hour, with deletions and without what replicas copy to catch up. It is absent while the free space is "
             "not shrinking, and for five minutes after a start. |\n");
    page_add(page,
             "\nThe following come from the kernel's counters for the directory's block device, which are read every "
             "five seconds.\nThey include other programs, and are absent on btrfs, ZFS and other file systems without "
             "a block device of their own.\n\n| name | meaning |\n|---|---|\n"
             "| `ringmain_directory_written_bytes_total` | Bytes that the device has written since the machine's "
             "start. |\n"
             "| `ringmain_directory_write_amplification` | Bytes that it has written for each byte that was appended "
             "to its replicas in the last 30 seconds. It is absent below 1 MiB of appends. |\n"
             "| `ringmain_directory_busy_fraction` | Share of the time in which it had a request. |\n"
             "| `ringmain_directory_saturated` | 1 while it is at least 90 %% busy, with eight or more requests on "
             "average. |\n");
}

static void add_problems(struct page *page)
{
    page_add(page, "\n## Standing problems\n\n`ringmain_node_problems` counts the cases of each [standing "
                   "problem](monitoring.md#standing-problems). It has the labels `problem` and `severity`.\n\n"
                   "| problem | severity | fails `/ready` | the node | what to do |\n|---|---|---|---|---|\n");
    for (enum problem_kind kind = 0; kind < PROBLEM_KIND_COUNT; kind++) {
        const struct problem_row *row = &problem_rows[kind];
        page_add(page, "| `%s` | %s | %s | %s | %s |\n", row->name, problem_severity_name(kind),
                 row->unready != NULL ? "yes" : "no", row->summary, row->advice);
    }
}

static void add_racks(struct page *page)
{
    page_add(
        page,
        "\n## Per rack\n\nEvery node exports these for [each rack](clusters.md#racks-and-sites), with the label "
        "`rack`.\n\n| name | meaning |\n|---|---|\n"
        "| `ringmain_rack_loss_stopped_partitions` | Partitions that would refuse acks=all without this rack. |\n"
        "| `ringmain_rack_loss_offline_partitions` | Partitions whose whole ISR is in this rack. |\n"
        "| `ringmain_rack_loss_unknown_partitions` | Further partitions that may stop, as a broker has no rack. |\n"
        "| `ringmain_rack_loss_quorum_survives` | 1 if the quorum survives without this rack, 0 if not, -1 if unknown. "
        "|\n");
}

static void add_mirrors(struct page *page)
{
    page_add(page,
             "\n## Per mirror\n\nEach process of a [mirror](mirroring.md) sends its status to one broker of the "
             "destination. That broker exports\nthe maximum over those processes with the label `mirror`, until a "
             "status is 15 seconds old.\n\n| name | meaning |\n|---|---|\n");
    for (int i = 0; i < MIRROR_FIGURE_COUNT; i++)
        page_add(page, "| `%s` | %s |\n", mirror_figure_rows[i].metric, mirror_figure_rows[i].help);
}

static void add_aliases(struct page *page)
{
    page_add(page,
             "\n## Names for other dashboards\n\nThe leader of each partition exports kafka_exporter's\n"
             "`kafka_topic_partition_{current_offset,oldest_offset,replicas,in_sync_replica,leader,"
             "leader_is_preferred,under_replicated_partition}`\nand Kafka's "
             "`kafka_cluster_partition_{underreplicated,underminisr,atminisr}`. The unfenced broker with the lowest\n"
             "id exports `kafka_brokers` and `kafka_topic_partitions{topic}`.\n\n"
             "The following names repeat another metric. Those marked confluent need "
             "`ringmain.metrics.names=confluent`,\nwhich also exports `request=\"Fetch\"` next to "
             "`request=\"FetchConsumer\"`.\n\n| name | repeats | set |\n|---|---|---|\n");
    for (int i = 0; i < metric_alias_count; i++)
        page_add(page, "| `%s` | `%s` | %s |\n", metric_aliases[i].alias, metric_aliases[i].family,
                 metric_aliases[i].is_confluent ? "confluent" : "always");
}

size_t metrics_document(char *text, size_t capacity)
{
    struct page page = {.text = text, .capacity = capacity};
    page_add(&page,
             "# Metrics\n\n"
             "Generated by `make docs` from core/metrics/metrics.def. A test fails when this page is out of date.\n\n"
             "A node serves `GET /metrics` in the Prometheus text format on `ringmain.metrics.host` and\n"
             "`ringmain.metrics.port` (127.0.0.1:9404). Until the node is ready, it exports only its identity,\n"
             "`ringmain_ready`, its broker state and, in a cluster, `ringmain_active_controller`.\n"
             "[Monitoring](monitoring.md) describes the health checks, the alert rules and the dashboards.\n"
             "`ringmain top` displays the same numbers live.\n\n"
             "Many metrics are also exported under the names that jmx_exporter gives Apache Kafka's (with its\n"
             "examples/kafka-kraft-3_0_0.yml), summed over all shards, so that existing dashboards work. Percentiles\n"
             "under Kafka's names cover the last one to two minutes. [Kafka's metrics](metrics-kafka.md) lists the\n"
             "MBeans that operators commonly alert on.\n\n"
             "```yaml\nscrape_configs:\n  - job_name: ringmain\n"
             "    static_configs: [{targets: [\"127.0.0.1:9404\"]}]\n```\n\n"
             "## Per shard\n\nA shard is one thread with its event loop. The label `shard` is a number or "
             "`control`.\n\n");
    add_values(&page, METRIC_SHARD);
    page_add(&page, "\n## Latencies per shard\n\nThese are histograms with the label `shard`. Values are recorded with "
                    "a precision of one sixteenth.\n\n");
    add_times(&page);
    page_add(&page,
             "\n## Requests\n\n`ringmain_request_seconds{api,stage}` is a histogram. Kafka's names are summaries in\n"
             "milliseconds with the label `request`. The clock is read when an event-loop iteration begins, so a\n"
             "stage that begins and ends in the same iteration shows 0.\n\n");
    add_stages(&page);
    page_add(&page, "\n`kafka_network_requestmetrics_requests_total{request,version}` counts requests, and\n"
                    "`kafka_network_requestmetrics_errors_total{request,error}` counts the error codes in "
                    "responses.\n`ringmain_slow_requests_total{api,stage}` counts the requests that took "
                    "`ringmain.slow.request.ms` or longer, by\ntheir longest stage.\n");
    page_add(&page, "\n## Per node\n\n");
    add_values(&page, METRIC_NODE);
    add_directories(&page);
    add_problems(&page);
    add_racks(&page);
    add_mirrors(&page);
    page_add(&page, "\n## Per partition\n\nThese have the labels `topic` and `partition`; "
                    "`ringmain.metrics.partitions=false` turns them off.\n"
                    "`kafka_server_brokertopicmetrics_{bytesin,bytesout,messagesin,totalproducerequests,"
                    "totalfetchrequests}_total`\nare also exported with the label `topic`, and so are "
                    "`kafka_server_brokertopicmetrics_remote*` for tiered topics.\n\n");
    add_partitions(&page);
    page_add(
        &page,
        "\n## Listeners\n\n`kafka_server_socket_server_metrics_connection_count`, `..._connection_creation_total` and\n"
        "`..._connection_close_total` have the labels `listener` and `networkprocessor`, which is the shard.\n\n"
        "## Clients by topic\n\nThese describe the heaviest [pairs of client and topic](monitoring.md#traffic-by-topic), "
        "unless\n`ringmain.metrics.partitions` is false. They cover the last minute, so scrape at least that often.\n"
        "Their labels are `api` (`produce` or `fetch`), `topic`, `user`, `client_id` and `address`.\n\n"
        "| name | type | meaning |\n|---|---|---|\n"
        "| `ringmain_client_topic_bytes_per_second` | gauge | Bytes of record batches. |\n"
        "| `ringmain_client_topic_records_per_second` | gauge | Records. |\n"
        "| `ringmain_client_topic_errors` | gauge | Partitions with an error in a response. |\n\n"
        "A broker exports at most 100 pairs. It adds at most one new pair a minute, apart from a reserve of 100,\n"
        "of which half is kept for heavy pairs. That is at most 1,540 pairs in a day.\n\n"
        "If one user and address has more than three similarly heavy client ids on a topic, the further ones\n"
        "share `client_id=\"*\"`. All remaining traffic has `topic=\"(other)\"`, so the sums are right.\n\n"
        "## Consumer groups\n\nThese exist for each partition that is assigned to a group or has its offset, unless\n"
        "`ringmain.metrics.partitions` is false. Kafka leaves them to exporters; the names are kafka_exporter's.\n"
        "For a share group, the offset is its start offset, and the lag leaves out the finished records above it.\n\n"
        "| name | Kafka's name | meaning |\n|---|---|---|\n"
        "| `ringmain_group_committed_offset{group,topic,partition}` | "
        "`kafka_consumergroup_current_offset{consumergroup,topic,partition}` | The group's committed offset. |\n"
        "| `ringmain_group_lag_records{group,topic,partition}` | "
        "`kafka_consumergroup_lag{consumergroup,topic,partition}` | Records between the committed offset and the high "
        "watermark. |\n"
        "| `ringmain_group_lag_seconds{group,topic,partition}` | | Age of the oldest record that the group has not "
        "committed; see [how it is estimated](monitoring.md#consumer-lag). |\n"
        "| `ringmain_group_records_without_offset{group,topic,partition}` | | Records in an assigned partition for "
        "which the group has no offset. It replaces the three metrics above until the first commit. |\n"
        "| `ringmain_group_unknown_lag_partitions{group,topic}` | | Partitions whose lag is not known, because they "
        "have records and no offset, or because a leader or share coordinator does not respond. |\n"
        "| | `kafka_consumergroup_{lag,current_offset}_sum{consumergroup,topic}` | Sums over a topic's partitions. "
        "With an unknown summand a sum is a lower bound, and absent instead of 0. |\n"
        "| | `kafka_consumergroup_members{consumergroup}` | Members of the group. |\n\n"
        "## Derived\n\n`kafka_server_raft_metrics_commit_latency_avg` is the mean of "
        "`ringmain_metadata_change_seconds`\nover the last one to two minutes, in milliseconds. It is 0 when there "
        "was no change.\n");
    add_aliases(&page);
    return page.length;
}
