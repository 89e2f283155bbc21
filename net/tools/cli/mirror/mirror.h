/* net/tools/cli/mirror/mirror.h -- what the subcommands of `ringmain mirror` share.
 *
 * They work in rounds. A round reads the topics of both clusters, and then copies or checks their metadata. Its calls
 * block, but run the event loop, in which the copier goes on with the records. A pointer to one of the copier's
 * partitions must therefore not be kept across a call in `run`, whose assignment can change at any time.
 *
 * Memory: the round's arena. Errors: a round collects its problems and goes on with whatever they do not affect. It
 * sends nothing once its arena has failed, so a list that is incomplete for lack of memory changes no cluster.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_MIRROR_MIRROR_H
#define RINGMAIN_NET_TOOLS_CLI_MIRROR_MIRROR_H

#include "core/config/config.h"
#include "core/config/mirror_setting.h"
#include "core/meta/acl.h"
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "io/base/pattern.h"
#include "net/client/offsets.h"
#include "net/tools/cli/cli.h"
#include "net/tools/mirror/copier.h"

#define MIRROR_GROUP_PREFIX "ringmain-mirror-"

enum { MIRROR_ARENA_BYTES = 1 << 30 };

struct mirror_patterns {
    struct mirror_pattern {
        const char *text;
        struct pattern *compiled;
    } * items;
    int count;
};

struct mirror_filter {
    struct mirror_patterns include, exclude;
};

struct mirror {
    struct cli *cli;      /* its client is the destination's, and has the event loop */
    struct client source; /* failover has none */
    struct network_channel channels[MIRROR_SIDES];
    const char *name, *group;
    struct names named_topics; /* on the command line; none: all */
    struct mirror_filter topics, groups;
    struct names local_principals;
    int64_t refresh_ms, throttled_rate;
    bool copies_acls, follows_deletions;
};

typedef struct metadata_response_metadata_response_topic mirror_metadata;

/* A topic in one of the clusters. */
struct mirror_topic_side {
    const mirror_metadata *metadata; /* NULL: the cluster does not list it */
    bool has_settings, is_on_ringmain;
    struct config_settings overrides;
    struct config_settings essentials; /* the effective values of the keys of mirror_setting_is_essential */
    struct slice setting;              /* of ringmain.mirror; may be empty */
};

struct mirror_topic {
    struct slice name;
    struct mirror_topic_side sides[MIRROR_SIDES];
    enum mirror_state state;
    const char *cause; /* why it is waiting or stopped, or why it or its new partitions are not created */
    bool is_selected;  /* by the patterns of the file */
};

struct mirror_round {
    struct mirror *mirror;
    struct arena arena;
    bool is_dry_run;     /* changes are only validated */
    bool is_final;       /* it belongs to a switch */
    bool is_hopeless;    /* the switch must not wait for another round */
    bool has_switched;   /* the topics that it lists as mirroring are writable now */
    bool has_created;    /* topics or partitions */
    bool renews_offsets; /* unchanged ones are committed too, so that they do not expire */
    bool has_other_source;
    struct names problems, warnings;
    struct names groups;                              /* that have offsets to copy */
    const char *other_mirror;                         /* the name of one in the destination */
    struct metadata_response *metadata[MIRROR_SIDES]; /* NULL: it could not be read */
    struct mirror_topic *topics;                      /* sorted */
    int topic_count;
};

#define MIRROR_EACH_TOPIC(topic, round)                                                                                \
    for (struct mirror_topic *topic = (round)->topics;                                                                 \
         topic != NULL && topic < (round)->topics + (round)->topic_count; topic++)

static inline int32_t mirror_partition_count(const struct mirror_topic *topic, enum mirror_side side)
{
    return topic->sides[side].metadata == NULL ? 0 : topic->sides[side].metadata->partitions.count;
}

static inline int64_t mirror_now_ms(const struct mirror *mirror)
{
    return io_now_ns(mirror->cli->client.io) / NS_PER_MS;
}

static inline bool mirror_is_interrupted(const struct mirror *mirror)
{
    return mirror->cli->client.interrupts > 0;
}

/* For the authorized operations of a response. INT32_MIN means that the cluster does not tell. */
static inline bool mirror_is_authorized(int32_t operations, enum acl_operation operation)
{
    return operations == INT32_MIN || (operations >> operation & 1) != 0;
}

/* ---- file.c ---- */

/* Also configures both clients. False: the errors have been printed. */
bool mirror_file_read(struct mirror *mirror, const char *path);
bool mirror_filter_selects(struct mirror_round *round, const struct mirror_filter *filter, struct slice name);
void mirror_filter_free(struct mirror_filter *filter);

/* ---- round.c ---- */

/* Set the first four fields. One without a request is left out. */
struct mirror_call {
    int32_t node;
    int16_t api_key, version_max;
    const void *request;
    void *response; /* NULL: there is none, and the round has the problem */
    struct network_call _call;
};

void mirror_round_init(struct mirror_round *round, struct mirror *mirror);
void mirror_round_fini(struct mirror_round *round);
bool mirror_round_is_clean(const struct mirror_round *round); /* it has no problem, and has not run out of memory */
/* These return the text. */
const char *mirror_problem(struct mirror_round *round, const char *format, ...) PRINTF_LIKE(2, 3);
const char *mirror_warning(struct mirror_round *round, const char *format, ...) PRINTF_LIKE(2, 3);
/* Adds the problem "Cannot WHAT 'NAME' in the SIDE: ERROR". `name` may be null. */
const char *mirror_refusal(struct mirror_round *round, enum mirror_side side, const char *what, struct slice name,
                           int16_t error, struct slice message);
/* Sends all requests at once, so that they take one round trip, and waits for the responses. */
void mirror_call_all(struct mirror_round *round, enum mirror_side side, struct mirror_call *calls, int count);
void *mirror_call(struct mirror_round *round, enum mirror_side side, int32_t node, int16_t api_key,
                  const void *request);
/* The calls have the order of the brokers in round->metadata. Returns their number. */
int mirror_call_brokers(struct mirror_round *round, enum mirror_side side, int16_t api_key, const void *request,
                        struct mirror_call **calls);
/* Sets each item's offset, or -1 and a problem. A timestamp of 0 stands for the items' own. */
void mirror_list_offsets(struct mirror_round *round, enum mirror_side side, int64_t timestamp,
                         struct offsets_item *items, int count);

/* ---- report.c ---- */

/* Prints the document's "partitions" as a table and then the problems, or all as JSON. Returns the exit code. */
int mirror_report(struct mirror_round *round, struct json *document);
struct json *mirror_json_names(const struct names *names);

/* ---- topics.c ---- */

/* Finds the topics that the file selects or that have this mirror's setting. False: the destination's are unknown. */
bool mirror_topics_read(struct mirror_round *round);
struct mirror_topic *mirror_topic_find(const struct mirror_round *round, struct slice name);
/* The value of ringmain.mirror for a copy of the topic on that side. */
struct slice mirror_topic_value(struct mirror_round *round, const struct mirror_topic *topic, enum mirror_side side);
/* It is mirroring, and the source's metadata may be copied to it. */
bool mirror_topic_follows(const struct mirror_round *round, const struct mirror_topic *topic);
bool mirror_topic_has_policy(const struct mirror_topic *topic, enum mirror_side side, const char *policy);
struct mirror_assignment mirror_topic_assignment(const struct mirror_topic *topic, int32_t index);
int mirror_topics_partitions(struct mirror_round *round, struct offsets_item **items); /* of the destination */
void mirror_topics_require_created(struct mirror_round *round);

/* ---- settings.c ---- */

typedef struct incremental_alter_configs_request_alter_configs_resource mirror_change;

bool mirror_setting_is_essential(struct slice key);
/* A null value removes the key. */
void mirror_change_add(struct mirror_round *round, mirror_change *change, const char *key, struct slice value);
/* False: a change has an error that is not retriable. */
bool mirror_change_send(struct mirror_round *round, enum mirror_side side, mirror_change *changes, int count);

/* ---- what a round copies; each of these leaves out the partitions that the copier does not have ---- */

void mirror_create_topics(struct mirror_round *round);
void mirror_copy_settings(struct mirror_round *round, const struct mirror_copier *copier); /* and added partitions */
void mirror_copy_log_starts(struct mirror_round *round, const struct mirror_copier *copier);
void mirror_copy_offsets(struct mirror_round *round, const struct mirror_copier *copier);
void mirror_copy_acls(struct mirror_round *round);

/* ---- inspect.c ---- */

void mirror_open_copier(struct mirror *mirror, enum mirror_purpose purpose, struct mirror_copier *copier);
/* Runs a copier of MIRROR_INSPECT or MIRROR_VERIFY until these partitions have ended. */
void mirror_await_copier(struct mirror_round *round, struct mirror_copier *copier, const struct mirror_assignment *list,
                         int count);
/* Lets a copier of MIRROR_INSPECT find the present state of all partitions of the topics that are mirroring. */
void mirror_inspect(struct mirror_round *round, struct mirror_copier *copier);
/* Adds a problem for each of them that is waiting or stopped, unless the one before it has the same cause. */
void mirror_require_healthy(struct mirror_round *round, const struct mirror_copier *copier);
/* The members of the mirror's group. -1: the destination does not have the group. */
int mirror_count_processes(struct mirror_round *round);

/* ---- verify.c; these add problems ---- */

/* For a copy whose retention has deleted records that the source's keeps. */
void mirror_verify_log_starts(struct mirror_round *round, const struct mirror_copier *copier);
/* For a writable topic that lacks the source's last records, and so was not promoted. */
void mirror_verify_writable(struct mirror_round *round);

/* ---- the subcommands, which return the exit code ---- */

int mirror_run(struct mirror *mirror);
int mirror_check(struct mirror_round *round);
int mirror_describe(struct mirror_round *round);
int mirror_verify(struct mirror_round *round);
int mirror_promote(struct mirror_round *round, bool reverses, int64_t wait_ms);
int mirror_failover(struct mirror_round *round);

#endif
