/* net/tools/sql/scan/plan.h -- a topic as a virtual table, and what SQLite's planner has agreed for one scan of it.
 *
 * A plan never claims to have checked a predicate: SQLite checks each again, so a scan may return too many rows.
 * Memory: the query's arena. Source: "The Virtual Table Mechanism Of SQLite".
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_SCAN_PLAN_H
#define RINGMAIN_NET_TOOLS_SQL_SCAN_PLAN_H

#include "net/tools/sql/scan/bounds.h"

enum { SQL_TERMS_MAX = 24, SQL_ORDER_MAX = 3 };

/* It ends the line of a topic's scan in EXPLAIN QUERY PLAN, after the number of the plan. */
#define SQL_PLAN_LABEL "topic"

struct sql_table {
    struct sql_query *query;
    const char *topic; /* for topic() and latest(): the one that is read without an argument */
    bool is_function, is_latest;
};

/* A predicate whose right side SQLite passes to the scan. */
struct sql_term {
    int column, operation;
    bool is_in;      /* the right side is a list */
    bool is_literal; /* otherwise it may differ each time the scan starts */
};

enum sql_access {
    SQL_ACCESS_STREAM,       /* all partitions at once */
    SQL_ACCESS_BY_PARTITION, /* in the order of partition and offset */
    SQL_ACCESS_NEWEST,       /* backwards from the end: net/tools/sql/scan/newest.h */
};

struct sql_plan {
    const struct sql_table *table;
    struct sql_term terms[SQL_TERMS_MAX];
    int term_count;
    const char *topic;         /* NULL: the argument is not a literal */
    struct sql_bounds literal; /* from the literal terms */
    uint64_t used_columns;     /* SQLite's colUsed */
    enum sql_access access;
    int order_column;    /* with SQL_ACCESS_NEWEST, the offset or the timestamp */
    char order[96];      /* the ORDER BY clause that the scan has promised, or empty */
    bool lacks_argument; /* of topic() or latest() */
    bool is_inner;       /* it is started again for each row of another table */
    struct sql_scan *scan;
};

/* Makes `name` a table. */
bool sql_table_register(struct sql_query *query, const char *name, struct sql_table table) MUST_CHECK;
/* SQLite's xBestIndex. */
int sql_plan_choose(const struct sql_table *table, sqlite3_index_info *info);
bool sql_plan_uses(const struct sql_plan *plan, int column);
/* A column of the record that is compared for equality with something that varies. */
bool sql_term_is_lookup(const struct sql_term *term);
bool sql_term_is_bound(const struct sql_term *term);

#endif
