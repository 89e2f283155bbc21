/* net/tools/cli/tier/tier.h -- `ringmain tier`: the commands for tiered storage, and their blocking access to the
 * bucket.
 *
 * Thread: the command line's only one. Memory: cli->arena. Errors: a function that returns false has printed why.
 * tier_problem also keeps the sentence for the JSON output; a command exits with 1 if there was any.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TIER_TIER_H
#define RINGMAIN_NET_TOOLS_CLI_TIER_TIER_H

#include "core/config/config.h"
#include "core/tier/objects/backup.h"
#include "core/tier/objects/chunks.h"
#include "core/tier/s3/s3.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/local_node.h"

struct tier_store {
    struct cli *cli;
    const char *config_file, *overrides[CLI_REPEAT_MAX]; /* set by the options */
    int override_count;
    bool reads_variables;

    struct config_settings node_settings;
    const struct broker_config *config;
    struct s3_settings settings;
    struct s3_client *client;
    struct s3_entry *entries; /* after tier_store_list: all objects under the prefix, sorted by key */
    int entry_count;
    const char **problems;
    int problem_count;
    bool is_versioned; /* as far as the transfers have shown */
};

#define TIER_ARCHIVE_NOTE                                                                                              \
    "Consumers cannot read archived objects. Remove the lifecycle rule, restore them, and copy them to a storage "     \
    "class that can be read at once."
#define TIER_GAP_NOTE                                                                                                  \
    "If the objects of those offsets are still in the bucket, put the lost ones back from a noncurrent version or a "  \
    "copy of the bucket, and restore again. A .log object is a segment file, which `ringmain dump` can read."

struct tier_options {
    struct tier_store store; /* not open yet */
    bool executes, rehearses, is_forced, reads_contents, deletes_orphans;
    int64_t min_age_s;
};

struct tier_transfer {
    enum tier_method { TIER_GET, TIER_PUT, TIER_DELETE } method;
    const char *key;
    struct object_range range; /* of a GET; not empty */
    struct slice bytes;        /* to PUT, or after a GET what was read */
    enum err err;              /* ERR_OK, ERR_NOT_FOUND, or ERR_CORRUPT for an object that is shorter than the range */
    bool may_be_refused;       /* a GET that the store refuses for this object does not stop the others */
    const char *refusal;       /* why it did; NULL: it did not */
};

int tier_command(int argc, char **argv);
/* After cli_connect. */
bool tier_status(struct cli *cli, const struct tier_options *options);
bool tier_verify(struct cli *cli, const struct tier_options *options);
bool tier_restore(struct cli *cli, const struct tier_options *options);

bool tier_store_open(struct tier_store *store, struct cli *cli) MUST_CHECK;              /* after cli_connect */
void tier_store_close(struct tier_store *store);                                         /* also after a failed open */
bool tier_store_list(struct tier_store *store, const char *prefix) MUST_CHECK;           /* replaces the last listing */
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

/* When the upload of each segment began, by its manifest. -1: the manifest cannot be read. */
bool tier_store_read_times(struct tier_store *store, const struct s3_entry *const *manifests, int count,
                           int64_t *times_ms) MUST_CHECK;

bool tier_problem(struct tier_store *store, const char *format, ...) PRINTF_LIKE(2, 3); /* always false */
const char *tier_versions_note(const struct tier_store *store);
/* Adds "is_ok", "is_versioned" and "problems" to the object, whose reference it takes, and prints it. */
void tier_print_json(const struct tier_store *store, bool is_ok, struct json *document);
struct json *tier_json_texts(const char *const *texts, int count);
const char *tier_printable(const char *key, char text[OBJECT_KEY_SIZE]);

#endif
