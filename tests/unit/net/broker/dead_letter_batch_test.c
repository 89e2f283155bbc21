/* Goal: a dead letter has the value of its own offset or none, whatever the log contains. */
#include "net/broker/share/dead_letter_batch.h"

#include "core/wire/batch.h"
#include "tests/support/test.h"

static uint8_t log_bytes[1024];
static size_t log_length;

/* One record for each letter of `values`. Compaction has removed those that are '-'. */
static void append(int64_t offset, const char *values, int16_t attributes)
{
    uint8_t *data = log_bytes + log_length;
    struct batch_header header;
    struct batch_refit refit = {.length = BATCH_HEADER_BYTES, .attributes = attributes};
    batch_make_empty(data, offset, offset + (int64_t)strlen(values), 0, &header);
    for (int32_t i = 0; values[i] != '\0'; i++) {
        if (values[i] == '-')
            continue;
        struct batch_record record = {.offset_delta = i, .value = slice_of(&values[i], 1)};
        refit.length += batch_put_record(data + refit.length, &record);
        refit.record_count++;
    }
    batch_set_refit(data, &refit);
    log_length += refit.length;
}

/* The values of the dead letters for the offsets from 0 to 19; '-' stands for none. */
static void expect_values(const char *expected)
{
    uint8_t buffer[8192];
    char values[21] = "";
    struct dead_letter_batch batch = {.group_id = SLICE_LITERAL("g"),
                                      .topic = SLICE_LITERAL("t"),
                                      .ranges = &(struct share_dead_range){.last = 19},
                                      .range_count = 1,
                                      .has_copies = true,
                                      .source = slice_of(log_bytes, log_length),
                                      .max_bytes = sizeof buffer,
                                      .buffer = buffer,
                                      .capacity = sizeof buffer};
    struct batch_records records;
    struct batch_record record;
    log_length = 0;
    assert_int_equal(dead_letter_batch_build(&batch, test_mem()), ERR_OK);
    batch_records_init(&records, slice_of(buffer + BATCH_HEADER_BYTES, batch.length - BATCH_HEADER_BYTES),
                       (int32_t)batch.count);
    for (int i = 0; batch_records_next(&records, &record) == ERR_OK; i++)
        values[i] = (char)(slice_is_null(record.value) ? '-' : record.value.data[0]);
    assert_string_equal(values, expected);
    assert_int_equal(batch.last_offset + 1, strlen(expected));
}

static void compacted_offsets_have_no_copy(void **state)
{
    append(1, "a-b-", 0);
    append(6, "c-", 0);
    expect_values("-a-b--c-");
}

static void transactional_records_are_copied_and_markers_are_not(void **state)
{
    append(0, "ab", BATCH_TRANSACTIONAL);
    append(2, "m", BATCH_TRANSACTIONAL | BATCH_CONTROL);
    append(3, "c", 0);
    expect_values("ab-c");
}

static void a_batch_that_is_cut_off_is_left_for_the_next_read(void **state)
{
    append(0, "ab", 0);
    append(2, "cd", 0);
    log_length--;
    expect_values("ab");
}

static void a_corrupt_batch_costs_only_its_own_copies(void **state)
{
    append(0, "ab", 0);
    append(2, "cd", 0);
    log_bytes[log_length - 2] ^= 1;
    append(4, "ef", 0);
    expect_values("ab--");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compacted_offsets_have_no_copy),
        cmocka_unit_test(transactional_records_are_copied_and_markers_are_not),
        cmocka_unit_test(a_batch_that_is_cut_off_is_left_for_the_next_read),
        cmocka_unit_test(a_corrupt_batch_costs_only_its_own_copies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
