/* Goal: a follower has what its leader has: records, high watermark, log start, producers and transactions, also after
 * it had to give up records, and after restarts. */
#include "core/dirs/log_dirs_watch.h"
#include "core/partition/follower/refetch.h"
#include "core/shard/internal.h"
#include "tests/unit/core/partition/replicated.h"

#include <time.h>

static void what_the_leader_sends_is_taken_over(void **state)
{
    struct sent_batches sent = {.length = 0};
    struct partition_position position;
    led_by(2, 5, 3, 3);
    assert_true(partition_follow_position(first(), &position));
    assert_int_equal(position.leader_epoch, 5);
    assert_int_equal(position.fetch_offset, 0);
    assert_int_equal(position.last_fetched_epoch, -1);
    add_batch(&sent, 0, 4, -1, -1, 0);
    add_batch(&sent, 1, 5, -1, -1, 0);
    add_batch(&sent, 2, 5, -1, -1, 0);
    sent.length -= 9; /* the last one did not fit */
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_end(first()), 2);
    assert_int_equal(first()->high_watermark, 1);
    /* The next fetch promises that it cannot be lost. */
    assert_int_equal(log_durable_offset(first()->log), 2);
    assert_true(partition_follow_position(first(), &position));
    assert_int_equal(position.fetch_offset, 2);
    assert_int_equal(position.last_fetched_epoch, 5);
    assert_int_equal(take_over(SLICE_NULL, 5, 9, 1), KAFKA_ERROR_NONE);
    assert_int_equal(first()->high_watermark, 2);
    assert_int_equal(partition_log_start(first()), 1);
}

static void only_what_a_replica_fetches_out_of_sync_counts_as_copied(void **state)
{
    struct sent_batches old = {.length = 0}, recent = {.length = 0};
    add_batch(&old, 0, 5, -1, -1, 0);
    add_batch(&recent, 1, 5, -1, -1, 0);
    first_in_sync = 1;
    led_by(2, 5, 3, 2);
    first_in_sync = 0;
    assert_int_equal(take_over(sent_slice(&old), 5, 1, 0), KAFKA_ERROR_NONE);
    led_by(2, 5, 3, 3);
    assert_int_equal(take_over(sent_slice(&recent), 5, 2, 0), KAFKA_ERROR_NONE);
    assert_int_equal(log_dirs_copied_bytes(dirs, 0), old.length);
}

static void an_answer_to_an_older_question_is_dropped(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 4, 1, 0), KAFKA_ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(partition_log_end(first()), 0);
    struct partition_follow follow = {
        .done = follow_done, .leader_epoch = 5, .records = sent_slice(&sent), .high_watermark = 1};
    follow_answers = 0;
    partition_follow_append(first(), &follow);
    led_by(1, 6, 3, 3); /* before its turn */
    while (follow_answers == 0)
        machine_turn(machine, true);
    struct partition_position position;
    assert_false(partition_follow_position(first(), &position));
    assert_non_null(first()->replicas);
}

static void offsets_that_do_not_follow_and_damage_are_told(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_NONE);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
    sent.length = 0;
    add_batch(&sent, 1, 5, -1, -1, 0);
    add_batch(&sent, 2, 5, -1, -1, 0);
    sent.bytes[sent.length - 1] ^= 1;
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_CORRUPT_MESSAGE);
    assert_int_equal(partition_log_end(first()), 2); /* what was good before it */
}

/* The leader's start lies in the middle of a batch: it is sent whole (KAFKA-6975). */
static void an_empty_log_begins_with_the_first_batch(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    assert_int_equal(cut_to(100, 5, true), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_start(first()), 100);
    struct batch_builder builder;
    batch_builder_init(&builder, sent.bytes, sizeof sent.bytes);
    for (int i = 0; i < 5; i++)
        assert_true(batch_builder_add(&builder, 1000, SLICE_NULL, SLICE_LITERAL("v"), SLICE_NULL, 0));
    sent.length = batch_builder_finish(&builder, NULL).length;
    batch_set_offset(sent.bytes, 98, 5);
    assert_int_equal(take_over(sent_slice(&sent), 5, 103, 100), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_end(first()), 103);
    assert_int_equal(partition_log_start(first()), 100);
    assert_int_equal(first()->high_watermark, 103);
}

static void transactions_end_here_too(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, 77, 0, BATCH_TRANSACTIONAL);
    add_batch(&sent, 1, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 2, 0), KAFKA_ERROR_NONE);
    assert_int_equal(partition_last_stable(first()), 0);
    sent.length = 0;
    add_marker(&sent, 2, 5, 77, false);
    assert_int_equal(take_over(sent_slice(&sent), 5, 3, 0), KAFKA_ERROR_NONE);
    assert_int_equal(partition_last_stable(first()), 3);
    /* As a leader it knows what readers of committed records have to leave out. */
    led_by(1, 6, 1, 1);
    struct log_aborted aborted[2];
    struct partition_read read = {.max_bytes = 1000,
                                  .current_leader_epoch = -1,
                                  .last_fetched_epoch = -1,
                                  .replica_id = -1,
                                  .isolation = PARTITION_READ_COMMITTED,
                                  .aborted = aborted,
                                  .aborted_capacity = 2};
    read_partition(first(), &read);
    assert_int_equal(read.error, KAFKA_ERROR_NONE);
    assert_int_equal(read.aborted_count, 1);
    assert_int_equal(aborted[0].producer_id, 77);
    partition_release_read(&read);
}

static void a_plain_batch_in_a_transaction_fails_the_partition(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, 77, 0, BATCH_TRANSACTIONAL);
    add_batch(&sent, 1, 5, 77, 1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 2, 0), KAFKA_ERROR_INVALID_TXN_STATE);
    assert_int_equal(partition_log_end(first()), 1);
}

static void a_truncation_that_waits_for_a_snapshot_does_not_delay_a_new_leader(void **state)
{
    struct partition_follow truncation = {.done = follow_done, .leader_epoch = 5};
    led_by(2, 5, 3, 3);
    permit_take(&first()->permits, PERMIT_SNAPSHOT); /* as on a drive that hangs */
    follow_answers = 0;
    partition_follow_truncate(first(), &truncation);
    for (int i = 0; i < 10; i++)
        machine_turn(machine, false);
    assert_true(permit_is_awaited(&first()->permits, PERMIT_TRUNCATION));
    led_by(1, 6, 3, 3);
    while (follow_answers == 0)
        machine_turn(machine, true);
    assert_int_equal(truncation.error, KAFKA_ERROR_FENCED_LEADER_EPOCH);
    assert_non_null(first()->replicas);
    permit_release(&first()->permits, PERMIT_SNAPSHOT);
}

static int set_up_two_directories(void **state)
{
    directory_count = 2;
    return set_up(state);
}

static int tear_down_two_directories(void **state)
{
    directory_count = 1;
    return tear_down(state);
}

static void an_append_that_waits_for_a_slow_drive_is_answered_after_a_leader_change(void **state)
{
    struct sent produced;
    struct sent_batches sent = {.length = 0};
    led_by(1, 4, 3, 3);
    write_queue_begin(first()); /* a slow write occupies the directory's thread */
    send_batch(&produced, 1, -1, -1, 1);
    machine_turn(machine, false);
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, -1, -1, 0);
    struct partition_follow follow = {.done = follow_done, .leader_epoch = 5, .records = sent_slice(&sent)};
    follow_answers = 0;
    partition_follow_append(first(), &follow);
    while (follow._state != FOLLOW_QUEUED)
        machine_turn(machine, false);
    assert_int_equal(produced.answers, 0);
    (void)write_queue_end(first()->_context, first()->_dir);
    assert_int_equal(await_follow(&follow), KAFKA_ERROR_NONE);
    machine_turn(machine, false);
    assert_int_equal(produced.answers, 1);
    assert_int_equal(produced.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

/* The replay begins at the log start, after the marker that ends the snapshot's open transaction. */
static void a_truncation_ignores_a_snapshot_below_the_log_start(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, 77, 0, BATCH_TRANSACTIONAL);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_NONE);
    snapshot_checkpoint(first());
    while (permit_is_held(&first()->permits, PERMIT_SNAPSHOT))
        machine_turn(machine, true);
    assert_int_equal(first()->_snapshots.newest, 1);
    sent.length = 0;
    add_marker(&sent, 1, 5, 77, true);
    add_batch(&sent, 2, 5, -1, -1, 0);
    add_batch(&sent, 3, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 3, 2), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_start(first()), 2);
    led_by(3, 6, 3, 3);
    assert_int_equal(cut_to(3, 6, false), KAFKA_ERROR_NONE);
    assert_int_equal(partition_last_stable(first()), 3);
}

/* It led, and has what nobody else got: records, a producer's sequences, the end of a transaction. */
static void what_the_new_leader_has_not_is_given_up(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, 77, 0, BATCH_TRANSACTIONAL);
    add_batch(&sent, 1, 5, 88, 0, 0);
    add_batch(&sent, 2, 5, 88, 1, 0);
    add_marker(&sent, 3, 5, 77, true);
    assert_int_equal(take_over(sent_slice(&sent), 5, 2, 0), KAFKA_ERROR_NONE);
    assert_int_equal(partition_last_stable(first()), 0);
    shard_data_checkpoint(data);
    led_by(3, 6, 3, 3);
    assert_int_equal(partition_follow_common_offset(first(), 5, 2), 2);
    assert_int_equal(cut_to(2, 6, false), KAFKA_ERROR_NONE);
    assert_int_equal(partition_log_end(first()), 2);
    assert_int_equal(first()->high_watermark, 2);
    assert_int_equal(partition_last_stable(first()), 0); /* open again */
    sent.length = 0;
    add_batch(&sent, 2, 6, 88, 1, 0); /* the producer has sent it again to the new leader */
    assert_int_equal(take_over(sent_slice(&sent), 6, 3, 0), KAFKA_ERROR_NONE);
    led_by(1, 7, 1, 1);
    struct sent again;
    send_batch(&again, -1, 88, 1, 1); /* and again */
    await(&again);
    assert_int_equal(again.append.error, KAFKA_ERROR_NONE);
    assert_int_equal(again.append.base_offset, 2);
    send_batch(&again, -1, 88, 2, 1);
    await(&again);
    assert_int_equal(again.append.base_offset, 3);
}

static void the_high_watermark_outlives_a_stop(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    for (int i = 0; i < 5; i++)
        add_batch(&sent, i, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 3, 0), KAFKA_ERROR_NONE);
    close_all();
    open_all();
    led_by(2, 5, 3, 3);
    assert_int_equal(partition_log_end(first()), 5);
    assert_int_equal(first()->high_watermark, 3);
}

/* Every replica.high.watermark.checkpoint.interval.ms, when one has moved. */
static void the_high_watermark_is_written_soon(void **state)
{
    struct sent_batches sent = {.length = 0};
    char path[300], text[200] = "";
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, -1, -1, 0);
    add_batch(&sent, 1, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_NONE);
    snprintf(path, sizeof path, "%s/replication-offset-checkpoint", directory);
    for (time_t until = time(NULL) + 20; time(NULL) < until && strstr(text, "orders 0 1\n") == NULL;) {
        machine_turn(machine, false);
        FILE *file = fopen(path, "r");
        if (file == NULL)
            continue;
        text[fread(text, 1, sizeof text - 1, file)] = '\0';
        fclose(file);
    }
    assert_non_null(strstr(text, "orders 0 1\n"));
}

static void a_log_that_begins_anew_survives_a_stop(void **state)
{
    struct sent_batches sent = {.length = 0};
    int64_t to[] = {500, 7};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, 88, 0, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_NONE);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(cut_to(to[i], 5, true), KAFKA_ERROR_NONE);
        assert_int_equal(first()->producers.entries.count, 0);
        close_all();
        open_all();
        led_by(2, 5, 3, 3);
        assert_int_equal(partition_log_start(first()), to[i]);
        assert_int_equal(partition_log_end(first()), to[i]);
        assert_int_equal(first()->high_watermark, to[i]);
    }
}

/* Its directory is gone, and the others have agreed on more than this node ever had. */
static void a_lost_log_comes_again_from_the_leader(void **state)
{
    struct sent_batches sent = {.length = 0};
    char command[300];
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_NONE);
    close_all();
    snprintf(command, sizeof command, "rm -r '%s/orders-0'", directory);
    assert_int_equal(system(command), 0);
    open_all();
    first_in_sync = 1;
    led_by(2, 5, 3, 2);
    first_in_sync = 0;
    assert_int_equal(first()->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_end(first()), 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_NONE);
}

/* Its first fetch passes and counts, also where nobody has asked for a rate before. */
static void a_new_replica_is_throttled_from_its_second_fetch_on(void **state)
{
    const struct config_setting setting = {.name = throttle_keys[THROTTLE_FOLLOWER], .value = "0:1"};
    const struct broker_config *config = data->context.config;
    struct broker_config slow = *config;
    struct sent_batches sent = {.length = 0};
    slow.follower_replication_throttled_rate = 1;
    shard_data_configure(data, &slow);
    topic.overrides = &setting;
    topic.override_count = 1;
    first_in_sync = 1;
    led_by(2, 5, 3, 2);
    assert_int_equal(partition_follow_wait_ns(first()), 0);
    add_batch(&sent, 0, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 2, 0), KAFKA_ERROR_NONE);
    assert_true(partition_follow_wait_ns(first()) > 0);
    sent.length = 0;
    add_batch(&sent, 1, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 2, 0), KAFKA_ERROR_NONE);
    assert_int_equal(partition_follow_wait_ns(first()), 0); /* it has all */
    topic.override_count = first_in_sync = 0;
    led_by(2, 6, 3, 3);
    shard_data_configure(data, config);
}

/* Moved to other nodes while its last batches wait for the device: nobody flushes them any more. */
static void a_partition_that_leaves_waits_for_no_flush(void **state)
{
    struct sent_batches sent = {.length = 0};
    struct shard_data_apply change = {.done = apply_done, .image = &empty};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, -1, -1, 0);
    struct partition_follow follow = {.done = follow_done, .leader_epoch = 5, .records = sent_slice(&sent)};
    follow_answers = 0;
    partition_follow_append(first(), &follow);
    applied = false;
    shard_data_apply(data, &change);
    for (int64_t until_ns = io_now_ns(io) + 20000000000; !applied && io_now_ns(io) < until_ns;)
        machine_turn(machine, true);
    assert_true(applied);
    assert_int_equal(follow_answers, 1);
}

/* One batch at `offset`, from a leader whose high watermark is 100. Its timestamp is from 1970. */
static int64_t end_after_fetching(int64_t offset, int32_t leader_epoch)
{
    struct sent_batches sent = {.length = 0};
    add_batch(&sent, offset, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), leader_epoch, 100, 0), KAFKA_ERROR_NONE);
    return partition_log_end(first());
}

/* The leader responds to a check with one batch, in which those bits have flipped. */
static bool serve_check(int64_t fetch_offset, int64_t offset, uint8_t flipped)
{
    struct sent_batches sent = {.length = 0};
    struct partition_position position;
    assert_true(partition_follow_position(first(), &position) && position.is_check);
    assert_int_equal(position.fetch_offset, fetch_offset);
    add_batch(&sent, offset, 5, -1, -1, 0);
    sent.bytes[BATCH_HEADER_BYTES] ^= flipped;
    return refetch_take_response(first(), &position, KAFKA_ERROR_NONE, sent_slice(&sent));
}

static void an_old_compacted_log_is_kept_if_its_leader_is_corrupt(void **state)
{
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    topic.config.delete_retention_ms = 86400000;
    led_by(2, 5, 3, 3);
    assert_int_equal(end_after_fetching(3, 5), 4);
    led_by(3, 6, 3, 3);
    assert_int_equal(end_after_fetching(9, 6), 4);
    assert_false(serve_check(0, 3, 1));
    first()->_follower.check.give_up_ns = io_now_ns(io);
    assert_false(serve_check(0, 3, 1));
    assert_int_equal(end_after_fetching(9, 6), 10);
}

static void an_old_compacted_log_is_fetched_again_when_the_leader_skips_offsets(void **state)
{
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    topic.config.delete_retention_ms = 86400000;
    led_by(2, 5, 3, 3);
    assert_int_equal(end_after_fetching(3, 5), 4);
    assert_int_equal(end_after_fetching(9, 5), 10); /* a copy from the start may have gaps */
    assert_int_equal(take_over(SLICE_NULL, 5, 10, 0), KAFKA_ERROR_NONE);
    assert_int_equal(end_after_fetching(10, 5), 11); /* behind again, but nothing is skipped */
    assert_int_equal(end_after_fetching(20, 5), 11);
    assert_true(serve_check(0, 9, 0) && serve_check(10, 10, 0));
    assert_int_equal(end_after_fetching(20, 5), 0);
    assert_int_equal(end_after_fetching(9, 5), 10);
    assert_int_equal(end_after_fetching(20, 5), 21);
    led_by(3, 6, 3, 3); /* this leader may have compacted further */
    assert_int_equal(end_after_fetching(30, 6), 21);
    assert_true(serve_check(0, 30, 0));
    assert_int_equal(end_after_fetching(30, 6), 0);
}

static void a_log_within_the_retention_time_is_not_fetched_again(void **state)
{
    topic.config.cleanup_policy = CONFIG_CLEANUP_COMPACT;
    topic.config.delete_retention_ms = INT64_MAX;
    led_by(2, 5, 3, 3);
    assert_int_equal(end_after_fetching(0, 5), 1);
    assert_int_equal(take_over(SLICE_NULL, 5, 1, 0), KAFKA_ERROR_NONE);
    assert_int_equal(end_after_fetching(20, 5), 21);
}

static void a_follower_does_not_replicate_beyond_an_unknown_magic(void **state)
{
    enum { AT_MAGIC = 16 };
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    for (int offset = 0; offset < 3; offset++)
        add_batch(&sent, offset, 5, -1, -1, 0);
    sent.bytes[sent.length / 3 + AT_MAGIC] = BATCH_MAGIC + 1;
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_CORRUPT_MESSAGE);
    assert_int_equal(partition_log_end(first()), 1);
}

static void a_response_that_begins_with_a_later_epoch_is_an_error(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, -1, -1, 0);
    add_batch(&sent, 1, 13, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_NONE);
    sent.length = 0;
    add_batch(&sent, 1, 13, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 1, 0), KAFKA_ERROR_CORRUPT_MESSAGE);
    assert_int_equal(partition_log_end(first()), 1);
}

static void a_log_that_has_matched_does_not_diverge_in_that_leader_epoch(void **state)
{
    struct sent_batches sent = {.length = 0};
    struct partition_position position;
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 5, -1, -1, 0);
    add_batch(&sent, 1, 1, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 2, 0), KAFKA_ERROR_NONE);
    assert_true(partition_follow_position(first(), &position) && position.last_fetched_epoch == 1);
    assert_true(partition_follow_has_corrupt_epoch(first(), &position));
    /* The leader must go on seeing the divergence, or it would add this replica to the ISR. */
    assert_true(partition_follow_position(first(), &position) && position.last_fetched_epoch == 1);
    led_by(3, 6, 3, 3);
    assert_true(partition_follow_position(first(), &position) && position.last_fetched_epoch == 1);
    assert_false(partition_follow_has_corrupt_epoch(first(), &position));
}

/* As from a leader that does not verify what it sends. */
static void a_raised_base_offset_is_not_taken_for_a_gap(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    for (int i = 0; i < 4; i++)
        add_batch(&sent, i == 1 ? 1025 : i, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 0, 0), KAFKA_ERROR_CORRUPT_MESSAGE);
    assert_int_equal(partition_log_end(first()), 1);
}

/* A leader that has copied a compacted log may not know the epoch to which a repair truncates. */
static void a_log_that_has_matched_may_diverge_after_a_truncation(void **state)
{
    struct sent_batches sent = {.length = 0};
    struct partition_position position;
    led_by(2, 5, 3, 3);
    add_batch(&sent, 0, 1, -1, -1, 0);
    add_batch(&sent, 1, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 0, 0), KAFKA_ERROR_NONE);
    assert_int_equal(cut_to(1, 5, false), KAFKA_ERROR_NONE);
    assert_true(partition_follow_position(first(), &position) && position.last_fetched_epoch == 1);
    assert_false(partition_follow_has_corrupt_epoch(first(), &position));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(what_the_leader_sends_is_taken_over),
        ON_DISK(a_follower_does_not_replicate_beyond_an_unknown_magic),
        ON_DISK(a_response_that_begins_with_a_later_epoch_is_an_error),
        ON_DISK(only_what_a_replica_fetches_out_of_sync_counts_as_copied),
        ON_DISK(an_answer_to_an_older_question_is_dropped),
        ON_DISK(offsets_that_do_not_follow_and_damage_are_told),
        ON_DISK(a_new_replica_is_throttled_from_its_second_fetch_on),
        ON_DISK(a_partition_that_leaves_waits_for_no_flush),
        ON_DISK(a_lost_log_comes_again_from_the_leader),
        ON_DISK(an_empty_log_begins_with_the_first_batch),
        ON_DISK(transactions_end_here_too),
        ON_DISK(a_plain_batch_in_a_transaction_fails_the_partition),
        ON_DISK(a_truncation_that_waits_for_a_snapshot_does_not_delay_a_new_leader),
        cmocka_unit_test_setup_teardown(an_append_that_waits_for_a_slow_drive_is_answered_after_a_leader_change,
                                        set_up_two_directories, tear_down_two_directories),
        ON_DISK(a_truncation_ignores_a_snapshot_below_the_log_start),
        ON_DISK(what_the_new_leader_has_not_is_given_up),
        ON_DISK(the_high_watermark_outlives_a_stop),
        ON_DISK(the_high_watermark_is_written_soon),
        ON_DISK(a_log_that_begins_anew_survives_a_stop),
        ON_DISK(an_old_compacted_log_is_fetched_again_when_the_leader_skips_offsets),
        ON_DISK(an_old_compacted_log_is_kept_if_its_leader_is_corrupt),
        ON_DISK(a_log_that_has_matched_does_not_diverge_in_that_leader_epoch),
        ON_DISK(a_raised_base_offset_is_not_taken_for_a_gap),
        ON_DISK(a_log_that_has_matched_may_diverge_after_a_truncation),
        ON_DISK(a_log_within_the_retention_time_is_not_fetched_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
