/* net/tools/sql/parse/mistakes.h -- refuses valid SQL that almost surely does not mean what SQLite makes of it.
 *
 * These mistakes show in the text: a CAST to a type that SQLite does not have, a timestamp given to a function that
 * expects days or seconds, arithmetic on text, and an alias that is hidden by a column of the same name. guards.h finds
 * those that depend on the records.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_PARSE_MISTAKES_H
#define RINGMAIN_NET_TOOLS_SQL_PARSE_MISTAKES_H

#include "net/tools/sql/query.h"
#include "net/tools/sql/parse/syntax.h"

#define SQL_TIME_NAMES "timestamp rowtime windowstart windowend window_start window_end"

/* The query as written must be the one that was compiled last. This replaces query->prepared. */
bool sql_check_mistakes(struct sql_query *query, const struct sql_syntax *syntax, const char *text) MUST_CHECK;
/* Whether the node is a CAST that gives a number. */
bool sql_is_numeric_cast(const struct sql_syntax *syntax, const struct sql_node *node);

#endif
