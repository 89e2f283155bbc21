/* Goal: whatever happens to the files of a crashed broker, each acknowledged record in its journal is served, or its
 * log directory is offline with a remedy that works. An ordinary crash causes no alarm.
 * Method: a simulated broker with two log directories is killed, and its segment is emptied, as a power cut may leave
 * it. The remedies are taken from its log. */
#include "core/journal/format.h"
#include "core/log/follower/log_follow.h"
#include "core/partition/context.h"
#include "core/shard/log_dir_move.h"
#include "net/broker/control.h"
#include "tests/unit/net/start/journal_fixture.h"

#include <stdio.h>
#include <stdlib.h>

static void assert_serves_all(void)
{
    fetched *result = handler_fetch(&orders, 0, 0, 0);
    assert_int_equal(result->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(result->high_watermark, RECORDS);
    assert_int_equal(log_damage_count(partition_of(&orders)->log), 0);
    assert_null(strstr(warnings, "journal"));
}

static void assert_start_serves_all(void)
{
    start();
    assert_serves_all();
}

static void set_directory_id(const char *line)
{
    struct file meta = load(in(own, "meta.properties"));
    memcpy(strstr(meta.data, "directory.id="), line, strlen(line));
    store(meta.path, meta.data, meta.length);
}

/* Releases up to 0.4 record neither the number of files nor their sizes. */
static void make_released(void)
{
    struct file meta = load(in(own, "meta.properties")), journal = load(journal_path);
    store(meta.path, meta.data, (size_t)(strstr(meta.data, "journal.files=") - (char *)meta.data));
    memset((uint8_t *)journal.data + JOURNAL_HEAD_BYTES, 0, JOURNAL_PAGE - JOURNAL_HEAD_BYTES);
    store(journal.path, journal.data, journal.length);
}

/* ---- journals that cannot be read -------------------------------------------------------------------------------- */

static void a_journal_that_cannot_be_read_keeps_its_directory_offline_until_it_is_put_back(void **state)
{
    for (enum damage damage = 0; damage < DAMAGES; damage++) {
        open_crashed(state);
        struct file intact = load(journal_path), damaged = {0};
        damage_journal(damage);
        if (damage != MISSING)
            damaged = load(journal_path);
        assert_int_equal(recover("/a /b"), 1);
        assert_start_is_offline("a journal cannot be read");
        if (damage != MISSING)
            assert_unchanged(&damaged);
        store(journal_path, intact.data, intact.length);
        assert_start_serves_all();
        close_broker(state);
    }
}

static void a_foreign_journal_is_kept_until_the_directory_has_its_id_again(void **state)
{
    struct file journal = load(journal_path);
    set_directory_id("directory.id=AAAABBBBCCCCDDDDEEEEFA");
    assert_int_equal(recover(own), 1);
    assert_start_is_offline("a journal was written under another directory.id");
    assert_unchanged(&journal);
    set_directory_id(advice(warnings, "directory.id=", " "));
    assert_start_serves_all();
}

static void restore_meta_as_advised(bool has_directory_id)
{
    char why[WHY_SIZE], text[512];
    erase(in(own, "meta.properties"));
    assert_int_not_equal(sim_broker_try_boot(&handler.host, why), ERR_OK);
    int length = snprintf(text, sizeof(text), "%s\n", has_directory_id ? advice(why, "directory.id=", ",") : "");
    length += snprintf(text + length, sizeof(text) - (size_t)length, "version=1\nnode.id=1\n%s\n",
                       advice(why, "cluster.id=", " "));
    store(in(own, "meta.properties"), text, (size_t)length);
}

static void the_advice_for_a_lost_meta_properties_keeps_the_journal(void **state)
{
    restore_meta_as_advised(true);
    assert_int_equal(recover(own), 0);
    assert_true(load(in(own, "orders-0/00000000000000000000.log")).length > 0);
    assert_start_serves_all();
}

static void a_meta_properties_without_a_directory_id_gets_that_of_the_journal(void **state)
{
    restore_meta_as_advised(false);
    assert_start_serves_all();
}

static void the_clean_shutdown_marker_of_an_older_backup_does_not_discard_the_journal(void **state)
{
    static const char marker[] = "{\"version\":0,\"brokerEpoch\":5}";
    store(in(own, ".kafka_cleanshutdown"), marker, strlen(marker));
    assert_start_serves_all();
}

static void a_zeroed_header_is_noticed_in_a_journal_of_an_older_release(void **state)
{
    make_released();
    damage_journal(ZEROED_HEADER);
    assert_start_is_offline("its header is corrupt");
}

static void a_directory_that_is_added_records_its_journals_at_once(void **state)
{
    configure("log.dirs=/a,/b,/c");
    start();
    struct file meta = load("/c/meta.properties");
    assert_non_null(strstr(meta.data, "broker.id=-2\n"));
    assert_non_null(strstr(meta.data, "journal.files=1\n"));
    sim_broker_stop(&handler.host);
    meta = load("/c/meta.properties");
    assert_non_null(strstr(meta.data, "version=1\n"));
    assert_null(strstr(meta.data, "journal"));
}

/* ---- partitions that are elsewhere ------------------------------------------------------------------------------- */

static void entries_follow_a_partition_that_was_moved_by_hand(void **state)
{
    for (int round = 0; round < 4; round++) {
        open_crashed(state);
        if (round % 2 == 1)
            make_released();
        move(in(own, "orders-0"), in(other, "orders-0"));
        if (round >= 2) {
            assert_int_equal(recover(own), 1);
            assert_int_equal(recover("/a /b"), 0);
        }
        assert_start_serves_all();
        close_broker(state);
    }
}

static void a_broker_does_not_vouch_for_a_partition_that_was_moved_by_hand(void **state)
{
    create_orders(NULL);
    produce(&orders, RECORDS);
    for (int round = 0; round < 3; round++) {
        log_dirs_set_epoch(handler.host.broker->dirs, 7);
        sim_broker_stop(&handler.host);
        if (round != 1)
            move(in(round == 0 ? own : other, "orders-0"), in(round == 0 ? other : own, "orders-0"));
        start();
        assert_int_equal(log_dirs_previous_epoch(handler.host.broker->dirs) >= 0, round == 1);
    }
}

static void copy_orders(const char *path)
{
    struct file id = load(in(own, "orders-0/partition.metadata"));
    assert_int_equal(fs_make_directories(disk(), path), ERR_OK);
    store(in(path, "partition.metadata"), id.data, id.length);
    store(in(path, "00000000000000000000.log"), "", 0);
}

static void entries_do_not_go_to_a_copy_with_another_name(void **state)
{
    static const char *const names[] = {"backup-orders-0", "old.orders-0", "orders_copy-0"};
    for (size_t round = 0; round < 2 * COUNT_OF(names); round++) {
        open_crashed(state);
        copy_orders(in(round % 2 == 0 ? own : other, names[round / 2]));
        assert_start_serves_all();
        close_broker(state);
    }
}

static void recover_does_not_guess_which_directory_is_the_copy(void **state)
{
    copy_orders(in(own, "backup-orders-0"));
    assert_int_equal(recover("/a /b"), 1);
    assert_non_null(strstr(warnings, "move the copy out"));
    move(in(own, "backup-orders-0"), "/backup-orders-0");
    assert_int_equal(recover("/a /b"), 0);
    assert_start_serves_all();
}

/* The operator gives up the partition's log directory, and moves the partition to a new one. */
static void move_to_new_directory(void)
{
    char meta[200];
    int length = snprintf(meta, sizeof(meta), "version=1\nnode.id=1\n%s\n",
                          advice(load(in(own, "meta.properties")).data, "cluster.id=", "\n"));
    assert_int_equal(fs_make_directories(disk(), "/c"), ERR_OK);
    store("/c/meta.properties", meta, (size_t)length);
    move(in(own, "orders-0"), "/c/orders-0");
    configure(own[1] == 'a' ? "log.dirs=/b,/c" : "log.dirs=/a,/c");
}

static void a_partition_is_not_served_without_the_journal_of_its_old_directory(void **state)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        open_crashed(state);
        move_to_new_directory();
        for (int starts = 0; starts < 2; starts++) {
            start();
            assert_non_null(strstr(warnings, "without the journal of its old directory"));
            assert_int_not_equal(handler_fetch(&orders, 0, 0, 0)->error_code, KAFKA_ERROR_NONE);
            (void)sim_broker_try_stop(&handler.host);
        }
        assert_int_equal(recover(is_lost ? "--accept-loss /c" : "/a /b /c"), 0);
        start();
        assert_int_equal(handler_produce(&orders, 0, handler_text("next"), -1)->base_offset, is_lost ? 0 : RECORDS);
        close_broker(state);
    }
}

static void a_partition_from_a_directory_that_is_gone_has_no_known_recovery_point(void **state)
{
    create_orders(NULL);
    produce(&orders, RECORDS);
    sim_broker_stop(&handler.host);
    move_to_new_directory();
    struct file segment = load("/c/orders-0/00000000000000000000.log");
    ((uint8_t *)segment.data)[BATCH_HEADER_BYTES + 4] ^= 1;
    store(segment.path, segment.data, segment.length);
    start();
    assert_int_equal(handler_fetch(&orders, 0, 1, 0)->high_watermark, RECORDS);
}

static void entries_reach_a_directory_without_partition_metadata(void **state)
{
    for (int is_moved = 0; is_moved < 2; is_moved++) {
        open_crashed(state);
        erase(in(own, "orders-0/partition.metadata"));
        if (is_moved)
            move(in(own, "orders-0"), in(other, "orders-0"));
        assert_int_equal(recover("/a /b"), 1); /* it does not read the metadata log */
        assert_start_serves_all();
        sim_node_crash(handler.host.node, SIM_POWER_CUT);
        assert_start_serves_all();
        close_broker(state);
    }
}

static void entries_reach_a_directory_with_a_damaged_topic_id(void **state)
{
    struct file metadata = load(in(own, "orders-0/partition.metadata"));
    char *id = strstr(metadata.data, "topic_id: ") + strlen("topic_id: ");
    id[3] = id[3] == 'a' ? 'b' : 'a';
    store(metadata.path, metadata.data, metadata.length);
    assert_start_serves_all();
}

static void entries_without_a_partition_keep_the_directory_offline_until_it_is_back(void **state)
{
    for (int is_released = 0; is_released < 2; is_released++) {
        open_crashed(state);
        if (is_released)
            make_released();
        struct file journal = load(journal_path);
        move(in(own, "orders-0"), "/saved");
        assert_start_is_offline("records of a partition whose directory was not found");
        assert_unchanged(&journal);
        assert_false(exists(in(other, "orders-0")));
        move("/saved", in(own, "orders-0"));
        assert_start_serves_all();
        close_broker(state);
    }
}

static void the_advice_for_a_wrong_topic_id_restores_the_partition(void **state)
{
    static const char wrong[] = "version: 0\ntopic_id: AAAABBBBCCCCDDDDEEEEFA";
    char text[300];
    store(in(own, "orders-0/partition.metadata"), wrong, strlen(wrong));
    assert_start_is_offline("records of a partition whose directory was not found");
    int length = snprintf(text, sizeof(text), "version: 0\n%s\n", advice(warnings, "topic_id: ", "'"));
    store(in(own, "orders-0/partition.metadata"), text, (size_t)length);
    assert_start_serves_all();
}

static void the_loss_of_one_partition_can_be_accepted(void **state)
{
    move(in(own, "orders-0"), "/saved");
    assert_start_is_offline("records of a partition whose directory was not found");
    accept_loss_as_advised();
    start();
    assert_false(log_dirs_is_offline(handler.host.broker->dirs, own[1] - 'a'));
}

/* ---- ordinary crashes -------------------------------------------------------------------------------------------- */

static void delete_orders(void)
{
    handler_commit(&(struct meta_record){.type = META_REMOVE_TOPIC, .remove_topic = {.topic_id = orders.id}});
}

static void move_orders(void)
{
    assert_int_equal(partition_move(partition_of(&orders), other[1] - 'a'), KAFKA_ERROR_NONE);
    sim_node_wake(handler.host.node);
}

static void no_power_cut_during_a_deletion_or_a_move_causes_an_alarm(void **state)
{
    for (int moves = 0; moves < 2; moves++) {
        open_broker(state);
        create_orders(NULL);
        produce(&orders, RECORDS);
        cuts.count = 0;
        cuts.watch.before = cut_before;
        sim_disk_set_watch(sim_node_disk(handler.host.node), &cuts.watch);
        (moves ? move_orders : delete_orders)();
        wait_seconds(2);
        sim_disk_set_watch(sim_node_disk(handler.host.node), NULL);
        assert_false(exists(in(own, "orders-0")));
        for (int i = 0; i < cuts.count; i++) {
            crash();
            sim_node_set_disk(handler.host.node, cuts.disks[i]);
            sim_broker_machine.data_shards = 1 + i % 3;
            start();
            assert_null(strstr(warnings, "journal"));
            if (moves)
                assert_serves_all();
        }
        close_broker(state);
    }
}

static void an_older_release_may_have_left_entries_of_a_deleted_topic(void **state)
{
    create_orders(NULL);
    produce(&orders, RECORDS);
    struct file journal = load(journal_path);
    delete_orders();
    wait_seconds(1);
    crash();
    store(journal_path, journal.data, journal.length);
    make_released();
    erase(in(other, JOURNAL_NAME "0")); /* they created their files after the start */
    struct file meta = load(in(other, "meta.properties"));
    store(meta.path, meta.data, (size_t)(strstr(meta.data, "journal.files=") - (char *)meta.data));
    start();
    assert_string_equal(warnings, "");
}

/* ---- a plain copy ------------------------------------------------------------------------------------------------ */

static void a_journal_from_before_a_compaction_leaves_the_compacted_log_as_it_is(void **state)
{
    struct file journals[4];
    create_orders("cleanup.policy=compact");
    handler_configure(&orders, "segment.ms", "1000");
    handler_configure(&orders, "min.cleanable.dirty.ratio", "0.01");
    for (size_t i = 0; i < COUNT_OF(journals); i++) {
        produce(&orders, RECORDS / (int)COUNT_OF(journals) - (i == 0));
        journals[i] = load(journal_path);
        wait_seconds(2);
    }
    produce(&orders, 1);
    wait_seconds(10);
    assert_true(log_segment_count(partition_of(&orders)->log) < 5); /* some were merged */
    int64_t size_bytes = log_size_bytes(partition_of(&orders)->log);
    for (size_t i = 0; i < COUNT_OF(journals); i++) {
        crash();
        store(journal_path, journals[i].data, journals[i].length);
        assert_start_serves_all();
        assert_string_equal(warnings, "");
        assert_int_equal(log_size_bytes(partition_of(&orders)->log), size_bytes);
    }
}

/* ---- a drive that fails ------------------------------------------------------------------------------------------ */

static void an_offline_directory_refuses_appends_and_reads_at_once(void **state)
{
    create_orders(NULL);
    produce(&orders, 1);
    log_dirs_fail(handler.host.broker->dirs, own[1] - 'a');
    assert_int_equal(handler_fetch(&orders, 0, 0, 0)->error_code, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(handler_produce(&orders, 0, handler_text("x"), 1)->error_code, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
}

static void disable_journal(void)
{
    const struct journal *journal = partition_of(&orders)->_context->journals[own[1] - 'a'];
    assert_int_equal(handler_produce(&orders, 0, handler_text("x"), 1)->error_code, KAFKA_ERROR_NONE);
    sim_disk_fail(sim_node_disk(handler.host.node), 1, ERR_NO_SPACE, false);
    while (journal_is_ready(journal))
        sim_broker_turn(&handler.host);
}

static void consumers_see_only_durable_records_after_the_journal_has_failed(void **state)
{
    create_orders(NULL);
    disable_journal();
    wait_seconds(1);
    assert_int_equal(handler_produce(&orders, 0, handler_text("x"), 1)->error_code, KAFKA_ERROR_NONE);
    const struct partition *partition = partition_of(&orders);
    assert_int_equal(log_durable_offset(partition->log), 1);
    assert_int_equal(partition->high_watermark, 1);
    assert_int_equal(handler_fetch(&orders, 0, 1, 100)->high_watermark, 2);
}

static void compaction_goes_on_after_the_journal_was_disabled(void **state)
{
    create_orders("cleanup.policy=compact");
    handler_configure(&orders, "segment.ms", "1000");
    produce(&orders, RECORDS);
    disable_journal();
    int64_t size_bytes = log_size_bytes(partition_of(&orders)->log);
    wait_seconds(2);
    produce(&orders, 1);
    wait_seconds(10);
    assert_true(log_size_bytes(partition_of(&orders)->log) < size_bytes / 2);
}

/* The journal is disabled by the write that was to invalidate the entries, and cannot be cleared. */
static void a_deletion_that_the_journal_cannot_record_causes_no_alarm(void **state)
{
    create_orders(NULL);
    produce(&orders, RECORDS);
    struct file journal = load(journal_path);
    struct log *log = partition_of(&orders)->log;
    disable_journal();
    assert_false(journal_is_cleared(partition_of(&orders)->_context->journals[own[1] - 'a']));
    assert_true(log_durable_offset(log) >= RECORDS);
    delete_orders();
    wait_seconds(2);
    crash();
    store(journal_path, journal.data, journal.length);
    start();
    assert_string_equal(warnings, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_journal_that_cannot_be_read_keeps_its_directory_offline_until_it_is_put_back),
        CRASHED_TEST(a_foreign_journal_is_kept_until_the_directory_has_its_id_again),
        CRASHED_TEST(the_advice_for_a_lost_meta_properties_keeps_the_journal),
        CRASHED_TEST(a_meta_properties_without_a_directory_id_gets_that_of_the_journal),
        CRASHED_TEST(the_clean_shutdown_marker_of_an_older_backup_does_not_discard_the_journal),
        CRASHED_TEST(a_zeroed_header_is_noticed_in_a_journal_of_an_older_release),
        CRASHED_TEST(a_directory_that_is_added_records_its_journals_at_once),
        cmocka_unit_test(entries_follow_a_partition_that_was_moved_by_hand),
        cmocka_unit_test(entries_do_not_go_to_a_copy_with_another_name),
        RUNNING_TEST(a_broker_does_not_vouch_for_a_partition_that_was_moved_by_hand),
        CRASHED_TEST(recover_does_not_guess_which_directory_is_the_copy),
        cmocka_unit_test(a_partition_is_not_served_without_the_journal_of_its_old_directory),
        RUNNING_TEST(a_partition_from_a_directory_that_is_gone_has_no_known_recovery_point),
        cmocka_unit_test(entries_reach_a_directory_without_partition_metadata),
        CRASHED_TEST(entries_reach_a_directory_with_a_damaged_topic_id),
        cmocka_unit_test(entries_without_a_partition_keep_the_directory_offline_until_it_is_back),
        CRASHED_TEST(the_advice_for_a_wrong_topic_id_restores_the_partition),
        CRASHED_TEST(the_loss_of_one_partition_can_be_accepted),
        cmocka_unit_test(no_power_cut_during_a_deletion_or_a_move_causes_an_alarm),
        RUNNING_TEST(an_older_release_may_have_left_entries_of_a_deleted_topic),
        RUNNING_TEST(a_journal_from_before_a_compaction_leaves_the_compacted_log_as_it_is),
        RUNNING_TEST(an_offline_directory_refuses_appends_and_reads_at_once),
        RUNNING_TEST(consumers_see_only_durable_records_after_the_journal_has_failed),
        RUNNING_TEST(compaction_goes_on_after_the_journal_was_disabled),
        RUNNING_TEST(a_deletion_that_the_journal_cannot_record_causes_no_alarm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
