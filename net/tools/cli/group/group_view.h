/* net/tools/cli/group/group_view.h -- what the `group` command asks brokers about a group: its coordinator, its
 * offsets, the ends of the partitions, who reads them.
 *
 * Core: the command line's one thread. Memory: cli->arena. Errors: every function says why when it gives false. */
#ifndef RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_VIEW_H
#define RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_VIEW_H

#include "core/group/overview.h"
#include "net/tools/cli/cli.h"

typedef struct describe_groups_response_described_group group_described;
typedef struct describe_groups_response_described_group_member group_described_member;

enum { GROUP_NO_RECORD = -1, GROUP_NOT_TOLD = -2 }; /* instead of an offset */

#define GROUP_KNOWN_CELL(number) ((number) < 0 ? "-" : CLI_INTEGER(number))

struct group_position {
    struct slice topic;
    struct uuid topic_id;
    int32_t partition, leader, leader_epoch;
    int64_t committed; /* -1: none. Of a share group: the start offset */
    int64_t share_lag; /* -1: unknown, or not of a share group */
    int64_t end;       /* -1: unknown */
    int64_t chosen;    /* where it should be, or GROUP_... */
    struct slice committed_metadata, chosen_metadata; /* the text that a consumer commits with an offset */
    const group_described_member *member; /* NULL in a share group, whose partitions have several */
};

enum group_end { GROUP_HIGH_WATERMARK, GROUP_LAST_STABLE_OFFSET, GROUP_LOG_END_OFFSET };

struct group_view {
    struct cli *cli;
    struct slice id;
    int32_t coordinator;
    enum group_type type;              /* classic until a description says otherwise */
    struct metadata_response metadata; /* of all topics */
    struct group_position *items;      /* sorted by topic and partition */
    int32_t count;
    enum group_end _end; /* what ListOffsets takes for the latest offset */
};

struct group_views {
    struct group_view *items;
    int32_t count;
};

/* The groups of one broker, waiting while its coordinator is loading. */
bool group_list_at(struct cli *cli, int32_t node, const struct list_groups_request *request,
                   struct list_groups_response *response);
/* Finds the coordinator, waiting while there is none, and asks for all topics. */
bool group_open(struct group_view *view, struct cli *cli, const char *id);
/* The same for one more group, and for each distinct name after the subcommand. The views share their metadata. */
bool group_open_another(struct group_views *groups, struct cli *cli, struct slice id);
bool group_open_named(struct group_views *groups, struct cli *cli);
/* Of whatever type the group is. */
bool group_describe_one(struct group_view *view, struct group_overview *overview);
/* The same, but an error such as GROUP_ID_NOT_FOUND is left in the overview. */
bool group_look_up(struct group_view *view, struct group_overview *overview);
/* All committed offsets become items. */
bool group_read_offsets(struct group_view *view);
/* Partitions that members are assigned become items, too, and get their member. What cannot be read is left out. */
bool group_read_assignments(struct group_view *view, const struct group_overview *overview);
/* partition -1: all of the topic. */
bool group_add_topic(struct group_view *view, const char *topic, int32_t partition);
/* timestamp: milliseconds, -1 the end, -2 the beginning; the answers go to `end` or `chosen`. */
bool group_ask_offsets(struct group_view *view, int64_t timestamp, bool chosen);
/* A copy of the sorted positions whose `end` is of this kind, or -1. NULL: the reason has been printed. */
const struct group_position *group_ask_ends(const struct group_view *view, enum group_end end);
void group_sort(struct group_view *view);
/* NULL: there is none. */
const struct metadata_response_metadata_response_topic *group_find_topic(const struct group_view *view,
                                                                         struct slice name, struct uuid id);
struct group_position *group_find_position(struct group_view *view, struct slice topic, int32_t partition);
/* Finds or adds the item. The topic is given by name or, if that is empty, by id. NULL: no memory. */
struct group_position *group_add_position(struct group_view *view, struct slice name, struct uuid id,
                                          int32_t partition);
/* A reset of that partition has failed: it no longer has a `chosen` offset. */
void group_note_refused(struct group_view *view, struct slice name, struct uuid id, int32_t partition);
int64_t group_position_lag(const struct group_position *position); /* -1: unknown */
/* Describes the group, and reads its partitions with their offsets and ends. If one has no offset, `chosen` is their
 * beginning. */
bool group_read_lag(struct group_view *view, struct group_overview *overview);
/* After that: all that the partition holds, if the group has no offset in it. Otherwise, or if unknown, -1. */
int64_t group_position_records_without_offset(const struct group_position *position);
/* Says so if some groups have no coordinator, and so are in no broker's list. The metadata is that of all topics. */
void group_warn_of_missing(const struct metadata_response *metadata);

/* ---- group_types.c ----------------------------------------------------------------------------------------------- */

/* For a type other than classic. The error in the overview is GROUP_ID_NOT_FOUND if the group is not of that type. */
bool group_describe_as(struct group_view *view, enum group_type type, struct group_overview *overview);
bool group_read_share_offsets(struct group_view *view);
/* These two take sorted items. The first sets their `chosen` offsets; the second deletes all of their topics'. */
bool group_alter_share_offsets(struct group_view *view);
bool group_delete_share_offsets(struct group_view *view);

#endif
