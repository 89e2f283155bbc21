#include "io/real/ownership.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

bool ownership_find_user(const char *name, struct owner *owner)
{
    const struct passwd *entry = getpwnam(name);
    if (entry == NULL)
        return false;
    *owner = (struct owner){.user = entry->pw_uid, .group = entry->pw_gid};
    return true;
}

bool ownership_belongs_to(const char *path, struct owner owner)
{
    struct stat status;
    return stat(path, &status) == 0 && status.st_uid == owner.user;
}

bool ownership_set(const char *path, struct owner owner, mode_t mode)
{
    return chown(path, owner.user, owner.group) == 0 && chmod(path, mode) == 0;
}

bool ownership_create_like(const char *path, const char *model)
{
    struct stat status;
    if (stat(model, &status) != 0)
        status = (struct stat){.st_uid = geteuid(), .st_gid = getegid(), .st_mode = 0644};
    if (unlink(path) != 0 && errno != ENOENT)
        return false;
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0)
        return false;
    close(file);
    return ownership_set(path, (struct owner){status.st_uid, status.st_gid}, status.st_mode & 0777);
}
