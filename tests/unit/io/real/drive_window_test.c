/* Goal: background I/O delays acknowledgements little, and still gets most of the drive.
 * Method: the window steers a model of a drive with one queue, in steps of a microsecond. */
#include "io/real/drive/drive_window.h"

#include "io/base/duration.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

enum { QUEUE_MAX = 4096, SECONDS = 6, WARM_UP_SECONDS = 3, STEP_NS = 1000, WANTED_BYTES = 1 << 20 };

struct setup {
    int64_t megabytes_per_second, latency_us;
    int64_t write_bytes; /* 0: there is no producer */
    int64_t pause_us;    /* between its writes, on average */
    int writes_in_flight;
    int64_t background_from_ns;
};

struct outcome {
    int64_t background_percent, foreground_percent; /* of the drive's bandwidth */
    int64_t worst_write_us;
};

static struct model {
    struct setup setup;
    struct drive_window window;
    struct entry {
        bool is_write;
        int64_t began_ns, ends_ns;
        struct drive_request request;
    } queue[QUEUE_MAX];
    int64_t now_ns, busy_until_ns, next_write_ns, bytes[2], worst_ns;
    int head, tail, write_count;
} model;

static void submit(bool is_write, struct drive_request request)
{
    assert_true(model.head - model.tail < QUEUE_MAX);
    int64_t transfer_ns = request.bytes * 1000 / model.setup.megabytes_per_second;
    model.busy_until_ns = MAX(model.busy_until_ns, model.now_ns) + transfer_ns;
    model.queue[model.head++ % QUEUE_MAX] =
        (struct entry){is_write, model.now_ns, model.busy_until_ns + model.setup.latency_us * 1000, request};
    model.write_count += is_write;
}

static void complete(const struct entry *entry)
{
    int64_t taken_ns = model.now_ns - entry->began_ns;
    model.write_count -= entry->is_write;
    if (entry->is_write)
        drive_window_note_write(&model.window, DRIVE_FSYNC, entry->request.bytes, taken_ns, model.now_ns);
    else
        drive_window_end(&model.window, &entry->request, model.now_ns);
    if (model.now_ns < WARM_UP_SECONDS * NS_PER_SECOND)
        return;
    model.bytes[entry->is_write] += entry->request.bytes;
    model.worst_ns = MAX(model.worst_ns, entry->is_write ? taken_ns : 0);
}

static struct outcome run(struct setup setup)
{
    struct prng prng;
    struct drive_request next = {.bytes = WANTED_BYTES};
    prng_seed(&prng, 1);
    memset(&model, 0, sizeof model);
    model.setup = setup;
    drive_window_init(&model.window);
    for (model.now_ns = STEP_NS; model.now_ns < SECONDS * NS_PER_SECOND; model.now_ns += STEP_NS) {
        while (model.tail < model.head && model.queue[model.tail % QUEUE_MAX].ends_ns <= model.now_ns)
            complete(&model.queue[model.tail++ % QUEUE_MAX]);
        if (model.now_ns >= setup.background_from_ns && drive_window_admit(&model.window, &next, model.now_ns)) {
            submit(false, next);
            next = (struct drive_request){.bytes = WANTED_BYTES};
        }
        if (model.write_count < setup.writes_in_flight && model.now_ns >= model.next_write_ns) {
            submit(true, (struct drive_request){.bytes = setup.write_bytes});
            model.next_write_ns = model.now_ns + (int64_t)prng_below(&prng, (uint64_t)setup.pause_us * 2000 + 1);
        }
    }
    int64_t percent_bytes = setup.megabytes_per_second * 10000 * (SECONDS - WARM_UP_SECONDS);
    return (struct outcome){model.bytes[0] / percent_bytes, model.bytes[1] / percent_bytes, model.worst_ns / 1000};
}

static const struct setup drives[] = {
    {.megabytes_per_second = 131, .latency_us = 1000}, {.megabytes_per_second = 1000, .latency_us = 1000},
    {.megabytes_per_second = 1131, .latency_us = 26},  {.megabytes_per_second = 7000, .latency_us = 80},
    {.megabytes_per_second = 500, .latency_us = 5000},
};

static void an_idle_drive_runs_at_full_speed(void **state)
{
    for (size_t i = 0; i < COUNT_OF(drives); i++)
        assert_in_range(run(drives[i]).background_percent, 98, 100);
}

static void a_light_producer_is_delayed_little_and_leaves_most_of_the_drive(void **state)
{
    for (size_t i = 0; i < 2 * COUNT_OF(drives); i++) {
        struct setup setup = drives[i / 2];
        setup.write_bytes = 8192;
        setup.pause_us = 2000;
        setup.writes_in_flight = 1;
        setup.background_from_ns = i % 2 == 0 ? 100 * NS_PER_MS : 0; /* the latter as on a node that returns */
        struct outcome outcome = run(setup);
        assert_in_range(outcome.background_percent, 80, 100);
        assert_in_range(outcome.worst_write_us, 1, MAX(7 * setup.latency_us, 1000));
    }
}

static void producers_that_saturate_the_drive_share_it(void **state)
{
    for (size_t i = 0; i < COUNT_OF(drives); i++) {
        struct setup setup = drives[i];
        setup.write_bytes = 512 << 10;
        setup.writes_in_flight = 16;
        setup.background_from_ns = NS_PER_SECOND;
        struct outcome outcome = run(setup);
        assert_in_range(outcome.background_percent, 35, 60);
        assert_in_range(outcome.foreground_percent, 40, 65);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_idle_drive_runs_at_full_speed),
        cmocka_unit_test(a_light_producer_is_delayed_little_and_leaves_most_of_the_drive),
        cmocka_unit_test(producers_that_saturate_the_drive_share_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
