/* net/tools/cli/records/consume_until.h -- `ringmain consume --until TIME`.
 *
 * A partition ends before the first record that is read with a timestamp at or after the time, as with kcat's -o e@.
 * What is printed therefore has no gaps, and a group can commit it. ListOffsets does not decide this, because it may
 * find a transaction marker, or a record before the position.
 *
 * A partition without such a record ends as with --exit, at the offset that is its latest once the time has come.
 *
 * Thread: the command line's. Errors: false, after printing the reason. */
#ifndef RINGMAIN_NET_TOOLS_CLI_RECORDS_CONSUME_UNTIL_H
#define RINGMAIN_NET_TOOLS_CLI_RECORDS_CONSUME_UNTIL_H

#include "net/tools/cli/records/consumer.h"

/* Before the first request, when consumer->timestamp is known. */
bool consume_until_begin(struct consumer *consumer, int64_t now_ms);
/* Directly after READER_RECORD. True: the record must not be printed, and its partition has ended. */
bool consume_until_ends_partition(struct consumer *consumer, const struct reader_record *record);
/* The time has come while the command ran, and consume_until_set_stops has not been called yet. */
bool consume_until_is_due(const struct consumer *consumer);
bool consume_until_set_stops(struct consumer *consumer);

#endif
