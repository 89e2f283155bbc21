/* net/tools/cli/group/offsets_csv.h -- the file of kafka-consumer-groups.sh --export and --from-file (Kafka's
 * CsvUtils).
 *
 * Each line is TOPIC,PARTITION,OFFSET, or each is GROUP,TOPIC,PARTITION,OFFSET. The reader also takes what spreadsheets
 * make of that: semicolons or tabs, CR LF, quotes, empty lines, empty columns at the end, and a header, which may
 * change the order of the columns. A number must consist of digits, because 1.234 has two meanings and 1.2E+11 is
 * rounded.
 *
 * Pure; any thread. Memory: the arena and the text, to which the rows point. Errors: false, with a sentence in `why`.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_GROUP_OFFSETS_CSV_H
#define RINGMAIN_NET_TOOLS_CLI_GROUP_OFFSETS_CSV_H

#include "io/base/array.h"
#include "io/base/why.h"

#include <stdio.h>

struct offsets_csv_row {
    struct slice group; /* empty: the file has no such column */
    struct slice topic;
    int32_t partition, line;
    int64_t offset;
};

struct offsets_csv {
    struct offsets_csv_row *rows; /* at least one; sorted by group, topic and partition, without duplicates */
    int32_t count;
    bool has_groups;
};

/* The text is UTF-8 without a byte-order mark. */
bool offsets_csv_parse(struct slice text, struct arena *arena, struct offsets_csv *csv, char why[WHY_SIZE]) MUST_CHECK;
void offsets_csv_print(FILE *out, const struct offsets_csv_row *row);
/* Whether a spreadsheet takes the name for a number or a truth value, which it saves in its own spelling. */
bool offsets_csv_is_value(struct slice name);
/* Whether a spreadsheet may save `original` as the different name `saved`, such as 007 as 7. */
bool offsets_csv_may_become(struct slice original, struct slice saved);

#endif
