/* net/tools/sql/insert.h -- writes the rows of INSERT INTO topic as records.
 *
 * The columns key, value, headers, timestamp and partition fill the record. Without a column `value`, the other columns
 * become a JSON object. A bounded INSERT uses an idempotent producer. A continuous one writes in transactions that
 * also commit its input positions, under one name as transactional id and consumer group, so a second process with
 * that name fences the first. Source: KIP-98, KIP-129.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_INSERT_H
#define RINGMAIN_NET_TOOLS_SQL_INSERT_H

#include "net/tools/sql/query.h"

struct group_position;

/* After the query is prepared. Sets query->insert. */
bool sql_insert_open(struct sql_query *query) MUST_CHECK;
/* Aborts what is not committed. NULL is allowed. */
void sql_insert_close(struct sql_insert *insert);
bool sql_insert_row(struct sql_insert *insert, const struct sql_value *values) MUST_CHECK;
bool sql_insert_flush(struct sql_insert *insert) MUST_CHECK;

const char *sql_insert_name(const struct sql_insert *insert);
bool sql_insert_read_positions(struct sql_insert *insert, struct group_position *positions, int32_t count) MUST_CHECK;
bool sql_insert_commit(struct sql_insert *insert, const struct group_position *positions, int32_t count) MUST_CHECK;

#endif
