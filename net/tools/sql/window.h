/* net/tools/sql/window.h -- tumbling windows: the query runs once for each window, over the records of that window.
 *
 * Records wait in a store until their window closes. Without EMIT CHANGES, all close at the end of the topic. With it,
 * a window closes when the stream time passes its end and the grace period:
 *   - while partitions have unread records, the stream time is the lowest of their newest timestamps;
 *   - otherwise it is the newest timestamp of all, and advances with the clock until another record arrives.
 * A record is late if its window has closed, or if its own partition has passed that point before it.
 * An INSERT commits the offset of the first record that is still waiting, and the end of the closed windows.
 * Source: the windows of Kafka Streams with suppress(untilWindowCloses), KIP-328.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_WINDOW_H
#define RINGMAIN_NET_TOOLS_SQL_WINDOW_H

#include "net/tools/sql/scan/row.h"

/* The parameters that rewrite.c puts in place of WINDOWSTART and WINDOWEND. */
#define SQL_WINDOW_START_PARAMETER "?1"
#define SQL_WINDOW_END_PARAMETER   "?2"

bool sql_windows_run(struct sql_query *query) MUST_CHECK;
/* For the scan: the next record of the window that is being closed. */
enum sql_step sql_windows_next(struct sql_windows *windows, struct sql_record *record) MUST_CHECK;
int64_t sql_window_start(const struct sql_query *query, int64_t time_ms);

#endif
