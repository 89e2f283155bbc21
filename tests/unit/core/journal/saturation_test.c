/* Goal: small appends bypass the journal while that makes a saturated drive faster, and only then. */
#include "core/journal/saturation.h"
#include "io/base/duration.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

enum { BLOCK_BYTES = 512 << 10, LOGS = 100, STEP_MS = 10, MB = 1000000, BUFFERED_MB = 32, WRITES_MAX = 8 };

/* A drive, and producers whose buffers hold what it does not take. Rates are in MB/s. */
static struct model {
    struct journal_saturation saturation;
    struct prng prng;
    int64_t now_ns, waiting_bytes;
    int journal_rate, bypass_rate;
    int cpu_rate;      /* 0: the cores are no limit */
    int speed_percent; /* of the drive in this quarter of a second */
    int noise_percent;
    int switch_count;
    int64_t bypassing_ms;
} model;

static void model_open(int journal_rate, int bypass_rate)
{
    model = (struct model){
        .journal_rate = journal_rate, .bypass_rate = bypass_rate, .now_ns = 1000 * NS_PER_SECOND, .speed_percent = 100};
    prng_seed(&model.prng, (uint64_t)journal_rate);
    journal_saturation_add_block(&model.saturation, 4096, NS_PER_MS / 10, NS_PER_MS / 10);
}

static bool model_bypasses(void)
{
    return model.saturation.state != SATURATION_NONE;
}

static int64_t model_step_bytes(int rate)
{
    return (int64_t)rate * MB * STEP_MS / 1000 * prng_between(&model.prng, 80, 120) / 100;
}

static void model_offer(int rate, int ms)
{
    model.now_ns += ms * NS_PER_MS;
    model.waiting_bytes = MIN(model.waiting_bytes + model_step_bytes(rate) * ms / STEP_MS, (int64_t)BUFFERED_MB * MB);
}

static void model_update(void)
{
    bool has_bypassed = model_bypasses();
    journal_saturation_update(&model.saturation, BLOCK_BYTES, LOGS, model.now_ns);
    model.switch_count += !has_bypassed && model_bypasses();
}

static void model_run(int rate, int seconds)
{
    for (int step = 0; step < seconds * 1000 / STEP_MS; step++) {
        model_offer(rate, STEP_MS);
        if (step % (250 / STEP_MS) == 0)
            model.speed_percent = 100 + (int)prng_between(&model.prng, -model.noise_percent, model.noise_percent);
        int64_t most =
            model_step_bytes(model_bypasses() ? model.bypass_rate : model.journal_rate) * model.speed_percent / 100;
        int64_t ready =
            model.cpu_rate > 0 ? MIN(model.waiting_bytes, model_step_bytes(model.cpu_rate)) : model.waiting_bytes;
        int64_t bytes = MIN(ready, most);
        int64_t wait_ns = STEP_MS * NS_PER_MS * ready / most;
        model.waiting_bytes -= bytes;
        model.bypassing_ms += model_bypasses() ? STEP_MS : 0;
        if (model_bypasses())
            journal_saturation_add_fsync(&model.saturation, bytes, wait_ns);
        else
            journal_saturation_add_block(&model.saturation, bytes,
                                         STEP_MS * NS_PER_MS * (ready > 2 * most ? WRITES_MAX : 1) * bytes / most,
                                         wait_ns);
        model_update();
    }
}

/* The writes in flight end one after the other, so a window can end between them. */
static void model_pause(int rate, int ms)
{
    model_offer(rate, ms);
    for (int i = 0; i < WRITES_MAX; i++) {
        journal_saturation_add_block(&model.saturation, BLOCK_BYTES, ms * NS_PER_MS, ms * NS_PER_MS);
        model_update();
    }
}

static void a_saturated_drive_switches_once_and_stays(void **state)
{
    for (int rate = 600; rate <= 2000; rate += 200) {
        model_open(550, 900);
        model_run(rate, 500);
        assert_int_equal(model.switch_count, 1);
        assert_true(model.bypassing_ms > 498000);
    }
}

static void a_load_that_varies_around_the_limit_switches_once(void **state)
{
    model_open(550, 900);
    model_run(700, 5);
    for (int i = 0; i < 100; i++)
        model_run((int)prng_between(&model.prng, 440, 700), 2);
    assert_int_equal(model.switch_count, 1);
}

static void a_queue_that_shrinks_in_every_other_window_is_saturation(void **state)
{
    model_open(0, 0);
    for (int step = 0; step < 300; step++) {
        model.now_ns += STEP_MS * NS_PER_MS;
        int64_t write_ns = STEP_MS * NS_PER_MS * (step / 25 % 2 == 0 ? 30 : 12) / 10;
        journal_saturation_add_block(&model.saturation, model_step_bytes(500), write_ns, write_ns);
        model_update();
    }
    assert_int_equal(model.switch_count, 1);
}

static void a_load_below_the_limit_stays_in_the_journal(void **state)
{
    model_open(550, 900);
    model_run(480, 100);
    assert_int_equal(model.switch_count, 0);
}

static void pauses_of_the_drive_are_no_saturation(void **state)
{
    model_open(550, 900);
    for (int i = 0; i < 500; i++) {
        int rate = (int)prng_between(&model.prng, 5, 400);
        model_run(rate, 8);
        model_pause(rate, 10 << prng_below(&model.prng, 11));
    }
    assert_int_equal(model.switch_count, 0);
}

static void busy_cores_are_no_saturation(void **state)
{
    model_open(550, 900);
    model.cpu_rate = 300;
    model_run(2000, 100);
    assert_int_equal(model.switch_count, 0);
}

static void the_latency_of_a_network_volume_is_no_saturation(void **state)
{
    model = (struct model){0};
    prng_seed(&model.prng, 1);
    for (int write = 0; write < 10000; write++) { /* five are in flight */
        model.now_ns += NS_PER_MS;
        journal_saturation_add_block(&model.saturation, BLOCK_BYTES / 2,
                                     prng_between(&model.prng, 4500, 5500) * NS_PER_US, 5 * NS_PER_MS);
        model_update();
    }
    assert_int_equal(model.switch_count, 0);
}

static void a_drive_with_few_iops_is_tried_ever_more_rarely(void **state)
{
    model_open(60, 40);
    model_run(200, 1200);
    assert_in_range(model.switch_count, 7, 25);
    assert_true(model.bypassing_ms < 1200 * 1000 / 30);
}

static void a_noisy_drive_that_loses_a_little_stays_in_the_journal(void **state)
{
    for (int bypass_rate = 480; bypass_rate <= 520; bypass_rate += 10) {
        model_open(550, bypass_rate);
        model.noise_percent = 20;
        model_run(2000, 1200);
        assert_true(model.bypassing_ms < 1200 * 1000 / 20);
    }
}

static void a_noisy_drive_that_gains_stays_out_of_the_journal(void **state)
{
    model_open(550, 750);
    model.noise_percent = 20;
    model_run(2000, 1200);
    assert_true(model.bypassing_ms > 1200 * 1000 * 95 / 100);
}

static void a_fixed_rate_just_above_the_limit_switches_for_the_shorter_wait(void **state)
{
    model_open(550, 900);
    model_run(570, 100);
    assert_int_equal(model.switch_count, 1);
    assert_int_equal(model.saturation.state, SATURATION_KEPT);
}

/* The producers wait for a replica whose trial has not begun. */
static void a_trial_survives_while_another_replica_is_still_saturated(void **state)
{
    model_open(550, 900);
    while (!model_bypasses())
        model_run(2000, 1);
    model.cpu_rate = 450;
    model_run(2000, 3);
    assert_int_equal(model.saturation.state, SATURATION_KEPT);
    assert_int_equal(model.switch_count, 1);
}

static void failed_trials_do_not_delay_the_switch_at_a_much_lower_rate(void **state)
{
    model_open(550, 300);
    model_run(700, 300);
    model.journal_rate = 200;
    model_run(700, 4);
    assert_int_equal(model.saturation.state, SATURATION_KEPT);
}

static void the_journal_is_used_again_when_the_load_falls(void **state)
{
    model_open(550, 900);
    model_run(700, 10);
    assert_true(model_bypasses());
    model_run(300, 3);
    assert_false(model_bypasses());
    model_run(700, 2);
    assert_true(model_bypasses());
}

static void the_journal_is_used_again_after_another_program_has_slowed_the_drive(void **state)
{
    model_open(100, 160);
    model_run(200, 10);
    assert_true(model_bypasses());
    model.journal_rate = 550;
    model.bypass_rate = 900;
    model_run(200, 700);
    assert_false(model_bypasses());
    assert_int_equal(model.switch_count, 1);
}

static void a_drive_that_large_appends_saturate_changes_nothing_for_the_small_ones(void **state)
{
    model_open(0, 0);
    for (int step = 0; step < 1000; step++) {
        model.now_ns += STEP_MS * NS_PER_MS;
        journal_saturation_add_fsync(&model.saturation, model_step_bytes(1000), NS_PER_MS);
        journal_saturation_add_block(&model.saturation, model_step_bytes(20), STEP_MS * NS_PER_MS * WRITES_MAX,
                                     NS_PER_MS);
        model_update();
    }
    assert_int_equal(model.switch_count, 0);
}

static void idle_time_does_not_lower_the_rate_that_a_trial_must_beat(void **state)
{
    for (int idle_s = 1; idle_s <= 10000; idle_s *= 10)
        for (int busy_s = 1; busy_s <= 16; busy_s++) {
            model_open(550, 350);
            model_run(2000, busy_s);
            model.now_ns += idle_s * NS_PER_SECOND;
            model.bypassing_ms = 0;
            model_run(2000, 100);
            assert_in_range(model.bypassing_ms, 0, 4000);
        }
}

static void a_pause_of_the_drive_does_not_lower_the_rate_that_a_trial_must_beat(void **state)
{
    for (int pause_ms = 400; pause_ms <= 40000; pause_ms *= 10) {
        model_open(550, 350);
        model_run(2000, 5);
        model_pause(2000, pause_ms);
        model.bypassing_ms = 0;
        model_run(2000, 100);
        assert_in_range(model.bypassing_ms, 0, 4000);
    }
}

/* Busy cores submit the writes of 40 ms at once, and the drive needs 32 ms for them. */
static void bursts_that_leave_the_drive_idle_are_no_saturation(void **state)
{
    model_open(0, 0);
    for (int burst = 0; burst < 1000; burst++) {
        model.now_ns += 8 * NS_PER_MS;
        for (int64_t ms = 4; ms <= 32; ms += 4) {
            model.now_ns += 4 * NS_PER_MS;
            journal_saturation_add_block(&model.saturation, BLOCK_BYTES, ms * NS_PER_MS, ms * NS_PER_MS);
            model_update();
        }
    }
    assert_int_equal(model.switch_count, 0);
}

static void a_trial_that_halves_the_rate_ends_early_and_is_not_repeated_soon(void **state)
{
    model_open(550, 270);
    model_run(2000, 45);
    assert_int_equal(model.switch_count, 1);
    assert_int_equal(model.bypassing_ms, 500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_saturated_drive_switches_once_and_stays),
        cmocka_unit_test(a_load_that_varies_around_the_limit_switches_once),
        cmocka_unit_test(a_queue_that_shrinks_in_every_other_window_is_saturation),
        cmocka_unit_test(a_load_below_the_limit_stays_in_the_journal),
        cmocka_unit_test(pauses_of_the_drive_are_no_saturation),
        cmocka_unit_test(busy_cores_are_no_saturation),
        cmocka_unit_test(the_latency_of_a_network_volume_is_no_saturation),
        cmocka_unit_test(a_drive_with_few_iops_is_tried_ever_more_rarely),
        cmocka_unit_test(a_noisy_drive_that_loses_a_little_stays_in_the_journal),
        cmocka_unit_test(a_noisy_drive_that_gains_stays_out_of_the_journal),
        cmocka_unit_test(a_fixed_rate_just_above_the_limit_switches_for_the_shorter_wait),
        cmocka_unit_test(a_trial_survives_while_another_replica_is_still_saturated),
        cmocka_unit_test(failed_trials_do_not_delay_the_switch_at_a_much_lower_rate),
        cmocka_unit_test(the_journal_is_used_again_when_the_load_falls),
        cmocka_unit_test(the_journal_is_used_again_after_another_program_has_slowed_the_drive),
        cmocka_unit_test(a_drive_that_large_appends_saturate_changes_nothing_for_the_small_ones),
        cmocka_unit_test(idle_time_does_not_lower_the_rate_that_a_trial_must_beat),
        cmocka_unit_test(a_pause_of_the_drive_does_not_lower_the_rate_that_a_trial_must_beat),
        cmocka_unit_test(bursts_that_leave_the_drive_idle_are_no_saturation),
        cmocka_unit_test(a_trial_that_halves_the_rate_ends_early_and_is_not_repeated_soon),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
