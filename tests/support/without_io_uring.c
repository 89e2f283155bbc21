/* Runs a command, and all that it starts, with the three io_uring system calls refused: with EPERM as by Docker's
 * default profile, or with ENOSYS as by gVisor.
 * Build it with `make build/tests/support/without_io_uring`.
 * usage: without_io_uring [EPERM|ENOSYS] COMMAND [ARGUMENT...] */
#include "tests/support/refuse_call.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Weak, because every file of this folder is also linked into the unit tests. */
__attribute__((weak)) int main(int argc, char **argv)
{
    bool is_missing = argc > 1 && strcmp(argv[1], "ENOSYS") == 0;
    int first = is_missing || (argc > 1 && strcmp(argv[1], "EPERM") == 0) ? 2 : 1;
    if (first >= argc) {
        fputs("usage: without_io_uring [EPERM|ENOSYS] COMMAND [ARGUMENT...]\n", stderr);
        return 2;
    }
    /* Where the call is refused already, as under qemu-user, no filter is needed. */
    if (!refuse_io_uring(is_missing ? ENOSYS : EPERM) && syscall(SYS_io_uring_setup, 0, NULL) < 0 && errno != EPERM &&
        errno != ENOSYS) {
        fputs("without_io_uring: cannot install a seccomp filter\n", stderr);
        return 125;
    }
    execvp(argv[first], argv + first);
    perror(argv[first]);
    return 127;
}
