/* Elections by log comparison: which reports are enough, and that brokers which fail together are fenced together. */
#include "tests/support/marks.h"
#include "tests/unit/core/controller/recovery_fixture.h"

static void two_of_three_lead_after_a_power_failure(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    assert_string_equal(partition_text(cluster), "-1 - 123 1");
    restart(cluster, 3, NO_MARKER, LOG(1000, 200));
    assert_string_equal(recover(cluster, 0), "-1 - 12 13");
    restart(cluster, 2, NO_MARKER, LOG(1000, 200));
    assert_string_equal(recover(cluster, 0), "2 23 - -");
    assert_int_equal(request_count, 4);
}

static void a_leader_that_acknowledges_alone_leaves_no_eligible_replicas(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    cluster_heartbeat(cluster, 3, false, false);
    assert_string_equal(partition_text(cluster), "3 3 - -");
}

static void a_restored_last_leader_loses_to_a_longer_log(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 100));
    assert_string_equal(recover(cluster, 0), "-1 - 23 1");
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - 23 1");
    restart(cluster, 3, NO_MARKER, LOG(1000, 200));
    assert_string_equal(recover(cluster, 0), "3 3 - -");
}

/* Broker 3 leads after the first power failure, and deletes records while broker 1 is down. */
static void a_replica_that_has_missed_a_deletion_is_neither_preferred_nor_in_sync(void **state)
{
    struct cluster *cluster = *state;
    const struct paper_log deleted = {.last_epoch = 1000, .end_offset = 200, .start_offset = 50};
    set_config(cluster, "min.insync.replicas", "2");
    cut_power(cluster);
    cluster_heartbeat(cluster, 3, false, false);
    assert_string_equal(partition_text(cluster), "3 3 12 -");
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 200));
    restart(cluster, 2, NO_MARKER, deleted);
    restart(cluster, 3, NO_MARKER, deleted);
    marks_reset();
    assert_string_equal(recover(cluster, 0), "3 23 - -");
    assert_mark_reached(last_leader_has_deleted_more);
}

/* It may have lost its oldest segments, and the others would then delete theirs. */
static void a_follower_is_not_preferred_for_its_later_log_start(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 200));
    restart(cluster, 2, NO_MARKER, (struct paper_log){.last_epoch = 1000, .end_offset = 200, .start_offset = 50});
    assert_string_equal(recover(cluster, 0), "1 12 - -");
}

static void a_newer_epoch_beats_a_longer_log(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(17, 900));
    restart(cluster, 2, NO_MARKER, (struct paper_log){18, 200, .previous = {17, 150}, .high_watermark = 151});
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 0), "2 2 - -");
    assert_true(request_count <= 2 * 12 + 1); /* two binary searches, and where the logs diverge */
}

/* Broker 2 is restored from its time as the leader of epoch 999, in which it had one record after offset 1. */
static void restart_a_restored_member(struct cluster *cluster, int64_t others_watermark)
{
    cut_power(cluster);
    restart(cluster, 2, NO_MARKER, (struct paper_log){999, 2, .previous = {998, 1}, .high_watermark = 1});
    restart(cluster, 3, NO_MARKER, (struct paper_log){998, 11, .high_watermark = others_watermark});
    recover(cluster, 0);
}

static void committed_records_beat_the_newer_epoch_of_a_restored_member(void **state)
{
    restart_a_restored_member(*state, 11);
    assert_string_equal(recover(*state, 0), "3 3 - -");
}

static void a_third_member_decides_between_two_that_diverge(void **state)
{
    restart_a_restored_member(*state, 1);
    assert_string_equal(recover(*state, 0), "-1 - 1 123");
    restart(*state, 1, NO_MARKER, LOG(998, 11));
    recover(*state, 0);
    assert_string_equal(recover(*state, 0), "1 13 - -");
}

static void two_members_that_diverge_without_proof_wait_and_then_the_last_leader_wins(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 2, NO_MARKER, (struct paper_log){999, 2, .previous = {998, 1}});
    restart(cluster, 1, NO_MARKER, LOG(998, 11));
    recover(cluster, 0);
    recover(cluster, 0);
    assert_string_equal(recover(cluster, WAIT_MS - 1), "-1 - 3 12");
    assert_string_equal(recover(cluster, 1), "1 1 - -");
}

static void a_record_of_the_last_leader_epoch_proves_that_a_member_is_complete(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 2, NO_MARKER, (struct paper_log){1000, 2, .previous = {998, 1}});
    restart(cluster, 1, NO_MARKER, LOG(998, 11));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 0), "2 2 - -");
}

/* Broker 2 has epoch 997 up to offset 100, which broker 3 replaces from offset 90 on with epochs 996 and 999. */
static void logs_are_compared_in_the_last_epoch_that_both_have(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 2, NO_MARKER, (struct paper_log){997, 100, .previous = {996, 90}, .high_watermark = 95});
    restart(cluster, 3, NO_MARKER, (struct paper_log){999, 150, .previous = {996, 120}, .high_watermark = 80});
    recover(cluster, 0);
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 0), "2 2 - -");
}

static void replicas_outside_the_last_known_isr_are_compared_with_each_other(void **state)
{
    struct cluster *cluster = *state;
    cluster_heartbeat(cluster, 2, true, false);
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(998, 10));
    restart(cluster, 2, NO_MARKER, (struct paper_log){998, 100, .high_watermark = 100});
    restart(cluster, 3, NO_MARKER, (struct paper_log){999, 60, .previous = {998, 50}, .high_watermark = 50});
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 0), "2 2 - -");
}

static void a_member_that_has_lost_its_end_does_not_vouch_for_a_shorter_log(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, (struct paper_log){1000, 50, .lost_count = 150});
    restart(cluster, 2, NO_MARKER, LOG(1000, 100));
    assert_string_equal(recover(cluster, 0), "-1 - 3 12");
    restart(cluster, 3, NO_MARKER, LOG(1000, 200));
    assert_string_equal(recover(cluster, 0), "3 3 - -");
}

static void an_intact_member_leads_at_once_beside_one_that_has_lost_its_end(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, (struct paper_log){1000, 50, .lost_count = 150});
    restart(cluster, 2, NO_MARKER, LOG(1000, 200));
    assert_string_equal(recover(cluster, 0), "2 2 - -");
}

static void electing_a_log_that_ends_before_the_lost_end_of_the_only_member_is_unclean(void **state)
{
    struct cluster *cluster = *state;
    cluster_heartbeat(cluster, 2, true, false);
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, (struct paper_log){1000, 50, .lost_count = 150});
    restart(cluster, 2, NO_MARKER, LOG(1000, 100));
    restart(cluster, 3, NO_MARKER, LOG(1000, 90));
    assert_string_equal(recover(cluster, 0), "2 2 - - unclean");
}

static void reassign(struct cluster *cluster, int32_t id)
{
    struct controller controller = cluster_controller(cluster);
    assert_false(is_bad(controller_begin_reassignment(&controller, topic_of(cluster), 0, &id, 1)));
    cluster_commit(cluster, &controller.records);
}

/* The only replica is being moved from broker 1 to broker 4 when broker 1 shuts down. */
static void stop_the_source_of_a_move(struct cluster *cluster)
{
    set_config(cluster, "unclean.leader.election.enable", "true");
    reassign(cluster, 1);
    reassign(cluster, 4);
    logs[4] = LOG(1000, 30);
    cluster_heartbeat(cluster, 1, false, true);
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - 1 1");
}

static void a_replica_that_is_being_added_is_not_elected_automatically(void **state)
{
    struct cluster *cluster = *state;
    stop_the_source_of_a_move(cluster);
    restart(cluster, 1, image_broker_by_id(cluster->image, 1)->epoch, LOG(1000, 100));
    assert_string_equal(partition_text(cluster), "1 1 - -");
}

static void the_source_of_a_move_waits_for_a_live_receiver(void **state)
{
    struct cluster *cluster = *state;
    reassign(cluster, 1);
    reassign(cluster, 4);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 100));
    restart(cluster, 4, NO_MARKER, (struct paper_log){.is_silent = true});
    assert_string_equal(recover(cluster, 0), "-1 - - 1");
}

static void a_partial_copy_is_not_elected_when_its_only_source_starts_without_the_log(void **state)
{
    struct cluster *cluster = *state;
    stop_the_source_of_a_move(cluster);
    set_config(cluster, "unclean.leader.election.enable", "false");
    restart(cluster, 1, 0, LOG(-1, 0));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - - -");
    cut_power(cluster);
    restart(cluster, 4, NO_MARKER, LOG(1000, 30));
    restart(cluster, 1, 0, LOG(1000, 100));
    assert_string_equal(recover(cluster, 0), "1 1 - - unclean");
}

static void an_unclean_election_on_request_keeps_the_replica_that_was_to_be_removed(void **state)
{
    struct cluster *cluster = *state;
    stop_the_source_of_a_move(cluster);
    struct controller controller = cluster_controller(cluster);
    struct elect_leaders_request request = {.election_type = 1, .topic_partitions.count = -1, .timeout_ms = 1000};
    struct elect_leaders_response response;
    assert_int_equal(controller_elect_leaders(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    const struct image_partition *partition = &topic_of(cluster)->partitions[0];
    assert_string_equal(partition_text(cluster), "4 4 - - unclean");
    assert_true(image_partition_has_replica(partition, 1) && partition->removing_count == 0);
}

/* A count of -1 cancels. */
static int16_t alter_reassignment(struct cluster *cluster, int32_t *ids, int32_t count)
{
    struct controller controller = cluster_controller(cluster);
    struct alter_partition_reassignments_request_reassignable_partition partition = {.replicas = {ids, count}};
    struct alter_partition_reassignments_request_reassignable_topic topic = {.name = SLICE_LITERAL("t"),
                                                                             .partitions = {&partition, 1}};
    struct alter_partition_reassignments_request request = {
        .timeout_ms = 1000, .allow_replication_factor_change = true, .topics = {&topic, 1}};
    struct alter_partition_reassignments_response response;
    assert_int_equal(controller_alter_reassignments(&controller, &request, &response), ERR_OK);
    if (controller.records.count > 0)
        cluster_commit(cluster, &controller.records);
    return response.responses.items[0].partitions.items[0].error_code;
}

static void a_new_target_does_not_get_a_partial_copy_elected(void **state)
{
    struct cluster *cluster = *state;
    stop_the_source_of_a_move(cluster);
    assert_int_equal(alter_reassignment(cluster, (int32_t[]){2}, 1), KAFKA_ERROR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(alter_reassignment(cluster, (int32_t[]){4, 2}, 2), KAFKA_ERROR_NONE);
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - 1 1");
}

static void canceling_the_move_of_an_offline_partition_puts_no_replica_into_the_isr(void **state)
{
    struct cluster *cluster = *state;
    set_config(cluster, "unclean.leader.election.enable", "true");
    assert_int_equal(alter_reassignment(cluster, (int32_t[]){1, 2}, 2), KAFKA_ERROR_NONE);
    assert_int_equal(alter_reassignment(cluster, (int32_t[]){1, 4}, 2), KAFKA_ERROR_NONE);
    cluster_heartbeat(cluster, 1, false, true);
    cluster_heartbeat(cluster, 2, false, true);
    assert_string_equal(partition_text(cluster), "-1 - 2 2");
    assert_int_equal(alter_reassignment(cluster, NULL, -1), KAFKA_ERROR_NONE);
    assert_int_equal(topic_of(cluster)->partitions[0].replica_count, 2);
    assert_string_equal(partition_text(cluster), "-1 - 2 2");
}

static void canceling_does_not_remove_the_last_replica_that_was_in_sync(void **state)
{
    struct cluster *cluster = *state;
    struct meta_record record;
    set_config(cluster, "unclean.leader.election.enable", "true");
    reassign(cluster, 1);
    assert_int_equal(alter_reassignment(cluster, (int32_t[]){1, 2, 4}, 3), KAFKA_ERROR_NONE);
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic_of(cluster)->id;
    record.partition_change.partition_id = 0;
    record.partition_change.isr.items = (int32_t[]){1, 2};
    record.partition_change.isr.count = 2;
    cluster_commit(cluster, &(struct meta_records){&record, 1, 1});
    cluster_heartbeat(cluster, 1, true, false);
    assert_int_equal(alter_reassignment(cluster, NULL, -1), KAFKA_ERROR_INVALID_REPLICA_ASSIGNMENT);
    assert_string_equal(partition_text(cluster), "2 2 - -");
    cluster_heartbeat(cluster, 2, true, false);
    assert_int_equal(alter_reassignment(cluster, NULL, -1), KAFKA_ERROR_INVALID_REPLICA_ASSIGNMENT);
    assert_string_equal(partition_text(cluster), "-1 - 2 2");
}

static void report_lost(struct cluster *cluster, int32_t id)
{
    struct controller controller = cluster_controller(cluster);
    struct assign_replicas_to_dirs_request_partition_data partition = {0};
    struct assign_replicas_to_dirs_request_topic_data topic = {.topic_id = topic_of(cluster)->id,
                                                               .partitions = {&partition, 1}};
    struct assign_replicas_to_dirs_request_directory_data directory = {.id = CONTROLLER_DIRECTORY_LOST,
                                                                       .topics = {&topic, 1}};
    struct assign_replicas_to_dirs_request request = {
        .broker_id = id, .broker_epoch = image_broker_by_id(cluster->image, id)->epoch, .directories = {&directory, 1}};
    struct assign_replicas_to_dirs_response response;
    assert_int_equal(controller_assign_directories(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
}

static void a_lost_replica_stays_eligible_only_if_no_other_one_leads(void **state)
{
    struct cluster *cluster = *state;
    set_config(cluster, "min.insync.replicas", "3");
    report_lost(cluster, 1);
    assert_string_equal(partition_text(cluster), "2 23 - -");
    report_lost(cluster, 3);
    report_lost(cluster, 2);
    assert_string_equal(partition_text(cluster), "-1 - 2 2");
}

/* Apache Kafka's leaders do not look at a follower's directory. */
static void a_replica_in_a_failed_directory_cannot_join_the_isr(void **state)
{
    struct cluster *cluster = *state;
    report_lost(cluster, 3);
    const struct image_partition *now = &topic_of(cluster)->partitions[0];
    struct controller controller = cluster_controller(cluster);
    struct alter_partition_request_partition_data partition = {.leader_epoch = now->leader_epoch,
                                                               .partition_epoch = now->partition_epoch,
                                                               .new_isr = {(int32_t[]){1, 2, 3}, 3}};
    struct alter_partition_request_topic_data topic = {.topic_id = topic_of(cluster)->id,
                                                       .partitions = {&partition, 1}};
    struct alter_partition_request request = {
        .broker_id = 1, .broker_epoch = image_broker_by_id(cluster->image, 1)->epoch, .topics = {&topic, 1}};
    struct alter_partition_response response;
    assert_int_equal(controller_alter_partition(&controller, &request, &response), ERR_OK);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, KAFKA_ERROR_INELIGIBLE_REPLICA);
}

/* Broker 3 led in epoch 999 and committed nothing. Its successor then committed older records, and wrote no new one. */
static void two_members_beat_a_newer_epoch_outside_the_last_known_isr(void **state)
{
    struct cluster *cluster = *state;
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 3, NO_MARKER, LOG(999, 55));
    restart(cluster, 1, NO_MARKER, LOG(998, 59));
    restart(cluster, 2, NO_MARKER, LOG(998, 59));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 0), "1 12 - -");
}

/* Both members have lost the newest epoch, for example because their own files turn fsync off. */
static void restart_two_members_behind_a_third_replica(struct cluster *cluster)
{
    struct paper_log newer = LOG(999, 150);
    newer.previous = (struct fetch_response_epoch_end_offset){.epoch = 998, .end_offset = 100};
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(998, 100));
    restart(cluster, 2, NO_MARKER, LOG(998, 100));
    restart(cluster, 3, NO_MARKER, newer);
    recover(cluster, 0);
}

static void two_members_wait_for_the_check_of_a_newer_epoch(void **state)
{
    restart_two_members_behind_a_third_replica(*state);
    assert_string_equal(recover(*state, 0), "3 3 - -");
}

static void two_members_lead_if_the_check_of_a_newer_epoch_gets_no_response(void **state)
{
    restart_two_members_behind_a_third_replica(*state);
    logs[3].is_silent = true;
    assert_string_equal(recover(*state, 1999), "-1 - - 12");
    assert_string_equal(recover(*state, 1), "1 12 - -");
}

/* Broker 1 is the only member, and has epoch 997 up to offset 100. Broker 3 has a newer epoch. */
static const char *recover_beside(struct cluster *cluster, int32_t previous_epoch, int64_t previous_end,
                                  int64_t high_watermark)
{
    struct paper_log newer = LOG(999, 150);
    newer.previous = (struct fetch_response_epoch_end_offset){.epoch = previous_epoch, .end_offset = previous_end};
    newer.high_watermark = high_watermark;
    cluster_heartbeat(cluster, 2, true, false);
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, (struct paper_log){997, 100, .previous = {996, 70}});
    restart(cluster, 2, NO_MARKER, (struct paper_log){997, 80, .previous = {996, 70}});
    restart(cluster, 3, NO_MARKER, newer);
    assert_string_equal(recover(cluster, 0), "-1 - - 1");
    return recover(cluster, 0);
}

static void the_only_member_beats_an_uncommitted_tail(void **state)
{
    assert_string_equal(recover_beside(*state, 997, 90, 90), "1 1 - -");
}

static void the_only_member_beats_a_longer_log_without_its_last_epoch(void **state)
{
    assert_string_equal(recover_beside(*state, 996, 120, 70), "1 1 - -");
}

static void the_only_member_loses_to_a_log_that_contains_its_own(void **state)
{
    assert_string_equal(recover_beside(*state, 997, 100, 0), "3 3 - -");
}

/* The member was restored from a snapshot that has an uncommitted tail. */
static void the_only_member_loses_to_committed_records_of_a_newer_epoch(void **state)
{
    assert_string_equal(recover_beside(*state, 997, 90, 91), "3 3 - -");
}

static void without_fsync_the_members_beat_an_uncommitted_tail_too(void **state)
{
    set_config(*state, "ringmain.durability", "os");
    assert_string_equal(recover_beside(*state, 997, 90, 90), "1 1 - -");
}

static void the_only_member_leads_after_the_wait(void **state)
{
    struct cluster *cluster = *state;
    cluster_heartbeat(cluster, 2, true, false);
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 200));
    assert_string_equal(recover(cluster, 0), "-1 - - 1");
    assert_string_equal(recover(cluster, WAIT_MS), "1 1 - -");
}

static void one_of_two_members_leads_only_with_a_second_log_to_compare(void **state)
{
    struct cluster *cluster = *state;
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 200));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - 2 1");
    restart(cluster, 3, NO_MARKER, LOG(1000, 150));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, WAIT_MS - 1), "-1 - 2 1");
    assert_string_equal(recover(cluster, 1), "1 1 - -");
}

static void a_member_that_is_behind_another_replica_waits_for_all(void **state)
{
    struct cluster *cluster = *state;
    cluster_heartbeat(cluster, 2, true, false);
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 100));
    restart(cluster, 2, NO_MARKER, LOG(1000, 150));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - - 1");
    restart(cluster, 3, NO_MARKER, LOG(1000, 200));
    assert_string_equal(recover(cluster, 0), "3 3 - -");
}

static void replicas_outside_the_last_known_isr_never_lead_without_it(void **state)
{
    struct cluster *cluster = *state;
    cluster_heartbeat(cluster, 2, true, false);
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 2, NO_MARKER, LOG(1000, 100));
    restart(cluster, 3, NO_MARKER, LOG(1000, 150));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - 1 1");
    set_config(cluster, "unclean.leader.election.enable", "true");
    assert_string_equal(recover(cluster, 0), "3 3 - - unclean");
}

static void an_unclean_election_on_request_takes_the_most_complete_log(void **state)
{
    struct cluster *cluster = *state;
    cluster_heartbeat(cluster, 2, true, false);
    cluster_heartbeat(cluster, 3, true, false);
    cut_power(cluster);
    restart(cluster, 2, NO_MARKER, LOG(1000, 100));
    restart(cluster, 3, NO_MARKER, LOG(1000, 150));
    recover(cluster, 0);
    struct controller controller = cluster_controller(cluster);
    struct elect_leaders_request request = {.election_type = 1, .topic_partitions.count = -1, .timeout_ms = 1000};
    struct elect_leaders_response response;
    controller.recovery = &recovery;
    assert_int_equal(controller_elect_leaders(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    assert_string_equal(partition_text(cluster), "3 3 - - unclean");
}

static void a_marker_of_an_earlier_shutdown_removes_a_member(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 1, image_broker_by_id(cluster->image, 1)->epoch - 1, LOG(1000, 100));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - 23 -");
    restart(cluster, 2, NO_MARKER, LOG(1000, 200));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, WAIT_MS), "2 2 - -");
}

/* Broker 4 has the only replica of t, and returns without a clean shutdown of its last process. */
static bool only_replica_may_lose_records(struct cluster *cluster, int64_t marker)
{
    assert_int_equal(cluster_register(cluster, 4, ++lives, marker), 0);
    struct controller controller = cluster_controller(cluster);
    assert_int_equal(controller_unfence(&controller, image_broker_by_id(cluster->image, 4)), ERR_OK);
    bool may_lose = false;
    for (int i = 0; i < controller.records.count; i++)
        if (controller.records.items[i].type == META_PARTITION_CHANGE)
            may_lose |=
                partition_change_may_lose_records(cluster->image, &controller.records.items[i].partition_change);
    cluster_commit(cluster, &controller.records);
    assert_int_equal(topic_of(cluster)->partitions[0].leader, 4);
    struct meta_record recovered;
    meta_record_init(&recovered, META_PARTITION_CHANGE);
    recovered.partition_change.topic_id = topic_of(cluster)->id;
    recovered.partition_change.partition_id = 0;
    recovered.partition_change.leader_recovery_state = 0;
    cluster_commit(cluster, &(struct meta_records){&recovered, 1, 1});
    cluster_heartbeat(cluster, 4, false, false);
    cut_power(cluster);
    return may_lose;
}

static void the_only_replica_is_elected_uncleanly_only_if_it_may_have_lost_records(void **state)
{
    struct cluster *cluster = *state;
    struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic_of(cluster)->id;
    record.partition_change.partition_id = 0;
    record.partition_change.leader = 4;
    record.partition_change.replicas.items = record.partition_change.isr.items = (int32_t[]){4};
    record.partition_change.directories.items = (struct uuid[]){controller_new_directory(cluster->image, 4)};
    record.partition_change.replicas.count = record.partition_change.isr.count =
        record.partition_change.directories.count = 1;
    cluster_commit(cluster, &(struct meta_records){&record, 1, 1});
    cut_power(cluster);
    assert_false(only_replica_may_lose_records(cluster, NO_MARKER));
    assert_true(only_replica_may_lose_records(cluster, image_broker_by_id(cluster->image, 4)->epoch - 1));
    set_config(cluster, "ringmain.durability", "os");
    assert_true(only_replica_may_lose_records(cluster, NO_MARKER));
}

static void without_fsync_two_of_three_are_not_enough(void **state)
{
    struct cluster *cluster = *state;
    set_config(cluster, "ringmain.durability", "os");
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 100));
    restart(cluster, 2, NO_MARKER, LOG(1000, 150));
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - 3 12");
    restart(cluster, 3, NO_MARKER, LOG(1000, 120));
    assert_string_equal(recover(cluster, 0), "2 2 - -");
}

static void two_apache_brokers_are_not_enough(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, (struct paper_log){1000, 100, .is_apache = true});
    restart(cluster, 2, NO_MARKER, (struct paper_log){-1, 0, .is_apache = true});
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 100 * WAIT_MS), "-1 - 3 12");
    restart(cluster, 3, NO_MARKER, (struct paper_log){1000, 120, .is_apache = true});
    assert_string_equal(recover(cluster, 0), "3 3 - -");
}

static void a_report_ends_with_its_process(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 300));
    recover(cluster, 0);
    cut_power(cluster);
    restart(cluster, 1, NO_MARKER, LOG(1000, 100));
    restart(cluster, 2, NO_MARKER, LOG(1000, 200));
    assert_string_equal(recover(cluster, 0), "2 2 - -");
}

static void behind_a_firewall_the_last_known_leader_is_elected(void **state)
{
    struct cluster *cluster = *state;
    cut_power(cluster);
    for (int32_t id = 3; id >= 1; id--)
        restart(cluster, id, NO_MARKER, (struct paper_log){.is_silent = true});
    recover(cluster, 0);
    assert_string_equal(recover(cluster, 29000), "-1 - - 132");
    assert_string_equal(recover(cluster, 1000), "1 1 - - unclean");
}

static void a_failed_broker_is_fenced_when_another_member_is_known_to_live(void **state)
{
    struct cluster *cluster = *state;
    cluster->now_ms += 100;
    sessions_expire(&cluster->sessions, 1);
    assert_false(fence_expired(cluster));
    assert_int_equal(cluster_register(cluster, 1, 2, NO_MARKER), KAFKA_ERROR_NOT_CONTROLLER);
    for (int32_t id = 2; id <= 4; id++)
        assert_int_equal(sessions_next_suspect(&cluster->sessions, cluster->image, cluster->now_ms)->id, id);
    assert_null(sessions_next_suspect(&cluster->sessions, cluster->image, cluster->now_ms));
    assert_true(sessions_next_deadline(&cluster->sessions, cluster->image) > cluster->now_ms);
    sessions_expire(&cluster->sessions, 2);
    sessions_confirm(&cluster->sessions, 4, cluster->now_ms);
    assert_false(fence_expired(cluster));
    sessions_confirm(&cluster->sessions, 3, cluster->now_ms);
    assert_true(fence_expired(cluster));
    assert_string_equal(partition_text(cluster), "3 3 - -");
}

int main(void)
{
#define RECOVERY_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        RECOVERY_TEST(two_of_three_lead_after_a_power_failure),
        RECOVERY_TEST(a_leader_that_acknowledges_alone_leaves_no_eligible_replicas),
        RECOVERY_TEST(a_restored_last_leader_loses_to_a_longer_log),
        RECOVERY_TEST(a_replica_that_has_missed_a_deletion_is_neither_preferred_nor_in_sync),
        RECOVERY_TEST(a_follower_is_not_preferred_for_its_later_log_start),
        RECOVERY_TEST(a_newer_epoch_beats_a_longer_log),
        RECOVERY_TEST(committed_records_beat_the_newer_epoch_of_a_restored_member),
        RECOVERY_TEST(a_third_member_decides_between_two_that_diverge),
        RECOVERY_TEST(two_members_that_diverge_without_proof_wait_and_then_the_last_leader_wins),
        RECOVERY_TEST(a_record_of_the_last_leader_epoch_proves_that_a_member_is_complete),
        RECOVERY_TEST(logs_are_compared_in_the_last_epoch_that_both_have),
        RECOVERY_TEST(replicas_outside_the_last_known_isr_are_compared_with_each_other),
        RECOVERY_TEST(a_member_that_has_lost_its_end_does_not_vouch_for_a_shorter_log),
        RECOVERY_TEST(an_intact_member_leads_at_once_beside_one_that_has_lost_its_end),
        RECOVERY_TEST(electing_a_log_that_ends_before_the_lost_end_of_the_only_member_is_unclean),
        RECOVERY_TEST(a_replica_that_is_being_added_is_not_elected_automatically),
        RECOVERY_TEST(the_source_of_a_move_waits_for_a_live_receiver),
        RECOVERY_TEST(an_unclean_election_on_request_keeps_the_replica_that_was_to_be_removed),
        RECOVERY_TEST(a_partial_copy_is_not_elected_when_its_only_source_starts_without_the_log),
        RECOVERY_TEST(a_new_target_does_not_get_a_partial_copy_elected),
        RECOVERY_TEST(canceling_the_move_of_an_offline_partition_puts_no_replica_into_the_isr),
        RECOVERY_TEST(canceling_does_not_remove_the_last_replica_that_was_in_sync),
        RECOVERY_TEST(a_lost_replica_stays_eligible_only_if_no_other_one_leads),
        RECOVERY_TEST(a_replica_in_a_failed_directory_cannot_join_the_isr),
        RECOVERY_TEST(two_members_beat_a_newer_epoch_outside_the_last_known_isr),
        RECOVERY_TEST(two_members_wait_for_the_check_of_a_newer_epoch),
        RECOVERY_TEST(two_members_lead_if_the_check_of_a_newer_epoch_gets_no_response),
        RECOVERY_TEST(the_only_member_beats_an_uncommitted_tail),
        RECOVERY_TEST(the_only_member_beats_a_longer_log_without_its_last_epoch),
        RECOVERY_TEST(the_only_member_loses_to_a_log_that_contains_its_own),
        RECOVERY_TEST(the_only_member_loses_to_committed_records_of_a_newer_epoch),
        RECOVERY_TEST(without_fsync_the_members_beat_an_uncommitted_tail_too),
        RECOVERY_TEST(the_only_member_leads_after_the_wait),
        RECOVERY_TEST(one_of_two_members_leads_only_with_a_second_log_to_compare),
        RECOVERY_TEST(a_member_that_is_behind_another_replica_waits_for_all),
        RECOVERY_TEST(replicas_outside_the_last_known_isr_never_lead_without_it),
        RECOVERY_TEST(an_unclean_election_on_request_takes_the_most_complete_log),
        RECOVERY_TEST(a_marker_of_an_earlier_shutdown_removes_a_member),
        RECOVERY_TEST(the_only_replica_is_elected_uncleanly_only_if_it_may_have_lost_records),
        RECOVERY_TEST(without_fsync_two_of_three_are_not_enough),
        RECOVERY_TEST(two_apache_brokers_are_not_enough),
        RECOVERY_TEST(a_report_ends_with_its_process),
        RECOVERY_TEST(behind_a_firewall_the_last_known_leader_is_elected),
        RECOVERY_TEST(a_failed_broker_is_fenced_when_another_member_is_known_to_live),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
