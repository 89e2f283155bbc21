#include "net/tools/sql/sqlite.h"

/* SQLite does not pass the size when it frees a block, so it is stored in front. */
enum { SQL_BLOCK_HEADER_BYTES = 8, SQL_BLOCK_STEP_BYTES = 32 };

struct sql_sqlite sqlite;
static struct mem *sql_heap;

static int sql_heap_round_up(int size)
{
    return (size + SQL_BLOCK_STEP_BYTES - 1) / SQL_BLOCK_STEP_BYTES * SQL_BLOCK_STEP_BYTES;
}

static int sql_heap_size(void *block)
{
    return block == NULL ? 0 : (int)((int64_t *)block)[-1];
}

static void *sql_heap_alloc(int size)
{
    size = sql_heap_round_up(size);
    int64_t *start = mem_alloc(sql_heap, (size_t)size + SQL_BLOCK_HEADER_BYTES);
    if (start == NULL)
        return NULL;
    start[0] = size;
    return start + 1;
}

static void sql_heap_free(void *block)
{
    if (block != NULL)
        mem_free(sql_heap, (int64_t *)block - 1, (size_t)sql_heap_size(block) + SQL_BLOCK_HEADER_BYTES);
}

static void *sql_heap_resize(void *block, int size)
{
    int old_size = sql_heap_size(block);
    if (size <= old_size && size >= old_size / 2)
        return block;
    void *resized = sql_heap_alloc(size);
    if (resized == NULL)
        return NULL;
    memcpy(resized, block, (size_t)MIN(size, old_size));
    sql_heap_free(block);
    return resized;
}

static int sql_heap_start(void *context)
{
    return SQLITE_OK;
}

static void sql_heap_stop(void *context)
{
    sql_heap = NULL;
}

static bool sql_sqlite_load(char why[WHY_SIZE])
{
#ifdef RINGMAIN_STATIC_SQLITE /* make dist, because the SQLite of RHEL 9 and of Ubuntu 22.04 is too old */
#define F(name) .name = sqlite3_##name,
    sqlite = (struct sql_sqlite){SQL_SQLITE_FUNCTIONS(F)};
#undef F
    return true;
#else
#define F(name) {"sqlite3_" #name, (void *)&sqlite.name},
    static const struct shared_symbol symbols[] = {SQL_SQLITE_FUNCTIONS(F)};
#undef F
    return shared_library_load("libsqlite3.so.0", symbols, COUNT_OF(symbols), why);
#endif
}

bool sql_sqlite_start(struct mem *mem, char why[WHY_SIZE])
{
    static const sqlite3_mem_methods heap = {.xMalloc = sql_heap_alloc,
                                             .xFree = sql_heap_free,
                                             .xRealloc = sql_heap_resize,
                                             .xSize = sql_heap_size,
                                             .xRoundup = sql_heap_round_up,
                                             .xInit = sql_heap_start,
                                             .xShutdown = sql_heap_stop};
    if (!sql_sqlite_load(why))
        return false;
    sql_heap = mem;
    bool is_started = sqlite.config(SQLITE_CONFIG_SINGLETHREAD) == SQLITE_OK &&
                      sqlite.config(SQLITE_CONFIG_MEMSTATUS, 0) == SQLITE_OK &&
                      sqlite.config(SQLITE_CONFIG_MALLOC, &heap) == SQLITE_OK && sqlite.initialize() == SQLITE_OK;
    return is_started || why_set(why, "it cannot be initialized");
}

void sql_sqlite_stop(void)
{
    sqlite.shutdown();
}

bool sql_value_from(sqlite3_value *from, struct sql_value *value)
{
    int type = sqlite.value_type(from);
    if (type == SQLITE_NULL) {
        *value = (struct sql_value){.type = SQL_NULL};
    } else if (type == SQLITE_INTEGER) {
        *value = sql_integer(sqlite.value_int64(from));
    } else if (type == SQLITE_FLOAT) {
        *value = (struct sql_value){.type = SQL_REAL, .real = sqlite.value_double(from)};
    } else {
        const void *data = type == SQLITE_TEXT ? sqlite.value_text(from) : sqlite.value_blob(from);
        size_t length = (size_t)sqlite.value_bytes(from);
        if (data == NULL && (type == SQLITE_TEXT || length > 0 || sqlite.value_type(from) != type))
            return false;
        struct slice bytes = length == 0 ? SLICE_LITERAL("") : slice_of(data, length);
        *value = type == SQLITE_TEXT ? sql_text(bytes) : sql_blob(bytes);
    }
    return true;
}

void sql_value_return(sqlite3_context *context, const struct sql_value *value)
{
    sqlite3_destructor_type copy = SQLITE_TRANSIENT; /* NOLINT(performance-no-int-to-ptr) */
    switch (value->type) {
    case SQL_NULL:
        sqlite.result_null(context);
        break;
    case SQL_INTEGER:
        sqlite.result_int64(context, value->integer);
        break;
    case SQL_REAL:
        sqlite.result_double(context, value->real);
        break;
    case SQL_TEXT:
        sqlite.result_text64(context, (const char *)value->bytes.data, value->bytes.length, copy, SQLITE_UTF8);
        break;
    case SQL_BLOB:
        sqlite.result_blob64(context, value->bytes.data, value->bytes.length, copy);
        break;
    }
}

int sql_value_bind(sqlite3_stmt *statement, int parameter, const struct sql_value *value)
{
    sqlite3_destructor_type copy = SQLITE_TRANSIENT; /* NOLINT(performance-no-int-to-ptr) */
    switch (value->type) {
    case SQL_INTEGER:
        return sqlite.bind_int64(statement, parameter, value->integer);
    case SQL_REAL:
        return sqlite.bind_double(statement, parameter, value->real);
    case SQL_TEXT:
        return sqlite.bind_text64(statement, parameter, (const char *)value->bytes.data, value->bytes.length, copy,
                                  SQLITE_UTF8);
    case SQL_BLOB:
        return sqlite.bind_blob64(statement, parameter, value->bytes.data, value->bytes.length, copy);
    default:
        return sqlite.bind_null(statement, parameter);
    }
}
