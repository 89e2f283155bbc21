/* net/tools/cli/apply/connect_topics.h -- recognizes a topic of Kafka Connect by the key of its first record.
 *
 * Thread: the command line's. Memory: none is kept. Errors: none is printed.
 * Kafka: KafkaConfigBackingStore, KafkaStatusBackingStore, OffsetStorageWriter.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_APPLY_CONNECT_TOPICS_H
#define RINGMAIN_NET_TOOLS_CLI_APPLY_CONNECT_TOPICS_H

#include "net/tools/cli/cli.h"

enum connect_evidence {
    CONNECT_OTHER,
    CONNECT_EMPTY,
    CONNECT_STATE,
    CONNECT_UNAVAILABLE /* a partition cannot be read now, or the caller may not read it */
};

enum connect_evidence connect_topics_inspect(struct cli *cli, struct slice topic);

#endif
