/* net/tools/sql/origin.h -- finds the record that a row of an INSERT comes from, so that what the row copies from it
 * keeps its bytes and its branch of a union in the target's schema (core/registry/origin.h).
 *
 * A field that the outermost SELECT names directly has its types in a further result column (parse/guards.h), which
 * stays with it in a sort or a join. Other columns are compared with the current record. After a sort, it is unknown
 * which record a row is from, so a statement with such columns fails if that matters for any record.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_ORIGIN_H
#define RINGMAIN_NET_TOOLS_SQL_ORIGIN_H

#include "net/tools/sql/scan/row.h"

/* After the part has been decoded with this schema. */
bool sql_origin_keep(struct sql_row *row, struct sql_part *part, const struct registry_found *schema) MUST_CHECK;
/* For a part that has been scanned as JSON. Null: they are not known. */
struct slice sql_origin_field_types(const struct sql_part *part, struct slice path);
/* For the key or value that is about to be encoded. It is valid until a scan moves on. */
struct schema_origin sql_origin_find(struct sql_query *query, enum frame_part which, struct slice text);
/* For a key or value that does not bring all its types. */
bool sql_origin_check_sorted(struct sql_query *query, enum frame_part which) MUST_CHECK;

#endif
