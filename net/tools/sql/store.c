#include "net/tools/sql/store.h"

#include <stdarg.h>
#include <stdio.h>

enum { SQL_STORE_RECORD_COLUMNS = 10, SQL_STORE_TEXT_SIZE = 1024, SQL_STORE_SHARE = 16 };

bool sql_store_open(struct sql_store *store, struct sql_query *query)
{
    *store = (struct sql_store){.query = query,
                                .db = sql_open_database(query, query->options->memory_bytes / SQL_STORE_SHARE)};
    if (store->db == NULL ||
        !sql_store_execute(store,
                           "BEGIN; CREATE TABLE records (partition, offset, timestamp, k0 NUMERIC, k1 NUMERIC, "
                           "k2 NUMERIC, k3 NUMERIC, producer_id, aborted, header_count, batch_error, headers, key, "
                           "value)"))
        return false;
    store->_insert = sql_store_prepare(
        store, "INSERT OR REPLACE INTO records VALUES (?1, ?2, ?3, ?11, ?12, ?13, ?14, ?4, ?5, ?6, ?7, ?8, ?9, ?10)");
    return store->_insert != NULL;
}

void sql_store_close(struct sql_store *store)
{
    sql_close_database(store->db);
    *store = (struct sql_store){0};
}

bool sql_store_execute(struct sql_store *store, const char *format, ...)
{
    char text[SQL_STORE_TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    ASSERT((size_t)length < sizeof text);
    return sqlite.exec(store->db, text, NULL, NULL, NULL) == SQLITE_OK || sql_fail_sqlite(store->query, store->db);
}

sqlite3_stmt *sql_store_prepare(struct sql_store *store, const char *format, ...)
{
    char text[SQL_STORE_TEXT_SIZE];
    sqlite3_stmt *statement = NULL;
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    ASSERT((size_t)length < sizeof text);
    if (sqlite.prepare_v2(store->db, text, -1, &statement, NULL) != SQLITE_OK)
        sql_fail_sqlite(store->query, store->db);
    return statement;
}

bool sql_store_set_key(struct sql_store *store, int index, const struct sql_value *value)
{
    return sql_value_bind(store->_insert, SQL_STORE_RECORD_COLUMNS + 1 + index, value) == SQLITE_OK ||
           sql_fail_sqlite(store->query, store->db);
}

bool sql_store_add(struct sql_store *store, const struct sql_record *record)
{
    const struct fetched_record *data = &record->data;
    const struct sql_value values[SQL_STORE_RECORD_COLUMNS] = {
        sql_integer(record->partition),
        sql_integer(data->offset),
        sql_integer(data->timestamp),
        sql_integer(data->producer_id),
        sql_known(record->knows_aborted ? data->is_aborted : -1),
        sql_integer(data->header_count),
        sql_text(slice_from_string(record->batch_error)),
        sql_blob(data->header_count > 0 ? data->headers : SLICE_NULL),
        sql_blob(data->key),
        sql_blob(data->value)};
    for (int i = 0; i < SQL_STORE_RECORD_COLUMNS; i++)
        if (sql_value_bind(store->_insert, i + 1, &values[i]) != SQLITE_OK)
            return sql_fail_sqlite(store->query, store->db);
    return sql_store_step(store, store->_insert) == SQL_STEP_END;
}

enum sql_step sql_store_step(struct sql_store *store, sqlite3_stmt *statement)
{
    int code = sqlite.step(statement);
    if (code == SQLITE_ROW)
        return SQL_STEP_ROW;
    if (code != SQLITE_DONE)
        sql_fail_sqlite(store->query, store->db);
    sqlite.reset(statement);
    return code == SQLITE_DONE ? SQL_STEP_END : SQL_STEP_FAILED;
}

static struct slice sql_store_bytes(const struct sql_value *value)
{
    return value->type == SQL_NULL ? SLICE_NULL : value->bytes;
}

enum sql_step sql_store_next(struct sql_store *store, sqlite3_stmt *select, struct sql_record *record)
{
    struct sql_value values[SQL_STORE_RECORD_COLUMNS];
    enum sql_step step = sql_store_step(store, select);
    if (step != SQL_STEP_ROW)
        return step;
    for (int i = 0; i < SQL_STORE_RECORD_COLUMNS; i++)
        if (!sql_value_from(sqlite.column_value(select, i), &values[i])) {
            sql_fail_memory(store->query);
            return SQL_STEP_FAILED;
        }
    *record = (struct sql_record){.partition = (int32_t)values[0].integer,
                                  .data = {.offset = values[1].integer,
                                           .timestamp = values[2].integer,
                                           .producer_id = values[3].integer,
                                           .is_aborted = values[4].type == SQL_INTEGER && values[4].integer != 0,
                                           .header_count = (int32_t)values[5].integer,
                                           .headers = sql_store_bytes(&values[7]),
                                           .key = sql_store_bytes(&values[8]),
                                           .value = sql_store_bytes(&values[9])},
                                  .knows_aborted = values[4].type == SQL_INTEGER,
                                  .batch_error = (const char *)sql_store_bytes(&values[6]).data};
    return SQL_STEP_ROW;
}
