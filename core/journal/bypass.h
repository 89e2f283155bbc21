/* core/journal/bypass.h -- whether small appends bypass a journal because its drive is the limit, for monitoring.
 *
 * Core: the journal's shard. All shards see the same state. */
#ifndef RINGMAIN_CORE_JOURNAL_BYPASS_H
#define RINGMAIN_CORE_JOURNAL_BYPASS_H

struct journal;

/* The values of ringmain_directory_journal_bypass. */
enum journal_bypass { JOURNAL_BYPASS_UNKNOWN = -1, JOURNAL_BYPASS_OFF, JOURNAL_BYPASS_TRIAL, JOURNAL_BYPASS_ON };

/* JOURNAL_BYPASS_UNKNOWN: the journal is NULL or takes no entries. */
enum journal_bypass journal_read_bypass(struct journal *journal);

#endif
