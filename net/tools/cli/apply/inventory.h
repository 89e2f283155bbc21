/* net/tools/cli/apply/inventory.h -- the topics, users, ACLs and quotas that a file declares or that a cluster has.
 *
 * Each list is sorted, and has no duplicates. Only the inventory of a file has places.
 * Thread: the command line's. Memory: the arena's.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_APPLY_INVENTORY_H
#define RINGMAIN_NET_TOOLS_CLI_APPLY_INVENTORY_H

#include "core/auth/credential/scram_keys.h"
#include "core/meta/acl.h"
#include "core/meta/quotas.h"
#include "net/tools/cli/apply/document.h"
#include "net/tools/cli/cli.h"

#include <stdlib.h>

enum { INVENTORY_ACLS_MAX = 100000 }; /* in a file */

/* The settings are a kind of their own only for --prune. */
enum inventory_kind {
    INVENTORY_TOPICS,
    INVENTORY_USERS,
    INVENTORY_ACLS,
    INVENTORY_QUOTAS,
    INVENTORY_CONFIGS,
    INVENTORY_KIND_COUNT
};

/* The lists of managedPrefixes. */
enum inventory_prefix_kind {
    INVENTORY_TOPIC_PREFIXES,
    INVENTORY_GROUP_PREFIXES,
    INVENTORY_TRANSACTION_PREFIXES,
    INVENTORY_USER_PREFIXES,
    INVENTORY_PRINCIPAL_PREFIXES,
    INVENTORY_CLIENT_PREFIXES,
    INVENTORY_PREFIX_KIND_COUNT
};

struct inventory_setting {
    struct slice key;
    const char *value;
    struct document_place place;
};

struct inventory_topic {
    struct slice name;
    struct document_place place, partitions_place, factor_place;
    int32_t partitions, factor;         /* -1: the file leaves it open */
    struct inventory_setting *settings; /* those of the topic itself, sorted */
    int setting_count;
    bool is_internal;
};

struct inventory_user {
    struct slice name;
    struct document_place place, password_place;
    unsigned mechanisms;                   /* bit n: enum scram_mechanism n; 0: the file leaves them open */
    int32_t iterations[SCRAM_SHA_512 + 1]; /* 0: likewise */
    const char *password_file, *password_variable;
    struct slice password; /* null: the file has none, or it has not been read yet */
    bool is_settled;       /* its password needs no further check */
};

struct inventory_acl {
    struct acl_binding binding;
    struct document_place place;
    int entry;        /* its position in the file's list */
    bool is_verbatim; /* it is neither checked nor rewritten */
};

struct inventory_quota {
    struct quota_rule rule;
    struct document_place place;
};

struct inventory_warning {
    struct document_place place;
    const char *text;
};

struct inventory {
    struct inventory_topic *topics;
    struct inventory_user *users;
    struct inventory_acl *acls;
    struct inventory_quota *quotas;
    int topic_count, user_count, acl_count, quota_count;
    bool lacks_authorizer;
    /* Only of a file: */
    bool has_prefixes; /* false: it manages the whole cluster */
    struct names prefixes[INVENTORY_PREFIX_KIND_COUNT];
    struct inventory_warning *warnings;
    int warning_count;
};

/* ---- inventory.c: the file's words, the order, and the prefixes -------------------------------------------------- */

extern const char *const inventory_kind_names[INVENTORY_KIND_COUNT];
extern const char *const inventory_resource_keys[ACL_USER + 1];
extern const char *const inventory_entity_keys[QUOTA_PART_COUNT], *const inventory_default_keys[QUOTA_PART_COUNT];
extern const char *const inventory_quota_keys[QUOTA_KIND_COUNT];

int inventory_kind_named(struct slice name); /* -1: unknown */
int inventory_compare_acls(const void *a, const void *b);
int inventory_compare_quotas(const void *a, const void *b);
/* The key is the first member of an item: a name, a binding or an entity. NULL: it is not there. */
#define INVENTORY_FIND(key, items, count, compare)                                                                     \
    ((__typeof__(items))((count) == 0 ? NULL : bsearch(key, items, (size_t)(count), sizeof *(items), compare)))
/* Reassignments set these keys, and remove them again. */
bool inventory_is_throttle(struct slice key);
/* NULL: the topic is NULL, or does not set the key. */
const char *inventory_topic_value(const struct inventory_topic *topic, struct slice key);

/* Whether the file may prune it. */
bool inventory_manages(const struct inventory *file, enum inventory_prefix_kind kind, struct slice name);
bool inventory_manages_resource(const struct inventory *file, const struct acl_binding *acl);
bool inventory_manages_principal(const struct inventory *file, struct slice principal);
bool inventory_manages_quota(const struct inventory *file, const struct quota_entity *entity);

/* ---- inventory_file.c -------------------------------------------------------------------------------------------- */

/* It reads no password. */
bool inventory_parse(struct slice text, struct arena *arena, struct inventory *inventory,
                     struct document_problem *problem) MUST_CHECK;

/* ---- inventory_cluster.c; false: the error has been printed ------------------------------------------------------ */

struct inventory_query {
    struct cli *cli;
    int32_t node;
    struct arena *arena;
    bool kinds[INVENTORY_KIND_COUNT];
    const struct inventory *selection; /* the topics whose settings are read; may be NULL */
    bool tries_acls;                   /* the ACLs are read if the caller may, whatever `kinds` says */
    bool reads_all_settings;           /* also those of the other managed topics, unless they are internal */
};

bool inventory_read(const struct inventory_query *query, struct inventory *inventory) MUST_CHECK;
/* A partition has additional replicas while it is reassigned. This takes them out of the topics' factors, if the active
 * controller tells which they are. */
void inventory_discount_reassignments(struct cli *cli, struct arena *arena, struct inventory *inventory);
/* cli_call with another arena. */
bool inventory_call(struct cli *cli, struct arena *arena, int32_t node, int16_t api_key, const void *request,
                    void *response) MUST_CHECK;

#endif
