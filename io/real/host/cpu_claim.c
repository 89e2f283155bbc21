#include "io/real/host/cpu_claim.h"

#include "io/base/check.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

static enum cpu_sharing cpu_claim_lock(int fd, const struct cpus *cpus)
{
    enum cpu_sharing sharing = CPU_SHARING_NONE;
    for (int cpu = 0; cpu < CPUS_MAX; cpu++) {
        if (!cpus_contain(cpus, cpu))
            continue;
        struct flock own = {.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = cpu, .l_len = 1}, other = own;
        other.l_type = F_WRLCK; /* any other lock would be in its way */
        if (fcntl(fd, F_OFD_SETLK, &own) != 0 || fcntl(fd, F_OFD_GETLK, &other) != 0)
            return CPU_SHARING_UNKNOWN;
        if (other.l_type != F_UNLCK)
            sharing = CPU_SHARING_FOUND;
    }
    return sharing;
}

enum cpu_sharing cpu_claim_take(struct cpu_claim *claim, const struct cpus *cpus)
{
    static const struct {
        const char *path;
        ino_t initial_inode; /* PROC_USER_INIT_INO and PROC_TIME_INIT_INO of Linux's proc_ns.h */
    } namespaces[COUNT_OF(claim->_fds)] = {{"/proc/self/ns/user", 0xEFFFFFFD}, {"/proc/self/ns/time", 0xEFFFFFFA}};
    bool is_found = false, sees_machine = false;
    ASSERT(claim->_fd_count == 0);
    for (size_t i = 0; i < COUNT_OF(namespaces); i++) {
        struct stat status;
        int fd = open(namespaces[i].path, O_RDONLY | O_CLOEXEC);
        if (fd < 0)
            continue;
        claim->_fds[claim->_fd_count++] = fd;
        enum cpu_sharing sharing = cpu_claim_lock(fd, cpus);
        is_found |= sharing == CPU_SHARING_FOUND;
        sees_machine |=
            sharing != CPU_SHARING_UNKNOWN && fstat(fd, &status) == 0 && status.st_ino == namespaces[i].initial_inode;
    }
    return is_found ? CPU_SHARING_FOUND : sees_machine ? CPU_SHARING_NONE : CPU_SHARING_UNKNOWN;
}

void cpu_claim_release(struct cpu_claim *claim)
{
    while (claim->_fd_count > 0)
        close(claim->_fds[--claim->_fd_count]);
}
