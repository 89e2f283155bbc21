/* net/tools/rest/read.h -- what the reads without a consumer instance share: their parameters and their reader. */
#ifndef RINGMAIN_NET_TOOLS_REST_READ_H
#define RINGMAIN_NET_TOOLS_REST_READ_H

#include "net/tools/rest/record.h"

struct rest_start {
    enum rest_format format;
    bool reads_committed;
    int64_t offset;       /* also OFFSETS_EARLIEST or OFFSETS_LATEST */
    int64_t timestamp_ms; /* -1: the offset counts */
};

/* Reads format, isolation, offset and timestamp from the query, over the default offset. False after the reply. */
bool rest_read_start(struct rest_request *request, struct rest_start *start) MUST_CHECK;
/* NULL after the reply. */
struct rest_reader *rest_open_reader(struct rest_request *request, const struct rest_start *start,
                                     void (*ready)(struct reader *reader));

static inline struct rest_request *rest_request_of_reader(struct reader *reader)
{
    return CONTAINER_OF(reader, struct rest_reader, reader)->request;
}

#endif
