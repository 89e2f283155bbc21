/* Logs that are only files with offsets of one byte, on the shards of a simulated node whose disk is cut again and
 * again. Log i belongs to shard i % shard_count. */
#ifndef RINGMAIN_TESTS_UNIT_CORE_JOURNAL_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_CORE_JOURNAL_FIXTURE_H

#include "core/journal/journal.h"
#include "core/journal/format.h"
#include "core/journal/replay.h"
#include "io/sim/sim.h"
#include "tests/support/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { LOGS = 5, LOGS_MAX = 500, SEGMENTS = 64, ENTRY_MAX = 3000, SHARDS_MAX_TEST = 16 };

struct part {
    int64_t base, size;
    bool compacted; /* holds half as many bytes, all 'c' */
};

struct fake {
    struct journal_source source;
    struct world *world;
    struct io *io;
    struct journal *journal;
    char path[64];
    io_file file;
    struct part parts[SEGMENTS];
    int part_count;
    int64_t end, durable, flushed, marked, flush_target, replayed;
    bool flushing, deleted;
    bool in_part; /* the flush takes other files of the log, not the one that grows */
    struct io_op sync;
};

struct world {
    struct sim *sim;
    struct sim_node *node;
    struct io *io;
    struct journal *journal; /* of the first shard */
    struct journal *journals[SHARDS_MAX_TEST];
    int shard_count;
    struct fake logs[LOGS_MAX];
    int log_count, cuts;
    struct journal_replay replay; /* of a copy of the disk */
    int64_t bytes, refused, compactions, searches;
    uint32_t lag_ppm;  /* how often a log does not flush although space is wanted */
    uint32_t part_ppm; /* how often a flush is not whole */
    io_file other;
    enum err err;
};

static const struct uuid directory_id = {{7}};

static inline uint8_t byte_at(int log, int64_t offset)
{
    return (uint8_t)(offset * 31 + offset / 251 + log * 17);
}

static inline void segment_name(const struct fake *log, const struct part *part, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%020lld.log", log->path, (long long)part->base);
}

static inline struct part *last_part(struct fake *log)
{
    return &log->parts[log->part_count - 1];
}

/* The name of a new segment is not durable before the next flush. */
static inline void begin_segment(struct fake *log)
{
    char path[FS_PATH_MAX];
    assert_true(log->part_count < SEGMENTS);
    log->parts[log->part_count++] = (struct part){.base = log->end};
    segment_name(log, last_part(log), path);
    assert_int_equal(fs_open(io_fs(log->world->io), path, FS_READ | FS_WRITE | FS_CREATE, &log->file), ERR_OK);
}

/* ---- what a log does --------------------------------------------------------------------------------------------- */

static inline void flushed(struct io_op *op)
{
    struct fake *log = CONTAINER_OF(op, struct fake, sync);
    struct world *world = log->world;
    log->flushing = false;
    if (log->in_part) {
        journal_flush_ended(log->journal, &log->source, false);
        return;
    }
    if (op->err == ERR_OK)
        assert_int_equal(fs_sync_directory(io_fs(world->io), log->path), ERR_OK);
    if (op->err == ERR_OK && log->flush_target > log->flushed)
        log->flushed = log->flush_target;
    if (log->flushed > log->durable)
        log->durable = log->flushed;
    journal_flush_ended(log->journal, &log->source, op->err == ERR_OK);
    journal_mark(log->journal, &log->source, log->flushed);
}

static inline bool flush(struct journal_source *source)
{
    struct fake *log = CONTAINER_OF(source, struct fake, source);
    if (log->flushing || log->deleted)
        return false;
    log->flushing = true;
    log->flush_target = log->end;
    log->sync.done = flushed;
    journal_flush_begins(log->journal, source);
    log->in_part = prng_chance(sim_prng(log->world->sim), log->world->part_ppm);
    io_sync(log->io, &log->sync, log->in_part ? log->world->other : log->file);
    return true;
}

static inline bool wanted(struct journal_source *source)
{
    struct world *world = CONTAINER_OF(source, struct fake, source)->world;
    return !prng_chance(sim_prng(world->sim), world->lag_ppm) && flush(source);
}

static inline void written(struct journal_source *source, int64_t end_offset, int64_t flushed_offset, enum err err)
{
    struct fake *log = CONTAINER_OF(source, struct fake, source);
    log->world->err = err;
    if (err != ERR_OK)
        return;
    log->durable = end_offset > log->durable ? end_offset : log->durable;
    log->marked = flushed_offset > log->marked ? flushed_offset : log->marked;
}

static inline void append(struct world *world, struct fake *log, int64_t length)
{
    uint8_t bytes[ENTRY_MAX];
    int64_t done;
    struct part *part = last_part(log);
    for (int64_t i = 0; i < length; i++)
        bytes[i] = byte_at((int)(log - world->logs), log->end + i);
    const struct slice pieces[] = {slice_of(bytes, (size_t)length / 2),
                                   slice_of(bytes + length / 2, (size_t)(length - length / 2))};
    assert_int_equal(io_write_now(world->io, log->file, pieces, 2, part->size, &done), ERR_OK);
    bool follows = log->durable == log->end || log->source._adds > 0;
    const struct journal_entry entry = {.segment_offset = part->base,
                                        .pos = part->size,
                                        .end_offset = log->end + length,
                                        .flushed_offset = log->flushed};
    part->size += length;
    log->end += length;
    world->bytes += length;
    if (follows && journal_add(log->journal, &log->source, &entry, pieces, 2))
        return;
    world->refused++;
    /* Until all of it is flushed nothing more can be called durable. */
    while (log->flushed < log->end) {
        (void)flush(&log->source);
        assert_true(sim_step(world->sim));
    }
}

static inline void roll(struct world *world, struct fake *log)
{
    if (log->part_count == SEGMENTS || last_part(log)->size == 0 || log->flushing)
        return;
    assert_int_equal(fs_sync(io_fs(world->io), log->file), ERR_OK);
    fs_close(io_fs(world->io), log->file);
    begin_segment(log);
}

/* Other bytes in the same place, as soon as a replay would not write there. */
static inline void compact(struct world *world, struct fake *log)
{
    static const char cleaned[1 << 20] = {0};
    char path[FS_PATH_MAX], other[FS_PATH_MAX];
    for (int i = 0; i + 1 < log->part_count; i++) {
        struct part *part = &log->parts[i];
        if (part->compacted || part->base + part->size > log->marked || part->size > (int64_t)sizeof(cleaned))
            continue;
        segment_name(log, part, path);
        snprintf(other, sizeof(other), "%s/swap", log->path);
        io_file file;
        struct fs *fs = io_fs(world->io);
        assert_int_equal(fs_open(fs, other, FS_WRITE | FS_CREATE | FS_TRUNCATE, &file), ERR_OK);
        assert_int_equal(fs_write(fs, file, cleaned, (size_t)part->size / 2, 0), ERR_OK);
        assert_int_equal(fs_sync(fs, file), ERR_OK);
        fs_close(fs, file);
        assert_int_equal(fs_rename(fs, other, path), ERR_OK);
        assert_int_equal(fs_sync_directory(fs, log->path), ERR_OK);
        part->compacted = true;
        world->compactions++;
        return;
    }
}

/* ---- a cut, a replay, a look ------------------------------------------------------------------------------------- */

static inline enum journal_target find(struct journal_replay *replay, struct uuid topic_id, int32_t partition,
                                       char path[FS_PATH_MAX])
{
    struct world *world = CONTAINER_OF(replay, struct world, replay);
    assert_true(partition >= 0 && partition < world->log_count &&
                topic_id.bytes[0] + 256 * topic_id.bytes[1] == partition + 1);
    world->searches++;
    snprintf(path, FS_PATH_MAX, "%s", world->logs[partition].path);
    return world->logs[partition].deleted ? JOURNAL_TARGET_REMOVED : JOURNAL_TARGET_FOUND;
}

static inline void check_log(struct fs *fs, const struct fake *log, int number)
{
    static uint8_t bytes[1 << 20];
    char path[FS_PATH_MAX];
    for (int i = 0; i < log->part_count; i++) {
        const struct part *part = &log->parts[i];
        int64_t known = log->durable - part->base < part->size ? log->durable - part->base : part->size;
        io_file file;
        size_t got;
        if (known <= 0 || log->deleted)
            continue;
        segment_name(log, part, path);
        assert_int_equal(fs_open(fs, path, FS_READ, &file), ERR_OK);
        assert_int_equal(fs_read(fs, file, bytes, sizeof(bytes), 0, &got), ERR_OK);
        fs_close(fs, file);
        if (part->compacted)
            assert_int_equal(got, part->size / 2);
        for (int64_t k = 0; k < (part->compacted ? part->size / 2 : known); k++)
            if (k >= (int64_t)got || bytes[k] != (part->compacted ? 0 : byte_at(number, part->base + k)))
                fail_msg("log %d: byte %lld of segment %lld (%lld of %zu are durable)", number, (long long)k,
                         (long long)part->base, (long long)known, got);
    }
}

static inline void was_flushed(struct journal_replay *replay, struct uuid topic_id, int32_t partition, int64_t offset,
                               int64_t replayed_offset)
{
    struct world *world = CONTAINER_OF(replay, struct world, replay);
    assert_true(offset <= world->logs[partition].flushed);
    world->logs[partition].replayed = replayed_offset;
}

static inline struct journal_replay replay_on(struct world *world, struct fs *fs, struct mem *mem)
{
    world->replay = (struct journal_replay){
        .find = find, .flushed = was_flushed, .fs = fs, .mem = mem, .directory = "/d", .directory_id = directory_id};
    assert_int_equal(journal_replay(&world->replay), ERR_OK);
    return world->replay;
}

static inline void cut_and_check(struct world *world)
{
    struct sim_disk *after = sim_disk_after_cut(sim_node_disk(world->node), sim_prng(world->sim));
    struct mem *mem = test_mem();
    struct journal_replay first = replay_on(world, sim_disk_fs(after), mem);
    assert_int_equal(first.faults, 0);
    for (int i = 0; i < world->log_count; i++)
        check_log(sim_disk_fs(after), &world->logs[i], i);
    assert_false(replay_on(world, sim_disk_fs(after), mem).had_any); /* it is empty now */
    assert_int_equal(mem->used, 0);
    sim_disk_free(after);
    world->cuts++;
}

/* ---- the world --------------------------------------------------------------------------------------------------- */

struct shape {
    int64_t journal_bytes, linger_ns, disk_bytes;
    int log_count, shard_count;
    uint32_t stall_ppm; /* of a shard's iterations, by up to 5 ms */
};

static inline void run_until_idle(struct world *world)
{
    for (int shard = 0; shard < world->shard_count; shard++)
        if (journal_is_busy(world->journals[shard])) {
            assert_true(sim_step(world->sim));
            shard = -1;
        }
}

static inline void open_journals(struct world *world, const struct shape *shape)
{
    const struct journal_options options = {
        .directory = "/d", .directory_id = directory_id, .bytes = shape->journal_bytes, .linger_ns = shape->linger_ns};
    assert_int_equal(journal_open(world->io, &options, &world->journal), ERR_OK);
    world->journals[0] = world->journal;
    for (int shard = 1; shard < world->shard_count; shard++)
        assert_int_equal(journal_join(sim_node_io(world->node, shard), world->journal, &world->journals[shard]),
                         ERR_OK);
    for (int shard = 0; shard < world->shard_count; shard++)
        while (!journal_is_ready(world->journals[shard]))
            assert_true(sim_step(world->sim));
    for (int i = 0; i < world->log_count; i++) {
        world->logs[i].io = sim_node_io(world->node, i % world->shard_count);
        world->logs[i].journal = world->journals[i % world->shard_count];
    }
}

static inline void open_shaped(struct world *world, uint64_t seed, const struct shape *shape)
{
    *world = (struct world){.sim = sim_open(&(struct sim_options){.seed = seed}),
                            .log_count = shape->log_count,
                            .shard_count = shape->shard_count};
    world->node = sim_node_open(world->sim, &(struct sim_node_options){.disk_bytes = shape->disk_bytes,
                                                                       .stall_ppm = shape->stall_ppm,
                                                                       .stall_max_ns = 5000000});
    sim_node_start(world->node, shape->shard_count - 1);
    world->io = sim_node_io(world->node, 0);
    struct fs *fs = io_fs(world->io);
    assert_int_equal(fs_make_directories(fs, "/d"), ERR_OK);
    assert_int_equal(fs_open(fs, "/d/other", FS_WRITE | FS_CREATE, &world->other), ERR_OK);
    for (int i = 0; i < world->log_count; i++) {
        struct fake *log = &world->logs[i];
        log->world = world;
        snprintf(log->path, sizeof(log->path), "/d/log-%d", i);
        assert_int_equal(fs_make_directories(fs, log->path), ERR_OK);
        journal_source_init(&log->source, (struct uuid){{(uint8_t)(i + 1), (uint8_t)((i + 1) / 256)}}, i);
        log->source.written = written;
        log->source.request_flush = wanted;
        begin_segment(log);
        assert_int_equal(fs_sync_directory(fs, log->path), ERR_OK);
    }
    open_journals(world, shape);
}

static inline void open_many(struct world *world, uint64_t seed, int64_t journal_bytes, int log_count)
{
    open_shaped(world, seed, &(struct shape){.journal_bytes = journal_bytes, .log_count = log_count, .shard_count = 1});
}

static inline void open_world(struct world *world, uint64_t seed, int64_t journal_bytes)
{
    open_many(world, seed, journal_bytes, LOGS);
}

static inline bool is_flushing(const struct world *world)
{
    for (int i = 0; i < world->log_count; i++)
        if (world->logs[i].flushing)
            return true;
    return false;
}

static inline void close_world(struct world *world, bool clean)
{
    sim_node_wake(world->node);
    for (run_until_idle(world); is_flushing(world); run_until_idle(world))
        assert_true(sim_step(world->sim));
    for (int i = 0; i < world->log_count; i++) {
        journal_leave(world->logs[i].journal, &world->logs[i].source);
        fs_close(io_fs(world->io), world->logs[i].file);
    }
    fs_close(io_fs(world->io), world->other);
    for (int shard = 0; shard < world->shard_count && clean; shard++)
        assert_int_equal(journal_clear(world->journals[shard], io_fs(world->io)), ERR_OK);
    for (int shard = 0; shard < world->shard_count; shard++)
        journal_close(world->journals[shard]);
    assert_true(sim_node_memory_used(world->node) < 64 << 10); /* the heaps of timers */
    sim_close(world->sim);
}

/* What a shard's logs do, in any order, with power cuts. */
static inline void live(struct world *world, int steps)
{
    struct prng *prng = sim_prng(world->sim);
    for (int step = 0; step < steps; step++) {
        struct fake *log = &world->logs[prng_below(prng, (uint64_t)world->log_count)];
        if (!log->deleted)
            append(world, log, prng_between(prng, 1, prng_chance(prng, 100000) ? ENTRY_MAX : 300));
        if (prng_chance(prng, 500000))
            journal_commit(log->journal);
        if (prng_chance(prng, 50000) && !log->deleted)
            roll(world, log);
        if (prng_chance(prng, 50000))
            (void)flush(&log->source);
        if (prng_chance(prng, 50000))
            compact(world, log);
        if (prng_chance(prng, 500) && !log->flushing) {
            log->deleted = true;
            journal_leave(log->journal, &log->source);
        }
        sim_node_wake(world->node);
        for (int k = (int)prng_below(prng, 8) * world->shard_count; k > 0; k--)
            sim_step(world->sim);
        if (prng_chance(prng, 30000))
            cut_and_check(world);
    }
}

#endif
