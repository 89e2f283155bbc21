/* net/http/status/partition_query.h -- a ListOffsets or a Fetch request for one partition, sent through node_ask.h.
 *
 * Threads: control shard. Memory: the requests are inside the struct, and the topic's name must outlive it.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_PARTITION_QUERY_H
#define RINGMAIN_NET_HTTP_STATUS_PARTITION_QUERY_H

#include "core/wire/messages.h"
#include "net/http/status/node_query.h"

enum { OFFSET_LATEST = -1, OFFSET_EARLIEST = -2, LIST_OFFSETS_VERSION = 6 };

typedef struct list_offsets_request_list_offsets_topic offsets_topic;
typedef struct list_offsets_request_list_offsets_partition offsets_partition;

/* Set ask.done, ask.node_id, ask.arena, topic and index. */
struct partition_ask {
    struct node_ask ask;
    struct slice topic;
    int32_t index;

    struct list_offsets_request _offsets;
    offsets_topic _offsets_topic;
    offsets_partition _offsets_partition;
    struct fetch_request _fetch;
    struct fetch_request_fetch_topic _fetch_topic;
    struct fetch_request_fetch_partition _fetch_partition;
};

enum err partition_ask_offset(struct node_asker *asker, struct partition_ask *ask, int64_t which) MUST_CHECK;
/* The response has at least one whole batch, even if that is larger than max_bytes. It does not wait for data. */
enum err partition_ask_fetch(struct node_asker *asker, struct partition_ask *ask, int64_t offset,
                             int32_t max_bytes) MUST_CHECK;
/* In done(): a Kafka error code, and without an error the result. */
int16_t partition_ask_offset_result(const struct partition_ask *ask, int64_t *offset);
int16_t partition_ask_fetch_result(const struct partition_ask *ask, const struct fetch_response_partition_data **data);

#endif
