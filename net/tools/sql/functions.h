/* net/tools/sql/functions.h -- the functions that a statement has beyond SQLite's own.
 *
 * ts, ago, iso, header and regexp are new. ->, ->> and json_extract replace SQLite's, which end the statement at the
 * first text that is not JSON; these return NULL and count it.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_FUNCTIONS_H
#define RINGMAIN_NET_TOOLS_SQL_FUNCTIONS_H

#include "net/tools/sql/query.h"

/* Returns its argument if that is JSON. Otherwise it counts it and returns NULL. */
#define SQL_DOCUMENT_GUARD "ringmain_document"
/* Returns its integer argument. It is not declared deterministic, so SQLite tests a predicate on it inside the scan. */
#define SQL_PER_ROW "ringmain_per_row"

bool sql_functions_register(struct sql_query *query) MUST_CHECK;

#endif
