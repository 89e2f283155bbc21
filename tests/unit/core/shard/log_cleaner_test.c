/* Compaction as a shard does it by itself: when, what it remembers, and what it must not touch. */
#include "core/shard/internal.h"
#include "tests/unit/core/partition/replicated.h"

#include <sys/stat.h>
#include <zlib.h>

static void compacted(void)
{
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    topic.config.segment_bytes = 4000;
    topic.config.max_compaction_lag_ms = INT64_MAX;
    topic.config.min_cleanable_dirty_ratio = 0.5;
    topic.config.delete_retention_ms = 86400000;
    broker.log_cleaner_enable = true;
    broker.log_cleaner_backoff_ms = 10;
    broker.log_cleaner_dedupe_buffer_size = 1 << 20;
    broker.log_cleaner_io_buffer_load_factor = 0.9;
    broker.log_cleaner_io_max_bytes_per_second = 1e300;
    shard_data_configure(data, &broker);
}

static void send_key_to(struct partition *partition, int key, int value)
{
    static struct sent sent;
    struct batch_builder builder;
    char text[300];
    memset(&sent, 0, sizeof(sent));
    snprintf(text, sizeof(text), "%d %0200d", key, value);
    batch_builder_init(&builder, sent.bytes, sizeof(sent.bytes));
    assert_true(batch_builder_add(&builder, 1000, slice_of(text, 3), slice_from_string(text), SLICE_NULL, 0));
    sent.append = (struct partition_append){.done = sent_done, .records = sent.bytes, .acks = -1};
    sent.append.length = batch_builder_finish(&builder, NULL).length;
    partition_prepare(&sent.append, sent.bytes, sent.append.length);
    partition_append(partition, &sent.append);
    await(&sent);
    assert_int_equal(sent.append.error, KAFKA_ERROR_NONE);
}

static void send_key(int key, int value)
{
    send_key_to(first(), key, value);
}

static void fill(int count)
{
    broker.log_cleaner_enable = false;
    for (int i = 0; i < count; i++)
        send_key(10 + i % 7, i);
    broker.log_cleaner_enable = true;
}

static int64_t records_bytes(void)
{
    return log_size_bytes(first()->log);
}

static void a_dirty_log_is_compacted_by_itself_and_the_node_remembers_how_far(void **state)
{
    compacted();
    fill(200);
    int64_t offset;
    while (first()->_cleaner.offset == 0)
        machine_turn(machine, true);
    offset = first()->_cleaner.offset;
    assert_true(offset > 150);
    assert_true(records_bytes() < 30 * 300);
    close_all();
    char path[300], text[200] = {0}, expected[200];
    snprintf(path, sizeof(path), "%s/cleaner-offset-checkpoint", directory);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_true(fread(text, 1, sizeof(text) - 1, file) > 0);
    fclose(file);
    snprintf(expected, sizeof(expected), "0\n1\norders 0 %lld\n", (long long)offset);
    assert_string_equal(text, expected);
    open_all();
    apply(&image);
    assert_int_equal(first()->_cleaner.offset, offset);
    assert_int_equal(partition_log_end(first()), 200);
}

/* The first look has it flushed; what comes of that does not wait for the next round. */
static void what_was_not_on_the_device_is_compacted_soon_after(void **state)
{
    compacted();
    topic.config.durability = CONFIG_DURABILITY_OS;
    broker.log_cleaner_backoff_ms = 3600000;
    fill(200);
    assert_true(log_recovery_point(first()->log) < 150);
    io_timer_stop(io, &data->cleaner.timer);
    cleaner_fire(&data->cleaner.timer);
    int64_t limit_ns = io_now_ns(io) + INT64_C(60000000000);
    while (first()->_cleaner.offset == 0 && io_now_ns(io) < limit_ns)
        machine_turn(machine, true);
    assert_true(first()->_cleaner.offset > 150);
}

static void publishing_the_settings_again_and_again_puts_nothing_off(void **state)
{
    compacted();
    fill(200);
    while (first()->_cleaner.offset == 0) {
        bool is_cleaner_waiting = io_timer_running(&data->cleaner.timer);
        int64_t cleaner_ns = data->cleaner.timer.deadline_ns, retention_ns = data->retention_timer.deadline_ns,
                checkpoint_ns = data->checkpoint_timer.deadline_ns;
        shard_data_configure(data, &broker); /* as for a topic that is created in each turn */
        assert_true(!is_cleaner_waiting || data->cleaner.timer.deadline_ns == cleaner_ns);
        assert_int_equal(data->retention_timer.deadline_ns, retention_ns);
        assert_true(data->checkpoint_timer.deadline_ns <= checkpoint_ns);
        machine_turn(machine, false);
    }
    assert_true(first()->_cleaner.offset > 150);
    broker.log_retention_check_interval_ms = 1000;
    shard_data_configure(data, &broker); /* a shorter interval takes effect at once */
    assert_true(data->retention_timer.deadline_ns <= io_now_ns(io) + 1000000000);
}

static void little_dirt_is_left_until_it_is_overdue(void **state)
{
    compacted();
    fill(200);
    while (first()->_cleaner.offset == 0)
        machine_turn(machine, true);
    int64_t before = first()->_cleaner.offset;
    topic.config.min_cleanable_dirty_ratio = 0.999;
    fill(60);
    for (int64_t end_ns = io_now_ns(io) + 60000000; io_now_ns(io) < end_ns;)
        machine_turn(machine, true);
    assert_int_equal(first()->_cleaner.offset, before);
    topic.config.max_compaction_lag_ms = 1; /* the records say 1000 ms after 1970 */
    while (first()->_cleaner.offset == before)
        machine_turn(machine, true);
}

static void young_records_are_left_alone(void **state)
{
    compacted();
    topic.config.min_compaction_lag_ms = io_wall_ms(io); /* the records are one second younger than that */
    fill(200);
    for (int64_t end_ns = io_now_ns(io) + 60000000; io_now_ns(io) < end_ns;)
        machine_turn(machine, true);
    assert_int_equal(first()->_cleaner.offset, 0);
}

static void a_topic_may_be_deleted_at_any_moment_of_it(void **state)
{
    for (int turns = 0; turns < 60; turns += 3) {
        compacted();
        fill(60);
        for (int i = 0; i < turns; i++)
            machine_turn(machine, true);
        apply(&empty);
        topic.id.bytes[2]++;
        apply(&image);
        assert_int_equal(partition_log_end(first()), 0);
    }
    apply(&image);
    assert_int_equal(partition_log_end(first()), 0);
}

static void a_stop_ends_it_and_is_clean(void **state)
{
    for (int turns = 0; turns < 40; turns += 3) {
        compacted();
        fill(60);
        for (int i = 0; i < turns; i++)
            machine_turn(machine, true);
        int64_t end = partition_log_end(first());
        close_all();
        open_all();
        apply(&image);
        assert_int_equal(partition_log_end(first()), end);
    }
}

static void its_pace_is_limited(void **state)
{
    compacted();
    fill(400); /* about 120 KiB, read twice */
    broker.log_cleaner_io_max_bytes_per_second = 1000000;
    int64_t began_ns = io_now_ns(io);
    while (data->cleaner.current == NULL)
        machine_turn(machine, true);
    struct log_clean *clean = &data->cleaner.current->clean;
    assert_int_equal(clean->pause_ns(clean, 250000), 250000000);
    assert_int_equal(clean->pause_ns(clean, 0), 0);
    while (first()->_cleaner.offset == 0)
        machine_turn(machine, true);
    assert_true(io_now_ns(io) - began_ns > 150000000);
}

/* What cannot be read is not tried again and again; the log goes on. */
static void a_damaged_log_is_tried_once(void **state)
{
    compacted();
    broker.log_cleaner_enable = false;
    for (int i = 0; i < 200; i++)
        send_key(10 + i % 7, i);
    char path[300];
    snprintf(path, sizeof(path), "%s/orders-0/00000000000000000000.log", directory);
    FILE *file = fopen(path, "r+");
    assert_non_null(file);
    assert_int_equal(fseek(file, BATCH_HEADER_BYTES + 50, SEEK_SET), 0);
    assert_int_equal(fwrite("!", 1, 1, file), 1);
    fclose(file);
    broker.log_cleaner_enable = true;
    int64_t until_ns = io_now_ns(io) + 20000000000;
    while (!first()->_cleaner.is_uncleanable && io_now_ns(io) < until_ns)
        machine_turn(machine, true);
    assert_true(first()->_cleaner.is_uncleanable);
    for (int64_t end_ns = io_now_ns(io) + 60000000; io_now_ns(io) < end_ns;) {
        assert_null(data->cleaner.current);
        machine_turn(machine, true);
    }
    assert_int_equal(first()->_cleaner.offset, 0);
    send_key(10, 200);
    assert_int_equal(partition_log_end(first()), 201);
}

/* The later records of its key would seem to be older, and would be removed. */
static void a_raised_base_offset_stops_the_compaction(void **state)
{
    compacted();
    broker.log_cleaner_enable = false;
    for (int i = 0; i < 200; i++)
        send_key(10 + i % 7, i);
    char path[300];
    snprintf(path, sizeof(path), "%s/orders-0/00000000000000000000.log", directory);
    FILE *file = fopen(path, "r+");
    assert_non_null(file);
    assert_int_equal(fseek(file, sizeof(int64_t) - 1, SEEK_SET), 0);
    assert_int_equal(fputc(2, file), 2);
    assert_int_equal(fclose(file), 0);
    broker.log_cleaner_enable = true;
    while (log_damage_count(first()->log) == 0 && first()->_cleaner.offset == 0)
        machine_turn(machine, true);
    assert_int_equal(first()->_cleaner.offset, 0);
    assert_int_equal(log_damage_at(first()->log, 0)->end_offset, 1);
}

static void a_partition_whose_compaction_fails_lets_the_others_go_first_and_is_retried(void **state)
{
    struct partition *second = shard_data_find(data, topic.id, 1);
    char path[400];
    compacted();
    snprintf(path, sizeof(path), "%s/orders-0/00000000000000000000.log.cleaned", directory);
    assert_int_equal(mkdir(path, 0700), 0);
    fill(60);
    for (int i = 0; i < 60; i++)
        send_key_to(second, 10, i);
    int64_t until_ns = io_now_ns(io) + 60000000000;
    while ((second->_cleaner.offset == 0 || first()->_cleaner.failure_count == 0) && io_now_ns(io) < until_ns)
        machine_turn(machine, true);
    assert_true(second->_cleaner.offset > 0);
    assert_int_equal(first()->_cleaner.offset, 0);
    assert_int_equal(rmdir(path), 0);
    while (first()->_cleaner.offset == 0)
        machine_turn(machine, true);
    assert_int_equal(first()->_cleaner.failure_count, 0);
}

/* During the replay the producer state lacks open transactions, so the last stable offset is too high. */
static void no_compaction_begins_during_a_truncation(void **state)
{
    struct partition_follow truncation = {.done = follow_done, .leader_epoch = 5, .offset = 190};
    compacted();
    broker.log_cleaner_backoff_ms = 1000000;
    fill(200);
    broker.log_cleaner_enable = false;
    led_by(2, 5, 3, 3);
    follow_answers = 0;
    partition_follow_truncate(first(), &truncation);
    while (follow_answers == 0) {
        broker.log_cleaner_enable = first()->_follower.operation->_replay.done != NULL;
        cleaner_fire(&data->cleaner.timer);
        assert_false(log_is_cleaning(first()->log));
        machine_turn(machine, true);
    }
    assert_true(broker.log_cleaner_enable);
    while (first()->_cleaner.offset == 0) {
        cleaner_fire(&data->cleaner.timer);
        machine_turn(machine, false);
    }
}

static void a_truncation_stops_a_compaction_and_waits_for_its_end(void **state)
{
    compacted();
    broker.log_cleaner_io_max_bytes_per_second = 1;
    fill(200);
    while (!log_is_cleaning(first()->log))
        machine_turn(machine, true);
    broker.log_cleaner_enable = false;
    led_by(2, 5, 3, 3);
    assert_int_equal(cut_to(190, 5, false), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_end(first()), 190);
    assert_int_equal(first()->_cleaner.offset, 0);
}

enum { OLD_TOMBSTONE_BYTES = 30 };

/* Writes a segment of format 0 in which each key has a value and then a tombstone. */
static void write_deleted_old_keys(const char *path, int key_count)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    for (int offset = 0; offset < 2 * key_count; offset++) {
        uint8_t message[OLD_TOMBSTONE_BYTES + 1] = {0};
        bool has_value = offset % 2 == 0;
        unsigned size = OLD_TOMBSTONE_BYTES + has_value;
        put_i64(message, offset);
        put_u32(message + 8, size - 12);
        put_i32(message + 18, 4);
        put_i32(message + 22, offset / 2);
        put_i32(message + 26, has_value ? 1 : -1);
        put_u32(message + 12, (uint32_t)crc32(0, message + 16, size - 16));
        assert_int_equal(fwrite(message, size, 1, file), 1);
    }
    fclose(file);
}

static void old_values_that_an_earlier_release_has_passed_are_removed(void **state)
{
    enum { KEYS = 2000 };
    char path[300];
    struct stat info;
    close_all();
    snprintf(path, sizeof(path), "%s/orders-0/00000000000000000000.log", directory);
    write_deleted_old_keys(path, KEYS);
    open_all();
    apply(&image);
    compacted();
    topic.config.min_cleanable_dirty_ratio = 0.01;
    broker.log_cleaner_io_buffer_load_factor = 0.02; /* the keys need several passes */
    int64_t cleaned_offset = first()->_cleaner.offset = partition_log_end(first());
    assert_int_equal(cleaned_offset, 2 * KEYS);
    fill(30);
    while (cleaned_offset == INT64_C(2) * KEYS || first()->_cleaner.is_repeating) {
        machine_turn(machine, true);
        assert_true(first()->_cleaner.offset >= cleaned_offset);
        cleaned_offset = first()->_cleaner.offset;
    }
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_size, KEYS * OLD_TOMBSTONE_BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(a_dirty_log_is_compacted_by_itself_and_the_node_remembers_how_far),
        ON_DISK(what_was_not_on_the_device_is_compacted_soon_after),
        ON_DISK(publishing_the_settings_again_and_again_puts_nothing_off),
        ON_DISK(little_dirt_is_left_until_it_is_overdue),
        ON_DISK(young_records_are_left_alone),
        ON_DISK(a_topic_may_be_deleted_at_any_moment_of_it),
        ON_DISK(a_stop_ends_it_and_is_clean),
        ON_DISK(its_pace_is_limited),
        ON_DISK(no_compaction_begins_during_a_truncation),
        ON_DISK(a_truncation_stops_a_compaction_and_waits_for_its_end),
        ON_DISK(a_damaged_log_is_tried_once),
        ON_DISK(a_raised_base_offset_stops_the_compaction),
        ON_DISK(a_partition_whose_compaction_fails_lets_the_others_go_first_and_is_retried),
        ON_DISK(old_values_that_an_earlier_release_has_passed_are_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
