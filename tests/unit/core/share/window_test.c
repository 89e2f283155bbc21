/* Goal: under any order of fetches, acknowledgements, failed writes and leader changes, a record has one holder, is not
 * delivered after its acknowledgement was stored, and is not skipped. */
#include "core/share/window.h"

#include "core/wire/error.h"
#include "io/base/hash.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

enum { OFFSETS = 400, MEMBERS = 3, RANGES = 64, LOCK_MS = 100, DELIVERY_LIMIT = 5 };

static struct model {
    struct prng prng;
    struct arena arena;
    struct share_window window;
    struct share_log_batch log[OFFSETS];
    int32_t log_count;
    struct share_batches stored;
    int64_t stored_start, now_ms;
    struct share_request write;
    bool is_writing;
    struct {
        uint64_t holder;
        int64_t until_ms;
        int deliveries;
        bool is_visible, is_finished;
    } records[OFFSETS];
} model;

static void load(void)
{
    assert_true(share_window_init(&model.window, model.arena.mem, model.stored_start, model.stored));
    model.window.rules = (struct share_rules){LOCK_MS, DELIVERY_LIMIT, .lock_limit = 50, .may_renew = true};
    model.is_writing = false;
    for (int i = 0; i < OFFSETS; i++)
        model.records[i].holder = 0;
}

/* Batches of 1 to 12 records, of which some are aborted. Compaction has removed some, and emptied others. */
static void begin(uint64_t seed)
{
    model = (struct model){0};
    prng_seed(&model.prng, seed);
    arena_init(&model.arena, test_mem(), 1 << 28);
    for (int64_t first = 0, last; (last = first + (int64_t)prng_below(&model.prng, 12)) < OFFSETS; first = last + 1) {
        uint64_t kind = prng_below(&model.prng, 10);
        if (kind > 0)
            model.log[model.log_count++] = (struct share_log_batch){
                first, last, .removed_count = kind == 2 ? last - first + 1 : 0, .is_aborted = kind == 1};
        for (int64_t at = first; at <= last; at++)
            model.records[at].is_visible = kind > 2;
    }
    load();
}

static void end(void)
{
    struct mem *mem = model.arena.mem;
    share_window_fini(&model.window);
    arena_fini(&model.arena);
    assert_int_equal(mem->used, 0);
}

static int64_t acquire(struct share_acquisition *acquisition)
{
    int64_t first, last;
    int32_t from = 0, to;
    if (!share_window_plan(&model.window, acquisition, &first, &last))
        return 0;
    while (from < model.log_count && model.log[from].last < first)
        from++;
    if (from == model.log_count)
        return 0;
    for (to = from; to < model.log_count - 1 && model.log[to].last < last;)
        to++;
    return share_window_acquire(&model.window, acquisition, first, &model.log[from], to - from + 1, model.now_ms);
}

static void fetch(uint64_t member)
{
    struct share_acquired_records ranges[RANGES];
    int32_t most = 1 + (int32_t)prng_below(&model.prng, 30);
    struct share_acquisition acquisition = {member, most, 10, prng_below(&model.prng, 2) == 0, ranges, 0, RANGES};
    int64_t count = acquire(&acquisition);
    assert_true(count >= 0 && (!acquisition.is_record_limit || count <= most));
    for (int32_t i = 0; i < acquisition.range_count; i++) {
        assert_in_range(ranges[i].delivery_count, 1, DELIVERY_LIMIT);
        assert_true(i == 0 || ranges[i].first_offset > ranges[i - 1].last_offset);
        for (int64_t at = ranges[i].first_offset; at <= ranges[i].last_offset; at++) {
            assert_true(model.records[at].is_visible && !model.records[at].is_finished);
            assert_true(model.records[at].holder == 0 || model.records[at].until_ms <= model.now_ms);
            model.records[at].holder = member;
            model.records[at].until_ms = model.now_ms + LOCK_MS;
            model.records[at].deliveries++;
        }
    }
}

static int16_t acknowledge(uint64_t member, int64_t first, int8_t *types, int32_t count)
{
    struct share_acknowledgement_batch batch = {
        .first_offset = first, .last_offset = first + count - 1, .acknowledge_types = {types, count}};
    assert_true(share_acknowledgements_are_valid(&batch, 1, true));
    struct share_acknowledgements what = {.member = member, .batches = &batch, .count = 1};
    return share_window_acknowledge(&model.window, &what, model.now_ms);
}

static void acknowledge_some(uint64_t member)
{
    int8_t types[8];
    int32_t count = 0;
    int64_t first =
        model.window.start_offset + (int64_t)prng_below(&model.prng, 3) * (int64_t)prng_below(&model.prng, 20);
    while (first < OFFSETS && model.records[first].holder != member)
        first++;
    for (; count < 8 && first + count < OFFSETS && model.records[first + count].holder == member; count++)
        types[count] = (int8_t)(prng_below(&model.prng, 2) == 0 ? SHARE_ACCEPT : prng_below(&model.prng, 5));
    if (count == 0)
        return;
    bool is_taken = acknowledge(member, first, types, count) == KAFKA_ERROR_NONE;
    for (int32_t i = 0; i < count; i++)
        if (!is_taken || types[i] != SHARE_RENEW)
            model.records[first + i].holder = 0;
}

static void write_step(bool is_stored)
{
    struct share_request *write = &model.write;
    int32_t count = share_window_queued_count(&model.window);
    if (!model.is_writing) {
        *write = (struct share_request){
            .batches = ARENA_ARRAY(&model.arena, struct share_state_batch, (size_t)count + 1), .batch_capacity = count};
        share_window_begin_write(&model.window, write);
    } else {
        share_window_end_write(&model.window, is_stored);
    }
    model.is_writing = !model.is_writing;
    if (model.is_writing || !is_stored)
        return;
    model.stored_start = write->start_offset;
    assert_true(share_batches_combine(&model.arena, model.stored,
                                      (struct share_batches){write->batches, write->batch_count}, write->start_offset,
                                      &model.stored));
    for (int32_t i = 0; i < write->batch_count; i++)
        for (int64_t at = write->batches[i].first_offset; at <= write->batches[i].last_offset; at++)
            model.records[at].is_finished |= write->batches[i].delivery_state != SHARE_AVAILABLE;
}

static void step(bool has_faults)
{
    uint64_t member = 1 + prng_below(&model.prng, MEMBERS), choice = prng_below(&model.prng, 100);
    if (choice < 25) {
        fetch(member);
    } else if (choice < 60) {
        acknowledge_some(member);
    } else if (choice < 90) {
        write_step(!has_faults || choice > 63);
    } else if (choice < 97) {
        model.now_ms += LOCK_MS / 4;
        share_window_expire(&model.window, model.now_ms);
    } else if (choice < 99) {
        share_window_release_member(&model.window, member);
        for (int i = 0; i < OFFSETS; i++)
            model.records[i].holder = model.records[i].holder == member ? 0 : model.records[i].holder;
    } else if (has_faults) {
        share_window_fini(&model.window);
        load();
    }
    share_window_check(&model.window);
}

static void every_record_is_delivered_and_none_after_its_end(void **state)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        begin(seed);
        for (int i = 0; model.window.start_offset <= model.log[model.log_count - 1].last; i++) {
            assert_true(i < 100000);
            step(i < 1000);
        }
        for (int i = 0; i < OFFSETS; i++)
            assert_true(!model.records[i].is_visible || model.records[i].deliveries > 0);
        end();
    }
}

/* A batch of 10 that is always released: from the fourth delivery on it comes in halves, and at last one by one. */
static void a_batch_that_keeps_failing_comes_in_ever_smaller_parts(void **state)
{
    static const int64_t expected[] = {10, 10, 10, 5, 1, 1, 1, 1, 1, 5, 1, 1, 1, 1, 1, 0};
    begin(1);
    model.log[0] = (struct share_log_batch){.first = 0, .last = 9};
    model.log_count = 1;
    for (size_t i = 0; i < COUNT_OF(expected); i++) {
        struct share_acquired_records ranges[RANGES];
        struct share_acquisition acquisition = {1, 500, 500, false, ranges, 0, RANGES};
        assert_int_equal(acquire(&acquisition), expected[i]);
        share_window_release_member(&model.window, 1);
        write_step(true);
        write_step(true);
    }
    assert_int_equal(model.window.start_offset, 10);
    end();
}

static void assert_acquires(int32_t max_records, bool is_record_limit, int64_t first, int64_t last)
{
    struct share_acquired_records ranges[RANGES];
    struct share_acquisition acquisition = {1, max_records, max_records, is_record_limit, ranges, 0, RANGES};
    assert_int_equal(acquire(&acquisition), last - first + 1);
    assert_int_equal(ranges[0].first_offset, first);
}

static void a_gap_that_compaction_left_is_archived_and_not_acquired(void **state)
{
    int8_t accept = SHARE_ACCEPT;
    begin(1);
    model.log[0] = (struct share_log_batch){.first = 0, .last = 0};
    model.log[1] = (struct share_log_batch){.first = 300, .last = 301};
    model.log_count = 2;
    assert_acquires(20, false, 0, 0);
    assert_int_equal(acknowledge(1, 0, &accept, 1), KAFKA_ERROR_NONE);
    write_step(true);
    write_step(true);
    assert_acquires(20, false, 300, 301);
    end();
}

static void a_record_limit_counts_the_records_of_a_compacted_batch_and_not_its_offsets(void **state)
{
    begin(1);
    model.log[0] = (struct share_log_batch){.first = 0, .last = 19, .removed_count = 18};
    model.log_count = 1;
    assert_acquires(1, true, 0, 0);
    assert_acquires(2, true, 1, 19);
    end();
}

static void overlapping_batches_combine_by_count_and_then_by_state(void **state)
{
    enum { SPAN = 40, COUNT = 7 };
    for (uint64_t seed = 1; seed <= 300; seed++) {
        struct share_state_batch batches[COUNT];
        struct share_batches combined;
        int best[2 * SPAN] = {0}, got[2 * SPAN] = {0};
        begin(seed);
        for (int i = 0; i < COUNT; i++) {
            int64_t first = (int64_t)prng_below(&model.prng, SPAN), last = first + (int64_t)prng_below(&model.prng, 12);
            int rank = 8 * (1 + (int)prng_below(&model.prng, 2)) + 2 * (int)prng_below(&model.prng, 3);
            batches[i] = (struct share_state_batch){first, last, (int8_t)(rank % 8), (int16_t)(rank / 8), 0};
            for (int64_t at = first < 5 ? 5 : first; at <= last; at++)
                best[at] = rank > best[at] ? rank : best[at];
        }
        assert_true(share_batches_combine(&model.arena, (struct share_batches){batches, 2},
                                          (struct share_batches){batches + 2, COUNT - 2}, 5, &combined));
        for (const struct share_state_batch *it = combined.items; it != combined.items + combined.count; it++) {
            int rank = 8 * it->delivery_count + it->delivery_state;
            assert_true(it == combined.items || it[-1].last_offset < it->first_offset);
            assert_int_not_equal(got[it->first_offset - 1], rank);
            for (int64_t at = it->first_offset; at <= it->last_offset; at++)
                got[at] = rank;
        }
        assert_memory_equal(got, best, sizeof best);
        end();
    }
}

static void a_key_is_placed_by_the_java_hash_of_its_text(void **state)
{
    struct share_key key = {.group_id = SLICE_LITERAL("grüppe"), .partition = 12};
    assert_true(uuid_parse("AAAAAAAAAAAAAAAAAAAAAg", &key.topic_id));
    assert_int_equal(share_key_partition(&key, 50),
                     abs(hash_java_string(SLICE_LITERAL("grüppe:AAAAAAAAAAAAAAAAAAAAAg:12"))) % 50);
}

/* Each record may get a state of its own, which takes 20 bytes in one record of __share_group_state. */
static void a_huge_batch_is_acquired_in_parts_whose_states_can_be_stored(void **state)
{
    enum { RECORDS = 100000, STATE_BYTES = 20 };
    struct share_acquired_records ranges[RANGES];
    begin(1);
    model.log[0] = (struct share_log_batch){.first = 0, .last = RECORDS - 1};
    model.log_count = 1;
    while (model.window.start_offset < RECORDS) {
        struct share_acquisition acquisition = {1, 500, 500, false, ranges, 0, RANGES};
        assert_in_range(acquire(&acquisition), 1, (1 << 20) / STATE_BYTES);
        assert_int_equal(acquisition.range_count, 1);
        assert_int_equal(ranges[0].first_offset, model.window.start_offset);
        share_window_skip_to(&model.window, ranges[0].last_offset + 1);
    }
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_record_is_delivered_and_none_after_its_end),
        cmocka_unit_test(a_batch_that_keeps_failing_comes_in_ever_smaller_parts),
        cmocka_unit_test(a_gap_that_compaction_left_is_archived_and_not_acquired),
        cmocka_unit_test(a_record_limit_counts_the_records_of_a_compacted_batch_and_not_its_offsets),
        cmocka_unit_test(a_huge_batch_is_acquired_in_parts_whose_states_can_be_stored),
        cmocka_unit_test(overlapping_batches_combine_by_count_and_then_by_state),
        cmocka_unit_test(a_key_is_placed_by_the_java_hash_of_its_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
