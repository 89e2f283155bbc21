/* Which replicas stay eligible when a broker returns without a log directory, or min.insync.replicas changes. */
#include "core/controller/internal.h"
#include "core/meta/leadership.h"
#include "io/base/array.h"
#include "tests/unit/core/controller/cluster.h"

static const struct uuid other_directory = {{201, 2}};

static const struct image_topic *topic_of(const struct cluster *cluster)
{
    return image_topic_by_name(cluster->image, SLICE_LITERAL("t"));
}

static bool is_eligible(const struct cluster *cluster, int32_t id)
{
    const struct image_partition *partition = topic_of(cluster)->partitions;
    return ids_contain(partition->elr, partition->elr_count, id);
}

/* Topic t on the brokers 1, 2 and 3, with min.insync.replicas=3. */
static int set_up(void **state)
{
    cluster_set_up(state);
    struct cluster *cluster = *state;
    struct controller controller = cluster_controller(cluster);
    struct create_topics_request_creatable_replica_assignment assignment = {.broker_ids = {(int32_t[]){1, 2, 3}, 3}};
    struct create_topics_request_creatable_topic_config config = {.name = SLICE_LITERAL("min.insync.replicas"),
                                                                  .value = SLICE_LITERAL("3")};
    struct create_topics_request_creatable_topic topic = {.name = SLICE_LITERAL("t"),
                                                          .num_partitions = -1,
                                                          .replication_factor = -1,
                                                          .assignments = {&assignment, 1},
                                                          .configs = {&config, 1}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
    struct create_topics_response response;
    assert_int_equal(controller_create_topics(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    return 0;
}

static void stop(struct cluster *cluster, int32_t id)
{
    cluster_heartbeat(cluster, id, true, true);
    assert_true(is_eligible(cluster, id));
}

static void start(struct cluster *cluster, int32_t id, bool has_other_directory)
{
    struct meta_record record;
    assert_int_equal(cluster_register(cluster, id, 2, image_broker_by_id(cluster->image, id)->epoch), 0);
    meta_record_init(&record, META_BROKER_REGISTRATION_CHANGE);
    record.broker_change.broker_id = id;
    record.broker_change.broker_epoch = image_broker_by_id(cluster->image, id)->epoch;
    record.broker_change.log_dirs.items = (struct uuid[]){other_directory};
    record.broker_change.log_dirs.count = 1;
    if (has_other_directory)
        cluster_commit(cluster, &(struct meta_records){&record, 1, 1});
    assert_false(cluster_heartbeat(cluster, id, false, false).is_fenced);
}

static void report_other_directory(struct cluster *cluster, int32_t id)
{
    struct controller controller = cluster_controller(cluster);
    struct assign_replicas_to_dirs_request_partition_data partition = {0};
    struct assign_replicas_to_dirs_request_topic_data topic = {.topic_id = topic_of(cluster)->id,
                                                               .partitions = {&partition, 1}};
    struct assign_replicas_to_dirs_request_directory_data directory = {.id = other_directory, .topics = {&topic, 1}};
    struct assign_replicas_to_dirs_request request = {
        .broker_id = id, .broker_epoch = image_broker_by_id(cluster->image, id)->epoch, .directories = {&directory, 1}};
    struct assign_replicas_to_dirs_response response;
    assert_int_equal(controller_assign_directories(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
}

static void a_replica_in_a_missing_directory_leaves_the_leadership_to_another(void **state)
{
    struct cluster *cluster = *state;
    for (int32_t id = 1; id <= 3; id++)
        stop(cluster, id);
    start(cluster, 3, true);
    assert_int_equal(topic_of(cluster)->partitions->leader, -1);
    start(cluster, 2, false);
    assert_int_equal(topic_of(cluster)->partitions->leader, 2);
}

static void a_replica_that_was_moved_by_hand_leads_once_it_is_reported(void **state)
{
    struct cluster *cluster = *state;
    for (int32_t id = 1; id <= 3; id++)
        stop(cluster, id);
    start(cluster, 3, true);
    report_other_directory(cluster, 3);
    assert_int_equal(topic_of(cluster)->partitions->leader, 3);
    assert_int_equal(topic_of(cluster)->partitions->leader_recovery_state, LEADER_RECOVERED);
}

static void a_replica_that_may_have_been_created_again_is_not_eligible(void **state)
{
    struct cluster *cluster = *state;
    stop(cluster, 3);
    start(cluster, 3, true);
    assert_true(is_eligible(cluster, 3));
    report_other_directory(cluster, 3);
    assert_false(is_eligible(cluster, 3));
}

static void an_offline_partition_keeps_its_last_known_isr_when_the_minimum_changes(void **state)
{
    struct cluster *cluster = *state;
    for (int32_t id = 1; id <= 3; id++)
        stop(cluster, id);
    struct controller controller = cluster_controller(cluster);
    struct incremental_alter_configs_request_alterable_config config = {.name = SLICE_LITERAL("min.insync.replicas"),
                                                                        .value = SLICE_LITERAL("1")};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = SLICE_LITERAL("t"), .configs = {&config, 1}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    assert_int_equal(controller_incremental_alter_configs(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    const struct image_partition *partition = topic_of(cluster)->partitions;
    assert_int_equal(partition->elr_count, 0);
    assert_int_equal(partition->last_known_elr_count, 3);
    assert_memory_equal(partition->last_known_elr, ((int32_t[]){3, 1, 2}), 3 * sizeof(int32_t));
}

/* A firewall or an ACL can keep the controller from comparing the logs. */
static void an_unclean_election_without_reports_prefers_the_last_known_isr(void **state)
{
    struct cluster *cluster = *state;
    for (int32_t id = 1; id <= 3; id++) {
        cluster_heartbeat(cluster, id, true, false);
        cluster->now_ms += 10000;
        assert_int_equal(cluster_register(cluster, id, 2, -1), 0);
    }
    for (int32_t id = 1; id <= 3; id++)
        cluster_heartbeat(cluster, id, false, false);
    assert_int_equal(topic_of(cluster)->partitions->leader, -1);
    struct controller controller = cluster_controller(cluster);
    struct elect_leaders_request request = {.election_type = 1, .topic_partitions.count = -1, .timeout_ms = 1000};
    struct elect_leaders_response response;
    assert_int_equal(controller_elect_leaders(&controller, &request, &response), ERR_OK);
    cluster_commit(cluster, &controller.records);
    assert_int_equal(topic_of(cluster)->partitions->leader, 3);
}

int main(void)
{
#define DIRECTORIES_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, cluster_tear_down)
    const struct CMUnitTest tests[] = {
        DIRECTORIES_TEST(a_replica_in_a_missing_directory_leaves_the_leadership_to_another),
        DIRECTORIES_TEST(a_replica_that_was_moved_by_hand_leads_once_it_is_reported),
        DIRECTORIES_TEST(a_replica_that_may_have_been_created_again_is_not_eligible),
        DIRECTORIES_TEST(an_offline_partition_keeps_its_last_known_isr_when_the_minimum_changes),
        DIRECTORIES_TEST(an_unclean_election_without_reports_prefers_the_last_known_isr),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
