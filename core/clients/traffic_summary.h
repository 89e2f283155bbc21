/* core/clients/traffic_summary.h -- the rows of `ringmain client list --topics`: what a client produces to a topic or
 * fetches from it, summed over several shards or nodes.
 *
 * Rows with the same key are added up. The rows that do not fit are added to one row for each API, which has no client.
 * So the sum of each column is exact with any number of clients and topics (docs/decisions/clients.md).
 *
 * Threads: any, one at a time. Memory: the caller's array.
 */
#ifndef RINGMAIN_CORE_CLIENTS_TRAFFIC_SUMMARY_H
#define RINGMAIN_CORE_CLIENTS_TRAFFIC_SUMMARY_H

#include "core/clients/client_summary.h"

enum { TRAFFIC_TOPIC_SIZE = 250, TRAFFIC_SUMMARY_ROWS_MIN = 16 };

enum traffic_api { TRAFFIC_PRODUCE, TRAFFIC_FETCH, TRAFFIC_API_COUNT };
extern const char *const traffic_api_names[TRAFFIC_API_COUNT];

enum traffic_column {
    TRAFFIC_SCORE, /* the higher one of the two rates of bytes */
    TRAFFIC_BYTES, /* per second, in the last 5 to 10 seconds */
    TRAFFIC_RECORDS,
    TRAFFIC_ERRORS,       /* in the last minute */
    TRAFFIC_TOTAL,        /* bytes since first_ms */
    TRAFFIC_MINUTE_BYTES, /* per second, in the last minute */
    TRAFFIC_MINUTE_RECORDS,
    TRAFFIC_COLUMN_COUNT,
};

struct traffic_column_info {
    const char *name; /* NULL: the command does not sort by it */
    const char *json_key;
};
extern const struct traffic_column_info traffic_columns[TRAFFIC_COLUMN_COUNT];
bool traffic_column_parse(struct slice name, enum traffic_column *column) MUST_CHECK;

/* Unused bytes are zero. */
struct traffic_key {
    uint8_t api;                    /* enum traffic_api */
    char topic[TRAFFIC_TOPIC_SIZE]; /* empty: other topics, or those that do not exist */
    struct client_key client;       /* without an address: other clients */
};

struct traffic_numbers {
    double values[TRAFFIC_COLUMN_COUNT];
    int64_t first_ms; /* of the first request, on the wall clock */
    int64_t last_ms;  /* of the last one with bytes; 0: none has had any */
};

struct traffic_row {
    struct traffic_key key;
    struct client_software software;
    struct traffic_numbers numbers;
    double _rank;
};

/* Zero-initialize, then set the first three, and perhaps the fourth. */
struct traffic_summary {
    struct traffic_row *rows;
    int capacity; /* at least TRAFFIC_SUMMARY_ROWS_MIN */
    enum traffic_column order;
    bool is_of_one_topic; /* the rows that do not fit keep their topic */
    int count;
};

void traffic_summary_add(struct traffic_summary *summary, const struct traffic_row *row);
/* Sorts the rows in descending order. Those after the first `most` that name something become the last rows. */
void traffic_summary_finish(struct traffic_summary *summary, int most);
/* Adds an array to an open object. */
void traffic_summary_write(const struct traffic_summary *summary, const char *name, struct json_writer *json);

void traffic_numbers_add(struct traffic_numbers *sum, const struct traffic_numbers *numbers);
bool traffic_numbers_are_recent(const struct traffic_numbers *numbers); /* something was counted in the last minute */

static inline bool traffic_row_has_client(const struct traffic_row *row)
{
    return row->key.client.address[0] != '\0';
}

#endif
