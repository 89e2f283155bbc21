#include "core/coordinator/groups_log.h"

#include "core/wire/log_value.h"
#include "io/base/page.h"
#include "io/reactor/diag_change.h"

static void groups_log_add(struct page *fields, const char *key, struct slice value)
{
    char text[LOG_VALUE_SIZE];
    if (value.length > 0)
        page_add(fields, " %s=%s", key, log_value_quoted(value, text, sizeof text));
}

static void groups_log_format(const struct group_news *news, struct page *fields)
{
    char name[LOG_NAME_SIZE];
    page_add(fields, "group=%s", log_value(news->group, name, sizeof name));
    if (news->topic.length > 0)
        page_add(fields, " topic=%s partitions=%d", log_value(news->topic, name, sizeof name), news->partition_count);
    else if (news->kind != GROUP_NEWS_EXPIRED)
        page_add(fields, " generation=%d members=%d", news->generation, news->member_count);
    if (news->kind == GROUP_NEWS_REBALANCE)
        page_add(fields, " type=%s reason=\"%s\"", group_type_name(news->type), news->reason);
    groups_log_add(fields, "member", news->member.id);
    groups_log_add(fields, "client", news->member.client_id);
    groups_log_add(fields, "host", news->member.client_host);
    groups_log_add(fields, "client_reason", news->member.client_reason);
}

void groups_log_news(struct io *io, const struct group_news *news)
{
    char fields[DIAG_LINE_MAX];
    groups_log_format(news, &(struct page){fields, 0, sizeof fields});
    switch (news->kind) {
    case GROUP_NEWS_REBALANCE:
        DIAG_CHANGE(io, DIAG_INFO, "group rebalance started", "%s", fields);
        break;
    case GROUP_NEWS_STABLE:
    case GROUP_NEWS_EMPTY:
        DIAG_CHANGE(io, DIAG_INFO, "group rebalanced", "%s duration_ms=%lld reason=\"%s\"", fields,
                    (long long)news->duration_ms, news->reason);
        break;
    case GROUP_NEWS_MEMBER_SILENT:
        DIAG_CHANGE(io, DIAG_INFO, "group member removed: no heartbeat within session.timeout.ms", "%s", fields);
        break;
    case GROUP_NEWS_MEMBER_LATE:
        DIAG_CHANGE(io, DIAG_INFO, "group member removed: it did not rejoin within max.poll.interval.ms", "%s", fields);
        break;
    case GROUP_NEWS_REGEX_TOO_SLOW:
        DIAG(io, DIAG_WARN, "a subscription's regular expression is too expensive to match, and gets no new topics",
             "%s", fields);
        break;
    case GROUP_NEWS_ASSIGNMENT_TOO_LARGE:
        DIAG(io, DIAG_WARN,
             "a group keeps its assignment: the new one exceeds max.message.bytes of __consumer_offsets or the memory "
             "of a job",
             "%s", fields);
        break;
    case GROUP_NEWS_OFFSETS_EXPIRED:
        DIAG_CHANGE(io, DIAG_INFO, "committed offsets expired", "%s cause=offsets.retention.minutes", fields);
        break;
    case GROUP_NEWS_OFFSETS_OF_DELETED_TOPIC:
        DIAG_CHANGE(io, DIAG_INFO, "committed offsets were deleted", "%s cause=\"the topic was deleted\"", fields);
        break;
    case GROUP_NEWS_EXPIRED:
        DIAG_CHANGE(io, DIAG_INFO, "a group was deleted", "%s cause=offsets.retention.minutes", fields);
        break;
    }
}
