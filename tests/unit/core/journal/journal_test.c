/* Goal: what the journal has called durable is in its segments after a power cut and a replay, whatever was written,
 * flushed, rolled, compacted and deleted meanwhile; a ring without space makes nobody wait; damage is told from a torn
 * end. Method: logs that are only files with offsets of one byte, on a simulated disk that is cut again and again. */
#include "io/reactor/backend.h"
#include "io/sim/sim_disk.h"
#include "tests/unit/core/journal/fixture.h"

static void commit_and_run(struct world *world, int64_t duration_ns)
{
    journal_commit(world->journal);
    sim_node_wake(world->node);
    sim_run_for(world->sim, duration_ns);
}

static void what_was_called_durable_is_there_after_a_power_cut(void **state)
{
    static const int64_t sizes[] = {64 << 10, 256 << 10, 4 << 20};
    int64_t refused = 0, compactions = 0;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct world world;
        open_world(&world, seed, sizes[seed % 3]);
        world.lag_ppm = seed % 4 == 0 ? 1000000 : 0;
        world.part_ppm = seed % 3 == 0 ? 300000 : 0;
        live(&world, 600);
        refused += world.refused;
        compactions += world.compactions;
        close_world(&world, true);
    }
    assert_true(refused > 0 && compactions > 20);
}

/* RINGMAIN_CUTS: how many, for a long run. */
static void so_it_is_with_1_to_500_logs(void **state)
{
    const char *wanted = getenv("RINGMAIN_CUTS");
    long cuts = wanted == NULL ? 60 : strtol(wanted, NULL, 10), done = 0;
    static struct world world;
    for (uint64_t seed = 1000; done < cuts; seed++) {
        static const int counts[] = {1, 2, 20, 100, 500};
        open_many(&world, seed, seed % 2 == 0 ? 1 << 20 : 8 << 20, counts[seed % 5]); /* the larger one grows */
        world.lag_ppm = seed % 7 == 0 ? 1000000 : 0;
        live(&world, 600);
        done += world.cuts;
        close_world(&world, true);
    }
}

static const struct fs_backend *plenty;
static int descriptors_left;

static enum err open_scarcely(struct fs *fs, const char *path, int flags, io_file *file)
{
    enum err err = descriptors_left == 0 ? ERR_NO_DESCRIPTOR : plenty->open(fs, path, flags, file);
    descriptors_left -= err == ERR_OK;
    return err;
}

static void close_scarcely(struct fs *fs, io_file file)
{
    descriptors_left++;
    plenty->close(fs, file);
}

static enum err sync_all_scarcely(struct fs *fs, const char *path)
{
    return descriptors_left == 0 ? ERR_NO_DESCRIPTOR : plenty->sync_all(fs, path);
}

static void a_replay_needs_few_descriptors(void **state)
{
    static struct world world;
    open_many(&world, 1, 8 << 20, 20);
    for (int i = 0; i < world.log_count; i++)
        append(&world, &world.logs[i], 100);
    commit_and_run(&world, 100000000);
    struct sim_disk *after = sim_disk_after_cut(sim_node_disk(world.node), sim_prng(world.sim));
    struct fs *fs = sim_disk_fs(after);
    struct fs_backend scarce = *(plenty = fs->backend);
    scarce.open = open_scarcely;
    scarce.close = close_scarcely;
    scarce.sync_all = sync_all_scarcely;
    fs->backend = &scarce;
    descriptors_left = 4;
    assert_int_equal(replay_on(&world, fs, test_mem()).partitions, world.log_count);
    fs->backend = plenty;
    for (int i = 0; i < world.log_count; i++)
        check_log(fs, &world.logs[i], i);
    sim_disk_free(after);
    close_world(&world, true);
}

/* The process is killed, its page cache stays: bytes and names that were never flushed are there for the replay, and
 * the power may go as soon as the journal is empty. */
static void what_a_replay_has_written_survives_a_power_cut_behind_it(void **state)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct world world;
        open_world(&world, seed, 4 << 20);
        struct prng *prng = sim_prng(world.sim);
        struct mem *mem = test_mem();
        for (int step = 0; step < 40; step++) {
            struct fake *log = &world.logs[prng_below(prng, LOGS)];
            append(&world, log, prng_between(prng, 1, 300));
            if (prng_chance(prng, 200000))
                roll(&world, log);
            commit_and_run(&world, 1000000);
        }
        assert_true(replay_on(&world, sim_disk_fs(sim_node_disk(world.node)), mem).had_any);
        assert_int_equal(mem->used, 0);
        for (int draw = 0; draw < 5; draw++) {
            struct sim_disk *after = sim_disk_after_cut(sim_node_disk(world.node), prng);
            for (int i = 0; i < LOGS; i++)
                check_log(sim_disk_fs(after), &world.logs[i], i);
            sim_disk_free(after);
        }
        sim_node_crash(world.node, SIM_KILL);
        sim_close(world.sim);
    }
}

static const struct fs_backend *usual_backend;

/* Only the journal's header can be written. */
static enum err write_without_space(struct fs *fs, io_file file, const void *buffer, size_t length, int64_t pos)
{
    return length == JOURNAL_PAGE && pos == 0 ? usual_backend->write(fs, file, buffer, length, pos) : ERR_NO_SPACE;
}

static enum err replay_without_space(struct world *world)
{
    struct fs *fs = sim_disk_fs(sim_node_disk(world->node));
    usual_backend = fs->backend;
    struct fs_backend full = *usual_backend;
    full.write = write_without_space;
    fs->backend = &full;
    world->replay = (struct journal_replay){
        .find = find, .fs = fs, .mem = test_mem(), .directory = "/d", .directory_id = directory_id};
    enum err err = journal_replay(&world->replay);
    fs->backend = usual_backend;
    return err;
}

static void a_replay_needs_no_space_for_what_the_device_has(void **state)
{
    for (int is_lost = 0; is_lost <= 1; is_lost++) {
        struct world world;
        struct sim_inode *segment;
        char path[FS_PATH_MAX];
        open_world(&world, 1, 1 << 20);
        struct fake *log = &world.logs[0];
        append(&world, log, 1000);
        commit_and_run(&world, 3000000);
        segment_name(log, last_part(log), path);
        assert_int_equal(sim_disk_find(sim_node_disk(world.node), path, &segment), ERR_OK);
        if (is_lost) /* as after a failed fsync: the page cache has the bytes, and calls them clean */
            segment->dirty[0] = 0;
        assert_int_equal(replay_without_space(&world), is_lost ? ERR_NO_SPACE : ERR_OK);
        cut_and_check(&world);
        sim_node_crash(world.node, SIM_KILL);
        sim_close(world.sim);
    }
}

/* Thousands of logs would need a flush each, soon after a broker's first start. */
static void many_logs_get_more_room_before_they_have_to_be_flushed(void **state)
{
    static struct world world;
    struct journal_stats before, after;
    open_many(&world, 1, 8 << 20, 100);
    journal_read_stats(world.journal, &before);
    for (int i = 0; i < 500; i++) { /* a quarter of what it may grow to */
        append(&world, &world.logs[i % world.log_count], 2500);
        commit_and_run(&world, 10000);
    }
    journal_read_stats(world.journal, &after);
    assert_int_equal(before.size_bytes, 1 << 20);
    assert_in_range(after.used_bytes, before.size_bytes + 1, 8 << 20);
    assert_int_equal(after.bypassed, 0);
    for (int i = 0; i < world.log_count; i++)
        assert_int_equal(world.logs[i].flushed, 0);
    cut_and_check(&world);
    close_world(&world, true);
}

/* Segments that lag cost the journal's help, not an answer. */
static void a_full_ring_refuses_and_takes_again_when_logs_were_flushed(void **state)
{
    struct world world;
    struct journal_stats stats;
    open_world(&world, 1, 128 << 10);
    world.lag_ppm = 1000000;
    struct fake *log = &world.logs[0];
    for (int i = 0; i < 400 && world.refused == 0; i++) {
        append(&world, log, ENTRY_MAX);
        commit_and_run(&world, 3000000);
    }
    journal_read_stats(world.journal, &stats);
    assert_int_equal(world.refused, 1);
    assert_int_equal(stats.bypassed, 1);
    assert_in_range(world.bytes, (128 << 10) * 3 / 5, 128 << 10); /* that far without a flush */
    for (int i = 0; i < 2; i++) {                                 /* the first block says that the others are free */
        append(&world, log, 10);
        commit_and_run(&world, 3000000);
    }
    cut_and_check(&world);
    assert_true(world.refused <= 2);
    assert_int_equal(log->durable, log->end);
    close_world(&world, true);
}

static void damage_is_said_and_costs_only_what_it_hit(void **state)
{
    struct world world;
    open_world(&world, 1, 1 << 20);
    for (int i = 0; i < LOGS; i++) { /* a block each */
        append(&world, &world.logs[i], 1000);
        commit_and_run(&world, 3000000);
        assert_int_equal(world.logs[i].durable, 1000);
    }
    for (int i = 0; i < 2; i++) { /* in the head of the second block, or behind that of the third */
        struct sim_disk *after = sim_disk_after_cut(sim_node_disk(world.node), sim_prng(world.sim));
        assert_true(sim_disk_rot(after, "/d/ringmain-journal.0", JOURNAL_PAGE * (2 + i) + (i == 0 ? 30 : 200), 4));
        struct journal_replay replay = replay_on(&world, sim_disk_fs(after), test_mem());
        assert_int_equal(replay.corrupt_blocks, 1);
        assert_int_equal(replay.partitions, LOGS - 1);
        for (int k = 0; k < LOGS; k++)
            if (k != 1 + i)
                check_log(sim_disk_fs(after), &world.logs[k], k);
        sim_disk_free(after);
    }
    close_world(&world, true);
}

static void a_write_that_fails_ends_it_and_everybody_hears_of_it(void **state)
{
    struct world world;
    open_world(&world, 1, 1 << 20);
    append(&world, &world.logs[0], 1000);
    journal_commit(world.journal);
    sim_node_wake(world.node);
    sim_disk_fail(sim_node_disk(world.node), 1, ERR_IO, false);
    sim_run_for(world.sim, 3000000);
    assert_int_equal(world.err, ERR_IO);
    assert_int_equal(world.logs[0].durable, 0);
    assert_false(journal_is_ready(world.journal) || journal_is_busy(world.journal));
    close_world(&world, false);
}

/* Where a write into its own blocks may find no room (copy on write): what only it had goes into the segments, and then
 * no start must write it there again. */
static void one_that_ends_for_want_of_room_is_void_when_all_is_flushed(void **state)
{
    struct world world;
    open_world(&world, 1, 1 << 20);
    for (int i = 0; i < LOGS; i++)
        append(&world, &world.logs[i], 700);
    commit_and_run(&world, 3000000);
    assert_int_equal(world.logs[0].durable, 700);
    assert_int_equal(world.logs[0].flushed, 0);
    append(&world, &world.logs[0], 50);
    journal_commit(world.journal);
    sim_node_wake(world.node);
    sim_disk_fail(sim_node_disk(world.node), 1, ERR_NO_SPACE, false);
    sim_run_for(world.sim, 100000000);
    assert_false(journal_is_ready(world.journal));
    assert_true(journal_is_cleared(world.journal));
    for (int i = 0; i < LOGS; i++)
        assert_int_equal(world.logs[i].flushed, i == 0 ? 750 : 700);
    struct sim_disk *after = sim_disk_after_cut(sim_node_disk(world.node), sim_prng(world.sim));
    assert_false(replay_on(&world, sim_disk_fs(after), test_mem()).had_any);
    for (int i = 0; i < LOGS; i++)
        check_log(sim_disk_fs(after), &world.logs[i], i);
    sim_disk_free(after);
    close_world(&world, false);
}

/* A start is not kept by it: neither the file nor a write is there before its time, nor at all when a stop comes first.
 * */
static void its_file_is_made_when_it_is_told_to_and_not_before(void **state)
{
    for (int stops = 0; stops < 2; stops++) {
        struct sim *sim = sim_open(&(struct sim_options){.seed = 1});
        struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
        sim_node_start(node, 0);
        struct io *io = sim_node_io(node, 0);
        struct fs_info info;
        struct journal *journal;
        const struct journal_options options = {
            .directory = "/d", .directory_id = directory_id, .bytes = 1 << 20, .delay_ns = 100000000};
        assert_int_equal(fs_make_directories(io_fs(io), "/d"), ERR_OK);
        assert_int_equal(journal_open(io, &options, &journal), ERR_OK);
        sim_run_for(sim, 99000000);
        assert_true(journal_is_opening(journal) && !journal_is_busy(journal) && !journal_is_ready(journal));
        assert_int_equal(fs_info(io_fs(io), "/d/ringmain-journal.0", &info), ERR_NOT_FOUND);
        if (stops == 1)
            journal_cancel_open(journal);
        sim_run_for(sim, 100000000);
        assert_int_equal(journal_is_ready(journal), stops == 0);
        assert_false(journal_is_opening(journal));
        assert_int_equal(fs_info(io_fs(io), "/d/ringmain-journal.0", &info), stops == 0 ? ERR_OK : ERR_NOT_FOUND);
        assert_int_equal(journal_clear(journal, io_fs(io)), ERR_OK);
        journal_close(journal);
        sim_close(sim);
    }
}

static void logs_that_came_together_are_flushed_one_by_one(void **state)
{
    enum { COUNT = 100, BLOCKS = 6000 }; /* three times around */
    static struct world world;
    int64_t seen[COUNT] = {0};
    int flushes = 0, last = 0;
    open_many(&world, 1, 8 << 20, COUNT);
    for (int i = 0; i < BLOCKS; i++) {
        append(&world, &world.logs[i % COUNT], 2500);
        commit_and_run(&world, 5000000);
        for (int k = 0; k < COUNT; k++) {
            if (seen[k] == world.logs[k].flushed)
                continue;
            assert_true(i - last >= 5);
            seen[k] = world.logs[k].flushed;
            last = i;
            flushes++;
        }
    }
    assert_in_range(flushes, 3 * COUNT, 7 * COUNT);
    assert_int_equal(world.refused, 0);
    close_world(&world, true);
}

static void write_now(struct world *world)
{
    journal_commit(world->journal);
    sim_node_wake(world->node);
    while (journal_is_busy(world->journal))
        assert_true(sim_step(world->sim));
}

/* The flush that was to take what is missing may have failed. */
static void a_replay_vouches_for_nothing_behind_a_gap(void **state)
{
    static const int64_t offsets[] = {16, 24, 40};
    struct world world;
    open_world(&world, 1, 4 << 20);
    for (size_t i = 0; i < COUNT_OF(offsets); i++) {
        uint8_t bytes[8];
        const struct slice batch = slice_of(bytes, sizeof(bytes));
        const struct journal_entry entry = {.pos = offsets[i], .end_offset = offsets[i] + 8, .flushed_offset = 16};
        put_i64(bytes, offsets[i]);
        assert_true(journal_add(world.journal, &world.logs[0].source, &entry, &batch, 1));
    }
    world.logs[0].flushed = 16;
    write_now(&world);
    assert_int_equal(replay_on(&world, sim_disk_fs(sim_node_disk(world.node)), test_mem()).entries, 3);
    assert_int_equal(world.logs[0].replayed, 32);
    close_world(&world, false);
}

static void blocks_that_follow_each_other_share_their_memory(void **state)
{
    struct world world;
    open_world(&world, 1, 4 << 20);
    append(&world, &world.logs[0], 100);
    write_now(&world);
    size_t used = io_mem(world.io)->used;
    for (int i = 0; i < 20; i++) {
        append(&world, &world.logs[0], 100);
        write_now(&world);
    }
    assert_int_equal(io_mem(world.io)->used, used);
    close_world(&world, false);
}

static void flush_now(struct world *world, struct fake *log)
{
    (void)flush(&log->source);
    sim_node_wake(world->node);
    while (log->flushing)
        assert_true(sim_step(world->sim));
}

/* Advances the ring by one block that no log needs. */
static void write_obsolete_block(struct world *world)
{
    append(world, &world->logs[2], 100);
    flush_now(world, &world->logs[2]);
    write_now(world);
}

static void an_append_during_a_flush_is_not_overwritten_wherever_the_ring_wraps(void **state)
{
    enum { PAGES = 16 };
    for (int start = 0; start < PAGES; start++) {
        struct world world;
        struct fake *fast = &world.logs[0], *slow = &world.logs[1];
        open_world(&world, 1, PAGES * JOURNAL_PAGE);
        world.lag_ppm = 1000000;
        for (int i = 0; i < start; i++)
            write_obsolete_block(&world);
        append(&world, slow, 100);
        write_now(&world);
        assert_true(flush(&slow->source));
        append(&world, fast, 100);
        append(&world, slow, 100);
        flush_now(&world, slow); /* only waits for the running flush */
        for (int i = 0; i < 2 * PAGES; i++) {
            if (i == PAGES)
                flush_now(&world, fast);
            write_obsolete_block(&world);
            cut_and_check(&world);
        }
        close_world(&world, true);
    }
}

static bool try_to_mark(struct world *world, struct fake *log)
{
    int64_t offset = log->marked + 1;
    journal_mark(world->journal, &log->source, offset);
    commit_and_run(world, 20000000);
    return log->marked == offset;
}

/* A truncation waits for its mark, so it would stop a follower until the idle log's entries are old. */
static void the_smallest_ring_frees_space_for_a_mark_wherever_it_wraps(void **state)
{
    for (int shift = 0; shift < 16; shift++) {
        struct world world;
        open_world(&world, 3, 64 << 10);
        struct fake *marking = &world.logs[2];
        world.lag_ppm = 1000000;
        for (int i = 0; i < shift + 2; i++) {
            if (i >= shift)
                append(&world, &world.logs[i - shift], 100);
            assert_true(try_to_mark(&world, marking));
        }
        for (int i = 0; try_to_mark(&world, marking); i++)
            assert_true(i < 16);
        flush_now(&world, &world.logs[0]);
        (void)try_to_mark(&world, marking);
        world.lag_ppm = 0;
        for (int i = 0; !try_to_mark(&world, marking); i++)
            assert_true(i < 10);
        close_world(&world, true);
    }
}

static void the_page_cache_is_fsynced_when_a_journal_is_lost(void **state)
{
    struct world world;
    open_world(&world, 1, 1 << 20);
    for (int i = 0; i < LOGS; i++)
        append(&world, &world.logs[i], ENTRY_MAX);
    write_now(&world);
    sim_node_crash(world.node, SIM_KILL);
    struct sim_disk *disk = sim_node_disk(world.node);
    assert_true(sim_disk_rot(disk, "/d/ringmain-journal.0", 12, 1));
    assert_int_equal(replay_on(&world, sim_disk_fs(disk), test_mem()).faults, 1 << JOURNAL_FAULT_HEADER);
    for (int draw = 0; draw < 10; draw++) {
        struct sim_disk *after = sim_disk_after_cut(sim_node_disk(world.node), sim_prng(world.sim));
        for (int i = 0; i < LOGS; i++)
            check_log(sim_disk_fs(after), &world.logs[i], i);
        sim_disk_free(after);
    }
    sim_close(world.sim);
}

static void note_invalidated(struct journal_invalidation *invalidation)
{
}

static void an_invalidation_waits_for_space_in_a_full_ring(void **state)
{
    struct world world;
    struct journal_invalidation invalidation = {.done = note_invalidated};
    open_world(&world, 3, 64 << 10);
    struct fake *removed = &world.logs[1];
    world.lag_ppm = 1000000;
    append(&world, &world.logs[0], 100);
    append(&world, removed, 100);
    while (try_to_mark(&world, &world.logs[2]))
        continue;
    journal_leave(world.journal, &removed->source);
    journal_invalidate(world.journal, &invalidation, removed->source.topic_id, removed->source.partition);
    commit_and_run(&world, 100000000);
    assert_true(journal_is_invalidating(&invalidation));
    world.lag_ppm = 0;
    sim_run_for(world.sim, 100000000);
    assert_false(journal_is_invalidating(&invalidation) || invalidation.has_failed);
    assert_int_equal(replay_on(&world, sim_disk_fs(sim_node_disk(world.node)), test_mem()).partitions, 0);
    close_world(&world, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_called_durable_is_there_after_a_power_cut),
        cmocka_unit_test(so_it_is_with_1_to_500_logs),
        cmocka_unit_test(what_a_replay_has_written_survives_a_power_cut_behind_it),
        cmocka_unit_test(a_replay_needs_no_space_for_what_the_device_has),
        cmocka_unit_test(a_replay_needs_few_descriptors),
        cmocka_unit_test(many_logs_get_more_room_before_they_have_to_be_flushed),
        cmocka_unit_test(a_full_ring_refuses_and_takes_again_when_logs_were_flushed),
        cmocka_unit_test(damage_is_said_and_costs_only_what_it_hit),
        cmocka_unit_test(a_write_that_fails_ends_it_and_everybody_hears_of_it),
        cmocka_unit_test(one_that_ends_for_want_of_room_is_void_when_all_is_flushed),
        cmocka_unit_test(its_file_is_made_when_it_is_told_to_and_not_before),
        cmocka_unit_test(logs_that_came_together_are_flushed_one_by_one),
        cmocka_unit_test(a_replay_vouches_for_nothing_behind_a_gap),
        cmocka_unit_test(blocks_that_follow_each_other_share_their_memory),
        cmocka_unit_test(an_append_during_a_flush_is_not_overwritten_wherever_the_ring_wraps),
        cmocka_unit_test(the_smallest_ring_frees_space_for_a_mark_wherever_it_wraps),
        cmocka_unit_test(the_page_cache_is_fsynced_when_a_journal_is_lost),
        cmocka_unit_test(an_invalidation_waits_for_space_in_a_full_ring),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
