/* core/config/ignored_records.h -- the value of ringmain.tier.ignored.metadata.records: a comma-separated list of
 * PARTITION:OFFSET or PARTITION:FIRST-LAST, which names records of __remote_log_metadata.
 *
 * Pure; any thread. The list may be NULL.
 */
#ifndef RINGMAIN_CORE_CONFIG_IGNORED_RECORDS_H
#define RINGMAIN_CORE_CONFIG_IGNORED_RECORDS_H

#include <stdbool.h>
#include <stdint.h>

#define IGNORED_RECORDS_KEY "ringmain.tier.ignored.metadata.records"

bool ignored_records_are_valid(const char *list);
bool ignored_records_contain(const char *list, int32_t partition, int64_t offset);

#endif
