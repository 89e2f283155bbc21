#include "io/real/private_files.h"

#include <sys/stat.h>

unsigned private_files_begin(void)
{
    return umask(S_IRWXG | S_IRWXO);
}

void private_files_end(unsigned previous_mask)
{
    umask(previous_mask);
}

void private_files_hide_from_others(void)
{
    umask(private_files_begin() | S_IROTH | S_IWOTH);
}

bool private_files_is_regular(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

bool private_files_is_exposed(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode) && (status.st_mode & S_IROTH) != 0;
}

bool private_files_is_shared(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && (status.st_mode & (S_IRWXG | S_IRWXO)) != 0;
}

bool private_files_restrict(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && chmod(path, status.st_mode & S_IRWXU) == 0;
}
