/* Goal: a log that is cut ends where it was told to, for readers, indexes, epochs and the next start; and whenever the
 * power goes or something fails, there is the old log or a part of it that has all that stays. */
#include "core/log/follower/log_peek.h"
#include "core/log/log_internal.h"
#include "core/log/log_scrub.h"
#include "tests/unit/core/log/room.h"

enum { BATCHES = 40, DRAWS = 3, IMAGES_MAX = 4000 };

static uint8_t bytes[1 << 16];

static int64_t base_at(struct log *log, int64_t offset)
{
    struct batch_header header;
    size_t got = read_bytes(node, log, offset, bytes, sizeof bytes);
    if (got == 0)
        return -1;
    assert_int_equal(batch_read_header(bytes, got, &header), ERR_OK);
    return header.base_offset;
}

static struct log *filled(int64_t *end_offset)
{
    struct log *log = open_on(node, 0, NULL);
    for (int i = 0; i < BATCHES; i++)
        append(log, 1 + i / 10, 1 + i % 3);
    flush(node, log);
    *end_offset = log_end_offset(log);
    assert_true(log_segment_count(log) > 4);
    return log;
}

static void close_all(struct log *log)
{
    settle_log(node, log);
    log_close(log);
    sim_close(sim);
}

static void a_cut_ends_the_log_at_a_batch_wherever_it_is(void **state)
{
    int64_t end;
    for (int64_t offset = 1; offset < 2 * BATCHES - 2; offset++) {
        room_open((uint64_t)offset);
        struct log *log = filled(&end);
        int64_t size = log_size_bytes(log), base = base_at(log, offset);
        assert_int_equal(cut(node, log, offset, false), ERR_OK);
        assert_int_equal(log_end_offset(log), base);
        assert_int_equal(log_durable_offset(log), base);
        assert_true(log_size_bytes(log) < size);
        log_check(log);
        append(log, 9, 2); /* another leader's */
        flush(node, log);
        for (int64_t at = 0; at < log_end_offset(log); at++)
            assert_true(base_at(log, at) <= at && base_at(log, at) >= at - 2);
        assert_int_equal(base_at(log, base), base);
        settle_log(node, log);
        log_close(log);
        log = open_on(node, 0, NULL);
        assert_int_equal(log_end_offset(log), base + 2);
        assert_int_equal(log_last_epoch(log), 9);
        assert_int_equal(log_last_epoch_start(log), base);
        close_all(log);
    }
}

static void a_cut_at_or_behind_the_end_only_forgets_epochs(void **state)
{
    int64_t end;
    room_open(1);
    struct log *log = filled(&end);
    assert_int_equal(log_begin_epoch(log, 7), ERR_OK);
    assert_int_equal(log_last_epoch(log), 7);
    assert_int_equal(cut(node, log, end + 5, false), ERR_OK);
    assert_int_equal(log_last_epoch(log), 7);
    assert_int_equal(cut(node, log, end, false), ERR_OK); /* KAFKA-10706 */
    assert_int_equal(log_last_epoch(log), 4);
    assert_int_equal(log_end_offset(log), end);
    close_all(log);
}

static void a_truncation_forgets_a_deferred_find_only_if_it_removes_that_batch(void **state)
{
    int64_t end;
    room_open(1);
    struct log *log = filled(&end);
    struct segment *segment = log_segment_of(log, 0);
    struct batch_header first;
    assert_true(log_peek(log, &(struct log_peek){0}, 0, &first));
    segment->scrub.has_logged_find = log->corruption.has_logged_find = true;
    segment->scrub.logged_pos = (int64_t)first.size;
    assert_int_equal(cut(node, log, 3, false), ERR_OK);
    assert_true(log_has_corruption(log));
    assert_int_equal(cut(node, log, 1, false), ERR_OK);
    assert_false(log_has_corruption(log));
    close_all(log);
}

/* A repair truncates at a later corrupt range while this log has the only copy of the batches before it. */
static void a_corrupt_batch_does_not_make_a_truncation_end_earlier(void **state)
{
    static const int64_t offsets[] = {3, 7}; /* right after the second batch, and two batches later */
    int64_t end;
    char path[SEGMENT_PATH_MAX];
    struct batch_header first;
    for (size_t i = 0; i < COUNT_OF(offsets); i++)
        for (int at = 0; at <= BATCH_HEADER_BYTES; at++) {
            room_open(1);
            config.index_interval_bytes = 4096; /* the search begins before the corrupt batch */
            struct log *log = filled(&end);
            assert_true(log_segment_of(log, 0)->end_offset > offsets[i]);
            assert_true(log_peek(log, &(struct log_peek){0}, 0, &first));
            assert_true(segment_path(log_directory(log), 0, ".log", path));
            assert_true(sim_disk_rot(sim_node_disk(node), path, (int64_t)first.size + at, 0x10));
            assert_int_equal(cut(node, log, offsets[i], false), ERR_OK);
            assert_int_equal(log_end_offset(log), offsets[i]);
            close_all(log);
        }
}

static void a_peek_finds_the_same_batch_as_a_read_also_before_the_index_is_loaded(void **state)
{
    int64_t end, bases[3 * BATCHES];
    struct log_peek rising = {0};
    struct batch_header header;
    room_open(1);
    struct log *log = filled(&end);
    for (int64_t offset = 0; offset < end; offset++)
        bases[offset] = base_at(log, offset);
    for (int starts = 0; starts < 2; starts++) {
        for (int64_t offset = 0; offset < end; offset++) {
            assert_true(log_peek(log, &(struct log_peek){0}, offset, &header) && header.base_offset == bases[offset]);
            assert_true(log_peek(log, &rising, offset, &header) && header.base_offset == bases[offset]);
        }
        settle_log(node, log);
        log_close(log);
        log = open_on(node, end, NULL);
    }
    assert_false(log_peek(log, &rising, end, &header));
    close_all(log);
}

static void an_empty_log_begins_where_it_is_told_to(void **state)
{
    int64_t end, to[] = {0, 1, 30, 79, 5000, 10000000000};
    for (size_t i = 0; i < COUNT_OF(to); i++) {
        room_open(i + 1);
        struct log *log = filled(&end);
        if (i == 2) /* below the start */
            assert_int_equal(log_advance_start(log, 50), ERR_OK);
        assert_int_equal(cut(node, log, to[i], i != 2), ERR_OK);
        for (int round = 0; round < 2; round++) {
            assert_int_equal(log_start_offset(log), to[i]);
            assert_int_equal(log_end_offset(log), to[i]);
            assert_int_equal(log_size_bytes(log), 0);
            assert_int_equal(log_last_epoch(log), -1);
            settle_log(node, log);
            log_close(log);
            log = open_on(node, 0, NULL);
        }
        append(log, 5, 3);
        assert_int_equal(base_at(log, to[i]), to[i]);
        close_all(log);
    }
}

/* A fetch holds what it has found while it is on its way to a slow client. */
static void readers_keep_the_bytes_that_are_cut(void **state)
{
    int64_t end;
    uint8_t before[4096], after[4096];
    size_t got;
    for (int restarts = 0; restarts < 2; restarts++) {
        room_open(3);
        struct log *log = filled(&end);
        struct log_read reads[BATCHES];
        int64_t offset = 33;
        for (int i = 0; i < BATCHES; i++) {
            reads[i] = (struct log_read){.done = read_done, .offset = i, .below = end, .max_bytes = 4096};
            assert_true(log_read(log, &reads[i]));
            assert_non_null(reads[i].ref);
        }
        assert_int_equal(fs_read(io_fs(io), reads[30].file, before, reads[30].length, reads[30].pos, &got), ERR_OK);
        assert_int_equal(cut(node, log, restarts ? 0 : offset, restarts), ERR_OK);
        int64_t base = log_end_offset(log);
        for (int i = 0; i < 10; i++)
            append(log, 9, 1);
        log_flush(log);
        while (log_is_flushing(log))
            step(node);
        assert_true(restarts || log_recovery_point(log) < base); /* a start looks at the file that is too long */
        assert_int_equal(fs_read(io_fs(io), reads[30].file, after, reads[30].length, reads[30].pos, &got), ERR_OK);
        assert_int_equal(got, reads[30].length);
        assert_memory_equal(before, after, got);
        for (int i = 0; i < BATCHES; i++)
            log_ref_release(reads[i].ref);
        for (int i = 0; i < 3; i++) { /* the first finds an index being written */
            log_tick(log, io_wall_ms(io));
            settle_log(node, log);
        }
        assert_int_equal(log_recovery_point(log), log_end_offset(log));
        for (int64_t at = base; at < base + 10; at++)
            assert_int_equal(base_at(log, at), at);
        close_all(log);
    }
}

/* Somebody has removed a segment: what was in it comes from the leader, from where the log is cut. */
static void a_cut_takes_a_hole_with_it(void **state)
{
    int64_t end;
    room_open(5);
    struct log *log = filled(&end);
    settle_log(node, log);
    log_close(log);
    char path[FS_PATH_MAX];
    int64_t gone = 0;
    for (int64_t base = 20; gone == 0; base++) {
        snprintf(path, sizeof path, "/log/%020lld.log", (long long)base);
        gone = fs_unlink(io_fs(io), path) == ERR_OK ? base : 0;
    }
    struct log_options options = {.directory = "/log", .topic_id = {{1}}, .flushed_offset = end, .config = &config};
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    assert_int_equal(log_damage_count(log), 1);
    assert_int_equal(log_end_offset(log), end);
    assert_int_equal(cut(node, log, gone + 1, false), ERR_OK);
    assert_int_equal(log_damage_count(log), 0);
    assert_int_equal(log_end_offset(log), gone);
    append(log, 9, 2);
    assert_int_equal(base_at(log, gone), gone);
    close_all(log);
}

/* ---- whatever happens -------------------------------------------------------------------------------------------- */

static struct sim_disk *images[IMAGES_MAX];
static int image_count;

static void before_operation(struct sim_disk_watch *watch, struct sim_disk *disk)
{
    for (int i = 0; i < DRAWS; i++) {
        assert_true(image_count < IMAGES_MAX);
        images[image_count++] = sim_disk_after_cut(disk, sim_prng(sim));
    }
}

/* Batches of the old log from its start to an end that is not below `least`, and nothing else. */
static void check_prefix(struct sim_disk *image, struct slice old, int64_t recovery_point, int64_t least, int64_t most)
{
    sim_node_crash(other, SIM_KILL);
    sim_node_set_disk(other, image);
    sim_node_start(other, 0);
    struct log *log = open_on(other, recovery_point, NULL);
    size_t at = 0;
    assert_in_range(log_end_offset(log), least, most);
    assert_int_equal(log_damage_count(log), 0);
    for (int64_t offset = 0; offset < log_end_offset(log);) {
        struct batch_header header;
        size_t got = read_bytes(other, log, offset, bytes, sizeof bytes);
        assert_int_equal(batch_read_header(bytes, got, &header), ERR_OK);
        assert_int_equal(header.base_offset, offset);
        assert_true(at + header.size <= old.length);
        assert_memory_equal(bytes, old.data + at, header.size);
        at += header.size;
        offset = batch_last_offset(&header) + 1;
    }
    settle_log(other, log);
    log_close(log);
}

static struct slice whole(struct log *log, uint8_t *to, size_t room)
{
    size_t length = 0;
    for (int64_t offset = 0; offset < log_end_offset(log);) {
        struct batch_header header;
        size_t got = read_bytes(node, log, offset, bytes, sizeof bytes);
        assert_int_equal(batch_read_header(bytes, got, &header), ERR_OK);
        assert_true(length + header.size <= room);
        memcpy(to + length, bytes, header.size);
        length += header.size;
        offset = batch_last_offset(&header) + 1;
    }
    return slice_of(to, length);
}

static void when_the_power_goes_there_is_no_gap(void **state)
{
    static struct sim_disk_watch watch = {.before = before_operation};
    static uint8_t copy[1 << 16];
    int64_t end, to[] = {3, 17, 40, 61, 76};
    int looked = 0;
    for (size_t i = 0; i < 2 * COUNT_OF(to); i++) {
        room_open(i + 1);
        struct log *log = filled(&end);
        struct slice old = whole(log, copy, sizeof copy);
        struct log_read read = {.done = read_done, .offset = to[i / 2], .below = end, .max_bytes = 4096};
        int64_t floor = log_truncation_floor(log, to[i / 2], false);
        bool is_held = i % 2 == 1 && log_read(log, &read);
        image_count = 0;
        sim_disk_set_watch(sim_node_disk(node), &watch);
        assert_int_equal(cut(node, log, to[i / 2], false), ERR_OK);
        before_operation(&watch, sim_node_disk(node));
        sim_disk_set_watch(sim_node_disk(node), NULL);
        int64_t cut_end = log_end_offset(log);
        for (int k = 0; k < image_count; k++)
            check_prefix(images[k], old, floor, cut_end, k < image_count - DRAWS ? end : is_held ? end : cut_end);
        looked += image_count;
        if (is_held)
            log_ref_release(read.ref);
        close_all(log);
    }
    assert_true(looked > 100);
}

/* A sealed log takes its whole directory offline. */
static void a_log_that_is_deleted_while_it_is_cut_has_not_failed(void **state)
{
    int64_t end;
    struct log_truncation begun = {.done = cut_done, .offset = 33};
    room_open(3);
    struct log *log = filled(&end);
    is_cut = false;
    log_truncate(log, &begun);
    log_retire(log);
    while (!is_cut)
        step(node);
    assert_int_equal(begun.err, ERR_SEALED);
    assert_false(log_is_sealed(log));
    close_all(log);
}

static int64_t told_end;

static bool note_told(struct log_observer *observer, const struct batch_header *header, struct slice marker,
                      struct log_aborted *aborted)
{
    assert_true(header->base_offset >= told_end);
    told_end = batch_last_offset(header) + 1;
    return false;
}

static void replay_done(struct log_replay *replay)
{
    is_cut = true;
}

static void a_replay_goes_on_when_its_segment_is_taken_out(void **state)
{
    int64_t end;
    struct log_observer observer = {.batch = note_told};
    struct log_replay replay = {.done = replay_done, .observer = &observer};
    room_open(3);
    struct log *log = filled(&end);
    int before = log_segment_count(log);
    is_cut = false;
    log_replay(log, &replay);
    assert_int_equal(log_advance_start(log, end / 2), ERR_OK);
    log_retain(log, io_wall_ms(io), end);
    assert_true(log_segment_count(log) < before);
    while (!is_cut)
        step(node);
    assert_int_equal(replay.err, ERR_OK);
    assert_int_equal(told_end, end);
    close_all(log);
}

static void a_cut_of_nothing_starts_no_second_flush(void **state)
{
    int64_t end;
    room_open(3);
    struct log *log = filled(&end);
    sim_disk_faults(sim_node_disk(node))->hangs_until_ns = sim_now_ns(sim) + 1000000000;
    append(log, 9, 1);
    log_flush(log);
    while (!log->flush.running)
        step(node);
    append(log, 9, 1);
    log_flush(log);
    assert_int_equal(cut(node, log, end + 2, false), ERR_OK);
    settle_log(node, log);
    assert_int_equal(log_durable_offset(log), end + 2);
    close_all(log);
}

static const char *kept_suffix;

static bool add_set_aside_bytes(void *context, const char *name, bool is_directory)
{
    char path[FS_PATH_MAX];
    struct fs_info info;
    snprintf(path, sizeof path, "/log/%s", name);
    if (strstr(name, kept_suffix) != NULL && fs_info(sim_disk_fs(sim_node_disk(node)), path, &info) == ERR_OK)
        *(int64_t *)context += info.size;
    return true;
}

static void a_truncation_can_set_aside_every_byte_that_it_removes(void **state)
{
    int64_t end;
    kept_suffix = ".truncated";
    for (int64_t offset = 0; offset < 2 * BATCHES - 2; offset++) {
        room_open((uint64_t)offset + 1);
        struct log *log = filled(&end);
        int64_t size = log_size_bytes(log), kept_bytes = 0;
        struct log_truncation change = {.done = cut_done, .offset = offset, .sets_aside = true};
        is_cut = false;
        log_truncate(log, &change);
        while (!is_cut)
            step(node);
        assert_int_equal(change.err, ERR_OK);
        end = log_end_offset(log);
        settle_log(node, log);
        log_close(log);
        log = open_on(node, 0, NULL);
        assert_int_equal(log_end_offset(log), end);
        assert_int_equal(fs_list(sim_disk_fs(sim_node_disk(node)), "/log", add_set_aside_bytes, &kept_bytes), ERR_OK);
        assert_true(kept_bytes > 0);
        assert_int_equal(kept_bytes, size - log_size_bytes(log));
        close_all(log);
    }
}

static int64_t discard_from(struct log *log, int64_t offset)
{
    int64_t size = log_size_bytes(log);
    struct log_truncation change = {.done = cut_done, .offset = offset, .discards = true};
    is_cut = false;
    log_truncate(log, &change);
    while (!is_cut)
        step(node);
    assert_int_equal(change.err, ERR_OK);
    settle_log(node, log);
    return size - log_size_bytes(log);
}

static int64_t discarded_bytes_at(struct log *log, int64_t now_ms)
{
    int64_t kept_bytes = 0;
    kept_suffix = ".discarded";
    log_tick(log, now_ms);
    settle_log(node, log);
    assert_int_equal(fs_list(sim_disk_fs(sim_node_disk(node)), "/log", add_set_aside_bytes, &kept_bytes), ERR_OK);
    return kept_bytes;
}

static void discarded_records_expire_after_a_week_or_with_retention_also_after_a_restart(void **state)
{
    enum { DAY_MS = 86400000 };
    for (int days = 7; days > 0; days -= 4) {
        int64_t end;
        room_open((uint64_t)days);
        config.retention_ms = days == 7 ? -1 : days * DAY_MS;
        struct log *log = filled(&end);
        int64_t removed_bytes = discard_from(log, 31), now_ms = io_wall_ms(io);
        if (days == 7) {
            log_close(log);
            log = open_on(node, 0, NULL);
        }
        assert_int_equal(discarded_bytes_at(log, now_ms + (days - 1) * DAY_MS), removed_bytes);
        assert_int_equal(discarded_bytes_at(log, now_ms + days * DAY_MS + 1), 0);
        close_all(log);
    }
}

static void discarding_needs_no_free_space(void **state)
{
    int64_t end;
    room_open(1);
    struct log *log = filled(&end);
    sim_disk_set_free(sim_node_disk(node), 0);
    assert_true(discard_from(log, 31) > 0);
    close_all(log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_ends_the_log_at_a_batch_wherever_it_is),
        cmocka_unit_test(discarded_records_expire_after_a_week_or_with_retention_also_after_a_restart),
        cmocka_unit_test(discarding_needs_no_free_space),
        cmocka_unit_test(a_truncation_can_set_aside_every_byte_that_it_removes),
        cmocka_unit_test(a_cut_at_or_behind_the_end_only_forgets_epochs),
        cmocka_unit_test(a_truncation_forgets_a_deferred_find_only_if_it_removes_that_batch),
        cmocka_unit_test(a_corrupt_batch_does_not_make_a_truncation_end_earlier),
        cmocka_unit_test(a_peek_finds_the_same_batch_as_a_read_also_before_the_index_is_loaded),
        cmocka_unit_test(an_empty_log_begins_where_it_is_told_to),
        cmocka_unit_test(readers_keep_the_bytes_that_are_cut),
        cmocka_unit_test(a_cut_takes_a_hole_with_it),
        cmocka_unit_test(when_the_power_goes_there_is_no_gap),
        cmocka_unit_test(a_log_that_is_deleted_while_it_is_cut_has_not_failed),
        cmocka_unit_test(a_replay_goes_on_when_its_segment_is_taken_out),
        cmocka_unit_test(a_cut_of_nothing_starts_no_second_flush),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
