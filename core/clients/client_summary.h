/* core/clients/client_summary.h -- the rows of `ringmain client list`: the sum of several shards, or of several nodes.
 *
 * Rows with the same key are added up. When a user has many client ids at one address, those with a small part of its
 * score become one merged row. When the array is full, the lower half of the rows becomes the row of all other clients,
 * which has no address. So the sum of each column is exact with any number of clients (docs/decisions/clients.md).
 *
 * Threads: any, one at a time. Memory: the caller's array.
 */
#ifndef RINGMAIN_CORE_CLIENTS_CLIENT_SUMMARY_H
#define RINGMAIN_CORE_CLIENTS_CLIENT_SUMMARY_H

#include "core/json/json_write.h"
#include "io/reactor/io.h"

enum { CLIENT_USER_SIZE = 192, CLIENT_ID_SIZE = 128, CLIENT_SOFTWARE_SIZE = 32, CLIENT_SUMMARY_ROWS_MIN = 8 };

/* Longer texts are truncated. Unused bytes are zero, and an empty text is not known. */
struct client_key {
    bool is_node; /* another node of the cluster */
    char user[CLIENT_USER_SIZE];
    char address[IO_ADDRESS_TEXT_SIZE];
    bool is_merged; /* of several client ids: client_id is their common prefix, and does not identify the row */
    char client_id[CLIENT_ID_SIZE];
};

/* As in ApiVersions (KIP-511). */
struct client_software {
    char name[CLIENT_SOFTWARE_SIZE], version[CLIENT_SOFTWARE_SIZE];
};

enum client_column {
    CLIENT_SCORE,
    CLIENT_CONNECTIONS, /* at this moment */
    CLIENT_MEMORY,
    CLIENT_UNSENT,
    CLIENT_BYTES_IN, /* per second */
    CLIENT_BYTES_OUT,
    CLIENT_REQUESTS,
    CLIENT_NEW_CONNECTIONS, /* in the last minute */
    CLIENT_ERRORS,
    CLIENT_PRODUCER_IDS,
    CLIENT_CREATED,
    CLIENT_COLUMN_COUNT,
};

struct client_column_info {
    const char *name, *json_key;
    double weight; /* what one, or one per second, adds to the score */
};
extern const struct client_column_info client_columns[CLIENT_COLUMN_COUNT];
bool client_column_parse(struct slice name, enum client_column *column) MUST_CHECK;

/* What the score comes from (client_quota.h). Only a broker's own rows have it. */
struct client_load {
    double rates[CLIENT_COLUMN_COUNT]; /* or what is held */
    double sent_bytes, fetched_bytes;  /* per second in the last minute: of all responses, and of their records */
    bool produces;
};

struct client_row {
    struct client_key key;
    struct client_software software;
    double values[CLIENT_COLUMN_COUNT];
    struct client_load load;
    double _rank;
};

/* Zero-initialise, then set the first three. */
struct client_summary {
    struct client_row *rows;
    int capacity; /* at least CLIENT_SUMMARY_ROWS_MIN */
    enum client_column order;
    int count;
};

void client_summary_add(struct client_summary *summary, const struct client_row *row);
/* Leaves at most `most` rows, at least 2, in descending order of the column. Those of nodes are last. */
void client_summary_finish(struct client_summary *summary, int most);
/* Adds the array "clients" to an open object. */
void client_summary_write(const struct client_summary *summary, struct json_writer *json);
/* Adds the members that name a client to an open object. */
void client_key_write(const struct client_key *key, const struct client_software *software, struct json_writer *json);

/* Fills a text of a key, or of a client_software. */
void client_text_set(char *text, size_t size, struct slice value);
/* Shortens the client id of `key` to the prefix that it shares with `other`. */
void client_key_share_prefix(struct client_key *key, const char *other);
/* The number of bytes at the start of a key that identify its row. */
size_t client_key_length(const struct client_key *key);

#endif
