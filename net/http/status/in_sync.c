#include "net/http/status/in_sync.h"

#include "core/wire/error.h"
#include "io/base/array.h"
#include "io/base/host_port.h"
#include "net/http/health.h"

#include <stdio.h>

enum { IN_SYNC_ARENA_BYTES = 1 << 20, DESCRIBE_CLUSTER_VERSION = 1, CONFIRMATION_WAIT_MS = 4000 };

static const struct image *in_sync_image(const struct in_sync *in_sync)
{
    return in_sync->querying.control->shard->image;
}

/* ---- asking the other brokers ------------------------------------------------------------------------------------ */

/* The unfenced broker with the lowest id above after_id. -1: there is none. */
static int32_t in_sync_next_broker(const struct in_sync *in_sync, int32_t after_id)
{
    const struct image *image = in_sync_image(in_sync);
    int32_t next = -1;
    for (const struct image_broker *broker = image->brokers; broker < image->brokers + image->broker_count; broker++)
        if (broker->id > after_id && broker->id != image->node_id && !broker->fenced && (next < 0 || broker->id < next))
            next = broker->id;
    return next;
}

static void in_sync_note_failure(struct in_sync *in_sync, int32_t broker_id, bool has_responded)
{
    struct in_sync_failures *failures = &in_sync->_running;
    failures->items[failures->count].broker_id = broker_id;
    failures->items[failures->count++].has_responded = has_responded;
}

static void in_sync_query_done(struct node_query *query);

/* False: the round has ended. */
static bool in_sync_query(struct in_sync *in_sync, int32_t after_id)
{
    int32_t id = in_sync_next_broker(in_sync, after_id);
    for (; id >= 0 && in_sync->_running.count < IN_SYNC_FAILURES_MAX; id = in_sync_next_broker(in_sync, id)) {
        in_sync->_query = (struct node_query){.done = in_sync_query_done,
                                              .node_id = id,
                                              .api_key = API_DESCRIBE_CLUSTER,
                                              .version = DESCRIBE_CLUSTER_VERSION,
                                              .request = &in_sync->_request,
                                              .arena = &in_sync->_arena,
                                              .wait_ms = CONFIRMATION_WAIT_MS};
        if (node_query_start(&in_sync->querying, &in_sync->_query) == ERR_OK)
            return true;
        in_sync_note_failure(in_sync, id, false);
    }
    in_sync->_ended = in_sync->_running;
    in_sync->_running.count = 0;
    in_sync->_is_confirmed = in_sync->_ended.count == 0;
    return false;
}

static void in_sync_query_done(struct node_query *query)
{
    struct in_sync *in_sync = CONTAINER_OF(query, struct in_sync, _query);
    const struct describe_cluster_response *response = query->response;
    if (query->err == ERR_OK ? response->error_code == KAFKA_ERROR_BROKER_NOT_AVAILABLE : query->err != ERR_UNSUPPORTED)
        in_sync_note_failure(in_sync, query->node_id, query->err == ERR_OK);
    node_query_close(query);
    arena_reset(&in_sync->_arena);
    if (in_sync_query(in_sync, query->node_id))
        return;
    struct list checks;
    list_init(&checks);
    list_splice(&checks, &in_sync->_checks);
    LIST_POP_EACH (struct in_sync_check, check, &checks, _link)
        check->done(check);
}

bool in_sync_start(struct in_sync *in_sync, struct in_sync_check *check)
{
    const struct control *control = in_sync->querying.control;
    if (in_sync->_is_confirmed || !health_is_running(control))
        return true;
    if (list_empty(&in_sync->_checks) && !in_sync_query(in_sync, -1))
        return true;
    list_push_back(&in_sync->_checks, &check->_link);
    return false;
}

/* ---- the reasons ------------------------------------------------------------------------------------------------- */

/* A broker is unfenced only when it has caught up. */
static void in_sync_add_metadata(const struct control *control, struct page *page)
{
    const struct quorum *quorum = metadata_quorum(control->metadata);
    int64_t high_watermark = quorum_leader_high_watermark(quorum);
    bool is_behind = high_watermark <= 0 || quorum_end_offset(quorum) < high_watermark;
    if (quorum_is_catching_up(quorum) || (is_behind && !control->shard->image->config->is_broker))
        page_add(page, "catching-up: the controller is copying the metadata log\n");
    if (quorum_has_lost_vote(quorum))
        page_add(page, "not-a-voter: the quorum still counts on this node's previous metadata directory\n");
}

static void in_sync_add_replicas(const struct image *image, struct page *page)
{
    int64_t count = 0, lagging = 0, leaderless = 0;
    for (int32_t t = 0; t < image->topic_count; t++)
        for (int32_t p = 0; p < image->topics[t]->partition_count; p++) {
            const struct image_partition *partition = &image->topics[t]->partitions[p];
            if (!ids_contain(partition->replicas, partition->replica_count, image->node_id) ||
                ids_contain(partition->adding, partition->adding_count, image->node_id))
                continue;
            bool is_in_sync = ids_contain(partition->isr, partition->isr_count, image->node_id);
            count++;
            lagging += !is_in_sync && partition->leader >= 0;
            leaderless += !is_in_sync && partition->leader < 0;
        }
    if (lagging > 0)
        page_add(page, "catching-up: %lld of the broker's %lld replicas are not in the ISR\n", (long long)lagging,
                 (long long)count);
    if (leaderless > 0)
        page_add(page, "no-leader: %lld of the broker's %lld replicas cannot catch up, because there is no leader\n",
                 (long long)leaderless, (long long)count);
}

static void in_sync_add_reachability(const struct in_sync *in_sync, struct page *page)
{
    const struct image *image = in_sync_image(in_sync);
    const struct image_broker *own = image_broker_by_id(image, image->node_id);
    const struct image_endpoint *endpoint = own == NULL ? NULL : image_broker_endpoint(image, own);
    for (int i = 0; i < in_sync->_ended.count; i++)
        if (in_sync->_ended.items[i].has_responded && endpoint != NULL)
            page_add(page, IN_SYNC_UNREACHABLE "broker %d does not reach this broker at %s\n",
                     in_sync->_ended.items[i].broker_id, HOST_PORT(endpoint->host, endpoint->port));
        else
            page_add(page, IN_SYNC_UNREACHABLE "broker %d does not respond to this broker, and is not fenced\n",
                     in_sync->_ended.items[i].broker_id);
}

void in_sync_add_reasons(const struct in_sync *in_sync, struct page *page)
{
    const struct control *control = in_sync->querying.control;
    if (!health_is_running(control))
        return;
    in_sync_add_metadata(control, page);
    if (!in_sync_image(in_sync)->config->is_broker)
        return;
    in_sync_add_replicas(in_sync_image(in_sync), page);
    in_sync_add_reachability(in_sync, page);
}

/* ---- start and stop ---------------------------------------------------------------------------------------------- */

void in_sync_init(struct in_sync *in_sync, struct control *control)
{
    *in_sync = (struct in_sync){._is_confirmed = !control->shard->image->config->is_broker};
    node_client_init(&in_sync->querying, control);
    node_client_init(&in_sync->confirming, control);
    list_init(&in_sync->_checks);
    arena_init(&in_sync->_arena, io_mem(control->shard->io), IN_SYNC_ARENA_BYTES);
    snprintf(in_sync->_subject, sizeof in_sync->_subject, "%d", control->shard->broker->node_id);
    WIRE_DEFAULTS(describe_cluster_request_schema, &in_sync->_request);
    in_sync->_request.ringmain_view = SLICE_LITERAL(IN_SYNC_REACHABLE_VIEW);
    in_sync->_request.ringmain_subject = slice_from_string(in_sync->_subject);
}

void in_sync_stop(struct in_sync *in_sync)
{
    node_client_stop(&in_sync->querying);
    node_client_stop(&in_sync->confirming);
}

bool in_sync_is_idle(const struct in_sync *in_sync)
{
    return node_client_is_idle(&in_sync->querying) && node_client_is_idle(&in_sync->confirming);
}

void in_sync_fini(struct in_sync *in_sync)
{
    node_client_fini(&in_sync->querying);
    node_client_fini(&in_sync->confirming);
    arena_fini(&in_sync->_arena);
}
