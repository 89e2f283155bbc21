/* net/tools/cli/config_change.h -- a change of settings by `config alter` or `topic alter`, and what it would delete.
 *
 * Core: the command line's one thread. Memory: cli->arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_CONFIG_CHANGE_H
#define RINGMAIN_NET_TOOLS_CLI_CONFIG_CHANGE_H

#include "net/tools/cli/cli.h"

struct config_change {
    int8_t type;                                                /* enum config_resource */
    const char *name;                                           /* of a broker resource, "" means all brokers */
    const char *sets[CLI_REPEAT_MAX], *deletes[CLI_REPEAT_MAX]; /* KEY=VALUE, and KEY */
    int set_count, delete_count;
    bool is_dry_run, is_confirmed;
    bool omits_json; /* another step of the command prints the document */
};

/* config.c. Returns the exit code. */
int config_alter(struct cli *cli, const struct config_change *change);

/* ---- retention_loss.c -------------------------------------------------------------------------------------------- */

/* The counts are of offsets, and whole segments are deleted, so they are upper bounds. */
struct retention_loss {
    bool is_lowered;   /* some partition would retain less, or that could not be ruled out */
    bool is_estimated; /* from the average size of a record, because retention.bytes is lowered */
    bool ends_tiering; /* the records that are only in remote storage count as deleted */
    int32_t topic_count;
    int64_t total_count;     /* the records of the partitions that would retain less */
    int64_t deleted_count;   /* those that exceed the new limits */
    int64_t compacted_count; /* the others, where compaction would be switched on */
    const char *unknown;     /* why the counts are incomplete; NULL: they are complete */
    /* The partitions that exceed the new limits and still lose nothing, because they appear to have one segment. */
    struct retention_unfreed {
        int32_t count;
        int64_t bytes;       /* on their leaders */
        bool is_whole_topic; /* they are all partitions with records of the one topic that is changed */
        bool is_on_kafka;    /* Apache Kafka leads one of them */
        struct slice topic;  /* of the largest */
        int32_t partition;
        int64_t largest_bytes;
    } unfreed;
};

bool retention_loss_is_possible(const struct config_change *change); /* it names a key that limits retention */
/* It never fails and waits only briefly, because a lower retention may be the remedy for a cluster in trouble.
 * Several changes must be those of different topics, sorted by name. */
struct retention_loss retention_loss_count(struct cli *cli, const struct config_change *changes, int count);
void retention_loss_print(const struct retention_loss *loss); /* to standard error */

#endif
