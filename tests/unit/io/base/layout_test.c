/* CPU sets, and the placement of shards on described topologies. layout_properties_test.c has generated ones. */
#include "io/base/layout.h"
#include "tests/support/test.h"

static struct topology topology;
static struct layout layout;

/* Numbered as Linux does on x86: the first threads of all cores, and then their siblings. */
static void describe(int nodes, int cores_per_node, int threads)
{
    int cores = nodes * cores_per_node;
    topology = (struct topology){.node_count = nodes};
    for (int cpu = 0; cpu < cores * threads; cpu++) {
        cpus_add(&topology.online, cpu);
        topology.node_of[cpu] = (uint8_t)(cpu % cores / cores_per_node);
        topology.core_of[cpu] = (uint16_t)(cpu % cores);
        topology.thread_of[cpu] = (uint16_t)(cpu / cores);
    }
    topology.allowed = topology.online;
}

static void plan(int shards, uint64_t drive_nodes)
{
    layout_plan(&topology, &(struct layout_request){.data_shards = shards, .may_pin = true, .drive_nodes = drive_nodes},
                &layout);
}

static void expect_group(int index, int node, const char *shard_cpus, const char *helper_cpus)
{
    char text[CPUS_TEXT_SIZE];
    assert_true(index < layout.group_count);
    assert_int_equal(layout.groups[index].node, node);
    assert_string_equal(cpus_format_list(&layout.groups[index].shard_cpus, text), shard_cpus);
    assert_string_equal(cpus_format_list(&layout.groups[index].helper_cpus, text), helper_cpus);
}

static void lists_and_masks_are_read_and_written_as_the_kernel_does(void **state)
{
    char text[CPUS_TEXT_SIZE];
    struct cpus cpus, again;
    assert_true(cpus_parse_list("0-3,8,32,33", &cpus));
    assert_string_equal(cpus_format_list(&cpus, text), "0-3,8,32-33");
    assert_string_equal(cpus_format_mask(&cpus, text), "3,0000010f");
    assert_true(cpus_parse_mask("00000000,00000003,0000010F", &again));
    assert_memory_equal(&cpus, &again, sizeof cpus);
    assert_true(cpus_parse_list("", &cpus));
    assert_string_equal(cpus_format_mask(&cpus, text), "0");
    const char *const bad_lists[] = {"3-1", "-1", "1-", "1024", "0-99999999999999999999", "1 2", "a", ",1", NULL};
    for (size_t i = 0; i < COUNT_OF(bad_lists); i++)
        assert_false(cpus_parse_list(bad_lists[i], &cpus));
    const char *const bad_masks[] = {"", "0x1", "123456789", "1,,1", "g", NULL};
    for (size_t i = 0; i < COUNT_OF(bad_masks); i++)
        assert_false(cpus_parse_mask(bad_masks[i], &cpus));
}

static void a_small_machine_has_one_helper_cpu(void **state)
{
    describe(1, 2, 1);
    plan(LAYOUT_DEFAULT_SHARDS, 0);
    expect_group(0, NUMA_NODE_NONE, "0", "1");
    describe(1, 7, 1);
    plan(LAYOUT_DEFAULT_SHARDS, 0);
    expect_group(0, NUMA_NODE_NONE, "0-5", "6");
    assert_int_equal(layout.cpu_of[6], 6);
    assert_int_equal(layout.groups[0].job_threads, 2);
}

static void expect_control(int cpu, const char *core)
{
    char text[CPUS_TEXT_SIZE];
    assert_int_equal(layout.cpu_of[layout.data_shards], cpu);
    assert_string_equal(cpus_format_list(&layout.control_core, text), core);
}

static void the_control_shard_gets_the_eighth_core(void **state)
{
    describe(1, 8, 1);
    plan(LAYOUT_DEFAULT_SHARDS, 0);
    expect_group(0, NUMA_NODE_NONE, "0-5", "6");
    expect_control(7, "7");
    plan(7, 0);
    expect_group(0, NUMA_NODE_NONE, "0-6", "7");
    expect_control(7, "");
    describe(1, 8, 2);
    plan(4, 0);
    expect_group(0, NUMA_NODE_NONE, "0-3", "4-6,12-14");
    expect_control(7, "7,15");
}

static void the_setting_overrides_the_number_of_cores(void **state)
{
    struct layout_request request = {.data_shards = LAYOUT_DEFAULT_SHARDS, .may_pin = true};
    describe(1, 8, 1);
    request.control = layout_control_named("shared");
    layout_plan(&topology, &request, &layout);
    expect_group(0, NUMA_NODE_NONE, "0-6", "7");
    expect_control(7, "");
    describe(1, 4, 1);
    request.control = layout_control_named("dedicated");
    layout_plan(&topology, &request, &layout);
    expect_group(0, NUMA_NODE_NONE, "0-1", "2");
    expect_control(3, "3");
    describe(1, 2, 1);
    layout_plan(&topology, &request, &layout);
    expect_group(0, NUMA_NODE_NONE, "0", "0");
    expect_control(1, "1");
}

static void each_socket_has_its_own_helper_cpus(void **state)
{
    describe(2, 16, 2);
    plan(50, 0);
    expect_group(0, 0, "0-14,32-40", "41-46");
    expect_group(1, 1, "16-31,48-57", "58-63");
    assert_int_equal(layout.groups[1].first_shard, 24);
    assert_int_equal(layout.groups[1].job_threads, 7);
}

static void few_shards_get_whole_cores_on_the_node_of_the_drives(void **state)
{
    describe(2, 16, 2);
    plan(4, 1 << 1);
    assert_int_equal(layout.group_count, 1);
    expect_group(0, 1, "16-19", "20-30,52-62");
    plan(4, 1 << 0 | 1 << 1);
    expect_group(0, 0, "0-1", "2-14,34-46");
    expect_group(1, 1, "16-17", "18-31,50-63");
    plan(14, 1 << 1);
    expect_group(0, 0, "0-1", "2-15,34-47");
    expect_group(1, 1, "16-27", "28-30,60-62");
}

static void isolated_cpus_are_for_the_shards(void **state)
{
    describe(1, 16, 2);
    assert_true(cpus_parse_list("2-15,18-31", &topology.isolated));
    plan(LAYOUT_DEFAULT_SHARDS, 0);
    expect_group(0, NUMA_NODE_NONE, "2-14,18-30", "0-1,16-17");
    expect_control(15, "15,31");
    describe(1, 16, 1);
    assert_true(cpus_parse_list("14-15", &topology.isolated));
    plan(3, 0);
    expect_group(0, NUMA_NODE_NONE, "0,14-15", "1-12");
    expect_control(13, "13");
}

static void only_the_cpus_of_the_affinity_mask_are_used(void **state)
{
    describe(2, 8, 1);
    assert_true(cpus_parse_list("8-11", &topology.allowed));
    plan(LAYOUT_DEFAULT_SHARDS, 1 << 0);
    assert_int_equal(layout.group_count, 1);
    expect_group(0, 1, "8-10", "11");
}

static void a_cpu_quota_limits_the_shards_and_pins_nothing(void **state)
{
    describe(2, 32, 2);
    topology.quota_cpus = 4;
    plan(LAYOUT_DEFAULT_SHARDS, 0);
    assert_int_equal(layout.data_shards, 3);
    assert_non_null(strstr(layout.why_unpinned, "quota"));
    expect_group(0, NUMA_NODE_NONE, "", "");
    topology.quota_cpus = 1;
    plan(LAYOUT_DEFAULT_SHARDS, 0);
    assert_int_equal(layout.data_shards, 1);
}

static void a_large_machine_gets_32_shards_by_default(void **state)
{
    describe(2, 16, 2);
    plan(LAYOUT_DEFAULT_SHARDS, 1 << 0 | 1 << 1);
    assert_int_equal(layout.data_shards, 32);
    expect_group(0, 0, "0-14,32", "33-46");
    expect_group(1, 1, "16-31", "48-63");
    describe(8, 48, 2);
    plan(LAYOUT_DEFAULT_SHARDS, 0xff);
    assert_int_equal(layout.data_shards, 32);
    assert_int_equal(layout.group_count, 8);
    plan(LAYOUT_SHARDS_MAX, 0xff);
    assert_int_equal(layout.data_shards, LAYOUT_SHARDS_MAX);
}

static void each_default_shard_has_32_mib(void **state)
{
    static const struct {
        int64_t memory_mib;
        int wanted, shards;
        bool is_pinned;
    } cases[] = {{16, LAYOUT_DEFAULT_SHARDS, 1, false},    {64, LAYOUT_DEFAULT_SHARDS, 2, false},
                 {1023, LAYOUT_DEFAULT_SHARDS, 31, false}, {1024, LAYOUT_DEFAULT_SHARDS, 32, true},
                 {65536, LAYOUT_DEFAULT_SHARDS, 32, true}, {64, 8, 8, true}};
    describe(1, 64, 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct layout_request request = {
            .data_shards = cases[i].wanted, .may_pin = true, .memory_bytes = cases[i].memory_mib << 20};
        layout_plan(&topology, &request, &layout);
        assert_int_equal(layout.data_shards, cases[i].shards);
        assert_int_equal(layout.why_unpinned == NULL, cases[i].is_pinned);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_and_masks_are_read_and_written_as_the_kernel_does),
        cmocka_unit_test(a_small_machine_has_one_helper_cpu),
        cmocka_unit_test(the_control_shard_gets_the_eighth_core),
        cmocka_unit_test(the_setting_overrides_the_number_of_cores),
        cmocka_unit_test(each_socket_has_its_own_helper_cpus),
        cmocka_unit_test(isolated_cpus_are_for_the_shards),
        cmocka_unit_test(few_shards_get_whole_cores_on_the_node_of_the_drives),
        cmocka_unit_test(only_the_cpus_of_the_affinity_mask_are_used),
        cmocka_unit_test(a_cpu_quota_limits_the_shards_and_pins_nothing),
        cmocka_unit_test(a_large_machine_gets_32_shards_by_default),
        cmocka_unit_test(each_default_shard_has_32_mib),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
