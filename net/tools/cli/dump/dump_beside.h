/* net/tools/cli/dump/dump_beside.h -- index files compared with the log beside them, as Kafka's DumpLogSegments does
 * it: they have no checksums, but what they say is known otherwise.
 *
 *   .index      at each position begins a batch, and it or a later one before the next position ends with the entry's
 *               offset (a follower of Kafka 4.0.0 or earlier writes one entry for all batches of a fetch)
 *   .timeindex  the batch with the entry's offset has the entry's timestamp as its largest (others may have it too)
 *   .txnindex   at an entry's last offset stands the abort marker of its producer, at its first offset, if it lies in
 *               this segment and was not compacted away, a batch of the same transaction
 *
 * Core: the command line's one thread. Memory: `log` is the caller's. NULL: it fits, as far as it can be known.
 * Errors: the result counts only while log.err is ERR_OK.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_DUMP_DUMP_BESIDE_H
#define RINGMAIN_NET_TOOLS_CLI_DUMP_DUMP_BESIDE_H

#include "net/tools/cli/file_window.h"

enum { DUMP_BESIDE_MARKS_MAX = 2048 };

/* A walk through the log's batches; entries come with rising offsets. Begins zeroed but for `log`. */
struct dump_beside {
    struct file_window log;
    size_t pos;
    struct {
        int64_t offset;
        size_t pos;
    } marks[DUMP_BESIDE_MARKS_MAX]; /* batches that the walk has passed, evenly spread, from which it can look back */
    size_t mark_count;
};

const char *dump_beside_index(struct dump_beside *beside, int64_t offset, uint32_t pos);
const char *dump_beside_time(struct dump_beside *beside, int64_t timestamp, int64_t offset);
const char *dump_beside_aborted(struct dump_beside *beside, int64_t producer_id, int64_t first_offset,
                                int64_t last_offset, int64_t stable_offset);

#endif
