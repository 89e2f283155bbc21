/* The layout of each broker as notes, its isolated CPUs, and where the threads of a running broker really are. */
#include "net/tune/check_internal.h"

/* Only instances are named, since a machine usually has one broker. */
static const char *check_title(struct checker *checker, const struct tune_placement *placement, int node)
{
    const char *place = node == NUMA_NODE_NONE ? "" : sysfs_format(checker->sysfs, " of node%d", node);
    return checker->host->placement_count == 1 ? sysfs_format(checker->sysfs, "Layout%s", place)
                                               : sysfs_format(checker->sysfs, "Layout%s (%s)", place, placement->name);
}

static void check_layout(struct checker *checker, const struct tune_placement *placement)
{
    const struct layout *layout = &placement->layout;
    const char *title = check_title(checker, placement, NUMA_NODE_NONE);
    if (layout->why_unpinned != NULL) {
        check_add_message(checker, TUNE_NOTE, "layout", NULL, "%s: %d data shards, not pinned because %s.", title,
                          layout->data_shards, layout->why_unpinned);
        return;
    }
    for (const struct layout_group *group = layout->groups; group < layout->groups + layout->group_count; group++)
        check_add_message(checker, TUNE_NOTE, "layout", NULL,
                          "%s: data shards on CPUs %s (%d), helper threads on CPUs %s.",
                          check_title(checker, placement, group->node), check_cpus(checker, &group->shard_cpus),
                          group->shard_count, check_cpus(checker, &group->helper_cpus));
    check_add_message(checker, TUNE_NOTE, "layout", NULL, "%s: the control shard is on CPU %d. %s", title,
                      layout->cpu_of[layout->data_shards], tune_placement_describe_control(placement));
}

/* ---- isolated CPUs ----------------------------------------------------------------------------------------------- */

static void check_helpers_are_not_isolated(struct checker *checker, const struct tune_placement *placement)
{
    const struct layout *layout = &placement->layout;
    struct cpus unpinned = layout->why_unpinned == NULL ? layout_helper_cpus(layout) : placement->allowed;
    struct cpus isolated = cpus_common(&unpinned, &checker->host->topology.isolated);
    if (cpus_count(&isolated) > 0 && cpus_count(&unpinned) > 1)
        check_add_message(checker, TUNE_CHANGE, "isolcpus",
                          layout->why_unpinned == NULL
                              ? "Let the broker also use a CPU that is not isolated, for its helper threads."
                              : "Let the broker pin its threads, or keep it off the isolated CPUs.",
                          "Threads of %s share the isolated CPUs %s, between which the kernel does not balance them.",
                          placement->name, check_cpus(checker, &isolated));
}

/* They may be meant for another program. That is unlikely if they are most of the machine and nobody has set a mask. */
static void check_isolated_cpus_are_used(struct checker *checker)
{
    const struct tune_host *host = checker->host;
    struct cpus unused = cpus_common(&host->topology.isolated, &host->topology.online);
    struct cpus by_default = cpus_without(&host->topology.online, &unused);
    bool is_overlooked = cpus_count(&unused) > cpus_count(&by_default);
    for (const struct tune_placement *it = host->placements; it < host->placements + host->placement_count; it++) {
        unused = cpus_without(&unused, &it->allowed);
        is_overlooked &= cpus_equal(&it->allowed, &by_default) &&
                         (it->broker->unit == NULL || cpus_count(&it->broker->unit->affinity) == 0);
    }
    if (cpus_count(&unused) == 0)
        return;
    struct cpus wider = host->placements[0].allowed;
    cpus_unite(&wider, &unused);
    const char *found = sysfs_format(checker->sysfs, "No broker may use the %d isolated CPUs %s.", cpus_count(&unused),
                                     check_cpus(checker, &unused));
    const char *fix = sysfs_format(checker->sysfs,
                                   "To give them to the shards, set CPUAffinity=%s with `systemctl edit ringmain`, or "
                                   "start the broker with `taskset -c %s`.",
                                   check_cpus(checker, &wider), check_cpus(checker, &wider));
    const struct tune_unit *unit = host->placements[0].broker->unit;
    if (unit != NULL && cpus_count(&unit->instance_nodes) > 0)
        check_add_message(checker, TUNE_NOTE, "isolcpus", NULL,
                          "%s ringmain@N uses those of node N, unless AllowedCPUs= excludes them.", found);
    else if (is_overlooked)
        check_add_message(checker, TUNE_CHANGE, "isolcpus", fix, "%s", found);
    else
        check_add_message(checker, TUNE_NOTE, "isolcpus", NULL, "%s %s", found, host->placement_count == 1 ? fix : "");
}

/* ---- a running broker -------------------------------------------------------------------------------------------- */

struct check_census {
    int thread_count, shard_count, misplaced_count;
    const char *example; /* a sentence on the first thread that is misplaced */
};

static struct cpus check_planned_cpus(const struct tune_placement *placement, const struct tune_thread *thread)
{
    const struct layout *layout = &placement->layout;
    struct cpus control = layout_cpu_of(layout, layout->data_shards), shards = layout_shard_cpus(layout);
    if (layout->why_unpinned != NULL)
        return placement->allowed;
    if (thread->kind == TUNE_THREAD_SHARD)
        return thread->shard < layout->data_shards ? layout_cpu_of(layout, thread->shard) : (struct cpus){0};
    if (thread->kind == TUNE_THREAD_CONTROL)
        return control;
    cpus_unite(&shards, &control);
    return thread->kind == TUNE_THREAD_FILE_CALLS ? shards : layout_helper_cpus(layout);
}

static struct check_census check_count_threads(struct checker *checker, const struct tune_placement *placement)
{
    struct tune_threads threads = tune_host_read_threads(checker->host, placement->broker->pid);
    struct check_census census = {.thread_count = threads.count};
    for (int i = 0; i < threads.count; i++) {
        const struct tune_thread *thread = &threads.items[i];
        struct cpus planned = check_planned_cpus(placement, thread);
        if (thread->kind == TUNE_THREAD_SHARD)
            census.shard_count = MAX(census.shard_count, thread->shard + 1);
        if (!cpus_include(&planned, &thread->cpus) && census.misplaced_count++ == 0)
            census.example = sysfs_format(checker->sysfs, "%s may run on CPUs %s instead of %s", thread->name,
                                          check_cpus(checker, &thread->cpus), check_cpus(checker, &planned));
    }
    return census;
}

static void check_running_broker(struct checker *checker, const struct tune_placement *placement)
{
    struct check_census census = check_count_threads(checker, placement);
    int pid = placement->broker->pid;
    if (census.shard_count == 0)
        check_add_message(checker, TUNE_NOTE, "threads", NULL, "The shards of %s (process %d) are not running yet.",
                          placement->name, pid);
    else if (census.shard_count != placement->layout.data_shards)
        check_add_message(checker, TUNE_CHANGE, "threads",
                          "Its configuration or its CPUs have changed since it started. Restart it.",
                          "The layout has %d data shards, but %s (process %d) runs %d.", placement->layout.data_shards,
                          placement->name, pid, census.shard_count);
    else if (census.misplaced_count > 0)
        check_add_message(checker, TUNE_CHANGE, "threads",
                          "Restart it if its configuration or its CPUs have changed. Otherwise see its log line "
                          "`layout`, and whether somebody has run taskset.",
                          "%d of the %d threads of %s (process %d) are not where the layout puts them: %s.",
                          census.misplaced_count, census.thread_count, placement->name, pid, census.example);
    else
        check_add_message(checker, TUNE_OK, "threads", NULL,
                          "The %d threads of %s (process %d) are where the layout puts them.", census.thread_count,
                          placement->name, pid);
}

void check_threads(struct checker *checker)
{
    const struct tune_host *host = checker->host;
    for (const struct tune_placement *it = host->placements; it < host->placements + host->placement_count; it++) {
        check_layout(checker, it);
        check_helpers_are_not_isolated(checker, it);
        if (it->broker->pid != 0 && !it->broker->is_hypothetical)
            check_running_broker(checker, it);
    }
    check_isolated_cpus_are_used(checker);
    const char *shards = check_cpus(checker, &host->roles.shards);
    if (shards[0] != '\0' && strcmp(checker->report->profile, "latency") == 0)
        check_add_message(checker, TUNE_NOTE, "kernel parameters", NULL,
                          "Shards that busy-poll (ringmain.spin.us) also gain from the kernel parameters nohz_full=%s "
                          "rcu_nocbs=%s, which need a reboot.",
                          shards, shards);
}
