/* net/tools/sql/scan/scan.h -- returns the rows of one plan.
 *
 *   the reader -+-> as they come                      a scan that is started again for each row of another table
 *               +-> newest.h: the last N              first copies its records into an indexed store, so that a join
 *               +-> latest(): one record per key      fetches the topic once
 *
 * Memory: scans are in the query's arena; sql_scans_close frees what they hold.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_SCAN_SCAN_H
#define RINGMAIN_NET_TOOLS_SQL_SCAN_SCAN_H

#include "net/tools/sql/scan/newest.h"

struct sql_scan {
    struct list link;
    struct sql_query *query;
    struct sql_plan *plan;
    struct sql_row row;
    bool is_at_end;
    /* Of the newest start: */
    struct sql_topic *topic;
    struct sql_bounds bounds;
    int64_t as_of_ms;
    struct arena arena;
    enum {
        SQL_FROM_NOTHING,
        SQL_FROM_SOURCE,
        SQL_FROM_NEWEST,
        SQL_FROM_LATEST,
        SQL_FROM_COPY,
        SQL_FROM_LIVE,
        SQL_FROM_WINDOW
    } from;

    int64_t start_count, copy_count;
    struct sql_source source;
    struct sql_newest newest;
    struct sql_store latest, copy;
    sqlite3_stmt *latest_select, *lookup;
    bool has_warned;
    struct sql_encodings keys;
    struct sql_key_match *matches[SQL_TERMS_MAX]; /* by term; NULL: it is not counted */
};

/* arguments: the right sides of the plan's terms. NULL: it failed. */
struct sql_scan *sql_scan_start(struct sql_plan *plan, sqlite3_value **arguments) MUST_CHECK;
bool sql_scan_next(struct sql_scan *scan) MUST_CHECK;
void sql_scans_close(struct sql_query *query);
/* What is fetched for latest() or a plain table with these bounds. */
struct sql_bounds sql_scan_fetched_bounds(const struct sql_plan *plan, struct sql_bounds bounds, int64_t as_of_ms);
/* Whether an inner scan fetches for each outer row, as long as those are few, instead of making a copy. */
bool sql_scan_may_fetch_each(const struct sql_plan *plan);

#endif
