/* Goal: a busy log merges small appends into aligned writes, and neither a reader, a crash nor a full disk can tell.
 * Its journal delays only concurrent appends, and a follower leaves the page cache to the leaders. */
#include "core/log/log_internal.h"
#include "io/reactor/backend.h"
#include "io/sim/sim_drive.h"
#include "core/journal/replay.h"
#include "tests/support/marks.h"
#include "tests/unit/core/log/room.h"

enum { CHUNK = 256 << 10, SMALL = 16000, MODEL_BYTES = 8 << 20, BATCHES_MAX = 4096, MS = 1000000 };
#define SEGMENT_PATH "/log/00000000000000000000.log"

static struct journal *journal;
static struct log *tested;
static struct log_budget budget;
static uint8_t model[MODEL_BYTES], actual[MODEL_BYTES]; /* the segment; each batch has one record */
static int64_t positions[BATCHES_MAX];                  /* by offset */
static struct batch_header header;
static bool has_timestamps;

static void buffer_open(uint64_t seed)
{
    room_open(seed);
    has_timestamps = true;
    config.segment_bytes = 1 << 30;
    config.index_interval_bytes = 4096;
    budget = (struct log_budget){.limit_bytes = 1 << 30, .write_buffer_bytes = CHUNK};
    const struct journal_options options = {.directory = "/data", .bytes = 64 << 20, .linger_ns = MS};
    assert_int_equal(fs_make_directory(io_fs(io), options.directory), ERR_OK);
    assert_int_equal(journal_open(io, &options, &journal), ERR_OK);
    while (journal_is_opening(journal))
        step(node);
    const struct log_options log_options = {
        .directory = "/log", .topic_id = {{1}}, .journal = journal, .config = &config, .budget = &budget};
    assert_int_equal(log_open(io, io_fs(io), &log_options, &tested), ERR_OK);
}

static int buffer_set_up(void **state)
{
    buffer_open(1);
    return 0;
}

static int buffer_tear_down(void **state)
{
    sim_close(sim);
    return 0;
}

static void buffer_run_for(int64_t ns)
{
    sim_node_wake(node);
    sim_run_for(sim, ns);
    log_check(tested);
}

static struct log_piece buffer_next_piece(size_t size)
{
    static uint8_t value[CHUNK];
    struct batch_builder builder;
    int64_t offset = log_end_offset(tested);
    uint8_t *bytes = model + positions[offset];
    assert_true(offset + 1 < BATCHES_MAX);
    memset(value, (int)prng_below(sim_prng(sim), 256), size);
    batch_builder_init(&builder, bytes, (size_t)(MODEL_BYTES - positions[offset]));
    int64_t timestamp_ms = has_timestamps ? 1000 + offset : BATCH_NO_TIMESTAMP;
    assert_true(batch_builder_add(&builder, timestamp_ms, SLICE_NULL, slice_of(value, size), SLICE_NULL, 0));
    struct slice batch = batch_builder_finish(&builder, NULL);
    batch_set_offset(bytes, offset, 0);
    assert_int_equal(batch_read_header(batch.data, batch.length, &header), ERR_OK);
    positions[offset + 1] = positions[offset] + (int64_t)batch.length;
    log_await(tested);
    return (struct log_piece){.data = bytes, .header = &header, .awaits_durability = true};
}

static enum err append_piece(struct log_piece piece)
{
    int appended;
    return log_append(tested, &piece, 1, 0, &appended);
}

static void buffer_commit(void)
{
    log_commit(tested);
    for (int i = 0; log_durable_offset(tested) < log_end_offset(tested); i++) {
        assert_true(i < 100000);
        buffer_run_for(MS / 50);
    }
}

static void buffer_produce(int count)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(append_piece(buffer_next_piece(SMALL)), ERR_OK);
        buffer_commit();
    }
}

static void buffer_fill(void)
{
    buffer_produce(40);
    buffer_run_for(INT64_C(5) * MS);
    assert_true(log_has_buffered_bytes(tested));
}

static int64_t buffer_file_size(void)
{
    struct fs_info info;
    assert_int_equal(fs_info(sim_disk_fs(sim_node_disk(node)), SEGMENT_PATH, &info), ERR_OK);
    return info.size;
}

static void buffer_expect_in_file(int64_t end_offset)
{
    struct fs *fs = sim_disk_fs(sim_node_disk(node));
    io_file file;
    size_t got;
    assert_int_equal(fs_open(fs, SEGMENT_PATH, FS_READ, &file), ERR_OK);
    assert_int_equal(fs_read(fs, file, actual, (size_t)positions[end_offset], 0, &got), ERR_OK);
    fs_close(fs, file);
    assert_int_equal(got, positions[end_offset]);
    assert_int_equal(memcmp(actual, model, got), 0);
}

static struct log_read buffer_read(int64_t offset, int64_t below, bool accepts_buffered)
{
    struct log_read read = {.done = read_done,
                            .offset = offset,
                            .below = below,
                            .max_bytes = MODEL_BYTES,
                            .accepts_buffered = accepts_buffered};
    for (is_read = log_read(tested, &read); !is_read;)
        step(node);
    assert_int_equal(read.err, ERR_OK);
    assert_int_equal(read.pos, positions[offset]);
    assert_int_equal(read.length, positions[below] - positions[offset]);
    return read;
}

static void buffer_finish_read(struct log_read read)
{
    struct slice memory = log_ref_buffered(read.ref, read.pos, read.length);
    size_t got;
    assert_true(read.accepts_buffered || memory.length == 0);
    assert_int_equal(fs_read(io_fs(io), read.file, actual, read.length - memory.length, read.pos, &got), ERR_OK);
    assert_int_equal(got + memory.length, read.length);
    assert_int_equal(memcmp(actual, model + read.pos, got), 0);
    assert_true(memory.length == 0 || memcmp(memory.data, model + read.pos + got, memory.length) == 0);
    log_ref_release(read.ref);
}

static enum journal_target buffer_find_log(struct journal_replay *replay, struct uuid id, int32_t partition,
                                           char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "/log");
    return JOURNAL_TARGET_FOUND;
}

static void buffer_crash(enum sim_crash how)
{
    int64_t durable_offset = log_durable_offset(tested);
    sim_node_crash(node, how);
    sim_node_start(node, 0);
    io = sim_node_io(node, 0);
    struct journal_replay replay = {.find = buffer_find_log, .fs = io_fs(io), .mem = io_mem(io), .directory = "/data"};
    assert_int_equal(journal_replay(&replay), ERR_OK);
    buffer_expect_in_file(durable_offset);
}

static void the_file_of_a_busy_log_grows_by_whole_chunks_while_its_end_is_read(void **state)
{
    buffer_fill();
    int64_t shift = CHUNK - buffer_file_size() % CHUNK;
    assert_int_equal(shift % (CHUNK / 16), 0);
    for (int64_t offset = log_end_offset(tested); offset < 100; offset++) {
        buffer_produce(1);
        buffer_finish_read(buffer_read(offset, offset + 1, true));
        assert_int_equal(buffer_file_size(), (log_size_bytes(tested) + shift) / CHUNK * CHUNK - shift);
    }
}

static void an_append_that_is_acknowledged_at_once_is_in_the_file(void **state)
{
    buffer_fill();
    struct log_piece piece = buffer_next_piece(100);
    piece.awaits_durability = false;
    assert_int_equal(append_piece(piece), ERR_OK);
    buffer_expect_in_file(log_end_offset(tested));
}

static void an_idle_log_completes_its_file_and_frees_its_buffer(void **state)
{
    buffer_fill();
    size_t used = io_mem(io)->used;
    buffer_run_for(INT64_C(1100) * MS);
    buffer_expect_in_file(log_end_offset(tested));
    assert_true(io_mem(io)->used < used - CHUNK);
}

/* Returns how many of the appends have made the file grow. */
static int buffer_produce_slowly(int count, int64_t pause_ms)
{
    int writes = 0;
    for (int i = 0; i < count; i++) {
        int64_t size = buffer_file_size();
        assert_int_equal(append_piece(buffer_next_piece(400)), ERR_OK);
        buffer_commit();
        buffer_run_for(pause_ms * MS);
        writes += buffer_file_size() != size;
    }
    return writes;
}

static void the_size_of_the_buffer_follows_the_rate_of_the_log(void **state)
{
    assert_int_equal(buffer_produce_slowly(60, 20), 60);
    buffer_produce_slowly(20, 20);
    assert_in_range(buffer_produce_slowly(500, 20), 1, 12);
    assert_int_equal(tested->buffer->capacity, 48 << 10);
    assert_true(log_active(tested)->reserved_pos < 2 * log_active(tested)->size);
    buffer_fill();
    assert_int_equal(tested->buffer->capacity, 384 << 10);
    buffer_produce_slowly(150, 20);
    assert_int_equal(tested->buffer->capacity, 48 << 10);
    buffer_finish_read(buffer_read(0, log_end_offset(tested), true));
    buffer_produce_slowly(4, 1100);
    buffer_produce_slowly(1, 0);
    assert_null(tested->buffer);
    buffer_expect_in_file(log_end_offset(tested));
}

static void a_buffered_record_without_a_timestamp_is_kept_for_the_retention_time(void **state)
{
    enum { RETENTION_MS = 300, PAUSE_MS = 20 };
    has_timestamps = false;
    config.retention_ms = RETENTION_MS;
    marks_reset();
    for (int i = 0; i < 300; i++) {
        buffer_produce_slowly(1, PAUSE_MS);
        assert_int_equal(log_retain(tested, io_wall_ms(io), log_end_offset(tested)), 0);
    }
    assert_mark_reached(buffered_bytes_count_as_written_now);
    buffer_run_for(INT64_C(2000) * MS); /* the buffer is written after a second */
    assert_int_equal(log_retain(tested, io_wall_ms(io), log_end_offset(tested)), 1);
}

static void a_slow_log_allocates_nothing_ahead_on_a_drive_with_little_space(void **state)
{
    struct fs_info info;
    sim_disk_set_free(sim_node_disk(node), 1 << 30); /* most of it */
    assert_int_equal(buffer_produce_slowly(300, 20), 300);
    assert_int_equal(fs_file_info(io_fs(io), log_active(tested)->file, &info), ERR_OK);
    assert_true(info.allocated_bytes <= info.size + 4096);
}

static void a_log_is_not_buffered_when_memory_is_short(void **state)
{
    buffer_fill();
    io_mem(io)->limit = io_mem(io)->used + CHUNK / 2;
    buffer_produce(20);
    buffer_expect_in_file(log_end_offset(tested));
}

static void a_stopped_log_has_a_complete_file(void **state)
{
    buffer_fill();
    assert_int_equal(log_stop_write(tested, io_fs(io)), ERR_OK);
    buffer_expect_in_file(log_end_offset(tested));
}

static void a_retired_log_has_a_complete_file(void **state)
{
    buffer_fill();
    log_retire(tested);
    settle_log(node, tested);
    buffer_expect_in_file(log_end_offset(tested));
}

static void a_rolled_segment_has_a_complete_file(void **state)
{
    buffer_fill();
    assert_int_equal(log_roll(tested), ERR_OK);
    buffer_expect_in_file(log_end_offset(tested));
}

static void a_full_disk_has_room_for_every_append_that_succeeded(void **state)
{
    buffer_fill();
    sim_disk_set_free(sim_node_disk(node), 0);
    while (append_piece(buffer_next_piece(SMALL)) == ERR_OK)
        buffer_commit();
    assert_false(log_is_sealed(tested));
    buffer_crash(SIM_KILL);
}

static void a_failed_write_seals_the_log_and_loses_nothing(void **state)
{
    buffer_fill();
    sim_disk_fail(sim_node_disk(node), 1, ERR_IO, false);
    buffer_run_for(INT64_C(1100) * MS);
    assert_true(log_is_sealed(tested) && log_has_buffered_bytes(tested));
    buffer_finish_read(buffer_read(0, log_end_offset(tested), true));
    buffer_crash(SIM_POWER_CUT);
}

static bool was_told_of_seal;

static void buffer_note_seal(struct log_listener *listener)
{
    was_told_of_seal = log_is_sealed(tested);
}

static void a_failed_idle_write_is_reported_at_once(void **state)
{
    static struct log_listener listener = {.moved = buffer_note_seal};
    buffer_fill();
    log_listen(tested, &listener);
    sim_disk_fail(sim_node_disk(node), 1, ERR_IO, false);
    for (int i = 0; i < 2000 && !log_is_sealed(tested); i++)
        buffer_run_for(MS);
    assert_true(was_told_of_seal);
}

static void a_failed_write_for_a_reader_is_reported_at_once(void **state)
{
    static struct log_listener listener = {.moved = buffer_note_seal};
    buffer_fill();
    log_listen(tested, &listener);
    was_told_of_seal = false;
    sim_disk_fail(sim_node_disk(node), 1, ERR_IO, false);
    int64_t end = log_end_offset(tested);
    struct log_read read = {.done = read_done, .offset = end - 1, .below = end, .max_bytes = MODEL_BYTES};
    for (is_read = log_read(tested, &read); !is_read;)
        step(node);
    assert_int_equal(read.err, ERR_IO);
    buffer_run_for(MS);
    assert_true(was_told_of_seal);
    if (read.ref != NULL)
        log_ref_release(read.ref);
}

static void a_reader_of_the_file_finds_all_bytes_there_and_ends_the_buffering(void **state)
{
    buffer_fill();
    buffer_finish_read(buffer_read(0, log_end_offset(tested), false));
    buffer_produce(3);
    buffer_expect_in_file(log_end_offset(tested));
}

static void buffer_find_done(struct log_find *find)
{
    assert_int_equal(find->err, ERR_OK);
}

static void a_search_by_timestamp_finds_a_buffered_record_without_a_write_on_the_event_loop(void **state)
{
    buffer_fill();
    uint64_t writes = io_stats(io)->inline_writes;
    struct log_find find = {.done = buffer_find_done, .at = LOG_AT_MAX, .below = log_end_offset(tested)};
    log_find(tested, &find);
    buffer_run_for(INT64_C(10) * MS);
    assert_int_equal(find.offset, log_end_offset(tested) - 1);
    assert_int_equal(io_stats(io)->inline_writes, writes);
}

static void a_copy_that_ends_inside_a_batch_and_continues_later_has_a_hole(void **state)
{
    buffer_fill();
    flush(node, tested);
    memset(actual, 0, sizeof actual);
    assert_int_equal(fs_write(io_fs(io), log_active(tested)->file, actual, (size_t)(positions[30] - CHUNK), CHUNK),
                     ERR_OK);
    log_close(tested);
    tested = open_on(node, 40, NULL);
    assert_true(read_bytes(node, tested, 16, actual, SMALL) > 0);
    assert_int_equal(get_i64(actual), 30);
    assert_true(log_damage_at(tested, 0)->is_hole);
}

static void zeroed_blocks_are_corruption_and_not_a_hole(void **state)
{
    buffer_fill();
    flush(node, tested);
    memset(actual, 0, sizeof actual);
    assert_int_equal(fs_write(io_fs(io), log_active(tested)->file, actual, 64 << 10, CHUNK), ERR_OK);
    log_close(tested);
    tested = open_on(node, 40, NULL);
    assert_int_equal(log_damage_count(tested), 1);
    assert_false(log_damage_at(tested, 0)->is_hole);
}

static void buffer_find_refused(struct log_find *find)
{
    assert_int_equal(find->err, ERR_AGAIN);
}

static _Atomic(bool) is_stalled;
static int overdue_count;

static void buffer_overdue_changed(struct log_drive *drive, bool is_overdue)
{
    overdue_count += is_overdue ? 1 : -1;
}

static void buffer_called_inline(struct sim_hang *hang, const char *call, const char *path)
{
    fail_msg("%s of %s blocks the event loop", call, path);
}

static void buffer_hang_drive(bool is_known)
{
    static struct sim_hang hang = {"/log", buffer_called_inline};
    static struct log_drive drive;
    drive = (struct log_drive){.is_stalled = &is_stalled, .overdue_changed = buffer_overdue_changed};
    is_stalled = is_known;
    assert_int_equal(log_drive_init(&drive, io), ERR_OK);
    log_set_drive(tested, &drive);
    sim_drive_hang(sim_node_disk(node), &hang);
}

static void buffer_end_hang(void)
{
    buffer_run_for(INT64_C(2000) * MS);
    assert_true(overdue_count == 1 && log_is_busy(tested) && log_is_stalled(tested));
    sim_drive_hang(sim_node_disk(node), NULL);
    buffer_run_for(INT64_C(2000) * MS);
    assert_true(overdue_count == 0 && !log_is_stalled(tested) && !log_is_sealed(tested));
}

static void a_search_by_timestamp_does_not_write_to_a_stalled_directory(void **state)
{
    buffer_fill();
    buffer_hang_drive(true);
    struct log_find find = {.done = buffer_find_refused, .at = LOG_AT_MAX, .below = log_end_offset(tested)};
    log_find(tested, &find);
    buffer_run_for(INT64_C(10) * MS);
    assert_true(find.err == ERR_AGAIN && log_has_buffered_bytes(tested));
}

static void buffer_write_done(struct log_write *write)
{
    assert_int_equal(write->err, ERR_OK);
}

static void buffer_append_across_hang(void)
{
    int64_t end_offset = log_end_offset(tested);
    struct log_piece piece = buffer_next_piece(CHUNK - 1000);
    struct log_write write = {.done = buffer_write_done, .pieces = &piece, .count = 1};
    buffer_hang_drive(false);
    assert_int_equal(append_piece(piece), ERR_AGAIN);
    assert_true(log_has_overdue_call(tested));
    log_resume_write(tested, &write, 0);
    assert_int_equal(log_end_offset(tested), end_offset);
    buffer_end_hang();
    assert_true(write.appended == 1 && log_end_offset(tested) == end_offset + 1 && !log_is_writing(tested));
}

static void an_overdue_append_is_stored_once_when_the_drive_responds(void **state)
{
    buffer_fill();
    buffer_append_across_hang();
    buffer_expect_in_file(41);
    assert_int_equal(buffer_file_size(), positions[41]);
}

static void an_append_waits_for_its_overdue_segment_roll(void **state)
{
    buffer_fill();
    assert_int_equal(write_buffer_close(tested), ERR_OK);
    config.segment_bytes = (int32_t)positions[40];
    buffer_append_across_hang();
    assert_true(log_segment_count(tested) == 2 && log_active(tested)->base_offset == 40);
}

static void an_overdue_roll_that_is_not_repeated_leaves_no_file(void **state)
{
    struct fs_info info;
    buffer_produce(1);
    buffer_hang_drive(false);
    assert_int_equal(log_roll(tested), ERR_AGAIN);
    buffer_end_hang();
    assert_int_equal(fs_info(io_fs(io), "/log/00000000000000000001.log", &info), ERR_NOT_FOUND);
}

static void an_overdue_deletion_is_completed_when_the_drive_responds(void **state)
{
    buffer_produce(1);
    assert_int_equal(log_roll(tested), ERR_OK);
    buffer_produce(1);
    flush(node, tested);
    buffer_hang_drive(false);
    assert_int_equal(log_advance_start(tested, 1), ERR_OK);
    assert_int_equal(log_segment_count(tested), 2);
    buffer_end_hang();
    assert_int_equal(log_segment_count(tested), 1);
}

static void a_repair_mark_is_written_when_the_drive_responds(void **state)
{
    struct fs_info info;
    buffer_produce(2);
    buffer_hang_drive(false);
    assert_true(log_mark_for_repair(tested, 1));
    buffer_end_hang();
    log_tick(tested, io_wall_ms(io));
    assert_int_equal(fs_info(io_fs(io), "/log/00000000000000000001.damaged", &info), ERR_OK);
}

static void buffer_wrote_inline(struct sim_hang *hang, const char *call, const char *path)
{
    assert_string_equal(call, "pwritev2");
}

static void no_call_outlives_a_closed_log(void **state)
{
    buffer_fill();
    buffer_hang_drive(false);
    struct sim_hang hang = {"/log", buffer_wrote_inline};
    sim_drive_hang(sim_node_disk(node), &hang);
    log_close(tested);
    sim_drive_hang(sim_node_disk(node), NULL);
    assert_int_equal(overdue_count, 0);
    buffer_expect_in_file(40);
}

static void buffer_random_append(struct prng *prng)
{
    struct log_piece piece = buffer_next_piece(1 + prng_below(prng, prng_chance(prng, 20000) ? 150000 : 20000));
    piece.awaits_durability = !prng_chance(prng, 20000);
    if (prng_chance(prng, 300000) && !log_can_buffer(tested, &piece, 1)) {
        struct log_write write = {.done = buffer_write_done, .pieces = &piece, .count = 1};
        for (log_write(tested, &write); log_is_writing(tested);)
            step(node);
        return;
    }
    sim_disk_fail(sim_node_disk(node), prng_chance(prng, 100000), ERR_NO_SPACE, false);
    enum err err = append_piece(piece);
    assert_true(err == ERR_OK || err == ERR_NO_SPACE);
    sim_disk_fail(sim_node_disk(node), 0, ERR_OK, false);
}

static void buffer_random_step(struct prng *prng, struct log_read *held)
{
    int64_t end = log_end_offset(tested), offset = end - 1 - (int64_t)prng_below(prng, end < 40 ? end : 40);
    uint64_t choice = prng_below(prng, 100);
    if (choice < 12 && held->ref != NULL) {
        buffer_finish_read(*held);
        held->ref = NULL;
    }
    if (choice == 0 && offset > 0) {
        settle_log(node, tested);
        assert_int_equal(cut(node, tested, offset, false), ERR_OK);
    } else if (choice < 12) {
        *held = buffer_read(offset, offset + 1 + (int64_t)prng_below(prng, end - offset),
                            choice > 1 || prng_chance(prng, 900000));
    } else if (choice < 14) {
        log_flush(tested);
    } else if (choice < 15) {
        buffer_run_for((int64_t)prng_below(prng, 1200) * MS);
    } else if (choice < 50) {
        buffer_commit();
    } else {
        buffer_random_append(prng);
    }
    log_check(tested);
}

static void random_operations_keep_every_read_and_every_durable_record_intact(void **state)
{
    int buffered_crashes = 0;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct log_read held = {0};
        buffer_open(seed);
        buffer_fill();
        sim_disk_faults(sim_node_disk(node))->cold_ppm = 300000;
        for (int i = 0; i < 600; i++)
            buffer_random_step(sim_prng(sim), &held);
        buffered_crashes += log_has_buffered_bytes(tested);
        buffer_crash(seed % 2 == 0 ? SIM_KILL : SIM_POWER_CUT);
        sim_close(sim);
    }
    assert_true(buffered_crashes >= 5);
}

/* ---- group commit ------------------------------------------------------------------------------------------------ */

static uint64_t buffer_journal_writes(void)
{
    struct journal_stats stats;
    journal_read_stats(journal, &stats);
    return stats.writes;
}

/* A simulated write takes 300 us on average, and 900 us with the pause. */
static void concurrent_appends_share_journal_writes_and_a_lone_one_is_not_delayed(void **state)
{
    for (int i = 0; i < 1000; i++) {
        assert_int_equal(append_piece(buffer_next_piece(100)), ERR_OK);
        log_commit(tested);
        buffer_run_for(MS / 10);
    }
    assert_in_range(buffer_journal_writes(), 50, 250);
    buffer_produce(60);
    int64_t began_ns = sim_now_ns(sim);
    buffer_produce(30);
    assert_in_range((sim_now_ns(sim) - began_ns) / 30, 0, MS / 2);
}

/* ---- eviction ---------------------------------------------------------------------------------------------------- */

static int64_t evicted_pos;

static void buffer_note_eviction(struct fs *fs, io_file file, int64_t pos, int64_t end_pos)
{
    assert_int_equal(pos, evicted_pos);
    evicted_pos = end_pos;
}

static void buffer_follow(int count)
{
    for (int i = 0; i < count; i++) {
        struct log_piece piece = buffer_next_piece(SMALL);
        piece.is_taken = true;
        assert_int_equal(append_piece(piece), ERR_OK);
        buffer_commit();
    }
    flush(node, tested);
}

static void only_a_follower_without_readers_is_evicted_from_the_page_cache(void **state)
{
    static struct fs_backend noting;
    noting = *io_fs(io)->backend;
    noting.evict = buffer_note_eviction;
    io_fs(io)->backend = &noting;
    buffer_produce(100);
    flush(node, tested);
    assert_int_equal(evicted_pos, 0);
    buffer_follow(100);
    assert_in_range(log_size_bytes(tested) - evicted_pos, 128 << 10, 1 << 20);
    struct log_read cold = buffer_read(100, 101, true), tail = buffer_read(199, 200, true);
    assert_true(!cold.hot && tail.hot);
    buffer_finish_read(cold);
    buffer_finish_read(tail);
    int64_t before = evicted_pos;
    buffer_follow(100);
    assert_int_equal(evicted_pos, before);
}

static void a_backlog_in_the_active_segment_is_not_assumed_to_be_cached(void **state)
{
    buffer_produce(400);
    assert_false(buffer_read(0, 60, true).hot);
    assert_false(buffer_read(0, 3, true).hot);
    assert_true(buffer_read(340, 400, true).hot);
}

int main(void)
{
#define BUFFER_TEST(name) cmocka_unit_test_setup_teardown(name, buffer_set_up, buffer_tear_down)
    const struct CMUnitTest tests[] = {
        BUFFER_TEST(the_file_of_a_busy_log_grows_by_whole_chunks_while_its_end_is_read),
        BUFFER_TEST(an_append_that_is_acknowledged_at_once_is_in_the_file),
        BUFFER_TEST(an_idle_log_completes_its_file_and_frees_its_buffer),
        BUFFER_TEST(the_size_of_the_buffer_follows_the_rate_of_the_log),
        BUFFER_TEST(a_buffered_record_without_a_timestamp_is_kept_for_the_retention_time),
        BUFFER_TEST(a_slow_log_allocates_nothing_ahead_on_a_drive_with_little_space),
        BUFFER_TEST(a_log_is_not_buffered_when_memory_is_short),
        BUFFER_TEST(a_stopped_log_has_a_complete_file),
        BUFFER_TEST(a_retired_log_has_a_complete_file),
        BUFFER_TEST(a_rolled_segment_has_a_complete_file),
        BUFFER_TEST(a_full_disk_has_room_for_every_append_that_succeeded),
        BUFFER_TEST(a_failed_write_seals_the_log_and_loses_nothing),
        BUFFER_TEST(a_failed_idle_write_is_reported_at_once),
        BUFFER_TEST(a_failed_write_for_a_reader_is_reported_at_once),
        BUFFER_TEST(a_reader_of_the_file_finds_all_bytes_there_and_ends_the_buffering),
        BUFFER_TEST(a_search_by_timestamp_finds_a_buffered_record_without_a_write_on_the_event_loop),
        BUFFER_TEST(a_copy_that_ends_inside_a_batch_and_continues_later_has_a_hole),
        BUFFER_TEST(zeroed_blocks_are_corruption_and_not_a_hole),
        BUFFER_TEST(a_search_by_timestamp_does_not_write_to_a_stalled_directory),
        BUFFER_TEST(an_overdue_append_is_stored_once_when_the_drive_responds),
        BUFFER_TEST(an_append_waits_for_its_overdue_segment_roll),
        BUFFER_TEST(an_overdue_roll_that_is_not_repeated_leaves_no_file),
        BUFFER_TEST(an_overdue_deletion_is_completed_when_the_drive_responds),
        BUFFER_TEST(a_repair_mark_is_written_when_the_drive_responds),
        BUFFER_TEST(no_call_outlives_a_closed_log),
        cmocka_unit_test(random_operations_keep_every_read_and_every_durable_record_intact),
        BUFFER_TEST(concurrent_appends_share_journal_writes_and_a_lone_one_is_not_delayed),
        BUFFER_TEST(only_a_follower_without_readers_is_evicted_from_the_page_cache),
        BUFFER_TEST(a_backlog_in_the_active_segment_is_not_assumed_to_be_cached),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
