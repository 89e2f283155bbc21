/* net/tools/cli/top/traffic.h -- who produces to a topic and fetches from it, for `client list` and `topic describe`.
 *
 * All brokers are queried at once (net/http/status/report.h), and their rows are added up here.
 * Threads: the command line's. Memory: the command's arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_TRAFFIC_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_TRAFFIC_H

#include "core/clients/traffic_summary.h"
#include "net/tools/cli/cli.h"

enum { TRAFFIC_ROWS_MAX = 8192 };

struct traffic_broker {
    const struct metadata_response_metadata_response_broker *endpoint;
    const char *problem; /* a sentence; the broker is not queried again. NULL: none */
    bool is_unsupported; /* the problem is that it is Apache Kafka or an older Ringmain */
    bool is_wanted;      /* by the last traffic_read */
    int16_t error;       /* the code of its last response */
};

/* What is NULL selects all. */
struct traffic_choice {
    const char *topic, *user, *client_id, *address;
    /* Only the brokers with its replicas are queried. The others can have nothing but errors and old totals. */
    const struct metadata_response_metadata_response_topic *replicas_of;
    bool wants_nodes;
    enum traffic_column order;
    int most; /* rows that name a client or a topic */
};

struct traffic {
    struct cli *cli;
    int wait_ms;
    struct traffic_broker *brokers;
    int broker_count;
    struct traffic_summary summary;
    int left_out_count; /* rows beyond `most` */
};

/* `cluster` has to stay. These two return false after printing the reason. */
bool traffic_open(struct traffic *traffic, struct cli *cli, const struct metadata_response *cluster,
                  int wait_ms) MUST_CHECK;
/* Replaces the summary's rows. A broker that fails gets a problem. */
bool traffic_read(struct traffic *traffic, const struct traffic_choice *choice) MUST_CHECK;
bool traffic_has_report(const struct traffic *traffic); /* of any broker */

struct json *traffic_rows_json(const struct traffic *traffic);
struct json *traffic_problems_json(const struct traffic *traffic);
/* The table as a part of a topic's description, if it has rows. */
void traffic_print_for_topic(const struct traffic *traffic);

/* `ringmain client list` with a topic or a selection. */
bool traffic_list(struct cli *cli, const struct traffic_choice *choice);

#endif
