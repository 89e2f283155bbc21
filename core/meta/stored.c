/* core/meta/stored.c -- the metadata entities that the image stores as their records: ACLs, SCRAM credentials,
 * client quotas, delegation tokens and the state of a migration from ZooKeeper.
 *
 * Each says what the key of a record is and which record removes it, as Kafka's AclsDelta, ScramDelta,
 * ClientQuotasDelta and DelegationTokenDelta do; core/meta/table.c does the rest. An entity that is to be enforced gets
 * a `copy` of its own, which builds its typed index after table_copy. */
#include "core/meta/credentials.h"
#include "core/meta/internal.h"
#include "core/meta/quotas.h"

#include <stdlib.h>

static enum err acls_fold(struct image_builder *builder, const struct meta_record *record)
{
    bool is_removal = record->type == META_REMOVE_ACL;
    struct wire_writer key;
    wire_writer_init(&key, builder->mem);
    wire_put(&key, is_removal ? &record->remove_acl.id : &record->acl.id, sizeof(struct uuid));
    return table_fold(builder, IMAGE_ACLS, &key, is_removal ? NULL : record);
}

static enum err acls_copy(struct image_builder *builder, struct image *image)
{
    enum err err = table_copy(builder, IMAGE_ACLS, image);
    struct image_table *table = image->tables[IMAGE_ACLS];
    return err == ERR_OK && table != NULL && table->index == NULL ? acl_index_build(builder, table) : err;
}

static bool acls_write(const struct image *image, struct image_writer *writer)
{
    return table_write(image, IMAGE_ACLS, writer);
}

const struct image_entity image_entity_acls = {.fold = acls_fold, .copy = acls_copy, .write = acls_write};

static enum err scram_fold(struct image_builder *builder, const struct meta_record *record)
{
    struct wire_writer key;
    wire_writer_init(&key, builder->mem);
    if (record->type == META_REMOVE_SCRAM_CREDENTIAL) {
        table_key_add(&key, record->remove_scram_credential.name);
        wire_put_i8(&key, record->remove_scram_credential.mechanism);
        return table_fold(builder, IMAGE_SCRAM_CREDENTIALS, &key, NULL);
    }
    table_key_add(&key, record->scram_credential.name);
    wire_put_i8(&key, record->scram_credential.mechanism);
    return table_fold(builder, IMAGE_SCRAM_CREDENTIALS, &key, record);
}

static int quotas_compare_types(const void *a, const void *b)
{
    const struct client_quota_record_entity *x = a, *y = b;
    return slice_compare(x->entity_type, y->entity_type);
}

/* The entity is a map from type (user, client-id, ip) to name, in any order; a null name is the default entity. */
static enum err quotas_fold(struct image_builder *builder, const struct meta_record *record)
{
    const struct client_quota_record *quota = &record->client_quota;
    size_t count = quota->entity.count < 0 ? 0 : (size_t)quota->entity.count;
    struct client_quota_record_entity *parts =
        ARENA_ARRAY(&builder->_arena, struct client_quota_record_entity, count + 1);
    if (parts == NULL)
        return ERR_NO_MEMORY;
    for (size_t i = 0; i < count; i++)
        parts[i] = quota->entity.items[i];
    qsort(parts, count, sizeof *parts, quotas_compare_types);
    struct wire_writer key;
    wire_writer_init(&key, builder->mem);
    for (size_t i = 0; i < count; i++) {
        table_key_add(&key, parts[i].entity_type);
        table_key_add(&key, parts[i].entity_name);
    }
    table_key_add(&key, quota->key);
    return table_fold(builder, IMAGE_CLIENT_QUOTAS, &key, quota->remove ? NULL : record);
}

static enum err quotas_copy(struct image_builder *builder, struct image *image)
{
    enum err err = table_copy(builder, IMAGE_CLIENT_QUOTAS, image);
    struct image_table *table = image->tables[IMAGE_CLIENT_QUOTAS];
    if (err != ERR_OK || table == NULL || table->index != NULL)
        return err;
    return quota_rules_build(table, builder->mem, &builder->_arena);
}

static bool quotas_write(const struct image *image, struct image_writer *writer)
{
    return table_write(image, IMAGE_CLIENT_QUOTAS, writer);
}

const struct image_entity image_entity_quotas = {.fold = quotas_fold, .copy = quotas_copy, .write = quotas_write};

static enum err tokens_fold(struct image_builder *builder, const struct meta_record *record)
{
    bool is_removal = record->type == META_REMOVE_DELEGATION_TOKEN;
    struct wire_writer key;
    wire_writer_init(&key, builder->mem);
    table_key_add(&key, is_removal ? record->remove_delegation_token.token_id : record->delegation_token.token_id);
    return table_fold(builder, IMAGE_DELEGATION_TOKENS, &key, is_removal ? NULL : record);
}

static enum err tokens_copy(struct image_builder *builder, struct image *image)
{
    enum err err = table_copy(builder, IMAGE_DELEGATION_TOKENS, image);
    const struct image_table *table = image->tables[IMAGE_DELEGATION_TOKENS];
    if (err != ERR_OK || table == NULL || table->index != NULL || !image_enables_delegation_tokens(image))
        return err;
    return credentials_index_tokens(builder, image);
}

static bool tokens_write(const struct image *image, struct image_writer *writer)
{
    return table_write(image, IMAGE_DELEGATION_TOKENS, writer);
}

const struct image_entity image_entity_tokens = {.fold = tokens_fold, .copy = tokens_copy, .write = tokens_write};

/* One value for the whole cluster. Kafka 4 ignores it; Kafka 3 reads from it whether a migration has completed. */
static enum err zk_migration_fold(struct image_builder *builder, const struct meta_record *record)
{
    struct wire_writer key;
    wire_writer_init(&key, builder->mem);
    return table_fold(builder, IMAGE_ZK_MIGRATION, &key, record);
}

#define STORED_ENTITY(name, id)                                                                                        \
    static enum err name##_copy(struct image_builder *builder, struct image *image)                                    \
    {                                                                                                                  \
        return table_copy(builder, id, image);                                                                         \
    }                                                                                                                  \
    static bool name##_write(const struct image *image, struct image_writer *writer)                                   \
    {                                                                                                                  \
        return table_write(image, id, writer);                                                                         \
    }                                                                                                                  \
    const struct image_entity image_entity_##name = {.fold = name##_fold, .copy = name##_copy, .write = name##_write};

STORED_ENTITY(scram, IMAGE_SCRAM_CREDENTIALS)
STORED_ENTITY(zk_migration, IMAGE_ZK_MIGRATION)
