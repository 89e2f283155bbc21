/* net/tools/sql/scan/newest.h -- returns records in descending order of offset or timestamp, reading backwards from the
 * end.
 *
 * Each round loads the next records from the end of each partition into a store, and returns those that no unread
 * record can precede. By time, it takes the timestamp T of the Nth newest loaded record and loads the rest back to
 * ListOffsets(T): every record at or after T lies after that offset, however disordered the timestamps are.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_SCAN_NEWEST_H
#define RINGMAIN_NET_TOOLS_SQL_SCAN_NEWEST_H

#include "net/tools/sql/scan/plan.h"
#include "net/tools/sql/scan/source.h"
#include "net/tools/sql/store.h"

struct sql_newest {
    struct sql_source *source;
    struct sql_topic *topic;
    const struct sql_bounds *bounds;
    bool is_by_time, is_returning;
    struct sql_ranges unread; /* one for each partition; their ends move backwards */
    struct sql_range *loading;
    int64_t *starts;
    int64_t round_size, threshold;
    struct sql_store store;
    sqlite3_stmt *select, *nth_time;
};

/* `newest` is zeroed or was used before. Its arrays come from the arena. */
bool sql_newest_begin(struct sql_newest *newest, const struct sql_plan *plan, struct arena *arena) MUST_CHECK;
enum sql_step sql_newest_next(struct sql_newest *newest, struct sql_record *record) MUST_CHECK;

#endif
