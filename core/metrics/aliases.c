#include "core/metrics/aliases.h"

#include "io/base/check.h"

/* clang-format off */
#define RAFT(name)       {"kafka_server_raft_metrics_" name, "kafka_server_raftmetrics_" name, false}
#define PER_SECOND(name) {"kafka_" name "_total", "kafka_" name "persec", true}
/* clang-format on */

const struct metric_alias metric_aliases[] = {
    {"ringmain_disk_read_bytes_total", "kafka_server_kafkaserver_linux_disk_read_bytes", false},
    {"ringmain_disk_written_bytes_total", "kafka_server_kafkaserver_linux_disk_write_bytes", false},
    RAFT("current_leader"),
    RAFT("current_epoch"),
    RAFT("high_watermark"),
    RAFT("log_end_offset"),
    RAFT("commit_latency_avg"),
    PER_SECOND("server_brokertopicmetrics_bytesin"),
    PER_SECOND("server_brokertopicmetrics_bytesout"),
    PER_SECOND("server_brokertopicmetrics_messagesin"),
    PER_SECOND("server_brokertopicmetrics_totalproducerequests"),
    PER_SECOND("server_brokertopicmetrics_totalfetchrequests"),
    PER_SECOND("server_brokertopicmetrics_failedproducerequests"),
    PER_SECOND("server_brokertopicmetrics_failedfetchrequests"),
    PER_SECOND("server_brokertopicmetrics_producemessageconversions"),
    PER_SECOND("server_replicamanager_isrshrinks"),
    PER_SECOND("server_replicamanager_isrexpands"),
    PER_SECOND("controller_controllerstats_uncleanleaderelections"),
    PER_SECOND("network_requestmetrics_requests"),
    PER_SECOND("network_requestmetrics_errors"),
    {"kafka_server_socket_server_metrics_connection_count", "kafka_server_socketservermetrics_connection_count", true},
    {"kafka_network_socketserver_networkprocessoravgidle_percent",
     "kafka_network_socketserver_networkprocessoravgidlepercent", true},
    {"kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
     "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate", true},
};
const int metric_alias_count = (int)COUNT_OF(metric_aliases);
