/* Goal:   records in batches without a largest timestamp, which earlier releases stored, are kept and found.
 * Method: such batches appended as a follower does; the log as it is, after a restart, and from a manifest. */
#include "core/dirs/checkpoint.h"
#include "core/log/clean/log_clean.h"
#include "core/log/follower/log_follow.h"
#include "core/log/log_export.h"
#include "core/wire/compress.h"
#include "tests/support/marks.h"
#include "tests/unit/core/log/fixture.h"

enum { HOUR_MS = 3600000, WEEK_MS = 168 * HOUR_MS, RECORDS = 10 };
enum restart { KEEPS_RUNNING, STOPS_CLEANLY, WRITES_MANIFEST, RESTARTS };

static bool is_done;

static void wait_until_done(void)
{
    while (!is_done)
        machine_turn(machine, true);
    is_done = false;
}

static void wait_until_idle(struct log *log)
{
    while (log_is_busy(log))
        machine_turn(machine, true);
}

/* Its records have the timestamps first_ms, first_ms + 1 and so on. */
static int64_t append_untimed(struct log *log, int64_t first_ms)
{
    struct compress_buffer body;
    struct slice plain = make_batch(RECORDS, 100, first_ms);
    compress_buffer_init(&body, io_mem(io));
    plain = slice_of(plain.data + BATCH_HEADER_BYTES, plain.length - BATCH_HEADER_BYTES);
    assert_int_equal(compress_pack(COMPRESS_GZIP, INT32_MIN, plain, &body), ERR_OK);
    size_t length = BATCH_HEADER_BYTES + body.length;
    memcpy(buffer + BATCH_HEADER_BYTES, body.data, body.length);
    compress_buffer_fini(&body);
    batch_set_codec(buffer, length, COMPRESS_GZIP);
    batch_set_max_timestamp(buffer, length, BATCH_NO_TIMESTAMP);
    batch_set_offset(buffer, log_end_offset(log), 0);
    assert_int_equal(batch_read_header(buffer, length, &header), ERR_OK);
    struct log_piece piece = {.data = buffer, .header = &header, .is_taken = true};
    int appended;
    assert_int_equal(log_append(log, &piece, 1, 0, &appended), ERR_OK);
    return piece.base_offset;
}

/* One megabyte, which is more than a search samples at either end of a segment. */
static void append_many(struct log *log, int64_t timestamp_ms)
{
    for (int i = 0; i < 20; i++)
        append(log, 6, 8192, timestamp_ms);
}

static struct log *open_empty(void)
{
    char command[300];
    snprintf(command, sizeof(command), "rm -rf '%s'", directory);
    assert_int_equal(system(command), 0);
    config.segment_bytes = 1 << 30;
    config.segment_ms = 10LL * WEEK_MS;
    config.retention_ms = WEEK_MS;
    return open_log(true, 0, NULL);
}

static struct log *restart(struct log *log, enum restart how)
{
    flush(log);
    if (how == KEEPS_RUNNING)
        return log;
    struct buffer text;
    buffer_init(&text, io_mem(io), SIZE_MAX);
    log_checkpoint_index(log);
    wait_until_idle(log);
    assert_true(log_describe(log, &text));
    struct log_options options = {.directory = directory,
                                  .topic_id = {{1}},
                                  .recovery_point = log_end_offset(log),
                                  .clean = true,
                                  .config = &config};
    if (how == WRITES_MANIFEST)
        options.description = slice_of(text.data, text.length);
    close_log(log);
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    buffer_fini(&text);
    return log;
}

static int64_t start_after_retention(struct log *log, int64_t now_ms)
{
    do {
        log_retain(log, now_ms, log_end_offset(log));
        wait_until_idle(log);
    } while (log_retain_waits(log));
    return log_start_offset(log);
}

static void find_done(struct log_find *find)
{
    is_done = true;
}

static void assert_found(struct log *log, int64_t at, int64_t offset, int64_t timestamp)
{
    struct log_find find = {.done = find_done, .at = at, .below = log_end_offset(log)};
    log_find(log, &find);
    wait_until_done();
    assert_int_equal(find.err, ERR_OK);
    assert_int_equal(find.offset, offset);
    assert_int_equal(find.timestamp, timestamp);
}

static void an_expired_batch_does_not_take_newer_untimed_ones_with_it(void **state)
{
    for (enum restart how = 0; how < RESTARTS; how++) {
        struct log *log = open_empty();
        int64_t now_ms = io_wall_ms(io), old_ms = now_ms - 2LL * WEEK_MS;
        for (int i = 0; i < 10; i++) /* more than one job reads */
            append_many(log, old_ms);
        append_untimed(log, now_ms);
        append_many(log, old_ms);
        log = restart(log, how);
        assert_int_equal(start_after_retention(log, now_ms), 0);
        assert_int_equal(start_after_retention(log, now_ms + WEEK_MS - HOUR_MS), 0);
        assert_int_equal(start_after_retention(log, now_ms + WEEK_MS + HOUR_MS), log_end_offset(log));
        close_log(log);
    }
}

static void an_expired_batch_does_not_take_newer_records_without_a_timestamp_with_it(void **state)
{
    for (enum restart how = 0; how < RESTARTS; how++) {
        struct log *log = open_empty();
        int64_t now_ms = io_wall_ms(io);
        append_many(log, now_ms - 2LL * WEEK_MS);
        append(log, 1, 100, BATCH_NO_TIMESTAMP);
        log = restart(log, how);
        marks_reset();
        assert_int_equal(start_after_retention(log, now_ms + WEEK_MS - HOUR_MS), 0);
        assert_mark_reached(record_without_timestamp_keeps_its_segment);
        assert_int_equal(start_after_retention(log, now_ms + WEEK_MS + HOUR_MS), log_end_offset(log));
        close_log(log);
    }
}

static void a_new_file_with_only_expired_batches_is_deleted(void **state)
{
    for (enum restart how = 0; how < RESTARTS; how++) {
        struct log *log = open_empty();
        append_many(log, io_wall_ms(io) - 2LL * WEEK_MS);
        log = restart(log, how);
        assert_int_equal(start_after_retention(log, io_wall_ms(io)), log_end_offset(log));
        close_log(log);
    }
}

static void a_shortened_time_index_does_not_expire_recent_records(void **state)
{
    char path[400];
    struct log *log = open_empty();
    int64_t now_ms = io_wall_ms(io), old_ms = now_ms - 2LL * WEEK_MS;
    append_many(log, old_ms);
    int64_t recent_offset = log_end_offset(log);
    append(log, 1, 10, now_ms);
    append_many(log, old_ms);
    int64_t end_offset = log_end_offset(log);
    close_log(restart(log, STOPS_CLEANLY));
    snprintf(path, sizeof path, "%s/00000000000000000000.timeindex", directory);
    assert_int_equal(truncate(path, 12), 0);
    log = open_log(true, end_offset, NULL);
    assert_int_equal(start_after_retention(log, now_ms), 0);
    assert_found(log, now_ms, recent_offset, now_ms);
    assert_int_equal(start_after_retention(log, now_ms + WEEK_MS + HOUR_MS), end_offset);
    close_log(log);
}

static void an_untimed_batch_rolls_a_segment_by_age(void **state)
{
    struct log *log = open_empty();
    int64_t now_ms = io_wall_ms(io);
    config.segment_ms = HOUR_MS;
    append(log, 1, 10, now_ms - 2LL * WEEK_MS);
    append_untimed(log, now_ms - 2 * HOUR_MS);
    append_untimed(log, now_ms - 2 * HOUR_MS + 1000);
    assert_int_equal(log_segment_count(log), 2);
    append_untimed(log, now_ms);
    assert_int_equal(log_segment_count(log), 3);
    assert_int_equal(start_after_retention(log, now_ms), 1);
    close_log(log);
}

static void records_of_untimed_batches_are_found_by_time(void **state)
{
    for (enum restart how = 0; how < RESTARTS; how++) {
        struct log *log = open_empty();
        int64_t first_ms = io_wall_ms(io) - HOUR_MS;
        config.segment_bytes = 1000;
        for (int i = 0; i < 30; i++)
            if (i % 7 == 3)
                append(log, RECORDS, 10, first_ms + i * 100);
            else
                append_untimed(log, first_ms + i * 100);
        assert_true(log_segment_count(log) > 3);
        log = restart(log, how);
        for (int i = 0; i < 30; i++) {
            assert_found(log, first_ms + i * 100 - 50, i * RECORDS, first_ms + i * 100);
            assert_found(log, first_ms + i * 100 + 9, i * RECORDS + 9, first_ms + i * 100 + 9);
        }
        assert_found(log, first_ms + 2910, -1, -1);
        assert_found(log, LOG_AT_MAX, 299, first_ms + 2909);
        close_log(log);
    }
}

static void the_time_index_does_not_hide_untimed_batches_at_either_end(void **state)
{
    for (int i = 0; i < 2 * RESTARTS; i++) {
        struct log *log = open_empty();
        int64_t now_ms = io_wall_ms(io), offset = 0;
        bool is_first = i % 2 == 0;
        if (is_first)
            append_untimed(log, now_ms);
        append_many(log, now_ms - HOUR_MS);
        append_many(log, now_ms - 1000);
        if (!is_first)
            offset = append_untimed(log, now_ms);
        log = restart(log, (enum restart)(i / 2));
        assert_found(log, now_ms + 3, offset + 3, now_ms + 3);
        assert_found(log, LOG_AT_MAX, offset + 9, now_ms + 9);
        close_log(log);
    }
}

static void search_buffer(struct io_job *job, struct fs *fs)
{
    struct log_find *find = CONTAINER_OF(job, struct log_find, _job);
    bool is_found = log_find_in_batches(find, slice_of(buffer, header.size), 0, find->at);
    MAYBE(is_found); /* the test checks the offset */
}

static void search_buffer_done(struct io_job *job)
{
    is_done = true;
}

static void an_untimed_batch_from_remote_storage_is_searched(void **state)
{
    struct log *log = open_empty();
    struct log_find find = {
        .at = 1007, .below = RECORDS, .offset = -1, ._job = {.work = search_buffer, .done = search_buffer_done}};
    append_untimed(log, 1000);
    io_job_start(io, &find._job);
    wait_until_done();
    assert_int_equal(find.offset, 7);
    close_log(log);
}

static void truncation_done(struct log_truncation *truncation)
{
    is_done = true;
}

static void truncated_untimed_batches_no_longer_count(void **state)
{
    struct log *log = open_empty();
    int64_t now_ms = io_wall_ms(io), old_ms = now_ms - 2LL * WEEK_MS;
    append(log, 1, 10, old_ms);
    struct log_truncation truncation = {.done = truncation_done, .offset = append_untimed(log, now_ms)};
    assert_found(log, LOG_AT_MAX, 10, now_ms + 9);
    log_truncate(log, &truncation);
    wait_until_done();
    assert_int_equal(truncation.err, ERR_OK);
    assert_found(log, LOG_AT_MAX, 0, old_ms);
    assert_int_equal(start_after_retention(log, now_ms), 1);
    close_log(log);
}

/* One sealed segment, with an old batch and an untimed one. */
static struct log *open_with_sealed_segment(int64_t untimed_ms, enum restart how)
{
    struct log *log = open_empty();
    append(log, 1, 10, untimed_ms - WEEK_MS);
    append_untimed(log, untimed_ms);
    config.segment_bytes = 1000;
    append(log, 1, 900, untimed_ms);
    assert_int_equal(log_segment_count(log), 2);
    return restart(log, how);
}

static void untimed_batches_are_not_compacted_before_the_minimum_lag(void **state)
{
    config.min_compaction_lag_ms = HOUR_MS;
    config.max_compaction_lag_ms = INT64_MAX;
    for (enum restart how = 0; how < RESTARTS; how++) {
        int64_t now_ms = io_wall_ms(io);
        struct log *log = open_with_sealed_segment(now_ms, how);
        struct log_dirt dirt;
        for (int round = 0; round < 3; round++) {
            assert_true(!log_find_dirt(log, -1, log_end_offset(log), now_ms, &dirt) || dirt.dirty_bytes == 0);
            wait_until_idle(log);
        }
        assert_true(log_find_dirt(log, -1, log_end_offset(log), now_ms + 2 * HOUR_MS, &dirt));
        assert_int_equal(dirt.below_offset, 1 + RECORDS);
        close_log(log);
    }
}

static bool observe_nothing(struct log_observer *observer, const struct batch_header *batch, struct slice bytes,
                            struct log_aborted *aborted)
{
    return false;
}

static void export_done(struct log_export *export)
{
    is_done = true;
}

static void an_uploaded_segment_has_the_timestamps_of_its_untimed_batches(void **state)
{
    int64_t now_ms = io_wall_ms(io);
    struct log *log = open_with_sealed_segment(now_ms, WRITES_MANIFEST);
    struct log_observer observer = {.batch = observe_nothing};
    struct arena arena;
    struct log_export export = {.done = export_done, .observer = &observer, .arena = &arena};
    arena_init(&arena, io_mem(io), 1 << 20);
    s3_digest_init(&export.body.digest, S3_CHECKSUM_NONE);
    assert_int_equal(log_export_start(log, 0, &export), ERR_OK);
    wait_until_done();
    assert_int_equal(export.err, ERR_OK);
    assert_int_equal(export.max_timestamp, now_ms + 9);
    assert_int_equal(get_i64(export.time_index.data + export.time_index.length - 12), now_ms + 9);
    log_export_close(&export);
    arena_fini(&arena);
    close_log(log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(an_expired_batch_does_not_take_newer_untimed_ones_with_it),
        ON_DISK(an_expired_batch_does_not_take_newer_records_without_a_timestamp_with_it),
        ON_DISK(a_new_file_with_only_expired_batches_is_deleted),
        ON_DISK(a_shortened_time_index_does_not_expire_recent_records),
        ON_DISK(an_untimed_batch_rolls_a_segment_by_age),
        ON_DISK(records_of_untimed_batches_are_found_by_time),
        ON_DISK(the_time_index_does_not_hide_untimed_batches_at_either_end),
        ON_DISK(an_untimed_batch_from_remote_storage_is_searched),
        ON_DISK(truncated_untimed_batches_no_longer_count),
        ON_DISK(untimed_batches_are_not_compacted_before_the_minimum_lag),
        ON_DISK(an_uploaded_segment_has_the_timestamps_of_its_untimed_batches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
