/* What the controller decides for many brokers: who leads, who is in sync, who may stop. What is expected is what a
 * running Apache Kafka 4.3.1 decides in the same steps. */
#include "core/controller/resignation.h"
#include "core/controller/partition_change.h"
#include "core/wire/error.h"
#include "tests/unit/core/controller/cluster_topics.h"

#include <stdio.h>

static void fence(struct cluster *cluster, int32_t id)
{
    cluster_heartbeat(cluster, id, true, false);
}
static void unfence(struct cluster *cluster, int32_t id)
{
    cluster_heartbeat(cluster, id, false, false);
}
/* Killed and started anew: what it had acknowledged may be lost. */
static void restart_uncleanly(struct cluster *cluster, int32_t id, uint8_t life)
{
    cluster->now_ms += 10000;
    assert_int_equal(cluster_register(cluster, id, life, -1), 0);
}

static void who_left_last_may_lead_again(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    assert_string_equal(told(cluster, "t"), "1 123 - -");
    fence(cluster, 3);
    assert_string_equal(told(cluster, "t"), "1 12 - -");
    fence(cluster, 2);
    assert_string_equal(told(cluster, "t"), "1 1 2 -");
    fence(cluster, 1);
    assert_string_equal(told(cluster, "t"), "-1 - 12 1");
    unfence(cluster, 3);
    assert_string_equal(told(cluster, "t"), "-1 - 12 1"); /* it lacks records */
    unfence(cluster, 2);
    assert_string_equal(told(cluster, "t"), "2 2 1 -");
    assert_int_equal(first_partition(cluster, "t")->leader_recovery_state, 0);
}

static void set_for_all(struct cluster *cluster, const char *key, const char *value)
{
    struct meta_record record;
    struct meta_records records = {&record, 1, 1};
    meta_record_init(&record, META_CONFIG);
    record.config.resource_type = 4; /* all brokers */
    record.config.resource_name = SLICE_LITERAL("");
    record.config.name = slice_from_string(key);
    record.config.value = slice_from_string(value);
    cluster_commit(cluster, &records);
}

/* Kafka takes the setting of the cluster, or of the controller, where a topic has none. */
static void whoever_comes_back_leads_where_the_cluster_allows_it(void **state)
{
    struct cluster *cluster = *state;
    for (int is_allowed = 0; is_allowed < 2; is_allowed++) {
        const char *name = is_allowed ? "allowed" : "not";
        create(cluster, name, (int32_t[]){1, 2}, 2);
        fence(cluster, 2);
        restart_uncleanly(cluster, 2, (uint8_t)(2 + is_allowed));
        fence(cluster, 1);
        if (is_allowed)
            set_for_all(cluster, "unclean.leader.election.enable", "true");
        unfence(cluster, 2);
        assert_int_equal(first_partition(cluster, name)->leader, is_allowed ? 2 : -1);
        unfence(cluster, 1);
    }
}

/* Python's clients send str(True), and Kafka's ConfigDef ignores the case and surrounding blanks. */
static void a_topic_allows_unclean_elections_in_any_spelling_of_true(void **state)
{
    struct config_setting setting = {.name = "unclean.leader.election.enable", .value = " True"};
    struct image_topic topic = {.name = "t", .name_length = 1, .overrides = &setting, .override_count = 1};
    struct controller controller = cluster_controller(*state);
    assert_true(controller_allows_unclean(&controller, &topic));
    setting.value = "False";
    assert_false(controller_allows_unclean(&controller, &topic));
}

static void the_list_of_remote_segments_gets_no_unclean_leader(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "__remote_log_metadata", (int32_t[]){1, 2}, 2);
    fence(cluster, 2);
    restart_uncleanly(cluster, 2, 2);
    fence(cluster, 1);
    set_for_all(cluster, "unclean.leader.election.enable", "true");
    unfence(cluster, 2);
    assert_int_equal(first_partition(cluster, "__remote_log_metadata")->leader, -1);
}

/* Kafka elects the last leader here. Ringmain compares the logs first (recovery_test.c). */
static void after_unclean_restarts_nobody_leads_before_the_logs_are_compared(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    create(cluster, "single", (int32_t[]){1}, 1);
    for (int32_t id = 3; id >= 1; id--)
        fence(cluster, id);
    restart_uncleanly(cluster, 1, 2);
    restart_uncleanly(cluster, 2, 2);
    assert_string_equal(told(cluster, "t"), "-1 - - 12");
    unfence(cluster, 2);
    unfence(cluster, 1);
    assert_string_equal(told(cluster, "t"), "-1 - - 12");
    assert_string_equal(told(cluster, "single"), "1 1 - -");
    assert_int_equal(first_partition(cluster, "single")->leader_recovery_state, 1);
}

static void a_clean_restart_keeps_a_replica_eligible(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    fence(cluster, 3);
    fence(cluster, 2);
    cluster->now_ms += 10000;
    assert_int_equal(cluster_register(cluster, 2, 2, image_broker_by_id(cluster->image, 2)->epoch), 0);
    assert_string_equal(told(cluster, "t"), "1 1 2 -");
}

static void a_second_process_with_the_same_id_is_refused(void **state)
{
    struct cluster *cluster = *state;
    int64_t epoch = image_broker_by_id(cluster->image, 2)->epoch;
    assert_int_equal(cluster_register(cluster, 2, 2, -1), KAFKA_ERROR_DUPLICATE_BROKER_REGISTRATION);
    assert_int_equal(cluster_register(cluster, 2, 1, -1), 0); /* the same one, whose answer was lost */
    assert_int_equal(image_broker_by_id(cluster->image, 2)->epoch, epoch);
    assert_false(image_broker_by_id(cluster->image, 2)->fenced);
    cluster->now_ms += 9000;
    assert_int_equal(cluster_register(cluster, 2, 2, -1), 0);
    assert_true(image_broker_by_id(cluster->image, 2)->fenced);
}

static void a_broker_that_was_stopped_while_it_started_registers_again_at_once(void **state)
{
    struct cluster *cluster = *state;
    int64_t earlier_epoch = image_broker_by_id(cluster->image, 2)->epoch;
    cluster->now_ms += 9000;
    assert_int_equal(cluster_register(cluster, 2, 2, earlier_epoch), 0);
    assert_true(cluster_heartbeat(cluster, 2, true, false).is_fenced);
    assert_int_equal(cluster_register(cluster, 2, 3, -1), KAFKA_ERROR_DUPLICATE_BROKER_REGISTRATION);
    assert_int_equal(cluster_register(cluster, 2, 3, earlier_epoch), KAFKA_ERROR_DUPLICATE_BROKER_REGISTRATION);
    assert_int_equal(cluster_register(cluster, 2, 3, image_broker_by_id(cluster->image, 2)->epoch), 0);
    for (int32_t id = 1; id <= 4; id++) /* its last heartbeat was still in flight */
        unfence(cluster, id);
    assert_int_equal(cluster_register(cluster, 2, 4, image_broker_by_id(cluster->image, 2)->epoch), 0);
    assert_true(image_broker_by_id(cluster->image, 2)->fenced);
}

static void who_is_silent_is_fenced(void **state)
{
    struct cluster *cluster = *state;
    bool fenced;
    create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    cluster->now_ms += 5000;
    for (int32_t id = 2; id <= 4; id++)
        unfence(cluster, id);
    assert_int_equal(sessions_next_deadline(&cluster->sessions, cluster->image), 10000);
    cluster->now_ms = 10000;
    unfence(cluster, 3); /* a member of the ISR is known to have outlived it */
    struct controller controller = cluster_controller(cluster);
    assert_int_equal(controller_fence_expired(&controller, &cluster->sessions, cluster->now_ms, &fenced), ERR_OK);
    assert_true(fenced);
    cluster_commit(cluster, &controller.records);
    assert_string_equal(told(cluster, "t"), "2 23 - -");
    assert_int_equal(first_partition(cluster, "t")->leader_epoch, 1);
}

static void a_late_heartbeat_starts_one_probe_and_does_not_shorten_the_session(void **state)
{
    struct cluster *cluster = *state;
    cluster->memory_bytes = 1 << 30;
    cluster->sessions.ringmain_timeout_ms = 9000;
    assert_int_equal(cluster_heartbeat(cluster, 2, false, false).ringmain_session_timeout_ms, 9000);
    int64_t late_ms = cluster->now_ms + SESSIONS_LATE_MS;
    assert_int_equal(sessions_next_deadline(&cluster->sessions, cluster->image), late_ms);
    assert_null(sessions_next_suspect(&cluster->sessions, cluster->image, late_ms - 1));
    assert_int_equal(sessions_next_suspect(&cluster->sessions, cluster->image, late_ms)->id, 2);
    assert_null(sessions_next_suspect(&cluster->sessions, cluster->image, late_ms + 1));
    assert_true(sessions_is_alive(&cluster->sessions, 2, cluster->now_ms + 8999));
    assert_false(sessions_is_alive(&cluster->sessions, 2, cluster->now_ms + 9000));
}

static void a_ringmain_broker_gets_the_short_session_and_is_told_so(void **state)
{
    struct cluster *cluster = *state;
    cluster->memory_bytes = 1 << 30;
    assert_int_equal(cluster_heartbeat(cluster, 2, false, false).ringmain_session_timeout_ms, 2000);
    assert_true(sessions_is_alive(&cluster->sessions, 2, cluster->now_ms + 1999));
    assert_false(sessions_is_alive(&cluster->sessions, 2, cluster->now_ms + 2000));
}

static void a_kafka_broker_keeps_its_session_beside_a_short_one(void **state)
{
    struct cluster *cluster = *state;
    assert_int_equal(cluster_heartbeat(cluster, 2, false, false).ringmain_session_timeout_ms, 0);
    assert_null(sessions_next_suspect(&cluster->sessions, cluster->image, cluster->now_ms + 2000));
    assert_true(sessions_is_alive(&cluster->sessions, 2, cluster->now_ms + 8999));
}

static void a_controller_that_has_hung_fences_nobody_for_it(void **state)
{
    struct cluster *cluster = *state;
    bool fenced;
    struct controller controller = cluster_controller(cluster);
    cluster->now_ms += 60000;
    sessions_extend(&cluster->sessions, 55000, cluster->now_ms);
    assert_int_equal(controller_fence_expired(&controller, &cluster->sessions, cluster->now_ms, &fenced), ERR_OK);
    assert_false(fenced);
    assert_int_equal(sessions_next_deadline(&cluster->sessions, cluster->image), cluster->now_ms + 4000);
}

static void a_broker_says_where_its_replicas_lie(void **state)
{
    struct cluster *cluster = *state;
    const struct image_topic *topic = create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    const struct image_broker *broker = image_broker_by_id(cluster->image, 2);
    struct assign_replicas_to_dirs_request_partition_data partitions[] = {{.partition_index = 0},
                                                                          {.partition_index = 7}};
    struct assign_replicas_to_dirs_request_topic_data asked = {.topic_id = topic->id, .partitions = {partitions, 2}};
    struct assign_replicas_to_dirs_request_directory_data directory = {.id = broker->log_dirs[0],
                                                                       .topics = {&asked, 1}};
    struct assign_replicas_to_dirs_request request = {
        .broker_id = 2, .broker_epoch = broker->epoch, .directories = {&directory, 1}};
    struct assign_replicas_to_dirs_response response;
    struct controller controller = cluster_controller(cluster);
    assert_int_equal(controller_assign_directories(&controller, &request, &response), ERR_OK);
    assert_int_equal(controller.records.count, 0); /* as the cluster knows */
    assert_int_equal(response.directories.items[0].topics.items[0].partitions.items[1].error_code,
                     KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    directory.id = (struct uuid){{201, 2}}; /* one that the broker has not registered: it is lost */
    controller = cluster_controller(cluster);
    assert_int_equal(controller_assign_directories(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    assert_string_equal(told(cluster, "t"), "1 13 - -");
    assert_true(uuid_equal(first_partition(cluster, "t")->directories[1], directory.id));
    request.broker_epoch--;
    controller = cluster_controller(cluster);
    assert_int_equal(controller_assign_directories(&controller, &request, &response), ERR_OK);
    assert_int_equal(response.error_code, KAFKA_ERROR_STALE_BROKER_EPOCH);
}

static void a_broker_stops_when_the_others_know_their_leaders(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    struct broker_heartbeat_response answer = cluster_heartbeat(cluster, 1, false, true);
    assert_false(answer.should_shut_down);
    assert_string_equal(told(cluster, "t"), "2 23 - -");
    assert_false(cluster_heartbeat(cluster, 1, false, true).should_shut_down);
    for (int32_t id = 2; id <= 4; id++)
        unfence(cluster, id);
    answer = cluster_heartbeat(cluster, 1, false, true);
    assert_true(answer.should_shut_down && answer.is_fenced);
    assert_true(image_broker_by_id(cluster->image, 1)->fenced);
    assert_int_equal(cluster_register(cluster, 1, 2, image_broker_by_id(cluster->image, 1)->epoch), 0); /* at once */
}

static void who_leaves_or_has_lost_its_copy_may_not_lead(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    assert_true(controller_is_acceptable(cluster->image, first_partition(cluster, "t"), 1));
    assert_false(cluster_heartbeat(cluster, 1, false, true).should_shut_down); /* alive, and on its way out */
    assert_false(controller_is_acceptable(cluster->image, first_partition(cluster, "t"), 1));
    struct uuid directories[] = {{{0}}, {{0}}, {{[15] = 2}}}; /* Kafka's word for a lost one */
    struct image_partition partition = *first_partition(cluster, "t");
    partition.directories = directories;
    assert_true(controller_is_acceptable(cluster->image, &partition, 2));
    assert_false(controller_is_acceptable(cluster->image, &partition, 3));
}

/* ---- AlterPartition --------------------------------------------------------------------------------------------- */

struct ask {
    int32_t sender, index, leader_epoch, partition_epoch;
    int32_t isr[4];
    int64_t epoch_of_last; /* -1: not checked */
};

static int16_t alter(struct cluster *cluster, struct uuid topic, struct ask ask)
{
    struct controller controller = cluster_controller(cluster);
    struct alter_partition_request_broker_state isr[4];
    int32_t count = 0;
    for (; count < 4 && ask.isr[count] != 0; count++)
        isr[count] = (struct alter_partition_request_broker_state){.broker_id = ask.isr[count], .broker_epoch = -1};
    if (count > 0)
        isr[count - 1].broker_epoch = ask.epoch_of_last;
    struct alter_partition_request_partition_data partition = {.partition_index = ask.index,
                                                               .leader_epoch = ask.leader_epoch,
                                                               .partition_epoch = ask.partition_epoch,
                                                               .new_isr_with_epochs = {isr, count}};
    struct alter_partition_request_topic_data of_topic = {.topic_id = topic, .partitions = {&partition, 1}};
    struct alter_partition_request request = {.broker_id = ask.sender,
                                              .broker_epoch = image_broker_by_id(cluster->image, ask.sender)->epoch,
                                              .topics = {&of_topic, 1}};
    struct alter_partition_response response;
    assert_int_equal(controller_alter_partition(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    return response.error_code != 0 ? response.error_code : response.topics.items[0].partitions.items[0].error_code;
}

static void a_leader_may_resign_while_enough_others_are_in_sync(void **state)
{
    struct cluster *cluster = *state;
    struct uuid topic = create(cluster, "t", (int32_t[]){1, 2, 3}, 3)->id;
    const int64_t resigns = CONTROLLER_LEADER_RESIGNS;
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 0, {1, 3, 2}, resigns}),
                     KAFKA_ERROR_INELIGIBLE_REPLICA); /* only for itself */
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 0, {1}, resigns}), KAFKA_ERROR_INELIGIBLE_REPLICA);
    assert_string_equal(told(cluster, "t"), "1 123 - -");
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 0, {2, 3, 1}, resigns}),
                     KAFKA_ERROR_NEW_LEADER_ELECTED);
    assert_string_equal(told(cluster, "t"), "2 23 - -");
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 0, {2, 3, 1}, resigns}),
                     KAFKA_ERROR_FENCED_LEADER_EPOCH);
}

static void a_leader_changes_who_is_in_sync(void **state)
{
    struct cluster *cluster = *state;
    struct uuid topic = create(cluster, "t", (int32_t[]){1, 2, 3}, 3)->id; /* each change makes another image */
    const struct {
        struct ask ask;
        int16_t error;
    } rows[] = {
        {{1, 9, 0, 0, {1, 2}, -1}, KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION},
        {{1, 0, 1, 0, {1, 2}, -1}, KAFKA_ERROR_NOT_CONTROLLER},
        {{1, 0, 0, 1, {1, 2}, -1}, KAFKA_ERROR_NOT_CONTROLLER},
        {{2, 0, 0, 0, {1, 2}, -1}, KAFKA_ERROR_INVALID_REQUEST},       /* it does not lead */
        {{1, 0, 0, 0, {2, 3}, -1}, KAFKA_ERROR_INVALID_REQUEST},       /* without the leader */
        {{1, 0, 0, 0, {1, 2, 2}, -1}, KAFKA_ERROR_INVALID_REQUEST},    /* twice */
        {{1, 0, 0, 0, {1, 4}, -1}, KAFKA_ERROR_INVALID_REQUEST},       /* no replica */
        {{1, 0, 0, 0, {1, 2}, 12345}, KAFKA_ERROR_INELIGIBLE_REPLICA}, /* of another life */
        {{1, 0, 0, 0, {1, 2}, -1}, KAFKA_ERROR_NONE},
        {{1, 0, 0, 0, {1, 2}, -1}, KAFKA_ERROR_INVALID_UPDATE_VERSION},
        {{1, 0, 0, 1, {1, 2}, -1}, KAFKA_ERROR_NONE}, /* the same again: no record */
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        assert_int_equal(alter(cluster, topic, rows[i].ask), rows[i].error);
    assert_string_equal(told(cluster, "t"), "1 12 - -");
    assert_int_equal(first_partition(cluster, "t")->partition_epoch, 1);
    assert_int_equal(first_partition(cluster, "t")->leader_epoch, 0);
    fence(cluster, 3);
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 1, {1, 2, 3}, -1}), KAFKA_ERROR_INELIGIBLE_REPLICA);
}

/* ---- moves ------------------------------------------------------------------------------------------------------ */

static int16_t reassign(struct cluster *cluster, const char *name, const int32_t *replicas, int32_t count)
{
    struct controller controller = cluster_controller(cluster);
    struct alter_partition_reassignments_request_reassignable_partition partition = {
        .replicas = {(int32_t *)(uintptr_t)replicas, count}};
    struct alter_partition_reassignments_request_reassignable_topic topic = {.name = slice_from_string(name),
                                                                             .partitions = {&partition, 1}};
    struct alter_partition_reassignments_request request = {
        .timeout_ms = 1000, .allow_replication_factor_change = true, .topics = {&topic, 1}};
    struct alter_partition_reassignments_response response;
    assert_int_equal(controller_alter_reassignments(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    return response.responses.items[0].partitions.items[0].error_code;
}

static void a_reassignment_ends_when_all_who_come_are_in_sync(void **state)
{
    struct cluster *cluster = *state;
    struct uuid topic = create(cluster, "t", (int32_t[]){1, 2}, 2)->id;
    assert_int_equal(reassign(cluster, "t", (int32_t[]){3, 4}, 2), 0);
    const struct image_partition *now = first_partition(cluster, "t");
    assert_int_equal(now->replica_count, 4);
    assert_true(now->replicas[0] == 3 && now->replicas[1] == 4 && now->replicas[2] == 1 && now->replicas[3] == 2);
    assert_int_equal(now->leader_epoch, 0);
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 1, {1, 2, 3}, -1}), 0);
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 2, {1, 2, 3, 4}, -1}), KAFKA_ERROR_NEW_LEADER_ELECTED);
    now = first_partition(cluster, "t");
    assert_string_equal(told(cluster, "t"), "3 34 - -");
    assert_int_equal(now->replica_count, 2);
    assert_int_equal(now->adding_count + now->removing_count, 0);
    assert_int_equal(now->leader_epoch, 1);
}

static void fewer_replicas_are_enough_when_all_of_them_are_in_sync(void **state)
{
    struct cluster *cluster = *state;
    struct uuid topic = create(cluster, "t", (int32_t[]){1, 2, 3, 4}, 4)->id;
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 0, {1, 3, 4}, -1}), 0); /* 2 is behind */
    assert_int_equal(reassign(cluster, "t", (int32_t[]){1, 2}, 2), 0);
    assert_int_equal(first_partition(cluster, "t")->replica_count, 4);
    int32_t epoch = first_partition(cluster, "t")->partition_epoch;
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, epoch, {1, 3, 4, 2}, -1}), 0);
    assert_string_equal(told(cluster, "t"), "1 12 - -");
    assert_int_equal(first_partition(cluster, "t")->replica_count, 2);
}

/* Kafka's controller waits for such a one when the others are gone, and it never comes. */
static void who_was_moved_away_is_not_eligible(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "t", (int32_t[]){1, 2}, 2);
    fence(cluster, 2);
    assert_string_equal(told(cluster, "t"), "1 1 2 -");
    assert_int_equal(reassign(cluster, "t", (int32_t[]){3, 2}, 2), 0);
    struct uuid topic = image_topic_by_name(cluster->image, SLICE_LITERAL("t"))->id;
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 2, {1, 3}, -1}), KAFKA_ERROR_NEW_LEADER_ELECTED);
    assert_string_equal(told(cluster, "t"), "3 3 2 -");
}

static void a_reassignment_can_be_called_off(void **state)
{
    struct cluster *cluster = *state;
    struct uuid topic = create(cluster, "t", (int32_t[]){1, 2}, 2)->id;
    assert_int_equal(reassign(cluster, "t", NULL, -1), KAFKA_ERROR_NO_REASSIGNMENT_IN_PROGRESS);
    assert_int_equal(reassign(cluster, "t", (int32_t[]){3, 4}, 2), 0);
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 1, {1, 2, 3}, -1}), 0);
    assert_int_equal(reassign(cluster, "t", NULL, -1), 0);
    assert_string_equal(told(cluster, "t"), "1 12 - -");
    assert_int_equal(first_partition(cluster, "t")->replica_count, 2);
    assert_int_equal(first_partition(cluster, "t")->leader_epoch, 1); /* in which 3 is a stranger */
}

/* The leader of a partition with one replica acknowledges records alone, also while replicas are being added. */
static void an_adding_replica_that_leaves_the_isr_of_a_single_replica_is_not_eligible(void **state)
{
    struct cluster *cluster = *state;
    struct uuid topic = create(cluster, "t", (int32_t[]){1}, 1)->id;
    assert_int_equal(reassign(cluster, "t", (int32_t[]){1, 2, 3}, 3), 0);
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 1, {1, 2}, -1}), 0);
    fence(cluster, 2);
    assert_string_equal(told(cluster, "t"), "1 1 - -");
}

static void a_replica_that_is_added_to_two_does_not_keep_a_third_eligible(void **state)
{
    struct cluster *cluster = *state;
    set_for_all(cluster, "min.insync.replicas", "3");
    struct uuid topic = create(cluster, "t", (int32_t[]){1, 2}, 2)->id;
    assert_int_equal(reassign(cluster, "t", (int32_t[]){3, 4}, 2), 0);
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 1, {1, 2, 3}, -1}), 0);
    fence(cluster, 2);
    assert_string_equal(told(cluster, "t"), "1 13 - -");
    fence(cluster, 3);
    assert_string_equal(told(cluster, "t"), "1 1 3 -");
}

static void a_replaced_reassignment_drops_the_replica_that_it_was_adding(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "t", (int32_t[]){1}, 1);
    assert_int_equal(reassign(cluster, "t", (int32_t[]){2}, 1), 0);
    assert_int_equal(reassign(cluster, "t", (int32_t[]){3}, 1), 0);
    assert_false(image_partition_has_replica(first_partition(cluster, "t"), 2));
    assert_int_equal(reassign(cluster, "t", NULL, -1), 0);
    assert_int_equal(first_partition(cluster, "t")->replica_count, 1);

    assert_int_equal(reassign(cluster, "t", (int32_t[]){2}, 1), 0);
    fence(cluster, 1); /* now the partial copy may be all that is left */
    assert_int_equal(reassign(cluster, "t", (int32_t[]){3}, 1), 0);
    assert_true(image_partition_has_replica(first_partition(cluster, "t"), 2));
}

/* Adds one partition and returns its number of replicas. A count of -1 lets the controller place them. */
static int32_t add_partition(struct cluster *cluster, const char *name, int32_t *replicas, int32_t count)
{
    struct controller controller = cluster_controller(cluster);
    int32_t index = image_topic_by_name(cluster->image, slice_from_string(name))->partition_count;
    struct create_partitions_request_create_partitions_assignment assignment = {.broker_ids = {replicas, count}};
    struct create_partitions_request_create_partitions_topic topic = {
        .name = slice_from_string(name), .count = index + 1, .assignments = {&assignment, count < 0 ? -1 : 1}};
    struct create_partitions_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
    struct create_partitions_response response;
    assert_int_equal(controller_create_partitions(&controller, &request, &response), ERR_OK);
    assert_int_equal(response.results.items[0].error_code, 0);
    cluster_commit(cluster, &controller.records);
    return first_partition(cluster, name)[index].replica_count;
}

static void new_partitions_get_the_factor_that_the_first_has_after_its_reassignment(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "moves", (int32_t[]){1, 2, 3}, 3);
    assert_int_equal(reassign(cluster, "moves", (int32_t[]){1, 2, 4}, 3), 0);
    assert_int_equal(add_partition(cluster, "moves", NULL, -1), 3);
    assert_int_equal(add_partition(cluster, "moves", (int32_t[]){2, 3, 4}, 3), 3);
    create(cluster, "grows", (int32_t[]){1}, 1);
    assert_int_equal(reassign(cluster, "grows", (int32_t[]){1, 2}, 2), 0);
    assert_int_equal(add_partition(cluster, "grows", NULL, -1), 2);
}

static void leaders_go_back_where_they_are_preferred(void **state)
{
    struct cluster *cluster = *state;
    bool more;
    create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    fence(cluster, 1);
    unfence(cluster, 1);
    assert_string_equal(told(cluster, "t"), "2 23 - -");
    struct uuid topic = image_topic_by_name(cluster->image, SLICE_LITERAL("t"))->id;
    assert_int_equal(alter(cluster, topic, (struct ask){2, 0, 1, 1, {2, 3, 1}, -1}), 0);
    struct controller controller = cluster_controller(cluster);
    assert_int_equal(controller_balance_leaders(&controller, &more), ERR_OK);
    assert_false(more);
    cluster_commit(cluster, &controller.records);
    assert_string_equal(told(cluster, "t"), "1 231 - -");
}

static void replicas_are_spread_over_racks(void **state)
{
    struct cluster *cluster = *state;
    int leads[5] = {0}, holds[5] = {0};
    for (int32_t n = 0; n < 20; n++) {
        struct controller controller = cluster_controller(cluster);
        char name[16];
        snprintf(name, sizeof name, "spread-%d", n);
        struct create_topics_request_creatable_topic topic = {
            .name = slice_from_string(name), .num_partitions = 6, .replication_factor = 3};
        struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
        struct create_topics_response response;
        assert_int_equal(controller_create_topics(&controller, &request, &response), ERR_OK);
        cluster_commit(cluster, &controller.records);
        const struct image_topic *made = image_topic_by_name(cluster->image, slice_from_string(name));
        for (int32_t p = 0; p < made->partition_count; p++) {
            const int32_t *replicas = made->partitions[p].replicas;
            leads[made->partitions[p].leader]++;
            for (int r = 0; r < 3; r++) {
                holds[replicas[r]]++;
                for (int other = 0; other < r; other++)
                    assert_int_not_equal(replicas[r] % 3, replicas[other] % 3); /* brokers 1 and 4 share a rack */
            }
        }
    }
    for (int id = 1; id <= 4; id++)
        assert_true(leads[id] >= 10 && holds[id] >= 40);
}

/* Six brokers in three racks, whole rounds of partitions: each leads as many as the others, and has as many. */
static void leaders_and_replicas_are_even(void **state)
{
    struct cluster *cluster = *state;
    for (int32_t id = 5; id <= 6; id++) {
        assert_int_equal(cluster_register(cluster, id, 1, -1), 0);
        assert_false(cluster_heartbeat(cluster, id, false, false).is_fenced);
    }
    for (int16_t copies = 1; copies <= 6; copies++) {
        int leads[7] = {0}, holds[7] = {0};
        struct controller controller = cluster_controller(cluster);
        char name[] = {'e', (char)('0' + copies), '\0'};
        struct create_topics_request_creatable_topic topic = {
            .name = slice_from_string(name), .num_partitions = 18, .replication_factor = copies};
        struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
        struct create_topics_response response;
        assert_int_equal(controller_create_topics(&controller, &request, &response), ERR_OK);
        cluster_commit(cluster, &controller.records);
        const struct image_topic *made = image_topic_by_name(cluster->image, slice_from_string(name));
        for (int32_t p = 0; p < made->partition_count; p++) {
            leads[made->partitions[p].leader]++;
            for (int r = 0; r < copies; r++)
                holds[made->partitions[p].replicas[r]]++;
        }
        for (int id = 1; id <= 6; id++)
            if (leads[id] != 3 || holds[id] != 3 * copies)
                fail_msg("%d replicas: broker %d leads %d and has %d", copies, id, leads[id], holds[id]);
    }
}

static int16_t create_with_four_replicas(struct cluster *cluster)
{
    struct controller controller = cluster_controller(cluster);
    struct create_topics_request_creatable_topic topic = {
        .name = SLICE_LITERAL("of-all"), .num_partitions = 1, .replication_factor = 4};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
    struct create_topics_response response;
    assert_int_equal(controller_create_topics(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    return response.topics.items[0].error_code;
}

/* Topics are made as before while a node is away for a while; one on its way out gets nothing new. */
static void who_has_stopped_keeps_its_share_of_new_topics(void **state)
{
    struct cluster *cluster = *state;
    create(cluster, "t", (int32_t[]){1, 2, 3}, 3);
    assert_false(cluster_heartbeat(cluster, 1, false, true).should_shut_down);
    assert_int_equal(create_with_four_replicas(cluster), KAFKA_ERROR_INVALID_REPLICATION_FACTOR);
    for (int32_t id = 2; id <= 4; id++)
        unfence(cluster, id);
    assert_true(cluster_heartbeat(cluster, 1, false, true).should_shut_down);
    assert_int_equal(create_with_four_replicas(cluster), KAFKA_ERROR_NONE);
    assert_int_equal(first_partition(cluster, "of-all")->replica_count, 4);
    assert_int_equal(first_partition(cluster, "of-all")->isr_count, 3);
}

static void a_lost_replica_that_is_found_again_leads(void **state)
{
    struct cluster *cluster = *state;
    const struct image_topic *topic = create(cluster, "t", (int32_t[]){2}, 1);
    const struct image_broker *broker = image_broker_by_id(cluster->image, 2);
    const struct uuid places[] = {CONTROLLER_DIRECTORY_LOST, broker->log_dirs[0]};
    struct assign_replicas_to_dirs_request_partition_data partition = {.partition_index = 0};
    struct assign_replicas_to_dirs_request_topic_data asked = {.topic_id = topic->id, .partitions = {&partition, 1}};
    struct assign_replicas_to_dirs_request_directory_data directory = {.topics = {&asked, 1}};
    struct assign_replicas_to_dirs_request request = {
        .broker_id = 2, .broker_epoch = broker->epoch, .directories = {&directory, 1}};
    for (size_t i = 0; i < COUNT_OF(places); i++) {
        struct assign_replicas_to_dirs_response response;
        struct controller controller = cluster_controller(cluster);
        directory.id = places[i];
        assert_int_equal(controller_assign_directories(&controller, &request, &response), ERR_OK);
        cluster_commit(cluster, &controller.records);
        assert_int_equal(first_partition(cluster, "t")->leader, i == 0 ? -1 : 2);
    }
}

static void who_led_last_and_was_moved_away_does_not_lead(void **state)
{
    struct cluster *cluster = *state;
    struct uuid topic = create(cluster, "t", (int32_t[]){1, 2}, 2)->id;
    set_for_all(cluster, "unclean.leader.election.enable", "true");
    assert_int_equal(reassign(cluster, "t", (int32_t[]){3, 4}, 2), 0);
    assert_int_equal(alter(cluster, topic, (struct ask){1, 0, 0, 1, {1, 2, 3}, -1}), 0);
    fence(cluster, 4);
    for (int32_t id = 1; id <= 3; id++)
        fence(cluster, id);
    assert_int_equal(reassign(cluster, "t", NULL, -1), 0);
    restart_uncleanly(cluster, 1, 2);
    restart_uncleanly(cluster, 2, 2);
    unfence(cluster, 3);
    assert_string_equal(told(cluster, "t"), "-1 - - 32");
    unfence(cluster, 2);
    assert_string_equal(told(cluster, "t"), "2 2 - -");
}

int main(void)
{
#define CLUSTER_TEST(name) cmocka_unit_test_setup_teardown(name, cluster_set_up, cluster_tear_down)
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(who_left_last_may_lead_again),
        CLUSTER_TEST(whoever_comes_back_leads_where_the_cluster_allows_it),
        CLUSTER_TEST(a_topic_allows_unclean_elections_in_any_spelling_of_true),
        CLUSTER_TEST(the_list_of_remote_segments_gets_no_unclean_leader),
        CLUSTER_TEST(after_unclean_restarts_nobody_leads_before_the_logs_are_compared),
        CLUSTER_TEST(a_clean_restart_keeps_a_replica_eligible),
        CLUSTER_TEST(a_second_process_with_the_same_id_is_refused),
        CLUSTER_TEST(a_broker_that_was_stopped_while_it_started_registers_again_at_once),
        CLUSTER_TEST(who_is_silent_is_fenced),
        CLUSTER_TEST(a_late_heartbeat_starts_one_probe_and_does_not_shorten_the_session),
        CLUSTER_TEST(a_ringmain_broker_gets_the_short_session_and_is_told_so),
        CLUSTER_TEST(a_kafka_broker_keeps_its_session_beside_a_short_one),
        CLUSTER_TEST(a_controller_that_has_hung_fences_nobody_for_it),
        CLUSTER_TEST(a_broker_says_where_its_replicas_lie),
        CLUSTER_TEST(a_broker_stops_when_the_others_know_their_leaders),
        CLUSTER_TEST(who_leaves_or_has_lost_its_copy_may_not_lead),
        CLUSTER_TEST(fewer_replicas_are_enough_when_all_of_them_are_in_sync),
        CLUSTER_TEST(a_leader_changes_who_is_in_sync),
        CLUSTER_TEST(a_leader_may_resign_while_enough_others_are_in_sync),
        CLUSTER_TEST(a_reassignment_ends_when_all_who_come_are_in_sync),
        CLUSTER_TEST(who_was_moved_away_is_not_eligible),
        CLUSTER_TEST(a_reassignment_can_be_called_off),
        CLUSTER_TEST(an_adding_replica_that_leaves_the_isr_of_a_single_replica_is_not_eligible),
        CLUSTER_TEST(a_replica_that_is_added_to_two_does_not_keep_a_third_eligible),
        CLUSTER_TEST(a_replaced_reassignment_drops_the_replica_that_it_was_adding),
        CLUSTER_TEST(new_partitions_get_the_factor_that_the_first_has_after_its_reassignment),
        CLUSTER_TEST(leaders_go_back_where_they_are_preferred),
        CLUSTER_TEST(replicas_are_spread_over_racks),
        CLUSTER_TEST(leaders_and_replicas_are_even),
        CLUSTER_TEST(who_has_stopped_keeps_its_share_of_new_topics),
        CLUSTER_TEST(a_lost_replica_that_is_found_again_leads),
        CLUSTER_TEST(who_led_last_and_was_moved_away_does_not_lead),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
