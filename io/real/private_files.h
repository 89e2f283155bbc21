/* io/real/private_files.h -- makes the files and directories that the process creates accessible to its user only.
 *
 * It sets the umask, which all threads share, so it is for the command line and not for a broker.
 */
#ifndef RINGMAIN_IO_REAL_PRIVATE_FILES_H
#define RINGMAIN_IO_REAL_PRIVATE_FILES_H

unsigned private_files_begin(void); /* returns the argument of private_files_end */
void private_files_end(unsigned previous_mask);

#endif
