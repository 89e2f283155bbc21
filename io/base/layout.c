#include "io/base/layout.h"

#include "io/base/check.h"

#include <string.h>

enum {
    LAYOUT_CPUS_PER_HELPER = 5,
    LAYOUT_DEFAULT_SHARDS_MAX = 32, /* docs/decisions/placement.md has the measurements */
    LAYOUT_SHARD_BYTES = 32 << 20,  /* a shard's own buffers, and replica fetch responses of 10 MiB from two leaders */
    LAYOUT_SHARDS_PER_JOB_THREAD = 4,
    LAYOUT_JOB_THREADS_MIN = 2,
};

struct layout_planner {
    const struct topology *topology;
    uint64_t drive_nodes;
    struct cpus isolated; /* the allowed ones; none if all allowed CPUs are isolated, since they are then equal */
    bool is_mostly_isolated;
    struct cpus control_core;
    struct cpus usable; /* the allowed CPUs outside the control shard's core */
    struct cpus shards; /* those that data shards have taken so far */
};

static int layout_last(const struct cpus *cpus)
{
    return cpus_nth(cpus, cpus_count(cpus) - 1);
}

static bool layout_has_drive(const struct layout_planner *planner, int node)
{
    return planner->drive_nodes == 0 || (planner->drive_nodes >> node & 1) != 0;
}

static int layout_helper_share(int count)
{
    return MAX(1, count / LAYOUT_CPUS_PER_HELPER);
}

static struct layout_planner layout_begin(const struct topology *topology, uint64_t drive_nodes)
{
    struct layout_planner planner = {.topology = topology, .drive_nodes = drive_nodes, .usable = topology->allowed};
    if (!cpus_include(&topology->isolated, &topology->allowed))
        planner.isolated = cpus_common(&topology->isolated, &topology->allowed);
    planner.is_mostly_isolated = 2 * cpus_count(&planner.isolated) >= cpus_count(&topology->allowed);
    return planner;
}

/* ---- the control shard's core ------------------------------------------------------------------------------------ */

static bool layout_wants_control_core(const struct topology *topology, enum layout_control control)
{
    struct cpus cores = topology_cores(topology, &topology->allowed);
    return control == LAYOUT_CONTROL_DEDICATED ||
           (control == LAYOUT_CONTROL_AUTO && cpus_count(&cores) >= LAYOUT_CONTROL_CORES_MIN);
}

/* Where most CPUs are isolated, the helper threads need the other ones. Where few are, the data shards need those. */
static struct cpus layout_control_candidates(const struct layout_planner *planner)
{
    const struct topology *topology = planner->topology;
    struct cpus others = cpus_without(&topology->allowed, &planner->isolated);
    struct cpus needed = topology_with_siblings(topology, planner->is_mostly_isolated ? &others : &planner->isolated);
    struct cpus spare = cpus_without(&topology->allowed, &needed);
    return cpus_prefer(&topology->allowed, &spare);
}

/* It is the last core of the node that has the most, among those with a drive. */
static void layout_reserve_control_core(struct layout_planner *planner)
{
    struct cpus candidates = layout_control_candidates(planner), core = {0};
    int best_score = 0, best_core = -1;
    for (int node = 0; node < LAYOUT_NODES_MAX; node++) {
        struct cpus on_node = topology_node_cpus(planner->topology, &candidates, node);
        struct cpus cores = topology_cores(planner->topology, &on_node);
        int count = cpus_count(&cores), score = count + (layout_has_drive(planner, node) ? CPUS_MAX : 0);
        if (count > 0 && score > best_score) {
            best_score = score;
            best_core = layout_last(&cores);
        }
    }
    cpus_add(&core, best_core);
    planner->control_core = topology_with_siblings(planner->topology, &core);
    planner->usable = cpus_without(&planner->usable, &planner->control_core);
}

/* ---- the number of data shards ----------------------------------------------------------------------------------- */

static int layout_default_limit(int cpus)
{
    return cpus <= 1 ? cpus : cpus - layout_helper_share(cpus);
}

static int layout_default_shards(const struct layout_planner *planner)
{
    struct cpus isolated = cpus_common(&planner->isolated, &planner->usable);
    int count = 0;
    for (int node = 0; node < LAYOUT_NODES_MAX; node++) {
        struct cpus on_node = topology_node_cpus(planner->topology, &planner->usable, node);
        count += layout_default_limit(cpus_count(&on_node));
    }
    if (planner->is_mostly_isolated && cpus_count(&isolated) > 0)
        count = cpus_count(&isolated);
    return MIN(count, cpus_count(&planner->usable) - 1);
}

static int layout_affordable_shards(int64_t memory_bytes, int wanted)
{
    int64_t count = memory_bytes / LAYOUT_SHARD_BYTES;
    return memory_bytes == 0 || count >= wanted ? wanted : MAX(1, (int)count);
}

/* ---- the CPUs of the data shards --------------------------------------------------------------------------------- */

/* What is still free while the shards are placed. */
struct layout_room {
    struct layout_node_room {
        int cpus, cores, shards, free_cores;
    } nodes[LAYOUT_NODES_MAX];
    uint16_t shards_of_core[CPUS_MAX];
};

/* How much the helper threads of the node would miss this CPU: 0, 1 within their fifth, or 2 for their last core. */
static int layout_need_of_helpers(const struct layout_node_room *node, bool is_sibling)
{
    if (is_sibling)
        return node->cpus - node->shards <= layout_helper_share(node->cpus);
    if (node->shards == 0 || node->free_cores > layout_helper_share(node->cores))
        return 0;
    return node->free_cores > 1 ? 1 : 2;
}

/* The next shard takes the CPU with the lowest cost. An earlier criterion outweighs all later ones. */
static uint64_t layout_cost(const struct layout_planner *planner, const struct layout_room *room, int cpu)
{
    const int node_index = planner->topology->node_of[cpu];
    const struct layout_node_room *node = &room->nodes[node_index];
    const int siblings = room->shards_of_core[topology_core(planner->topology, cpu)];
    const bool is_isolated = cpus_contain(&planner->isolated, cpu);
    const int criteria[] = {
        !is_isolated && node->shards > 0 && node->shards == node->cpus - 1, /* the node's last helper CPU */
        !is_isolated,
        siblings,
        is_isolated ? 0 : layout_need_of_helpers(node, siblings > 0),
        !layout_has_drive(planner, node_index),
        node->shards,
        node_index,
    };
    _Static_assert(COUNT_OF(criteria) <= sizeof(uint64_t) && LAYOUT_SHARDS_MAX <= UINT8_MAX, "each has a byte");
    uint64_t cost = 0;
    for (size_t i = 0; i < COUNT_OF(criteria); i++)
        cost = cost << 8 | (uint64_t)criteria[i];
    return cost;
}

static void layout_take_cpu(struct layout_planner *planner, struct layout_room *room)
{
    struct cpus free = cpus_without(&planner->usable, &planner->shards);
    uint64_t best_cost = UINT64_MAX;
    int best = -1;
    CPUS_EACH (cpu, &free) {
        uint64_t cost = layout_cost(planner, room, cpu);
        if (cost < best_cost) {
            best_cost = cost;
            best = cpu;
        }
    }
    cpus_add(&planner->shards, best);
    struct layout_node_room *node = &room->nodes[planner->topology->node_of[best]];
    node->shards++;
    node->free_cores -= room->shards_of_core[topology_core(planner->topology, best)]++ == 0;
}

static void layout_place_shards(struct layout_planner *planner, int count)
{
    struct layout_room room = {0};
    struct cpus cores = topology_cores(planner->topology, &planner->usable);
    CPUS_EACH (cpu, &planner->topology->online) {
        struct layout_node_room *node = &room.nodes[planner->topology->node_of[cpu]];
        node->cpus += cpus_contain(&planner->usable, cpu);
        node->cores += cpus_contain(&cores, cpu);
        node->free_cores = node->cores;
    }
    for (int i = 0; i < count; i++)
        layout_take_cpu(planner, &room);
}

/* ---- the helper CPUs, and the groups ----------------------------------------------------------------------------- */

static struct cpus layout_find_helpers(const struct layout_planner *planner, int node)
{
    const struct topology *topology = planner->topology;
    struct cpus shard_cores = topology_with_siblings(topology, &planner->shards), helpers = planner->usable;
    const struct cpus preferences[] = {
        cpus_without(&planner->usable, &planner->shards),
        cpus_without(&planner->usable, &planner->isolated),
        topology_node_cpus(topology, &planner->usable, node),
        cpus_without(&planner->usable, &shard_cores),
    };
    for (size_t i = 0; i < COUNT_OF(preferences); i++)
        helpers = cpus_prefer(&helpers, &preferences[i]);
    return helpers;
}

/* Without a core of its own, it is on the last helper CPU of the last data shard. */
static int layout_find_control_cpu(const struct layout_planner *planner)
{
    const struct topology *topology = planner->topology;
    struct cpus own = cpus_common(&planner->control_core, &topology->allowed);
    if (cpus_count(&own) > 0)
        return cpus_nth(&own, 0);
    int last_node = topology->node_of[cpus_nth(&topology->allowed, 0)];
    CPUS_EACH (cpu, &planner->shards)
        last_node = MAX(last_node, (int)topology->node_of[cpu]);
    struct cpus helpers = layout_find_helpers(planner, last_node);
    return layout_last(&helpers);
}

static void layout_pin(struct layout_planner *planner, struct layout *layout)
{
    const struct topology *topology = planner->topology;
    layout_place_shards(planner, layout->data_shards);
    int control_cpu = layout_find_control_cpu(planner), shard = 0;
    layout->control_core = planner->control_core;
    layout->cpu_of[layout->data_shards] = (int16_t)control_cpu;
    for (int node = 0; node < LAYOUT_NODES_MAX; node++) {
        struct cpus shard_cpus = topology_node_cpus(topology, &planner->shards, node);
        if (cpus_count(&shard_cpus) == 0 && node != topology->node_of[control_cpu])
            continue;
        int index = layout->group_count++;
        layout->groups[index] = (struct layout_group){.node = topology->node_count > 1 ? node : NUMA_NODE_NONE,
                                                      .first_shard = shard,
                                                      .shard_count = cpus_count(&shard_cpus),
                                                      .shard_cpus = shard_cpus,
                                                      .helper_cpus = layout_find_helpers(planner, node)};
        for (int i = 0; i < cpus_count(&shard_cpus); i++, shard++) {
            layout->cpu_of[shard] = (int16_t)cpus_nth(&shard_cpus, i);
            layout->group_of[shard] = (uint8_t)index;
        }
        if (node == topology->node_of[control_cpu])
            layout->group_of[layout->data_shards] = (uint8_t)index;
    }
}

static void layout_count_job_threads(struct layout *layout, int wanted)
{
    int total = MAX(1, layout->data_shards);
    for (int i = 0; i < layout->group_count; i++) {
        struct layout_group *group = &layout->groups[i];
        int first = group->first_shard, end = layout->data_shards == 0 ? 1 : first + group->shard_count;
        int by_shards = (group->shard_count + LAYOUT_SHARDS_PER_JOB_THREAD - 1) / LAYOUT_SHARDS_PER_JOB_THREAD;
        group->job_threads =
            wanted > 0 ? MAX(1, wanted * end / total - wanted * first / total) : MAX(LAYOUT_JOB_THREADS_MIN, by_shards);
    }
}

/* Sets the number of data shards, and the reason if they are not pinned. */
static void layout_count_shards(const struct layout_planner *planner, const struct layout_request *request,
                                struct layout *layout)
{
    const struct topology *topology = planner->topology;
    int cpus = cpus_count(&topology->allowed);
    bool has_quota = topology->quota_cpus > 0 && topology->quota_cpus < cpus;
    int by_default = has_quota ? layout_default_limit(topology->quota_cpus) : layout_default_shards(planner);
    by_default = MAX(1, MIN(by_default, LAYOUT_DEFAULT_SHARDS_MAX));
    int affordable = layout_affordable_shards(request->memory_bytes, by_default);
    bool is_default = request->data_shards == LAYOUT_DEFAULT_SHARDS;

    layout->data_shards = is_default ? affordable : request->data_shards;
    if (!request->may_pin)
        layout->why_unpinned = "ringmain.pin.threads is false";
    else if (has_quota)
        layout->why_unpinned = "the cgroup has a CPU quota";
    else if (is_default && affordable < by_default)
        layout->why_unpinned = "the memory limits the number of shards";
    else if (layout->data_shards >= cpus)
        layout->why_unpinned = "there are more shards than CPUs";
}

void layout_plan(const struct topology *topology, const struct layout_request *request, struct layout *layout)
{
    ASSERT(cpus_count(&topology->allowed) > 0 && request->data_shards <= LAYOUT_SHARDS_MAX);
    struct layout_planner planner = layout_begin(topology, request->drive_nodes);
    if (request->may_pin && layout_wants_control_core(topology, request->control))
        layout_reserve_control_core(&planner);
    memset(layout, 0, sizeof *layout);
    layout_count_shards(&planner, request, layout);
    if (layout->why_unpinned != NULL) {
        memset(layout->cpu_of, -1, sizeof layout->cpu_of);
        layout->groups[layout->group_count++] =
            (struct layout_group){.node = NUMA_NODE_NONE, .shard_count = layout->data_shards};
    } else {
        int needed =
            request->control == LAYOUT_CONTROL_DEDICATED ? MAX(1, layout->data_shards) : layout->data_shards + 1;
        layout->lacks_control_core = cpus_count(&planner.usable) < needed;
        if (layout->lacks_control_core)
            planner = layout_begin(topology, request->drive_nodes);
        layout_pin(&planner, layout);
    }
    layout_count_job_threads(layout, request->job_threads);
}

enum layout_control layout_control_named(const char *value)
{
    if (strcmp(value, "dedicated") == 0)
        return LAYOUT_CONTROL_DEDICATED;
    return strcmp(value, "shared") == 0 ? LAYOUT_CONTROL_SHARED : LAYOUT_CONTROL_AUTO;
}

struct cpus layout_cpu_of(const struct layout *layout, int shard)
{
    struct cpus cpus = {0};
    if (layout->cpu_of[shard] >= 0)
        cpus_add(&cpus, layout->cpu_of[shard]);
    return cpus;
}

struct cpus layout_shard_cpus(const struct layout *layout)
{
    struct cpus cpus = {0};
    for (int i = 0; i < layout->group_count; i++)
        cpus_unite(&cpus, &layout->groups[i].shard_cpus);
    return cpus;
}

struct cpus layout_helper_cpus(const struct layout *layout)
{
    struct cpus cpus = {0};
    for (int i = 0; i < layout->group_count; i++)
        cpus_unite(&cpus, &layout->groups[i].helper_cpus);
    return cpus;
}
