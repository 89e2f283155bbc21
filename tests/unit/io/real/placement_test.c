/* Real threads on a described machine with two NUMA nodes, each of which has one of this machine's CPUs. Only node 0
 * has to exist, so the test also shows that a refused memory policy does no harm. */
#include "io/real/host/affinity.h"
#include "io/real/machine.h"
#include "tests/unit/io/real/described.h"

#include <linux/mempolicy.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

struct place {
    int cpu; /* the only one that the thread may use; otherwise -1 */
    int policy;
};

struct visit {
    struct io_msg msg;
    struct io_job job;
    struct io *io;
    struct place shard, worker;
    int memory_policy;
};

static int policy_of(void *address)
{
    int mode;
    return syscall(SYS_get_mempolicy, &mode, NULL, 0, address, address == NULL ? 0 : MPOL_F_ADDR) == 0 ? mode : -1;
}

static struct place place_of_this_thread(void)
{
    cpu_set_t mask;
    bool is_pinned = sched_getaffinity(0, sizeof mask, &mask) == 0 && CPU_COUNT(&mask) == 1;
    return (struct place){.cpu = is_pinned ? sched_getcpu() : -1, .policy = policy_of(NULL)};
}

static void visit_worker(struct io_job *job, struct fs *fs)
{
    CONTAINER_OF(job, struct visit, job)->worker = place_of_this_thread();
}

static void visit_done(struct io_job *job)
{
    io_stop(CONTAINER_OF(job, struct visit, job)->io);
}

static void visit_shard(struct io_msg *msg, struct io *io)
{
    struct visit *visit = CONTAINER_OF(msg, struct visit, msg);
    void *block = mem_alloc(io_mem(io), 8 << 20);
    visit->memory_policy = policy_of(block);
    mem_free(io_mem(io), block, 8 << 20);
    visit->io = io;
    visit->shard = place_of_this_thread();
    visit->job = (struct io_job){.work = visit_worker, .done = visit_done};
    io_job_start(io, &visit->job);
}

static void describe_two_nodes(int cpus[2])
{
    cpu_set_t mask;
    char text[16];
    assert_int_equal(sched_getaffinity(0, sizeof mask, &mask), 0);
    if (CPU_COUNT(&mask) < 2)
        skip();
    for (int cpu = 0, found = 0; found < 2; cpu++) {
        if (!CPU_ISSET((size_t)cpu, &mask))
            continue;
        snprintf(text, sizeof text, "%d", cpu);
        described_put(found == 0 ? "/sys/devices/system/node/node0/cpulist" : "/sys/devices/system/node/node1/cpulist",
                      text);
        cpus[found++] = cpu;
    }
    described_put("/proc/mounts", "/dev/nvme0n1p1 /a xfs rw 0 0\n/dev/nvme1n1 /b xfs rw 0 0");
    described_put("/sys/block/nvme0n1/device/numa_node", "0");
    described_put("/sys/block/nvme1n1/device/numa_node", "1");
}

static void run_with_drive(const char *directory, int node, struct visit visits[2])
{
    const struct machine_options options = {.data_shards = LAYOUT_DEFAULT_SHARDS,
                                            .pin = true,
                                            .directories = &directory,
                                            .directory_count = 1,
                                            .root = described_root,
                                            .memory_limit = 64 << 20};
    struct machine *machine;
    char why[WHY_SIZE];
    int policy_before = policy_of(NULL);
    if (machine_open(&options, &machine, why) != ERR_OK)
        fail_msg("%s", why);
    assert_int_equal(policy_of(NULL), policy_before);
    assert_int_equal(machine_shards(machine), 2);
    assert_int_equal(machine_directory_node(machine, 0), node);
    for (int i = 0; i < 2; i++) {
        visits[i] = (struct visit){.msg.run = visit_shard};
        io_post(machine_io(machine, i), i, &visits[i].msg);
    }
    assert_int_equal(machine_run(machine), ERR_OK);
    machine_close(machine);
}

static void the_data_shard_and_its_memory_are_on_the_node_of_the_drive(void **state)
{
    struct visit visits[2];
    int cpus[2];
    describe_two_nodes(cpus);
    for (int node = 1; node >= 0; node--) {
        run_with_drive(node == 0 ? "/a/data" : "/b", node, visits);
        assert_int_equal(visits[0].shard.cpu, cpus[node]);
        assert_int_equal(visits[0].worker.cpu, cpus[1 - node]);
        assert_int_equal(visits[1].shard.cpu, cpus[1 - node]);
        assert_int_equal(visits[1].worker.cpu, cpus[1 - node]);
    }
    const char *why_not = affinity_why_no_memory_policy();
    int expected = why_not == NULL ? MPOL_PREFERRED : policy_of(NULL);
    if (why_not != NULL)
        print_message("The memory policy must stay as it is here, because %s.\n", why_not);
    assert_int_equal(visits[0].shard.policy, expected);
    assert_int_equal(visits[0].worker.policy, expected);
#ifndef RINGMAIN_SANITIZER /* which has no jemalloc */
    assert_true(why_not != NULL || visits[0].memory_policy == MPOL_PREFERRED);
#endif
}

/* No broker that runs beside the test has these CPUs. Instances of ringmain@ have disjoint sets like these. */
static void only_claims_with_a_common_cpu_conflict(void **state)
{
    struct cpu_claim first = {0}, second = {0}, third = {0};
    struct cpus even, odd, overlapping;
    assert_true(cpus_parse_list("1020,1022", &even) && cpus_parse_list("1021,1023", &odd));
    assert_true(cpus_parse_list("1019,1022", &overlapping));
    assert_int_not_equal(cpu_claim_take(&first, &even), CPU_SHARING_FOUND);
    assert_int_not_equal(cpu_claim_take(&second, &odd), CPU_SHARING_FOUND);
    assert_int_equal(cpu_claim_take(&third, &overlapping), CPU_SHARING_FOUND);
    cpu_claim_release(&third);
    cpu_claim_release(&first);
    assert_int_not_equal(cpu_claim_take(&third, &overlapping), CPU_SHARING_FOUND);
    cpu_claim_release(&third);
    cpu_claim_release(&second);
}

/* Eight cores, whose CPUs no broker that runs beside the test has. */
static struct machine *open_on(const char *cpus)
{
    const struct machine_options options = {
        .data_shards = LAYOUT_DEFAULT_SHARDS, .pin = true, .yields_cpus = true, .root = described_root};
    struct machine *machine;
    char why[WHY_SIZE], path[128], text[64];
    described_put("/sys/devices/system/cpu/online", "1000-1015");
    described_put("/sys/devices/system/cpu/smt/active", "1");
    for (int cpu = 1000; cpu < 1008; cpu++) {
        snprintf(path, sizeof path, "/sys/devices/system/cpu/cpu%d/topology/thread_siblings_list", cpu);
        snprintf(text, sizeof text, "%d,%d", cpu, cpu + 8);
        described_put(path, text);
    }
    snprintf(text, sizeof text, "Cpus_allowed_list:\t%s", cpus);
    described_put("/proc/self/status", text);
    if (machine_open(&options, &machine, why) != ERR_OK)
        fail_msg("%s", why);
    return machine;
}

static void only_a_broker_with_a_common_cpu_stays_unpinned(void **state)
{
    struct machine *first = open_on("1000-1007"), *siblings = open_on("1008-1015"), *same = open_on("1000-1007");
    assert_null(machine_layout(siblings)->why_unpinned);
    assert_non_null(machine_layout(same)->why_unpinned);
    assert_int_equal(machine_shards(same), machine_shards(first));
    machine_close(same);
    machine_close(siblings);
    machine_close(first);
}

enum { DELETIONS = 3 };

static struct {
    struct io *io;
    struct io_msg start;
    struct io_job jobs[DELETIONS];
    atomic_int begun_count, met_count;
    int done_count;
} deletions;

static void deletion_work(struct io_job *job, struct fs *fs)
{
    atomic_fetch_add(&deletions.begun_count, 1);
    for (int waited_ms = 0; atomic_load(&deletions.begun_count) < DELETIONS && waited_ms < 30000; waited_ms++)
        usleep(1000);
    atomic_fetch_add(&deletions.met_count, atomic_load(&deletions.begun_count) == DELETIONS);
}

static void deletion_done(struct io_job *job)
{
    if (++deletions.done_count == DELETIONS)
        io_stop(deletions.io);
}

static void start_deletions(struct io_msg *msg, struct io *io)
{
    for (int i = 0; i < DELETIONS; i++) {
        deletions.jobs[i] = (struct io_job){.kind = IO_JOB_DELETE, .work = deletion_work, .done = deletion_done};
        io_job_start(io, &deletions.jobs[i]);
    }
}

static void as_many_deletions_run_at_once_as_there_are_job_threads(void **state)
{
    struct machine *machine;
    char why[WHY_SIZE];
    if (machine_open(&(struct machine_options){.slow_lane_threads = DELETIONS}, &machine, why) != ERR_OK)
        fail_msg("%s", why);
    deletions.io = machine_io(machine, 0);
    deletions.start.run = start_deletions;
    io_post(deletions.io, 0, &deletions.start);
    assert_int_equal(machine_run(machine), ERR_OK);
    machine_close(machine);
    assert_int_equal(atomic_load(&deletions.met_count), DELETIONS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_data_shard_and_its_memory_are_on_the_node_of_the_drive, described_open,
                                        described_close),
        cmocka_unit_test(only_claims_with_a_common_cpu_conflict),
        cmocka_unit_test_setup_teardown(only_a_broker_with_a_common_cpu_stays_unpinned, described_open,
                                        described_close),
        cmocka_unit_test(as_many_deletions_run_at_once_as_there_are_job_threads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
