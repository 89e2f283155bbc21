/* core/group/news.h -- what a group machine reports for the broker's log.
 *
 * The machine calls machine->report at once, in the middle of a change, so that function must not call the machine.
 * Core: as the group machine. Memory: the slices are valid only during the call. Clients choose their text.
 */
#ifndef RINGMAIN_CORE_GROUP_NEWS_H
#define RINGMAIN_CORE_GROUP_NEWS_H

#include "core/group/group.h"

enum group_news_kind {
    GROUP_NEWS_REBALANCE, /* it starts; of a modern group: its epoch has risen */
    GROUP_NEWS_STABLE,
    GROUP_NEWS_EMPTY,
    GROUP_NEWS_MEMBER_SILENT,
    GROUP_NEWS_MEMBER_LATE, /* it has not come again for a rebalance, or not taken its assignment */
    GROUP_NEWS_REGEX_TOO_SLOW,
    GROUP_NEWS_ASSIGNMENT_TOO_LARGE,
    GROUP_NEWS_OFFSETS_EXPIRED,
    GROUP_NEWS_OFFSETS_OF_DELETED_TOPIC,
    GROUP_NEWS_EXPIRED, /* the group itself */
};

/* All are empty if no member is concerned. */
struct group_news_member {
    struct slice id, client_id, client_host;
    struct slice client_reason; /* from its JoinGroup or LeaveGroup (KIP-800) */
};

struct group_news {
    enum group_news_kind kind;
    struct slice group;
    enum group_type type;
    int32_t generation, member_count;
    const char *reason;              /* REBALANCE, STABLE and EMPTY: what started the rebalance */
    int64_t duration_ms;             /* STABLE and EMPTY: how long it took */
    struct group_news_member member; /* REBALANCE and MEMBER_* */
    struct slice topic;              /* OFFSETS_* */
    int32_t partition_count;         /* likewise */
};

#endif
