/* net/audit/audit_file.h -- the file of the audit log: appends, rotation by size, and reopening after a rename.
 *
 * An append is audit_file_begin, any number of audit_file_write, audit_file_commit and audit_file_end. After an error
 * the caller may begin again without ending it, and then overwrites what it had written with the same bytes. The file
 * is never truncated, because a log shipper would then read it again from its start.
 *
 * Threads: one at a time. Every call with an `fs` blocks. Memory: none.
 */
#ifndef RINGMAIN_NET_AUDIT_AUDIT_FILE_H
#define RINGMAIN_NET_AUDIT_AUDIT_FILE_H

#include "io/reactor/fs.h"

enum { AUDIT_FILE_TAIL_SIZE = 256 };

struct audit_file {
    const char *path;
    int64_t rotate_bytes; /* 0: never */
    int32_t rotate_count;
    io_file _file;
    int64_t _begin_pos, _pos; /* of the current append */
    bool _is_open, _is_appending, _is_name_durable;
};

/* Creates the file if necessary. ERR_BUSY: another process has it. */
enum err audit_file_open(struct audit_file *file, struct fs *fs) MUST_CHECK;
void audit_file_close(struct audit_file *file, struct fs *fs);
/* The end of the last line of an open file, with its line break if it has one. It is empty if the file is. */
enum err audit_file_last_line(const struct audit_file *file, struct fs *fs, uint8_t tail[AUDIT_FILE_TAIL_SIZE],
                              struct slice *line) MUST_CHECK;

enum err audit_file_begin(struct audit_file *file, struct fs *fs) MUST_CHECK;
enum err audit_file_write(struct audit_file *file, struct fs *fs, struct slice lines) MUST_CHECK;
enum err audit_file_commit(struct audit_file *file, struct fs *fs) MUST_CHECK;
void audit_file_end(struct audit_file *file);

#endif
