/* Goal: a start deletes no records because a checkpoint was changed or removed, or because a copy has files of
 * different ages, and a changed index or a deleted segment is noticed.
 * Method: a whole simulated broker, mostly with one record in each segment. */
#include "core/log/log_internal.h"
#include "core/log/log_probe.h"
#include "core/shard/shard_data.h"
#include "core/wire/marker.h"
#include "io/base/prefix.h"
#include "net/http/health.h"
#include "tests/support/handler_test.h"
#include "tests/support/sim_tree.h"

#include <stdio.h>

#define SEGMENT(offset) "/data/t-0/0000000000000000000" #offset
#define STARTS          "/data/log-start-offset-checkpoint"
#define DELETED         "/data/t-0.00000000000000010000000000000002-delete"

enum { RECORDS = 6 };

static struct topic topic;
static struct fs *fs;

static void fill(void)
{
    topic = handler_topic("t", 1, "internal.segment.bytes=100");
    for (int i = 0; i < RECORDS; i++)
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
}

static void stop(void)
{
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    fs = sim_disk_fs(sim_node_disk(handler.host.node));
}

static void stop_without_marker(void)
{
    stop();
    assert_int_equal(fs_unlink(fs, "/data/.kafka_cleanshutdown"), ERR_OK);
}

static void start(void)
{
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
    client_pause(&handler.client, 1000);
}

static struct log *the_log(void)
{
    const struct broker *broker = handler.host.broker;
    return shard_data_find(broker->shards[shard_map_find(broker->shard_map, topic.id, 0)].data, topic.id, 0)->log;
}

static int count_files(const char *suffix)
{
    static struct sim_tree tree;
    int count = 0;
    tree.count = 0;
    sim_tree_list(fs, "/data", &tree);
    for (int i = 0; i < tree.count; i++)
        count += string_ends_with(tree.items[i], suffix);
    return count;
}

static void replace_text(const char *path, const char *old, const char *new)
{
    struct mem *mem = test_mem();
    void *data;
    size_t length;
    assert_int_equal(fs_read_file(fs, mem, path, 1 << 20, &data, &length), ERR_OK);
    assert_non_null(strstr(data, old));
    memcpy(strstr(data, old), new, strlen(old));
    assert_int_equal(fs_write_file(fs, path, data, length), ERR_OK);
    mem_free(mem, data, length + 1);
}

static void extend_first_segment(const void *data, size_t length)
{
    io_file file;
    struct fs_info info;
    assert_int_equal(fs_open(fs, SEGMENT(0) ".log", FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_file_info(fs, file, &info), ERR_OK);
    assert_int_equal(fs_write(fs, file, data, length, info.size), ERR_OK);
    fs_close(fs, file);
}

/* Appends a segment to the first one. */
static void merge(const char *path)
{
    struct mem *mem = test_mem();
    void *data;
    size_t length;
    assert_int_equal(fs_read_file(fs, mem, path, 1 << 20, &data, &length), ERR_OK);
    extend_first_segment(data, length);
    mem_free(mem, data, length + 1);
}

static void write_first_segment(int64_t pos, uint8_t byte)
{
    io_file file;
    assert_int_equal(fs_open(fs, SEGMENT(0) ".log", FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_write(fs, file, &byte, 1, pos), ERR_OK);
    fs_close(fs, file);
}

/* The cleaner itself does not run. */
static void fill_compacted(void)
{
    fill();
    handler_configure(&topic, "min.compaction.lag.ms", "9000000000000");
    handler_configure(&topic, "cleanup.policy", "compact");
}

static void a_wrong_digit_in_a_log_start_offset_deletes_nothing(void **state)
{
    fill();
    assert_int_equal(log_advance_start(the_log(), 1), ERR_OK);
    stop();
    replace_text(STARTS, "t 0 1\n", "t 0 5\n");
    start();
    assert_int_equal(log_start_offset(the_log()), 1);
    assert_int_equal(handler_fetch(&topic, 0, 1, 0)->error_code, KAFKA_ERROR_NONE);
}

static void a_log_start_offset_is_used_with_the_right_checksum_and_without_one(void **state)
{
    static const char of_kafka[] = "0\n1\nt 0 2\n";
    topic = handler_topic("t", 1, NULL);
    for (int i = 0; i < RECORDS; i++)
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(log_advance_start(the_log(), 1), ERR_OK);
    stop();
    start();
    assert_int_equal(log_start_offset(the_log()), 1);
    stop();
    assert_int_equal(fs_write_file(fs, STARTS, of_kafka, strlen(of_kafka)), ERR_OK);
    start();
    assert_int_equal(log_start_offset(the_log()), 2);
}

static void segments_after_a_gap_are_served_if_all_checkpoints_are_lost(void **state)
{
    static const char *const paths[] = {"/data/recovery-point-offset-checkpoint", "/data/cleaner-offset-checkpoint",
                                        "/data/replication-offset-checkpoint", STARTS};
    fill();
    stop_without_marker();
    for (size_t i = 0; i < COUNT_OF(paths); i++)
        assert_int_equal(fs_unlink(fs, paths[i]), ERR_OK);
    assert_int_equal(fs_unlink(fs, SEGMENT(2) ".log"), ERR_OK);
    start();
    assert_int_equal(log_end_offset(the_log()), RECORDS);
    assert_int_equal(count_files(".truncated"), 0);
}

/* The replay of a journal would fill a gap. */
static int open_without_journal(void **state)
{
    const char *const settings[] = {"ringmain.journal.bytes=0", "ringmain.durability=os"};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 1 << 20);
    return 0;
}

/* Without a file of recovery points, a start would serve the records after the gap and skip the lost ones. */
static void a_log_ends_at_a_gap_although_the_first_start_could_not_write_the_recovery_points(void **state)
{
    struct fs_info info;
    stop();
    sim_node_empty_disk(handler.host.node);
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(handler.host.node));
    fs = sim_disk_fs(sim_node_disk(handler.host.node));
    faults->starved_path = "/data/recovery-point-offset-checkpoint.tmp";
    start();
    assert_int_equal(fs_info(fs, "/data/recovery-point-offset-checkpoint", &info), ERR_NOT_FOUND);
    faults->starved_path = NULL;
    topic = handler_topic("t", 1, "internal.segment.bytes=100");
    for (int i = 0; i < RECORDS; i++)
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), 1)->error_code, KAFKA_ERROR_NONE);
    client_pause(&handler.client, 100);
    client_close(&handler.client);
    sim_node_crash(handler.host.node, SIM_KILL);
    assert_int_equal(fs_write_file(fs, SEGMENT(2) ".log", "", 0), ERR_OK); /* as a power cut may leave it */
    start();
    assert_int_equal(log_end_offset(the_log()), 2);
}

static void a_deleted_directory_stays_if_the_metadata_still_has_its_replica(void **state)
{
    fill();
    stop();
    assert_int_equal(fs_rename(fs, "/data/t-0", DELETED), ERR_OK);
    start();
    client_pause(&handler.client, 70000);
    assert_int_equal(count_files("-stray/00000000000000000005.log"), 1);
}

static void a_deleted_directory_is_removed_if_its_replica_has_another_one(void **state)
{
    fill();
    stop();
    assert_int_equal(fs_make_directories(fs, DELETED), ERR_OK);
    assert_int_equal(log_write_topic_id(fs, DELETED, topic.id), ERR_OK);
    start();
    client_pause(&handler.client, 70000);
    assert_int_equal(count_files("-delete") + count_files("-stray"), 0);
}

static void a_deleted_segment_is_kept_if_the_copy_lacks_its_replacement(void **state)
{
    fill_compacted();
    stop_without_marker();
    merge(SEGMENT(1) ".log");
    assert_int_equal(fs_rename(fs, SEGMENT(1) ".log", SEGMENT(1) ".log.deleted"), ERR_OK);
    assert_int_equal(fs_rename(fs, SEGMENT(3) ".log", SEGMENT(3) ".log.deleted"), ERR_OK);
    start();
    assert_int_equal(count_files(".deleted"), 0);
    assert_int_equal(count_files(".discarded"), 1);
}

static void a_merged_segment_takes_the_place_of_those_that_it_has_replaced(void **state)
{
    fill_compacted();
    stop_without_marker();
    merge(SEGMENT(1) ".log");
    merge(SEGMENT(2) ".log");
    merge(SEGMENT(3) ".log");
    assert_int_equal(fs_unlink(fs, SEGMENT(2) ".log"), ERR_OK);
    start();
    assert_int_equal(log_segment_count(the_log()), 3);
    for (int64_t offset = 0; offset < RECORDS; offset++)
        assert_int_equal(get_i64(handler_fetch(&topic, 0, offset, 0)->records.data.data), offset);
    assert_int_equal(log_damage_count(the_log()), 0);
    assert_int_equal(count_files(".truncated"), 2);
}

static void a_corrupt_base_offset_does_not_pass_for_a_merged_segment(void **state)
{
    fill_compacted();
    stop_without_marker();
    write_first_segment(7, 2);
    start();
    assert_int_equal(log_segment_count(the_log()), RECORDS);
}

/* A truncated segment keeps its old batches while they are being read. */
static void batches_of_another_leader_do_not_pass_for_a_merged_segment(void **state)
{
    struct fs_info info;
    fill_compacted();
    stop_without_marker();
    assert_int_equal(fs_info(fs, SEGMENT(0) ".log", &info), ERR_OK);
    merge(SEGMENT(1) ".log");
    write_first_segment(info.size + 15, 9); /* the leader epoch */
    start();
    assert_int_equal(log_segment_count(the_log()), RECORDS);
}

static void a_merged_segment_is_recognized_if_a_gap_follows_it(void **state)
{
    fill_compacted();
    stop_without_marker();
    merge(SEGMENT(1) ".log");
    merge(SEGMENT(2) ".log");
    merge(SEGMENT(3) ".log");
    assert_int_equal(fs_unlink(fs, SEGMENT(2) ".log"), ERR_OK);
    assert_int_equal(fs_unlink(fs, SEGMENT(4) ".log"), ERR_OK);
    start();
    for (int64_t offset = 0; offset < 4; offset++)
        assert_int_equal(get_i64(handler_fetch(&topic, 0, offset, 0)->records.data.data), offset);
    assert_int_equal(count_files(".truncated"), 2);
}

static void write_text(const char *path, const char *text)
{
    assert_int_equal(fs_write_file(fs, path, text, strlen(text)), ERR_OK);
}

static void a_merged_segment_is_recognized_below_the_cleaners_checkpoint(void **state)
{
    fill_compacted();
    stop_without_marker();
    merge(SEGMENT(1) ".log");
    merge(SEGMENT(2) ".log");
    assert_int_equal(fs_unlink(fs, SEGMENT(2) ".log"), ERR_OK);
    write_text("/data/recovery-point-offset-checkpoint", "0\n1\nt 0 1\n");
    write_text("/data/cleaner-offset-checkpoint", "0\n1\nt 0 3\n");
    start();
    for (int64_t offset = 0; offset < RECORDS; offset++)
        assert_int_equal(get_i64(handler_fetch(&topic, 0, offset, 0)->records.data.data), offset);
}

static void start_with_segments_below_the_log_start(void)
{
    fill();
    handler_configure(&topic, "retention.ms", "-1");
    stop();
    write_text(STARTS, "0\n1\nt 0 4\n");
    start();
    assert_int_equal(log_advance_start(the_log(), 4), ERR_OK); /* as each pass of retention does */
    client_pause(&handler.client, 70000);
    assert_int_equal(log_segment_count(the_log()), 2);
    assert_int_equal(count_files(".discarded"), 4);
}

static void a_later_deletion_removes_the_segments_that_a_start_has_kept(void **state)
{
    start_with_segments_below_the_log_start();
    assert_int_equal(log_advance_start(the_log(), 5), ERR_OK);
    client_pause(&handler.client, 1000);
    assert_int_equal(log_segment_count(the_log()), 1);
    assert_int_equal(count_files(".discarded"), 0);
}

static void segments_below_a_log_start_offset_that_a_start_finds_are_kept_for_a_time(void **state)
{
    start_with_segments_below_the_log_start();
    log_expire_discarded(the_log(), INT64_MAX);
    client_pause(&handler.client, 1000);
    assert_int_equal(count_files(".discarded"), 0);
}

static void an_old_copy_of_a_partition_keeps_its_only_segment(void **state)
{
    topic = handler_topic("t", 1, "retention.ms=-1");
    assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    stop_without_marker();
    write_text(STARTS, "0\n1\nt 0 50\n");
    write_text("/data/recovery-point-offset-checkpoint", "0\n1\nt 0 70\n");
    start();
    client_pause(&handler.client, 400000);
    assert_int_equal(log_end_offset(the_log()), 70);
    assert_int_equal(count_files(".discarded"), 1);
}

static void a_marker_that_is_newer_than_the_other_files_vouches_for_no_records(void **state)
{
    fill();
    log_dirs_set_epoch(handler.host.broker->dirs, 7);
    stop();
    start();
    assert_true(log_dirs_previous_epoch(handler.host.broker->dirs) >= 0);
    log_dirs_set_epoch(handler.host.broker->dirs, 8);
    stop();
    write_text("/data/recovery-point-offset-checkpoint", "0\n1\nt 0 2\n");
    start();
    assert_int_equal(log_dirs_previous_epoch(handler.host.broker->dirs), -1);
}

static void an_emptied_directory_stays_offline_at_later_starts(void **state)
{
    fill();
    stop();
    assert_int_equal(fs_unlink(fs, "/data/ringmain-manifest"), ERR_OK);
    sim_tree_empty(fs, "/data/t-0");
    for (int i = 0; i < 3; i++) {
        start();
        if (the_log() != NULL)
            fail_msg("start %d has created a log", i);
        assert_true(i == 0 || log_dirs_previous_epoch(handler.host.broker->dirs) == -1);
        log_dirs_set_epoch(handler.host.broker->dirs, 7);
        stop();
    }
    start();
}

static void delete_below(int64_t offset)
{
    struct delete_records_request_delete_records_partition partition = {.offset = offset};
    struct delete_records_request_delete_records_topic asked = {.name = topic.name, .partitions = {&partition, 1}};
    struct delete_records_request request = {.topics = {&asked, 1}, .timeout_ms = 30000};
    struct delete_records_response response;
    handler_ask(API_DELETE_RECORDS, &request, &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, KAFKA_ERROR_NONE);
}

static void records_that_were_deleted_within_a_segment_stay_deleted_after_a_crash(void **state)
{
    topic = handler_topic("t", 1, NULL);
    for (int i = 0; i < RECORDS; i++)
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    delete_below(RECORDS);
    client_close(&handler.client);
    sim_node_crash(handler.host.node, SIM_KILL);
    fs = sim_disk_fs(sim_node_disk(handler.host.node));
    start();
    assert_int_equal(log_start_offset(the_log()), RECORDS);
    client_pause(&handler.client, 400000);
    assert_int_equal(log_size_bytes(the_log()), 0);
    assert_int_equal(count_files(".discarded"), 0);
}

/* With the durability os, a power cut can take records that DeleteRecords had passed. */
static void a_log_start_offset_beyond_the_end_hides_no_new_record_after_a_crash(void **state)
{
    topic = handler_topic("t", 1, NULL);
    assert_int_equal(handler_produce(&topic, 0, handler_text("old"), -1)->error_code, KAFKA_ERROR_NONE);
    stop_without_marker();
    write_text(STARTS, "0\n1\nt 0 50\n");
    start();
    int64_t offset = handler_produce(&topic, 0, handler_text("new"), -1)->base_offset;
    client_close(&handler.client);
    sim_node_crash(handler.host.node, SIM_KILL);
    start();
    assert_int_equal(log_start_offset(the_log()), offset);
    assert_int_equal(log_end_offset(the_log()), offset + 1);
}

static void a_log_with_more_segments_than_descriptors_is_recovered_and_compacted(void **state)
{
    enum { DESCRIPTORS = 30 };
    fill();
    for (int i = RECORDS; i < 2 * DESCRIPTORS; i++)
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    stop_without_marker();
    write_text("/data/recovery-point-offset-checkpoint", "0\n1\nt 0 0\n");
    sim_disk_faults(sim_node_disk(handler.host.node))->descriptors_max = DESCRIPTORS;
    start();
    assert_non_null(the_log());
    assert_int_equal(log_end_offset(the_log()), 2 * DESCRIPTORS);
    int64_t bytes = log_size_bytes(the_log());
    handler_configure(&topic, "cleanup.policy", "compact");
    client_pause(&handler.client, 120000);
    assert_true(log_size_bytes(the_log()) < bytes * 9 / 10);
}

static void a_log_that_a_shortage_kept_closed_keeps_its_start_offset_and_is_recovered_later(void **state)
{
    topic = handler_topic("t", 1, NULL);
    for (int i = 0; i < RECORDS; i++)
        assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    delete_below(2);
    stop_without_marker();
    sim_disk_faults(sim_node_disk(handler.host.node))->starved_path = SEGMENT(0) ".log";
    start();
    assert_null(the_log());
    stop();
    assert_int_equal(count_files(".kafka_cleanshutdown"), 0);
    sim_disk_faults(sim_node_disk(handler.host.node))->starved_path = NULL;
    start();
    assert_int_equal(log_start_offset(the_log()), 2);
}

/* Two of them, whose transaction index the next start writes. */
static void add_aborted_transactions(void)
{
    topic = handler_topic("t", 1, NULL);
    stop_without_marker();
    for (int64_t offset = 0; offset < 4; offset += 2) {
        uint8_t bytes[256];
        const struct batch_header header = {.attributes = BATCH_TRANSACTIONAL, .producer_id = offset};
        struct slice batch = handler_batch(SLICE_NULL, SLICE_LITERAL("value"), &header);
        memcpy(bytes, batch.data, batch.length);
        batch_set_offset(bytes, offset, 0);
        extend_first_segment(bytes, batch.length);
        batch = marker_build(bytes, &(struct marker){.commit = false}, offset, 0, 1000);
        batch_set_offset(bytes, offset + 1, 0);
        extend_first_segment(bytes, batch.length);
    }
    start();
}

static void shorten_transaction_index(int entries)
{
    io_file file;
    assert_int_equal(fs_open(fs, SEGMENT(0) ".txnindex", FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_truncate(fs, file, (int64_t)entries * LOG_ABORTED_BYTES), ERR_OK);
    fs_close(fs, file);
}

static void expect_both_aborted(void)
{
    struct fetch_request request;
    struct fetch_response response;
    handler_fetch_request(&topic, 0, 0, 0, &request);
    request.isolation_level = 1;
    handler_ask(API_FETCH, &request, &response);
    assert_int_equal(response.responses.items[0].partitions.items[0].aborted_transactions.count, 2);
}

static void an_emptied_transaction_index_is_rebuilt_after_a_crash(void **state)
{
    add_aborted_transactions();
    stop_without_marker();
    shorten_transaction_index(0);
    start();
    expect_both_aborted();
}

static void a_shortened_transaction_index_is_rebuilt_after_a_clean_shutdown(void **state)
{
    add_aborted_transactions();
    for (int entries = 1; entries >= 0; entries--) {
        for (int i = 0; i < 2; i++) { /* a run that has rebuilt an index leaves its log out of the manifest */
            stop();
            start();
        }
        assert_true(log_was_described(the_log()));
        stop();
        shorten_transaction_index(entries);
        start();
        expect_both_aborted();
    }
}

/* A simulated directory keeps the time of its creation. */
static void touch_directory(void)
{
    static struct sim_tree tree;
    char path[FS_PATH_MAX];
    assert_int_equal(fs_rename(fs, "/data/t-0", "/old"), ERR_OK);
    assert_int_equal(fs_make_directory(fs, "/data/t-0"), ERR_OK);
    sim_tree_list(fs, "/old", &tree);
    for (int i = 0; i < tree.count; i++) {
        snprintf(path, sizeof path, "/data/t-0%s", strrchr(tree.items[i], '/'));
        assert_int_equal(fs_rename(fs, tree.items[i], path), ERR_OK);
    }
}

static void a_deleted_transaction_index_is_rebuilt_after_a_clean_shutdown(void **state)
{
    add_aborted_transactions();
    stop();
    start();
    stop();
    assert_int_equal(fs_unlink(fs, SEGMENT(0) ".txnindex"), ERR_OK);
    touch_directory();
    start();
    expect_both_aborted();
}

static void segments_that_precede_their_topic_get_a_transaction_index(void **state)
{
    struct mem *mem = test_mem();
    void *data;
    size_t length;
    add_aborted_transactions();
    assert_int_equal(fs_read_file(fs, mem, SEGMENT(0) ".log", 1 << 20, &data, &length), ERR_OK);
    assert_int_equal(fs_make_directories(fs, "/data/u-0"), ERR_OK);
    assert_int_equal(fs_write_file(fs, "/data/u-0/00000000000000000000.log", data, length), ERR_OK);
    mem_free(mem, data, length + 1);
    topic = handler_topic("u", 1, NULL);
    expect_both_aborted();
}

static int16_t produce(void)
{
    return handler_produce(&topic, 0, handler_text("value"), -1)->error_code;
}

static void a_replica_whose_active_segment_is_deleted_acknowledges_nothing_more(void **state)
{
    struct health health;
    struct topic other = handler_topic("u", 1, NULL);
    topic = handler_topic("t", 1, NULL);
    assert_int_equal(produce(), KAFKA_ERROR_NONE);
    fs = sim_disk_fs(sim_node_disk(handler.host.node));
    assert_int_equal(fs_unlink(fs, SEGMENT(0) ".log"), ERR_OK);
    client_pause(&handler.client, 11000);
    assert_int_equal(produce(), KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(handler_produce(&other, 0, handler_text("value"), -1)->error_code, KAFKA_ERROR_NONE);
    health_read(broker_control(handler.host.broker)->control, &health);
    assert_int_equal(health.problem_count, 1);
    client_close(&handler.client);
    assert_false(sim_broker_try_stop(&handler.host)); /* the controller must not count on this replica */
    start();
    assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->base_offset, 1);
}

static void a_replica_whose_active_segment_is_replaced_acknowledges_nothing_more(void **state)
{
    topic = handler_topic("t", 1, NULL);
    fs = sim_disk_fs(sim_node_disk(handler.host.node));
    assert_int_equal(produce(), KAFKA_ERROR_NONE);
    write_text(SEGMENT(0) ".log", "");
    client_pause(&handler.client, 11000);
    assert_int_equal(produce(), KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    client_close(&handler.client);
    assert_false(sim_broker_try_stop(&handler.host));
    start();
    assert_int_equal(handler_produce(&topic, 0, handler_text("value"), -1)->base_offset, 1);
}

#define METADATA "/data/__cluster_metadata-0"

static void expect_metadata_rewritten(void)
{
    client_pause(&handler.client, 11000);
    assert_int_equal(produce(), KAFKA_ERROR_NONE);
    client_close(&handler.client);
    sim_node_crash(handler.host.node, SIM_POWER_CUT);
    start();
    fs = sim_disk_fs(sim_node_disk(handler.host.node));
    assert_int_equal(produce(), KAFKA_ERROR_NONE);
}

static bool remove_snapshot(void *context, const char *name, bool is_directory)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof path, METADATA "/%s", name);
    *(bool *)context = string_ends_with(name, ".checkpoint") && fs_unlink(fs, path) == ERR_OK;
    return !*(bool *)context;
}

static void a_single_node_writes_its_deleted_metadata_log_again(void **state)
{
    bool has_removed = false;
    topic = handler_topic("t", 1, NULL);
    fs = sim_disk_fs(sim_node_disk(handler.host.node));
    assert_int_equal(fs_unlink(fs, METADATA "/00000000000000000000.log"), ERR_OK);
    expect_metadata_rewritten();
    assert_int_equal(fs_list(fs, METADATA, remove_snapshot, &has_removed), ERR_OK);
    assert_true(has_removed);
    expect_metadata_rewritten();
    assert_int_equal(log_dirs_remove(fs, METADATA), ERR_OK);
    expect_metadata_rewritten();
    assert_int_equal(log_end_offset(the_log()), 6);
}

static void a_segment_that_is_missing_for_a_moment_costs_nothing(void **state)
{
    topic = handler_topic("t", 1, NULL);
    fs = sim_disk_fs(sim_node_disk(handler.host.node));
    for (int i = 0; i < 3; i++) {
        assert_int_equal(produce(), KAFKA_ERROR_NONE);
        assert_int_equal(fs_rename(fs, "/data/t-0", "/t-0"), ERR_OK);
        client_pause(&handler.client, 4900);
        assert_int_equal(fs_rename(fs, "/t-0", "/data/t-0"), ERR_OK);
        client_pause(&handler.client, 5100);
    }
    assert_int_equal(produce(), KAFKA_ERROR_NONE);
}

static void a_denied_roll_is_noticed_and_the_only_replica_goes_on(void **state)
{
    fill();
    sim_disk_faults(sim_node_disk(handler.host.node))->denied_path = SEGMENT(6) ".log";
    assert_int_not_equal(produce(), KAFKA_ERROR_NONE);
    client_pause(&handler.client, 11000);
    assert_int_equal(log_probe(the_log()), ERR_ACCESS);
    sim_disk_faults(sim_node_disk(handler.host.node))->denied_path = NULL;
    assert_int_equal(produce(), KAFKA_ERROR_NONE);
    assert_int_equal(log_probe(the_log()), ERR_OK);
}

static bool is_lost_after_stray_and_crash(const char *recovery_points)
{
    static const char *const paths[] = {"/data"};
    const struct log_dirs_options options = {.paths = paths, .count = 1, .node_id = 1};
    struct sim *sim = sim_open(&(struct sim_options){.seed = 1});
    struct sim_node *node = sim_node_open(sim, &(struct sim_node_options){0});
    struct log_dirs *dirs;
    char why[WHY_SIZE];
    bool is_lost = false;
    fs = sim_disk_fs(sim_node_disk(node));
    for (int run = 0; run < 3; run++) {
        sim_node_start(node, 0);
        struct io *io = sim_node_io(node, 0);
        assert_int_equal(log_dirs_open(io, io_fs(io), &options, &dirs, why), ERR_OK);
        is_lost = log_dirs_is_lost(dirs, SLICE_LITERAL("t"), 0, (struct uuid){{2}});
        log_dirs_put_away_strays(dirs);
        sim_node_wake(node);
        while (sim_step(sim))
            ;
        log_dirs_close(dirs, io_fs(io), false);
        sim_node_crash(node, SIM_KILL);
        if (run == 0)
            assert_int_equal(log_prepare(fs, "/data/t-0", (struct uuid){{1}}, true), ERR_OK);
        write_text("/data/recovery-point-offset-checkpoint", run == 0 ? "0\n1\nt 0 6\n" : recovery_points);
    }
    assert_int_equal(count_files("-stray"), 1);
    sim_close(sim);
    return is_lost;
}

static void the_checkpoint_entries_of_a_stray_are_not_those_of_a_new_topic_with_its_name(void **state)
{
    assert_false(is_lost_after_stray_and_crash("0\n1\nt 0 6\n"));
    assert_true(is_lost_after_stray_and_crash("0\n1\nt 0 7\n"));
}

static int corrupt_count;
static void count_corrupt(const struct sim *sim, int node, const char *line, size_t length)
{
    corrupt_count += memmem(line, length, "is corrupt", 10) != NULL;
}

static void an_empty_checkpoint_is_not_called_corrupt(void **state)
{
    fill();
    stop();
    write_text(STARTS, "");
    write_text("/data/cleaner-offset-checkpoint", "");
    write_text("/data/replication-offset-checkpoint", "x");
    start();
    assert_int_equal(corrupt_count, 1);
}

static int open_counting(void **state)
{
    sim_broker_print = count_corrupt;
    return handler_open(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(a_wrong_digit_in_a_log_start_offset_deletes_nothing),
        HANDLER_TEST(a_log_start_offset_is_used_with_the_right_checksum_and_without_one),
        HANDLER_TEST(segments_after_a_gap_are_served_if_all_checkpoints_are_lost),
        cmocka_unit_test_setup_teardown(
            a_log_ends_at_a_gap_although_the_first_start_could_not_write_the_recovery_points, open_without_journal,
            handler_close),
        HANDLER_TEST(a_deleted_directory_stays_if_the_metadata_still_has_its_replica),
        HANDLER_TEST(a_deleted_directory_is_removed_if_its_replica_has_another_one),
        HANDLER_TEST(a_deleted_segment_is_kept_if_the_copy_lacks_its_replacement),
        HANDLER_TEST(a_merged_segment_takes_the_place_of_those_that_it_has_replaced),
        HANDLER_TEST(a_corrupt_base_offset_does_not_pass_for_a_merged_segment),
        HANDLER_TEST(batches_of_another_leader_do_not_pass_for_a_merged_segment),
        HANDLER_TEST(a_merged_segment_is_recognized_if_a_gap_follows_it),
        HANDLER_TEST(a_merged_segment_is_recognized_below_the_cleaners_checkpoint),
        HANDLER_TEST(segments_below_a_log_start_offset_that_a_start_finds_are_kept_for_a_time),
        HANDLER_TEST(a_later_deletion_removes_the_segments_that_a_start_has_kept),
        HANDLER_TEST(an_old_copy_of_a_partition_keeps_its_only_segment),
        HANDLER_TEST(records_that_were_deleted_within_a_segment_stay_deleted_after_a_crash),
        HANDLER_TEST(a_log_start_offset_beyond_the_end_hides_no_new_record_after_a_crash),
        HANDLER_TEST(a_log_with_more_segments_than_descriptors_is_recovered_and_compacted),
        HANDLER_TEST(a_log_that_a_shortage_kept_closed_keeps_its_start_offset_and_is_recovered_later),
        HANDLER_TEST(a_marker_that_is_newer_than_the_other_files_vouches_for_no_records),
        HANDLER_TEST(an_emptied_directory_stays_offline_at_later_starts),
        HANDLER_TEST(an_emptied_transaction_index_is_rebuilt_after_a_crash),
        HANDLER_TEST(a_shortened_transaction_index_is_rebuilt_after_a_clean_shutdown),
        HANDLER_TEST(a_deleted_transaction_index_is_rebuilt_after_a_clean_shutdown),
        HANDLER_TEST(segments_that_precede_their_topic_get_a_transaction_index),
        HANDLER_TEST(a_replica_whose_active_segment_is_deleted_acknowledges_nothing_more),
        HANDLER_TEST(a_replica_whose_active_segment_is_replaced_acknowledges_nothing_more),
        HANDLER_TEST(a_single_node_writes_its_deleted_metadata_log_again),
        HANDLER_TEST(a_segment_that_is_missing_for_a_moment_costs_nothing),
        HANDLER_TEST(a_denied_roll_is_noticed_and_the_only_replica_goes_on),
        cmocka_unit_test(the_checkpoint_entries_of_a_stray_are_not_those_of_a_new_topic_with_its_name),
        cmocka_unit_test_setup_teardown(an_empty_checkpoint_is_not_called_corrupt, open_counting, handler_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
