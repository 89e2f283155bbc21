/* net/client/consume/reader.h -- reads ranges of offsets from many partitions of many topics, without blocking.
 *
 *   reader_add ... reader_next -> READER_RECORD | READER_FAILED | READER_END
 *                      ^       -> READER_WAIT: Metadata, ListOffsets and one Fetch per leader are in flight
 *                      +--------- ready()      (a blocking command calls client->turn instead)
 *
 * Requests are sent only by reader_next, so a reader that nobody calls becomes silent. Fetches start small and grow
 * each time a response has been used up. At their full size they are sent ahead, up to buffer_bytes.
 *
 * Invariants: the records of a partition are returned in order, each once, across leader changes and lost connections.
 * A failure skips nothing: the range stays at its position and is tried again, until the caller seeks or removes it.
 * Each Fetch carries the leader epoch of the position. If an unclean election has replaced records before it, the
 * range fails or goes back to the first replaced offset, so the records that are now there are not skipped.
 * Thread: the network's. Memory: a record is valid until the next call of a function of this header. The reader holds
 * about buffer_bytes, but a broker always sends one whole batch. Errors: reader->failure.
 * Kafka: Fetcher, KIP-74 (fetch sizes and the order of partitions), KIP-98 (read_committed), KIP-320 (truncation).
 */
#ifndef RINGMAIN_NET_CLIENT_CONSUME_READER_H
#define RINGMAIN_NET_CLIENT_CONSUME_READER_H

#include "io/base/why.h"
#include "net/client/consume/fetched.h"
#include "net/client/leaders.h"
#include "net/client/offsets.h"

#define READER_NO_END INT64_MAX

enum reader_result {
    READER_RECORD,
    READER_WAIT,   /* nothing is buffered; ready() follows */
    READER_END,    /* every range that is not paused has reached its end_offset, or there is none */
    READER_FAILED, /* see reader->failure; other ranges can still be read */
};

/* What happens when a position is outside the log, or its topic was deleted and created again: auto.offset.reset. */
enum reader_reset { READER_RESET_NONE, READER_RESET_EARLIEST, READER_RESET_LATEST };

struct reader;
struct reader_chunk;
struct reader_lookup;

/* Zero selects the default. */
struct reader_options {
    void (*ready)(struct reader *reader); /* optional: call reader_next now. It may close and free the reader. */
    bool reads_committed;
    bool keeps_aborted; /* with reads_committed: aborted records are returned too, with is_aborted set */
    bool keeps_order;   /* responses are returned in the order of their requests; for bounded ranges only */
    enum reader_reset reset;
    bool rewinds_on_truncation; /* instead of failing; any reset but NONE implies it */
    int32_t wait_ms;            /* fetch.max.wait.ms; 500 */
    size_t first_fetch_bytes;   /* 64 KiB */
    size_t fetch_bytes;         /* the full size of one response; 2 MiB */
    size_t buffer_bytes;        /* of all responses together; 16 MiB */
    size_t unpacked_max_bytes;  /* of one decompressed batch; 512 MiB */
};

/* One partition. The public fields are read-only, except `context`. */
struct reader_range {
    struct slice topic;
    int32_t partition;
    int64_t next_offset;  /* the position, which is what a group commits; -1 until a seek by time has found it */
    int32_t leader_epoch; /* of the position, which a group commits with it; -1: not known */
    int64_t end_offset;   /* the first offset that is not read */
    int64_t high_watermark, last_stable_offset, log_start_offset; /* of the last response; -1 before it */
    int64_t response_count; /* the Fetch responses that have had it without an error */
    bool is_paused;
    void *context;

    struct list _link;
    struct leader _leader;
    int64_t _fetch_offset;       /* after what is buffered */
    int32_t _fetch_epoch;        /* the leader epoch there */
    int64_t _epoch_offset;       /* the position from which on leader_epoch has had its value */
    int64_t _seek_timestamp;     /* while next_offset is -1 */
    struct reader_range **_slot; /* its entry in a request that is in flight */
    int64_t _retry_ns, _failing_since_ns;
    bool _is_new;      /* it has not been fetched since it was added or moved */
    bool _has_failure; /* one is queued, and it is not fetched until that has been returned */
};

struct reader_record {
    struct reader_range *range;
    struct fetched_record data;
};

struct reader_failure {
    struct reader_range *range; /* NULL only with ERR_NO_MEMORY */
    int16_t error;              /* Kafka's code, or NONE if `err` is the reason */
    enum err err;
    bool is_retriable;         /* it has been retried for the network's timeout, and another try may still succeed */
    int64_t resume_offset;     /* if a batch cannot be read, the offset after it; otherwise -1 */
    bool is_truncated;         /* with OFFSET_OUT_OF_RANGE: the log has lost or replaced records before the position */
    int64_t truncation_offset; /* the first of those */
    char why[WHY_SIZE];
};

struct reader {
    struct reader_options options;
    struct reader_failure failure;      /* after READER_FAILED */
    int64_t fetch_count, fetched_bytes; /* responses, and their bytes of records */
    int16_t retried_error;   /* Kafka's code of the newest error that is being retried; the caller may clear it */
    const char *retried_why; /* if that was a request without a response: the reason; otherwise NULL */

    struct network *_network;
    struct list _ranges, _brokers, _chunks;
    size_t _range_count, _broker_count;
    int64_t _sequence; /* of the newest Fetch request */
    size_t _fetch_bytes, _buffered_bytes;
    struct reader_chunk *_current; /* the first of _chunks, once _fetched has begun it */
    struct fetched _fetched;
    struct reader_record _last;
    bool _repeats_last;
    struct network_call _metadata;
    int64_t _metadata_ns;
    struct reader_lookup *_lookup;
    struct io_timer _retry;
    bool _has_news, _is_at_end, _is_out_of_memory;
    char _lost_request_why[WHY_SIZE];
};

void reader_init(struct reader *reader, struct network *network, const struct reader_options *options);
/* For a caller that gives up before the network's timeout: why the range has had no response. */
void reader_explain_wait(const struct reader *reader, const struct reader_range *range, char why[WHY_SIZE]);
/* Frees the ranges and closes the connections. The reader may be freed at once. */
void reader_close(struct reader *reader);

/* Adds a partition that the reader does not have yet. The topic is copied. offset: also OFFSETS_EARLIEST or
 * OFFSETS_LATEST. end_offset: READER_NO_END, or at most the end of the log. NULL: out of memory. */
struct reader_range *reader_add(struct reader *reader, struct slice topic, int32_t partition, int64_t offset,
                                int64_t end_offset) MUST_CHECK;
void reader_remove(struct reader *reader, struct reader_range *range);
/* Removes all ranges. The connections stay open, and fetches start small again. */
void reader_clear(struct reader *reader);
/* These drop what is buffered for the range. The offsets are as for reader_add. */
void reader_seek(struct reader *reader, struct reader_range *range, int64_t offset, int64_t end_offset);
/* Before a seek that a user requests: the position is in whichever topic has the range's name now. */
void reader_forget_topic(struct reader_range *range);
/* To the first record at or after the time, or to the end of the log if there is none. */
void reader_seek_time(struct reader *reader, struct reader_range *range, int64_t timestamp_ms);
/* After reader_add or reader_seek: the leader epoch that was committed with the offset, or -1. */
void reader_set_leader_epoch(struct reader_range *range, int32_t leader_epoch);
void reader_set_paused(struct reader *reader, struct reader_range *range, bool is_paused);
/* Moves the ranges that have a later leader epoch in the sorted response, and forgets their ends. False: none has. */
bool reader_follow_elections(struct reader *reader, const struct metadata_response *metadata);

/* Of the topic that the position is in. Zero: not known yet, or the broker has no topic ids. */
static inline struct uuid reader_topic_id(const struct reader_range *range)
{
    return range->_leader.topic_id;
}

/* The next reader_next looks up the range's offset or its topic. */
static inline bool reader_is_unresolved(const struct reader_range *range)
{
    return range->next_offset < 0 || (range->_leader.node < 0 && uuid_is_zero(range->_leader.topic_id));
}

enum reader_result reader_next(struct reader *reader, struct reader_record *record) MUST_CHECK;
/* Directly after READER_RECORD: the position goes back, and the next reader_next returns that record again. */
void reader_unread(struct reader *reader);

#endif
