/* core/dirs/log_origin.h -- records in which log directory the broker has created a log.
 *
 * The record is an empty file in the partition's directory, named after that directory.id. It is durable before the log
 * has a record, and it moves with the log. So it tells a log that is too new for the checkpoints from one that was
 * moved by hand, and whose newest records may be in another journal (core/shard/journals_replay.c).
 *
 * Core: any thread; everything blocks. Memory: none. Errors: those of the file system. */
#ifndef RINGMAIN_CORE_DIRS_LOG_ORIGIN_H
#define RINGMAIN_CORE_DIRS_LOG_ORIGIN_H

#include "core/dirs/log_dirs.h"

enum log_origin {
    LOG_ORIGIN_UNKNOWN, /* Apache Kafka and releases up to 0.8 do not record it */
    LOG_ORIGIN_ELSEWHERE,
    LOG_ORIGIN_HERE,
};

/* Call it before log_prepare, whose fsync of the directory `path` makes the record durable. Creates that directory. */
enum err log_origin_record(struct fs *fs, const char *path, struct uuid directory_id) MUST_CHECK;
/* The same for an existing log, with its own fsync. After a failure, the log's next checkpoint has the same effect. */
void log_origin_adopt(struct fs *fs, const char *path, struct uuid directory_id);
/* directory_id: of the log directory in which `path` is. */
enum log_origin log_origin_read(struct fs *fs, const char *path, struct uuid directory_id);

#endif
