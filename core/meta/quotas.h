/* core/meta/quotas.h -- the client quotas of an image, and which of them applies to a client.
 *
 * A rule holds the limits of one entity: a user, a client id, both, or an IP address. Each part of an entity is a name
 * or the default. The rules are an index of the image's ClientQuotaRecords, built when those change. A record with an
 * entity type or a key that this build does not know stays in the image, but has no rule.
 *
 * Threads: any shard that holds the image. Memory: the image's.
 * Kafka: KIP-13, KIP-55, KIP-124, KIP-599, KIP-612; the precedence is DefaultQuotaCallback's.
 */
#ifndef RINGMAIN_CORE_META_QUOTAS_H
#define RINGMAIN_CORE_META_QUOTAS_H

#include "core/meta/image.h"
#include "core/meta/table.h"

enum quota_kind { QUOTA_PRODUCE, QUOTA_FETCH, QUOTA_REQUEST, QUOTA_MUTATION, QUOTA_CONNECTION, QUOTA_KIND_COUNT };
enum quota_part { QUOTA_USER, QUOTA_CLIENT_ID, QUOTA_IP, QUOTA_PART_COUNT };

extern const char *const quota_keys[QUOTA_KIND_COUNT];         /* "producer_byte_rate", ... */
extern const char *const quota_entity_types[QUOTA_PART_COUNT]; /* "user", "client-id", "ip" */
int quota_kind_named(struct slice key);                        /* -1: unknown */
int quota_part_named(struct slice entity_type);                /* -1: unknown */

struct quota_entity {
    bool has[QUOTA_PART_COUNT];
    struct slice names[QUOTA_PART_COUNT]; /* null: the default, or a part that it does not have */
};

struct quota_rule {
    struct quota_entity entity;
    bool is_set[QUOTA_KIND_COUNT];
    double limits[QUOTA_KIND_COUNT];
};

struct quota_rules {
    uint16_t levels[QUOTA_KIND_COUNT]; /* a bit for each level of precedence that has a limit of this kind */
    int32_t count;
    struct quota_rule items[]; /* in the order of quota_entity_compare */
};

/* NULL: the cluster has no quotas. */
static inline const struct quota_rules *image_quotas(const struct image *image)
{
    return image->tables[IMAGE_CLIENT_QUOTAS] == NULL ? NULL : image->tables[IMAGE_CLIENT_QUOTAS]->index;
}

int quota_entity_compare(const struct quota_entity *a, const struct quota_entity *b);

/* Both accept NULL for `rules`, and return NULL if there is no such rule. */
const struct quota_rule *quota_rule_of(const struct quota_rules *rules, const struct quota_entity *entity);
/* The most specific rule that has a limit of this kind. A rule does not apply if it has a part that is empty here, not
 * even as the default. Clients share the limit if they agree in the parts that the rule has. */
const struct quota_rule *quota_rule_for(const struct quota_rules *rules, enum quota_kind kind, struct slice user,
                                        struct slice client_id);

/* For the builder: sets the index of a new table. */
enum err quota_rules_build(struct image_table *table, struct mem *mem, struct arena *scratch) MUST_CHECK;

#endif
