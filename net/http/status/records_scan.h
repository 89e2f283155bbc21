/* net/http/status/records_scan.h -- decompresses, decodes and matches fetched records, and writes the matches as JSON.
 *
 * Matching sees whole keys, values and headers; only the JSON truncates them. A run cannot wait and cannot use its
 * shard's memory, so it stops before a record for which it needs something. The next run continues there.
 *
 * Threads: a job. Memory: `mem`, during the run only. Errors: what could not be read or decoded is counted.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_RECORDS_SCAN_H
#define RINGMAIN_NET_HTTP_STATUS_RECORDS_SCAN_H

#include "core/wire/messages.h"

enum { RECORDS_TARGET_SIZE = 4096 };

/* A response of the schema registry. */
struct records_schema {
    const struct records_schema *next;
    const char *target; /* NULL: it is the response to every target that no other has */
    int status;
    struct slice body;
};

struct records_scan {
    /* The selection. */
    struct slice key, text; /* a record has this key and contains this text; null: any */
    int64_t count;          /* of matches, at most */
    int64_t before_offset;
    bool decodes, shows_whole;

    struct slice topic;
    const struct fetch_response_partition_data *data;
    bool is_read_committed; /* `data` lists the aborted transactions, and has no open ones */
    const struct records_schema *schemas;

    /* The result of all runs. */
    uint8_t *json; /* the matches are appended, separated by commas */
    size_t json_length, json_capacity, scanned_bytes;
    int64_t next_offset;
    int64_t undecoded_offset; /* of the last record that did not match and could not be decoded */
    int32_t match_count, scanned_count, undecoded_count, unreadable_count;

    /* Why the last run stopped early. */
    char needed_target[RECORDS_TARGET_SIZE]; /* of the registry; empty: none */
    size_t needed_capacity;                  /* 0: json_capacity is enough */
    enum err err;
};

void records_scan_run(struct records_scan *scan, struct mem *mem);

#endif
