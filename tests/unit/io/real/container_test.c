/* Limits of control groups, as files of made-up machines and containers say them. */
#include "io/real/host/container.h"
#include "tests/support/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static char root[64];

static void put(const char *name, const char *text)
{
    char path[256];
    snprintf(path, sizeof(path), "%s/%s", root, name);
    for (char *at = path + strlen(root) + 1; (at = strchr(at, '/')) != NULL; *at++ = '/') {
        *at = '\0';
        mkdir(path, 0755);
    }
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static struct container_limits limits(void)
{
    char groups[256], tree[256];
    snprintf(groups, sizeof(groups), "%s/groups", root);
    snprintf(tree, sizeof(tree), "%s/tree", root);
    return container_limits_in(groups, tree);
}

static int begin(void **state)
{
    snprintf(root, sizeof(root), "/tmp/container_test.%d", (int)getpid());
    return mkdir(root, 0700);
}

static int end(void **state)
{
    char command[128];
    snprintf(command, sizeof(command), "rm -rf %s", root);
    return system(command);
}

static void without_limits_there_are_none(void **state)
{
    assert_int_equal(limits().memory_bytes, INT64_MAX);
    put("groups", "0::/user.slice\n");
    put("tree/user.slice/memory.max", "max\n");
    put("tree/user.slice/memory.high", "max\n");
    put("tree/user.slice/cpu.max", "max 100000\n");
    assert_int_equal(limits().memory_bytes, INT64_MAX);
    assert_int_equal(limits().cpu_percent, INT64_MAX);
}

static void the_least_limit_of_a_group_and_those_around_it_counts(void **state)
{
    put("groups", "0::/system.slice/ringmain.service\n");
    put("tree/system.slice/ringmain.service/memory.max", "400000000\n");
    put("tree/system.slice/ringmain.service/cpu.max", "max 100000\n");
    put("tree/system.slice/memory.max", "300000000\n");
    put("tree/system.slice/cpu.max", "250000 100000\n");
    assert_int_equal(limits().memory_bytes, 300000000);
    assert_int_equal(limits().cpu_percent, 250);
    put("tree/system.slice/ringmain.service/memory.high", "200000000\n"); /* beyond it the kernel slows a group down */
    assert_int_equal(limits().memory_bytes, 200000000);
}

static void a_container_that_sees_its_group_as_the_root_has_its_limits(void **state)
{
    put("groups", "0::/\n");
    put("tree/memory.max", "209715200\n");
    put("tree/cpu.max", "50000 100000\n");
    assert_int_equal(limits().memory_bytes, 209715200);
    assert_int_equal(limits().cpu_percent, 50);
}

static void version_1_is_read_too_and_a_name_that_leads_nowhere_means_the_root(void **state)
{
    put("groups", "9:name=systemd:/docker/0123\n5:memory:/docker/0123\n4:cpu,cpuacct:/docker/0123\n0::/\n");
    put("tree/memory/memory.limit_in_bytes", "209715200\n");
    put("tree/cpu,cpuacct/cpu.cfs_quota_us", "200000\n");
    put("tree/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    assert_int_equal(limits().memory_bytes, 209715200);
    assert_int_equal(limits().cpu_percent, 200);
    put("tree/memory/memory.limit_in_bytes", "9223372036854771712\n");
    put("tree/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
    assert_true(limits().memory_bytes > (int64_t)1 << 60);
    assert_int_equal(limits().cpu_percent, INT64_MAX);
}

static void this_machine_has_memory(void **state)
{
    assert_true(container_memory() > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_limits_there_are_none, begin, end),
        cmocka_unit_test_setup_teardown(the_least_limit_of_a_group_and_those_around_it_counts, begin, end),
        cmocka_unit_test_setup_teardown(a_container_that_sees_its_group_as_the_root_has_its_limits, begin, end),
        cmocka_unit_test_setup_teardown(version_1_is_read_too_and_a_name_that_leads_nowhere_means_the_root, begin, end),
        cmocka_unit_test(this_machine_has_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
