/* net/tools/sql/store.h -- a table of records in a private SQLite database, which spills to disk.
 *
 * The table is `records`, with the columns partition, offset, timestamp, key and value, and the lookup columns k0 to
 * k3. Those have NUMERIC affinity, so that a lookup finds every record that any affinity would call equal.
 * Memory: a record that was read is valid until its statement is stepped or reset.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_STORE_H
#define RINGMAIN_NET_TOOLS_SQL_STORE_H

#include "net/tools/sql/scan/row.h"

enum { SQL_STORE_KEYS = 4 };

/* What a statement selects for sql_store_next. */
#define SQL_STORE_SELECT                                                                                               \
    "SELECT partition, offset, timestamp, producer_id, aborted, header_count, batch_error, headers, key, value FROM "  \
    "records"

struct sql_store {
    struct sql_query *query;
    sqlite3 *db;
    sqlite3_stmt *_insert;
};

bool sql_store_open(struct sql_store *store, struct sql_query *query) MUST_CHECK;
void sql_store_close(struct sql_store *store); /* harmless on a zeroed one */
bool sql_store_execute(struct sql_store *store, const char *format, ...) PRINTF_LIKE(2, 3) MUST_CHECK;
/* The statement lasts until the store is closed. */
sqlite3_stmt *sql_store_prepare(struct sql_store *store, const char *format, ...) PRINTF_LIKE(2, 3) MUST_CHECK;

/* Sets a lookup column for the next sql_store_add. */
bool sql_store_set_key(struct sql_store *store, int index, const struct sql_value *value) MUST_CHECK;
/* It replaces a record that a unique index calls the same. */
bool sql_store_add(struct sql_store *store, const struct sql_record *record) MUST_CHECK;
/* Steps any statement of the store, and resets it at its end. */
enum sql_step sql_store_step(struct sql_store *store, sqlite3_stmt *statement) MUST_CHECK;
enum sql_step sql_store_next(struct sql_store *store, sqlite3_stmt *select, struct sql_record *record) MUST_CHECK;

#endif
