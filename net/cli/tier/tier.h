/* net/cli/tier/tier.h -- `ringmain tier`: the commands for tiered storage, and their blocking access to the bucket.
 *
 * Thread: the command line's only one. Memory: cli->arena. Errors: a function that returns false has printed why.
 */
#ifndef RINGMAIN_NET_CLI_TIER_TIER_H
#define RINGMAIN_NET_CLI_TIER_TIER_H

#include "core/config/config.h"
#include "core/objects/backup.h"
#include "core/objects/chunks.h"
#include "core/s3/s3.h"
#include "net/cli/cli.h"

struct tier_store {
    struct cli *cli;
    const char *config_file, *overrides[CLI_REPEAT_MAX]; /* set by the options */
    int override_count;

    struct config_settings node_settings;
    const struct broker_config *config;
    struct s3_settings settings;
    struct s3_client *client;
    struct s3_entry *entries; /* after tier_store_list: all objects under the prefix, sorted by key */
    int entry_count;
};

/* clang-format off */
#define TIER_STORE_OPTIONS(store)                                                                                      \
    {"-c, --config", "FILE", "Take the bucket and its credentials from a broker's configuration file.",                \
     .texts = &(store)->config_file},                                                                                  \
    {"--override", "KEY=VALUE", "Set a key of that configuration. May be repeated.",                                   \
     .texts = (store)->overrides, .count = &(store)->override_count}
/* clang-format on */

struct tier_transfer {
    enum tier_method { TIER_GET, TIER_PUT, TIER_DELETE } method;
    const char *key;
    struct object_range range; /* of a GET; not empty */
    struct slice bytes;        /* to PUT, or after a GET what was read */
    enum err err;              /* ERR_OK, ERR_NOT_FOUND, or ERR_CORRUPT for an object that is shorter than the range */
};

int tier_command(int argc, char **argv);
int tier_status_command(int argc, char **argv);
int tier_verify_command(int argc, char **argv);
int tier_restore_command(int argc, char **argv);

bool tier_store_open(struct tier_store *store, struct cli *cli) MUST_CHECK; /* after cli_connect */
void tier_store_close(struct tier_store *store);                            /* also after a failed open */
bool tier_store_list(struct tier_store *store, const char *prefix) MUST_CHECK;
const struct s3_entry *tier_store_find(const struct tier_store *store, const char *key); /* in the listing, or NULL */
const struct s3_entry *tier_store_find_object(const struct tier_store *store, const struct object_name *name,
                                              enum object_kind kind);
/* The config->private_key_file_count keys of encrypted segments. */
bool tier_store_read_keys(struct tier_store *store, const struct chunks_private_key **keys) MUST_CHECK;
/* Runs them in parallel. What is read lies in the arena. */
bool tier_store_transfer(struct tier_store *store, struct tier_transfer *transfers, int count,
                         struct arena *arena) MUST_CHECK;
/* A whole object of the listing, which must still exist. */
bool tier_store_read(struct tier_store *store, const struct s3_entry *entry, struct slice *bytes) MUST_CHECK;
/* After the listing. owner->id is zero if there is no owner object. */
bool tier_store_read_owner(struct tier_store *store, struct backup_owner *owner) MUST_CHECK;

const char *tier_printable(const char *key, char text[OBJECT_KEY_SIZE]);

#endif
