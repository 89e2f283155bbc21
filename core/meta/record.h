/* core/meta/record.h -- one record of the cluster metadata log, in Kafka's bytes.
 *
 *   frame version (uvarint, 1) | api key (uvarint) | version (uvarint) | body as core/wire's table says
 *
 * This is the value of a record in `__cluster_metadata-0` and in snapshots (Kafka's ApiMessageAndVersion), so Kafka's
 * own tools print them. One table lists the kinds. Every version is read; which one is written follows from the
 * cluster's metadata.version (meta_record_fit).
 *
 * Pure. Memory: decoded strings are slices of the input, arrays come from the arena.
 */
#ifndef RINGMAIN_CORE_META_RECORD_H
#define RINGMAIN_CORE_META_RECORD_H

#include "core/meta/version.h"
#include "core/wire/schema/cluster/metadata_records.h"

/*    api key, NAME, struct and schema prefix, member, entity (internal.h), first metadata.version that has it */
#define META_RECORD_TABLE(R)                                                                                      \
    R(0, REGISTER_BROKER, register_broker_record, register_broker, nodes, 0)                                      \
    R(1, UNREGISTER_BROKER, unregister_broker_record, unregister_broker, nodes, 0)                                \
    R(2, TOPIC, topic_record, topic, topics, 0)                                                                   \
    R(3, PARTITION, partition_record, partition, topics, 0)                                                       \
    R(4, CONFIG, config_record, config, configs, 0)                                                               \
    R(5, PARTITION_CHANGE, partition_change_record, partition_change, topics, 0)                                  \
    R(7, FENCE_BROKER, fence_broker_record, fence_broker, nodes, 0)                                               \
    R(8, UNFENCE_BROKER, unfence_broker_record, unfence_broker, nodes, 0)                                         \
    R(9, REMOVE_TOPIC, remove_topic_record, remove_topic, topics, 0)                                              \
    R(10, DELEGATION_TOKEN, delegation_token_record, delegation_token, tokens, 14)                                \
    R(11, SCRAM_CREDENTIAL, user_scram_credential_record, scram_credential, scram, 11)                            \
    R(12, FEATURE_LEVEL, feature_level_record, feature_level, features, 0)                                        \
    R(14, CLIENT_QUOTA, client_quota_record, client_quota, quotas, 0)                                             \
    R(15, PRODUCER_IDS, producer_ids_record, producer_ids, producer_ids, 0)                                       \
    R(17, BROKER_REGISTRATION_CHANGE, broker_registration_change_record, broker_change, nodes, 0)                 \
    R(18, ACL, access_control_entry_record, acl, acls, 0)                                                         \
    R(19, REMOVE_ACL, remove_access_control_entry_record, remove_acl, acls, 0)                                    \
    R(20, NO_OP, no_op_record, no_op, none, 0)                                                                    \
    R(21, ZK_MIGRATION_STATE, zk_migration_state_record, zk_migration_state, zk_migration, 8)                     \
    R(22, REMOVE_SCRAM_CREDENTIAL, remove_user_scram_credential_record, remove_scram_credential, scram, 11)       \
    R(23, BEGIN_TRANSACTION, transaction_record, begin_transaction, none, 13)                                     \
    R(24, END_TRANSACTION, transaction_record, end_transaction, none, 13)                                         \
    R(25, ABORT_TRANSACTION, transaction_record, abort_transaction, none, 13)                                     \
    R(26, REMOVE_DELEGATION_TOKEN, remove_delegation_token_record, remove_delegation_token, tokens, 14)           \
    R(27, REGISTER_CONTROLLER, register_controller_record, register_controller, nodes, 15)                        \
    R(28, CLEAR_ELR, clear_elr_record, clear_elr, topics, 23)                                                     \
    R(29, UNREGISTER_CONTROLLER, unregister_controller_record, unregister_controller, nodes, 33)

enum meta_record_type {
#define R(key, name, prefix, member, ...) META_##name = key,
    META_RECORD_TABLE(R)
#undef R
};

struct meta_record {
    enum meta_record_type type;
    int16_t version;       /* in which it is encoded */
    struct wire_skipped skipped; /* by meta_record_decode */
    struct slice verbatim; /* not null: these bytes are encoded instead of the fields, with any unknown tagged fields */
    union {
#define R(key, name, prefix, member, ...) struct prefix member;
        META_RECORD_TABLE(R)
#undef R
    };
};

/* What a decision wants to be written, in order; grows in an arena. */
struct meta_records {
    struct meta_record *items;
    int count;
    int capacity;
};

/* Sets every field of the kind to its default, and the version to the newest. */
void meta_record_init(struct meta_record *record, enum meta_record_type type);
/* A new record at the end, initialised; NULL when the arena is full. */
struct meta_record *meta_records_add(struct meta_records *records, struct arena *arena, enum meta_record_type type);
/* Copies the records, but not what they point to. */
enum err meta_records_append(struct meta_records *records, struct arena *arena,
                             const struct meta_records *more) MUST_CHECK;

/* Lowers the version to what `metadata_version` allows, and clears the fields that this version lacks. False: the kind
 * does not exist at that level. A level of 0 (none is finalized yet) allows everything. */
bool meta_record_fit(struct meta_record *record, int16_t metadata_version);

enum err meta_record_encode(const struct meta_record *record, struct wire_writer *writer) MUST_CHECK;
/* ERR_UNSUPPORTED: a kind or version that this build does not know; ERR_CORRUPT: bytes that match none.
 * Records of the kinds that the image stores as bytes (table.h) have `verbatim` set to `value`. */
enum err meta_record_decode(struct slice value, struct arena *arena, struct meta_record *record) MUST_CHECK;
/* After ERR_UNSUPPORTED: names the frame version, type or version of `value` that is unknown. */
void meta_record_name_unknown(struct slice value, char *text, size_t size);
const char *meta_record_name(enum meta_record_type type); /* "TopicRecord" */

#endif
