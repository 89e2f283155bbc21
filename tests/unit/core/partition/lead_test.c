/* Goal: a leader with followers shows and confirms what all of the ISR have, and no more. The test is the followers. */
#include "core/partition/internal.h"
#include "core/partition/leader/stalled_disk.h"
#include "core/partition/read_watch.h"
#include "core/shard/internal.h"
#include "io/reactor/backend.h"
#include "io/base/duration.h"
#include "tests/support/marks.h"
#include "tests/unit/core/partition/replicated.h"

static int16_t fetch_as(int32_t id, int64_t offset, struct partition_read *read)
{
    *read = (struct partition_read){.fetch_offset = offset,
                                    .max_bytes = 4096,
                                    .current_leader_epoch = first()->leader_epoch,
                                    .last_fetched_epoch = -1,
                                    .replica_id = id,
                                    .replica_epoch = 69 + id};
    read_partition(first(), read);
    partition_release_read(read);
    return read->error;
}

static int16_t fetched(int32_t id, int64_t offset)
{
    struct partition_read read;
    return fetch_as(id, offset, &read);
}

static void turns(int count)
{
    for (int i = 0; i < count; i++)
        machine_turn(machine, false);
}

static void until_durable(void)
{
    while (log_durable_offset(first()->log) < log_end_offset(first()->log))
        machine_turn(machine, true);
}

static void acks_all_waits_for_the_isr(void **state)
{
    struct sent sent, quick;
    struct partition_read read;
    led_by(1, 5, 3, 2);
    send_batch(&sent, -1, -1, -1, 2);
    send_batch(&quick, 1, -1, -1, 1);
    await(&quick);
    until_durable();
    turns(5);
    assert_int_equal(sent.answers, 0);
    assert_int_equal(first()->high_watermark, 0);
    assert_int_equal(fetch_as(2, 0, &read), KAFKA_ERROR_NONE);
    assert_true(read.length > 0); /* to the log's end */
    assert_int_equal(sent.answers, 0);
    assert_int_equal(fetched(3, 3), KAFKA_ERROR_NONE); /* not in the ISR */
    assert_int_equal(first()->high_watermark, 0);
    assert_int_equal(fetched(2, 2), KAFKA_ERROR_NONE);
    assert_int_equal(first()->high_watermark, 2);
    assert_int_equal(sent.answers, 1);
    assert_int_equal(sent.append.error, KAFKA_ERROR_NONE);
    assert_int_equal(fetch_as(-1, 2, &read), KAFKA_ERROR_NONE); /* a consumer */
    assert_int_equal(read.length, 0);
}

/* The followers may be down for longer than anybody waits. */
static void a_node_that_stops_does_not_wait_for_others(void **state)
{
    struct sent before, after;
    led_by(1, 5, 3, 2);
    send_batch(&before, -1, -1, -1, 2);
    until_durable();
    turns(5);
    assert_int_equal(before.answers, 0);
    shard_data_resign(data);
    assert_int_equal(before.answers, 1);
    assert_int_equal(before.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    send_batch(&after, -1, -1, -1, 2);
    await(&after);
    assert_int_equal(after.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void too_few_in_sync_refuse_acks_all(void **state)
{
    struct sent sent, quick;
    topic.config.min_insync_replicas = 2;
    led_by(1, 5, 3, 1);
    send_batch(&sent, -1, -1, -1, 1);
    await(&sent);
    assert_int_equal(sent.append.error, KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(sent.append.log_start_offset, 0);
    send_batch(&quick, 1, -1, -1, 1);
    await(&quick);
    assert_int_equal(quick.append.error, KAFKA_ERROR_NONE);
    until_durable();
    assert_int_equal(fetched(2, 1), KAFKA_ERROR_NONE);
    assert_int_equal(first()->high_watermark, 0); /* stored, and not to be read */
    assert_true(partition_isr_propose(first(), false));
    const struct replica *wanted[3];
    assert_int_equal(replicas_proposed_isr(first()->replicas, wanted, 3), 2);
    int32_t isr[] = {1, 2};
    partition_isr_commit(first(), 5, first()->partition_epoch + 1, isr, 2);
    assert_int_equal(first()->high_watermark, 1);
}

static int16_t append_to_all(void)
{
    struct sent sent;
    send_batch(&sent, -1, -1, -1, 1);
    await(&sent);
    return sent.append.error;
}

static void adding_replicas_do_not_raise_the_minimum_isr(void **state)
{
    topic.config.min_insync_replicas = 2;
    adding_count = 2;
    led_by(1, 5, 3, 1);
    adding_count = 0;
    assert_int_equal(append_to_all(), KAFKA_ERROR_NONE);
    assert_int_equal(first()->high_watermark, 1);
    assert_int_equal(partition_check_append(first()), KAFKA_ERROR_NONE);
}

/* Apache Kafka's controller counts adding replicas, so it makes one eligible that leaves this ISR. */
static void nothing_is_acknowledged_that_an_eligible_adding_replica_would_lack(void **state)
{
    topic.config.min_insync_replicas = 2;
    adding_count = 2;
    led_by(1, 5, 3, 2);
    partition_isr_commit(first(), 5, first()->partition_epoch + 1, (int32_t[]){1}, 1);
    int16_t before_the_image = append_to_all();
    eligible_count = 1;
    led_by(1, 5, 3, 1);
    adding_count = eligible_count = 0;
    assert_int_equal(before_the_image, KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(append_to_all(), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
}

static void an_isr_that_has_shrunk_meanwhile_is_told(void **state)
{
    struct sent sent;
    topic.config.min_insync_replicas = 2;
    led_by(1, 5, 3, 2);
    send_batch(&sent, -1, -1, -1, 1);
    turns(5);
    until_durable();
    led_by(1, 5, 3, 1);
    topic.config.min_insync_replicas = 1;
    assert_int_equal(sent.answers, 0); /* below the minimum the high watermark stays */
    led_by(2, 6, 3, 1);
    await(&sent);
    assert_int_equal(sent.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void who_is_no_follower_changes_nothing(void **state)
{
    struct partition_read read;
    struct sent sent;
    assert_int_equal(fetched(2, 0), KAFKA_ERROR_UNKNOWN_LEADER_EPOCH); /* one replica */
    led_by(1, 5, 2, 2);
    send_batch(&sent, 1, -1, -1, 1);
    await(&sent);
    assert_int_equal(fetched(3, 1), KAFKA_ERROR_UNKNOWN_LEADER_EPOCH);
    assert_int_equal(fetched(1, 1), KAFKA_ERROR_UNKNOWN_LEADER_EPOCH); /* we */
    read = (struct partition_read){
        .fetch_offset = 1, .current_leader_epoch = 5, .last_fetched_epoch = -1, .replica_id = 2, .replica_epoch = 70};
    read_partition(first(), &read); /* of a process that is gone */
    assert_int_equal(read.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    read.replica_epoch = 71;
    read.last_fetched_epoch = 4; /* it has records of an epoch that is not here: told to cut, and not counted */
    read_partition(first(), &read);
    assert_int_equal(read.error, KAFKA_ERROR_NONE);
    assert_int_equal(read.diverging_epoch, 4);
    assert_int_equal(first()->high_watermark, 0);
}

static void a_new_leader_does_not_know_the_end_at_once(void **state)
{
    struct sent_batches sent = {.length = 0};
    led_by(2, 5, 3, 3);
    for (int i = 0; i < 4; i++)
        add_batch(&sent, i, 5, -1, -1, 0);
    assert_int_equal(take_over(sent_slice(&sent), 5, 2, 0), KAFKA_ERROR_NONE);
    led_by(1, 6, 2, 2);
    assert_int_equal(log_last_epoch(first()->log), 6); /* before anything is written in it */
    assert_int_equal(first()->high_watermark, 2);
    assert_false(partition_knows_its_end(first()));
    assert_int_equal(fetched(2, 4), KAFKA_ERROR_NONE);
    assert_true(partition_knows_its_end(first()));
    led_by(1, 6, 1, 1);
    assert_null(first()->replicas);
}

static bool woken;
static void wake(struct watch_wait *wait)
{
    woken = true;
}

static void a_follower_that_waits_is_woken_by_an_append(void **state)
{
    struct watch_wait wait = {.done = wake};
    struct watch_sets sets;
    struct partition_read read;
    struct sent sent;
    led_by(1, 5, 2, 2);
    assert_int_equal(fetch_as(2, 0, &read), KAFKA_ERROR_NONE);
    watch_sets_init(&sets, partition_io(first()));
    struct watch_set *set = read_watch_set_open(&sets);
    woken = false;
    struct watch *watch = watch_set_get(set, (struct watch_key){0}, 0);
    READ_WATCH_OF(watch)->_partition = first();
    watch_start(watch, &first()->replica_waits);
    watch_set_wait(set, &wait, 1);
    turns(3);
    assert_false(woken);
    send_batch(&sent, 1, -1, -1, 1);
    await(&sent);
    turns(3);
    assert_true(woken);
    watch_set_close(set);
}

/* Who reads it may count on it: a power cut takes it from nobody. */
static void readers_see_what_is_on_the_leaders_device_too(void **state)
{
    struct sent sent;
    led_by(1, 5, 3, 2);
    send_batch(&sent, 1, -1, -1, 1);
    await(&sent);
    if (log_durable_offset(first()->log) == 0) { /* the flush is on its way */
        assert_int_equal(fetched(2, 1), KAFKA_ERROR_NONE);
        assert_int_equal(first()->high_watermark, 0);
    }
    until_durable();
    assert_int_equal(fetched(2, 1), KAFKA_ERROR_NONE);
    assert_int_equal(first()->high_watermark, 1);
}

static int deletions;
static void deleted(struct partition_deletion *deletion)
{
    deletions++;
}

static void fetched_and_begins_at(int32_t id, int64_t offset, int64_t start)
{
    struct partition_read read = {.fetch_offset = offset,
                                  .max_bytes = 4096,
                                  .current_leader_epoch = first()->leader_epoch,
                                  .last_fetched_epoch = -1,
                                  .replica_id = id,
                                  .replica_start_offset = start,
                                  .replica_epoch = 69 + id};
    read_partition(first(), &read);
    partition_release_read(&read);
    assert_int_equal(read.error, KAFKA_ERROR_NONE);
}

static void records_are_deleted_when_every_replica_has_done_it(void **state)
{
    struct sent sent;
    struct partition_deletion deletion = {.done = deleted, .offset = 2};
    deletions = 0;
    led_by(1, 5, 3, 3);
    send_batch(&sent, 1, -1, -1, 4);
    await(&sent);
    until_durable();
    fetched_and_begins_at(2, 4, 0);
    fetched_and_begins_at(3, 4, 0);
    partition_delete(first(), &deletion, 60000);
    fetched_and_begins_at(2, 4, 2);
    assert_int_equal(deletions, 0);
    fetched_and_begins_at(3, 4, 2);
    while (partition_durable_start(first()) < 2)
        machine_turn(machine, true);
    assert_int_equal(deletions, 1);
    assert_int_equal(deletion.error, KAFKA_ERROR_NONE);
    assert_int_equal(deletion.low_watermark, 2);
    deletion.offset = -1;
    partition_delete(first(), &deletion, 1);
    while (deletions == 1)
        machine_turn(machine, true);
    assert_int_equal(deletion.error, KAFKA_ERROR_REQUEST_TIMED_OUT);
    assert_int_equal(deletion.low_watermark, 2);
    deletion.offset = -1;
    partition_delete(first(), &deletion, 60000);
    led_by(2, 6, 3, 3);
    assert_int_equal(deletions, 3);
    assert_int_equal(deletion.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void a_consumer_is_sent_to_the_replica_of_its_rack_that_has_most(void **state)
{
    struct sent sent;
    led_by(1, 5, 3, 3);
    brokers[0].rack = "a";
    brokers[1].rack = brokers[2].rack = "b";
    send_batch(&sent, 1, -1, -1, 2);
    await(&sent);
    assert_int_equal(partition_near_replica(first(), SLICE_LITERAL("b"), 0), -1); /* nobody has fetched yet */
    fetched_and_begins_at(2, 0, 0);
    fetched_and_begins_at(3, 2, 1);
    assert_int_equal(partition_near_replica(first(), SLICE_LITERAL("b"), 1), 3);
    assert_int_equal(partition_near_replica(first(), SLICE_LITERAL("b"), 0), 2); /* 3 does not have it any more */
    assert_int_equal(partition_near_replica(first(), SLICE_LITERAL("a"), 1), -1);
    assert_int_equal(partition_near_replica(first(), SLICE_LITERAL("c"), 1), -1);
    assert_int_equal(partition_near_replica(first(), SLICE_LITERAL(""), 1), -1);
    brokers[2].fenced = true;
    assert_int_equal(partition_near_replica(first(), SLICE_LITERAL("b"), 1), -1);
}

static int64_t high_watermark_after_restart_of_follower(void)
{
    struct sent sent;
    broker.replica_lag_time_max_ms = 30000;
    led_by(1, 5, 3, 3);
    fetched(3, 0);
    replicas_find(first()->replicas, 3)->caught_up_ns -= 1000000000; /* it is away for a second */
    led_by(1, 5, 3, 2);
    brokers[2].fenced = true;
    send_batch(&sent, 1, -1, -1, 2);
    await(&sent);
    until_durable();
    brokers[2].fenced = false;
    fetched(2, 2);
    return first()->high_watermark;
}

static void the_high_watermark_does_not_wait_for_the_backlog_of_a_restarted_follower(void **state)
{
    assert_int_equal(high_watermark_after_restart_of_follower(), 2);
    assert_false(partition_isr_propose(first(), false));
    fetched(3, 2);
    assert_true(partition_isr_propose(first(), false));
}

/* The controller may have let him in, and may elect him. */
static void who_is_asked_into_the_isr_counts_whatever_else_changes_in_the_topic(void **state)
{
    led_by(1, 5, 3, 2);
    assert_int_equal(fetched(3, 0), KAFKA_ERROR_NONE);
    assert_true(partition_isr_propose(first(), false));
    partition_take_role(first()); /* as with an image in which another partition has changed */
    assert_int_equal(replicas_maximal_count(first()->replicas), 3);
    led_by(1, 5, 3, 2); /* a new partition epoch: the controller will refuse what was asked in the old one */
    assert_int_equal(replicas_maximal_count(first()->replicas), 2);
}

static int roll_calls_done;

static void count_roll_call(struct partition_roll_call *call)
{
    roll_calls_done++;
}

static void a_roll_call_is_answered_by_fetches_that_were_sent_after_it(void **state)
{
    struct partition_roll_call call = {.done = count_roll_call};
    struct partition_read read;
    roll_calls_done = 0;
    led_by(1, 5, 3, 3);
    partition_check_leadership(first(), &call);
    fetched(3, 0);
    fetched(3, 0);
    fetch_as(2, 0, &read); /* it may have been on its way for long */
    assert_true(read.is_called);
    read_partition(first(), &read); /* the same one, after its wait */
    assert_int_equal(roll_calls_done, 0);
    fetch_as(2, 0, &read);
    assert_false(read.is_called);
    assert_int_equal(roll_calls_done, 1);
    assert_int_equal(call.error, KAFKA_ERROR_NONE);
}

static void a_roll_call_fails_with_too_few_in_sync_and_under_another_leader(void **state)
{
    struct partition_roll_call call = {.done = count_roll_call};
    roll_calls_done = 0;
    topic.config.min_insync_replicas = 2;
    led_by(1, 5, 3, 2);
    partition_check_leadership(first(), &call);
    led_by(1, 5, 3, 1);
    assert_int_equal(call.error, KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    led_by(1, 5, 3, 2);
    partition_check_leadership(first(), &call);
    led_by(2, 6, 3, 2);
    assert_int_equal(call.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(roll_calls_done, 2);
}

/* A leader that was replaced lacks what its successor took, and librdkafka's producer ends at this error. */
static void only_the_true_leader_says_that_a_batch_is_missing(void **state)
{
    struct sent known, confirmed, late, replaced;
    led_by(1, 5, 2, 2);
    send_batch(&known, 1, 7, 0, 1);
    await(&known);
    send_batch(&confirmed, -1, 7, 9, 1);
    send_batch(&late, -1, 7, 10, 1);
    machine_turn(machine, false);
    assert_int_equal(confirmed.answers, 0);
    assert_true(partition_cancel_append(&late.append));
    fetched(2, 1);
    fetched(2, 1);
    await(&confirmed);
    assert_int_equal(confirmed.append.error, KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(confirmed.append.log_start_offset, 0);
    assert_int_equal(late.answers, 0);
    send_batch(&replaced, -1, 7, 9, 1);
    machine_turn(machine, false);
    led_by(2, 6, 2, 2);
    await(&replaced);
    assert_int_equal(replaced.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static int16_t lead_error_of_sequence(int32_t sequence)
{
    struct sent sent;
    send_batch(&sent, 1, 7, sequence, 1);
    await(&sent);
    return sent.append.error;
}

static void a_new_leader_asks_for_one_retry_before_it_reports_a_gap(void **state)
{
    led_by(1, 5, 2, 2);
    assert_int_equal(lead_error_of_sequence(0), KAFKA_ERROR_NONE);
    led_by(1, 7, 2, 2);
    for (int32_t next = 1; next <= PRODUCER_BATCHES; next++) {
        assert_int_equal(lead_error_of_sequence(next + 1), KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
        assert_int_equal(lead_error_of_sequence(next + 1), KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
        assert_int_equal(lead_error_of_sequence(next), KAFKA_ERROR_NONE);
    }
    assert_int_equal(lead_error_of_sequence(99), KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

/* A producer whose id has expired continues with its next sequence number. */
static void a_refused_first_batch_holds_back_only_its_own_producer(void **state)
{
    struct sent refused, following, expired;
    topic.config.min_insync_replicas = 2;
    led_by(1, 5, 2, 1);
    send_batch(&refused, -1, 7, 0, 1);
    await(&refused);
    assert_int_equal(refused.append.error, KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    led_by(1, 5, 2, 2);
    send_batch(&following, 1, 7, 1, 1);
    following.append.has_previous = true;
    following.append.previous_sequence = 0;
    await(&following);
    assert_int_equal(following.append.error, KAFKA_ERROR_NOT_ENOUGH_REPLICAS);
    send_batch(&expired, 1, 8, 41, 1);
    await(&expired);
    assert_int_equal(expired.append.error, KAFKA_ERROR_NONE);
    send_batch(&expired, 1, 7 + 64, 41, 1);
    await(&expired);
    assert_int_equal(expired.append.error, KAFKA_ERROR_NONE);
}

static bool is_alone;

static bool is_left_out(struct shard_data_events *events)
{
    return is_alone;
}

static void a_leader_that_hears_nobody_sends_producers_away(void **state)
{
    static struct shard_data_events events = {.is_left_out = is_left_out};
    struct sent waits, refused, quick, again;
    data->events = &events;
    led_by(1, 5, 3, 3);
    send_batch(&waits, -1, -1, -1, 1);
    turns(5);
    fetched(2, 1); /* one follower was cut off a moment later than the other */
    is_alone = true;
    assert_false(partition_fail_if_isolated(first(), &waits.append));
    is_alone = false;
    assert_false(partition_fail_if_isolated(first(), &waits.append)); /* its followers will be taken out of the ISR */
    is_alone = true;
    assert_true(partition_fail_if_isolated(first(), &waits.append));
    assert_true(waits.append.is_stranded);
    send_batch(&refused, -1, -1, -1, 1);
    await(&refused);
    assert_true(refused.append.is_stranded);
    assert_int_equal(refused.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    send_batch(&quick, 1, -1, -1, 1);
    await(&quick);
    assert_int_equal(quick.append.base_offset, 1);
    fetched(2, 1);
    fetched(2, 2);
    send_batch(&again, -1, -1, -1, 1);
    turns(5);
    until_durable();
    for (int look = 0; look < 3; look++) { /* the third one is away, not this one */
        assert_false(partition_fail_if_isolated(first(), &again.append));
        fetched(2, 3);
        fetched(2, 3);
    }
    fetched(3, 3);
    assert_int_equal(again.answers, 1);
    assert_int_equal(again.append.error, KAFKA_ERROR_NONE);
}

static bool is_in_a_gap(struct shard_data_events *events, int64_t now_ns)
{
    return true;
}

static void send_held(struct sent *sent)
{
    static struct shard_data_events events = {.may_be_fenced_early = is_in_a_gap};
    data->events = &events;
    broker.broker_session_timeout_ms = 600000;
    int64_t end = partition_log_end(first());
    send_batch(sent, 1, -1, -1, 1);
    while (partition_appended_end(first()) == end)
        turns(1);
    assert_int_equal(sent->answers, 0);
}

static void a_leader_that_may_be_fenced_acknowledges_only_what_every_successor_has(void **state)
{
    struct sent copied, overdue, truncated;
    led_by(1, 5, 3, 3);
    send_held(&copied);
    fetched(2, 1);
    assert_int_equal(copied.answers, 0);
    fetched(3, 1);
    assert_int_equal(copied.answers, 1);
    assert_int_equal(copied.append.error, KAFKA_ERROR_NONE);
    send_held(&overdue);
    broker.broker_session_timeout_ms = 1;
    await(&overdue);
    assert_int_equal(overdue.append.error, KAFKA_ERROR_NONE);
    send_held(&truncated);
    led_by(2, 6, 3, 3);
    assert_int_equal(truncated.answers, 1);
    assert_int_equal(truncated.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(truncated.append.base_offset, -1);
}

static void held_acks_need_no_minimum_isr_and_do_not_delay_a_shutdown(void **state)
{
    struct sent copied, waiting;
    topic.config.min_insync_replicas = 3;
    led_by(1, 5, 3, 2);
    send_held(&copied);
    fetched(2, 1);
    assert_int_equal(copied.answers, 1);
    assert_int_equal(copied.append.error, KAFKA_ERROR_NONE);
    send_held(&waiting);
    shard_data_resign(data);
    assert_int_equal(waiting.answers, 1);
    assert_int_equal(waiting.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

/* The event loop does not run, so the leader's fsync stays pending. */
static bool is_stalled_after(struct stalled_disk *disk, struct sent *sent, int64_t waited_ms, int followers)
{
    for (int i = 1; i <= 2; i++)
        first()->replicas->items[i].end_offset = i <= followers ? partition_log_end(first()) : 0;
    sent->append.waits_ns = io_now_ns(io) - waited_ms * 1000000;
    assert_true(stalled_disk_poll(&data->context, disk, 1));
    return disk->waited_ns > 0;
}

static void a_pause_of_the_process_does_not_make_its_disk_stalled(void **state)
{
    struct stalled_disk disk = {0};
    struct sent sent;
    broker.ringmain_replica_stall_time_max_ms = -1;
    led_by(1, 5, 3, 3);
    send_batch(&sent, -1, -1, -1, 2);
    partition_append_queue(first());
    stalled_disk_note_delay(&data->context, 100 * NS_PER_MS);
    assert_true(is_stalled_after(&disk, &sent, 2000, 2));
    marks_reset();
    stalled_disk_note_delay(&data->context, 2000 * NS_PER_MS);
    assert_false(is_stalled_after(&disk, &sent, 2000, 2));
    assert_mark_reached(pause_does_not_count_as_stalled_disk);
    broker.ringmain_replica_stall_time_max_ms = 0;
    led_by(2, 6, 3, 3);
    assert_int_equal(sent.answers, 1);
}

static void a_disk_is_stalled_only_when_enough_followers_are_much_faster(void **state)
{
    struct stalled_disk disk = {0};
    struct sent sent;
    broker.ringmain_replica_stall_time_max_ms = 2000;
    topic.config.min_insync_replicas = 2;
    led_by(1, 5, 3, 3);
    send_batch(&sent, -1, -1, -1, 2);
    partition_append_queue(first());
    assert_false(is_stalled_after(&disk, &sent, 1400, 2));
    assert_true(is_stalled_after(&disk, &sent, 1600, 2));
    assert_false(is_stalled_after(&disk, &sent, 1600, 1)); /* the other follower is as slow as the leader */
    assert_false(is_stalled_after(&disk, &sent, 6000, 2));
    assert_true(is_stalled_after(&disk, &sent, 6500, 2));
    broker.ringmain_replica_stall_time_max_ms = 0;
    led_by(2, 6, 3, 3);
    assert_int_equal(sent.answers, 1);
}

static void a_leader_that_has_stepped_down_stays_down_until_the_next_leader_epoch(void **state)
{
    struct sent waiting, later;
    struct partition_read read = {
        .max_bytes = 4096, .current_leader_epoch = -1, .last_fetched_epoch = -1, .replica_id = -1, .may_follow = true};
    led_by(1, 5, 3, 3);
    send_batch(&waiting, -1, -1, -1, 2);
    until_durable();
    turns(5);
    partition_step_down(first());
    assert_int_equal(waiting.answers, 1);
    assert_int_equal(waiting.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_false(waiting.append.is_stranded);
    led_by(1, 5, 3, 3); /* an image from before the election */
    data->context.handover.stepped_down_ns -= 1000000000;
    send_batch(&later, 1, -1, -1, 1);
    await(&later);
    assert_int_equal(later.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_true(later.append.is_stranded);
    read_partition(first(), &read);
    assert_int_equal(read.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_true(read.is_stranded);
    led_by(1, 7, 3, 3);
    assert_int_equal(partition_check_access(first(), -1), KAFKA_ERROR_NONE);
}

static const struct io_backend *real_backend;
static struct held_write {
    struct io_op *op;
    io_file file;
    struct slice bytes;
    int64_t pos;
} held;

static void hold_write(struct io *of, struct io_op *op, io_file file, const void *buffer, size_t length, int64_t pos)
{
    held = (struct held_write){op, file, slice_of(buffer, length), pos};
    of->backend = real_backend;
}

/* A thread writes two records in epoch 1 while the partition gets epoch 2. */
static void change_epoch_during_write(struct sent *sent, int32_t leader)
{
    static struct io_backend holding;
    led_by(1, 1, 3, 3);
    real_backend = io->backend;
    holding = *real_backend;
    holding.write = hold_write;
    io->backend = &holding;
    broker.ringmain_dirty_bytes = 0;
    shard_data_configure(data, &broker);
    send_batch(sent, 1, 9, 0, 2);
    turns(3);
    assert_true(log_is_writing(first()->log));
    led_by(leader, 2, 3, 3);
    assert_false(partition_follow_position(first(), &(struct partition_position){0}));
    io_write(io, held.op, held.file, held.bytes.data, held.bytes.length, held.pos);
    await(sent);
}

static void a_new_epoch_begins_after_the_batches_that_are_being_written(void **state)
{
    static struct sent sent;
    int32_t epoch;
    int64_t end_offset;
    change_epoch_during_write(&sent, 1);
    assert_int_equal(sent.append.error, KAFKA_ERROR_NONE);
    assert_int_equal(log_last_epoch(first()->log), 2);
    log_epoch_end(first()->log, 1, &epoch, &end_offset);
    assert_int_equal(epoch, 1);
    assert_int_equal(end_offset, 2);
}

static void a_former_leader_fetches_after_the_batches_that_it_was_writing(void **state)
{
    static struct sent sent;
    struct partition_position position;
    change_epoch_during_write(&sent, 2);
    assert_int_equal(sent.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    until_durable();
    assert_true(partition_follow_position(first(), &position));
    assert_int_equal(position.fetch_offset, 2);
}

static void a_leader_without_memory_for_its_replicas_acknowledges_nothing_alone(void **state)
{
    static struct sent sent;
    led_by(1, 1, 3, 3);
    send_batch(&sent, -1, 9, 0, 2);
    while (log_durable_offset(first()->log) < 2) /* the batch is only queued so far */
        machine_turn(machine, true);
    partition_forget_role(first());
    partition_complete_appends(first());
    assert_int_equal(sent.answers, 0);
    led_by(2, 2, 3, 3);
    assert_int_equal(sent.append.error, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(acks_all_waits_for_the_isr),
        ON_DISK(a_node_that_stops_does_not_wait_for_others),
        ON_DISK(too_few_in_sync_refuse_acks_all),
        ON_DISK(adding_replicas_do_not_raise_the_minimum_isr),
        ON_DISK(nothing_is_acknowledged_that_an_eligible_adding_replica_would_lack),
        ON_DISK(an_isr_that_has_shrunk_meanwhile_is_told),
        ON_DISK(who_is_no_follower_changes_nothing),
        ON_DISK(a_new_leader_does_not_know_the_end_at_once),
        ON_DISK(readers_see_what_is_on_the_leaders_device_too),
        ON_DISK(records_are_deleted_when_every_replica_has_done_it),
        ON_DISK(a_consumer_is_sent_to_the_replica_of_its_rack_that_has_most),
        ON_DISK(a_follower_that_waits_is_woken_by_an_append),
        ON_DISK(the_high_watermark_does_not_wait_for_the_backlog_of_a_restarted_follower),
        ON_DISK(who_is_asked_into_the_isr_counts_whatever_else_changes_in_the_topic),
        ON_DISK(a_roll_call_is_answered_by_fetches_that_were_sent_after_it),
        ON_DISK(a_roll_call_fails_with_too_few_in_sync_and_under_another_leader),
        ON_DISK(only_the_true_leader_says_that_a_batch_is_missing),
        ON_DISK(a_new_leader_asks_for_one_retry_before_it_reports_a_gap),
        ON_DISK(a_refused_first_batch_holds_back_only_its_own_producer),
        ON_DISK(a_leader_that_hears_nobody_sends_producers_away),
        ON_DISK(a_leader_that_may_be_fenced_acknowledges_only_what_every_successor_has),
        ON_DISK(held_acks_need_no_minimum_isr_and_do_not_delay_a_shutdown),
        ON_DISK(a_new_epoch_begins_after_the_batches_that_are_being_written),
        ON_DISK(a_former_leader_fetches_after_the_batches_that_it_was_writing),
        ON_DISK(a_leader_without_memory_for_its_replicas_acknowledges_nothing_alone),
        ON_DISK(a_pause_of_the_process_does_not_make_its_disk_stalled),
        ON_DISK(a_disk_is_stalled_only_when_enough_followers_are_much_faster),
        ON_DISK(a_leader_that_has_stepped_down_stays_down_until_the_next_leader_epoch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
