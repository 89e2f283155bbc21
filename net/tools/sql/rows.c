#include "net/tools/sql/rows.h"

#include "net/tools/sql/insert.h"
#include "net/tools/sql/parse/keys.h"

bool sql_rows_are_enough(const struct sql_query *query)
{
    return query->statement.limit >= 0 && query->session->totals.row_count >= query->statement.limit;
}

static bool sql_rows_pass_on(struct sql_query *query)
{
    struct sql_listener *listener = query->session->listener;
    for (int i = 0; i < query->column_count; i++)
        if (!sql_value_from(sqlite.column_value(query->prepared, i), &query->values[i]))
            return sql_fail_memory(query);
    query->session->totals.row_count++;
    if (query->insert != NULL)
        return sql_insert_row(query->insert, query->values);
    return listener->on_row(listener, query->values) || sql_stop(query);
}

static bool sql_rows_finish(struct sql_query *query, int code)
{
    if (code != SQLITE_ROW && code != SQLITE_DONE)
        sql_fail_sqlite(query, query->db);
    sqlite.reset(query->prepared);
    return query->outcome == SQL_DONE;
}

bool sql_rows_emit(struct sql_query *query)
{
    int code = SQLITE_DONE;
    while (!sql_rows_are_enough(query) && (code = sqlite.step(query->prepared)) == SQLITE_ROW)
        if (!sql_rows_pass_on(query))
            break;
    return sql_rows_finish(query, code) && sql_keys_check(query);
}

bool sql_rows_dry_run(struct sql_query *query)
{
    int code;
    query->is_dry_run = true;
    do
        code = sqlite.step(query->prepared);
    while (code == SQLITE_ROW);
    query->is_dry_run = false;
    return sql_rows_finish(query, code);
}
