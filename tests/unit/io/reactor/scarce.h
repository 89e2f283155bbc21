/* Little locked memory for a test's process, as an ordinary user has it, and root in a container. */
#ifndef RINGMAIN_TESTS_UNIT_IO_REACTOR_SCARCE_H
#define RINGMAIN_TESTS_UNIT_IO_REACTOR_SCARCE_H

#include "tests/support/test.h"

#include <linux/capability.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

struct scarce {
    struct rlimit before;
    struct __user_cap_data_struct sets[2];
};

/* What was locked before keeps its memory. */
static inline void scarce_limit(const struct scarce *scarce, rlim_t bytes)
{
    struct rlimit limit = {bytes < scarce->before.rlim_max ? bytes : scarce->before.rlim_max, scarce->before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_MEMLOCK, &limit), 0);
}

/* Until scarce_end. The kernel holds the limit against what all processes of the user have locked together. */
static inline void scarce_begin(struct scarce *scarce, rlim_t bytes)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[2];
    assert_int_equal(getrlimit(RLIMIT_MEMLOCK, &scarce->before), 0);
    assert_int_equal(syscall(SYS_capget, &header, scarce->sets), 0);
    memcpy(sets, scarce->sets, sizeof(sets));
    sets[0].effective &= ~(1u << CAP_IPC_LOCK);
    assert_int_equal(syscall(SYS_capset, &header, sets), 0);
    scarce_limit(scarce, bytes);
}

static inline void scarce_end(const struct scarce *scarce)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    assert_int_equal(setrlimit(RLIMIT_MEMLOCK, &scarce->before), 0);
    assert_int_equal(syscall(SYS_capset, &header, scarce->sets), 0);
}

#endif
