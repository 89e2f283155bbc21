/* Goal: recovery keeps what is whole and in its place, and what it cuts off does not come back, whenever the power goes
 * next. Method: logs on the simulated disk, damaged and recovered, and many draws of what a power cut then leaves. */
#include "core/log/log.h"
#include "core/log/log_tiered.h"
#include "core/log/log_internal.h"
#include "core/log/recovery/log_verify.h"
#include "io/reactor/backend.h"
#include "io/sim/sim.h"
#include "tests/support/test.h"

static const char *const segment = "/log/00000000000000000000.log";
static struct topic_config config = {.segment_bytes = 1 << 20,
                                     .segment_ms = 604800000,
                                     .segment_index_bytes = 10485760,
                                     .index_interval_bytes = 4096,
                                     .retention_ms = -1,
                                     .retention_bytes = -1,
                                     .cleanup_policy = CONFIG_CLEANUP_DELETE,
                                     .max_message_bytes = 1048588};

static struct log *open_log(struct io *io)
{
    struct log *log;
    struct log_options options = {.directory = "/log", .topic_id = {{1}}, .config = &config};
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    return log;
}

static void append_in(struct log *log, int32_t epoch)
{
    uint8_t bytes[512];
    struct batch_builder builder;
    struct batch_header header;
    int appended;
    batch_builder_init(&builder, bytes, sizeof bytes);
    assert_true(batch_builder_add(&builder, 1000, SLICE_NULL, SLICE_LITERAL("value"), SLICE_NULL, 0));
    struct slice batch = batch_builder_finish(&builder, NULL);
    assert_int_equal(batch_read_header(batch.data, batch.length, &header), ERR_OK);
    struct log_piece piece = {.data = bytes, .header = &header};
    assert_int_equal(log_append(log, &piece, 1, epoch, &appended), ERR_OK);
}

static void append(struct log *log)
{
    append_in(log, 0);
}

static int64_t size_of(struct fs *fs)
{
    struct fs_info info;
    assert_int_equal(fs_info(fs, segment, &info), ERR_OK);
    return info.size;
}

static void a_torn_tail_does_not_come_back(void **state)
{
    static const uint8_t rubbish[2000];
    struct sim *sim = sim_open(&(struct sim_options){.seed = 4});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    struct log *log = open_log(io);
    for (int i = 0; i < 10; i++)
        append(log);
    assert_int_equal(log_stop(log, io_fs(io)), ERR_OK);
    int64_t size = log_size_bytes(log);
    log_close(log);
    io_file file;
    assert_int_equal(fs_open(io_fs(io), segment, FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_write(io_fs(io), file, rubbish, sizeof rubbish, size), ERR_OK);
    assert_int_equal(fs_sync(io_fs(io), file), ERR_OK);
    fs_close(io_fs(io), file);

    log = open_log(io);
    assert_int_equal(log_end_offset(log), 10);
    assert_int_equal(log_size_bytes(log), size);
    for (int i = 0; i < 50; i++) {
        struct sim_disk *after = sim_disk_after_cut(sim_node_disk(node), sim_prng(sim));
        assert_int_equal(size_of(sim_disk_fs(after)), size);
        sim_disk_free(after);
    }
    log_close(log);
    sim_close(sim);
}

static bool count_one(void *context, const char *name, bool is_directory)
{
    size_t length = strlen(name);
    *(int *)context += length > 4 && strcmp(name + length - 4, ".log") == 0;
    return true;
}

static int count_segments(struct fs *fs)
{
    int count = 0;
    assert_int_equal(fs_list(fs, "/log", count_one, &count), ERR_OK);
    return count;
}

static void step(struct sim *sim, struct sim_node *node)
{
    sim_node_wake(node);
    sim_step(sim);
    sim_step(sim);
}

static void flush(struct sim *sim, struct sim_node *node, struct log *log)
{
    log_flush(log);
    for (int i = 0; log_is_flushing(log) && i < 10000; i++)
        step(sim, node);
    assert_int_equal(log_durable_offset(log), log_end_offset(log));
}

/* Segments that were rolled still write their indexes. */
static void close_when_quiet(struct sim *sim, struct sim_node *node, struct log *log)
{
    for (int i = 0; log_is_busy(log) && i < 10000; i++)
        step(sim, node);
    log_close(log);
}

/* What a kill leaves in the page cache is whole, so recovery finds it, but the names of its segments may not be on the
 * device: the flush after which it counts as durable has to see to them. */
static void kill_flush_and_cut(int64_t recovery_point)
{
    struct sim *sim = sim_open(&(struct sim_options){.seed = 9});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    config.segment_bytes = 200;
    struct log *log = open_log(io);
    append(log);
    flush(sim, node, log); /* the epochs are written with it: later flushes have nothing of their own to name */
    for (int i = 1; i < 10; i++)
        append(log);
    int segments = log_segment_count(log);
    assert_true(segments > 2);
    close_when_quiet(sim, node, log); /* killed: nothing was flushed */

    struct log_options options = {
        .directory = "/log", .topic_id = {{1}}, .config = &config, .recovery_point = recovery_point};
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    assert_int_equal(log_end_offset(log), 10);
    assert_int_equal(log_segment_count(log), segments);
    flush(sim, node, log);
    for (int i = 0; i < 50; i++) {
        struct sim_disk *after = sim_disk_after_cut(sim_node_disk(node), sim_prng(sim));
        assert_int_equal(count_segments(sim_disk_fs(after)), segments);
        sim_disk_free(after);
    }
    log_close(log);
    config.segment_bytes = 1 << 20;
    sim_close(sim);
}

/* Recovery rewrites the checkpoint of a leader epoch that begins at the recovery point, which fsyncs the directory too.
 * In the second case the epoch begins below it, so only the names of the segments require that fsync. */
static void segments_found_after_a_kill_are_there_after_a_flush_and_a_power_cut(void **state)
{
    kill_flush_and_cut(0);
    kill_flush_and_cut(1);
}

/* The power is gone after that many steps of a stop of many logs: what had been flushed before is there, and after the
 * last step all of it, epochs too. */
static void stop_and_cut(int steps, uint64_t seed)
{
    struct sim *sim = sim_open(&(struct sim_options){.seed = seed});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    struct log *log = open_log(io);
    for (int i = 0; i < 5; i++)
        append_in(log, 1);
    assert_int_equal(log_stop(log, io_fs(io)), ERR_OK);
    for (int i = 0; i < 5; i++)
        append_in(log, 2);
    assert_true(log_has_unflushed(log));
    assert_int_equal(log_stop_write(log, io_fs(io)), ERR_OK);
    if (steps >= 2)
        assert_int_equal(fs_sync_all(io_fs(io), "/log"), ERR_OK);
    if (steps >= 3)
        assert_int_equal(log_stop_together(log, io_fs(io)), ERR_OK);
    if (steps >= 4)
        assert_int_equal(fs_sync_all(io_fs(io), "/log"), ERR_OK);
    assert_int_equal(log_durable_offset(log), steps >= 3 ? 10 : 5);

    sim_node_crash(node, SIM_POWER_CUT);
    sim_node_start(node, 0);
    io = sim_node_io(node, 0);
    struct log_options options = {.directory = "/log",
                                  .topic_id = {{1}},
                                  .config = &config,
                                  .clean = steps == 4,
                                  .recovery_point = steps == 4 ? 10 : 5};
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    assert_in_range(log_end_offset(log), steps >= 2 ? 10 : 5, 10);
    assert_in_range(log_last_epoch(log), steps == 4 ? 2 : 1, 2);
    log_close(log);
    sim_close(sim);
}

static void logs_that_stop_together_lose_nothing_at_any_step(void **state)
{
    for (int steps = 1; steps <= 4; steps++)
        for (uint64_t seed = 1; seed <= 20; seed++)
            stop_and_cut(steps, seed);
}

/* Behind a torn segment those that follow are dropped. Their names are used again: should the power go before that is
 * on the device, the old ones must not be found in the place of the new. */
static void dropped_segments_do_not_come_back_behind_new_records(void **state)
{
    static const uint8_t rubbish[20];
    struct sim *sim = sim_open(&(struct sim_options){.seed = 12});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    config.segment_bytes = 200;
    struct log *log = open_log(io);
    for (int i = 0; i < 10; i++)
        append(log);
    assert_true(log_segment_count(log) > 2);
    flush(sim, node, log);
    close_when_quiet(sim, node, log);
    io_file file;
    assert_int_equal(fs_open(io_fs(io), segment, FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_write(io_fs(io), file, rubbish, sizeof rubbish, 70), ERR_OK); /* within the second batch */
    assert_int_equal(fs_sync(io_fs(io), file), ERR_OK);
    fs_close(io_fs(io), file);

    log = open_log(io);
    assert_int_equal(log_segment_count(log), 1);
    for (int i = 0; i < 50; i++) {
        struct sim_disk *after = sim_disk_after_cut(sim_node_disk(node), sim_prng(sim));
        assert_int_equal(count_segments(sim_disk_fs(after)), 1);
        sim_disk_free(after);
    }
    log_close(log);
    config.segment_bytes = 1 << 20;
    sim_close(sim);
}

/* With the second segment gone and the first still there, recovery would see a gap with a lost tail behind it. */
static void a_segment_that_cannot_be_renamed_keeps_those_behind_it(void **state)
{
    enum { BATCHES = 40, DELETED = 25 };
    struct sim *sim = sim_open(&(struct sim_options){.seed = 5});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    config.segment_bytes = 200;
    struct log *log = open_log(io);
    for (int i = 0; i < BATCHES; i++)
        append(log);
    flush(sim, node, log);
    int segments = log_segment_count(log);
    sim_disk_fail(sim_node_disk(node), 1, ERR_IO, false);
    enum err err = log_advance_start(log, DELETED);
    int kept = log_segment_count(log);
    assert_int_equal(log_start_offset(log), DELETED);
    close_when_quiet(sim, node, log);

    log = open_log(io); /* as after a crash */
    assert_int_equal(log_end_offset(log), BATCHES);
    assert_int_equal(err, ERR_IO);
    assert_int_equal(kept, segments);
    assert_int_equal(log_advance_start(log, DELETED), ERR_OK);
    flush(sim, node, log);
    assert_true(log_segment_count(log) < segments);
    close_when_quiet(sim, node, log);
    log = open_log(io);
    assert_int_equal(log_end_offset(log), BATCHES);
    assert_in_range(log_start_offset(log), 1, DELETED);
    close_when_quiet(sim, node, log);
    config.segment_bytes = 1 << 20;
    sim_close(sim);
}

static void assert_end_on_disk(struct sim_node *other, struct sim_disk *disk, int64_t end)
{
    sim_node_set_disk(other, disk);
    sim_node_start(other, 0);
    struct log *log = open_log(sim_node_io(other, 0));
    assert_int_equal(log_end_offset(log), end);
    log_close(log);
    sim_node_crash(other, SIM_POWER_CUT);
}

static void assert_end_after_cuts(struct sim *sim, struct sim_node *node, struct sim_node *other, int64_t end)
{
    for (int i = 0; i < 50; i++)
        assert_end_on_disk(other, sim_disk_after_cut(sim_node_disk(node), sim_prng(sim)), end);
}

/* The simulated disk persists the changes of a directory in their order, which POSIX does not promise. Here the
 * deletion of the first segment is persisted at once, whatever happens to the changes before it. */
static void assert_end_after_reordered_cuts(struct sim *sim, struct sim_node *node, struct sim_node *other, int64_t end)
{
    struct fs_info info;
    bool is_deleted = fs_info(sim_disk_fs(sim_node_disk(node)), segment, &info) == ERR_NOT_FOUND;
    for (int i = 0; i < 50; i++) {
        struct sim_disk *after = sim_disk_after_cut(sim_node_disk(node), sim_prng(sim));
        if (is_deleted && fs_info(sim_disk_fs(after), segment, &info) == ERR_OK)
            assert_int_equal(fs_unlink(sim_disk_fs(after), segment), ERR_OK);
        assert_end_on_disk(other, after, end);
    }
}

/* Retention takes the last segment with records once an empty one follows. Should the power go then, the deletion may
 * be on the device and the new name not: the log would begin again at its start, and give offsets out twice. */
static void a_log_that_retention_empties_keeps_its_end(void **state)
{
    struct sim *sim = sim_open(&(struct sim_options){.seed = 21});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    struct sim_node *other = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    config.retention_ms = 0;
    struct log *log = open_log(sim_node_io(node, 0));
    for (int i = 0; i < 10; i++)
        append(log);
    flush(sim, node, log);
    assert_int_equal(log_retain(log, 1000000, 10), 1);
    assert_int_equal(log_start_offset(log), 10);
    assert_end_after_cuts(sim, node, other, 10);
    assert_end_after_reordered_cuts(sim, node, other, 10);
    for (int i = 0; log_segment_count(log) > 1 && i < 10000; i++) { /* goes without being asked again */
        step(sim, node);
        assert_end_after_reordered_cuts(sim, node, other, 10);
    }
    assert_int_equal(log_segment_count(log), 1);
    assert_end_after_cuts(sim, node, other, 10);
    close_when_quiet(sim, node, log);
    config.retention_ms = -1;
    sim_close(sim);
}

/* Linux calls pages clean that it could not write: the next flush says nothing of them. */
static void what_a_failed_flush_has_lost_is_not_taken_for_durable_after_a_restart(void **state)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct sim *sim = sim_open(&(struct sim_options){.seed = seed});
        struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
        struct sim_node *other = sim_node_open(sim, &(struct sim_node_options){0});
        sim_node_start(node, 0);
        struct log *log = open_log(sim_node_io(node, 0));
        append(log);
        flush(sim, node, log);
        for (int i = 0; i < 20; i++)
            append(log);
        sim_disk_fail(sim_node_disk(node), 1, ERR_IO, false);
        log_flush(log);
        for (int i = 0; !log_is_sealed(log) && i < 10000; i++)
            step(sim, node);
        assert_true(log_is_sealed(log));
        close_when_quiet(sim, node, log);

        struct log_options options = {
            .directory = "/log", .topic_id = {{1}}, .config = &config, .replayed_offset = (int64_t)(seed % 2)};
        assert_int_equal(log_open(sim_node_io(node, 0), io_fs(sim_node_io(node, 0)), &options, &log), ERR_OK);
        assert_true(log_end_offset(log) >= 1);
        append(log);
        flush(sim, node, log);
        assert_end_after_cuts(sim, node, other, log_end_offset(log));
        close_when_quiet(sim, node, log);
        sim_close(sim);
    }
}

/* Kafka's LeaderEpochFileCache.truncateFromEnd: the file may know of an epoch whose batches were lost. */
static void an_epoch_begins_where_its_first_batch_is_after_a_cut(void **state)
{
    struct sim *sim = sim_open(&(struct sim_options){.seed = 3});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    struct log *log = open_log(io);
    for (int i = 0; i < 10; i++)
        append_in(log, i < 8 ? 1 : 2);
    assert_int_equal(log_stop(log, io_fs(io)), ERR_OK);
    int64_t size = log_size_bytes(log);
    log_close(log);
    io_file file;
    assert_int_equal(fs_open(io_fs(io), segment, FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_truncate(io_fs(io), file, size / 10 * 5), ERR_OK);
    fs_close(io_fs(io), file);

    log = open_log(io);
    assert_int_equal(log_end_offset(log), 5);
    assert_int_equal(log_last_epoch(log), 1);
    append_in(log, 2);
    int32_t epoch;
    int64_t end_offset;
    log_epoch_end(log, 1, &epoch, &end_offset);
    assert_int_equal(epoch, 1);
    assert_int_equal(end_offset, 5);
    log_close(log);
    sim_close(sim);
}

/* Four batches each of the epochs 2 and 3. A bit flips in the epoch of one, and recovery reads them all. */
static void expect_epochs_after_flip(int batch, uint8_t bit)
{
    enum { EPOCH_LOW_POS = 15 };
    struct sim *sim = sim_open(&(struct sim_options){.seed = 3});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    struct log *log = open_log(io);
    for (int i = 0; i < 8; i++)
        append_in(log, 2 + i / 4);
    assert_int_equal(log_stop(log, io_fs(io)), ERR_OK);
    log_close(log);
    assert_true(sim_disk_rot(sim_node_disk(node), segment, size_of(io_fs(io)) / 8 * batch + EPOCH_LOW_POS, bit));

    log = open_log(io);
    assert_int_equal(log_end_offset(log), 8);
    for (int i = 0; i < 8; i++)
        if (i != batch)
            assert_int_equal(log_epoch_of(log, i), 2 + i / 4);
    struct walk_epochs epochs;
    assert_true(log_copy_epochs(log, log_active(log), (struct log_verification){.is_on = true, .leader_epoch = 3}, &epochs));
    assert_int_equal(epochs.below_epoch, 4); /* so scrubbing finds a raised one */
    assert_int_equal(epochs.from_offset, 0);
    log_close(log);
    sim_close(sim);
}

static void a_flipped_bit_does_not_begin_a_leader_epoch(void **state)
{
    for (int batch = 0; batch < 6; batch++)
        expect_epochs_after_flip(batch, 64);
    for (int batch = 4; batch < 8; batch++)
        expect_epochs_after_flip(batch, 1); /* lowered */
}

static void a_full_disk_postpones_a_truncation_that_has_to_keep_batches(void **state)
{
    struct sim *sim = sim_open(&(struct sim_options){.seed = 3});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    struct log *log = open_log(io);
    for (int i = 0; i < 1000; i++)
        append(log);
    flush(sim, node, log);
    int64_t size = log_size_bytes(log);
    close_when_quiet(sim, node, log);
    io_file file;
    assert_int_equal(fs_open(io_fs(io), segment, FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_write(io_fs(io), file, "x", 1, size / 1000 + 70), ERR_OK);
    fs_close(io_fs(io), file);

    sim_disk_set_free(sim_node_disk(node), 0);
    struct log_options options = {.directory = "/log", .topic_id = {{1}}, .config = &config};
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_NO_SPACE);
    assert_int_equal(size_of(io_fs(io)), size);
    sim_disk_set_free(sim_node_disk(node), 1 << 20);
    log = open_log(io);
    assert_int_equal(log_end_offset(log), 1);
    log_close(log);
    sim_close(sim);
}

static int64_t dropped_pos;

static enum err note_drop(struct fs *fs, io_file file, int64_t pos)
{
    dropped_pos = pos;
    return ERR_OK;
}

static void the_device_is_asked_only_behind_what_is_known_to_be_on_it(void **state)
{
    struct sim *sim = sim_open(&(struct sim_options){.seed = 3});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    struct log *log = open_log(io);
    for (int i = 0; i < 10; i++)
        append(log);
    flush(sim, node, log);
    int64_t batch_bytes = log_size_bytes(log) / 10;
    struct fs_backend noting = *io_fs(io)->backend;
    noting.drop_cache = note_drop;
    io_fs(io)->backend = &noting;
    for (int64_t known = 0; known <= 10; known++) {
        struct log_options options = {.directory = "/log", .topic_id = {{1}}, .config = &config};
        int64_t *const sources[] = {&options.recovery_point, &options.replayed_offset, &options.flushed_offset};
        *sources[known % 3] = known;
        close_when_quiet(sim, node, log);
        dropped_pos = -1;
        assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
        assert_int_equal(log_end_offset(log), 10);
        assert_int_equal(dropped_pos, known < 10 ? known * batch_bytes : -1);
    }
    close_when_quiet(sim, node, log);
    sim_close(sim);
}

static void a_log_without_room_for_more_offsets_is_not_opened(void **state)
{
    struct sim *sim = sim_open(&(struct sim_options){.seed = 3});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(node, 0);
    struct io *io = sim_node_io(node, 0);
    struct log_options options = {.directory = "/log", .topic_id = {{1}}, .config = &config};
    struct log *log;
    assert_int_equal(fs_make_directories(io_fs(io), "/log"), ERR_OK);
    assert_int_equal(fs_write_file(io_fs(io), "/log/09223372034707292159.log", "", 0), ERR_OK);
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_CORRUPT);
    sim_close(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_torn_tail_does_not_come_back),
        cmocka_unit_test(a_flipped_bit_does_not_begin_a_leader_epoch),
        cmocka_unit_test(a_full_disk_postpones_a_truncation_that_has_to_keep_batches),
        cmocka_unit_test(segments_found_after_a_kill_are_there_after_a_flush_and_a_power_cut),
        cmocka_unit_test(logs_that_stop_together_lose_nothing_at_any_step),
        cmocka_unit_test(dropped_segments_do_not_come_back_behind_new_records),
        cmocka_unit_test(a_segment_that_cannot_be_renamed_keeps_those_behind_it),
        cmocka_unit_test(an_epoch_begins_where_its_first_batch_is_after_a_cut),
        cmocka_unit_test(a_log_that_retention_empties_keeps_its_end),
        cmocka_unit_test(what_a_failed_flush_has_lost_is_not_taken_for_durable_after_a_restart),
        cmocka_unit_test(the_device_is_asked_only_behind_what_is_known_to_be_on_it),
        cmocka_unit_test(a_log_without_room_for_more_offsets_is_not_opened),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
