/* net/tools/cli/topic_offsets.h -- the log start offsets and high watermarks that `ringmain topic describe` shows.
 *
 * The command is needed most when brokers are down, so all leaders share one short deadline, and an offset that stays
 * unknown is no failure. Thread: the command line's. Memory: cli->arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOPIC_OFFSETS_H
#define RINGMAIN_NET_TOOLS_CLI_TOPIC_OFFSETS_H

#include "net/tools/cli/cli.h"

struct topic_bounds {
    int64_t start_offset, end_offset; /* -1: unknown */
};

struct topic_offsets {
    struct topic_bounds *bounds; /* of each partition of the topics without an error, in the order of the metadata */
    size_t _count, _leaderless_count, _failed_count;
    char _why[WHY_SIZE]; /* of the first partition that has failed */
};

/* metadata_ms: how long the metadata took, which lengthens the deadline on a slow link. False: there is no memory,
 * which has been printed. */
bool topic_offsets_read(struct topic_offsets *offsets, struct cli *cli, const struct metadata_response *metadata,
                        int64_t metadata_ms) MUST_CHECK;
/* Prints one line to standard error if any offset is unknown. */
void topic_offsets_warn(const struct topic_offsets *offsets);
/* How long a broker may take for a part of the description, if the metadata has taken metadata_ms. */
int32_t topic_offsets_wait_ms(const struct cli *cli, int64_t metadata_ms);

#endif
