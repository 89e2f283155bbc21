/* net/handlers/api.h -- the APIs that this broker serves: one row each in net/handlers/table.c. An API without a row is
 * not advertised, and a request for it closes the connection, as in Kafka. */
#ifndef RINGMAIN_NET_HANDLERS_API_H
#define RINGMAIN_NET_HANDLERS_API_H

#include "net/conn/request.h"
#include "net/handlers/acl_rule.h"

struct controller_api;

/* On which listeners: those for clients and brokers, or those of the controllers. One API may have a row for each. */
enum served_at { AT_BROKERS = 1, AT_CONTROLLERS = 2, AT_BOTH = 3 };

enum handler_flag {
    ON_CONTROL = 1,  /* runs on the control shard */
    FORWARDABLE = 2, /* a broker may forward it to the active controller in an Envelope */
};

struct handler {
    int16_t api_key;
    uint8_t at;    /* enum served_at */
    uint8_t flags; /* enum handler_flag */
    void (*handle)(struct request *request);
    const struct acl_rule *acls; /* what the caller must be allowed; ends with ACL_END */
    /* For handle_controller_api, and for an API that brokers send themselves: how the controller executes it. */
    const struct controller_api *controller_api;
};

const struct handler *handler_find(int16_t api_key, enum served_at at); /* NULL: not served there */
const struct handler *handlers(int *count);
const struct controller_api *handler_controller_api(int16_t api_key); /* that column; may be NULL */

/* The handlers, in the folders data, groups, txns, cluster, quorum and security. */
void handle_api_versions(struct request *request);
void handle_sasl_handshake(struct request *request);
void handle_sasl_authenticate(struct request *request);
void handle_metadata(struct request *request);
void handle_describe_cluster(struct request *request);
void handle_describe_acls(struct request *request);
extern const struct controller_api create_acls_api, delete_acls_api;
void handle_describe_user_scram_credentials(struct request *request);
void handle_alter_user_scram_credentials(struct request *request);
void handle_create_delegation_token(struct request *request);
void handle_renew_delegation_token(struct request *request);
void handle_expire_delegation_token(struct request *request);
void handle_describe_delegation_token(struct request *request);
void handle_describe_quorum(struct request *request);
void handle_vote(struct request *request);
void handle_begin_quorum_epoch(struct request *request);
void handle_end_quorum_epoch(struct request *request);
void handle_fetch_snapshot(struct request *request);
void handle_add_raft_voter(struct request *request);
void handle_remove_raft_voter(struct request *request);
void handle_update_raft_voter(struct request *request);
void handle_metadata_fetch(struct request *request); /* Fetch on a listener for controllers, on the control shard */
void handle_elect_leaders(struct request *request);
void handle_alter_partition_reassignments(struct request *request);
void handle_alter_replica_log_dirs(struct request *request);
void handle_list_partition_reassignments(struct request *request);
void handle_describe_topic_partitions(struct request *request);
void handle_describe_log_dirs(struct request *request);
void handle_produce(struct request *request);
void handle_fetch(struct request *request);
void handle_list_offsets(struct request *request);
void handle_delete_records(struct request *request);
void handle_offset_for_leader_epoch(struct request *request);
void handle_offset_commit(struct request *request);
void handle_offset_fetch(struct request *request);
void handle_join_group(struct request *request);
void handle_heartbeat(struct request *request);
void handle_leave_group(struct request *request);
void handle_sync_group(struct request *request);
void handle_describe_groups(struct request *request);
void handle_list_groups(struct request *request);
void handle_delete_groups(struct request *request);
void handle_consumer_group_heartbeat(struct request *request);
void handle_consumer_group_describe(struct request *request);
void handle_share_group_heartbeat(struct request *request);
void handle_share_group_describe(struct request *request);
void handle_streams_group_heartbeat(struct request *request);
void handle_streams_group_describe(struct request *request);
void handle_streams_description_update(struct request *request);
void handle_offset_delete(struct request *request);
void handle_share_fetch(struct request *request);       /* and ShareAcknowledge */
void handle_share_group_state(struct request *request); /* the five APIs of the share coordinator */
void handle_describe_share_group_offsets(struct request *request);
void handle_alter_share_group_offsets(struct request *request);
void handle_delete_share_group_offsets(struct request *request);
void handle_find_coordinator(struct request *request);
void handle_init_producer_id(struct request *request);
void handle_init_transactional(struct request *request); /* the same with a transactional id, on the control shard */
void handle_add_partitions_to_txn(struct request *request);
void handle_add_offsets_to_txn(struct request *request);
void handle_end_txn(struct request *request);
void handle_txn_offset_commit(struct request *request);
void handle_write_txn_markers(struct request *request);
void handle_describe_producers(struct request *request);
void handle_describe_transactions(struct request *request);
void handle_list_transactions(struct request *request);
void handle_update_features(struct request *request);
void handle_broker_heartbeat(struct request *request);
void handle_envelope(struct request *request);
void handle_controller_api(struct request *request); /* runs the row's controller_api */
void handle_create_topics(struct request *request);
extern const struct controller_api create_topics_api;
void create_topics_redact(void *result); /* for a caller that may create the topic but not describe its settings */
void handle_delete_topics(struct request *request);
void handle_create_partitions(struct request *request);
void handle_describe_configs(struct request *request);
void handle_alter_configs(struct request *request);
void handle_incremental_alter_configs(struct request *request);
/* For a topic of CreateTopics, or a resource of one of these two. */
bool schema_validation_is_turned_on(const struct request *request, struct message_node element);
void handle_list_config_resources(struct request *request);
void handle_describe_client_quotas(struct request *request);
void handle_alter_client_quotas(struct request *request);

#endif
