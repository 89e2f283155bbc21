/* Goal: at an old metadata.version the controller decides as Apache Kafka's does at that level. */
#include "core/wire/error.h"
#include "tests/unit/core/controller/cluster.h"

static void old_set_level(struct cluster *cluster, int16_t level)
{
    struct meta_record record;
    meta_record_init(&record, META_FEATURE_LEVEL);
    record.feature_level =
        (struct feature_level_record){.name = SLICE_LITERAL("metadata.version"), .feature_level = level};
    cluster_commit(cluster, &(struct meta_records){&record, 1, 1});
}

/* Returns the leader epoch after a follower of a new partition was fenced. */
static int32_t old_epoch_after_shrink(struct cluster *cluster, const char *name, int32_t follower)
{
    int32_t replicas[] = {1, follower};
    struct uuid id = {{9, (uint8_t)follower}};
    struct meta_record records[2];
    meta_record_init(&records[0], META_TOPIC);
    meta_record_init(&records[1], META_PARTITION);
    records[0].topic = (struct topic_record){.name = slice_from_string(name), .topic_id = id};
    records[1].partition =
        (struct partition_record){.topic_id = id, .replicas = {replicas, 2}, .isr = {replicas, 2}, .leader = 1};
    cluster_commit(cluster, &(struct meta_records){records, 2, 2});
    assert_true(cluster_heartbeat(cluster, follower, true, false).is_fenced);
    const struct image_partition *partition = image_topic_by_id(cluster->image, id)->partitions;
    assert_int_equal(partition->isr_count, 1);
    assert_int_equal(partition->leader, 1);
    return partition->leader_epoch;
}

static void before_3_6_a_smaller_isr_bumps_the_leader_epoch(void **state)
{
    old_set_level(*state, 11);
    assert_int_equal(old_epoch_after_shrink(*state, "old", 2), 1);
    old_set_level(*state, 12);
    assert_int_equal(old_epoch_after_shrink(*state, "new", 3), 0);
}

static void before_3_7_directories_are_neither_required_nor_assigned(void **state)
{
    struct cluster *cluster = *state;
    old_set_level(cluster, 16);
    struct controller controller = cluster_controller(cluster);
    struct register_broker_record_broker_feature feature = {
        .name = SLICE_LITERAL("metadata.version"), .min_supported_version = 1, .max_supported_version = 16};
    struct register_broker_record_broker_feature features[] = {
        feature, {.name = SLICE_LITERAL(CONTROLLER_ELR_FEATURE), .max_supported_version = 1}};
    struct broker_registration_request request = {.broker_id = 9,
                                                  .cluster_id = SLICE_LITERAL("my cluster"),
                                                  .features = {features, 2},
                                                  .previous_broker_epoch = -1};
    struct broker_registration_response registered;
    assert_int_equal(controller_register(&controller, &cluster->sessions, &request, cluster->now_ms, &registered),
                     ERR_OK);
    assert_int_equal(registered.error_code, KAFKA_ERROR_NONE);

    struct assign_replicas_to_dirs_request assignment = {.broker_id = 1,
                                                         .broker_epoch = image_broker_by_id(cluster->image, 1)->epoch};
    struct assign_replicas_to_dirs_response assigned;
    assert_int_equal(controller_assign_directories(&controller, &assignment, &assigned), ERR_OK);
    assert_int_equal(assigned.error_code, KAFKA_ERROR_UNSUPPORTED_VERSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(before_3_6_a_smaller_isr_bumps_the_leader_epoch, cluster_set_up,
                                        cluster_tear_down),
        cmocka_unit_test_setup_teardown(before_3_7_directories_are_neither_required_nor_assigned, cluster_set_up,
                                        cluster_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
