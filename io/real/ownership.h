/* io/real/ownership.h -- users, and who owns a file.
 *
 * Blocking; for the command line. Errors: false, with errno set.
 */
#ifndef RINGMAIN_IO_REAL_OWNERSHIP_H
#define RINGMAIN_IO_REAL_OWNERSHIP_H

#include <stdbool.h>
#include <sys/types.h>

struct owner {
    uid_t user;
    gid_t group; /* the user's primary group */
};

bool ownership_find_user(const char *name, struct owner *owner); /* false: there is none; errno means nothing */
bool ownership_belongs_to(const char *path, struct owner owner);
bool ownership_set(const char *path, struct owner owner, mode_t mode);
/* Creates an empty file, in place of any that is there, with the owner and mode of `model`. Nobody else can open it in
 * between. Without a model it gets mode 0644. */
bool ownership_create_like(const char *path, const char *model);

#endif
