/* io/real/private_files.h -- makes the files and directories that the process creates accessible to its user only.
 *
 * It sets the umask, which all threads share, so call those functions before other threads create files.
 */
#ifndef RINGMAIN_IO_REAL_PRIVATE_FILES_H
#define RINGMAIN_IO_REAL_PRIVATE_FILES_H

#include <stdbool.h>

unsigned private_files_begin(void); /* returns the argument of private_files_end */
void private_files_end(unsigned previous_mask);
/* From now on, other users cannot read what the process creates. They can still pass through its directories. */
void private_files_hide_from_others(void);

/* These three follow symbolic links, and are false for a file that does not exist. */
bool private_files_is_regular(const char *path);
bool private_files_is_exposed(const char *path); /* a regular file whose mode lets every user read it */
bool private_files_is_shared(const char *path);  /* its group or others have any permission */
/* Takes all permissions from the group and from others. False: see errno. */
bool private_files_restrict(const char *path);

#endif
