/* net/tools/cli/top/top_node.h -- finds the metrics endpoint of the broker that `ringmain top --bootstrap` names.
 *
 * A node serves its metrics on its Kafka port too (net/http/status/report.h), which works from any machine. For an
 * older one, the broker's configuration gives the endpoint, but that is 127.0.0.1:9404 by default and may belong to
 * another process. So each sample's node id and cluster id are compared with the broker's.
 *
 * Memory: cli->arena. Errors: a function that fails has printed why.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_TOP_NODE_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_TOP_NODE_H

#include "net/tools/cli/cli.h"
#include "net/tools/cli/top/top_sample.h"

struct top_node {
    int32_t id; /* -1: there is nothing to compare with */
    struct slice cluster_id;
    bool is_overridden; /* --metrics was given too, so a mismatch is only a warning */
    bool is_direct;     /* the metrics come through the --bootstrap connection */
};

/* metrics: the value of --metrics, or NULL. Returns the "host:port" to read, or NULL. */
const char *top_node_find(struct top_node *node, struct cli *cli, const char *metrics);
/* The text of the metrics at `place`, in the arena. It prints nothing: see client->why. */
enum err top_node_read(const struct top_node *node, struct client *client, const char *place, struct arena *arena,
                       struct slice *text) MUST_CHECK;
/* False: the sample is another node's. */
bool top_node_check(struct top_node *node, const char *place, const struct top_sample *sample);

#endif
