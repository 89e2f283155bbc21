/* For LD_PRELOAD: while the file named by BUSY_WRITE_SWITCH exists, a data shard computes in pwritev2. */
#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

ssize_t pwritev2(int file, const struct iovec *vectors, int count, off_t pos, int flags)
{
    ssize_t (*real)(int, const struct iovec *, int, off_t, int) = dlsym(RTLD_NEXT, "pwritev2");
    const char *flag = getenv("BUSY_WRITE_SWITCH");
    char name[16] = "";
    pthread_getname_np(pthread_self(), name, sizeof name);
    while (flag != NULL && strcmp(name, "shard-0") == 0 && access(flag, F_OK) == 0)
        continue;
    return real(file, vectors, count, pos, flags);
}
