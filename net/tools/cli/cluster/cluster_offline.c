#include "net/tools/cli/cluster/cluster_offline.h"

static bool offline_is_down(const struct cluster_broker *broker)
{
    return broker == NULL || broker->state != CLUSTER_UP || broker->failure != NULL;
}

bool cluster_offline_waits_for(const struct cluster_view *view, const struct cluster_partition *partition,
                               struct cluster_ids *brokers)
{
    int32_t *ids = ARENA_ARRAY(&view->cli->arena, int32_t, (size_t)partition->replicas.count + 1);
    *brokers = (struct cluster_ids){ids, 0};
    for (int32_t i = 0; ids != NULL && i < partition->replicas.count; i++)
        if (offline_is_down(cluster_find_broker(view, partition->replicas.items[i])))
            ids[brokers->count++] = partition->replicas.items[i];
    return ids != NULL;
}

static bool offline_is_awaited(const struct cluster_view *view, const struct cluster_broker *broker)
{
    for (int32_t i = 0; offline_is_down(broker) && i < view->partition_count; i++)
        if (view->partitions[i].leader < 0 && cluster_has(view->partitions[i].replicas, broker->id))
            return true;
    return false;
}

/* An unclean election needs a replica that is online, or an only replica that its broker may create again. */
static bool offline_can_elect(const struct cluster_view *view)
{
    for (const struct cluster_partition *at = view->partitions; at < view->partitions + view->partition_count; at++)
        for (int32_t k = 0; at->leader < 0 && k < at->replicas.count; k++) {
            const struct cluster_broker *broker = cluster_find_broker(view, at->replicas.items[k]);
            if (!offline_is_down(broker) &&
                (!cluster_has(at->offline, broker->id) || (at->replicas.count == 1 && broker->offline_dirs == 0)))
                return true;
        }
    return false;
}

static bool offline_are_only_hidden(const struct cluster_view *view)
{
    for (int32_t i = 0; i < view->partition_count; i++)
        if (view->partitions[i].leader < 0 && !view->partitions[i].is_leader_hidden)
            return false;
    return true;
}

static bool offline_lacks_log(const struct cluster_view *view, const struct cluster_broker *broker)
{
    for (int32_t i = 0; !offline_is_down(broker) && i < view->partition_count; i++)
        if (view->partitions[i].leader < 0 && cluster_has(view->partitions[i].offline, broker->id))
            return true;
    return false;
}

static bool offline_has_failed_drive(const struct cluster_view *view, const struct cluster_broker *broker)
{
    return broker->offline_dirs > 0 && offline_lacks_log(view, broker);
}

static bool offline_has_lost_log(const struct cluster_view *view, const struct cluster_broker *broker)
{
    return broker->offline_dirs == 0 && offline_lacks_log(view, broker);
}

/* Such as "brokers 2, 3". */
struct offline_brokers {
    const char *text; /* NULL: no memory */
    int32_t count;
};

static struct offline_brokers offline_list(const struct cluster_view *view,
                                           bool (*is_one)(const struct cluster_view *, const struct cluster_broker *))
{
    struct arena *arena = &view->cli->arena;
    const char *ids = "";
    int32_t count = 0;
    for (int32_t i = 0; ids != NULL && i < view->broker_count; i++)
        if (is_one(view, &view->brokers[i]))
            ids = arena_printf(arena, "%s%s%d", ids, count++ > 0 ? ", " : "", (int)view->brokers[i].id);
    return (struct offline_brokers){ids == NULL ? NULL : arena_printf(arena, "broker%s %s", count == 1 ? "" : "s", ids),
                                    count};
}

const char *cluster_offline_advice(const struct cluster_view *view)
{
    if (offline_are_only_hidden(view))
        return "The broker that leads such a partition is up, but lacks the listener that this command uses. Add that "
               "listener to it. Through the inter-broker listener, this command names the broker.";
    struct offline_brokers down = offline_list(view, offline_is_awaited),
                           lost = offline_list(view, offline_has_lost_log);
    struct offline_brokers failed = offline_list(view, offline_has_failed_drive);
    enum { ADVICE_BYTES = 1024 };
    struct page page = {.text = arena_alloc(&view->cli->arena, ADVICE_BYTES), .capacity = ADVICE_BYTES};
    if (down.text == NULL || lost.text == NULL || failed.text == NULL || page.text == NULL)
        return NULL;
    if (down.count > 0)
        page_add(&page, "The controller waits for %s, which may have acknowledged records: start %s.", down.text,
                 down.count == 1 ? "it" : "them");
    else
        page_add(&page, "The brokers of all replicas are up.");
    if (failed.count > 0)
        page_add(&page,
                 " A log directory is offline on %s: repair or replace its drive, and restart the broker "
                 "(docs/operating.md).",
                 failed.text);
    if (lost.count > 0)
        page_add(&page,
                 " Replicas on %s were lost with a disk, or their files are missing or cannot be used; the broker's "
                 "log says which.",
                 lost.text);
    if (down.count + failed.count + lost.count == 0)
        page_add(&page, " An election is in progress, or the active controller's log says what it waits for.");
    if (offline_can_elect(view))
        page_add(&page, " To go on with the most complete replica that is up, and lose the records that it lacks, run "
                        "`ringmain cluster elect --unclean`.");
    return page.text;
}
