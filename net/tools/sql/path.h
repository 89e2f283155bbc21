/* net/tools/sql/path.h -- SQLite's JSON paths, evaluated on the spans of core/json/json_scan.h.
 *
 * A path is kept without its "$": steps of the forms .name, ."name", [N] and [#-N].
 * Pure. Source: "JSON Functions And Operators" of SQLite 3.40, sections 3.3 and 4.6.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_PATH_H
#define RINGMAIN_NET_TOOLS_SQL_PATH_H

#include "core/json/json_scan.h"
#include "core/json/json_write.h"
#include "net/tools/sql/value.h"

/* Appends the steps of the right operand of -> or ->>: a path, a name or an array index. False: it is none of them. */
bool sql_path_append(struct buffer *path, struct slice operand) MUST_CHECK;
/* For a path from sql_path_append. */
struct json_span sql_path_find(const struct json_index *document, struct slice path);
/* The part of a document's types (core/registry/origin.h) that describes the value at the path, which must exist. */
struct json_span sql_path_find_types(struct json_span types, struct slice path);
/* What ->> returns. The text may be in `buffer`, which is reset first; check buffer->failed. */
struct sql_value sql_value_of_json(struct json_span span, struct json_writer *buffer);

#endif
