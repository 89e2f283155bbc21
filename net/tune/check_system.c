/* The checks of the kernel, the process's limits and the CPUs' idle states. */
#include "net/tune/check_internal.h"

#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>

enum { CHECK_OPEN_FILES_MIN = 65536, CHECK_RING_KIB = 112 };

static void check_kernel(struct checker *checker)
{
    const char *release = sysfs_value(checker->sysfs, "/proc/sys/kernel/osrelease");
    unsigned major, minor;
    if (release == NULL || sscanf(release, "%u.%u", &major, &minor) != 2)
        check_say(checker, TUNE_NOTE, "kernel", NULL, "The kernel version '%s' cannot be parsed.",
                  release == NULL ? "" : release);
    else if (major < 6 || (major == 6 && minor < 1))
        check_say(checker, TUNE_BROKEN, "kernel", "Ringmain needs Linux 6.1 or newer.", "The kernel is %s.", release);
    else
        check_say(checker, TUNE_OK, "kernel", NULL, "The kernel is %s.", release);
}

static void check_io_uring(struct checker *checker)
{
    static const char key[] = "kernel.io_uring_disabled";
    int64_t disabled = sysfs_number(checker->sysfs, 0, "/proc/sys/kernel/io_uring_disabled");
    if (disabled == 0)
        check_say(checker, TUNE_OK, key, NULL, "io_uring is allowed.");
    else if (disabled == 1)
        check_say(checker, TUNE_BROKEN, key,
                  "sysctl -w kernel.io_uring_disabled=0   (or add the broker's user to that group)",
                  "io_uring is allowed only for the group in kernel.io_uring_group.");
    else
        check_say(checker, TUNE_BROKEN, key, "sysctl -w kernel.io_uring_disabled=0",
                  "io_uring is forbidden by kernel.io_uring_disabled.");
    if (sysfs_exists(checker->sysfs, "/.dockerenv") || sysfs_exists(checker->sysfs, "/run/.containerenv"))
        check_say(checker, TUNE_NOTE, "seccomp", NULL,
                  "This is a container. Its seccomp profile must allow io_uring_setup, io_uring_enter and "
                  "io_uring_register.");
}

/* The assumed limit, or the hard limit of a line of /proc/self/limits in these units. INT64_MAX: none; -1: unknown. */
static int64_t check_read_limit(struct checker *checker, const char *assumed, const char *line, int64_t unit)
{
    struct names words =
        names_split(checker->sysfs->arena, sysfs_field(checker->sysfs, "/proc/self/limits", line), " ");
    const char *text = assumed != NULL ? assumed : words.count >= 2 ? words.items[1] : NULL;
    if (text == NULL)
        return -1;
    return strcmp(text, "unlimited") == 0 ? INT64_MAX : strtoll(text, NULL, 10) / (assumed != NULL ? 1 : unit);
}

static void check_open_files(struct checker *checker)
{
    int64_t files = check_read_limit(checker, checker->options->open_files, "Max open files", 1);
    if (files < 0)
        check_say(checker, TUNE_NOTE, "nofile", NULL, "The limit of open files is not visible.");
    else if (files == INT64_MAX)
        check_say(checker, TUNE_OK, "nofile", NULL, "The limit of open files is unlimited.");
    else if (files >= CHECK_OPEN_FILES_MIN)
        check_say(checker, TUNE_OK, "nofile", NULL, "The limit of open files is %lld.", (long long)files);
    else
        check_say(checker, TUNE_CHANGE, "nofile",
                  "Set LimitNOFILE=1048576 in the systemd unit, or copy ringmain.limits to /etc/security/limits.d.",
                  "The limit of open files is %lld. Each connection and each open log segment needs a file descriptor.",
                  (long long)files);
}

/* RLIMIT_MEMLOCK is lifted by CAP_IPC_LOCK, not by being root. Root in a container usually lacks the capability. */
static void check_locked_memory(struct checker *checker)
{
    int64_t kib = check_read_limit(checker, checker->options->locked_kib, "Max locked memory", 1024);
    const char *capabilities = sysfs_field(checker->sysfs, "/proc/self/status", "CapEff:");
    bool is_exempt = checker->options->locked_kib == NULL && capabilities != NULL &&
                     (strtoull(capabilities, NULL, 16) >> CAP_IPC_LOCK & 1) != 0;
    int shards = checker->host->layout.data_shards;
    if (kib < 0)
        check_say(checker, TUNE_NOTE, "memlock", NULL, "The locked memory limit is not visible.");
    else if (is_exempt || kib >= shards * CHECK_RING_KIB)
        check_say(checker, TUNE_OK, "memlock", NULL, "The locked memory limit is enough for %d io_uring instances.",
                  shards);
    else
        check_say(checker, TUNE_CHANGE, "memlock",
                  "Set LimitMEMLOCK=infinity in the systemd unit, or copy ringmain.limits to /etc/security/limits.d.",
                  "%lld KiB of locked memory is too little for %d io_uring instances of %d KiB, so their queues will "
                  "be smaller.",
                  (long long)kib, shards, CHECK_RING_KIB);
}

static void check_idle_states(struct checker *checker)
{
    const struct names *states = &checker->host->deep_idle_states;
    int64_t deepest_us = 0;
    for (int i = 0; i < states->count; i++) {
        const char *path = sysfs_format(checker->sysfs, "/sys/devices/system/cpu/%s", states->items[i]);
        int64_t latency_us = sysfs_number(checker->sysfs, 0, "%s/latency", path);
        if (latency_us > deepest_us && sysfs_number(checker->sysfs, 0, "%s/disable", path) != 1)
            deepest_us = latency_us;
    }
    if (deepest_us == 0)
        check_say(checker, TUNE_OK, "cpuidle", NULL, "No CPU idle state has an exit latency above %d us.",
                  TUNE_DEEP_IDLE_US);
    else
        check_say(checker, TUNE_CHANGE, "cpuidle", "ringmain tune apply   (or cpupower idle-set -D 101)",
                  "Cores enter a deep idle state (C-state) from which waking takes %lld us.", (long long)deepest_us);
}

void check_system(struct checker *checker)
{
    check_kernel(checker);
    check_io_uring(checker);
    check_open_files(checker);
    check_locked_memory(checker);
    check_idle_states(checker);
}
