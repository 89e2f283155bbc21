#include "net/start/placement.h"

#include "core/dirs/log_dirs_near.h"
#include "io/reactor/diag.h"
#include "io/real/host/affinity.h"
#include "net/start/boot.h"

#include <stdio.h>

static void placement_announce_group(struct machine *machine, struct broker *broker, int index)
{
    static const struct diag_site site = {.message = "layout", .level = DIAG_INFO};
    const struct layout *layout = machine_layout(machine);
    const struct layout_group *group = &layout->groups[index];
    char shard_cpus[CPUS_TEXT_SIZE], helper_cpus[CPUS_TEXT_SIZE], node[128] = "", control[64] = "";
    int near_count = 0;
    for (int dir = 0; group->node != NUMA_NODE_NONE && dir < log_dirs_count(broker->dirs); dir++) {
        if (machine_directory_node(machine, dir) != group->node)
            continue;
        log_dirs_set_near(broker->dirs, dir, group->first_shard, group->shard_count);
        near_count++;
    }
    if (group->node != NUMA_NODE_NONE) {
        const char *why_not = affinity_why_not_on_node(group->node);
        snprintf(node, sizeof node, " numa_node=%d log_dirs=%d memory=\"%s%s\"", group->node, near_count,
                 why_not == NULL ? "preferred" : "not placed: ", why_not == NULL ? "" : why_not);
    }
    if (layout->group_of[layout->data_shards] == index)
        snprintf(control, sizeof control, " control_cpu=%d control_core=%s", layout->cpu_of[layout->data_shards],
                 cpus_count(&layout->control_core) > 0 ? "dedicated" : "shared");
    diag_say_of(broker_control(broker)->io, &site, (struct diag_subject){.kind = (uint32_t)index},
                "data_shards=%d shard_cpus=%s helper_cpus=%s job_threads=%d%s%s", group->shard_count,
                cpus_format_list(&group->shard_cpus, shard_cpus), cpus_format_list(&group->helper_cpus, helper_cpus),
                group->job_threads, control, node);
}

/* They may be meant for another program, so this is no warning. */
static void placement_announce_isolated(struct machine *machine, struct io *io)
{
    char text[CPUS_TEXT_SIZE];
    struct cpus unused = machine_forbidden_isolated_cpus(machine);
    if (cpus_count(&unused) > 0)
        DIAG(io, DIAG_INFO, "isolated CPUs are outside the affinity mask, and are not used", "cpus=%s advice=\"%s\"",
             cpus_format_list(&unused, text), "`ringmain tune check` shows how to give them to the shards");
}

void placement_announce(struct machine *machine, struct broker *broker)
{
    const struct layout *layout = machine_layout(machine);
    const struct broker_config *config = CONTAINER_OF(broker, struct boot, broker)->config;
    int32_t wanted = config->ringmain_shards;
    bool demands_core = layout_control_named(config->ringmain_control_core) == LAYOUT_CONTROL_DEDICATED;
    placement_announce_isolated(machine, broker_control(broker)->io);
    if (demands_core && cpus_count(&layout->control_core) == 0)
        DIAG(broker_control(broker)->io, DIAG_WARN, "ringmain.control.core=dedicated has no effect", "reason=\"%s\"",
             layout->why_unpinned != NULL ? layout->why_unpinned : "the data shards need those CPUs");
    if (wanted > layout->data_shards)
        DIAG(broker_control(broker)->io, DIAG_WARN, "ringmain.shards is above the maximum; using fewer shards",
             "configured=%d data_shards=%d", wanted, layout->data_shards);
    if (layout->why_unpinned != NULL) {
        DIAG(broker_control(broker)->io, DIAG_INFO, "layout", "data_shards=%d job_threads=%d not_pinned=\"%s\"",
             layout->data_shards, layout->groups[0].job_threads, layout->why_unpinned);
        return;
    }
    if (machine_cpu_sharing(machine) == CPU_SHARING_FOUND)
        DIAG(broker_control(broker)->io, DIAG_WARN, "another broker has pinned shards to the same CPUs",
             "advice=\"%s\"", "give each broker its own CPUs, or remove ringmain.pin.threads=true");
    if (machine_cpu_sharing(machine) == CPU_SHARING_UNKNOWN)
        DIAG(broker_control(broker)->io, DIAG_WARN, "cannot see whether other brokers use the same CPUs",
             "advice=\"%s\"", "set ringmain.pin.threads to false if they do, and to true otherwise");
    for (int i = 0; i < layout->group_count; i++)
        placement_announce_group(machine, broker, i);
}
