#include "io/real/children.h"

#include "io/base/duration.h"
#include "io/real/host/affinity.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { WORDS_MAX = 64, POLL_MS = 20 };

/* Between fork and exec: nothing but system calls. */
static void become(char **words, const struct cpus *cpus, int log, pid_t parent)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL); /* the parent may hold signals back */
    setpgid(0, 0);
    int error = cpus_count(cpus) > 0 ? affinity_set(0, cpus) : 0;
    MAYBE(error != 0); /* they are outside the cpuset, so it keeps those of its parent */
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) != 0 || getppid() != parent || dup2(log, STDOUT_FILENO) < 0 ||
        dup2(log, STDERR_FILENO) < 0)
        _exit(1);
    execv("/proc/self/exe", words);
    _exit(1);
}

int child_start(const char *const *words, const char *log)
{
    return child_start_on(&(struct cpus){0}, words, log);
}

int child_start_on(const struct cpus *cpus, const char *const *words, const char *log)
{
    char *all[WORDS_MAX + 2] = {(char *)"ringmain"};
    pid_t parent = getpid();
    for (int i = 0; words[i] != NULL; i++) {
        if (i == WORDS_MAX) {
            errno = E2BIG;
            return -1;
        }
        all[i + 1] = (char *)words[i];
    }
    int file = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (file < 0)
        return -1;
    pid_t process = fork();
    if (process == 0)
        become(all, cpus, file, parent);
    int why = errno;
    close(file);
    errno = why;
    return process;
}

bool child_is_running(int process)
{
    return waitpid(process, NULL, WNOHANG) == 0;
}

void child_stop(int process)
{
    kill(process, SIGTERM);
}

bool child_end(int process, int patience_ms)
{
    const struct timespec pause = {.tv_nsec = POLL_MS * NS_PER_MS};
    for (; patience_ms > 0; patience_ms -= POLL_MS) {
        if (!child_is_running(process))
            return true;
        nanosleep(&pause, NULL);
    }
    kill(process, SIGKILL);
    waitpid(process, NULL, 0);
    return false;
}
