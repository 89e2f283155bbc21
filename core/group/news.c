/* Finds out which member has caused a rebalance, and reports that and the other news. */
#include "core/group/internal.h"
#include "core/wire/schema/groups/consumer_group_records.h"
#include "core/wire/schema/groups/streams_group_records.h"
#include "core/wire/schema/share/share_group_records.h"
#include "core/wire/text.h"

void group_report(const struct group *group, struct group_news news)
{
    struct group_machine *machine = group->machine;
    news.group = group->id;
    news.type = group->modern != NULL ? group->modern->type->type : GROUP_TYPE_CLASSIC;
    news.generation = group->modern != NULL ? group->modern->epoch : group->generation;
    news.member_count = group_member_count(group);
    if (machine->report != NULL)
        machine->report(machine, &news);
}

void group_tell(struct group *group, enum group_news_kind kind)
{
    group_report(group, (struct group_news){.kind = kind});
}

static const char *news_timeout_reason(enum group_news_kind kind)
{
    return kind == GROUP_NEWS_MEMBER_SILENT ? "a member's session timed out" : "a member's rebalance timeout passed";
}

/* ---- classic groups ---------------------------------------------------------------------------------------------- */

struct group_news_member group_news_member_of(const struct group_member *member, struct slice client_reason)
{
    return (struct group_news_member){member->id, member->client_id, member->client_host, client_reason};
}

void group_report_cause(struct group *group, const char *reason, struct group_news_member member)
{
    if (group->state == GROUP_PREPARING || group->is_cause_reported)
        return;
    group->is_cause_reported = true;
    if (group->state != GROUP_COMPLETING) {
        group->rebalance_reason = reason;
        group->rebalance_began_ms = group->machine->now_ms;
    }
    group_report(group, (struct group_news){.kind = GROUP_NEWS_REBALANCE, .reason = reason, .member = member});
}

void group_report_timeout(struct group_member *member, enum group_news_kind kind)
{
    struct group_news_member who = group_news_member_of(member, SLICE_NULL);
    group_report(member->group, (struct group_news){.kind = kind, .member = who});
    group_report_cause(member->group, news_timeout_reason(kind), who);
}

void group_report_rebalanced(struct group *group, enum group_news_kind kind)
{
    group->machine->rebalance_counts[GROUP_TYPE_CLASSIC] += kind == GROUP_NEWS_STABLE;
    group_report(group, (struct group_news){.kind = kind,
                                            .reason = group->rebalance_reason,
                                            .duration_ms = group->machine->now_ms - group->rebalance_began_ms});
}

/* ---- modern groups ----------------------------------------------------------------------------------------------- */

static enum modern_kind news_member_kind(const struct modern_group *group)
{
    return group->type->type == GROUP_TYPE_CONSUMER ? CONSUMER_RECORD_MEMBER
           : group->type->type == GROUP_TYPE_SHARE  ? SHARE_RECORD_MEMBER
                                                    : STREAMS_RECORD_MEMBER;
}

/* The member may be gone when the change ends, so its names are copied. Without memory only its id is. */
static void news_keep_member(struct modern_group *group, struct slice member_id, struct slice record)
{
    struct consumer_group_member_metadata_value consumer;
    struct share_group_member_metadata_value share;
    struct streams_group_member_metadata_value streams;
    struct group_news_member member = {.id = member_id};
    enum modern_kind kind = news_member_kind(group);
    struct arena arena;
    arena_init(&arena, group->machine->mem, SIZE_MAX);
    if (kind == CONSUMER_RECORD_MEMBER &&
        modern_decode(&consumer_group_member_metadata_value_schema, record, &arena, &consumer) == ERR_OK)
        member = (struct group_news_member){member_id, consumer.client_id, consumer.client_host, SLICE_NULL};
    else if (kind == SHARE_RECORD_MEMBER &&
             modern_decode(&share_group_member_metadata_value_schema, record, &arena, &share) == ERR_OK)
        member = (struct group_news_member){member_id, share.client_id, share.client_host, SLICE_NULL};
    else if (kind == STREAMS_RECORD_MEMBER &&
             modern_decode(&streams_group_member_metadata_value_schema, record, &arena, &streams) == ERR_OK)
        member = (struct group_news_member){member_id, streams.client_id, streams.client_host, SLICE_NULL};
    struct group_changed_member *kept = &group->machine->changed_member;
    text_printable(member.id, kept->id, sizeof kept->id);
    text_printable(member.client_id, kept->client_id, sizeof kept->client_id);
    text_printable(member.client_host, kept->client_host, sizeof kept->client_host);
    arena_fini(&arena);
}

struct group_news_member modern_changed_member(const struct group_machine *machine)
{
    const struct group_changed_member *kept = &machine->changed_member;
    return (struct group_news_member){slice_from_string(kept->id), slice_from_string(kept->client_id),
                                      slice_from_string(kept->client_host), SLICE_NULL};
}

void modern_note_record(struct modern_group *group, enum modern_kind kind, struct slice name, struct slice value)
{
    struct group_change *change = &group->machine->change;
    if (kind != news_member_kind(group) || change->is_timeout)
        return;
    struct slice before = modern_value(group, kind, name);
    if (slice_is_null(value) && slice_is_null(before))
        return;
    change->reason = slice_is_null(value)    ? "a member left"
                     : slice_is_null(before) ? "a member joined"
                                             : "a member changed its subscription or its settings";
    news_keep_member(group, name, slice_is_null(value) ? before : value);
}

void modern_note_member(struct modern_member *member, const char *reason)
{
    struct modern_group *group = member->group;
    news_keep_member(group, member->id, modern_value(group, news_member_kind(group), member->id));
    group->machine->change.reason = reason;
}

void modern_report_timeout(struct modern_member *member, enum group_news_kind kind)
{
    struct modern_group *group = member->group;
    struct group_machine *machine = group->machine;
    modern_note_member(member, news_timeout_reason(kind));
    machine->change.is_timeout = true;
    group_report(group->_group, (struct group_news){.kind = kind, .member = modern_changed_member(machine)});
}

void modern_report_rebalance(const struct group_change *change)
{
    struct group_news news = {.kind = GROUP_NEWS_REBALANCE, .reason = "its topics, offsets or settings changed"};
    if (change->reason != NULL) {
        news.reason = change->reason;
        news.member = modern_changed_member(change->group->machine);
    }
    group_report(change->group, news);
}
