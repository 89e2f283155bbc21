/* Goal: whatever has happened to a log's files between two runs, it opens, and what is whole is served.
 * Method: a log of several segments. Each of its files is removed, emptied or cut in half, before a start that trusts
 * all of it, a part or nothing; and it is copied file by file, in any order, while it grows. */
#include "core/log/clean/log_clean.h"
#include "core/log/follower/log_follow.h"
#include "tests/unit/core/log/fixture.h"

#include <dirent.h>
#include <sys/stat.h>

enum { BATCHES = 40, FILES_MAX = 64 };
enum harm { HARM_REMOVED, HARM_EMPTIED, HARM_HALVED, HARMS };
static char original[300], names[FILES_MAX][64];
static int64_t segment_of[BATCHES]; /* base offset */
static int name_count;

static void run(const char *format, const char *one, const char *other)
{
    char command[1000];
    snprintf(command, sizeof(command), format, one, other);
    assert_int_equal(system(command), 0);
}

static void make_log(void)
{
    config.segment_bytes = 1000;
    struct log *log = open_log(true, 0, NULL);
    int64_t base = 0;
    for (int i = 0; i < BATCHES; i++) {
        int segments = log_segment_count(log);
        assert_int_equal(append(log, 1, 40, 1000 + i), i);
        base = log_segment_count(log) > segments ? i : base;
        segment_of[i] = base;
    }
    flush(log);
    assert_int_equal(log_stop(log, io_fs(io)), ERR_OK);
    close_log(log);
    snprintf(original, sizeof(original), "%s.original", directory);
    run("mv '%s' '%s'", directory, original);
    DIR *listing = opendir(original);
    name_count = 0;
    for (struct dirent *entry; (entry = readdir(listing)) != NULL;)
        if (entry->d_name[0] != '.')
            snprintf(names[name_count++], sizeof(names[0]), "%.63s", entry->d_name);
    closedir(listing);
    assert_true(name_count > 8 && name_count <= FILES_MAX);
}

static void do_harm(const char *name, enum harm harm)
{
    char path[400];
    struct stat found;
    snprintf(path, sizeof(path), "%s/%s", directory, name);
    assert_int_equal(stat(path, &found), 0);
    if (harm == HARM_REMOVED)
        assert_int_equal(unlink(path), 0);
    else
        assert_int_equal(truncate(path, harm == HARM_EMPTIED ? 0 : found.st_size / 2), 0);
}

/* Reads as a consumer does that passes what it cannot get. */
static void assert_others_are_served(struct log *log, int64_t hurt_segment)
{
    for (int i = 0; i < BATCHES; i++) {
        if (segment_of[i] == hurt_segment || i < log_start_offset(log))
            continue;
        struct log_read read;
        struct batch_header first = read_at(log, i, 1, &read);
        if (first.base_offset != i)
            print_error("offset %d gave %lld\n", i, (long long)first.base_offset);
        assert_int_equal(first.base_offset, i);
    }
}

static void whatever_happens_to_one_file_the_others_are_served(void **state)
{
    static const int64_t points[] = {BATCHES, 0, BATCHES / 2};
    make_log();
    for (int file = 0; file < name_count; file++)
        for (int harm = 0; harm < HARMS; harm++)
            for (int start = 0; start < 4; start++) {
                bool clean = start == 3;
                int64_t point = clean ? BATCHES : points[start];
                run("cp -r '%s' '%s'", original, directory);
                do_harm(names[file], harm);
                struct log *log = open_log(clean, point, NULL);
                bool is_log = strstr(names[file], ".log") != NULL;
                if (point >= BATCHES) {
                    assert_int_equal(log_end_offset(log), BATCHES);
                    assert_others_are_served(log, is_log ? strtoll(names[file], NULL, 10) : -1);
                }
                int64_t end = log_end_offset(log);
                assert_int_equal(append(log, 1, 40, 5000), end);
                close_log(log);
                run("rm -r '%s'%s", directory, "");
            }
    run("rm -r '%s'%s", original, "");
}

static int holes;
static void hear_damaged(struct log_listener *listener, const struct log_damage *damage)
{
    assert_int_equal(segment_of[damage->offset], segment_of[BATCHES / 2]);
    assert_true(damage->end_offset > damage->offset);
    holes++;
}
static void hear_moved(struct log_listener *listener)
{
}

static void readers_pass_a_segment_that_was_removed_by_hand_and_it_is_said_once(void **state)
{
    struct log_listener listener = {.moved = hear_moved, .damaged = hear_damaged};
    struct log_read read;
    char name[64];
    make_log();
    run("mv '%s' '%s'", original, directory);
    int64_t missing = segment_of[BATCHES / 2], behind = missing;
    while (segment_of[behind] == missing)
        behind++;
    snprintf(name, sizeof(name), "%020lld.log", (long long)missing);
    do_harm(name, HARM_REMOVED);
    struct log *log = open_log(false, BATCHES, NULL);
    log_listen(log, &listener);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(read_at(log, missing, 1, &read).base_offset, behind);
        assert_int_equal(holes, 1);
    }
    close_log(log);
}

static struct log *open_known(int64_t recovery_point, int64_t flushed_offset, bool knows_start)
{
    struct log *log;
    struct log_options options = {.directory = directory,
                                  .topic_id = {{1}},
                                  .recovery_point = recovery_point,
                                  .flushed_offset = flushed_offset,
                                  .knows_start = knows_start,
                                  .config = &config};
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    return log;
}

/* The segment in the middle is taken away: `missing` is its first offset, `behind` the next one's. */
static void make_hole(int64_t *missing, int64_t *behind)
{
    char name[64];
    make_log();
    run("mv '%s' '%s'", original, directory);
    *missing = *behind = segment_of[BATCHES / 2];
    while (segment_of[*behind] == *missing)
        (*behind)++;
    snprintf(name, sizeof(name), "%020lld.log", (long long)*missing);
    do_harm(name, HARM_REMOVED);
}

/* The recovery point is a minute old, the journal is not. Without either a power cut may have taken the segment, and
 * with it the sense of those behind. */
static void what_stands_behind_a_hole_is_kept_when_the_hole_was_on_the_device(void **state)
{
    int64_t missing, behind;
    struct log_read read;
    const int64_t known[][2] = {{0, BATCHES}, {0, BATCHES / 2 + 1}, {BATCHES / 2 + 1, 0}, {0, 0}};
    for (size_t i = 0; i < COUNT_OF(known); i++) {
        make_hole(&missing, &behind);
        assert_true(missing < BATCHES / 2 + 1);
        struct log *log = open_known(known[i][0], known[i][1], false);
        bool is_known = i < 3;
        assert_int_equal(log_damage_count(log), is_known);
        assert_int_equal(log_end_offset(log), is_known ? BATCHES : missing);
        run(is_known ? "! ls '%s' | grep -q %s" : "ls '%s' | grep -q %s", directory, "truncated");
        if (is_known) {
            assert_int_equal(log_damage_at(log, 0)->offset, missing);
            assert_int_equal(log_damage_at(log, 0)->end_offset, behind);
            assert_int_equal(read_at(log, missing, 1, &read).base_offset, behind);
        }
        int64_t end = log_end_offset(log);
        assert_int_equal(append(log, 1, 40, 5000), end);
        close_log(log);
        run("rm -r '%s'%s", directory, "");
    }
}

/* The manifest of a clean stop says more of a segment than there is. */
static void a_segment_that_was_cut_by_hand_is_said_once_and_passed(void **state)
{
    int64_t hurt, behind;
    char name[64];
    struct log_listener listener = {.moved = hear_moved, .damaged = hear_damaged};
    struct log_read read;
    make_log();
    run("mv '%s' '%s'", original, directory);
    hurt = behind = segment_of[BATCHES / 2];
    while (segment_of[behind] == hurt)
        behind++;
    struct log *log = open_known(BATCHES, 0, false);
    log_listen(log, &listener);
    holes = 0;
    snprintf(name, sizeof(name), "%020lld.log", (long long)hurt);
    do_harm(name, HARM_HALVED);
    bool served = read_at(log, hurt, 1, &read).base_offset == hurt;
    for (int i = 0; i < 2; i++)
        assert_int_equal(read_at(log, behind - 1, 1, &read).base_offset, behind);
    assert_true(served);
    assert_int_equal(holes, 1);
    assert_int_equal(log_damage_count(log), 1);
    assert_int_equal(log_damage_at(log, 0)->end_offset, behind);
    close_log(log);
}

static bool looked;
static void look_done(struct log_holes *look)
{
    looked = true;
}

static void holes_below_the_recovery_point_are_found_without_a_reader(void **state)
{
    int64_t missing, behind;
    struct log_listener listener = {.moved = hear_moved, .damaged = hear_damaged};
    struct log_holes look = {.done = look_done};
    struct log_read read;
    make_hole(&missing, &behind);
    struct log *log = open_known(BATCHES, 0, false);
    log_listen(log, &listener);
    holes = 0;
    assert_true(log_look_for_holes(log, &look));
    while (!looked)
        machine_turn(machine, true);
    assert_int_equal(holes, 1);
    assert_int_equal(log_damage_count(log), 1);
    assert_int_equal(log_damage_at(log, 0)->offset, missing);
    assert_int_equal(log_damage_at(log, 0)->end_offset, behind);
    assert_int_equal(read_at(log, missing, 1, &read).base_offset, behind);
    assert_int_equal(holes, 1);
    close_log(log);
}

static void do_harm_at(int64_t base_offset, const char *suffix, enum harm harm)
{
    char name[64];
    snprintf(name, sizeof(name), "%020lld%s", (long long)base_offset, suffix);
    do_harm(name, harm);
}

/* Opens a compacted log, whose only hole must begin at `offset`; -1: it must have none. */
static void assert_compacted_hole(struct log_options options, int64_t offset)
{
    struct log *log;
    struct log_dirt dirt;
    options.directory = directory;
    options.recovery_point = BATCHES;
    options.config = &config;
    config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    assert_int_equal(log_damage_count(log), offset >= 0);
    assert_true(offset < 0 || log_damage_at(log, 0)->offset == offset);
    assert_int_equal(log_repair_offset(log), options.has_replicas ? offset : -1);
    assert_int_equal(log_find_dirt(log, 0, BATCHES, 0, &dirt), log_repair_offset(log) < 0);
    close_log(log);
}

static void a_compacted_log_finds_a_lost_segment_by_its_indexes(void **state)
{
    make_log();
    int64_t base = segment_of[BATCHES / 2];
    for (int harm = 0; harm < HARMS; harm++)
        for (int has_replicas = 0; has_replicas < 2; has_replicas++) {
            char path[400];
            struct stat found;
            int64_t count = 0;
            run("cp -r '%s' '%s'", original, directory);
            assert_compacted_hole((struct log_options){.has_replicas = true}, -1);
            snprintf(path, sizeof(path), "%s/%020lld.log", directory, (long long)base);
            assert_int_equal(stat(path, &found), 0);
            while (segment_of[base + count] == base)
                count++;
            if (harm == HARM_HALVED) /* to whole batches */
                assert_int_equal(truncate(path, found.st_size / count * (count / 2)), 0);
            else
                do_harm_at(base, ".log", harm);
            assert_compacted_hole((struct log_options){.has_replicas = has_replicas},
                                  harm == HARM_HALVED ? base + count / 2 : base);
            run("rm -r '%s'%s", directory, "");
        }
    run("rm -r '%s'%s", original, "");
}

static void a_compacted_log_finds_a_lost_segment_by_the_manifest(void **state)
{
    struct buffer text;
    struct log *log;
    make_log();
    run("mv '%s' '%s'", original, directory);
    int64_t base = segment_of[BATCHES / 2];
    log = open_log(true, BATCHES, NULL);
    buffer_init(&text, io_mem(io), SIZE_MAX);
    assert_int_equal(log_stop(log, io_fs(io)), ERR_OK);
    assert_true(log_describe(log, &text));
    close_log(log);
    struct slice description = slice_of(text.data, text.length);
    assert_compacted_hole((struct log_options){.clean = true, .description = description}, -1);
    do_harm_at(base, ".log", HARM_EMPTIED);
    struct log_options trusting = {
        .directory = directory, .clean = true, .config = &config, .description = description};
    assert_int_equal(log_open(io, io_fs(io), &trusting, &log), ERR_CORRUPT);
    do_harm_at(base, ".log", HARM_REMOVED);
    do_harm_at(base, ".index", HARM_REMOVED);
    do_harm_at(base, ".timeindex", HARM_REMOVED);
    assert_compacted_hole((struct log_options){.has_replicas = true}, -1); /* as Apache Kafka's cleaner leaves it */
    assert_compacted_hole((struct log_options){.has_replicas = true, .former_description = description}, base);
    buffer_fini(&text);
}

static void a_log_with_files_to_delete_is_described_but_not_trusted(void **state)
{
    struct buffer text;
    make_log();
    run("mv '%s' '%s'", original, directory);
    config.file_delete_delay_ms = 60000;
    struct log *log = open_log(true, BATCHES, NULL);
    assert_int_equal(log_advance_start(log, segment_of[BATCHES / 2]), ERR_OK);
    buffer_init(&text, io_mem(io), SIZE_MAX);
    assert_int_equal(log_stop(log, io_fs(io)), ERR_OK);
    assert_true(log_describe(log, &text));
    close_log(log);
    struct log_options options = {
        .directory = directory, .clean = true, .config = &config, .description = slice_of(text.data, text.length)};
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_CORRUPT);
    buffer_fini(&text);
}

static void a_log_whose_first_segment_is_gone_says_where_it_began(void **state)
{
    char name[64];
    for (int stopped = 0; stopped < 2; stopped++) {
        make_log();
        run("mv '%s' '%s'", original, directory);
        snprintf(name, sizeof(name), "%020d.log", 0);
        do_harm(name, HARM_REMOVED);
        int64_t second = 0;
        while (segment_of[second] == 0)
            second++;
        struct log *log = open_known(BATCHES, 0, stopped == 1);
        assert_int_equal(log_start_offset(log), second);
        assert_int_equal(log_damage_count(log), stopped);
        assert_int_equal(log_missing_front(log), stopped == 1 ? -1 : 0);
        if (stopped == 1)
            assert_int_equal(log_damage_at(log, 0)->end_offset, second);
        close_log(log);
        run("rm -r '%s'%s", directory, "");
    }
}

/* What a consumer gets that passes damage as its user does: by the offset after it. */
static int64_t read_all(struct log *log)
{
    int64_t records = 0, offset = log_start_offset(log);
    while (offset < log_end_offset(log)) {
        struct log_read read = {.done = read_done, .offset = offset, .below = log_end_offset(log), .max_bytes = 1};
        read_is_done = log_read(log, &read);
        while (!read_is_done)
            machine_turn(machine, true);
        if (read.err == ERR_CORRUPT || read.ref == NULL) {
            offset++;
            continue;
        }
        uint8_t bytes[BATCH_HEADER_BYTES];
        size_t got;
        struct batch_header first;
        assert_int_equal(read.err, ERR_OK);
        assert_int_equal(fs_read(io_fs(io), read.file, bytes, sizeof(bytes), read.pos, &got), ERR_OK);
        assert_int_equal(batch_read_header(bytes, got, &first), ERR_OK);
        assert_true(first.base_offset >= offset);
        log_ref_release(read.ref);
        offset = batch_last_offset(&first) + 1;
        records++;
    }
    return records;
}

static void a_copy_of_a_growing_log_opens_with_all_that_was_durable_when_it_began(void **state)
{
    enum { SEEDS = 20 };
    char copy[300];
    make_log();
    snprintf(copy, sizeof(copy), "%s.copy", directory);
    for (int seed = 1; seed <= SEEDS; seed++) {
        srandom((unsigned)seed);
        run("cp -r '%s' '%s'", original, directory);
        run("mkdir '%s'%s", copy, "");
        struct log *log = open_log(true, BATCHES, NULL);
        int64_t point = BATCHES;
        for (int left = name_count; left > 0; left--) {
            int chosen = (int)(random() % left);
            char name[64], from[400];
            memcpy(name, names[chosen], sizeof(name));
            memcpy(names[chosen], names[left - 1], sizeof(name));
            memcpy(names[left - 1], name, sizeof(name));
            snprintf(from, sizeof(from), "%s/%s", directory, name);
            run("cp '%s' '%s'", from, copy);
            for (int i = (int)(random() % 5); i > 0; i--)
                append(log, 1, 40, 5000);
            flush(log);
            if (random() % 4 == 0) /* the checkpoint is a file that is copied, too */
                point = log_end_offset(log);
        }
        close_log(log);
        run("rm -r '%s'%s", directory, "");
        run("mv '%s' '%s'", copy, directory);
        log = open_log(false, point, NULL);
        assert_true(log_end_offset(log) >= point);
        assert_true(read_all(log) >= BATCHES);
        int64_t end = log_end_offset(log);
        assert_int_equal(append(log, 1, 40, 5000), end);
        close_log(log);
        run("rm -r '%s'%s", directory, "");
    }
    run("rm -r '%s'%s", original, "");
}

/* Gives the last batch of a compacted replica another base offset, and opens it as after a crash. */
static int64_t repair_offset_with(int64_t base_offset, int64_t recovery_point)
{
    char path[400];
    uint8_t bytes[8];
    struct stat found;
    struct log *log;
    int64_t base = segment_of[BATCHES - 1];
    run("cp -r '%s' '%s'", original, directory);
    snprintf(path, sizeof(path), "%s/%020lld.log", directory, (long long)base);
    assert_int_equal(stat(path, &found), 0);
    FILE *file = fopen(path, "r+");
    assert_non_null(file);
    put_u64(bytes, (uint64_t)base_offset);
    assert_int_equal(fseek(file, -found.st_size / (BATCHES - base), SEEK_END), 0);
    assert_int_equal(fwrite(bytes, sizeof bytes, 1, file), 1);
    assert_int_equal(fclose(file), 0);
    config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    struct log_options options = {
        .directory = directory, .config = &config, .recovery_point = recovery_point, .has_replicas = true};
    assert_int_equal(log_open(io, io_fs(io), &options, &log), ERR_OK);
    int64_t offset = log_repair_offset(log);
    close_log(log);
    run("rm -r '%s'%s", directory, "");
    return offset;
}

static void a_compacted_replica_tells_a_flipped_last_offset_from_a_gap(void **state)
{
    enum { LAST = BATCHES - 1 };
    make_log();
    for (int bit = 0; bit < 30; bit++) {
        int64_t raised = LAST | 1 << bit;
        assert_int_equal(repair_offset_with(raised, BATCHES), raised == LAST ? -1 : LAST);
        assert_int_equal(repair_offset_with(raised, raised + 1), -1); /* it was fsynced at that offset */
        assert_int_equal(repair_offset_with(raised, LAST), -1);       /* it was fetched after the checkpoint */
    }
    run("rm -r '%s'%s", original, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(readers_pass_a_segment_that_was_removed_by_hand_and_it_is_said_once),
        ON_DISK(what_stands_behind_a_hole_is_kept_when_the_hole_was_on_the_device),
        ON_DISK(a_segment_that_was_cut_by_hand_is_said_once_and_passed),
        ON_DISK(holes_below_the_recovery_point_are_found_without_a_reader),
        ON_DISK(a_compacted_log_finds_a_lost_segment_by_its_indexes),
        ON_DISK(a_compacted_log_finds_a_lost_segment_by_the_manifest),
        ON_DISK(a_log_with_files_to_delete_is_described_but_not_trusted),
        ON_DISK(a_log_whose_first_segment_is_gone_says_where_it_began),
        ON_DISK(a_copy_of_a_growing_log_opens_with_all_that_was_durable_when_it_began),
        ON_DISK(whatever_happens_to_one_file_the_others_are_served),
        ON_DISK(a_compacted_replica_tells_a_flipped_last_offset_from_a_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
