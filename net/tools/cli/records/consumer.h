/* net/tools/cli/records/consumer.h -- what `consume` and `consume --group` share: positions in partitions, and the
 * fetches between.
 *
 * Core: the command line's one thread. Memory: positions in `kept`, answers in cli->arena, which each call empties.
 * Errors: every function says why when it gives false. */
#ifndef RINGMAIN_NET_TOOLS_CLI_RECORDS_CONSUMER_H
#define RINGMAIN_NET_TOOLS_CLI_RECORDS_CONSUMER_H

#include "net/tools/cli/options/values.h"
#include "net/tools/cli/records/formatter.h"
#include "net/tools/cli/schema/options.h"
#include "net/client/consume/reader.h"

enum { FROM_BEGINNING = -2, FROM_END = -1 }; /* ListOffsets' special timestamps */

struct position { /* of one partition */
    struct slice topic; /* one of the consumer's */
    int32_t partition;
    int64_t next, stop; /* offsets; stop: the end when the command began */
    int32_t next_epoch, written_epoch; /* the leader epochs of those offsets; -1: not known */
    int64_t written;    /* what lies below has left the process: only that may be committed */
    int64_t committed;  /* in a group: what the others would begin with; -1: nothing yet */
    struct uuid topic_id; /* of the topic that the offsets are in; zero: not known */
    struct reader_range *range; /* consumer_round sets it; NULL in a new position */
    bool seeks_start;           /* it has had no record at or after --timestamp yet */
    bool has_reached_until;     /* `stop` is the offset of a record at or after --until */
};

static inline bool position_is_in(const struct position *position, struct slice topic, int32_t partition)
{
    return position->partition == partition && slice_equal(position->topic, topic);
}

struct consumer {
    struct cli *cli;
    struct slice topics[CLI_WORDS_MAX]; /* sorted, each once */
    int32_t partition_counts[CLI_WORDS_MAX];
    int32_t topic_count;
    struct position *positions; /* in the arena `kept` */
    int32_t position_count;
    int32_t partition_count; /* of all topics */
    struct arena kept;
    const char *format;
    const char *properties[CLI_REPEAT_MAX]; /* if there are any, the formatter prints */
    int property_count;
    bool has_isolation; /* on the command line */
    struct formatter formatter;
    struct cli_time start; /* gives `timestamp` once there is a clock */
    int64_t last_count;    /* --last; 0: not given */
    const char *group; /* NULL: none */
    int64_t only, offset, timestamp, count; /* -1: all partitions; -1: not given; special or milliseconds; -1: all */
    int64_t end_offset; /* of --offset N:M; otherwise INT64_MAX */
    int32_t seeking_count;  /* of positions with seeks_start */
    int32_t last_position;  /* the index of the last record's, while there are any */
    bool has_until;
    struct cli_time until; /* gives until_ms once there is a clock */
    int64_t until_ms;
    bool exit_at_end; /* also once the time of --until has come */
    bool reads_committed; /* --isolation committed */
    int64_t printed;
    int64_t round_began_ms;
    bool decodes;
    int64_t bad_record_count; /* those that no retry would decode */
    struct cli_registry registry;
    struct json_writer decoded[FRAME_PART_COUNT];
    struct reader reader;
    int32_t range_count;                       /* of the reader */
    int64_t trouble_since_ns, trouble_last_ns; /* the first and the last of a series of retries */
    char place[WHY_SIZE];
};

void consumer_take_topics(struct consumer *consumer);  /* from the command's arguments */
bool consumer_find_leaders(struct consumer *consumer); /* checks that the topics exist; counts their partitions */
/* One for each selected partition, sorted and without offsets. NULL: out of memory, which has not been printed. */
struct position *consumer_new_positions(struct consumer *consumer, int32_t *count);
bool consumer_take_all_partitions(struct consumer *consumer);
bool consumer_take_added_partitions(struct consumer *consumer);
/* For messages, valid until the next call. The first names the topic if there are several; the second begins a
 * sentence. */
const char *consumer_name_partition(struct consumer *consumer, struct slice topic, int32_t partition);
const char *consumer_name_topics(struct consumer *consumer);

/* One item for each position, valid until consumer_find_leaders. NULL: said why, or interrupted. */
const struct offsets_item *consumer_ask_offsets(struct consumer *consumer, const struct position *positions,
                                                int32_t count, int64_t timestamp);
/* The offset is above the position's stop, and also above the high watermark unless that cannot be found. */
bool consumer_is_beyond_log(struct consumer *consumer, const struct position *position, int64_t offset);
/* Prints the records of the next responses; waits a little when there is nothing. */
bool consumer_round(struct consumer *consumer);
bool consumer_round_is_long(const struct consumer *consumer); /* in a group, it ends then */
/* One record; counts it in `printed`. After false, cli_flush says why. */
bool consumer_print(struct consumer *consumer, struct slice topic, int32_t partition,
                    const struct fetched_record *data);
bool consumer_finished(const struct consumer *consumer); /* --count */
bool consumer_at_end(const struct consumer *consumer);   /* of what it has, as of when it got it */

/* In a group, until interrupted. */
bool consume_group(struct consumer *consumer, const char *group, const char *instance);

#endif
