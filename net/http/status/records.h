/* net/http/status/records.h -- the last records of a partition before an offset, for the console.
 *
 *   ListOffsets (earliest, latest) -> Fetch from the leader -> a job decompresses the batches -> done()
 *
 * It reads like a consumer with read_uncommitted, and leaves out transaction markers. Long keys, values and headers
 * are cut, and the JSON has their full sizes. If the records do not fit into one fetch, the older ones are returned
 * and `next_offset` says where they end.
 *
 * Threads: control shard. Memory: the caller's arena, and the job's for one decompressed batch. Errors: Kafka's codes.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_RECORDS_H
#define RINGMAIN_NET_HTTP_STATUS_RECORDS_H

#include "core/json/json_write.h"
#include "net/http/status/partition_query.h"

enum { RECORDS_MAX = 50 };

/* Zero it, then set done, count, before_offset, and in `partition` query.node_id, query.arena, topic and index. */
struct records_read {
    void (*done)(struct records_read *read); /* never inside records_start */
    struct partition_query partition;
    int32_t count;         /* 1 to RECORDS_MAX offsets */
    int64_t before_offset; /* -1: the end of the partition */
    int16_t error;         /* in done() */

    struct node_client *_client;
    struct io_job _job;
    struct slice _batches;
    struct record_copy *_copies;
    int32_t _copy_count, _unreadable_count;
    int64_t _start_offset, _end_offset, _first_offset, _next_offset;
};

enum err records_start(struct node_client *client, struct records_read *read) MUST_CHECK; /* no done() after an error */
void records_write(const struct records_read *read, struct json_writer *json); /* in done(), without an error */

#endif
