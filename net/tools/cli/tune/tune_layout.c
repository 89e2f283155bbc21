/* ringmain tune layout: the role of each CPU, and the NUMA node of each drive and NIC. */
#include "net/tools/cli/table.h"
#include "net/tools/cli/tune/tune.h"
#include "net/tune/value.h"

static const struct {
    const char *word, *text;
} layout_roles[] = {
    [CPU_ROLE_NONE] = {"none", "other programs"},
    [CPU_ROLE_IDLE] = {"idle", "idle"},
    [CPU_ROLE_UNPINNED] = {"unpinned", "unpinned threads"},
    [CPU_ROLE_HELPER] = {"helper", "helper threads"},
    [CPU_ROLE_CONTROL_AND_HELPER] = {"control_shard_and_helper", "control shard, helper threads"},
    [CPU_ROLE_CONTROL] = {"control_shard", "control shard"},
    [CPU_ROLE_SHARD] = {"data_shard", "data shards"},
};

struct layout_use {
    enum cpu_role role;
    const struct tune_placement *placement; /* NULL: of no broker */
    bool has_interrupts, is_isolated;
};

static struct layout_use layout_use_of(const struct tune_host *host, const struct cpus *interrupts, int cpu)
{
    struct layout_use use = {.has_interrupts = cpus_contain(interrupts, cpu),
                             .is_isolated = cpus_contain(&host->topology.isolated, cpu)};
    for (const struct tune_placement *it = host->placements; it < host->placements + host->placement_count; it++) {
        enum cpu_role role = cpu_role_in(&it->layout, &it->allowed, cpu);
        if (role > use.role) {
            use.role = role;
            use.placement = it;
        }
    }
    return use;
}

static struct names layout_directories_on(struct tune_host *host, const char *drive)
{
    struct names paths = {0};
    for (int i = 0; i < host->directory_count; i++)
        if (names_contain(&host->directories[i].drives, drive))
            names_add(&paths, host->sysfs.arena, host->directories[i].path);
    return paths;
}

static int layout_drive_node(struct tune_host *host, const char *drive)
{
    return topology_device_node(&host->sysfs, sysfs_format(&host->sysfs, "/sys/block/%s", drive));
}

/* ---- JSON -------------------------------------------------------------------------------------------------------- */

static struct json *layout_cpus_json(const struct cpus *cpus)
{
    char text[CPUS_TEXT_SIZE];
    return cli_json_word(cpus_format_list(cpus, text));
}

struct json *tune_layout_json(const struct layout *layout)
{
    struct json *nodes = cli_json_array();
    for (const struct layout_group *group = layout->groups; group < layout->groups + layout->group_count; group++)
        json_push(nodes, CLI_JSON_OBJECT({"node", cli_json_known(group->node)},
                                         {"data_shards", cli_json_int(group->shard_count)},
                                         {"shard_cpus", layout_cpus_json(&group->shard_cpus)},
                                         {"helper_cpus", layout_cpus_json(&group->helper_cpus)},
                                         {"job_threads", cli_json_int(group->job_threads)}));
    bool has_core = cpus_count(&layout->control_core) > 0;
    return CLI_JSON_OBJECT(
        {"data_shards", cli_json_int(layout->data_shards)}, {"pinned", json_new_bool(layout->why_unpinned == NULL)},
        {"why_unpinned", cli_json_word(layout->why_unpinned)},
        {"control_cpu", cli_json_known(layout->cpu_of[layout->data_shards])},
        {"control_core", has_core ? layout_cpus_json(&layout->control_core) : json_new_null()}, {"nodes", nodes});
}

static struct json *layout_brokers_json(const struct tune_host *host)
{
    struct json *brokers = cli_json_array();
    for (const struct tune_placement *it = host->placements; it < host->placements + host->placement_count; it++)
        json_push(brokers,
                  CLI_JSON_OBJECT({"unit", cli_json_word(it->broker->unit == NULL ? NULL : it->broker->unit->name)},
                                  {"pid", cli_json_known(it->broker->pid == 0 ? -1 : it->broker->pid)},
                                  {"allowed_cpus", layout_cpus_json(&it->allowed)},
                                  {"layout", tune_layout_json(&it->layout)}));
    return brokers;
}

static struct json *layout_each_cpu_json(const struct tune_host *host)
{
    const struct topology *topology = &host->topology;
    struct cpus interrupts = tune_host_all_interrupt_cpus(host);
    struct json *cpus = cli_json_array();
    CPUS_EACH (cpu, &topology->online) {
        struct layout_use use = layout_use_of(host, &interrupts, cpu);
        json_push(cpus,
                  CLI_JSON_OBJECT(
                      {"cpu", cli_json_int(cpu)}, {"core", cli_json_int(topology_core(topology, cpu))},
                      {"node", cli_json_int(topology->node_of[cpu])},
                      {"role", cli_json_word(layout_roles[use.role].word)},
                      {"broker", cli_json_known(use.placement == NULL ? -1 : use.placement - host->placements)},
                      {"interrupts", json_new_bool(use.has_interrupts)}, {"isolated", json_new_bool(use.is_isolated)}));
    }
    return cpus;
}

static void layout_print_json(struct tune_host *host)
{
    struct json *drives = cli_json_array(), *nics = cli_json_array();
    for (int i = 0; i < host->drives.count; i++) {
        const char *name = host->drives.items[i];
        struct names paths = layout_directories_on(host, name);
        struct json *directories = cli_json_array();
        for (int k = 0; k < paths.count; k++)
            json_push(directories, cli_json_word(paths.items[k]));
        json_push(drives,
                  CLI_JSON_OBJECT({"name", cli_json_word(name)},
                                  {"node", cli_json_known(layout_drive_node(host, name))}, {"log_dirs", directories}));
    }
    for (int i = 0; i < host->nic_count; i++) {
        const struct tune_nic *nic = &host->nics[i];
        struct cpus cpus = tune_host_interrupt_cpus(host, nic);
        json_push(nics, CLI_JSON_OBJECT({"name", cli_json_word(nic->name)}, {"node", cli_json_known(nic->node)},
                                        {"interrupts", cli_json_int(nic->irqs.count)},
                                        {"interrupt_cpus", layout_cpus_json(&cpus)}));
    }
    cli_print_json(CLI_JSON_OBJECT({"brokers", layout_brokers_json(host)}, {"cpus", layout_each_cpu_json(host)},
                                   {"drives", drives}, {"nics", nics}));
}

/* ---- tables ------------------------------------------------------------------------------------------------------ */

/* The CPUs of a node that have the same use. */
struct layout_row {
    int node;
    struct layout_use use;
    struct cpus cpus;
};

struct layout_rows {
    struct layout_row *items;
    int count;
};

static int layout_compare_rows(const void *left, const void *right)
{
    const struct layout_row *a = left, *b = right;
    if (a->node != b->node)
        return a->node - b->node;
    return a->use.role != b->use.role ? (int)b->use.role - (int)a->use.role
                                      : cpus_nth(&a->cpus, 0) - cpus_nth(&b->cpus, 0);
}

static bool layout_is_same_row(const struct layout_row *a, const struct layout_row *b)
{
    return a->node == b->node && a->use.role == b->use.role && a->use.placement == b->use.placement &&
           a->use.has_interrupts == b->use.has_interrupts && a->use.is_isolated == b->use.is_isolated;
}

static struct layout_rows layout_find_rows(struct tune_host *host)
{
    struct cpus interrupts = tune_host_all_interrupt_cpus(host);
    struct layout_rows rows = {0};
    CPUS_EACH (cpu, &host->topology.online) {
        struct layout_row row = {.node = host->topology.node_of[cpu], .use = layout_use_of(host, &interrupts, cpu)};
        int index = 0;
        while (index < rows.count && !layout_is_same_row(&rows.items[index], &row))
            index++;
        if (index == rows.count)
            ARRAY_APPEND(host->sysfs.arena, rows.items, rows.count, &row);
        if (index < rows.count)
            cpus_add(&rows.items[index].cpus, cpu);
    }
    ARRAY_SORT(rows.items, rows.count, layout_compare_rows);
    return rows;
}

static void layout_print_cpus(struct tune_host *host)
{
    char text[CPUS_TEXT_SIZE];
    struct layout_rows rows = layout_find_rows(host);
    struct cli_table table = {.gap = 2, .widths = {4, 5, -4}};
    for (int i = 0; i < rows.count; i++)
        table.widths[2] = MIN(table.widths[2], -(int)strlen(cpus_format_list(&rows.items[i].cpus, text)));
    CLI_ROW(&table, "NODE", "CORES", "CPUS", "ROLE");
    for (int i = 0; i < rows.count; i++) {
        const struct layout_row *row = &rows.items[i];
        struct cpus cores = topology_cores(&host->topology, &row->cpus);
        bool names_broker = host->placement_count > 1 && row->use.role > CPU_ROLE_IDLE;
        bool is_only_for_interrupts = row->use.role == CPU_ROLE_IDLE && row->use.has_interrupts;
        CLI_ROW(&table, CLI_INTEGER(row->node), CLI_INTEGER(cpus_count(&cores)), cpus_format_list(&row->cpus, text),
                CLI_CELL("%s%s%s%s%s", is_only_for_interrupts ? "NIC interrupts" : layout_roles[row->use.role].text,
                         names_broker ? " of " : "", names_broker ? row->use.placement->name : "",
                         row->use.has_interrupts && !is_only_for_interrupts ? ", NIC interrupts" : "",
                         row->use.is_isolated ? " (isolated)" : ""));
    }
}

static void layout_print_device(const struct cli_table *table, struct sysfs *sysfs, int node, const char *kind,
                                const char *name, const char *use)
{
    CLI_ROW(table, node == NUMA_NODE_NONE ? "-" : CLI_INTEGER(node), kind, tune_printable(sysfs->arena, name),
            tune_printable(sysfs->arena, use));
}

static void layout_print_devices(struct tune_host *host)
{
    char text[CPUS_TEXT_SIZE];
    struct sysfs *sysfs = &host->sysfs;
    const struct cli_table table = {.gap = 2, .widths = {4, -5, -15}};
    CLI_ROW(&table, "NODE", "KIND", "DEVICE", "USE");
    for (int i = 0; i < host->drives.count; i++) {
        struct names paths = layout_directories_on(host, host->drives.items[i]);
        layout_print_device(&table, sysfs, layout_drive_node(host, host->drives.items[i]), "drive",
                            host->drives.items[i], names_join(&paths, sysfs->arena, ", "));
    }
    for (int i = 0; i < host->nic_count; i++) {
        const struct tune_nic *nic = &host->nics[i];
        struct cpus cpus = tune_host_interrupt_cpus(host, nic);
        layout_print_device(
            &table, sysfs, nic->node, "NIC", nic->name,
            sysfs_format(sysfs, "%d interrupts, for CPUs %s", nic->irqs.count, cpus_format_list(&cpus, text)));
    }
}

static void layout_print_broker(const struct tune_placement *placement)
{
    char text[CPUS_TEXT_SIZE];
    const struct layout *layout = &placement->layout;
    printf("The plan for %s has %d data shard%s and the control shard, within CPUs %s.\n", placement->name,
           layout->data_shards, layout->data_shards == 1 ? "" : "s", cpus_format_list(&placement->allowed, text));
    if (layout->why_unpinned != NULL)
        printf("No thread is pinned, because %s.\n", layout->why_unpinned);
    else
        printf("The control shard is on CPU %d. %s\n", layout->cpu_of[layout->data_shards],
               tune_placement_describe_control(placement));
}

int tune_layout_action(struct tune_call *call)
{
    struct tune_host *host = tune_host_read(&call->arena, &call->options);
    if (host != NULL && call->is_json) {
        layout_print_json(host);
    } else if (host != NULL) {
        for (int i = 0; i < host->placement_count; i++)
            layout_print_broker(&host->placements[i]);
        puts("");
        layout_print_cpus(host);
        puts("");
        layout_print_devices(host);
        puts("\nThe broker places its threads, and `ringmain tune apply` the interrupts. `ringmain tune check` "
             "verifies both.");
    }
    if (call->arena.failed)
        cli_out_of_memory();
    return call->arena.failed ? CLI_FAILED : CLI_OK;
}
