/* core/partition/producer_budget.h -- keeps the producer ids of a broker within ringmain.producer.ids.max.
 *
 *   below half of the limit   every new id is accepted
 *   above half                a leader throttles a client that has recently created many
 *   above the limit           idle producers are forgotten (core/producers/producer_trim.h)
 *   above 9/8 of it           a leader refuses the new ids of the clients that create the most
 *   above 1.5 times it        a leader refuses all new ids
 *   above twice the limit     followers and recovery cannot refuse, so the largest partitions forget their oldest ids
 *
 * Only a batch with a new producer id gets here. A shard counts its ids whenever it has added a thirty-second of its
 * share, and every five seconds.
 *
 * Threads: the shard of the context. Shards share only the sum of their counts.
 * Memory:  embedded in the context. docs/decisions/producer-ids.md gives the reasons.
 */
#ifndef RINGMAIN_CORE_PARTITION_PRODUCER_BUDGET_H
#define RINGMAIN_CORE_PARTITION_PRODUCER_BUDGET_H

#include "core/clients/id_sources.h"
#include "core/partition/partition.h"

#define PRODUCER_BUDGET_SETTING "ringmain.producer.ids.max"

struct producer_budget {
    struct list partitions;    /* all that have producer state, also those that are being opened or moved */
    int64_t count, node_count; /* of this shard and of all, as last counted */
    int64_t led_count;         /* those of `count` in partitions that this broker leads */
    int64_t added_count;       /* since then */
    int64_t trimmed_count;     /* what the last trim has left; 0: there was none in this minute */
    int64_t minute_ns;         /* when this minute began */
    struct id_sources sources;
};

/* A leader has prepared `entry` for a new producer. NONE, or the error for the client; the entry is then removed. */
int16_t producer_budget_admit(struct partition *partition, struct partition_append *append,
                              struct producer_entry *entry) MUST_CHECK;
/* The partition has gained so many ids that cannot be refused. Any partition of the shard may forget others. */
void producer_budget_add(struct partition *partition, size_t count);
/* Counts the shard's ids, and forgets some if there are too many. */
void producer_budget_enforce(struct partition_context *context);
/* The most ids that a state needs which is rebuilt from the partition's log. */
size_t producer_budget_copy_limit(const struct partition *partition);

#endif
