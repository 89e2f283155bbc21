/* Goal: data directories as Kafka has them: whose they are, what lies in them, checkpoints of all shards together, the
 * clean marker, one failing alone. Method: real directories, written and read as text; one shard turned by the test. */
#include "core/dirs/log_dirs_internal.h"
#include "tests/unit/core/log/tree.h"

#include <utime.h>

static const char topic_text[] = "8mYqGrmFRqqPzFgHkFGlIQ";
#define EVENTS  SLICE_LITERAL("events")
#define DELETED ".00112233445566778899aabbccddeeff-delete"

static enum err open_dirs(struct tree *tree, const char *const *names, int count, int32_t node, struct log_dirs **dirs,
                          char why[WHY_SIZE])
{
    static char paths[4][FS_PATH_MAX];
    static const char *pointers[4];
    for (int i = 0; i < count; i++)
        pointers[i] = tree_path(tree, names[i], paths[i]);
    const struct log_dirs_options options = {.paths = pointers, .count = count, .node_id = node};
    return log_dirs_open(tree->io, tree->fs, &options, dirs, why);
}

static struct log_dirs *open_ok(struct tree *tree, const char *const *names, int count)
{
    struct log_dirs *dirs = NULL;
    char why[WHY_SIZE];
    if (open_dirs(tree, names, count, 1, &dirs, why) != ERR_OK)
        fail_msg("%s", why);
    return dirs;
}

static const char *const one[] = {"a"}, *const two[] = {"a", "b"};

static struct uuid topic_id(void)
{
    struct uuid id;
    assert_true(uuid_parse(topic_text, &id));
    return id;
}

/* "a/events-0", in a directory that is this node's. */
static void add_partition(struct tree *tree, const char *directory)
{
    char text[128], file[256];
    snprintf(file, sizeof(file), "%.1s/meta.properties", directory);
    tree_directory(tree, directory);
    if (!tree_has(tree, file))
        tree_write(tree, file, "version=1\nnode.id=1\ncluster.id=c\n");
    snprintf(text, sizeof(text), "version: 0\ntopic_id: %s", topic_text);
    snprintf(file, sizeof(file), "%s/partition.metadata", directory);
    tree_write(tree, file, text);
}

static void an_empty_directory_becomes_this_nodes(void **state)
{
    struct tree *tree = *state;
    struct log_dirs *dirs = open_ok(tree, one, 1);
    char text[256], id[UUID_TEXT_SIZE];
    uuid_format(log_dirs_id(dirs, 0), id);
    snprintf(text, sizeof(text), "version=1\nnode.id=1\ncluster.id=%s\ndirectory.id=%s\n", log_dirs_cluster_id(dirs),
             id);
    tree_expect(tree, "a/meta.properties", text);
    log_dirs_close(dirs, tree->fs, false);
    dirs = open_ok(tree, one, 1); /* and stays the same */
    tree_expect(tree, "a/meta.properties", text);
    log_dirs_close(dirs, tree->fs, false);
}

static void another_nodes_directory_stops_the_start(void **state)
{
    struct tree *tree = *state;
    struct log_dirs *dirs;
    char why[WHY_SIZE];
    log_dirs_close(open_ok(tree, one, 1), tree->fs, false);
    assert_int_equal(open_dirs(tree, one, 1, 2, &dirs, why), ERR_INVALID);
    assert_non_null(strstr(why, "node.id 1"));
    tree_directory(tree, "b");
    tree_write(tree, "b/meta.properties", "version=1\nnode.id=1\ncluster.id=elsewhere\n");
    assert_int_equal(open_dirs(tree, two, 2, 1, &dirs, why), ERR_INVALID);
    assert_non_null(strstr(why, "elsewhere"));
    tree_write(tree, "b/meta.properties", "nonsense\n");
    assert_int_equal(open_dirs(tree, two, 2, 1, &dirs, why), ERR_INVALID);
}

/* Kafka's StorageTool takes any text, and Java escapes what its readers would take for something else. */
static void any_text_is_a_cluster_id(void **state)
{
    static const char *const stored[] = {"my-cluster", "my\\:cluster\\ \\=1", "caf\\u00E9 \\uD83D\\uDE00"};
    static const char *const meant[] = {"my-cluster", "my:cluster =1", "caf\xc3\xa9 \xf0\x9f\x98\x80"};
    for (size_t i = 0; i < COUNT_OF(stored); i++) {
        char text[256];
        struct checkpoint_meta meta, again;
        char written[CHECKPOINT_META_SIZE];
        snprintf(text, sizeof(text), "#\nversion=1\r\ncluster.id=%s\nnode.id=7\n", stored[i]);
        assert_int_equal(checkpoint_read_meta(slice_from_string(text), &meta), ERR_OK);
        assert_string_equal(meta.cluster_id, meant[i]);
        size_t length = (size_t)checkpoint_write_meta(&meta, written);
        assert_int_equal(checkpoint_read_meta(slice_of(written, length), &again), ERR_OK);
        assert_string_equal(again.cluster_id, meant[i]);
    }
    static const char *const bad[] = {"", "\\uD83D", "\\u12", "\\u0000"};
    for (size_t i = 0; i < COUNT_OF(bad); i++) {
        char text[256];
        struct checkpoint_meta meta;
        snprintf(text, sizeof(text), "version=1\ncluster.id=%s\nnode.id=7\n", bad[i]);
        assert_int_equal(checkpoint_read_meta(slice_from_string(text), &meta), ERR_CORRUPT);
    }
}

static void a_start_that_is_stopped_leaves_the_epoch_of_the_last_registration(void **state)
{
    struct tree *tree = *state;
    struct log_dirs *dirs = open_ok(tree, one, 1);
    log_dirs_set_epoch(dirs, 7);
    log_dirs_close(dirs, tree->fs, true);
    log_dirs_close_untouched(open_ok(tree, one, 1), tree->fs);
    dirs = open_ok(tree, one, 1);
    assert_int_equal(log_dirs_previous_epoch(dirs), 7);
    log_dirs_set_epoch(dirs, 9);
    log_dirs_close_untouched(dirs, tree->fs);
    dirs = open_ok(tree, one, 1);
    assert_int_equal(log_dirs_previous_epoch(dirs), 9);
    log_dirs_close(dirs, tree->fs, false);
}

static void a_shutdown_without_a_registered_directory_leaves_no_epoch(void **state)
{
    struct tree *tree = *state;
    struct log_dirs *dirs = open_ok(tree, one, 1);
    char why[WHY_SIZE];
    assert_int_equal(log_dirs_admit(dirs, tree->fs, &(struct uuid){{7}}, 1, why), ERR_OK);
    log_dirs_set_epoch(dirs, 7);
    log_dirs_close(dirs, tree->fs, true);
    dirs = open_ok(tree, one, 1);
    assert_int_equal(log_dirs_previous_epoch(dirs), -1);
    log_dirs_close(dirs, tree->fs, false);
}

static void a_locked_directory_stops_the_start(void **state)
{
    struct tree *tree = *state;
    struct log_dirs *dirs = open_ok(tree, one, 1), *other;
    char why[WHY_SIZE];
    assert_int_equal(open_dirs(tree, one, 1, 1, &other, why), ERR_BUSY);
    assert_non_null(strstr(why, "another process"));
    log_dirs_close(dirs, tree->fs, false);
}

/* As where a configuration was copied and only log.dirs and the port were changed. */
static void a_locked_directory_of_metadata_stops_the_start(void **state)
{
    struct tree *tree = *state;
    static const char *const names[] = {"a", "b"};
    struct log_dirs *dirs[2];
    char paths[2][FS_PATH_MAX], metadata[FS_PATH_MAX], why[WHY_SIZE];
    tree_path(tree, "m", metadata);
    for (int i = 0; i < 2; i++) {
        const char *data = tree_path(tree, names[i], paths[i]);
        const struct log_dirs_options options = {.paths = &data, .count = 1, .node_id = 1, .metadata_path = metadata};
        assert_int_equal(log_dirs_open(tree->io, tree->fs, &options, &dirs[i], why), i == 0 ? ERR_OK : ERR_BUSY);
    }
    assert_non_null(strstr(why, "/m is in use by another process"));
    log_dirs_close(dirs[0], tree->fs, false);
}

static void partitions_are_found_with_their_checkpoints(void **state)
{
    struct tree *tree = *state;
    struct log_dirs_place place;
    add_partition(tree, "a/events-0");
    add_partition(tree, "b/events-12");
    tree_directory(tree, "a/__cluster_metadata-0");
    tree_write(tree, "a/recovery-point-offset-checkpoint", "0\n1\nevents 0 77\n");
    tree_write(tree, "a/log-start-offset-checkpoint", "0\n1\nevents 0 5\n");
    tree_write(tree, "b/recovery-point-offset-checkpoint", "0\n2\nevents 12 9\n"); /* one line short: not used */
    struct log_dirs *dirs = open_ok(tree, two, 2);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 0, topic_id(), false, &place), ERR_OK);
    assert_true(place.exists && place.dir == 0 && !place.clean);
    assert_int_equal(place.recovery_point, 77);
    assert_int_equal(place.start_offset, 5);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 12, topic_id(), false, &place), ERR_OK);
    assert_true(place.exists && place.dir == 1);
    assert_int_equal(place.recovery_point, 0);
    /* The id in the file differs from the topic's in one bit. */
    struct uuid damaged = topic_id();
    damaged.bytes[0] ^= 1;
    assert_int_equal(log_dirs_find(dirs, EVENTS, 12, damaged, false, &place), ERR_OK);
    assert_true(place.exists && place.is_nameless);
    /* Another topic of the same name: the old one is in the way. */
    struct uuid other = {{1}};
    assert_int_equal(log_dirs_find(dirs, EVENTS, 12, other, true, &place), ERR_OK);
    assert_true(!place.exists && place.occupied && place.dir == 1);
    log_dirs_close(dirs, tree->fs, false);
}

static void of_two_directories_with_a_partition_the_marked_one_counts(void **state)
{
    struct tree *tree = *state;
    char a[FS_PATH_MAX], b[FS_PATH_MAX];
    struct log_dirs_place place;
    add_partition(tree, "a/events-0");
    add_partition(tree, "b/events-0");
    add_partition(tree, "a/events-12");
    add_partition(tree, "b/events-12");
    tree_write(tree, "a/recovery-point-offset-checkpoint", "0\n2\nevents 0 77\nevents 12 3\n");
    tree_write(tree, "b/recovery-point-offset-checkpoint", "0\n2\nevents 0 78\nevents 12 4\n");
    tree_path(tree, "a/events-0", a);
    tree_path(tree, "b/events-0", b);
    assert_int_equal(log_dirs_mark_newest(tree->fs, a, NULL, 5000), ERR_OK);
    assert_int_equal(log_dirs_mark_newest(tree->fs, b, a, 4000), ERR_OK); /* the clock has gone back */
    tree_path(tree, "a/events-12", a);
    assert_int_equal(log_dirs_mark_newest(tree->fs, a, NULL, 4000), ERR_OK);
    struct log_dirs *dirs = open_ok(tree, two, 2);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 0, topic_id(), false, &place), ERR_OK);
    assert_true(place.exists && place.dir == 1 && place.recovery_point == 78);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 12, topic_id(), false, &place), ERR_OK);
    assert_true(place.exists && place.dir == 0 && place.recovery_point == 3);
    bool is_aside = false;
    for (size_t at = 0; at < dirs->strays.length; at += strlen(buffer_string_at(&dirs->strays, at)) + 1)
        is_aside |= strstr(buffer_string_at(&dirs->strays, at), "a/events-0") != NULL;
    assert_true(is_aside);
    log_dirs_close(dirs, tree->fs, false);
}

/* The calls of a move. If the old log cannot be removed, it stays and the new one is not unmarked. */
static void move_partition(struct tree *tree, const char *from, const char *to, bool removes_old)
{
    char old_path[FS_PATH_MAX], new_path[FS_PATH_MAX];
    add_partition(tree, to);
    tree_path(tree, from, old_path);
    tree_path(tree, to, new_path);
    assert_int_equal(log_dirs_mark_newest(tree->fs, new_path, old_path, 5000), ERR_OK);
    if (!removes_old)
        return;
    assert_int_equal(log_dirs_remove(tree->fs, old_path), ERR_OK);
    log_dirs_unmark_newest(tree->fs, new_path);
}

static void a_log_that_an_earlier_move_left_behind_loses_after_later_moves(void **state)
{
    struct tree *tree = *state;
    struct log_dirs_place place;
    struct fs_info info;
    char mark[FS_PATH_MAX];
    add_partition(tree, "c/events-0");
    move_partition(tree, "c/events-0", "a/events-0", true);
    tree_path(tree, "a/events-0/ringmain-newest", mark);
    assert_int_equal(fs_info(tree->fs, mark, &info), ERR_NOT_FOUND);
    move_partition(tree, "a/events-0", "c/events-0", false); /* leaves an unmarked log */
    move_partition(tree, "c/events-0", "b/events-0", true);
    add_partition(tree, "d/events-12");
    move_partition(tree, "d/events-12", "a/events-12", false);
    move_partition(tree, "a/events-12", "c/events-12", false); /* leaves a marked log */
    move_partition(tree, "c/events-12", "b/events-12", true);
    struct log_dirs *dirs = open_ok(tree, two, 2);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 0, topic_id(), false, &place), ERR_OK);
    assert_true(place.exists && place.dir == 1);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 12, topic_id(), false, &place), ERR_OK);
    assert_true(place.exists && place.dir == 1);
    log_dirs_close(dirs, tree->fs, false);
}

static void an_unfinished_copy_is_removed_where_its_partition_is(void **state)
{
    struct tree *tree = *state;
    int dir = -1;
    add_partition(tree, "a/events-0");
    add_partition(tree, "b/events-0.00112233445566778899aabbccddeeff-future");
    add_partition(tree, "b/events-12.00112233445566778899aabbccddeeff-future");
    struct log_dirs *dirs = open_ok(tree, two, 2);
    assert_true(log_dirs_has_future(dirs, EVENTS, 0, &dir) && dir == 1);
    assert_false(log_dirs_has_future(dirs, EVENTS, 1, &dir));
    assert_non_null(strstr(buffer_string_at(&dirs->deleted, 0), "events-0."));
    /* the other may be all that there is */
    assert_int_equal(dirs->deleted.length, strlen(buffer_string_at(&dirs->deleted, 0)) + 1);
    log_dirs_close(dirs, tree->fs, false);
}

static void an_unfinished_copy_is_kept_beside_the_leftover_of_another_topic(void **state)
{
    static const char *const three[] = {"a", "b", "c"};
    struct tree *tree = *state;
    tree_write(tree, "a", "the source, which is offline");
    add_partition(tree, "b/events-0.00112233445566778899aabbccddeeff-future");
    add_partition(tree, "c/events-0");
    tree_write(tree, "c/events-0/partition.metadata", "version: 0\ntopic_id: 9mYqGrmFRqqPzFgHkFGlIQ");
    struct log_dirs *dirs = open_ok(tree, three, 3);
    assert_int_equal(dirs->deleted.length, 0);
    log_dirs_close(dirs, tree->fs, false);
    add_partition(tree, "c/events-0");
    dirs = open_ok(tree, three, 3);
    assert_non_null(strstr(buffer_string_at(&dirs->deleted, 0), "-future"));
    log_dirs_close(dirs, tree->fs, false);
}

static void a_partition_in_two_directories_stops_the_start(void **state)
{
    struct tree *tree = *state;
    struct log_dirs *dirs;
    char why[WHY_SIZE];
    add_partition(tree, "a/events-0");
    add_partition(tree, "b/events-0");
    assert_int_equal(open_dirs(tree, two, 2, 1, &dirs, why), ERR_EXISTS);
    assert_non_null(strstr(why, "events-0 exists in both"));
}

static void new_partitions_spread_over_the_directories_that_are_online(void **state)
{
    struct tree *tree = *state;
    struct log_dirs_place place;
    struct log_dirs *dirs = open_ok(tree, two, 2);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(log_dirs_find(dirs, EVENTS, i, topic_id(), true, &place), ERR_OK);
        assert_int_equal(place.dir, i % 2);
        log_dirs_note(dirs, place.dir, 1);
    }
    log_dirs_fail(dirs, 0);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 9, topic_id(), true, &place), ERR_OK);
    assert_int_equal(place.dir, 1);
    log_dirs_fail(dirs, 1);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 9, topic_id(), true, &place), ERR_SEALED);
    log_dirs_close(dirs, tree->fs, true);
    assert_false(tree_has(tree, "a/.kafka_cleanshutdown")); /* it failed: nothing is vouched for */
}

static void an_unusable_directory_goes_offline_alone(void **state)
{
    struct tree *tree = *state;
    struct log_dirs_place place;
    char why[WHY_SIZE];
    struct log_dirs *dirs;
    tree_write(tree, "a", "not a directory");
    assert_int_equal(open_dirs(tree, two, 2, 1, &dirs, why), ERR_IO); /* a new node does not begin without it */
    assert_non_null(strstr(why, "/a: "));
    add_partition(tree, "b/others-0");
    dirs = open_ok(tree, two, 2);
    assert_true(log_dirs_is_offline(dirs, 0));
    assert_false(log_dirs_is_offline(dirs, 1));
    assert_int_equal(log_dirs_find(dirs, EVENTS, 0, topic_id(), true, &place), ERR_OK);
    assert_int_equal(place.dir, 1);
    /* One from before may lie in the offline directory: it must not come to life empty elsewhere. */
    assert_int_equal(log_dirs_find(dirs, EVENTS, 0, topic_id(), false, &place), ERR_NOT_FOUND);
    log_dirs_close(dirs, tree->fs, false);
    assert_int_equal(open_dirs(tree, one, 1, 1, &dirs, why), ERR_IO);
    assert_non_null(strstr(why, "no log directory is usable"));
}

static void write_at(struct tree *tree, const char *name, const char *text, time_t seconds)
{
    char path[FS_PATH_MAX];
    tree_write(tree, name, text);
    assert_int_equal(utime(tree_path(tree, name, path), &(struct utimbuf){seconds, seconds}), 0);
}

static void a_marker_without_a_crc_counts_only_beside_files_of_its_shutdown(void **state)
{
    enum { STOP = 1700000000, BACKUP = STOP - 60, RESTORE = STOP + 1 };
    static const struct {
        time_t checkpoint, manifest, meta;
        int64_t epoch;
    } cases[] = {{STOP, BACKUP, BACKUP, 7},     /* Apache Kafka */
                 {BACKUP, STOP - 1, BACKUP, 7}, /* an idle broker of 0.4 */
                 {BACKUP, BACKUP, STOP - 1, 7}, /* its directory without partitions */
                 {BACKUP, BACKUP, BACKUP, -1},  /* cp -a */
                 {RESTORE, RESTORE, RESTORE, -1}};
    struct tree *tree = *state;
    tree_directory(tree, "a");
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        write_at(tree, "a/recovery-point-offset-checkpoint", "0\n0\n", cases[i].checkpoint);
        write_at(tree, "a/ringmain-manifest", "", cases[i].manifest);
        write_at(tree, "a/meta.properties", "version=1\nnode.id=1\ncluster.id=c\ndirectory.id=8mYqGrmFRqqPzFgHkFGlIQ\n",
                 cases[i].meta);
        write_at(tree, "a/.kafka_cleanshutdown", "{\"version\":0,\"brokerEpoch\":7}", STOP);
        struct log_dirs *dirs = open_ok(tree, one, 1);
        int64_t epoch = log_dirs_previous_epoch(dirs);
        log_dirs_close(dirs, tree->fs, false);
        assert_int_equal(epoch, cases[i].epoch);
    }
}

static void the_clean_marker_counts_once(void **state)
{
    struct tree *tree = *state;
    struct log_dirs_place place;
    add_partition(tree, "a/events-0");
    log_dirs_close(open_ok(tree, one, 1), tree->fs, true);
    assert_true(tree_has(tree, "a/.kafka_cleanshutdown"));
    struct log_dirs *dirs = open_ok(tree, one, 1);
    assert_false(tree_has(tree, "a/.kafka_cleanshutdown"));
    assert_int_equal(log_dirs_find(dirs, EVENTS, 0, topic_id(), false, &place), ERR_OK);
    assert_true(place.clean);
    log_dirs_close(dirs, tree->fs, false);
    dirs = open_ok(tree, one, 1);
    assert_int_equal(log_dirs_find(dirs, EVENTS, 0, topic_id(), false, &place), ERR_OK);
    assert_false(place.clean);
    log_dirs_close(dirs, tree->fs, false);
}

struct reporting {
    struct log_dirs_report report;
    bool done;
};

static void report_done(struct log_dirs_report *report)
{
    CONTAINER_OF(report, struct reporting, report)->done = true;
}

static void reports_become_checkpoint_files(void **state)
{
    struct tree *tree = *state;
    struct log_dirs *dirs = open_ok(tree, two, 2);
    struct log_dirs_entry entries[] = {{.topic = EVENTS, .recovery_point = 10, .high_watermark = 20},
                                       {.topic = EVENTS,
                                        .partition = 1,
                                        .dir = 1,
                                        .recovery_point = 11,
                                        .start_offset = 3,
                                        .high_watermark = 21,
                                        .cleaned_offset = 9}};
    struct reporting reporting[2] = {{.report = {.done = report_done, .entries = entries, .count = 2}},
                                     {.report = {.done = report_done, .entries = entries, .count = 1}}};
    for (int i = 0; i < 2; i++) {
        log_dirs_report(dirs, tree->io, &reporting[i].report);
        turning_until(tree->machine, &reporting[i].done);
        assert_int_equal(reporting[i].report.err, ERR_OK);
        tree_expect(tree, "a/recovery-point-offset-checkpoint", "0\n1\nevents 0 10\n");
        tree_expect(tree, "a/log-start-offset-checkpoint", "0\n0\n");
        tree_expect(tree, "a/replication-offset-checkpoint", "0\n1\nevents 0 20\n");
        tree_expect(tree, "b/log-start-offset-checkpoint", i == 0 ? "0\n2\nevents 1 3\n#crc32c 0 2454342806\n" : "0\n0\n");
        tree_expect(tree, "b/cleaner-offset-checkpoint", i == 0 ? "0\n1\nevents 1 9\n" : "0\n0\n");
    }
    log_dirs_close(dirs, tree->fs, false);
}

static void a_deleted_partition_goes_with_its_files(void **state)
{
    struct tree *tree = *state;
    const uint64_t random[2] = {1, 2};
    char path[FS_PATH_MAX], retired[FS_PATH_MAX];
    add_partition(tree, "a/events-0");
    assert_int_equal(log_dirs_retire(tree->fs, tree_path(tree, "a/events-0", path), random, retired), ERR_OK);
    assert_false(tree_has(tree, "a/events-0"));
    assert_true(tree_has(tree, "a/events-0.00000000000000010000000000000002-delete"));
    assert_int_equal(log_dirs_remove(tree->fs, retired), ERR_OK);
    assert_false(tree_has(tree, "a/events-0.00000000000000010000000000000002-delete"));
    assert_int_equal(log_dirs_remove(tree->fs, retired), ERR_OK);
    assert_int_equal(log_dirs_retire(tree->fs, path, random, retired), ERR_OK);
    assert_string_equal(retired, "");
}

static void a_long_name_keeps_its_partition_when_it_gets_a_suffix(void **state)
{
    struct tree *tree = *state;
    const uint64_t random[2] = {1, 2};
    char name[300], path[FS_PATH_MAX], stray[FS_PATH_MAX];
    struct slice topic;
    int32_t partition;
    snprintf(name, sizeof name, "a/%0213d-12", 0);
    tree_directory(tree, name);
    assert_int_equal(log_dirs_put_aside(tree->fs, tree_path(tree, name, path), random, stray), ERR_OK);
    assert_true(log_dirs_split_suffixed(strrchr(stray, '/') + 1, LOG_DIRS_STRAY, &topic, &partition));
    assert_int_equal(partition, 12);
}

static void an_unfinished_copy_that_has_more_than_its_source_is_kept(void **state)
{
    struct tree *tree = *state;
    add_partition(tree, "a/events-0");
    add_partition(tree, "b/events-0.00112233445566778899aabbccddeeff-future");
    tree_write(tree, "a/events-0/00000000000000000000.log", "one");
    tree_write(tree, "b/events-0.00112233445566778899aabbccddeeff-future/00000000000000000000.log", "one two");
    struct log_dirs *dirs = open_ok(tree, two, 2);
    assert_int_equal(dirs->deleted.length, 0);
    tree_expect(tree, "b/events-0.00112233445566778899aabbccddeeff-stray/00000000000000000000.log", "one two");
    log_dirs_close(dirs, tree->fs, false);
}

static void the_checkpoints_of_a_deleted_topic_say_nothing_about_its_successor(void **state)
{
    static const char *const names[] = {"a/events-0", "a/events-0.00112233445566778899aabbccddeeff-delete"};
    struct tree *tree = *state;
    struct log_dirs_place place;
    struct uuid successor = {{1}};
    char path[FS_PATH_MAX];
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        add_partition(tree, names[i]);
        tree_write(tree, "a/recovery-point-offset-checkpoint", "0\n1\nevents 0 10\n");
        tree_write(tree, "a/replication-offset-checkpoint", "0\n1\nevents 0 10\n");
        struct log_dirs *dirs = open_ok(tree, one, 1);
        assert_int_equal(log_dirs_is_lost(dirs, EVENTS, 0, topic_id()), i == 1);
        assert_int_equal(log_dirs_find(dirs, EVENTS, 0, successor, false, &place), ERR_OK);
        assert_true(!place.exists && !place.had_watermark && place.is_remembered);
        log_dirs_close(dirs, tree->fs, false);
        assert_int_equal(log_dirs_remove(tree->fs, tree_path(tree, names[i], path)), ERR_OK);
    }
}

static void only_a_new_partition_has_a_recovery_point_of_0_without_an_entry(void **state)
{
    struct tree *tree = *state;
    struct log_dirs_place place;
    add_partition(tree, "a/events-0"); /* new */
    add_partition(tree, "a/events-1"); /* moved here by hand */
    add_partition(tree, "a/events-2"); /* has lost its entry */
    add_partition(tree, "b/events-3"); /* moved here by hand */
    tree_write(tree, "a/recovery-point-offset-checkpoint", "0\n1\nevents 3 7\n");
    tree_write(tree, "a/replication-offset-checkpoint", "0\n1\nevents 2 7\n");
    tree_write(tree, "b/recovery-point-offset-checkpoint", "0\n1\nevents 1 7\n");
    for (int starts = 0; starts < 2; starts++) { /* the first ends after a checkpoint, without having opened a log */
        struct log_dirs *dirs = open_ok(tree, two, 2);
        for (int32_t i = 0; i < 4; i++) {
            assert_int_equal(log_dirs_find(dirs, EVENTS, i, topic_id(), false, &place), ERR_OK);
            assert_int_equal(place.lacks_recovery_point, i > 0);
        }
        struct reporting reporting = {.report = {.done = report_done, .is_partial = true, .suspect_dirs = 3}};
        log_dirs_report(dirs, tree->io, &reporting.report);
        turning_until(tree->machine, &reporting.done);
        tree_expect(tree, "a/recovery-point-offset-checkpoint", "0\n1\nevents 0 0\n");
        log_dirs_close(dirs, tree->fs, false);
    }
}

static void a_lost_checkpoint_of_recovery_points_is_told_from_one_that_was_never_written(void **state)
{
    struct tree *tree = *state;
    struct log_dirs_place place;
    char path[FS_PATH_MAX];
    log_dirs_close(open_ok(tree, one, 1), tree->fs, false);
    add_partition(tree, "a/events-0");
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        if (is_lost)
            assert_int_equal(fs_unlink(tree->fs, tree_path(tree, "a/recovery-point-offset-checkpoint", path)), ERR_OK);
        struct log_dirs *dirs = open_ok(tree, one, 1);
        assert_int_equal(log_dirs_find(dirs, EVENTS, 0, topic_id(), false, &place), ERR_OK);
        assert_int_equal(place.lacks_recovery_point, is_lost);
        assert_int_equal(place.lacks_watermark, is_lost);
        log_dirs_close(dirs, tree->fs, false);
    }
}

static void only_a_name_that_a_broker_has_given_marks_a_directory_as_deleted(void **state)
{
    struct tree *tree = *state;
    char path[FS_PATH_MAX];
    add_partition(tree, "a/do-not-delete");
    add_partition(tree, "a/events-0.do-not-delete");
    add_partition(tree, "a/events-0.copy-of-the-partition-please-not-delete");
    add_partition(tree, "a/shortened-by-a-release" DELETED);
    struct log_dirs *dirs = open_ok(tree, one, 1);
    assert_int_equal(dirs->deleted.length, strlen(tree_path(tree, "a/shortened-by-a-release" DELETED, path)) + 1);
    assert_string_equal(buffer_string_at(&dirs->deleted, 0), path);
    log_dirs_close(dirs, tree->fs, false);
}

struct watching {
    struct log_dirs_unwatch unwatch;
    bool done;
};

static void unwatch_done(struct log_dirs_unwatch *unwatch)
{
    CONTAINER_OF(unwatch, struct watching, unwatch)->done = true;
}

static void partitions_that_nobody_claims_are_put_away_and_kept(void **state)
{
    struct tree *tree = *state;
    char path[FS_PATH_MAX], command[FS_PATH_MAX + 64];
    struct log_dirs_place place;
    add_partition(tree, "a/events-0");
    add_partition(tree, "a/foreign-7");
    struct log_dirs *dirs = open_ok(tree, two, 2);
    struct uuid id = {{0}};
    (void)!log_dirs_find(dirs, EVENTS, 0, id, false, &place); /* whatever it is of: its name is wanted */
    log_dirs_put_away_strays(dirs);
    struct watching watching = {.unwatch.done = unwatch_done};
    log_dirs_unwatch(dirs, &watching.unwatch);
    turning_until(tree->machine, &watching.done);
    assert_true(tree_has(tree, "a/events-0"));
    assert_false(tree_has(tree, "a/foreign-7"));
    snprintf(command, sizeof(command), "ls %s | grep -qE '^foreign-7\\.[0-9a-f]{32}-stray$'",
             tree_path(tree, "a", path));
    assert_int_equal(system(command), 0);
    log_dirs_close(dirs, tree->fs, false);
    dirs = open_ok(tree, two, 2); /* it is nobody's partition from now on */
    assert_null(log_dirs_lookup(dirs, SLICE_LITERAL("foreign"), 7));
    log_dirs_close(dirs, tree->fs, false);
}

static void a_nested_log_directory_is_not_a_partition(void **state)
{
    struct tree *tree = *state;
    tree_directory(tree, "a/disk-1");
    tree_write(tree, "a/disk-1/meta.properties", "");
    tree_directory(tree, "a/disk-2");
    tree_write(tree, "a/disk-2/.lock", "");
    tree_directory(tree, "a/disk-3/kafka");
    log_dirs_close(open_ok(tree, one, 1), tree->fs, false); /* a first start */
    add_partition(tree, "a/events-0");
    tree_directory(tree, "a/events-0/copies");
    tree_directory(tree, "a/disk-4"); /* as after a crash during the creation of a partition */
    struct log_dirs *dirs = open_ok(tree, one, 1);
    for (int32_t i = 1; i <= 3; i++)
        assert_null(log_dirs_lookup(dirs, SLICE_LITERAL("disk"), i));
    assert_non_null(log_dirs_lookup(dirs, SLICE_LITERAL("disk"), 4));
    assert_non_null(log_dirs_lookup(dirs, EVENTS, 0));
    log_dirs_close(dirs, tree->fs, false);
}

static void the_watch_measures_space_and_removes_what_an_earlier_run_left(void **state)
{
    struct tree *tree = *state;
    struct watching watching = {.unwatch = {.done = unwatch_done}};
    int64_t total, left = -1;
    add_partition(tree, "a/events-0" DELETED);
    struct log_dirs *dirs = open_ok(tree, one, 1);
    log_dirs_space(dirs, 0, &total, &left);
    assert_int_equal(left, -1);
    assert_int_equal(log_dirs_watch(dirs, 60000, INT64_MAX), ERR_OK); /* nobody has that much */
    for (int i = 0; i < 1000 && (left < 0 || tree_has(tree, "a/events-0" DELETED)); i++) {
        machine_turn(tree->machine, false);
        log_dirs_space(dirs, 0, &total, &left);
    }
    log_dirs_unwatch(dirs, &watching.unwatch);
    turning_until(tree->machine, &watching.done);
    log_dirs_space(dirs, 0, &total, &left);
    assert_true(left > 0 && total >= left);
    assert_true(log_dirs_is_full(dirs, 0));
    assert_false(tree_has(tree, "a/events-0" DELETED));
    log_dirs_close(dirs, tree->fs, false);
}

static void damaged_text_is_refused_as_a_whole(void **state)
{
    static const char *const bad[] = {"",
                                      "1\n0\n",
                                      "0\n",
                                      "0\n-1\n",
                                      "0\n1\n",
                                      "0\n0\nx\n",
                                      "0\n1\na 0 1 \n",
                                      "0\n1\na -1 1\n",
                                      "0\n1\na 0 99999999999999999999\n",
                                      "0\n1\n 0 1\n"};
    for (size_t i = 0; i < COUNT_OF(bad); i++) {
        struct checkpoint_reader reader;
        struct checkpoint_entry entry;
        enum err err = checkpoint_begin(&reader, slice_from_string(bad[i]));
        while (err == ERR_OK)
            err = checkpoint_next(&reader, &entry);
        assert_int_equal(err, ERR_CORRUPT);
    }
    struct slice topic;
    int32_t partition;
    assert_true(checkpoint_split_name("a-b-7", &topic, &partition) && partition == 7);
    assert_true(slice_equal_string(topic, "a-b"));
    static const char *const names[] = {"-1", "a", "a-", "a-01", "a-x", "a-99999999999", "Copy of a-0"};
    for (size_t i = 0; i < COUNT_OF(names); i++)
        assert_false(checkpoint_split_name(names[i], &topic, &partition));
}

#define IN_TREE(name) cmocka_unit_test_setup_teardown(name, tree_setup, tree_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_TREE(an_empty_directory_becomes_this_nodes),
        IN_TREE(another_nodes_directory_stops_the_start),
        cmocka_unit_test(any_text_is_a_cluster_id),
        IN_TREE(a_locked_directory_stops_the_start),
        IN_TREE(a_locked_directory_of_metadata_stops_the_start),
        IN_TREE(partitions_are_found_with_their_checkpoints),
        IN_TREE(an_unfinished_copy_is_kept_beside_the_leftover_of_another_topic),
        IN_TREE(a_partition_in_two_directories_stops_the_start),
        IN_TREE(of_two_directories_with_a_partition_the_marked_one_counts),
        IN_TREE(a_log_that_an_earlier_move_left_behind_loses_after_later_moves),
        IN_TREE(an_unfinished_copy_is_removed_where_its_partition_is),
        IN_TREE(new_partitions_spread_over_the_directories_that_are_online),
        IN_TREE(an_unusable_directory_goes_offline_alone),
        IN_TREE(a_marker_without_a_crc_counts_only_beside_files_of_its_shutdown),
        IN_TREE(the_clean_marker_counts_once),
        IN_TREE(a_shutdown_without_a_registered_directory_leaves_no_epoch),
        IN_TREE(a_start_that_is_stopped_leaves_the_epoch_of_the_last_registration),
        IN_TREE(reports_become_checkpoint_files),
        IN_TREE(a_deleted_partition_goes_with_its_files),
        IN_TREE(a_long_name_keeps_its_partition_when_it_gets_a_suffix),
        IN_TREE(an_unfinished_copy_that_has_more_than_its_source_is_kept),
        IN_TREE(the_checkpoints_of_a_deleted_topic_say_nothing_about_its_successor),
        IN_TREE(only_a_new_partition_has_a_recovery_point_of_0_without_an_entry),
        IN_TREE(a_lost_checkpoint_of_recovery_points_is_told_from_one_that_was_never_written),
        IN_TREE(only_a_name_that_a_broker_has_given_marks_a_directory_as_deleted),
        IN_TREE(partitions_that_nobody_claims_are_put_away_and_kept),
        IN_TREE(a_nested_log_directory_is_not_a_partition),
        IN_TREE(the_watch_measures_space_and_removes_what_an_earlier_run_left),
        cmocka_unit_test(damaged_text_is_refused_as_a_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
