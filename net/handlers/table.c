/* The APIs that this broker serves. Dispatch, authorization, request forwarding, ApiVersions and docs/protocol.md all
 * read this table; api.h explains its columns and acl_rule.h the rules. */
#include "net/handlers/api.h"

#include "core/registry/store/store.h"
#include "core/wire/error.h"
#include "net/broker/forward.h"
#include "replication/cluster/broker_apis.h"

/* For what only the active controller knows: a broker forwards the request unless it is that controller. */
static void handle_at_controller(struct request *request)
{
    forward_or_handle(request, handler_find(request->header.api_key, AT_CONTROLLERS)->handle);
}

// clang-format off
#define ACLS(...) .acls = (const struct acl_rule[]){__VA_ARGS__, {.scope = ACL_END}}
#define OPEN      .acls = (const struct acl_rule[]){{.scope = ACL_END}}
#define RULE(scope_, operation_, resource_, ...) \
    {.scope = scope_, .operation = ACL_##operation_, .resource = ACL_##resource_, __VA_ARGS__}
#define CLUSTER(operation, ...)                   RULE(ACL_REQUEST, operation, CLUSTER, __VA_ARGS__)
#define NAMED(operation, resource, name_, ...)    RULE(ACL_REQUEST, operation, resource, .name = name_, __VA_ARGS__)
#define EACH(operation, resource, in_, out_, ...) RULE(ACL_EACH, operation, resource, LISTS(in_, out_), __VA_ARGS__)
#define LISTED(operation, resource, out_, ...)    RULE(ACL_LISTED, operation, resource, .out = out_, __VA_ARGS__)
#define AT_LOOKUP(operation, resource, ...)       RULE(ACL_AT_LOOKUP, operation, resource, __VA_ARGS__)
#define LISTS(in_, out_)                          .in = in_, .out = out_
#define OF_NODES                                  ACLS(CLUSTER(CLUSTER_ACTION))
#define SHARE_STATE                               ACLS(CLUSTER(CLUSTER_ACTION, LISTS("topics", "results")))
#define CONFIGS(operation, out_) EACH(operation, TOPIC, "resources", out_, .when = &topic_configs), \
                                 EACH(operation, GROUP, "resources", out_, .when = &group_configs), \
                                 EACH(operation, CLUSTER, "resources", out_, .when = &other_configs)
#define VALIDATION(in_, out_)    EACH(READ, TOPIC, in_, out_, .fixed_name = REGISTRY_TOPIC, .when = &validation, \
                                      .message = "Turning on schema validation needs Read on the topic _schemas.")
#define BIT(n) ((uint64_t)1 << (n))

static const struct acl_condition
    transactional_batch = {.text = "for transactional batches"},
    mirror = {.text = "for a mirror"},
    mirror_storing = {.text = "on `ringmain-mirror-NAME`, to store the status of a mirror process"},
    mirror_listing = {.text = "on `ringmain-mirror-NAME`, to list those statuses"},
    follower = {.text = "for a follower"},
    consumer = {.text = "for a consumer"},
    auto_creation = {.text = "to create it automatically"},
    undelete = {.text = "to undelete a topic"},
    other_owner = {.text = "for another owner"},
    other_token = {.text = "for a token of others; either of the two is enough"},
    missing_internal = {.text = "to have a missing internal topic created; a denial is reported in the status"},
    validation = {.text = "on `_schemas`, to turn on schema validation", .holds = schema_validation_is_turned_on},
    group_key = {"for key type GROUP", "key_type", .values = BIT(0)},
    transaction_key = {"for key type TRANSACTION", "key_type", .values = BIT(1)},
    share_key = {"for key type SHARE", "key_type", .values = BIT(2)},
    transactional = {"with a transactional id", "transactional_id", .values = BIT(1)},
    idempotent = {"without a transactional id", "transactional_id", .values = BIT(0)},
    without_view = {"as Kafka defines the request", "ringmain_view", .values = BIT(0)},
    with_view = {"for a report, which also checks the permissions of its viewer", "ringmain_view", .values = BIT(1)},
    topic_configs = {"for a topic's settings", "resource_type", .values = BIT(2)},
    group_configs = {"for a group's settings", "resource_type", .values = BIT(32)},
    other_configs = {"for all other settings", "resource_type", .values = ~(BIT(2) | BIT(32))};

enum { ADMIN = ON_CONTROL | FORWARDABLE };

/* In ascending order of key, as ApiVersions lists them. */
static const struct handler table[] = {
    {API_PRODUCE, AT_BROKERS, 0, handle_produce,
     ACLS(AT_LOOKUP(WRITE, TRANSACTIONAL_ID, .when = &transactional_batch), AT_LOOKUP(WRITE, TOPIC),
          AT_LOOKUP(ALTER_CONFIGS, TOPIC, .when = &mirror))},
    {API_FETCH, AT_BROKERS, 0, handle_fetch,
     ACLS(AT_LOOKUP(CLUSTER_ACTION, CLUSTER, .when = &follower, .error = KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED),
          AT_LOOKUP(READ, TOPIC, .when = &consumer))},
    {API_FETCH, AT_CONTROLLERS, ON_CONTROL, handle_metadata_fetch,
     ACLS(CLUSTER(CLUSTER_ACTION, LISTS("topics", "responses")))},
    {API_LIST_OFFSETS, AT_BROKERS, 0, handle_list_offsets, ACLS(EACH(DESCRIBE, TOPIC, "topics", "topics"))},
    {API_METADATA, AT_BROKERS, 0, handle_metadata,
     ACLS(AT_LOOKUP(DESCRIBE, TOPIC), AT_LOOKUP(CREATE, TOPIC, .or_cluster = ACL_CREATE, .when = &auto_creation))},
    {API_OFFSET_COMMIT, AT_BROKERS, ON_CONTROL, handle_offset_commit,
     ACLS(NAMED(READ, GROUP, "group_id", LISTS("topics", "topics")), EACH(READ, TOPIC, "topics", "topics"))},
    {API_OFFSET_FETCH, AT_BROKERS, ON_CONTROL, handle_offset_fetch,
     ACLS(NAMED(DESCRIBE, GROUP, "group_id", LISTS("topics", "topics")),
          EACH(DESCRIBE, TOPIC, "topics", "topics"), LISTED(DESCRIBE, TOPIC, "topics"),
          EACH(DESCRIBE, GROUP, "groups", "groups"),
          EACH(DESCRIBE, TOPIC, "groups.topics", "groups.topics"), LISTED(DESCRIBE, TOPIC, "groups.topics"))},
    {API_FIND_COORDINATOR, AT_BROKERS, 0, handle_find_coordinator,
     ACLS(NAMED(DESCRIBE, GROUP, "key", .when = &group_key),
          NAMED(DESCRIBE, TRANSACTIONAL_ID, "key", .when = &transaction_key),
          EACH(DESCRIBE, GROUP, "coordinator_keys", "coordinators", .when = &group_key),
          EACH(DESCRIBE, TRANSACTIONAL_ID, "coordinator_keys", "coordinators", .when = &transaction_key),
          EACH(CLUSTER_ACTION, CLUSTER, "coordinator_keys", "coordinators", .when = &share_key))},
    {API_JOIN_GROUP, AT_BROKERS, ON_CONTROL, handle_join_group, ACLS(NAMED(READ, GROUP, "group_id"))},
    {API_HEARTBEAT, AT_BROKERS, ON_CONTROL, handle_heartbeat, ACLS(NAMED(READ, GROUP, "group_id"))},
    {API_LEAVE_GROUP, AT_BROKERS, ON_CONTROL, handle_leave_group, ACLS(NAMED(READ, GROUP, "group_id"))},
    {API_SYNC_GROUP, AT_BROKERS, ON_CONTROL, handle_sync_group, ACLS(NAMED(READ, GROUP, "group_id"))},
    {API_DESCRIBE_GROUPS, AT_BROKERS, ON_CONTROL, handle_describe_groups,
     ACLS(EACH(DESCRIBE, GROUP, "groups", "groups"))},
    {API_LIST_GROUPS, AT_BROKERS, ON_CONTROL, handle_list_groups,
     ACLS(LISTED(DESCRIBE, GROUP, "groups", .or_cluster = ACL_DESCRIBE))},
    {API_SASL_HANDSHAKE, AT_BOTH, 0, handle_sasl_handshake, OPEN},
    {API_VERSIONS, AT_BOTH, 0, handle_api_versions, OPEN},
    {API_CREATE_TOPICS, AT_BOTH, ADMIN, handle_create_topics,
     ACLS(EACH(CREATE, TOPIC, "topics", "topics", .or_cluster = ACL_CREATE),
          VALIDATION("topics", "topics"), AT_LOOKUP(ALTER, CLUSTER, .when = &undelete),
          LISTED(DESCRIBE_CONFIGS, TOPIC, "topics", .redact = create_topics_redact)),
     &create_topics_api},
    {API_DELETE_TOPICS, AT_BOTH, ADMIN, handle_delete_topics,
     ACLS(EACH(DESCRIBE, TOPIC, "topic_names", "responses", .or_cluster = ACL_DELETE),
          EACH(DELETE, TOPIC, "topic_names", "responses", .or_cluster = ACL_DELETE, .is_described = true),
          EACH(DESCRIBE, TOPIC, "topics", "responses", .or_cluster = ACL_DELETE),
          EACH(DELETE, TOPIC, "topics", "responses", .or_cluster = ACL_DELETE, .is_described = true))},
    {API_DELETE_RECORDS, AT_BROKERS, 0, handle_delete_records, ACLS(EACH(DELETE, TOPIC, "topics", "topics"))},
    {API_INIT_PRODUCER_ID, AT_BROKERS, 0, handle_init_producer_id,
     ACLS(NAMED(WRITE, TRANSACTIONAL_ID, "transactional_id", .when = &transactional),
          NAMED(WRITE, TOPIC, NULL, .or_cluster = ACL_IDEMPOTENT_WRITE, .when = &idempotent,
                .error = KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED))},
    {API_OFFSET_FOR_LEADER_EPOCH, AT_BROKERS, 0, handle_offset_for_leader_epoch,
     ACLS(EACH(DESCRIBE, TOPIC, "topics", "topics", .or_cluster = ACL_CLUSTER_ACTION))},
    {API_ADD_PARTITIONS_TO_TXN, AT_BROKERS, ON_CONTROL, handle_add_partitions_to_txn,
     ACLS(NAMED(WRITE, TRANSACTIONAL_ID, "v3_and_below_transactional_id",
                LISTS("v3_and_below_topics", "results_by_topic_v3_and_below")),
          EACH(WRITE, TOPIC, "v3_and_below_topics", "results_by_topic_v3_and_below", .is_atomic = true),
          CLUSTER(CLUSTER_ACTION, LISTS("transactions", "results_by_transaction")))},
    {API_ADD_OFFSETS_TO_TXN, AT_BROKERS, ON_CONTROL, handle_add_offsets_to_txn,
     ACLS(NAMED(WRITE, TRANSACTIONAL_ID, "transactional_id"), NAMED(READ, GROUP, "group_id"))},
    {API_END_TXN, AT_BROKERS, ON_CONTROL, handle_end_txn, ACLS(NAMED(WRITE, TRANSACTIONAL_ID, "transactional_id"))},
    {API_WRITE_TXN_MARKERS, AT_BROKERS, ON_CONTROL, handle_write_txn_markers,
     ACLS(CLUSTER(CLUSTER_ACTION, LISTS("markers", "markers"), .or_cluster = ACL_ALTER))},
    {API_TXN_OFFSET_COMMIT, AT_BROKERS, ON_CONTROL, handle_txn_offset_commit,
     ACLS(NAMED(WRITE, TRANSACTIONAL_ID, "transactional_id", LISTS("topics", "topics")),
          NAMED(READ, GROUP, "group_id", LISTS("topics", "topics")), EACH(READ, TOPIC, "topics", "topics"))},
    {API_DESCRIBE_ACLS, AT_BOTH, 0, handle_describe_acls, ACLS(CLUSTER(DESCRIBE))},
    {API_CREATE_ACLS, AT_BOTH, ADMIN, handle_controller_api, ACLS(CLUSTER(ALTER, LISTS("creations", "results"))),
     &create_acls_api},
    {API_DELETE_ACLS, AT_BOTH, ADMIN, handle_controller_api, ACLS(CLUSTER(ALTER, LISTS("filters", "filter_results"))),
     &delete_acls_api},
    {API_DESCRIBE_CONFIGS, AT_BOTH, 0, handle_describe_configs, ACLS(CONFIGS(DESCRIBE_CONFIGS, "results"))},
    {API_ALTER_CONFIGS, AT_BOTH, ADMIN, handle_alter_configs,
     ACLS(CONFIGS(ALTER_CONFIGS, "responses"), VALIDATION("resources", "responses"))},
    {API_ALTER_REPLICA_LOG_DIRS, AT_BROKERS, 0, handle_alter_replica_log_dirs,
     ACLS(CLUSTER(ALTER, LISTS("dirs.topics", "results")))},
    {API_DESCRIBE_LOG_DIRS, AT_BROKERS, 0, handle_describe_log_dirs, ACLS(CLUSTER(DESCRIBE))},
    {API_SASL_AUTHENTICATE, AT_BOTH, 0, handle_sasl_authenticate, OPEN},
    {API_CREATE_PARTITIONS, AT_BOTH, ADMIN, handle_create_partitions, ACLS(EACH(ALTER, TOPIC, "topics", "results"))},
    {API_CREATE_DELEGATION_TOKEN, AT_BOTH, ADMIN, handle_create_delegation_token,
     ACLS(AT_LOOKUP(CREATE_TOKENS, USER, .when = &other_owner))},
    {API_RENEW_DELEGATION_TOKEN, AT_BOTH, ADMIN, handle_renew_delegation_token, OPEN},
    {API_EXPIRE_DELEGATION_TOKEN, AT_BOTH, ADMIN, handle_expire_delegation_token, OPEN},
    {API_DESCRIBE_DELEGATION_TOKEN, AT_BOTH, 0, handle_describe_delegation_token,
     ACLS(AT_LOOKUP(DESCRIBE, DELEGATION_TOKEN, .when = &other_token, .is_listing = true),
          AT_LOOKUP(DESCRIBE_TOKENS, USER, .when = &other_token, .is_listing = true))},
    {API_DELETE_GROUPS, AT_BROKERS, ON_CONTROL, handle_delete_groups,
     ACLS(EACH(DELETE, GROUP, "groups_names", "results"))},
    {API_ELECT_LEADERS, AT_BOTH, ADMIN, handle_elect_leaders,
     ACLS(CLUSTER(ALTER, LISTS("topic_partitions", "replica_election_results")))},
    {API_INCREMENTAL_ALTER_CONFIGS, AT_BOTH, ADMIN, handle_incremental_alter_configs,
     ACLS(CONFIGS(ALTER_CONFIGS, "responses"), VALIDATION("resources", "responses"))},
    {API_ALTER_PARTITION_REASSIGNMENTS, AT_BOTH, ADMIN, handle_alter_partition_reassignments, ACLS(CLUSTER(ALTER))},
    {API_LIST_PARTITION_REASSIGNMENTS, AT_BROKERS, ADMIN, handle_at_controller, ACLS(CLUSTER(DESCRIBE))},
    {API_LIST_PARTITION_REASSIGNMENTS, AT_CONTROLLERS, ADMIN, handle_list_partition_reassignments,
     ACLS(CLUSTER(DESCRIBE))},
    {API_OFFSET_DELETE, AT_BROKERS, ON_CONTROL, handle_offset_delete,
     ACLS(NAMED(DELETE, GROUP, "group_id"), EACH(READ, TOPIC, "topics", "topics"))},
    {API_DESCRIBE_CLIENT_QUOTAS, AT_BROKERS, 0, handle_describe_client_quotas, ACLS(CLUSTER(DESCRIBE_CONFIGS))},
    {API_ALTER_CLIENT_QUOTAS, AT_BOTH, ADMIN, handle_alter_client_quotas,
     ACLS(CLUSTER(ALTER_CONFIGS, LISTS("entries", "entries")))},
    {API_DESCRIBE_USER_SCRAM_CREDENTIALS, AT_BOTH, 0, handle_describe_user_scram_credentials, ACLS(CLUSTER(DESCRIBE))},
    {API_ALTER_USER_SCRAM_CREDENTIALS, AT_BOTH, ADMIN, handle_alter_user_scram_credentials,
     ACLS(AT_LOOKUP(ALTER, CLUSTER))},
    {API_VOTE, AT_CONTROLLERS, ON_CONTROL, handle_vote, OF_NODES},
    {API_BEGIN_QUORUM_EPOCH, AT_CONTROLLERS, ON_CONTROL, handle_begin_quorum_epoch, OF_NODES},
    {API_END_QUORUM_EPOCH, AT_CONTROLLERS, ON_CONTROL, handle_end_quorum_epoch, OF_NODES},
    {API_DESCRIBE_QUORUM, AT_BROKERS, ADMIN, handle_at_controller, ACLS(CLUSTER(DESCRIBE))},
    {API_DESCRIBE_QUORUM, AT_CONTROLLERS, ADMIN, handle_describe_quorum, ACLS(CLUSTER(DESCRIBE))},
    {API_ALTER_PARTITION, AT_CONTROLLERS, ON_CONTROL, handle_controller_api, OF_NODES, &alter_partition_api},
    {API_UPDATE_FEATURES, AT_BOTH, ADMIN, handle_update_features, ACLS(CLUSTER(ALTER))},
    {API_ENVELOPE, AT_CONTROLLERS, ON_CONTROL, handle_envelope, OF_NODES},
    {API_FETCH_SNAPSHOT, AT_CONTROLLERS, ON_CONTROL, handle_fetch_snapshot, OF_NODES},
    {API_DESCRIBE_CLUSTER, AT_BROKERS, 0, handle_describe_cluster,
     ACLS(AT_LOOKUP(READ, GROUP, .when = &mirror_storing), AT_LOOKUP(DESCRIBE, GROUP, .when = &mirror_listing))},
    {API_DESCRIBE_CLUSTER, AT_CONTROLLERS, ON_CONTROL, handle_describe_cluster,
     ACLS(CLUSTER(ALTER, .when = &without_view), CLUSTER(ALTER, .or_cluster = ACL_CLUSTER_ACTION, .when = &with_view))},
    {API_DESCRIBE_PRODUCERS, AT_BROKERS, 0, handle_describe_producers, ACLS(EACH(READ, TOPIC, "topics", "topics"))},
    {API_BROKER_REGISTRATION, AT_CONTROLLERS, ON_CONTROL, handle_controller_api, OF_NODES, &broker_registration_api},
    {API_BROKER_HEARTBEAT, AT_CONTROLLERS, ON_CONTROL, handle_broker_heartbeat, OF_NODES, &broker_heartbeat_api},
    {API_UNREGISTER_BROKER, AT_BOTH, ADMIN, handle_controller_api, ACLS(CLUSTER(ALTER)), &unregister_broker_api},
    {API_DESCRIBE_TRANSACTIONS, AT_BROKERS, ON_CONTROL, handle_describe_transactions,
     ACLS(EACH(DESCRIBE, TRANSACTIONAL_ID, "transactional_ids", "transaction_states"),
          LISTED(DESCRIBE, TOPIC, "transaction_states.topics"))},
    {API_LIST_TRANSACTIONS, AT_BROKERS, ON_CONTROL, handle_list_transactions,
     ACLS(LISTED(DESCRIBE, TRANSACTIONAL_ID, "transaction_states"))},
    {API_ALLOCATE_PRODUCER_IDS, AT_CONTROLLERS, ON_CONTROL, handle_controller_api, OF_NODES,
     &allocate_producer_ids_api},
    {API_CONSUMER_GROUP_HEARTBEAT, AT_BROKERS, ON_CONTROL, handle_consumer_group_heartbeat,
     ACLS(NAMED(READ, GROUP, "group_id"), AT_LOOKUP(DESCRIBE, TOPIC))},
    {API_CONSUMER_GROUP_DESCRIBE, AT_BROKERS, ON_CONTROL, handle_consumer_group_describe,
     ACLS(EACH(DESCRIBE, GROUP, "group_ids", "groups"), AT_LOOKUP(DESCRIBE, TOPIC))},
    {API_CONTROLLER_REGISTRATION, AT_CONTROLLERS, ON_CONTROL, handle_controller_api, OF_NODES,
     &controller_registration_api},
    {API_ASSIGN_REPLICAS_TO_DIRS, AT_CONTROLLERS, ON_CONTROL, handle_controller_api, OF_NODES,
     &assign_replicas_to_dirs_api},
    {API_LIST_CONFIG_RESOURCES, AT_BROKERS, 0, handle_list_config_resources, ACLS(CLUSTER(DESCRIBE_CONFIGS))},
    {API_DESCRIBE_TOPIC_PARTITIONS, AT_BROKERS, 0, handle_describe_topic_partitions, ACLS(AT_LOOKUP(DESCRIBE, TOPIC))},
    {API_SHARE_GROUP_HEARTBEAT, AT_BROKERS, ON_CONTROL, handle_share_group_heartbeat,
     ACLS(NAMED(READ, GROUP, "group_id"), AT_LOOKUP(DESCRIBE, TOPIC))},
    {API_SHARE_GROUP_DESCRIBE, AT_BROKERS, ON_CONTROL, handle_share_group_describe,
     ACLS(EACH(DESCRIBE, GROUP, "group_ids", "groups"), AT_LOOKUP(DESCRIBE, TOPIC))},
    {API_SHARE_FETCH, AT_BROKERS, 0, handle_share_fetch, ACLS(AT_LOOKUP(READ, GROUP), AT_LOOKUP(READ, TOPIC))},
    {API_SHARE_ACKNOWLEDGE, AT_BROKERS, 0, handle_share_fetch, ACLS(AT_LOOKUP(READ, GROUP), AT_LOOKUP(READ, TOPIC))},
    {API_ADD_RAFT_VOTER, AT_BROKERS, ADMIN, handle_at_controller, ACLS(CLUSTER(ALTER))},
    {API_ADD_RAFT_VOTER, AT_CONTROLLERS, ADMIN, handle_add_raft_voter, ACLS(CLUSTER(ALTER))},
    {API_REMOVE_RAFT_VOTER, AT_BROKERS, ADMIN, handle_at_controller, ACLS(CLUSTER(ALTER))},
    {API_REMOVE_RAFT_VOTER, AT_CONTROLLERS, ADMIN, handle_remove_raft_voter, ACLS(CLUSTER(ALTER))},
    {API_UPDATE_RAFT_VOTER, AT_CONTROLLERS, ON_CONTROL, handle_update_raft_voter, OF_NODES},
    {API_INITIALIZE_SHARE_GROUP_STATE, AT_BROKERS, ON_CONTROL, handle_share_group_state, SHARE_STATE},
    {API_READ_SHARE_GROUP_STATE, AT_BROKERS, ON_CONTROL, handle_share_group_state, SHARE_STATE},
    {API_WRITE_SHARE_GROUP_STATE, AT_BROKERS, ON_CONTROL, handle_share_group_state, SHARE_STATE},
    {API_DELETE_SHARE_GROUP_STATE, AT_BROKERS, ON_CONTROL, handle_share_group_state, SHARE_STATE},
    {API_READ_SHARE_GROUP_STATE_SUMMARY, AT_BROKERS, ON_CONTROL, handle_share_group_state, SHARE_STATE},
    {API_STREAMS_GROUP_HEARTBEAT, AT_BROKERS, ON_CONTROL, handle_streams_group_heartbeat,
     ACLS(AT_LOOKUP(READ, GROUP), AT_LOOKUP(DESCRIBE, TOPIC),
          AT_LOOKUP(CREATE, TOPIC, .or_cluster = ACL_CREATE, .when = &missing_internal))},
    {API_STREAMS_GROUP_DESCRIBE, AT_BROKERS, ON_CONTROL, handle_streams_group_describe,
     ACLS(EACH(DESCRIBE, GROUP, "group_ids", "groups"), AT_LOOKUP(DESCRIBE, TOPIC))},
    {API_DESCRIBE_SHARE_GROUP_OFFSETS, AT_BROKERS, ON_CONTROL, handle_describe_share_group_offsets,
     ACLS(EACH(DESCRIBE, GROUP, "groups", "groups"),
          EACH(DESCRIBE, TOPIC, "groups.topics", "groups.topics"), LISTED(DESCRIBE, TOPIC, "groups.topics"))},
    {API_ALTER_SHARE_GROUP_OFFSETS, AT_BROKERS, ON_CONTROL, handle_alter_share_group_offsets,
     ACLS(NAMED(READ, GROUP, "group_id"), EACH(READ, TOPIC, "topics", "responses"))},
    {API_DELETE_SHARE_GROUP_OFFSETS, AT_BROKERS, ON_CONTROL, handle_delete_share_group_offsets,
     ACLS(NAMED(DELETE, GROUP, "group_id"), EACH(READ, TOPIC, "topics", "responses"))},
    {API_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, AT_BROKERS, ON_CONTROL, handle_streams_description_update,
     ACLS(NAMED(READ, GROUP, "group_id"))},
    {API_UNREGISTER_CONTROLLER, AT_BOTH, ADMIN, handle_controller_api, ACLS(CLUSTER(ALTER)),
     &unregister_controller_api},
};
// clang-format on

const struct handler *handlers(int *count)
{
    *count = (int)COUNT_OF(table);
    return table;
}

const struct handler *handler_find(int16_t api_key, enum served_at at)
{
    for (size_t i = 0; i < COUNT_OF(table); i++)
        if (table[i].api_key == api_key && (table[i].at & at) != 0)
            return &table[i];
    return NULL;
}

const struct controller_api *handler_controller_api(int16_t api_key)
{
    const struct handler *handler = handler_find(api_key, AT_CONTROLLERS);
    return handler == NULL ? NULL : handler->controller_api;
}
