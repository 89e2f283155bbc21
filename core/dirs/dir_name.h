/* core/dirs/dir_name.h -- keeps a new partition from taking a directory that is in use under its name.
 *
 * The file systems of macOS and Windows ignore case, and containers get them as volumes. Topics whose names differ only
 * in case would share their segments there. And a log directory inside another one may have a name such as disk-1.
 *
 * Threads: any; it blocks. Memory: none.
 */
#ifndef RINGMAIN_CORE_DIRS_DIR_NAME_H
#define RINGMAIN_CORE_DIRS_DIR_NAME_H

#include "io/reactor/fs.h"

/* ERR_EXISTS: the path leads to a directory whose name has another case, or to a log directory. */
enum err dir_name_check(struct fs *fs, const char *path) MUST_CHECK;

#endif
