/* core/config/internal.h -- how fields are kept; only for the files of this room. */
#ifndef RINGMAIN_CORE_CONFIG_INTERNAL_H
#define RINGMAIN_CORE_CONFIG_INTERNAL_H

#include "core/config/config.h"
#include "io/base/why.h"

enum config_store {
    STORE_NONE,
    STORE_BOOL,
    STORE_INT,
    STORE_SHORT,
    STORE_LONG,
    STORE_DOUBLE,
    STORE_STRING,
    STORE_LIST,
    STORE_CLASS,
    STORE_PASSWORD,
    STORE_CLEANUP,
    STORE_COMPRESSION,
    STORE_TIMESTAMP,
    STORE_DURABILITY,
    STORE_VALIDATION,
    STORE_STRATEGY,
    STORE_MIRROR,
};

/* Checks `text` and puts it into the field of `base` (NULL: only checks). Text fields keep the pointer `text`, which is
 * NUL-terminated. A NULL text stores Kafka's null. */
bool config_store_value(const struct config_key *key, const char *text, void *base,
                        char why[WHY_SIZE]) MUST_CHECK;

/* Walks a comma separated list; false at its end. Items are trimmed; an empty list has no items. */
bool config_next_item(const char **rest, struct slice *item);
bool config_list_has(const char *list, const char *name); /* ignores the case */

/* Says which keys do nothing, and which were meant by slips. */
enum err config_name_idle_keys(const struct config_settings *node, struct arena *arena,
                               struct config_problems *problems) MUST_CHECK;

/* config_meant_key for listener.name.<listener>[.<mechanism>].<key>: the name with the key corrected. */
const char *config_meant_listener_key(const char *name, struct arena *arena);

bool config_are_ip_limits(const char *text);

/* Encodings of a file. Java reads Latin-1; people save UTF-8 as well, and each line is taken as what it is. */
bool config_is_utf8(struct slice text);

/* Roles, voters and bootstrap servers of a configuration whose plain fields are filled in; then, with its listeners,
 * whether they fit together. */
enum err config_load_quorum(struct broker_config *config, struct arena *arena, struct config_problems *problems,
                            const struct config_settings *node) MUST_CHECK;
enum err config_check_cluster(const struct broker_config *config, struct arena *arena, struct config_problems *problems,
                              const struct config_settings *node) MUST_CHECK;
/* Listeners of a configuration whose plain fields and roles are filled in. */
enum err config_load_listeners(struct broker_config *config, struct arena *arena, struct config_problems *problems,
                               const struct config_layers *layers) MUST_CHECK;
/* The security settings of those listeners, and the keys with a listener prefix. */
enum err config_check_listener_keys(const struct broker_config *config, struct arena *arena,
                                    struct config_problems *problems, const struct config_layers *layers) MUST_CHECK;
bool config_is_listener_key(const struct config_key *key);                    /* listener.name.x.key is read too */
enum err config_load_authorization(struct broker_config *config, struct arena *arena, struct config_problems *problems,
                                   const struct config_settings *node) MUST_CHECK; /* after the listeners */
enum err config_load_http(struct broker_config *config, struct arena *arena, struct config_problems *problems,
                          const struct config_settings *node) MUST_CHECK; /* after the listeners */
/* tiered.c. The first replaces the configured prefixes of the plugins' keys with the usual ones. */
enum err config_rename_plugin_keys(const struct broker_config *config, const struct config_settings *node,
                                   struct arena *arena, struct config_settings *renamed) MUST_CHECK;
enum err config_load_tiered(struct broker_config *config, struct arena *arena, struct config_problems *problems,
                            const struct config_settings *node) MUST_CHECK; /* after the roles */
struct slice config_key_pair_id(const char *name); /* null: the key does not name a private key file */
int config_line_of(const struct config_settings *settings, const char *name); /* 0: not in the file */

#endif
