/* net/tools/cli/topic_sizes.h -- the bytes that topics have on the brokers' disks, and how fast they are written.
 *
 *   DescribeCluster, for the permission -> DescribeLogDirs to all brokers at once -> [a pause -> the same again]
 *
 * Both numbers count all replicas, and neither counts remote storage. The growth does not subtract what is deleted.
 * Ringmain reports the last minute's rate. Release 0.8 reports only a counter, so it needs a second sample. So does
 * Apache Kafka, where the growth is the change of the leader's size, and is unknown for a partition that has shrunk.
 *
 * Thread: the command line's. Memory: cli->arena. Errors: what cannot be read makes a number a lower bound.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOPIC_SIZES_H
#define RINGMAIN_NET_TOOLS_CLI_TOPIC_SIZES_H

#include "net/tools/cli/cli.h"

struct topic_amount {
    double value;
    bool is_lower_bound;
};

struct topic_size {
    const struct metadata_response_metadata_response_topic *topic;
    struct topic_amount bytes, growth; /* the growth is in bytes per second */
};

/* The result is in the order of the topics in the metadata. Only the second function takes a second sample; a growth
 * that is not known is a lower bound of 0. Both warn of brokers that report nothing. NULL: out of memory, which has
 * been printed. */
struct topic_size *topic_sizes_read(struct cli *cli, const struct metadata_response *metadata);
struct topic_size *topic_sizes_read_with_growth(struct cli *cli, const struct metadata_response *metadata);
/* Whether the user may send DescribeLogDirs, whose refusal a broker logs. True if that is not known. */
bool topic_sizes_are_allowed(struct cli *cli);

#endif
