/* Operations that change only the metadata: dynamic settings, ACLs, users, quotas and feature levels. */
#include "core/meta/table.h"
#include "replication/quorum/metadata.h"
#include "tests/sim/shapes/internal.h"

#include <stdio.h>

/* The protocol's codes. */
enum { ENTITIES_TOPIC = 2, ENTITIES_LITERAL = 3, ENTITIES_READ = 3, ENTITIES_ALLOW = 3, ENTITIES_SHA_256 = 1 };
enum { ENTITIES_UPGRADE = 1, ENTITIES_DOWNGRADE = 2 };

/* ---- settings ---- */

static int64_t entities_read_topic(const struct image *image, const struct fact *fact)
{
    const struct image_topic *topic = image_topic_by_name(image, slice_from_string(fact->name));
    return topic == NULL ? -1 : topic->config.max_message_bytes;
}

static int64_t entities_read_brokers(const struct image *image, const struct fact *fact)
{
    return image->config->topic_defaults.max_message_bytes;
}

static void entities_alter(struct shapes *shapes, enum config_resource type, struct fact fact)
{
    char text[16];
    fact.value = cluster_between(shapes->cluster, 100000, 900000);
    snprintf(text, sizeof text, "%d", (int)fact.value);
    struct incremental_alter_configs_request_alterable_config config = {.name = slice_from_string(fact.key),
                                                                        .value = slice_from_string(text)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = (int8_t)type, .resource_name = slice_from_string(fact.name), .configs = {&config, 1}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    FACTS_REQUEST(shapes, API_INCREMENTAL_ALTER_CONFIGS, &request, &response, response.responses.items[0].error_code,
                  KAFKA_ERROR_NONE);
    facts_add(shapes, fact);
}

bool entities_alter_topic(struct shapes *shapes)
{
    entities_alter(shapes, CONFIG_RESOURCE_TOPIC,
                   (struct fact){entities_read_topic, topics_any(shapes)->name, .key = "max.message.bytes"});
    return true;
}

bool entities_alter_brokers(struct shapes *shapes)
{
    entities_alter(shapes, CONFIG_RESOURCE_BROKER,
                   (struct fact){entities_read_brokers, "", .key = "message.max.bytes"});
    return true;
}

/* ---- an ACL, a user and a quota: each is created, or deleted if it exists ---- */

static int64_t entities_read_table(const struct image *image, const struct fact *fact)
{
    return image->tables[fact->index] == NULL ? 0 : (int64_t)image->tables[fact->index]->count;
}

/* True: the entry is to be created. */
static bool entities_toggle(struct shapes *shapes, enum image_table_id table, const char *key)
{
    bool creates = health_await(shapes)->tables[table] == NULL;
    facts_add(shapes, (struct fact){entities_read_table, "", key, table, creates});
    return creates;
}

bool entities_change_acls(struct shapes *shapes)
{
    struct create_acls_request_acl_creation acl = {.resource_type = ENTITIES_TOPIC,
                                                   .resource_name = SLICE_LITERAL("orders"),
                                                   .resource_pattern_type = ENTITIES_LITERAL,
                                                   .principal = SLICE_LITERAL("User:alice"),
                                                   .host = SLICE_LITERAL("*"),
                                                   .operation = ENTITIES_READ,
                                                   .permission_type = ENTITIES_ALLOW};
    struct delete_acls_request_delete_acls_filter filter = {.resource_type_filter = ENTITIES_TOPIC,
                                                            .pattern_type_filter = ENTITIES_LITERAL,
                                                            .operation = ENTITIES_READ,
                                                            .permission_type = ENTITIES_ALLOW};
    struct create_acls_request creation = {.creations = {&acl, 1}};
    struct delete_acls_request deletion = {.filters = {&filter, 1}};
    struct create_acls_response created;
    struct delete_acls_response deleted;
    if (!shapes->has_authorizer)
        return false;
    if (entities_toggle(shapes, IMAGE_ACLS, "ACLs"))
        FACTS_REQUEST(shapes, API_CREATE_ACLS, &creation, &created, created.results.items[0].error_code,
                      KAFKA_ERROR_NONE);
    else
        FACTS_REQUEST(shapes, API_DELETE_ACLS, &deletion, &deleted, deleted.filter_results.items[0].error_code,
                      KAFKA_ERROR_NONE);
    return true;
}

bool entities_change_user(struct shapes *shapes)
{
    bool creates = entities_toggle(shapes, IMAGE_SCRAM_CREDENTIALS, "users");
    struct alter_user_scram_credentials_request_upsertion upsertion = {
        .name = SLICE_LITERAL("alice"),
        .mechanism = ENTITIES_SHA_256,
        .iterations = 4096,
        .salt = SLICE_LITERAL("salt"),
        .salted_password = SLICE_LITERAL("0123456789abcdef0123456789abcdef")};
    struct alter_user_scram_credentials_request_deletion deletion = {.name = upsertion.name,
                                                                     .mechanism = ENTITIES_SHA_256};
    struct alter_user_scram_credentials_request request = {.deletions = {&deletion, !creates},
                                                           .upsertions = {&upsertion, creates}};
    struct alter_user_scram_credentials_response response;
    FACTS_REQUEST(shapes, API_ALTER_USER_SCRAM_CREDENTIALS, &request, &response, response.results.items[0].error_code,
                  KAFKA_ERROR_RESOURCE_NOT_FOUND);
    return true;
}

bool entities_change_quota(struct shapes *shapes)
{
    struct alter_client_quotas_request_entity entity = {.entity_type = SLICE_LITERAL("user"),
                                                        .entity_name = SLICE_LITERAL("alice")};
    struct alter_client_quotas_request_op change = {.key = SLICE_LITERAL("producer_byte_rate"),
                                                    .value = 1000000,
                                                    .remove = !entities_toggle(shapes, IMAGE_CLIENT_QUOTAS, "quotas")};
    struct alter_client_quotas_request_entry entry = {.entity = {&entity, 1}, .ops = {&change, 1}};
    struct alter_client_quotas_request request = {.entries = {&entry, 1}};
    struct alter_client_quotas_response response;
    FACTS_REQUEST(shapes, API_ALTER_CLIENT_QUOTAS, &request, &response, response.entries.items[0].error_code,
                  KAFKA_ERROR_NONE);
    return true;
}

/* ---- features ---- */

static int64_t entities_read_feature(const struct image *image, const struct fact *fact)
{
    const struct image_feature *feature = image_feature_named(image, fact->key);
    return feature == NULL ? 0 : feature->level;
}

static void entities_request_level(struct shapes *shapes, const char *name, int64_t level)
{
    struct update_features_request_feature_update_key update = {.feature = slice_from_string(name),
                                                                .max_version_level = (int16_t)level,
                                                                .upgrade_type =
                                                                    level > 0 ? ENTITIES_UPGRADE : ENTITIES_DOWNGRADE};
    struct update_features_request request = {.timeout_ms = CALL_MS, .feature_updates = {&update, 1}};
    struct update_features_response response;
    cluster_say(shapes->cluster, "%s=%d", name, (int)level);
    FACTS_REQUEST(shapes, API_UPDATE_FEATURES, &request, &response, response.error_code, KAFKA_ERROR_NONE);
}

/* It is switched off and on again, because the promises and the undelete need eligible leader replicas. */
bool entities_change_feature(struct shapes *shapes)
{
    static const char *const names[] = {"group.version", "streams.version", "eligible.leader.replicas.version"};
    struct fact fact = {entities_read_feature, "",
                        .key = names[cluster_between(shapes->cluster, 0, COUNT_OF(names) - 1)]};
    for (fact.value = 0; fact.value <= 1; fact.value++) {
        entities_request_level(shapes, fact.key, fact.value);
        facts_add(shapes, fact);
        facts_check(shapes);
    }
    return true;
}

bool entities_upgrade_voters(struct shapes *shapes)
{
    if (shapes->is_dynamic || shapes->topology->voter_count == 0)
        return false;
    entities_request_level(shapes, "kraft.version", 1);
    shapes->is_dynamic = true;
    health_await(shapes);
    if (quorum_kraft_version(metadata_quorum(health_controller(shapes))) != 1)
        cluster_broke(shapes->cluster, "K37: the quorum is static, but kraft.version=1 was acknowledged");
    return true;
}
