/* net/cli/spread.h -- where replicas should lie: off a broker that is to go, or evenly over all.
 *
 * Works on a picture of the cluster; `wanted` of each partition begins as its replicas and is what should be. A replica
 * never leaves a partition with fewer racks than before, and few moves that help are better than many.
 *
 * Pure. Memory: the caller's.
 */
#ifndef RINGMAIN_NET_CLI_SPREAD_H
#define RINGMAIN_NET_CLI_SPREAD_H

#include <stdbool.h>
#include <stdint.h>

enum { SPREAD_REPLICA_BYTES = 1 << 20 }; /* what an empty replica counts for */

struct spread_broker {
    int32_t id;
    int32_t rack;            /* equal numbers: the same rack */
    bool is_usable;          /* alive, and not to be emptied */
    bool only_gives;         /* spread_even moves no replica to it */
    int64_t load;            /* by `wanted` */
    int32_t replicas, first; /* how many; of how many partitions it is the preferred leader */
};

struct spread_partition {
    int64_t bytes;   /* of one replica */
    int32_t *wanted; /* places in `brokers`; the first is the preferred leader */
    int32_t count;
};

struct spread {
    struct spread_broker *brokers;
    int32_t broker_count;
    struct spread_partition *partitions;
    int32_t partition_count;
};

void spread_count(struct spread *spread); /* load, replicas and first of the brokers */
/* Replicas leave brokers that are not usable; the partitions for which there is no other broker. */
int32_t spread_drain(struct spread *spread);
/* Moves replicas from full to empty brokers while that makes a difference, then evens out who leads. */
void spread_even(struct spread *spread);

#endif
