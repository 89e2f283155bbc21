/* net/tools/sql/scan/bounds.h -- from predicates on partition, offset, time and key to the ranges of offsets that are
 * fetched.
 *
 * Invariant: the ranges contain every record that satisfies the predicates. They may contain more, because SQLite
 * checks each predicate again. A lower time bound is exact through ListOffsets. An upper one ends a range only if the
 * timestamps are known to be ordered: from a batch with LogAppendTime on, or within --max-disorder.
 * Memory: the arena given.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_SCAN_BOUNDS_H
#define RINGMAIN_NET_TOOLS_SQL_SCAN_BOUNDS_H

#include "net/tools/sql/scan/row.h"
#include "net/tools/sql/scan/topics.h"

/* The integers from low to high; if `values` is set, only those among them. */
struct sql_set {
    int64_t low, high;
    int64_t *values; /* sorted */
    int value_count;
};

struct sql_bounds {
    struct sql_set partition, offset, time;
    struct slice key; /* null: any */
};

struct sql_range {
    int32_t partition;
    int64_t start_offset, end_offset; /* the end is not included */
};

/* None is empty. Those of one partition are in ascending order. */
struct sql_ranges {
    struct sql_range *items;
    int count;
};

struct sql_bounds sql_bounds_all(void);
/* For the partition, offset, timestamp or key. operation: SQLITE_INDEX_CONSTRAINT_EQ, GT, GE, LT or LE. */
bool sql_bounds_restrict(struct sql_query *query, struct sql_bounds *bounds, int column, int operation,
                         sqlite3_value *value, struct arena *arena) MUST_CHECK;
/* The same for the right side of IN, on one of the three integer columns. */
bool sql_bounds_restrict_in(struct sql_query *query, struct sql_bounds *bounds, int column, sqlite3_value *list,
                            struct arena *arena) MUST_CHECK;
bool sql_bounds_have_partition(const struct sql_query *query, const struct sql_bounds *bounds, int32_t partition,
                               int32_t partition_count);
/* False: the record cannot satisfy the predicates. */
bool sql_bounds_admit(const struct sql_bounds *bounds, const struct sql_record *record);

/* The items are ordered by their place in an IN list of offsets, then by partition. */
bool sql_bounds_find_ranges(struct sql_query *query, struct sql_topic *topic, const struct sql_bounds *bounds,
                            struct arena *arena, struct sql_ranges *ranges) MUST_CHECK;
/* Sets offsets[i] to the first offset of range i at or after the time, or to the end of the range. */
bool sql_ranges_find_time(struct sql_query *query, const struct sql_topic *topic, const struct sql_ranges *ranges,
                          int64_t time_ms, int64_t *offsets) MUST_CHECK;
void sql_ranges_sort(struct sql_ranges *ranges); /* by partition, then offset */

#endif
