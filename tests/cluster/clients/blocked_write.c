/* For LD_PRELOAD: while the file named by BLOCKED_WRITE_SWITCH exists, pwritev2 blocks on every file
 * whose path contains BLOCKED_WRITE_PATH, as it does on a frozen file system. */
#include <dlfcn.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

static bool is_blocked(int file)
{
    const char *blocked = getenv("BLOCKED_WRITE_PATH"), *flag = getenv("BLOCKED_WRITE_SWITCH");
    char link[64], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return blocked != NULL && flag != NULL && access(flag, F_OK) == 0 && readlink(link, path, sizeof path - 1) > 0 &&
           strstr(path, blocked) != NULL;
}

ssize_t pwritev2(int file, const struct iovec *vectors, int count, off_t pos, int flags)
{
    enum { PAUSE_US = 10000 };
    ssize_t (*real)(int, const struct iovec *, int, off_t, int) = dlsym(RTLD_NEXT, "pwritev2");
    while (is_blocked(file))
        usleep(PAUSE_US);
    return real(file, vectors, count, pos, flags);
}
