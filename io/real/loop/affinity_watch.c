#include "io/real/loop/affinity_watch.h"

#include "io/base/duration.h"
#include "io/real/host/affinity.h"
#include "io/real/host/threads.h"
#include "io/real/loop/loop.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const struct diag_site changed_site = {.message = "the broker's CPUs have changed", .level = DIAG_INFO};
static const struct diag_site lost_site = {.message = "the broker's CPUs have changed, and some threads are unpinned",
                                           .level = DIAG_WARN};
static const struct diag_site reset_site = {.message = "the CPU affinity was reset, and has been restored",
                                            .level = DIAG_INFO};
static const struct diag_site refused_site = {.message = "threads cannot be pinned", .level = DIAG_WARN};

enum affinity_outcome {
    AFFINITY_ACCEPTED,
    AFFINITY_RESTORED, /* the main thread has its earlier mask again */
    AFFINITY_CHANGING, /* the mask and the cpuset may not belong together, so the next check decides */
};

static struct affinity_cpuset affinity_watch_read_cpuset(void)
{
    struct affinity_cpuset cpuset = {.cpus = threads_cpuset()};
    FILE *file = fopen("/proc/self/cpuset", "re");
    if (file == NULL)
        return cpuset;
    if (fgets(cpuset.cgroup, sizeof cpuset.cgroup, file) == NULL)
        cpuset.cgroup[0] = '\0';
    fclose(file);
    return cpuset;
}

void affinity_watch_begin(struct affinity_watch *watch, const struct cpus *allowed)
{
    struct cpus cpuset = threads_cpuset();
    *watch = (struct affinity_watch){._allowed = *allowed};
    if (!cpus_include(allowed, &cpuset))
        watch->_started = watch->_chosen = *allowed;
}

/* A new mask that is narrower than the cpuset is somebody's choice. The whole cpuset comes from a reset, which must not
 * undo that choice, CPUAffinity= or isolcpus. The kernel resets only when the cpuset changes, so otherwise the operator
 * has withdrawn the last choice, and the mask of the start applies again. */
static enum affinity_outcome affinity_watch_keep_choice(struct affinity_watch *watch, struct cpus *allowed)
{
    bool is_new = !cpus_equal(allowed, &watch->_allowed);
    if (!is_new && cpus_equal(&watch->_chosen, &watch->_started))
        return AFFINITY_ACCEPTED;
    const struct affinity_cpuset before = watch->_cpuset, cpuset = affinity_watch_read_cpuset();
    const struct cpus again = threads_allowed_cpus();
    if (!cpus_equal(allowed, &again))
        return AFFINITY_CHANGING;
    watch->_cpuset = cpuset;
    if (!is_new)
        return AFFINITY_ACCEPTED;
    bool is_whole = cpus_equal(allowed, &cpuset.cpus);
    if (is_whole && cpus_equal(&cpuset.cpus, &before.cpus) && strcmp(cpuset.cgroup, before.cgroup) == 0)
        watch->_chosen = watch->_started;
    struct cpus chosen = threads_fit(&watch->_chosen, &cpuset.cpus);
    if (cpus_equal(allowed, &chosen))
        return AFFINITY_ACCEPTED;
    if (!is_whole) {
        watch->_chosen = *allowed;
        return AFFINITY_ACCEPTED;
    }
    if (affinity_set(getpid(), &chosen) != 0)
        return AFFINITY_ACCEPTED;
    *allowed = chosen;
    return AFFINITY_RESTORED;
}

/* The id of the thread for which this one is a worker of io_uring, or 0. */
static int affinity_watch_worker_owner(int thread_id)
{
    static const char prefix[] = "iou-wrk-";
    char path[64], name[32];
    snprintf(path, sizeof path, "/proc/self/task/%d/comm", thread_id);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return 0;
    bool is_worker = fgets(name, sizeof name, file) != NULL && strncmp(name, prefix, strlen(prefix)) == 0;
    fclose(file);
    return is_worker ? (int)strtol(name + strlen(prefix), NULL, 10) : 0;
}

/* Only its shard can tell a ring where to start workers, and that does not move those that are running. */
static void affinity_watch_move_workers(struct loop *const *loops, int count, const struct cpus *allowed)
{
    for (int i = 0; i < count; i++)
        loops[i]->workers.has_new_cpus = true;
    DIR *tasks = opendir("/proc/self/task");
    if (tasks == NULL)
        return;
    for (const struct dirent *task; (task = readdir(tasks)) != NULL;) {
        int thread_id = (int)strtol(task->d_name, NULL, 10), owner = affinity_watch_worker_owner(thread_id);
        for (int i = 0; owner != 0 && i < count; i++) {
            if (loops[i]->stall_watch.thread_id != owner || !loop_uses(loops[i], FEATURE_WORKER_LIMITS))
                continue;
            struct cpus cpus = threads_fit(loops[i]->helper_cpus, allowed);
            int error = affinity_set(thread_id, &cpus);
            MAYBE(error != 0); /* it has ended, or an older kernel does not let it be moved */
        }
    }
    closedir(tasks);
}

static void affinity_watch_log_change(struct loop *control, const struct cpus *before, const struct cpus *allowed,
                                      int unpinned_count)
{
    char now_text[CPUS_TEXT_SIZE], before_text[CPUS_TEXT_SIZE], advice[128] = "";
    if (unpinned_count > 0)
        snprintf(advice, sizeof advice, " unpinned_threads=%d advice=\"%s\"", unpinned_count,
                 "restart the broker if these CPUs are to stay");
    loop_log_from_thread(control, unpinned_count > 0 ? &lost_site : &changed_site, 0, "cpus=%s before=%s%s",
                         cpus_format_list(allowed, now_text), cpus_format_list(before, before_text), advice);
}

void affinity_watch_check(struct affinity_watch *watch, struct loop *const *loops, int count)
{
    struct loop *control = loops[count - 1];
    int64_t now_ns = loop_clock_ns(CLOCK_MONOTONIC);
    if (now_ns < watch->_due_ns)
        return;
    watch->_due_ns = now_ns + NS_PER_SECOND;
    struct cpus allowed = threads_allowed_cpus();
    if (cpus_count(&allowed) == 0)
        return;
    enum affinity_outcome outcome = affinity_watch_keep_choice(watch, &allowed);
    if (outcome == AFFINITY_CHANGING)
        return;
    bool was_reset = outcome == AFFINITY_RESTORED, has_changed = !cpus_equal(&allowed, &watch->_allowed);
    struct threads_repair repair = threads_repair(&allowed);
    if (has_changed || was_reset || repair.moved_count > 0)
        affinity_watch_move_workers(loops, count, &allowed);
    if (has_changed)
        affinity_watch_log_change(control, &watch->_allowed, &allowed, repair.unpinned_count);
    else if (was_reset || repair.moved_count > 0)
        loop_log_from_thread(control, &reset_site, 0, "threads=%d", repair.moved_count);
    /* EINVAL means that the cpuset has changed again, which the next check finds. */
    if (repair.error != 0 && repair.error != EINVAL && !watch->_has_logged_refusal) {
        watch->_has_logged_refusal = true;
        loop_log_from_thread(control, &refused_site, 0, "call=sched_setaffinity error=\"%s\" advice=\"%s\"",
                             strerror(repair.error), "allow that call, or set ringmain.pin.threads=false");
    }
    watch->_allowed = allowed;
}
