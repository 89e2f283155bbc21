/* core/log/follower/log_take.h -- why log_take_batches has taken nothing from a response.
 *
 * Core: any thread. Memory: none. Errors: none. */
#ifndef RINGMAIN_CORE_LOG_FOLLOWER_LOG_TAKE_H
#define RINGMAIN_CORE_LOG_FOLLOWER_LOG_TAKE_H

#include "core/wire/batch.h"

/* Whether the first batch has a leader epoch above max_epoch. No CRC covers that field, and if it is corrupt, the same
 * fetch gets the same batch again. */
bool log_take_has_later_epoch(struct slice records, int32_t max_epoch);

struct log_batches;
/* Like log_take_batches, but it ends with the batch that reaches enough_bytes. */
enum err log_take_some_batches(struct slice *records, int64_t next_offset, int32_t max_epoch, size_t enough_bytes,
                               struct log_batches *batches) MUST_CHECK;

#endif
