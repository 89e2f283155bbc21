/* io/real/host/sysfs.h -- the files of /proc and /sys, on this machine or in a directory tree that describes another
 * one.
 *
 * Paths are absolute, as on the machine, and are given as printf formats. `root` is put in front of them.
 *
 * Core: any thread; every call blocks. Memory: results live in the arena. Without memory a result is missing or empty
 * and the arena's `failed` is set, which the caller must check before it acts on what it has read.
 * Errors: `error` has the errno of the last read that failed. */
#ifndef RINGMAIN_IO_REAL_HOST_SYSFS_H
#define RINGMAIN_IO_REAL_HOST_SYSFS_H

#include "io/base/array.h"
#include "io/reactor/fs.h"

enum { SYSFS_VALUE_MAX = 4096 };

struct sysfs {
    const char *root; /* "": this machine */
    struct arena *arena;
    int error;
    int (*write)(struct sysfs *sysfs, const char *path, const char *value); /* tests play the kernel; NULL: write(2) */
};

/* A string in the arena; "" without memory. */
const char *sysfs_format(struct sysfs *sysfs, const char *format, ...) PRINTF_LIKE(2, 3);
const char *sysfs_basename(const char *path);

/* A whole file, followed by a NUL. Null: unreadable, or larger than the limit (EFBIG). */
struct slice sysfs_read(struct sysfs *sysfs, const char *path, size_t limit);
/* The first SYSFS_VALUE_MAX bytes of a file, with each run of white space reduced to a blank, and trimmed; or NULL. */
const char *sysfs_value(struct sysfs *sysfs, const char *format, ...) PRINTF_LIKE(2, 3);
int64_t sysfs_number(struct sysfs *sysfs, int64_t otherwise, const char *format, ...) PRINTF_LIKE(3, 4);
/* What follows `key` in the first line that starts with it, as a value; or NULL. */
const char *sysfs_field(struct sysfs *sysfs, const char *path, const char *key);
bool sysfs_exists(struct sysfs *sysfs, const char *format, ...) PRINTF_LIKE(2, 3);
/* The paths that match a glob(7) pattern, with numbers in numeric order. */
struct names sysfs_glob(struct sysfs *sysfs, const char *format, ...) PRINTF_LIKE(2, 3);
/* The absolute path without symbolic links, as far as it exists. A described tree has no such links. */
const char *sysfs_resolve(struct sysfs *sysfs, const char *path);
/* What a symbolic link points to, or NULL. */
const char *sysfs_link(struct sysfs *sysfs, const char *path);
/* "MAJOR:MINOR" of the file system that holds the path, or NULL. */
const char *sysfs_device_number(struct sysfs *sysfs, const char *path);

/* These return 0 or an errno. No file is created. */
int sysfs_write(struct sysfs *sysfs, const char *path, const char *value) MUST_CHECK;
int sysfs_may_write(struct sysfs *sysfs, const char *path) MUST_CHECK;

/* The ordinary file calls of this machine, for callers that have no event loop. They know nothing of `root`. */
struct fs *sysfs_files(void);

#endif
