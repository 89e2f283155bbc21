/* The rules of io/base/layout.h and cpu_roles.h, on generated machines of 1 to 512 CPUs. */
#include "io/base/cpu_roles.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

enum { MACHINE_CPUS_MAX = 512, MACHINES = 800 };

static struct prng prng;
static struct topology topology;
static struct layout_request request;
static struct layout layout;
static struct cpus shards, shard_cores, usable, isolated; /* of the layout; the last two are among the allowed CPUs */
static int seed;

#define EXPECT(condition)                                                                                              \
    do {                                                                                                               \
        if (!(condition))                                                                                              \
            fail_msg("machine %d: %s", seed, #condition);                                                              \
    } while (0)

static int below(int limit)
{
    return (int)prng_below(&prng, (uint64_t)limit);
}

static bool overlap(const struct cpus *a, const struct cpus *b)
{
    struct cpus common = cpus_common(a, b);
    return cpus_count(&common) > 0;
}

static int count_cores(const struct cpus *cpus)
{
    struct cpus cores = topology_cores(&topology, cpus);
    return cpus_count(&cores);
}

/* ---- machines ---------------------------------------------------------------------------------------------------- */

/* Siblings are numbered far apart or side by side, and nodes in blocks or alternately, as different firmware does. */
static void generate_hardware(void)
{
    int threads = (int[]){1, 2, 2, 4}[below(4)], nodes = (int[]){1, 1, 2, 2, 3, 4, 8}[below(7)];
    int most = MACHINE_CPUS_MAX / threads / nodes, per_node = below(8) == 0 ? most : 1 + below(1 + below(most));
    int cores = nodes * per_node;
    bool has_adjacent_siblings = below(2) == 0, has_alternating_nodes = below(4) == 0, has_gaps = below(6) == 0;
    topology = (struct topology){.node_count = nodes};
    for (int core = 0; core < cores; core++) {
        int online = has_gaps ? 1 + below(threads) : threads, first = has_adjacent_siblings ? core * threads : core;
        for (int thread = 0; thread < online; thread++) {
            int cpu = first + thread * (has_adjacent_siblings ? 1 : cores);
            cpus_add(&topology.online, cpu);
            topology.node_of[cpu] = (uint8_t)(has_alternating_nodes ? core % nodes : core / per_node);
            topology.core_of[cpu] = (uint16_t)first;
            topology.thread_of[cpu] = (uint16_t)thread;
        }
    }
}

static struct cpus generate_subset(void)
{
    struct cpus cpus = {0};
    int percent = 5 + below(95), kind = below(3);
    for (int cpu = 0; cpu < MACHINE_CPUS_MAX; cpu++)
        if (cpus_contain(&topology.online, cpu) && (kind > 0 || topology.thread_of[cpu] == 0) && below(100) < percent)
            cpus_add(&cpus, cpu);
    if (kind == 0)
        return topology_with_siblings(&topology, &cpus);
    return kind == 1 ? cpus : topology_node_cpus(&topology, &topology.online, below(topology.node_count));
}

static void generate(void)
{
    prng_seed(&prng, (uint64_t)seed);
    generate_hardware();
    struct cpus mask = below(2) == 0 ? topology.online : generate_subset();
    topology.allowed = cpus_prefer(&topology.online, &mask);
    topology.isolated = below(3) == 0 ? generate_subset() : (struct cpus){0};
    int cpus = cpus_count(&topology.allowed), kind = below(3);
    request = (struct layout_request){.data_shards = LAYOUT_DEFAULT_SHARDS,
                                      .may_pin = true,
                                      .control = (enum layout_control)(below(2) == 0 ? 0 : below(3)),
                                      .drive_nodes = prng_below(&prng, 1u << topology.node_count)};
    int wanted = kind == 1 ? 1 + below(cpus + 1) : cpus - below(6);
    if (kind > 0)
        request.data_shards = MAX(1, MIN(wanted, LAYOUT_SHARDS_MAX));
    layout_plan(&topology, &request, &layout);
    shards = layout_shard_cpus(&layout);
    shard_cores = topology_with_siblings(&topology, &shards);
    usable = cpus_without(&topology.allowed, &layout.control_core);
    isolated = cpus_include(&topology.isolated, &topology.allowed) ? (struct cpus){0}
                                                                   : cpus_common(&topology.isolated, &usable);
}

/* `rule` returns whether the machine was one that it says something about. */
static void on_pinned_machines(bool (*rule)(void))
{
    int count = 0, smallest = CPUS_MAX, largest = 0;
    for (seed = 1; seed <= MACHINES; seed++) {
        generate();
        smallest = MIN(smallest, cpus_count(&topology.online));
        largest = MAX(largest, cpus_count(&topology.online));
        EXPECT((layout.why_unpinned != NULL) == (layout.data_shards >= cpus_count(&topology.allowed)));
        count += layout.why_unpinned == NULL && rule();
    }
    assert_true(smallest == 1 && largest == MACHINE_CPUS_MAX && count >= MACHINES / 20);
}

/* ---- rules ------------------------------------------------------------------------------------------------------- */

static bool shards_are_apart(void)
{
    int next = 0, control = layout.cpu_of[layout.data_shards];
    struct cpus helpers = layout_helper_cpus(&layout);
    for (int i = 0; i < layout.group_count; i++) {
        const struct layout_group *group = &layout.groups[i];
        EXPECT(group->first_shard == next && group->job_threads >= 1 && cpus_count(&group->helper_cpus) >= 1);
        for (; next < group->first_shard + group->shard_count; next++) {
            EXPECT(layout.group_of[next] == i && cpus_contain(&group->shard_cpus, layout.cpu_of[next]));
            EXPECT(group->node == NUMA_NODE_NONE || topology.node_of[layout.cpu_of[next]] == group->node);
        }
    }
    EXPECT(next == layout.data_shards && cpus_count(&shards) == next && !cpus_contain(&shards, control));
    EXPECT(request.data_shards == LAYOUT_DEFAULT_SHARDS ? next >= 1 && next <= 32 : next == request.data_shards);
    EXPECT(cpus_include(&usable, &shards) && cpus_include(&usable, &helpers));
    EXPECT(cpus_contain(&topology.allowed, control));
    EXPECT(!overlap(&shards, &helpers) ||
           (request.control == LAYOUT_CONTROL_DEDICATED && cpus_equal(&shards, &usable)));
    return true;
}

static void each_shard_has_an_allowed_cpu_of_its_own(void **state)
{
    on_pinned_machines(shards_are_apart);
}

static bool control_core_is_dedicated(void)
{
    struct cpus control = layout_cpu_of(&layout, layout.data_shards), helpers = layout_helper_cpus(&layout);
    struct cpus core = topology_with_siblings(&topology, &control);
    bool is_wanted = request.control == LAYOUT_CONTROL_DEDICATED ||
                     (request.control == LAYOUT_CONTROL_AUTO && count_cores(&topology.allowed) >= 8);
    if (cpus_count(&layout.control_core) == 0) {
        EXPECT(cpus_include(&helpers, &control) && layout.lacks_control_core == is_wanted);
        EXPECT(!is_wanted || layout.data_shards + 4 >= cpus_count(&topology.allowed)); /* a core has up to four CPUs */
        EXPECT(!is_wanted || request.data_shards != LAYOUT_DEFAULT_SHARDS || count_cores(&topology.allowed) == 1);
        return false;
    }
    EXPECT(is_wanted && cpus_equal(&core, &layout.control_core));
    EXPECT(!overlap(&core, &shards) && !overlap(&core, &helpers));
    return true;
}

static void from_eight_cores_up_the_control_shard_has_one_to_itself(void **state)
{
    on_pinned_machines(control_core_is_dedicated);
}

/* A node keeps one CPU for its helper threads, which without SMT is a core. */
static bool no_core_is_free_beside_shared_ones(void)
{
    if (cpus_count(&isolated) > 0 || count_cores(&shards) == layout.data_shards)
        return false;
    struct cpus left = cpus_without(&usable, &shards), free = cpus_without(&usable, &shard_cores);
    for (int node = 0; node < topology.node_count; node++) {
        struct cpus left_here = topology_node_cpus(&topology, &left, node);
        EXPECT(cpus_count(&left_here) == 1 || !overlap(&left_here, &free));
    }
    return true;
}

static void shards_take_all_cores_before_siblings(void **state)
{
    on_pinned_machines(no_core_is_free_beside_shared_ones);
}

static bool has_drive(int node)
{
    return request.drive_nodes == 0 || (request.drive_nodes >> node & 1) != 0;
}

/* It has more free cores than the fifth that its helper threads get. */
static bool node_has_spare_core(int node)
{
    struct cpus all = topology_node_cpus(&topology, &usable, node), free = cpus_without(&all, &shard_cores);
    return count_cores(&free) > MAX(1, count_cores(&all) / 5);
}

static int count_shards_on(int node)
{
    struct cpus here = topology_node_cpus(&topology, &shards, node);
    return cpus_count(&here);
}

static bool nodes_of_drives_are_filled_evenly_and_first(void)
{
    bool has_compared = false;
    for (int node = 0; node < topology.node_count && cpus_count(&isolated) == 0; node++) {
        for (int other = 0; other < topology.node_count && has_drive(node) && node_has_spare_core(node); other++) {
            EXPECT(count_shards_on(other) <= (has_drive(other) ? count_shards_on(node) + 1 : 0));
            has_compared |= other != node;
        }
    }
    return has_compared;
}

static void shards_spread_over_the_nodes_of_their_drives(void **state)
{
    on_pinned_machines(nodes_of_drives_are_filled_evenly_and_first);
}

static bool isolated_cpus_go_to_shards(void)
{
    struct cpus helpers = layout_helper_cpus(&layout), others = cpus_without(&usable, &isolated);
    EXPECT(cpus_include(&isolated, &shards) || cpus_include(&shards, &isolated));
    EXPECT(!overlap(&helpers, &isolated) || cpus_include(&shards, &others));
    if (request.data_shards == LAYOUT_DEFAULT_SHARDS && 2 * cpus_count(&isolated) >= cpus_count(&topology.allowed))
        EXPECT(cpus_include(&isolated, &shards));
    return cpus_count(&isolated) > 0;
}

static void shards_take_isolated_cpus_and_helpers_the_others(void **state)
{
    on_pinned_machines(isolated_cpus_go_to_shards);
}

static bool helpers_use_free_cores_of_their_node(void)
{
    struct cpus open = cpus_without(&usable, &isolated), left = cpus_without(&open, &shards);
    bool has_free_core = false;
    for (const struct layout_group *group = layout.groups; group < layout.groups + layout.group_count; group++) {
        struct cpus near = topology_node_cpus(&topology, &left, MAX(0, group->node));
        struct cpus free = cpus_without(&near, &shard_cores);
        EXPECT(cpus_count(&near) == 0 || cpus_equal(&group->helper_cpus, cpus_count(&free) > 0 ? &free : &near));
        has_free_core |= cpus_count(&free) > 0;
    }
    return has_free_core;
}

static void helpers_avoid_the_cores_of_shards_while_others_are_free(void **state)
{
    on_pinned_machines(helpers_use_free_cores_of_their_node);
}

static bool interrupts_use_free_cores(void)
{
    struct cpu_roles roles = {0};
    cpu_roles_add(&roles, &layout);
    struct cpus taken = topology_with_siblings(&topology, &roles.control);
    cpus_unite(&taken, &shard_cores);
    cpus_unite(&taken, &topology.isolated);
    struct cpus free = cpus_without(&topology.online, &taken);
    for (int node = NUMA_NODE_NONE; node < topology.node_count; node++) {
        struct cpus cpus = cpu_roles_for_interrupts(&roles, &topology, node);
        struct cpus near = topology_node_cpus(&topology, &free, node);
        EXPECT(cpus_count(&cpus) > 0 && cpus_include(&topology.online, &cpus));
        EXPECT(!overlap(&cpus, &layout.control_core));
        EXPECT(cpus_count(&free) == 0 || cpus_equal(&cpus, cpus_count(&near) > 0 ? &near : &free));
    }
    return cpus_count(&free) > 0;
}

static void interrupts_avoid_the_cores_of_shards_while_others_are_free(void **state)
{
    on_pinned_machines(interrupts_use_free_cores);
}

static bool roles_match_the_layout(void)
{
    int counts[CPU_ROLE_SHARD + 1] = {0};
    CPUS_EACH (cpu, &topology.online)
        counts[cpu_role_in(&layout, &topology.allowed, cpu)]++;
    bool is_dedicated = cpus_count(&layout.control_core) > 0;
    EXPECT(counts[CPU_ROLE_SHARD] == layout.data_shards && counts[CPU_ROLE_UNPINNED] == 0);
    EXPECT(counts[CPU_ROLE_CONTROL] == is_dedicated && counts[CPU_ROLE_CONTROL_AND_HELPER] == !is_dedicated);
    EXPECT(counts[CPU_ROLE_NONE] == cpus_count(&topology.online) - cpus_count(&topology.allowed));
    return true;
}

static void every_cpu_has_one_role(void **state)
{
    on_pinned_machines(roles_match_the_layout);
}

static bool control_setting_is_ignored(void)
{
    struct layout_request unpinned = request;
    struct layout other;
    unpinned.may_pin = false;
    layout_plan(&topology, &unpinned, &layout);
    unpinned.control = LAYOUT_CONTROL_SHARED;
    layout_plan(&topology, &unpinned, &other);
    EXPECT(layout.data_shards == other.data_shards && cpus_count(&layout.control_core) == 0);
    return true;
}

static void no_core_is_reserved_if_threads_may_not_be_pinned(void **state)
{
    on_pinned_machines(control_setting_is_ignored);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_shard_has_an_allowed_cpu_of_its_own),
        cmocka_unit_test(from_eight_cores_up_the_control_shard_has_one_to_itself),
        cmocka_unit_test(shards_take_all_cores_before_siblings),
        cmocka_unit_test(shards_spread_over_the_nodes_of_their_drives),
        cmocka_unit_test(shards_take_isolated_cpus_and_helpers_the_others),
        cmocka_unit_test(helpers_avoid_the_cores_of_shards_while_others_are_free),
        cmocka_unit_test(interrupts_avoid_the_cores_of_shards_while_others_are_free),
        cmocka_unit_test(every_cpu_has_one_role),
        cmocka_unit_test(no_core_is_reserved_if_threads_may_not_be_pinned),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
