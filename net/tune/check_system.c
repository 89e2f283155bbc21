/* The checks of the kernel, the process's limits and the CPUs' idle states. */
#include "io/real/machine.h"
#include "net/tune/check_internal.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>

#define CHECK_SERVICE_USER "ringmain"

enum { CHECK_OPEN_FILES_MIN = 65536, CHECK_GROUPS_BYTES = 4 << 20, CHECK_FIRST_DESCRIPTORS = 256 };

/* A broker falls back to epoll, unless its configuration forbids that. One that checks its own host is running. */
static enum tune_level check_level_without_io_uring(const struct checker *checker)
{
    const struct tune_host *host = checker->host;
    for (int i = 0; i < host->placement_count && !checker->options->is_broker; i++)
        if (host->placements[i].broker->needs_io_uring)
            return TUNE_BROKEN;
    return TUNE_CHANGE;
}

/* The probe decides about io_uring. The number counts only for what no call reveals, and on a described machine. */
static void check_kernel(struct checker *checker)
{
    const char *release = sysfs_value(checker->sysfs, "/proc/sys/kernel/osrelease");
    unsigned major, minor;
    if (release == NULL || sscanf(release, "%u.%u", &major, &minor) != 2)
        check_add_message(checker, TUNE_CHANGE, "kernel", CHECK_UNKNOWN_FIX,
                          "The kernel version '%s' cannot be parsed.", release == NULL ? "" : release);
    else if (major < 5 || (major == 5 && minor < 8))
        check_add_message(checker, TUNE_BROKEN, "kernel",
                          "Before Linux 5.8, syncfs(2) does not report failed writes. Use Linux 6.1 or newer.",
                          "The kernel is %s.", release);
    else if (checker->options->ring == TUNE_RING_UNKNOWN && (major < 6 || (major == 6 && minor < 1)))
        check_add_message(checker, TUNE_NOTE, "kernel", NULL,
                          "The kernel is %s. io_uring needs Linux 6.1 or newer, or a backport, which only a check on "
                          "the machine itself can find.",
                          release);
    else
        check_add_message(checker, TUNE_OK, "kernel", NULL, "The kernel is %s.", release);
}

static bool check_has_capability(struct checker *checker, int capability)
{
    const char *capabilities = sysfs_field(checker->sysfs, "/proc/self/status", "CapEff:");
    return capabilities != NULL && (strtoull(capabilities, NULL, 16) >> capability & 1) != 0;
}

/* `account` is the rest of the user's line in /etc/passwd: PASSWORD:UID:GID:... */
static bool check_service_is_in_group(struct checker *checker, const char *account, long long group)
{
    struct arena *arena = checker->sysfs->arena;
    const char *ids = strchr(account, ':');
    long long found;
    if (ids != NULL && sscanf(ids, ":%*d:%lld", &found) == 1 && found == group)
        return true;
    struct names lines =
        names_split(arena, (const char *)sysfs_read(checker->sysfs, "/etc/group", CHECK_GROUPS_BYTES).data, "\n");
    for (int i = 0; i < lines.count; i++) { /* NAME:PASSWORD:GID:MEMBER,MEMBER */
        if (strstr(lines.items[i], sysfs_format(checker->sysfs, ":%lld:", group)) == NULL)
            continue;
        struct names members = names_split(arena, strrchr(lines.items[i], ':') + 1, ",");
        if (names_contain(&members, CHECK_SERVICE_USER))
            return true;
    }
    return false;
}

/* With kernel.io_uring_disabled=1 the kernel admits the members of one group, and CAP_SYS_ADMIN. */
static bool check_process_is_in_io_uring_group(struct checker *checker, long long group)
{
    struct sysfs *sysfs = checker->sysfs;
    const char *id = sysfs_format(sysfs, "%lld", group);
    struct names own = names_split(sysfs->arena, sysfs_field(sysfs, "/proc/self/status", "Gid:"), " ");
    struct names others = names_split(sysfs->arena, sysfs_field(sysfs, "/proc/self/status", "Groups:"), " ");
    return names_contain(&own, id) || names_contain(&others, id) || check_has_capability(checker, CAP_SYS_ADMIN);
}

/* The check is often run by root, so the service's user counts where there is one. */
static bool check_is_in_io_uring_group(struct checker *checker, long long group)
{
    const char *account = sysfs_field(checker->sysfs, "/etc/passwd", CHECK_SERVICE_USER ":");
    return account != NULL && !checker->options->is_broker ? check_service_is_in_group(checker, account, group)
                                                           : check_process_is_in_io_uring_group(checker, group);
}

static bool check_sysctl_forbids_probe(struct checker *checker)
{
    int64_t disabled = sysfs_number(checker->sysfs, 0, "/proc/sys/kernel/io_uring_disabled");
    int64_t group = sysfs_number(checker->sysfs, -1, "/proc/sys/kernel/io_uring_group");
    return disabled > 1 || (disabled == 1 && !check_process_is_in_io_uring_group(checker, group));
}

static void check_io_uring_sysctl(struct checker *checker)
{
    static const char key[] = "kernel.io_uring_disabled";
    static const char for_group[] =
        "sysctl -w kernel.io_uring_disabled=1 kernel.io_uring_group=$(id -g " CHECK_SERVICE_USER ")";
    const char *disabled = sysfs_value(checker->sysfs, "/proc/sys/kernel/io_uring_disabled");
    bool is_absent = disabled == NULL && checker->sysfs->error == ENOENT; /* before Linux 6.6 */
    long long group = sysfs_number(checker->sysfs, -1, "/proc/sys/kernel/io_uring_group");
    if (disabled == NULL && !is_absent)
        check_add_message(checker, TUNE_CHANGE, key, CHECK_UNKNOWN_FIX, "%s cannot be read.", key);
    else if (is_absent || strcmp(disabled, "0") == 0)
        check_add_message(checker, TUNE_OK, key, NULL,
                          checker->options->ring_problem != NULL ? "No sysctl forbids io_uring."
                                                                 : "io_uring is allowed.");
    else if (strcmp(disabled, "1") != 0)
        check_add_message(checker, check_level_without_io_uring(checker), key, for_group,
                          "io_uring is forbidden by kernel.io_uring_disabled.");
    else if (check_is_in_io_uring_group(checker, group))
        check_add_message(checker, TUNE_OK, key, NULL, "io_uring is restricted, and allowed for the broker's user.");
    else
        check_add_message(
            checker, check_level_without_io_uring(checker), key,
            group <= 0 ? for_group : sysfs_format(checker->sysfs, "usermod -a -G %lld " CHECK_SERVICE_USER, group),
            "io_uring is allowed only for the group in kernel.io_uring_group, and the broker's user is not in it.");
}

static void check_io_uring_probe(struct checker *checker)
{
    const struct tune_options *options = checker->options;
    if (options->ring == TUNE_RING_FAILS && options->is_broker)
        check_add_message(checker, TUNE_CHANGE, "ringmain.io.backend",
                          "Its log says why io_uring is not available, unless ringmain.io.backend is epoll.",
                          "The broker runs on epoll, which needs more CPU time than io_uring.");
    else if (options->ring == TUNE_RING_FAILS && check_sysctl_forbids_probe(checker))
        check_add_message(checker, TUNE_NOTE, "io_uring", NULL,
                          "kernel.io_uring_disabled keeps this command from trying io_uring. A broker without "
                          "io_uring uses epoll, which needs more CPU time.");
    else if (options->ring == TUNE_RING_FAILS)
        check_add_message(checker, check_level_without_io_uring(checker), "ringmain.io.backend", options->ring_problem,
                          "io_uring is not available here. A broker falls back to epoll, which needs more CPU time, or "
                          "does not start with ringmain.io.backend=io_uring.");
    else if (options->ring_problem != NULL)
        check_add_message(checker, TUNE_CHANGE, "io_uring",
                          "Use another release of the kernel, or accept this with the settings in parentheses.",
                          "The kernel refuses some calls of io_uring, so a broker uses slower alternatives: %s.",
                          options->ring_problem);
    else if (sysfs_exists(checker->sysfs, "/.dockerenv") || sysfs_exists(checker->sysfs, "/run/.containerenv"))
        check_add_message(checker, TUNE_NOTE, "seccomp", NULL,
                          "This is a container. Its seccomp profile must allow io_uring_setup, io_uring_enter and "
                          "io_uring_register, or the broker uses epoll.");
}

/* A broker opens its event loops before its logs and connections. Only root and its own user see the descriptors. */
static bool check_runs_on_epoll(struct checker *checker, int pid)
{
    bool has_epoll = false;
    for (int fd = 0; fd < CHECK_FIRST_DESCRIPTORS; fd++) {
        const char *target = sysfs_link(checker->sysfs, sysfs_format(checker->sysfs, "/proc/%d/fd/%d", pid, fd));
        if (target != NULL && strcmp(target, "anon_inode:[io_uring]") == 0)
            return false;
        has_epoll |= target != NULL && strcmp(target, "anon_inode:[eventpoll]") == 0;
    }
    return has_epoll;
}

/* The service may have limits that this process lacks, or may have started before io_uring was allowed. */
static void check_running_backends(struct checker *checker)
{
    const struct tune_host *host = checker->host;
    for (const struct tune_placement *it = host->placements; it < host->placements + host->placement_count; it++)
        if (it->broker->pid != 0 && !it->broker->wants_epoll && !checker->options->is_broker &&
            check_runs_on_epoll(checker, it->broker->pid))
            check_add_message(checker, TUNE_CHANGE, "ringmain.io.backend",
                              "Restart it once io_uring is allowed. Its log says why io_uring was not available.",
                              "%s (process %d) runs on epoll, which needs more CPU time than io_uring.",
                              it->broker->unit != NULL ? it->name : "The broker", it->broker->pid);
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
        check_add_message(checker, TUNE_CHANGE, "nofile", CHECK_UNKNOWN_FIX, "The limit of open files is not visible.");
    else if (files == INT64_MAX)
        check_add_message(checker, TUNE_OK, "nofile", NULL, "The limit of open files is unlimited.");
    else if (files >= CHECK_OPEN_FILES_MIN)
        check_add_message(checker, TUNE_OK, "nofile", NULL, "The limit of open files is %lld.", (long long)files);
    else
        check_add_message(
            checker, TUNE_CHANGE, "nofile",
            "Set LimitNOFILE=1048576 in the systemd unit, or copy ringmain.limits to /etc/security/limits.d.",
            "The limit of open files is %lld. Each connection and each open log segment needs a file descriptor.",
            (long long)files);
}

/* RLIMIT_MEMLOCK is lifted by CAP_IPC_LOCK, not by being root. Root in a container usually lacks the capability. */
static void check_locked_memory(struct checker *checker)
{
    int64_t kib = check_read_limit(checker, checker->options->locked_kib, "Max locked memory", 1024);
    bool is_exempt = checker->options->locked_kib == NULL && check_has_capability(checker, CAP_IPC_LOCK);
    int shards = 0, ring_kib = (int)(machine_ring_locked_bytes() / 1024);
    for (int i = 0; i < checker->host->placement_count; i++) /* the kernel counts by user */
        shards += checker->host->placements[i].layout.data_shards;
    if (kib < 0)
        check_add_message(checker, TUNE_CHANGE, "memlock", CHECK_UNKNOWN_FIX,
                          "The locked memory limit is not visible.");
    else if (is_exempt || kib >= (int64_t)shards * ring_kib)
        check_add_message(checker, TUNE_OK, "memlock", NULL,
                          "The locked memory limit is enough for %d io_uring instances.", shards);
    else
        check_add_message(
            checker, TUNE_CHANGE, "memlock",
            "Set LimitMEMLOCK=infinity in the systemd unit, or copy ringmain.limits to /etc/security/limits.d.",
            "%lld KiB of locked memory is too little for %d io_uring instances of %d KiB, so their queues will "
            "be smaller.",
            (long long)kib, shards, ring_kib);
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
        check_add_message(checker, TUNE_OK, "cpuidle", NULL, "No CPU idle state has an exit latency above %d us.",
                          TUNE_DEEP_IDLE_US);
    else
        check_add_message(checker, TUNE_CHANGE, "cpuidle", "ringmain tune apply   (or cpupower idle-set -D 101)",
                          "Cores enter a deep idle state (C-state) from which waking takes %lld us.",
                          (long long)deepest_us);
}

void check_system(struct checker *checker)
{
    check_kernel(checker);
    check_io_uring_sysctl(checker);
    check_io_uring_probe(checker);
    check_running_backends(checker);
    check_open_files(checker);
    check_locked_memory(checker);
    check_idle_states(checker);
}
