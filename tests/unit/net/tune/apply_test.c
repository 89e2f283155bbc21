/* apply and undo on a described machine whose files behave as the kernel's do: they round values, refuse some, show
 * their choices in brackets, and reset other files. The process can be made to end before or after any write. */
#include "net/tune/apply.h"
#include "net/tune/measurements.h"
#include "net/tune/value.h"
#include "tests/unit/io/real/described.h"

#include <errno.h>

#define SWAPPINESS  "/proc/sys/vm/swappiness"
#define DIRTY_RATIO "/proc/sys/vm/dirty_ratio"
#define DIRTY_BYTES "/proc/sys/vm/dirty_bytes"
#define FLOWS       "/proc/sys/net/core/rps_sock_flow_entries"
#define SCHEDULER   "/sys/block/sda/queue/scheduler"
#define REQUESTS    "/sys/block/sda/queue/nr_requests"
#define CPUMASK     "/sys/devices/virtual/workqueue/cpumask"

static const char *const original[][2] = {
    {SWAPPINESS, "60"},
    {DIRTY_RATIO, "20"},
    {DIRTY_BYTES, "0"},
    {FLOWS, "0"},
    {REQUESTS, "77"},
    {CPUMASK, "00000000,000000ff"},
    {SCHEDULER, "none [mq-deadline]"},
};

static const char everything[] =
    "vm.swappiness = 1\nvm.dirty_bytes = 1048576\nnet.core.rps_sock_flow_entries = 1000\n" //
    SCHEDULER " = none\n" REQUESTS " = 500\n" CPUMASK " = c0\n";

static struct arena arena;
static struct tune_host *host;
static struct tune_record record;
static struct tune_results results;
static char why[WHY_SIZE];

static const char *refused_path;
static int moments_left; /* until the process ends; each write has one before and one after it. Negative: never */
static jmp_buf killed;

static void pass_moment(void)
{
    if (moments_left-- == 0)
        longjmp(killed, 1);
}

static int kernel_write(struct sysfs *sysfs, const char *path, const char *value)
{
    pass_moment();
    if (refused_path != NULL && strcmp(path, refused_path) == 0)
        return EIO;
    if (strcmp(path, DIRTY_BYTES) == 0 && strcmp(value, "0") == 0)
        return EINVAL;
    if (strcmp(path, DIRTY_BYTES) == 0 || strcmp(path, DIRTY_RATIO) == 0)
        described_put(strcmp(path, DIRTY_BYTES) == 0 ? DIRTY_RATIO : DIRTY_BYTES, "0");
    if (strcmp(path, SCHEDULER) == 0) {
        described_put(REQUESTS, strcmp(value, "none") == 0 ? "1023" : "256");
        value = strcmp(value, "none") == 0 ? "[none] mq-deadline" : "none [mq-deadline]";
    }
    if (strcmp(path, CPUMASK) == 0)
        value = sysfs_format(sysfs, "00000000,%08lx", strtoul(value, NULL, 16));
    described_put(path, strcmp(path, FLOWS) == 0 && strcmp(value, "1000") == 0 ? "1024" : value);
    pass_moment();
    return 0;
}

static int begin(void **state)
{
    static const struct tune_broker broker;
    assert_int_equal(described_open(state), 0);
    for (size_t i = 0; i < COUNT_OF(original); i++)
        described_put(original[i][0], original[i][1]);
    described_put("/proc/sys/kernel/random/boot_id", "first");
    arena_init(&arena, test_mem(), 64 << 20);
    host =
        tune_host_read(&arena, &(struct tune_options){.root = described_root, .brokers = &broker, .broker_count = 1});
    host->sysfs.write = kernel_write;
    refused_path = NULL;
    moments_left = -1;
    return 0;
}

static int end(void **state)
{
    arena_fini(&arena);
    return described_close(state);
}

static void load(const char *text, struct tune_profile *profile)
{
    described_put("/test.profile", text);
    if (!tune_profile_load(&arena, arena_printf(&arena, "%s/test.profile", described_root), "server", profile, why))
        fail_msg("%s", why);
}

/* A NULL profile undoes. False: the process has ended on the way. */
static bool run(const char *text)
{
    static struct tune_profile profile;
    results = (struct tune_results){0};
    if (text != NULL)
        load(text, &profile);
    assert_true(tune_record_open(&host->sysfs, &record, why));
    if (setjmp(killed) != 0) {
        tune_record_close(&record);
        return false;
    }
    record.profile = NULL;
    if (!(text == NULL ? tune_undo(&record, 0, &results, why) : tune_apply(host, &profile, &record, &results, why)))
        fail_msg("%s", why);
    tune_record_close(&record);
    moments_left = -1;
    return true;
}

static void expect(const char *path, const char *value)
{
    assert_string_equal(sysfs_value(&host->sysfs, "%s", path), value);
}

static void undo_and_expect_original(void)
{
    assert_true(run(NULL));
    for (size_t i = 0; i < COUNT_OF(original); i++)
        expect(original[i][0], original[i][1]);
    assert_false(sysfs_exists(&host->sysfs, TUNE_RECORD_PATH));
}

static void undo_restores_rounded_values_and_what_the_kernel_has_reset(void **state)
{
    assert_true(run(everything));
    assert_int_equal(results.counts[TUNE_CHANGED], 6);
    expect(FLOWS, "1024");
    expect(DIRTY_RATIO, "0");
    results = (struct tune_results){0};
    tune_find_drift(&record, &results);
    assert_int_equal(results.count, 0);
    assert_true(run(everything));
    assert_int_equal(results.counts[TUNE_REFUSED], 0);
    undo_and_expect_original();
}

static void undo_restores_everything_wherever_apply_was_killed(void **state)
{
    int moment = 0;
    for (; moments_left = moment, !run(everything); moment++) {
        undo_and_expect_original();
        moments_left = moment;
        assert_false(run(everything));
        assert_true(run(everything)); /* a second apply must not take the first one's values for the original ones */
        expect(SWAPPINESS, "1");
        undo_and_expect_original();
    }
    assert_int_equal(moment, 12);
}

static void undo_can_itself_be_killed_and_repeated(void **state)
{
    bool has_finished = false;
    for (int moment = 0; !has_finished; moment++) {
        assert_true(run(everything));
        moments_left = moment;
        has_finished = run(NULL);
        undo_and_expect_original();
    }
}

static void a_refused_setting_is_reported_and_the_others_are_applied(void **state)
{
    refused_path = SWAPPINESS;
    assert_true(run(everything));
    assert_int_equal(results.items[0].outcome, TUNE_REFUSED);
    assert_int_equal(results.items[0].error, EIO);
    assert_int_equal(results.counts[TUNE_CHANGED], 5);
    assert_null(tune_record_find(&record, SWAPPINESS));
    undo_and_expect_original();
}

static void a_refused_restore_stays_in_the_record(void **state)
{
    assert_true(run(everything));
    refused_path = SWAPPINESS;
    assert_true(run(NULL));
    assert_int_equal(results.counts[TUNE_REFUSED], 1);
    refused_path = NULL;
    undo_and_expect_original();
}

static void undo_leaves_alone_what_someone_else_has_changed(void **state)
{
    assert_true(run(everything));
    described_put(SWAPPINESS, "30");
    assert_true(run(NULL));
    assert_int_equal(results.counts[TUNE_DRIFTED], 1);
    expect(SWAPPINESS, "30");
    expect(FLOWS, "0");
}

static void another_profile_replaces_the_first_and_keeps_the_original_values(void **state)
{
    assert_true(run(everything));
    assert_true(run("vm.swappiness = 10\nvm.dirty_ratio = 40\n"));
    expect(SWAPPINESS, "10");
    expect(DIRTY_RATIO, "40");
    expect(SCHEDULER, "none [mq-deadline]");
    undo_and_expect_original();
}

static void the_record_of_an_earlier_boot_is_ignored(void **state)
{
    assert_true(run(everything));
    described_put("/proc/sys/kernel/random/boot_id", "second");
    assert_true(run(NULL));
    assert_int_equal(results.count, 0);
    expect(SWAPPINESS, "1");
}

static void two_processes_cannot_tune_at_once(void **state)
{
    struct tune_record second;
    assert_true(tune_record_open(&host->sysfs, &record, why));
    assert_false(tune_record_open(&host->sysfs, &second, why));
    assert_non_null(strstr(why, "Another"));
    tune_record_close(&second);
    tune_record_close(&record);
}

static void a_candidate_is_applied_only_after_a_gain_in_every_round(void **state)
{
    static const char candidate[] = "?vm.swappiness = 1\n";
    struct tune_measurement measurement = {.rounds = TUNE_ROUNDS_MIN};
    struct tune_profile profile;
    load(candidate, &profile);
    for (int better = 0; better <= TUNE_ROUNDS_MIN; better++) {
        assert_true(run(candidate));
        expect(SWAPPINESS, "60");
        for (int i = 0; i < TUNE_ROUNDS_MIN; i++) {
            measurement.without[i] = (struct tune_sample){.bytes_per_s = 100, .p99_us = 500};
            measurement.with[i] = (struct tune_sample){.bytes_per_s = i < better ? 110 : 101, .p99_us = 500};
        }
        assert_true(tune_measurement_store(&host->sysfs, profile.rules, &measurement, why));
    }
    assert_true(run(candidate));
    expect(SWAPPINESS, "1");
    undo_and_expect_original();
    for (int i = 0; i < TUNE_ROUNDS_MIN; i++)
        measurement.with[i].p99_us = 600;
    assert_true(tune_measurement_store(&host->sysfs, profile.rules, &measurement, why));
    assert_true(run("vm.swappiness = 1\n"));
    expect(SWAPPINESS, "60");
}

/* The console calls it with a job's memory. */
static void a_check_without_enough_memory_fails_cleanly(void **state)
{
    const char *directory = "/data";
    const struct tune_broker broker = {.directories = &directory, .directory_count = 1};
    const struct tune_options options = {.root = described_root, .brokers = &broker, .broker_count = 1};
    struct tune_report report;
    described_put("/proc/mounts", "/dev/sda1 /data xfs rw,relatime 0 0");
    assert_true(run(everything));
    described_put(SWAPPINESS, "30");
    bool is_done = false;
    for (long allocation = 1; !is_done; allocation++) {
        struct arena scarce;
        arena_init(&scarce, arena.mem, 32 << 20);
        test_mem_fail_at(arena.mem, allocation);
        is_done = tune_check(&scarce, &options, &report, why);
        test_mem_fail_at(arena.mem, 0);
        arena_fini(&scarce);
        if (!is_done)
            assert_string_equal(why, "Out of memory.");
    }
    assert_int_equal(report.drift_count, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(undo_restores_rounded_values_and_what_the_kernel_has_reset),
        TEST(undo_restores_everything_wherever_apply_was_killed),
        TEST(undo_can_itself_be_killed_and_repeated),
        TEST(a_refused_setting_is_reported_and_the_others_are_applied),
        TEST(a_refused_restore_stays_in_the_record),
        TEST(undo_leaves_alone_what_someone_else_has_changed),
        TEST(another_profile_replaces_the_first_and_keeps_the_original_values),
        TEST(the_record_of_an_earlier_boot_is_ignored),
        TEST(two_processes_cannot_tune_at_once),
        TEST(a_candidate_is_applied_only_after_a_gain_in_every_round),
        TEST(a_check_without_enough_memory_fails_cleanly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
