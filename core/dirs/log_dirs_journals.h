/* core/dirs/log_dirs_journals.h -- what the log directories know about their journals at a start: which files must
 * exist, and which log the entries of a topic id and partition belong to. The first of these that exists is theirs:
 *
 *   1. the partition in the journal's own log directory, even if that is the older one of two copies
 *   2. a -future or -delete directory there. Nothing is written, unless the -future one is the only copy.
 *   3. the partition in another log directory, to which it was moved by hand
 *   4. a -stray directory in the journal's log directory
 *   5. a directory that has the partition's name, and a missing or damaged topic id
 *
 * Core: control shard, before any log is opened; everything blocks. Memory: from the directories' mem. Errors: those of
 * the file system. */
#ifndef RINGMAIN_CORE_DIRS_LOG_DIRS_JOURNALS_H
#define RINGMAIN_CORE_DIRS_LOG_DIRS_JOURNALS_H

#include "core/dirs/log_dirs.h"
#include "core/journal/replay.h"

/* While there is a journal, meta.properties keeps programs away that know nothing of it, and says how many of its files
 * exist. A clean close unmarks it. */
enum err log_dirs_mark_journal(struct log_dirs *dirs, struct fs *fs, int dir, int file_count) MUST_CHECK;
enum err log_dirs_unmark_journal(struct log_dirs *dirs, struct fs *fs, int dir) MUST_CHECK;
int log_dirs_journal_file_count(const struct log_dirs *dirs, int dir);
/* Some program has shut the directory down cleanly since its journal was last in use. */
bool log_dirs_is_journal_outdated(const struct log_dirs *dirs, int dir);
/* Its journal was in use, so a clean-shutdown marker is an old one, as in a backup that was copied over another. */
void log_dirs_note_unclean(struct log_dirs *dirs, int dir);
/* Takes it offline. No partition is then created in place of one that the journal may have. */
void log_dirs_fail_replay(struct log_dirs *dirs, int dir);

/* Whether the node has crashed, and the journal of some directory has not been recovered since. */
bool log_dirs_have_journals(const struct log_dirs *dirs);
/* The log directory of a log that is in neither the checkpoints nor the journal there. -1: there is no such log. */
int log_dirs_find_unrecorded(const struct log_dirs *dirs, struct slice topic, int32_t partition, struct uuid topic_id);
/* Such a log was moved there by hand, so its recovery point is unknown. */
void log_dirs_note_moved(struct log_dirs *dirs, struct slice topic, int32_t partition, struct uuid topic_id);
int64_t log_dirs_log_bytes(struct fs *fs, const char *directory); /* of its segments; -1: it cannot be listed */

/* Finds the logs for the journal of one log directory. */
struct log_dirs_search {
    struct log_dirs *dirs;
    struct fs *fs;
    int dir;
    /* Private: */
    struct log_dirs_found **_by_id;
    struct buffer _renamed; /* the names of its directories that have a suffix, NUL-terminated each */
};
/* The search has to be closed after an error too. */
enum err log_dirs_search_open(struct log_dirs_search *search, struct log_dirs *dirs, struct fs *fs, int dir) MUST_CHECK;
void log_dirs_search_close(struct log_dirs_search *search);
/* Step 1 alone, without older copies. False: it is not there. */
bool log_dirs_search_here(const struct log_dirs_search *search, struct uuid topic_id, int32_t partition,
                          char path[FS_PATH_MAX]) MUST_CHECK;
/* All steps. topic: the name for this id, or empty if that is not known. */
enum err log_dirs_search_all(struct log_dirs_search *search, struct uuid topic_id, int32_t partition,
                             struct slice topic, enum journal_target *target, char path[FS_PATH_MAX]) MUST_CHECK;
/* For log_dirs_place, if the partition is in this log directory. */
void log_dirs_note_flushed(const struct log_dirs_search *search, struct uuid topic_id, int32_t partition,
                           int64_t offset, int64_t replayed_offset);

/* Calls visit for each partition that the start has found in the log directory, until it returns an error. */
typedef enum err (*log_dirs_visitor)(struct fs *fs, const char *path);
enum err log_dirs_visit(const struct log_dirs *dirs, struct fs *fs, int dir, log_dirs_visitor visit) MUST_CHECK;

#endif
