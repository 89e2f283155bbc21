#include "net/tools/sql/catalog.h"

#include <strings.h>

static const struct sql_catalog_kind {
    const char *name, *schema;
    int topic_column, group_column;
    bool (*list)(struct sql_listing *listing);
} sql_catalog_kinds[] = {
    {"kafka.topics", "CREATE TABLE x (" SQL_TOPICS_SCHEMA ")", 0, -2, sql_list_topics},
    {"kafka.partitions", "CREATE TABLE x (" SQL_PARTITIONS_SCHEMA ")", 0, -2, sql_list_partitions},
    {"kafka.lag", "CREATE TABLE x (" SQL_LAG_SCHEMA ")", 1, 0, sql_list_lag},
};

struct sql_catalog {
    sqlite3_vtab base;
    struct sql_query *query;
    const struct sql_catalog_kind *kind;
};

struct sql_catalog_cursor {
    sqlite3_vtab_cursor base;
    const struct sql_listing *listing;
    int row;
};

static int sql_catalog_connect(sqlite3 *db, void *context, int count, const char *const *arguments, sqlite3_vtab **base,
                               char **error)
{
    struct sql_catalog *catalog = context;
    *base = &catalog->base;
    return sqlite.declare_vtab(db, catalog->kind->schema);
}

static int sql_catalog_disconnect(sqlite3_vtab *base)
{
    return SQLITE_OK;
}

static int sql_catalog_best_index(sqlite3_vtab *base, sqlite3_index_info *info)
{
    const struct sql_catalog *catalog = (struct sql_catalog *)base;
    struct sql_query *query = catalog->query;
    struct sql_listing *listing = ARENA_NEW(&query->arena, struct sql_listing);
    if (listing == NULL)
        return SQLITE_NOMEM;
    *listing = (struct sql_listing){.query = query, .used_columns = info->colUsed};
    for (int i = 0; i < info->nConstraint; i++) {
        const struct sqlite3_index_constraint *constraint = &info->aConstraint[i];
        sqlite3_value *literal;
        if (!constraint->usable || constraint->op != SQLITE_INDEX_CONSTRAINT_EQ ||
            strcasecmp(sqlite.vtab_collation(info, i), "BINARY") != 0 ||
            sqlite.vtab_rhs_value(info, i, &literal) != SQLITE_OK || sqlite.value_type(literal) != SQLITE_TEXT)
            continue;
        const char *text = (const char *)sqlite.value_text(literal);
        text = text == NULL ? NULL : arena_string(&query->arena, text, strlen(text));
        if (constraint->iColumn == catalog->kind->topic_column)
            listing->topic = text;
        else if (constraint->iColumn == catalog->kind->group_column)
            listing->group = text;
    }
    info->estimatedCost = 100;
    info->estimatedRows = 100;
    info->idxNum = query->listing_count;
    query->listings = array_append(&query->arena, (void *)query->listings, &query->listing_count,
                                   (const void *)&listing, sizeof(struct sql_listing *));
    return query->arena.failed ? SQLITE_NOMEM : SQLITE_OK;
}

static int sql_catalog_open(sqlite3_vtab *base, sqlite3_vtab_cursor **opened)
{
    struct sql_catalog_cursor *cursor = MEM_NEW(((struct sql_catalog *)base)->query->mem, struct sql_catalog_cursor);
    if (cursor == NULL)
        return SQLITE_NOMEM;
    *opened = &cursor->base;
    return SQLITE_OK;
}

static int sql_catalog_close(sqlite3_vtab_cursor *base)
{
    mem_free(((struct sql_catalog *)base->pVtab)->query->mem, base, sizeof(struct sql_catalog_cursor));
    return SQLITE_OK;
}

static int sql_catalog_filter(sqlite3_vtab_cursor *base, int number, const char *label, int count,
                              sqlite3_value **arguments)
{
    struct sql_catalog_cursor *cursor = (struct sql_catalog_cursor *)base;
    const struct sql_catalog *catalog = (struct sql_catalog *)base->pVtab;
    struct sql_listing *listing = catalog->query->listings[number];
    cursor->listing = listing;
    cursor->row = 0;
    listing->is_loaded = listing->is_loaded || catalog->kind->list(listing);
    return listing->is_loaded ? SQLITE_OK : SQLITE_ERROR;
}

static int sql_catalog_next(sqlite3_vtab_cursor *base)
{
    ((struct sql_catalog_cursor *)base)->row++;
    return SQLITE_OK;
}

static int sql_catalog_is_at_end(sqlite3_vtab_cursor *base)
{
    const struct sql_catalog_cursor *cursor = (struct sql_catalog_cursor *)base;
    return cursor->row >= cursor->listing->row_count;
}

static int sql_catalog_column(sqlite3_vtab_cursor *base, sqlite3_context *context, int column)
{
    const struct sql_catalog_cursor *cursor = (struct sql_catalog_cursor *)base;
    sql_value_return(context, &cursor->listing->rows[cursor->row].values[column]);
    return SQLITE_OK;
}

static int sql_catalog_rowid(sqlite3_vtab_cursor *base, sqlite3_int64 *rowid)
{
    *rowid = ((struct sql_catalog_cursor *)base)->row;
    return SQLITE_OK;
}

bool sql_catalog_register(struct sql_query *query)
{
    static const sqlite3_module module = {.xConnect = sql_catalog_connect,
                                          .xDisconnect = sql_catalog_disconnect,
                                          .xBestIndex = sql_catalog_best_index,
                                          .xOpen = sql_catalog_open,
                                          .xClose = sql_catalog_close,
                                          .xFilter = sql_catalog_filter,
                                          .xNext = sql_catalog_next,
                                          .xEof = sql_catalog_is_at_end,
                                          .xColumn = sql_catalog_column,
                                          .xRowid = sql_catalog_rowid};
    for (size_t i = 0; i < COUNT_OF(sql_catalog_kinds); i++) {
        struct sql_catalog catalog = {.query = query, .kind = &sql_catalog_kinds[i]};
        void *kept = arena_copy(&query->arena, &catalog, sizeof catalog);
        if (kept == NULL || sqlite.create_module(query->db, catalog.kind->name, &module, kept) != SQLITE_OK)
            return sql_fail_memory(query);
    }
    return true;
}
